// The parts of the HTTP API that the console uses, and the types that its modules share. /openapi.json describes the fields.

type Props = Record<string, string | number | boolean | undefined | ((event: Event) => unknown)>;
interface Tag {
  name: string;
  props: Props;
  children: (Tag | string)[];
}
type Child = Tag | string | number | boolean | null | undefined | Child[];
type Query = Record<string, string | number | undefined>;
type Tone = "good" | "warn" | "bad" | "off";
/** Starts to load the data of a view until the signal ends it. Returns the function that describes the view. */
type Page = (signal: AbortSignal) => () => Child;

interface Access {
  name: string;
  right?: string;
  grants: string[];
  private_streams?: string[];
  manages_hosts: boolean;
  lite: boolean;
}
interface Status {
  name: string;
  version: string;
  condition: { degraded: boolean; stale: boolean };
}
interface MemberRef {
  id: string;
  name?: string;
}
interface Member {
  id: string;
  name: string;
  addresses: string[];
  roles: string[];
  state: string;
  drained: boolean;
  drain_reason?: string;
  voting_status: string;
  grants: string[];
  neighborhood?: number;
  behind_nat: boolean;
  site?: string;
  cut_off?: boolean;
}
interface Host {
  name: string;
  state: string;
  isMember: boolean;
  /** Its current membership, or the last one. */
  member?: Member;
  failed_ms?: number;
}
interface FailedHost {
  name: string;
  failed_ms: number;
  member?: Member;
}
interface RouteOnProxy {
  proxy: string;
  served?: boolean;
  reason?: string;
  certificate_expires_ms?: number;
  certificate_renewal_ms?: number;
  certificate_error?: string;
}
interface HttpRoute {
  server_name: string;
  path: string;
  digest: string;
  service?: string;
  include?: string;
  redirect?: string;
  certificate?: string;
  instances: number;
  healthy: number;
  publishers: string[];
  proxies: RouteOnProxy[];
}
interface HttpRoutes {
  routes: HttpRoute[];
  proxies: string[];
  complete: boolean;
}
interface Description {
  name: string;
  reachable: boolean;
  roles: string[];
  labels: string[];
  version?: string;
  dns_zone?: string;
  last_contact_ms?: number;
}
interface JoinToken {
  id: string;
  label: string;
  roles: string[];
  voter: boolean;
  grants: string[];
  expires_ms: number;
  ephemeral?: boolean;
  site?: string;
  uses_left: number;
}
interface ApiCredential {
  id: string;
  label: string;
  right?: string;
  grants: string[];
  grants_off: boolean;
  monitoring: boolean;
  expires_ms?: number;
  expired: boolean;
  last_use?: { time_ms: number; host: string };
}
interface Voters {
  leader?: MemberRef;
  groups: { region?: string; has_quorum: boolean; tolerated_failures: number; copies: { member: MemberRef; state: string }[] }[];
  progress?: CopyProgress[];
  placements?: Placement[];
  comparisons?: CopyComparison[];
  state_machines?: StateMachine[];
}
interface StateMachine {
  name: string;
  version?: number;
  newest_version?: number;
  held_back_by: string[];
}
interface CopyComparison {
  region?: string;
  equal_at_ms?: number;
  last?: { differing: string[] };
  rewritten?: string[];
}
interface Placement {
  region?: string;
  leader?: MemberRef;
  leader_site?: string;
  ship?: string;
  sites: { site?: string; voters: MemberRef[]; needed: boolean }[];
}
interface CopyProgress {
  region: string;
  member: MemberRef;
  fetched_bytes: number;
  expected_bytes?: number;
  damaged_files: number;
  missing_records: number;
  needs_salvage: boolean;
}
interface Effect {
  id: string;
  subject: string;
  severity: string;
  message: string;
  reported_by: string[];
}
interface Problem extends Effect {
  since_ms: number;
  effects: Effect[];
}
interface Instance {
  name: string;
  host: string;
  id?: string;
  member_id?: string;
  port: number;
  address?: string;
  tags: string[];
  all_tags?: string[];
  written_name?: string;
  host_name?: string;
  withheld_addresses?: string[];
  only_in_dns?: boolean;
  kept?: boolean;
  worker?: boolean;
  lost_listener?: boolean;
  crashes?: number;
  release?: string;
  release_run?: string;
  checks?: Record<string, { status: string }>;
  site?: string;
  state: string;
  meta?: Record<string, string>;
  status: string;
  output?: string;
  served: boolean;
  down_since_ms?: number;
  reason?: string;
}
interface RequestCount {
  requests: number;
  errors: number;
  time_ms: number;
}
interface RequestStep extends RequestCount {
  age_s: number;
}
interface ServiceRequests {
  instances: { host: string; id: string; steps: RequestStep[] }[];
  proxies: string[];
  silent_proxies: string[];
}
interface Release {
  name: string;
  run: string;
  author: string;
  time_ms: number;
  result: string;
}
interface Entry {
  id: string;
  time_ms: number;
  kind: string;
  failure?: boolean;
  text: string;
  author?: string;
  host?: string;
  service?: string;
  key?: string;
  table?: string;
  run?: string;
}
interface Histogram {
  start_ms: number;
  step_ms: number;
  counts: number[];
  failures?: number[];
}
interface Timeline {
  entries: Entry[];
  next?: string;
  histogram: Histogram;
  missing: string[];
}
interface Stored {
  subject: string;
  revision: number;
  text?: string;
  base64?: string;
  deleted?: boolean;
  author: string;
  time_ms: number;
  expires_ms?: number;
}
interface Stream {
  name: string;
  table: boolean;
  keep_s?: number;
  records: number;
  subjects: number;
  bytes: number;
  revision: number;
  consumers: number;
}
interface Consumer {
  name: string;
  filter: string;
  lag: number;
  pending: number;
  failed: number;
}
interface FailedRecord {
  revision: number;
  subject: string;
  time_ms: number;
  attempts: number;
}
interface Run {
  id: string;
  author: string;
  time_ms: number;
  method: string;
  arguments: string[];
  targets: number;
  succeeded: number;
  failed: number;
  untouched?: number;
  active: number;
  cancelled?: string;
  rollout?: string;
  release?: string;
  reboot?: boolean;
  file?: { name: string; bytes: number };
}
interface RunTarget {
  host: string;
  state: string;
  since_ms: number;
  exit_status?: number;
  reason?: string;
  output?: { bytes: number };
}
