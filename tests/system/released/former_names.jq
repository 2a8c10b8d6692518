# Adds the names that version 96024b3 had for the fields that its scenarios read.
def former: {
  cluster_id: "cluster", current: "present", joined_index: "joined", observed_by: "observer",
  public_key: "key", uses_left: "uses", voting_status: "part"
};
def add_former_names:
  . + with_entries(select(former[.key]) | .key = former[.key])
  | if (.id | type) == "string" and (.id | contains(".")) then .node = .id else . end
  | if .member_id then .node = .member_id else . end
  | if .voter_override then .wish = {always: "vote", never: "abstain"}[.voter_override] else . end;

walk(if type == "object" then add_former_names else . end)
| if (.hosts | type) == "array" then .admitted = (.hosts | map(select(.member == false))) else . end
