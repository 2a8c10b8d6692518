const _: fn() = || { use hivemind_config_file::ConfigFile as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: impl std::convert::Into<std::path::PathBuf>) { let _: It = <It>::new(a0); } }
    { fn call(a0: It, a1: impl std::convert::Into<hivemind_config_file::ShellCommand>) { let _: It = <It>::check(a0, a1); } }
    { fn call(a0: It, a1: impl std::convert::Into<hivemind_config_file::ShellCommand>) { let _: It = <It>::reload(a0, a1); } }
    { async fn call(a0: &mut It, a1: impl std::convert::Into<Vec<u8>>) { let _: Result<hivemind_config_file::Installed, hivemind_config_file::InstallError> = <It>::install(a0, a1).await; } } };
const _: fn() = || { use hivemind_config_file::InstallError as It;
    { fn content(value: It) { match value { It::File { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::sync::Arc<std::io::Error> = f1; let _: It = It::File { path: f0, source: f1 }; } It::NotAFile { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::NotAFile { path: f0 }; } It::Check { path: f0, error: f1 } => { let f0: std::path::PathBuf = f0; let f1: hivemind_config_file::CommandError = f1; let _: It = It::Check { path: f0, error: f1 }; } It::Rejected { path: f0, error: f1 } => { let f0: std::path::PathBuf = f0; let f1: hivemind_config_file::CommandError = f1; let _: It = It::Rejected { path: f0, error: f1 }; } It::Reload { path: f0, error: f1 } => { let f0: std::path::PathBuf = f0; let f1: hivemind_config_file::CommandError = f1; let _: It = It::Reload { path: f0, error: f1 }; } } } }
    { fn has<T: Clone + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_config_file::Installed as It;
    { fn content(value: It) { match value { It::Changed {  } => { let _: It = It::Changed {  }; } It::Unchanged {  } => { let _: It = It::Unchanged {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_config_file::CommandError as It;
    { fn content(value: It) { match value { It { command: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { command: f0, reason: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_config_file::ShellCommand as It;
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: std::time::Duration) { let _: It = <It>::time_limit(a0, a1); } }
    { fn call(a0: It) { let _: It = <It>::prints(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_empty(a0); } }
    { fn call(a0: &It, a1: &[(&str,&std::ffi::OsStr,)], a2: Option<Vec<u8>>) { let _: Result<(), hivemind_config_file::CommandError> = <It>::run(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::cluster_state::ClusterState as It;
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: &hivemind_core::wire::event::LogEvent) { let _: Result<hivemind_node::Event, hivemind_core::cluster_state::ApplyEventError> = <It>::apply(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::state_for(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::slice_for(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_sufficient_for(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: Option<&hivemind_node::MemberInfo>) { let _: Vec<hivemind_node::MemberInfo> = <It>::replacements_in_lists(a0, a1, a2); } }
    { fn call(a0: &It) { let _: &hivemind_core::cluster_state::TrustedCas = <It>::trusted_cas(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::majority_holds_ca_key(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_last_ca_key_holder(a0, a1); } }
    { fn call(a0: hivemind_core::ids::ClusterId, a1: hivemind_core::ids::Epoch, a2: hivemind_core::cluster_state::NeighborhoodLimits, a3: hivemind_node::MemberInfo) { let _: It = <It>::bootstrap(a0, a1, a2, a3); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::ids::PublicKey> = <It>::recovery_key(a0); } }
    { fn call(a0: &It) { let _: Option<&hivemind_core::wire::recovery::SignedRecovery> = <It>::recovery(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::ClusterId = <It>::cluster(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::cluster_state::NeighborhoodLimits = <It>::limits(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::cluster_state::Scope = <It>::scope(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_full(a0); } }
    { fn call(a0: &It) { let _: hivemind_node::Position = <It>::position(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Epoch = <It>::epoch(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Index = <It>::floor(a0); } }
    { fn call(a0: &It) { let _: &hivemind_core::cluster_state::NodeIdSet = <It>::member_ids(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_member(a0, a1); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeId, std::sync::Arc<hivemind_node::MemberInfo>> = <It>::members(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<&std::sync::Arc<hivemind_node::MemberInfo>> = <It>::member(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_behind_nat(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<&std::sync::Arc<hivemind_node::MemberInfo>> = <It>::member_by_name(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::PublicKey) { let _: Option<&std::sync::Arc<hivemind_node::MemberInfo>> = <It>::member_by_key(a0, a1); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_core::ids::NeighborhoodId, hivemind_core::cluster_state::Neighborhood> = <It>::neighborhoods(a0); } }
    { fn call(a0: &It) { let _: u32 = <It>::neighborhood_count(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<(hivemind_core::ids::NeighborhoodId,&hivemind_core::cluster_state::Neighborhood,)> = <It>::neighborhood_of(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::NeighborhoodId = <It>::next_neighborhood(a0); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeId, hivemind_core::wire::event::VotingStatus> = <It>::raft_members(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::voters(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_voter(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::SectionKind) { let _: _ = <It>::listed_subscribers(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::SectionKind) { let _: _ = <It>::performers(a0, a1); } }
    { fn call<'a>(a0: &'a It, a1: &'a hivemind_node::MemberInfo) { let _: _ = <It>::missing_roles(a0, a1); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_core::cluster_state::MemberList, imbl::ordset::OrdSet<hivemind_node::NodeId>> = <It>::member_lists(a0); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeId, hivemind_core::time::Timestamp> = <It>::restarting(a0); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_core::ids::GroupId, hivemind_core::wire::region::RegionInfo> = <It>::regions(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::RegionName) { let _: Option<(hivemind_core::ids::GroupId,&hivemind_core::wire::region::RegionInfo,)> = <It>::region(a0, a1); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_core::wire::access::CredentialId, hivemind_core::wire::access::Credential> = <It>::credentials(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::Digest256) { let _: Option<(hivemind_core::wire::access::CredentialId,&hivemind_core::wire::access::Credential,)> = <It>::credential_of(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::are_grants_on(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::grants::Grants, a2: hivemind_core::wire::access::Right, a3: &str, a4: &str) { let _: bool = <It>::allows(a0, a1, a2, a3, a4); } }
    { fn call(a0: &It) { let _: &imbl::ordset::OrdSet<hivemind_core::wire::feature::FeatureName> = <It>::features(a0); } }
    { fn call<'a>(a0: &'a It, a1: &'a std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName>) { let _: _ = <It>::lacking(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_awaited(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<hivemind_core::time::Timestamp> = <It>::restarting_until(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::has_failed(a0, a1); } } };
const _: fn() = || { use hivemind_core::cluster_state::NeighborhoodLimits as It;
    { fn content(value: It) { match value { It { max_members: f0, min_members: f1 } => { let f0: u16 = f0; let f1: u16 = f1; let _: It = It { max_members: f0, min_members: f1 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _: u16 = <It>::MAX; }
    { fn call(a0: It) { let _: usize = <It>::merged(a0); } } };
const _: fn() = || { use hivemind_core::context::DropReason as It;
    { fn content(value: It) { match value { It::Wire { 0: f0 } => { let f0: hivemind_core::error::WireError = f0; let _: It = It::Wire { 0: f0 }; } It::OtherCluster {  } => { let _: It = It::OtherCluster {  }; } It::KeyMismatch {  } => { let _: It = It::KeyMismatch {  }; } It::NotAMember {  } => { let _: It = It::NotAMember {  }; } It::OutOfScope {  } => { let _: It = It::OutOfScope {  }; } It::StaleBoot {  } => { let _: It = It::StaleBoot {  }; } It::Invalid { 0: f0 } => { let f0: &'static str = f0; let _: It = It::Invalid { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::context::Report as It;
    { fn content(value: It) { match value { It::Dropped { peer: f0, reason: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_core::context::DropReason = f1; let _: It = It::Dropped { peer: f0, reason: f1 }; } It::Phase { 0: f0 } => { let f0: String = f0; let _: It = It::Phase { 0: f0 }; } It::ConflictingConfig { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::ConflictingConfig { node: f0 }; } It::SeqJumped {  } => { let _: It = It::SeqJumped {  }; } It::Fork { with: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::Fork { with: f0 }; } It::FailureReported { suspect: f0, reporter: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::NodeId = f1; let _: It = It::FailureReported { suspect: f0, reporter: f1 }; } It::NotFollowing { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::NotFollowing { node: f0 }; } It::UntrustedClusterState { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::UntrustedClusterState { peer: f0 }; } It::DuplicateNode { node: f0, original: f1, copy: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: std::net::SocketAddr = f1; let f2: std::net::SocketAddr = f2; let _: It = It::DuplicateNode { node: f0, original: f1, copy: f2 }; } It::NewGeneration { generation: f0, discarded: f1, new_ca: f2 } => { let f0: u16 = f0; let f1: Vec<String> = f1; let f2: Option<hivemind_core::wire::certificate_authority::CertificateBytes> = f2; let _: It = It::NewGeneration { generation: f0, discarded: f1, new_ca: f2 }; } It::UnconfirmedRecovery { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::UnconfirmedRecovery { peer: f0 }; } It::Problem { finding: f0, is_over: f1 } => { let f0: hivemind_core::problem::Finding = f0; let f1: bool = f1; let _: It = It::Problem { finding: f0, is_over: f1 }; } It::Limit { 0: f0 } => { let f0: &'static str = f0; let _: It = It::Limit { 0: f0 }; } It::CacheDamaged { 0: f0 } => { let f0: &'static str = f0; let _: It = It::CacheDamaged { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::duration_text::DurationError as It; { use hivemind_node::settings_file::DurationError; }
    { fn content(value: It) { match value { It::NoUnit { 0: f0 } => { let f0: String = f0; let _: It = It::NoUnit { 0: f0 }; } It::Malformed { 0: f0 } => { let f0: String = f0; let _: It = It::Malformed { 0: f0 }; } It::TooLong { 0: f0 } => { let f0: String = f0; let _: It = It::TooLong { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::duration_text::format as It; { use hivemind_node::settings_file::format_duration; }
    { fn call(a0: std::time::Duration) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_core::duration_text::parse as It; { use hivemind_node::settings_file::parse_duration; }
    { fn call(a0: &str) { let _: Result<std::time::Duration, hivemind_core::duration_text::DurationError> = It(a0); } } };
const _: fn() = || { use hivemind_core::error::NameError as It;
    { fn content(value: It) { match value { It::Empty {  } => { let _: It = It::Empty {  }; } It::TooLong { length: f0 } => { let f0: usize = f0; let _: It = It::TooLong { length: f0 }; } It::Character { found: f0 } => { let f0: char = f0; let _: It = It::Character { found: f0 }; } It::Hyphen {  } => { let _: It = It::Hyphen {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::error::UnknownData as It;
    { fn content(value: It) { match value { It::RaftEntry { index: f0 } => { let f0: u64 = f0; let _: It = It::RaftEntry { index: f0 }; } It::Snapshot { version: f0 } => { let f0: u8 = f0; let _: It = It::Snapshot { version: f0 }; } It::Event { index: f0 } => { let f0: u64 = f0; let _: It = It::Event { index: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::error::WireError as It;
    { fn content(value: It) { match value { It::Empty {  } => { let _: It = It::Empty {  }; } It::TooLarge { length: f0, limit: f1 } => { let f0: usize = f0; let f1: usize = f1; let _: It = It::TooLarge { length: f0, limit: f1 }; } It::Version { found: f0, supported: f1 } => { let f0: u8 = f0; let f1: u8 = f1; let _: It = It::Version { found: f0, supported: f1 }; } It::Malformed {  } => { let _: It = It::Malformed {  }; } It::Trailing { extra: f0 } => { let f0: usize = f0; let _: It = It::Trailing { extra: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::frame::Channel as It;
    { fn content(value: It) { match value { It::Datagram {  } => { let _: It = It::Datagram {  }; } It::Ordered {  } => { let _: It = It::Ordered {  }; } It::Bulk {  } => { let _: It = It::Bulk {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::groups::InstalledGroup as It;
    { fn has<T: Send>() {} has::<It>(); }
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: hivemind_core::ids::GroupId, a1: D) { let _: It = <It>::new::<D>(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::named(a0, a1); } } };
const _: fn() = || { use hivemind_core::groups::AccessError as It;
    { fn content(value: It) { match value { It::Credential { id: f0, label: f1, needed: f2 } => { let f0: hivemind_core::wire::access::CredentialId = f0; let f1: hivemind_core::wire::label::Label = f1; let f2: hivemind_core::wire::grants::Grant = f2; let _: It = It::Credential { id: f0, label: f1, needed: f2 }; } It::Host { name: f0, needed: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_core::wire::grants::Grant = f1; let _: It = It::Host { name: f0, needed: f1 }; } It::UnknownCredential {  } => { let _: It = It::UnknownCredential {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids as It; };
const _: fn() = || { use hivemind_core::ids::BootNonce as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: u32, a1: u32) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: It) { let _: u32 = <It>::count(a0); } } };
const _: fn() = || { use hivemind_core::ids::ClusterId as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids::Digest256 as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: [u8; 32] = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: &It) { let _: u64 = <It>::prefix(a0); } } };
const _: fn() = || { use hivemind_core::ids::Epoch as It;
    { fn content(value: It) { match value { It { generation: f0, number: f1, tag: f2 } => { let f0: u16 = f0; let f1: u32 = f1; let f2: u64 = f2; let _: It = It { generation: f0, number: f1, tag: f2 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids::GroupId as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u32 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: It = <It>::CONTROL; }
    { fn call(a0: It) { let _: bool = <It>::is_created_region(a0); } } };
const _: fn() = || { use hivemind_core::ids::Index as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: It) { let _: It = <It>::next(a0); } } };
const _: fn() = || { use hivemind_core::ids::NeighborhoodId as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u32 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::NodeId as It; { use hivemind_core::ids::NodeId; }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: It = <It>::NONE; }
    { fn call(a0: u16, a1: u64) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: u64) { let _: It = <It>::outside(a0); } }
    { fn call(a0: It) { let _: bool = <It>::is_outside(a0); } }
    { fn call(a0: It) { let _: u64 = <It>::as_u64(a0); } }
    { fn call(a0: u64) { let _: It = <It>::from_u64(a0); } }
    { fn call(a0: It) { let _: u16 = <It>::generation(a0); } }
    { fn call(a0: It) { let _: u64 = <It>::counter(a0); } }
    { fn call(a0: It) { let _: bool = <It>::is_none(a0); } } };
const _: fn() = || { use hivemind_node::NodeName as It; { use hivemind_core::ids::NodeName; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &str) { let _: Result<It, hivemind_core::error::NameError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_node::Position as It; { use hivemind_core::ids::Position; }
    { fn content(value: It) { match value { It { epoch: f0, index: f1, chain: f2 } => { let f0: hivemind_core::ids::Epoch = f0; let f1: hivemind_core::ids::Index = f1; let f2: hivemind_core::ids::Digest256 = f2; let _: It = It { epoch: f0, index: f1, chain: f2 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids::ProposalId as It;
    { fn content(value: It) { match value { It { node: f0, boot: f1, counter: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::BootNonce = f1; let f2: u64 = f2; let _: It = It { node: f0, boot: f1, counter: f2 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids::PublicKey as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: [u8; 32] = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids::RequestId as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::SectionKind as It; { use hivemind_core::ids::SectionKind; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &str) { let _: Result<It, hivemind_core::error::NameError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_node::Seq as It; { use hivemind_core::ids::Seq; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids::WriteId as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::keys::Keys as It;
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: Send + Sync + 'static { fn public(self: &Self) -> hivemind_core::ids::PublicKey { loop {} } fn sign(self: &Self, _: &hivemind_core::ids::Digest256) -> hivemind_core::keys::Signature { loop {} } fn verify(self: &Self, _: &hivemind_core::ids::PublicKey, _: &hivemind_core::ids::Digest256, _: &hivemind_core::keys::Signature) -> bool { loop {} } } } };
const _: fn() = || { use hivemind_core::keys::Signature as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: [u8; 64] = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine as It; };
const _: fn() = || { use hivemind_core::machine::Machine as It;
    { fn has<T: Send>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Result<hivemind_core::machine::BackupSource, hivemind_core::machine::BackupError> = <It>::backup(a0); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: hivemind_core::machine::BackupSource = <It>::region_backup(a0, a1); } }
    { fn call(a0: &mut It, a1: u16, a2: u32) { let _: Result<hivemind_core::wire::recovery::Recovery, hivemind_core::machine::RecoveryError> = <It>::plan_recovery(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: Option<hivemind_core::groups::RegionCopy> = <It>::region_copy(a0, a1); } }
    { fn call(a0: hivemind_core::machine::Startup, a1: hivemind_core::time::Now) { let _: Result<It, hivemind_core::machine::StartError> = <It>::new(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_core::machine::Input, a2: hivemind_core::time::Now) { let _: () = <It>::handle(a0, a1, a2); } }
    { fn call(a0: &mut It) { let _: Option<hivemind_core::machine::Effect> = <It>::poll_effect(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::time::Time> = <It>::poll_timeout(a0); } }
    { fn call(a0: &It) { let _: hivemind_node::Status = <It>::status(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::time::Time> = <It>::last_leader_heartbeat(a0); } }
    { fn call(a0: &It) { let _: Option<&std::sync::Arc<hivemind_node::View>> = <It>::view(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::roles(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::machine::Queries<'_> = <It>::queries(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::groups(a0); } }
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: &It, a1: hivemind_core::ids::GroupId) { let _: Option<&D> = <It>::group_data::<D>(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::SectionKind) { let _: Option<bytes::Bytes> = <It>::own_section(a0, a1); } }
    { fn call(a0: &It) { let _: &hivemind_node::Settings = <It>::settings(a0); } } };
const _: fn() = || { use hivemind_core::machine::Backup as It;
    { fn content(value: It) { match value { It { snapshots: f0 } => { let f0: std::collections::BTreeMap<hivemind_core::ids::GroupId, bytes::Bytes> = f0; let _: It = It { snapshots: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: hivemind_core::ids::GroupId, a2: bytes::Bytes) { let _: Result<(), hivemind_core::raft::SnapshotError> = <It>::add_region(a0, a1, a2); } }
    { fn call(a0: It) { let _: Result<hivemind_core::machine::DecodedBackup, hivemind_core::machine::RestoreError> = <It>::decode(a0); } } };
const _: fn() = || { use hivemind_core::machine::BackupError as It;
    { fn content(value: It) { match value { It::NotAVoter {  } => { let _: It = It::NotAVoter {  }; } It::GroupUnavailable { 0: f0 } => { let f0: hivemind_core::ids::GroupId = f0; let _: It = It::GroupUnavailable { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::BackupSource as It;
    { fn has<T: Send>() {} has::<It>(); }
    { fn call(a0: It) { let _: hivemind_core::machine::Backup = <It>::encode(a0); } } };
const _: fn() = || { use hivemind_core::machine::DecodedBackup as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &hivemind_core::cluster_state::ClusterState = <It>::cluster_state(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::ids::PublicKey) { let _: () = <It>::set_recovery_key(a0, a1); } }
    { fn call(a0: &It, a1: u16, a2: u32, a3: hivemind_core::ids::PublicKey, a4: Vec<std::net::SocketAddr>) { let _: Option<hivemind_core::wire::recovery::Recovery> = <It>::plan(a0, a1, a2, a3, a4); } }
    { fn call(a0: It, a1: hivemind_node::MemberInfo, a2: hivemind_core::wire::recovery::SignedRecovery, a3: Option<(hivemind_core::wire::certificate_authority::CertificateBytes,hivemind_core::wire::certificate_authority::NextCa,)>, a4: &[hivemind_core::groups::InstalledGroup], a5: hivemind_core::time::Timestamp, a6: &(dyn hivemind_core::keys::Keys)) { let _: Result<Vec<hivemind_core::storage::Write>, hivemind_core::machine::RestoreError> = <It>::restore(a0, a1, a2, a3, a4, a5, a6); } } };
const _: fn() = || { use hivemind_core::machine::RestoreError as It;
    { fn content(value: It) { match value { It::Snapshot { group: f0, error: f1 } => { let f0: hivemind_core::ids::GroupId = f0; let f1: hivemind_core::raft::SnapshotError = f1; let _: It = It::Snapshot { group: f0, error: f1 }; } It::UnknownGroup { 0: f0 } => { let f0: hivemind_core::ids::GroupId = f0; let _: It = It::UnknownGroup { 0: f0 }; } It::Refused { 0: f0 } => { let f0: hivemind_core::wire::command::Refusal = f0; let _: It = It::Refused { 0: f0 }; } It::WrongKey {  } => { let _: It = It::WrongKey {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::Destination as It;
    { fn content(value: It) { match value { It { key: f0, addresses: f1 } => { let f0: Option<hivemind_core::ids::PublicKey> = f0; let f1: Vec<std::net::SocketAddr> = f1; let _: It = It { key: f0, addresses: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::Effect as It;
    { fn content(value: It) { match value { It::Store { write_id: f0, writes: f1 } => { let f0: hivemind_core::ids::WriteId = f0; let f1: Vec<hivemind_core::storage::Write> = f1; let _: It = It::Store { write_id: f0, writes: f1 }; } It::Send { to: f0, channel: f1, bytes: f2 } => { let f0: hivemind_core::machine::Destination = f0; let f1: hivemind_core::frame::Channel = f1; let f2: bytes::Bytes = f2; let _: It = It::Send { to: f0, channel: f1, bytes: f2 }; } It::Reply { request: f0, reply: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::machine::Reply = f1; let _: It = It::Reply { request: f0, reply: f1 }; } It::View { view: f0, changed: f1 } => { let f0: std::sync::Arc<hivemind_node::View> = f0; let f1: hivemind_node::ViewChanges = f1; let _: It = It::View { view: f0, changed: f1 }; } It::Applied { position: f0, logged: f1, event: f2 } => { let f0: hivemind_node::Position = f0; let f1: hivemind_core::wire::event::LogEvent = f1; let f2: std::sync::Arc<hivemind_node::Event> = f2; let _: It = It::Applied { position: f0, logged: f1, event: f2 }; } It::Desired { role: f0, desired: f1 } => { let f0: usize = f0; let f1: hivemind_core::role::AnyDesiredState = f1; let _: It = It::Desired { role: f0, desired: f1 }; } It::Order { 0: f0 } => { let f0: hivemind_core::wire::run_order::Order = f0; let _: It = It::Order { 0: f0 }; } It::ReadOutput { 0: f0 } => { let f0: hivemind_core::runs::OutputRequest = f0; let _: It = It::ReadOutput { 0: f0 }; } It::Report { 0: f0 } => { let f0: hivemind_core::context::Report = f0; let _: It = It::Report { 0: f0 }; } It::Halt { 0: f0 } => { let f0: hivemind_node::HaltReason = f0; let _: It = It::Halt { 0: f0 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::HaltReason as It; { use hivemind_core::machine::HaltReason; }
    { fn content(value: It) { match value { It::Storage { 0: f0 } => { let f0: String = f0; let _: It = It::Storage { 0: f0 }; } It::RaftLog { 0: f0 } => { let f0: String = f0; let _: It = It::RaftLog { 0: f0 }; } It::UnknownData { 0: f0 } => { let f0: hivemind_core::error::UnknownData = f0; let _: It = It::UnknownData { 0: f0 }; } It::DuplicateIdentity { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::DuplicateIdentity { node: f0 }; } It::Refused { 0: f0 } => { let f0: hivemind_core::wire::command::Refusal = f0; let _: It = It::Refused { 0: f0 }; } It::Left {  } => { let _: It = It::Left {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::PublishError as It;
    { fn content(value: It) { match value { It::NotDeclared { kind: f0 } => { let f0: hivemind_node::SectionKind = f0; let _: It = It::NotDeclared { kind: f0 }; } It::TooLarge { size: f0, limit: f1 } => { let f0: usize = f0; let f1: usize = f1; let _: It = It::TooLarge { size: f0, limit: f1 }; } It::DuplicateKind { kind: f0 } => { let f0: hivemind_node::SectionKind = f0; let _: It = It::DuplicateKind { kind: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::RecoveryError as It;
    { fn content(value: It) { match value { It::NotAVoter {  } => { let _: It = It::NotAVoter {  }; } It::HasMajority {  } => { let _: It = It::HasMajority {  }; } It::WrongKey {  } => { let _: It = It::WrongKey {  }; } It::Outdated {  } => { let _: It = It::Outdated {  }; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::Reply as It;
    { fn content(value: It) { match value { It::Published { seq: f0 } => { let f0: hivemind_node::Seq = f0; let _: It = It::Published { seq: f0 }; } It::NotPublished { 0: f0 } => { let f0: hivemind_core::machine::PublishError = f0; let _: It = It::NotPublished { 0: f0 }; } It::Proposed { 0: f0 } => { let f0: hivemind_core::wire::command::Outcome = f0; let _: It = It::Proposed { 0: f0 }; } It::Readable { position: f0 } => { let f0: hivemind_node::Position = f0; let _: It = It::Readable { position: f0 }; } It::NotReadable {  } => { let _: It = It::NotReadable {  }; } It::GroupOutcome { 0: f0 } => { let f0: hivemind_core::message::GroupOutcome = f0; let _: It = It::GroupOutcome { 0: f0 }; } It::GroupRead { is_confirmed: f0 } => { let f0: bool = f0; let _: It = It::GroupRead { is_confirmed: f0 }; } It::GroupAnswer { 0: f0 } => { let f0: Option<bytes::Bytes> = f0; let _: It = It::GroupAnswer { 0: f0 }; } It::Problems { problems: f0, is_complete: f1 } => { let f0: Vec<hivemind_core::problem::MemberProblem> = f0; let f1: bool = f1; let _: It = It::Problems { problems: f0, is_complete: f1 }; } It::ConfirmedAtVoters { missing: f0 } => { let f0: Vec<hivemind_node::NodeId> = f0; let _: It = It::ConfirmedAtVoters { missing: f0 }; } It::Recovered { 0: f0 } => { let f0: Result<(), hivemind_core::machine::RecoveryError> = f0; let _: It = It::Recovered { 0: f0 }; } It::Runs { 0: f0 } => { let f0: hivemind_core::wire::run_order::RunResponse = f0; let _: It = It::Runs { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::Input as It;
    { fn content(value: It) { match value { It::Timeout {  } => { let _: It = It::Timeout {  }; } It::Received { peer: f0, source: f1, channel: f2, bytes: f3, queued_for: f4 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: std::net::SocketAddr = f1; let f2: hivemind_core::frame::Channel = f2; let f3: bytes::Bytes = f3; let f4: std::time::Duration = f4; let _: It = It::Received { peer: f0, source: f1, channel: f2, bytes: f3, queued_for: f4 }; } It::Disconnected { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::Disconnected { peer: f0 }; } It::Unsent { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::Unsent { peer: f0 }; } It::DialUnanswered { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::DialUnanswered { peer: f0 }; } It::Stored { write_id: f0 } => { let f0: hivemind_core::ids::WriteId = f0; let _: It = It::Stored { write_id: f0 }; } It::StoreFailed { write_id: f0, error: f1 } => { let f0: hivemind_core::ids::WriteId = f0; let f1: String = f1; let _: It = It::StoreFailed { write_id: f0, error: f1 }; } It::GroupStoreFailed { write_id: f0, error: f1 } => { let f0: hivemind_core::ids::WriteId = f0; let f1: String = f1; let _: It = It::GroupStoreFailed { write_id: f0, error: f1 }; } It::SeedsChanged { addresses: f0 } => { let f0: Vec<std::net::SocketAddr> = f0; let _: It = It::SeedsChanged { addresses: f0 }; } It::Registered { hosts: f0 } => { let f0: Vec<(hivemind_node::NodeId,Option<bytes::Bytes>,)> = f0; let _: It = It::Registered { hosts: f0 }; } It::Publish { request: f0, sections: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: Vec<hivemind_core::wire::host_config::Section> = f1; let _: It = It::Publish { request: f0, sections: f1 }; } It::Propose { request: f0, command: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::wire::command::Command = f1; let _: It = It::Propose { request: f0, command: f1 }; } It::ProposeToGroup { request: f0, group: f1, command: f2 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::GroupId = f1; let f2: hivemind_core::message::GroupRequest = f2; let _: It = It::ProposeToGroup { request: f0, group: f1, command: f2 }; } It::ReadGroup { request: f0, group: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::GroupId = f1; let _: It = It::ReadGroup { request: f0, group: f1 }; } It::QueryGroup { request: f0, group: f1, query: f2, is_linearizable: f3 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::GroupId = f1; let f2: hivemind_core::message::GroupRequest = f2; let f3: bool = f3; let _: It = It::QueryGroup { request: f0, group: f1, query: f2, is_linearizable: f3 }; } It::ConfirmAtVoters { request: f0, index: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::Index = f1; let _: It = It::ConfirmAtVoters { request: f0, index: f1 }; } It::Recover { request: f0, recovery: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: Box<hivemind_core::wire::recovery::SignedRecovery> = f1; let _: It = It::Recover { request: f0, recovery: f1 }; } It::DriverFindings { findings: f0 } => { let f0: Vec<hivemind_core::problem::Finding> = f0; let _: It = It::DriverFindings { findings: f0 }; } It::ListProblems { request: f0 } => { let f0: hivemind_core::ids::RequestId = f0; let _: It = It::ListProblems { request: f0 }; } It::AskAboutRuns { request: f0, question: f1, credential: f2 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::wire::run_order::RunQuestion = f1; let f2: Option<hivemind_core::wire::access::PresentedSecret> = f2; let _: It = It::AskAboutRuns { request: f0, question: f1, credential: f2 }; } It::RunProgress { report: f0 } => { let f0: hivemind_core::wire::run::RunReport = f0; let _: It = It::RunProgress { report: f0 }; } It::Output { request: f0, chunk: f1 } => { let f0: hivemind_core::runs::OutputRequest = f0; let f1: Option<hivemind_node::runs::OutputChunk> = f1; let _: It = It::Output { request: f0, chunk: f1 }; } It::Read { request: f0 } => { let f0: hivemind_core::ids::RequestId = f0; let _: It = It::Read { request: f0 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::PrebuiltCluster as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: hivemind_core::machine::ClusterBootstrap, a1: hivemind_core::cluster_state::NeighborhoodLimits, a2: hivemind_node::MemberInfo, a3: impl std::iter::IntoIterator<Item = hivemind_node::MemberInfo>, a4: u64, a5: &(dyn hivemind_core::keys::Keys)) { let _: It = <It>::new(a0, a1, a2, a3, a4, a5); } }
    { fn call(a0: &It) { let _: &hivemind_core::cluster_state::ClusterState = <It>::cluster_state(a0); } }
    { fn call() { let _: hivemind_core::storage::RecoveredRaftLog = <It>::region_log(); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: Option<hivemind_core::wire::host_config::SignedConfig>, a3: &[(bytes::Bytes,bytes::Bytes,)]) { let _: Option<hivemind_core::storage::RecoveredState> = <It>::disk_of(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_core::machine::cached_config as It;
    { fn call(a0: &hivemind_core::wire::host_config::HeldConfig) { let _: (bytes::Bytes,bytes::Bytes,) = It(a0); } } };
const _: fn() = || { use hivemind_core::machine::Queries as It;
    { fn call(a0: &It<'_>) { let _: Option<Vec<hivemind_core::wire::access::TokenInfo>> = <It<'_>>::tokens(a0); } }
    { fn call(a0: &It<'_>) { let _: Option<Vec<hivemind_core::wire::access::EnrolledKey>> = <It<'_>>::enrolled_keys(a0); } }
    { fn call(a0: &It<'_>) { let _: Option<Vec<(hivemind_node::NodeId,hivemind_core::wire::command::VoterOverride,)>> = <It<'_>>::voter_overrides(a0); } }
    { fn call(a0: &It<'_>, a1: &hivemind_core::ids::PublicKey) { let _: Option<hivemind_node::NodeName> = <It<'_>>::admitted_name(a0, a1); } }
    { fn call(a0: &It<'_>, a1: &hivemind_core::ids::PublicKey) { let _: Vec<std::net::SocketAddr> = <It<'_>>::addresses_of(a0, a1); } }
    { fn call(a0: &It<'_>, a1: &hivemind_core::ids::PublicKey) { let _: Vec<std::net::SocketAddr> = <It<'_>>::voters_other_than(a0, a1); } }
    { fn call(a0: &It<'_>) { let _: Option<std::net::SocketAddr> = <It<'_>>::recovered_voter(a0); } }
    { fn call(a0: &It<'_>) { let _: Vec<hivemind_core::wire::event::LogEvent> = <It<'_>>::history(a0); } } };
const _: fn() = || { use hivemind_core::machine::ClusterBootstrap as It;
    { fn content(value: It) { match value { It { cluster: f0, tag: f1 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: u64 = f1; let _: It = It { cluster: f0, tag: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::StartError as It;
    { fn content(value: It) { match value { It::OtherName { found: f0, expected: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::NodeName = f1; let _: It = It::OtherName { found: f0, expected: f1 }; } It::NoSeeds {  } => { let _: It = It::NoSeeds {  }; } It::VoterBehindNat {  } => { let _: It = It::VoterBehindNat {  }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::Startup as It;
    { fn content(value: It) { match value { It { name: f0, addresses: f1, roles: f2, groups: f3, voter_eligible: f4, seeds: f5, awaits_seeds: f6, first_voters: f7, bootstrap: f8, recovered: f9, settings: f10, keys: f11, seed: f12 } => { let f0: hivemind_node::NodeName = f0; let f1: Vec<std::net::SocketAddr> = f1; let f2: Vec<hivemind_node::InstalledRole> = f2; let f3: Vec<hivemind_core::groups::InstalledGroup> = f3; let f4: bool = f4; let f5: Vec<std::net::SocketAddr> = f5; let f6: bool = f6; let f7: Vec<hivemind_core::ids::PublicKey> = f7; let f8: Option<hivemind_core::machine::ClusterBootstrap> = f8; let f9: hivemind_core::storage::RecoveredState = f9; let f10: hivemind_node::Settings = f10; let f11: std::sync::Arc<dyn hivemind_core::keys::Keys> = f11; let f12: u64 = f12; let _: It = It { name: f0, addresses: f1, roles: f2, groups: f3, voter_eligible: f4, seeds: f5, awaits_seeds: f6, first_voters: f7, bootstrap: f8, recovered: f9, settings: f10, keys: f11, seed: f12 }; } } } }
    { fn has<T: Send>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Phase as It; { use hivemind_core::machine::Phase; }
    { fn content(value: It) { match value { It::Starting {  } => { let _: It = It::Starting {  }; } It::Joining {  } => { let _: It = It::Joining {  }; } It::Resuming {  } => { let _: It = It::Resuming {  }; } It::Member {  } => { let _: It = It::Member {  }; } It::Resyncing {  } => { let _: It = It::Resyncing {  }; } It::Stopped {  } => { let _: It = It::Stopped {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Status as It; { use hivemind_core::machine::Status; }
    { fn content(value: It) { match value { It { name: f0, node: f1, phase: f2, position: f3, voting_status: f4, leader: f5, term: f6, condition: f7, own_seq: f8, configs: f9, dropped_frames: f10, problems: f11 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::NodeId = f1; let f2: hivemind_node::Phase = f2; let f3: Option<hivemind_node::Position> = f3; let f4: hivemind_core::wire::event::VotingStatus = f4; let f5: Option<hivemind_node::NodeId> = f5; let f6: u64 = f6; let f7: hivemind_node::Condition = f7; let f8: hivemind_node::Seq = f8; let f9: usize = f9; let f10: u64 = f10; let f11: Vec<hivemind_core::problem::Problem> = f11; let _: It = It { name: f0, node: f1, phase: f2, position: f3, voting_status: f4, leader: f5, term: f6, condition: f7, own_seq: f8, configs: f9, dropped_frames: f10, problems: f11 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::GroupOutcome as It;
    { fn content(value: It) { match value { It::Applied { position: f0, result: f1 } => { let f0: hivemind_core::ids::Index = f0; let f1: bytes::Bytes = f1; let _: It = It::Applied { position: f0, result: f1 }; } It::NoLeader {  } => { let _: It = It::NoLeader {  }; } It::Busy {  } => { let _: It = It::Busy {  }; } It::TooLarge { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::TooLarge { bytes: f0, limit: f1 }; } It::Full { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::Full { bytes: f0, limit: f1 }; } It::Unknown {  } => { let _: It = It::Unknown {  }; } It::Invalid {  } => { let _: It = It::Invalid {  }; } It::NoDiskSpace {  } => { let _: It = It::NoDiskSpace {  }; } It::Denied { result: f0 } => { let f0: bytes::Bytes = f0; let _: It = It::Denied { result: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::GroupRequest as It;
    { fn content(value: It) { match value { It { body: f0, credential: f1 } => { let f0: bytes::Bytes = f0; let f1: Option<hivemind_core::wire::access::PresentedSecret> = f1; let _: It = It { body: f0, credential: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::problem as It; };
const _: fn() = || { use hivemind_core::problem::Finding as It;
    { fn content(value: It) { match value { It { kind: f0, message: f1 } => { let f0: hivemind_core::problem::ProblemKind = f0; let f1: String = f1; let _: It = It { kind: f0, message: f1 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::problem::MAX_PROBLEMS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::problem::MemberProblem as It;
    { fn content(value: It) { match value { It { member: f0, problem: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_core::problem::Problem = f1; let _: It = It { member: f0, problem: f1 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::problem::Problem as It;
    { fn content(value: It) { match value { It { since: f0, finding: f1 } => { let f0: hivemind_core::time::Timestamp = f0; let f1: hivemind_core::problem::Finding = f1; let _: It = It { since: f0, finding: f1 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::problem::ProblemKind as It;
    { fn content(value: It) { match value { It::NoQuorum {  } => { let _: It = It::NoQuorum {  }; } It::NotAMember {  } => { let _: It = It::NotAMember {  }; } It::VoterNotFollowing {  } => { let _: It = It::VoterNotFollowing {  }; } It::FewVoters {  } => { let _: It = It::FewVoters {  }; } It::EvenVoters {  } => { let _: It = It::EvenVoters {  }; } It::DiskHangs {  } => { let _: It = It::DiskHangs {  }; } It::Unreachable {  } => { let _: It = It::Unreachable {  }; } It::AbsentHost {  } => { let _: It = It::AbsentHost {  }; } It::NotAdmitted {  } => { let _: It = It::NotAdmitted {  }; } It::MissingRole {  } => { let _: It = It::MissingRole {  }; } It::Role {  } => { let _: It = It::Role {  }; } It::Settings { .. } => { } It::Certificate {  } => { let _: It = It::Certificate {  }; } It::CopiedIdentity {  } => { let _: It = It::CopiedIdentity {  }; } It::UnconfirmedRecovery {  } => { let _: It = It::UnconfirmedRecovery {  }; } It::Region {  } => { let _: It = It::Region {  }; } It::DiskFull {  } => { let _: It = It::DiskFull {  }; } It::Recovered {  } => { let _: It = It::Recovered {  }; } It::Clock {  } => { let _: It = It::Clock {  }; } It::WebHook {  } => { let _: It = It::WebHook {  }; } It::Storage {  } => { let _: It = It::Storage {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _ = &<It>::ALL; }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } } };
const _: fn() = || { use hivemind_core::raft::SnapshotError as It; { use hivemind_core::groups::SnapshotError; }
    { fn content(value: It) { match value { It::Version { found: f0, expected: f1 } => { let f0: Option<u8> = f0; let f1: u8 = f1; let _: It = It::Version { found: f0, expected: f1 }; } It::Malformed { 0: f0 } => { let f0: hivemind_core::error::WireError = f0; let _: It = It::Malformed { 0: f0 }; } It::Inconsistent { 0: f0 } => { let f0: &'static str = f0; let _: It = It::Inconsistent { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::regions as It; };
const _: fn() = || { use hivemind_core::regions::DEFAULT_TABLE as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::regions::GLOBAL as It;
    { let _: hivemind_core::ids::GroupId = It; } };
const _: fn() = || { use hivemind_core::regions::MAX_BODY_BYTES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::regions::MAX_STREAMS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::regions::Region as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::new(); } }
    { fn call() { let _: hivemind_core::groups::InstalledGroup = <It>::global(); } }
    { fn call(a0: &It) { let _: hivemind_node::client::Revision = <It>::revision(a0); } }
    { fn call(a0: &It) { let _: hivemind_node::client::Revision = <It>::kept_by_recovery(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::bytes(a0); } }
    { fn call(a0: &It) { let _: &hivemind_core::regions::RunTable = <It>::runs(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::streams(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::client::StreamName) { let _: Vec<hivemind_node::client::ConsumerStatus> = <It>::consumers(a0, a1); } } };
const _: fn() = || { use hivemind_node::client::RegionCommand as It; { use hivemind_core::regions::RegionCommand; }
    { fn content(value: It) { match value { It::ConfigureStream { stream: f0, config: f1, is_new: f2 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::StreamConfig = f1; let f2: bool = f2; let _: It = It::ConfigureStream { stream: f0, config: f1, is_new: f2 }; } It::DeleteStream { stream: f0 } => { let f0: hivemind_node::client::StreamName = f0; let _: It = It::DeleteStream { stream: f0 }; } It::Write { stream: f0, records: f1, author: f2, batch: f3 } => { let f0: hivemind_node::client::StreamName = f0; let f1: Vec<hivemind_node::client::NewRecord> = f1; let f2: std::sync::Arc<str> = f2; let f3: Option<u128> = f3; let _: It = It::Write { stream: f0, records: f1, author: f2, batch: f3 }; } It::Renew { stream: f0, subject: f1, revision: f2, lifetime_ms: f3 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::Subject = f1; let f2: hivemind_node::client::Revision = f2; let f3: u64 = f3; let _: It = It::Renew { stream: f0, subject: f1, revision: f2, lifetime_ms: f3 }; } It::ConfigureConsumer { stream: f0, consumer: f1, config: f2, start: f3 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::StreamName = f1; let f2: hivemind_node::client::ConsumerConfig = f2; let f3: Option<hivemind_node::client::ReadStart> = f3; let _: It = It::ConfigureConsumer { stream: f0, consumer: f1, config: f2, start: f3 }; } It::DeleteConsumer { stream: f0, consumer: f1 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::StreamName = f1; let _: It = It::DeleteConsumer { stream: f0, consumer: f1 }; } It::Fetch { stream: f0, consumer: f1, reader: f2, settled: f3, max: f4 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::StreamName = f1; let f2: std::sync::Arc<str> = f2; let f3: Vec<(hivemind_node::client::Revision,hivemind_node::client::Settlement,)> = f3; let f4: u16 = f4; let _: It = It::Fetch { stream: f0, consumer: f1, reader: f2, settled: f3, max: f4 }; } It::Expire {  } => { let _: It = It::Expire {  }; } It::BeginTerm {  } => { let _: It = It::BeginTerm {  }; } It::Runs { 0: f0 } => { let f0: hivemind_core::regions::RunCommand = f0; let _: It = It::Runs { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::RegionResult as It; { use hivemind_core::regions::RegionResult; }
    { fn content(value: It) { match value { It::Done {  } => { let _: It = It::Done {  }; } It::Written { first: f0, written: f1 } => { let f0: hivemind_node::client::Revision = f0; let f1: u32 = f1; let _: It = It::Written { first: f0, written: f1 }; } It::Fetched { deliveries: f0, has_gap: f1, timeout_ms: f2 } => { let f0: Vec<hivemind_node::client::Delivery> = f0; let f1: bool = f1; let f2: u64 = f2; let _: It = It::Fetched { deliveries: f0, has_gap: f1, timeout_ms: f2 }; } It::Refused { 0: f0 } => { let f0: hivemind_node::client::RegionError = f0; let _: It = It::Refused { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::ConsumerConfig as It; { use hivemind_core::regions::ConsumerConfig; }
    { fn content(value: It) { match value { It { filter: f0, ack_timeout_ms: f1, max_attempts: f2, max_pending: f3, secret: f4 } => { let f0: hivemind_node::client::SubjectFilter = f0; let f1: u64 = f1; let f2: u32 = f2; let f3: u32 = f3; let f4: Option<hivemind_node::client::ReaderSecret> = f4; let _: It = It { filter: f0, ack_timeout_ms: f1, max_attempts: f2, max_pending: f3, secret: f4 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::ReaderSecret as It; { use hivemind_core::regions::ReaderSecret; }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_node::client::StreamConfig as It; { use hivemind_core::regions::StreamConfig; }
    { fn content(value: It) { match value { It { is_table: f0, max_age_ms: f1, max_records: f2, max_bytes: f3 } => { let f0: bool = f0; let f1: Option<u64> = f1; let f2: Option<u64> = f2; let f3: Option<u64> = f3; let _: It = It { is_table: f0, max_age_ms: f1, max_records: f2, max_bytes: f3 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::table(); } }
    { fn call(a0: Option<std::time::Duration>) { let _: It = <It>::log(a0); } }
    { fn call(a0: &It) { let _: char = <It>::separator(a0); } }
    { fn call() { let _: It = <It>::events(); } } };
const _: fn() = || { use hivemind_node::client::ConsumerScan as It; { use hivemind_core::regions::ConsumerScan; }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::ConsumerStatus as It; { use hivemind_core::regions::ConsumerStatus; }
    { fn content(value: It) { match value { It { name: f0, config: f1, floor: f2, pending: f3, lag: f4, gaps: f5, failed: f6 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::ConsumerConfig = f1; let f2: hivemind_node::client::Revision = f2; let f3: u64 = f3; let f4: u64 = f4; let f5: u64 = f5; let f6: u64 = f6; let _: It = It { name: f0, config: f1, floor: f2, pending: f3, lag: f4, gaps: f5, failed: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::Delivery as It; { use hivemind_core::regions::Delivery; }
    { fn content(value: It) { match value { It { revision: f0, attempt: f1 } => { let f0: hivemind_node::client::Revision = f0; let f1: u32 = f1; let _: It = It { revision: f0, attempt: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: std::time::Duration, a1: u64) { let _: bool = <It>::is_too_late(a0, a1); } } };
const _: fn() = || { use hivemind_node::client::FailedRecord as It; { use hivemind_core::regions::FailedRecord; }
    { fn content(value: It) { match value { It { revision: f0, subject: f1, time: f2, attempts: f3 } => { let f0: hivemind_node::client::Revision = f0; let f1: hivemind_node::client::Subject = f1; let f2: hivemind_core::time::Timestamp = f2; let f3: u32 = f3; let _: It = It { revision: f0, subject: f1, time: f2, attempts: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::Settlement as It; { use hivemind_core::regions::Settlement; }
    { fn content(value: It) { match value { It::Done {  } => { let _: It = It::Done {  }; } It::Failed { retry_after_ms: f0 } => { let f0: u64 = f0; let _: It = It::Failed { retry_after_ms: f0 }; } It::Returned {  } => { let _: It = It::Returned {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::RegionError as It; { use hivemind_core::regions::RegionError; }
    { fn content(value: It) { match value { It::NoSuchStream { stream: f0 } => { let f0: hivemind_node::client::StreamName = f0; let _: It = It::NoSuchStream { stream: f0 }; } It::StreamExists { stream: f0 } => { let f0: hivemind_node::client::StreamName = f0; let _: It = It::StreamExists { stream: f0 }; } It::OtherKind {  } => { let _: It = It::OtherKind {  }; } It::NoSuchConsumer { consumer: f0 } => { let f0: hivemind_node::client::StreamName = f0; let _: It = It::NoSuchConsumer { consumer: f0 }; } It::Conflict { subject: f0, found: f1 } => { let f0: hivemind_node::client::Subject = f0; let f1: hivemind_node::client::Revision = f1; let _: It = It::Conflict { subject: f0, found: f1 }; } It::InvalidSubject { text: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::InvalidSubject { text: f0, reason: f1 }; } It::NotATable { what: f0 } => { let f0: String = f0; let _: It = It::NotATable { what: f0 }; } It::TooMany { what: f0, limit: f1 } => { let f0: String = f0; let f1: u64 = f1; let _: It = It::TooMany { what: f0, limit: f1 }; } It::BodyTooLarge { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::BodyTooLarge { bytes: f0, limit: f1 }; } It::TooLarge { what: f0, size: f1, limit: f2 } => { let f0: String = f0; let f1: u64 = f1; let f2: u64 = f2; let _: It = It::TooLarge { what: f0, size: f1, limit: f2 }; } It::InvalidDeletion {  } => { let _: It = It::InvalidDeletion {  }; } It::Empty {  } => { let _: It = It::Empty {  }; } It::Denied { 0: f0 } => { let f0: hivemind_core::groups::AccessError = f0; let _: It = It::Denied { 0: f0 }; } It::Run { 0: f0 } => { let f0: hivemind_core::regions::RunError = f0; let _: It = It::Run { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::regions::EVENTS as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::regions::HeldLease as It;
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::client::Revision, a1: std::time::Duration, a2: hivemind_core::time::Time) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &It) { let _: hivemind_node::client::Revision = <It>::token(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::time::Time) { let _: () = <It>::renewed(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_core::time::Time = <It>::renew_at(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::time::Time = <It>::stop_at(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::time::Time = <It>::valid_until(a0); } } };
const _: fn() = || { use hivemind_node::client::StreamName as It; { use hivemind_core::regions::StreamName; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &str) { let _: Result<It, hivemind_node::client::StreamNameError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_node::client::StreamNameError as It; { use hivemind_core::regions::StreamNameError; }
    { fn content(value: It) { match value { It::Length { length: f0 } => { let f0: usize = f0; let _: It = It::Length { length: f0 }; } It::Character { found: f0 } => { let f0: char = f0; let _: It = It::Character { found: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::Subject as It; { use hivemind_core::regions::Subject; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { let _: usize = <It>::MAX_TOKENS; }
    { fn call(a0: &str) { let _: Result<It, hivemind_node::client::SubjectError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_node::client::SubjectError as It; { use hivemind_core::regions::SubjectError; }
    { fn content(value: It) { match value { It::Length { length: f0 } => { let f0: usize = f0; let _: It = It::Length { length: f0 }; } It::Character { found: f0 } => { let f0: char = f0; let _: It = It::Character { found: f0 }; } It::EmptyToken { separator: f0 } => { let f0: char = f0; let _: It = It::EmptyToken { separator: f0 }; } It::TooManyTokens { tokens: f0 } => { let f0: usize = f0; let _: It = It::TooManyTokens { tokens: f0 }; } It::Wildcard { found: f0 } => { let f0: char = f0; let _: It = It::Wildcard { found: f0 }; } It::NotLast {  } => { let _: It = It::NotLast {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::SubjectFilter as It; { use hivemind_core::regions::SubjectFilter; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: &str) { let _: Result<It, hivemind_node::client::SubjectError> = <It>::new(a0); } }
    { fn call() { let _: It = <It>::all(); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_node::client::RegionAnswer as It; { use hivemind_core::regions::RegionAnswer; }
    { fn content(value: It) { match value { It::Records { records: f0, through: f1, has_gap: f2, has_more: f3 } => { let f0: Vec<std::sync::Arc<hivemind_node::client::Record>> = f0; let f1: hivemind_node::client::Revision = f1; let f2: bool = f2; let f3: bool = f3; let _: It = It::Records { records: f0, through: f1, has_gap: f2, has_more: f3 }; } It::Ready { has_records: f0, scan: f1, next: f2, had_gap: f3 } => { let f0: bool = f0; let f1: hivemind_node::client::ConsumerScan = f1; let f2: Option<(hivemind_node::client::Revision,hivemind_node::client::Subject,)> = f2; let f3: bool = f3; let _: It = It::Ready { has_records: f0, scan: f1, next: f2, had_gap: f3 }; } It::Streams { 0: f0 } => { let f0: Vec<hivemind_node::client::StreamStatus> = f0; let _: It = It::Streams { 0: f0 }; } It::Consumers { 0: f0 } => { let f0: Vec<hivemind_node::client::ConsumerStatus> = f0; let _: It = It::Consumers { 0: f0 }; } It::FailedRecords { 0: f0 } => { let f0: Vec<hivemind_node::client::FailedRecord> = f0; let _: It = It::FailedRecords { 0: f0 }; } It::ReaderSecret { 0: f0 } => { let f0: Option<hivemind_node::client::ReaderSecret> = f0; let _: It = It::ReaderSecret { 0: f0 }; } It::Refused { 0: f0 } => { let f0: hivemind_node::client::RegionError = f0; let _: It = It::Refused { 0: f0 }; } It::Runs { 0: f0 } => { let f0: hivemind_core::regions::RunAnswer = f0; let _: It = It::Runs { 0: f0 }; } It::Continue { query: f0, through: f1 } => { let f0: Box<hivemind_node::client::RegionQuery> = f0; let f1: Option<hivemind_node::client::Revision> = f1; let _: It = It::Continue { query: f0, through: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::RegionQuery as It; { use hivemind_core::regions::RegionQuery; }
    { fn content(value: It) { match value { It::Newest { stream: f0, filter: f1, prefix: f2, after: f3, limit: f4 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::SubjectFilter = f1; let f2: String = f2; let f3: Option<hivemind_node::client::Subject> = f3; let f4: u32 = f4; let _: It = It::Newest { stream: f0, filter: f1, prefix: f2, after: f3, limit: f4 }; } It::Records { stream: f0, filter: f1, from: f2, limit: f3, wait: f4 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::SubjectFilter = f1; let f2: hivemind_node::client::ReadStart = f2; let f3: u32 = f3; let f4: bool = f4; let _: It = It::Records { stream: f0, filter: f1, from: f2, limit: f3, wait: f4 }; } It::Exact { stream: f0, revisions: f1 } => { let f0: hivemind_node::client::StreamName = f0; let f1: Vec<hivemind_node::client::Revision> = f1; let _: It = It::Exact { stream: f0, revisions: f1 }; } It::ConsumerReady { stream: f0, consumer: f1, scan: f2 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::StreamName = f1; let f2: hivemind_node::client::ConsumerScan = f2; let _: It = It::ConsumerReady { stream: f0, consumer: f1, scan: f2 }; } It::Streams {  } => { let _: It = It::Streams {  }; } It::Consumers { stream: f0 } => { let f0: hivemind_node::client::StreamName = f0; let _: It = It::Consumers { stream: f0 }; } It::FailedRecords { stream: f0, consumer: f1 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::StreamName = f1; let _: It = It::FailedRecords { stream: f0, consumer: f1 }; } It::ReaderSecret { stream: f0, consumer: f1 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::StreamName = f1; let _: It = It::ReaderSecret { stream: f0, consumer: f1 }; } It::Runs { 0: f0 } => { let f0: hivemind_core::regions::RunQuery = f0; let _: It = It::Runs { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::NewRecord as It; { use hivemind_core::regions::NewRecord; }
    { fn content(value: It) { match value { It { subject: f0, body: f1, expected: f2, lifetime_ms: f3, is_deletion: f4 } => { let f0: hivemind_node::client::Subject = f0; let f1: bytes::Bytes = f1; let f2: Option<hivemind_node::client::Revision> = f2; let f3: Option<u64> = f3; let f4: bool = f4; let _: It = It { subject: f0, body: f1, expected: f2, lifetime_ms: f3, is_deletion: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::client::Subject, a1: bytes::Bytes) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: hivemind_node::client::Subject) { let _: It = <It>::deletion(a0); } } };
const _: fn() = || { use hivemind_node::client::ReadStart as It; { use hivemind_core::regions::ReadStart; }
    { fn content(value: It) { match value { It::Oldest {  } => { let _: It = It::Oldest {  }; } It::After { 0: f0 } => { let f0: hivemind_node::client::Revision = f0; let _: It = It::After { 0: f0 }; } It::Newest {  } => { let _: It = It::Newest {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::Record as It; { use hivemind_core::regions::Record; }
    { fn content(value: It) { match value { It { revision: f0, subject: f1, body: f2, author: f3, time: f4, expires: f5, is_deletion: f6 } => { let f0: hivemind_node::client::Revision = f0; let f1: hivemind_node::client::Subject = f1; let f2: bytes::Bytes = f2; let f3: std::sync::Arc<str> = f3; let f4: hivemind_core::time::Timestamp = f4; let f5: Option<hivemind_core::time::Timestamp> = f5; let f6: bool = f6; let _: It = It { revision: f0, subject: f1, body: f2, author: f3, time: f4, expires: f5, is_deletion: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::Revision as It; { use hivemind_core::regions::Revision; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: It = <It>::ANY; }
    { fn call(a0: It, a1: It) { let _: bool = <It>::matches(a0, a1); } } };
const _: fn() = || { use hivemind_node::runs::Cancellation as It; { use hivemind_core::regions::Cancellation; }
    { fn content(value: It) { match value { It { reason: f0, kills: f1, is_forced: f2 } => { let f0: String = f0; let f1: bool = f1; let f2: bool = f2; let _: It = It { reason: f0, kills: f1, is_forced: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::regions::Run as It;
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &hivemind_node::runs::RunSummary = <It>::summary(a0); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeName, hivemind_node::runs::Target> = <It>::targets(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::version(a0); } } };
const _: fn() = || { use hivemind_node::runs::RunSummary as It; { use hivemind_core::regions::RunSummary; }
    { fn content(value: It) { match value { It { id: f0, signed: f1, author: f2, credential: f3, time: f4, expires: f5, targets: f6, active: f7, succeeded: f8, failed: f9, cancellation: f10 } => { let f0: hivemind_node::runs::RunId = f0; let f1: std::sync::Arc<hivemind_core::wire::run::SignedRun> = f1; let f2: std::sync::Arc<str> = f2; let f3: Option<hivemind_core::wire::access::CredentialId> = f3; let f4: hivemind_core::time::Timestamp = f4; let f5: hivemind_core::time::Timestamp = f5; let f6: u32 = f6; let f7: u32 = f7; let f8: u32 = f8; let f9: u32 = f9; let f10: Option<hivemind_node::runs::Cancellation> = f10; let _: It = It { id: f0, signed: f1, author: f2, credential: f3, time: f4, expires: f5, targets: f6, active: f7, succeeded: f8, failed: f9, cancellation: f10 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &hivemind_node::runs::RunSpec = <It>::spec(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::has_ended(a0); } } };
const _: fn() = || { use hivemind_node::runs::Target as It; { use hivemind_core::regions::Target; }
    { fn content(value: It) { match value { It { state: f0, since: f1, version: f2 } => { let f0: hivemind_node::runs::TargetState = f0; let f1: hivemind_core::time::Timestamp = f1; let f2: u64 = f2; let _: It = It { state: f0, since: f1, version: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::regions::RUNS_STREAM as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::regions::RunAnswer as It;
    { fn content(value: It) { match value { It::List { 0: f0 } => { let f0: Vec<hivemind_node::runs::RunSummary> = f0; let _: It = It::List { 0: f0 }; } It::Run { 0: f0 } => { let f0: Box<hivemind_node::runs::RunChanges> = f0; let _: It = It::Run { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::RunChanges as It; { use hivemind_core::regions::RunChanges; }
    { fn content(value: It) { match value { It { summary: f0, targets: f1, through: f2, has_more: f3 } => { let f0: hivemind_node::runs::RunSummary = f0; let f1: Vec<(hivemind_node::NodeName,hivemind_node::runs::Target,Option<hivemind_node::runs::RunId>,)> = f1; let f2: u64 = f2; let f3: bool = f3; let _: It = It { summary: f0, targets: f1, through: f2, has_more: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::regions::RunCommand as It;
    { fn content(value: It) { match value { It::Send { run: f0, targets: f1, author: f2, credential: f3 } => { let f0: std::sync::Arc<hivemind_core::wire::run::SignedRun> = f0; let f1: Vec<hivemind_node::NodeName> = f1; let f2: std::sync::Arc<str> = f2; let f3: Option<hivemind_core::wire::access::CredentialId> = f3; let _: It = It::Send { run: f0, targets: f1, author: f2, credential: f3 }; } It::Cancel { id: f0, author: f1, is_forced: f2 } => { let f0: hivemind_node::runs::RunId = f0; let f1: std::sync::Arc<str> = f1; let f2: bool = f2; let _: It = It::Cancel { id: f0, author: f1, is_forced: f2 }; } It::Update { reports: f0, revoked: f1 } => { let f0: Vec<(hivemind_node::NodeName,hivemind_core::wire::run::RunReport,)> = f0; let f1: Vec<hivemind_node::runs::RunId> = f1; let _: It = It::Update { reports: f0, revoked: f1 }; } It::Describe { host: f0, description: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::runs::HostDescription = f1; let _: It = It::Describe { host: f0, description: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::regions::RunError as It;
    { fn content(value: It) { match value { It::NoSuchRun { 0: f0 } => { let f0: hivemind_node::runs::RunId = f0; let _: It = It::NoSuchRun { 0: f0 }; } It::Invalid { 0: f0 } => { let f0: hivemind_node::runs::RunSpecError = f0; let _: It = It::Invalid { 0: f0 }; } It::Targets {  } => { let _: It = It::Targets {  }; } It::TooMany {  } => { let _: It = It::TooMany {  }; } It::TooLong {  } => { let _: It = It::TooLong {  }; } It::ReservedStream {  } => { let _: It = It::ReservedStream {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::regions::RunQuery as It;
    { fn content(value: It) { match value { It::List { before: f0, filter: f1, limit: f2 } => { let f0: Option<hivemind_node::runs::RunId> = f0; let f1: hivemind_node::client::SubjectFilter = f1; let f2: u32 = f2; let _: It = It::List { before: f0, filter: f1, limit: f2 }; } It::Run { id: f0, after: f1, wait: f2 } => { let f0: hivemind_node::runs::RunId = f0; let f1: u64 = f1; let f2: bool = f2; let _: It = It::Run { id: f0, after: f1, wait: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::regions::RunTable as It;
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: hivemind_node::runs::RunId) { let _: Option<&hivemind_core::regions::Run> = <It>::run(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::runs(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::open_runs(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::version(a0); } } };
const _: fn() = || { use hivemind_node::client::StreamStatus as It; { use hivemind_core::regions::StreamStatus; }
    { fn content(value: It) { match value { It { name: f0, config: f1, records: f2, subjects: f3, bytes: f4, last: f5, consumers: f6 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::StreamConfig = f1; let f2: u64 = f2; let f3: u64 = f3; let f4: u64 = f4; let f5: hivemind_node::client::Revision = f5; let f6: u64 = f6; let _: It = It { name: f0, config: f1, records: f2, subjects: f3, bytes: f4, last: f5, consumers: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::regions::TableCopy as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::client::StreamName) { let _: It = <It>::new(a0); } }
    { fn call(a0: &mut It, a1: &std::sync::Arc<hivemind_node::client::Record>) { let _: bool = <It>::add(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_node::client::Revision) { let _: () = <It>::set_revision(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_node::client::Revision = <It>::revision(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::bytes(a0); } }
    { fn call(a0: &It) { let _: usize = <It>::len(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_empty(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::client::Subject) { let _: Option<&std::sync::Arc<hivemind_node::client::Record>> = <It>::get(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::records(a0); } }
    { fn call(a0: &It, a1: &It) { let _: Vec<hivemind_node::client::Subject> = <It>::changed_since(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::client::RegionQuery, a2: (&str,&hivemind_node::View,), a3: Option<&hivemind_core::wire::access::PresentedSecret>, a4: bool) { let _: Option<hivemind_node::client::RegionAnswer> = <It>::answer(a0, a1, a2, a3, a4); } } };
const _: fn() = || { use hivemind_core::regions::RegionTopic as It;
    { fn content(value: It) { match value { It::Stream { 0: f0 } => { let f0: hivemind_node::client::StreamName = f0; let _: It = It::Stream { 0: f0 }; } It::Consumer { 0: f0, 1: f1 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::StreamName = f1; let _: It = It::Consumer { 0: f0, 1: f1 }; } It::Records { 0: f0, 1: f1 } => { let f0: hivemind_node::client::StreamName = f0; let f1: hivemind_node::client::Subject = f1; let _: It = It::Records { 0: f0, 1: f1 }; } It::Run { 0: f0 } => { let f0: hivemind_node::runs::RunId = f0; let _: It = It::Run { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role as It; };
const _: fn() = || { use hivemind_core::role::AnyDesiredState as It; };
const _: fn() = || { use hivemind_node::Role as It; { use hivemind_core::role::Role; }
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: Send + 'static { type Desired = Other::Desired; fn spec(self: &Self) -> hivemind_node::RoleSpec { loop {} } fn desired(self: &Self, _: &hivemind_node::View) -> Self::Desired { loop {} } } struct All<Other>(Other); impl<Other: It> It for All<Other> where Self: Send + 'static { type Desired = Other::Desired; fn spec(self: &Self) -> hivemind_node::RoleSpec { loop {} } fn desired(self: &Self, _: &hivemind_node::View) -> Self::Desired { loop {} } fn update(self: &Self, _: &hivemind_node::View, _: &hivemind_node::ViewChanges, _: &Self::Desired) -> Self::Desired { loop {} } fn on_event(self: &mut Self, _: hivemind_core::role::RoleEvent<'_>, _: &hivemind_node::View, _: &mut hivemind_core::role::RoleRequests) { loop {} } } } };
const _: fn() = || { use hivemind_core::role::RoleEvent as It;
    { fn content<'a>(value: It<'a>) { match value { It::Member {  } => { let _: It<'a> = It::Member {  }; } It::Event { 0: f0 } => { let f0: &'a hivemind_node::Event = f0; let _: It<'a> = It::Event { 0: f0 }; } It::Outcome { request: f0, outcome: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: &'a hivemind_core::wire::command::Outcome = f1; let _: It<'a> = It::Outcome { request: f0, outcome: f1 }; } } } } };
const _: fn() = || { use hivemind_core::role::RoleRequests as It;
    { fn has<T: Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: impl std::iter::IntoIterator<Item = hivemind_core::wire::host_config::Section>) { let _: () = <It>::publish(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_core::ids::RequestId, a2: hivemind_core::wire::command::Command) { let _: () = <It>::propose(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::role::AnyApply as It;
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: Send { fn start(self: &mut Self, _: hivemind_node::RoleContext) -> std::pin::Pin<Box<dyn std::future::Future<Output = Result<(), hivemind_core::role::BoxError>> + Send + '_>> { loop {} } fn apply(self: &mut Self, _: hivemind_core::role::AnyDesiredState) -> std::pin::Pin<Box<dyn std::future::Future<Output = Result<(), hivemind_core::role::BoxError>> + Send + '_>> { loop {} } fn stop(self: &mut Self) -> std::pin::Pin<Box<dyn std::future::Future<Output = ()> + Send + '_>> { loop {} } fn metrics(self: &Self) -> hivemind_core::role::MetricsReader { loop {} } fn handle(self: &Self) -> Option<hivemind_core::role::RoleHandle> { loop {} } fn check(self: &Self, _: bool) -> Vec<hivemind_core::role::Check> { loop {} } } } };
const _: fn() = || { use hivemind_node::Apply as It; { use hivemind_core::role::Apply; }
    { struct Required<Other>(Other); impl<D, Other: It<D>> It<D> for Required<Other> where Self: Send + 'static { type Error = Other::Error; fn apply(self: &mut Self, _: std::sync::Arc<D>) -> impl std::future::Future<Output = Result<(), Self::Error>> + Send { async { loop {} } } } struct All<Other>(Other); impl<D, Other: It<D>> It<D> for All<Other> where Self: Send + 'static { type Error = Other::Error; fn apply(self: &mut Self, _: std::sync::Arc<D>) -> impl std::future::Future<Output = Result<(), Self::Error>> + Send { async { loop {} } } fn start(self: &mut Self, _: hivemind_node::RoleContext) -> impl std::future::Future<Output = Result<(), Self::Error>> + Send { async { loop {} } } fn stop(self: &mut Self) -> impl std::future::Future<Output = ()> + Send { async { loop {} } } fn metrics(self: &Self) -> hivemind_core::role::MetricsReader { loop {} } fn handle(self: &Self) -> Option<hivemind_core::role::RoleHandle> { loop {} } fn check(self: &Self, _: bool) -> Vec<hivemind_core::role::Check> { loop {} } } } };
const _: fn() = || { use hivemind_core::role::BoxError as It; };
const _: fn() = || { use hivemind_core::role::Check as It;
    { fn content(value: It) { match value { It { status: f0, message: f1 } => { let f0: hivemind_core::role::CheckStatus = f0; let f1: String = f1; let _: It = It { status: f0, message: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::CheckStatus as It;
    { fn content(value: It) { match value { It::Ok {  } => { let _: It = It::Ok {  }; } It::Warn {  } => { let _: It = It::Warn {  }; } It::Fail {  } => { let _: It = It::Fail {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::Metric as It;
    { fn content(value: It) { match value { It { name: f0, help: f1, value: f2 } => { let f0: &'static str = f0; let f1: &'static str = f1; let f2: u64 = f2; let _: It = It { name: f0, help: f1, value: f2 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::MetricsReader as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: impl std::ops::Fn() -> Vec<hivemind_core::role::Metric> + Send + Sync + 'static) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_core::role::Metric> = <It>::read(a0); } } };
const _: fn() = || { use hivemind_core::role::ProblemReporter as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: impl std::ops::Fn(Vec<String>) + Send + Sync + 'static) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It, a1: Vec<String>) { let _: () = <It>::set(a0, a1); } } };
const _: fn() = || { use hivemind_core::role::PublishSectionsError as It;
    { fn content(value: It) { match value { It::Stopped {  } => { let _: It = It::Stopped {  }; } It::Refused { 0: f0 } => { let f0: Box<dyn std::error::Error + Send + Sync> = f0; let _: It = It::Refused { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Publisher as It; { use hivemind_core::role::Publisher; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call<F>(a0: impl std::ops::Fn(Vec<hivemind_core::wire::host_config::Section>) -> F + Send + Sync + 'static) where F: std::future::Future<Output = Result<hivemind_node::Seq, hivemind_core::role::PublishSectionsError>> + Send + 'static { let _: It = <It>::new::<F>(a0); } }
    { async fn call(a0: &It, a1: Vec<hivemind_core::wire::host_config::Section>) { let _: Result<hivemind_node::Seq, hivemind_core::role::PublishSectionsError> = <It>::publish(a0, a1).await; } } };
const _: fn() = || { use hivemind_node::RoleContext as It; { use hivemind_core::role::RoleContext; }
    { fn content(value: It) { match value { It { name: f0, data_dir: f1, addresses: f2, publisher: f3, problems: f4 } => { let f0: hivemind_node::NodeName = f0; let f1: Option<std::path::PathBuf> = f1; let f2: Vec<std::net::IpAddr> = f2; let f3: hivemind_node::Publisher = f3; let f4: hivemind_core::role::ProblemReporter = f4; let _: It = It { name: f0, data_dir: f1, addresses: f2, publisher: f3, problems: f4 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::RoleHandle as It; };
const _: fn() = || { use hivemind_core::role::GivenSetting as It;
    { fn content(value: It) { match value { It { role: f0, name: f1, value: f2 } => { let f0: String = f0; let f1: &'static str = f1; let f2: hivemind_core::role::SettingValue = f2; let _: It = It { role: f0, name: f1, value: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &[hivemind_core::role::RoleDescriptor], a1: &str) { let _: Result<It, String> = <It>::parse(a0, a1); } } };
const _: fn() = || { use hivemind_core::role::RoleDescriptor as It;
    { fn content(value: It) { match value { It { summary: f0, spec: f1, settings: f2, create: f3 } => { let f0: &'static str = f0; let f1: fn() -> hivemind_node::RoleSpec = f1; let f2: fn() -> Vec<hivemind_core::role::Setting> = f2; let f3: fn(&hivemind_core::role::RoleSettings) -> Result<hivemind_node::InstalledRole, hivemind_core::role::SettingError> = f3; let _: It = It { summary: f0, spec: f1, settings: f2, create: f3 }; } } } }
    { fn has<T: Clone + Copy + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: String = <It>::name(a0); } }
    { fn call<'a>(a0: &'a [It], a1: &str) { let _: Option<&'a It> = <It>::find(a0, a1); } } };
const _: fn() = || { use hivemind_node::InstalledRole as It; { use hivemind_core::role::InstalledRole; }
    { fn has<T: Send + std::fmt::Debug>() {} has::<It>(); }
    { fn call<R: hivemind_node::Role>(a0: R) { let _: It = <It>::new::<R>(a0); } }
    { fn call(a0: &mut It) { let _: Option<Box<dyn hivemind_core::role::AnyApply>> = <It>::take_apply(a0); } }
    { fn call(a0: &It) { let _: &hivemind_node::RoleSpec = <It>::spec(a0); } } };
const _: fn() = || { use hivemind_core::role::DesiredState as It;
    { fn content(value: It) { match value { It { role: f0, desired: f1 } => { let f0: usize = f0; let f1: hivemind_core::role::AnyDesiredState = f1; let _: It = It { role: f0, desired: f1 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::InstalledRoles as It;
    { fn has<T: Default + Send + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Vec<hivemind_node::InstalledRole>) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_node::RoleSpec> = <It>::specs(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::statuses(a0); } }
    { fn call(a0: &mut It, a1: hivemind_node::ViewChanges) { let _: bool = <It>::add_changes(a0, a1); } }
    { fn call(a0: &mut It, a1: &hivemind_node::View, a2: hivemind_core::time::Time) { let _: Vec<hivemind_core::role::DesiredState> = <It>::update(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_core::time::Time) { let _: Option<hivemind_core::time::Time> = <It>::next_retry(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_core::role::RoleEvent<'_>, a2: &hivemind_node::View, a3: hivemind_core::time::Time) { let _: Vec<(usize,hivemind_core::role::RoleRequests,)> = <It>::handle_event(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: usize, a2: hivemind_core::role::RoleEvent<'_>, a3: &hivemind_node::View, a4: hivemind_core::time::Time) { let _: hivemind_core::role::RoleRequests = <It>::handle_event_for(a0, a1, a2, a3, a4); } } };
const _: fn() = || { use hivemind_node::RoleStatus as It; { use hivemind_core::role::RoleStatus; }
    { fn content(value: It) { match value { It { panics: f0, failing: f1 } => { let f0: u64 = f0; let f1: Option<String> = f1; let _: It = It { panics: f0, failing: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::RoleSettings as It;
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &[hivemind_core::role::Setting]) { let _: It = <It>::defaults(a0); } }
    { fn call(a0: &mut It, a1: &'static str, a2: hivemind_core::role::SettingValue) { let _: () = <It>::set(a0, a1, a2); } }
    { fn call<'a, T>(a0: &'a It, a1: &'static str, a2: impl std::ops::FnOnce(&'a hivemind_core::role::SettingValue) -> Result<T, String>) { let _: Result<T, hivemind_core::role::SettingError> = <It>::get::<T>(a0, a1, a2); } }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::contains(a0, a1); } } };
const _: fn() = || { use hivemind_core::role::Setting as It;
    { fn content(value: It) { match value { It { name: f0, default: f1, help: f2 } => { let f0: &'static str = f0; let f1: Option<hivemind_core::role::SettingValue> = f1; let f2: &'static str = f2; let _: It = It { name: f0, default: f1, help: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &'static str, a1: impl std::convert::Into<hivemind_core::role::SettingValue>, a2: &'static str) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &'static str, a1: &'static str) { let _: It = <It>::without_default(a0, a1); } } };
const _: fn() = || { use hivemind_core::role::SettingError as It;
    { fn content(value: It) { match value { It { name: f0, problem: f1 } => { let f0: &'static str = f0; let f1: String = f1; let _: It = It { name: f0, problem: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &'static str, a1: impl std::string::ToString) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_core::role::SettingValue as It;
    { fn content(value: It) { match value { It::Text { 0: f0 } => { let f0: String = f0; let _: It = It::Text { 0: f0 }; } It::Boolean { 0: f0 } => { let f0: bool = f0; let _: It = It::Boolean { 0: f0 }; } It::Integer { 0: f0 } => { let f0: i64 = f0; let _: It = It::Integer { 0: f0 }; } It::List { 0: f0 } => { let f0: Vec<It> = f0; let _: It = It::List { 0: f0 }; } It::Unsupported { 0: f0 } => { let f0: &'static str = f0; let _: It = It::Unsupported { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &str, a1: Option<&It>) { let _: It = <It>::parse(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: Result<&str, String> = <It>::text(a0, a1); } }
    { fn call(a0: &It) { let _: Result<std::path::PathBuf, String> = <It>::path(a0); } }
    { fn call(a0: &It) { let _: Result<bool, String> = <It>::boolean(a0); } }
    { fn call(a0: &It, a1: std::ops::RangeInclusive<u32>) { let _: Result<u32, String> = <It>::integer(a0, a1); } }
    { fn call(a0: &It, a1: std::ops::RangeInclusive<std::time::Duration>) { let _: Result<std::time::Duration, String> = <It>::duration(a0, a1); } }
    { fn call(a0: &It) { let _: Result<Vec<String>, String> = <It>::texts(a0); } }
    { fn call(a0: &It, a1: u16) { let _: Result<std::net::SocketAddr, String> = <It>::address(a0, a1); } }
    { fn call(a0: &It, a1: u16) { let _: Result<Vec<std::net::SocketAddr>, String> = <It>::addresses(a0, a1); } } };
const _: fn() = || { use hivemind_core::role::parse_address as It;
    { fn call(a0: &str, a1: u16) { let _: Result<std::net::SocketAddr, String> = It(a0, a1); } } };
const _: fn() = || { use hivemind_core::runs::AllowRule as It; { use hivemind_node::runs::AllowRule; }
    { fn content(value: It) { match value { It { method: f0, key: f1 } => { let f0: Option<hivemind_node::runs::MethodName> = f0; let f1: hivemind_core::ids::PublicKey = f1; let _: It = It { method: f0, key: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::str::FromStr>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::runs::AllowRuleError as It; { use hivemind_node::runs::AllowRuleError; }
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::runs::OutputRequest as It;
    { fn content(value: It) { match value { It { nonce: f0, offset: f1, .. } => { let f0: u128 = f0; let f1: u64 = f1; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::settings as It; };
const _: fn() = || { use hivemind_core::settings::ConfigSettings as It;
    { fn content(value: It) { match value { It { offer_subscribers: f0, offer_neighbors: f1, offer_retry: f2, forward_fanout: f3, compare_interval: f4, seq_block: f5, early_configs: f6, batch_bytes: f7 } => { let f0: usize = f0; let f1: usize = f1; let f2: std::time::Duration = f2; let f3: usize = f3; let f4: std::time::Duration = f4; let f5: u64 = f5; let f6: usize = f6; let f7: usize = f7; let _: It = It { offer_subscribers: f0, offer_neighbors: f1, offer_retry: f2, forward_fanout: f3, compare_interval: f4, seq_block: f5, early_configs: f6, batch_bytes: f7 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::settings::ControlSettings as It;
    { fn content(value: It) { match value { It { voters: f0, replace_after: f1, max_state_bytes: f2, leader_heartbeat_interval: f3, voter_degraded_after: f4, degraded_after: f5, failure_reporters: f6, failure_report_window: f7, max_leaves: f8, leave_window: f9, compact_after_events: f10, neighborhoods: f11, admission: f12, recovery_key: f13 } => { let f0: usize = f0; let f1: std::time::Duration = f1; let f2: usize = f2; let f3: std::time::Duration = f3; let f4: std::time::Duration = f4; let f5: std::time::Duration = f5; let f6: usize = f6; let f7: std::time::Duration = f7; let f8: usize = f8; let f9: std::time::Duration = f9; let f10: u64 = f10; let f11: hivemind_core::cluster_state::NeighborhoodLimits = f11; let f12: hivemind_core::wire::access::AdmissionPolicy = f12; let f13: Option<hivemind_core::ids::PublicKey> = f13; let _: It = It { voters: f0, replace_after: f1, max_state_bytes: f2, leader_heartbeat_interval: f3, voter_degraded_after: f4, degraded_after: f5, failure_reporters: f6, failure_report_window: f7, max_leaves: f8, leave_window: f9, compact_after_events: f10, neighborhoods: f11, admission: f12, recovery_key: f13 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: usize) { let _: usize = <It>::voters_among(a0, a1); } } };
const _: fn() = || { use hivemind_core::settings::EventSettings as It;
    { fn content(value: It) { match value { It { tail_bytes: f0, voter_tail_bytes: f1, push_fanout: f2, push_neighbors: f3, push_rate: f4, announce_interval: f5, announce_neighbors: f6, announce_remote_peers: f7, pull_jitter: f8, pull_timeout: f9, range_bytes: f10, pull_bytes_per_second: f11, pull_bytes_per_second_per_peer: f12, distrust_period: f13 } => { let f0: usize = f0; let f1: usize = f1; let f2: usize = f2; let f3: usize = f3; let f4: usize = f4; let f5: std::time::Duration = f5; let f6: usize = f6; let f7: usize = f7; let f8: std::time::Duration = f8; let f9: std::time::Duration = f9; let f10: usize = f10; let f11: usize = f11; let f12: usize = f12; let f13: std::time::Duration = f13; let _: It = It { tail_bytes: f0, voter_tail_bytes: f1, push_fanout: f2, push_neighbors: f3, push_rate: f4, announce_interval: f5, announce_neighbors: f6, announce_remote_peers: f7, pull_jitter: f8, pull_timeout: f9, range_bytes: f10, pull_bytes_per_second: f11, pull_bytes_per_second_per_peer: f12, distrust_period: f13 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::settings::MembershipSettings as It;
    { fn content(value: It) { match value { It { probe_period: f0, probe_timeout: f1, indirect_probes: f2, suspicion_timeout: f3, gossip_period: f4, gossip_fanout: f5, max_transmissions: f6, confirm_pings: f7, confirm_interval: f8, failure_report_interval: f9, overlap_period: f10, sampled_peers: f11, sample_period: f12, sample_timeout: f13, keepalive_interval: f14 } => { let f0: std::time::Duration = f0; let f1: std::time::Duration = f1; let f2: usize = f2; let f3: std::time::Duration = f3; let f4: std::time::Duration = f4; let f5: usize = f5; let f6: u8 = f6; let f7: u32 = f7; let f8: std::time::Duration = f8; let f9: std::time::Duration = f9; let f10: std::time::Duration = f10; let f11: usize = f11; let f12: std::time::Duration = f12; let f13: std::time::Duration = f13; let f14: std::time::Duration = f14; let _: It = It { probe_period: f0, probe_timeout: f1, indirect_probes: f2, suspicion_timeout: f3, gossip_period: f4, gossip_fanout: f5, max_transmissions: f6, confirm_pings: f7, confirm_interval: f8, failure_report_interval: f9, overlap_period: f10, sampled_peers: f11, sample_period: f12, sample_timeout: f13, keepalive_interval: f14 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::settings::RaftSettings as It;
    { fn content(value: It) { match value { It { tick: f0, election_ticks: f1, heartbeat_ticks: f2, snapshot_entries: f3, max_proposals: f4, proposal_timeout: f5 } => { let f0: std::time::Duration = f0; let f1: usize = f1; let f2: usize = f2; let f3: u64 = f3; let f4: usize = f4; let f5: std::time::Duration = f5; let _: It = It { tick: f0, election_ticks: f1, heartbeat_ticks: f2, snapshot_entries: f3, max_proposals: f4, proposal_timeout: f5 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::settings::RegionSettings as It;
    { fn content(value: It) { match value { It { max_bytes: f0, min_free_bytes: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It { max_bytes: f0, min_free_bytes: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Settings as It; { use hivemind_core::settings::Settings; }
    { fn content(value: It) { match value { It { membership: f0, raft: f1, control: f2, events: f3, configs: f4, regions: f5, role_update_delay: f6, admission_retry: f7, duplicate_after: f8, features: f9, .. } => { let f0: hivemind_core::settings::MembershipSettings = f0; let f1: hivemind_core::settings::RaftSettings = f1; let f2: hivemind_core::settings::ControlSettings = f2; let f3: hivemind_core::settings::EventSettings = f3; let f4: hivemind_core::settings::ConfigSettings = f4; let f5: hivemind_core::settings::RegionSettings = f5; let f6: std::time::Duration = f6; let f7: std::time::Duration = f7; let f8: std::time::Duration = f8; let f9: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = f9; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::one_machine(); } } };
const _: fn() = || { use hivemind_core::settings::odd_voters as It;
    { fn call(a0: usize) { let _: usize = It(a0); } } };
const _: fn() = || { use hivemind_core::storage::Identity as It;
    { fn content(value: It) { match value { It { cluster: f0, epoch: f1, node: f2, name: f3, raft_groups: f4, boot: f5, reserved_seq: f6, recovery_key: f7, recovery_notice: f8, recovered_by: f9 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: hivemind_core::ids::Epoch = f1; let f2: hivemind_node::NodeId = f2; let f3: hivemind_node::NodeName = f3; let f4: std::collections::BTreeSet<hivemind_core::ids::GroupId> = f4; let f5: hivemind_core::ids::BootNonce = f5; let f6: hivemind_node::Seq = f6; let f7: Option<hivemind_core::ids::PublicKey> = f7; let f8: Option<hivemind_core::problem::Problem> = f8; let f9: Option<Box<hivemind_core::storage::RecoveredVoter>> = f9; let _: It = It { cluster: f0, epoch: f1, node: f2, name: f3, raft_groups: f4, boot: f5, reserved_seq: f6, recovery_key: f7, recovery_notice: f8, recovered_by: f9 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::was_voter(a0); } } };
const _: fn() = || { use hivemind_core::storage::RaftEntry as It;
    { fn content(value: It) { match value { It { index: f0, term: f1, bytes: f2 } => { let f0: u64 = f0; let f1: u64 = f1; let f2: bytes::Bytes = f2; let _: It = It { index: f0, term: f1, bytes: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::storage::RaftSnapshot as It;
    { fn content(value: It) { match value { It { index: f0, term: f1, bytes: f2 } => { let f0: u64 = f0; let f1: u64 = f1; let f2: bytes::Bytes = f2; let _: It = It { index: f0, term: f1, bytes: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::storage::RaftWrite as It;
    { fn content(value: It) { match value { It::Append { hard_state: f0, entries: f1 } => { let f0: Option<bytes::Bytes> = f0; let f1: Vec<hivemind_core::storage::RaftEntry> = f1; let _: It = It::Append { hard_state: f0, entries: f1 }; } It::Snapshot { 0: f0 } => { let f0: hivemind_core::storage::RaftSnapshot = f0; let _: It = It::Snapshot { 0: f0 }; } It::Compact { below: f0 } => { let f0: u64 = f0; let _: It = It::Compact { below: f0 }; } It::Clear { hard_state: f0 } => { let f0: Option<bytes::Bytes> = f0; let _: It = It::Clear { hard_state: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::storage::RecoveredRaftLog as It;
    { fn content(value: It) { match value { It { snapshot: f0, hard_state: f1, entries: f2 } => { let f0: Option<hivemind_core::storage::RaftSnapshot> = f0; let f1: Option<bytes::Bytes> = f1; let f2: Vec<hivemind_core::storage::RaftEntry> = f2; let _: It = It { snapshot: f0, hard_state: f1, entries: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: hivemind_core::storage::RaftWrite) { let _: () = <It>::apply(a0, a1); } } };
const _: fn() = || { use hivemind_core::storage::RecoveredState as It;
    { fn content(value: It) { match value { It { identity: f0, raft_logs: f1, own_config: f2, cache: f3 } => { let f0: Option<hivemind_core::storage::Identity> = f0; let f1: std::collections::BTreeMap<hivemind_core::ids::GroupId, hivemind_core::storage::RecoveredRaftLog> = f1; let f2: Option<hivemind_core::wire::host_config::SignedConfig> = f2; let f3: Vec<(bytes::Bytes,bytes::Bytes,)> = f3; let _: It = It { identity: f0, raft_logs: f1, own_config: f2, cache: f3 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::storage::RecoveredVoter as It;
    { fn content(value: It) { match value { It { key: f0, address: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: Option<std::net::SocketAddr> = f1; let _: It = It { key: f0, address: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::storage::Write as It;
    { fn content(value: It) { match value { It::Identity { 0: f0 } => { let f0: hivemind_core::storage::Identity = f0; let _: It = It::Identity { 0: f0 }; } It::Raft { group: f0, write: f1 } => { let f0: hivemind_core::ids::GroupId = f0; let f1: hivemind_core::storage::RaftWrite = f1; let _: It = It::Raft { group: f0, write: f1 }; } It::DropRaftLogs { keeps_regions: f0 } => { let f0: bool = f0; let _: It = It::DropRaftLogs { keeps_regions: f0 }; } It::OwnConfig { 0: f0 } => { let f0: Option<hivemind_core::wire::host_config::SignedConfig> = f0; let _: It = It::OwnConfig { 0: f0 }; } It::Cache { 0: f0 } => { let f0: Vec<(bytes::Bytes,Option<bytes::Bytes>,)> = f0; let _: It = It::Cache { 0: f0 }; } It::ClearCache {  } => { let _: It = It::ClearCache {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::time::Timestamp as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::view as It; };
const _: fn() = || { use hivemind_core::view::Availability as It;
    { fn content(value: It) { match value { It::Up {  } => { let _: It = It::Up {  }; } It::Restarting {  } => { let _: It = It::Restarting {  }; } It::Down {  } => { let _: It = It::Down {  }; } It::Drained {  } => { let _: It = It::Drained {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Condition as It; { use hivemind_core::view::Condition; }
    { fn content(value: It) { match value { It { degraded: f0, stale: f1, incomplete: f2 } => { let f0: bool = f0; let f1: bool = f1; let f2: bool = f2; let _: It = It { degraded: f0, stale: f1, incomplete: f2 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::View as It; { use hivemind_core::view::View; }
    { fn content(value: It) { match value { It { node: f0, cluster_state: f1, configs: f2, registered: f3, unreachable: f4, condition: f5 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::cluster_state::ClusterState = f1; let f2: imbl::ordmap::OrdMap<hivemind_node::NodeId, std::sync::Arc<hivemind_core::wire::host_config::SignedConfig>> = f2; let f3: imbl::ordmap::OrdMap<hivemind_node::NodeId, bytes::Bytes> = f3; let f4: imbl::ordset::OrdSet<hivemind_node::NodeId> = f4; let f5: hivemind_node::Condition = f5; let _: It = It { node: f0, cluster_state: f1, configs: f2, registered: f3, unreachable: f4, condition: f5 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: _ = <It>::members(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<&hivemind_node::MemberInfo> = <It>::member(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<&hivemind_node::MemberInfo> = <It>::member_by_name(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::hosts(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<&std::sync::Arc<hivemind_core::wire::host_config::SignedConfig>> = <It>::config_of(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_reachable(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: hivemind_core::view::Availability = <It>::availability(a0, a1); } } };
const _: fn() = || { use hivemind_node::ViewChanges as It; { use hivemind_core::view::ViewChanges; }
    { fn content(value: It) { match value { It { everything: f0, members: f1, configs: f2, reachability: f3, condition: f4, position: f5 } => { let f0: bool = f0; let f1: imbl::ordset::OrdSet<hivemind_node::NodeId> = f1; let f2: imbl::ordset::OrdSet<hivemind_node::NodeId> = f2; let f3: imbl::ordset::OrdSet<hivemind_node::NodeId> = f3; let f4: bool = f4; let f5: bool = f5; let _: It = It { everything: f0, members: f1, configs: f2, reachability: f3, condition: f4, position: f5 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::everything(); } }
    { fn call(a0: &It) { let _: _ = <It>::nodes(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_empty(a0); } }
    { fn call(a0: &mut It, a1: It) { let _: () = <It>::merge(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire as It; };
const _: fn() = || { use hivemind_core::wire::access as It; };
const _: fn() = || { use hivemind_core::wire::access::AdmissionChange as It;
    { fn content(value: It) { match value { It::TokenRevoked { id: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::TokenRevoked { id: f0 }; } It::PermissionsChanged { name: f0, node: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: Option<hivemind_node::NodeId> = f1; let _: It = It::PermissionsChanged { name: f0, node: f1 }; } It::DrainChanged { name: f0, is_drained: f1, reason: f2 } => { let f0: hivemind_node::NodeName = f0; let f1: bool = f1; let f2: Option<hivemind_core::wire::label::Label> = f2; let _: It = It::DrainChanged { name: f0, is_drained: f1, reason: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::AdmissionPolicy as It;
    { fn content(value: It) { match value { It::Open {  } => { let _: It = It::Open {  }; } It::Enrolled {  } => { let _: It = It::Enrolled {  }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::Credential as It;
    { fn content(value: It) { match value { It { label: f0, hash: f1, right: f2, grants: f3 } => { let f0: hivemind_core::wire::label::Label = f0; let f1: hivemind_core::ids::Digest256 = f1; let f2: Option<hivemind_core::wire::access::Right> = f2; let f3: hivemind_core::wire::grants::Grants = f3; let _: It = It { label: f0, hash: f1, right: f2, grants: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::CredentialChange as It;
    { fn content(value: It) { match value { It::Created { id: f0, credential: f1 } => { let f0: hivemind_core::wire::access::CredentialId = f0; let f1: hivemind_core::wire::access::Credential = f1; let _: It = It::Created { id: f0, credential: f1 }; } It::Revoked { id: f0 } => { let f0: hivemind_core::wire::access::CredentialId = f0; let _: It = It::Revoked { id: f0 }; } It::Changed { id: f0, right: f1, grants: f2 } => { let f0: hivemind_core::wire::access::CredentialId = f0; let f1: Option<hivemind_core::wire::access::Right> = f1; let f2: hivemind_core::wire::grants::Grants = f2; let _: It = It::Changed { id: f0, right: f1, grants: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::CredentialId as It;
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::EnrolledKey as It;
    { fn content(value: It) { match value { It { key: f0, info: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_core::wire::access::EnrollmentInfo = f1; let _: It = It { key: f0, info: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::Enrollment as It;
    { fn content(value: It) { match value { It { cluster: f0, token: f1, key: f2, name: f3, roles: f4, voter: f5, channel: f6 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: hivemind_core::ids::PublicKey = f1; let f2: hivemind_core::ids::PublicKey = f2; let f3: hivemind_node::NodeName = f3; let f4: Vec<hivemind_node::RoleSpec> = f4; let f5: bool = f5; let f6: hivemind_core::ids::Digest256 = f6; let _: It = It { cluster: f0, token: f1, key: f2, name: f3, roles: f4, voter: f5, channel: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::EnrollmentInfo as It;
    { fn content(value: It) { match value { It { name: f0, permissions: f1, token: f2, first_joined: f3, last_seen: f4 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_core::wire::access::NodePermissions = f1; let f2: Option<hivemind_core::ids::PublicKey> = f2; let f3: Option<hivemind_core::ids::Index> = f3; let f4: hivemind_core::time::Timestamp = f4; let _: It = It { name: f0, permissions: f1, token: f2, first_joined: f3, last_seen: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_core::wire::grants::Grants = <It>::effective_grants(a0); } } };
const _: fn() = || { use hivemind_core::wire::access::MAX_CREDENTIALS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::access::MAX_ENROLLED as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::access::MAX_TOKENS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::access::NodePermissions as It;
    { fn content(value: It) { match value { It { roles: f0, voter: f1, grants: f2 } => { let f0: Vec<hivemind_core::wire::access::RolePermissions> = f0; let f1: bool = f1; let f2: hivemind_core::wire::grants::Grants = f2; let _: It = It { roles: f0, voter: f1, grants: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_core::wire::grants::Grants = <It>::effective_grants(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_within_limits(a0); } } };
const _: fn() = || { use hivemind_core::wire::access::PresentedSecret as It;
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::hash(a0); } } };
const _: fn() = || { use hivemind_core::wire::access::RolePermissions as It;
    { fn content(value: It) { match value { It { name: f0, publishes: f1, subscribes: f2 } => { let f0: hivemind_node::SectionKind = f0; let f1: Option<Vec<hivemind_node::SectionKind>> = f1; let f2: Option<Vec<hivemind_node::SectionKind>> = f2; let _: It = It { name: f0, publishes: f1, subscribes: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::SectionKind) { let _: It = <It>::unrestricted(a0); } } };
const _: fn() = || { use hivemind_core::wire::access::SignedEnrollment as It;
    { fn content(value: It) { match value { It { enrollment: f0, by_token: f1, by_node: f2 } => { let f0: hivemind_core::wire::access::Enrollment = f0; let f1: hivemind_core::keys::Signature = f1; let f2: hivemind_core::keys::Signature = f2; let _: It = It { enrollment: f0, by_token: f1, by_node: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::wire::access::Enrollment, a1: &(dyn hivemind_core::keys::Keys), a2: &(dyn hivemind_core::keys::Keys)) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &It, a1: &(dyn hivemind_core::keys::Keys)) { let _: bool = <It>::has_valid_signatures(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::access::Token as It;
    { fn content(value: It) { match value { It { label: f0, permissions: f1, created: f2, expires: f3, uses: f4 } => { let f0: hivemind_core::wire::label::Label = f0; let f1: hivemind_core::wire::access::NodePermissions = f1; let f2: hivemind_core::time::Timestamp = f2; let f3: hivemind_core::time::Timestamp = f3; let f4: u32 = f4; let _: It = It { label: f0, permissions: f1, created: f2, expires: f3, uses: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::TokenInfo as It;
    { fn content(value: It) { match value { It { id: f0, token: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_core::wire::access::Token = f1; let _: It = It { id: f0, token: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::certificate_authority as It; };
const _: fn() = || { use hivemind_core::wire::certificate_authority::CaChange as It;
    { fn content(value: It) { match value { It::Announced { present: f0, next: f1 } => { let f0: hivemind_core::wire::certificate_authority::CertificateBytes = f0; let f1: hivemind_core::wire::certificate_authority::NextCa = f1; let _: It = It::Announced { present: f0, next: f1 }; } It::KeyHeld { node: f0, authority: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::Digest256 = f1; let _: It = It::KeyHeld { node: f0, authority: f1 }; } It::Retired {  } => { let _: It = It::Retired {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::certificate_authority::CertificateBytes as It;
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _: usize = <It>::MAX; }
    { fn call(a0: &[u8]) { let _: Result<It, hivemind_core::wire::certificate_authority::CertificateLengthError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &[u8] = <It>::as_bytes(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::digest(a0); } } };
const _: fn() = || { use hivemind_core::wire::certificate_authority::CertificateLengthError as It;
    { fn content(value: It) { match value { It { length: f0 } => { let f0: usize = f0; let _: It = It { length: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::certificate_authority::NextCa as It;
    { fn content(value: It) { match value { It { certificate: f0, cross_certificate: f1 } => { let f0: hivemind_core::wire::certificate_authority::CertificateBytes = f0; let f1: hivemind_core::wire::certificate_authority::CertificateBytes = f1; let _: It = It { certificate: f0, cross_certificate: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::codec as It; };
const _: fn() = || { use hivemind_core::wire::codec::MAX_MESSAGE as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::codec::MAX_TEXT as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::codec::SECTION_LIMIT as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::codec::decode as It;
    { fn call<T: serde::de::DeserializeOwned, const LIMIT: usize>(a0: &[u8]) { let _: Result<T, hivemind_core::error::WireError> = It::<T, LIMIT>(a0); } } };
const _: fn() = || { use hivemind_core::wire::codec::decode_prefix as It;
    { fn call<T: serde::de::DeserializeOwned, const LIMIT: usize>(a0: &[u8]) { let _: Result<(T,usize,), hivemind_core::error::WireError> = It::<T, LIMIT>(a0); } } };
const _: fn() = || { use hivemind_core::wire::codec::encode as It;
    { fn call<T: serde::ser::Serialize + ?std::marker::Sized>(a0: &T) { let _: Vec<u8> = It::<T>(a0); } } };
const _: fn() = || { use hivemind_core::wire::codec::encode_into as It;
    { fn call<T: serde::ser::Serialize + ?std::marker::Sized>(a0: &T, a1: &mut Vec<u8>) { let _: () = It::<T>(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::command as It; };
const _: fn() = || { use hivemind_core::wire::command::AllowedProposers as It;
    { fn content(value: It) { match value { It::AnyMember {  } => { let _: It = It::AnyMember {  }; } It::VotersAndMember { 0: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::VotersAndMember { 0: f0 }; } It::VotersAndKey { 0: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::VotersAndKey { 0: f0 }; } It::Voters {  } => { let _: It = It::Voters {  }; } It::Voter { 0: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::Voter { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::command::CA_OVERLAP as It;
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::command::Command as It;
    { fn content(value: It) { match value { It::Join { 0: f0 } => { let f0: hivemind_core::wire::member_info::SignedJoin = f0; let _: It = It::Join { 0: f0 }; } It::Leave { node: f0, reason: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::LeaveReason = f1; let _: It = It::Leave { node: f0, reason: f1 }; } It::AnnounceRestart { node: f0, grace: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: std::time::Duration = f1; let _: It = It::AnnounceRestart { node: f0, grace: f1 }; } It::FinishRestart { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::FinishRestart { node: f0 }; } It::UpdateAddresses { node: f0, seq: f1, addresses: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: u64 = f1; let f2: Vec<std::net::SocketAddr> = f2; let _: It = It::UpdateAddresses { node: f0, seq: f1, addresses: f2 }; } It::AdvanceEpoch { floor: f0 } => { let f0: hivemind_core::ids::Index = f0; let _: It = It::AdvanceEpoch { floor: f0 }; } It::CreateToken { id: f0, label: f1, permissions: f2, ttl: f3, uses: f4 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_core::wire::label::Label = f1; let f2: hivemind_core::wire::access::NodePermissions = f2; let f3: std::time::Duration = f3; let f4: u32 = f4; let _: It = It::CreateToken { id: f0, label: f1, permissions: f2, ttl: f3, uses: f4 }; } It::RevokeToken { id: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::RevokeToken { id: f0 }; } It::Enroll { 0: f0 } => { let f0: Box<hivemind_core::wire::access::SignedEnrollment> = f0; let _: It = It::Enroll { 0: f0 }; } It::RevokeEnrollment { key: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::RevokeEnrollment { key: f0 }; } It::CreateCredential { id: f0, credential: f1 } => { let f0: hivemind_core::wire::access::CredentialId = f0; let f1: hivemind_core::wire::access::Credential = f1; let _: It = It::CreateCredential { id: f0, credential: f1 }; } It::RevokeCredential { id: f0 } => { let f0: hivemind_core::wire::access::CredentialId = f0; let _: It = It::RevokeCredential { id: f0 }; } It::EnableFeature { feature: f0 } => { let f0: hivemind_core::wire::feature::FeatureName = f0; let _: It = It::EnableFeature { feature: f0 }; } It::UpdateMember { node: f0, roles: f1, voter_eligible: f2, features: f3 } => { let f0: hivemind_node::NodeId = f0; let f1: Vec<hivemind_node::RoleSpec> = f1; let f2: bool = f2; let f3: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = f3; let _: It = It::UpdateMember { node: f0, roles: f1, voter_eligible: f2, features: f3 }; } It::SetPermissions { key: f0, permissions: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_core::wire::access::NodePermissions = f1; let _: It = It::SetPermissions { key: f0, permissions: f1 }; } It::SetDrained { key: f0, is_drained: f1, reason: f2 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: bool = f1; let f2: Option<hivemind_core::wire::label::Label> = f2; let _: It = It::SetDrained { key: f0, is_drained: f1, reason: f2 }; } It::AddVoter { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::AddVoter { node: f0 }; } It::RemoveVoter { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::RemoveVoter { node: f0 }; } It::TransferLeadership { target: f0 } => { let f0: Option<hivemind_node::NodeId> = f0; let _: It = It::TransferLeadership { target: f0 }; } It::AnnounceCa { present: f0, next: f1 } => { let f0: hivemind_core::wire::certificate_authority::CertificateBytes = f0; let f1: hivemind_core::wire::certificate_authority::NextCa = f1; let _: It = It::AnnounceCa { present: f0, next: f1 }; } It::ReportCaKey { node: f0, authority: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::Digest256 = f1; let _: It = It::ReportCaKey { node: f0, authority: f1 }; } It::RetireCa { early: f0 } => { let f0: bool = f0; let _: It = It::RetireCa { early: f0 }; } It::ExpireRestart { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::ExpireRestart { node: f0 }; } It::ReplaceRecoveryKey { key: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::ReplaceRecoveryKey { key: f0 }; } It::ChangeCredential { id: f0, right: f1, grants: f2 } => { let f0: hivemind_core::wire::access::CredentialId = f0; let f1: Option<hivemind_core::wire::access::Right> = f1; let f2: hivemind_core::wire::grants::Grants = f2; let _: It = It::ChangeCredential { id: f0, right: f1, grants: f2 }; } It::CreateRegion { name: f0, voters: f1 } => { let f0: hivemind_node::RegionName = f0; let f1: u8 = f1; let _: It = It::CreateRegion { name: f0, voters: f1 }; } It::DeleteRegion { name: f0 } => { let f0: hivemind_node::RegionName = f0; let _: It = It::DeleteRegion { name: f0 }; } It::SetRegionVoters { group: f0, voters: f1 } => { let f0: hivemind_core::ids::GroupId = f0; let f1: std::collections::BTreeSet<hivemind_node::NodeId> = f1; let _: It = It::SetRegionVoters { group: f0, voters: f1 }; } It::ConfirmRegionVoters { node: f0, group: f1, voters: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::GroupId = f1; let f2: std::collections::BTreeSet<hivemind_node::NodeId> = f2; let _: It = It::ConfirmRegionVoters { node: f0, group: f1, voters: f2 }; } It::RecoverRegion { node: f0, group: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::GroupId = f1; let _: It = It::RecoverRegion { node: f0, group: f1 }; } It::AcknowledgeRecovery {  } => { let _: It = It::AcknowledgeRecovery {  }; } It::SwitchGrants { are_on: f0 } => { let f0: bool = f0; let _: It = It::SwitchGrants { are_on: f0 }; } It::SetClockBack { to: f0 } => { let f0: hivemind_core::time::Timestamp = f0; let _: It = It::SetClockBack { to: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<&'static str> = <It>::required_feature(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::wire::command::AllowedProposers = <It>::proposers(a0); } } };
const _: fn() = || { use hivemind_core::wire::command::MAX_RESTART_GRACE as It;
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::command::MAX_TOKEN_TTL as It;
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::command::Outcome as It;
    { fn content(value: It) { match value { It::Committed { position: f0 } => { let f0: hivemind_node::Position = f0; let _: It = It::Committed { position: f0 }; } It::Refused { 0: f0 } => { let f0: hivemind_core::wire::command::Refusal = f0; let _: It = It::Refused { 0: f0 }; } It::OutcomeUnknown {  } => { let _: It = It::OutcomeUnknown {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::command::Proposal as It;
    { fn content<C>(value: It<C>) { match value { It { id: f0, time: f1, command: f2 } => { let f0: hivemind_core::ids::ProposalId = f0; let f1: hivemind_core::time::Timestamp = f1; let f2: C = f2; let _: It<C> = It { id: f0, time: f1, command: f2 }; } } } } };
const _: fn() = || { use hivemind_core::wire::command::Refusal as It;
    { fn content(value: It) { match value { It::NameInUse { name: f0, owner: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_core::ids::PublicKey = f1; let _: It = It::NameInUse { name: f0, owner: f1 }; } It::Revoked {  } => { let _: It = It::Revoked {  }; } It::Invalid { reason: f0 } => { let f0: String = f0; let _: It = It::Invalid { reason: f0 }; } It::NotAMember { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::NotAMember { node: f0 }; } It::StillVoter { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::StillVoter { node: f0 }; } It::Restarting { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::Restarting { node: f0 }; } It::NotEnrolled {  } => { let _: It = It::NotEnrolled {  }; } It::EnrolledAs { name: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::EnrolledAs { name: f0 }; } It::RoleNotAdmitted { role: f0 } => { let f0: hivemind_node::SectionKind = f0; let _: It = It::RoleNotAdmitted { role: f0 }; } It::VoterNotAdmitted {  } => { let _: It = It::VoterNotAdmitted {  }; } It::NoSuchToken {  } => { let _: It = It::NoSuchToken {  }; } It::TokenExpired {  } => { let _: It = It::TokenExpired {  }; } It::TokenUsedUp {  } => { let _: It = It::TokenUsedUp {  }; } It::BadProof {  } => { let _: It = It::BadProof {  }; } It::NoSuchCredential { id: f0 } => { let f0: hivemind_core::wire::access::CredentialId = f0; let _: It = It::NoSuchCredential { id: f0 }; } It::StillMember { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::StillMember { node: f0 }; } It::Outdated {  } => { let _: It = It::Outdated {  }; } It::Degraded {  } => { let _: It = It::Degraded {  }; } It::Busy {  } => { let _: It = It::Busy {  }; } It::NotAVoter {  } => { let _: It = It::NotAVoter {  }; } It::FeatureUnsupported { feature: f0, members: f1 } => { let f0: hivemind_core::wire::feature::FeatureName = f0; let f1: Vec<hivemind_node::NodeName> = f1; let _: It = It::FeatureUnsupported { feature: f0, members: f1 }; } It::MissingFeatures { features: f0 } => { let f0: Vec<hivemind_core::wire::feature::FeatureName> = f0; let _: It = It::MissingFeatures { features: f0 }; } It::FeatureDisabled { feature: f0 } => { let f0: hivemind_core::wire::feature::FeatureName = f0; let _: It = It::FeatureDisabled { feature: f0 }; } It::NotEligible { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::NotEligible { node: f0 }; } It::NotVoting { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::NotVoting { node: f0 }; } It::LastVoter { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::LastVoter { node: f0 }; } It::AlreadyLeader { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::AlreadyLeader { node: f0 }; } It::NotCaughtUp { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::NotCaughtUp { node: f0 }; } It::FormerCaTrusted {  } => { let _: It = It::FormerCaTrusted {  }; } It::NoFormerCa {  } => { let _: It = It::NoFormerCa {  }; } It::CaOverlap { left: f0 } => { let f0: std::time::Duration = f0; let _: It = It::CaOverlap { left: f0 }; } It::NoTransferTarget {  } => { let _: It = It::NoTransferTarget {  }; } It::TransferFailed { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::TransferFailed { node: f0 }; } It::KindNotAdmitted { role: f0, kind: f1 } => { let f0: hivemind_node::SectionKind = f0; let f1: hivemind_node::SectionKind = f1; let _: It = It::KindNotAdmitted { role: f0, kind: f1 }; } It::Full { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::Full { bytes: f0, limit: f1 }; } It::NoSuchRegion {  } => { let _: It = It::NoSuchRegion {  }; } It::RegionExists { name: f0 } => { let f0: hivemind_node::RegionName = f0; let _: It = It::RegionExists { name: f0 }; } It::RegionSize {  } => { let _: It = It::RegionSize {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::command::VoterOverride as It;
    { fn content(value: It) { match value { It::Always {  } => { let _: It = It::Always {  }; } It::Never {  } => { let _: It = It::Never {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::command::check_token as It;
    { fn call(a0: &hivemind_core::wire::access::NodePermissions, a1: std::time::Duration, a2: u32) { let _: Result<(), hivemind_core::wire::command::Refusal> = It(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::wire::event as It; };
const _: fn() = || { use hivemind_core::wire::event::Checkpoint as It;
    { fn content(value: It) { match value { It { cluster: f0, epoch: f1, index: f2, chain: f3, voter: f4, signature: f5 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: hivemind_core::ids::Epoch = f1; let f2: hivemind_core::ids::Index = f2; let f3: hivemind_core::ids::Digest256 = f3; let f4: hivemind_node::NodeId = f4; let f5: hivemind_core::keys::Signature = f5; let _: It = It { cluster: f0, epoch: f1, index: f2, chain: f3, voter: f4, signature: f5 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::ids::ClusterId, a1: hivemind_core::ids::Epoch, a2: hivemind_core::ids::Index, a3: &hivemind_core::ids::Digest256, a4: hivemind_node::NodeId) { let _: hivemind_core::ids::Digest256 = <It>::digest(a0, a1, a2, a3, a4); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::signed_digest(a0); } } };
const _: fn() = || { use hivemind_node::Event as It; { use hivemind_core::wire::event::Event; }
    { fn content(value: It) { match value { It::Joined { member: f0, neighborhood: f1, supersedes: f2, listed: f3 } => { let f0: hivemind_node::MemberInfo = f0; let f1: hivemind_core::ids::NeighborhoodId = f1; let f2: Option<hivemind_node::NodeId> = f2; let f3: Vec<hivemind_node::MemberInfo> = f3; let _: It = It::Joined { member: f0, neighborhood: f1, supersedes: f2, listed: f3 }; } It::Left { node: f0, reason: f1, listed: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::LeaveReason = f1; let f2: Vec<hivemind_node::MemberInfo> = f2; let _: It = It::Left { node: f0, reason: f1, listed: f2 }; } It::Split { from: f0, into: f1, moved: f2 } => { let f0: hivemind_core::ids::NeighborhoodId = f0; let f1: hivemind_core::ids::NeighborhoodId = f1; let f2: Vec<hivemind_node::NodeId> = f2; let _: It = It::Split { from: f0, into: f1, moved: f2 }; } It::Merged { from: f0, into: f1, members: f2 } => { let f0: hivemind_core::ids::NeighborhoodId = f0; let f1: hivemind_core::ids::NeighborhoodId = f1; let f2: Vec<hivemind_node::MemberInfo> = f2; let _: It = It::Merged { from: f0, into: f1, members: f2 }; } It::VotingStatusChanged { member: f0, status: f1 } => { let f0: hivemind_node::MemberInfo = f0; let f1: hivemind_core::wire::event::VotingStatus = f1; let _: It = It::VotingStatusChanged { member: f0, status: f1 }; } It::Restarting { node: f0, until: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::time::Timestamp = f1; let _: It = It::Restarting { node: f0, until: f1 }; } It::Restarted { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::Restarted { node: f0 }; } It::AddressesChanged { node: f0, seq: f1, addresses: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: u64 = f1; let f2: Vec<std::net::SocketAddr> = f2; let _: It = It::AddressesChanged { node: f0, seq: f1, addresses: f2 }; } It::EpochAdvanced { number: f0, floor: f1 } => { let f0: u32 = f0; let f1: hivemind_core::ids::Index = f1; let _: It = It::EpochAdvanced { number: f0, floor: f1 }; } It::CredentialsChanged { 0: f0 } => { let f0: hivemind_core::wire::access::CredentialChange = f0; let _: It = It::CredentialsChanged { 0: f0 }; } It::FeatureEnabled { feature: f0 } => { let f0: hivemind_core::wire::feature::FeatureName = f0; let _: It = It::FeatureEnabled { feature: f0 }; } It::MemberUpdated { member: f0, listed: f1 } => { let f0: hivemind_node::MemberInfo = f0; let f1: Vec<hivemind_node::MemberInfo> = f1; let _: It = It::MemberUpdated { member: f0, listed: f1 }; } It::DrainChanged { node: f0, is_drained: f1, reason: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: bool = f1; let f2: Option<hivemind_core::wire::label::Label> = f2; let _: It = It::DrainChanged { node: f0, is_drained: f1, reason: f2 }; } It::CaChanged { 0: f0 } => { let f0: hivemind_core::wire::certificate_authority::CaChange = f0; let _: It = It::CaChanged { 0: f0 }; } It::RestartOverdue { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::RestartOverdue { node: f0 }; } It::RecoveryKeyReplaced { key: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::RecoveryKeyReplaced { key: f0 }; } It::GrantsChanged { node: f0, grants: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::wire::grants::Grants = f1; let _: It = It::GrantsChanged { node: f0, grants: f1 }; } It::RegionChanged { group: f0, region: f1, members: f2 } => { let f0: hivemind_core::ids::GroupId = f0; let f1: hivemind_core::wire::region::RegionInfo = f1; let f2: Vec<hivemind_node::MemberInfo> = f2; let _: It = It::RegionChanged { group: f0, region: f1, members: f2 }; } It::RegionDeleted { group: f0, name: f1, members: f2 } => { let f0: hivemind_core::ids::GroupId = f0; let f1: hivemind_node::RegionName = f1; let f2: Vec<hivemind_node::NodeId> = f2; let _: It = It::RegionDeleted { group: f0, name: f1, members: f2 }; } It::AbsentHostEvicted { key: f0, name: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_node::NodeName = f1; let _: It = It::AbsentHostEvicted { key: f0, name: f1 }; } It::RecoveryAcknowledged {  } => { let _: It = It::RecoveryAcknowledged {  }; } It::GrantsSwitched { are_on: f0 } => { let f0: bool = f0; let _: It = It::GrantsSwitched { are_on: f0 }; } It::AdmissionChanged { 0: f0 } => { let f0: hivemind_core::wire::access::AdmissionChange = f0; let _: It = It::AdmissionChanged { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<hivemind_node::NodeId> = <It>::ended(a0); } }
    { fn call(a0: &It, a1: &(dyn std::ops::Fn(hivemind_node::NodeId) -> String)) { let _: String = <It>::describe(a0, a1); } } };
const _: fn() = || { use hivemind_node::LeaveReason as It; { use hivemind_core::wire::event::LeaveReason; }
    { fn content(value: It) { match value { It::Failed { reporters: f0 } => { let f0: Vec<hivemind_node::NodeId> = f0; let _: It = It::Failed { reporters: f0 }; } It::Requested {  } => { let _: It = It::Requested {  }; } It::Evicted {  } => { let _: It = It::Evicted {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::event::LogEvent as It;
    { fn content(value: It) { match value { It { index: f0, payload: f1 } => { let f0: hivemind_core::ids::Index = f0; let f1: bytes::Bytes = f1; let _: It = It { index: f0, payload: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::ids::Index, a1: hivemind_core::time::Timestamp, a2: &hivemind_node::Event) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &It) { let _: Result<hivemind_node::Event, hivemind_core::error::WireError> = <It>::event(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::time::Timestamp = <It>::time(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::Digest256) { let _: hivemind_core::ids::Digest256 = <It>::chain_after(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::event::VotingStatus as It;
    { fn content(value: It) { match value { It::None {  } => { let _: It = It::None {  }; } It::Learner {  } => { let _: It = It::Learner {  }; } It::Voter {  } => { let _: It = It::Voter {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::event::chain_genesis as It;
    { fn call(a0: hivemind_core::ids::ClusterId, a1: u16, a2: u64) { let _: hivemind_core::ids::Digest256 = It(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::wire::feature as It; };
const _: fn() = || { use hivemind_core::wire::feature::FeatureName as It;
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: &str) { let _: Result<It, hivemind_core::error::NameError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_core::wire::feature::KNOWN as It;
    { let _ = &It; } };
const _: fn() = || { use hivemind_core::wire::feature::MAX_FEATURES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::feature::MAX_LACKING as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::feature::known as It;
    { fn call() { let _: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = It(); } } };
const _: fn() = || { use hivemind_core::wire::grants as It; };
const _: fn() = || { use hivemind_core::wire::grants::Grant as It;
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr>() {} has::<It>(); }
    { fn call(a0: hivemind_core::wire::access::Right, a1: &str, a2: &str) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: hivemind_core::wire::access::Right) { let _: It = <It>::on_everything(a0); } } };
const _: fn() = || { use hivemind_core::wire::grants::GrantError as It;
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::grants::Grants as It;
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _: usize = <It>::MAX; }
    { fn call(a0: impl std::iter::IntoIterator<Item = hivemind_core::wire::grants::Grant>) { let _: Result<It, hivemind_core::wire::grants::TooManyGrants> = <It>::new(a0); } }
    { fn call() { let _: It = <It>::everything(); } }
    { fn call(a0: hivemind_core::wire::access::Right) { let _: It = <It>::on_everything(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::iter(a0); } }
    { fn call(a0: &It) { let _: Vec<String> = <It>::names(a0); } }
    { fn call(a0: &It, a1: hivemind_core::wire::access::Right, a2: &str, a3: &str) { let _: bool = <It>::allow(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_core::wire::access::Right as It; { use hivemind_core::wire::grants::Right; }
    { fn content(value: It) { match value { It::Read {  } => { let _: It = It::Read {  }; } It::Write {  } => { let _: It = It::Write {  }; } It::Admin {  } => { let _: It = It::Admin {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } } };
const _: fn() = || { use hivemind_core::wire::grants::TooManyGrants as It;
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config as It; };
const _: fn() = || { use hivemind_core::wire::host_config::CONFIG_LIMIT as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::host_config::CompactConfigVersion as It;
    { fn content(value: It) { match value { It { member: f0, former: f1, seq: f2, hash: f3 } => { let f0: hivemind_node::NodeId = f0; let f1: Option<hivemind_node::NodeId> = f1; let f2: hivemind_node::Seq = f2; let f3: u64 = f3; let _: It = It { member: f0, former: f1, seq: f2, hash: f3 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::NodeId, a1: &hivemind_core::wire::host_config::ConfigVersion) { let _: It = <It>::of(a0, a1); } }
    { fn call(a0: &It) { let _: (hivemind_node::NodeId,hivemind_node::Seq,u64,) = <It>::order(a0); } } };
const _: fn() = || { use hivemind_core::wire::host_config::ConfigVersion as It;
    { fn content(value: It) { match value { It { node: f0, seq: f1, hash: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::Seq = f1; let f2: hivemind_core::ids::Digest256 = f2; let _: It = It { node: f0, seq: f1, hash: f2 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config::HeldConfig as It;
    { fn content(value: It) { match value { It { member: f0, config: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::wire::host_config::SignedConfig = f1; let _: It = It { member: f0, config: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config::HostConfig as It;
    { fn content(value: It) { match value { It { node: f0, seq: f1, sections: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::Seq = f1; let f2: Vec<hivemind_core::wire::host_config::Section> = f2; let _: It = It { node: f0, seq: f1, sections: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_core::wire::host_config::ConfigVersion = <It>::version(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_within_limits(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::SectionKind) { let _: Option<&hivemind_core::wire::host_config::Section> = <It>::section(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::content_hash(a0); } } };
const _: fn() = || { use hivemind_core::wire::host_config::LeafHashes as It;
    { fn content(value: It) { match value { It { bucket: f0, hashes: f1 } => { let f0: u8 = f0; let f1: Vec<u32> = f1; let _: It = It { bucket: f0, hashes: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config::LeafSelection as It;
    { fn content(value: It) { match value { It { bucket: f0, width_log2: f1, at: f2 } => { let f0: u8 = f0; let f1: u8 = f1; let f2: Vec<u8> = f2; let _: It = It { bucket: f0, width_log2: f1, at: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config::MAX_SECTIONS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::host_config::Section as It;
    { fn content(value: It) { match value { It { kind: f0, body: f1 } => { let f0: hivemind_node::SectionKind = f0; let f1: bytes::Bytes = f1; let _: It = It { kind: f0, body: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config::SignedConfig as It;
    { fn content(value: It) { match value { It { config: f0, signature: f1 } => { let f0: hivemind_core::wire::host_config::HostConfig = f0; let f1: hivemind_core::keys::Signature = f1; let _: It = It { config: f0, signature: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::wire::host_config::HostConfig, a1: &(dyn hivemind_core::keys::Keys)) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::PublicKey, a2: &(dyn hivemind_core::keys::Keys)) { let _: bool = <It>::is_signed_by(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::wire::host_selector as It; };
const _: fn() = || { use hivemind_node::runs::HostDescription as It; { use hivemind_core::wire::host_selector::HostDescription; }
    { fn content(value: It) { match value { It { roles: f0, services: f1, labels: f2, methods: f3 } => { let f0: std::collections::BTreeSet<String> = f0; let f1: std::collections::BTreeSet<String> = f1; let f2: std::collections::BTreeSet<String> = f2; let f3: std::collections::BTreeMap<String, hivemind_node::runs::MethodDescription> = f3; let _: It = It { roles: f0, services: f1, labels: f2, methods: f3 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_within_limits(a0); } } };
const _: fn() = || { use hivemind_node::runs::HostSelector as It; { use hivemind_core::wire::host_selector::HostSelector; }
    { fn content(value: It) { match value { It { names: f0, roles: f1, services: f2, labels: f3 } => { let f0: Vec<String> = f0; let f1: Vec<String> = f1; let f2: Vec<String> = f2; let f3: Vec<String> = f3; let _: It = It { names: f0, roles: f1, services: f2, labels: f3 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call<S: std::convert::Into<String>>(a0: impl std::iter::IntoIterator<Item = S>) { let _: It = <It>::named::<S>(a0); } }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::allows_name(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::host_selector::MAX_DESCRIPTION_BYTES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_node::runs::MethodDescription as It; { use hivemind_core::wire::host_selector::MethodDescription; }
    { fn content(value: It) { match value { It { summary: f0, keys: f1 } => { let f0: String = f0; let f1: Vec<hivemind_core::ids::PublicKey> = f1; let _: It = It { summary: f0, keys: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::SelectorError as It; { use hivemind_core::wire::host_selector::SelectorError; }
    { fn content(value: It) { match value { It::UpperCase { name: f0 } => { let f0: String = f0; let _: It = It::UpperCase { name: f0 }; } It::Unknown { kind: f0, value: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::Unknown { kind: f0, value: f1 }; } It::NoMatch {  } => { let _: It = It::NoMatch {  }; } It::TooLarge {  } => { let _: It = It::TooLarge {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::imbl_serde as It; };
const _: fn() = || { use hivemind_core::wire::imbl_serde::list as It; };
const _: fn() = || { use hivemind_core::wire::imbl_serde::list::deserialize as It;
    { fn call<'de, T, D>(a0: D) where T: Clone + serde::de::Deserialize<'de>, D: serde::de::Deserializer<'de> { let _: Result<imbl::vector::Vector<T>, D::Error> = It::<T, D>(a0); } } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::list::serialize as It;
    { fn call<T, S>(a0: &imbl::vector::Vector<T>, a1: S) where T: Clone + serde::ser::Serialize, S: serde::ser::Serializer { let _: Result<S::Ok, S::Error> = It::<T, S>(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::map as It; };
const _: fn() = || { use hivemind_core::wire::imbl_serde::map::deserialize as It;
    { fn call<'de, K, V, D>(a0: D) where K: Ord + Clone + serde::de::Deserialize<'de>, V: Clone + serde::de::Deserialize<'de>, D: serde::de::Deserializer<'de> { let _: Result<imbl::ordmap::OrdMap<K, V>, D::Error> = It::<K, V, D>(a0); } } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::map::serialize as It;
    { fn call<K, V, S>(a0: &imbl::ordmap::OrdMap<K, V>, a1: S) where K: Ord + Clone + serde::ser::Serialize, V: Clone + serde::ser::Serialize, S: serde::ser::Serializer { let _: Result<S::Ok, S::Error> = It::<K, V, S>(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::set as It; };
const _: fn() = || { use hivemind_core::wire::imbl_serde::set::deserialize as It;
    { fn call<'de, T, D>(a0: D) where T: Ord + Clone + serde::de::Deserialize<'de>, D: serde::de::Deserializer<'de> { let _: Result<imbl::ordset::OrdSet<T>, D::Error> = It::<T, D>(a0); } } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::set::serialize as It;
    { fn call<T, S>(a0: &imbl::ordset::OrdSet<T>, a1: S) where T: Ord + Clone + serde::ser::Serialize, S: serde::ser::Serializer { let _: Result<S::Ok, S::Error> = It::<T, S>(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::label as It; };
const _: fn() = || { use hivemind_core::wire::label::Label as It; { use hivemind_core::wire::access::Label; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &str) { let _: Result<It, hivemind_core::wire::label::LabelError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_core::wire::label::LabelError as It; { use hivemind_core::wire::access::LabelError; }
    { fn content(value: It) { match value { It::Length { length: f0 } => { let f0: usize = f0; let _: It = It::Length { length: f0 }; } It::Control { found: f0 } => { let f0: char = f0; let _: It = It::Control { found: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::member_info as It; };
const _: fn() = || { use hivemind_core::wire::member_info::JoinRequest as It;
    { fn content(value: It) { match value { It { nonce: f0, name: f1, key: f2, addresses: f3, roles: f4, voter_eligible: f5, features: f6, previous: f7 } => { let f0: u64 = f0; let f1: hivemind_node::NodeName = f1; let f2: hivemind_core::ids::PublicKey = f2; let f3: Vec<std::net::SocketAddr> = f3; let f4: Vec<hivemind_node::RoleSpec> = f4; let f5: bool = f5; let f6: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = f6; let f7: Option<hivemind_node::NodeId> = f7; let _: It = It { nonce: f0, name: f1, key: f2, addresses: f3, roles: f4, voter_eligible: f5, features: f6, previous: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::member_info::MAX_ADDRESSES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::member_info::MAX_ROLES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_node::MemberInfo as It; { use hivemind_core::wire::member_info::MemberInfo; }
    { fn content(value: It) { match value { It { node: f0, name: f1, key: f2, addresses: f3, address_seq: f4, roles: f5, voter_eligible: f6, features: f7, is_drained: f8, drain_reason: f9, grants: f10, joined: f11, first_joined: f12 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::NodeName = f1; let f2: hivemind_core::ids::PublicKey = f2; let f3: Vec<std::net::SocketAddr> = f3; let f4: u64 = f4; let f5: Vec<hivemind_node::RoleSpec> = f5; let f6: bool = f6; let f7: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = f7; let f8: bool = f8; let f9: Option<hivemind_core::wire::label::Label> = f9; let f10: hivemind_core::wire::grants::Grants = f10; let f11: hivemind_core::ids::Index = f11; let f12: hivemind_core::ids::Index = f12; let _: It = It { node: f0, name: f1, key: f2, addresses: f3, address_seq: f4, roles: f5, voter_eligible: f6, features: f7, is_drained: f8, drain_reason: f9, grants: f10, joined: f11, first_joined: f12 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_behind_nat(a0); } }
    { fn call(a0: &It, a1: &It) { let _: bool = <It>::subscribes_to(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::SectionKind) { let _: bool = <It>::publishes(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_host(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_subscriber(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::needs_all_members(a0); } }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::performs(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::member_info::PeerHint as It;
    { fn content(value: It) { match value { It { node: f0, key: f1, addresses: f2, neighborhood: f3 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::PublicKey = f1; let f2: Vec<std::net::SocketAddr> = f2; let f3: hivemind_core::ids::NeighborhoodId = f3; let _: It = It { node: f0, key: f1, addresses: f2, neighborhood: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::RoleSpec as It; { use hivemind_core::role::RoleSpec; } { use hivemind_core::wire::member_info::RoleSpec; }
    { fn content(value: It) { match value { It { name: f0, requires: f1, bootstraps_from: f2, publishes: f3, subscribes: f4 } => { let f0: hivemind_node::SectionKind = f0; let f1: Vec<hivemind_node::SectionKind> = f1; let f2: Vec<hivemind_node::SectionKind> = f2; let f3: Vec<hivemind_node::SectionKind> = f3; let f4: Vec<hivemind_node::SectionKind> = f4; let _: It = It { name: f0, requires: f1, bootstraps_from: f2, publishes: f3, subscribes: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str) { let _: It = <It>::new(a0); } }
    { fn call(a0: It, a1: impl std::iter::IntoIterator<Item = hivemind_node::SectionKind>) { let _: It = <It>::publishing(a0, a1); } }
    { fn call(a0: It, a1: impl std::iter::IntoIterator<Item = hivemind_node::SectionKind>) { let _: It = <It>::subscribing(a0, a1); } }
    { fn call(a0: It, a1: &[&str]) { let _: It = <It>::requiring(a0, a1); } }
    { fn call(a0: It, a1: &[&str]) { let _: It = <It>::bootstrapping_from(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::member_info::SignedJoin as It;
    { fn content(value: It) { match value { It { request: f0, signature: f1 } => { let f0: hivemind_core::wire::member_info::JoinRequest = f0; let f1: hivemind_core::keys::Signature = f1; let _: It = It { request: f0, signature: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::recovery as It; };
const _: fn() = || { use hivemind_core::wire::recovery::Recovery as It;
    { fn content(value: It) { match value { It { cluster: f0, epoch: f1, last: f2, kept_until: f3, voter: f4, addresses: f5, lost_voters: f6, new_ca: f7 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: hivemind_core::ids::Epoch = f1; let f2: hivemind_core::ids::Index = f2; let f3: std::collections::BTreeMap<hivemind_core::ids::GroupId, hivemind_core::time::Timestamp> = f3; let f4: hivemind_core::ids::PublicKey = f4; let f5: Vec<std::net::SocketAddr> = f5; let f6: Vec<(hivemind_core::ids::PublicKey,std::net::SocketAddr,)> = f6; let f7: Option<hivemind_core::wire::certificate_authority::CertificateBytes> = f7; let _: It = It { cluster: f0, epoch: f1, last: f2, kept_until: f3, voter: f4, addresses: f5, lost_voters: f6, new_ca: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::recovery::SignedRecovery as It;
    { fn content(value: It) { match value { It { recovery: f0, signature: f1 } => { let f0: hivemind_core::wire::recovery::Recovery = f0; let f1: Option<hivemind_core::keys::Signature> = f1; let _: It = It { recovery: f0, signature: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::wire::recovery::Recovery, a1: &(dyn hivemind_core::keys::Keys)) { let _: It = <It>::sign(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::region as It; };
const _: fn() = || { use hivemind_core::wire::region::MAX_REGIONS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::region::MAX_REGION_VOTERS as It;
    { let _: u8 = It; } };
const _: fn() = || { use hivemind_core::wire::region::RegionInfo as It;
    { fn content(value: It) { match value { It { name: f0, size: f1, voters: f2, leaving: f3, reported: f4, has_started: f5, recovered_from: f6, follows_deletion: f7 } => { let f0: hivemind_node::RegionName = f0; let f1: u8 = f1; let f2: std::collections::BTreeSet<hivemind_node::NodeId> = f2; let f3: std::collections::BTreeSet<hivemind_node::NodeId> = f3; let f4: std::collections::BTreeSet<hivemind_node::NodeId> = f4; let f5: bool = f5; let f6: Option<hivemind_core::ids::GroupId> = f6; let f7: bool = f7; let _: It = It { name: f0, size: f1, voters: f2, leaving: f3, reported: f4, has_started: f5, recovered_from: f6, follows_deletion: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: _ = <It>::members(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::has_member(a0, a1); } } };
const _: fn() = || { use hivemind_node::RegionName as It; { use hivemind_core::wire::region::RegionName; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { let _: &str = <It>::GLOBAL; }
    { fn call(a0: &str) { let _: Result<It, hivemind_node::RegionNameError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_global(a0); } }
    { fn call(a0: &It) { let _: hivemind_node::SectionKind = <It>::role(a0); } }
    { fn call(a0: &hivemind_node::SectionKind) { let _: Option<It> = <It>::of_role(a0); } } };
const _: fn() = || { use hivemind_node::RegionNameError as It; { use hivemind_core::wire::region::RegionNameError; }
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::region::is_valid_size as It;
    { fn call(a0: u8) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_core::wire::run as It; };
const _: fn() = || { use hivemind_core::wire::run::DEFAULT_DOMAIN as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::runs::End as It; { use hivemind_core::wire::run::End; }
    { fn content(value: It) { match value { It::Done { 0: f0 } => { let f0: i32 = f0; let _: It = It::Done { 0: f0 }; } It::Refused {  } => { let _: It = It::Refused {  }; } It::Cancelled {  } => { let _: It = It::Cancelled {  }; } It::Expired {  } => { let _: It = It::Expired {  }; } It::Interrupted {  } => { let _: It = It::Interrupted {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } }
    { fn call(a0: It) { let _: Option<i32> = <It>::exit_status(a0); } } };
const _: fn() = || { use hivemind_core::wire::run::MAX_DURATION as It;
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::run::MAX_EXCERPT_BYTES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::run::MAX_OUTPUT_BYTES as It;
    { let _: u64 = It; } };
const _: fn() = || { use hivemind_core::wire::run::MAX_REQUEST_BYTES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::run::MAX_TARGETS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_node::runs::MethodName as It; { use hivemind_core::wire::run::MethodName; } };
const _: fn() = || { use hivemind_node::runs::OutputSummary as It; { use hivemind_core::wire::run::OutputSummary; }
    { fn content(value: It) { match value { It { bytes: f0, hash: f1, excerpt: f2 } => { let f0: u64 = f0; let f1: hivemind_core::ids::Digest256 = f1; let f2: bytes::Bytes = f2; let _: It = It { bytes: f0, hash: f1, excerpt: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run::Progress as It;
    { fn content(value: It) { match value { It::Reached { 0: f0 } => { let f0: hivemind_node::runs::TargetState = f0; let _: It = It::Reached { 0: f0 }; } It::Declined { 0: f0 } => { let f0: Box<hivemind_node::runs::TargetResult> = f0; let _: It = It::Declined { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::runs::TargetResult) { let _: It = <It>::ended(a0); } }
    { fn call(a0: impl std::convert::Into<String>) { let _: It = <It>::declined(a0); } } };
const _: fn() = || { use hivemind_node::runs::RunId as It; { use hivemind_core::wire::run::RunId; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::str::FromStr>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::RunIdError as It; { use hivemind_core::wire::run::RunIdError; }
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run::RunReport as It;
    { fn content(value: It) { match value { It { id: f0, nonce: f1, progress: f2 } => { let f0: hivemind_node::runs::RunId = f0; let f1: u128 = f1; let f2: hivemind_core::wire::run::Progress = f2; let _: It = It { id: f0, nonce: f1, progress: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run::RunRequest as It;
    { fn content(value: It) { match value { It { cluster: f0, nonce: f1, created: f2, targets: f3, spec: f4 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: u128 = f1; let f2: hivemind_core::time::Timestamp = f2; let f3: hivemind_core::ids::Digest256 = f3; let f4: hivemind_node::runs::RunSpec = f4; let _: It = It { cluster: f0, nonce: f1, created: f2, targets: f3, spec: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_core::time::Timestamp = <It>::expires(a0); } }
    { fn call(a0: It, a1: &(dyn hivemind_core::keys::Keys)) { let _: hivemind_core::wire::run::SignedRun = <It>::sign(a0, a1); } } };
const _: fn() = || { use hivemind_node::runs::RunSpec as It; { use hivemind_core::wire::run::RunSpec; }
    { fn content(value: It) { match value { It { method: f0, domain: f1, arguments: f2, user: f3, folder: f4, environment: f5, timeout_ms: f6, max_output: f7, max_memory: f8, max_file_size: f9, max_processes: f10, expires_ms: f11, at_once: f12, stop_after: f13, retries: f14, .. } => { let f0: hivemind_node::runs::MethodName = f0; let f1: hivemind_node::runs::MethodName = f1; let f2: Vec<String> = f2; let f3: Option<String> = f3; let f4: Option<String> = f4; let f5: Vec<(String,String,)> = f5; let f6: u64 = f6; let f7: u64 = f7; let f8: Option<u64> = f8; let f9: Option<u64> = f9; let f10: Option<u64> = f10; let f11: u64 = f11; let f12: u32 = f12; let f13: u32 = f13; let f14: u8 = f14; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call<S: std::convert::Into<String>>(a0: hivemind_node::runs::MethodName, a1: impl std::iter::IntoIterator<Item = S>) { let _: It = <It>::new::<S>(a0, a1); } }
    { fn call<S: std::convert::Into<String>>(a0: impl std::iter::IntoIterator<Item = S>) { let _: It = <It>::program::<S>(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: String = <It>::subject(a0, a1); } }
    { fn call(a0: &It) { let _: Result<(), hivemind_node::runs::RunSpecError> = <It>::check(a0); } } };
const _: fn() = || { use hivemind_node::runs::RunSpecError as It; { use hivemind_core::wire::run::RunSpecError; }
    { fn content(value: It) { match value { It::TooLarge { bytes: f0 } => { let f0: u64 = f0; let _: It = It::TooLarge { bytes: f0 }; } It::Nul {  } => { let _: It = It::Nul {  }; } It::NoProgram {  } => { let _: It = It::NoProgram {  }; } It::NotAShellCommand {  } => { let _: It = It::NotAShellCommand {  }; } It::Environment {  } => { let _: It = It::Environment {  }; } It::Duration {  } => { let _: It = It::Duration {  }; } It::Output {  } => { let _: It = It::Output {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run::SHELL_COMMAND as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::run::SignedRun as It;
    { fn content(value: It) { match value { It { request: f0, signer: f1, signature: f2 } => { let f0: hivemind_core::wire::run::RunRequest = f0; let f1: hivemind_core::ids::PublicKey = f1; let f2: hivemind_core::keys::Signature = f2; let _: It = It { request: f0, signer: f1, signature: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &(dyn hivemind_core::keys::Keys)) { let _: bool = <It>::has_valid_signature(a0, a1); } } };
const _: fn() = || { use hivemind_node::runs::TargetResult as It; { use hivemind_core::wire::run::TargetResult; }
    { fn content(value: It) { match value { It { end: f0, reason: f1, output: f2 } => { let f0: hivemind_node::runs::End = f0; let f1: String = f1; let f2: Option<hivemind_node::runs::OutputSummary> = f2; let _: It = It { end: f0, reason: f1, output: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::runs::End, a1: impl std::convert::Into<String>) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_node::runs::TargetState as It; { use hivemind_core::wire::run::TargetState; }
    { fn content(value: It) { match value { It::Waiting {  } => { let _: It = It::Waiting {  }; } It::Taken { token: f0 } => { let f0: u64 = f0; let _: It = It::Taken { token: f0 }; } It::Running {  } => { let _: It = It::Running {  }; } It::Ended { 0: f0 } => { let f0: Box<hivemind_node::runs::TargetResult> = f0; let _: It = It::Ended { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: u8 = <It>::rank(a0); } }
    { fn call(a0: &It) { let _: Option<&hivemind_node::runs::TargetResult> = <It>::result(a0); } }
    { fn call(a0: &It) { let _: &'static str = <It>::name(a0); } } };
const _: fn() = || { use hivemind_core::wire::run_order as It; };
const _: fn() = || { use hivemind_node::runs::KnownHost as It; { use hivemind_core::wire::run_order::KnownHost; }
    { fn content(value: It) { match value { It { name: f0, is_reachable: f1, description: f2 } => { let f0: hivemind_node::NodeName = f0; let f1: bool = f1; let f2: hivemind_node::runs::HostDescription = f2; let _: It = It { name: f0, is_reachable: f1, description: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::MAX_CHUNK_BYTES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::run_order::Order as It;
    { fn content(value: It) { match value { It { id: f0, run: f1, proof: f2, step: f3 } => { let f0: hivemind_node::runs::RunId = f0; let f1: std::sync::Arc<hivemind_core::wire::run::SignedRun> = f1; let f2: hivemind_core::wire::target_tree::TargetProof = f2; let f3: hivemind_core::wire::run_order::Step = f3; let _: It = It { id: f0, run: f1, proof: f2, step: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::OutputChunk as It; { use hivemind_core::wire::run_order::OutputChunk; }
    { fn content(value: It) { match value { It { bytes: f0, total: f1 } => { let f0: bytes::Bytes = f0; let f1: u64 = f1; let _: It = It { bytes: f0, total: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::QuestionError as It; { use hivemind_core::wire::run_order::QuestionError; }
    { fn content(value: It) { match value { It::NoAnswer {  } => { let _: It = It::NoAnswer {  }; } It::Denied { 0: f0 } => { let f0: String = f0; let _: It = It::Denied { 0: f0 }; } It::Selector { 0: f0 } => { let f0: hivemind_node::runs::SelectorError = f0; let _: It = It::Selector { 0: f0 }; } It::NoSuchTarget {  } => { let _: It = It::NoSuchTarget {  }; } It::Absent { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::Absent { 0: f0 }; } It::NoOutput {  } => { let _: It = It::NoOutput {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::RunQuestion as It;
    { fn content(value: It) { match value { It::Targets { 0: f0 } => { let f0: hivemind_node::runs::HostSelector = f0; let _: It = It::Targets { 0: f0 }; } It::Hosts { after: f0 } => { let f0: Option<hivemind_node::NodeName> = f0; let _: It = It::Hosts { after: f0 }; } It::Unreachable { 0: f0 } => { let f0: hivemind_node::runs::RunId = f0; let _: It = It::Unreachable { 0: f0 }; } It::Output { id: f0, host: f1, offset: f2 } => { let f0: hivemind_node::runs::RunId = f0; let f1: hivemind_node::NodeName = f1; let f2: u64 = f2; let _: It = It::Output { id: f0, host: f1, offset: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::RunResponse as It;
    { fn content(value: It) { match value { It::Targets { names: f0, admitted: f1 } => { let f0: Vec<hivemind_node::NodeName> = f0; let f1: u32 = f1; let _: It = It::Targets { names: f0, admitted: f1 }; } It::Hosts { 0: f0 } => { let f0: Vec<hivemind_node::runs::KnownHost> = f0; let _: It = It::Hosts { 0: f0 }; } It::Unreachable { 0: f0 } => { let f0: Vec<hivemind_node::NodeName> = f0; let _: It = It::Unreachable { 0: f0 }; } It::Output { 0: f0 } => { let f0: hivemind_node::runs::OutputChunk = f0; let _: It = It::Output { 0: f0 }; } It::Failed { 0: f0 } => { let f0: hivemind_node::runs::QuestionError = f0; let _: It = It::Failed { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::SignedReport as It;
    { fn content(value: It) { match value { It { target: f0, report: f1, signature: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::wire::run::RunReport = f1; let f2: hivemind_core::keys::Signature = f2; let _: It = It { target: f0, report: f1, signature: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::SignedStep as It;
    { fn content(value: It) { match value { It { target: f0, step: f1, proof: f2, salt: f3, signature: f4 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::wire::run_order::Step = f1; let f2: hivemind_core::wire::target_tree::TargetProof = f2; let f3: u32 = f3; let f4: hivemind_core::keys::Signature = f4; let _: It = It { target: f0, step: f1, proof: f2, salt: f3, signature: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::Step as It;
    { fn content(value: It) { match value { It::Offer {  } => { let _: It = It::Offer {  }; } It::Start { token: f0 } => { let f0: u64 = f0; let _: It = It::Start { token: f0 }; } It::Stop { token: f0, kills: f1 } => { let f0: u64 = f0; let f1: bool = f1; let _: It = It::Stop { token: f0, kills: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::target_tree as It; };
const _: fn() = || { use hivemind_core::wire::target_tree::TargetProof as It;
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &hivemind_node::NodeName, a2: &hivemind_core::ids::Digest256) { let _: bool = <It>::proves(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::wire::target_tree::TargetTree as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: impl std::iter::IntoIterator<Item = hivemind_node::NodeName>) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::root(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<hivemind_core::wire::target_tree::TargetProof> = <It>::proof(a0, a1); } } };
const _: fn() = || { use hivemind_dns_processor::answer as It; };
const _: fn() = || { use hivemind_dns_processor::answer::Code as It;
    { fn content(value: It) { match value { It::Answer {  } => { let _: It = It::Answer {  }; } It::NoData {  } => { let _: It = It::NoData {  }; } It::NxDomain {  } => { let _: It = It::NxDomain {  }; } It::ServFail {  } => { let _: It = It::ServFail {  }; } It::Refused {  } => { let _: It = It::Refused {  }; } It::FormErr {  } => { let _: It = It::FormErr {  }; } It::NotImp {  } => { let _: It = It::NotImp {  }; } It::BadVers {  } => { let _: It = It::BadVers {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::answer::Outcome as It;
    { fn content(value: It) { match value { It::TooShort {  } => { let _: It = It::TooShort {  }; } It::NotAQuery {  } => { let _: It = It::NotAQuery {  }; } It::Responded { code: f0, truncated: f1 } => { let f0: hivemind_dns_processor::answer::Code = f0; let f1: bool = f1; let _: It = It::Responded { code: f0, truncated: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::answer::Transport as It;
    { fn content(value: It) { match value { It::Udp { client: f0 } => { let f0: std::net::IpAddr = f0; let _: It = It::Udp { client: f0 }; } It::LimitedUdp {  } => { let _: It = It::LimitedUdp {  }; } It::Tcp {  } => { let _: It = It::Tcp {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::answer::answer as It;
    { fn call(a0: &hivemind_dns_processor::zone::Zone, a1: &[u8], a2: hivemind_dns_processor::answer::Transport, a3: &mut Vec<u8>) { let _: hivemind_dns_processor::answer::Outcome = It(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_dns_processor::ROLE as It;
    { let _: hivemind_core::role::RoleDescriptor = It; } };
const _: fn() = || { use hivemind_dns_processor::listen_addresses as It;
    { fn call(a0: &hivemind_core::role::RoleSettings) { let _: Result<Vec<std::net::SocketAddr>, hivemind_core::role::SettingError> = It(a0); } } };
const _: fn() = || { use hivemind_dns_processor::dns_name as It; };
const _: fn() = || { use hivemind_dns_processor::dns_name::DnsName as It;
    { fn has<T: Clone + Eq + Ord + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: &str) { let _: Result<It, hivemind_dns_processor::dns_name::ParseNameError> = <It>::parse(a0); } }
    { fn call(a0: &It, a1: &str) { let _: Result<It, hivemind_dns_processor::dns_name::ParseNameError> = <It>::child(a0, a1); } }
    { fn call(a0: &It) { let _: &[u8] = <It>::wire(a0); } } };
const _: fn() = || { use hivemind_dns_processor::dns_name::MAX_LABEL as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_dns_processor::dns_name::MAX_NAME as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_dns_processor::dns_name::ParseNameError as It;
    { fn content(value: It) { match value { It::LabelTooLong {  } => { let _: It = It::LabelTooLong {  }; } It::NameTooLong {  } => { let _: It = It::NameTooLong {  }; } It::Malformed {  } => { let _: It = It::Malformed {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::last_valid_store as It; };
const _: fn() = || { use hivemind_dns_processor::last_valid_store::LastValidStore as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: std::path::PathBuf) { let _: It = <It>::open(a0); } }
    { fn call(a0: &It) { let _: &[hivemind_dns_processor::zone::LastValidSections] = <It>::last_valid_sections(a0); } } };
const _: fn() = || { use hivemind_dns_processor::role as It; };
const _: fn() = || { use hivemind_dns_processor::role::DnsProcessor as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_dns_processor::zone::ZoneSettings) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: hivemind_dns_processor::zone::Zone = <It>::empty_zone(a0); } } };
const _: fn() = || { use hivemind_dns_processor::role::NAME as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_dns_processor::server as It; };
const _: fn() = || { use hivemind_dns_processor::server::DEFAULT_REFLECTION_LIMIT as It;
    { let _: u32 = It; } };
const _: fn() = || { use hivemind_dns_processor::server::Server as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &[std::net::SocketAddr], a1: hivemind_dns_processor::zone::Zone) { let _: Result<It, hivemind_dns_processor::server::DnsBindError> = <It>::bind(a0, a1); } }
    { fn call(a0: &It) { let _: &[std::net::SocketAddr] = <It>::addresses(a0); } }
    { fn call(a0: &It) { let _: hivemind_dns_processor::server::ZoneApplier = <It>::applier(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::role::ProblemReporter) { let _: () = <It>::report_problems(a0, a1); } }
    { fn call(a0: &It, a1: u32) { let _: () = <It>::limit_reflection(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_dns_processor::server::Statistics = <It>::statistics(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::statistics_reader(a0); } }
    { async fn call(a0: It) { let _: () = <It>::stop(a0).await; } } };
const _: fn() = || { use hivemind_dns_processor::server::ZoneApplier as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: hivemind_dns_processor::last_valid_store::LastValidStore) { let _: It = <It>::with_store(a0, a1); } } };
const _: fn() = || { use hivemind_dns_processor::server::DnsBindError as It;
    { fn content(value: It) { match value { It::NoAddress {  } => { let _: It = It::NoAddress {  }; } It::AddressInUse { address: f0, protocol: f1 } => { let f0: std::net::SocketAddr = f0; let f1: &'static str = f1; let _: It = It::AddressInUse { address: f0, protocol: f1 }; } It::PermissionDenied { address: f0, protocol: f1 } => { let f0: std::net::SocketAddr = f0; let f1: &'static str = f1; let _: It = It::PermissionDenied { address: f0, protocol: f1 }; } It::NotLocal { address: f0, protocol: f1 } => { let f0: std::net::SocketAddr = f0; let f1: &'static str = f1; let _: It = It::NotLocal { address: f0, protocol: f1 }; } It::Other { address: f0, protocol: f1, source: f2 } => { let f0: std::net::SocketAddr = f0; let f1: &'static str = f1; let f2: std::io::Error = f2; let _: It = It::Other { address: f0, protocol: f1, source: f2 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::server::Statistics as It;
    { fn content(value: It) { match value { It { answers: f0, no_data: f1, nx_domain: f2, serv_fail: f3, refused: f4, form_err: f5, not_imp: f6, bad_vers: f7, truncated: f8, limited: f9, malformed: f10, unsent: f11, connections_displaced: f12, connections_dropped: f13 } => { let f0: u64 = f0; let f1: u64 = f1; let f2: u64 = f2; let f3: u64 = f3; let f4: u64 = f4; let f5: u64 = f5; let f6: u64 = f6; let f7: u64 = f7; let f8: u64 = f8; let f9: u64 = f9; let f10: u64 = f10; let f11: u64 = f11; let f12: u64 = f12; let f13: u64 = f13; let _: It = It { answers: f0, no_data: f1, nx_domain: f2, serv_fail: f3, refused: f4, form_err: f5, not_imp: f6, bad_vers: f7, truncated: f8, limited: f9, malformed: f10, unsent: f11, connections_displaced: f12, connections_dropped: f13 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::zone as It; };
const _: fn() = || { use hivemind_dns_processor::zone::Zone as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_dns_processor::zone::ZoneSettings) { let _: It = <It>::new(a0); } }
    { fn call(a0: It, a1: &[hivemind_dns_processor::zone::LastValidSections]) { let _: It = <It>::with_last_valid(a0, a1); } }
    { fn call(a0: &It) { let _: Vec<hivemind_dns_processor::zone::LastValidSections> = <It>::last_valid_sections(a0); } }
    { fn call(a0: &It) { let _: hivemind_dns_processor::zone::ZoneEdit = <It>::edit(a0); } }
    { fn call(a0: &It) { let _: &hivemind_dns_processor::zone::ZoneSettings = <It>::settings(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_complete(a0); } }
    { fn call(a0: &It) { let _: usize = <It>::hosts(a0); } }
    { fn call(a0: &It) { let _: usize = <It>::names(a0); } }
    { fn call(a0: &It) { let _: u32 = <It>::serial(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_dns_processor::zone::RejectedData> = <It>::rejected(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::oversized(a0); } } };
const _: fn() = || { use hivemind_dns_processor::zone::ZoneEdit as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: Option<hivemind_dns_processor::zone::PublishedHost>) { let _: () = <It>::set_host(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: Option<hivemind_dns_processor::zone::NameServer>) { let _: () = <It>::set_server(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: u64) { let _: () = <It>::set_index(a0, a1); } }
    { fn call(a0: &mut It, a1: bool) { let _: () = <It>::set_complete(a0, a1); } }
    { fn call(a0: It) { let _: hivemind_dns_processor::zone::Zone = <It>::finish(a0); } } };
const _: fn() = || { use hivemind_dns_processor::zone::NameServer as It;
    { fn content(value: It) { match value { It { name: f0, joined: f1, addresses: f2 } => { let f0: hivemind_node::NodeName = f0; let f1: u64 = f1; let f2: Vec<std::net::IpAddr> = f2; let _: It = It { name: f0, joined: f1, addresses: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::zone::PublishedHost as It;
    { fn content(value: It) { match value { It { name: f0, joined: f1, seq: f2, sections: f3, readiness: f4 } => { let f0: hivemind_node::NodeName = f0; let f1: u64 = f1; let f2: hivemind_node::Seq = f2; let f3: std::collections::BTreeMap<hivemind_node::SectionKind, bytes::Bytes> = f3; let f4: hivemind_sections::Readiness = f4; let _: It = It { name: f0, joined: f1, seq: f2, sections: f3, readiness: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::zone::LastValidSections as It;
    { fn content(value: It) { match value { It { name: f0, sections: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: Vec<hivemind_core::wire::host_config::Section> = f1; let _: It = It { name: f0, sections: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::zone::RejectReason as It;
    { fn content(value: It) { match value { It::Section { 0: f0 } => { let f0: hivemind_node::SectionError = f0; let _: It = It::Section { 0: f0 }; } It::Name { text: f0, error: f1 } => { let f0: String = f0; let f1: hivemind_dns_processor::dns_name::ParseNameError = f1; let _: It = It::Name { text: f0, error: f1 }; } It::OutsideZones { name: f0 } => { let f0: hivemind_dns_processor::dns_name::DnsName = f0; let _: It = It::OutsideZones { name: f0 }; } It::NameOfOthers { name: f0 } => { let f0: hivemind_dns_processor::dns_name::DnsName = f0; let _: It = It::NameOfOthers { name: f0 }; } It::NotAllowed { name: f0 } => { let f0: hivemind_dns_processor::dns_name::DnsName = f0; let _: It = It::NotAllowed { name: f0 }; } It::CnameBesideData { name: f0 } => { let f0: hivemind_dns_processor::dns_name::DnsName = f0; let _: It = It::CnameBesideData { name: f0 }; } It::Conflict { name: f0, winner: f1, winner_name: f2 } => { let f0: hivemind_dns_processor::dns_name::DnsName = f0; let f1: hivemind_node::NodeId = f1; let f2: hivemind_node::NodeName = f2; let _: It = It::Conflict { name: f0, winner: f1, winner_name: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::zone::RejectedData as It;
    { fn content(value: It) { match value { It { host: f0, name: f1, seq: f2, kind: f3, reason: f4 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::NodeName = f1; let f2: hivemind_node::Seq = f2; let f3: hivemind_node::SectionKind = f3; let f4: hivemind_dns_processor::zone::RejectReason = f4; let _: It = It { host: f0, name: f1, seq: f2, kind: f3, reason: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::zone::DEFAULT_ZONE as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_dns_processor::zone::SettingsError as It;
    { fn content(value: It) { match value { It::NoZone {  } => { let _: It = It::NoZone {  }; } It::InvalidName { zone: f0, error: f1 } => { let f0: String = f0; let f1: hivemind_dns_processor::dns_name::ParseNameError = f1; let _: It = It::InvalidName { zone: f0, error: f1 }; } It::Root {  } => { let _: It = It::Root {  }; } It::ClusterZoneTooLong { zone: f0 } => { let f0: hivemind_dns_processor::dns_name::DnsName = f0; let _: It = It::ClusterZoneTooLong { zone: f0 }; } It::InvalidPublishers { 0: f0 } => { let f0: hivemind_sections::PublisherRuleError = f0; let _: It = It::InvalidPublishers { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::zone::ZoneSettings as It;
    { fn content(value: It) { match value { It { ttl: f0, negative_ttl: f1, .. } => { let f0: u32 = f0; let f1: u32 = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call<S: std::convert::AsRef<str>>(a0: &[S]) { let _: Result<It, hivemind_dns_processor::zone::SettingsError> = <It>::new::<S>(a0); } }
    { fn call<S: std::convert::AsRef<str>>(a0: It, a1: &[S]) { let _: Result<It, hivemind_dns_processor::zone::SettingsError> = <It>::with_publishers::<S>(a0, a1); } }
    { fn call(a0: &It) { let _: &hivemind_dns_processor::dns_name::DnsName = <It>::cluster(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::zones(a0); } } };
const _: fn() = || { use hivemind_host::check as It; };
const _: fn() = || { use hivemind_host::check::CheckResult as It;
    { fn content(value: It) { match value { It { files: f0, errors: f1, host: f2 } => { let f0: usize = f0; let f1: Vec<hivemind_host::HostFileError> = f1; let f2: Option<hivemind_host::HostFile> = f2; let _: It = It { files: f0, errors: f1, host: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_clean(a0); } } };
const _: fn() = || { use hivemind_host::check as It; { use hivemind_host::check::check; }
    { fn call(a0: &[std::path::PathBuf], a1: &hivemind_host::HostFileRules) { let _: It::CheckResult = It(a0, a1); } } };
const _: fn() = || { use hivemind_host::check_merged as It; { use hivemind_host::check::check_merged; }
    { fn call(a0: &[std::path::PathBuf], a1: &hivemind_node::NodeName, a2: &hivemind_host::HostFileRules) { let _: hivemind_host::check::CheckResult = It(a0, a1, a2); } } };
const _: fn() = || { use hivemind_host::host_of_file as It; { use hivemind_host::check::host_of_file; }
    { fn call(a0: &std::path::Path) { let _: Option<hivemind_node::NodeName> = It(a0); } } };
const _: fn() = || { use hivemind_host::ROLE as It;
    { let _: hivemind_core::role::RoleDescriptor = It; } };
const _: fn() = || { use hivemind_host::file_rules as It;
    { fn call(a0: &hivemind_core::role::RoleSettings) { let _: Result<hivemind_host::HostFileRules, hivemind_core::role::SettingError> = It(a0); } } };
const _: fn() = || { use hivemind_host::file as It; };
const _: fn() = || { use hivemind_host::HostFile as It; { use hivemind_host::file::HostFile; }
    { fn content(value: It) { match value { It { name: f0, host: f1, service: f2, http: f3, dns: f4, checks: f5 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::HostSection = f1; let f2: hivemind_node::ServiceSection = f2; let f3: hivemind_sections::HttpSection = f3; let f4: hivemind_sections::DnsSection = f4; let f5: Vec<hivemind_host::file::HealthCheck> = f5; let _: It = It { name: f0, host: f1, service: f2, http: f3, dns: f4, checks: f5 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::NodeName) { let _: It = <It>::empty(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_core::wire::host_config::Section> = <It>::sections(a0); } } };
const _: fn() = || { use hivemind_host::file::MAX_ERRORS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_host::file::MAX_FILE as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_host::file::FileProblem as It;
    { fn content(value: It) { match value { It::Empty {  } => { let _: It = It::Empty {  }; } It::TooLarge { size: f0, max: f1 } => { let f0: u64 = f0; let f1: usize = f1; let _: It = It::TooLarge { size: f0, max: f1 }; } It::NotUtf8 { offset: f0 } => { let f0: usize = f0; let _: It = It::NotUtf8 { offset: f0 }; } It::Unreadable { reason: f0 } => { let f0: String = f0; let _: It = It::Unreadable { reason: f0 }; } It::UnreadableFolder { reason: f0 } => { let f0: String = f0; let _: It = It::UnreadableFolder { reason: f0 }; } It::NoHostFiles {  } => { let _: It = It::NoHostFiles {  }; } It::InvalidFileName { reason: f0 } => { let f0: String = f0; let _: It = It::InvalidFileName { reason: f0 }; } It::DuplicateHostName { name: f0, other: f1 } => { let f0: String = f0; let f1: std::path::PathBuf = f1; let _: It = It::DuplicateHostName { name: f0, other: f1 }; } It::WrongHostName { name: f0, expected: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::WrongHostName { name: f0, expected: f1 }; } It::TooManyInHost { what: f0, max: f1 } => { let f0: &'static str = f0; let f1: usize = f1; let _: It = It::TooManyInHost { what: f0, max: f1 }; } It::SectionTooLarge { what: f0, size: f1, max: f2 } => { let f0: &'static str = f0; let f1: usize = f1; let f2: usize = f2; let _: It = It::SectionTooLarge { what: f0, size: f1, max: f2 }; } It::DuplicateServiceInOtherFile { name: f0, port: f1, location: f2 } => { let f0: String = f0; let f1: u16 = f1; let f2: String = f2; let _: It = It::DuplicateServiceInOtherFile { name: f0, port: f1, location: f2 }; } It::AlsoRegistered { service: f0 } => { let f0: String = f0; let _: It = It::AlsoRegistered { service: f0 }; } It::DuplicateRecordInOtherFile { location: f0 } => { let f0: String = f0; let _: It = It::DuplicateRecordInOtherFile { location: f0 }; } It::CnameConflictInOtherFile { name: f0, other: f1, location: f2 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let _: It = It::CnameConflictInOtherFile { name: f0, other: f1, location: f2 }; } It::Syntax { message: f0 } => { let f0: String = f0; let _: It = It::Syntax { message: f0 }; } It::MisspelledKey { key: f0, suggestion: f1 } => { let f0: String = f0; let f1: &'static str = f1; let _: It = It::MisspelledKey { key: f0, suggestion: f1 }; } It::UnknownKey { key: f0, known: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::UnknownKey { key: f0, known: f1 }; } It::WrongType { expected: f0, found: f1, example: f2 } => { let f0: &'static str = f0; let f1: &'static str = f1; let f2: &'static str = f2; let _: It = It::WrongType { expected: f0, found: f1, example: f2 }; } It::MissingKey { example: f0 } => { let f0: &'static str = f0; let _: It = It::MissingKey { example: f0 }; } It::TooManyEntries { count: f0, max: f1 } => { let f0: usize = f0; let f1: usize = f1; let _: It = It::TooManyEntries { count: f0, max: f1 }; } It::InvalidName { 0: f0 } => { let f0: hivemind_sections::dns_names::DnsNameError = f0; let _: It = It::InvalidName { 0: f0 }; } It::ReservedName { name: f0, pattern: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::ReservedName { name: f0, pattern: f1 }; } It::MalformedAddress { text: f0 } => { let f0: String = f0; let _: It = It::MalformedAddress { text: f0 }; } It::MappedAddress { address: f0, ipv4: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::MappedAddress { address: f0, ipv4: f1 }; } It::InvalidAddress { address: f0, what: f1 } => { let f0: String = f0; let f1: &'static str = f1; let _: It = It::InvalidAddress { address: f0, what: f1 }; } It::DuplicateAddress { address: f0 } => { let f0: String = f0; let _: It = It::DuplicateAddress { address: f0 }; } It::InvalidPort { port: f0 } => { let f0: String = f0; let _: It = It::InvalidPort { port: f0 }; } It::DuplicateService { name: f0, port: f1 } => { let f0: String = f0; let f1: u16 = f1; let _: It = It::DuplicateService { name: f0, port: f1 }; } It::InvalidCheck { url: f0 } => { let f0: String = f0; let _: It = It::InvalidCheck { url: f0 }; } It::InvalidCommand {  } => { let _: It = It::InvalidCommand {  }; } It::WrongKindOfCheck { expected: f0 } => { let f0: &'static str = f0; let _: It = It::WrongKindOfCheck { expected: f0 }; } It::OutOfRange { number: f0, min: f1, max: f2 } => { let f0: String = f0; let f1: u32 = f1; let f2: u32 = f2; let _: It = It::OutOfRange { number: f0, min: f1, max: f2 }; } It::TextTooLong { size: f0, max: f1 } => { let f0: usize = f0; let f1: usize = f1; let _: It = It::TextTooLong { size: f0, max: f1 }; } It::UnknownValue { found: f0, known: f1 } => { let f0: String = f0; let f1: &'static str = f1; let _: It = It::UnknownValue { found: f0, known: f1 }; } It::DuplicateTag { tag: f0 } => { let f0: String = f0; let _: It = It::DuplicateTag { tag: f0 }; } It::InvalidRoute { 0: f0 } => { let f0: hivemind_node::SectionError = f0; let _: It = It::InvalidRoute { 0: f0 }; } It::DuplicateRoute { route: f0 } => { let f0: String = f0; let _: It = It::DuplicateRoute { route: f0 }; } It::DuplicateRouteInOtherFile { route: f0, location: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::DuplicateRouteInOtherFile { route: f0, location: f1 }; } It::DerivedNameTooLong { name: f0, length: f1 } => { let f0: String = f0; let f1: usize = f1; let _: It = It::DerivedNameTooLong { name: f0, length: f1 }; } It::OutsideZones { name: f0, zones: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::OutsideZones { name: f0, zones: f1 }; } It::NameOfOthers { name: f0, own_name: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::NameOfOthers { name: f0, own_name: f1 }; } It::UnknownRecordType { found: f0 } => { let f0: String = f0; let _: It = It::UnknownRecordType { found: f0 }; } It::InvalidRecordData { record_type: f0, data: f1, example: f2 } => { let f0: &'static str = f0; let f1: String = f1; let f2: &'static str = f2; let _: It = It::InvalidRecordData { record_type: f0, data: f1, example: f2 }; } It::TxtTooLong { size: f0, max: f1 } => { let f0: usize = f0; let f1: usize = f1; let _: It = It::TxtTooLong { size: f0, max: f1 }; } It::InvalidTtl { ttl: f0 } => { let f0: String = f0; let _: It = It::InvalidTtl { ttl: f0 }; } It::CnameConflict { name: f0, other: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::CnameConflict { name: f0, other: f1 }; } It::CnameLoop { name: f0 } => { let f0: String = f0; let _: It = It::CnameLoop { name: f0 }; } It::NullMxBesideOthers { name: f0 } => { let f0: String = f0; let _: It = It::NullMxBesideOthers { name: f0 }; } It::DuplicateRecord { line: f0 } => { let f0: usize = f0; let _: It = It::DuplicateRecord { line: f0 }; } It::MoreErrors { count: f0 } => { let f0: usize = f0; let _: It = It::MoreErrors { count: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::HostFileError as It; { use hivemind_host::file::HostFileError; }
    { fn content(value: It) { match value { It { file: f0, line: f1, column: f2, key: f3, problem: f4 } => { let f0: std::path::PathBuf = f0; let f1: usize = f1; let f2: usize = f2; let f3: String = f3; let f4: hivemind_host::file::FileProblem = f4; let _: It = It { file: f0, line: f1, column: f2, key: f3, problem: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file::CheckTarget as It;
    { fn content(value: It) { match value { It::Http { 0: f0 } => { let f0: hivemind_host::file::HttpTarget = f0; let _: It = It::Http { 0: f0 }; } It::Tcp { address: f0 } => { let f0: String = f0; let _: It = It::Tcp { address: f0 }; } It::Program { command: f0 } => { let f0: Vec<String> = f0; let _: It = It::Program { command: f0 }; } It::Report { ttl: f0 } => { let f0: std::time::Duration = f0; let _: It = It::Report { ttl: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file::HealthCheck as It;
    { fn content(value: It) { match value { It { service: f0, port: f1, target: f2, interval: f3, timeout: f4, failures: f5, successes: f6 } => { let f0: String = f0; let f1: u16 = f1; let f2: hivemind_host::file::CheckTarget = f2; let f3: std::time::Duration = f3; let f4: std::time::Duration = f4; let f5: u32 = f5; let f6: u32 = f6; let _: It = It { service: f0, port: f1, target: f2, interval: f3, timeout: f4, failures: f5, successes: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file::HttpTarget as It;
    { fn content(value: It) { match value { It { tls: f0, address: f1, path: f2, body: f3 } => { let f0: Option<hivemind_host::file::Verification> = f0; let f1: String = f1; let f2: String = f2; let f3: Option<String> = f3; let _: It = It { tls: f0, address: f1, path: f2, body: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file::Verification as It;
    { fn content(value: It) { match value { It::SystemRoots {  } => { let _: It = It::SystemRoots {  }; } It::Off {  } => { let _: It = It::Off {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file::REGISTERED_SERVICES_FILE as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_host::file::parse as It;
    { fn call(a0: &std::path::Path, a1: &[u8], a2: &hivemind_host::HostFileRules) { let _: Result<hivemind_host::HostFile, Vec<hivemind_host::HostFileError>> = It(a0, a1, a2); } } };
const _: fn() = || { use hivemind_host::HostFileRules as It; { use hivemind_host::file::HostFileRules; }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str) { let _: Result<It, hivemind_host::file::ZoneError> = <It>::new(a0); } }
    { fn call(a0: It, a1: &str) { let _: Result<It, hivemind_host::file::ZoneError> = <It>::with_zone(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::reserving(a0, a1); } }
    { fn call(a0: &It) { let _: &str = <It>::cluster_zone(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::zones(a0); } } };
const _: fn() = || { use hivemind_host::file::ZoneError as It;
    { fn content(value: It) { match value { It { zone: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { zone: f0, reason: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file_content as It; };
const _: fn() = || { use hivemind_host::file_content::FileContent as It;
    { fn content(value: It) { match value { It::Bytes { 0: f0 } => { let f0: Vec<u8> = f0; let _: It = It::Bytes { 0: f0 }; } It::TooLarge { size: f0 } => { let f0: u64 = f0; let _: It = It::TooLarge { size: f0 }; } It::Unreadable { reason: f0 } => { let f0: String = f0; let _: It = It::Unreadable { reason: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file_content::is_host_file as It;
    { fn call(a0: &std::path::Path) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_host::folder_change as It; };
const _: fn() = || { use hivemind_host::FolderChange as It; { use hivemind_host::folder_change::FolderChange; }
    { fn content(value: It) { match value { It { changed: f0, removed: f1, errors: f2, corrected: f3 } => { let f0: Vec<hivemind_host::HostFile> = f0; let f1: Vec<hivemind_node::NodeName> = f1; let f2: Vec<hivemind_host::HostFileError> = f2; let f3: Vec<std::path::PathBuf> = f3; let _: It = It { changed: f0, removed: f1, errors: f2, corrected: f3 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_empty(a0); } } };
const _: fn() = || { use hivemind_host::host_set as It; };
const _: fn() = || { use hivemind_host::HostSet as It; { use hivemind_host::host_set::HostSet; }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_host::HostFileRules) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: std::collections::BTreeMap<&hivemind_node::NodeName, &hivemind_host::HostFile> = <It>::hosts(a0); } }
    { fn call(a0: &mut It, a1: std::collections::BTreeMap<std::path::PathBuf, hivemind_host::file_content::FileContent>, a2: &std::collections::BTreeSet<std::path::PathBuf>) { let _: hivemind_host::FolderChange = <It>::update(a0, a1, a2); } } };
const _: fn() = || { use hivemind_host::merged_files as It; };
const _: fn() = || { use hivemind_host::MergedHost as It; { use hivemind_host::merged_files::MergedHost; }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::NodeName, a1: hivemind_host::HostFileRules) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It) { let _: Option<&hivemind_host::HostFile> = <It>::host(a0); } }
    { fn call(a0: &mut It, a1: std::collections::BTreeMap<std::path::PathBuf, hivemind_host::file_content::FileContent>, a2: &std::collections::BTreeSet<std::path::PathBuf>) { let _: hivemind_host::FolderChange = <It>::update(a0, a1, a2); } } };
const _: fn() = || { use hivemind_host::foreign_address as It;
    { fn call(a0: &hivemind_host::HostFile, a1: &[std::net::IpAddr]) { let _: Option<String> = It(a0, a1); } } };
const _: fn() = || { use hivemind_host::is_own_address as It;
    { fn call(a0: std::net::IpAddr) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_host::role as It; };
const _: fn() = || { use hivemind_host::HostRole as It; { use hivemind_host::role::HostRole; }
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::watch as It; };
const _: fn() = || { use hivemind_host::FolderWatch as It; { use hivemind_host::watch::FolderWatch; }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: &std::path::Path, a1: hivemind_host::HostFileRules) { let _: Result<(It,hivemind_host::FolderChange,), hivemind_host::watch::WatchError> = <It>::start(a0, a1).await; } }
    { async fn call(a0: &std::path::Path, a1: hivemind_node::NodeName, a2: hivemind_host::HostFileRules) { let _: Result<(It,hivemind_host::FolderChange,), hivemind_host::watch::WatchError> = <It>::start_merged(a0, a1, a2).await; } }
    { async fn call(a0: &mut It) { let _: Option<hivemind_host::FolderChange> = <It>::next(a0).await; } }
    { fn call(a0: &It) { let _: tokio::sync::watch::Receiver<Option<String>> = <It>::inotify_error(a0); } }
    { async fn call(a0: It) { let _: () = <It>::stop(a0).await; } } };
const _: fn() = || { use hivemind_host::watch::WatchError as It;
    { fn content(value: It) { match value { It::Folder { folder: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Folder { folder: f0, source: f1 }; } It::NoInotify { folder: f0, reason: f1 } => { let f0: std::path::PathBuf = f0; let f1: String = f1; let _: It = It::NoInotify { folder: f0, reason: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_hosts_file::ROLE as It;
    { let _: hivemind_core::role::RoleDescriptor = It; } };
const _: fn() = || { use hivemind_nginx::Certificate as It;
    { fn content(value: It) { match value { It { certificate: f0, key: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::path::PathBuf = f1; let _: It = It { certificate: f0, key: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::ConfigSettings as It;
    { fn content(value: It) { match value { It { listen: f0, listen_tls: f1, publishers: f2, resolvers: f3, zone: f4, max_upload: f5, idle_timeout: f6 } => { let f0: Vec<std::net::SocketAddr> = f0; let f1: Vec<std::net::SocketAddr> = f1; let f2: hivemind_sections::PublisherRules = f2; let f3: Vec<std::net::SocketAddr> = f3; let f4: String = f4; let f5: u32 = f5; let f6: u64 = f6; let _: It = It { listen: f0, listen_tls: f1, publishers: f2, resolvers: f3, zone: f4, max_upload: f5, idle_timeout: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Vec<std::net::SocketAddr>, a1: Vec<std::net::SocketAddr>) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_nginx::Exclusions as It;
    { fn content(value: It) { match value { It { refused: f0, certificates: f1, server_names_hash: f2 } => { let f0: hivemind_nginx::RefusedRoutes = f0; let f1: std::collections::BTreeMap<String, Result<hivemind_nginx::Certificate, String>> = f1; let f2: bool = f2; let _: It = It { refused: f0, certificates: f1, server_names_hash: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::ProxyConfig as It;
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_nginx::ProxyData, a1: &hivemind_nginx::ConfigSettings, a2: &hivemind_nginx::Exclusions, a3: &std::path::Path) { let _: (It,Vec<String>,) = <It>::new(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_nginx::RefusedRoutes as It;
    { fn content(value: It) { match value { It { taken_names: f0, names: f1, paths: f2 } => { let f0: std::collections::BTreeSet<String> = f0; let f1: std::collections::BTreeMap<String, String> = f1; let f2: std::collections::BTreeMap<(String,String,), String> = f2; let _: It = It { taken_names: f0, names: f1, paths: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::HostRoutes as It;
    { fn content(value: It) { match value { It { host: f0, joined: f1, section: f2, error: f3 } => { let f0: hivemind_node::NodeName = f0; let f1: u64 = f1; let f2: std::sync::Arc<hivemind_sections::HttpSection> = f2; let f3: Option<String> = f3; let _: It = It { host: f0, joined: f1, section: f2, error: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::Instance as It;
    { fn content(value: It) { match value { It { service: f0, address: f1, weight: f2 } => { let f0: std::sync::Arc<str> = f0; let f1: std::net::SocketAddr = f1; let f2: u16 = f2; let _: It = It { service: f0, address: f1, weight: f2 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::LocalInstance as It;
    { fn content(value: It) { match value { It { host: f0, service: f1, address: f2 } => { let f0: hivemind_node::NodeName = f0; let f1: String = f1; let f2: std::net::SocketAddr = f2; let _: It = It { host: f0, service: f1, address: f2 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::ProxyData as It;
    { fn content(value: It) { match value { It { hosts: f0, instances: f1, local_instances: f2 } => { let f0: Vec<std::sync::Arc<hivemind_nginx::HostRoutes>> = f0; let f1: Vec<hivemind_nginx::Instance> = f1; let f2: Vec<hivemind_nginx::LocalInstance> = f2; let _: It = It { hosts: f0, instances: f1, local_instances: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Result<(), hivemind_node::SectionError> = <It>::check(a0); } } };
const _: fn() = || { use hivemind_nginx::DEFAULT_CERTIFICATES as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_nginx::ROLE as It;
    { let _: hivemind_core::role::RoleDescriptor = It; } };
const _: fn() = || { use hivemind_nginx::IncrementalRenderer as It;
    { fn has<T: Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: &hivemind_nginx::ProxyConfig) { let _: Result<hivemind_nginx::ConfigText, hivemind_nginx::RenderError> = <It>::render(a0, a1); } } };
const _: fn() = || { use hivemind_nginx::InstallError as It;
    { fn content(value: It) { match value { It::Program { 0: f0 } => { let f0: hivemind_nginx::ProgramError = f0; let _: It = It::Program { 0: f0 }; } It::Render { 0: f0 } => { let f0: hivemind_nginx::RenderError = f0; let _: It = It::Render { 0: f0 }; } It::File { action: f0, path: f1, error: f2 } => { let f0: &'static str = f0; let f1: std::path::PathBuf = f1; let f2: std::io::Error = f2; let _: It = It::File { action: f0, path: f1, error: f2 }; } It::NotIncluded { main_file: f0, config: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::path::PathBuf = f1; let _: It = It::NotIncluded { main_file: f0, config: f1 }; } It::NoService {  } => { let _: It = It::NoService {  }; } It::Service { 0: f0 } => { let f0: String = f0; let _: It = It::Service { 0: f0 }; } It::Refused { 0: f0 } => { let f0: String = f0; let _: It = It::Refused { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::InstallFiles as It;
    { fn content(value: It) { match value { It { program: f0, main_file: f1, config: f2, certificates: f3, webroot: f4, template: f5 } => { let f0: std::path::PathBuf = f0; let f1: std::path::PathBuf = f1; let f2: std::path::PathBuf = f2; let f3: std::path::PathBuf = f3; let f4: std::path::PathBuf = f4; let f5: Option<std::path::PathBuf> = f5; let _: It = It { program: f0, main_file: f1, config: f2, certificates: f3, webroot: f4, template: f5 }; } } } }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::Installed as It;
    { fn content(value: It) { match value { It { is_reloaded: f0, server_names: f1, problems: f2 } => { let f0: bool = f0; let f1: usize = f1; let f2: Vec<String> = f2; let _: It = It { is_reloaded: f0, server_names: f1, problems: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::Installer as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_nginx::InstallFiles, a1: hivemind_nginx::ConfigSettings) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It) { let _: Result<String, hivemind_nginx::InstallError> = <It>::check(a0); } }
    { fn call(a0: &mut It) { let _: () = <It>::retry_refused(a0); } }
    { async fn call(a0: &mut It, a1: &hivemind_nginx::ProxyData) { let _: Result<hivemind_nginx::Installed, hivemind_nginx::InstallError> = <It>::install(a0, a1).await; } } };
const _: fn() = || { use hivemind_nginx::PrivateNginx as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: &std::path::Path, a1: &std::path::Path, a2: std::net::SocketAddr) { let _: std::io::Result<It> = <It>::start(a0, a1, a2).await; } }
    { fn call(a0: &It) { let _: &hivemind_nginx::InstallFiles = <It>::files(a0); } }
    { fn call(a0: &It, a1: Option<std::path::PathBuf>) { let _: hivemind_nginx::Installer = <It>::installer(a0, a1); } }
    { fn call(a0: &It) { let _: Vec<String> = <It>::role_settings(a0); } }
    { fn call(a0: &It) { let _: std::path::PathBuf = <It>::error_log(a0); } } };
const _: fn() = || { use hivemind_nginx::ProgramError as It;
    { fn content(value: It) { match value { It::Missing { program: f0, error: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Missing { program: f0, error: f1 }; } It::OldVersion { program: f0, version: f1 } => { let f0: std::path::PathBuf = f0; let f1: String = f1; let _: It = It::OldVersion { program: f0, version: f1 }; } It::TestTimeout { program: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::TestTimeout { program: f0 }; } It::NotRunning { pid_file: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::NotRunning { pid_file: f0 }; } It::NotAllowed { pid: f0, error: f1 } => { let f0: i32 = f0; let f1: std::io::Error = f1; let _: It = It::NotAllowed { pid: f0, error: f1 }; } It::NotReloaded { 0: f0 } => { let f0: std::time::Duration = f0; let _: It = It::NotReloaded { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::Delays as It;
    { fn content(value: It) { match value { It { quiet: f0, longest: f1, check: f2 } => { let f0: std::time::Duration = f0; let f1: std::time::Duration = f1; let f2: std::time::Duration = f2; let _: It = It { quiet: f0, longest: f1, check: f2 }; } } } }
    { fn has<T: Clone + Copy + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::InstalledBy as It;
    { fn content(value: It) { match value { It::Daemon { 0: f0 } => { let f0: Box<hivemind_nginx::Installer> = f0; let _: It = It::Daemon { 0: f0 }; } It::Service { 0: f0 } => { let f0: hivemind_nginx::ConfigSettings = f0; let _: It = It::Service { 0: f0 }; } } } }
    { fn has<T: Send + Sync>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::Proxy as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: hivemind_nginx::InstalledBy, a1: hivemind_nginx::Delays) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_nginx::ConfigText as It;
    { fn content(value: It) { match value { It { text: f0, generation: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { text: f0, generation: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::DEFAULT_TEMPLATE as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_nginx::RenderError as It;
    { fn content(value: It) { match value { It::Unreadable { path: f0, error: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Unreadable { path: f0, error: f1 }; } It::Template { 0: f0 } => { let f0: hivemind_template::TemplateError = f0; let _: It = It::Template { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::load_template as It;
    { fn call(a0: Option<&std::path::Path>) { let _: Result<hivemind_template::Template, hivemind_nginx::RenderError> = It(a0); } } };
const _: fn() = || { use hivemind_nginx::render as It;
    { fn call(a0: &hivemind_nginx::ProxyConfig, a1: &hivemind_template::Template) { let _: Result<hivemind_nginx::ConfigText, hivemind_nginx::RenderError> = It(a0, a1); } } };
const _: fn() = || { use hivemind_nginx::Nginx as It;
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::ProxyState as It;
    { fn content(value: It) { match value { It { is_complete: f0, .. } => { let f0: bool = f0; } } } }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_nginx::ProxyData = <It>::data(a0); } } };
const _: fn() = || { use hivemind_nginx::RESPONSE_FILE as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_nginx::serve_requests as It;
    { async fn call(a0: &std::path::Path, a1: &std::path::Path, a2: &hivemind_nginx::InstallFiles) { let _: Result<(), hivemind_nginx::InstallError> = It(a0, a1, a2).await; } } };
const _: fn() = || { use hivemind_node::certificates::CertificateFileError as It;
    { fn content(value: It) { match value { It::Io { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Io { path: f0, source: f1 }; } It::Damaged { path: f0, why: f1 } => { let f0: std::path::PathBuf = f0; let f1: &'static str = f1; let _: It = It::Damaged { path: f0, why: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::certificates::CaError as It;
    { fn content(value: It) { match value { It::Certificate { 0: f0 } => { let _: It = It::Certificate { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Validity as It; { use hivemind_node::certificates::Validity; }
    { fn content(value: It) { match value { It { from: f0, until: f1, .. } => { let f0: std::time::SystemTime = f0; let f1: std::time::SystemTime = f1; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::cli as It; };
const _: fn() = || { use hivemind_node::cli::Cli as It;
    { fn content(value: It) { match value { It { subcommand: f0, server: f1, json: f2 } => { let f2: bool = f2; let _: It = It { subcommand: f0, server: f1, json: f2 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::cli::main as It;
    { fn call() { let _: std::process::ExitCode = It(); } } };
const _: fn() = || { use hivemind_node::client as It; };
const _: fn() = || { use hivemind_node::client::ClientError as It;
    { fn content(value: It) { match value { It::Refused { 0: f0 } => { let f0: hivemind_node::client::RegionError = f0; let _: It = It::Refused { 0: f0 }; } It::Name { 0: f0 } => { let f0: hivemind_node::client::StreamNameError = f0; let _: It = It::Name { 0: f0 }; } It::Subject { 0: f0 } => { let f0: hivemind_node::client::SubjectError = f0; let _: It = It::Subject { 0: f0 }; } It::Full { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::Full { bytes: f0, limit: f1 }; } It::NoDiskSpace {  } => { let _: It = It::NoDiskSpace {  }; } It::TooLarge { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::TooLarge { bytes: f0, limit: f1 }; } It::Busy {  } => { let _: It = It::Busy {  }; } It::NoSuchRegion { region: f0 } => { let f0: std::sync::Arc<str> = f0; let _: It = It::NoSuchRegion { region: f0 }; } It::NotReady { region: f0 } => { let f0: std::sync::Arc<str> = f0; let _: It = It::NotReady { region: f0 }; } It::Unavailable {  } => { let _: It = It::Unavailable {  }; } It::OutcomeUnknown {  } => { let _: It = It::OutcomeUnknown {  }; } It::Unsupported {  } => { let _: It = It::Unsupported {  }; } It::Unreachable { node: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::Unreachable { node: f0, reason: f1 }; } It::Rejected { 0: f0 } => { let f0: Box<hivemind_node::http::model::ApiErrorBody> = f0; let _: It = It::Rejected { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::Consistency as It;
    { fn content(value: It) { match value { It::Latest {  } => { let _: It = It::Latest {  }; } It::Stale {  } => { let _: It = It::Stale {  }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::Records as It;
    { fn content(value: It) { match value { It { records: f0, through: f1, has_gap: f2, has_more: f3, stale_since: f4 } => { let f0: Vec<std::sync::Arc<hivemind_node::client::Record>> = f0; let f1: hivemind_node::client::Revision = f1; let f2: bool = f2; let f3: bool = f3; let f4: Option<hivemind_core::time::Timestamp> = f4; let _: It = It { records: f0, through: f1, has_gap: f2, has_more: f3, stale_since: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::RegionClient as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: &str) { let _: It = <It>::with_author(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::with_credential(a0, a1); } }
    { async fn call(a0: &It, a1: &hivemind_node::client::RegionCommand) { let _: Result<hivemind_node::client::RegionResult, hivemind_node::client::ClientError> = <It>::change(a0, a1).await; } }
    { async fn call(a0: &It, a1: &hivemind_node::client::RegionQuery, a2: hivemind_node::client::Consistency) { let _: Result<hivemind_node::client::RegionAnswer, hivemind_node::client::ClientError> = <It>::ask(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: &hivemind_node::client::RegionQuery, a2: hivemind_node::client::Consistency) { let _: Result<hivemind_node::client::Records, hivemind_node::client::ClientError> = <It>::records(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: &hivemind_node::client::StreamName, a2: Vec<hivemind_node::client::NewRecord>) { let _: Result<hivemind_node::client::Written, hivemind_node::client::ClientError> = <It>::write(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: &str, a2: impl std::convert::Into<bytes::Bytes>) { let _: Result<hivemind_node::client::Revision, hivemind_node::client::ClientError> = <It>::put(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: &str) { let _: Result<Option<std::sync::Arc<hivemind_node::client::Record>>, hivemind_node::client::ClientError> = <It>::get(a0, a1).await; } }
    { async fn call(a0: &It, a1: &str) { let _: Result<bool, hivemind_node::client::ClientError> = <It>::delete(a0, a1).await; } }
    { async fn call(a0: &It, a1: &hivemind_node::client::StreamName, a2: &str, a3: hivemind_node::client::Consistency) { let _: Result<Option<std::sync::Arc<hivemind_node::client::Record>>, hivemind_node::client::ClientError> = <It>::newest(a0, a1, a2, a3).await; } }
    { fn call(a0: &It, a1: &str, a2: &str) { let _: Result<hivemind_node::client::RecordWatcher, hivemind_node::client::ClientError> = <It>::watch(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::client::StreamName, a2: hivemind_node::client::SubjectFilter, a3: hivemind_node::client::ReadStart) { let _: hivemind_node::client::RecordWatcher = <It>::watch_from(a0, a1, a2, a3); } }
    { fn call(a0: &It, a1: hivemind_node::client::StreamName, a2: hivemind_node::client::StreamName) { let _: hivemind_node::client::ConsumerReader = <It>::consumer(a0, a1, a2); } } };
const _: fn() = || { use hivemind_node::client::Written as It;
    { fn content(value: It) { match value { It { first: f0, count: f1 } => { let f0: hivemind_node::client::Revision = f0; let f1: u32 = f1; let _: It = It { first: f0, count: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<hivemind_node::client::Revision> = <It>::last(a0); } } };
const _: fn() = || { use hivemind_node::client::ConsumerReader as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: hivemind_node::client::Revision, a2: hivemind_node::client::Settlement) { let _: () = <It>::settle(a0, a1, a2); } }
    { async fn call(a0: &mut It) { let _: Result<(), hivemind_node::client::ClientError> = <It>::flush(a0).await; } }
    { async fn call(a0: &mut It, a1: u16) { let _: Result<Vec<(hivemind_node::client::Delivery,std::sync::Arc<hivemind_node::client::Record>,)>, hivemind_node::client::ClientError> = <It>::fetch(a0, a1).await; } }
    { fn call(a0: &mut It) { let _: bool = <It>::take_gap(a0); } }
    { async fn call(a0: &mut It, a1: u16) { let _: Result<Vec<(hivemind_node::client::Delivery,std::sync::Arc<hivemind_node::client::Record>,)>, hivemind_node::client::ClientError> = <It>::next(a0, a1).await; } } };
const _: fn() = || { use hivemind_node::client::HttpClient as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::client::HttpSettings) { let _: Result<It, hivemind_node::client::HttpSettingsError> = <It>::new(a0); } }
    { fn call(a0: &It, a1: &str) { let _: hivemind_node::client::RegionClient = <It>::region(a0, a1); } } };
const _: fn() = || { use hivemind_node::client::HttpSettings as It;
    { fn content(value: It) { match value { It { endpoints: f0, ca_file: f1, credential: f2 } => { let f0: Vec<String> = f0; let f1: Option<std::path::PathBuf> = f1; let f2: Option<String> = f2; let _: It = It { endpoints: f0, ca_file: f1, credential: f2 }; } } } }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::HttpSettingsError as It;
    { fn content(value: It) { match value { It::NoEndpoint {  } => { let _: It = It::NoEndpoint {  }; } It::Address { 0: f0 } => { let f0: hivemind_node::client::AddressError = f0; let _: It = It::Address { 0: f0 }; } It::NoCaFile { url: f0 } => { let f0: String = f0; let _: It = It::NoCaFile { url: f0 }; } It::Credential {  } => { let _: It = It::Credential {  }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::AddressError as It;
    { fn content(value: It) { match value { It::Invalid { url: f0 } => { let f0: String = f0; let _: It = It::Invalid { url: f0 }; } It::NotEncrypted { url: f0 } => { let f0: String = f0; let _: It = It::NotEncrypted { url: f0 }; } It::UnusableCa { reason: f0 } => { let f0: String = f0; let _: It = It::UnusableCa { reason: f0 }; } It::CaFile { file: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::CaFile { file: f0, reason: f1 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::RecordWatcher as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: &mut It) { let _: Result<hivemind_node::client::Records, hivemind_node::client::ClientError> = <It>::next(a0).await; } } };
const _: fn() = || { use hivemind_node::daemon as It; };
const _: fn() = || { use hivemind_node::daemon::Args as It;
    { fn content(value: It) { match value { It { config: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It { config: f0 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::daemon::DaemonError as It;
    { fn content(value: It) { match value { It::SettingsFile { 0: f0 } => { let f0: hivemind_node::settings_file::SettingsFileError = f0; let _: It = It::SettingsFile { 0: f0 }; } It::NotJoined {  } => { let _: It = It::NotJoined {  }; } It::Left {  } => { let _: It = It::Left {  }; } It::Start { 0: f0 } => { let f0: Box<hivemind_node::NodeStartError> = f0; let _: It = It::Start { 0: f0 }; } It::Http { 0: f0 } => { let f0: hivemind_node::http::HttpBindError = f0; let _: It = It::Http { 0: f0 }; } It::Socket { 0: f0 } => { let f0: hivemind_node::http::UnixSocketError = f0; let _: It = It::Socket { 0: f0 }; } It::Stopped { 0: f0 } => { let f0: hivemind_node::StopReason = f0; let _: It = It::Stopped { 0: f0 }; } It::System { resource: f0, source: f1 } => { let f0: &'static str = f0; let f1: std::io::Error = f1; let _: It = It::System { resource: f0, source: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_node::daemon::ExitStatus = <It>::exit_status(a0); } } };
const _: fn() = || { use hivemind_node::daemon::ExitStatus as It;
    { fn content(value: It) { match value { It::Failure {  } => { let _: It = It::Failure {  }; } It::InvalidSettings {  } => { let _: It = It::InvalidSettings {  }; } It::NotAMember {  } => { let _: It = It::NotAMember {  }; } It::DuplicateIdentity {  } => { let _: It = It::DuplicateIdentity {  }; } It::UnusableData {  } => { let _: It = It::UnusableData {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::daemon::LogHandle as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::settings_file::LogTable) { let _: std::io::Result<It> = <It>::start(a0); } }
    { fn call(a0: &It, a1: hivemind_node::settings_file::LogLevel) { let _: () = <It>::set_level(a0, a1); } } };
const _: fn() = || { use hivemind_node::daemon::main as It;
    { fn call() { let _: std::process::ExitCode = It(); } } };
const _: fn() = || { use hivemind_node::daemon::ROLES as It;
    { let _: &[hivemind_core::role::RoleDescriptor] = It; } };
const _: fn() = || { use hivemind_node::daemon::run as It;
    { async fn call(a0: &std::path::Path) { let _: Result<(), hivemind_node::daemon::DaemonError> = It(a0).await; } } };
const _: fn() = || { use hivemind_node::StopReason as It;
    { fn content(value: It) { match value { It::Requested {  } => { let _: It = It::Requested {  }; } It::Killed {  } => { let _: It = It::Killed {  }; } It::Halted { 0: f0 } => { let f0: hivemind_node::HaltReason = f0; let _: It = It::Halted { 0: f0 }; } It::Panicked { 0: f0 } => { let f0: String = f0; let _: It = It::Panicked { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::AppliedEvent as It;
    { fn content(value: It) { match value { It { position: f0, logged: f1, event: f2, .. } => { let f0: hivemind_node::Position = f0; let f1: hivemind_core::wire::event::LogEvent = f1; let f2: std::sync::Arc<hivemind_node::Event> = f2; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::NodeStatus as It;
    { fn content(value: It) { match value { It { machine: f0, roles: f1, transport: f2, certificate: f3, stopped: f4, .. } => { let f0: hivemind_node::Status = f0; let f1: Vec<hivemind_node::RoleReport> = f1; let f2: hivemind_node::TransportStats = f2; let f3: Option<hivemind_node::Validity> = f3; let f4: Option<hivemind_node::StopReason> = f4; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::RoleReport as It;
    { fn content(value: It) { match value { It { spec: f0, role: f1, apply: f2, .. } => { let f0: hivemind_node::RoleSpec = f0; let f1: hivemind_node::RoleStatus = f1; let f2: Option<hivemind_node::ApplyStatus> = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::enroll::EnrollError as It;
    { fn content(value: It) { match value { It::Refused { 0: f0 } => { let f0: hivemind_core::wire::command::Refusal = f0; let _: It = It::Refused { 0: f0 }; } It::OtherCa { address: f0 } => { let f0: std::net::SocketAddr = f0; let _: It = It::OtherCa { address: f0 }; } It::NoDecision { 0: f0 } => { let f0: Vec<(std::net::SocketAddr,&'static str,)> = f0; let _: It = It::NoDecision { 0: f0 }; } It::UnexpectedResponse {  } => { let _: It = It::UnexpectedResponse {  }; } It::Key { 0: f0 } => { let f0: hivemind_node::node_keys::KeyError = f0; let _: It = It::Key { 0: f0 }; } It::Ca { 0: f0 } => { let f0: hivemind_node::certificates::CaError = f0; let _: It = It::Ca { 0: f0 }; } It::Identity { 0: f0 } => { let f0: hivemind_node::transport::IdentityError = f0; let _: It = It::Identity { 0: f0 }; } It::Storage { 0: f0 } => { let f0: hivemind_node::storage::OpenError = f0; let _: It = It::Storage { 0: f0 }; } It::CertificateFile { 0: f0 } => { let f0: hivemind_node::certificates::CertificateFileError = f0; let _: It = It::CertificateFile { 0: f0 }; } It::Socket { 0: f0 } => { let f0: std::io::Error = f0; let _: It = It::Socket { 0: f0 }; } It::ClockBehind {  } => { let _: It = It::ClockBehind {  }; } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::JoinToken as It; { use hivemind_node::enroll::JoinToken; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::certificates::Fingerprint, a1: &[std::net::SocketAddr]) { let _: Result<It, hivemind_node::node_keys::KeyError> = <It>::generate(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_node::certificates::Fingerprint = <It>::ca_fingerprint(a0); } }
    { fn call(a0: &It) { let _: &[std::net::SocketAddr] = <It>::addresses(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::PublicKey = <It>::id(a0); } }
    { fn call(a0: &It) { let _: String = <It>::line(a0); } }
    { fn call(a0: &std::path::Path) { let _: Result<It, hivemind_node::TokenFileError> = <It>::read(a0); } }
    { fn call(a0: &str) { let _: Result<It, hivemind_node::TokenError> = <It>::parse(a0); } } };
const _: fn() = || { use hivemind_node::TokenError as It; { use hivemind_node::enroll::TokenError; }
    { fn content(value: It) { match value { It::Empty {  } => { let _: It = It::Empty {  }; } It::Prefix {  } => { let _: It = It::Prefix {  }; } It::Encoding {  } => { let _: It = It::Encoding {  }; } It::Truncated {  } => { let _: It = It::Truncated {  }; } It::TooLong {  } => { let _: It = It::TooLong {  }; } It::Checksum {  } => { let _: It = It::Checksum {  }; } It::Version { found: f0 } => { let f0: u8 = f0; let _: It = It::Version { found: f0 }; } It::Addresses {  } => { let _: It = It::Addresses {  }; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::TokenFileError as It; { use hivemind_node::enroll::TokenFileError; }
    { fn content(value: It) { match value { It::Io { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Io { path: f0, source: f1 }; } It::Invalid { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: hivemind_node::TokenError = f1; let _: It = It::Invalid { path: f0, source: f1 }; } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Feed as It;
    { async fn call<T: Clone>(a0: &mut It<T>) { let _: Option<hivemind_node::FeedItem<T>> = <It<T>>::next(a0).await; } } };
const _: fn() = || { use hivemind_node::FeedItem as It;
    { fn content<T>(value: It<T>) { match value { It::New { 0: f0 } => { let f0: T = f0; let _: It<T> = It::New { 0: f0 }; } It::Missed { 0: f0 } => { let f0: u64 = f0; let _: It<T> = It::Missed { 0: f0 }; } _ => {} } } } };
const _: fn() = || { use hivemind_node::http::model::Action as It;
    { fn content(value: It) { match value { It::Leave {  } => { let _: It = It::Leave {  }; } It::Evict {  } => { let _: It = It::Evict {  }; } It::AddVoter {  } => { let _: It = It::AddVoter {  }; } It::RemoveVoter {  } => { let _: It = It::RemoveVoter {  }; } It::Drain {  } => { let _: It = It::Drain {  }; } It::Resume {  } => { let _: It = It::Resume {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ActionBody as It;
    { fn content(value: It) { match value { It { id: f0, keep_token: f1 } => { let f0: Option<String> = f0; let f1: bool = f1; let _: It = It { id: f0, keep_token: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ActionOutcome as It;
    { fn content(value: It) { match value { It::DryRun {  } => { let _: It = It::DryRun {  }; } It::Committed {  } => { let _: It = It::Committed {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ActionResult as It;
    { fn content(value: It) { match value { It { action: f0, member: f1, outcome: f2, position: f3, token: f4 } => { let f0: hivemind_node::http::model::Action = f0; let f1: hivemind_node::http::model::MemberRef = f1; let f2: hivemind_node::http::model::ActionOutcome = f2; let f3: String = f3; let f4: Option<hivemind_node::http::model::EvictedToken> = f4; let _: It = It { action: f0, member: f1, outcome: f2, position: f3, token: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::DrainMemberBody as It;
    { fn content(value: It) { match value { It { id: f0, reason: f1 } => { let f0: Option<String> = f0; let f1: Option<String> = f1; let _: It = It { id: f0, reason: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::EvictedToken as It;
    { fn content(value: It) { match value { It { id: f0, usable: f1, other_hosts: f2 } => { let f0: String = f0; let f1: bool = f1; let f2: Vec<String> = f2; let _: It = It { id: f0, usable: f1, other_hosts: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::LeaderTransferResult as It;
    { fn content(value: It) { match value { It { leader: f0, outcome: f1, position: f2 } => { let f0: Option<hivemind_node::http::model::MemberRef> = f0; let f1: hivemind_node::http::model::ActionOutcome = f1; let f2: String = f2; let _: It = It { leader: f0, outcome: f1, position: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::PermissionsBody as It;
    { fn content(value: It) { match value { It { roles: f0, voter: f1, grants: f2 } => { let f0: Option<Vec<String>> = f0; let f1: Option<bool> = f1; let f2: Option<Vec<String>> = f2; let _: It = It { roles: f0, voter: f1, grants: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::PermissionsResult as It;
    { fn content(value: It) { match value { It { name: f0, roles: f1, voter: f2, grants: f3, unconfirmed: f4, outcome: f5, position: f6 } => { let f0: String = f0; let f1: Vec<String> = f1; let f2: bool = f2; let f3: Vec<String> = f3; let f4: Vec<String> = f4; let f5: hivemind_node::http::model::ActionOutcome = f5; let f6: String = f6; let _: It = It { name: f0, roles: f1, voter: f2, grants: f3, unconfirmed: f4, outcome: f5, position: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::TransferBody as It;
    { fn content(value: It) { match value { It { target: f0 } => { let f0: Option<String> = f0; let _: It = It { target: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ApiErrorBody as It;
    { fn content(value: It) { match value { It { kind: f0, title: f1, status: f2, detail: f3, request_id: f4, revision: f5, subject: f6 } => { let f0: String = f0; let f1: String = f1; let f2: u16 = f2; let f3: String = f3; let f4: String = f4; let f5: Option<u64> = f5; let f6: Option<String> = f6; let _: It = It { kind: f0, title: f1, status: f2, detail: f3, request_id: f4, revision: f5, subject: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<hivemind_node::http::model::ApiErrorKind> = <It>::error_kind(a0); } } };
const _: fn() = || { use hivemind_node::http::model::ApiErrorKind as It;
    { fn content(value: It) { match value { It::BadRequest {  } => { let _: It = It::BadRequest {  }; } It::BadQuery {  } => { let _: It = It::BadQuery {  }; } It::BadBody {  } => { let _: It = It::BadBody {  }; } It::Unauthorized {  } => { let _: It = It::Unauthorized {  }; } It::Forbidden {  } => { let _: It = It::Forbidden {  }; } It::ForeignOrigin {  } => { let _: It = It::ForeignOrigin {  }; } It::NoRoute {  } => { let _: It = It::NoRoute {  }; } It::NotFound {  } => { let _: It = It::NotFound {  }; } It::Method {  } => { let _: It = It::Method {  }; } It::TooSlow {  } => { let _: It = It::TooSlow {  }; } It::Conflict {  } => { let _: It = It::Conflict {  }; } It::Changed {  } => { let _: It = It::Changed {  }; } It::TooLarge {  } => { let _: It = It::TooLarge {  }; } It::UriTooLong {  } => { let _: It = It::UriTooLong {  }; } It::MediaType {  } => { let _: It = It::MediaType {  }; } It::Misdirected {  } => { let _: It = It::Misdirected {  }; } It::TooMany {  } => { let _: It = It::TooMany {  }; } It::HeadTooLarge {  } => { let _: It = It::HeadTooLarge {  }; } It::Unavailable {  } => { let _: It = It::Unavailable {  }; } It::NoQuorum {  } => { let _: It = It::NoQuorum {  }; } It::OutcomeUnknown {  } => { let _: It = It::OutcomeUnknown {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { let _ = &<It>::ALL; }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } }
    { fn call(a0: It) { let _: u16 = <It>::status(a0); } }
    { fn call(a0: It) { let _: &'static str = <It>::title(a0); } } };
const _: fn() = || { use hivemind_node::http::model::PROBLEM_PREFIX as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::http::model::BackupBody as It;
    { fn content(value: It) { match value { It { ca_passphrase: f0 } => { let f0: Option<String> = f0; let _: It = It { ca_passphrase: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::CaCertificate as It;
    { fn content(value: It) { match value { It { fingerprint: f0, certificate: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { fingerprint: f0, certificate: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::CaStatus as It;
    { fn content(value: It) { match value { It { current: f0, next: f1, former: f2, issued_own_certificate: f3, key_holders: f4 } => { let f0: hivemind_node::http::model::CaCertificate = f0; let f1: Option<hivemind_node::http::model::CaCertificate> = f1; let f2: Option<hivemind_node::http::model::CaCertificate> = f2; let f3: bool = f3; let f4: Vec<hivemind_node::http::model::MemberRef> = f4; let _: It = It { current: f0, next: f1, former: f2, issued_own_certificate: f3, key_holders: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RetireAuthorityResult as It;
    { fn content(value: It) { match value { It { outcome: f0, position: f1 } => { let f0: hivemind_node::http::model::ActionOutcome = f0; let f1: String = f1; let _: It = It { outcome: f0, position: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RetireBody as It;
    { fn content(value: It) { match value { It { now: f0 } => { let f0: bool = f0; let _: It = It { now: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RotateAuthorityResult as It;
    { fn content(value: It) { match value { It { fingerprint: f0, outcome: f1, position: f2 } => { let f0: Option<String> = f0; let f1: hivemind_node::http::model::ActionOutcome = f1; let f2: String = f2; let _: It = It { fingerprint: f0, outcome: f1, position: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Config as It;
    { fn content(value: It) { match value { It { host: f0, member_id: f1, published_by: f2, seq: f3, hash: f4, sections: f5 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: u64 = f3; let f4: String = f4; let f5: Vec<hivemind_node::http::model::SectionSummary> = f5; let _: It = It { host: f0, member_id: f1, published_by: f2, seq: f3, hash: f4, sections: f5 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ConfigDetail as It;
    { fn content(value: It) { match value { It { config: f0, contents: f1 } => { let f0: hivemind_node::http::model::Config = f0; let f1: Vec<hivemind_node::http::model::SectionContent> = f1; let _: It = It { config: f0, contents: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Configs as It;
    { fn content(value: It) { match value { It { configs: f0, total: f1, complete: f2, next: f3 } => { let f0: Vec<hivemind_node::http::model::Config> = f0; let f1: u64 = f1; let f2: bool = f2; let f3: Option<String> = f3; let _: It = It { configs: f0, total: f1, complete: f2, next: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::FormerHost as It;
    { fn content(value: It) { match value { It { host: f0, services: f1, left_ms: f2 } => { let f0: String = f0; let f1: Vec<String> = f1; let f2: u64 = f2; let _: It = It { host: f0, services: f1, left_ms: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::HostRemoved as It;
    { fn content(value: It) { match value { It { host: f0 } => { let f0: String = f0; let _: It = It { host: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Registration as It;
    { fn content(value: It) { match value { It { entry: f0, author: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { entry: f0, author: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::SectionContent as It;
    { fn content(value: It) { match value { It { kind: f0, json: f1, base64: f2 } => { let f0: String = f0; let f1: Option<serde_json::value::Value> = f1; let f2: Option<String> = f2; let _: It = It { kind: f0, json: f1, base64: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::SectionSummary as It;
    { fn content(value: It) { match value { It { kind: f0, bytes: f1 } => { let f0: String = f0; let f1: u64 = f1; let _: It = It { kind: f0, bytes: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ServiceInstance as It;
    { fn content(value: It) { match value { It { name: f0, host: f1, member_id: f2, port: f3, address: f4, tags: f5, addresses: f6, state: f7, status: f8, output: f9, weight: f10, served: f11, registered: f12 } => { let f0: String = f0; let f1: String = f1; let f2: Option<String> = f2; let f3: u16 = f3; let f4: Option<std::net::SocketAddr> = f4; let f5: Vec<String> = f5; let f6: Vec<std::net::IpAddr> = f6; let f7: hivemind_node::http::model::MemberState = f7; let f8: hivemind_node::http::model::ServiceStatus = f8; let f9: String = f9; let f10: u16 = f10; let f11: bool = f11; let f12: Option<hivemind_node::http::model::Registration> = f12; let _: It = It { name: f0, host: f1, member_id: f2, port: f3, address: f4, tags: f5, addresses: f6, state: f7, status: f8, output: f9, weight: f10, served: f11, registered: f12 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ServiceStatus as It;
    { fn content(value: It) { match value { It::Unknown {  } => { let _: It = It::Unknown {  }; } It::Unchecked {  } => { let _: It = It::Unchecked {  }; } It::Passing {  } => { let _: It = It::Passing {  }; } It::Warning {  } => { let _: It = It::Warning {  }; } It::Failing {  } => { let _: It = It::Failing {  }; } It::Draining {  } => { let _: It = It::Draining {  }; } It::Maintenance {  } => { let _: It = It::Maintenance {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } } };
const _: fn() = || { use hivemind_node::http::model::Services as It;
    { fn content(value: It) { match value { It { services: f0, former: f1, total: f2, complete: f3, next: f4 } => { let f0: Vec<hivemind_node::http::model::ServiceInstance> = f0; let f1: Vec<hivemind_node::http::model::FormerHost> = f1; let f2: u64 = f2; let f3: bool = f3; let f4: Option<String> = f4; let _: It = It { services: f0, former: f1, total: f2, complete: f3, next: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::SyncCompleted as It;
    { fn content(value: It) { match value { It { count: f0, complete: f1 } => { let f0: u64 = f0; let f1: bool = f1; let _: It = It { count: f0, complete: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Event as It;
    { fn content(value: It) { match value { It::Joined { member: f0, roles: f1, neighborhood: f2, replaces: f3 } => { let f0: hivemind_node::http::model::MemberRef = f0; let f1: Vec<String> = f1; let f2: u32 = f2; let f3: Option<hivemind_node::http::model::MemberRef> = f3; let _: It = It::Joined { member: f0, roles: f1, neighborhood: f2, replaces: f3 }; } It::Left { member: f0, reason: f1, reporters: f2 } => { let f0: hivemind_node::http::model::MemberRef = f0; let f1: hivemind_node::http::model::LeaveReason = f1; let f2: Vec<hivemind_node::http::model::MemberRef> = f2; let _: It = It::Left { member: f0, reason: f1, reporters: f2 }; } It::NeighborhoodSplit { from: f0, into: f1, moved: f2 } => { let f0: u32 = f0; let f1: u32 = f1; let f2: Vec<hivemind_node::http::model::MemberRef> = f2; let _: It = It::NeighborhoodSplit { from: f0, into: f1, moved: f2 }; } It::NeighborhoodsMerged { from: f0, into: f1, members: f2 } => { let f0: u32 = f0; let f1: u32 = f1; let f2: Vec<hivemind_node::http::model::MemberRef> = f2; let _: It = It::NeighborhoodsMerged { from: f0, into: f1, members: f2 }; } It::VotingStatusChanged { member: f0, voting_status: f1 } => { let f0: hivemind_node::http::model::MemberRef = f0; let f1: hivemind_node::http::model::VotingStatus = f1; let _: It = It::VotingStatusChanged { member: f0, voting_status: f1 }; } It::Restarting { member: f0, until_ms: f1 } => { let f0: hivemind_node::http::model::MemberRef = f0; let f1: u64 = f1; let _: It = It::Restarting { member: f0, until_ms: f1 }; } It::Restarted { member: f0 } => { let f0: hivemind_node::http::model::MemberRef = f0; let _: It = It::Restarted { member: f0 }; } It::RestartOverdue { member: f0 } => { let f0: hivemind_node::http::model::MemberRef = f0; let _: It = It::RestartOverdue { member: f0 }; } It::AddressesChanged { member: f0, addresses: f1 } => { let f0: hivemind_node::http::model::MemberRef = f0; let f1: Vec<std::net::SocketAddr> = f1; let _: It = It::AddressesChanged { member: f0, addresses: f1 }; } It::EpochAdvanced { number: f0, floor: f1 } => { let f0: u32 = f0; let f1: u64 = f1; let _: It = It::EpochAdvanced { number: f0, floor: f1 }; } It::GrantsChanged { member: f0, grants: f1 } => { let f0: hivemind_node::http::model::MemberRef = f0; let f1: Vec<String> = f1; let _: It = It::GrantsChanged { member: f0, grants: f1 }; } It::GrantsSwitched { enabled: f0 } => { let f0: bool = f0; let _: It = It::GrantsSwitched { enabled: f0 }; } It::CredentialCreated { credential: f0, label: f1, right: f2, grants: f3 } => { let f0: String = f0; let f1: String = f1; let f2: Option<String> = f2; let f3: Vec<String> = f3; let _: It = It::CredentialCreated { credential: f0, label: f1, right: f2, grants: f3 }; } It::CredentialChanged { credential: f0, right: f1, grants: f2 } => { let f0: String = f0; let f1: Option<String> = f1; let f2: Vec<String> = f2; let _: It = It::CredentialChanged { credential: f0, right: f1, grants: f2 }; } It::CredentialRevoked { credential: f0 } => { let f0: String = f0; let _: It = It::CredentialRevoked { credential: f0 }; } It::TokenRevoked { token: f0 } => { let f0: String = f0; let _: It = It::TokenRevoked { token: f0 }; } It::PermissionsChanged { member: f0 } => { let f0: hivemind_node::http::model::MemberRef = f0; let _: It = It::PermissionsChanged { member: f0 }; } It::CaAnnounced { fingerprint: f0 } => { let f0: String = f0; let _: It = It::CaAnnounced { fingerprint: f0 }; } It::CaKeyHeld { member: f0 } => { let f0: hivemind_node::http::model::MemberRef = f0; let _: It = It::CaKeyHeld { member: f0 }; } It::CaRetired {  } => { let _: It = It::CaRetired {  }; } It::RecoveryKeyReplaced {  } => { let _: It = It::RecoveryKeyReplaced {  }; } It::RecoveryAcknowledged {  } => { let _: It = It::RecoveryAcknowledged {  }; } It::FeatureEnabled { feature: f0 } => { let f0: String = f0; let _: It = It::FeatureEnabled { feature: f0 }; } It::MemberUpdated { member: f0, roles: f1, voter_eligible: f2, features: f3 } => { let f0: hivemind_node::http::model::MemberRef = f0; let f1: Vec<String> = f1; let f2: bool = f2; let f3: Vec<String> = f3; let _: It = It::MemberUpdated { member: f0, roles: f1, voter_eligible: f2, features: f3 }; } It::Drained { member: f0, reason: f1 } => { let f0: hivemind_node::http::model::MemberRef = f0; let f1: Option<String> = f1; let _: It = It::Drained { member: f0, reason: f1 }; } It::Resumed { member: f0 } => { let f0: hivemind_node::http::model::MemberRef = f0; let _: It = It::Resumed { member: f0 }; } It::RegionChanged { region: f0, voters: f1 } => { let f0: String = f0; let f1: Vec<hivemind_node::http::model::MemberRef> = f1; let _: It = It::RegionChanged { region: f0, voters: f1 }; } It::RegionDeleted { region: f0 } => { let f0: String = f0; let _: It = It::RegionDeleted { region: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::EventPage as It;
    { fn content(value: It) { match value { It { events: f0, gap: f1, next: f2, more: f3 } => { let f0: Vec<hivemind_node::http::model::LoggedEvent> = f0; let f1: Option<hivemind_node::http::model::Gap> = f1; let f2: Option<String> = f2; let f3: bool = f3; let _: It = It { events: f0, gap: f1, next: f2, more: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Gap as It;
    { fn content(value: It) { match value { It { after: f0, until: f1, reason: f2 } => { let f0: Option<String> = f0; let f1: String = f1; let f2: String = f2; let _: It = It { after: f0, until: f1, reason: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::LeaveReason as It;
    { fn content(value: It) { match value { It::Failed {  } => { let _: It = It::Failed {  }; } It::Requested {  } => { let _: It = It::Requested {  }; } It::Evicted {  } => { let _: It = It::Evicted {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::LoggedEvent as It;
    { fn content(value: It) { match value { It { position: f0, time_ms: f1, event: f2 } => { let f0: String = f0; let f1: Option<u64> = f1; let f2: hivemind_node::http::model::Event = f2; let _: It = It { position: f0, time_ms: f1, event: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Feature as It;
    { fn content(value: It) { match value { It { name: f0, summary: f1, enabled: f2, unsupported_by: f3 } => { let f0: String = f0; let f1: Option<String> = f1; let f2: bool = f2; let f3: Vec<String> = f3; let _: It = It { name: f0, summary: f1, enabled: f2, unsupported_by: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::FeatureResult as It;
    { fn content(value: It) { match value { It { feature: f0, outcome: f1, position: f2 } => { let f0: String = f0; let f1: hivemind_node::http::model::ActionOutcome = f1; let f2: String = f2; let _: It = It { feature: f0, outcome: f1, position: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Features as It;
    { fn content(value: It) { match value { It { features: f0, complete: f1 } => { let f0: Vec<hivemind_node::http::model::Feature> = f0; let f1: bool = f1; let _: It = It { features: f0, complete: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::GrantsSetting as It;
    { fn content(value: It) { match value { It { enabled: f0 } => { let f0: bool = f0; let _: It = It { enabled: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::SwitchedGrants as It;
    { fn content(value: It) { match value { It { enabled: f0, outcome: f1, position: f2, unconfirmed: f3 } => { let f0: bool = f0; let f1: hivemind_node::http::model::ActionOutcome = f1; let f2: String = f2; let f3: Vec<String> = f3; let _: It = It { enabled: f0, outcome: f1, position: f2, unconfirmed: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::DrainBody as It;
    { fn content(value: It) { match value { It { reason: f0 } => { let f0: Option<String> = f0; let _: It = It { reason: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::HostServicesResult as It;
    { fn content(value: It) { match value { It { services: f0, dry_run: f1 } => { let f0: Vec<String> = f0; let f1: bool = f1; let _: It = It { services: f0, dry_run: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ReportBody as It;
    { fn content(value: It) { match value { It { status: f0, output: f1 } => { let f0: hivemind_node::http::model::ReportedStatus = f0; let f1: String = f1; let _: It = It { status: f0, output: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ReportedStatus as It;
    { fn content(value: It) { match value { It::Passing {  } => { let _: It = It::Passing {  }; } It::Warning {  } => { let _: It = It::Warning {  }; } It::Failing {  } => { let _: It = It::Failing {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ServiceBody as It;
    { fn content(value: It) { match value { It { name: f0, port: f1, tags: f2, weight: f3, when_all_fail: f4, check: f5, check_ttl: f6, check_interval: f7, check_timeout: f8, check_failures: f9, check_successes: f10, check_body: f11, check_verify: f12 } => { let f0: String = f0; let f1: u16 = f1; let f2: Vec<String> = f2; let f3: Option<u16> = f3; let f4: Option<String> = f4; let f5: Option<hivemind_node::http::model::ServiceCheck> = f5; let f6: Option<u32> = f6; let f7: Option<u32> = f7; let f8: Option<u32> = f8; let f9: Option<u32> = f9; let f10: Option<u32> = f10; let f11: Option<String> = f11; let f12: Option<bool> = f12; let _: It = It { name: f0, port: f1, tags: f2, weight: f3, when_all_fail: f4, check: f5, check_ttl: f6, check_interval: f7, check_timeout: f8, check_failures: f9, check_successes: f10, check_body: f11, check_verify: f12 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ServiceCheck as It;
    { fn content(value: It) { match value { It::Url { 0: f0 } => { let f0: String = f0; let _: It = It::Url { 0: f0 }; } It::Program { 0: f0 } => { let f0: Vec<String> = f0; let _: It = It::Program { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::HistoryEntry as It;
    { fn content(value: It) { match value { It { at_ms: f0, kind: f1 } => { let f0: Option<u64> = f0; let f1: hivemind_node::http::model::HistoryEntryKind = f1; let _: It = It { at_ms: f0, kind: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::HistoryEntryKind as It;
    { fn content(value: It) { match value { It::Committed { position: f0, event: f1 } => { let f0: String = f0; let f1: hivemind_node::http::model::Event = f1; let _: It = It::Committed { position: f0, event: f1 }; } It::Unreachable {  } => { let _: It = It::Unreachable {  }; } It::Reachable {  } => { let _: It = It::Reachable {  }; } It::FailureReported { reporter: f0 } => { let f0: hivemind_node::http::model::MemberRef = f0; let _: It = It::FailureReported { reporter: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::MemberHistory as It;
    { fn content(value: It) { match value { It { name: f0, member: f1, observed_by: f2, is_leader: f3, leader: f4, observed_since_ms: f5, problems: f6, discarded: f7, entries: f8 } => { let f0: String = f0; let f1: Option<hivemind_node::http::model::Member> = f1; let f2: String = f2; let f3: bool = f3; let f4: Option<hivemind_node::http::model::MemberRef> = f4; let f5: u64 = f5; let f6: Vec<hivemind_node::http::model::MemberProblem> = f6; let f7: u64 = f7; let f8: Vec<hivemind_node::http::model::HistoryEntry> = f8; let _: It = It { name: f0, member: f1, observed_by: f2, is_leader: f3, leader: f4, observed_since_ms: f5, problems: f6, discarded: f7, entries: f8 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Member as It;
    { fn content(value: It) { match value { It { id: f0, name: f1, public_key: f2, addresses: f3, behind_nat: f4, roles: f5, state: f6, restarting_until_ms: f7, drained: f8, drain_reason: f9, voting_status: f10, voter_eligible: f11, grants: f12, neighborhood: f13, joined_index: f14 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: Vec<std::net::SocketAddr> = f3; let f4: bool = f4; let f5: Vec<String> = f5; let f6: hivemind_node::http::model::MemberState = f6; let f7: Option<u64> = f7; let f8: bool = f8; let f9: Option<String> = f9; let f10: hivemind_node::http::model::VotingStatus = f10; let f11: bool = f11; let f12: Vec<String> = f12; let f13: Option<u32> = f13; let f14: u64 = f14; let _: It = It { id: f0, name: f1, public_key: f2, addresses: f3, behind_nat: f4, roles: f5, state: f6, restarting_until_ms: f7, drained: f8, drain_reason: f9, voting_status: f10, voter_eligible: f11, grants: f12, neighborhood: f13, joined_index: f14 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::MemberRef as It;
    { fn content(value: It) { match value { It { id: f0, name: f1 } => { let f0: String = f0; let f1: Option<String> = f1; let _: It = It { id: f0, name: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::MemberState as It;
    { fn content(value: It) { match value { It::Reachable {  } => { let _: It = It::Reachable {  }; } It::Unreachable {  } => { let _: It = It::Unreachable {  }; } It::Restarting {  } => { let _: It = It::Restarting {  }; } It::Unknown {  } => { let _: It = It::Unknown {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Members as It;
    { fn content(value: It) { match value { It { members: f0, total: f1, complete: f2, next: f3 } => { let f0: Vec<hivemind_node::http::model::Member> = f0; let f1: u64 = f1; let f2: bool = f2; let f3: Option<String> = f3; let _: It = It { members: f0, total: f1, complete: f2, next: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Neighborhood as It;
    { fn content(value: It) { match value { It { id: f0, created_index: f1, members: f2 } => { let f0: u32 = f0; let f1: u64 = f1; let f2: Vec<hivemind_node::http::model::MemberRef> = f2; let _: It = It { id: f0, created_index: f1, members: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Neighborhoods as It;
    { fn content(value: It) { match value { It { neighborhoods: f0, total: f1, complete: f2 } => { let f0: Vec<hivemind_node::http::model::Neighborhood> = f0; let f1: u32 = f1; let f2: bool = f2; let _: It = It { neighborhoods: f0, total: f1, complete: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Voter as It;
    { fn content(value: It) { match value { It { member: f0, voting_status: f1, state: f2, voter_override: f3 } => { let f0: hivemind_node::http::model::MemberRef = f0; let f1: hivemind_node::http::model::VotingStatus = f1; let f2: hivemind_node::http::model::MemberState = f2; let f3: Option<hivemind_node::http::model::VoterOverride> = f3; let _: It = It { member: f0, voting_status: f1, state: f2, voter_override: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::VoterOverride as It;
    { fn content(value: It) { match value { It::Always {  } => { let _: It = It::Always {  }; } It::Never {  } => { let _: It = It::Never {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Voters as It;
    { fn content(value: It) { match value { It { voters: f0, leader: f1, term: f2 } => { let f0: Vec<hivemind_node::http::model::Voter> = f0; let f1: Option<hivemind_node::http::model::MemberRef> = f1; let f2: u64 = f2; let _: It = It { voters: f0, leader: f1, term: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::VotingStatus as It;
    { fn content(value: It) { match value { It::None {  } => { let _: It = It::None {  }; } It::Learner {  } => { let _: It = It::Learner {  }; } It::Voter {  } => { let _: It = It::Voter {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::MemberProblem as It;
    { fn content(value: It) { match value { It { member: f0, problem: f1 } => { let f0: String = f0; let f1: hivemind_node::http::model::Problem = f1; let _: It = It { member: f0, problem: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Problem as It;
    { fn content(value: It) { match value { It { kind: f0, message: f1, since_ms: f2, since: f3 } => { let f0: String = f0; let f1: String = f1; let f2: u64 = f2; let f3: String = f3; let _: It = It { kind: f0, message: f1, since_ms: f2, since: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Problems as It;
    { fn content(value: It) { match value { It { problems: f0, complete: f1 } => { let f0: Vec<hivemind_node::http::model::MemberProblem> = f0; let f1: bool = f1; let _: It = It { problems: f0, complete: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::PrometheusTargets as It;
    { fn content(value: It) { match value { It { targets: f0, labels: f1 } => { let f0: Vec<String> = f0; let f1: std::collections::BTreeMap<String, String> = f1; let _: It = It { targets: f0, labels: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Consumer as It;
    { fn content(value: It) { match value { It { name: f0, filter: f1, ack_timeout_s: f2, max_attempts: f3, max_pending: f4, revision: f5, lag: f6, pending: f7, failed: f8, gaps: f9 } => { let f0: String = f0; let f1: String = f1; let f2: u64 = f2; let f3: u32 = f3; let f4: u32 = f4; let f5: u64 = f5; let f6: u64 = f6; let f7: u64 = f7; let f8: u64 = f8; let f9: u64 = f9; let _: It = It { name: f0, filter: f1, ack_timeout_s: f2, max_attempts: f3, max_pending: f4, revision: f5, lag: f6, pending: f7, failed: f8, gaps: f9 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ConsumerBody as It;
    { fn content(value: It) { match value { It { filter: f0, ack_timeout_s: f1, max_attempts: f2, max_pending: f3, from: f4 } => { let f0: Option<String> = f0; let f1: Option<u32> = f1; let f2: Option<u32> = f2; let f3: Option<u32> = f3; let f4: Option<String> = f4; let _: It = It { filter: f0, ack_timeout_s: f1, max_attempts: f2, max_pending: f3, from: f4 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ConsumerDetail as It;
    { fn content(value: It) { match value { It { consumer: f0, failed_records: f1 } => { let f0: hivemind_node::http::model::Consumer = f0; let f1: Vec<hivemind_node::http::model::FailedRecord> = f1; let _: It = It { consumer: f0, failed_records: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Consumers as It;
    { fn content(value: It) { match value { It { consumers: f0 } => { let f0: Vec<hivemind_node::http::model::Consumer> = f0; let _: It = It { consumers: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::DeliveredRecord as It;
    { fn content(value: It) { match value { It { record: f0, attempt: f1 } => { let f0: hivemind_node::http::model::Record = f0; let f1: u32 = f1; let _: It = It { record: f0, attempt: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::FailedRecord as It;
    { fn content(value: It) { match value { It { revision: f0, subject: f1, time_ms: f2, attempts: f3 } => { let f0: u64 = f0; let f1: String = f1; let f2: u64 = f2; let f3: u32 = f3; let _: It = It { revision: f0, subject: f1, time_ms: f2, attempts: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::FetchBody as It;
    { fn content(value: It) { match value { It { done: f0, failed: f1, returned: f2, retry_after_s: f3, max: f4, reader: f5 } => { let f0: Vec<u64> = f0; let f1: Vec<u64> = f1; let f2: Vec<u64> = f2; let f3: Option<u32> = f3; let f4: Option<u16> = f4; let f5: Option<String> = f5; let _: It = It { done: f0, failed: f1, returned: f2, retry_after_s: f3, max: f4, reader: f5 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Fetched as It;
    { fn content(value: It) { match value { It { records: f0, gap: f1 } => { let f0: Vec<hivemind_node::http::model::DeliveredRecord> = f0; let f1: bool = f1; let _: It = It { records: f0, gap: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::KeyPage as It;
    { fn content(value: It) { match value { It { records: f0, revision: f1, next: f2 } => { let f0: Vec<hivemind_node::http::model::Record> = f0; let f1: u64 = f1; let f2: Option<String> = f2; let _: It = It { records: f0, revision: f1, next: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::NewRecord as It;
    { fn content(value: It) { match value { It { subject: f0, text: f1, base64: f2, expected: f3, ttl_s: f4, deleted: f5 } => { let f0: String = f0; let f1: Option<String> = f1; let f2: Option<String> = f2; let f3: Option<u64> = f3; let f4: Option<u64> = f4; let f5: bool = f5; let _: It = It { subject: f0, text: f1, base64: f2, expected: f3, ttl_s: f4, deleted: f5 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Record as It;
    { fn content(value: It) { match value { It { subject: f0, revision: f1, text: f2, base64: f3, deleted: f4, author: f5, time_ms: f6, expires_ms: f7 } => { let f0: String = f0; let f1: u64 = f1; let f2: Option<String> = f2; let f3: Option<String> = f3; let f4: bool = f4; let f5: String = f5; let f6: u64 = f6; let f7: Option<u64> = f7; let _: It = It { subject: f0, revision: f1, text: f2, base64: f3, deleted: f4, author: f5, time_ms: f6, expires_ms: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RecordBatch as It;
    { fn content(value: It) { match value { It { records: f0 } => { let f0: Vec<hivemind_node::http::model::NewRecord> = f0; let _: It = It { records: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RecordPage as It;
    { fn content(value: It) { match value { It { records: f0, gap: f1, next: f2, more: f3 } => { let f0: Vec<hivemind_node::http::model::Record> = f0; let f1: Option<hivemind_node::http::model::Gap> = f1; let f2: u64 = f2; let f3: bool = f3; let _: It = It { records: f0, gap: f1, next: f2, more: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Stream as It;
    { fn content(value: It) { match value { It { name: f0, table: f1, keep_s: f2, max_records: f3, max_bytes: f4, records: f5, subjects: f6, bytes: f7, revision: f8, consumers: f9 } => { let f0: String = f0; let f1: bool = f1; let f2: Option<u64> = f2; let f3: Option<u64> = f3; let f4: Option<u64> = f4; let f5: u64 = f5; let f6: u64 = f6; let f7: u64 = f7; let f8: u64 = f8; let f9: u64 = f9; let _: It = It { name: f0, table: f1, keep_s: f2, max_records: f3, max_bytes: f4, records: f5, subjects: f6, bytes: f7, revision: f8, consumers: f9 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::StreamBody as It;
    { fn content(value: It) { match value { It { table: f0, keep_s: f1, max_records: f2, max_bytes: f3 } => { let f0: bool = f0; let f1: Option<u64> = f1; let f2: Option<u64> = f2; let f3: Option<u64> = f3; let _: It = It { table: f0, keep_s: f1, max_records: f2, max_bytes: f3 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Streams as It;
    { fn content(value: It) { match value { It { streams: f0 } => { let f0: Vec<hivemind_node::http::model::Stream> = f0; let _: It = It { streams: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Written as It;
    { fn content(value: It) { match value { It { revision: f0, count: f1 } => { let f0: u64 = f0; let f1: u32 = f1; let _: It = It { revision: f0, count: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RecoveryBody as It;
    { fn content(value: It) { match value { It { statement: f0 } => { let f0: String = f0; let _: It = It { statement: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RecoveryKeyBody as It;
    { fn content(value: It) { match value { It { public_key: f0 } => { let f0: String = f0; let _: It = It { public_key: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RecoveryKeyResult as It;
    { fn content(value: It) { match value { It { outcome: f0, position: f1 } => { let f0: hivemind_node::http::model::ActionOutcome = f0; let f1: String = f1; let _: It = It { outcome: f0, position: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RecoveryPlan as It;
    { fn content(value: It) { match value { It { position: f0, lost_voters: f1, running_voters: f2, statement: f3 } => { let f0: String = f0; let f1: Vec<hivemind_node::http::model::MemberRef> = f1; let f2: Vec<hivemind_node::http::model::MemberRef> = f2; let f3: String = f3; let _: It = It { position: f0, lost_voters: f1, running_voters: f2, statement: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RecoveryResult as It;
    { fn content(value: It) { match value { It { generation: f0, statement: f1 } => { let f0: u32 = f0; let f1: String = f1; let _: It = It { generation: f0, statement: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Region as It;
    { fn content(value: It) { match value { It { name: f0, size: f1, ready: f2, hosts: f3 } => { let f0: String = f0; let f1: u64 = f1; let f2: bool = f2; let f3: Vec<hivemind_node::http::model::RegionHost> = f3; let _: It = It { name: f0, size: f1, ready: f2, hosts: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RegionBody as It;
    { fn content(value: It) { match value { It { voters: f0 } => { let f0: Option<u8> = f0; let _: It = It { voters: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RegionHost as It;
    { fn content(value: It) { match value { It { member: f0, voter: f1, state: f2 } => { let f0: hivemind_node::http::model::MemberRef = f0; let f1: bool = f1; let f2: hivemind_node::http::model::MemberState = f2; let _: It = It { member: f0, voter: f1, state: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Regions as It;
    { fn content(value: It) { match value { It { regions: f0 } => { let f0: Vec<hivemind_node::http::model::Region> = f0; let _: It = It { regions: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Application as It;
    { fn content(value: It) { match value { It { name: f0, config: f1, updated_at: f2, others: f3 } => { let f0: String = f0; let f1: serde_json::value::Value = f1; let f2: Option<String> = f2; let f3: serde_json::map::Map<String, serde_json::value::Value> = f3; let _: It = It { name: f0, config: f1, updated_at: f2, others: f3 }; } } } }
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Lease as It;
    { fn content(value: It) { match value { It { name: f0, token: f1, updated_at: f2, expires_at: f3 } => { let f0: String = f0; let f1: u64 = f1; let f2: Option<String> = f2; let f3: Option<String> = f3; let _: It = It { name: f0, token: f1, updated_at: f2, expires_at: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::LeaseBody as It;
    { fn content(value: It) { match value { It { name: f0, token: f1 } => { let f0: String = f0; let f1: Option<u64> = f1; let _: It = It { name: f0, token: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RegisteredHost as It;
    { fn content(value: It) { match value { It { name: f0, endpoints: f1, bound_to_member: f2, master: f3, updated_at: f4, others: f5 } => { let f0: String = f0; let f1: std::collections::BTreeMap<String, String> = f1; let f2: bool = f2; let f3: bool = f3; let f4: Option<String> = f4; let f5: serde_json::map::Map<String, serde_json::value::Value> = f5; let _: It = It { name: f0, endpoints: f1, bound_to_member: f2, master: f3, updated_at: f4, others: f5 }; } } } }
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RegisteredService as It;
    { fn content(value: It) { match value { It { hosts: f0 } => { let f0: Vec<String> = f0; let _: It = It { hosts: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::WebHook as It;
    { fn content(value: It) { match value { It { name: f0, endpoint: f1, secret: f2, parked: f3, others: f4 } => { let f0: String = f0; let f1: String = f1; let f2: Option<String> = f2; let f3: Option<String> = f3; let f4: serde_json::map::Map<String, serde_json::value::Value> = f4; let _: It = It { name: f0, endpoint: f1, secret: f2, parked: f3, others: f4 }; } } } }
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::CancelBody as It;
    { fn content(value: It) { match value { It { force: f0 } => { let f0: bool = f0; let _: It = It { force: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::HostMethod as It;
    { fn content(value: It) { match value { It { name: f0, summary: f1, keys: f2 } => { let f0: String = f0; let f1: String = f1; let f2: Vec<String> = f2; let _: It = It { name: f0, summary: f1, keys: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::PossibleTarget as It;
    { fn content(value: It) { match value { It { name: f0, reachable: f1, roles: f2, services: f3, labels: f4, methods: f5 } => { let f0: String = f0; let f1: bool = f1; let f2: Vec<String> = f2; let f3: Vec<String> = f3; let f4: Vec<String> = f4; let f5: Vec<hivemind_node::http::model::HostMethod> = f5; let _: It = It { name: f0, reachable: f1, roles: f2, services: f3, labels: f4, methods: f5 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::PossibleTargets as It;
    { fn content(value: It) { match value { It { hosts: f0 } => { let f0: Vec<hivemind_node::http::model::PossibleTarget> = f0; let _: It = It { hosts: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Run as It;
    { fn content(value: It) { match value { It { id: f0, author: f1, key: f2, time_ms: f3, expires_ms: f4, method: f5, domain: f6, arguments: f7, user: f8, folder: f9, variables: f10, targets: f11, at_once: f12, active: f13, succeeded: f14, failed: f15, cancelled: f16 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: u64 = f3; let f4: u64 = f4; let f5: String = f5; let f6: String = f6; let f7: Vec<String> = f7; let f8: Option<String> = f8; let f9: Option<String> = f9; let f10: Vec<String> = f10; let f11: u32 = f11; let f12: u32 = f12; let f13: u32 = f13; let f14: u32 = f14; let f15: u32 = f15; let f16: Option<String> = f16; let _: It = It { id: f0, author: f1, key: f2, time_ms: f3, expires_ms: f4, method: f5, domain: f6, arguments: f7, user: f8, folder: f9, variables: f10, targets: f11, at_once: f12, active: f13, succeeded: f14, failed: f15, cancelled: f16 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RunBody as It;
    { fn content(value: It) { match value { It { signed: f0, targets: f1 } => { let f0: String = f0; let f1: Vec<String> = f1; let _: It = It { signed: f0, targets: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RunDetail as It;
    { fn content(value: It) { match value { It { run: f0, targets: f1, unreachable: f2, next: f3, more: f4 } => { let f0: hivemind_node::http::model::Run = f0; let f1: Vec<hivemind_node::http::model::RunTarget> = f1; let f2: Option<Vec<String>> = f2; let f3: u64 = f3; let f4: bool = f4; let _: It = It { run: f0, targets: f1, unreachable: f2, next: f3, more: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RunOutput as It;
    { fn content(value: It) { match value { It { base64: f0, total: f1 } => { let f0: String = f0; let f1: u64 = f1; let _: It = It { base64: f0, total: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RunOutputSummary as It;
    { fn content(value: It) { match value { It { bytes: f0, sha256: f1, excerpt: f2 } => { let f0: u64 = f0; let f1: String = f1; let f2: String = f2; let _: It = It { bytes: f0, sha256: f1, excerpt: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RunRef as It;
    { fn content(value: It) { match value { It { id: f0 } => { let f0: String = f0; let _: It = It { id: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RunTarget as It;
    { fn content(value: It) { match value { It { host: f0, subject: f1, state: f2, since_ms: f3, waits_for: f4, exit_status: f5, reason: f6, output: f7 } => { let f0: String = f0; let f1: String = f1; let f2: hivemind_node::http::model::RunTargetState = f2; let f3: u64 = f3; let f4: Option<String> = f4; let f5: Option<i32> = f5; let f6: Option<String> = f6; let f7: Option<hivemind_node::http::model::RunOutputSummary> = f7; let _: It = It { host: f0, subject: f1, state: f2, since_ms: f3, waits_for: f4, exit_status: f5, reason: f6, output: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RunTargetState as It;
    { fn content(value: It) { match value { It::Waiting {  } => { let _: It = It::Waiting {  }; } It::Taken {  } => { let _: It = It::Taken {  }; } It::Running {  } => { let _: It = It::Running {  }; } It::Done {  } => { let _: It = It::Done {  }; } It::Refused {  } => { let _: It = It::Refused {  }; } It::Cancelled {  } => { let _: It = It::Cancelled {  }; } It::Expired {  } => { let _: It = It::Expired {  }; } It::Interrupted {  } => { let _: It = It::Interrupted {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Runs as It;
    { fn content(value: It) { match value { It { runs: f0, next: f1 } => { let f0: Vec<hivemind_node::http::model::Run> = f0; let f1: Option<u64> = f1; let _: It = It { runs: f0, next: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::SelectedTargets as It;
    { fn content(value: It) { match value { It { cluster: f0, targets: f1, admitted: f2 } => { let f0: String = f0; let f1: Vec<String> = f1; let f2: u32 = f2; let _: It = It { cluster: f0, targets: f1, admitted: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::SelectorBody as It;
    { fn content(value: It) { match value { It { names: f0, roles: f1, services: f2, labels: f3 } => { let f0: Vec<String> = f0; let f1: Vec<String> = f1; let f2: Vec<String> = f2; let f3: Vec<String> = f3; let _: It = It { names: f0, roles: f1, services: f2, labels: f3 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Certificate as It;
    { fn content(value: It) { match value { It { expires_ms: f0, expires: f1, renewal_overdue: f2 } => { let f0: u64 = f0; let f1: String = f1; let f2: bool = f2; let _: It = It { expires_ms: f0, expires: f1, renewal_overdue: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Condition as It;
    { fn content(value: It) { match value { It { degraded: f0, stale: f1, incomplete: f2 } => { let f0: bool = f0; let f1: bool = f1; let f2: bool = f2; let _: It = It { degraded: f0, stale: f1, incomplete: f2 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Phase as It;
    { fn content(value: It) { match value { It::Starting {  } => { let _: It = It::Starting {  }; } It::Joining {  } => { let _: It = It::Joining {  }; } It::Resuming {  } => { let _: It = It::Resuming {  }; } It::Member {  } => { let _: It = It::Member {  }; } It::Resyncing {  } => { let _: It = It::Resyncing {  }; } It::Stopped {  } => { let _: It = It::Stopped {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Readiness as It;
    { fn content(value: It) { match value { It { phase: f0, degraded: f1, leader_last_contact_ms: f2 } => { let f0: hivemind_node::http::model::Phase = f0; let f1: bool = f1; let f2: u64 = f2; let _: It = It { phase: f0, degraded: f1, leader_last_contact_ms: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Role as It;
    { fn content(value: It) { match value { It { name: f0, admitted: f1, publishes: f2, subscribes: f3, applied: f4, failures: f5, error: f6 } => { let f0: String = f0; let f1: bool = f1; let f2: Vec<String> = f2; let f3: Vec<String> = f3; let f4: u64 = f4; let f5: u64 = f5; let f6: Option<String> = f6; let _: It = It { name: f0, admitted: f1, publishes: f2, subscribes: f3, applied: f4, failures: f5, error: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Status as It;
    { fn content(value: It) { match value { It { version: f0, name: f1, id: f2, cluster_id: f3, phase: f4, voting_status: f5, leader: f6, term: f7, position: f8, leader_last_contact_ms: f9, condition: f10, drained: f11, drain_reason: f12, members: f13, neighborhoods: f14, configs: f15, own_config_seq: f16, dropped_frames: f17, table_copies: f18, problems: f19, certificate: f20, roles: f21 } => { let f0: String = f0; let f1: String = f1; let f2: Option<String> = f2; let f3: Option<String> = f3; let f4: hivemind_node::http::model::Phase = f4; let f5: hivemind_node::http::model::VotingStatus = f5; let f6: Option<hivemind_node::http::model::MemberRef> = f6; let f7: u64 = f7; let f8: Option<String> = f8; let f9: Option<u64> = f9; let f10: hivemind_node::http::model::Condition = f10; let f11: bool = f11; let f12: Option<String> = f12; let f13: u64 = f13; let f14: u32 = f14; let f15: u64 = f15; let f16: u64 = f16; let f17: u64 = f17; let f18: Vec<hivemind_node::http::model::TableCopy> = f18; let f19: Vec<hivemind_node::http::model::Problem> = f19; let f20: Option<hivemind_node::http::model::Certificate> = f20; let f21: Vec<hivemind_node::http::model::Role> = f21; let _: It = It { version: f0, name: f1, id: f2, cluster_id: f3, phase: f4, voting_status: f5, leader: f6, term: f7, position: f8, leader_last_contact_ms: f9, condition: f10, drained: f11, drain_reason: f12, members: f13, neighborhoods: f14, configs: f15, own_config_seq: f16, dropped_frames: f17, table_copies: f18, problems: f19, certificate: f20, roles: f21 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::TableCopy as It;
    { fn content(value: It) { match value { It { region: f0, table: f1, keys: f2, bytes: f3, stale_since: f4 } => { let f0: String = f0; let f1: String = f1; let f2: u64 = f2; let f3: u64 = f3; let f4: Option<String> = f4; let _: It = It { region: f0, table: f1, keys: f2, bytes: f3, stale_since: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::AdmittedHost as It;
    { fn content(value: It) { match value { It { name: f0, public_key: f1, roles: f2, voter: f3, grants: f4, token: f5, member: f6, last_seen_ms: f7 } => { let f0: String = f0; let f1: String = f1; let f2: Vec<String> = f2; let f3: bool = f3; let f4: Vec<String> = f4; let f5: Option<String> = f5; let f6: bool = f6; let f7: u64 = f7; let _: It = It { name: f0, public_key: f1, roles: f2, voter: f3, grants: f4, token: f5, member: f6, last_seen_ms: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::AdmittedHosts as It;
    { fn content(value: It) { match value { It { hosts: f0, complete: f1, next: f2 } => { let f0: Vec<hivemind_node::http::model::AdmittedHost> = f0; let f1: bool = f1; let f2: Option<String> = f2; let _: It = It { hosts: f0, complete: f1, next: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::ChangedCredential as It;
    { fn content(value: It) { match value { It { credential: f0, outcome: f1, position: f2, unconfirmed: f3 } => { let f0: hivemind_node::http::model::Credential = f0; let f1: hivemind_node::http::model::ActionOutcome = f1; let f2: String = f2; let f3: Vec<String> = f3; let _: It = It { credential: f0, outcome: f1, position: f2, unconfirmed: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Credential as It;
    { fn content(value: It) { match value { It { id: f0, label: f1, right: f2, grants: f3 } => { let f0: String = f0; let f1: String = f1; let f2: Option<hivemind_node::http::model::Right> = f2; let f3: Vec<String> = f3; let _: It = It { id: f0, label: f1, right: f2, grants: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::CredentialBody as It;
    { fn content(value: It) { match value { It { label: f0, right: f1, grants: f2 } => { let f0: String = f0; let f1: Option<hivemind_node::http::model::Right> = f1; let f2: Option<Vec<String>> = f2; let _: It = It { label: f0, right: f1, grants: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::CredentialRights as It;
    { fn content(value: It) { match value { It { right: f0, grants: f1 } => { let f0: Option<hivemind_node::http::model::Right> = f0; let f1: Option<Vec<String>> = f1; let _: It = It { right: f0, grants: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Credentials as It;
    { fn content(value: It) { match value { It { credentials: f0 } => { let f0: Vec<hivemind_node::http::model::Credential> = f0; let _: It = It { credentials: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::DryRunResult as It;
    { fn content(value: It) { match value { It { outcome: f0, position: f1 } => { let f0: hivemind_node::http::model::ActionOutcome = f0; let f1: String = f1; let _: It = It { outcome: f0, position: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::NewCredential as It;
    { fn content(value: It) { match value { It { id: f0, secret: f1, unconfirmed: f2 } => { let f0: String = f0; let f1: String = f1; let f2: Vec<String> = f2; let _: It = It { id: f0, secret: f1, unconfirmed: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::NewToken as It;
    { fn content(value: It) { match value { It { id: f0, token: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { id: f0, token: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RevokeResult as It;
    { fn content(value: It) { match value { It { id: f0, outcome: f1, position: f2, unconfirmed: f3 } => { let f0: String = f0; let f1: hivemind_node::http::model::ActionOutcome = f1; let f2: String = f2; let f3: Vec<String> = f3; let _: It = It { id: f0, outcome: f1, position: f2, unconfirmed: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Right as It;
    { fn content(value: It) { match value { It::Read {  } => { let _: It = It::Read {  }; } It::Write {  } => { let _: It = It::Write {  }; } It::Admin {  } => { let _: It = It::Admin {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::RoleSectionKinds as It;
    { fn content(value: It) { match value { It { role: f0, publishes: f1, subscribes: f2 } => { let f0: String = f0; let f1: Option<Vec<String>> = f1; let f2: Option<Vec<String>> = f2; let _: It = It { role: f0, publishes: f1, subscribes: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Token as It;
    { fn content(value: It) { match value { It { id: f0, label: f1, roles: f2, section_kinds: f3, voter: f4, grants: f5, expires_ms: f6, expires: f7, uses_left: f8 } => { let f0: String = f0; let f1: String = f1; let f2: Vec<String> = f2; let f3: Vec<hivemind_node::http::model::RoleSectionKinds> = f3; let f4: bool = f4; let f5: Vec<String> = f5; let f6: u64 = f6; let f7: String = f7; let f8: u32 = f8; let _: It = It { id: f0, label: f1, roles: f2, section_kinds: f3, voter: f4, grants: f5, expires_ms: f6, expires: f7, uses_left: f8 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::TokenBody as It;
    { fn content(value: It) { match value { It { label: f0, roles: f1, publishes: f2, subscribes: f3, voter: f4, grants: f5, ttl_s: f6, uses: f7 } => { let f0: String = f0; let f1: Vec<String> = f1; let f2: Option<Vec<String>> = f2; let f3: Option<Vec<String>> = f3; let f4: bool = f4; let f5: Option<Vec<String>> = f5; let f6: u64 = f6; let f7: u32 = f7; let _: It = It { label: f0, roles: f1, publishes: f2, subscribes: f3, voter: f4, grants: f5, ttl_s: f6, uses: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::model::Tokens as It;
    { fn content(value: It) { match value { It { tokens: f0 } => { let f0: Vec<hivemind_node::http::model::Token> = f0; let _: It = It { tokens: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::HttpBindError as It;
    { fn content(value: It) { match value { It::NotLoopback { address: f0 } => { let f0: std::net::SocketAddr = f0; let _: It = It::NotLoopback { address: f0 }; } It::InUse { address: f0 } => { let f0: std::net::SocketAddr = f0; let _: It = It::InUse { address: f0 }; } It::System { address: f0, source: f1 } => { let f0: std::net::SocketAddr = f0; let f1: std::io::Error = f1; let _: It = It::System { address: f0, source: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::Anonymous as It;
    { fn content(value: It) { match value { It::None {  } => { let _: It = It::None {  }; } It::Read {  } => { let _: It = It::Read {  }; } It::Write {  } => { let _: It = It::Write {  }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::UnixSocketError as It;
    { fn content(value: It) { match value { It::NotSocket { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::NotSocket { path: f0 }; } It::InUse { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::InUse { path: f0 }; } It::System { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::System { path: f0, source: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Node as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: It, a1: std::time::Duration) { let _: Result<(), hivemind_node::MembershipError> = <It>::stop_for(a0, a1).await; } }
    { async fn call(a0: It) { let _: Result<(), hivemind_node::Error> = <It>::run_until_signal(a0).await; } }
    { fn call(a0: &str, a1: impl std::convert::Into<std::path::PathBuf>) { let _: hivemind_node::NodeBuilder = <It>::join(a0, a1); } }
    { fn call(a0: hivemind_node::NodeName) { let _: hivemind_node::NodeBuilder = <It>::builder(a0); } }
    { fn call(a0: &It) { let _: &hivemind_node::NodeHandle = <It>::handle(a0); } }
    { fn call(a0: &It) { let _: std::net::SocketAddr = <It>::local_addr(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::PublicKey = <It>::public(a0); } }
    { fn call(a0: &It) { let _: &hivemind_node::transport::PartitionFilter = <It>::filter(a0); } }
    { async fn call(a0: It) { let _: hivemind_node::StopReason = <It>::stop(a0).await; } }
    { async fn call(a0: It) { let _: hivemind_node::StopReason = <It>::kill(a0).await; } } };
const _: fn() = || { use hivemind_node::DEFAULT_PORT as It;
    { let _: u16 = It; } };
const _: fn() = || { use hivemind_node::NodeBuilder as It;
    { fn has<T: Send + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: impl std::convert::Into<std::path::PathBuf>) { let _: It = <It>::token_file(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::JoinToken) { let _: It = <It>::token(a0, a1); } }
    { fn call(a0: It, a1: impl std::convert::Into<std::sync::Arc<hivemind_node::certificates::CertificateAuthority>>) { let _: It = <It>::new_cluster(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::Service) { let _: It = <It>::offers(a0, a1); } }
    { fn call<S: hivemind_node::Section>(a0: It) { let _: It = <It>::publishes::<S>(a0); } }
    { fn call(a0: It, a1: impl std::convert::Into<hivemind_node::InstalledRole>) { let _: It = <It>::role(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::runs::Commands) { let _: It = <It>::commands(a0, a1); } }
    { fn call(a0: It, a1: std::net::SocketAddr) { let _: It = <It>::listen(a0, a1); } }
    { fn call(a0: It, a1: impl std::iter::IntoIterator<Item = std::net::SocketAddr>) { let _: It = <It>::advertise(a0, a1); } }
    { fn call(a0: It, a1: bool) { let _: It = <It>::behind_nat(a0, a1); } }
    { fn call<S: std::convert::Into<hivemind_node::Seed>>(a0: It, a1: impl std::iter::IntoIterator<Item = S>) { let _: It = <It>::seeds::<S>(a0, a1); } }
    { fn call(a0: It, a1: bool) { let _: It = <It>::voter(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::RegionName) { let _: It = <It>::region(a0, a1); } }
    { fn call(a0: It, a1: impl std::convert::Into<std::path::PathBuf>) { let _: It = <It>::data_dir(a0, a1); } }
    { fn call(a0: It) { let _: It = <It>::in_memory(a0); } }
    { fn call(a0: It, a1: hivemind_node::certificates::NodeIdentity) { let _: It = <It>::identity(a0, a1); } }
    { fn call(a0: It, a1: std::sync::Arc<hivemind_node::certificates::CertificateAuthority>) { let _: It = <It>::certificate_authority(a0, a1); } }
    { fn call(a0: It) { let _: It = <It>::bootstrap(a0); } }
    { fn call(a0: It, a1: bool) { let _: It = <It>::certify_addresses(a0, a1); } }
    { fn call(a0: It) { let _: It = <It>::retry_roles(a0); } }
    { fn call(a0: It, a1: hivemind_core::groups::InstalledGroup) { let _: It = <It>::raft_group(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::Settings) { let _: It = <It>::settings(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::transport::TransportSettings) { let _: It = <It>::transport_settings(a0, a1); } }
    { fn call(a0: It, a1: tokio::runtime::Handle) { let _: It = <It>::protocol_runtime(a0, a1); } }
    { async fn call(a0: It) { let _: Result<hivemind_node::Node, hivemind_node::NodeStartError> = <It>::start(a0).await; } } };
const _: fn() = || { use hivemind_node::Error as It;
    { fn has<T: Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call<E: std::error::Error + 'static>(a0: &It) { let _: Option<&E> = <It>::downcast_ref::<E>(a0); } } };
const _: fn() = || { use hivemind_node::NodePublishError as It;
    { fn content(value: It) { match value { It::Invalid { 0: f0 } => { let f0: hivemind_node::SectionError = f0; let _: It = It::Invalid { 0: f0 }; } It::Refused { 0: f0 } => { let f0: hivemind_core::machine::PublishError = f0; let _: It = It::Refused { 0: f0 }; } It::Stopped {  } => { let _: It = It::Stopped {  }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::NodeStartError as It;
    { fn content(value: It) { match value { It::Name { name: f0, source: f1 } => { let f0: String = f0; let f1: hivemind_core::error::NameError = f1; let _: It = It::Name { name: f0, source: f1 }; } It::NoStorage { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::NoStorage { 0: f0 }; } It::NoCertificate { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::NoCertificate { 0: f0 }; } It::TokenFile { 0: f0 } => { let f0: hivemind_node::TokenFileError = f0; let _: It = It::TokenFile { 0: f0 }; } It::Service { 0: f0 } => { let f0: hivemind_node::SectionError = f0; let _: It = It::Service { 0: f0 }; } It::Publish { 0: f0 } => { let f0: hivemind_node::NodePublishError = f0; let _: It = It::Publish { 0: f0 }; } It::NoAddress { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::NoAddress { 0: f0 }; } It::OtherKey { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::OtherKey { 0: f0 }; } It::OtherCluster { found: f0, expected: f1 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: hivemind_core::ids::ClusterId = f1; let _: It = It::OtherCluster { found: f0, expected: f1 }; } It::NoAuthority {  } => { let _: It = It::NoAuthority {  }; } It::Key { 0: f0 } => { let f0: hivemind_node::node_keys::KeyError = f0; let _: It = It::Key { 0: f0 }; } It::Authority { 0: f0 } => { let f0: hivemind_node::certificates::CaError = f0; let _: It = It::Authority { 0: f0 }; } It::RunsElsewhere { name: f0, address: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: std::net::SocketAddr = f1; let _: It = It::RunsElsewhere { name: f0, address: f1 }; } It::Enroll { 0: f0 } => { let f0: hivemind_node::enroll::EnrollError = f0; let _: It = It::Enroll { 0: f0 }; } It::AuthorityFolder { 0: f0 } => { let f0: hivemind_node::certificates::CertificateFileError = f0; let _: It = It::AuthorityFolder { 0: f0 }; } It::Storage { 0: f0 } => { let f0: hivemind_node::storage::OpenError = f0; let _: It = It::Storage { 0: f0 }; } It::Bind { 0: f0 } => { let f0: hivemind_node::transport::BindError = f0; let _: It = It::Bind { 0: f0 }; } It::Role { role: f0, reason: f1 } => { let f0: hivemind_node::SectionKind = f0; let f1: String = f1; let _: It = It::Role { role: f0, reason: f1 }; } It::Machine { 0: f0 } => { let f0: hivemind_core::machine::StartError = f0; let _: It = It::Machine { 0: f0 }; } It::Panicked { 0: f0 } => { let f0: String = f0; let _: It = It::Panicked { 0: f0 }; } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::ReadError as It;
    { fn content(value: It) { match value { It::Unavailable {  } => { let _: It = It::Unavailable {  }; } It::Stopped {  } => { let _: It = It::Stopped {  }; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::NodeHandle as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: &It) { let _: Result<(hivemind_node::certificates::Fingerprint,hivemind_node::Position,), hivemind_node::CaRotationError> = <It>::rotate_ca(a0).await; } }
    { async fn call(a0: &It, a1: bool) { let _: hivemind_core::wire::command::Outcome = <It>::retire_former_ca(a0, a1).await; } }
    { fn call(a0: &It) { let _: Option<std::sync::Arc<hivemind_node::View>> = <It>::view(a0); } }
    { async fn call(a0: &mut It) { let _: Option<std::sync::Arc<hivemind_node::View>> = <It>::changed(a0).await; } }
    { async fn call(a0: &It, a1: impl std::ops::FnMut(&hivemind_node::View) -> bool) { let _: Option<std::sync::Arc<hivemind_node::View>> = <It>::wait_for_view(a0, a1).await; } }
    { fn call(a0: &It) { let _: hivemind_node::NodeStatus = <It>::status(a0); } }
    { async fn call(a0: &It, a1: impl std::ops::FnMut(&hivemind_node::NodeStatus) -> bool) { let _: Option<hivemind_node::NodeStatus> = <It>::wait_for_status(a0, a1).await; } }
    { async fn call(a0: &It, a1: impl hivemind_node::IntoSections) { let _: Result<hivemind_node::Seq, hivemind_node::NodePublishError> = <It>::publish(a0, a1).await; } }
    { async fn call(a0: &It) { let _: Result<hivemind_node::Position, hivemind_node::ReadError> = <It>::read(a0).await; } }
    { fn call(a0: &It) { let _: hivemind_node::Feed<hivemind_node::AppliedEvent> = <It>::events(a0); } }
    { async fn call(a0: &It) { let _: hivemind_node::StopReason = <It>::stopped(a0).await; } }
    { fn call(a0: &It, a1: &str) { let _: hivemind_node::client::RegionClient = <It>::region(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_node::runs::RunClient = <It>::runs(a0); } }
    { fn call(a0: &It) { let _: Option<std::time::Duration> = <It>::time_since_leader_contact(a0); } }
    { async fn call(a0: &It) { let _: Option<(Vec<hivemind_core::problem::MemberProblem>,bool,)> = <It>::problems(a0).await; } }
    { fn call(a0: &It, a1: hivemind_core::problem::ProblemKind, a2: &str, a3: Vec<String>) { let _: () = <It>::replace_problems(a0, a1, a2, a3); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::Validity> = <It>::certificate(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_core::role::Metric> = <It>::role_metrics(a0); } }
    { fn call<T: Send + Sync + 'static>(a0: &It) { let _: Option<std::sync::Arc<T>> = <It>::role_handle::<T>(a0); } }
    { fn call(a0: &It, a1: hivemind_node::runs::Commands) { let _: () = <It>::set_commands(a0, a1); } }
    { async fn call(a0: &It, a1: hivemind_core::wire::command::Command) { let _: hivemind_core::wire::command::Outcome = <It>::propose(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_core::ids::GroupId, a2: impl std::convert::Into<hivemind_core::message::GroupRequest>) { let _: hivemind_core::message::GroupOutcome = <It>::propose_to_group(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: hivemind_core::ids::Index) { let _: Vec<hivemind_node::NodeId> = <It>::confirm_at_voters(a0, a1).await; } }
    { async fn call<D: hivemind_core::groups::ReplicatedData>(a0: &It, a1: hivemind_core::ids::GroupId) { let _: Option<D> = <It>::read_group::<D>(a0, a1).await; } }
    { fn call(a0: &It) { let _: Vec<hivemind_node::CopyStatus> = <It>::table_copies(a0); } }
    { async fn call(a0: &It) { let _: Option<Vec<hivemind_core::wire::access::TokenInfo>> = <It>::tokens(a0).await; } }
    { async fn call(a0: &It) { let _: Option<Vec<hivemind_core::wire::access::EnrolledKey>> = <It>::admitted(a0).await; } }
    { async fn call(a0: &It) { let _: Option<Vec<(hivemind_node::NodeId,hivemind_core::wire::command::VoterOverride,)>> = <It>::voter_overrides(a0).await; } }
    { async fn call(a0: &It) { let _: Vec<hivemind_core::wire::event::LogEvent> = <It>::history(a0).await; } }
    { async fn call(a0: &It, a1: hivemind_core::ids::PublicKey) { let _: Option<hivemind_node::NodeName> = <It>::admitted_name(a0, a1).await; } }
    { fn call(a0: &It) { let _: hivemind_node::Feed<std::sync::Arc<hivemind_core::context::Report>> = <It>::reports(a0); } }
    { async fn call(a0: &It) { let _: Result<std::sync::Arc<hivemind_node::View>, hivemind_node::JoinError> = <It>::joined(a0).await; } }
    { async fn call(a0: &It) { let _: Result<(), hivemind_node::MembershipError> = <It>::leave(a0).await; } }
    { async fn call(a0: &It, a1: u16) { let _: Option<Result<hivemind_node::RecoveryStatement, hivemind_core::machine::RecoveryError>> = <It>::plan_recovery(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_node::RecoveryStatement) { let _: Option<Result<(), hivemind_core::machine::RecoveryError>> = <It>::recover(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_node::JoinTokenRequest) { let _: Result<hivemind_node::JoinToken, hivemind_node::SecretCreationError> = <It>::create_token(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_core::wire::label::Label, a2: Option<hivemind_core::wire::access::Right>, a3: hivemind_core::wire::grants::Grants) { let _: Result<hivemind_node::NewCredential, hivemind_node::SecretCreationError> = <It>::create_credential(a0, a1, a2, a3).await; } }
    { fn call(a0: &It, a1: &str) { let _: Option<(hivemind_core::wire::access::CredentialId,Option<hivemind_core::wire::access::Right>,)> = <It>::right_of(a0, a1); } } };
const _: fn() = || { use hivemind_node::DEFAULT_RESTART_GRACE as It;
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_node::JoinError as It;
    { fn content(value: It) { match value { It::NoAnswer { 0: f0 } => { let f0: Vec<hivemind_node::Seed> = f0; let _: It = It::NoAnswer { 0: f0 }; } It::NoDecision {  } => { let _: It = It::NoDecision {  }; } It::Stopped { 0: f0 } => { let f0: hivemind_node::StopReason = f0; let _: It = It::Stopped { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::MembershipError as It;
    { fn content(value: It) { match value { It::NotAMember {  } => { let _: It = It::NotAMember {  }; } It::Refused { 0: f0 } => { let f0: hivemind_core::wire::command::Refusal = f0; let _: It = It::Refused { 0: f0 }; } It::OutcomeUnknown {  } => { let _: It = It::OutcomeUnknown {  }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::node_keys::KeyError as It;
    { fn content(value: It) { match value { It::NoRandomness {  } => { let _: It = It::NoRandomness {  }; } It::Malformed {  } => { let _: It = It::Malformed {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::ApplyStatus as It;
    { fn content(value: It) { match value { It { applied: f0, failures: f1, error: f2, .. } => { let f0: u64 = f0; let f1: u64 = f1; let f2: Option<String> = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs as It; };
const _: fn() = || { use hivemind_node::runs::RunClient as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: &str) { let _: It = <It>::with_credential(a0, a1); } }
    { async fn call(a0: &It, a1: hivemind_node::runs::HostSelector) { let _: Result<hivemind_node::runs::Selection, hivemind_node::runs::RunClientError> = <It>::select(a0, a1).await; } }
    { async fn call(a0: &It, a1: Option<hivemind_node::NodeName>) { let _: Result<Vec<hivemind_node::runs::KnownHost>, hivemind_node::runs::RunClientError> = <It>::hosts(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunSpec, a2: Vec<hivemind_node::NodeName>, a3: &hivemind_node::runs::SigningKey) { let _: Result<hivemind_node::runs::RunId, hivemind_node::runs::RunClientError> = <It>::start(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunId, a2: bool) { let _: Result<(), hivemind_node::runs::RunClientError> = <It>::cancel(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: hivemind_node::client::SubjectFilter, a2: Option<hivemind_node::runs::RunId>, a3: u32) { let _: Result<Vec<hivemind_node::runs::RunSummary>, hivemind_node::runs::RunClientError> = <It>::list(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunId, a2: u64, a3: bool) { let _: Result<hivemind_node::runs::RunChanges, hivemind_node::runs::RunClientError> = <It>::changes(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunId) { let _: Result<std::collections::BTreeMap<hivemind_node::NodeName, hivemind_node::runs::TargetResult>, hivemind_node::runs::RunClientError> = <It>::wait(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunId) { let _: Result<Vec<hivemind_node::NodeName>, hivemind_node::runs::RunClientError> = <It>::unreachable(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunId, a2: hivemind_node::NodeName, a3: u64) { let _: Result<hivemind_node::runs::OutputChunk, hivemind_node::runs::RunClientError> = <It>::output(a0, a1, a2, a3).await; } } };
const _: fn() = || { use hivemind_node::runs::RunClientError as It;
    { fn content(value: It) { match value { It::Region { 0: f0 } => { let f0: hivemind_node::client::ClientError = f0; let _: It = It::Region { 0: f0 }; } It::Question { 0: f0 } => { let f0: hivemind_node::runs::QuestionError = f0; let _: It = It::Question { 0: f0 }; } It::Spec { 0: f0 } => { let f0: hivemind_node::runs::RunSpecError = f0; let _: It = It::Spec { 0: f0 }; } It::Signature {  } => { let _: It = It::Signature {  }; } It::Clock { seconds: f0 } => { let f0: u64 = f0; let _: It = It::Clock { seconds: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::Selection as It;
    { fn content(value: It) { match value { It { names: f0, admitted: f1 } => { let f0: Vec<hivemind_node::NodeName> = f0; let f1: u32 = f1; let _: It = It { names: f0, admitted: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::Call as It;
    { fn content(value: It) { match value { It { id: f0, domain: f1, arguments: f2, .. } => { let f0: hivemind_node::runs::RunId = f0; let f1: hivemind_node::runs::MethodName = f1; let f2: Vec<String> = f2; } } } }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: &It, a1: impl std::convert::Into<Vec<u8>>) { let _: () = <It>::print(a0, a1).await; } } };
const _: fn() = || { use hivemind_node::runs::Commands as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: hivemind_core::runs::AllowRule) { let _: It = <It>::allow(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::label(a0, a1); } }
    { fn call(a0: It, a1: impl std::convert::Into<std::path::PathBuf>) { let _: It = <It>::methods_in(a0, a1); } }
    { fn call<F>(a0: It, a1: &str, a2: &str, a3: impl std::ops::Fn(hivemind_node::runs::Call) -> F + Send + Sync + 'static) where F: std::future::Future<Output = i32> + Send + 'static { let _: It = <It>::method::<F>(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_node::runs::SigningKey as It;
    { fn has<T: Send + Sync + std::fmt::Debug + std::str::FromStr>() {} has::<It>(); }
    { fn call() { let _: It = <It>::generate(); } }
    { fn call(a0: &It) { let _: String = <It>::public(a0); } }
    { fn call(a0: &It) { let _: String = <It>::to_secret_text(a0); } }
    { fn call(a0: &It, a1: hivemind_node::runs::RunSpec, a2: &[hivemind_node::NodeName], a3: hivemind_core::ids::ClusterId, a4: hivemind_core::time::Timestamp) { let _: hivemind_core::wire::run::SignedRun = <It>::sign(a0, a1, a2, a3, a4); } } };
const _: fn() = || { use hivemind_node::runs::SigningKeyError as It;
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Seed as It;
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::str::FromStr>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<std::net::SocketAddr> = <It>::address(a0); } } };
const _: fn() = || { use hivemind_node::SeedError as It;
    { fn content(value: It) { match value { It::Neither { text: f0 } => { let f0: String = f0; let _: It = It::Neither { text: f0 }; } It::Port { text: f0 } => { let f0: String = f0; let _: It = It::Port { text: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Services as It;
    { fn call<F, E>(a0: F) where F: std::ops::FnMut(&[hivemind_node::ServiceInstance]) -> Result<(), E> + Send + 'static, E: std::convert::Into<hivemind_core::role::BoxError> { let _: It<F> = <It<F>>::new(a0); } } };
const _: fn() = || { use hivemind_node::settings_file as It; };
const _: fn() = || { use hivemind_node::settings_file::DEFAULT_CONFIG as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::settings_file::DEFAULT_CONFIG_DIR as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::settings_file::DEFAULT_DATA_DIR as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::settings_file::HttpTable as It;
    { fn content(value: It) { match value { It { listen: f0, anonymous: f1, plaintext: f2, plaintext_anonymous: f3, allowed_hosts: f4, max_rate: f5, park_web_hooks_after: f6, socket: f7 } => { let f0: std::net::SocketAddr = f0; let f1: hivemind_node::http::Anonymous = f1; let f2: Vec<std::net::SocketAddr> = f2; let f3: hivemind_node::http::Anonymous = f3; let f4: Vec<String> = f4; let f5: u32 = f5; let f6: std::time::Duration = f6; let f7: std::path::PathBuf = f7; let _: It = It { listen: f0, anonymous: f1, plaintext: f2, plaintext_anonymous: f3, allowed_hosts: f4, max_rate: f5, park_web_hooks_after: f6, socket: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::LogFormat as It;
    { fn content(value: It) { match value { It::Text {  } => { let _: It = It::Text {  }; } It::Json {  } => { let _: It = It::Json {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::LogLevel as It;
    { fn content(value: It) { match value { It::Error {  } => { let _: It = It::Error {  }; } It::Warn {  } => { let _: It = It::Warn {  }; } It::Info {  } => { let _: It = It::Info {  }; } It::Debug {  } => { let _: It = It::Debug {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::LogTable as It;
    { fn content(value: It) { match value { It { level: f0, format: f1 } => { let f0: hivemind_node::settings_file::LogLevel = f0; let f1: hivemind_node::settings_file::LogFormat = f1; let _: It = It { level: f0, format: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::NodeSettings as It;
    { fn content(value: It) { match value { It { name: f0, data_dir: f1, listen: f2, addresses: f3, behind_nat: f4, voter: f5, regions: f6, seeds: f7, restart_grace: f8, min_free_bytes: f9, http: f10, roles: f11, syslog: f12, commands: f13, log: f14 } => { let f0: hivemind_node::NodeName = f0; let f1: std::path::PathBuf = f1; let f2: std::net::SocketAddr = f2; let f3: Vec<std::net::SocketAddr> = f3; let f4: bool = f4; let f5: bool = f5; let f6: Vec<hivemind_node::RegionName> = f6; let f7: Vec<hivemind_node::Seed> = f7; let f8: std::time::Duration = f8; let f9: u64 = f9; let f10: hivemind_node::settings_file::HttpTable = f10; let f11: std::collections::BTreeMap<String, hivemind_core::role::RoleSettings> = f11; let f12: hivemind_node::settings_file::SyslogTable = f12; let f13: hivemind_node::settings_file::CommandsTable = f13; let f14: hivemind_node::settings_file::LogTable = f14; let _: It = It { name: f0, data_dir: f1, listen: f2, addresses: f3, behind_nat: f4, voter: f5, regions: f6, seeds: f7, restart_grace: f8, min_free_bytes: f9, http: f10, roles: f11, syslog: f12, commands: f13, log: f14 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &std::path::Path) { let _: Result<It, hivemind_node::settings_file::SettingsFileError> = <It>::load(a0); } }
    { fn call(a0: &str) { let _: Result<It, Vec<hivemind_node::settings_file::InvalidSetting>> = <It>::parse(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_node::InstalledRole> = <It>::create_roles(a0); } }
    { fn call(a0: &It, a1: &It) { let _: Vec<String> = <It>::needs_restart(a0, a1); } } };
const _: fn() = || { use hivemind_node::settings_file::SOCKET_FILE as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::settings_file::CommandsTable as It;
    { fn content(value: It) { match value { It { allow: f0, methods: f1, service: f2, labels: f3 } => { let f0: Vec<hivemind_core::runs::AllowRule> = f0; let f1: std::path::PathBuf = f1; let f2: std::path::PathBuf = f2; let f3: Vec<String> = f3; let _: It = It { allow: f0, methods: f1, service: f2, labels: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::InvalidSetting as It;
    { fn content(value: It) { match value { It { line: f0, key: f1, problem: f2 } => { let f0: usize = f0; let f1: String = f1; let f2: String = f2; let _: It = It { line: f0, key: f1, problem: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::SettingsFileError as It;
    { fn content(value: It) { match value { It::Unreadable { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Unreadable { path: f0, source: f1 }; } It::Invalid { path: f0, problems: f1 } => { let f0: std::path::PathBuf = f0; let f1: Vec<hivemind_node::settings_file::InvalidSetting> = f1; let _: It = It::Invalid { path: f0, problems: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::settings_reference as It;
    { fn call() { let _: String = It(); } } };
const _: fn() = || { use hivemind_node::settings_file::settings_template as It;
    { fn call<P: std::convert::AsRef<str>>(a0: &[(P,String,)]) { let _: String = It::<P>(a0); } } };
const _: fn() = || { use hivemind_node::storage::OpenError as It;
    { fn content(value: It) { match value { It::NotWritable { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::NotWritable { path: f0 }; } It::NotADirectory { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::NotADirectory { path: f0 }; } It::NotADataFolder { path: f0, found: f1 } => { let f0: std::path::PathBuf = f0; let f1: String = f1; let _: It = It::NotADataFolder { path: f0, found: f1 }; } It::OtherOwner { path: f0, owner: f1, group: f2 } => { let f0: std::path::PathBuf = f0; let f1: u32 = f1; let f2: u32 = f2; let _: It = It::OtherOwner { path: f0, owner: f1, group: f2 }; } It::InUse { path: f0, by: f1 } => { let f0: std::path::PathBuf = f0; let f1: Option<u32> = f1; let _: It = It::InUse { path: f0, by: f1 }; } It::NewerFormat { found: f0, supported: f1 } => { let f0: u32 = f0; let f1: u32 = f1; let _: It = It::NewerFormat { found: f0, supported: f1 }; } It::Damaged { file: f0, why: f1, repair: f2 } => { let f0: std::path::PathBuf = f0; let f1: String = f1; let f2: String = f2; let _: It = It::Damaged { file: f0, why: f1, repair: f2 }; } It::DiskFull { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::DiskFull { path: f0 }; } It::Io { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Io { path: f0, source: f1 }; } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::SourceAddress as It;
    { fn content(value: It) { match value { It::Unix { 0: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::Unix { 0: f0 }; } It::Udp { 0: f0 } => { let f0: std::net::SocketAddr = f0; let _: It = It::Udp { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::SyslogServer as It;
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::str::FromStr>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::SyslogSource as It;
    { fn content(value: It) { match value { It { domain: f0, address: f1 } => { let f0: String = f0; let f1: hivemind_node::settings_file::SourceAddress = f1; let _: It = It { domain: f0, address: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::str::FromStr>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::SyslogTable as It;
    { fn content(value: It) { match value { It { listen: f0, max_rate: f1, forward: f2 } => { let f0: Vec<hivemind_node::settings_file::SyslogSource> = f0; let f1: u32 = f1; let f2: Vec<hivemind_node::settings_file::SyslogServer> = f2; let _: It = It { listen: f0, max_rate: f1, forward: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::testing as It; };
const _: fn() = || { use hivemind_node::testing::TestCluster as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: u16) { let _: Result<It, hivemind_node::testing::TestClusterError> = <It>::start(a0).await; } }
    { fn call(a0: &It) { let _: _ = <It>::names(a0); } }
    { fn call(a0: &It, a1: &str) { let _: Result<&hivemind_node::NodeHandle, hivemind_node::testing::TestClusterError> = <It>::node(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_node::testing::Views = <It>::views(a0); } }
    { async fn call(a0: &It, a1: &str) { let _: Option<String> = <It>::region_leader(a0, a1).await; } }
    { async fn call(a0: &It, a1: &str, a2: impl std::ops::FnMut(&hivemind_node::testing::Views) -> bool) { let _: Result<hivemind_node::testing::Views, hivemind_node::testing::TestClusterError> = <It>::wait_for(a0, a1, a2).await; } }
    { async fn call(a0: &mut It, a1: &str) { let _: Result<(), hivemind_node::testing::TestClusterError> = <It>::kill(a0, a1).await; } }
    { async fn call(a0: &mut It, a1: &str) { let _: Result<(), hivemind_node::testing::TestClusterError> = <It>::restart(a0, a1).await; } }
    { fn call(a0: &It, a1: &[&str]) { let _: Result<(), hivemind_node::testing::TestClusterError> = <It>::isolate(a0, a1); } }
    { fn call(a0: &It) { let _: () = <It>::heal(a0); } }
    { async fn call(a0: It) { let _: () = <It>::stop(a0).await; } } };
const _: fn() = || { use hivemind_node::testing::TestClusterError as It;
    { fn content(value: It) { match value { It::Size { 0: f0 } => { let f0: u16 = f0; let _: It = It::Size { 0: f0 }; } It::Folder { 0: f0 } => { let f0: std::io::Error = f0; let _: It = It::Folder { 0: f0 }; } It::Authority { 0: f0 } => { let f0: hivemind_node::certificates::CaError = f0; let _: It = It::Authority { 0: f0 }; } It::Start { name: f0, source: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::NodeStartError = f1; let _: It = It::Start { name: f0, source: f1 }; } It::NoSuchNode { typed: f0, known: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::NoSuchNode { typed: f0, known: f1 }; } It::NotRunning { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::NotRunning { 0: f0 }; } It::Timeout { what: f0, bound: f1, nodes: f2 } => { let f0: String = f0; let f1: std::time::Duration = f1; let f2: String = f2; let _: It = It::Timeout { what: f0, bound: f1, nodes: f2 }; } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::testing::Views as It; };
const _: fn() = || { use hivemind_node::testing::MAX_NODES as It;
    { let _: u16 = It; } };
const _: fn() = || { use hivemind_node::testing::TestClusterOptions as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u16) { let _: It = <It>::new(a0); } }
    { fn call(a0: It, a1: u16) { let _: It = <It>::voters(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::Settings) { let _: It = <It>::settings(a0, a1); } }
    { fn call(a0: It, a1: std::time::Duration) { let _: It = <It>::patience(a0, a1); } }
    { fn call(a0: It, a1: impl std::ops::Fn(&hivemind_node::NodeName, hivemind_node::NodeBuilder) -> hivemind_node::NodeBuilder + Send + Sync + 'static) { let _: It = <It>::configure(a0, a1); } }
    { async fn call(a0: It) { let _: Result<hivemind_node::testing::TestCluster, hivemind_node::testing::TestClusterError> = <It>::start(a0).await; } } };
const _: fn() = || { use hivemind_node::transport::BindError as It;
    { fn content(value: It) { match value { It::Address { address: f0, source: f1 } => { let f0: std::net::SocketAddr = f0; let f1: std::io::Error = f1; let _: It = It::Address { address: f0, source: f1 }; } It::Identity { 0: f0 } => { let f0: hivemind_node::transport::IdentityError = f0; let _: It = It::Identity { 0: f0 }; } It::NoRandomness {  } => { let _: It = It::NoRandomness {  }; } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::transport::ConnectionRefusal as It;
    { fn content(value: It) { match value { It::NoCertificate {  } => { let _: It = It::NoCertificate {  }; } It::OtherCa {  } => { let _: It = It::OtherCa {  }; } It::Handshake {  } => { let _: It = It::Handshake {  }; } It::OtherKey {  } => { let _: It = It::OtherKey {  }; } It::SelfConnection {  } => { let _: It = It::SelfConnection {  }; } It::TooMany {  } => { let _: It = It::TooMany {  }; } It::Malformed {  } => { let _: It = It::Malformed {  }; } It::NotEnrolling {  } => { let _: It = It::NotEnrolling {  }; } It::OtherVersion {  } => { let _: It = It::OtherVersion {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { let _ = &<It>::ALL; }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } } };
const _: fn() = || { use hivemind_node::transport::DiscardReason as It;
    { fn content(value: It) { match value { It::NoRoute {  } => { let _: It = It::NoRoute {  }; } It::Unreachable {  } => { let _: It = It::Unreachable {  }; } It::BacklogFull {  } => { let _: It = It::BacklogFull {  }; } It::QueueFull {  } => { let _: It = It::QueueFull {  }; } It::TooLarge {  } => { let _: It = It::TooLarge {  }; } It::Closed {  } => { let _: It = It::Closed {  }; } It::Blocked {  } => { let _: It = It::Blocked {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { let _ = &<It>::ALL; }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } } };
const _: fn() = || { use hivemind_node::transport::FrameTraffic as It;
    { fn content(value: It) { match value { It { frames: f0, bytes: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It { frames: f0, bytes: f1 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::transport::TrafficByChannel as It;
    { fn content(value: It) { match value { It { datagram: f0, ordered: f1, bulk: f2 } => { let f0: hivemind_node::transport::FrameTraffic = f0; let f1: hivemind_node::transport::FrameTraffic = f1; let f2: hivemind_node::transport::FrameTraffic = f2; let _: It = It { datagram: f0, ordered: f1, bulk: f2 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::TransportStats as It; { use hivemind_node::transport::TransportStats; }
    { fn content(value: It) { match value { It { open: f0, dialed: f1, accepted: f2, dial_failures: f3, busy_peers: f4, datagrams_by_stream: f5, sent: f6, received: f7, discarded: f8, refused: f9, .. } => { let f0: usize = f0; let f1: u64 = f1; let f2: u64 = f2; let f3: u64 = f3; let f4: u64 = f4; let f5: u64 = f5; let f6: hivemind_node::transport::TrafficByChannel = f6; let f7: hivemind_node::transport::TrafficByChannel = f7; let f8: std::collections::BTreeMap<hivemind_node::transport::DiscardReason, u64> = f8; let f9: std::collections::BTreeMap<hivemind_node::transport::ConnectionRefusal, u64> = f9; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::transport::IdentityError as It;
    { fn content(value: It) { match value { It::Ca {  } => { let _: It = It::Ca {  }; } It::Certificate { 0: f0 } => { let f0: rustls::Error = f0; let _: It = It::Certificate { 0: f0 }; } It::OtherKey {  } => { let _: It = It::OtherKey {  }; } It::CipherSuite { 0: f0 } => { let _: It = It::CipherSuite { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_observer::Observer as It;
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_observer::ROLE as It;
    { let _: hivemind_core::role::RoleDescriptor = It; } };
const _: fn() = || { use hivemind_process::Limits as It;
    { fn content(value: It) { match value { It { output: f0, memory: f1, processes: f2, file_size: f3 } => { let f0: usize = f0; let f1: u64 = f1; let f2: u64 = f2; let f3: u64 = f3; let _: It = It { output: f0, memory: f1, processes: f2, file_size: f3 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_process::DEFAULT_PATH as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_process::Process as It;
    { fn content(value: It) { match value { It { program: f0, arguments: f1, folder: f2, environment: f3, deadline: f4, limits: f5, user: f6 } => { let f0: std::path::PathBuf = f0; let f1: Vec<std::ffi::OsString> = f1; let f2: std::path::PathBuf = f2; let f3: std::collections::BTreeMap<std::ffi::OsString, std::ffi::OsString> = f3; let f4: std::time::Duration = f4; let f5: hivemind_process::Limits = f5; let f6: Option<(u32,u32,)> = f6; let _: It = It { program: f0, arguments: f1, folder: f2, environment: f3, deadline: f4, limits: f5, user: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call<S: std::convert::Into<std::ffi::OsString>>(a0: impl std::iter::IntoIterator<Item = S>) { let _: It = <It>::new::<S>(a0); } }
    { async fn call(a0: &It) { let _: Result<hivemind_process::ProcessOutput, hivemind_process::ProcessError> = <It>::run(a0).await; } }
    { async fn call(a0: &It, a1: &tokio::sync::mpsc::Sender<Vec<u8>>, a2: impl std::future::Future<Output = ()>) { let _: Result<hivemind_process::ProcessEnd, hivemind_process::ProcessError> = <It>::stream(a0, a1, a2).await; } } };
const _: fn() = || { use hivemind_process::ProcessEnd as It;
    { fn content(value: It) { match value { It::Exited { 0: f0 } => { let f0: i32 = f0; let _: It = It::Exited { 0: f0 }; } It::Signaled { 0: f0 } => { let f0: i32 = f0; let _: It = It::Signaled { 0: f0 }; } It::DeadlineExceeded {  } => { let _: It = It::DeadlineExceeded {  }; } It::OutputLimitExceeded {  } => { let _: It = It::OutputLimitExceeded {  }; } It::Stopped {  } => { let _: It = It::Stopped {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_process::ProcessError as It;
    { fn content(value: It) { match value { It::NotExecutable { program: f0, reason: f1 } => { let f0: std::path::PathBuf = f0; let f1: String = f1; let _: It = It::NotExecutable { program: f0, reason: f1 }; } It::System { 0: f0 } => { let f0: std::io::Error = f0; let _: It = It::System { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_process::ProcessOutput as It;
    { fn content(value: It) { match value { It { end: f0, stdout: f1, stderr: f2 } => { let f0: hivemind_process::ProcessEnd = f0; let f1: Vec<u8> = f1; let f2: Vec<u8> = f2; let _: It = It { end: f0, stdout: f1, stderr: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_process::process_tree as It; };
const _: fn() = || { use hivemind_process::process_tree::adopt_orphans as It;
    { fn call() { let _: std::io::Result<()> = It(); } } };
const _: fn() = || { use hivemind_process::process_tree::reap_orphans as It;
    { fn call(a0: Option<u32>) { let _: () = It(a0); } } };
const _: fn() = || { use hivemind_process::process_tree::stop_all as It;
    { async fn call(a0: std::time::Duration) { let _: () = It(a0).await; } } };
const _: fn() = || { use hivemind_process::process_tree::terminate_all as It;
    { fn call() { let _: () = It(); } } };
const _: fn() = || { use hivemind_process::Unprotected as It;
    { fn content(value: It) { match value { It::Owner { path: f0, owner: f1 } => { let f0: std::path::PathBuf = f0; let f1: u32 = f1; let _: It = It::Owner { path: f0, owner: f1 }; } It::Writable { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::Writable { path: f0 }; } It::System { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::System { path: f0, source: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_process::check_protected as It;
    { fn call(a0: &std::path::Path) { let _: Result<(), hivemind_process::Unprotected> = It(a0); } } };
const _: fn() = || { use hivemind_sections::DEFAULT_WEIGHT as It;
    { let _: u16 = It; } };
const _: fn() = || { use hivemind_sections::DnsRecord as It;
    { fn content(value: It) { match value { It { name: f0, ttl: f1, data: f2 } => { let f0: String = f0; let f1: u32 = f1; let f2: hivemind_sections::RecordData = f2; let _: It = It { name: f0, ttl: f1, data: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::DnsSection as It;
    { fn content(value: It) { match value { It { records: f0 } => { let f0: Vec<hivemind_sections::DnsRecord> = f0; let _: It = It { records: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::Health as It;
    { fn content(value: It) { match value { It { status: f0, output: f1 } => { let f0: hivemind_sections::HealthStatus = f0; let f1: String = f1; let _: It = It { status: f0, output: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::HealthStatus as It;
    { fn content(value: It) { match value { It::Passing {  } => { let _: It = It::Passing {  }; } It::Warning {  } => { let _: It = It::Warning {  }; } It::Failing {  } => { let _: It = It::Failing {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::HostSection as It; { use hivemind_sections::HostSection; }
    { fn content(value: It) { match value { It { addresses: f0 } => { let f0: Vec<std::net::IpAddr> = f0; let _: It = It { addresses: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::HttpRoute as It;
    { fn content(value: It) { match value { It { names: f0, path: f1, service: f2, certificate: f3, headers: f4 } => { let f0: Vec<String> = f0; let f1: String = f1; let f2: String = f2; let f3: Option<String> = f3; let f4: std::collections::BTreeMap<String, String> = f4; let _: It = It { names: f0, path: f1, service: f2, certificate: f3, headers: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Result<(), hivemind_node::SectionError> = <It>::check_limits(a0); } }
    { fn call(a0: &It) { let _: Option<std::borrow::Cow<'_, str>> = <It>::decoded_path(a0); } } };
const _: fn() = || { use hivemind_sections::HttpSection as It;
    { fn content(value: It) { match value { It { routes: f0 } => { let f0: Vec<hivemind_sections::HttpRoute> = f0; let _: It = It { routes: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::IntoSections as It; { use hivemind_sections::IntoSections; }
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self:  { fn into_sections(self: Self) -> Result<Vec<hivemind_core::wire::host_config::Section>, hivemind_node::SectionError> { loop {} } } } };
const _: fn() = || { use hivemind_sections::PRIVATE_REVERSE_ZONES as It;
    { let _: &[&str] = It; } };
const _: fn() = || { use hivemind_sections::RecordData as It;
    { fn content(value: It) { match value { It::A { 0: f0 } => { let f0: std::net::Ipv4Addr = f0; let _: It = It::A { 0: f0 }; } It::Aaaa { 0: f0 } => { let f0: std::net::Ipv6Addr = f0; let _: It = It::Aaaa { 0: f0 }; } It::Cname { 0: f0 } => { let f0: String = f0; let _: It = It::Cname { 0: f0 }; } It::Txt { 0: f0 } => { let f0: Vec<Vec<u8>> = f0; let _: It = It::Txt { 0: f0 }; } It::Srv { priority: f0, weight: f1, port: f2, target: f3 } => { let f0: u16 = f0; let f1: u16 = f1; let f2: u16 = f2; let f3: String = f3; let _: It = It::Srv { priority: f0, weight: f1, port: f2, target: f3 }; } It::Ptr { 0: f0 } => { let f0: String = f0; let _: It = It::Ptr { 0: f0 }; } It::Mx { preference: f0, exchange: f1 } => { let f0: u16 = f0; let f1: String = f1; let _: It = It::Mx { preference: f0, exchange: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &'static str = <It>::type_name(a0); } } };
const _: fn() = || { use hivemind_node::Section as It; { use hivemind_sections::Section; }
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: serde::ser::Serialize + serde::de::DeserializeOwned { const KIND: &'static str = Other::KIND; } struct All<Other>(Other); impl<Other: It> It for All<Other> where Self: serde::ser::Serialize + serde::de::DeserializeOwned { const KIND: &'static str = Other::KIND; fn kind() -> hivemind_node::SectionKind { loop {} } fn encode(self: &Self) -> Vec<u8> { loop {} } fn check(self: &Self) -> Result<(), hivemind_node::SectionError> { loop {} } fn of(_: &hivemind_core::wire::host_config::HostConfig) -> Option<Self> { loop {} } fn decode(_: &[u8]) -> Result<Self, hivemind_node::SectionError> { loop {} } fn published(_: &hivemind_node::View) -> impl std::iter::Iterator<Item = (&hivemind_node::MemberInfo,Self,)> { std::iter::empty() } } } };
const _: fn() = || { use hivemind_node::Service as It; { use hivemind_sections::Service; }
    { fn content(value: It) { match value { It { name: f0, port: f1, tags: f2, weight: f3, health: f4, when_all_fail: f5, drained: f6, drain_reason: f7 } => { let f0: String = f0; let f1: u16 = f1; let f2: Vec<String> = f2; let f3: u16 = f3; let f4: Option<hivemind_sections::Health> = f4; let f5: hivemind_sections::WhenAllFail = f5; let f6: bool = f6; let f7: Option<hivemind_core::wire::label::Label> = f7; let _: It = It { name: f0, port: f1, tags: f2, weight: f3, health: f4, when_all_fail: f5, drained: f6, drain_reason: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str, a1: u16) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_failing(a0); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::tag(a0, a1); } } };
const _: fn() = || { use hivemind_node::ServiceSection as It; { use hivemind_sections::ServiceSection; }
    { fn content(value: It) { match value { It { services: f0 } => { let f0: Vec<hivemind_node::Service> = f0; let _: It = It { services: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::WhenAllFail as It;
    { fn content(value: It) { match value { It::All {  } => { let _: It = It::All {  }; } It::Empty {  } => { let _: It = It::Empty {  }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::dns_names as It; };
const _: fn() = || { use hivemind_sections::dns_names::DnsNameError as It;
    { fn content(value: It) { match value { It::EmptyLabel {  } => { let _: It = It::EmptyLabel {  }; } It::LabelTooLong { label: f0, length: f1, max: f2 } => { let f0: String = f0; let f1: usize = f1; let f2: usize = f2; let _: It = It::LabelTooLong { label: f0, length: f1, max: f2 }; } It::InvalidLabelCharacter { label: f0, found: f1 } => { let f0: String = f0; let f1: char = f1; let _: It = It::InvalidLabelCharacter { label: f0, found: f1 }; } It::HyphenAtEdge { label: f0 } => { let f0: String = f0; let _: It = It::HyphenAtEdge { label: f0 }; } It::EmptyName {  } => { let _: It = It::EmptyName {  }; } It::NameTooLong { length: f0 } => { let f0: usize = f0; let _: It = It::NameTooLong { length: f0 }; } It::InvalidNameCharacter { found: f0 } => { let f0: char = f0; let _: It = It::InvalidNameCharacter { found: f0 }; } It::NotCanonical { name: f0 } => { let f0: String = f0; let _: It = It::NotCanonical { name: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::dns_names::MAX_LABEL as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::dns_names::MAX_NAME as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::dns_names::MAX_SERVICE_LABEL as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::dns_names::belongs_to_others as It;
    { fn call(a0: &str, a1: &str, a2: &hivemind_node::NodeName) { let _: bool = It(a0, a1, a2); } } };
const _: fn() = || { use hivemind_sections::dns_names::is_in_zone as It;
    { fn call(a0: &str, a1: &str) { let _: bool = It(a0, a1); } } };
const _: fn() = || { use hivemind_sections::dns_names::parse_absolute as It;
    { fn call(a0: &str) { let _: Result<String, hivemind_sections::dns_names::DnsNameError> = It(a0); } } };
const _: fn() = || { use hivemind_sections::dns_names::parse_label as It;
    { fn call(a0: &str, a1: usize) { let _: Result<hivemind_node::NodeName, hivemind_sections::dns_names::DnsNameError> = It(a0, a1); } } };
const _: fn() = || { use hivemind_sections::Readiness as It;
    { fn content(value: It) { match value { It::Ready {  } => { let _: It = It::Ready {  }; } It::Doubtful {  } => { let _: It = It::Doubtful {  }; } It::Down {  } => { let _: It = It::Down {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::view::Availability) { let _: Option<It> = <It>::of_host(a0); } }
    { fn call(a0: It, a1: &hivemind_node::Service) { let _: Option<It> = <It>::of_service(a0, a1); } } };
const _: fn() = || { use hivemind_node::ServiceInstance as It; { use hivemind_sections::ServiceInstance; }
    { fn content(value: It) { match value { It { service: f0, host: f1, address: f2, tags: f3, weight: f4, .. } => { let f0: String = f0; let f1: hivemind_node::NodeName = f1; let f2: std::net::SocketAddr = f2; let f3: Vec<String> = f3; let f4: u16 = f4; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::ServiceInstances as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::View) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::View, a2: &hivemind_node::ViewChanges) { let _: It = <It>::update(a0, a1, a2); } }
    { fn call(a0: &It) { let _: _ = <It>::iter(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: _ = <It>::on_host(a0, a1); } }
    { fn call(a0: &It) { let _: Vec<hivemind_node::ServiceInstance> = <It>::served(a0); } }
    { fn call(a0: &It, a1: &str, a2: impl std::ops::FnMut(&hivemind_node::ServiceInstance) -> bool) { let _: Vec<&hivemind_node::ServiceInstance> = <It>::served_among(a0, a1, a2); } } };
const _: fn() = || { use hivemind_sections::limits as It; };
const _: fn() = || { use hivemind_sections::limits::MAX_ADDRESSES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_CHECK_OUTPUT as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_HEADERS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_HEADERS_PER_HOST as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_HTTP_TEXT as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_PATH as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_RECORDS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_ROUTES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_SERVER_NAMES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_SERVER_NAMES_PER_HOST as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_SERVICES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_TAGS_PER_HOST as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_TAGS_PER_SERVICE as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_TTL as It;
    { let _: u32 = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_TXT_DATA as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_TXT_STRING as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_WEIGHT as It;
    { let _: u16 = It; } };
const _: fn() = || { use hivemind_node::SectionError as It; { use hivemind_sections::SectionError; } { use hivemind_sections::limits::SectionError; }
    { fn content(value: It) { match value { It::Decode { 0: f0 } => { let f0: String = f0; let _: It = It::Decode { 0: f0 }; } It::TooMany { what: f0, count: f1, max: f2 } => { let f0: &'static str = f0; let f1: usize = f1; let f2: usize = f2; let _: It = It::TooMany { what: f0, count: f1, max: f2 }; } It::Name { 0: f0 } => { let f0: hivemind_sections::dns_names::DnsNameError = f0; let _: It = It::Name { 0: f0 }; } It::InvalidAddress { address: f0, what: f1 } => { let f0: std::net::IpAddr = f0; let f1: &'static str = f1; let _: It = It::InvalidAddress { address: f0, what: f1 }; } It::DuplicateEntry { what: f0 } => { let f0: String = f0; let _: It = It::DuplicateEntry { what: f0 }; } It::ZeroPort { name: f0 } => { let f0: String = f0; let _: It = It::ZeroPort { name: f0 }; } It::InvalidWeight { name: f0, weight: f1 } => { let f0: String = f0; let f1: u16 = f1; let _: It = It::InvalidWeight { name: f0, weight: f1 }; } It::NotAsciiServerName { name: f0 } => { let f0: String = f0; let _: It = It::NotAsciiServerName { name: f0 }; } It::InvalidServerName { name: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::InvalidServerName { name: f0, reason: f1 }; } It::InvalidPath { path: f0 } => { let f0: String = f0; let _: It = It::InvalidPath { path: f0 }; } It::InvalidEscape { path: f0 } => { let f0: String = f0; let _: It = It::InvalidEscape { path: f0 }; } It::InvalidCertificateName { name: f0 } => { let f0: String = f0; let _: It = It::InvalidCertificateName { name: f0 }; } It::InvalidHeader { name: f0, reason: f1 } => { let f0: String = f0; let f1: &'static str = f1; let _: It = It::InvalidHeader { name: f0, reason: f1 }; } It::InvalidCheckOutput { name: f0 } => { let f0: String = f0; let _: It = It::InvalidCheckOutput { name: f0 }; } It::InvalidTxt { name: f0 } => { let f0: String = f0; let _: It = It::InvalidTxt { name: f0 }; } It::TtlTooLong { ttl: f0 } => { let f0: u32 = f0; let _: It = It::TtlTooLong { ttl: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::limits::invalid_address_reason as It;
    { fn call(a0: std::net::IpAddr) { let _: Option<&'static str> = It(a0); } } };
const _: fn() = || { use hivemind_sections::PublisherRuleError as It;
    { fn content(value: It) { match value { It { entry: f0 } => { let f0: String = f0; let _: It = It { entry: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::PublisherRules as It;
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call<S: std::convert::AsRef<str>>(a0: &[S]) { let _: Result<It, hivemind_sections::PublisherRuleError> = <It>::parse::<S>(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_empty(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::iter(a0); } }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::covers(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName, a2: &str) { let _: bool = <It>::allows_below(a0, a1, a2); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName, a2: &str) { let _: bool = <It>::allows(a0, a1, a2); } } };
const _: fn() = || { use hivemind_sections::RegisteredHost as It;
    { fn content(value: It) { match value { It { address: f0, revision: f1, services: f2 } => { let f0: Option<std::net::IpAddr> = f0; let f1: u64 = f1; let f2: Vec<hivemind_sections::RegisteredService> = f2; let _: It = It { address: f0, revision: f1, services: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::View, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::of(a0, a1); } }
    { fn call(a0: &It) { let _: Vec<u8> = <It>::encode(a0); } } };
const _: fn() = || { use hivemind_sections::RegisteredService as It;
    { fn content(value: It) { match value { It { service: f0, registration: f1 } => { let f0: hivemind_node::Service = f0; let f1: hivemind_sections::Registration = f1; let _: It = It { service: f0, registration: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::Registration as It;
    { fn content(value: It) { match value { It { entry: f0, author: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { entry: f0, author: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::ServiceHost as It;
    { fn content(value: It) { match value { It { name: f0, addresses: f1, readiness: f2, services: f3 } => { let f0: hivemind_node::NodeName = f0; let f1: Vec<std::net::IpAddr> = f1; let f2: Option<hivemind_sections::Readiness> = f2; let f3: Vec<(hivemind_node::Service,Option<hivemind_sections::Registration>,)> = f3; let _: It = It { name: f0, addresses: f1, readiness: f2, services: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::View) { let _: _ = <It>::ids(a0); } }
    { fn call(a0: &hivemind_node::View, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::of(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_node::ServiceSection = <It>::service_section(a0); } } };
const _: fn() = || { use hivemind_sections::ServiceChange as It;
    { fn content(value: It) { match value { It::Add { 0: f0 } => { let f0: serde_json::map::Map<String, serde_json::value::Value> = f0; let _: It = It::Add { 0: f0 }; } It::Remove { 0: f0 } => { let f0: hivemind_sections::ServiceSelector = f0; let _: It = It::Remove { 0: f0 }; } It::Drain { 0: f0, 1: f1 } => { let f0: hivemind_sections::ServiceSelector = f0; let f1: Option<hivemind_core::wire::label::Label> = f1; let _: It = It::Drain { 0: f0, 1: f1 }; } It::Resume { 0: f0 } => { let f0: hivemind_sections::ServiceSelector = f0; let _: It = It::Resume { 0: f0 }; } It::Report { 0: f0, 1: f1 } => { let f0: hivemind_sections::ServiceSelector = f0; let f1: hivemind_sections::Health = f1; let _: It = It::Report { 0: f0, 1: f1 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::ServiceRegistry as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call<F>(a0: impl std::ops::Fn(hivemind_sections::ServiceRequest) -> F + Send + Sync + 'static) where F: std::future::Future<Output = Result<Vec<hivemind_sections::ServiceSelector>, hivemind_sections::ServiceRequestError>> + Send + 'static { let _: It = <It>::new::<F>(a0); } }
    { async fn call(a0: &It, a1: hivemind_sections::ServiceRequest) { let _: Result<Vec<hivemind_sections::ServiceSelector>, hivemind_sections::ServiceRequestError> = <It>::request(a0, a1).await; } } };
const _: fn() = || { use hivemind_sections::ServiceRequest as It;
    { fn content(value: It) { match value { It { change: f0, user: f1, dry_run: f2 } => { let f0: hivemind_sections::ServiceChange = f0; let f1: Option<u32> = f1; let f2: bool = f2; let _: It = It { change: f0, user: f1, dry_run: f2 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::ServiceRequestError as It;
    { fn content(value: It) { match value { It::Invalid { 0: f0 } => { let f0: String = f0; let _: It = It::Invalid { 0: f0 }; } It::Forbidden { 0: f0 } => { let f0: String = f0; let _: It = It::Forbidden { 0: f0 }; } It::NotFound { 0: f0 } => { let f0: String = f0; let _: It = It::NotFound { 0: f0 }; } It::Conflict { 0: f0 } => { let f0: String = f0; let _: It = It::Conflict { 0: f0 }; } It::Unavailable { 0: f0 } => { let f0: String = f0; let _: It = It::Unavailable { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::ServiceSelector as It;
    { fn content(value: It) { match value { It { name: f0, port: f1 } => { let f0: String = f0; let f1: Option<u16> = f1; let _: It = It { name: f0, port: f1 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + std::fmt::Debug + std::fmt::Display + std::str::FromStr>() {} has::<It>(); }
    { fn call(a0: &It, a1: &str, a2: u16) { let _: bool = <It>::selects(a0, a1, a2); } } };
const _: fn() = || { use hivemind_sections::ServiceSelectorError as It;
    { fn content(value: It) { match value { It::Name { 0: f0 } => { let f0: hivemind_sections::dns_names::DnsNameError = f0; let _: It = It::Name { 0: f0 }; } It::Port { 0: f0 } => { let f0: String = f0; let _: It = It::Port { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::spelling as It; };
const _: fn() = || { use hivemind_sections::spelling::closest_match as It;
    { fn call<'a>(a0: &str, a1: impl std::iter::IntoIterator<Item = &'a str>) { let _: Option<&'a str> = It(a0, a1); } } };
const _: fn() = || { use hivemind_template::LazyList as It; };
const _: fn() = || { use hivemind_template::Template as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str, a1: String) { let _: Result<It, hivemind_template::TemplateError> = <It>::new(a0, a1); } }
    { fn call(a0: &It, a1: impl serde::ser::Serialize) { let _: Result<String, hivemind_template::TemplateError> = <It>::render(a0, a1); } } };
const _: fn() = || { use hivemind_template::TemplateError as It;
    { fn content(value: It) { match value { It { name: f0, line: f1, message: f2 } => { let f0: String = f0; let f1: usize = f1; let f2: String = f2; let _: It = It { name: f0, line: f1, message: f2 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
