const _: fn() = || { use hivemind_core::configs as It; };
const _: fn() = || { use hivemind_core::configs::ClusterContext as It;
    { fn content<'a>(value: It<'a>) { match value { It { state: f0, unreachable: f1, .. } => { let f0: &'a hivemind_core::cluster_state::ClusterState = f0; let f1: &'a imbl::ordset::OrdSet<hivemind_node::NodeId> = f1; } } } } };
const _: fn() = || { use hivemind_core::configs::Configs as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: u64, a2: &hivemind_core::configs::ClusterContext<'_>, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_compare_timer(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: hivemind_core::message::ConfigsMessage, a3: &hivemind_core::configs::ClusterContext<'_>, a4: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_message(a0, a1, a2, a3, a4); } }
    { fn call(a0: &mut It, a1: &[hivemind_core::wire::host_config::Section], a2: &mut hivemind_core::context::Context<'_>) { let _: hivemind_core::configs::PublishOutcome = <It>::publish(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_node::Seq) { let _: bool = <It>::handle_persisted(a0, a1); } }
    { fn call(a0: &mut It, a1: &hivemind_core::configs::ClusterContext<'_>, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::activate_own_config(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: u64, a2: &hivemind_core::configs::ClusterContext<'_>, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_offer_timer(a0, a1, a2, a3); } }
    { fn call(a0: Option<hivemind_core::wire::host_config::SignedConfig>, a1: hivemind_node::Seq, a2: usize) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeId, std::sync::Arc<hivemind_core::wire::host_config::SignedConfig>> = <It>::by_member(a0); } }
    { fn call(a0: &It) { let _: hivemind_node::Seq = <It>::own_seq(a0); } }
    { fn call(a0: &It) { let _: Option<&hivemind_core::wire::host_config::SignedConfig> = <It>::own_config(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::own_kinds(a0); } }
    { fn call(a0: &It) { let _: hivemind_node::Seq = <It>::reserved_seq(a0); } }
    { fn call(a0: &mut It) { let _: Option<hivemind_core::configs::Output> = <It>::poll_output(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::wire::host_config::HeldConfig, a2: &hivemind_core::cluster_state::ClusterState, a3: &hivemind_core::context::Context<'_>) { let _: () = <It>::restore(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: &hivemind_core::configs::ClusterContext<'_>, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::start_membership(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: &hivemind_core::cluster_state::ClusterState, a2: &hivemind_core::cluster_state::ClusterState, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::keep_configs_of_rejoined(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: &hivemind_core::configs::ClusterContext<'_>, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_new_cluster_state(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: bool, a3: &hivemind_core::configs::ClusterContext<'_>, a4: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_reachability(a0, a1, a2, a3, a4); } }
    { fn call(a0: &mut It, a1: &hivemind_node::Event, a2: &hivemind_core::configs::ClusterContext<'_>, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_event(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_core::configs::Output as It;
    { fn content(value: It) { match value { It::ConfigChanged { member: f0, .. } => { let f0: hivemind_node::NodeId = f0; } It::InitialSync { complete: f0, .. } => { let f0: bool = f0; } It::Persist { version: f0, reserve: f1, write: f2, .. } => { let f0: hivemind_node::Seq = f0; let f1: Option<hivemind_node::Seq> = f1; let f2: hivemind_core::storage::Write = f2; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::configs::PublishOutcome as It;
    { fn content(value: It) { match value { It::Storing { 0: f0, .. } => { let f0: hivemind_node::Seq = f0; } It::Unchanged { 0: f0, .. } => { let f0: hivemind_node::Seq = f0; } It::TooLarge { size: f0, limit: f1, .. } => { let f0: usize = f0; let f1: usize = f1; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::context as It; };
const _: fn() = || { use hivemind_core::context::Context as It;
    { fn content<'a>(value: It<'a>) { match value { It { now: f0, node: f1, boot: f2, settings: f3, keys: f4, rng: f5, out: f6, timers: f7, .. } => { let f0: hivemind_core::time::Now = f0; let f1: hivemind_node::NodeId = f1; let f2: hivemind_core::ids::BootNonce = f2; let f3: &'a hivemind_node::Settings = f3; let f4: &'a (dyn hivemind_core::keys::Keys) = f4; let f5: &'a mut hivemind_core::rng::Rng = f5; let f6: &'a mut hivemind_core::context::Outbox = f6; let f7: &'a mut hivemind_core::timers::Timers = f7; } } } }
    { fn call(a0: &mut It<'_>, a1: hivemind_node::NodeId, a2: hivemind_core::frame::Channel, a3: hivemind_core::message::Message) { let _: () = <It<'_>>::send(a0, a1, a2, a3); } }
    { fn call(a0: &mut It<'_>, a1: hivemind_core::context::Recipient, a2: hivemind_core::frame::Channel, a3: hivemind_core::message::Message) { let _: () = <It<'_>>::send_to(a0, a1, a2, a3); } }
    { fn call(a0: &mut It<'_>, a1: std::time::Duration, a2: hivemind_core::timers::Timer) { let _: () = <It<'_>>::set_timer(a0, a1, a2); } }
    { fn call(a0: &It<'_>) { let _: bool = <It<'_>>::is_late(a0); } }
    { fn call(a0: &mut It<'_>, a1: hivemind_core::context::Report) { let _: () = <It<'_>>::report(a0, a1); } }
    { fn call(a0: &mut It<'_>, a1: hivemind_core::ids::PublicKey, a2: hivemind_core::context::DropReason) { let _: () = <It<'_>>::report_dropped(a0, a1, a2); } }
    { fn call(a0: &mut It<'_>, a1: hivemind_core::storage::Write) { let _: () = <It<'_>>::write(a0, a1); } } };
const _: fn() = || { use hivemind_core::control as It; };
const _: fn() = || { use hivemind_core::control::ControlPlane as It;
    { fn has<T: Send>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: hivemind_core::wire::command::Proposal, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::propose(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: hivemind_core::message::ControlMessage, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_message(a0, a1, a2, a3); } }
    { fn call(a0: &mut It) { let _: Option<hivemind_core::control::ControlOutput> = <It>::poll_output(a0); } }
    { fn call(a0: hivemind_core::ids::ClusterId, a1: u64, a2: hivemind_node::MemberInfo, a3: u64, a4: &mut hivemind_core::context::Context<'_>) { let _: It = <It>::bootstrap(a0, a1, a2, a3, a4); } }
    { fn call(a0: hivemind_node::NodeId, a1: &hivemind_core::storage::RecoveredRaftLog, a2: u64, a3: &mut hivemind_core::context::Context<'_>) { let _: Result<It, hivemind_core::raft::RecoverError> = <It>::recover(a0, a1, a2, a3); } }
    { fn call(a0: hivemind_node::NodeId, a1: u64, a2: &mut hivemind_core::context::Context<'_>) { let _: It = <It>::new_learner(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_core::ids::ProposalId, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::read_index(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_core::timers::Timer, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_timer(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: &hivemind_core::message::FailureReport, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_failure_report(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: bool, a3: &hivemind_core::context::Context<'_>) { let _: () = <It>::record_frame(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: hivemind_node::NodeId, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_probe_request(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: Vec<hivemind_node::NodeId>, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_not_following(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId) { let _: () = <It>::handle_unreachable(a0, a1); } }
    { fn call(a0: &mut It, a1: u64, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_persisted(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: &hivemind_core::cluster_state::ClusterState) { let _: () = <It>::handle_view(a0, a1); } }
    { fn call(a0: &mut It, a1: std::collections::BTreeSet<hivemind_node::NodeId>, a2: &hivemind_core::context::Context<'_>) { let _: () = <It>::set_other_voters(a0, a1, a2); } }
    { fn call(a0: &It) { let _: Option<&hivemind_core::cluster_state::ClusterState> = <It>::cluster_state(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_core::wire::event::LogEvent> = <It>::tail(a0); } }
    { fn call(a0: &It, a1: hivemind_core::ids::PublicKey, a2: u64) { let _: Option<hivemind_node::NodeId> = <It>::granted_node(a0, a1, a2); } }
    { fn call(a0: &It) { let _: Option<&imbl::ordmap::OrdMap<hivemind_core::ids::PublicKey, hivemind_core::wire::access::Token>> = <It>::tokens(a0); } }
    { fn call(a0: &It) { let _: Option<Vec<(hivemind_node::NodeId,hivemind_core::wire::command::VoterOverride,)>> = <It>::voter_overrides(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::enrolled_keys(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::PublicKey) { let _: Option<&hivemind_core::wire::access::EnrollmentInfo> = <It>::enrollment(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_voter_or_learner(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_leader(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::NodeId> = <It>::leader(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::term(a0); } }
    { fn call(a0: &It, a1: hivemind_core::time::Time, a2: &hivemind_core::settings::ControlSettings) { let _: bool = <It>::is_cut_off(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::control::VoterProblem as It;
    { fn content(value: It) { match value { It::NotFollowing { node: f0, .. } => { let f0: hivemind_node::NodeId = f0; } It::DiskHangs { .. } => { } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::control::PrebuiltState as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: hivemind_core::ids::ClusterId, a1: hivemind_core::ids::Epoch, a2: hivemind_core::cluster_state::NeighborhoodLimits, a3: hivemind_node::MemberInfo, a4: impl std::iter::IntoIterator<Item = hivemind_node::MemberInfo>, a5: u64) { let _: It = <It>::new(a0, a1, a2, a3, a4, a5); } }
    { fn call(a0: &It) { let _: &hivemind_core::cluster_state::ClusterState = <It>::cluster_state(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::storage::RecoveredRaftLog = <It>::log(a0); } } };
const _: fn() = || { use hivemind_core::control::legacy as It; };
const _: fn() = || { use hivemind_core::control::legacy::cached_addresses as It;
    { fn call(a0: &[u8]) { let _: Option<(usize,hivemind_core::ids::Index,Vec<std::net::SocketAddr>,)> = It(a0); } } };
const _: fn() = || { use hivemind_core::control::legacy::ConversionError as It;
    { fn content(value: It) { match value { It::HardState { .. } => { } It::Snapshot { 0: f0, .. } => { let f0: hivemind_core::raft::SnapshotError = f0; } It::Entry { 0: f0, .. } => { let f0: u64 = f0; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::control::legacy::convert_log as It;
    { fn call(a0: &hivemind_core::storage::RecoveredRaftLog, a1: &(dyn hivemind_core::keys::Keys)) { let _: Result<hivemind_core::storage::RecoveredRaftLog, hivemind_core::control::legacy::ConversionError> = It(a0, a1); } } };
const _: fn() = || { use hivemind_core::events as It; };
const _: fn() = || { use hivemind_core::events::EventLog as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: usize, a3: &hivemind_core::context::Context<'_>) { let _: bool = <It>::use_rate_limit(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: hivemind_core::ids::Index, a2: &hivemind_core::context::Context<'_>) { let _: Option<hivemind_core::message::EventBatch> = <It>::events_for_former_member(a0, a1, a2); } }
    { fn call(a0: hivemind_core::cluster_state::ClusterState, a1: usize) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &mut It, a1: Vec<hivemind_core::wire::event::LogEvent>) { let _: () = <It>::restore_history(a0, a1); } }
    { fn call(a0: &It) { let _: &hivemind_core::cluster_state::ClusterState = <It>::cluster_state(a0); } }
    { fn call(a0: &It) { let _: hivemind_node::Position = <It>::position(a0); } }
    { fn call(a0: &mut It, a1: usize) { let _: () = <It>::set_tail_limit(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::recent_events(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Index = <It>::floor(a0); } }
    { fn call(a0: &mut It) { let _: Option<hivemind_core::events::EventLogOutput> = <It>::poll_output(a0); } }
    { fn call(a0: &mut It, a1: Vec<hivemind_core::wire::event::LogEvent>, a2: bool, a3: &hivemind_core::events::GossipPeers, a4: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::commit(a0, a1, a2, a3, a4); } }
    { fn call(a0: &mut It, a1: &hivemind_core::cluster_state::ClusterState) { let _: bool = <It>::adopt_full_state(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_core::cluster_state::ClusterState, a2: &hivemind_core::context::Context<'_>) { let _: () = <It>::replace(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: &hivemind_core::context::Context<'_>) { let _: Option<hivemind_core::wire::event::Checkpoint> = <It>::checkpoint(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_core::wire::event::Checkpoint) { let _: () = <It>::add_checkpoint(a0, a1); } }
    { fn call(a0: &hivemind_core::message::ClusterSnapshot, a1: &hivemind_core::context::Context<'_>) { let _: bool = <It>::is_signed(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: hivemind_core::ids::Index, a3: u32, a4: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::on_peer_position(a0, a1, a2, a3, a4); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: hivemind_core::message::EventsMessage, a3: &hivemind_core::events::GossipPeers, a4: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_message(a0, a1, a2, a3, a4); } }
    { fn call(a0: &mut It, a1: hivemind_core::timers::Timer, a2: &hivemind_core::events::GossipPeers, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_timer(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_core::events::EventLogOutput as It;
    { fn content(value: It) { match value { It::Applied { position: f0, logged: f1, event: f2, .. } => { let f0: hivemind_node::Position = f0; let f1: hivemind_core::wire::event::LogEvent = f1; let f2: hivemind_node::Event = f2; } It::MissingEvents { .. } => { } It::UnknownEvent { index: f0, .. } => { let f0: hivemind_core::ids::Index = f0; } It::DamagedState { .. } => { } _ => {} } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::events::GossipPeers as It;
    { fn content(value: It) { match value { It { neighbors: f0, behind_nat: f1, remote: f2, unreachable: f3, .. } => { let f0: Vec<hivemind_node::NodeId> = f0; let f1: Vec<hivemind_node::NodeId> = f1; let f2: Vec<hivemind_node::NodeId> = f2; let f3: imbl::ordset::OrdSet<hivemind_node::NodeId> = f3; } } } }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::frame as It; };
const _: fn() = || { use hivemind_core::frame::DATAGRAM_LIMIT as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::frame::Header as It;
    { fn content(value: It) { match value { It { cluster: f0, epoch: f1, from: f2, boot: f3, index: f4, chain: f5, leader_heartbeat: f6, clock: f7, .. } => { let f0: Option<hivemind_core::ids::ClusterId> = f0; let f1: hivemind_core::ids::Epoch = f1; let f2: hivemind_node::NodeId = f2; let f3: hivemind_core::ids::BootNonce = f3; let f4: hivemind_core::ids::Index = f4; let f5: u32 = f5; let f6: hivemind_core::frame::LeaderHeartbeat = f6; let f7: u32 = f7; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::Position) { let _: u32 = <It>::chain_prefix(a0); } }
    { fn call(a0: &hivemind_core::ids::Digest256) { let _: u32 = <It>::chain_hash_prefix(a0); } } };
const _: fn() = || { use hivemind_core::frame::LeaderHeartbeat as It;
    { fn content(value: It) { match value { It { term: f0, count: f1, .. } => { let f0: u64 = f0; let f1: u64 = f1; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::frame::STREAM_LIMIT as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::frame::VERSION as It;
    { let _: u8 = It; } };
const _: fn() = || { use hivemind_core::groups as It; };
const _: fn() = || { use hivemind_core::groups::RegionCopy as It;
    { fn content(value: It) { match value { It { end: f0, has_leader: f1, .. } => { let f0: hivemind_core::raft::LogEnd = f0; let f1: bool = f1; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::groups::CopyState as It;
    { fn content(value: It) { match value { It::Current { .. } => { } It::Behind { .. } => { } It::Missing { .. } => { } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::groups::StopObstacle as It;
    { fn content(value: It) { match value { It::NeededForMajority { .. } => { } It::VotersChange { .. } => { } It::VotersUnknown { .. } => { } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::groups::GroupStatus as It;
    { fn content(value: It) { match value { It { group: f0, name: f1, leader: f2, applied: f3, voters: f4, error: f5, .. } => { let f0: hivemind_core::ids::GroupId = f0; let f1: String = f1; let f2: Option<hivemind_node::NodeId> = f2; let f3: Option<hivemind_core::ids::Index> = f3; let f4: std::collections::BTreeSet<hivemind_node::NodeId> = f4; let f5: Option<String> = f5; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::newer_snapshot_format as It;
    { fn call(a0: hivemind_core::ids::GroupId, a1: &[u8]) { let _: Option<(u8,u8,)> = It(a0, a1); } } };
const _: fn() = || { use hivemind_core::membership as It; };
const _: fn() = || { use hivemind_core::membership::Membership as It;
    { fn has<T: Default + Send + Sync>() {} has::<It>(); }
    { fn call() { let _: It = <It>::new(); } }
    { fn call(a0: &mut It, a1: hivemind_core::ids::NeighborhoodId, a2: hivemind_core::ids::Index, a3: &[hivemind_node::NodeId], a4: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::enter_neighborhood(a0, a1, a2, a3, a4); } }
    { fn call(a0: &mut It) { let _: () = <It>::reset(a0); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::neighbor_joined(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::member_left(a0, a1, a2); } }
    { fn call(a0: &It) { let _: _ = <It>::sampled_peers(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<&hivemind_core::wire::member_info::PeerHint> = <It>::peer_hint(a0, a1); } }
    { fn call(a0: &mut It, a1: Vec<hivemind_node::NodeId>) { let _: () = <It>::set_voters(a0, a1); } }
    { fn call(a0: &mut It, a1: std::collections::BTreeSet<hivemind_node::NodeId>) { let _: () = <It>::set_behind_nat(a0, a1); } }
    { fn call(a0: &It) { let _: &std::collections::BTreeSet<hivemind_node::NodeId> = <It>::behind_nat(a0); } }
    { fn call(a0: &mut It, a1: &hivemind_core::cluster_state::ClusterState, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::connect_from_behind_nat(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_disconnected(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: hivemind_core::message::MembershipMessage, a3: &hivemind_core::cluster_state::ClusterState, a4: &mut hivemind_core::context::Context<'_>) { let _: Result<(), hivemind_core::context::DropReason> = <It>::handle_message(a0, a1, a2, a3, a4); } }
    { fn call(a0: &mut It, a1: hivemind_core::timers::Timer, a2: &hivemind_core::cluster_state::ClusterState, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_timer(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: &hivemind_core::cluster_state::ClusterState, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::probe(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: bool, a3: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::record_frame(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId) { let _: () = <It>::handle_send_failure(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: &mut hivemind_core::context::Context<'_>) { let _: () = <It>::handle_dial_timeout(a0, a1, a2); } }
    { fn call(a0: &It) { let _: &imbl::ordset::OrdSet<hivemind_node::NodeId> = <It>::unreachable(a0); } }
    { fn call(a0: &mut It) { let _: Option<hivemind_core::membership::Output> = <It>::poll_output(a0); } } };
const _: fn() = || { use hivemind_core::membership::Output as It;
    { fn content(value: It) { match value { It::Reachability { node: f0, reachable: f1, .. } => { let f0: hivemind_node::NodeId = f0; let f1: bool = f1; } It::PingUnanswered { 0: f0, .. } => { let f0: hivemind_node::NodeId = f0; } It::FailureReport { 0: f0, .. } => { let f0: hivemind_core::message::FailureReport = f0; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message as It; };
const _: fn() = || { use hivemind_core::message::AdmissionMessage as It;
    { fn content(value: It) { match value { It::Join { 0: f0, .. } => { let f0: Box<hivemind_core::wire::member_info::SignedJoin> = f0; } It::Granted { nonce: f0, node: f1, snapshot: f2, .. } => { let f0: u64 = f0; let f1: hivemind_node::NodeId = f1; let f2: Box<hivemind_core::message::ClusterSnapshot> = f2; } It::Refused { nonce: f0, refusal: f1, .. } => { let f0: u64 = f0; let f1: hivemind_core::wire::command::Refusal = f1; } It::RetryLater { nonce: f0, .. } => { let f0: u64 = f0; } It::Resume { position: f0, .. } => { let f0: hivemind_node::Position = f0; } It::ResumeResponse { node: f0, answer: f1, .. } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::message::ResumeResponse = f1; } It::Redirect { voters: f0, .. } => { let f0: Vec<hivemind_node::MemberInfo> = f0; } It::SnapshotChunk { position: f0, total: f1, offset: f2, bytes: f3, .. } => { let f0: hivemind_node::Position = f0; let f1: u32 = f1; let f2: u32 = f2; let f3: bytes::Bytes = f3; } It::SnapshotChunkRequest { position: f0, offset: f1, .. } => { let f0: hivemind_node::Position = f0; let f1: u32 = f1; } It::GrantExpired { nonce: f0, .. } => { let f0: u64 = f0; } It::NewGeneration { 0: f0, .. } => { let f0: Box<hivemind_core::wire::recovery::SignedRecovery> = f0; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::ClusterSnapshot as It;
    { fn content(value: It) { match value { It { cluster_state: f0, checkpoint: f1, .. } => { let f0: hivemind_core::cluster_state::ClusterState = f0; let f1: hivemind_core::wire::event::Checkpoint = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::ConfigsMessage as It;
    { fn content(value: It) { match value { It::Offer { entry: f0, root: f1, .. } => { let f0: hivemind_core::wire::host_config::HeldConfig = f0; let f1: hivemind_node::NodeId = f1; } It::Advertise { member: f0, version: f1, root: f2, .. } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::wire::host_config::ConfigVersion = f1; let f2: hivemind_node::NodeId = f2; } It::Stored { member: f0, version: f1, .. } => { let f0: hivemind_node::NodeId = f0; let f1: Option<hivemind_core::wire::host_config::ConfigVersion> = f1; } It::Compare { index: f0, buckets: f1, .. } => { let f0: hivemind_core::ids::Index = f0; let f1: Vec<u64> = f1; } It::InSync { complete: f0, .. } => { let f0: bool = f0; } It::Busy { .. } => { } It::LeafHashes { buckets: f0, rest: f1, .. } => { let f0: Vec<hivemind_core::wire::host_config::LeafHashes> = f0; let f1: bool = f1; } It::Versions { leaves: f0, held: f1, complete: f2, rest: f3, .. } => { let f0: Vec<hivemind_core::wire::host_config::LeafSelection> = f0; let f1: Vec<hivemind_core::wire::host_config::CompactConfigVersion> = f1; let f2: bool = f2; let f3: bool = f3; } It::Fetch { nodes: f0, .. } => { let f0: Vec<hivemind_node::NodeId> = f0; } It::Batch { configs: f0, missing: f1, .. } => { let f0: Vec<hivemind_core::wire::host_config::HeldConfig> = f0; let f1: Vec<hivemind_node::NodeId> = f1; } It::SeqRequest { .. } => { } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::EventBatch as It;
    { fn content(value: It) { match value { It { events: f0, checkpoints: f1, .. } => { let f0: Vec<hivemind_core::wire::event::LogEvent> = f0; let f1: Vec<hivemind_core::wire::event::Checkpoint> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::EventsMessage as It;
    { fn content(value: It) { match value { It::Push { 0: f0, .. } => { let f0: hivemind_core::message::EventBatch = f0; } It::Announce { .. } => { } It::Pull { after: f0, .. } => { let f0: hivemind_node::Position = f0; } It::PullResponse { 0: f0, .. } => { let f0: hivemind_core::message::EventBatch = f0; } It::Compacted { floor: f0, .. } => { let f0: hivemind_core::ids::Index = f0; } It::TryAnotherPeer { .. } => { } It::ResyncRequest { .. } => { } It::Snapshot { 0: f0, .. } => { let f0: Box<hivemind_core::message::ClusterSnapshot> = f0; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::FailureReport as It;
    { fn content(value: It) { match value { It { failed: f0, suspected: f1, .. } => { let f0: Vec<hivemind_node::NodeId> = f0; let f1: Vec<hivemind_node::NodeId> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::GroupMessage as It;
    { fn content<C, O>(value: It<C, O>) { match value { It::Raft { 0: f0, .. } => { let f0: bytes::Bytes = f0; } It::Forward { 0: f0, .. } => { let f0: hivemind_core::wire::command::Proposal<C> = f0; } It::Outcome { id: f0, outcome: f1, .. } => { let f0: hivemind_core::ids::ProposalId = f0; let f1: O = f1; } It::ReadIndex { id: f0, .. } => { let f0: hivemind_core::ids::ProposalId = f0; } It::ReadIndexResponse { id: f0, index: f1, raft_index: f2, .. } => { let f0: hivemind_core::ids::ProposalId = f0; let f1: Option<hivemind_core::ids::Index> = f1; let f2: u64 = f2; } It::SnapshotChunk { 0: f0, .. } => { let f0: hivemind_core::message::SnapshotChunk = f0; } It::SnapshotChunkRequest { 0: f0, .. } => { let f0: hivemind_core::message::SnapshotChunkRequest = f0; } It::NotInGroup { raft_index: f0, .. } => { let f0: u64 = f0; } It::Query { id: f0, query: f1, is_linearizable: f2, .. } => { let f0: hivemind_core::ids::ProposalId = f0; let f1: hivemind_core::message::GroupRequest = f1; let f2: bool = f2; } It::Answer { id: f0, answer: f1, .. } => { let f0: hivemind_core::ids::ProposalId = f0; let f1: Option<bytes::Bytes> = f1; } _ => {} } } } };
const _: fn() = || { use hivemind_core::message::MAX_REPORTED_MEMBERS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::message::MembershipMessage as It;
    { fn content(value: It) { match value { It::Swim { neighborhood: f0, created: f1, packet: f2, .. } => { let f0: hivemind_core::ids::NeighborhoodId = f0; let f1: hivemind_core::ids::Index = f1; let f2: bytes::Bytes = f2; } It::Ping { token: f0, .. } => { let f0: u64 = f0; } It::Pong { token: f0, .. } => { let f0: u64 = f0; } It::FailureReport { 0: f0, .. } => { let f0: hivemind_core::message::FailureReport = f0; } It::PeerSample { members: f0, reply_wanted: f1, .. } => { let f0: Vec<hivemind_core::wire::member_info::PeerHint> = f0; let f1: bool = f1; } It::NeighborhoodKeepalive { neighborhood: f0, .. } => { let f0: hivemind_core::ids::NeighborhoodId = f0; } It::ProbeRequest { suspect: f0, .. } => { let f0: hivemind_node::NodeId = f0; } It::NotFollowing { nodes: f0, .. } => { let f0: Vec<hivemind_node::NodeId> = f0; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::ProblemsMessage as It;
    { fn content(value: It) { match value { It::Report { 0: f0, .. } => { let f0: Vec<hivemind_core::problem::Problem> = f0; } It::Request { .. } => { } It::Response { 0: f0, .. } => { let f0: Vec<hivemind_core::problem::MemberProblem> = f0; } It::Forwarded { member: f0, problems: f1, .. } => { let f0: hivemind_node::NodeId = f0; let f1: Vec<hivemind_core::problem::Problem> = f1; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::ResumeResponse as It;
    { fn content(value: It) { match value { It::Accepted { .. } => { } It::MustResync { .. } => { } It::NotAMember { .. } => { } It::DuplicateId { boot: f0, .. } => { let f0: hivemind_core::ids::BootNonce = f0; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::RunsMessage as It;
    { fn content(value: It) { match value { It::Steps { voter: f0, id: f1, run: f2, steps: f3, .. } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::runs::RunId = f1; let f2: std::sync::Arc<hivemind_core::wire::run::SignedRun> = f2; let f3: Vec<hivemind_core::wire::run_order::SignedStep> = f3; } It::Reports { voter: f0, reports: f1, .. } => { let f0: hivemind_node::NodeId = f0; let f1: Vec<hivemind_core::wire::run_order::SignedReport> = f1; } It::Question { number: f0, question: f1, credential: f2, .. } => { let f0: u64 = f0; let f1: hivemind_core::wire::run_order::RunQuestion = f1; let f2: Option<hivemind_core::wire::access::PresentedSecret> = f2; } It::ReadOutput { asker: f0, number: f1, nonce: f2, offset: f3, .. } => { let f0: hivemind_node::NodeId = f0; let f1: u64 = f1; let f2: u128 = f2; let f3: u64 = f3; } It::Response { asker: f0, number: f1, response: f2, .. } => { let f0: hivemind_node::NodeId = f0; let f1: u64 = f1; let f2: hivemind_core::wire::run_order::RunResponse = f2; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::SnapshotChunk as It;
    { fn content(value: It) { match value { It { head: f0, digest: f1, total: f2, offset: f3, bytes: f4, .. } => { let f0: bytes::Bytes = f0; let f1: hivemind_core::ids::Digest256 = f1; let f2: u64 = f2; let f3: u64 = f3; let f4: bytes::Bytes = f4; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::SnapshotChunkRequest as It;
    { fn content(value: It) { match value { It { digest: f0, offset: f1, .. } => { let f0: hivemind_core::ids::Digest256 = f0; let f1: u64 = f1; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::groups::CopyProgress as It;
    { fn content(value: It) { match value { It { fetched_bytes: f0, expected_bytes: f1, damaged_files: f2, missing_records: f3, .. } => { let f0: u64 = f0; let f1: Option<u64> = f1; let f2: u64 = f2; let f3: u64 = f3; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::raft as It; };
const _: fn() = || { use hivemind_core::raft::RecoverError as It;
    { fn content(value: It) { match value { It::HardState { .. } => { } It::Snapshot { .. } => { } It::State { index: f0, error: f1, .. } => { let f0: u64 = f0; let f1: hivemind_core::raft::SnapshotError = f1; } It::NoSnapshot { .. } => { } It::Entry { index: f0, .. } => { let f0: u64 = f0; } It::Gap { last: f0, found: f1, .. } => { let f0: u64 = f0; let f1: u64 = f1; } It::Term { index: f0, term: f1, .. } => { let f0: u64 = f0; let f1: u64 = f1; } It::Commit { commit: f0, last: f1, .. } => { let f0: u64 = f0; let f1: u64 = f1; } It::Unknown { 0: f0, .. } => { let f0: hivemind_core::error::UnknownData = f0; } It::Foreign { node: f0, .. } => { let f0: hivemind_node::NodeId = f0; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::raft::RepairCounts as It; { use hivemind_core::groups::RepairCounts; }
    { fn content(value: It) { match value { It { stalls: f0, shortcuts: f1, early_entries: f2, catch_ups: f3, .. } => { let f0: u64 = f0; let f1: u64 = f1; let f2: u64 = f2; let f3: u64 = f3; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::control::ControlOutput as It;
    { fn content(value: It) { match value { It::Persist { number: f0, writes: f1, .. } => { let f0: u64 = f0; let f1: Vec<hivemind_core::storage::Write> = f1; } It::Committed { events: f0, .. } => { let f0: Vec<hivemind_core::wire::event::LogEvent> = f0; } It::SnapshotInstalled { cluster_state: f0, tail: f1, .. } => { let f0: Box<hivemind_core::cluster_state::ClusterState> = f0; let f1: Vec<hivemind_core::wire::event::LogEvent> = f1; } It::Outcome { id: f0, outcome: f1, .. } => { let f0: hivemind_core::ids::ProposalId = f0; let f1: hivemind_core::wire::command::Outcome = f1; } It::ReadIndex { id: f0, index: f1, .. } => { let f0: hivemind_core::ids::ProposalId = f0; let f1: Option<hivemind_core::ids::Index> = f1; } It::LeaderHeartbeat { 0: f0, .. } => { let f0: hivemind_core::frame::LeaderHeartbeat = f0; } It::LeaderChanged { leader: f0, term: f1, .. } => { let f0: Option<hivemind_node::NodeId> = f0; let f1: u64 = f1; } It::Probe { suspect: f0, .. } => { let f0: hivemind_node::NodeId = f0; } It::RemovedFromGroup { .. } => { } It::EntriesForgotten { .. } => { } It::UnknownData { 0: f0, .. } => { let f0: hivemind_core::error::UnknownData = f0; } _ => {} } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::ControlMessage as It; };
const _: fn() = || { use hivemind_core::frame::Frame as It;
    { fn content(value: It) { match value { It { header: f0, message: f1, .. } => { let f0: hivemind_core::frame::Header = f0; let f1: hivemind_core::message::Message = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bytes::Bytes = <It>::encode(a0); } }
    { fn call(a0: &[u8], a1: hivemind_core::frame::Channel) { let _: Result<It, hivemind_core::error::WireError> = <It>::decode(a0, a1); } } };
const _: fn() = || { use hivemind_core::message::Message as It;
    { fn content(value: It) { match value { It::Admission { 0: f0, .. } => { let f0: hivemind_core::message::AdmissionMessage = f0; } It::Membership { 0: f0, .. } => { let f0: hivemind_core::message::MembershipMessage = f0; } It::Control { 0: f0, .. } => { let f0: hivemind_core::message::ControlMessage = f0; } It::Events { 0: f0, .. } => { let f0: hivemind_core::message::EventsMessage = f0; } It::Configs { 0: f0, .. } => { let f0: hivemind_core::message::ConfigsMessage = f0; } It::Problems { 0: f0, .. } => { let f0: hivemind_core::message::ProblemsMessage = f0; } It::Group { group: f0, message: f1, .. } => { let f0: hivemind_core::ids::GroupId = f0; let f1: hivemind_core::message::GroupMessage<hivemind_core::message::GroupRequest, hivemind_core::message::GroupOutcome> = f1; } It::Runs { 0: f0, .. } => { let f0: hivemind_core::message::RunsMessage = f0; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::context::Outbox as It;
    { fn content(value: It) { match value { It { sends: f0, writes: f1, reports: f2, .. } => { let f0: std::collections::VecDeque<hivemind_core::context::OutgoingMessage> = f0; let f1: Vec<hivemind_core::storage::Write> = f1; let f2: std::collections::VecDeque<hivemind_core::context::Report> = f2; } } } }
    { fn has<T: Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::context::OutgoingMessage as It;
    { fn content(value: It) { match value { It { to: f0, channel: f1, message: f2, .. } => { let f0: hivemind_core::context::Recipient = f0; let f1: hivemind_core::frame::Channel = f1; let f2: hivemind_core::message::Message = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::runs as It; };
const _: fn() = || { use hivemind_core::runs::allowed_keys as It;
    { fn call<'a>(a0: &'a [hivemind_core::runs::AllowRule], a1: &'a hivemind_node::runs::MethodName) { let _: _ = It(a0, a1); } } };
const _: fn() = || { use hivemind_core::runs::Executor as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: hivemind_node::NodeName, a1: hivemind_core::runs::Journal, a2: std::sync::Arc<dyn hivemind_core::keys::Keys>, a3: hivemind_node::Settings, a4: u64) { let _: It = <It>::new(a0, a1, a2, a3, a4); } }
    { fn call(a0: &mut It) { let _: Option<hivemind_core::runs::ExecutorOutput> = <It>::poll_output(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_idle(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::wire::run_order::Order, a2: &[hivemind_core::runs::AllowRule], a3: hivemind_node::Timestamp) { let _: () = <It>::handle_order(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: Result<(), String>) { let _: () = <It>::handle_saved(a0, a1); } }
    { fn call(a0: &mut It, a1: u128, a2: hivemind_node::runs::TargetResult) { let _: () = <It>::handle_end(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::runs::ExecutorOutput as It;
    { fn content(value: It) { match value { It::Report { 0: f0, .. } => { let f0: hivemind_core::wire::run::RunReport = f0; } It::Save { 0: f0, .. } => { let f0: Vec<u8> = f0; } It::Start { 0: f0, .. } => { let f0: hivemind_core::wire::run_order::Order = f0; } It::Stop { 0: f0, .. } => { let f0: u128 = f0; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::runs::DamagedJournal as It;
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::runs::Journal as It;
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &[u8]) { let _: Result<It, hivemind_core::runs::DamagedJournal> = <It>::decode(a0); } }
    { fn call(a0: &[u8]) { let _: bool = <It>::is_newer(a0); } } };
const _: fn() = || { use hivemind_core::storage as It; };
const _: fn() = || { use hivemind_core::storage::Lane as It;
    { fn content(value: It) { match value { It::Control { .. } => { } It::Groups { .. } => { } It::Both { .. } => { } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &[hivemind_core::storage::Write]) { let _: It = <It>::of(a0); } } };
const _: fn() = || { use hivemind_core::storage::WRITE_TIMEOUT as It;
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::storage::cached_cluster_state as It;
    { fn call(a0: &[(bytes::Bytes,bytes::Bytes,)]) { let _: Option<hivemind_core::cluster_state::ClusterState> = It(a0); } } };
const _: fn() = || { use hivemind_core::storage::stored_format as It;
    { fn call(a0: &hivemind_core::cluster_state::ClusterState) { let _: u32 = It(a0); } } };
const _: fn() = || { use hivemind_core::timers as It; };
const _: fn() = || { use hivemind_core::timers::Timer as It;
    { fn content(value: It) { match value { It::RaftTick { group: f0, .. } => { let f0: hivemind_core::ids::GroupId = f0; } It::RaftRequests { group: f0, .. } => { let f0: hivemind_core::ids::GroupId = f0; } It::LeaderHeartbeat { .. } => { } It::CheckCondition { round: f0, .. } => { let f0: u64 = f0; } It::PendingRequests { .. } => { } It::Housekeeping { .. } => { } It::Swim { instance: f0, slot: f1, .. } => { let f0: u64 = f0; let f1: u64 = f1; } It::DirectProbe { suspect: f0, round: f1, .. } => { let f0: hivemind_node::NodeId = f0; let f1: u64 = f1; } It::Overlap { instance: f0, .. } => { let f0: u64 = f0; } It::PeerSample { round: f0, .. } => { let f0: u64 = f0; } It::Keepalive { round: f0, .. } => { let f0: u64 = f0; } It::FailureReport { round: f0, .. } => { let f0: u64 = f0; } It::Pull { attempt: f0, .. } => { let f0: u64 = f0; } It::Announce { round: f0, .. } => { let f0: u64 = f0; } It::Admission { attempt: f0, .. } => { let f0: u64 = f0; } It::Offer { round: f0, .. } => { let f0: u64 = f0; } It::Compare { round: f0, .. } => { let f0: u64 = f0; } It::Roles { .. } => { } It::RunSteps { .. } => { } It::RunReports { .. } => { } It::RunQuestion { number: f0, .. } => { let f0: u64 = f0; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::timers::Timers as It;
    { fn has<T: Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: hivemind_core::time::Time, a2: hivemind_core::timers::Timer) { let _: () = <It>::set(a0, a1, a2); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::time::Time> = <It>::next_due(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::time::Time) { let _: Option<hivemind_core::timers::Timer> = <It>::take_due(a0, a1); } }
    { fn call(a0: &mut It, a1: std::time::Duration, a2: hivemind_core::time::Time) { let _: () = <It>::note_delay(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_core::time::Time) { let _: bool = <It>::is_late(a0, a1); } }
    { fn call(a0: &mut It) { let _: () = <It>::clear(a0); } } };
const _: fn() = || { use hivemind_core::context::Recipient as It;
    { fn content(value: It) { match value { It::Node { 0: f0, .. } => { let f0: hivemind_node::NodeId = f0; } It::Key { 0: f0, .. } => { let f0: hivemind_core::ids::PublicKey = f0; } It::Address { 0: f0, .. } => { let f0: std::net::SocketAddr = f0; } It::Peer { key: f0, address: f1, .. } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: std::net::SocketAddr = f1; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::role::ClusterFacts as It;
    { fn content(value: It) { match value { It { is_drained: f0, has_reserves: f1, .. } => { let f0: bool = f0; let f1: bool = f1; } } } }
    { fn has<T: Clone + Copy + Default + Eq + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::certificates as It; };
const _: fn() = || { use hivemind_node::enroll as It; };
const _: fn() = || { use hivemind_node::node_keys as It; };
const _: fn() = || { use hivemind_node::registry as It; };
const _: fn() = || { use hivemind_node::storage as It; };
const _: fn() = || { use hivemind_node::transport as It; };
const _: fn() = || { use hivemind_node::certificates::CertificateAuthority as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &std::path::Path) { let _: Result<(), hivemind_node::certificates::CertificateFileError> = <It>::save(a0, a1); } }
    { fn call(a0: &std::path::Path) { let _: std::path::PathBuf = <It>::key_file(a0); } }
    { fn call(a0: &It) { let _: String = <It>::to_pem_with_key(a0); } }
    { let _ = It::from_pem_with_key; }
    { fn call(a0: &std::path::Path) { let _: Result<Option<It>, hivemind_node::certificates::CertificateFileError> = <It>::load(a0); } }
    { fn call(a0: hivemind_core::ids::ClusterId) { let _: Result<It, hivemind_node::certificates::CaError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: Result<It, hivemind_node::certificates::CaError> = <It>::successor(a0); } }
    { fn call(a0: It, a1: std::time::Duration) { let _: It = <It>::with_lifetime(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_node::certificates::Fingerprint = <It>::fingerprint(a0); } }
    { fn call(a0: &It) { let _: &rustls::pki_types::CertificateDer<'static> = <It>::certificate(a0); } }
    { fn call(a0: &It) { let _: Option<&rustls::pki_types::CertificateDer<'static>> = <It>::cross_certificate(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::digest(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::ClusterId = <It>::cluster(a0); } }
    { fn call(a0: &It, a1: std::sync::Arc<hivemind_node::node_keys::Ed25519Keys>, a2: &hivemind_node::NodeName) { let _: Result<hivemind_node::certificates::NodeIdentity, hivemind_node::certificates::CaError> = <It>::issue(a0, a1, a2); } }
    { fn call(a0: &It, a1: std::sync::Arc<hivemind_node::node_keys::Ed25519Keys>, a2: &hivemind_node::NodeName, a3: &[std::net::IpAddr]) { let _: Result<hivemind_node::certificates::NodeIdentity, hivemind_node::certificates::CaError> = <It>::issue_for_addresses(a0, a1, a2, a3); } }
    { let _ = It::issue_for_request; }
    { fn call(a0: It, a1: &hivemind_node::node_keys::Ed25519Keys) { let _: Result<It, hivemind_node::certificates::CaError> = <It>::cross_signed_by_recovery_key(a0, a1); } } };
const _: fn() = || { use hivemind_node::certificates::Fingerprint as It;
    { fn content(value: It) { match value { It { 0: f0, .. } => { let f0: [u8; 32] = f0; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &rustls::pki_types::CertificateDer<'_>) { let _: Option<It> = <It>::of_certificate(a0); } } };
const _: fn() = || { use hivemind_node::certificates::parse_spiffe_cluster as It;
    { fn call(a0: &str) { let _: Option<hivemind_core::ids::ClusterId> = It(a0); } } };
const _: fn() = || { use hivemind_node::certificates::RequestError as It;
    { fn content(value: It) { match value { It::Malformed { .. } => { } It::Key { .. } => { } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::certificates::certificate_request as It;
    { fn call(a0: &hivemind_node::node_keys::Ed25519Keys, a1: &hivemind_node::NodeName) { let _: Result<Vec<u8>, hivemind_node::certificates::CaError> = It(a0, a1); } } };
const _: fn() = || { use hivemind_node::certificates::NodeIdentity as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: std::sync::Arc<hivemind_node::node_keys::Ed25519Keys>, a1: Vec<rustls::pki_types::CertificateDer<'static>>, a2: Vec<rustls::pki_types::CertificateDer<'static>>) { let _: It = <It>::from_parts(a0, a1, a2); } }
    { fn call(a0: It, a1: Option<hivemind_core::ids::PublicKey>) { let _: It = <It>::with_recovery_key(a0, a1); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::ids::PublicKey> = <It>::recovery_key(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::PublicKey = <It>::public(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::ids::ClusterId> = <It>::cluster(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::Validity> = <It>::validity(a0); } }
    { fn call(a0: &It) { let _: &std::sync::Arc<hivemind_node::node_keys::Ed25519Keys> = <It>::keys(a0); } }
    { fn call(a0: &It) { let _: &[rustls::pki_types::CertificateDer<'static>] = <It>::chain(a0); } }
    { fn call(a0: &It) { let _: &[rustls::pki_types::CertificateDer<'static>] = <It>::roots(a0); } } };
const _: fn() = || { use hivemind_node::node_keys::Ed25519Keys as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: Result<It, hivemind_node::node_keys::KeyError> = <It>::generate(); } }
    { fn call(a0: &[u8; 32]) { let _: It = <It>::from_seed(a0); } }
    { fn call(a0: &[u8]) { let _: Result<It, hivemind_node::node_keys::KeyError> = <It>::from_pkcs8(a0); } }
    { fn call(a0: &It) { let _: &[u8] = <It>::pkcs8(a0); } } };
const _: fn() = || { use hivemind_node::certificates::CERTIFICATE_GRACE as It;
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_node::certificates::CERTIFICATE_LIFETIME as It;
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_node::enroll::enroll as It;
    { async fn call(a0: &std::path::Path, a1: &hivemind_node::JoinToken, a2: &hivemind_node::NodeName, a3: &[hivemind_node::RoleSpec], a4: bool) { let _: Result<hivemind_node::certificates::NodeIdentity, hivemind_node::enroll::EnrollError> = It(a0, a1, a2, a3, a4).await; } } };
const _: fn() = || { use hivemind_node::enroll::MAX_TOKEN_ADDRESSES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_node::CopyStatus as It;
    { fn content(value: It) { match value { It { region: f0, table: f1, revision: f2, keys: f3, bytes: f4, stale_since: f5, .. } => { let f0: std::sync::Arc<str> = f0; let f1: hivemind_client::StreamName = f1; let f2: hivemind_client::Revision = f2; let f3: usize = f3; let f4: u64 = f4; let f5: Option<hivemind_node::Timestamp> = f5; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::CaRotationError as It;
    { fn content(value: It) { match value { It::NotHeld { .. } => { } It::External { .. } => { } It::InProgress { 0: f0, .. } => { let f0: hivemind_node::certificates::Fingerprint = f0; } It::Create { 0: f0, .. } => { let f0: hivemind_node::certificates::CaError = f0; } It::Length { 0: f0, .. } => { let f0: hivemind_core::wire::certificate_authority::CertificateLengthError = f0; } It::Store { 0: f0, .. } => { let f0: hivemind_node::certificates::CertificateFileError = f0; } It::Refused { 0: f0, .. } => { let f0: hivemind_core::wire::command::Refusal = f0; } It::OutcomeUnknown { .. } => { } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::RecoveryKey as It;
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::str::FromStr>() {} has::<It>(); }
    { fn call() { let _: Result<It, hivemind_node::node_keys::KeyError> = <It>::generate(); } }
    { fn call(a0: &It) { let _: String = <It>::line(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::PublicKey = <It>::public(a0); } }
    { fn call(a0: &It, a1: hivemind_node::RecoveryStatement) { let _: hivemind_node::RecoveryStatement = <It>::sign(a0, a1); } } };
const _: fn() = || { use hivemind_node::RecoveryStatement as It;
    { fn content(value: It) { match value { It { 0: f0, .. } => { let f0: hivemind_core::wire::recovery::SignedRecovery = f0; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::str::FromStr>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::RecoveryTextError as It;
    { fn content(value: It) { match value { It::Key { .. } => { } It::Statement { .. } => { } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::storage::Storage as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &std::path::Path, a1: &(dyn std::ops::Fn() -> Vec<u8>)) { let _: Result<(It,hivemind_core::storage::RecoveredState,hivemind_node::storage::NodeKey,), hivemind_node::storage::OpenError> = <It>::open(a0, a1); } }
    { fn call(a0: &(dyn std::ops::Fn() -> Vec<u8>)) { let _: (It,hivemind_core::storage::RecoveredState,hivemind_node::storage::NodeKey,) = <It>::in_memory(a0); } }
    { let _ = It::record_files; }
    { fn call(a0: &It) { let _: std::sync::Arc<dyn hivemind_core::storage::Files> = <It>::files_for_machine(a0); } }
    { fn call(a0: &It) { let _: std::sync::Arc<std::sync::OnceLock<String>> = <It>::cache_failure(a0); } }
    { fn call(a0: &It) { let _: std::sync::Arc<std::sync::atomic::AtomicBool> = <It>::has_enabled_feature(a0); } }
    { fn call(a0: &It) { let _: std::sync::Arc<std::sync::atomic::AtomicU32> = <It>::needed_format(a0); } }
    { fn call(a0: &It) { let _: Option<String> = <It>::groups_error(a0); } }
    { let _ = It::group_logs; }
    { let _ = It::log_checks; }
    { fn call(a0: &It) { let _: Option<hivemind_core::ids::ClusterId> = <It>::cluster(a0); } }
    { fn call(a0: &mut It, a1: &[hivemind_core::storage::Write]) { let _: Result<hivemind_node::storage::Written, hivemind_node::storage::WriteError> = <It>::write(a0, a1); } } };
const _: fn() = || { use hivemind_node::storage::WriteError as It;
    { fn content(value: It) { match value { It::DiskFull { path: f0, .. } => { let f0: std::path::PathBuf = f0; } It::ReadOnly { path: f0, .. } => { let f0: std::path::PathBuf = f0; } It::Io { path: f0, source: f1, .. } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; } It::AlreadyFailed { .. } => { } It::InvalidWrite { why: f0, .. } => { let f0: &'static str = f0; } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::storage::Written as It;
    { fn content(value: It) { match value { It { groups_error: f0, .. } => { let f0: Option<String> = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::storage::NodeKey as It;
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Vec<u8>) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &[u8] = <It>::as_pkcs8(a0); } } };
const _: fn() = || { use hivemind_node::transport::Transport as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: std::net::SocketAddr, a1: &hivemind_node::certificates::NodeIdentity, a2: hivemind_node::transport::TransportSettings) { let _: Result<(It,hivemind_node::transport::Inbox,), hivemind_node::transport::BindError> = <It>::bind(a0, a1, a2); } }
    { async fn call(a0: &It) { let _: String = <It>::failed(a0).await; } }
    { fn call(a0: &It) { let _: tokio::sync::watch::Receiver<Option<std::net::SocketAddr>> = <It>::refused_copy(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_core::machine::MachineInput> = <It>::take_new_peers(a0); } }
    { async fn call(a0: &It) { let _: Vec<hivemind_core::machine::MachineInput> = <It>::link_reports(a0).await; } }
    { fn call(a0: &It) { let _: tokio::sync::watch::Receiver<std::collections::BTreeMap<hivemind_core::ids::PublicKey, tokio::time::Instant>> = <It>::stalled_transfers(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::PublicKey) { let _: std::time::Duration = <It>::round_trip_to(a0, a1); } }
    { fn call(a0: &It) { let _: std::net::SocketAddr = <It>::local_addr(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::PublicKey = <It>::public(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::certificates::NodeIdentity) { let _: Result<(), hivemind_node::transport::IdentityError> = <It>::replace_identity(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_node::certificates::NodeIdentity = <It>::identity(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::Validity> = <It>::certificate(a0); } }
    { fn call(a0: &It) { let _: std::sync::Arc<dyn rustls::server::ResolvesServerCert> = <It>::certificate_resolver(a0); } }
    { let _ = It::accept_enrollments; }
    { async fn call(a0: &It, a1: &[std::net::SocketAddr]) { let _: Option<std::net::SocketAddr> = <It>::find_other_instance(a0, a1).await; } }
    { fn call(a0: &It) { let _: &hivemind_node::transport::PartitionFilter = <It>::filter(a0); } }
    { fn call(a0: &It, a1: impl std::ops::Fn(&hivemind_core::ids::PublicKey) -> hivemind_node::transport::PeerPriority + Send + Sync + 'static) { let _: () = <It>::set_peer_priorities(a0, a1); } }
    { fn call(a0: &It, a1: impl std::ops::Fn(Option<&hivemind_core::ids::PublicKey>) -> Option<String> + Send + Sync + 'static) { let _: () = <It>::set_ship_links(a0, a1); } }
    { let _ = It::ship_bytes; }
    { fn call(a0: &It) { let _: hivemind_node::TransportStats = <It>::stats(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::machine::Destination, a2: hivemind_core::frame::Channel, a3: bytes::Bytes) { let _: hivemind_node::transport::SendOutcome = <It>::send(a0, a1, a2, a3); } }
    { async fn call(a0: &It) { let _: () = <It>::close(a0).await; } }
    { async fn call(a0: &It) { let _: () = <It>::abort(a0).await; } } };
const _: fn() = || { use hivemind_node::transport::PeerPriority as It;
    { fn content(value: It) { match value { It::Unknown { .. } => { } It::Member { .. } => { } It::Essential { .. } => { } It::BehindNat { .. } => { } _ => {} } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::transport::SendOutcome as It;
    { fn content(value: It) { match value { It::Sent { .. } => { } It::NotSent { .. } => { } It::Dropped { .. } => { } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::transport::WireVersions as It;
    { fn content(value: It) { match value { It { oldest: f0, newest: f1, .. } => { let f0: u8 = f0; let f1: u8 = f1; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { let _: It = <It>::OWN; }
    { fn call(a0: It, a1: It) { let _: Option<u8> = <It>::common(a0, a1); } } };
const _: fn() = || { use hivemind_node::transport::Inbox as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: &mut It) { let _: Option<hivemind_node::transport::TransportEvent> = <It>::recv(a0).await; } }
    { async fn call(a0: &mut It) { let _: Option<(hivemind_node::transport::TransportEvent,tokio::time::Instant,)> = <It>::recv_timed(a0).await; } }
    { fn call(a0: &mut It) { let _: Option<(hivemind_node::transport::TransportEvent,tokio::time::Instant,)> = <It>::try_recv_timed(a0); } }
    { fn call(a0: &It) { let _: usize = <It>::waiting(a0); } }
    { fn call(a0: &mut It) { let _: Result<hivemind_node::transport::TransportEvent, tokio::sync::mpsc::error::TryRecvError> = <It>::try_recv(a0); } } };
const _: fn() = || { use hivemind_node::transport::TransportEvent as It;
    { fn content(value: It) { match value { It::Frame { peer: f0, source: f1, channel: f2, bytes: f3, .. } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: std::net::SocketAddr = f1; let f2: hivemind_core::frame::Channel = f2; let f3: bytes::Bytes = f3; } It::Disconnected { peer: f0, .. } => { let f0: hivemind_core::ids::PublicKey = f0; } It::DialUnanswered { peer: f0, .. } => { let f0: hivemind_core::ids::PublicKey = f0; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::transport::PartitionFilter as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: impl std::iter::IntoIterator<Item = hivemind_core::ids::PublicKey>) { let _: () = <It>::isolate(a0, a1); } }
    { fn call(a0: &It) { let _: () = <It>::heal(a0); } }
    { fn call(a0: &It, a1: Option<&hivemind_core::ids::PublicKey>) { let _: bool = <It>::passes(a0, a1); } } };
const _: fn() = || { use hivemind_node::transport::HandshakeLimit as It;
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: usize) { let _: It = <It>::new(a0); } } };
const _: fn() = || { use hivemind_node::transport::TransportSettings as It;
    { fn content(value: It) { match value { It { idle_timeout: f0, handshake_timeout: f1, frame_timeout: f2, inbox: f3, inbox_bytes: f4, backlog_frames: f5, queue_bytes: f6, max_connections: f7, max_handshakes: f8, max_dials: f9, shared_handshake_limit: f10, backoff_initial: f11, backoff_max: f12, wire: f13, features: f14, .. } => { let f0: std::time::Duration = f0; let f1: std::time::Duration = f1; let f2: std::time::Duration = f2; let f3: usize = f3; let f4: usize = f4; let f5: usize = f5; let f6: usize = f6; let f7: usize = f7; let f8: usize = f8; let f9: usize = f9; let f10: Option<hivemind_node::transport::HandshakeLimit> = f10; let f11: std::time::Duration = f11; let f12: std::time::Duration = f12; let f13: hivemind_node::transport::WireVersions = f13; let f14: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = f14; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::credential_terms::MAX_KEPT_SECRETS as It; { use hivemind_types::wire::credential_terms::MAX_KEPT_SECRETS; }
    { let _: usize = It; } };
