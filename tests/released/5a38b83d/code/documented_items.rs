const _: fn() = || { use hivemind_api::DEFAULT_HTTP_PORT as It; { use hivemind_node::http::DEFAULT_HTTP_PORT; }
    { let _: u16 = It; } };
const _: fn() = || { use hivemind_api::DURATION_PATTERN as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::FAIL_FAST as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::LIFETIME_PATTERN as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::PREFER_COMPLETE as It;
    { let _: (&str,&str,) = It; } };
const _: fn() = || { use hivemind_api::REPEATS_WRITES as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::STALE_SINCE as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::START_PATTERN as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::Anonymous as It; { use hivemind_node::http::Anonymous; }
    { fn content(value: It) { match value { It::None {  } => { let _: It = It::None {  }; } It::Read {  } => { let _: It = It::Read {  }; } It::Write {  } => { let _: It = It::Write {  }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It) { let _: Option<hivemind_node::Right> = <It>::right(a0); } } };
const _: fn() = || { use hivemind_api::key_escape as It; };
const _: fn() = || { use hivemind_api::key_escape::escape as It;
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_api::key_escape::escape_prefix as It;
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_api::key_escape::refusal_if_missing as It;
    { fn call(a0: &str) { let _: Option<String> = It(a0); } } };
const _: fn() = || { use hivemind_api::key_escape::stored_key as It;
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_api::key_escape::stored_prefix as It;
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_api::key_escape::unescape as It;
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_api::legacy as It; };
const _: fn() = || { use hivemind_api::legacy::NAMES as It;
    { let _: http::HeaderName = It; } };
const _: fn() = || { use hivemind_api::legacy::add_to_event as It;
    { fn call(a0: &str) { let _: Option<String> = It(a0); } } };
const _: fn() = || { use hivemind_api::legacy::add_to_json as It;
    { fn call(a0: &mut serde_json::value::Value) { let _: () = It(a0); } } };
const _: fn() = || { use hivemind_api::legacy::add_to_metrics as It;
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_api::model as It; };
const _: fn() = || { use hivemind_api::model::OwnAccess as It;
    { fn content(value: It) { match value { It { name: f0, right: f1, grants: f2, manages_hosts: f3, lite: f4 } => { let f0: String = f0; let f1: Option<String> = f1; let f2: Vec<String> = f2; let f3: bool = f3; let f4: bool = f4; let _: It = It { name: f0, right: f1, grants: f2, manages_hosts: f3, lite: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Action as It; { use hivemind_node::http::model::Action; }
    { fn content(value: It) { match value { It::Leave {  } => { let _: It = It::Leave {  }; } It::Evict {  } => { let _: It = It::Evict {  }; } It::AddVoter {  } => { let _: It = It::AddVoter {  }; } It::RemoveVoter {  } => { let _: It = It::RemoveVoter {  }; } It::Drain {  } => { let _: It = It::Drain {  }; } It::Resume {  } => { let _: It = It::Resume {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ActionBody as It; { use hivemind_node::http::model::ActionBody; }
    { fn content(value: It) { match value { It { id: f0, keep_token: f1 } => { let f0: Option<String> = f0; let f1: bool = f1; let _: It = It { id: f0, keep_token: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ActionOutcome as It; { use hivemind_node::http::model::ActionOutcome; }
    { fn content(value: It) { match value { It::DryRun {  } => { let _: It = It::DryRun {  }; } It::Committed {  } => { let _: It = It::Committed {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ActionResult as It; { use hivemind_node::http::model::ActionResult; }
    { fn content(value: It) { match value { It { action: f0, member: f1, outcome: f2, position: f3, token: f4 } => { let f0: hivemind_api::model::Action = f0; let f1: hivemind_api::model::MemberRef = f1; let f2: hivemind_api::model::ActionOutcome = f2; let f3: String = f3; let f4: Option<hivemind_api::model::EvictedToken> = f4; let _: It = It { action: f0, member: f1, outcome: f2, position: f3, token: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::DrainMemberBody as It; { use hivemind_node::http::model::DrainMemberBody; }
    { fn content(value: It) { match value { It { id: f0, reason: f1 } => { let f0: Option<String> = f0; let f1: Option<String> = f1; let _: It = It { id: f0, reason: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::EvictedToken as It; { use hivemind_node::http::model::EvictedToken; }
    { fn content(value: It) { match value { It { id: f0, usable: f1, other_hosts: f2 } => { let f0: String = f0; let f1: bool = f1; let f2: Vec<String> = f2; let _: It = It { id: f0, usable: f1, other_hosts: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::LeaderTransferResult as It; { use hivemind_node::http::model::LeaderTransferResult; }
    { fn content(value: It) { match value { It { leader: f0, outcome: f1, position: f2 } => { let f0: Option<hivemind_api::model::MemberRef> = f0; let f1: hivemind_api::model::ActionOutcome = f1; let f2: String = f2; let _: It = It { leader: f0, outcome: f1, position: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::PermissionsBody as It; { use hivemind_node::http::model::PermissionsBody; }
    { fn content(value: It) { match value { It { roles: f0, voter: f1, grants: f2 } => { let f0: Option<Vec<String>> = f0; let f1: Option<bool> = f1; let f2: Option<Vec<String>> = f2; let _: It = It { roles: f0, voter: f1, grants: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::PermissionsResult as It; { use hivemind_node::http::model::PermissionsResult; }
    { fn content(value: It) { match value { It { name: f0, roles: f1, voter: f2, grants: f3, unconfirmed: f4, outcome: f5, position: f6 } => { let f0: String = f0; let f1: Vec<String> = f1; let f2: bool = f2; let f3: Vec<String> = f3; let f4: Vec<String> = f4; let f5: hivemind_api::model::ActionOutcome = f5; let f6: String = f6; let _: It = It { name: f0, roles: f1, voter: f2, grants: f3, unconfirmed: f4, outcome: f5, position: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::TransferBody as It; { use hivemind_node::http::model::TransferBody; }
    { fn content(value: It) { match value { It { target: f0 } => { let f0: Option<String> = f0; let _: It = It { target: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::ApiErrorBody as It; { use hivemind_api::model::ApiErrorBody; } { use hivemind_node::client::ApiErrorBody; } { use hivemind_node::http::model::ApiErrorBody; }
    { fn content(value: It) { match value { It { kind: f0, title: f1, status: f2, detail: f3, request_id: f4, revision: f5, subject: f6 } => { let f0: String = f0; let f1: String = f1; let f2: u16 = f2; let f3: String = f3; let f4: String = f4; let f5: Option<u64> = f5; let f6: Option<String> = f6; let _: It = It { kind: f0, title: f1, status: f2, detail: f3, request_id: f4, revision: f5, subject: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<hivemind_client::ApiErrorKind> = <It>::error_kind(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_about_lost_records(a0); } } };
const _: fn() = || { use hivemind_client::ApiErrorKind as It; { use hivemind_api::model::ApiErrorKind; } { use hivemind_node::client::ApiErrorKind; } { use hivemind_node::http::model::ApiErrorKind; }
    { fn content(value: It) { match value { It::BadRequest {  } => { let _: It = It::BadRequest {  }; } It::BadQuery {  } => { let _: It = It::BadQuery {  }; } It::BadBody {  } => { let _: It = It::BadBody {  }; } It::Unauthorized {  } => { let _: It = It::Unauthorized {  }; } It::Forbidden {  } => { let _: It = It::Forbidden {  }; } It::ForeignOrigin {  } => { let _: It = It::ForeignOrigin {  }; } It::NoRoute {  } => { let _: It = It::NoRoute {  }; } It::NotFound {  } => { let _: It = It::NotFound {  }; } It::Method {  } => { let _: It = It::Method {  }; } It::TooSlow {  } => { let _: It = It::TooSlow {  }; } It::Conflict {  } => { let _: It = It::Conflict {  }; } It::Changed {  } => { let _: It = It::Changed {  }; } It::TooLarge {  } => { let _: It = It::TooLarge {  }; } It::UriTooLong {  } => { let _: It = It::UriTooLong {  }; } It::MediaType {  } => { let _: It = It::MediaType {  }; } It::Misdirected {  } => { let _: It = It::Misdirected {  }; } It::TooMany {  } => { let _: It = It::TooMany {  }; } It::HeadTooLarge {  } => { let _: It = It::HeadTooLarge {  }; } It::Unavailable {  } => { let _: It = It::Unavailable {  }; } It::NoQuorum {  } => { let _: It = It::NoQuorum {  }; } It::OutcomeUnknown {  } => { let _: It = It::OutcomeUnknown {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { let _ = &<It>::ALL; }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } }
    { fn call(a0: It) { let _: u16 = <It>::status(a0); } }
    { fn call(a0: It) { let _: &'static str = <It>::title(a0); } } };
const _: fn() = || { use hivemind_api::model::LOST_RECORDS as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::model::PROBLEM_PREFIX as It; { use hivemind_node::http::model::PROBLEM_PREFIX; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::model::BackupBody as It; { use hivemind_node::http::model::BackupBody; }
    { fn content(value: It) { match value { It { ca_passphrase: f0 } => { let f0: Option<String> = f0; let _: It = It { ca_passphrase: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::BackupOptions as It;
    { fn content(value: It) { match value { It { ca_passphrase: f0, copy: f1, saved_files: f2 } => { let f0: Option<String> = f0; let f1: Option<String> = f1; let f2: Vec<String> = f2; let _: It = It { ca_passphrase: f0, copy: f1, saved_files: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::CaCertificate as It; { use hivemind_node::http::model::CaCertificate; }
    { fn content(value: It) { match value { It { fingerprint: f0, certificate: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { fingerprint: f0, certificate: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::CaStatus as It; { use hivemind_node::http::model::CaStatus; }
    { fn content(value: It) { match value { It { current: f0, next: f1, former: f2, issued_own_certificate: f3, key_holders: f4 } => { let f0: hivemind_api::model::CaCertificate = f0; let f1: Option<hivemind_api::model::CaCertificate> = f1; let f2: Option<hivemind_api::model::CaCertificate> = f2; let f3: bool = f3; let f4: Vec<hivemind_api::model::MemberRef> = f4; let _: It = It { current: f0, next: f1, former: f2, issued_own_certificate: f3, key_holders: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RetireAuthorityResult as It; { use hivemind_node::http::model::RetireAuthorityResult; }
    { fn content(value: It) { match value { It { outcome: f0, position: f1 } => { let f0: hivemind_api::model::ActionOutcome = f0; let f1: String = f1; let _: It = It { outcome: f0, position: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RetireBody as It; { use hivemind_node::http::model::RetireBody; }
    { fn content(value: It) { match value { It { now: f0 } => { let f0: bool = f0; let _: It = It { now: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RotateAuthorityResult as It; { use hivemind_node::http::model::RotateAuthorityResult; }
    { fn content(value: It) { match value { It { fingerprint: f0, outcome: f1, position: f2 } => { let f0: Option<String> = f0; let f1: hivemind_api::model::ActionOutcome = f1; let f2: String = f2; let _: It = It { fingerprint: f0, outcome: f1, position: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::WithLockedOut as It;
    { fn content<T>(value: It<T>) { match value { It { item: f0, locked_out: f1, .. } => { let f0: T = f0; let f1: Vec<String> = f1; } } } }
    { fn call<T>(a0: T, a1: Vec<String>) { let _: It<T> = <It<T>>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::CompareBody as It;
    { fn content(value: It) { match value { It { region: f0, trust: f1, seen: f2, .. } => { let f0: Option<String> = f0; let f1: Option<String> = f1; let f2: Option<u64> = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ComparisonReport as It;
    { fn content(value: It) { match value { It { result: f0, index: f1, time_ms: f2, agreeing: f3, differing: f4, unchecked: f5, trusted: f6, parts: f7, .. } => { let f0: hivemind_api::model::ComparisonResult = f0; let f1: u64 = f1; let f2: u64 = f2; let f3: Vec<String> = f3; let f4: Vec<String> = f4; let f5: Vec<String> = f5; let f6: Option<String> = f6; let f7: String = f7; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ComparisonResult as It;
    { fn content(value: It) { match value { It::Equal {  } => { let _: It = It::Equal {  }; } It::Alone {  } => { let _: It = It::Alone {  }; } It::Incomplete {  } => { let _: It = It::Incomplete {  }; } It::Outvoted {  } => { let _: It = It::Outvoted {  }; } It::Undecided {  } => { let _: It = It::Undecided {  }; } _ => {} } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::CopyComparison as It;
    { fn content(value: It) { match value { It { region: f0, applied: f1, pending: f2, percent: f3, equal_at_ms: f4, last: f5, checking: f6, intact: f7, rewritten: f8, .. } => { let f0: Option<String> = f0; let f1: u64 = f1; let f2: bool = f2; let f3: Option<u8> = f3; let f4: Option<u64> = f4; let f5: Option<hivemind_api::model::ComparisonReport> = f5; let f6: Vec<String> = f6; let f7: Vec<String> = f7; let f8: Vec<String> = f8; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Config as It; { use hivemind_node::http::model::Config; }
    { fn content(value: It) { match value { It { host: f0, member_id: f1, published_by: f2, seq: f3, hash: f4, sections: f5 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: u64 = f3; let f4: String = f4; let f5: Vec<hivemind_api::model::SectionSummary> = f5; let _: It = It { host: f0, member_id: f1, published_by: f2, seq: f3, hash: f4, sections: f5 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ConfigDetail as It; { use hivemind_node::http::model::ConfigDetail; }
    { fn content(value: It) { match value { It { config: f0, contents: f1 } => { let f0: hivemind_api::model::Config = f0; let f1: Vec<hivemind_api::model::SectionContent> = f1; let _: It = It { config: f0, contents: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Configs as It; { use hivemind_node::http::model::Configs; }
    { fn content(value: It) { match value { It { configs: f0, total: f1, complete: f2, next: f3 } => { let f0: Vec<hivemind_api::model::Config> = f0; let f1: u64 = f1; let f2: bool = f2; let f3: Option<String> = f3; let _: It = It { configs: f0, total: f1, complete: f2, next: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::FormerHost as It; { use hivemind_node::http::model::FormerHost; }
    { fn content(value: It) { match value { It { host: f0, services: f1, left_ms: f2 } => { let f0: String = f0; let f1: Vec<String> = f1; let f2: u64 = f2; let _: It = It { host: f0, services: f1, left_ms: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::HostRemoved as It; { use hivemind_node::http::model::HostRemoved; }
    { fn content(value: It) { match value { It { host: f0 } => { let f0: String = f0; let _: It = It { host: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::InstanceDetail as It;
    { fn content(value: It) { match value { It { instance: f0, reason: f1, identity: f2 } => { let f0: hivemind_api::model::ServiceInstance = f0; let f1: Option<String> = f1; let f2: Option<hivemind_api::model::InstanceIdentity> = f2; let _: It = It { instance: f0, reason: f1, identity: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::InstanceIdentity as It;
    { fn content(value: It) { match value { It { id: f0, all_tags: f1, meta: f2, checks: f3 } => { let f0: String = f0; let f1: Vec<String> = f1; let f2: std::collections::BTreeMap<String, String> = f2; let f3: std::collections::BTreeMap<String, hivemind_api::model::ReportBody> = f3; let _: It = It { id: f0, all_tags: f1, meta: f2, checks: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ListedInstance as It;
    { fn content(value: It) { match value { It { detail: f0, written_name: f1, host_name: f2, only_in_dns: f3, awaits_check: f4, flapping: f5, kept: f6, down_since_ms: f7, site: f8, distance: f9, withheld_addresses: f10, labels: f11, .. } => { let f0: std::sync::Arc<hivemind_api::model::InstanceDetail> = f0; let f1: Option<String> = f1; let f2: Option<String> = f2; let f3: bool = f3; let f4: bool = f4; let f5: bool = f5; let f6: bool = f6; let f7: Option<u64> = f7; let f8: Option<String> = f8; let f9: Option<u16> = f9; let f10: Vec<std::net::IpAddr> = f10; let f11: std::collections::BTreeMap<String, String> = f11; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &str = <It>::written_name(a0); } }
    { fn call(a0: &It) { let _: &[String] = <It>::all_tags(a0); } }
    { fn call(a0: &It) { let _: String = <It>::shown_addresses(a0); } }
    { fn call(a0: &It) { let _: Option<String> = <It>::reason(a0); } }
    { fn call(a0: &It) { let _: Option<&'static str> = <It>::doubt(a0); } } };
const _: fn() = || { use hivemind_api::model::Registration as It; { use hivemind_node::http::model::Registration; }
    { fn content(value: It) { match value { It { entry: f0, author: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { entry: f0, author: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SectionContent as It; { use hivemind_node::http::model::SectionContent; }
    { fn content(value: It) { match value { It { kind: f0, json: f1, base64: f2 } => { let f0: String = f0; let f1: Option<serde_json::value::Value> = f1; let f2: Option<String> = f2; let _: It = It { kind: f0, json: f1, base64: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SectionSummary as It; { use hivemind_node::http::model::SectionSummary; }
    { fn content(value: It) { match value { It { kind: f0, bytes: f1 } => { let f0: String = f0; let f1: u64 = f1; let _: It = It { kind: f0, bytes: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ServiceInstance as It; { use hivemind_node::http::model::ServiceInstance; }
    { fn content(value: It) { match value { It { name: f0, host: f1, member_id: f2, port: f3, address: f4, tags: f5, addresses: f6, state: f7, status: f8, output: f9, weight: f10, served: f11, registered: f12 } => { let f0: String = f0; let f1: String = f1; let f2: Option<String> = f2; let f3: u16 = f3; let f4: Option<std::net::SocketAddr> = f4; let f5: Vec<String> = f5; let f6: Vec<std::net::IpAddr> = f6; let f7: hivemind_api::model::MemberState = f7; let f8: hivemind_api::model::ServiceStatus = f8; let f9: String = f9; let f10: u16 = f10; let f11: bool = f11; let f12: Option<hivemind_api::model::Registration> = f12; let _: It = It { name: f0, host: f1, member_id: f2, port: f3, address: f4, tags: f5, addresses: f6, state: f7, status: f8, output: f9, weight: f10, served: f11, registered: f12 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<String> = <It>::left_out(a0); } }
    { fn call(a0: &It) { let _: Option<&'static str> = <It>::doubt(a0); } } };
const _: fn() = || { use hivemind_api::model::ServicePage as It;
    { fn content<Instance>(value: It<Instance>) { match value { It { services: f0, former: f1, total: f2, complete: f3, next: f4 } => { let f0: Vec<Instance> = f0; let f1: Vec<hivemind_api::model::FormerHost> = f1; let f2: u64 = f2; let f3: bool = f3; let f4: Option<String> = f4; let _: It<Instance> = It { services: f0, former: f1, total: f2, complete: f3, next: f4 }; } } } } };
const _: fn() = || { use hivemind_api::model::ServiceStatus as It; { use hivemind_node::http::model::ServiceStatus; }
    { fn content(value: It) { match value { It::Unknown {  } => { let _: It = It::Unknown {  }; } It::Unchecked {  } => { let _: It = It::Unchecked {  }; } It::Passing {  } => { let _: It = It::Passing {  }; } It::Warning {  } => { let _: It = It::Warning {  }; } It::Failing {  } => { let _: It = It::Failing {  }; } It::Draining {  } => { let _: It = It::Draining {  }; } It::Maintenance {  } => { let _: It = It::Maintenance {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } } };
const _: fn() = || { use hivemind_api::model::Services as It; { use hivemind_node::http::model::Services; } };
const _: fn() = || { use hivemind_api::model::SyncCompleted as It; { use hivemind_node::http::model::SyncCompleted; }
    { fn content(value: It) { match value { It { count: f0, complete: f1 } => { let f0: u64 = f0; let f1: bool = f1; let _: It = It { count: f0, complete: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::AdoptedSecret as It;
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_api::model::CredentialDetail as It;
    { fn content(value: It) { match value { It { credential: f0, monitoring: f1, grants_off: f2, expires_ms: f3, ttl_s: f4, fingerprint: f5, expired: f6, last_use: f7, former_secrets: f8, .. } => { let f0: hivemind_api::model::Credential = f0; let f1: bool = f1; let f2: bool = f2; let f3: Option<u64> = f3; let f4: Option<u64> = f4; let f5: Option<String> = f5; let f6: bool = f6; let f7: Option<hivemind_api::model::CredentialUse> = f7; let f8: Vec<hivemind_api::model::FormerSecretEnd> = f8; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::CredentialDetails as It;
    { fn content(value: It) { match value { It { credentials: f0, uses_complete: f1, .. } => { let f0: Vec<hivemind_api::model::CredentialDetail> = f0; let f1: bool = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::CredentialOptions as It;
    { fn content(value: It) { match value { It { label: f0, right: f1, grants: f2, monitoring: f3, ttl_s: f4, secret: f5, .. } => { let f0: String = f0; let f1: Option<hivemind_api::model::Right> = f1; let f2: Option<Vec<String>> = f2; let f3: bool = f3; let f4: Option<u64> = f4; let f5: Option<hivemind_api::model::AdoptedSecret> = f5; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::CredentialUse as It;
    { fn content(value: It) { match value { It { time_ms: f0, host: f1, .. } => { let f0: u64 = f0; let f1: String = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64, a1: String) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::FormerSecretEnd as It;
    { fn content(value: It) { match value { It { expires_ms: f0, last_use: f1, .. } => { let f0: u64 = f0; let f1: Option<hivemind_api::model::CredentialUse> = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64, a1: Option<hivemind_api::model::CredentialUse>) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::LifetimeBody as It;
    { fn content(value: It) { match value { It { ttl_s: f0, .. } => { let f0: Option<u64> = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RightsChange as It;
    { fn content(value: It) { match value { It { right: f0, no_right: f1, grants: f2, .. } => { let f0: Option<hivemind_api::model::Right> = f0; let f1: bool = f1; let f2: Option<Vec<String>> = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RotationBody as It;
    { fn content(value: It) { match value { It { overlap_s: f0, .. } => { let f0: Option<u64> = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::WithDetail as It;
    { fn content<T>(value: It<T>) { match value { It { result: f0, detail: f1, .. } => { let f0: T = f0; let f1: Option<hivemind_api::model::CredentialDetail> = f1; } } } }
    { fn call<T>(a0: T, a1: Option<hivemind_api::model::CredentialDetail>) { let _: It<T> = <It<T>>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::DaemonSetting as It;
    { fn content(value: It) { match value { It { setting: f0, value: f1, origin: f2 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let _: It = It { setting: f0, value: f1, origin: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::DaemonSettings as It;
    { fn content(value: It) { match value { It { settings: f0 } => { let f0: Vec<hivemind_api::model::DaemonSetting> = f0; let _: It = It { settings: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Reloaded as It;
    { fn content(value: It) { match value { It { changes: f0 } => { let f0: Vec<hivemind_api::model::SettingChange> = f0; let _: It = It { changes: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SettingChange as It;
    { fn content(value: It) { match value { It { setting: f0, old: f1, new: f2, needs_restart: f3 } => { let f0: String = f0; let f1: Option<String> = f1; let f2: Option<String> = f2; let f3: bool = f3; let _: It = It { setting: f0, old: f1, new: f2, needs_restart: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ConfirmedDate as It;
    { fn content(value: It) { match value { It { region: f0, date: f1, changed: f2, .. } => { let f0: String = f0; let f1: String = f1; let f2: bool = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::AdmittedHostDetails as It;
    { fn content(value: It) { match value { It { hosts: f0, complete: f1, next: f2, .. } => { let f0: Vec<hivemind_api::model::MaybeEphemeral<hivemind_api::model::AdmittedHost>> = f0; let f1: bool = f1; let f2: Option<String> = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Vec<hivemind_api::model::MaybeEphemeral<hivemind_api::model::AdmittedHost>>, a1: Option<String>) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::MaybeEphemeral as It;
    { fn content<T>(value: It<T>) { match value { It { item: f0, ephemeral: f1, forget_after_s: f2, site: f3, .. } => { let f0: T = f0; let f1: bool = f1; let f2: Option<u64> = f2; let f3: Option<String> = f3; } } } }
    { fn call<T>(a0: T, a1: Option<std::time::Duration>) { let _: It<T> = <It<T>>::new(a0, a1); } }
    { fn call<T>(a0: It<T>, a1: Option<String>) { let _: It<T> = <It<T>>::with_site(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::TokenDetails as It;
    { fn content(value: It) { match value { It { tokens: f0, .. } => { let f0: Vec<hivemind_api::model::MaybeEphemeral<hivemind_api::model::Token>> = f0; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Vec<hivemind_api::model::MaybeEphemeral<hivemind_api::model::Token>>) { let _: It = <It>::new(a0); } } };
const _: fn() = || { use hivemind_api::model::TokenOptions as It;
    { fn content(value: It) { match value { It { label: f0, roles: f1, publishes: f2, subscribes: f3, voter: f4, grants: f5, ttl_s: f6, uses: f7, ephemeral: f8, forget_after_s: f9, site: f10, .. } => { let f0: String = f0; let f1: Vec<String> = f1; let f2: Option<Vec<String>> = f2; let f3: Option<Vec<String>> = f3; let f4: bool = f4; let f5: Option<Vec<String>> = f5; let f6: u64 = f6; let f7: u32 = f7; let f8: bool = f8; let f9: Option<u64> = f9; let f10: Option<String> = f10; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Event as It; { use hivemind_node::http::model::Event; }
    { fn content(value: It) { match value { It::Joined { member: f0, roles: f1, neighborhood: f2, replaces: f3 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: Vec<String> = f1; let f2: u32 = f2; let f3: Option<hivemind_api::model::MemberRef> = f3; let _: It = It::Joined { member: f0, roles: f1, neighborhood: f2, replaces: f3 }; } It::Left { member: f0, reason: f1, reporters: f2 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: hivemind_api::model::LeaveReason = f1; let f2: Vec<hivemind_api::model::MemberRef> = f2; let _: It = It::Left { member: f0, reason: f1, reporters: f2 }; } It::NeighborhoodSplit { from: f0, into: f1, moved: f2 } => { let f0: u32 = f0; let f1: u32 = f1; let f2: Vec<hivemind_api::model::MemberRef> = f2; let _: It = It::NeighborhoodSplit { from: f0, into: f1, moved: f2 }; } It::NeighborhoodsMerged { from: f0, into: f1, members: f2 } => { let f0: u32 = f0; let f1: u32 = f1; let f2: Vec<hivemind_api::model::MemberRef> = f2; let _: It = It::NeighborhoodsMerged { from: f0, into: f1, members: f2 }; } It::VotingStatusChanged { member: f0, voting_status: f1 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: hivemind_api::model::VotingStatus = f1; let _: It = It::VotingStatusChanged { member: f0, voting_status: f1 }; } It::Restarting { member: f0, until_ms: f1 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: u64 = f1; let _: It = It::Restarting { member: f0, until_ms: f1 }; } It::Restarted { member: f0 } => { let f0: hivemind_api::model::MemberRef = f0; let _: It = It::Restarted { member: f0 }; } It::RestartOverdue { member: f0 } => { let f0: hivemind_api::model::MemberRef = f0; let _: It = It::RestartOverdue { member: f0 }; } It::AddressesChanged { member: f0, addresses: f1 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: Vec<std::net::SocketAddr> = f1; let _: It = It::AddressesChanged { member: f0, addresses: f1 }; } It::EpochAdvanced { number: f0, floor: f1 } => { let f0: u32 = f0; let f1: u64 = f1; let _: It = It::EpochAdvanced { number: f0, floor: f1 }; } It::GrantsChanged { member: f0, grants: f1 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: Vec<String> = f1; let _: It = It::GrantsChanged { member: f0, grants: f1 }; } It::GrantsSwitched { enabled: f0 } => { let f0: bool = f0; let _: It = It::GrantsSwitched { enabled: f0 }; } It::CredentialCreated { credential: f0, label: f1, right: f2, grants: f3 } => { let f0: String = f0; let f1: String = f1; let f2: Option<String> = f2; let f3: Vec<String> = f3; let _: It = It::CredentialCreated { credential: f0, label: f1, right: f2, grants: f3 }; } It::CredentialChanged { credential: f0, right: f1, grants: f2 } => { let f0: String = f0; let f1: Option<String> = f1; let f2: Vec<String> = f2; let _: It = It::CredentialChanged { credential: f0, right: f1, grants: f2 }; } It::CredentialRevoked { credential: f0 } => { let f0: String = f0; let _: It = It::CredentialRevoked { credential: f0 }; } It::TokenRevoked { token: f0 } => { let f0: String = f0; let _: It = It::TokenRevoked { token: f0 }; } It::PermissionsChanged { member: f0 } => { let f0: hivemind_api::model::MemberRef = f0; let _: It = It::PermissionsChanged { member: f0 }; } It::CaAnnounced { fingerprint: f0 } => { let f0: String = f0; let _: It = It::CaAnnounced { fingerprint: f0 }; } It::CaKeyHeld { member: f0 } => { let f0: hivemind_api::model::MemberRef = f0; let _: It = It::CaKeyHeld { member: f0 }; } It::CaRetired {  } => { let _: It = It::CaRetired {  }; } It::RecoveryKeyReplaced {  } => { let _: It = It::RecoveryKeyReplaced {  }; } It::RecoveryAcknowledged {  } => { let _: It = It::RecoveryAcknowledged {  }; } It::FeatureEnabled { feature: f0 } => { let f0: String = f0; let _: It = It::FeatureEnabled { feature: f0 }; } It::MemberUpdated { member: f0, roles: f1, voter_eligible: f2, features: f3 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: Vec<String> = f1; let f2: bool = f2; let f3: Vec<String> = f3; let _: It = It::MemberUpdated { member: f0, roles: f1, voter_eligible: f2, features: f3 }; } It::Drained { member: f0, reason: f1 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: Option<String> = f1; let _: It = It::Drained { member: f0, reason: f1 }; } It::Resumed { member: f0 } => { let f0: hivemind_api::model::MemberRef = f0; let _: It = It::Resumed { member: f0 }; } It::RegionChanged { region: f0, voters: f1 } => { let f0: String = f0; let f1: Vec<hivemind_api::model::MemberRef> = f1; let _: It = It::RegionChanged { region: f0, voters: f1 }; } It::RegionDeleted { region: f0 } => { let f0: String = f0; let _: It = It::RegionDeleted { region: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::EventPage as It; { use hivemind_node::http::model::EventPage; }
    { fn content(value: It) { match value { It { events: f0, gap: f1, next: f2, more: f3 } => { let f0: Vec<hivemind_api::model::LoggedEvent> = f0; let f1: Option<hivemind_api::model::Gap> = f1; let f2: Option<String> = f2; let f3: bool = f3; let _: It = It { events: f0, gap: f1, next: f2, more: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Gap as It; { use hivemind_node::http::model::Gap; }
    { fn content(value: It) { match value { It { after: f0, until: f1, reason: f2 } => { let f0: Option<String> = f0; let f1: String = f1; let f2: String = f2; let _: It = It { after: f0, until: f1, reason: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::LeaveReason as It; { use hivemind_node::http::model::LeaveReason; }
    { fn content(value: It) { match value { It::Failed {  } => { let _: It = It::Failed {  }; } It::Requested {  } => { let _: It = It::Requested {  }; } It::Evicted {  } => { let _: It = It::Evicted {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::LoggedEvent as It; { use hivemind_node::http::model::LoggedEvent; }
    { fn content(value: It) { match value { It { position: f0, time_ms: f1, event: f2 } => { let f0: String = f0; let f1: Option<u64> = f1; let f2: hivemind_api::model::Event = f2; let _: It = It { position: f0, time_ms: f1, event: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::CanStop as It;
    { fn content(value: It) { match value { It { member: f0, can_stop: f1, reasons: f2 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: bool = f1; let f2: Vec<String> = f2; let _: It = It { member: f0, can_stop: f1, reasons: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::CopyProgress as It;
    { fn content(value: It) { match value { It { region: f0, member: f1, fetched_bytes: f2, expected_bytes: f3, damaged_files: f4, missing_records: f5, needs_salvage: f6, .. } => { let f0: String = f0; let f1: hivemind_api::model::MemberRef = f1; let f2: u64 = f2; let f3: Option<u64> = f3; let f4: u64 = f4; let f5: u64 = f5; let f6: bool = f6; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: String, a1: hivemind_api::model::MemberRef) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::GroupReports as It;
    { fn content(value: It) { match value { It { regions: f0, state_machines: f1, .. } => { let f0: Vec<hivemind_api::model::RegionReport> = f0; let f1: Vec<hivemind_api::model::RegionReport> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionReport as It;
    { fn content(value: It) { match value { It { region: f0, group: f1 } => { let f0: hivemind_api::model::Region = f0; let f1: Option<hivemind_api::model::VoterGroup> = f1; let _: It = It { region: f0, group: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionReports as It;
    { fn content(value: It) { match value { It { regions: f0 } => { let f0: Vec<hivemind_api::model::RegionReport> = f0; let _: It = It { regions: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::VoterCopy as It;
    { fn content(value: It) { match value { It { member: f0, state: f1 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: hivemind_api::model::VoterCopyState = f1; let _: It = It { member: f0, state: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::VoterCopyState as It;
    { fn content(value: It) { match value { It::Current {  } => { let _: It = It::Current {  }; } It::Behind {  } => { let _: It = It::Behind {  }; } It::Missing {  } => { let _: It = It::Missing {  }; } It::NoAnswer {  } => { let _: It = It::NoAnswer {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::VoterGroup as It;
    { fn content(value: It) { match value { It { region: f0, has_quorum: f1, changing: f2, tolerated_failures: f3, copies: f4 } => { let f0: Option<String> = f0; let f1: bool = f1; let f2: bool = f2; let f3: u64 = f3; let f4: Vec<hivemind_api::model::VoterCopy> = f4; let _: It = It { region: f0, has_quorum: f1, changing: f2, tolerated_failures: f3, copies: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::VoterReport as It;
    { fn content(value: It) { match value { It { list: f0, groups: f1 } => { let f0: hivemind_api::model::Voters = f0; let f1: Vec<hivemind_api::model::VoterGroup> = f1; let _: It = It { list: f0, groups: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::WithProgress as It;
    { fn content<T>(value: It<T>) { match value { It { report: f0, progress: f1, placements: f2, comparisons: f3, state_machines: f4, .. } => { let f0: T = f0; let f1: Vec<hivemind_api::model::CopyProgress> = f1; let f2: Vec<hivemind_api::model::Placement> = f2; let f3: Vec<hivemind_api::model::CopyComparison> = f3; let f4: Vec<hivemind_api::model::StateMachineReport> = f4; } } } }
    { fn call<T>(a0: T, a1: Vec<hivemind_api::model::CopyProgress>, a2: Vec<hivemind_api::model::Placement>) { let _: It<T> = <It<T>>::new(a0, a1, a2); } } };
const _: fn() = || { use hivemind_api::model::Feature as It; { use hivemind_node::http::model::Feature; }
    { fn content(value: It) { match value { It { name: f0, summary: f1, enabled: f2, unsupported_by: f3 } => { let f0: String = f0; let f1: Option<String> = f1; let f2: bool = f2; let f3: Vec<String> = f3; let _: It = It { name: f0, summary: f1, enabled: f2, unsupported_by: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::FeatureResult as It; { use hivemind_node::http::model::FeatureResult; }
    { fn content(value: It) { match value { It { feature: f0, outcome: f1, position: f2 } => { let f0: String = f0; let f1: hivemind_api::model::ActionOutcome = f1; let f2: String = f2; let _: It = It { feature: f0, outcome: f1, position: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::FeatureState as It;
    { fn content(value: It) { match value { It { feature: f0, held: f1, delayed_by: f2, due_in_s: f3 } => { let f0: hivemind_api::model::Feature = f0; let f1: bool = f1; let f2: Option<Vec<String>> = f2; let f3: Option<u32> = f3; let _: It = It { feature: f0, held: f1, delayed_by: f2, due_in_s: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::FeatureStates as It;
    { fn content(value: It) { match value { It { features: f0, complete: f1 } => { let f0: Vec<hivemind_api::model::FeatureState> = f0; let f1: bool = f1; let _: It = It { features: f0, complete: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Features as It; { use hivemind_node::http::model::Features; }
    { fn content(value: It) { match value { It { features: f0, complete: f1 } => { let f0: Vec<hivemind_api::model::Feature> = f0; let f1: bool = f1; let _: It = It { features: f0, complete: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::GrantsSetting as It; { use hivemind_node::http::model::GrantsSetting; }
    { fn content(value: It) { match value { It { enabled: f0 } => { let f0: bool = f0; let _: It = It { enabled: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SwitchedGrants as It; { use hivemind_node::http::model::SwitchedGrants; }
    { fn content(value: It) { match value { It { enabled: f0, outcome: f1, position: f2, unconfirmed: f3 } => { let f0: bool = f0; let f1: hivemind_api::model::ActionOutcome = f1; let f2: String = f2; let f3: Vec<String> = f3; let _: It = It { enabled: f0, outcome: f1, position: f2, unconfirmed: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::DrainBody as It; { use hivemind_node::http::model::DrainBody; }
    { fn content(value: It) { match value { It { reason: f0 } => { let f0: Option<String> = f0; let _: It = It { reason: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::HostServicesResult as It; { use hivemind_node::http::model::HostServicesResult; }
    { fn content(value: It) { match value { It { services: f0, dry_run: f1 } => { let f0: Vec<String> = f0; let f1: bool = f1; let _: It = It { services: f0, dry_run: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::InstanceBody as It;
    { fn content(value: It) { match value { It { name: f0, port: f1, address: f2, tags: f3, meta: f4, weight: f5, checks: f6, check_interval: f7 } => { let f0: String = f0; let f1: u16 = f1; let f2: String = f2; let f3: Vec<String> = f3; let f4: std::collections::BTreeMap<String, String> = f4; let f5: Option<u16> = f5; let f6: Vec<String> = f6; let f7: Option<u32> = f7; let _: It = It { name: f0, port: f1, address: f2, tags: f3, meta: f4, weight: f5, checks: f6, check_interval: f7 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::InstanceRegistration as It;
    { fn content(value: It) { match value { It { instance: f0, check: f1, when_all_fail: f2, check_timeout: f3, check_failures: f4, check_successes: f5, check_body: f6, check_verify: f7, check_method: f8, check_headers: f9, check_request_body: f10, check_follow_redirects: f11, .. } => { let f0: hivemind_api::model::InstanceBody = f0; let f1: Option<Vec<String>> = f1; let f2: Option<String> = f2; let f3: Option<u32> = f3; let f4: Option<u32> = f4; let f5: Option<u32> = f5; let f6: Option<String> = f6; let f7: Option<bool> = f7; let f8: Option<String> = f8; let f9: std::collections::BTreeMap<String, String> = f9; let f10: Option<String> = f10; let f11: Option<bool> = f11; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ReportBody as It; { use hivemind_node::http::model::ReportBody; }
    { fn content(value: It) { match value { It { status: f0, output: f1 } => { let f0: hivemind_api::model::ReportedStatus = f0; let f1: String = f1; let _: It = It { status: f0, output: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ReportedStatus as It; { use hivemind_node::http::model::ReportedStatus; }
    { fn content(value: It) { match value { It::Passing {  } => { let _: It = It::Passing {  }; } It::Warning {  } => { let _: It = It::Warning {  }; } It::Failing {  } => { let _: It = It::Failing {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ServiceBody as It; { use hivemind_node::http::model::ServiceBody; }
    { fn content(value: It) { match value { It { name: f0, port: f1, tags: f2, weight: f3, when_all_fail: f4, check: f5, check_ttl: f6, check_interval: f7, check_timeout: f8, check_failures: f9, check_successes: f10, check_body: f11, check_verify: f12 } => { let f0: String = f0; let f1: u16 = f1; let f2: Vec<String> = f2; let f3: Option<u16> = f3; let f4: Option<String> = f4; let f5: Option<hivemind_api::model::ServiceCheck> = f5; let f6: Option<u32> = f6; let f7: Option<u32> = f7; let f8: Option<u32> = f8; let f9: Option<u32> = f9; let f10: Option<u32> = f10; let f11: Option<String> = f11; let f12: Option<bool> = f12; let _: It = It { name: f0, port: f1, tags: f2, weight: f3, when_all_fail: f4, check: f5, check_ttl: f6, check_interval: f7, check_timeout: f8, check_failures: f9, check_successes: f10, check_body: f11, check_verify: f12 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ServiceChangeResult as It;
    { fn content(value: It) { match value { It { result: f0, warning: f1, incomplete: f2, health: f3, .. } => { let f0: hivemind_api::model::HostServicesResult = f0; let f1: Option<String> = f1; let f2: bool = f2; let f3: std::collections::BTreeMap<String, hivemind_api::model::ReportBody> = f3; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_api::model::HostServicesResult, a1: Option<String>) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::ServiceCheck as It; { use hivemind_node::http::model::ServiceCheck; }
    { fn content(value: It) { match value { It::Url { 0: f0 } => { let f0: String = f0; let _: It = It::Url { 0: f0 }; } It::Program { 0: f0 } => { let f0: Vec<String> = f0; let _: It = It::Program { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ServiceRegistration as It;
    { fn content(value: It) { match value { It { service: f0, check_method: f1, check_headers: f2, check_request_body: f3, check_follow_redirects: f4, checks: f5, address: f6, meta: f7, .. } => { let f0: hivemind_api::model::ServiceBody = f0; let f1: Option<String> = f1; let f2: std::collections::BTreeMap<String, String> = f2; let f3: Option<String> = f3; let f4: Option<bool> = f4; let f5: Vec<String> = f5; let f6: Option<String> = f6; let f7: std::collections::BTreeMap<String, String> = f7; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ProxyRoute as It;
    { fn content(value: It) { match value { It { host: f0, server_name: f1, path: f2, service: f3, left_out: f4, .. } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: String = f3; let f4: Option<String> = f4; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ProxyRoutes as It;
    { fn content(value: It) { match value { It { proxy: f0, routes: f1, .. } => { let f0: Option<String> = f0; let f1: Vec<hivemind_api::model::ProxyRoute> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::HostListeners as It;
    { fn content(value: It) { match value { It { host: f0, dns: f1, zones: f2, datacenter: f3, datacenters: f4, http: f5, https: f6, .. } => { let f0: String = f0; let f1: Vec<std::net::SocketAddr> = f1; let f2: Vec<String> = f2; let f3: Option<String> = f3; let f4: std::collections::BTreeMap<String, String> = f4; let f5: Vec<std::net::SocketAddr> = f5; let f6: Vec<std::net::SocketAddr> = f6; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Listeners as It;
    { fn content(value: It) { match value { It { hosts: f0, outdated_proxies: f1, silent_dns_servers: f2, .. } => { let f0: Vec<hivemind_api::model::HostListeners> = f0; let f1: Vec<hivemind_api::model::OutdatedProxy> = f1; let f2: Vec<String> = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::OutdatedProxy as It;
    { fn content(value: It) { match value { It { host: f0, services: f1, .. } => { let f0: String = f0; let f1: Option<Vec<String>> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::affects(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::Located as It;
    { fn content<T>(value: It<T>) { match value { It { item: f0, site: f1, cut_off: f2, labels: f3, .. } => { let f0: T = f0; let f1: Option<String> = f1; let f2: bool = f2; let f3: std::collections::BTreeMap<String, String> = f3; } } } }
    { fn call<T>(a0: T, a1: Option<&str>, a2: bool) { let _: It<T> = <It<T>>::new(a0, a1, a2); } }
    { fn call<T>(a0: It<T>, a1: std::collections::BTreeMap<String, String>) { let _: It<T> = <It<T>>::with_labels(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::HistoryEntry as It; { use hivemind_node::http::model::HistoryEntry; }
    { fn content(value: It) { match value { It { at_ms: f0, kind: f1 } => { let f0: Option<u64> = f0; let f1: hivemind_api::model::HistoryEntryKind = f1; let _: It = It { at_ms: f0, kind: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::HistoryEntryKind as It; { use hivemind_node::http::model::HistoryEntryKind; }
    { fn content(value: It) { match value { It::Committed { position: f0, event: f1 } => { let f0: String = f0; let f1: hivemind_api::model::Event = f1; let _: It = It::Committed { position: f0, event: f1 }; } It::Unreachable {  } => { let _: It = It::Unreachable {  }; } It::Reachable {  } => { let _: It = It::Reachable {  }; } It::FailureReported { reporter: f0 } => { let f0: hivemind_api::model::MemberRef = f0; let _: It = It::FailureReported { reporter: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::HistoryOf as It;
    { fn content<M, Entry>(value: It<M, Entry>) { match value { It { name: f0, member: f1, observed_by: f2, is_leader: f3, leader: f4, observed_since_ms: f5, problems: f6, discarded: f7, entries: f8 } => { let f0: String = f0; let f1: Option<M> = f1; let f2: String = f2; let f3: bool = f3; let f4: Option<hivemind_api::model::MemberRef> = f4; let f5: u64 = f5; let f6: Vec<hivemind_api::model::MemberProblem> = f6; let f7: u64 = f7; let f8: Vec<Entry> = f8; let _: It<M, Entry> = It { name: f0, member: f1, observed_by: f2, is_leader: f3, leader: f4, observed_since_ms: f5, problems: f6, discarded: f7, entries: f8 }; } } } } };
const _: fn() = || { use hivemind_api::model::LocatedHistory as It; };
const _: fn() = || { use hivemind_api::model::MemberHistory as It; { use hivemind_node::http::model::MemberHistory; } };
const _: fn() = || { use hivemind_api::model::DownHost as It;
    { fn content(value: It) { match value { It { failure: f0, member: f1, .. } => { let f0: hivemind_api::model::FailedHost = f0; let f1: Option<hivemind_api::model::Located<hivemind_api::model::Member>> = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_api::model::FailedHost, a1: Option<hivemind_api::model::Located<hivemind_api::model::Member>>) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::DownHosts as It;
    { fn content(value: It) { match value { It { failed: f0, .. } => { let f0: Vec<hivemind_api::model::DownHost> = f0; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::FailedHost as It;
    { fn content(value: It) { match value { It { name: f0, failed_ms: f1 } => { let f0: String = f0; let f1: u64 = f1; let _: It = It { name: f0, failed_ms: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::FailedHosts as It;
    { fn content(value: It) { match value { It { failed: f0 } => { let f0: Vec<hivemind_api::model::FailedHost> = f0; let _: It = It { failed: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::LocatedMembers as It; };
const _: fn() = || { use hivemind_api::model::Member as It; { use hivemind_node::http::model::Member; }
    { fn content(value: It) { match value { It { id: f0, name: f1, public_key: f2, addresses: f3, behind_nat: f4, roles: f5, state: f6, restarting_until_ms: f7, drained: f8, drain_reason: f9, voting_status: f10, voter_eligible: f11, grants: f12, neighborhood: f13, joined_index: f14 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: Vec<std::net::SocketAddr> = f3; let f4: bool = f4; let f5: Vec<String> = f5; let f6: hivemind_api::model::MemberState = f6; let f7: Option<u64> = f7; let f8: bool = f8; let f9: Option<String> = f9; let f10: hivemind_api::model::VotingStatus = f10; let f11: bool = f11; let f12: Vec<String> = f12; let f13: Option<u32> = f13; let f14: u64 = f14; let _: It = It { id: f0, name: f1, public_key: f2, addresses: f3, behind_nat: f4, roles: f5, state: f6, restarting_until_ms: f7, drained: f8, drain_reason: f9, voting_status: f10, voter_eligible: f11, grants: f12, neighborhood: f13, joined_index: f14 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::MemberPage as It;
    { fn content<M>(value: It<M>) { match value { It { members: f0, total: f1, complete: f2, next: f3 } => { let f0: Vec<M> = f0; let f1: u64 = f1; let f2: bool = f2; let f3: Option<String> = f3; let _: It<M> = It { members: f0, total: f1, complete: f2, next: f3 }; } } } } };
const _: fn() = || { use hivemind_api::model::MemberRef as It; { use hivemind_node::http::model::MemberRef; }
    { fn content(value: It) { match value { It { id: f0, name: f1 } => { let f0: String = f0; let f1: Option<String> = f1; let _: It = It { id: f0, name: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::MemberState as It; { use hivemind_node::http::model::MemberState; }
    { fn content(value: It) { match value { It::Reachable {  } => { let _: It = It::Reachable {  }; } It::Unreachable {  } => { let _: It = It::Unreachable {  }; } It::Restarting {  } => { let _: It = It::Restarting {  }; } It::Unknown {  } => { let _: It = It::Unknown {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Members as It; { use hivemind_node::http::model::Members; } };
const _: fn() = || { use hivemind_api::model::Neighborhood as It; { use hivemind_node::http::model::Neighborhood; }
    { fn content(value: It) { match value { It { id: f0, created_index: f1, members: f2 } => { let f0: u32 = f0; let f1: u64 = f1; let f2: Vec<hivemind_api::model::MemberRef> = f2; let _: It = It { id: f0, created_index: f1, members: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Neighborhoods as It; { use hivemind_node::http::model::Neighborhoods; }
    { fn content(value: It) { match value { It { neighborhoods: f0, total: f1, complete: f2 } => { let f0: Vec<hivemind_api::model::Neighborhood> = f0; let f1: u32 = f1; let f2: bool = f2; let _: It = It { neighborhoods: f0, total: f1, complete: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Voter as It; { use hivemind_node::http::model::Voter; }
    { fn content(value: It) { match value { It { member: f0, voting_status: f1, state: f2, voter_override: f3 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: hivemind_api::model::VotingStatus = f1; let f2: hivemind_api::model::MemberState = f2; let f3: Option<hivemind_api::model::VoterOverride> = f3; let _: It = It { member: f0, voting_status: f1, state: f2, voter_override: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::VoterOverride as It; { use hivemind_node::http::model::VoterOverride; }
    { fn content(value: It) { match value { It::Always {  } => { let _: It = It::Always {  }; } It::Never {  } => { let _: It = It::Never {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Voters as It; { use hivemind_node::http::model::Voters; }
    { fn content(value: It) { match value { It { voters: f0, leader: f1, term: f2 } => { let f0: Vec<hivemind_api::model::Voter> = f0; let f1: Option<hivemind_api::model::MemberRef> = f1; let f2: u64 = f2; let _: It = It { voters: f0, leader: f1, term: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::VotingStatus as It; { use hivemind_node::http::model::VotingStatus; }
    { fn content(value: It) { match value { It::None {  } => { let _: It = It::None {  }; } It::Learner {  } => { let _: It = It::Learner {  }; } It::Voter {  } => { let _: It = It::Voter {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Placement as It;
    { fn content(value: It) { match value { It { region: f0, leader: f1, leader_site: f2, ship: f3, sites: f4, .. } => { let f0: Option<String> = f0; let f1: Option<hivemind_api::model::MemberRef> = f1; let f2: Option<String> = f2; let f3: Option<String> = f3; let f4: Vec<hivemind_api::model::SiteVoters> = f4; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SiteBody as It;
    { fn content(value: It) { match value { It { site: f0, .. } => { let f0: Option<String> = f0; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Option<String>) { let _: It = <It>::new(a0); } } };
const _: fn() = || { use hivemind_api::model::SiteResult as It;
    { fn content(value: It) { match value { It { site: f0, outcome: f1, position: f2, .. } => { let f0: Option<String> = f0; let f1: hivemind_api::model::ActionOutcome = f1; let f2: String = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Option<String>, a1: hivemind_api::model::ActionOutcome, a2: String) { let _: It = <It>::new(a0, a1, a2); } } };
const _: fn() = || { use hivemind_api::model::SiteVoters as It;
    { fn content(value: It) { match value { It { site: f0, voters: f1, needed: f2, .. } => { let f0: Option<String> = f0; let f1: Vec<hivemind_api::model::MemberRef> = f1; let f2: bool = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Option<String>, a1: Vec<hivemind_api::model::MemberRef>, a2: bool) { let _: It = <It>::new(a0, a1, a2); } } };
const _: fn() = || { use hivemind_api::model::DiagnosedProblems as It;
    { fn content(value: It) { match value { It { problems: f0, complete: f1, causes: f2, .. } => { let f0: Vec<hivemind_api::model::IdentifiedProblem> = f0; let f1: bool = f1; let f2: Option<Vec<hivemind_api::model::ProblemCause>> = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::IdentifiedProblem as It;
    { fn content(value: It) { match value { It { report: f0, id: f1, subject: f2, severity: f3, cause: f4, .. } => { let f0: hivemind_api::model::MemberProblem = f0; let f1: String = f1; let f2: String = f2; let f3: String = f3; let f4: String = f4; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::MemberProblem as It; { use hivemind_node::http::model::MemberProblem; }
    { fn content(value: It) { match value { It { member: f0, problem: f1 } => { let f0: String = f0; let f1: hivemind_api::model::Problem = f1; let _: It = It { member: f0, problem: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Problem as It; { use hivemind_node::http::model::Problem; }
    { fn content(value: It) { match value { It { kind: f0, message: f1, since_ms: f2, since: f3 } => { let f0: String = f0; let f1: String = f1; let f2: u64 = f2; let f3: String = f3; let _: It = It { kind: f0, message: f1, since_ms: f2, since: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ProblemCause as It;
    { fn content(value: It) { match value { It { id: f0, kind: f1, subject: f2, severity: f3, message: f4, since_ms: f5, since: f6, reported_by: f7, effects: f8, .. } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: String = f3; let f4: String = f4; let f5: u64 = f5; let f6: String = f6; let f7: Vec<String> = f7; let f8: Vec<hivemind_api::model::ProblemEffect> = f8; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_notice(a0); } } };
const _: fn() = || { use hivemind_api::model::ProblemEffect as It;
    { fn content(value: It) { match value { It { id: f0, kind: f1, subject: f2, severity: f3, message: f4, reported_by: f5, .. } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: String = f3; let f4: String = f4; let f5: Vec<String> = f5; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Problems as It; { use hivemind_node::http::model::Problems; }
    { fn content(value: It) { match value { It { problems: f0, complete: f1 } => { let f0: Vec<hivemind_api::model::MemberProblem> = f0; let f1: bool = f1; let _: It = It { problems: f0, complete: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::PrometheusTargets as It; { use hivemind_node::http::model::PrometheusTargets; }
    { fn content(value: It) { match value { It { targets: f0, labels: f1 } => { let f0: Vec<String> = f0; let f1: std::collections::BTreeMap<String, String> = f1; let _: It = It { targets: f0, labels: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call<const N: usize>(a0: String, a1: [(&str,String,); N]) { let _: It = <It>::new::<N>(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::LeftOut as It;
    { fn content(value: It) { match value { It { protected: f0, outside_grants: f1, .. } => { let f0: Vec<String> = f0; let f1: bool = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::LogProtection as It;
    { fn content(value: It) { match value { It { protected: f0, .. } => { let f0: bool = f0; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: bool) { let _: It = <It>::new(a0); } } };
const _: fn() = || { use hivemind_api::model::Permitted as It;
    { fn content<T>(value: It<T>) { match value { It { answer: f0, left_out: f1, .. } => { let f0: T = f0; let f1: Option<hivemind_api::model::LeftOut> = f1; } } } }
    { fn call<T>(a0: T, a1: hivemind_client::later::LeftOut) { let _: It<T> = <It<T>>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::DropEventsBody as It;
    { fn content(value: It) { match value { It { id: f0, stream: f1, .. } => { let f0: Option<String> = f0; let f1: Option<String> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::EventCount as It;
    { fn content(value: It) { match value { It { count: f0, .. } => { let f0: u64 = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64) { let _: It = <It>::new(a0); } } };
const _: fn() = || { use hivemind_api::model::HostQueue as It;
    { fn content(value: It) { match value { It { host: f0, waiting: f1, set_aside: f2, time_ms: f3, credentials: f4, .. } => { let f0: String = f0; let f1: u64 = f1; let f2: u64 = f2; let f3: u64 = f3; let f4: Vec<hivemind_api::model::Credential> = f4; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: String, a1: u64, a2: u64, a3: u64) { let _: It = <It>::new(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_api::model::HostQueues as It;
    { fn content(value: It) { match value { It { queues: f0, .. } => { let f0: Vec<hivemind_api::model::HostQueue> = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Vec<hivemind_api::model::HostQueue>) { let _: It = <It>::new(a0); } } };
const _: fn() = || { use hivemind_api::model::OwnQueue as It;
    { fn content(value: It) { match value { It { waiting: f0, set_aside: f1, events: f2, next: f3, .. } => { let f0: u64 = f0; let f1: u64 = f1; let f2: Vec<hivemind_api::model::SetAsideEvent> = f2; let f3: Option<u64> = f3; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64, a1: u64, a2: Vec<hivemind_api::model::SetAsideEvent>, a3: Option<u64>) { let _: It = <It>::new(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_api::model::RetryEventsBody as It;
    { fn content(value: It) { match value { It { id: f0, stream: f1, adopt: f2, .. } => { let f0: Option<String> = f0; let f1: Option<String> = f1; let f2: bool = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SetAsideEvent as It;
    { fn content(value: It) { match value { It { region: f0, reason: f1, id: f2, stream: f3, subject: f4, author: f5, time_ms: f6, text: f7, base64: f8, .. } => { let f0: String = f0; let f1: String = f1; let f2: Option<String> = f2; let f3: Option<String> = f3; let f4: Option<String> = f4; let f5: Option<String> = f5; let f6: Option<u64> = f6; let f7: Option<String> = f7; let f8: Option<String> = f8; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: String, a1: String) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::Consumer as It; { use hivemind_node::http::model::Consumer; }
    { fn content(value: It) { match value { It { name: f0, filter: f1, ack_timeout_s: f2, max_attempts: f3, max_pending: f4, revision: f5, lag: f6, pending: f7, failed: f8, gaps: f9 } => { let f0: String = f0; let f1: String = f1; let f2: u64 = f2; let f3: u32 = f3; let f4: u32 = f4; let f5: u64 = f5; let f6: u64 = f6; let f7: u64 = f7; let f8: u64 = f8; let f9: u64 = f9; let _: It = It { name: f0, filter: f1, ack_timeout_s: f2, max_attempts: f3, max_pending: f4, revision: f5, lag: f6, pending: f7, failed: f8, gaps: f9 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ConsumerBody as It; { use hivemind_node::http::model::ConsumerBody; }
    { fn content(value: It) { match value { It { filter: f0, ack_timeout_s: f1, max_attempts: f2, max_pending: f3, from: f4 } => { let f0: Option<String> = f0; let f1: Option<u32> = f1; let f2: Option<u32> = f2; let f3: Option<u32> = f3; let f4: Option<String> = f4; let _: It = It { filter: f0, ack_timeout_s: f1, max_attempts: f2, max_pending: f3, from: f4 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ConsumerDetail as It; { use hivemind_node::http::model::ConsumerDetail; }
    { fn content(value: It) { match value { It { consumer: f0, failed_records: f1 } => { let f0: hivemind_api::model::Consumer = f0; let f1: Vec<hivemind_api::model::FailedRecord> = f1; let _: It = It { consumer: f0, failed_records: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Consumers as It; { use hivemind_node::http::model::Consumers; }
    { fn content(value: It) { match value { It { consumers: f0 } => { let f0: Vec<hivemind_api::model::Consumer> = f0; let _: It = It { consumers: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::DeletedKeys as It;
    { fn content(value: It) { match value { It { count: f0, more: f1, .. } => { let f0: u64 = f0; let f1: bool = f1; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64, a1: bool) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::DeliveredRecord as It; { use hivemind_node::http::model::DeliveredRecord; }
    { fn content(value: It) { match value { It { record: f0, attempt: f1 } => { let f0: hivemind_api::model::Record = f0; let f1: u32 = f1; let _: It = It { record: f0, attempt: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ExtendBody as It;
    { fn content(value: It) { match value { It { revisions: f0, reader: f1, .. } => { let f0: Vec<u64> = f0; let f1: Option<String> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::FailedRecord as It; { use hivemind_node::http::model::FailedRecord; }
    { fn content(value: It) { match value { It { revision: f0, subject: f1, time_ms: f2, attempts: f3 } => { let f0: u64 = f0; let f1: String = f1; let f2: u64 = f2; let f3: u32 = f3; let _: It = It { revision: f0, subject: f1, time_ms: f2, attempts: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::FetchBody as It; { use hivemind_node::http::model::FetchBody; }
    { fn content(value: It) { match value { It { done: f0, failed: f1, returned: f2, retry_after_s: f3, max: f4, reader: f5 } => { let f0: Vec<u64> = f0; let f1: Vec<u64> = f1; let f2: Vec<u64> = f2; let f3: Option<u32> = f3; let f4: Option<u16> = f4; let f5: Option<String> = f5; let _: It = It { done: f0, failed: f1, returned: f2, retry_after_s: f3, max: f4, reader: f5 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Fetched as It; { use hivemind_node::http::model::Fetched; }
    { fn content(value: It) { match value { It { records: f0, gap: f1 } => { let f0: Vec<hivemind_api::model::DeliveredRecord> = f0; let f1: bool = f1; let _: It = It { records: f0, gap: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::KeptVersions as It;
    { fn content(value: It) { match value { It { versions: f0, .. } => { let f0: u32 = f0; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u32) { let _: It = <It>::new(a0); } } };
const _: fn() = || { use hivemind_api::model::KeyNames as It;
    { fn content(value: It) { match value { It { names: f0, next: f1 } => { let f0: Vec<String> = f0; let f1: Option<String> = f1; let _: It = It { names: f0, next: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::KeyPage as It; { use hivemind_node::http::model::KeyPage; }
    { fn content(value: It) { match value { It { records: f0, revision: f1, next: f2 } => { let f0: Vec<hivemind_api::model::Record> = f0; let f1: u64 = f1; let f2: Option<String> = f2; let _: It = It { records: f0, revision: f1, next: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::NewRecord as It; { use hivemind_node::http::model::NewRecord; }
    { fn content(value: It) { match value { It { subject: f0, text: f1, base64: f2, expected: f3, ttl_s: f4, deleted: f5 } => { let f0: String = f0; let f1: Option<String> = f1; let f2: Option<String> = f2; let f3: Option<u64> = f3; let f4: Option<u64> = f4; let f5: bool = f5; let _: It = It { subject: f0, text: f1, base64: f2, expected: f3, ttl_s: f4, deleted: f5 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Record as It; { use hivemind_node::http::model::Record; }
    { fn content(value: It) { match value { It { subject: f0, revision: f1, text: f2, base64: f3, deleted: f4, author: f5, time_ms: f6, expires_ms: f7 } => { let f0: String = f0; let f1: u64 = f1; let f2: Option<String> = f2; let f3: Option<String> = f3; let f4: bool = f4; let f5: String = f5; let f6: u64 = f6; let f7: Option<u64> = f7; let _: It = It { subject: f0, revision: f1, text: f2, base64: f3, deleted: f4, author: f5, time_ms: f6, expires_ms: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RecordBatch as It; { use hivemind_node::http::model::RecordBatch; }
    { fn content(value: It) { match value { It { records: f0 } => { let f0: Vec<hivemind_api::model::NewRecord> = f0; let _: It = It { records: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RecordPage as It; { use hivemind_node::http::model::RecordPage; }
    { fn content(value: It) { match value { It { records: f0, gap: f1, next: f2, more: f3 } => { let f0: Vec<hivemind_api::model::Record> = f0; let f1: Option<hivemind_api::model::Gap> = f1; let f2: u64 = f2; let f3: bool = f3; let _: It = It { records: f0, gap: f1, next: f2, more: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RetriedRecords as It;
    { fn content(value: It) { match value { It { revisions: f0, .. } => { let f0: Vec<u64> = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: impl std::iter::IntoIterator<Item = u64>) { let _: It = <It>::new(a0); } } };
const _: fn() = || { use hivemind_api::model::Stream as It; { use hivemind_node::http::model::Stream; }
    { fn content(value: It) { match value { It { name: f0, table: f1, keep_s: f2, max_records: f3, max_bytes: f4, records: f5, subjects: f6, bytes: f7, revision: f8, consumers: f9 } => { let f0: String = f0; let f1: bool = f1; let f2: Option<u64> = f2; let f3: Option<u64> = f3; let f4: Option<u64> = f4; let f5: u64 = f5; let f6: u64 = f6; let f7: u64 = f7; let f8: u64 = f8; let f9: u64 = f9; let _: It = It { name: f0, table: f1, keep_s: f2, max_records: f3, max_bytes: f4, records: f5, subjects: f6, bytes: f7, revision: f8, consumers: f9 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::StreamBody as It; { use hivemind_node::http::model::StreamBody; }
    { fn content(value: It) { match value { It { table: f0, keep_s: f1, max_records: f2, max_bytes: f3 } => { let f0: bool = f0; let f1: Option<u64> = f1; let f2: Option<u64> = f2; let f3: Option<u64> = f3; let _: It = It { table: f0, keep_s: f1, max_records: f2, max_bytes: f3 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Streams as It; { use hivemind_node::http::model::Streams; }
    { fn content(value: It) { match value { It { streams: f0 } => { let f0: Vec<hivemind_api::model::Stream> = f0; let _: It = It { streams: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Written as It; { use hivemind_node::http::model::Written; }
    { fn content(value: It) { match value { It { revision: f0, count: f1 } => { let f0: u64 = f0; let f1: u32 = f1; let _: It = It { revision: f0, count: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RecoveryBody as It; { use hivemind_node::http::model::RecoveryBody; }
    { fn content(value: It) { match value { It { statement: f0 } => { let f0: String = f0; let _: It = It { statement: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RecoveryKeyBody as It; { use hivemind_node::http::model::RecoveryKeyBody; }
    { fn content(value: It) { match value { It { public_key: f0 } => { let f0: String = f0; let _: It = It { public_key: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RecoveryKeyResult as It; { use hivemind_node::http::model::RecoveryKeyResult; }
    { fn content(value: It) { match value { It { outcome: f0, position: f1 } => { let f0: hivemind_api::model::ActionOutcome = f0; let f1: String = f1; let _: It = It { outcome: f0, position: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RecoveryOptions as It;
    { fn content(value: It) { match value { It { statement: f0, force: f1, .. } => { let f0: String = f0; let f1: bool = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RecoveryPlan as It; { use hivemind_node::http::model::RecoveryPlan; }
    { fn content(value: It) { match value { It { position: f0, lost_voters: f1, running_voters: f2, statement: f3 } => { let f0: String = f0; let f1: Vec<hivemind_api::model::MemberRef> = f1; let f2: Vec<hivemind_api::model::MemberRef> = f2; let f3: String = f3; let _: It = It { position: f0, lost_voters: f1, running_voters: f2, statement: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RecoveryResult as It; { use hivemind_node::http::model::RecoveryResult; }
    { fn content(value: It) { match value { It { generation: f0, statement: f1 } => { let f0: u32 = f0; let f1: String = f1; let _: It = It { generation: f0, statement: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::PurgedKey as It;
    { fn content(value: It) { match value { It { count: f0, more: f1, set_aside_copies: f2, silent_hosts: f3, .. } => { let f0: u64 = f0; let f1: bool = f1; let f2: Vec<hivemind_api::model::RegionCopy> = f2; let f3: Vec<String> = f3; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionCopies as It;
    { fn content(value: It) { match value { It { copies: f0, silent_hosts: f1 } => { let f0: Vec<hivemind_api::model::RegionCopy> = f0; let f1: Vec<String> = f1; let _: It = It { copies: f0, silent_hosts: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionCopy as It;
    { fn content(value: It) { match value { It { id: f0, region: f1, host: f2, set_aside: f3, revision: f4, time: f5 } => { let f0: String = f0; let f1: Option<String> = f1; let f2: String = f2; let f3: bool = f3; let f4: Option<u64> = f4; let f5: String = f5; let _: It = It { id: f0, region: f1, host: f2, set_aside: f3, revision: f4, time: f5 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionCopyReport as It;
    { fn content(value: It) { match value { It { copy: f0, outvoted: f1, state_machine: f2, .. } => { let f0: hivemind_api::model::RegionCopy = f0; let f1: bool = f1; let f2: bool = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionCopyReports as It;
    { fn content(value: It) { match value { It { copies: f0, silent_hosts: f1, .. } => { let f0: Vec<hivemind_api::model::RegionCopyReport> = f0; let f1: Vec<String> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionPlan as It;
    { fn content(value: It) { match value { It { name: f0, continues_on: f1, newest_copy: f2 } => { let f0: Option<String> = f0; let f1: Vec<String> = f1; let f2: Option<hivemind_api::model::RegionCopy> = f2; let _: It = It { name: f0, continues_on: f1, newest_copy: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionRecoveryBody as It;
    { fn content(value: It) { match value { It { copy: f0 } => { let f0: Option<String> = f0; let _: It = It { copy: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::WholeRecoveryPlan as It;
    { fn content(value: It) { match value { It { cluster: f0, regions: f1 } => { let f0: hivemind_api::model::RecoveryPlan = f0; let f1: Vec<hivemind_api::model::RegionPlan> = f1; let _: It = It { cluster: f0, regions: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Region as It; { use hivemind_node::http::model::Region; }
    { fn content(value: It) { match value { It { name: f0, size: f1, ready: f2, hosts: f3 } => { let f0: String = f0; let f1: u64 = f1; let f2: bool = f2; let f3: Vec<hivemind_api::model::RegionHost> = f3; let _: It = It { name: f0, size: f1, ready: f2, hosts: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionBody as It; { use hivemind_node::http::model::RegionBody; }
    { fn content(value: It) { match value { It { voters: f0 } => { let f0: Option<u8> = f0; let _: It = It { voters: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionHost as It; { use hivemind_node::http::model::RegionHost; }
    { fn content(value: It) { match value { It { member: f0, voter: f1, state: f2 } => { let f0: hivemind_api::model::MemberRef = f0; let f1: bool = f1; let f2: hivemind_api::model::MemberState = f2; let _: It = It { member: f0, voter: f1, state: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionOptions as It;
    { fn content(value: It) { match value { It { voters: f0, state_machine: f1, .. } => { let f0: Option<u8> = f0; let f1: bool = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegionSize as It;
    { fn content(value: It) { match value { It { voters: f0, .. } => { let f0: u8 = f0; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u8) { let _: It = <It>::new(a0); } } };
const _: fn() = || { use hivemind_api::model::Regions as It; { use hivemind_node::http::model::Regions; }
    { fn content(value: It) { match value { It { regions: f0 } => { let f0: Vec<hivemind_api::model::Region> = f0; let _: It = It { regions: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::StateMachineReport as It;
    { fn content(value: It) { match value { It { name: f0, version: f1, newest_version: f2, held_back_by: f3, stored_on: f4, .. } => { let f0: String = f0; let f1: Option<u32> = f1; let f2: Option<u32> = f2; let f3: Vec<String> = f3; let f4: Vec<String> = f4; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Application as It; { use hivemind_node::http::model::Application; }
    { fn content(value: It) { match value { It { name: f0, config: f1, updated_at: f2, others: f3 } => { let f0: String = f0; let f1: serde_json::value::Value = f1; let f2: Option<String> = f2; let f3: serde_json::map::Map<String, serde_json::value::Value> = f3; let _: It = It { name: f0, config: f1, updated_at: f2, others: f3 }; } } } }
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Lease as It; { use hivemind_node::http::model::Lease; }
    { fn content(value: It) { match value { It { name: f0, token: f1, updated_at: f2, expires_at: f3 } => { let f0: String = f0; let f1: u64 = f1; let f2: Option<String> = f2; let f3: Option<String> = f3; let _: It = It { name: f0, token: f1, updated_at: f2, expires_at: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::LeaseBody as It; { use hivemind_node::http::model::LeaseBody; }
    { fn content(value: It) { match value { It { name: f0, token: f1 } => { let f0: String = f0; let f1: Option<u64> = f1; let _: It = It { name: f0, token: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegisteredHost as It; { use hivemind_node::http::model::RegisteredHost; }
    { fn content(value: It) { match value { It { name: f0, endpoints: f1, bound_to_member: f2, master: f3, updated_at: f4, others: f5 } => { let f0: String = f0; let f1: std::collections::BTreeMap<String, String> = f1; let f2: bool = f2; let f3: bool = f3; let f4: Option<String> = f4; let f5: serde_json::map::Map<String, serde_json::value::Value> = f5; let _: It = It { name: f0, endpoints: f1, bound_to_member: f2, master: f3, updated_at: f4, others: f5 }; } } } }
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RegisteredService as It; { use hivemind_node::http::model::RegisteredService; }
    { fn content(value: It) { match value { It { hosts: f0 } => { let f0: Vec<String> = f0; let _: It = It { hosts: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::WebHook as It; { use hivemind_node::http::model::WebHook; }
    { fn content(value: It) { match value { It { name: f0, endpoint: f1, secret: f2, parked: f3, others: f4 } => { let f0: String = f0; let f1: String = f1; let f2: Option<String> = f2; let f3: Option<String> = f3; let f4: serde_json::map::Map<String, serde_json::value::Value> = f4; let _: It = It { name: f0, endpoint: f1, secret: f2, parked: f3, others: f4 }; } } } }
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::CancelBody as It; { use hivemind_node::http::model::CancelBody; }
    { fn content(value: It) { match value { It { force: f0 } => { let f0: bool = f0; let _: It = It { force: f0 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::DescribedHost as It;
    { fn content(value: It) { match value { It { target: f0, version: f1, dns_zone: f2, last_contact_ms: f3, .. } => { let f0: hivemind_api::model::PossibleTarget = f0; let f1: Option<String> = f1; let f2: Option<String> = f2; let f3: Option<u64> = f3; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::DescribedHosts as It;
    { fn content(value: It) { match value { It { hosts: f0, .. } => { let f0: Vec<hivemind_api::model::DescribedHost> = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::DescribedRun as It;
    { fn content(value: It) { match value { It { run: f0, rollout: f1, file: f2, keeps_output: f3, .. } => { let f0: hivemind_api::model::Run = f0; let f1: Option<String> = f1; let f2: Option<hivemind_api::model::SentFile> = f2; let f3: bool = f3; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::DescribedRunDetail as It;
    { fn content(value: It) { match value { It { run: f0, targets: f1, unreachable: f2, next: f3, more: f4, received: f5, .. } => { let f0: hivemind_api::model::DescribedRun = f0; let f1: Vec<hivemind_api::model::RunTarget> = f1; let f2: Option<Vec<String>> = f2; let f3: u64 = f3; let f4: bool = f4; let f5: std::collections::BTreeMap<String, u64> = f5; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::DescribedRuns as It;
    { fn content(value: It) { match value { It { runs: f0, next: f1, .. } => { let f0: Vec<hivemind_api::model::DescribedRun> = f0; let f1: Option<u64> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::HostMethod as It; { use hivemind_node::http::model::HostMethod; }
    { fn content(value: It) { match value { It { name: f0, summary: f1, keys: f2 } => { let f0: String = f0; let f1: String = f1; let f2: Vec<String> = f2; let _: It = It { name: f0, summary: f1, keys: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::PossibleTarget as It; { use hivemind_node::http::model::PossibleTarget; }
    { fn content(value: It) { match value { It { name: f0, reachable: f1, roles: f2, services: f3, labels: f4, methods: f5 } => { let f0: String = f0; let f1: bool = f1; let f2: Vec<String> = f2; let f3: Vec<String> = f3; let f4: Vec<String> = f4; let f5: Vec<hivemind_api::model::HostMethod> = f5; let _: It = It { name: f0, reachable: f1, roles: f2, services: f3, labels: f4, methods: f5 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::PossibleTargets as It; { use hivemind_node::http::model::PossibleTargets; }
    { fn content(value: It) { match value { It { hosts: f0 } => { let f0: Vec<hivemind_api::model::PossibleTarget> = f0; let _: It = It { hosts: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Run as It; { use hivemind_node::http::model::Run; }
    { fn content(value: It) { match value { It { id: f0, author: f1, key: f2, time_ms: f3, expires_ms: f4, method: f5, domain: f6, arguments: f7, user: f8, folder: f9, variables: f10, targets: f11, at_once: f12, active: f13, succeeded: f14, failed: f15, cancelled: f16 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: u64 = f3; let f4: u64 = f4; let f5: String = f5; let f6: String = f6; let f7: Vec<String> = f7; let f8: Option<String> = f8; let f9: Option<String> = f9; let f10: Vec<String> = f10; let f11: u32 = f11; let f12: u32 = f12; let f13: u32 = f13; let f14: u32 = f14; let f15: u32 = f15; let f16: Option<String> = f16; let _: It = It { id: f0, author: f1, key: f2, time_ms: f3, expires_ms: f4, method: f5, domain: f6, arguments: f7, user: f8, folder: f9, variables: f10, targets: f11, at_once: f12, active: f13, succeeded: f14, failed: f15, cancelled: f16 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RunBody as It; { use hivemind_node::http::model::RunBody; }
    { fn content(value: It) { match value { It { signed: f0, targets: f1 } => { let f0: String = f0; let f1: Vec<String> = f1; let _: It = It { signed: f0, targets: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RunDetail as It; { use hivemind_node::http::model::RunDetail; }
    { fn content(value: It) { match value { It { run: f0, targets: f1, unreachable: f2, next: f3, more: f4 } => { let f0: hivemind_api::model::Run = f0; let f1: Vec<hivemind_api::model::RunTarget> = f1; let f2: Option<Vec<String>> = f2; let f3: u64 = f3; let f4: bool = f4; let _: It = It { run: f0, targets: f1, unreachable: f2, next: f3, more: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RunOutput as It; { use hivemind_node::http::model::RunOutput; }
    { fn content(value: It) { match value { It { base64: f0, total: f1 } => { let f0: String = f0; let f1: u64 = f1; let _: It = It { base64: f0, total: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RunOutputSummary as It; { use hivemind_node::http::model::RunOutputSummary; }
    { fn content(value: It) { match value { It { bytes: f0, sha256: f1, excerpt: f2 } => { let f0: u64 = f0; let f1: String = f1; let f2: String = f2; let _: It = It { bytes: f0, sha256: f1, excerpt: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RunRef as It; { use hivemind_node::http::model::RunRef; }
    { fn content(value: It) { match value { It { id: f0 } => { let f0: String = f0; let _: It = It { id: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RunTarget as It; { use hivemind_node::http::model::RunTarget; }
    { fn content(value: It) { match value { It { host: f0, subject: f1, state: f2, since_ms: f3, waits_for: f4, exit_status: f5, reason: f6, output: f7 } => { let f0: String = f0; let f1: String = f1; let f2: hivemind_api::model::RunTargetState = f2; let f3: u64 = f3; let f4: Option<String> = f4; let f5: Option<i32> = f5; let f6: Option<String> = f6; let f7: Option<hivemind_api::model::RunOutputSummary> = f7; let _: It = It { host: f0, subject: f1, state: f2, since_ms: f3, waits_for: f4, exit_status: f5, reason: f6, output: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RunTargetState as It; { use hivemind_node::http::model::RunTargetState; }
    { fn content(value: It) { match value { It::Waiting {  } => { let _: It = It::Waiting {  }; } It::Taken {  } => { let _: It = It::Taken {  }; } It::Running {  } => { let _: It = It::Running {  }; } It::Done {  } => { let _: It = It::Done {  }; } It::Refused {  } => { let _: It = It::Refused {  }; } It::Cancelled {  } => { let _: It = It::Cancelled {  }; } It::Expired {  } => { let _: It = It::Expired {  }; } It::Interrupted {  } => { let _: It = It::Interrupted {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Runs as It; { use hivemind_node::http::model::Runs; }
    { fn content(value: It) { match value { It { runs: f0, next: f1 } => { let f0: Vec<hivemind_api::model::Run> = f0; let f1: Option<u64> = f1; let _: It = It { runs: f0, next: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SelectedTargets as It; { use hivemind_node::http::model::SelectedTargets; }
    { fn content(value: It) { match value { It { cluster: f0, targets: f1, admitted: f2 } => { let f0: String = f0; let f1: Vec<String> = f1; let f2: u32 = f2; let _: It = It { cluster: f0, targets: f1, admitted: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SelectorBody as It; { use hivemind_node::http::model::SelectorBody; }
    { fn content(value: It) { match value { It { names: f0, roles: f1, services: f2, labels: f3 } => { let f0: Vec<String> = f0; let f1: Vec<String> = f1; let f2: Vec<String> = f2; let f3: Vec<String> = f3; let _: It = It { names: f0, roles: f1, services: f2, labels: f3 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SentFile as It;
    { fn content(value: It) { match value { It { name: f0, bytes: f1, sha256: f2, .. } => { let f0: String = f0; let f1: u64 = f1; let f2: String = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SentFilePart as It;
    { fn content(value: It) { match value { It { base64: f0, .. } => { let f0: String = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SignedRequest as It;
    { fn content(value: It) { match value { It { signed: f0, .. } => { let f0: String = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::UploadPiece as It;
    { fn content(value: It) { match value { It { size: f0, offset: f1, base64: f2, .. } => { let f0: u64 = f0; let f1: u64 = f1; let f2: String = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64, a1: u64, a2: String) { let _: It = <It>::new(a0, a1, a2); } } };
const _: fn() = || { use hivemind_api::model::UploadProgress as It;
    { fn content(value: It) { match value { It { received: f0, .. } => { let f0: u64 = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::GiveUpBody as It;
    { fn content(value: It) { match value { It { revisions: f0, .. } => { let f0: Vec<hivemind_api::model::RevisionRange> = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Losses as It;
    { fn content(value: It) { match value { It { cluster_id: f0, streams: f1, .. } => { let f0: String = f0; let f1: Vec<hivemind_api::model::StreamLoss> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RevisionRange as It;
    { fn content(value: It) { match value { It { first: f0, last: f1, .. } => { let f0: u64 = f0; let f1: u64 = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SalvageBody as It;
    { fn content(value: It) { match value { It { entries: f0, .. } => { let f0: String = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Salvaged as It;
    { fn content(value: It) { match value { It { count: f0, .. } => { let f0: u64 = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64) { let _: It = <It>::new(a0); } } };
const _: fn() = || { use hivemind_api::model::StreamLoss as It;
    { fn content(value: It) { match value { It { stream: f0, records: f1, revisions: f2, .. } => { let f0: String = f0; let f1: u64 = f1; let f2: Vec<hivemind_api::model::RevisionRange> = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_records::RevisionSet = <It>::revision_set(a0); } } };
const _: fn() = || { use hivemind_api::model::Content as It;
    { fn content(value: It) { match value { It::Text { 0: f0 } => { let f0: String = f0; let _: It = It::Text { 0: f0 }; } It::Bytes { base64: f0 } => { let f0: String = f0; let _: It = It::Bytes { base64: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::KeyAttributes as It;
    { fn content(value: It) { match value { It { created: f0, flags: f1, session: f2 } => { let f0: u64 = f0; let f1: u64 = f1; let f2: Option<String> = f2; let _: It = It { created: f0, flags: f1, session: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::KeyEntries as It;
    { fn content(value: It) { match value { It { records: f0, revision: f1, next: f2 } => { let f0: Vec<hivemind_api::model::KeyEntry> = f0; let f1: u64 = f1; let f2: Option<String> = f2; let _: It = It { records: f0, revision: f1, next: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::KeyEntry as It;
    { fn content(value: It) { match value { It { record: f0, attributes: f1 } => { let f0: hivemind_api::model::Record = f0; let f1: hivemind_api::model::KeyAttributes = f1; let _: It = It { record: f0, attributes: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SessionBody as It;
    { fn content(value: It) { match value { It { name: f0, host: f1, lock_delay_ms: f2, delete_keys: f3 } => { let f0: String = f0; let f1: Option<String> = f1; let f2: u64 = f2; let f3: bool = f3; let _: It = It { name: f0, host: f1, lock_delay_ms: f2, delete_keys: f3 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SessionInfo as It;
    { fn content(value: It) { match value { It { id: f0, author: f1, ttl_ms: f2, settings: f3 } => { let f0: String = f0; let f1: String = f1; let f2: Option<u64> = f2; let f3: hivemind_api::model::SessionBody = f3; let _: It = It { id: f0, author: f1, ttl_ms: f2, settings: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::SessionList as It;
    { fn content(value: It) { match value { It { sessions: f0, next: f1 } => { let f0: Vec<hivemind_api::model::SessionInfo> = f0; let f1: Option<String> = f1; let _: It = It { sessions: f0, next: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::StepBody as It;
    { fn content(value: It) { match value { It { action: f0, key: f1, value: f2, flags: f3, revision: f4, session: f5 } => { let f0: String = f0; let f1: String = f1; let f2: Option<hivemind_api::model::Content> = f2; let f3: Option<u64> = f3; let f4: Option<u64> = f4; let f5: Option<String> = f5; let _: It = It { action: f0, key: f1, value: f2, flags: f3, revision: f4, session: f5 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::TransactionBody as It;
    { fn content(value: It) { match value { It { steps: f0 } => { let f0: Vec<hivemind_api::model::StepBody> = f0; let _: It = It { steps: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Certificate as It; { use hivemind_node::http::model::Certificate; }
    { fn content(value: It) { match value { It { expires_ms: f0, expires: f1, renewal_overdue: f2 } => { let f0: u64 = f0; let f1: String = f1; let f2: bool = f2; let _: It = It { expires_ms: f0, expires: f1, renewal_overdue: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Condition as It; { use hivemind_node::http::model::Condition; }
    { fn content(value: It) { match value { It { degraded: f0, stale: f1, incomplete: f2 } => { let f0: bool = f0; let f1: bool = f1; let f2: bool = f2; let _: It = It { degraded: f0, stale: f1, incomplete: f2 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Phase as It; { use hivemind_node::http::model::Phase; }
    { fn content(value: It) { match value { It::Starting {  } => { let _: It = It::Starting {  }; } It::Joining {  } => { let _: It = It::Joining {  }; } It::Resuming {  } => { let _: It = It::Resuming {  }; } It::Member {  } => { let _: It = It::Member {  }; } It::Resyncing {  } => { let _: It = It::Resyncing {  }; } It::Stopped {  } => { let _: It = It::Stopped {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Readiness as It; { use hivemind_node::http::model::Readiness; }
    { fn content(value: It) { match value { It { phase: f0, degraded: f1, leader_last_contact_ms: f2 } => { let f0: hivemind_api::model::Phase = f0; let f1: bool = f1; let f2: u64 = f2; let _: It = It { phase: f0, degraded: f1, leader_last_contact_ms: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Role as It; { use hivemind_node::http::model::Role; }
    { fn content(value: It) { match value { It { name: f0, admitted: f1, publishes: f2, subscribes: f3, applied: f4, failures: f5, error: f6 } => { let f0: String = f0; let f1: bool = f1; let f2: Vec<String> = f2; let f3: Vec<String> = f3; let f4: u64 = f4; let f5: u64 = f5; let f6: Option<String> = f6; let _: It = It { name: f0, admitted: f1, publishes: f2, subscribes: f3, applied: f4, failures: f5, error: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Status as It; { use hivemind_node::http::model::Status; }
    { fn content(value: It) { match value { It { version: f0, name: f1, id: f2, cluster_id: f3, phase: f4, voting_status: f5, leader: f6, term: f7, position: f8, leader_last_contact_ms: f9, condition: f10, drained: f11, drain_reason: f12, members: f13, neighborhoods: f14, configs: f15, own_config_seq: f16, dropped_frames: f17, table_copies: f18, problems: f19, certificate: f20, roles: f21 } => { let f0: String = f0; let f1: String = f1; let f2: Option<String> = f2; let f3: Option<String> = f3; let f4: hivemind_api::model::Phase = f4; let f5: hivemind_api::model::VotingStatus = f5; let f6: Option<hivemind_api::model::MemberRef> = f6; let f7: u64 = f7; let f8: Option<String> = f8; let f9: Option<u64> = f9; let f10: hivemind_api::model::Condition = f10; let f11: bool = f11; let f12: Option<String> = f12; let f13: u64 = f13; let f14: u32 = f14; let f15: u64 = f15; let f16: u64 = f16; let f17: u64 = f17; let f18: Vec<hivemind_api::model::TableCopy> = f18; let f19: Vec<hivemind_api::model::Problem> = f19; let f20: Option<hivemind_api::model::Certificate> = f20; let f21: Vec<hivemind_api::model::Role> = f21; let _: It = It { version: f0, name: f1, id: f2, cluster_id: f3, phase: f4, voting_status: f5, leader: f6, term: f7, position: f8, leader_last_contact_ms: f9, condition: f10, drained: f11, drain_reason: f12, members: f13, neighborhoods: f14, configs: f15, own_config_seq: f16, dropped_frames: f17, table_copies: f18, problems: f19, certificate: f20, roles: f21 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::StatusReport as It;
    { fn content(value: It) { match value { It { status: f0, state_machines: f1, .. } => { let f0: hivemind_api::model::Located<hivemind_api::model::Status> = f0; let f1: Vec<String> = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::TableCopy as It; { use hivemind_node::http::model::TableCopy; }
    { fn content(value: It) { match value { It { region: f0, table: f1, keys: f2, bytes: f3, stale_since: f4 } => { let f0: String = f0; let f1: String = f1; let f2: u64 = f2; let f3: u64 = f3; let f4: Option<String> = f4; let _: It = It { region: f0, table: f1, keys: f2, bytes: f3, stale_since: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::StuckTemplate as It;
    { fn content(value: It) { match value { It { template: f0, output: f1, waits: f2, .. } => { let f0: String = f0; let f1: String = f1; let f2: bool = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Histogram as It;
    { fn content(value: It) { match value { It { start_ms: f0, step_ms: f1, counts: f2, failures: f3 } => { let f0: u64 = f0; let f1: u64 = f1; let f2: Vec<u64> = f2; let f3: Vec<u64> = f3; let _: It = It { start_ms: f0, step_ms: f1, counts: f2, failures: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Timeline as It;
    { fn content(value: It) { match value { It { entries: f0, next: f1, histogram: f2, missing: f3 } => { let f0: Vec<hivemind_api::model::TimelineEntry> = f0; let f1: Option<String> = f1; let f2: hivemind_api::model::Histogram = f2; let f3: Vec<String> = f3; let _: It = It { entries: f0, next: f1, histogram: f2, missing: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::TimelineEntry as It;
    { fn content(value: It) { match value { It { id: f0, time_ms: f1, kind: f2, failure: f3, text: f4, author: f5, host: f6, service: f7, key: f8, table: f9, run: f10 } => { let f0: String = f0; let f1: u64 = f1; let f2: String = f2; let f3: bool = f3; let f4: String = f4; let f5: Option<String> = f5; let f6: Option<String> = f6; let f7: Option<String> = f7; let f8: Option<String> = f8; let f9: Option<String> = f9; let f10: Option<String> = f10; let _: It = It { id: f0, time_ms: f1, kind: f2, failure: f3, text: f4, author: f5, host: f6, service: f7, key: f8, table: f9, run: f10 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _: &[&str] = <It>::KINDS; } };
const _: fn() = || { use hivemind_api::model::ChangedTimeAway as It;
    { fn content(value: It) { match value { It { changed: f0, hosts: f1, outcome: f2, position: f3, .. } => { let f0: bool = f0; let f1: u64 = f1; let f2: hivemind_api::model::ActionOutcome = f2; let f3: String = f3; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: bool, a1: u64, a2: hivemind_api::model::ActionOutcome, a3: String) { let _: It = <It>::new(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_api::model::TimeAway as It;
    { fn content(value: It) { match value { It { site: f0, away_s: f1, .. } => { let f0: String = f0; let f1: u64 = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: String, a1: u64) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::TimeAwayList as It;
    { fn content(value: It) { match value { It { away_s: f0, .. } => { let f0: std::collections::BTreeMap<String, u64> = f0; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ChangedTiming as It;
    { fn content(value: It) { match value { It { timing: f0, outcome: f1, position: f2, .. } => { let f0: hivemind_api::model::ClusterTiming = f0; let f1: hivemind_api::model::ActionOutcome = f1; let f2: String = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::Timing, a1: hivemind_api::model::ActionOutcome, a2: String) { let _: It = <It>::new(a0, a1, a2); } } };
const _: fn() = || { use hivemind_api::model::ClusterTiming as It;
    { fn content(value: It) { match value { It { down_after_ms: f0, release_after_ms: f1, replace_after_ms: f2, .. } => { let f0: u64 = f0; let f1: u64 = f1; let f2: u64 = f2; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::TimingBody as It;
    { fn content(value: It) { match value { It { down_after_ms: f0, release_after_ms: f1, replace_after_ms: f2, .. } => { let f0: Option<u64> = f0; let f1: Option<u64> = f1; let f2: Option<u64> = f2; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Option<std::time::Duration>, a1: Option<std::time::Duration>, a2: Option<std::time::Duration>) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::Timing) { let _: hivemind_node::Timing = <It>::applied_to(a0, a1); } } };
const _: fn() = || { use hivemind_api::model::AdmittedHost as It; { use hivemind_node::http::model::AdmittedHost; }
    { fn content(value: It) { match value { It { name: f0, public_key: f1, roles: f2, voter: f3, grants: f4, token: f5, member: f6, last_seen_ms: f7 } => { let f0: String = f0; let f1: String = f1; let f2: Vec<String> = f2; let f3: bool = f3; let f4: Vec<String> = f4; let f5: Option<String> = f5; let f6: bool = f6; let f7: u64 = f7; let _: It = It { name: f0, public_key: f1, roles: f2, voter: f3, grants: f4, token: f5, member: f6, last_seen_ms: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::AdmittedHosts as It; { use hivemind_node::http::model::AdmittedHosts; }
    { fn content(value: It) { match value { It { hosts: f0, complete: f1, next: f2 } => { let f0: Vec<hivemind_api::model::AdmittedHost> = f0; let f1: bool = f1; let f2: Option<String> = f2; let _: It = It { hosts: f0, complete: f1, next: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::ChangedCredential as It; { use hivemind_node::http::model::ChangedCredential; }
    { fn content(value: It) { match value { It { credential: f0, outcome: f1, position: f2, unconfirmed: f3 } => { let f0: hivemind_api::model::Credential = f0; let f1: hivemind_api::model::ActionOutcome = f1; let f2: String = f2; let f3: Vec<String> = f3; let _: It = It { credential: f0, outcome: f1, position: f2, unconfirmed: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Credential as It; { use hivemind_node::http::model::Credential; }
    { fn content(value: It) { match value { It { id: f0, label: f1, right: f2, grants: f3 } => { let f0: String = f0; let f1: String = f1; let f2: Option<hivemind_api::model::Right> = f2; let f3: Vec<String> = f3; let _: It = It { id: f0, label: f1, right: f2, grants: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::CredentialBody as It; { use hivemind_node::http::model::CredentialBody; }
    { fn content(value: It) { match value { It { label: f0, right: f1, grants: f2 } => { let f0: String = f0; let f1: Option<hivemind_api::model::Right> = f1; let f2: Option<Vec<String>> = f2; let _: It = It { label: f0, right: f1, grants: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::CredentialRights as It; { use hivemind_node::http::model::CredentialRights; }
    { fn content(value: It) { match value { It { right: f0, grants: f1 } => { let f0: Option<hivemind_api::model::Right> = f0; let f1: Option<Vec<String>> = f1; let _: It = It { right: f0, grants: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Credentials as It; { use hivemind_node::http::model::Credentials; }
    { fn content(value: It) { match value { It { credentials: f0 } => { let f0: Vec<hivemind_api::model::Credential> = f0; let _: It = It { credentials: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::DryRunResult as It; { use hivemind_node::http::model::DryRunResult; }
    { fn content(value: It) { match value { It { outcome: f0, position: f1 } => { let f0: hivemind_api::model::ActionOutcome = f0; let f1: String = f1; let _: It = It { outcome: f0, position: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::NewCredential as It; { use hivemind_node::http::model::NewCredential; }
    { fn content(value: It) { match value { It { id: f0, secret: f1, unconfirmed: f2 } => { let f0: String = f0; let f1: String = f1; let f2: Vec<String> = f2; let _: It = It { id: f0, secret: f1, unconfirmed: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::NewToken as It; { use hivemind_node::http::model::NewToken; }
    { fn content(value: It) { match value { It { id: f0, token: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { id: f0, token: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RevokeResult as It; { use hivemind_node::http::model::RevokeResult; }
    { fn content(value: It) { match value { It { id: f0, outcome: f1, position: f2, unconfirmed: f3 } => { let f0: String = f0; let f1: hivemind_api::model::ActionOutcome = f1; let f2: String = f2; let f3: Vec<String> = f3; let _: It = It { id: f0, outcome: f1, position: f2, unconfirmed: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Right as It; { use hivemind_node::http::model::Right; }
    { fn content(value: It) { match value { It::Read {  } => { let _: It = It::Read {  }; } It::Write {  } => { let _: It = It::Write {  }; } It::Admin {  } => { let _: It = It::Admin {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::RoleSectionKinds as It; { use hivemind_node::http::model::RoleSectionKinds; }
    { fn content(value: It) { match value { It { role: f0, publishes: f1, subscribes: f2 } => { let f0: String = f0; let f1: Option<Vec<String>> = f1; let f2: Option<Vec<String>> = f2; let _: It = It { role: f0, publishes: f1, subscribes: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Token as It; { use hivemind_node::http::model::Token; }
    { fn content(value: It) { match value { It { id: f0, label: f1, roles: f2, section_kinds: f3, voter: f4, grants: f5, expires_ms: f6, expires: f7, uses_left: f8 } => { let f0: String = f0; let f1: String = f1; let f2: Vec<String> = f2; let f3: Vec<hivemind_api::model::RoleSectionKinds> = f3; let f4: bool = f4; let f5: Vec<String> = f5; let f6: u64 = f6; let f7: String = f7; let f8: u32 = f8; let _: It = It { id: f0, label: f1, roles: f2, section_kinds: f3, voter: f4, grants: f5, expires_ms: f6, expires: f7, uses_left: f8 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::TokenBody as It; { use hivemind_node::http::model::TokenBody; }
    { fn content(value: It) { match value { It { label: f0, roles: f1, publishes: f2, subscribes: f3, voter: f4, grants: f5, ttl_s: f6, uses: f7 } => { let f0: String = f0; let f1: Vec<String> = f1; let f2: Option<Vec<String>> = f2; let f3: Option<Vec<String>> = f3; let f4: bool = f4; let f5: Option<Vec<String>> = f5; let f6: u64 = f6; let f7: u32 = f7; let _: It = It { label: f0, roles: f1, publishes: f2, subscribes: f3, voter: f4, grants: f5, ttl_s: f6, uses: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::model::Tokens as It; { use hivemind_node::http::model::Tokens; }
    { fn content(value: It) { match value { It { tokens: f0 } => { let f0: Vec<hivemind_api::model::Token> = f0; let _: It = It { tokens: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::origin as It; };
const _: fn() = || { use hivemind_api::origin::is_cross_site as It;
    { fn call(a0: &hivemind_net::http::HeaderMap) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_api::origin::is_same_origin as It;
    { fn call(a0: &hivemind_net::http::HeaderMap) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_api::registry as It; };
const _: fn() = || { use hivemind_api::registry::TABLE as It; { use hivemind_node::registry::TABLE; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::registry::Endpoint as It; { use hivemind_node::registry::Endpoint; }
    { fn content(value: It) { match value { It { host: f0, port: f1 } => { let f0: String = f0; let f1: Option<u16> = f1; let _: It = It { host: f0, port: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str) { let _: Option<It> = <It>::parse(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_local(a0); } } };
const _: fn() = || { use hivemind_api::registry::HIDDEN as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::registry::hide_password as It; { use hivemind_node::registry::hide_password; }
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_api::registry::entry as It; };
const _: fn() = || { use hivemind_api::registry::BOUND as It; { use hivemind_api::registry::entry::BOUND; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::registry::Entry as It; { use hivemind_api::registry::entry::Entry; } { use hivemind_node::registry::Entry; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &[u8]) { let _: Result<It, hivemind_api::registry::EntryError> = <It>::parse(a0); } }
    { fn call(a0: &hivemind_client::Record) { let _: Option<It> = <It>::of(a0); } }
    { fn call(a0: &[u8]) { let _: Option<It> = <It>::from_body(a0); } }
    { fn call(a0: &It) { let _: Result<String, hivemind_api::registry::EntryError> = <It>::name(a0); } }
    { fn call(a0: &It, a1: &hivemind_api::registry::EntryPath, a2: Option<&hivemind_node::NodeName>) { let _: Result<(), hivemind_api::registry::EntryError> = <It>::check(a0, a1, a2); } }
    { fn call(a0: &It, a1: &hivemind_api::registry::EntryPath) { let _: Result<(), hivemind_api::registry::EntryError> = <It>::check_fields(a0, a1); } }
    { fn call(a0: &It) { let _: Option<bool> = <It>::master(a0); } }
    { fn call(a0: It) { let _: It = <It>::without_master(a0); } }
    { fn call(a0: It, a1: Option<&hivemind_node::NodeName>) { let _: bytes::Bytes = <It>::into_body(a0, a1); } }
    { fn call(a0: It, a1: Option<&hivemind_node::NodeName>) { let _: bytes::Bytes = <It>::into_whole_body(a0, a1); } }
    { fn call(a0: &It) { let _: std::collections::BTreeMap<String, String> = <It>::endpoints(a0); } }
    { fn call<T: serde::de::DeserializeOwned>(a0: &It, a1: &str) { let _: Option<T> = <It>::field::<T>(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_bound(a0); } }
    { fn call(a0: &mut It, a1: u64) { let _: () = <It>::set_boot(a0, a1); } }
    { fn call(a0: &It) { let _: Option<u64> = <It>::boot(a0); } }
    { fn call(a0: &mut It, a1: &str) { let _: () = <It>::set_ephemeral_key(a0, a1); } }
    { fn call(a0: &It) { let _: Option<String> = <It>::ephemeral_key(a0); } }
    { fn call(a0: &mut It, a1: &str) { let _: () = <It>::set_private_to(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::ignores_dns_problems(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_local(a0); } }
    { fn call(a0: &mut It, a1: Option<&str>, a2: bool) { let _: () = <It>::prepare_for_list(a0, a1, a2); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::NodeName> = <It>::member(a0); } }
    { fn call(a0: It, a1: Option<String>, a2: bool) { let _: hivemind_api::registry::JsonObject = <It>::into_answer(a0, a1, a2); } } };
const _: fn() = || { use hivemind_api::registry::EntryError as It; { use hivemind_api::registry::entry::EntryError; } { use hivemind_node::registry::EntryError; }
    { fn content(value: It) { match value { It::NotJson { reason: f0 } => { let f0: String = f0; let _: It = It::NotJson { reason: f0 }; } It::NotAnObject {  } => { let _: It = It::NotAnObject {  }; } It::Missing { field: f0, example: f1 } => { let f0: &'static str = f0; let f1: &'static str = f1; let _: It = It::Missing { field: f0, example: f1 }; } It::WrongType { field: f0, expected: f1 } => { let f0: String = f0; let f1: &'static str = f1; let _: It = It::WrongType { field: f0, expected: f1 }; } It::OtherName { found: f0, expected: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::OtherName { found: f0, expected: f1 }; } It::ReservedField {  } => { let _: It = It::ReservedField {  }; } It::HiddenPassword { name: f0 } => { let f0: String = f0; let _: It = It::HiddenPassword { name: f0 }; } It::UnreachableEndpoint { name: f0 } => { let f0: String = f0; let _: It = It::UnreachableEndpoint { name: f0 }; } It::NoMember {  } => { let _: It = It::NoMember {  }; } } } }
    { fn has<T: Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::registry::entry::IGNORE_DNS_PROBLEMS as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_api::registry::JsonObject as It;
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { let _ = It::parse; }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::contains(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: Option<serde_json::value::Value> = <It>::get(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: Option<String> = <It>::get_str(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: Option<&str> = <It>::get_json(a0, a1); } }
    { fn call(a0: &mut It, a1: &str, a2: impl std::convert::Into<serde_json::value::Value>) { let _: () = <It>::insert(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: &str, a2: &[u8]) { let _: serde_json::Result<()> = <It>::insert_json(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: &str, a2: &It) { let _: () = <It>::insert_object(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: &str) { let _: Option<serde_json::value::Value> = <It>::remove(a0, a1); } } };
const _: fn() = || { use hivemind_api::registry::indented as It;
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_api::registry::OutsideService as It;
    { fn content(value: It) { match value { It { node: f0, service: f1, .. } => { let f0: hivemind_sections::catalog::OutsideNode = f0; let f1: Option<hivemind_sections::catalog::ServiceEntry> = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_sections::catalog::OutsideNode, a1: Option<hivemind_sections::catalog::ServiceEntry>) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &str, a1: &str, a2: u16) { let _: hivemind_sections::catalog::ServiceEntry = <It>::instance(a0, a1, a2); } }
    { fn call(a0: &It) { let _: Option<&str> = <It>::id(a0); } }
    { fn call(a0: &It) { let _: Result<(hivemind_api::registry::EntryPath,hivemind_api::registry::Entry,), hivemind_api::registry::OutsideServiceError> = <It>::to_entry(a0); } }
    { fn call(a0: &hivemind_api::registry::EntryPath, a1: &hivemind_api::registry::Entry) { let _: Result<Option<It>, String> = <It>::from_entry(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_api::registry::EntryPath = <It>::path(a0); } } };
const _: fn() = || { use hivemind_api::registry::OutsideServiceError as It;
    { fn content(value: It) { match value { It::NodeName {  } => { let _: It = It::NodeName {  }; } It::ServiceName {  } => { let _: It = It::ServiceName {  }; } It::Address { 0: f0 } => { let f0: String = f0; let _: It = It::Address { 0: f0 }; } It::TooLarge { 0: f0 } => { let f0: usize = f0; let _: It = It::TooLarge { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::registry::EntryName as It; { use hivemind_node::registry::EntryName; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &str) { let _: Result<It, hivemind_api::registry::EntryNameError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: hivemind_client::Subject = <It>::lease_key(a0); } }
    { fn call(a0: &It) { let _: hivemind_client::Subject = <It>::lease_mark_key(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_api::registry::EntryNameError as It; { use hivemind_node::registry::EntryNameError; }
    { fn content(value: It) { match value { It::Length { length: f0 } => { let f0: usize = f0; let _: It = It::Length { length: f0 }; } It::Character { found: f0 } => { let f0: char = f0; let _: It = It::Character { found: f0 }; } It::Reserved { name: f0 } => { let f0: String = f0; let _: It = It::Reserved { name: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_api::registry::EntryPath as It; { use hivemind_node::registry::EntryPath; }
    { fn content(value: It) { match value { It::Application { 0: f0 } => { let f0: hivemind_api::registry::EntryName = f0; let _: It = It::Application { 0: f0 }; } It::Host { service: f0, host: f1 } => { let f0: hivemind_api::registry::EntryName = f0; let f1: hivemind_api::registry::EntryName = f1; let _: It = It::Host { service: f0, host: f1 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &hivemind_api::registry::EntryName = <It>::name(a0); } }
    { fn call(a0: &It) { let _: hivemind_client::Subject = <It>::subject(a0); } }
    { fn call(a0: &hivemind_client::Subject) { let _: Option<It> = <It>::of(a0); } } };
const _: fn() = || { use hivemind_api::text_table as It; };
const _: fn() = || { use hivemind_api::text_table::table as It;
    { fn call(a0: &[&str], a1: impl std::iter::IntoIterator<Item = Vec<String>>) { let _: String = It(a0, a1); } } };
const _: fn() = || { use hivemind_api::rfc3339 as It;
    { fn call(a0: hivemind_node::Timestamp) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_atomic_file::read as It;
    { fn call(a0: &std::path::Path) { let _: std::io::Result<Option<Vec<u8>>> = It(a0); } } };
const _: fn() = || { use hivemind_atomic_file::read_text as It;
    { fn call(a0: &std::path::Path) { let _: std::io::Result<String> = It(a0); } } };
const _: fn() = || { use hivemind_atomic_file::Replacement as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &std::path::Path) { let _: std::io::Result<It> = <It>::begin(a0); } }
    { fn call(a0: &std::path::Path, a1: &std::path::Path) { let _: std::io::Result<It> = <It>::begin_at(a0, a1); } }
    { fn call(a0: &It) { let _: &std::fs::File = <It>::file(a0); } }
    { fn call(a0: It) { let _: std::io::Result<std::fs::File> = <It>::commit(a0); } } };
const _: fn() = || { use hivemind_atomic_file::TEMPORARY_SUFFIX as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_atomic_file::remove as It;
    { fn call(a0: &std::path::Path) { let _: std::io::Result<()> = It(a0); } } };
const _: fn() = || { use hivemind_atomic_file::replace as It;
    { fn call(a0: &std::path::Path, a1: &[u8]) { let _: std::io::Result<()> = It(a0, a1); } } };
const _: fn() = || { use hivemind_atomic_file::replace_with_mode as It;
    { fn call(a0: &std::path::Path, a1: &[u8], a2: u32) { let _: std::io::Result<()> = It(a0, a1, a2); } } };
const _: fn() = || { use hivemind_atomic_file::replace_with_parts as It;
    { fn call(a0: &std::path::Path, a1: &[&[u8]]) { let _: std::io::Result<()> = It(a0, a1); } } };
const _: fn() = || { use hivemind_atomic_file::sync_folder as It;
    { fn call(a0: &std::path::Path) { let _: std::io::Result<()> = It(a0); } } };
const _: fn() = || { use hivemind_atomic_file::sync_parent as It;
    { fn call(a0: &std::path::Path) { let _: std::io::Result<()> = It(a0); } } };
const _: fn() = || { use hivemind_atomic_file::Rewrite as It;
    { fn call<'a>(a0: &'a std::path::Path, a1: &'a [u8]) { let _: std::io::Result<It<'a>> = <It<'a>>::begin(a0, a1); } }
    { fn call<'a>(a0: &'a std::path::Path, a1: &'a [u8], a2: Option<u32>) { let _: std::io::Result<It<'a>> = <It<'a>>::begin_with_mode(a0, a1, a2); } }
    { fn call<'a>(a0: It<'a>) { let _: std::io::Result<()> = <It<'a>>::commit(a0); } } };
const _: fn() = || { use hivemind_atomic_file::follow_links as It;
    { fn call(a0: &std::path::Path) { let _: std::io::Result<std::path::PathBuf> = It(a0); } } };
const _: fn() = || { use hivemind_atomic_file::hidden_neighbor as It;
    { fn call(a0: &std::path::Path, a1: &str) { let _: std::path::PathBuf = It(a0, a1); } } };
const _: fn() = || { use hivemind_atomic_file::rewrite as It;
    { fn call(a0: &std::path::Path, a1: &[u8]) { let _: std::io::Result<()> = It(a0, a1); } } };
const _: fn() = || { use hivemind_atomic_file::rewrite_advice as It;
    { fn call(a0: &std::io::Error) { let _: &'static str = It(a0); } } };
const _: fn() = || { use hivemind_node::cli::Cli as It;
    { fn content(value: It) { match value { It { subcommand: f0, server: f1, json: f2 } => { let f2: bool = f2; let _: It = It { subcommand: f0, server: f1, json: f2 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::cli::main as It;
    { fn call() { let _: std::process::ExitCode = It(); } } };
const _: fn() = || { use hivemind_client::Consistency as It; { use hivemind_node::client::Consistency; }
    { fn content(value: It) { match value { It::Latest {  } => { let _: It = It::Latest {  }; } It::Stale {  } => { let _: It = It::Stale {  }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::Records as It; { use hivemind_node::client::Records; }
    { fn content(value: It) { match value { It { records: f0, through: f1, has_gap: f2, has_more: f3, stale_since: f4 } => { let f0: Vec<std::sync::Arc<hivemind_client::Record>> = f0; let f1: hivemind_client::Revision = f1; let f2: bool = f2; let f3: bool = f3; let f4: Option<hivemind_node::Timestamp> = f4; let _: It = It { records: f0, through: f1, has_gap: f2, has_more: f3, stale_since: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::none(); } } };
const _: fn() = || { use hivemind_client::RegionClient as It; { use hivemind_node::client::RegionClient; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: hivemind_client::StreamName) { let _: It = <It>::with_table(a0, a1); } }
    { async fn call(a0: &It, a1: &str, a2: impl std::convert::Into<bytes::Bytes>) { let _: Result<hivemind_client::Revision, hivemind_client::ClientError> = <It>::put(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: &str) { let _: Result<Option<std::sync::Arc<hivemind_client::Record>>, hivemind_client::ClientError> = <It>::get(a0, a1).await; } }
    { async fn call(a0: &It, a1: &str, a2: &(impl serde::ser::Serialize)) { let _: Result<hivemind_client::Revision, hivemind_client::ClientError> = <It>::put_json(a0, a1, a2).await; } }
    { async fn call<T: serde::de::DeserializeOwned>(a0: &It, a1: &str) { let _: Result<Option<hivemind_client::KeyValue<T>>, hivemind_client::ClientError> = <It>::get_json::<T>(a0, a1).await; } }
    { async fn call(a0: &It, a1: &str) { let _: Result<bool, hivemind_client::ClientError> = <It>::delete(a0, a1).await; } }
    { async fn call(a0: &It, a1: &str) { let _: Result<Vec<std::sync::Arc<hivemind_client::Record>>, hivemind_client::ClientError> = <It>::list(a0, a1).await; } }
    { fn call(a0: &It, a1: &str) { let _: hivemind_client::LockRequest = <It>::lock(a0, a1); } }
    { async fn call(a0: &It, a1: &str) { let _: Result<Option<String>, hivemind_client::ClientError> = <It>::leader(a0, a1).await; } }
    { async fn call(a0: &It, a1: &hivemind_client::StreamName, a2: Vec<hivemind_client::NewRecord>) { let _: Result<(), hivemind_client::ClientError> = <It>::queue(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: &hivemind_client::StreamName, a2: Vec<hivemind_client::NewRecord>, a3: &str) { let _: Result<(), hivemind_client::ClientError> = <It>::queue_once(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: &hivemind_client::RegionCommand) { let _: Result<hivemind_client::RegionResult, hivemind_client::ClientError> = <It>::change(a0, a1).await; } }
    { async fn call(a0: &It, a1: &hivemind_client::RegionQuery, a2: hivemind_client::Consistency) { let _: Result<hivemind_client::RegionAnswer, hivemind_client::ClientError> = <It>::ask(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: &hivemind_client::RegionQuery, a2: hivemind_client::Consistency) { let _: Result<hivemind_client::Records, hivemind_client::ClientError> = <It>::records(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: &str, a2: &str, a3: &str) { let _: Result<hivemind_client::Registration, hivemind_client::ClientError> = <It>::register(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: &str) { let _: Result<Vec<hivemind_client::Instance>, hivemind_client::ClientError> = <It>::instances(a0, a1).await; } }
    { fn call(a0: &It, a1: &str) { let _: hivemind_client::SessionRequest = <It>::session(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_client::Transaction = <It>::transaction(a0); } }
    { async fn call(a0: &It, a1: &hivemind_client::StreamName, a2: &hivemind_client::SubjectFilter, a3: hivemind_client::Revision) { let _: Result<bool, hivemind_client::ClientError> = <It>::has_reached(a0, a1, a2, a3).await; } }
    { fn call(a0: &It, a1: &str) { let _: hivemind_client::RecordWatcher = <It>::watch_keys(a0, a1); } }
    { async fn call(a0: &It, a1: hivemind_client::StreamName, a2: hivemind_client::SubjectFilter) { let _: Result<(Vec<std::sync::Arc<hivemind_client::Record>>,hivemind_client::RecordWatcher,), hivemind_client::ClientError> = <It>::list_and_watch(a0, a1, a2).await; } }
    { async fn call<F, E>(a0: &It, a1: &str, a2: &str, a3: impl std::ops::FnMut(hivemind_client::Job) -> F) where F: std::future::Future<Output = Result<(), E>>, E: std::fmt::Display { let _: Result<std::convert::Infallible, hivemind_client::ClientError> = <It>::consume::<F, E>(a0, a1, a2, a3).await; } }
    { async fn call<F, E>(a0: &It, a1: &str, a2: &str, a3: impl std::future::Future, a4: impl std::ops::FnMut(hivemind_client::Job) -> F) where F: std::future::Future<Output = Result<(), E>>, E: std::fmt::Display { let _: Result<(), hivemind_client::ClientError> = <It>::consume_until::<F, E>(a0, a1, a2, a3, a4).await; } }
    { async fn call(a0: &It, a1: &str, a2: &str, a3: &[hivemind_client::Revision]) { let _: Result<Vec<hivemind_client::Revision>, hivemind_client::ClientError> = <It>::retry_failed(a0, a1, a2, a3).await; } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::with_author(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::with_credential(a0, a1); } }
    { fn call(a0: It, a1: Option<std::sync::Arc<hivemind_client::Retry>>) { let _: It = <It>::with_retry(a0, a1); } }
    { fn call(a0: &It) { let _: Option<&hivemind_client::Retry> = <It>::retry(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::was_repeated(a0); } }
    { async fn call(a0: &It, a1: &hivemind_client::StreamName, a2: Vec<hivemind_client::NewRecord>) { let _: Result<hivemind_client::Written, hivemind_client::ClientError> = <It>::write(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: &str, a2: hivemind_client::StreamConfig) { let _: Result<bool, hivemind_client::ClientError> = <It>::create_stream(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: &str, a2: &str, a3: impl std::convert::Into<bytes::Bytes>) { let _: Result<hivemind_client::Revision, hivemind_client::ClientError> = <It>::append(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: &hivemind_client::StreamName, a2: &str, a3: hivemind_client::Consistency) { let _: Result<Option<std::sync::Arc<hivemind_client::Record>>, hivemind_client::ClientError> = <It>::newest(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: &hivemind_client::StreamName, a2: hivemind_node::Timestamp, a3: hivemind_client::Consistency) { let _: Result<hivemind_client::ReadStart, hivemind_client::ClientError> = <It>::position_at(a0, a1, a2, a3).await; } }
    { fn call(a0: &It, a1: &str, a2: &str) { let _: Result<hivemind_client::RecordWatcher, hivemind_client::ClientError> = <It>::watch(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_client::StreamName, a2: hivemind_client::SubjectFilter, a3: hivemind_client::ReadStart) { let _: hivemind_client::RecordWatcher = <It>::watch_from(a0, a1, a2, a3); } }
    { fn call(a0: &It, a1: hivemind_client::StreamName, a2: hivemind_client::StreamName) { let _: hivemind_client::ConsumerReader = <It>::consumer(a0, a1, a2); } } };
const _: fn() = || { use hivemind_client::Written as It; { use hivemind_node::client::Written; }
    { fn content(value: It) { match value { It { first: f0, count: f1 } => { let f0: hivemind_client::Revision = f0; let f1: u32 = f1; let _: It = It { first: f0, count: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<hivemind_client::Revision> = <It>::last(a0); } } };
const _: fn() = || { use hivemind_client::ConsumerReader as It; { use hivemind_node::client::ConsumerReader; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_client::RegionClient, a1: hivemind_client::StreamName, a2: hivemind_client::StreamName, a3: &str) { let _: It = <It>::new(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: hivemind_client::Revision, a2: hivemind_client::Settlement) { let _: () = <It>::settle(a0, a1, a2); } }
    { async fn call(a0: &mut It) { let _: Result<(), hivemind_client::ClientError> = <It>::flush(a0).await; } }
    { async fn call(a0: &It, a1: &[hivemind_client::Revision]) { let _: Result<(), hivemind_client::ClientError> = <It>::extend(a0, a1).await; } }
    { async fn call(a0: &mut It, a1: u16) { let _: Result<Vec<(hivemind_client::Delivery,std::sync::Arc<hivemind_client::Record>,)>, hivemind_client::ClientError> = <It>::fetch(a0, a1).await; } }
    { fn call(a0: &mut It) { let _: bool = <It>::take_gap(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::had_gap(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::has_settled(a0); } }
    { async fn call(a0: &mut It) { let _: Result<bool, hivemind_client::ClientError> = <It>::ready(a0).await; } }
    { async fn call(a0: &mut It) { let _: Result<(bool,Option<(hivemind_client::Revision,hivemind_client::Subject,)>,), hivemind_client::ClientError> = <It>::ready_with_next(a0).await; } }
    { async fn call(a0: &mut It, a1: u16) { let _: Result<Vec<(hivemind_client::Delivery,std::sync::Arc<hivemind_client::Record>,)>, hivemind_client::ClientError> = <It>::next(a0, a1).await; } } };
const _: fn() = || { use hivemind_client::Endpoint as It;
    { fn content(value: It) { match value { It { address: f0, .. } => { let f0: hivemind_client::ServerAddress = f0; } } } }
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: hivemind_client::ServerAddress) { let _: It = <It>::new(a0); } }
    { async fn call(a0: &It, a1: &hivemind_client::ApiRequest, a2: Option<&http::HeaderValue>, a3: hivemind_client::Limits) { let _: Result<hivemind_client::Response<'_>, hivemind_client::ExchangeError> = <It>::send(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: &hivemind_client::ApiRequest, a2: Option<&http::HeaderValue>, a3: hivemind_client::Limits) { let _: Result<hivemind_client::Response<'_>, hivemind_client::ExchangeError> = <It>::send_patiently(a0, a1, a2, a3).await; } } };
const _: fn() = || { use hivemind_client::EventSource as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { let _ = It::new; }
    { async fn call(a0: &mut It) { let _: Option<hivemind_client::ServerSentEvent> = <It>::next(a0).await; } } };
const _: fn() = || { use hivemind_client::ExchangeError as It;
    { fn content(value: It) { match value { It::Invalid { 0: f0 } => { let f0: http::Error = f0; let _: It = It::Invalid { 0: f0 }; } It::Connect { 0: f0 } => { let f0: hivemind_client::ConnectError = f0; let _: It = It::Connect { 0: f0 }; } It::ConnectTimeout { 0: f0 } => { let f0: std::time::Duration = f0; let _: It = It::ConnectTimeout { 0: f0 }; } It::Closed { 0: f0 } => { let _: It = It::Closed { 0: f0 }; } It::NoResponse { 0: f0 } => { let f0: String = f0; let _: It = It::NoResponse { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::Limits as It;
    { fn content(value: It) { match value { It { connect: f0, response: f1, bytes: f2, idle_connections: f3 } => { let f0: std::time::Duration = f0; let f1: std::time::Duration = f1; let f2: usize = f2; let f3: usize = f3; let _: It = It { connect: f0, response: f1, bytes: f2, idle_connections: f3 }; } } } }
    { fn has<T: Clone + Copy + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::MAX_RESPONSE_BYTES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_client::Response as It;
    { fn content<'a>(value: It<'a>) { match value { It { status: f0, headers: f1, .. } => { let f0: hivemind_net::http::StatusCode = f0; let f1: hivemind_net::http::HeaderMap = f1; } } } }
    { async fn call(a0: It<'_>) { let _: Result<bytes::Bytes, String> = <It<'_>>::read(a0).await; } }
    { async fn call(a0: &mut It<'_>) { let _: Result<Option<bytes::Bytes>, String> = <It<'_>>::next_chunk(a0).await; } }
    { fn call(a0: It<'_>) { let _: hivemind_client::EventSource = <It<'_>>::events(a0); } } };
const _: fn() = || { use hivemind_client::ServerSentEvent as It;
    { fn content(value: It) { match value { It { name: f0, id: f1, data: f2 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let _: It = It { name: f0, id: f1, data: f2 }; } } } }
    { fn has<T: Send + Sync>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::ClientError as It; { use hivemind_node::client::ClientError; }
    { fn content(value: It) { match value { It::Refused { 0: f0 } => { let f0: hivemind_client::RegionError = f0; let _: It = It::Refused { 0: f0 }; } It::Name { 0: f0 } => { let f0: hivemind_client::StreamNameError = f0; let _: It = It::Name { 0: f0 }; } It::Subject { 0: f0 } => { let f0: hivemind_client::SubjectError = f0; let _: It = It::Subject { 0: f0 }; } It::Full { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::Full { bytes: f0, limit: f1 }; } It::NoDiskSpace {  } => { let _: It = It::NoDiskSpace {  }; } It::TooLarge { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::TooLarge { bytes: f0, limit: f1 }; } It::Busy {  } => { let _: It = It::Busy {  }; } It::NoSuchRegion { region: f0 } => { let f0: std::sync::Arc<str> = f0; let _: It = It::NoSuchRegion { region: f0 }; } It::NoRecords { region: f0 } => { let f0: std::sync::Arc<str> = f0; let _: It = It::NoRecords { region: f0 }; } It::NotReady { region: f0 } => { let f0: std::sync::Arc<str> = f0; let _: It = It::NotReady { region: f0 }; } It::Unavailable {  } => { let _: It = It::Unavailable {  }; } It::OutcomeUnknown {  } => { let _: It = It::OutcomeUnknown {  }; } It::AnswerForgotten {  } => { let _: It = It::AnswerForgotten {  }; } It::Unsupported {  } => { let _: It = It::Unsupported {  }; } It::Unreachable { node: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::Unreachable { node: f0, reason: f1 }; } It::Rejected { 0: f0 } => { let f0: Box<hivemind_client::ApiErrorBody> = f0; let _: It = It::Rejected { 0: f0 }; } It::QueueFull { limit: f0 } => { let f0: u64 = f0; let _: It = It::QueueFull { limit: f0 }; } It::QueueUnusable { reason: f0 } => { let f0: String = f0; let _: It = It::QueueUnusable { reason: f0 }; } It::NotCopied { prefixes: f0 } => { let f0: String = f0; let _: It = It::NotCopied { prefixes: f0 }; } It::OnOtherShip { region: f0, site: f1 } => { let f0: std::sync::Arc<str> = f0; let f1: std::sync::Arc<str> = f1; let _: It = It::OnOtherShip { region: f0, site: f1 }; } It::Invalid { reason: f0, .. } => { let f0: String = f0; } It::StepFailed { key: f0, reason: f1, .. } => { let f0: String = f0; let f1: String = f1; } It::LockHeld { name: f0, holder: f1, .. } => { let f0: String = f0; let f1: String = f1; } It::NeedsNode {  } => { let _: It = It::NeedsNode {  }; } It::LockLost { name: f0, token: f1, .. } => { let f0: String = f0; let f1: u64 = f1; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_client::ApiErrorKind = <It>::kind(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::may_have_changed(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_temporary(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_about_lost_records(a0); } }
    { fn call(a0: &hivemind_client::later::Transaction, a1: &hivemind_client::later::Outcome) { let _: Option<It> = <It>::of_outcome(a0, a1); } } };
const _: fn() = || { use hivemind_client::HttpClient as It; { use hivemind_node::client::HttpClient; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call<T: serde::de::DeserializeOwned>(a0: &It, a1: &hivemind_client::ApiRequest) { let _: Result<T, hivemind_client::ClientError> = <It>::call::<T>(a0, a1).await; } }
    { fn call(a0: &hivemind_client::HttpSettings) { let _: Result<It, hivemind_client::HttpSettingsError> = <It>::new(a0); } }
    { fn call(a0: std::sync::Arc<hivemind_client::Endpoint>, a1: Option<&str>) { let _: Result<It, hivemind_client::HttpSettingsError> = <It>::of_endpoint(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: hivemind_client::RegionClient = <It>::region(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::with_credential(a0, a1); } } };
const _: fn() = || { use hivemind_client::HttpSettings as It; { use hivemind_node::client::HttpSettings; }
    { fn content(value: It) { match value { It { endpoints: f0, ca_file: f1, credential: f2 } => { let f0: Vec<String> = f0; let f1: Option<std::path::PathBuf> = f1; let f2: Option<String> = f2; let _: It = It { endpoints: f0, ca_file: f1, credential: f2 }; } } } }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::HttpSettingsError as It; { use hivemind_node::client::HttpSettingsError; }
    { fn content(value: It) { match value { It::NoEndpoint {  } => { let _: It = It::NoEndpoint {  }; } It::Address { 0: f0 } => { let f0: hivemind_client::AddressError = f0; let _: It = It::Address { 0: f0 }; } It::NoCaFile { url: f0 } => { let f0: String = f0; let _: It = It::NoCaFile { url: f0 }; } It::Credential {  } => { let _: It = It::Credential {  }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::KeyClient as It;
    { fn content<'a>(value: It<'a>) { match value { It { node: f0, region: f1 } => { let f0: &'a (dyn hivemind_client::ApiNode) = f0; let f1: hivemind_client::RegionClient = f1; let _: It<'a> = It { node: f0, region: f1 }; } } } }
    { async fn call(a0: &It<'_>, a1: hivemind_client::later::Transaction, a2: hivemind_client::Consistency) { let _: Result<hivemind_client::later::Outcome, hivemind_client::ClientError> = <It<'_>>::transact(a0, a1, a2).await; } }
    { async fn call(a0: &It<'_>, a1: hivemind_client::later::EntryQuery, a2: hivemind_client::Consistency) { let _: Result<hivemind_client::later::Entries, hivemind_client::ClientError> = <It<'_>>::entries(a0, a1, a2).await; } }
    { async fn call(a0: &It<'_>, a1: &hivemind_client::StreamName, a2: &str, a3: hivemind_client::Consistency) { let _: Result<hivemind_client::later::LeftOut, hivemind_client::ClientError> = <It<'_>>::left_out(a0, a1, a2, a3).await; } }
    { fn call(a0: Option<hivemind_node::client::SessionId>) { let _: hivemind_client::later::EntryQuery = <It<'_>>::session_query(a0); } }
    { async fn call(a0: &It<'_>, a1: hivemind_client::later::Session) { let _: Result<Option<hivemind_node::client::SessionId>, hivemind_client::ClientError> = <It<'_>>::create_session(a0, a1).await; } }
    { async fn call(a0: &It<'_>, a1: hivemind_node::client::SessionId) { let _: Result<bool, hivemind_client::ClientError> = <It<'_>>::renew_session(a0, a1).await; } }
    { async fn call(a0: &It<'_>, a1: hivemind_node::client::SessionId) { let _: Result<(), hivemind_client::ClientError> = <It<'_>>::end_session(a0, a1).await; } } };
const _: fn() = || { use hivemind_client::KeyPages as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_client::RecordSelection) { let _: It = <It>::new(a0); } }
    { fn call(a0: &mut It, a1: &hivemind_client::Records) { let _: () = <It>::advance(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_complete(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_client::Revision> = <It>::through(a0); } }
    { fn call(a0: &It, a1: u32) { let _: hivemind_client::RegionQuery = <It>::query(a0, a1); } } };
const _: fn() = || { use hivemind_client::RecordSelection as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_client::StreamName, a1: hivemind_client::SubjectFilter) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::with_prefix(a0, a1); } }
    { fn call(a0: It, a1: Option<hivemind_client::Subject>) { let _: It = <It>::after_key(a0, a1); } }
    { fn call(a0: &str) { let _: hivemind_client::SubjectFilter = <It>::filter_for_prefix(a0); } } };
const _: fn() = || { use hivemind_client::KeyValue as It; { use hivemind_node::client::KeyValue; }
    { fn content<T>(value: It<T>) { match value { It { key: f0, value: f1, revision: f2, .. } => { let f0: hivemind_client::Subject = f0; let f1: T = f1; let f2: hivemind_client::Revision = f2; } } } }
    { fn call<T: serde::de::DeserializeOwned>(a0: &hivemind_client::Record) { let _: Result<It<T>, hivemind_client::ClientError> = <It<T>>::from_json(a0); } } };
const _: fn() = || { use hivemind_client::Leadership as It; { use hivemind_node::client::Leadership; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: u64 = <It>::token(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_stopping(a0); } }
    { async fn call(a0: &It) { let _: () = <It>::stopping(a0).await; } } };
const _: fn() = || { use hivemind_client::Lock as It; { use hivemind_node::client::Lock; }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: u64 = <It>::token(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_held(a0); } }
    { async fn call(a0: &It) { let _: hivemind_client::Lost = <It>::lost(a0).await; } }
    { fn call(a0: &It) { let _: std::time::Duration = <It>::remaining(a0); } }
    { async fn call(a0: It) { let _: Result<(), hivemind_client::ClientError> = <It>::release(a0).await; } } };
const _: fn() = || { use hivemind_client::LockRequest as It; { use hivemind_node::client::LockRequest; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: std::time::Duration) { let _: It = <It>::ttl(a0, a1); } }
    { fn call(a0: It, a1: std::time::Duration) { let _: It = <It>::wait(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::holder(a0, a1); } }
    { async fn call<F: std::future::Future>(a0: It, a1: impl std::ops::FnMut(u64) -> F) { let _: Result<F::Output, hivemind_client::ClientError> = <It>::lead::<F>(a0, a1).await; } }
    { async fn call<F: std::future::Future>(a0: It, a1: impl std::future::Future, a2: impl std::ops::FnMut(hivemind_client::Leadership) -> F) { let _: Result<Option<F::Output>, hivemind_client::ClientError> = <It>::lead_until::<F>(a0, a1, a2).await; } } };
const _: fn() = || { use hivemind_client::BoxFuture as It; };
const _: fn() = || { use hivemind_client::NodeSide as It;
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self:  { fn of_node(_: std::sync::Arc<dyn hivemind_client::NodeAccess>, _: &str, _: std::sync::Arc<str>) -> Self { loop {} } fn without_copies(self: Self) -> Self { loop {} } fn uses_copies(self: &Self) -> bool { loop {} } fn region(self: &Self) -> &std::sync::Arc<str> { loop {} } fn author(self: &Self) -> &std::sync::Arc<str> { loop {} } fn credential(self: &Self) -> Option<&hivemind_core::wire::access::PresentedSecret> { loop {} } fn wait_for_stream(self: &Self, _: &hivemind_client::StreamName) -> impl std::future::Future<Output = Result<bool, hivemind_client::ClientError>> + Send { async { loop {} } } } } };
const _: fn() = || { use hivemind_client::Answered as It; };
const _: fn() = || { use hivemind_client::Changed as It; };
const _: fn() = || { use hivemind_client::NodeAccess as It; };
const _: fn() = || { use hivemind_client::Lost as It; { use hivemind_node::client::Lost; }
    { fn content(value: It) { match value { It::NotRenewed {  } => { let _: It = It::NotRenewed {  }; } It::Refused { 0: f0 } => { let f0: hivemind_client::ClientError = f0; let _: It = It::Refused { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::ApiRequest as It;
    { fn content(value: It) { match value { It { method: f0, path: f1, headers: f2, .. } => { let f0: hivemind_net::http::Method = f0; let f1: String = f1; let f2: hivemind_net::http::HeaderMap = f2; } } } }
    { fn has<T: Clone + Send + Sync>() {} has::<It>(); }
    { fn call(a0: hivemind_net::http::Method, a1: String) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: It, a1: http::HeaderName, a2: http::HeaderValue) { let _: It = <It>::header(a0, a1, a2); } }
    { fn call(a0: It, a1: &'static str, a2: Vec<u8>) { let _: It = <It>::content(a0, a1, a2); } }
    { fn call(a0: It, a1: &(impl serde::ser::Serialize)) { let _: It = <It>::json(a0, a1); } }
    { fn call(a0: It, a1: Option<u64>) { let _: It = <It>::if_revision(a0, a1); } }
    { fn call(a0: It, a1: u128) { let _: It = <It>::idempotency_key(a0, a1); } } };
const _: fn() = || { use hivemind_client::duration_parameter as It;
    { fn call(a0: std::time::Duration) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_client::percent_encoded as It;
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_client::IdempotencyKeyError as It;
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::MAX_IDEMPOTENCY_KEY as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_client::Retry as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::View) { let _: bool = <It>::is_possible(a0); } }
    { fn call(a0: &hivemind_node::View, a1: hivemind_client::later::Sender, a2: &str, a3: &http::request::Parts, a4: &[u8]) { let _: Result<Option<It>, hivemind_client::IdempotencyKeyError> = <It>::of(a0, a1, a2, a3, a4); } }
    { fn call(a0: &It) { let _: &hivemind_client::later::RequestKey = <It>::key(a0); } }
    { fn call(a0: &It, a1: bytes::Bytes) { let _: () = <It>::answer_ahead(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::was_repeated(a0); } }
    { fn call(a0: &It, a1: bytes::Bytes) { let _: Vec<u8> = <It>::wrap(a0, a1); } }
    { fn call(a0: &It, a1: &[u8], a2: bytes::Bytes) { let _: bytes::Bytes = <It>::finish(a0, a1, a2); } } };
const _: fn() = || { use hivemind_client::idempotency_key as It;
    { fn call(a0: &hivemind_net::http::HeaderMap) { let _: Result<Option<&str>, hivemind_client::IdempotencyKeyError> = It(a0); } } };
const _: fn() = || { use hivemind_client::ApiCall as It;
    { fn content<'a>(value: It<'a>) { match value { It { node: f0, head: f1, body: f2, anonymous: f3 } => { let f0: &'a (dyn hivemind_client::ApiNode) = f0; let f1: &'a http::request::Parts = f1; let f2: bytes::Bytes = f2; let f3: Option<hivemind_node::Right> = f3; let _: It<'a> = It { node: f0, head: f1, body: f2, anonymous: f3 }; } } } } };
const _: fn() = || { use hivemind_client::ApiNode as It; };
const _: fn() = || { use hivemind_client::RoleApi as It;
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: Send + Sync { fn addresses(self: &Self) -> (&[std::net::SocketAddr],&'static str,) { loop {} } fn may_wait(self: &Self, _: &http::request::Parts) -> bool { loop {} } fn answer<'a>(self: &'a Self, _: hivemind_client::ApiCall<'a>) -> hivemind_client::BoxFuture<'a, http::response::Response<bytes::Bytes>> { loop {} } fn refusal(self: &Self, _: hivemind_net::http::StatusCode, _: &str) -> http::response::Response<bytes::Bytes> { loop {} } } struct All<Other>(Other); impl<Other: It> It for All<Other> where Self: Send + Sync { fn addresses(self: &Self) -> (&[std::net::SocketAddr],&'static str,) { loop {} } fn may_wait(self: &Self, _: &http::request::Parts) -> bool { loop {} } fn answer<'a>(self: &'a Self, _: hivemind_client::ApiCall<'a>) -> hivemind_client::BoxFuture<'a, http::response::Response<bytes::Bytes>> { loop {} } fn refusal(self: &Self, _: hivemind_net::http::StatusCode, _: &str) -> http::response::Response<bytes::Bytes> { loop {} } fn datacenter(self: &Self) -> Option<hivemind_core::wire::site::HostDatacenter> { loop {} } fn has_standby(self: &Self) -> bool { loop {} } fn secret(self: &Self, _: &http::request::Parts) -> Option<String> { loop {} } fn changes_cluster(self: &Self, _: &http::request::Parts) -> bool { loop {} } } } };
const _: fn() = || { use hivemind_client::routes as It; };
const _: fn() = || { use hivemind_client::routes::Route as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: &str, a2: impl std::fmt::Display) { let _: It = <It>::with(a0, a1, a2); } }
    { fn call(a0: It, a1: &str, a2: Option<impl std::fmt::Display>) { let _: It = <It>::with_optional(a0, a1, a2); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::in_region(a0, a1); } }
    { fn call(a0: It, a1: impl std::convert::Into<Option<std::time::Duration>>) { let _: It = <It>::with_ttl(a0, a1); } }
    { fn call(a0: It, a1: std::time::Duration) { let _: It = <It>::waiting(a0, a1); } }
    { fn call(a0: It, a1: impl std::fmt::Display) { let _: It = <It>::for_subject(a0, a1); } }
    { fn call(a0: It) { let _: hivemind_client::ApiRequest = <It>::get(a0); } }
    { fn call(a0: It) { let _: hivemind_client::ApiRequest = <It>::post(a0); } }
    { fn call(a0: It) { let _: hivemind_client::ApiRequest = <It>::put(a0); } }
    { fn call(a0: It) { let _: hivemind_client::ApiRequest = <It>::delete(a0); } } };
const _: fn() = || { use hivemind_client::routes::applications as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::cancel_run as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::consumer as It;
    { fn call(a0: impl std::fmt::Display, a1: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0, a1); } } };
const _: fn() = || { use hivemind_client::routes::consumers as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::drop_set_aside as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::entries as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::extend as It;
    { fn call(a0: impl std::fmt::Display, a1: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0, a1); } } };
const _: fn() = || { use hivemind_client::routes::fetch as It;
    { fn call(a0: impl std::fmt::Display, a1: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0, a1); } } };
const _: fn() = || { use hivemind_client::routes::folder as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::health as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::key as It;
    { fn call(a0: impl std::fmt::Display, a1: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0, a1); } } };
const _: fn() = || { use hivemind_client::routes::keys as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::lease as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::own_queue as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::protection as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::purge as It;
    { fn call(a0: impl std::fmt::Display, a1: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0, a1); } } };
const _: fn() = || { use hivemind_client::routes::queue as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::queues as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::records as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::region as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::region_size as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::regions as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::registered_service as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::registered_services as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::registry_entry as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::renew_key as It;
    { fn call(a0: impl std::fmt::Display, a1: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0, a1); } } };
const _: fn() = || { use hivemind_client::routes::renew_session as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::retry_set_aside as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::run as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::run_output as It;
    { fn call(a0: impl std::fmt::Display, a1: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0, a1); } } };
const _: fn() = || { use hivemind_client::routes::runs as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::select_targets as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::services as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::session as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::sessions as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::status as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::stream as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::streams as It;
    { fn call() { let _: hivemind_client::routes::Route = It(); } } };
const _: fn() = || { use hivemind_client::routes::transactions as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::upload as It;
    { fn call(a0: u128) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::versions as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::routes::web_hook as It;
    { fn call(a0: impl std::fmt::Display, a1: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0, a1); } } };
const _: fn() = || { use hivemind_client::routes::web_hooks as It;
    { fn call(a0: impl std::fmt::Display) { let _: hivemind_client::routes::Route = It(a0); } } };
const _: fn() = || { use hivemind_client::AddressError as It; { use hivemind_node::client::AddressError; }
    { fn content(value: It) { match value { It::Invalid { url: f0 } => { let f0: String = f0; let _: It = It::Invalid { url: f0 }; } It::NotEncrypted { url: f0 } => { let f0: String = f0; let _: It = It::NotEncrypted { url: f0 }; } It::UnusableCa { reason: f0 } => { let f0: String = f0; let _: It = It::UnusableCa { reason: f0 }; } It::CaFile { file: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::CaFile { file: f0, reason: f1 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::ConnectError as It;
    { fn content(value: It) { match value { It::Refused { 0: f0 } => { let f0: std::io::Error = f0; let _: It = It::Refused { 0: f0 }; } It::UntrustedServer { 0: f0 } => { let f0: String = f0; let _: It = It::UntrustedServer { 0: f0 }; } It::Tls { 0: f0 } => { let f0: std::io::Error = f0; let _: It = It::Tls { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::NodeUrl as It;
    { fn content(value: It) { match value { It { is_tls: f0, .. } => { let f0: bool = f0; } } } }
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: &str) { let _: Result<It, hivemind_client::AddressError> = <It>::parse(a0); } }
    { fn call(a0: It, a1: bool) { let _: Result<hivemind_client::ServerAddress, hivemind_client::AddressError> = <It>::plain(a0, a1); } }
    { fn call(a0: It, a1: &[rustls::pki_types::CertificateDer<'static>], a2: Option<&str>) { let _: Result<hivemind_client::ServerAddress, hivemind_client::AddressError> = <It>::tls(a0, a1, a2); } } };
const _: fn() = || { use hivemind_client::ServerAddress as It;
    { fn content(value: It) { match value { It::Socket { 0: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::Socket { 0: f0 }; } It::Http { 0: f0 } => { let f0: String = f0; let _: It = It::Http { 0: f0 }; } It::Https { 0: f0, 1: f1 } => { let f0: String = f0; let _: It = It::Https { 0: f0, 1: f1 }; } } } }
    { fn has<T: Send + Sync + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::read_ca_certificates as It;
    { fn call(a0: &std::path::Path) { let _: Result<Vec<rustls::pki_types::CertificateDer<'static>>, hivemind_client::AddressError> = It(a0); } } };
const _: fn() = || { use hivemind_client::Instance as It; { use hivemind_node::client::Instance; }
    { fn content(value: It) { match value { It { address: f0, weight: f1, tags: f2, meta: f3, site: f4, .. } => { let f0: std::net::SocketAddr = f0; let f1: u16 = f1; let f2: Vec<String> = f2; let f3: std::collections::BTreeMap<String, String> = f3; let f4: Option<String> = f4; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::Registration as It; { use hivemind_node::client::Registration; }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<hivemind_client::ClientError> = <It>::error(a0); } }
    { async fn call(a0: It) { let _: Result<(), hivemind_client::ClientError> = <It>::end(a0).await; } } };
const _: fn() = || { use hivemind_client::Session as It; { use hivemind_node::client::Session; }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_node::client::SessionId = <It>::id(a0); } }
    { async fn call(a0: &It) { let _: hivemind_client::Lost = <It>::lost(a0).await; } }
    { async fn call(a0: It) { let _: Result<(), hivemind_client::ClientError> = <It>::end(a0).await; } } };
const _: fn() = || { use hivemind_client::SessionRequest as It; { use hivemind_node::client::SessionRequest; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: std::time::Duration) { let _: It = <It>::ttl(a0, a1); } }
    { fn call(a0: It) { let _: It = <It>::deleting_keys(a0); } }
    { fn call(a0: It, a1: std::time::Duration) { let _: It = <It>::lock_delay(a0, a1); } } };
const _: fn() = || { use hivemind_client::ReadKey as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: &hivemind_client::RegionClient, a1: &(impl serde::ser::Serialize), a2: hivemind_client::Consistency, a3: bool) { let _: It = <It>::new(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_client::SharedAnswer as It;
    { fn call<T>(a0: &It<T>) { let _: bool = <It<T>>::is_large(a0); } } };
const _: fn() = || { use hivemind_client::SharedReads as It;
    { fn call<T>(a0: fn(&T) -> usize) { let _: It<T> = <It<T>>::new(a0); } }
    { async fn call<T, F>(a0: &It<T>, a1: hivemind_client::ReadKey, a2: impl std::ops::FnOnce() -> F) where F: std::future::Future<Output = Result<T, hivemind_client::ClientError>> { let _: Result<std::sync::Arc<hivemind_client::SharedAnswer<T>>, hivemind_client::ClientError> = <It<T>>::read::<F>(a0, a1, a2).await; } } };
const _: fn() = || { use hivemind_client::daemon_user_and_group as It;
    { fn call() { let _: Option<(u32,u32,)> = It(); } } };
const _: fn() = || { use hivemind_client::Transaction as It; { use hivemind_node::client::Transaction; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: &str) { let _: It = <It>::get(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::list(a0, a1); } }
    { fn call(a0: It, a1: &str, a2: hivemind_client::Revision) { let _: It = <It>::check(a0, a1, a2); } }
    { fn call(a0: It, a1: &str, a2: &hivemind_client::Session) { let _: It = <It>::check_holder(a0, a1, a2); } }
    { fn call(a0: It, a1: &str, a2: u64) { let _: It = <It>::check_lock(a0, a1, a2); } }
    { fn call(a0: It, a1: &str, a2: impl std::convert::Into<bytes::Bytes>) { let _: It = <It>::put(a0, a1, a2); } }
    { fn call(a0: It, a1: &str, a2: &(impl serde::ser::Serialize)) { let _: It = <It>::put_json(a0, a1, a2); } }
    { fn call(a0: It, a1: &str, a2: impl std::convert::Into<bytes::Bytes>, a3: &hivemind_client::Session) { let _: It = <It>::acquire(a0, a1, a2, a3); } }
    { fn call(a0: It, a1: &str, a2: impl std::convert::Into<bytes::Bytes>, a3: &hivemind_client::Session) { let _: It = <It>::release(a0, a1, a2, a3); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::delete(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::delete_all(a0, a1); } }
    { async fn call(a0: It) { let _: Result<Vec<std::sync::Arc<hivemind_client::Record>>, hivemind_client::ClientError> = <It>::commit(a0).await; } } };
const _: fn() = || { use hivemind_client::WatchCursor as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: u32, a2: bool) { let _: hivemind_client::RegionQuery = <It>::query(a0, a1, a2); } }
    { fn call(a0: hivemind_client::RecordSelection, a1: hivemind_client::ReadStart) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_client::Consistency) { let _: () = <It>::list(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_client::Revision) { let _: () = <It>::list_at(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_client::Consistency = <It>::consistency(a0); } }
    { fn call(a0: &mut It, a1: hivemind_client::Records) { let _: Option<hivemind_client::Records> = <It>::advance(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_listing(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_client::Revision> = <It>::position(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_synced(a0); } }
    { fn call(a0: &hivemind_client::ClientError) { let _: Option<std::time::Duration> = <It>::retry_delay(a0); } }
    { async fn call(a0: &mut It, a1: &hivemind_client::RegionClient, a2: u32) { let _: Result<hivemind_client::Records, hivemind_client::ClientError> = <It>::wait(a0, a1, a2).await; } } };
const _: fn() = || { use hivemind_client::RecordWatcher as It; { use hivemind_node::client::RecordWatcher; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: &mut It) { let _: Result<hivemind_client::Records, hivemind_client::ClientError> = <It>::next(a0).await; } } };
const _: fn() = || { use hivemind_client::TableWatcher as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_client::RegionClient, a1: hivemind_client::StreamName, a2: Option<hivemind_client::Revision>) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &hivemind_client::RegionClient, a1: hivemind_client::StreamName, a2: hivemind_client::SubjectFilter, a3: Option<hivemind_client::Revision>) { let _: It = <It>::with_filter(a0, a1, a2, a3); } }
    { async fn call(a0: &mut It) { let _: Result<Option<hivemind_client::Records>, hivemind_client::ClientError> = <It>::poll(a0).await; } }
    { fn call(a0: &It) { let _: Option<hivemind_client::Revision> = <It>::position(a0); } } };
const _: fn() = || { use hivemind_client::Job as It; { use hivemind_node::client::Job; }
    { fn content(value: It) { match value { It { record: f0, attempt: f1, follows_gap: f2, .. } => { let f0: std::sync::Arc<hivemind_client::Record> = f0; let f1: u32 = f1; let f2: bool = f2; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::retry_delay as It; { use hivemind_node::client::retry_delay; }
    { fn call(a0: u32) { let _: std::time::Duration = It(a0); } } };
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
const _: fn() = || { use hivemind_config_file::ConfigFiles as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Vec<hivemind_config_file::OutputFile>) { let _: It = <It>::new(a0); } }
    { fn call(a0: It, a1: impl std::convert::Into<hivemind_config_file::ShellCommand>) { let _: It = <It>::check(a0, a1); } }
    { fn call(a0: It, a1: impl std::convert::Into<hivemind_config_file::ShellCommand>) { let _: It = <It>::reload(a0, a1); } }
    { async fn call(a0: &mut It, a1: Vec<Vec<u8>>) { let _: Result<Vec<hivemind_config_file::Installed>, hivemind_config_file::InstallError> = <It>::install(a0, a1).await; } } };
const _: fn() = || { use hivemind_config_file::OutputFile as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: impl std::convert::Into<std::path::PathBuf>) { let _: It = <It>::new(a0); } }
    { fn call(a0: It, a1: u32) { let _: It = <It>::mode(a0, a1); } } };
const _: fn() = || { use hivemind_config_file::RepairedFile as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_config_file::ConfigFile) { let _: It = <It>::new(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::role::ProblemReporter) { let _: hivemind_core::role::ProblemReporter = <It>::start(a0, a1); } }
    { async fn call(a0: &mut It, a1: impl std::convert::Into<Vec<u8>>) { let _: Result<hivemind_config_file::Installed, hivemind_config_file::InstallError> = <It>::install(a0, a1).await; } }
    { async fn call(a0: &mut It) { let _: () = <It>::stop(a0).await; } } };
const _: fn() = || { use hivemind_config_file::CommandError as It;
    { fn content(value: It) { match value { It { command: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { command: f0, reason: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_config_file::ShellCommand as It;
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: std::time::Duration) { let _: It = <It>::time_limit(a0, a1); } }
    { fn call(a0: It) { let _: It = <It>::prints(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_empty(a0); } }
    { fn call(a0: &It, a1: &[(&str,&std::ffi::OsStr,)], a2: Option<Vec<u8>>) { let _: Result<(), hivemind_config_file::CommandError> = <It>::run(a0, a1, a2); } } };
const _: fn() = || { use hivemind_consul_api::Route as It;
    { fn has<T: Clone + Copy + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &'static str = <It>::method(a0); } }
    { fn call(a0: &It) { let _: &'static str = <It>::path(a0); } }
    { fn call(a0: &It) { let _: &'static [&'static str] = <It>::parameters(a0); } } };
const _: fn() = || { use hivemind_consul_api::routes as It;
    { fn call() { let _: &'static [hivemind_consul_api::Route] = It(); } } };
const _: fn() = || { use hivemind_consul_api::DEFAULT_PORT as It;
    { let _: u16 = It; } };
const _: fn() = || { use hivemind_consul_api::ROLE as It;
    { let _: hivemind_core::role::RoleDescriptor = It; } };
const _: fn() = || { use hivemind_consul_api::role_at as It;
    { fn call(a0: std::net::SocketAddr) { let _: hivemind_node::InstalledRole = It(a0); } } };
const _: fn() = || { use hivemind_consul_api::ConsulApi as It;
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_consul_api::Directory as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::context::DropReason as It;
    { fn content(value: It) { match value { It::Wire { 0: f0 } => { let f0: hivemind_core::error::WireError = f0; let _: It = It::Wire { 0: f0 }; } It::OtherCluster {  } => { let _: It = It::OtherCluster {  }; } It::KeyMismatch {  } => { let _: It = It::KeyMismatch {  }; } It::NotAMember {  } => { let _: It = It::NotAMember {  }; } It::OutOfScope {  } => { let _: It = It::OutOfScope {  }; } It::StaleBoot {  } => { let _: It = It::StaleBoot {  }; } It::Invalid { 0: f0 } => { let f0: &'static str = f0; let _: It = It::Invalid { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::context::Report as It;
    { fn content(value: It) { match value { It::Dropped { peer: f0, reason: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_core::context::DropReason = f1; let _: It = It::Dropped { peer: f0, reason: f1 }; } It::Phase { 0: f0 } => { let f0: String = f0; let _: It = It::Phase { 0: f0 }; } It::ConflictingConfig { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::ConflictingConfig { node: f0 }; } It::SeqJumped {  } => { let _: It = It::SeqJumped {  }; } It::Fork { with: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::Fork { with: f0 }; } It::FailureReported { suspect: f0, reporter: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::NodeId = f1; let _: It = It::FailureReported { suspect: f0, reporter: f1 }; } It::NotFollowing { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::NotFollowing { node: f0 }; } It::UntrustedClusterState { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::UntrustedClusterState { peer: f0 }; } It::DuplicateNode { node: f0, original: f1, copy: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: std::net::SocketAddr = f1; let f2: std::net::SocketAddr = f2; let _: It = It::DuplicateNode { node: f0, original: f1, copy: f2 }; } It::NewGeneration { generation: f0, discarded: f1, new_ca: f2 } => { let f0: u16 = f0; let f1: Vec<String> = f1; let f2: Option<hivemind_core::wire::certificate_authority::CertificateBytes> = f2; let _: It = It::NewGeneration { generation: f0, discarded: f1, new_ca: f2 }; } It::UnconfirmedRecovery { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::UnconfirmedRecovery { peer: f0 }; } It::Problem { finding: f0, is_over: f1 } => { let f0: hivemind_core::problem::Finding = f0; let f1: bool = f1; let _: It = It::Problem { finding: f0, is_over: f1 }; } It::Limit { 0: f0 } => { let f0: &'static str = f0; let _: It = It::Limit { 0: f0 }; } It::CacheDamaged { 0: f0 } => { let f0: &'static str = f0; let _: It = It::CacheDamaged { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::CopyInfo as It;
    { fn content(value: It) { match value { It { region: f0, group: f1, end: f2, revision: f3, is_in_use: f4, is_replica: f5, has_leader: f6, voters: f7, differs: f8, .. } => { let f0: Option<hivemind_node::RegionName> = f0; let f1: hivemind_core::ids::GroupId = f1; let f2: hivemind_core::raft::LogEnd = f2; let f3: Option<u64> = f3; let f4: bool = f4; let f5: bool = f5; let f6: bool = f6; let f7: std::collections::BTreeSet<hivemind_node::NodeId> = f7; let f8: bool = f8; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: String = <It>::id(a0); } }
    { fn call(a0: &It, a1: &It) { let _: bool = <It>::is_newer_than(a0, a1); } } };
const _: fn() = || { use hivemind_core::machine::HostCopies as It;
    { fn content(value: It) { match value { It { host: f0, node: f1, copies: f2, stopped: f3, .. } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::NodeId = f1; let f2: Vec<hivemind_core::machine::CopyInfo> = f2; let f3: std::collections::BTreeSet<hivemind_core::ids::GroupId> = f3; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::NodeName, a1: hivemind_node::NodeId, a2: (hivemind_core::ids::GroupId,&hivemind_node::RegionName,), a3: Option<hivemind_core::groups::RegionCopy>) { let _: It = <It>::of_one_group(a0, a1, a2, a3); } }
    { fn call<'a>(a0: &'a It, a1: &'a hivemind_node::RegionName) { let _: _ = <It>::of_region(a0, a1); } } };
const _: fn() = || { use hivemind_core::machine::RegionOutlook as It;
    { fn content(value: It) { match value { It { region: f0, newest: f1, continues_on: f2, .. } => { let f0: Option<hivemind_node::RegionName> = f0; let f1: Option<(hivemind_node::NodeName,hivemind_core::machine::CopyInfo,)> = f1; let f2: Vec<hivemind_node::NodeName> = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::RegionRecoveryError as It;
    { fn content(value: It) { match value { It::NoQuorum {  } => { let _: It = It::NoQuorum {  }; } It::Global {  } => { let _: It = It::Global {  }; } It::Works { region: f0, host: f1 } => { let f0: hivemind_node::RegionName = f0; let f1: hivemind_node::NodeName = f1; let _: It = It::Works { region: f0, host: f1 }; } It::NoCopy { 0: f0 } => { let f0: hivemind_node::RegionName = f0; let _: It = It::NoCopy { 0: f0 }; } It::NoSuchCopy { 0: f0 } => { let f0: String = f0; let _: It = It::NoSuchCopy { 0: f0 }; } It::NewerCopy { region: f0, host: f1, own: f2 } => { let f0: hivemind_node::RegionName = f0; let f1: hivemind_node::NodeName = f1; let f2: Option<String> = f2; let _: It = It::NewerCopy { region: f0, host: f1, own: f2 }; } It::UnknownCopy { region: f0, host: f1, own: f2 } => { let f0: hivemind_node::RegionName = f0; let f1: hivemind_node::NodeName = f1; let f2: Option<String> = f2; let _: It = It::UnknownCopy { region: f0, host: f1, own: f2 }; } It::NotAdmitted { region: f0, host: f1, regions: f2 } => { let f0: hivemind_node::RegionName = f0; let f1: hivemind_node::NodeName = f1; let f2: String = f2; let _: It = It::NotAdmitted { region: f0, host: f1, regions: f2 }; } It::DiskFull {  } => { let _: It = It::DiskFull {  }; } It::Unreadable { 0: f0 } => { let f0: String = f0; let _: It = It::Unreadable { 0: f0 }; } It::Outvoted { 0: f0 } => { let f0: String = f0; let _: It = It::Outvoted { 0: f0 }; } It::OtherContent { 0: f0 } => { let f0: String = f0; let _: It = It::OtherContent { 0: f0 }; } It::NotARegion {  } => { let _: It = It::NotARegion {  }; } It::OtherCluster {  } => { let _: It = It::OtherCluster {  }; } It::WorksAboard { 0: f0 } => { let f0: String = f0; let _: It = It::WorksAboard { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::region_outlooks as It;
    { fn call(a0: &hivemind_core::cluster_state::ClusterState, a1: &[hivemind_core::machine::HostCopies]) { let _: Vec<hivemind_core::machine::RegionOutlook> = It(a0, a1); } } };
const _: fn() = || { use hivemind_core::machine::files_named_by as It;
    { fn call(a0: hivemind_core::ids::GroupId, a1: &hivemind_core::storage::RaftSnapshot) { let _: Result<Vec<hivemind_core::storage::FileId>, hivemind_core::raft::SnapshotError> = It(a0, a1); } } };
const _: fn() = || { use hivemind_core::machine::region_in as It;
    { fn call(a0: &hivemind_core::storage::RaftSnapshot) { let _: Result<hivemind_core::regions::Region, hivemind_core::raft::SnapshotError> = It(a0); } } };
const _: fn() = || { use hivemind_core::frame::Channel as It;
    { fn content(value: It) { match value { It::Datagram {  } => { let _: It = It::Datagram {  }; } It::Ordered {  } => { let _: It = It::Ordered {  }; } It::Bulk {  } => { let _: It = It::Bulk {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::groups::GroupHealth as It;
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: std::collections::BTreeSet<hivemind_node::NodeId> = <It>::hosts(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<hivemind_core::groups::CopyState> = <It>::copy(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::progress(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_in_repair(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::has_quorum(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::NodeId> = <It>::leader(a0); } }
    { fn call(a0: &It, a1: &[hivemind_node::NodeId]) { let _: bool = <It>::survives_loss_of(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_changing(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_voter(a0, a1); } }
    { fn call(a0: &It) { let _: usize = <It>::tolerated_failures(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<hivemind_core::groups::StopObstacle> = <It>::stop_obstacle(a0, a1); } } };
const _: fn() = || { use hivemind_core::groups::InstalledGroup as It;
    { fn has<T: Send>() {} has::<It>(); }
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: hivemind_core::ids::GroupId, a1: D) { let _: It = <It>::new::<D>(a0, a1); } }
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: hivemind_node::RegionName, a1: D) { let _: It = <It>::state_machine::<D>(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::named(a0, a1); } } };
const _: fn() = || { use hivemind_core::groups::Task as It; { use hivemind_core::machine::Task; }
    { fn has<T: Send>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_core::ids::GroupId = <It>::group(a0); } }
    { fn call(a0: &mut It) { let _: () = <It>::run(a0); } } };
const _: fn() = || { use hivemind_core::groups::Workers as It; { use hivemind_core::machine::Workers; }
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: Send + Sync { fn start(self: &Self, _: Box<hivemind_core::groups::Task>) { loop {} } fn has_finished(self: &Self, _: hivemind_core::ids::GroupId) -> bool { loop {} } fn take(self: &Self, _: hivemind_core::ids::GroupId) -> Box<hivemind_core::groups::Task> { loop {} } } struct All<Other>(Other); impl<Other: It> It for All<Other> where Self: Send + Sync { fn start(self: &Self, _: Box<hivemind_core::groups::Task>) { loop {} } fn has_finished(self: &Self, _: hivemind_core::ids::GroupId) -> bool { loop {} } fn take(self: &Self, _: hivemind_core::ids::GroupId) -> Box<hivemind_core::groups::Task> { loop {} } fn start_job(self: &Self, _: hivemind_core::ids::GroupId, _: Box<dyn std::ops::FnOnce() + Send>) { loop {} } fn write_ahead(self: &Self, _: hivemind_core::ids::GroupId, _: &hivemind_core::storage::RaftSnapshot) { loop {} } } } };
const _: fn() = || { use hivemind_core::machine as It; };
const _: fn() = || { use hivemind_core::machine::Machine as It;
    { fn has<T: Send>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: hivemind_core::machine::Input, a2: hivemind_core::time::Now) { let _: () = <It>::handle(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_core::time::Now) { let _: () = <It>::handle_workers(a0, a1); } }
    { fn call(a0: &mut It) { let _: hivemind_core::machine::SurveyId = <It>::start_survey(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::machine::SurveyId) { let _: Option<hivemind_core::machine::SurveyResult> = <It>::poll_survey(a0, a1); } }
    { fn call(a0: &mut It, a1: u16, a2: u32) { let _: Result<hivemind_core::wire::recovery::Recovery, hivemind_core::machine::RecoveryError> = <It>::plan_recovery(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: &hivemind_node::RegionName, a2: Option<&str>, a3: &[hivemind_core::machine::HostCopies]) { let _: Result<hivemind_core::wire::command::Command, hivemind_core::machine::RegionRecoveryError> = <It>::plan_region_recovery(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: &str) { let _: bool = <It>::delete_region_copy(a0, a1); } }
    { fn call(a0: &It) { let _: Vec<hivemind_node::NodeName> = <It>::hosts_without_current_ca(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::feature::FeatureName) { let _: Option<hivemind_core::wire::feature::FeatureProgress> = <It>::feature_progress(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::has_enabled_feature(a0); } }
    { fn call(a0: &It) { let _: u32 = <It>::stored_format(a0); } }
    { fn call(a0: &mut It, a1: &hivemind_core::cluster_state::ClusterState) { let _: () = <It>::share_memory_with(a0, a1); } }
    { fn call(a0: hivemind_core::machine::Startup, a1: hivemind_core::time::Now) { let _: Result<It, hivemind_core::machine::StartError> = <It>::new(a0, a1); } }
    { fn call(a0: &It) { let _: Result<hivemind_core::machine::BackupSource, hivemind_core::machine::BackupError> = <It>::backup(a0); } }
    { fn call(a0: &It, a1: &str) { let _: Option<(hivemind_node::Timestamp,hivemind_core::machine::BackupSource,)> = <It>::backup_of_copy(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: hivemind_core::machine::BackupSource = <It>::region_backup(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::lacks_only_global(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::recovery::Recovery) { let _: bool = <It>::would_leave_working_cluster(a0, a1); } }
    { fn call(a0: &mut It, a1: String) { let _: () = <It>::set_group_logs_unreadable(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::awaits_group_logs(a0); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: Option<(u64,u64,)> = <It>::region_transfer(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: Option<hivemind_core::groups::CopyProgress> = <It>::copy_progress(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: hivemind_core::raft::RepairCounts = <It>::repair_counts(a0, a1); } }
    { fn call(a0: &mut It, a1: std::sync::Arc<dyn hivemind_core::storage::Files>) { let _: () = <It>::use_record_files(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: Option<hivemind_core::groups::RegionCopy> = <It>::region_copy(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_core::machine::HostCopies = <It>::region_copies(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::machine::MachineInput, a2: hivemind_core::time::Now) { let _: Option<hivemind_core::machine::InputAnswer> = <It>::handle_input(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: std::sync::Arc<dyn hivemind_core::groups::Workers>) { let _: () = <It>::use_workers(a0, a1); } }
    { fn call(a0: &mut It) { let _: Option<hivemind_core::machine::Effect> = <It>::poll_effect(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::time::Time> = <It>::poll_timeout(a0); } }
    { fn call(a0: &It) { let _: hivemind_node::Status = <It>::status(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::time::Time> = <It>::last_leader_heartbeat(a0); } }
    { fn call(a0: &It) { let _: Option<&std::sync::Arc<hivemind_node::View>> = <It>::view(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::roles(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::machine::Queries<'_> = <It>::queries(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::groups(a0); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: hivemind_core::ids::GroupId = <It>::current_group(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: Option<u64> = <It>::group_term(a0, a1); } }
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: &It, a1: hivemind_core::ids::GroupId) { let _: Option<&D> = <It>::group_data::<D>(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::SectionKind) { let _: Option<bytes::Bytes> = <It>::own_section(a0, a1); } }
    { fn call(a0: &It) { let _: &hivemind_node::Settings = <It>::settings(a0); } } };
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
    { fn content(value: It) { match value { It::NotAVoter {  } => { let _: It = It::NotAVoter {  }; } It::HasMajority {  } => { let _: It = It::HasMajority {  }; } It::WrongKey {  } => { let _: It = It::WrongKey {  }; } It::Outdated {  } => { let _: It = It::Outdated {  }; } It::HearsLeader {  } => { let _: It = It::HearsLeader {  }; } It::GlobalHasStopped {  } => { let _: It = It::GlobalHasStopped {  }; } It::StateMachineHasStopped {  } => { let _: It = It::StateMachineHasStopped {  }; } It::Outvoted {  } => { let _: It = It::Outvoted {  }; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::Reply as It;
    { fn content(value: It) { match value { It::Published { seq: f0 } => { let f0: hivemind_node::Seq = f0; let _: It = It::Published { seq: f0 }; } It::NotPublished { 0: f0 } => { let f0: hivemind_core::machine::PublishError = f0; let _: It = It::NotPublished { 0: f0 }; } It::Proposed { 0: f0 } => { let f0: hivemind_core::wire::command::Outcome = f0; let _: It = It::Proposed { 0: f0 }; } It::Readable { position: f0 } => { let f0: hivemind_node::Position = f0; let _: It = It::Readable { position: f0 }; } It::NotReadable {  } => { let _: It = It::NotReadable {  }; } It::GroupOutcome { 0: f0 } => { let f0: hivemind_core::message::GroupOutcome = f0; let _: It = It::GroupOutcome { 0: f0 }; } It::GroupRead { is_confirmed: f0 } => { let f0: bool = f0; let _: It = It::GroupRead { is_confirmed: f0 }; } It::GroupAnswer { 0: f0 } => { let f0: Option<bytes::Bytes> = f0; let _: It = It::GroupAnswer { 0: f0 }; } It::Problems { problems: f0, is_complete: f1 } => { let f0: Vec<hivemind_core::problem::MemberProblem> = f0; let f1: bool = f1; let _: It = It::Problems { problems: f0, is_complete: f1 }; } It::ConfirmedAtVoters { missing: f0 } => { let f0: Vec<hivemind_node::NodeId> = f0; let _: It = It::ConfirmedAtVoters { missing: f0 }; } It::Recovered { 0: f0 } => { let f0: Result<(), hivemind_core::machine::RecoveryError> = f0; let _: It = It::Recovered { 0: f0 }; } It::Runs { 0: f0 } => { let f0: hivemind_core::wire::run_order::RunResponse = f0; let _: It = It::Runs { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::InputAnswer as It;
    { fn content(value: It) { match value { It::SurveyStarted { 0: f0 } => { let f0: hivemind_core::machine::SurveyId = f0; let _: It = It::SurveyStarted { 0: f0 }; } It::Survey { 0: f0 } => { let f0: Option<hivemind_core::machine::SurveyResult> = f0; let _: It = It::Survey { 0: f0 }; } It::RecoveryPlan { 0: f0 } => { let f0: Result<hivemind_core::wire::recovery::Recovery, hivemind_core::machine::RecoveryError> = f0; let _: It = It::RecoveryPlan { 0: f0 }; } It::RegionRecoveryPlan { 0: f0 } => { let f0: Result<hivemind_core::wire::control_operation::ControlOperation, hivemind_core::machine::RegionRecoveryError> = f0; let _: It = It::RegionRecoveryPlan { 0: f0 }; } It::RegionCopyDeleted { 0: f0 } => { let f0: bool = f0; let _: It = It::RegionCopyDeleted { 0: f0 }; } It::Backup { 0: f0 } => { let _: It = It::Backup { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::MachineInput as It;
    { fn content(value: It) { match value { It::Timeout {  } => { let _: It = It::Timeout {  }; } It::Received { peer: f0, source: f1, channel: f2, bytes: f3, queued_for: f4 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: std::net::SocketAddr = f1; let f2: hivemind_core::frame::Channel = f2; let f3: bytes::Bytes = f3; let f4: std::time::Duration = f4; let _: It = It::Received { peer: f0, source: f1, channel: f2, bytes: f3, queued_for: f4 }; } It::Connected { peer: f0, features: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = f1; let _: It = It::Connected { peer: f0, features: f1 }; } It::Distrusted { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::Distrusted { peer: f0 }; } It::Disconnected { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::Disconnected { peer: f0 }; } It::PortClosed { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::PortClosed { peer: f0 }; } It::Link { peer: f0, round_trip: f1, has_progress: f2 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: std::time::Duration = f1; let f2: bool = f2; let _: It = It::Link { peer: f0, round_trip: f1, has_progress: f2 }; } It::Unsent { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::Unsent { peer: f0 }; } It::DialUnanswered { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::DialUnanswered { peer: f0 }; } It::Stored { write_id: f0 } => { let f0: hivemind_core::ids::WriteId = f0; let _: It = It::Stored { write_id: f0 }; } It::StoreFailed { write_id: f0, error: f1 } => { let f0: hivemind_core::ids::WriteId = f0; let f1: String = f1; let _: It = It::StoreFailed { write_id: f0, error: f1 }; } It::GroupStoreFailed { write_id: f0, error: f1 } => { let f0: hivemind_core::ids::WriteId = f0; let f1: String = f1; let _: It = It::GroupStoreFailed { write_id: f0, error: f1 }; } It::GroupLogsReopened { after: f0, logs: f1 } => { let f0: hivemind_core::ids::WriteId = f0; let f1: Result<std::collections::BTreeMap<hivemind_core::ids::GroupId, hivemind_core::storage::RecoveredRaftLog>, String> = f1; let _: It = It::GroupLogsReopened { after: f0, logs: f1 }; } It::LogsChecked { damaged: f0, requests: f1 } => { let f0: std::collections::BTreeSet<hivemind_core::ids::GroupId> = f0; let f1: u64 = f1; let _: It = It::LogsChecked { damaged: f0, requests: f1 }; } It::SourceChanged { source: f0, state: f1 } => { let _: It = It::SourceChanged { source: f0, state: f1 }; } It::SeedsChanged { addresses: f0 } => { let f0: Vec<std::net::SocketAddr> = f0; let _: It = It::SeedsChanged { addresses: f0 }; } It::Registered { hosts: f0 } => { let f0: Vec<(hivemind_node::NodeId,Option<bytes::Bytes>,)> = f0; let _: It = It::Registered { hosts: f0 }; } It::RoleSettingsChanged {  } => { let _: It = It::RoleSettingsChanged {  }; } It::PortsTried { 0: f0 } => { let _: It = It::PortsTried { 0: f0 }; } It::Publish { request: f0, sections: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: Vec<hivemind_core::wire::host_config::Section> = f1; let _: It = It::Publish { request: f0, sections: f1 }; } It::Propose { request: f0, operation: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::wire::control_operation::ControlOperation = f1; let _: It = It::Propose { request: f0, operation: f1 }; } It::ProposeToGroup { request: f0, group: f1, command: f2 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::GroupId = f1; let f2: hivemind_core::message::GroupRequest = f2; let _: It = It::ProposeToGroup { request: f0, group: f1, command: f2 }; } It::ProposePatiently { request: f0, group: f1, command: f2 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::GroupId = f1; let f2: hivemind_core::message::GroupRequest = f2; let _: It = It::ProposePatiently { request: f0, group: f1, command: f2 }; } It::ReadGroup { request: f0, group: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::GroupId = f1; let _: It = It::ReadGroup { request: f0, group: f1 }; } It::QueryGroup { request: f0, group: f1, query: f2, is_linearizable: f3 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::GroupId = f1; let f2: hivemind_core::message::GroupRequest = f2; let f3: bool = f3; let _: It = It::QueryGroup { request: f0, group: f1, query: f2, is_linearizable: f3 }; } It::ConfirmAtVoters { request: f0, index: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::Index = f1; let _: It = It::ConfirmAtVoters { request: f0, index: f1 }; } It::Recover { request: f0, recovery: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: Box<hivemind_core::wire::recovery::SignedRecovery> = f1; let _: It = It::Recover { request: f0, recovery: f1 }; } It::DriverFindings { findings: f0 } => { let f0: Vec<hivemind_core::problem::Finding> = f0; let _: It = It::DriverFindings { findings: f0 }; } It::DriverSymptoms { symptoms: f0 } => { let _: It = It::DriverSymptoms { symptoms: f0 }; } It::ListProblems { request: f0 } => { let f0: hivemind_core::ids::RequestId = f0; let _: It = It::ListProblems { request: f0 }; } It::AskAboutRuns { request: f0, question: f1, credential: f2 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::wire::run_order::RunQuestion = f1; let f2: Option<hivemind_core::wire::access::PresentedSecret> = f2; let _: It = It::AskAboutRuns { request: f0, question: f1, credential: f2 }; } It::RunProgress { report: f0 } => { let f0: hivemind_core::wire::run::RunReport = f0; let _: It = It::RunProgress { report: f0 }; } It::Output { request: f0, chunk: f1 } => { let f0: hivemind_core::runs::OutputRequest = f0; let f1: Option<hivemind_node::runs::OutputChunk> = f1; let _: It = It::Output { request: f0, chunk: f1 }; } It::Read { request: f0 } => { let f0: hivemind_core::ids::RequestId = f0; let _: It = It::Read { request: f0 }; } It::TasksFinished {  } => { let _: It = It::TasksFinished {  }; } It::RequestRegionLeader { group: f0, target: f1 } => { let f0: hivemind_core::ids::GroupId = f0; let f1: hivemind_node::NodeId = f1; let _: It = It::RequestRegionLeader { group: f0, target: f1 }; } It::PrepareStop {  } => { let _: It = It::PrepareStop {  }; } It::CompareCopies { group: f0, trusted: f1 } => { let f0: hivemind_core::ids::GroupId = f0; let _: It = It::CompareCopies { group: f0, trusted: f1 }; } It::StartSurvey {  } => { let _: It = It::StartSurvey {  }; } It::PollSurvey { id: f0 } => { let f0: hivemind_core::machine::SurveyId = f0; let _: It = It::PollSurvey { id: f0 }; } It::PlanRecovery { last_generation: f0, number: f1 } => { let f0: u16 = f0; let f1: u32 = f1; let _: It = It::PlanRecovery { last_generation: f0, number: f1 }; } It::PlanRegionRecovery { name: f0, selected: f1, others: f2 } => { let f0: hivemind_node::RegionName = f0; let f1: Option<String> = f1; let f2: Vec<hivemind_core::machine::HostCopies> = f2; let _: It = It::PlanRegionRecovery { name: f0, selected: f1, others: f2 }; } It::PlanRegionRestore { backup: f0, others: f1 } => { let f1: Vec<hivemind_core::machine::HostCopies> = f1; let _: It = It::PlanRegionRestore { backup: f0, others: f1 }; } It::SendBackup { 0: f0 } => { let _: It = It::SendBackup { 0: f0 }; } It::DeleteRegionCopy { id: f0 } => { let f0: String = f0; let _: It = It::DeleteRegionCopy { id: f0 }; } _ => {} } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::Queries as It;
    { fn call(a0: &It<'_>) { let _: Option<Vec<hivemind_core::wire::access::TokenInfo>> = <It<'_>>::tokens(a0); } }
    { fn call(a0: &It<'_>) { let _: Option<Vec<hivemind_core::wire::access::EnrolledKey>> = <It<'_>>::enrolled_keys(a0); } }
    { fn call(a0: &It<'_>) { let _: Option<imbl::ordmap::OrdMap<hivemind_core::ids::PublicKey, std::time::Duration>> = <It<'_>>::ephemeral_tokens(a0); } }
    { fn call(a0: &It<'_>) { let _: Option<imbl::ordmap::OrdMap<hivemind_core::ids::PublicKey, std::time::Duration>> = <It<'_>>::ephemeral_hosts(a0); } }
    { fn call(a0: &It<'_>, a1: &hivemind_node::NodeName) { let _: Option<imbl::ordmap::OrdMap<hivemind_core::ids::PublicKey, hivemind_core::ids::PublicKey>> = <It<'_>>::gone_hosts(a0, a1); } }
    { fn call(a0: &It<'_>) { let _: Option<imbl::ordmap::OrdMap<hivemind_core::ids::PublicKey, hivemind_node::SiteName>> = <It<'_>>::token_sites(a0); } }
    { fn call(a0: &It<'_>) { let _: Option<imbl::ordmap::OrdMap<hivemind_core::ids::PublicKey, hivemind_node::SiteName>> = <It<'_>>::fixed_sites(a0); } }
    { fn call(a0: &It<'_>) { let _: Option<Vec<(hivemind_node::NodeId,hivemind_core::wire::command::VoterOverride,)>> = <It<'_>>::voter_overrides(a0); } }
    { fn call(a0: &It<'_>, a1: &hivemind_core::ids::PublicKey) { let _: Option<hivemind_node::NodeName> = <It<'_>>::admitted_name(a0, a1); } }
    { fn call(a0: &It<'_>, a1: &hivemind_core::ids::PublicKey) { let _: Vec<std::net::SocketAddr> = <It<'_>>::addresses_of(a0, a1); } }
    { fn call(a0: &It<'_>, a1: &hivemind_core::ids::PublicKey) { let _: Option<&hivemind_node::MemberInfo> = <It<'_>>::member_with(a0, a1); } }
    { fn call(a0: &It<'_>, a1: &hivemind_core::ids::PublicKey) { let _: Vec<std::net::SocketAddr> = <It<'_>>::voters_other_than(a0, a1); } }
    { fn call(a0: &It<'_>) { let _: Option<std::net::SocketAddr> = <It<'_>>::recovered_voter(a0); } }
    { fn call(a0: &It<'_>) { let _: Vec<hivemind_core::wire::event::LogEvent> = <It<'_>>::history(a0); } } };
const _: fn() = || { use hivemind_node::Status as It; { use hivemind_core::machine::Status; }
    { fn content(value: It) { match value { It { name: f0, node: f1, phase: f2, position: f3, voting_status: f4, leader: f5, term: f6, condition: f7, own_seq: f8, configs: f9, dropped_frames: f10, problems: f11 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::NodeId = f1; let f2: hivemind_node::Phase = f2; let f3: Option<hivemind_node::Position> = f3; let f4: hivemind_core::wire::event::VotingStatus = f4; let f5: Option<hivemind_node::NodeId> = f5; let f6: u64 = f6; let f7: hivemind_node::Condition = f7; let f8: hivemind_node::Seq = f8; let f9: usize = f9; let f10: u64 = f10; let f11: Vec<hivemind_core::problem::Problem> = f11; let _: It = It { name: f0, node: f1, phase: f2, position: f3, voting_status: f4, leader: f5, term: f6, condition: f7, own_seq: f8, configs: f9, dropped_frames: f10, problems: f11 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::PrebuiltCluster as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: hivemind_core::machine::ClusterBootstrap, a1: hivemind_core::cluster_state::NeighborhoodLimits, a2: hivemind_node::MemberInfo, a3: impl std::iter::IntoIterator<Item = hivemind_node::MemberInfo>, a4: u64, a5: &(dyn hivemind_core::keys::Keys)) { let _: It = <It>::new(a0, a1, a2, a3, a4, a5); } }
    { fn call(a0: &It) { let _: &hivemind_core::cluster_state::ClusterState = <It>::cluster_state(a0); } }
    { fn call() { let _: hivemind_core::storage::RecoveredRaftLog = <It>::region_log(); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: Option<hivemind_core::wire::host_config::SignedConfig>, a3: &[(bytes::Bytes,bytes::Bytes,)]) { let _: Option<hivemind_core::storage::RecoveredState> = <It>::disk_of(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_core::machine::cached_config as It;
    { fn call(a0: &hivemind_core::wire::host_config::HeldConfig) { let _: (bytes::Bytes,bytes::Bytes,) = It(a0); } } };
const _: fn() = || { use hivemind_core::machine::ClusterBootstrap as It;
    { fn content(value: It) { match value { It { cluster: f0, tag: f1 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: u64 = f1; let _: It = It { cluster: f0, tag: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::StartError as It;
    { fn content(value: It) { match value { It::OtherName { found: f0, expected: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::NodeName = f1; let _: It = It::OtherName { found: f0, expected: f1 }; } It::NoSeeds {  } => { let _: It = It::NoSeeds {  }; } It::VoterBehindNat {  } => { let _: It = It::VoterBehindNat {  }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::Startup as It;
    { fn content(value: It) { match value { It { name: f0, addresses: f1, roles: f2, groups: f3, voter_eligible: f4, seeds: f5, awaits_seeds: f6, first_voters: f7, bootstrap: f8, recovered: f9, settings: f10, keys: f11, seed: f12 } => { let f0: hivemind_node::NodeName = f0; let f1: Vec<std::net::SocketAddr> = f1; let f2: Vec<hivemind_node::InstalledRole> = f2; let f3: Vec<hivemind_core::groups::InstalledGroup> = f3; let f4: bool = f4; let f5: Vec<std::net::SocketAddr> = f5; let f6: bool = f6; let f7: Vec<hivemind_core::ids::PublicKey> = f7; let f8: Option<hivemind_core::machine::ClusterBootstrap> = f8; let f9: hivemind_core::storage::RecoveredState = f9; let f10: hivemind_node::Settings = f10; let f11: std::sync::Arc<dyn hivemind_core::keys::Keys> = f11; let f12: u64 = f12; let _: It = It { name: f0, addresses: f1, roles: f2, groups: f3, voter_eligible: f4, seeds: f5, awaits_seeds: f6, first_voters: f7, bootstrap: f8, recovered: f9, settings: f10, keys: f11, seed: f12 }; } } } }
    { fn has<T: Send>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::Backup as It;
    { fn content(value: It) { match value { It { snapshots: f0 } => { let f0: std::collections::BTreeMap<hivemind_core::ids::GroupId, bytes::Bytes> = f0; let _: It = It { snapshots: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: std::collections::BTreeSet<hivemind_core::storage::FileId> = <It>::files(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::ids::GroupId, a2: bytes::Bytes) { let _: Result<(), hivemind_core::raft::SnapshotError> = <It>::add_region(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: Option<hivemind_records::RegionState> = <It>::region(a0, a1); } }
    { fn call(a0: It) { let _: Result<hivemind_core::machine::DecodedBackup, hivemind_core::machine::RestoreError> = <It>::decode(a0); } } };
const _: fn() = || { use hivemind_core::machine::BackupError as It;
    { fn content(value: It) { match value { It::NotAVoter {  } => { let _: It = It::NotAVoter {  }; } It::GroupUnavailable { 0: f0 } => { let f0: hivemind_core::ids::GroupId = f0; let _: It = It::GroupUnavailable { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::BackupSource as It;
    { fn has<T: Send>() {} has::<It>(); }
    { fn call(a0: It) { let _: hivemind_core::machine::Backup = <It>::encode(a0); } }
    { fn call(a0: It) { let _: Result<(hivemind_core::machine::Backup,Vec<std::sync::Arc<dyn hivemind_core::storage::File>>,), hivemind_core::storage::ReadError> = <It>::try_encode_with_files(a0); } }
    { fn call(a0: It) { let _: (hivemind_core::machine::Backup,Vec<std::sync::Arc<dyn hivemind_core::storage::File>>,) = <It>::encode_with_files(a0); } }
    { fn call(a0: &mut It, a1: impl std::ops::Fn(hivemind_core::ids::GroupId) -> bool) { let _: () = <It>::retain(a0, a1); } } };
const _: fn() = || { use hivemind_core::machine::DecodedBackup as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: &It, a1: &hivemind_node::RegionName) { let _: bool = <It>::has_region(a0, a1); } }
    { fn call(a0: &mut It, a1: &hivemind_node::RegionName) { let _: () = <It>::go_back(a0, a1); } }
    { fn call(a0: &It) { let _: &hivemind_core::cluster_state::ClusterState = <It>::cluster_state(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::ids::PublicKey) { let _: () = <It>::set_recovery_key(a0, a1); } }
    { fn call(a0: &It, a1: u16, a2: u32, a3: hivemind_core::ids::PublicKey, a4: Vec<std::net::SocketAddr>) { let _: Option<hivemind_core::wire::recovery::Recovery> = <It>::plan(a0, a1, a2, a3, a4); } }
    { fn call(a0: It, a1: hivemind_node::MemberInfo, a2: hivemind_core::wire::recovery::SignedRecovery, a3: Option<(hivemind_core::wire::certificate_authority::CertificateBytes,hivemind_core::wire::certificate_authority::NextCa,)>, a4: &[hivemind_core::groups::InstalledGroup], a5: hivemind_node::Timestamp, a6: &(dyn hivemind_core::keys::Keys)) { let _: Result<Vec<hivemind_core::storage::Write>, hivemind_core::machine::RestoreError> = <It>::restore(a0, a1, a2, a3, a4, a5, a6); } } };
const _: fn() = || { use hivemind_core::machine::RestoreError as It;
    { fn content(value: It) { match value { It::Snapshot { group: f0, error: f1 } => { let f0: hivemind_core::ids::GroupId = f0; let f1: hivemind_core::raft::SnapshotError = f1; let _: It = It::Snapshot { group: f0, error: f1 }; } It::UnknownGroup { 0: f0 } => { let f0: hivemind_core::ids::GroupId = f0; let _: It = It::UnknownGroup { 0: f0 }; } It::Refused { 0: f0 } => { let f0: hivemind_core::wire::command::Refusal = f0; let _: It = It::Refused { 0: f0 }; } It::WrongKey {  } => { let _: It = It::WrongKey {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::SurveyId as It;
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::machine::SurveyResult as It;
    { fn content(value: It) { match value { It { groups: f0, is_complete: f1, .. } => { let f0: std::collections::BTreeMap<hivemind_core::ids::GroupId, hivemind_core::groups::GroupHealth> = f0; let f1: bool = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::GroupRequest as It;
    { fn content(value: It) { match value { It { body: f0, credential: f1 } => { let f0: bytes::Bytes = f0; let f1: Option<hivemind_core::wire::access::PresentedSecret> = f1; let _: It = It { body: f0, credential: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Phase as It; { use hivemind_core::machine::Phase; }
    { fn content(value: It) { match value { It::Starting {  } => { let _: It = It::Starting {  }; } It::Joining {  } => { let _: It = It::Joining {  }; } It::Resuming {  } => { let _: It = It::Resuming {  }; } It::Member {  } => { let _: It = It::Member {  }; } It::Resyncing {  } => { let _: It = It::Resyncing {  }; } It::Stopped {  } => { let _: It = It::Stopped {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::raft::LogEnd as It; { use hivemind_core::groups::LogEnd; }
    { fn content(value: It) { match value { It { term: f0, index: f1, time: f2 } => { let f0: u64 = f0; let f1: u64 = f1; let f2: hivemind_node::Timestamp = f2; let _: It = It { term: f0, index: f1, time: f2 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &It) { let _: bool = <It>::is_newer_than(a0, a1); } } };
const _: fn() = || { use hivemind_core::regions as It; };
const _: fn() = || { use hivemind_core::regions::Region as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::new(); } }
    { fn call() { let _: hivemind_core::groups::InstalledGroup = <It>::global(); } }
    { fn call(a0: &It) { let _: hivemind_client::Revision = <It>::revision(a0); } }
    { fn call(a0: &It) { let _: hivemind_client::Revision = <It>::kept_by_recovery(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::bytes(a0); } }
    { fn call(a0: &It, a1: u64) { let _: u64 = <It>::limit(a0, a1); } }
    { fn call(a0: &It) { let _: &hivemind_records::RunTable = <It>::runs(a0); } }
    { fn call(a0: &It) { let _: usize = <It>::session_count(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_client::later::QueueReport> = <It>::queue_reports(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::streams(a0); } }
    { fn call(a0: &It, a1: &hivemind_client::StreamName) { let _: Vec<hivemind_client::ConsumerStatus> = <It>::consumers(a0, a1); } } };
const _: fn() = || { use hivemind_core::machine::Input as It;
    { fn content(value: It) { match value { It::Timeout {  } => { let _: It = It::Timeout {  }; } It::Received { peer: f0, source: f1, channel: f2, bytes: f3, queued_for: f4 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: std::net::SocketAddr = f1; let f2: hivemind_core::frame::Channel = f2; let f3: bytes::Bytes = f3; let f4: std::time::Duration = f4; let _: It = It::Received { peer: f0, source: f1, channel: f2, bytes: f3, queued_for: f4 }; } It::Disconnected { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::Disconnected { peer: f0 }; } It::Unsent { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::Unsent { peer: f0 }; } It::DialUnanswered { peer: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::DialUnanswered { peer: f0 }; } It::Stored { write_id: f0 } => { let f0: hivemind_core::ids::WriteId = f0; let _: It = It::Stored { write_id: f0 }; } It::StoreFailed { write_id: f0, error: f1 } => { let f0: hivemind_core::ids::WriteId = f0; let f1: String = f1; let _: It = It::StoreFailed { write_id: f0, error: f1 }; } It::GroupStoreFailed { write_id: f0, error: f1 } => { let f0: hivemind_core::ids::WriteId = f0; let f1: String = f1; let _: It = It::GroupStoreFailed { write_id: f0, error: f1 }; } It::SeedsChanged { addresses: f0 } => { let f0: Vec<std::net::SocketAddr> = f0; let _: It = It::SeedsChanged { addresses: f0 }; } It::Registered { hosts: f0 } => { let f0: Vec<(hivemind_node::NodeId,Option<bytes::Bytes>,)> = f0; let _: It = It::Registered { hosts: f0 }; } It::Publish { request: f0, sections: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: Vec<hivemind_core::wire::host_config::Section> = f1; let _: It = It::Publish { request: f0, sections: f1 }; } It::Propose { request: f0, command: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::wire::command::Command = f1; let _: It = It::Propose { request: f0, command: f1 }; } It::ProposeToGroup { request: f0, group: f1, command: f2 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::GroupId = f1; let f2: hivemind_core::message::GroupRequest = f2; let _: It = It::ProposeToGroup { request: f0, group: f1, command: f2 }; } It::ReadGroup { request: f0, group: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::GroupId = f1; let _: It = It::ReadGroup { request: f0, group: f1 }; } It::QueryGroup { request: f0, group: f1, query: f2, is_linearizable: f3 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::GroupId = f1; let f2: hivemind_core::message::GroupRequest = f2; let f3: bool = f3; let _: It = It::QueryGroup { request: f0, group: f1, query: f2, is_linearizable: f3 }; } It::ConfirmAtVoters { request: f0, index: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::ids::Index = f1; let _: It = It::ConfirmAtVoters { request: f0, index: f1 }; } It::Recover { request: f0, recovery: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: Box<hivemind_core::wire::recovery::SignedRecovery> = f1; let _: It = It::Recover { request: f0, recovery: f1 }; } It::DriverFindings { findings: f0 } => { let f0: Vec<hivemind_core::problem::Finding> = f0; let _: It = It::DriverFindings { findings: f0 }; } It::ListProblems { request: f0 } => { let f0: hivemind_core::ids::RequestId = f0; let _: It = It::ListProblems { request: f0 }; } It::AskAboutRuns { request: f0, question: f1, credential: f2 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: hivemind_core::wire::run_order::RunQuestion = f1; let f2: Option<hivemind_core::wire::access::PresentedSecret> = f2; let _: It = It::AskAboutRuns { request: f0, question: f1, credential: f2 }; } It::RunProgress { report: f0 } => { let f0: hivemind_core::wire::run::RunReport = f0; let _: It = It::RunProgress { report: f0 }; } It::Output { request: f0, chunk: f1 } => { let f0: hivemind_core::runs::OutputRequest = f0; let f1: Option<hivemind_node::runs::OutputChunk> = f1; let _: It = It::Output { request: f0, chunk: f1 }; } It::Read { request: f0 } => { let f0: hivemind_core::ids::RequestId = f0; let _: It = It::Read { request: f0 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::runs::AllowRule as It; { use hivemind_node::runs::AllowRule; }
    { fn content(value: It) { match value { It { method: f0, key: f1 } => { let f0: Option<hivemind_node::runs::MethodName> = f0; let f1: hivemind_core::ids::PublicKey = f1; let _: It = It { method: f0, key: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::str::FromStr>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::runs::AllowRuleError as It; { use hivemind_node::runs::AllowRuleError; }
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::runs::OutputRequest as It;
    { fn content(value: It) { match value { It { nonce: f0, offset: f1, .. } => { let f0: u128 = f0; let f1: u64 = f1; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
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
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_of_group(a0); } } };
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
const _: fn() = || { use hivemind_node::settings_file::DEFAULT_CONFIG_DIR as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::settings_file::CommandsTable as It;
    { fn content(value: It) { match value { It { allow: f0, methods: f1, service: f2, labels: f3 } => { let f0: Vec<hivemind_core::runs::AllowRule> = f0; let f1: std::path::PathBuf = f1; let f2: std::path::PathBuf = f2; let f3: Vec<String> = f3; let _: It = It { allow: f0, methods: f1, service: f2, labels: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::InvalidSetting as It;
    { fn content(value: It) { match value { It { line: f0, key: f1, problem: f2 } => { let f0: usize = f0; let f1: String = f1; let f2: String = f2; let _: It = It { line: f0, key: f1, problem: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::SettingsFileError as It;
    { fn content(value: It) { match value { It::Unreadable { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Unreadable { path: f0, source: f1 }; } It::Invalid { path: f0, problems: f1 } => { let f0: std::path::PathBuf = f0; let f1: Vec<hivemind_node::settings_file::InvalidSetting> = f1; let _: It = It::Invalid { path: f0, problems: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_missing(a0); } } };
const _: fn() = || { use hivemind_node::settings_file::HttpTable as It;
    { fn content(value: It) { match value { It { listen: f0, anonymous: f1, plaintext: f2, plaintext_anonymous: f3, allowed_hosts: f4, max_rate: f5, park_web_hooks_after: f6, socket: f7 } => { let f0: std::net::SocketAddr = f0; let f1: hivemind_api::Anonymous = f1; let f2: Vec<std::net::SocketAddr> = f2; let f3: hivemind_api::Anonymous = f3; let f4: Vec<String> = f4; let f5: u32 = f5; let f6: std::time::Duration = f6; let f7: std::path::PathBuf = f7; let _: It = It { listen: f0, anonymous: f1, plaintext: f2, plaintext_anonymous: f3, allowed_hosts: f4, max_rate: f5, park_web_hooks_after: f6, socket: f7 }; } } } }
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
    { fn call(a0: &std::path::Path) { let _: std::path::PathBuf = <It>::socket_path(a0); } }
    { fn call(a0: &str) { let _: Result<It, Vec<hivemind_node::settings_file::InvalidSetting>> = <It>::parse(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_node::RoleSpec> = <It>::role_specs(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_node::InstalledRole> = <It>::create_roles(a0); } }
    { fn call(a0: &It, a1: &It) { let _: Vec<String> = <It>::needs_restart(a0, a1); } } };
const _: fn() = || { use hivemind_node::settings_file::SOCKET_FILE as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::settings_file::DEFAULT_CONFIG as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::settings_file::DEFAULT_DATA_DIR as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::settings_file::settings_reference as It;
    { fn call() { let _: String = It(); } } };
const _: fn() = || { use hivemind_node::settings_file::settings_template as It;
    { fn call<P: std::convert::AsRef<str>>(a0: &[(P,String,)]) { let _: String = It::<P>(a0); } } };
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
    { fn call(a0: &hivemind_lite::roles::Zone, a1: &[u8], a2: hivemind_dns_processor::answer::Transport, a3: &mut Vec<u8>) { let _: hivemind_dns_processor::answer::Outcome = It(a0, a1, a2, a3); } } };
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
const _: fn() = || { use hivemind_lite::roles::DnsProcessor as It; { use hivemind_dns_processor::role::DnsProcessor; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_lite::roles::ZoneSettings) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: hivemind_lite::roles::Zone = <It>::empty_zone(a0); } } };
const _: fn() = || { use hivemind_dns_processor::role::NAME as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_dns_processor::server as It; };
const _: fn() = || { use hivemind_dns_processor::server::DEFAULT_REFLECTION_LIMIT as It;
    { let _: u32 = It; } };
const _: fn() = || { use hivemind_lite::roles::DnsServer as It; { use hivemind_dns_processor::server::Server; }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &[std::net::SocketAddr], a1: hivemind_lite::roles::Zone) { let _: Result<It, hivemind_lite::roles::DnsBindError> = <It>::bind(a0, a1); } }
    { fn call(a0: &It) { let _: &[std::net::SocketAddr] = <It>::addresses(a0); } }
    { fn call(a0: &It) { let _: hivemind_lite::roles::ZoneApplier = <It>::applier(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::role::ProblemReporter) { let _: () = <It>::report_problems(a0, a1); } }
    { fn call(a0: &It, a1: u32) { let _: () = <It>::limit_reflection(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_dns_processor::server::Statistics = <It>::statistics(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::statistics_reader(a0); } }
    { async fn call(a0: It) { let _: () = <It>::stop(a0).await; } } };
const _: fn() = || { use hivemind_lite::roles::ZoneApplier as It; { use hivemind_dns_processor::server::ZoneApplier; }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: hivemind_dns_processor::last_valid_store::LastValidStore) { let _: It = <It>::with_store(a0, a1); } } };
const _: fn() = || { use hivemind_lite::roles::DnsBindError as It; { use hivemind_dns_processor::server::DnsBindError; }
    { fn content(value: It) { match value { It::NoAddress {  } => { let _: It = It::NoAddress {  }; } It::AddressInUse { address: f0, protocol: f1 } => { let f0: std::net::SocketAddr = f0; let f1: &'static str = f1; let _: It = It::AddressInUse { address: f0, protocol: f1 }; } It::PermissionDenied { address: f0, protocol: f1 } => { let f0: std::net::SocketAddr = f0; let f1: &'static str = f1; let _: It = It::PermissionDenied { address: f0, protocol: f1 }; } It::NotLocal { address: f0, protocol: f1 } => { let f0: std::net::SocketAddr = f0; let f1: &'static str = f1; let _: It = It::NotLocal { address: f0, protocol: f1 }; } It::Other { address: f0, protocol: f1, source: f2 } => { let f0: std::net::SocketAddr = f0; let f1: &'static str = f1; let f2: std::io::Error = f2; let _: It = It::Other { address: f0, protocol: f1, source: f2 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::server::Statistics as It;
    { fn content(value: It) { match value { It { answers: f0, no_data: f1, nx_domain: f2, serv_fail: f3, refused: f4, form_err: f5, not_imp: f6, bad_vers: f7, truncated: f8, limited: f9, malformed: f10, unsent: f11, connections_displaced: f12, connections_dropped: f13 } => { let f0: u64 = f0; let f1: u64 = f1; let f2: u64 = f2; let f3: u64 = f3; let f4: u64 = f4; let f5: u64 = f5; let f6: u64 = f6; let f7: u64 = f7; let f8: u64 = f8; let f9: u64 = f9; let f10: u64 = f10; let f11: u64 = f11; let f12: u64 = f12; let f13: u64 = f13; let _: It = It { answers: f0, no_data: f1, nx_domain: f2, serv_fail: f3, refused: f4, form_err: f5, not_imp: f6, bad_vers: f7, truncated: f8, limited: f9, malformed: f10, unsent: f11, connections_displaced: f12, connections_dropped: f13 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_dns_processor::zone as It; };
const _: fn() = || { use hivemind_lite::roles::Zone as It; { use hivemind_dns_processor::zone::Zone; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_lite::roles::ZoneSettings) { let _: It = <It>::new(a0); } }
    { fn call(a0: It, a1: &[hivemind_dns_processor::zone::LastValidSections]) { let _: It = <It>::with_last_valid(a0, a1); } }
    { fn call(a0: &It) { let _: Vec<hivemind_dns_processor::zone::LastValidSections> = <It>::last_valid_sections(a0); } }
    { fn call(a0: &It) { let _: hivemind_dns_processor::zone::ZoneEdit = <It>::edit(a0); } }
    { fn call(a0: &It) { let _: &hivemind_lite::roles::ZoneSettings = <It>::settings(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_complete(a0); } }
    { fn call(a0: &It) { let _: usize = <It>::hosts(a0); } }
    { fn call(a0: &It) { let _: usize = <It>::names(a0); } }
    { fn call(a0: &It) { let _: u32 = <It>::serial(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_dns_processor::zone::RejectedData> = <It>::rejected(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::oversized(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::hosts_without_address(a0); } } };
const _: fn() = || { use hivemind_dns_processor::zone::ZoneEdit as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: Option<hivemind_dns_processor::zone::PublishedHost>) { let _: () = <It>::set_host(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_node::NodeId, a2: Option<hivemind_dns_processor::zone::NameServer>) { let _: () = <It>::set_server(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: u64) { let _: () = <It>::set_index(a0, a1); } }
    { fn call(a0: &mut It, a1: bool) { let _: () = <It>::set_complete(a0, a1); } }
    { fn call(a0: It) { let _: hivemind_lite::roles::Zone = <It>::finish(a0); } } };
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
const _: fn() = || { use hivemind_lite::roles::DEFAULT_ZONE as It; { use hivemind_dns_processor::zone::DEFAULT_ZONE; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_lite::roles::ZoneSettingsError as It; { use hivemind_dns_processor::zone::SettingsError; }
    { fn content(value: It) { match value { It::NoZone {  } => { let _: It = It::NoZone {  }; } It::InvalidName { zone: f0, error: f1 } => { let f0: String = f0; let f1: hivemind_dns_processor::dns_name::ParseNameError = f1; let _: It = It::InvalidName { zone: f0, error: f1 }; } It::Root {  } => { let _: It = It::Root {  }; } It::ClusterZoneTooLong { zone: f0 } => { let f0: hivemind_dns_processor::dns_name::DnsName = f0; let _: It = It::ClusterZoneTooLong { zone: f0 }; } It::InvalidPublishers { 0: f0 } => { let f0: hivemind_sections::PublisherRuleError = f0; let _: It = It::InvalidPublishers { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::roles::ZoneSettings as It; { use hivemind_dns_processor::zone::ZoneSettings; }
    { fn content(value: It) { match value { It { ttl: f0, negative_ttl: f1, .. } => { let f0: u32 = f0; let f1: u32 = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call<S: std::convert::AsRef<str>>(a0: &[S]) { let _: Result<It, hivemind_lite::roles::ZoneSettingsError> = <It>::new::<S>(a0); } }
    { fn call<S: std::convert::AsRef<str>>(a0: It, a1: &[S]) { let _: Result<It, hivemind_lite::roles::ZoneSettingsError> = <It>::with_publishers::<S>(a0, a1); } }
    { fn call(a0: &It) { let _: &hivemind_dns_processor::dns_name::DnsName = <It>::cluster(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::zones(a0); } } };
const _: fn() = || { use hivemind_host::check as It; { use hivemind_lite::roles::check_host_files; } };
const _: fn() = || { use hivemind_host::check::CheckResult as It; { use hivemind_lite::roles::check_host_files::CheckResult; }
    { fn content(value: It) { match value { It { files: f0, errors: f1, host: f2 } => { let f0: usize = f0; let f1: Vec<hivemind_host::HostFileError> = f1; let f2: Option<hivemind_host::HostFile> = f2; let _: It = It { files: f0, errors: f1, host: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_clean(a0); } } };
const _: fn() = || { use hivemind_host::check as It; { use hivemind_host::check::check; } { use hivemind_lite::roles::check_host_files; } { use hivemind_lite::roles::check_host_files::check; }
    { fn call(a0: &[std::path::PathBuf], a1: &hivemind_host::HostFileRules) { let _: It::CheckResult = It(a0, a1); } } };
const _: fn() = || { use hivemind_host::check_merged as It; { use hivemind_host::check::check_merged; } { use hivemind_lite::roles::check_host_files::check_merged; }
    { fn call(a0: &[std::path::PathBuf], a1: &hivemind_node::NodeName, a2: &hivemind_host::HostFileRules) { let _: hivemind_host::check::CheckResult = It(a0, a1, a2); } } };
const _: fn() = || { use hivemind_host::host_of_file as It; { use hivemind_host::check::host_of_file; } { use hivemind_lite::roles::check_host_files::host_of_file; } { use hivemind_lite::roles::host_of_file; }
    { fn call(a0: &std::path::Path) { let _: Option<hivemind_node::NodeName> = It(a0); } } };
const _: fn() = || { use hivemind_host::ROLE as It;
    { let _: hivemind_core::role::RoleDescriptor = It; } };
const _: fn() = || { use hivemind_host::file_rules as It;
    { fn call(a0: &hivemind_core::role::RoleSettings) { let _: Result<hivemind_host::HostFileRules, hivemind_core::role::SettingError> = It(a0); } } };
const _: fn() = || { use hivemind_host::role_for_one_machine as It; { use hivemind_lite::roles::role_for_one_machine; }
    { fn call(a0: std::path::PathBuf, a1: hivemind_host::HostFileRules) { let _: hivemind_node::InstalledRole = It(a0, a1); } } };
const _: fn() = || { use hivemind_host::file as It; };
const _: fn() = || { use hivemind_host::file::MAX_FILE as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_host::file::FileProblem as It;
    { fn content(value: It) { match value { It::Empty {  } => { let _: It = It::Empty {  }; } It::TooLarge { size: f0, max: f1 } => { let f0: u64 = f0; let f1: usize = f1; let _: It = It::TooLarge { size: f0, max: f1 }; } It::NotUtf8 { offset: f0 } => { let f0: usize = f0; let _: It = It::NotUtf8 { offset: f0 }; } It::Unreadable { reason: f0 } => { let f0: String = f0; let _: It = It::Unreadable { reason: f0 }; } It::UnreadableFolder { reason: f0 } => { let f0: String = f0; let _: It = It::UnreadableFolder { reason: f0 }; } It::NoHostFiles {  } => { let _: It = It::NoHostFiles {  }; } It::InvalidFileName { reason: f0 } => { let f0: String = f0; let _: It = It::InvalidFileName { reason: f0 }; } It::DuplicateHostName { name: f0, other: f1 } => { let f0: String = f0; let f1: std::path::PathBuf = f1; let _: It = It::DuplicateHostName { name: f0, other: f1 }; } It::WrongHostName { name: f0, expected: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::WrongHostName { name: f0, expected: f1 }; } It::TooManyInHost { what: f0, max: f1 } => { let f0: &'static str = f0; let f1: usize = f1; let _: It = It::TooManyInHost { what: f0, max: f1 }; } It::SectionTooLarge { what: f0, size: f1, max: f2 } => { let f0: &'static str = f0; let f1: usize = f1; let f2: usize = f2; let _: It = It::SectionTooLarge { what: f0, size: f1, max: f2 }; } It::DuplicateServiceInOtherFile { name: f0, port: f1, location: f2 } => { let f0: String = f0; let f1: u16 = f1; let f2: String = f2; let _: It = It::DuplicateServiceInOtherFile { name: f0, port: f1, location: f2 }; } It::AlsoRegistered { service: f0 } => { let f0: String = f0; let _: It = It::AlsoRegistered { service: f0 }; } It::DuplicateRecordInOtherFile { location: f0 } => { let f0: String = f0; let _: It = It::DuplicateRecordInOtherFile { location: f0 }; } It::CnameConflictInOtherFile { name: f0, other: f1, location: f2 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let _: It = It::CnameConflictInOtherFile { name: f0, other: f1, location: f2 }; } It::Syntax { message: f0 } => { let f0: String = f0; let _: It = It::Syntax { message: f0 }; } It::MisspelledKey { key: f0, suggestion: f1 } => { let f0: String = f0; let f1: &'static str = f1; let _: It = It::MisspelledKey { key: f0, suggestion: f1 }; } It::UnknownKey { key: f0, known: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::UnknownKey { key: f0, known: f1 }; } It::WrongType { expected: f0, found: f1, example: f2 } => { let f0: &'static str = f0; let f1: &'static str = f1; let f2: &'static str = f2; let _: It = It::WrongType { expected: f0, found: f1, example: f2 }; } It::MissingKey { example: f0 } => { let f0: &'static str = f0; let _: It = It::MissingKey { example: f0 }; } It::TooManyEntries { count: f0, max: f1 } => { let f0: usize = f0; let f1: usize = f1; let _: It = It::TooManyEntries { count: f0, max: f1 }; } It::InvalidName { 0: f0 } => { let f0: hivemind_sections::dns_names::DnsNameError = f0; let _: It = It::InvalidName { 0: f0 }; } It::ReservedName { name: f0, pattern: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::ReservedName { name: f0, pattern: f1 }; } It::MalformedAddress { text: f0 } => { let f0: String = f0; let _: It = It::MalformedAddress { text: f0 }; } It::MappedAddress { address: f0, ipv4: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::MappedAddress { address: f0, ipv4: f1 }; } It::InvalidAddress { address: f0, what: f1 } => { let f0: String = f0; let f1: &'static str = f1; let _: It = It::InvalidAddress { address: f0, what: f1 }; } It::DuplicateAddress { address: f0 } => { let f0: String = f0; let _: It = It::DuplicateAddress { address: f0 }; } It::InvalidPort { port: f0 } => { let f0: String = f0; let _: It = It::InvalidPort { port: f0 }; } It::DuplicateService { name: f0, port: f1 } => { let f0: String = f0; let f1: u16 = f1; let _: It = It::DuplicateService { name: f0, port: f1 }; } It::InvalidCheck { url: f0 } => { let f0: String = f0; let _: It = It::InvalidCheck { url: f0 }; } It::InvalidCommand {  } => { let _: It = It::InvalidCommand {  }; } It::WrongKindOfCheck { expected: f0 } => { let f0: &'static str = f0; let _: It = It::WrongKindOfCheck { expected: f0 }; } It::OutOfRange { number: f0, min: f1, max: f2 } => { let f0: String = f0; let f1: u32 = f1; let f2: u32 = f2; let _: It = It::OutOfRange { number: f0, min: f1, max: f2 }; } It::TextTooLong { size: f0, max: f1 } => { let f0: usize = f0; let f1: usize = f1; let _: It = It::TextTooLong { size: f0, max: f1 }; } It::UnknownValue { found: f0, known: f1 } => { let f0: String = f0; let f1: &'static str = f1; let _: It = It::UnknownValue { found: f0, known: f1 }; } It::DuplicateTag { tag: f0 } => { let f0: String = f0; let _: It = It::DuplicateTag { tag: f0 }; } It::InvalidRoute { 0: f0 } => { let f0: hivemind_node::SectionError = f0; let _: It = It::InvalidRoute { 0: f0 }; } It::DuplicateRoute { route: f0 } => { let f0: String = f0; let _: It = It::DuplicateRoute { route: f0 }; } It::DuplicateRouteInOtherFile { route: f0, location: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::DuplicateRouteInOtherFile { route: f0, location: f1 }; } It::DerivedNameTooLong { name: f0, length: f1 } => { let f0: String = f0; let f1: usize = f1; let _: It = It::DerivedNameTooLong { name: f0, length: f1 }; } It::OutsideZones { name: f0, zones: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::OutsideZones { name: f0, zones: f1 }; } It::NameOfOthers { name: f0, own_name: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::NameOfOthers { name: f0, own_name: f1 }; } It::UnknownRecordType { found: f0 } => { let f0: String = f0; let _: It = It::UnknownRecordType { found: f0 }; } It::InvalidRecordData { record_type: f0, data: f1, example: f2 } => { let f0: &'static str = f0; let f1: String = f1; let f2: &'static str = f2; let _: It = It::InvalidRecordData { record_type: f0, data: f1, example: f2 }; } It::TxtTooLong { size: f0, max: f1 } => { let f0: usize = f0; let f1: usize = f1; let _: It = It::TxtTooLong { size: f0, max: f1 }; } It::InvalidTtl { ttl: f0 } => { let f0: String = f0; let _: It = It::InvalidTtl { ttl: f0 }; } It::CnameConflict { name: f0, other: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::CnameConflict { name: f0, other: f1 }; } It::CnameLoop { name: f0 } => { let f0: String = f0; let _: It = It::CnameLoop { name: f0 }; } It::NullMxBesideOthers { name: f0 } => { let f0: String = f0; let _: It = It::NullMxBesideOthers { name: f0 }; } It::DuplicateRecord { line: f0 } => { let f0: usize = f0; let _: It = It::DuplicateRecord { line: f0 }; } It::MoreErrors { count: f0 } => { let f0: usize = f0; let _: It = It::MoreErrors { count: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::HostFileError as It; { use hivemind_host::file::HostFileError; }
    { fn content(value: It) { match value { It { file: f0, line: f1, column: f2, key: f3, problem: f4 } => { let f0: std::path::PathBuf = f0; let f1: usize = f1; let f2: usize = f2; let f3: String = f3; let f4: hivemind_host::file::FileProblem = f4; let _: It = It { file: f0, line: f1, column: f2, key: f3, problem: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file::MAX_ERRORS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_host::HostDefinition as It; { use hivemind_host::file::HostDefinition; } { use hivemind_lite::roles::HostDefinition; }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &hivemind_node::NodeName = <It>::name(a0); } }
    { fn call(a0: &It, a1: &hivemind_sections::catalog::HostServices) { let _: Vec<hivemind_core::wire::host_config::Section> = <It>::sections(a0, a1); } } };
const _: fn() = || { use hivemind_host::file::REGISTERED_SERVICES_FILE as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_host::file::parse as It; { use hivemind_lite::roles::parse_host_file; }
    { fn call(a0: &std::path::Path, a1: &[u8], a2: &hivemind_host::HostFileRules) { let _: Result<hivemind_host::HostFile, Vec<hivemind_host::HostFileError>> = It(a0, a1, a2); } } };
const _: fn() = || { use hivemind_host::file::CheckTarget as It;
    { fn content(value: It) { match value { It::Http { 0: f0 } => { let f0: hivemind_host::file::HttpTarget = f0; let _: It = It::Http { 0: f0 }; } It::Tcp { address: f0 } => { let f0: String = f0; let _: It = It::Tcp { address: f0 }; } It::Program { command: f0 } => { let f0: Vec<String> = f0; let _: It = It::Program { command: f0 }; } It::Report { ttl: f0 } => { let f0: std::time::Duration = f0; let _: It = It::Report { ttl: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file::HealthCheck as It;
    { fn content(value: It) { match value { It { service: f0, port: f1, target: f2, interval: f3, timeout: f4, failures: f5, successes: f6 } => { let f0: String = f0; let f1: u16 = f1; let f2: hivemind_host::file::CheckTarget = f2; let f3: std::time::Duration = f3; let f4: std::time::Duration = f4; let f5: u32 = f5; let f6: u32 = f6; let _: It = It { service: f0, port: f1, target: f2, interval: f3, timeout: f4, failures: f5, successes: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::HostFile as It; { use hivemind_host::file::HostFile; } { use hivemind_lite::roles::HostFile; }
    { fn content(value: It) { match value { It { name: f0, host: f1, service: f2, http: f3, dns: f4, checks: f5 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::HostSection = f1; let f2: hivemind_node::ServiceSection = f2; let f3: hivemind_sections::HttpSection = f3; let f4: hivemind_sections::DnsSection = f4; let f5: Vec<hivemind_host::file::HealthCheck> = f5; let _: It = It { name: f0, host: f1, service: f2, http: f3, dns: f4, checks: f5 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::NodeName) { let _: It = <It>::empty(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_core::wire::host_config::Section> = <It>::sections(a0); } } };
const _: fn() = || { use hivemind_host::file::HttpTarget as It;
    { fn content(value: It) { match value { It { tls: f0, address: f1, path: f2, body: f3 } => { let f0: Option<hivemind_host::file::Verification> = f0; let f1: String = f1; let f2: String = f2; let f3: Option<String> = f3; let _: It = It { tls: f0, address: f1, path: f2, body: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file::Verification as It;
    { fn content(value: It) { match value { It::SystemRoots {  } => { let _: It = It::SystemRoots {  }; } It::Off {  } => { let _: It = It::Off {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::HostFileRules as It; { use hivemind_host::file::HostFileRules; } { use hivemind_lite::roles::HostFileRules; }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str) { let _: Result<It, hivemind_host::file::ZoneError> = <It>::new(a0); } }
    { fn call(a0: It, a1: &str) { let _: Result<It, hivemind_host::file::ZoneError> = <It>::with_zone(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::reserving(a0, a1); } }
    { fn call(a0: &It) { let _: &str = <It>::cluster_zone(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::zones(a0); } } };
const _: fn() = || { use hivemind_host::file::ZoneError as It; { use hivemind_lite::roles::ZoneError; }
    { fn content(value: It) { match value { It { zone: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { zone: f0, reason: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file_content as It; };
const _: fn() = || { use hivemind_host::file_content::FileContent as It;
    { fn content(value: It) { match value { It::Bytes { 0: f0 } => { let f0: Vec<u8> = f0; let _: It = It::Bytes { 0: f0 }; } It::TooLarge { size: f0 } => { let f0: u64 = f0; let _: It = It::TooLarge { size: f0 }; } It::Unreadable { reason: f0 } => { let f0: String = f0; let _: It = It::Unreadable { reason: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::file_content::is_host_file as It;
    { fn call(a0: &std::path::Path) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_host::folder_change as It; };
const _: fn() = || { use hivemind_host::FolderChange as It; { use hivemind_host::folder_change::FolderChange; } { use hivemind_lite::roles::FolderChange; } };
const _: fn() = || { use hivemind_host::FolderUpdate as It; { use hivemind_host::folder_change::FolderUpdate; } { use hivemind_lite::roles::FolderUpdate; }
    { fn content<Host>(value: It<Host>) { match value { It { changed: f0, removed: f1, errors: f2, corrected: f3 } => { let f0: Vec<Host> = f0; let f1: Vec<hivemind_node::NodeName> = f1; let f2: Vec<hivemind_host::HostFileError> = f2; let f3: Vec<std::path::PathBuf> = f3; let _: It<Host> = It { changed: f0, removed: f1, errors: f2, corrected: f3 }; } } } }
    { fn call<Host, Other: std::convert::From<Host>>(a0: It<Host>) { let _: It<Other> = <It<Host>>::convert::<Other>(a0); } }
    { fn call<Host>(a0: &It<Host>) { let _: bool = <It<Host>>::is_empty(a0); } } };
const _: fn() = || { use hivemind_host::HostChecker as It; { use hivemind_lite::roles::HostChecker; }
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: hivemind_host::HostDefinition, a1: hivemind_core::role::ProblemReporter) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_host::HostDefinition) { let _: () = <It>::update(a0, a1); } }
    { fn call(a0: &mut It, a1: bool) { let _: () = <It>::set_drained(a0, a1); } }
    { async fn call(a0: &mut It) { let _: Vec<hivemind_core::wire::host_config::Section> = <It>::next_sections(a0).await; } }
    { fn call(a0: hivemind_host::HostFile, a1: hivemind_core::role::ProblemReporter) { let _: It = <It>::start(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_host::HostFile) { let _: () = <It>::set(a0, a1); } }
    { async fn call(a0: &mut It) { let _: hivemind_host::HostFile = <It>::next(a0).await; } } };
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
const _: fn() = || { use hivemind_host::role as It; };
const _: fn() = || { use hivemind_host::HostRole as It; { use hivemind_host::role::HostRole; } { use hivemind_lite::roles::HostRole; }
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_host::watch as It; };
const _: fn() = || { use hivemind_host::FolderWatch as It; { use hivemind_host::watch::FolderWatch; } { use hivemind_lite::roles::FolderWatch; }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: &std::path::Path, a1: hivemind_host::HostFileRules) { let _: Result<(It,hivemind_host::FolderChange,), hivemind_host::watch::WatchError> = <It>::start(a0, a1).await; } }
    { async fn call(a0: &std::path::Path, a1: hivemind_host::HostFileRules) { let _: Result<(It,hivemind_host::FolderUpdate,), hivemind_host::watch::WatchError> = <It>::start_updates(a0, a1).await; } }
    { async fn call(a0: &std::path::Path, a1: hivemind_node::NodeName, a2: hivemind_host::HostFileRules) { let _: Result<(It,hivemind_host::FolderChange,), hivemind_host::watch::WatchError> = <It>::start_merged(a0, a1, a2).await; } }
    { async fn call(a0: &mut It) { let _: Option<hivemind_host::FolderChange> = <It>::next(a0).await; } }
    { async fn call(a0: &mut It) { let _: Option<hivemind_host::FolderUpdate> = <It>::next_update(a0).await; } }
    { fn call(a0: &It) { let _: tokio::sync::watch::Receiver<Option<String>> = <It>::inotify_error(a0); } }
    { async fn call(a0: It) { let _: () = <It>::stop(a0).await; } } };
const _: fn() = || { use hivemind_host::watch::WatchError as It; { use hivemind_lite::roles::WatchError; }
    { fn content(value: It) { match value { It::Folder { folder: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Folder { folder: f0, source: f1 }; } It::NoInotify { folder: f0, reason: f1 } => { let f0: std::path::PathBuf = f0; let f1: String = f1; let _: It = It::NoInotify { folder: f0, reason: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_hosts_file::ROLE as It;
    { let _: hivemind_core::role::RoleDescriptor = It; } };
const _: fn() = || { use hivemind_lite::args as It; };
const _: fn() = || { use hivemind_lite::args::ArgsError as It;
    { fn content(value: It) { match value { It::Rules { 0: f0 } => { let f0: hivemind_host::file::ZoneError = f0; let _: It = It::Rules { 0: f0 }; } It::Zone { 0: f0 } => { let f0: hivemind_lite::roles::ZoneSettingsError = f0; let _: It = It::Zone { 0: f0 }; } It::Ports { first: f0, servers: f1 } => { let f0: std::net::SocketAddr = f0; let f1: u16 = f1; let _: It = It::Ports { first: f0, servers: f1 }; } It::Role { 0: f0 } => { let f0: String = f0; let _: It = It::Role { 0: f0 }; } It::NoHosts {  } => { let _: It = It::NoHosts {  }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::args::Cli as It;
    { fn content(value: It) { match value { It { moved: f0, run: f1 } => { let f0: Option<hivemind_lite::args::MovedCommand> = f0; let f1: hivemind_lite::args::RunArgs = f1; let _: It = It { moved: f0, run: f1 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::args::DNS_PREFIX as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_lite::args::ExtraArgs as It;
    { fn content(value: It) { match value { It { demo: f0, sites: f1, regions: f2, consul_listen: f3, .. } => { let f0: bool = f0; let f1: bool = f1; let f2: Vec<hivemind_node::RegionName> = f2; let f3: Option<std::net::SocketAddr> = f3; } } } }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::args::MovedCommand as It;
    { fn content(value: It) { match value { It::Sim { arguments: f0 } => { let f0: Vec<String> = f0; let _: It = It::Sim { arguments: f0 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::args::RunArgs as It;
    { fn content(value: It) { match value { It { hosts: f0, zones: f1, voters: f2, dns: f3, dns_listen: f4, http_listen: f5, roles: f6, nginx: f7, data_dir: f8, check: f9, verbose: f10 } => { let f0: Option<std::path::PathBuf> = f0; let f1: Vec<String> = f1; let f2: u16 = f2; let f3: u16 = f3; let f4: std::net::SocketAddr = f4; let f5: std::net::SocketAddr = f5; let f6: Vec<String> = f6; let f7: Option<std::net::SocketAddr> = f7; let f8: Option<std::path::PathBuf> = f8; let f9: Vec<std::path::PathBuf> = f9; let f10: u8 = f10; let _: It = It { hosts: f0, zones: f1, voters: f2, dns: f3, dns_listen: f4, http_listen: f5, roles: f6, nginx: f7, data_dir: f8, check: f9, verbose: f10 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Result<hivemind_host::HostFileRules, hivemind_lite::args::ArgsError> = <It>::rules(a0); } }
    { fn call(a0: &It) { let _: Result<hivemind_lite::args::RunOptions, hivemind_lite::args::ArgsError> = <It>::resolve(a0); } } };
const _: fn() = || { use hivemind_lite::args::RunOptions as It;
    { fn content(value: It) { match value { It { hosts: f0, rules: f1, zones: f2, voters: f3, dns: f4, http: f5, roles: f6, nginx: f7, data_dir: f8 } => { let f0: std::path::PathBuf = f0; let f1: hivemind_host::HostFileRules = f1; let f2: hivemind_lite::roles::ZoneSettings = f2; let f3: u16 = f3; let f4: Vec<std::net::SocketAddr> = f4; let f5: std::net::SocketAddr = f5; let f6: hivemind_lite::roles::AddedRoles = f6; let f7: Option<std::net::SocketAddr> = f7; let f8: Option<std::path::PathBuf> = f8; let _: It = It { hosts: f0, rules: f1, zones: f2, voters: f3, dns: f4, http: f5, roles: f6, nginx: f7, data_dir: f8 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::args::VOTER_PREFIX as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_lite::args::dns_name as It;
    { fn call(a0: u16) { let _: hivemind_node::NodeName = It(a0); } } };
const _: fn() = || { use hivemind_lite::args::parse_command_line as It;
    { fn call() { let _: (hivemind_lite::args::Cli,hivemind_lite::args::ExtraArgs,) = It(); } } };
const _: fn() = || { use hivemind_lite::args::voter_name as It;
    { fn call(a0: u16) { let _: hivemind_node::NodeName = It(a0); } } };
const _: fn() = || { use hivemind_lite::cluster as It; };
const _: fn() = || { use hivemind_lite::cluster::Cluster as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { async fn call(a0: &It, a1: &str) { let _: Result<String, hivemind_lite::cluster::ActionError> = <It>::kill(a0, a1).await; } }
    { async fn call(a0: &It, a1: &str) { let _: Result<String, hivemind_lite::cluster::ActionError> = <It>::start(a0, a1).await; } }
    { async fn call(a0: &It, a1: &[String]) { let _: Result<String, hivemind_lite::cluster::ActionError> = <It>::isolate(a0, a1).await; } }
    { async fn call(a0: &It) { let _: Result<String, hivemind_lite::cluster::ActionError> = <It>::heal(a0).await; } }
    { async fn call(a0: &It, a1: &str) { let _: Result<String, hivemind_lite::cluster::ActionError> = <It>::leave(a0, a1).await; } }
    { fn call(a0: &hivemind_lite::args::RunOptions, a1: &'static hivemind_lite::output::TerminalOutput) { let _: Result<std::sync::Arc<It>, hivemind_lite::cluster::PrepareError> = <It>::prepare(a0, a1); } }
    { async fn call(a0: &std::sync::Arc<It>, a1: hivemind_host::FolderChange) { let _: () = <It>::start_all(a0, a1).await; } }
    { fn call(a0: &It) { let _: Result<(), hivemind_lite::data_folder::DataFolderError> = <It>::mark_bootstrapped(a0); } }
    { async fn call(a0: &It, a1: impl std::ops::FnMut(&hivemind_lite::cluster::StartupProgress)) { let _: Result<hivemind_lite::cluster::StartupProgress, hivemind_lite::cluster::StartupError> = <It>::wait_until_ready(a0, a1).await; } }
    { fn call(a0: &It) { let _: Result<hivemind_lite::cluster::StartupProgress, hivemind_lite::cluster::StartupError> = <It>::progress(a0); } }
    { async fn call(a0: &std::sync::Arc<It>, a1: hivemind_host::FolderChange) { let _: () = <It>::apply_change(a0, a1).await; } }
    { fn call(a0: &It) { let _: Vec<String> = <It>::node_names(a0); } }
    { fn call(a0: &It) { let _: hivemind_lite::display::Overview = <It>::overview(a0); } }
    { fn call(a0: &It) { let _: Vec<std::net::SocketAddr> = <It>::dns_addresses(a0); } }
    { fn call(a0: &It) { let _: std::net::SocketAddr = <It>::http_address(a0); } }
    { fn call(a0: &It) { let _: &'static hivemind_lite::output::TerminalOutput = <It>::output(a0); } }
    { fn call(a0: &It) { let _: hivemind_lite::display::RecentEvents = <It>::recent_events(a0); } }
    { async fn call(a0: &It) { let _: () = <It>::stop(a0).await; } } };
const _: fn() = || { use hivemind_lite::cluster::ActionError as It;
    { fn content(value: It) { match value { It::UnknownNode { name: f0, hint: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::UnknownNode { name: f0, hint: f1 }; } It::Failed { 0: f0 } => { let f0: String = f0; let _: It = It::Failed { 0: f0 }; } It::NoMembership { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::NoMembership { 0: f0 }; } It::NoOtherNode {  } => { let _: It = It::NoOtherNode {  }; } It::OnlyVoter { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::OnlyVoter { 0: f0 }; } It::NotAMember { name: f0, phase: f1, hint: f2 } => { let f0: hivemind_node::NodeName = f0; let f1: &'static str = f1; let f2: &'static str = f2; let _: It = It::NotAMember { name: f0, phase: f1, hint: f2 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::cluster::PrepareError as It;
    { fn content(value: It) { match value { It::DataFolder { 0: f0 } => { let f0: hivemind_lite::data_folder::DataFolderError = f0; let _: It = It::DataFolder { 0: f0 }; } It::CertificateAuthority { 0: f0 } => { let f0: hivemind_node::certificates::CaError = f0; let _: It = It::CertificateAuthority { 0: f0 }; } It::NoRandomness {  } => { let _: It = It::NoRandomness {  }; } It::Dns { 0: f0 } => { let f0: hivemind_lite::roles::DnsBindError = f0; let _: It = It::Dns { 0: f0 }; } It::Http { 0: f0 } => { let f0: hivemind_node::http::HttpBindError = f0; let _: It = It::Http { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::cluster::StartupError as It;
    { fn content(value: It) { match value { It::NoQuorum { failed: f0, voters: f1 } => { let f0: usize = f0; let f1: usize = f1; let _: It = It::NoQuorum { failed: f0, voters: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::cluster::StartupProgress as It;
    { fn content(value: It) { match value { It { joining: f0, members: f1, voting: f2, voters: f3, has_leader: f4, incomplete: f5 } => { let f0: Vec<String> = f0; let f1: usize = f1; let f2: usize = f2; let f3: usize = f3; let f4: bool = f4; let f5: Vec<String> = f5; let _: It = It { joining: f0, members: f1, voting: f2, voters: f3, has_leader: f4, incomplete: f5 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_done(a0); } }
    { fn call(a0: &It) { let _: String = <It>::line(a0); } }
    { fn call(a0: &It) { let _: String = <It>::missing(a0); } } };
const _: fn() = || { use hivemind_lite::console as It; };
const _: fn() = || { use hivemind_lite::console::InvalidLine as It;
    { fn content(value: It) { match value { It::TooLong {  } => { let _: It = It::TooLong {  }; } It::NotUtf8 {  } => { let _: It = It::NotUtf8 {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::console::LineReader as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: std::io::Result<It> = <It>::start(); } }
    { fn call(a0: &'static hivemind_lite::output::TerminalOutput, a1: impl std::ops::Fn() -> Vec<String> + Send + 'static) { let _: std::io::Result<It> = <It>::start_editor(a0, a1); } }
    { async fn call(a0: &mut It) { let _: Option<Result<String, hivemind_lite::console::InvalidLine>> = <It>::next(a0).await; } }
    { fn call(a0: &It) { let _: bool = <It>::has_editor(a0); } } };
const _: fn() = || { use hivemind_lite::console::command as It; };
const _: fn() = || { use hivemind_lite::console::command::Command as It;
    { fn content(value: It) { match value { It::Status {  } => { let _: It = It::Status {  }; } It::Members {  } => { let _: It = It::Members {  }; } It::Events {  } => { let _: It = It::Events {  }; } It::Configs {  } => { let _: It = It::Configs {  }; } It::Kill { name: f0 } => { let f0: String = f0; let _: It = It::Kill { name: f0 }; } It::Start { name: f0 } => { let f0: String = f0; let _: It = It::Start { name: f0 }; } It::Isolate { names: f0 } => { let f0: Vec<String> = f0; let _: It = It::Isolate { names: f0 }; } It::Heal {  } => { let _: It = It::Heal {  }; } It::Leave { name: f0 } => { let f0: String = f0; let _: It = It::Leave { name: f0 }; } It::Help {  } => { let _: It = It::Help {  }; } It::Quit {  } => { let _: It = It::Quit {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::console::command::help as It;
    { fn call() { let _: String = It(); } } };
const _: fn() = || { use hivemind_lite::console::command::parse as It;
    { fn call(a0: &str) { let _: Result<Option<hivemind_lite::console::command::Command>, String> = It(a0); } } };
const _: fn() = || { use hivemind_lite::data_folder as It; };
const _: fn() = || { use hivemind_lite::data_folder::DataFolder as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &std::path::Path) { let _: Result<It, hivemind_lite::data_folder::DataFolderError> = <It>::open(a0); } }
    { fn call() { let _: Result<It, hivemind_lite::data_folder::DataFolderError> = <It>::temporary(); } }
    { fn call(a0: &It) { let _: &std::path::Path = <It>::path(a0); } }
    { fn call(a0: &It) { let _: std::path::PathBuf = <It>::certificate_authority(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: std::path::PathBuf = <It>::node(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_bootstrapped(a0); } }
    { fn call(a0: &It) { let _: Result<(), hivemind_lite::data_folder::DataFolderError> = <It>::mark_bootstrapped(a0); } }
    { fn call(a0: &It) { let _: Result<(), hivemind_lite::data_folder::DataFolderError> = <It>::begin_bootstrap(a0); } }
    { fn call(a0: &It, a1: u16) { let _: Result<Vec<String>, hivemind_lite::data_folder::DataFolderError> = <It>::unused_voters(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: bool = <It>::has_node(a0, a1); } }
    { fn call(a0: &It) { let _: std::collections::BTreeMap<hivemind_node::NodeName, std::net::SocketAddr> = <It>::addresses(a0); } }
    { fn call(a0: &It, a1: &std::collections::BTreeMap<hivemind_node::NodeName, std::net::SocketAddr>) { let _: Result<(), hivemind_lite::data_folder::DataFolderError> = <It>::save_addresses(a0, a1); } } };
const _: fn() = || { use hivemind_lite::data_folder::DataFolderError as It;
    { fn content(value: It) { match value { It::NotWritable { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::NotWritable { path: f0, source: f1 }; } It::NotADirectory { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::NotADirectory { path: f0 }; } It::ForeignFolder { path: f0, found: f1 } => { let f0: std::path::PathBuf = f0; let f1: String = f1; let _: It = It::ForeignFolder { path: f0, found: f1 }; } It::InUse { path: f0, process: f1 } => { let f0: std::path::PathBuf = f0; let f1: Option<u32> = f1; let _: It = It::InUse { path: f0, process: f1 }; } It::Format { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::Format { path: f0 }; } It::Ca { 0: f0 } => { let f0: hivemind_node::certificates::CertificateFileError = f0; let _: It = It::Ca { 0: f0 }; } It::MissingCa { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::MissingCa { path: f0 }; } It::NotBootstrapped { path: f0, node: f1 } => { let f0: std::path::PathBuf = f0; let f1: String = f1; let _: It = It::NotBootstrapped { path: f0, node: f1 }; } It::TooFewVoters { path: f0, run: f1, stored: f2, last: f3, unused: f4 } => { let f0: std::path::PathBuf = f0; let f1: u16 = f1; let f2: usize = f2; let f3: u16 = f3; let f4: Vec<String> = f4; let _: It = It::TooFewVoters { path: f0, run: f1, stored: f2, last: f3, unused: f4 }; } It::Io { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Io { path: f0, source: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::display as It; };
const _: fn() = || { use hivemind_lite::display::NodeOverview as It;
    { fn content(value: It) { match value { It { name: f0, node_type: f1, state: f2, is_isolated: f3, address: f4, status: f5, view: f6, dns_responses: f7, published: f8 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_lite::display::NodeType = f1; let f2: hivemind_lite::display::NodeState = f2; let f3: bool = f3; let f4: Option<std::net::SocketAddr> = f4; let f5: Option<hivemind_node::Status> = f5; let f6: Option<std::sync::Arc<hivemind_node::View>> = f6; let f7: Vec<(std::net::SocketAddr,u64,)> = f7; let f8: Option<(hivemind_node::Seq,std::time::Duration,)> = f8; let _: It = It { name: f0, node_type: f1, state: f2, is_isolated: f3, address: f4, status: f5, view: f6, dns_responses: f7, published: f8 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_running(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_member(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::sees_no_quorum(a0); } } };
const _: fn() = || { use hivemind_lite::display::NodeState as It;
    { fn content(value: It) { match value { It::Starting {  } => { let _: It = It::Starting {  }; } It::Running {  } => { let _: It = It::Running {  }; } It::Killed {  } => { let _: It = It::Killed {  }; } It::Left {  } => { let _: It = It::Left {  }; } It::Removed {  } => { let _: It = It::Removed {  }; } It::Failed { 0: f0 } => { let f0: String = f0; let _: It = It::Failed { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::display::NodeType as It;
    { fn content(value: It) { match value { It::Voter {  } => { let _: It = It::Voter {  }; } It::Dns {  } => { let _: It = It::Dns {  }; } It::Host {  } => { let _: It = It::Host {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::display::Overview as It;
    { fn content(value: It) { match value { It { nodes: f0, file_errors: f1 } => { let f0: Vec<hivemind_lite::display::NodeOverview> = f0; let f1: Vec<String> = f1; let _: It = It { nodes: f0, file_errors: f1 }; } } } }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<&hivemind_lite::display::NodeOverview> = <It>::node(a0, a1); } }
    { fn call(a0: &It) { let _: Option<&std::sync::Arc<hivemind_node::View>> = <It>::best_view(a0); } } };
const _: fn() = || { use hivemind_lite::display::configs as It;
    { fn call(a0: &hivemind_lite::display::Overview) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_lite::display::count as It;
    { fn call(a0: usize, a1: &str) { let _: String = It(a0, a1); } } };
const _: fn() = || { use hivemind_lite::display::RecentEvents as It;
    { fn content(value: It) { match value { It { events: f0, names: f1 } => { let f0: Vec<(hivemind_node::Position,std::time::Duration,std::sync::Arc<hivemind_node::Event>,)> = f0; let f1: std::collections::BTreeMap<hivemind_node::NodeId, hivemind_node::NodeName> = f1; let _: It = It { events: f0, names: f1 }; } } } }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::display::events as It;
    { fn call(a0: &hivemind_lite::display::Overview, a1: &hivemind_lite::display::RecentEvents) { let _: String = It(a0, a1); } } };
const _: fn() = || { use hivemind_lite::display::members as It;
    { fn call(a0: &hivemind_lite::display::Overview) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_lite::display::short_list as It;
    { fn call(a0: &[String]) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_lite::display::ClusterHealth as It;
    { fn content(value: It) { match value { It::Ok {  } => { let _: It = It::Ok {  }; } It::Degraded {  } => { let _: It = It::Degraded {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_lite::display::Overview) { let _: It = <It>::of(a0); } } };
const _: fn() = || { use hivemind_lite::display::INVALID_HOST_FILE as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_lite::display::status as It;
    { fn call(a0: &hivemind_lite::display::Overview, a1: &str) { let _: String = It(a0, a1); } } };
const _: fn() = || { use hivemind_lite::example_proxy as It; };
const _: fn() = || { use hivemind_lite::example_proxy::ExampleProxy as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { async fn call(a0: std::net::SocketAddr, a1: &mut hivemind_lite::roles::AddedRoles, a2: &'static hivemind_lite::output::TerminalOutput) { let _: Result<It, hivemind_lite::example_proxy::ExampleProxyError> = <It>::start(a0, a1, a2).await; } }
    { fn call(a0: &It, a1: &hivemind_host::FolderChange) { let _: () = <It>::update(a0, a1); } }
    { fn call(a0: &It, a1: &[hivemind_host::HostFile]) { let _: String = <It>::ready_message(a0, a1); } } };
const _: fn() = || { use hivemind_lite::example_proxy::ExampleProxyError as It;
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::example_proxy::serve as It;
    { async fn call(a0: impl std::borrow::Borrow<tokio::net::TcpListener>, a1: String) { let _: () = It(a0, a1).await; } } };
const _: fn() = || { use hivemind_lite::output as It; };
const _: fn() = || { use hivemind_lite::output::Colour as It;
    { fn content(value: It) { match value { It::Red {  } => { let _: It = It::Red {  }; } It::Green {  } => { let _: It = It::Green {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::output::LogWriter as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_lite::output::TerminalOutput as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: std::io::Result<It> = <It>::new(); } }
    { fn call(a0: &It, a1: &str) { let _: () = <It>::data(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: () = <It>::notice(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: () = <It>::error(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_interactive(a0); } }
    { fn call(a0: &It, a1: &str) { let _: () = <It>::set_status_line(a0, a1); } }
    { let _ = It::start_editor; }
    { fn call(a0: &It) { let _: () = <It>::stop_editor(a0); } }
    { fn call(a0: &It, a1: Option<std::time::Duration>) { let _: () = <It>::flush(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_lite::output::Colour, a2: &str) { let _: String = <It>::colour_text(a0, a1, a2); } }
    { fn call(a0: &It) { let _: bool = <It>::has_colours(a0); } } };
const _: fn() = || { use hivemind_lite::output::escape_control_characters as It;
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_lite::ready_message as It; };
const _: fn() = || { use hivemind_lite::ready_message::ready_message as It;
    { fn call(a0: &hivemind_lite::cluster::StartupProgress, a1: usize, a2: &[std::net::SocketAddr], a3: std::net::SocketAddr, a4: &[hivemind_host::HostFile], a5: &str, a6: std::time::Duration) { let _: String = It(a0, a1, a2, a3, a4, a5, a6); } } };
const _: fn() = || { use hivemind_lite::roles as It; };
const _: fn() = || { use hivemind_lite::roles::AddedRoles as It;
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &[String]) { let _: Result<It, String> = <It>::parse(a0); } }
    { fn call(a0: &mut It, a1: &[String]) { let _: Result<(), String> = <It>::add(a0, a1); } }
    { fn call(a0: &It) { let _: Vec<hivemind_node::InstalledRole> = <It>::create(a0); } } };
const _: fn() = || { use hivemind_lite::roles::ROLES as It;
    { let _: &[hivemind_core::role::RoleDescriptor] = It; } };
const _: fn() = || { use hivemind_lite::run as It; };
const _: fn() = || { use hivemind_lite::run::USAGE_ERROR as It;
    { let _: u8 = It; } };
const _: fn() = || { use hivemind_lite::run::check as It;
    { fn call(a0: &hivemind_lite::args::RunArgs, a1: &hivemind_lite::output::TerminalOutput) { let _: std::process::ExitCode = It(a0, a1); } } };
const _: fn() = || { use hivemind_lite::run::run as It;
    { async fn call(a0: hivemind_lite::args::RunOptions, a1: &'static hivemind_lite::output::TerminalOutput) { let _: std::process::ExitCode = It(a0, a1).await; } } };
const _: fn() = || { use hivemind_lite::run::run_program as It;
    { async fn call(a0: &hivemind_lite::args::RunArgs, a1: &hivemind_lite::args::ExtraArgs, a2: &'static hivemind_lite::output::TerminalOutput) { let _: std::process::ExitCode = It(a0, a1, a2).await; } } };
const _: fn() = || { use hivemind_net::connect as It;
    { async fn call(a0: &[std::net::SocketAddr]) { let _: std::io::Result<tokio::net::TcpStream> = It(a0).await; } } };
const _: fn() = || { use hivemind_net::connect_to as It;
    { async fn call(a0: &str) { let _: std::io::Result<tokio::net::TcpStream> = It(a0).await; } } };
const _: fn() = || { use hivemind_net::lookup as It;
    { async fn call(a0: impl tokio::net::ToSocketAddrs + Send + 'static, a1: &'static tokio::sync::Semaphore) { let _: std::io::Result<Vec<std::net::SocketAddr>> = It(a0, a1).await; } } };
const _: fn() = || { use hivemind_net::FairSlotPool as It;
    { fn call<O: Copy + Ord>(a0: usize, a1: usize) { let _: It<O> = <It<O>>::new(a0, a1); } }
    { fn call<O: Copy + Ord>(a0: &It<O>, a1: O) { let _: Option<hivemind_net::PoolSlot<O>> = <It<O>>::try_acquire(a0, a1); } }
    { fn call<O: Copy + Ord>(a0: &It<O>, a1: O) { let _: Option<hivemind_net::PoolSlot<O>> = <It<O>>::acquire_or_revoke(a0, a1); } }
    { fn call<O: Copy + Ord>(a0: &It<O>) { let _: usize = <It<O>>::used(a0); } } };
const _: fn() = || { use hivemind_net::PoolSlot as It;
    { async fn call<O: Copy + Ord>(a0: &It<O>) { let _: () = <It<O>>::revoked(a0).await; } } };
const _: fn() = || { use hivemind_net::grpc as It; };
const _: fn() = || { use hivemind_net::grpc::HealthCall as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str, a1: bool, a2: &str, a3: hivemind_net::http::HeaderMap) { let _: Result<It, hivemind_net::grpc::HealthError> = <It>::new(a0, a1, a2, a3); } }
    { async fn call(a0: It, a1: &hivemind_net::http::HttpSender, a2: tokio::net::TcpStream, a3: Option<&str>) { let _: Result<(), hivemind_net::grpc::HealthError> = <It>::send(a0, a1, a2, a3).await; } } };
const _: fn() = || { use hivemind_net::grpc::HealthError as It;
    { fn content(value: It) { match value { It::Tls { 0: f0 } => { let f0: std::io::Error = f0; let _: It = It::Tls { 0: f0 }; } It::InvalidAuthority {  } => { let _: It = It::InvalidAuthority {  }; } It::Http2 { 0: f0 } => { let _: It = It::Http2 { 0: f0 }; } It::HttpStatus { 0: f0 } => { let f0: hivemind_net::http::StatusCode = f0; let _: It = It::HttpStatus { 0: f0 }; } It::Call { 0: f0 } => { let f0: u32 = f0; let _: It = It::Call { 0: f0 }; } It::Malformed {  } => { let _: It = It::Malformed {  }; } It::NotServing { 0: f0 } => { let f0: &'static str = f0; let _: It = It::NotServing { 0: f0 }; } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_net::http as It; };
const _: fn() = || { use hivemind_net::http::Answer as It;
    { fn content(value: It) { match value { It { status: f0, headers: f1, .. } => { let f0: hivemind_net::http::StatusCode = f0; let f1: hivemind_net::http::HeaderMap = f1; } } } }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { let _ = It::contains; }
    { async fn call(a0: It) { let _: () = <It>::skip_body(a0).await; } } };
const _: fn() = || { use hivemind_net::http::Connection as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: &mut It, a1: hivemind_net::http::Request<String>) { let _: Result<hivemind_net::http::Answer, hivemind_net::http::SendError> = <It>::send(a0, a1).await; } }
    { fn call(a0: &mut It, a1: std::time::Duration, a2: impl Send + 'static) { let _: () = <It>::close_if_idle(a0, a1, a2); } } };
const _: fn() = || { use hivemind_net::http::HttpSender as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::accepting_any_certificate(); } }
    { fn call(a0: It, a1: usize) { let _: It = <It>::with_max_header_bytes(a0, a1); } }
    { async fn call(a0: &It, a1: tokio::net::TcpStream, a2: Option<&str>) { let _: Result<hivemind_net::http::Connection, hivemind_net::http::SendError> = <It>::open(a0, a1, a2).await; } } };
const _: fn() = || { use hivemind_net::http::SendError as It;
    { fn content(value: It) { match value { It::Tls { 0: f0 } => { let f0: std::io::Error = f0; let _: It = It::Tls { 0: f0 }; } It::Http { 0: f0 } => { let _: It = It::Http { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_net::http::request as It;
    { fn call(a0: hivemind_net::http::Method, a1: &str, a2: &str) { let _: http::request::Builder = It(a0, a1, a2); } } };
const _: fn() = || { use hivemind_net::create_socket as It; };
const _: fn() = || { use hivemind_net::has_ipv6 as It;
    { fn call() { let _: bool = It(); } } };
const _: fn() = || { use hivemind_net::accepts_remote_clients as It;
    { fn call(a0: std::net::SocketAddr) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_net::listen as It;
    { fn call(a0: std::net::SocketAddr) { let _: std::io::Result<tokio::net::TcpListener> = It(a0); } } };
const _: fn() = || { use hivemind_net::listen_early as It;
    { fn call(a0: std::net::SocketAddr) { let _: std::io::Result<tokio::net::TcpListener> = It(a0); } } };
const _: fn() = || { use hivemind_host::is_own_address as It; { use hivemind_net::is_local_address; }
    { fn call(a0: std::net::IpAddr) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_net::is_local_in_scope as It;
    { fn call(a0: std::net::SocketAddr) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_net::is_private as It;
    { fn call(a0: std::net::IpAddr) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_net::source_address as It;
    { fn call(a0: std::net::SocketAddr) { let _: Option<std::net::IpAddr> = It(a0); } } };
const _: fn() = || { use hivemind_net::source_network as It;
    { fn call(a0: std::net::IpAddr) { let _: std::net::IpAddr = It(a0); } } };
const _: fn() = || { use hivemind_net::tcp_table as It; };
const _: fn() = || { use hivemind_net::tcp_table::TcpSocketEntry as It;
    { fn content<'t>(value: It<'t>) { match value { It { local: f0, remote: f1, state: f2, send_queue: f3, user: f4 } => { let f0: std::net::SocketAddr = f0; let f1: std::net::SocketAddr = f1; let f2: &'t str = f2; let f3: u32 = f3; let f4: u32 = f4; let _: It<'t> = It { local: f0, remote: f1, state: f2, send_queue: f3, user: f4 }; } } } } };
const _: fn() = || { use hivemind_net::tcp_table::canonical as It;
    { fn call(a0: std::net::SocketAddr) { let _: std::net::SocketAddr = It(a0); } } };
const _: fn() = || { use hivemind_net::tcp_table::parse_entry as It;
    { fn call(a0: &str) { let _: Option<hivemind_net::tcp_table::TcpSocketEntry<'_>> = It(a0); } } };
const _: fn() = || { use hivemind_nginx::ProxyConfig as It;
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_nginx::ProxyData, a1: &hivemind_nginx::ConfigSettings, a2: &hivemind_nginx::Exclusions, a3: &std::path::Path) { let _: (It,Vec<String>,) = <It>::new(a0, a1, a2, a3); } }
    { fn call(a0: &hivemind_nginx::ProxyData, a1: &hivemind_nginx::NearRoutes, a2: &hivemind_nginx::ConfigSettings, a3: &hivemind_nginx::Exclusions, a4: &std::path::Path) { let _: (It,Vec<String>,) = <It>::with_near_routes(a0, a1, a2, a3, a4); } } };
const _: fn() = || { use hivemind_nginx::HostRoutes as It;
    { fn content(value: It) { match value { It { host: f0, joined: f1, section: f2, error: f3 } => { let f0: hivemind_node::NodeName = f0; let f1: u64 = f1; let f2: std::sync::Arc<hivemind_sections::HttpSection> = f2; let f3: Option<String> = f3; let _: It = It { host: f0, joined: f1, section: f2, error: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::Instance as It;
    { fn content(value: It) { match value { It { service: f0, address: f1, weight: f2 } => { let f0: std::sync::Arc<str> = f0; let f1: std::net::SocketAddr = f1; let f2: u16 = f2; let _: It = It { service: f0, address: f1, weight: f2 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::LocalInstance as It;
    { fn content(value: It) { match value { It { host: f0, service: f1, address: f2 } => { let f0: hivemind_node::NodeName = f0; let f1: String = f1; let f2: std::net::SocketAddr = f2; let _: It = It { host: f0, service: f1, address: f2 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::NearRoutes as It;
    { fn content(value: It) { match value { It { positions: f0, instances: f1, backups: f2, options: f3, .. } => { let f0: std::collections::BTreeMap<hivemind_node::NodeName, std::collections::BTreeSet<usize>> = f0; let f1: Vec<hivemind_nginx::Instance> = f1; let f2: Vec<hivemind_nginx::Instance> = f2; let f3: std::collections::BTreeMap<hivemind_node::NodeName, std::collections::BTreeMap<usize, hivemind_sections::RouteOptions>> = f3; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Result<(), hivemind_node::SectionError> = <It>::check(a0); } } };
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
    { fn call(a0: It, a1: hivemind_nginx::ClientSettings) { let _: It = <It>::with_client_settings(a0, a1); } }
    { fn call(a0: &It) { let _: Result<String, hivemind_nginx::InstallError> = <It>::check(a0); } }
    { fn call(a0: &mut It) { let _: () = <It>::retry_refused(a0); } }
    { async fn call(a0: &mut It, a1: &hivemind_nginx::ProxyData) { let _: Result<hivemind_nginx::Installed, hivemind_nginx::InstallError> = <It>::install(a0, a1).await; } }
    { async fn call(a0: &mut It, a1: &hivemind_nginx::ProxyData, a2: &hivemind_nginx::NearRoutes) { let _: Result<hivemind_nginx::Installed, hivemind_nginx::InstallError> = <It>::install_with_near_routes(a0, a1, a2).await; } } };
const _: fn() = || { use hivemind_nginx::ClientSettings as It;
    { fn content(value: It) { match value { It { trusted_proxies: f0, http2: f1, .. } => { let f0: Vec<hivemind_nginx::Network> = f0; let f1: bool = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::Network as It;
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::str::FromStr>() {} has::<It>(); } };
const _: fn() = || { use hivemind_nginx::PrivateNginx as It; { use hivemind_lite::roles::PrivateNginx; }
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
    { fn call(a0: &It) { let _: hivemind_nginx::ProxyData = <It>::data(a0); } }
    { fn call(a0: &It) { let _: hivemind_nginx::NearRoutes = <It>::near_routes(a0); } }
    { fn call(a0: &It) { let _: Vec<String> = <It>::problems(a0); } } };
const _: fn() = || { use hivemind_nginx::RESPONSE_FILE as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_nginx::serve_requests as It;
    { async fn call(a0: &std::path::Path, a1: &std::path::Path, a2: &hivemind_nginx::InstallFiles) { let _: Result<(), hivemind_nginx::InstallError> = It(a0, a1, a2).await; } } };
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
const _: fn() = || { use hivemind_nginx::RefusedRoutes as It;
    { fn content(value: It) { match value { It { taken_names: f0, names: f1, paths: f2 } => { let f0: std::collections::BTreeSet<String> = f0; let f1: std::collections::BTreeMap<String, String> = f1; let f2: std::collections::BTreeMap<(String,String,), String> = f2; let _: It = It { taken_names: f0, names: f1, paths: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::cli as It; };
const _: fn() = || { use hivemind_node::client as It; };
const _: fn() = || { use hivemind_node::daemon as It; };
const _: fn() = || { use hivemind_node::http as It; };
const _: fn() = || { use hivemind_node::http::model as It; };
const _: fn() = || { use hivemind_node::http::HttpListener as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::http::HttpSettings) { let _: Result<It, hivemind_node::http::HttpBindError> = <It>::bind(a0); } }
    { fn call(a0: It, a1: &std::path::Path) { let _: Result<It, hivemind_node::http::UnixSocketError> = <It>::with_socket(a0, a1); } }
    { fn call(a0: It, a1: bool) { let _: It = <It>::with_former_names(a0, a1); } }
    { fn call(a0: &It) { let _: std::net::SocketAddr = <It>::local_addr(a0); } }
    { fn call(a0: &It) { let _: Vec<std::net::SocketAddr> = <It>::plaintext_addrs(a0); } }
    { fn call(a0: It, a1: hivemind_node::NodeHandle) { let _: hivemind_node::http::HttpServer = <It>::serve(a0, a1); } } };
const _: fn() = || { use hivemind_node::http::HttpServer as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: std::net::SocketAddr = <It>::local_addr(a0); } }
    { async fn call(a0: It) { let _: () = <It>::stop(a0).await; } } };
const _: fn() = || { use hivemind_node::http::WebHookDeliverer as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::NodeHandle, a1: &hivemind_node::http::HttpSettings) { let _: It = <It>::start(a0, a1); } }
    { async fn call(a0: It) { let _: () = <It>::stop(a0).await; } } };
const _: fn() = || { use hivemind_node::runs as It; };
const _: fn() = || { use hivemind_node::settings_file as It; };
const _: fn() = || { use hivemind_observer::Observer as It; { use hivemind_lite::roles::Observer; }
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_observer::ROLE as It;
    { let _: hivemind_core::role::RoleDescriptor = It; } };
const _: fn() = || { use hivemind_node::certificates::CertificateFileError as It;
    { fn content(value: It) { match value { It::Io { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Io { path: f0, source: f1 }; } It::Damaged { path: f0, why: f1 } => { let f0: std::path::PathBuf = f0; let f1: &'static str = f1; let _: It = It::Damaged { path: f0, why: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::certificates::CaError as It;
    { fn content(value: It) { match value { It::Certificate { 0: f0 } => { let _: It = It::Certificate { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::node_keys::KeyError as It;
    { fn content(value: It) { match value { It::NoRandomness {  } => { let _: It = It::NoRandomness {  }; } It::Malformed {  } => { let _: It = It::Malformed {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Validity as It; { use hivemind_node::certificates::Validity; }
    { fn content(value: It) { match value { It { from: f0, until: f1, .. } => { let f0: std::time::SystemTime = f0; let f1: std::time::SystemTime = f1; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: std::time::SystemTime, a1: std::time::SystemTime) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It) { let _: std::time::Duration = <It>::lifetime(a0); } }
    { fn call(a0: &It) { let _: std::time::SystemTime = <It>::renewal_time(a0); } }
    { fn call(a0: &It, a1: rustls::pki_types::UnixTime) { let _: rustls::pki_types::UnixTime = <It>::time_for_peers(a0, a1); } }
    { fn call(a0: &It, a1: std::time::SystemTime) { let _: bool = <It>::is_renewal_overdue(a0, a1); } } };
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
    { async fn call(a0: &It, a1: &tokio::sync::mpsc::Sender<Vec<u8>>, a2: impl std::future::Future<Output = ()>) { let _: Result<hivemind_process::ProcessEnd, hivemind_process::ProcessError> = <It>::stream(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: Option<std::fs::File>, a2: &tokio::sync::mpsc::Sender<Vec<u8>>, a3: impl std::future::Future<Output = ()>) { let _: Result<(hivemind_process::ProcessEnd,Vec<String>,), hivemind_process::ProcessError> = <It>::stream_with_input(a0, a1, a2, a3).await; } } };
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
const _: fn() = || { use hivemind_process::process_tree::ignored_signals as It;
    { fn call() { let _: Vec<i32> = It(); } } };
const _: fn() = || { use hivemind_process::process_tree::reap_orphans as It;
    { fn call(a0: Option<u32>) { let _: () = It(a0); } } };
const _: fn() = || { use hivemind_process::process_tree::signal_all as It; };
const _: fn() = || { use hivemind_process::process_tree::stop_all as It;
    { async fn call(a0: std::time::Duration) { let _: () = It(a0).await; } } };
const _: fn() = || { use hivemind_process::process_tree::terminate_all as It;
    { fn call() { let _: () = It(); } } };
const _: fn() = || { use hivemind_process::Unprotected as It;
    { fn content(value: It) { match value { It::Owner { path: f0, owner: f1 } => { let f0: std::path::PathBuf = f0; let f1: u32 = f1; let _: It = It::Owner { path: f0, owner: f1 }; } It::Writable { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::Writable { path: f0 }; } It::System { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::System { path: f0, source: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_process::check_protected as It;
    { fn call(a0: &std::path::Path) { let _: Result<(), hivemind_process::Unprotected> = It(a0); } } };
const _: fn() = || { use hivemind_records::GLOBAL as It; { use hivemind_core::regions::GLOBAL; }
    { let _: hivemind_core::ids::GroupId = It; } };
const _: fn() = || { use hivemind_records::repair::Verifier as It;
    { fn has<T: Clone + Default + Send + Sync>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: &std::sync::Arc<dyn hivemind_core::storage::Files>, a2: impl std::ops::FnOnce() -> Vec<std::sync::Arc<dyn hivemind_core::storage::File>>, a3: hivemind_core::time::Time) { let _: Option<hivemind_core::storage::FileId> = <It>::tend(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_records::repair::Damage as It;
    { fn content(value: It) { match value { It { files: f0, missing_records: f1, problem: f2, .. } => { let f0: u64 = f0; let f1: u64 = f1; let f2: Option<String> = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::MEMORY_LIMIT as It;
    { let _: u64 = It; } };
const _: fn() = || { use hivemind_records::repair::Answer as It;
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _: It = <It>::NOTHING; }
    { fn call(a0: &It) { let _: bool = <It>::is_uncertain(a0); } } };
const _: fn() = || { use hivemind_records::repair::Question as It;
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later as It; { use hivemind_records::later; } };
const _: fn() = || { use hivemind_client::later::Attributes as It; { use hivemind_records::later::Attributes; }
    { fn content(value: It) { match value { It { created: f0, flags: f1, locks: f2, holder: f3 } => { let f0: hivemind_client::Revision = f0; let f1: u64 = f1; let f2: u64 = f2; let f3: Option<hivemind_node::client::SessionId> = f3; let _: It = It { created: f0, flags: f1, locks: f2, holder: f3 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::Entry as It; { use hivemind_records::later::Entry; }
    { fn content(value: It) { match value { It { record: f0, attributes: f1 } => { let f0: std::sync::Arc<hivemind_client::Record> = f0; let f1: hivemind_client::later::Attributes = f1; let _: It = It { record: f0, attributes: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::SessionId as It; { use hivemind_client::later::SessionId; } { use hivemind_records::later::SessionId; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: [u8; 16] = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::str::FromStr>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::SessionIdError as It; { use hivemind_records::later::SessionIdError; }
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::ConsumerConfig as It; { use hivemind_core::regions::ConsumerConfig; } { use hivemind_node::client::ConsumerConfig; } { use hivemind_records::ConsumerConfig; }
    { fn content(value: It) { match value { It { filter: f0, ack_timeout_ms: f1, max_attempts: f2, max_pending: f3, secret: f4 } => { let f0: hivemind_client::SubjectFilter = f0; let f1: u64 = f1; let f2: u32 = f2; let f3: u32 = f3; let f4: Option<hivemind_client::ReaderSecret> = f4; let _: It = It { filter: f0, ack_timeout_ms: f1, max_attempts: f2, max_pending: f3, secret: f4 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::ReaderSecret as It; { use hivemind_core::regions::ReaderSecret; } { use hivemind_node::client::ReaderSecret; } { use hivemind_records::ReaderSecret; }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_client::StreamConfig as It; { use hivemind_core::regions::StreamConfig; } { use hivemind_node::client::StreamConfig; } { use hivemind_records::StreamConfig; }
    { fn content(value: It) { match value { It { is_table: f0, max_age_ms: f1, max_records: f2, max_bytes: f3 } => { let f0: bool = f0; let f1: Option<u64> = f1; let f2: Option<u64> = f2; let f3: Option<u64> = f3; let _: It = It { is_table: f0, max_age_ms: f1, max_records: f2, max_bytes: f3 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::table(); } }
    { fn call() { let _: It = <It>::events(); } }
    { fn call(a0: Option<std::time::Duration>) { let _: It = <It>::log(a0); } }
    { fn call(a0: &It) { let _: char = <It>::separator(a0); } } };
const _: fn() = || { use hivemind_client::Delivery as It; { use hivemind_core::regions::Delivery; } { use hivemind_node::client::Delivery; } { use hivemind_records::Delivery; }
    { fn content(value: It) { match value { It { revision: f0, attempt: f1 } => { let f0: hivemind_client::Revision = f0; let f1: u32 = f1; let _: It = It { revision: f0, attempt: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: std::time::Duration, a1: u64) { let _: bool = <It>::is_too_late(a0, a1); } } };
const _: fn() = || { use hivemind_client::FailedRecord as It; { use hivemind_core::regions::FailedRecord; } { use hivemind_node::client::FailedRecord; } { use hivemind_records::FailedRecord; }
    { fn content(value: It) { match value { It { revision: f0, subject: f1, time: f2, attempts: f3 } => { let f0: hivemind_client::Revision = f0; let f1: hivemind_client::Subject = f1; let f2: hivemind_node::Timestamp = f2; let f3: u32 = f3; let _: It = It { revision: f0, subject: f1, time: f2, attempts: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::Settlement as It; { use hivemind_core::regions::Settlement; } { use hivemind_node::client::Settlement; } { use hivemind_records::Settlement; }
    { fn content(value: It) { match value { It::Done {  } => { let _: It = It::Done {  }; } It::Failed { retry_after_ms: f0 } => { let f0: u64 = f0; let _: It = It::Failed { retry_after_ms: f0 }; } It::Returned {  } => { let _: It = It::Returned {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::HeldLease as It; { use hivemind_core::regions::HeldLease; }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_client::Revision, a1: std::time::Duration, a2: hivemind_core::time::Time) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &It) { let _: hivemind_client::Revision = <It>::token(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::time::Time) { let _: () = <It>::renewed(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_core::time::Time = <It>::renew_at(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::time::Time = <It>::stop_at(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::time::Time = <It>::valid_until(a0); } } };
const _: fn() = || { use hivemind_records::DEFAULT_VERSIONS as It;
    { let _: u32 = It; } };
const _: fn() = || { use hivemind_records::MAX_BODY_BYTES as It; { use hivemind_core::regions::MAX_BODY_BYTES; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_records::MAX_STREAMS as It; { use hivemind_core::regions::MAX_STREAMS; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_records::MAX_VERSIONS as It;
    { let _: u32 = It; } };
const _: fn() = || { use hivemind_records::DEFAULT_TABLE as It; { use hivemind_core::regions::DEFAULT_TABLE; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_records::EVENTS as It; { use hivemind_core::regions::EVENTS; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_client::later::PROTECTED as It; { use hivemind_records::later::PROTECTED; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_records::REGISTRY as It;
    { let _: &str = It; } };
const _: fn() = || { use hivemind_records::RUNS_STREAM as It; { use hivemind_core::regions::RUNS_STREAM; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_client::later::SESSIONS_TABLE as It; { use hivemind_records::later::SESSIONS_TABLE; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_client::StreamName as It; { use hivemind_core::regions::StreamName; } { use hivemind_node::client::StreamName; } { use hivemind_records::StreamName; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &str) { let _: Result<It, hivemind_client::StreamNameError> = <It>::new(a0); } }
    { fn call() { let _: It = <It>::sessions(); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_client::StreamNameError as It; { use hivemind_core::regions::StreamNameError; } { use hivemind_node::client::StreamNameError; } { use hivemind_records::StreamNameError; }
    { fn content(value: It) { match value { It::Length { length: f0 } => { let f0: usize = f0; let _: It = It::Length { length: f0 }; } It::Character { found: f0 } => { let f0: char = f0; let _: It = It::Character { found: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::Subject as It; { use hivemind_core::regions::Subject; } { use hivemind_node::client::Subject; } { use hivemind_records::Subject; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { let _: usize = <It>::MAX_TOKENS; }
    { fn call(a0: &str) { let _: Result<It, hivemind_client::SubjectError> = <It>::new(a0); } }
    { fn call(a0: &str) { let _: Result<It, hivemind_client::SubjectError> = <It>::key(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_client::SubjectError as It; { use hivemind_core::regions::SubjectError; } { use hivemind_node::client::SubjectError; } { use hivemind_records::SubjectError; }
    { fn content(value: It) { match value { It::Length { length: f0 } => { let f0: usize = f0; let _: It = It::Length { length: f0 }; } It::Character { found: f0 } => { let f0: char = f0; let _: It = It::Character { found: f0 }; } It::EmptyToken { separator: f0 } => { let f0: char = f0; let _: It = It::EmptyToken { separator: f0 }; } It::TooManyTokens { tokens: f0 } => { let f0: usize = f0; let _: It = It::TooManyTokens { tokens: f0 }; } It::Wildcard { found: f0 } => { let f0: char = f0; let _: It = It::Wildcard { found: f0 }; } It::NotLast {  } => { let _: It = It::NotLast {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::SubjectFilter as It; { use hivemind_core::regions::SubjectFilter; } { use hivemind_node::client::SubjectFilter; } { use hivemind_records::SubjectFilter; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: &str) { let _: Result<It, hivemind_client::SubjectError> = <It>::new(a0); } }
    { fn call() { let _: It = <It>::all(); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } }
    { fn call(a0: &It, a1: &hivemind_client::Subject, a2: char) { let _: bool = <It>::matches(a0, a1, a2); } }
    { fn call(a0: &It, a1: char) { let _: &str = <It>::prefix(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_short(a0); } } };
const _: fn() = || { use hivemind_client::NewRecord as It; { use hivemind_core::regions::NewRecord; } { use hivemind_node::client::NewRecord; } { use hivemind_records::NewRecord; }
    { fn content(value: It) { match value { It { subject: f0, body: f1, expected: f2, lifetime_ms: f3, is_deletion: f4 } => { let f0: hivemind_client::Subject = f0; let f1: bytes::Bytes = f1; let f2: Option<hivemind_client::Revision> = f2; let f3: Option<u64> = f3; let f4: bool = f4; let _: It = It { subject: f0, body: f1, expected: f2, lifetime_ms: f3, is_deletion: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_client::Subject, a1: bytes::Bytes) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: hivemind_client::Subject) { let _: It = <It>::deletion(a0); } } };
const _: fn() = || { use hivemind_client::ReadStart as It; { use hivemind_core::regions::ReadStart; } { use hivemind_node::client::ReadStart; } { use hivemind_records::ReadStart; }
    { fn content(value: It) { match value { It::Oldest {  } => { let _: It = It::Oldest {  }; } It::After { 0: f0 } => { let f0: hivemind_client::Revision = f0; let _: It = It::After { 0: f0 }; } It::Newest {  } => { let _: It = It::Newest {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::Record as It; { use hivemind_core::regions::Record; } { use hivemind_node::client::Record; } { use hivemind_records::Record; }
    { fn content(value: It) { match value { It { revision: f0, subject: f1, body: f2, author: f3, time: f4, expires: f5, is_deletion: f6 } => { let f0: hivemind_client::Revision = f0; let f1: hivemind_client::Subject = f1; let f2: bytes::Bytes = f2; let f3: std::sync::Arc<str> = f3; let f4: hivemind_node::Timestamp = f4; let f5: Option<hivemind_node::Timestamp> = f5; let f6: bool = f6; let _: It = It { revision: f0, subject: f1, body: f2, author: f3, time: f4, expires: f5, is_deletion: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::Revision as It; { use hivemind_core::regions::Revision; } { use hivemind_node::client::Revision; } { use hivemind_records::Revision; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: It = <It>::ANY; }
    { fn call(a0: It, a1: It) { let _: bool = <It>::matches(a0, a1); } } };
const _: fn() = || { use hivemind_records::RevisionSet as It;
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_empty(a0); } }
    { fn call(a0: &It, a1: hivemind_client::Revision) { let _: bool = <It>::contains(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::ranges(a0); } } };
const _: fn() = || { use hivemind_records::Cancellation as It; { use hivemind_core::regions::Cancellation; } { use hivemind_node::runs::Cancellation; }
    { fn content(value: It) { match value { It { reason: f0, kills: f1, is_forced: f2 } => { let f0: String = f0; let f1: bool = f1; let f2: bool = f2; let _: It = It { reason: f0, kills: f1, is_forced: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::Run as It; { use hivemind_core::regions::Run; }
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &hivemind_records::RunSummary = <It>::summary(a0); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeName, hivemind_records::Target> = <It>::targets(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::version(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::open_targets(a0); } }
    { fn call(a0: &It) { let _: u32 = <It>::free_slots(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName, a2: &hivemind_core::wire::run::Progress) { let _: Option<hivemind_node::runs::TargetState> = <It>::state_after(a0, a1, a2); } } };
const _: fn() = || { use hivemind_records::RunSummary as It; { use hivemind_core::regions::RunSummary; } { use hivemind_node::runs::RunSummary; }
    { fn content(value: It) { match value { It { id: f0, signed: f1, author: f2, credential: f3, time: f4, expires: f5, targets: f6, active: f7, succeeded: f8, failed: f9, cancellation: f10 } => { let f0: hivemind_node::runs::RunId = f0; let f1: std::sync::Arc<hivemind_core::wire::run::SignedRun> = f1; let f2: std::sync::Arc<str> = f2; let f3: Option<hivemind_node::CredentialId> = f3; let f4: hivemind_node::Timestamp = f4; let f5: hivemind_node::Timestamp = f5; let f6: u32 = f6; let f7: u32 = f7; let f8: u32 = f8; let f9: u32 = f9; let f10: Option<hivemind_records::Cancellation> = f10; let _: It = It { id: f0, signed: f1, author: f2, credential: f3, time: f4, expires: f5, targets: f6, active: f7, succeeded: f8, failed: f9, cancellation: f10 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &hivemind_node::runs::RunSpec = <It>::spec(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::has_ended(a0); } } };
const _: fn() = || { use hivemind_records::Target as It; { use hivemind_core::regions::Target; } { use hivemind_node::runs::Target; }
    { fn content(value: It) { match value { It { state: f0, since: f1, version: f2 } => { let f0: hivemind_node::runs::TargetState = f0; let f1: hivemind_node::Timestamp = f1; let f2: u64 = f2; let _: It = It { state: f0, since: f1, version: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::ConsumerScan as It; { use hivemind_core::regions::ConsumerScan; } { use hivemind_node::client::ConsumerScan; } { use hivemind_records::ConsumerScan; }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::ConsumerStatus as It; { use hivemind_core::regions::ConsumerStatus; } { use hivemind_node::client::ConsumerStatus; } { use hivemind_records::ConsumerStatus; }
    { fn content(value: It) { match value { It { name: f0, config: f1, floor: f2, pending: f3, lag: f4, gaps: f5, failed: f6 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::ConsumerConfig = f1; let f2: hivemind_client::Revision = f2; let f3: u64 = f3; let f4: u64 = f4; let f5: u64 = f5; let f6: u64 = f6; let _: It = It { name: f0, config: f1, floor: f2, pending: f3, lag: f4, gaps: f5, failed: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::StreamStatus as It; { use hivemind_core::regions::StreamStatus; } { use hivemind_node::client::StreamStatus; } { use hivemind_records::StreamStatus; }
    { fn content(value: It) { match value { It { name: f0, config: f1, records: f2, subjects: f3, bytes: f4, last: f5, consumers: f6 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::StreamConfig = f1; let f2: u64 = f2; let f3: u64 = f3; let f4: u64 = f4; let f5: hivemind_client::Revision = f5; let f6: u64 = f6; let _: It = It { name: f0, config: f1, records: f2, subjects: f3, bytes: f4, last: f5, consumers: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::RegionTopic as It; { use hivemind_core::regions::RegionTopic; }
    { fn content(value: It) { match value { It::Stream { 0: f0 } => { let f0: hivemind_client::StreamName = f0; let _: It = It::Stream { 0: f0 }; } It::Consumer { 0: f0, 1: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::StreamName = f1; let _: It = It::Consumer { 0: f0, 1: f1 }; } It::Records { 0: f0, 1: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::Subject = f1; let _: It = It::Records { 0: f0, 1: f1 }; } It::Run { 0: f0 } => { let f0: hivemind_node::runs::RunId = f0; let _: It = It::Run { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::query_queue::Answering as It;
    { fn content<'a, D>(value: It<'a, D>) { match value { It { data: f0, rules: f1, node: f2, now: f3 } => { let f0: &'a D = f0; let f1: &'a hivemind_records::access::AccessRules = f1; let f2: hivemind_node::NodeId = f2; let f3: hivemind_core::time::Time = f3; let _: It<'a, D> = It { data: f0, rules: f1, node: f2, now: f3 }; } } } } };
const _: fn() = || { use hivemind_records::query_queue::Asker as It;
    { fn content(value: It) { match value { It::Driver { 0: f0 } => { let f0: hivemind_core::ids::RequestId = f0; let _: It = It::Driver { 0: f0 }; } It::Node { 0: f0 } => { let f0: hivemind_core::ids::ProposalId = f0; let _: It = It::Node { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::query_queue::AskerAnswer as It; };
const _: fn() = || { use hivemind_records::query_queue::MAX_WAITING as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_records::query_queue::QUERY_WAIT as It;
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_node::CommandContext as It; { use hivemind_core::groups::CommandContext; } { use hivemind_records::replicated_data::CommandContext; }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64, a1: hivemind_node::Timestamp, a2: u32) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: It) { let _: u64 = <It>::position(a0); } }
    { fn call(a0: It) { let _: hivemind_node::Timestamp = <It>::time(a0); } }
    { fn call(a0: It) { let _: u32 = <It>::version(a0); } } };
const _: fn() = || { use hivemind_records::store::FileBacked as It;
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self:  { fn open(self: &mut Self, _: &std::sync::Arc<dyn hivemind_core::storage::Files>) { loop {} } fn file_ids(self: &Self) -> Vec<hivemind_core::storage::FileId> { loop {} } fn encode_manifest(self: &Self, _: &mut Vec<u8>) -> bool { loop {} } fn tend(self: &mut Self, _: hivemind_core::time::Time) -> bool { loop {} } fn set_room_of_others(self: &mut Self, _: i64) { loop {} } fn failure(self: &Self) -> Option<&hivemind_core::storage::FileError> { loop {} } } struct All<Other>(Other); impl<Other: It> It for All<Other> where Self:  { fn open(self: &mut Self, _: &std::sync::Arc<dyn hivemind_core::storage::Files>) { loop {} } fn file_ids(self: &Self) -> Vec<hivemind_core::storage::FileId> { loop {} } fn encode_manifest(self: &Self, _: &mut Vec<u8>) -> bool { loop {} } fn tend(self: &mut Self, _: hivemind_core::time::Time) -> bool { loop {} } fn set_room_of_others(self: &mut Self, _: i64) { loop {} } fn failure(self: &Self) -> Option<&hivemind_core::storage::FileError> { loop {} } fn region(self: &Self) -> Option<&hivemind_records::RegionState> { loop {} } fn region_mut(self: &mut Self) -> Option<&mut hivemind_records::RegionState> { loop {} } } } };
const _: fn() = || { use hivemind_records::query_queue as It; };
const _: fn() = || { use hivemind_records::query_queue::ANSWER_BUDGET as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_records::query_queue::QueryQueue as It;
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: &mut It<D>, a1: (hivemind_records::query_queue::Asker,Option<hivemind_core::wire::access::PresentedSecret>,), a2: &[u8], a3: &hivemind_records::query_queue::Answering<'_, D>) { let _: Result<Option<hivemind_records::query_queue::AskerAnswer>, &'static str> = <It<D>>::ask_encoded(a0, a1, a2, a3); } }
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: &mut It<D>) { let _: std::collections::BTreeSet<u64> = <It<D>>::take_awaited(a0); } }
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: &It<D>) { let _: bool = <It<D>>::has_due(a0); } }
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: &mut It<D>, a1: Vec<D::Topic>, a2: &hivemind_records::query_queue::Answering<'_, D>) { let _: Vec<hivemind_records::query_queue::AskerAnswer> = <It<D>>::answer_changed(a0, a1, a2); } }
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: &mut It<D>, a1: &hivemind_records::query_queue::Answering<'_, D>) { let _: Vec<hivemind_records::query_queue::AskerAnswer> = <It<D>>::answer_all(a0, a1); } }
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: &mut It<D>, a1: &hivemind_records::query_queue::Answering<'_, D>) { let _: Vec<hivemind_records::query_queue::AskerAnswer> = <It<D>>::answer_expired(a0, a1); } }
    { fn call<D: hivemind_core::groups::ReplicatedData>(a0: &mut It<D>) { let _: _ = <It<D>>::stop(a0); } } };
const _: fn() = || { use hivemind_client::later::refusal_of_long_subject as It; { use hivemind_records::later::refusal_of_long_subject; }
    { fn call(a0: &[u8]) { let _: Option<hivemind_client::RegionError> = It(a0); } } };
const _: fn() = || { use hivemind_records::replicated_data as It; };
const _: fn() = || { use hivemind_core::groups::ReplicatedData as It; { use hivemind_records::replicated_data::ReplicatedData; } };
const _: fn() = || { use hivemind_records::RegionState as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::new(); } }
    { fn call(a0: hivemind_client::Revision) { let _: It = <It>::after(a0); } }
    { fn call(a0: hivemind_core::ids::GroupId) { let _: hivemind_client::Revision = <It>::first_revision(a0); } }
    { fn call(a0: &It) { let _: hivemind_client::Revision = <It>::revision(a0); } }
    { fn call(a0: &It) { let _: hivemind_client::Revision = <It>::kept_by_recovery(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::bytes(a0); } }
    { fn call(a0: &It) { let _: &hivemind_records::RunTable = <It>::runs(a0); } }
    { fn call(a0: &It, a1: &hivemind_client::StreamName) { let _: Vec<hivemind_client::ConsumerStatus> = <It>::consumers(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::streams(a0); } }
    { fn call(a0: &It) { let _: usize = <It>::session_count(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_client::later::QueueReport> = <It>::queue_reports(a0); } }
    { fn call(a0: &It, a1: u64) { let _: u64 = <It>::limit(a0, a1); } }
    { fn call(a0: &mut It) { let _: bool = <It>::take_outdated(a0); } }
    { fn call(a0: &mut It) { let _: Result<Vec<std::sync::Arc<dyn hivemind_core::storage::File>>, hivemind_core::storage::ReadError> = <It>::prepare_backup(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_damaged(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::has_damaged_files(a0); } }
    { fn call(a0: &It, a1: &str) { let _: Option<hivemind_records::repair::Damage> = <It>::damage(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::losses(a0); } }
    { fn call(a0: &It, a1: &hivemind_client::StreamName, a2: &mut hivemind_records::RevisionSet) { let _: Result<Vec<hivemind_client::later::Entry>, hivemind_core::storage::ReadError> = <It>::entries_for_salvage(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: &hivemind_records::repair::Question) { let _: Result<hivemind_records::repair::Answer, hivemind_core::storage::ReadError> = <It>::answer_voter(a0, a1); } }
    { fn call(a0: &mut It) { let _: () = <It>::allow_repairs(a0); } }
    { fn call(a0: &mut It) { let _: bool = <It>::mend_alone(a0); } } };
const _: fn() = || { use hivemind_records::TableCopy as It; { use hivemind_core::regions::TableCopy; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &hivemind_client::RegionQuery, a2: (&str,&hivemind_node::View,), a3: Option<&hivemind_core::wire::access::PresentedSecret>, a4: bool) { let _: Option<hivemind_client::RegionAnswer> = <It>::answer(a0, a1, a2, a3, a4); } }
    { fn call(a0: hivemind_client::StreamName) { let _: It = <It>::new(a0); } }
    { fn call(a0: &mut It, a1: &std::sync::Arc<hivemind_client::Record>) { let _: bool = <It>::add(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_client::Revision) { let _: () = <It>::set_revision(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_client::Revision = <It>::revision(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::bytes(a0); } }
    { fn call(a0: &It) { let _: usize = <It>::len(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_empty(a0); } }
    { fn call(a0: &It, a1: &hivemind_client::Subject) { let _: Option<&std::sync::Arc<hivemind_client::Record>> = <It>::get(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::records(a0); } }
    { fn call(a0: &It, a1: &It) { let _: Vec<hivemind_client::Subject> = <It>::changed_since(a0, a1); } } };
const _: fn() = || { use hivemind_records::repair as It; };
const _: fn() = || { use hivemind_records::repair::CatchUp as It;
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { fn call(a0: &hivemind_records::RegionState, a1: hivemind_records::RegionState, a2: &std::sync::Arc<dyn hivemind_core::storage::Files>) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_records::RegionState) { let _: () = <It>::aim_at(a0, a1); } }
    { fn call(a0: &It) { let _: (u64,u64,) = <It>::progress(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::storage::FileError> = <It>::failure(a0); } }
    { fn call(a0: &mut It) { let _: Vec<hivemind_core::storage::FileId> = <It>::take_obsolete_files(a0); } }
    { fn call(a0: &mut It, a1: hivemind_core::time::Time) { let _: hivemind_records::repair::CatchUpStep = <It>::poll(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_records::repair::Answer) { let _: () = <It>::take(a0, a1); } } };
const _: fn() = || { use hivemind_records::repair::CatchUpStep as It;
    { fn content(value: It) { match value { It::Wait {  } => { let _: It = It::Wait {  }; } It::Ask { 0: f0 } => { let f0: hivemind_records::repair::Question = f0; let _: It = It::Ask { 0: f0 }; } It::Done { 0: f0 } => { let f0: Box<hivemind_records::RegionState> = f0; let _: It = It::Done { 0: f0 }; } It::Mismatch {  } => { let _: It = It::Mismatch {  }; } _ => {} } } }
    { fn has<T: Send + Sync>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::repair::Plan as It;
    { fn content(value: It) { match value { It::Files {  } => { let _: It = It::Files {  }; } It::Records {  } => { let _: It = It::Records {  }; } It::Wait {  } => { let _: It = It::Wait {  }; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_records::RegionState, a1: &hivemind_records::RegionState, a2: bool) { let _: It = <It>::new(a0, a1, a2); } } };
const _: fn() = || { use hivemind_records::repair::Repair as It;
    { fn has<T: Default + Send + Sync>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: &mut hivemind_records::RegionState, a2: &std::collections::BTreeSet<hivemind_node::NodeId>, a3: hivemind_records::repair::Situation) { let _: Option<(hivemind_node::NodeId,hivemind_records::repair::Question,)> = <It>::poll(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: &mut hivemind_records::RegionState, a2: hivemind_records::repair::Answer, a3: u64, a4: hivemind_core::time::Time) { let _: () = <It>::take(a0, a1, a2, a3, a4); } }
    { fn call(a0: &It) { let _: u64 = <It>::fetched_bytes(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::silent(a0); } }
    { fn call(a0: &It, a1: &hivemind_records::RegionState, a2: hivemind_records::repair::Situation) { let _: _ = <It>::voters_ahead(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: &hivemind_records::RegionState, a3: hivemind_records::repair::Situation) { let _: bool = <It>::needs_state_of(a0, a1, a2, a3); } }
    { fn call(a0: &It, a1: &hivemind_records::RegionState, a2: hivemind_records::repair::Situation) { let _: Option<Vec<u8>> = <It>::loss_command(a0, a1, a2); } } };
const _: fn() = || { use hivemind_records::repair::Situation as It;
    { fn has<T: Clone + Copy + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64, a1: bool, a2: hivemind_core::time::Time) { let _: It = <It>::new(a0, a1, a2); } } };
const _: fn() = || { use hivemind_records::access as It; };
const _: fn() = || { use hivemind_client::later::ANONYMOUS as It; { use hivemind_records::access::ANONYMOUS; } { use hivemind_records::later::ANONYMOUS; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::groups::Access as It; { use hivemind_records::access::Access; }
    { let _: It<'static> = <It<'_>>::FULL; }
    { fn call(a0: &It<'_>, a1: hivemind_node::Right, a2: &str) { let _: Result<(), hivemind_core::groups::AccessError> = <It<'_>>::check(a0, a1, a2); } }
    { fn call(a0: &It<'_>, a1: &str, a2: &str) { let _: bool = <It<'_>>::may_act_as(a0, a1, a2); } }
    { fn call<'a>(a0: It<'a>, a1: &'a (dyn hivemind_core::keys::Keys)) { let _: It<'a> = <It<'a>>::with_keys(a0, a1); } } };
const _: fn() = || { use hivemind_core::groups::AccessError as It; { use hivemind_records::access::AccessError; }
    { fn content(value: It) { match value { It::Credential { id: f0, label: f1, needed: f2 } => { let f0: hivemind_node::CredentialId = f0; let f1: hivemind_node::Label = f1; let f2: hivemind_node::Grant = f2; let _: It = It::Credential { id: f0, label: f1, needed: f2 }; } It::Host { name: f0, needed: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::Grant = f1; let _: It = It::Host { name: f0, needed: f1 }; } It::UnknownCredential {  } => { let _: It = It::UnknownCredential {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::access::AccessRules as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_core::cluster_state::ClusterState) { let _: It = <It>::of(a0); } }
    { fn call(a0: &mut It, a1: hivemind_node::Timestamp) { let _: () = <It>::set_time(a0, a1); } }
    { fn call(a0: &mut It, a1: imbl::ordset::OrdSet<hivemind_node::NodeId>) { let _: () = <It>::set_silent_hosts(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::has_feature(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: It = <It>::for_region(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: Option<&hivemind_core::wire::access::PresentedSecret>) { let _: Option<hivemind_core::groups::Access<'_>> = <It>::access(a0, a1, a2); } } };
const _: fn() = || { use hivemind_client::later::CredentialTie as It; { use hivemind_records::access::CredentialTie; } { use hivemind_records::later::CredentialTie; }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::CredentialId, a1: &hivemind_core::cluster_state::ClusterState) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_client::later::MemberTie as It; { use hivemind_records::access::MemberTie; } { use hivemind_records::later::MemberTie; }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::NodeId, a1: &hivemind_core::cluster_state::ClusterState) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_client::later::ChangeQuery as It; { use hivemind_records::later::ChangeQuery; }
    { fn content(value: It) { match value { It { prefix: f0, streams: f1, after: f2, since: f3, before: f4, limit: f5 } => { let f0: String = f0; let f1: Vec<hivemind_client::StreamName> = f1; let f2: hivemind_client::Revision = f2; let f3: hivemind_node::Timestamp = f3; let f4: hivemind_client::later::Moment = f4; let f5: u32 = f5; let _: It = It { prefix: f0, streams: f1, after: f2, since: f3, before: f4, limit: f5 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::Changes as It; { use hivemind_records::later::Changes; }
    { fn content(value: It) { match value { It { records: f0, rest: f1, through: f2 } => { let f0: Vec<(hivemind_client::StreamName,std::sync::Arc<hivemind_client::Record>,)> = f0; let f1: Option<hivemind_client::later::Moment> = f1; let f2: hivemind_client::Revision = f2; let _: It = It { records: f0, rest: f1, through: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::Folder as It; { use hivemind_records::later::Folder; }
    { fn content(value: It) { match value { It { names: f0, next: f1 } => { let f0: Vec<String> = f0; let f1: Option<String> = f1; let _: It = It { names: f0, next: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::Moment as It; { use hivemind_records::later::Moment; } };
const _: fn() = || { use hivemind_client::later::Entries as It; { use hivemind_records::later::Entries; }
    { fn content(value: It) { match value { It { entries: f0, changed: f1, through: f2, next: f3 } => { let f0: Vec<hivemind_client::later::Entry> = f0; let f1: hivemind_client::Revision = f1; let f2: hivemind_client::Revision = f2; let f3: Option<hivemind_client::Subject> = f3; let _: It = It { entries: f0, changed: f1, through: f2, next: f3 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::EntryQuery as It; { use hivemind_records::later::EntryQuery; }
    { fn content(value: It) { match value { It { table: f0, text: f1, is_prefix: f2, with_values: f3, after: f4, at: f5 } => { let f0: hivemind_client::StreamName = f0; let f1: String = f1; let f2: bool = f2; let f3: bool = f3; let f4: Option<hivemind_client::Subject> = f4; let f5: Option<hivemind_client::Revision> = f5; let _: It = It { table: f0, text: f1, is_prefix: f2, with_values: f3, after: f4, at: f5 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::message::GroupOutcome as It; { use hivemind_records::replicated_data::GroupOutcome; }
    { fn content(value: It) { match value { It::Applied { position: f0, result: f1 } => { let f0: hivemind_core::ids::Index = f0; let f1: bytes::Bytes = f1; let _: It = It::Applied { position: f0, result: f1 }; } It::NoLeader {  } => { let _: It = It::NoLeader {  }; } It::Busy {  } => { let _: It = It::Busy {  }; } It::TooLarge { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::TooLarge { bytes: f0, limit: f1 }; } It::Full { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::Full { bytes: f0, limit: f1 }; } It::Unknown {  } => { let _: It = It::Unknown {  }; } It::Invalid {  } => { let _: It = It::Invalid {  }; } It::NoDiskSpace {  } => { let _: It = It::NoDiskSpace {  }; } It::Denied { result: f0 } => { let f0: bytes::Bytes = f0; let _: It = It::Denied { result: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::AUDIT_CHANGE as It; { use hivemind_records::later::AUDIT_CHANGE; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_client::later::AUDIT_READ as It; { use hivemind_records::later::AUDIT_READ; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_client::later::LeftOut as It; { use hivemind_records::later::LeftOut; }
    { fn content(value: It) { match value { It { protected: f0, outside_grants: f1, .. } => { let f0: Vec<String> = f0; let f1: bool = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_core::groups::Access<'_>, a1: &hivemind_client::StreamName, a2: &str, a3: &[String]) { let _: Result<It, hivemind_core::groups::AccessError> = <It>::of(a0, a1, a2, a3); } }
    { fn call(a0: &It) { let _: bool = <It>::is_empty(a0); } } };
const _: fn() = || { use hivemind_client::later::prefix_meets_path as It; { use hivemind_records::later::prefix_meets_path; }
    { fn call(a0: &str, a1: &str) { let _: bool = It(a0, a1); } } };
const _: fn() = || { use hivemind_client::later::QueueLength as It; { use hivemind_records::later::QueueLength; }
    { fn content(value: It) { match value { It { waiting: f0, set_aside: f1, .. } => { let f0: u64 = f0; let f1: u64 = f1; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64, a1: u64) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_client::later::QueueReport as It; { use hivemind_records::later::QueueReport; }
    { fn content(value: It) { match value { It { host: f0, length: f1, time: f2, .. } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_client::later::QueueLength = f1; let f2: hivemind_node::Timestamp = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::QueuedBatch as It; { use hivemind_records::later::QueuedBatch; }
    { fn content(value: It) { match value { It { host: f0, stream: f1, author: f2, first: f3, needs_previous: f4, events: f5, .. } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_client::StreamName = f1; let f2: std::sync::Arc<str> = f2; let f3: u128 = f3; let f4: bool = f4; let f5: Vec<hivemind_client::later::QueuedEvent> = f5; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &hivemind_core::groups::Access<'_>) { let _: Result<(), hivemind_client::RegionError> = <It>::check(a0, a1); } }
    { fn call(a0: hivemind_node::NodeName, a1: hivemind_client::StreamName, a2: std::sync::Arc<str>, a3: u128) { let _: It = <It>::new(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_client::later::QueuedEvent as It; { use hivemind_records::later::QueuedEvent; }
    { fn content(value: It) { match value { It { subject: f0, body: f1, time: f2, .. } => { let f0: hivemind_client::Subject = f0; let f1: bytes::Bytes = f1; let f2: hivemind_node::Timestamp = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_client::Subject, a1: bytes::Bytes, a2: hivemind_node::Timestamp) { let _: It = <It>::new(a0, a1, a2); } } };
const _: fn() = || { use hivemind_client::RegionCommand as It; { use hivemind_core::regions::RegionCommand; } { use hivemind_node::client::RegionCommand; } { use hivemind_records::RegionCommand; }
    { fn content(value: It) { match value { It::ConfigureStream { stream: f0, config: f1, is_new: f2 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::StreamConfig = f1; let f2: bool = f2; let _: It = It::ConfigureStream { stream: f0, config: f1, is_new: f2 }; } It::DeleteStream { stream: f0 } => { let f0: hivemind_client::StreamName = f0; let _: It = It::DeleteStream { stream: f0 }; } It::Write { stream: f0, records: f1, author: f2, batch: f3 } => { let f0: hivemind_client::StreamName = f0; let f1: Vec<hivemind_client::NewRecord> = f1; let f2: std::sync::Arc<str> = f2; let f3: Option<u128> = f3; let _: It = It::Write { stream: f0, records: f1, author: f2, batch: f3 }; } It::Renew { stream: f0, subject: f1, revision: f2, lifetime_ms: f3 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::Subject = f1; let f2: hivemind_client::Revision = f2; let f3: u64 = f3; let _: It = It::Renew { stream: f0, subject: f1, revision: f2, lifetime_ms: f3 }; } It::ConfigureConsumer { stream: f0, consumer: f1, config: f2, start: f3 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::StreamName = f1; let f2: hivemind_client::ConsumerConfig = f2; let f3: Option<hivemind_client::ReadStart> = f3; let _: It = It::ConfigureConsumer { stream: f0, consumer: f1, config: f2, start: f3 }; } It::DeleteConsumer { stream: f0, consumer: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::StreamName = f1; let _: It = It::DeleteConsumer { stream: f0, consumer: f1 }; } It::Fetch { stream: f0, consumer: f1, reader: f2, settled: f3, max: f4 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::StreamName = f1; let f2: std::sync::Arc<str> = f2; let f3: Vec<(hivemind_client::Revision,hivemind_client::Settlement,)> = f3; let f4: u16 = f4; let _: It = It::Fetch { stream: f0, consumer: f1, reader: f2, settled: f3, max: f4 }; } It::Expire {  } => { let _: It = It::Expire {  }; } It::BeginTerm {  } => { let _: It = It::BeginTerm {  }; } It::Runs { 0: f0 } => { let f0: hivemind_records::RunCommand = f0; let _: It = It::Runs { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::RegionResult as It; { use hivemind_core::regions::RegionResult; } { use hivemind_node::client::RegionResult; } { use hivemind_records::RegionResult; }
    { fn content(value: It) { match value { It::Done {  } => { let _: It = It::Done {  }; } It::Written { first: f0, written: f1 } => { let f0: hivemind_client::Revision = f0; let f1: u32 = f1; let _: It = It::Written { first: f0, written: f1 }; } It::Fetched { deliveries: f0, has_gap: f1, timeout_ms: f2 } => { let f0: Vec<hivemind_client::Delivery> = f0; let f1: bool = f1; let f2: u64 = f2; let _: It = It::Fetched { deliveries: f0, has_gap: f1, timeout_ms: f2 }; } It::Refused { 0: f0 } => { let f0: hivemind_client::RegionError = f0; let _: It = It::Refused { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::RegionError as It; { use hivemind_core::regions::RegionError; } { use hivemind_node::client::RegionError; } { use hivemind_records::RegionError; }
    { fn content(value: It) { match value { It::NoSuchStream { stream: f0 } => { let f0: hivemind_client::StreamName = f0; let _: It = It::NoSuchStream { stream: f0 }; } It::StreamExists { stream: f0 } => { let f0: hivemind_client::StreamName = f0; let _: It = It::StreamExists { stream: f0 }; } It::OtherKind {  } => { let _: It = It::OtherKind {  }; } It::NoSuchConsumer { consumer: f0 } => { let f0: hivemind_client::StreamName = f0; let _: It = It::NoSuchConsumer { consumer: f0 }; } It::Conflict { subject: f0, found: f1 } => { let f0: hivemind_client::Subject = f0; let f1: hivemind_client::Revision = f1; let _: It = It::Conflict { subject: f0, found: f1 }; } It::InvalidSubject { text: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::InvalidSubject { text: f0, reason: f1 }; } It::NotATable { what: f0 } => { let f0: String = f0; let _: It = It::NotATable { what: f0 }; } It::TooMany { what: f0, limit: f1 } => { let f0: String = f0; let f1: u64 = f1; let _: It = It::TooMany { what: f0, limit: f1 }; } It::BodyTooLarge { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::BodyTooLarge { bytes: f0, limit: f1 }; } It::TooLarge { what: f0, size: f1, limit: f2 } => { let f0: String = f0; let f1: u64 = f1; let f2: u64 = f2; let _: It = It::TooLarge { what: f0, size: f1, limit: f2 }; } It::InvalidDeletion {  } => { let _: It = It::InvalidDeletion {  }; } It::Empty {  } => { let _: It = It::Empty {  }; } It::Denied { 0: f0 } => { let f0: hivemind_core::groups::AccessError = f0; let _: It = It::Denied { 0: f0 }; } It::Run { 0: f0 } => { let f0: hivemind_records::RunError = f0; let _: It = It::Run { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_about_lost_records(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_denial(a0); } } };
const _: fn() = || { use hivemind_client::later::LaterAnswer as It; { use hivemind_records::later::LaterAnswer; }
    { fn content(value: It) { match value { It::Answer { 0: f0 } => { let f0: hivemind_client::RegionAnswer = f0; let _: It = It::Answer { 0: f0 }; } It::Versions { 0: f0 } => { let f0: u32 = f0; let _: It = It::Versions { 0: f0 }; } It::Changes { 0: f0 } => { let f0: hivemind_client::later::Changes = f0; let _: It = It::Changes { 0: f0 }; } It::Folder { 0: f0 } => { let f0: hivemind_client::later::Folder = f0; let _: It = It::Folder { 0: f0 }; } It::Written { 0: f0 } => { let f0: Vec<u64> = f0; let _: It = It::Written { 0: f0 }; } It::Entries { 0: f0 } => { let f0: hivemind_client::later::Entries = f0; let _: It = It::Entries { 0: f0 }; } It::Outcome { 0: f0 } => { let f0: hivemind_client::later::Outcome = f0; let _: It = It::Outcome { 0: f0 }; } It::Losses { 0: f0 } => { let f0: Vec<hivemind_client::later::Loss> = f0; let _: It = It::Losses { 0: f0 }; } It::SavedAnswer { 0: f0 } => { let f0: Option<bytes::Bytes> = f0; let _: It = It::SavedAnswer { 0: f0 }; } It::IsProtected { 0: f0 } => { let f0: bool = f0; let _: It = It::IsProtected { 0: f0 }; } It::OwnEvent { 0: f0 } => { let f0: Option<std::sync::Arc<hivemind_client::Record>> = f0; let _: It = It::OwnEvent { 0: f0 }; } It::Queues { 0: f0 } => { let f0: Vec<hivemind_client::later::QueueReport> = f0; let _: It = It::Queues { 0: f0 }; } It::Revision { 0: f0 } => { let f0: hivemind_client::Revision = f0; let _: It = It::Revision { 0: f0 }; } It::OwnSessions { 0: f0 } => { let f0: Vec<hivemind_node::client::SessionId> = f0; let _: It = It::OwnSessions { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::LaterCommand as It; { use hivemind_records::later::LaterCommand; }
    { fn content(value: It) { match value { It::Upgrade {  } => { let _: It = It::Upgrade {  }; } It::TrimHistory { bytes: f0 } => { let f0: u64 = f0; let _: It = It::TrimHistory { bytes: f0 }; } It::KeepVersions { stream: f0, versions: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: u32 = f1; let _: It = It::KeepVersions { stream: f0, versions: f1 }; } It::Extend { stream: f0, consumer: f1, reader: f2, revisions: f3 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::StreamName = f1; let f2: std::sync::Arc<str> = f2; let f3: Vec<hivemind_client::Revision> = f3; let _: It = It::Extend { stream: f0, consumer: f1, reader: f2, revisions: f3 }; } It::WithRecords { 0: f0 } => { let f0: hivemind_client::RegionCommand = f0; let _: It = It::WithRecords { 0: f0 }; } It::BeginSessions {  } => { let _: It = It::BeginSessions {  }; } It::Session { 0: f0, 1: f1 } => { let f0: hivemind_client::later::SessionCommand = f0; let f1: std::sync::Arc<str> = f1; let _: It = It::Session { 0: f0, 1: f1 }; } It::Transact { 0: f0, 1: f1 } => { let f0: hivemind_client::later::Transaction = f0; let f1: std::sync::Arc<str> = f1; let _: It = It::Transact { 0: f0, 1: f1 }; } It::BeginPacing {  } => { let _: It = It::BeginPacing {  }; } It::Purge { stream: f0, key: f1, author: f2 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::Subject = f1; let f2: std::sync::Arc<str> = f2; let _: It = It::Purge { stream: f0, key: f1, author: f2 }; } It::MarkLost { 0: f0 } => { let f0: Vec<(hivemind_client::StreamName,hivemind_records::RevisionSet,)> = f0; let _: It = It::MarkLost { 0: f0 }; } It::RestoreLost { stream: f0, entries: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: Vec<hivemind_client::later::Entry> = f1; let _: It = It::RestoreLost { stream: f0, entries: f1 }; } It::GiveUpLost { stream: f0, revisions: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_records::RevisionSet = f1; let _: It = It::GiveUpLost { stream: f0, revisions: f1 }; } It::OwnedSession { 0: f0, 1: f1, 2: f2 } => { let f0: hivemind_client::later::SessionCommand = f0; let f1: std::sync::Arc<str> = f1; let f2: hivemind_client::later::CredentialTie = f2; let _: It = It::OwnedSession { 0: f0, 1: f1, 2: f2 }; } It::ProtectLog { stream: f0, is_protected: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: bool = f1; let _: It = It::ProtectLog { stream: f0, is_protected: f1 }; } It::Once { step: f0, answer: f1, command: f2 } => { let f0: hivemind_client::later::RequestStep = f0; let f1: Option<bytes::Bytes> = f1; let f2: bytes::Bytes = f2; let _: It = It::Once { step: f0, answer: f1, command: f2 }; } It::SaveAnswer { request: f0, answer: f1, has_values: f2 } => { let f0: hivemind_client::later::RequestKey = f0; let f1: bytes::Bytes = f1; let f2: bool = f2; let _: It = It::SaveAnswer { request: f0, answer: f1, has_values: f2 }; } It::WriteQueued { 0: f0 } => { let f0: hivemind_client::later::QueuedBatch = f0; let _: It = It::WriteQueued { 0: f0 }; } It::ReportQueue { host: f0, length: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_client::later::QueueLength = f1; let _: It = It::ReportQueue { host: f0, length: f1 }; } It::RenewTies { 0: f0 } => { let f0: Vec<(hivemind_node::client::SessionId,hivemind_client::later::MemberTie,)> = f0; let _: It = It::RenewTies { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::LaterQuery as It; { use hivemind_records::later::LaterQuery; }
    { fn content(value: It) { match value { It::At { revision: f0, query: f1 } => { let f0: hivemind_client::Revision = f0; let f1: hivemind_client::RegionQuery = f1; let _: It = It::At { revision: f0, query: f1 }; } It::Versions { stream: f0 } => { let f0: hivemind_client::StreamName = f0; let _: It = It::Versions { stream: f0 }; } It::Changes { 0: f0 } => { let f0: hivemind_client::later::ChangeQuery = f0; let _: It = It::Changes { 0: f0 }; } It::Folder { stream: f0, prefix: f1, after: f2, limit: f3 } => { let f0: hivemind_client::StreamName = f0; let f1: String = f1; let f2: String = f2; let f3: u32 = f3; let _: It = It::Folder { stream: f0, prefix: f1, after: f2, limit: f3 }; } It::Written { stream: f0, times: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: Vec<hivemind_node::Timestamp> = f1; let _: It = It::Written { stream: f0, times: f1 }; } It::Entries { 0: f0 } => { let f0: hivemind_client::later::EntryQuery = f0; let _: It = It::Entries { 0: f0 }; } It::Transact { 0: f0 } => { let f0: hivemind_client::later::Transaction = f0; let _: It = It::Transact { 0: f0 }; } It::Losses {  } => { let _: It = It::Losses {  }; } It::SavedAnswer { 0: f0 } => { let f0: hivemind_client::later::RequestKey = f0; let _: It = It::SavedAnswer { 0: f0 }; } It::IsProtected { 0: f0 } => { let f0: hivemind_client::StreamName = f0; let _: It = It::IsProtected { 0: f0 }; } It::OwnEvent { 0: f0 } => { let f0: hivemind_client::Subject = f0; let _: It = It::OwnEvent { 0: f0 }; } It::Queues {  } => { let _: It = It::Queues {  }; } It::RevisionBefore { 0: f0, 1: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_node::Timestamp = f1; let _: It = It::RevisionBefore { 0: f0, 1: f1 }; } It::OwnSessions {  } => { let _: It = It::OwnSessions {  }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::decode_outcome as It; { use hivemind_records::later::decode_outcome; }
    { fn call(a0: &[u8]) { let _: Option<(hivemind_client::StreamName,hivemind_client::later::Outcome,)> = It(a0); } } };
const _: fn() = || { use hivemind_client::later::decode_result as It; { use hivemind_records::later::decode_result; }
    { fn call(a0: &[u8]) { let _: Option<(hivemind_client::RegionResult,Vec<std::sync::Arc<hivemind_client::Record>>,)> = It(a0); } } };
const _: fn() = || { use hivemind_client::later::decode_room as It; { use hivemind_records::later::decode_room; }
    { fn call(a0: &[u8]) { let _: Option<i64> = It(a0); } } };
const _: fn() = || { use hivemind_client::later::encode as It; { use hivemind_records::later::encode; }
    { fn call(a0: &(impl serde::ser::Serialize)) { let _: Vec<u8> = It(a0); } } };
const _: fn() = || { use hivemind_client::later::encode_room as It; { use hivemind_records::later::encode_room; }
    { fn call(a0: i64) { let _: Vec<u8> = It(a0); } } };
const _: fn() = || { use hivemind_client::later::first_result as It; { use hivemind_records::later::first_result; }
    { fn call(a0: &[u8]) { let _: Option<&[u8]> = It(a0); } } };
const _: fn() = || { use hivemind_client::later::kind_of as It; { use hivemind_records::later::kind_of; }
    { fn call(a0: &[u8]) { let _: u16 = It(a0); } } };
const _: fn() = || { use hivemind_client::RegionAnswer as It; { use hivemind_core::regions::RegionAnswer; } { use hivemind_node::client::RegionAnswer; } { use hivemind_records::RegionAnswer; }
    { fn content(value: It) { match value { It::Records { records: f0, through: f1, has_gap: f2, has_more: f3 } => { let f0: Vec<std::sync::Arc<hivemind_client::Record>> = f0; let f1: hivemind_client::Revision = f1; let f2: bool = f2; let f3: bool = f3; let _: It = It::Records { records: f0, through: f1, has_gap: f2, has_more: f3 }; } It::Ready { has_records: f0, scan: f1, next: f2, had_gap: f3 } => { let f0: bool = f0; let f1: hivemind_client::ConsumerScan = f1; let f2: Option<(hivemind_client::Revision,hivemind_client::Subject,)> = f2; let f3: bool = f3; let _: It = It::Ready { has_records: f0, scan: f1, next: f2, had_gap: f3 }; } It::Streams { 0: f0 } => { let f0: Vec<hivemind_client::StreamStatus> = f0; let _: It = It::Streams { 0: f0 }; } It::Consumers { 0: f0 } => { let f0: Vec<hivemind_client::ConsumerStatus> = f0; let _: It = It::Consumers { 0: f0 }; } It::FailedRecords { 0: f0 } => { let f0: Vec<hivemind_client::FailedRecord> = f0; let _: It = It::FailedRecords { 0: f0 }; } It::ReaderSecret { 0: f0 } => { let f0: Option<hivemind_client::ReaderSecret> = f0; let _: It = It::ReaderSecret { 0: f0 }; } It::Refused { 0: f0 } => { let f0: hivemind_client::RegionError = f0; let _: It = It::Refused { 0: f0 }; } It::Runs { 0: f0 } => { let f0: hivemind_records::RunAnswer = f0; let _: It = It::Runs { 0: f0 }; } It::Continue { query: f0, through: f1 } => { let f0: Box<hivemind_client::RegionQuery> = f0; let f1: Option<hivemind_client::Revision> = f1; let _: It = It::Continue { query: f0, through: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::RegionQuery as It; { use hivemind_core::regions::RegionQuery; } { use hivemind_node::client::RegionQuery; } { use hivemind_records::RegionQuery; }
    { fn content(value: It) { match value { It::Newest { stream: f0, filter: f1, prefix: f2, after: f3, limit: f4 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::SubjectFilter = f1; let f2: String = f2; let f3: Option<hivemind_client::Subject> = f3; let f4: u32 = f4; let _: It = It::Newest { stream: f0, filter: f1, prefix: f2, after: f3, limit: f4 }; } It::Records { stream: f0, filter: f1, from: f2, limit: f3, wait: f4 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::SubjectFilter = f1; let f2: hivemind_client::ReadStart = f2; let f3: u32 = f3; let f4: bool = f4; let _: It = It::Records { stream: f0, filter: f1, from: f2, limit: f3, wait: f4 }; } It::Exact { stream: f0, revisions: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: Vec<hivemind_client::Revision> = f1; let _: It = It::Exact { stream: f0, revisions: f1 }; } It::ConsumerReady { stream: f0, consumer: f1, scan: f2 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::StreamName = f1; let f2: hivemind_client::ConsumerScan = f2; let _: It = It::ConsumerReady { stream: f0, consumer: f1, scan: f2 }; } It::Streams {  } => { let _: It = It::Streams {  }; } It::Consumers { stream: f0 } => { let f0: hivemind_client::StreamName = f0; let _: It = It::Consumers { stream: f0 }; } It::FailedRecords { stream: f0, consumer: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::StreamName = f1; let _: It = It::FailedRecords { stream: f0, consumer: f1 }; } It::ReaderSecret { stream: f0, consumer: f1 } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_client::StreamName = f1; let _: It = It::ReaderSecret { stream: f0, consumer: f1 }; } It::Runs { 0: f0 } => { let f0: hivemind_records::RunQuery = f0; let _: It = It::Runs { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Result<(), hivemind_client::RegionError> = <It>::check_released_lengths(a0); } } };
const _: fn() = || { use hivemind_client::later::Loss as It; { use hivemind_records::later::Loss; } { use hivemind_records::repair::Loss; }
    { fn content(value: It) { match value { It { stream: f0, revisions: f1, records: f2, .. } => { let f0: hivemind_client::StreamName = f0; let f1: hivemind_records::RevisionSet = f1; let f2: u64 = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::RequestKey as It; { use hivemind_records::later::RequestKey; }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_client::later::Sender, a1: &[&[u8]]) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It) { let _: u128 = <It>::digest(a0); } }
    { fn call(a0: &It, a1: u16) { let _: hivemind_client::later::RequestStep = <It>::first_step(a0, a1); } } };
const _: fn() = || { use hivemind_client::later::RequestStep as It; { use hivemind_records::later::RequestStep; }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: bool) { let _: () = <It>::advance(a0, a1); } } };
const _: fn() = || { use hivemind_client::later::Sender as It; { use hivemind_records::later::Sender; }
    { fn content(value: It) { match value { It::Credential { 0: f0 } => { let f0: hivemind_node::CredentialId = f0; let _: It = It::Credential { 0: f0 }; } It::Host { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::Host { 0: f0 }; } It::Anyone {  } => { let _: It = It::Anyone {  }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::RunAnswer as It; { use hivemind_core::regions::RunAnswer; }
    { fn content(value: It) { match value { It::List { 0: f0 } => { let f0: Vec<hivemind_records::RunSummary> = f0; let _: It = It::List { 0: f0 }; } It::Run { 0: f0 } => { let f0: Box<hivemind_records::RunChanges> = f0; let _: It = It::Run { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::RunChanges as It; { use hivemind_core::regions::RunChanges; } { use hivemind_node::runs::RunChanges; }
    { fn content(value: It) { match value { It { summary: f0, targets: f1, through: f2, has_more: f3 } => { let f0: hivemind_records::RunSummary = f0; let f1: Vec<(hivemind_node::NodeName,hivemind_records::Target,Option<hivemind_node::runs::RunId>,)> = f1; let f2: u64 = f2; let f3: bool = f3; let _: It = It { summary: f0, targets: f1, through: f2, has_more: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::RunCommand as It; { use hivemind_core::regions::RunCommand; }
    { fn content(value: It) { match value { It::Send { run: f0, targets: f1, author: f2, credential: f3 } => { let f0: std::sync::Arc<hivemind_core::wire::run::SignedRun> = f0; let f1: Vec<hivemind_node::NodeName> = f1; let f2: std::sync::Arc<str> = f2; let f3: Option<hivemind_node::CredentialId> = f3; let _: It = It::Send { run: f0, targets: f1, author: f2, credential: f3 }; } It::Cancel { id: f0, author: f1, is_forced: f2 } => { let f0: hivemind_node::runs::RunId = f0; let f1: std::sync::Arc<str> = f1; let f2: bool = f2; let _: It = It::Cancel { id: f0, author: f1, is_forced: f2 }; } It::Update { reports: f0, revoked: f1 } => { let f0: Vec<(hivemind_node::NodeName,hivemind_core::wire::run::RunReport,)> = f0; let f1: Vec<hivemind_node::runs::RunId> = f1; let _: It = It::Update { reports: f0, revoked: f1 }; } It::Describe { host: f0, description: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::runs::HostDescription = f1; let _: It = It::Describe { host: f0, description: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::RunError as It; { use hivemind_core::regions::RunError; }
    { fn content(value: It) { match value { It::NoSuchRun { 0: f0 } => { let f0: hivemind_node::runs::RunId = f0; let _: It = It::NoSuchRun { 0: f0 }; } It::Invalid { 0: f0 } => { let f0: hivemind_node::runs::RunSpecError = f0; let _: It = It::Invalid { 0: f0 }; } It::Targets {  } => { let _: It = It::Targets {  }; } It::TooMany {  } => { let _: It = It::TooMany {  }; } It::TooLong {  } => { let _: It = It::TooLong {  }; } It::ReservedStream {  } => { let _: It = It::ReservedStream {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::RunQuery as It; { use hivemind_core::regions::RunQuery; }
    { fn content(value: It) { match value { It::List { before: f0, filter: f1, limit: f2 } => { let f0: Option<hivemind_node::runs::RunId> = f0; let f1: hivemind_client::SubjectFilter = f1; let f2: u32 = f2; let _: It = It::List { before: f0, filter: f1, limit: f2 }; } It::Run { id: f0, after: f1, wait: f2 } => { let f0: hivemind_node::runs::RunId = f0; let f1: u64 = f1; let f2: bool = f2; let _: It = It::Run { id: f0, after: f1, wait: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::Session as It; { use hivemind_records::later::Session; }
    { fn content(value: It) { match value { It { name: f0, host: f1, lifetime_ms: f2, lock_delay_ms: f3, deletes_keys: f4, note: f5 } => { let f0: String = f0; let f1: Option<String> = f1; let f2: Option<u64> = f2; let f3: u64 = f3; let f4: bool = f4; let f5: String = f5; let _: It = It { name: f0, host: f1, lifetime_ms: f2, lock_delay_ms: f3, deletes_keys: f4, note: f5 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::SessionCommand as It; { use hivemind_records::later::SessionCommand; }
    { fn content(value: It) { match value { It::Create { 0: f0, 1: f1, 2: f2 } => { let f0: hivemind_node::client::SessionId = f0; let f1: hivemind_client::later::Session = f1; let f2: Option<hivemind_client::later::MemberTie> = f2; let _: It = It::Create { 0: f0, 1: f1, 2: f2 }; } It::Renew { 0: f0 } => { let f0: hivemind_node::client::SessionId = f0; let _: It = It::Renew { 0: f0 }; } It::End { 0: f0 } => { let f0: Vec<hivemind_node::client::SessionId> = f0; let _: It = It::End { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::Condition as It; { use hivemind_records::later::Condition; }
    { fn content(value: It) { match value { It::Revision { 0: f0 } => { let f0: hivemind_client::Revision = f0; let _: It = It::Revision { 0: f0 }; } It::Holder { 0: f0 } => { let f0: Option<hivemind_node::client::SessionId> = f0; let _: It = It::Holder { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::Failure as It; { use hivemind_records::later::Failure; }
    { fn content(value: It) { match value { It::Missing {  } => { let _: It = It::Missing {  }; } It::Revision { 0: f0 } => { let f0: hivemind_client::Revision = f0; let _: It = It::Revision { 0: f0 }; } It::Holder { 0: f0 } => { let f0: Option<hivemind_node::client::SessionId> = f0; let _: It = It::Holder { 0: f0 }; } It::Delayed {  } => { let _: It = It::Delayed {  }; } It::NoSession {  } => { let _: It = It::NoSession {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::MAX_STEPS as It; { use hivemind_records::later::MAX_STEPS; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_client::later::Outcome as It; { use hivemind_records::later::Outcome; }
    { fn content(value: It) { match value { It { failures: f0, returned: f1 } => { let f0: Vec<(u8,hivemind_client::later::Failure,)> = f0; let f1: Vec<hivemind_client::later::Returned> = f1; let _: It = It { failures: f0, returned: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::Returned as It; { use hivemind_records::later::Returned; }
    { fn content(value: It) { match value { It { step: f0, revision: f1, has_value: f2, entry: f3 } => { let f0: u8 = f0; let f1: hivemind_client::Revision = f1; let f2: bool = f2; let f3: Option<hivemind_client::later::Entry> = f3; let _: It = It { step: f0, revision: f1, has_value: f2, entry: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::Step as It; { use hivemind_records::later::Step; }
    { fn content(value: It) { match value { It::Get {  } => { let _: It = It::Get {  }; } It::List {  } => { let _: It = It::List {  }; } It::Check { 0: f0 } => { let f0: hivemind_client::later::Condition = f0; let _: It = It::Check { 0: f0 }; } It::Set { 0: f0, 1: f1 } => { let f0: hivemind_client::later::Value = f0; let f1: Option<hivemind_client::later::Condition> = f1; let _: It = It::Set { 0: f0, 1: f1 }; } It::Acquire { 0: f0, 1: f1 } => { let f0: hivemind_client::later::Value = f0; let f1: hivemind_node::client::SessionId = f1; let _: It = It::Acquire { 0: f0, 1: f1 }; } It::Release { 0: f0, 1: f1 } => { let f0: hivemind_client::later::Value = f0; let f1: hivemind_node::client::SessionId = f1; let _: It = It::Release { 0: f0, 1: f1 }; } It::Delete { 0: f0 } => { let f0: Option<hivemind_client::later::Condition> = f0; let _: It = It::Delete { 0: f0 }; } It::DeleteAll {  } => { let _: It = It::DeleteAll {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_client::later::Transaction as It; { use hivemind_records::later::Transaction; }
    { fn content(value: It) { match value { It { table: f0, steps: f1, returns_keys: f2 } => { let f0: hivemind_client::StreamName = f0; let f1: Vec<(String,hivemind_client::later::Step,)> = f1; let f2: bool = f2; let _: It = It { table: f0, steps: f1, returns_keys: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::only_reads(a0); } } };
const _: fn() = || { use hivemind_client::later::Value as It; { use hivemind_records::later::Value; }
    { fn content(value: It) { match value { It { body: f0, flags: f1 } => { let f0: bytes::Bytes = f0; let f1: u64 = f1; let _: It = It { body: f0, flags: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_records::SNAPSHOT_VERSION as It;
    { let _: u8 = It; } };
const _: fn() = || { use hivemind_records::RunTable as It; { use hivemind_core::regions::RunTable; }
    { fn has<T: Clone + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: hivemind_node::runs::RunId) { let _: Option<&hivemind_records::Run> = <It>::run(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::runs(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::open_runs(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::version(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<&hivemind_node::runs::HostDescription> = <It>::description(a0, a1); } } };
const _: fn() = || { use hivemind_records::files_of_snapshot as It;
    { fn call(a0: &[u8]) { let _: Result<Vec<hivemind_core::storage::FileId>, hivemind_core::raft::SnapshotError> = It(a0); } } };
const _: fn() = || { use hivemind_core::storage::DISK_RESERVE as It; { use hivemind_records::store::DISK_RESERVE; }
    { let _: u64 = It; } };
const _: fn() = || { use hivemind_core::storage::File as It; { use hivemind_records::store::File; }
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: std::fmt::Debug + Send + Sync { fn id(self: &Self) -> hivemind_core::storage::FileId { loop {} } fn read(self: &Self, _: u64, _: usize) -> Result<bytes::Bytes, hivemind_core::storage::FileError> { loop {} } } struct All<Other>(Other); impl<Other: It> It for All<Other> where Self: std::fmt::Debug + Send + Sync { fn id(self: &Self) -> hivemind_core::storage::FileId { loop {} } fn read(self: &Self, _: u64, _: usize) -> Result<bytes::Bytes, hivemind_core::storage::FileError> { loop {} } fn pass(self: &Self) -> Option<hivemind_records::store::Pass> { loop {} } fn mark_damaged(self: &Self) { loop {} } fn mark_verified(self: &Self) { loop {} } fn verified_at(self: &Self) -> u64 { loop {} } fn discard(self: &Self) { loop {} } fn read_checked(self: &Self, _: u64, _: usize, _: fn(&[u8]) -> bool) -> Result<bytes::Bytes, hivemind_core::storage::FileError> { loop {} } } } };
const _: fn() = || { use hivemind_core::storage::FileError as It; { use hivemind_records::store::FileError; }
    { fn content(value: It) { match value { It::Damaged { 0: f0 } => { let f0: hivemind_core::storage::FileId = f0; let _: It = It::Damaged { 0: f0 }; } It::Failed { 0: f0 } => { let f0: String = f0; let _: It = It::Failed { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: It) { let _: _ = <It>::unwind(a0); } }
    { fn call(a0: &str) { let _: Option<bool> = <It>::is_damage(a0); } } };
const _: fn() = || { use hivemind_core::storage::FileId as It; { use hivemind_records::store::FileId; }
    { fn content(value: It) { match value { It { digest: f0, bytes: f1 } => { let f0: hivemind_core::ids::Digest256 = f0; let f1: u64 = f1; let _: It = It { digest: f0, bytes: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::storage::FileReader as It; { use hivemind_records::store::FileReader; }
    { fn has<T: Send + Sync>() {} has::<It>(); }
    { let _: usize = <It>::CHUNK_BYTES; }
    { fn call(a0: std::sync::Arc<dyn hivemind_core::storage::File>) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::storage::FileId = <It>::id(a0); } }
    { fn call(a0: &mut It, a1: u64, a2: usize) { let _: Result<bytes::Bytes, hivemind_core::storage::FileError> = <It>::chunk_at(a0, a1, a2); } }
    { fn call(a0: &mut It) { let _: Result<Option<bytes::Bytes>, hivemind_core::storage::FileError> = <It>::next_chunk(a0); } }
    { fn call(a0: It) { let _: Result<(), hivemind_core::storage::FileError> = <It>::verify(a0); } } };
const _: fn() = || { use hivemind_core::storage::FileWriter as It; { use hivemind_records::store::FileWriter; }
    { fn has<T: Send>() {} has::<It>(); }
    { fn call(a0: &(dyn hivemind_core::storage::Files)) { let _: Result<It, hivemind_core::storage::FileError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::bytes(a0); } }
    { fn call(a0: &mut It, a1: &[u8]) { let _: Result<(), hivemind_core::storage::FileError> = <It>::append(a0, a1); } }
    { fn call(a0: It, a1: Option<hivemind_core::storage::FileId>) { let _: Result<std::sync::Arc<dyn hivemind_core::storage::File>, hivemind_core::storage::FileError> = <It>::finish(a0, a1); } } };
const _: fn() = || { use hivemind_core::storage::Files as It; { use hivemind_records::store::Files; }
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: std::fmt::Debug + Send + Sync { fn get(self: &Self, _: &hivemind_core::storage::FileId) -> Option<std::sync::Arc<dyn hivemind_core::storage::File>> { loop {} } fn all(self: &Self) -> Vec<std::sync::Arc<dyn hivemind_core::storage::File>> { loop {} } fn create(self: &Self) -> Result<Box<dyn hivemind_core::storage::NewFile>, hivemind_core::storage::FileError> { loop {} } fn remove_unused(self: &Self) { loop {} } fn spawn(self: &Self, _: hivemind_core::storage::Job) { loop {} } fn room(self: &Self) -> i64 { loop {} } fn sizes(self: &Self) -> hivemind_core::storage::Sizes { loop {} } } struct All<Other>(Other); impl<Other: It> It for All<Other> where Self: std::fmt::Debug + Send + Sync { fn get(self: &Self, _: &hivemind_core::storage::FileId) -> Option<std::sync::Arc<dyn hivemind_core::storage::File>> { loop {} } fn all(self: &Self) -> Vec<std::sync::Arc<dyn hivemind_core::storage::File>> { loop {} } fn create(self: &Self) -> Result<Box<dyn hivemind_core::storage::NewFile>, hivemind_core::storage::FileError> { loop {} } fn remove_unused(self: &Self) { loop {} } fn spawn(self: &Self, _: hivemind_core::storage::Job) { loop {} } fn room(self: &Self) -> i64 { loop {} } fn sizes(self: &Self) -> hivemind_core::storage::Sizes { loop {} } fn drop_later(self: &Self, _: Box<dyn Send>) { loop {} } fn room_with_reserve(self: &Self) -> u64 { loop {} } fn damaged(self: &Self) -> Vec<hivemind_core::storage::FileId> { loop {} } } } };
const _: fn() = || { use hivemind_core::storage::Job as It; { use hivemind_records::store::Job; } };
const _: fn() = || { use hivemind_core::storage::NewFile as It; { use hivemind_records::store::NewFile; }
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: Send { fn append(self: &mut Self, _: &[u8]) -> Result<(), hivemind_core::storage::FileError> { loop {} } fn finish(self: Box<Self>, _: hivemind_core::storage::FileId) -> Result<std::sync::Arc<dyn hivemind_core::storage::File>, hivemind_core::storage::FileError> { loop {} } } struct All<Other>(Other); impl<Other: It> It for All<Other> where Self: Send { fn append(self: &mut Self, _: &[u8]) -> Result<(), hivemind_core::storage::FileError> { loop {} } fn finish(self: Box<Self>, _: hivemind_core::storage::FileId) -> Result<std::sync::Arc<dyn hivemind_core::storage::File>, hivemind_core::storage::FileError> { loop {} } fn pace(self: &mut Self) -> Result<(), hivemind_core::storage::FileError> { loop {} } } } };
const _: fn() = || { use hivemind_records::store::Pass as It; };
const _: fn() = || { use hivemind_core::storage::ReadError as It; { use hivemind_records::store::ReadError; }
    { fn content(value: It) { match value { It::File { 0: f0 } => { let f0: hivemind_core::storage::FileError = f0; let _: It = It::File { 0: f0 }; } It::Missing {  } => { let _: It = It::Missing {  }; } It::Lost { first: f0, last: f1 } => { let f0: hivemind_client::Revision = f0; let f1: hivemind_client::Revision = f1; let _: It = It::Lost { first: f0, last: f1 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::storage::Sizes as It; { use hivemind_records::store::Sizes; }
    { fn content(value: It) { match value { It { memory_bytes: f0, file_bytes: f1, block_bytes: f2, .. } => { let f0: u64 = f0; let f1: u64 = f1; let f2: usize = f2; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { let _: It = <It>::DEFAULT; }
    { let _: It = <It>::TINY; } };
const _: fn() = || { use hivemind_records::store as It; };
const _: fn() = || { use hivemind_node::runs::Call as It;
    { fn content(value: It) { match value { It { id: f0, domain: f1, arguments: f2, file: f3, .. } => { let f0: hivemind_node::runs::RunId = f0; let f1: hivemind_node::runs::MethodName = f1; let f2: Vec<String> = f2; let f3: Option<std::path::PathBuf> = f3; } } } }
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: &It, a1: impl std::convert::Into<Vec<u8>>) { let _: () = <It>::print(a0, a1).await; } } };
const _: fn() = || { use hivemind_node::runs::Commands as It;
    { fn content(value: It) { match value { It { allow: f0, labels: f1, service: f2, .. } => { let f0: Vec<hivemind_core::runs::AllowRule> = f0; let f1: Vec<String> = f1; let f2: Option<std::path::PathBuf> = f2; } } } }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: hivemind_core::runs::AllowRule) { let _: It = <It>::allow(a0, a1); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::label(a0, a1); } }
    { fn call(a0: It, a1: impl std::convert::Into<std::path::PathBuf>) { let _: It = <It>::methods_in(a0, a1); } }
    { fn call<F>(a0: It, a1: &str, a2: &str, a3: impl std::ops::Fn(hivemind_node::runs::Call) -> F + Send + Sync + 'static) where F: std::future::Future<Output = i32> + Send + 'static { let _: It = <It>::method::<F>(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_node::AppliedEvent as It;
    { fn content(value: It) { match value { It { position: f0, logged: f1, event: f2, .. } => { let f0: hivemind_node::Position = f0; let f1: hivemind_core::wire::event::LogEvent = f1; let f2: std::sync::Arc<hivemind_node::Event> = f2; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::NodeStatus as It;
    { fn content(value: It) { match value { It { machine: f0, roles: f1, transport: f2, certificate: f3, stopped: f4, .. } => { let f0: hivemind_node::Status = f0; let f1: Vec<hivemind_node::RoleReport> = f1; let f2: hivemind_node::TransportStats = f2; let f3: Option<hivemind_node::Validity> = f3; let f4: Option<hivemind_node::StopReason> = f4; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::RoleReport as It;
    { fn content(value: It) { match value { It { spec: f0, role: f1, apply: f2, .. } => { let f0: hivemind_node::RoleSpec = f0; let f1: hivemind_node::RoleStatus = f1; let f2: Option<hivemind_node::ApplyStatus> = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::StopReason as It;
    { fn content(value: It) { match value { It::Requested {  } => { let _: It = It::Requested {  }; } It::Killed {  } => { let _: It = It::Killed {  }; } It::Halted { 0: f0 } => { let f0: hivemind_node::HaltReason = f0; let _: It = It::Halted { 0: f0 }; } It::Panicked { 0: f0 } => { let f0: String = f0; let _: It = It::Panicked { 0: f0 }; } It::TransportFailed { 0: f0 } => { let f0: String = f0; let _: It = It::TransportFailed { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::enroll::EnrollError as It;
    { fn content(value: It) { match value { It::Refused { 0: f0 } => { let f0: hivemind_core::wire::command::Refusal = f0; let _: It = It::Refused { 0: f0 }; } It::OtherCa { address: f0 } => { let f0: std::net::SocketAddr = f0; let _: It = It::OtherCa { address: f0 }; } It::NoDecision { 0: f0 } => { let f0: Vec<(std::net::SocketAddr,&'static str,)> = f0; let _: It = It::NoDecision { 0: f0 }; } It::UnexpectedResponse {  } => { let _: It = It::UnexpectedResponse {  }; } It::Key { 0: f0 } => { let f0: hivemind_node::node_keys::KeyError = f0; let _: It = It::Key { 0: f0 }; } It::Ca { 0: f0 } => { let f0: hivemind_node::certificates::CaError = f0; let _: It = It::Ca { 0: f0 }; } It::Identity { 0: f0 } => { let f0: hivemind_node::transport::IdentityError = f0; let _: It = It::Identity { 0: f0 }; } It::Storage { 0: f0 } => { let f0: hivemind_node::storage::OpenError = f0; let _: It = It::Storage { 0: f0 }; } It::CertificateFile { 0: f0 } => { let f0: hivemind_node::certificates::CertificateFileError = f0; let _: It = It::CertificateFile { 0: f0 }; } It::Socket { 0: f0 } => { let f0: std::io::Error = f0; let _: It = It::Socket { 0: f0 }; } It::ClockBehind {  } => { let _: It = It::ClockBehind {  }; } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::JoinToken as It; { use hivemind_node::enroll::JoinToken; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::certificates::Fingerprint, a1: &[std::net::SocketAddr]) { let _: Result<It, hivemind_node::node_keys::KeyError> = <It>::generate(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_ephemeral(a0); } }
    { fn call(a0: &It) { let _: Option<&hivemind_node::SiteName> = <It>::site(a0); } }
    { fn call(a0: &It, a1: Option<&hivemind_node::SiteName>) { let _: Result<(), hivemind_node::OtherSiteError> = <It>::check_site(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_node::certificates::Fingerprint = <It>::ca_fingerprint(a0); } }
    { fn call(a0: &It) { let _: &[std::net::SocketAddr] = <It>::addresses(a0); } }
    { fn call(a0: It, a1: impl std::iter::IntoIterator<Item = std::net::SocketAddr>) { let _: It = <It>::with_seeds(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::PublicKey = <It>::id(a0); } }
    { fn call(a0: &It) { let _: String = <It>::line(a0); } }
    { fn call(a0: &std::path::Path) { let _: Result<It, hivemind_node::TokenFileError> = <It>::read(a0); } }
    { fn call(a0: &str) { let _: Result<It, hivemind_node::TokenError> = <It>::parse(a0); } } };
const _: fn() = || { use hivemind_node::OtherSiteError as It;
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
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
const _: fn() = || { use hivemind_node::NodeHandle as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { let _ = It::open_tunnel; }
    { let _ = It::open_single_tunnel; }
    { async fn call(a0: &It) { let _: Result<hivemind_core::machine::SurveyId, hivemind_node::ReadError> = <It>::start_survey(a0).await; } }
    { async fn call(a0: &It, a1: hivemind_core::machine::SurveyId) { let _: Result<Option<hivemind_core::machine::SurveyResult>, hivemind_node::ReadError> = <It>::poll_survey(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_core::ids::GroupId, a2: hivemind_node::NodeId) { let _: Result<(), hivemind_node::ReadError> = <It>::request_region_leader(a0, a1, a2).await; } }
    { let _ = It::request_comparison; }
    { async fn call(a0: &It, a1: hivemind_node::RegionName, a2: Option<String>, a3: Vec<hivemind_core::machine::HostCopies>) { let _: Result<Result<hivemind_core::wire::control_operation::ControlOperation, hivemind_core::machine::RegionRecoveryError>, hivemind_node::ReadError> = <It>::plan_region_recovery(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: String) { let _: Result<bool, hivemind_node::ReadError> = <It>::delete_region_copy(a0, a1).await; } }
    { let _ = It::accept_tunnels; }
    { fn call(a0: &It, a1: std::net::SocketAddr) { let _: Option<hivemind_core::ids::PublicKey> = <It>::tunnel_client(a0, a1); } }
    { fn call(a0: &It) { let _: Option<std::sync::Arc<hivemind_node::View>> = <It>::view(a0); } }
    { async fn call(a0: &mut It) { let _: Option<std::sync::Arc<hivemind_node::View>> = <It>::changed(a0).await; } }
    { async fn call(a0: &It, a1: impl std::ops::FnMut(&hivemind_node::View) -> bool) { let _: Option<std::sync::Arc<hivemind_node::View>> = <It>::wait_for_view(a0, a1).await; } }
    { fn call(a0: &It) { let _: hivemind_node::NodeStatus = <It>::status(a0); } }
    { async fn call(a0: &It, a1: impl std::ops::FnMut(&hivemind_node::NodeStatus) -> bool) { let _: Option<hivemind_node::NodeStatus> = <It>::wait_for_status(a0, a1).await; } }
    { async fn call(a0: &It, a1: impl hivemind_node::IntoSections) { let _: Result<hivemind_node::Seq, hivemind_node::NodePublishError> = <It>::publish(a0, a1).await; } }
    { async fn call(a0: &It) { let _: Result<hivemind_node::Position, hivemind_node::ReadError> = <It>::read(a0).await; } }
    { fn call(a0: &It) { let _: hivemind_node::Feed<hivemind_node::AppliedEvent> = <It>::events(a0); } }
    { async fn call(a0: &It) { let _: hivemind_node::StopReason = <It>::stopped(a0).await; } }
    { fn call<T: Send + Sync + 'static>(a0: &It) { let _: Option<std::sync::Arc<T>> = <It>::role_handle::<T>(a0); } }
    { fn call(a0: &It, a1: &str) { let _: hivemind_client::RegionClient = <It>::region(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_running(a0); } }
    { fn call(a0: &It) { let _: Option<std::time::Duration> = <It>::time_since_leader_contact(a0); } }
    { fn call(a0: &It) { let _: std::time::Duration = <It>::uptime(a0); } }
    { async fn call(a0: &It) { let _: Option<(Vec<hivemind_core::problem::MemberProblem>,bool,)> = <It>::problems(a0).await; } }
    { let _ = It::problem_list; }
    { let _ = It::report_symptoms; }
    { fn call(a0: &It, a1: hivemind_core::problem::ProblemKind, a2: &str, a3: Vec<String>) { let _: () = <It>::replace_problems(a0, a1, a2, a3); } }
    { fn call(a0: &It, a1: hivemind_core::problem::ProblemKind, a2: Option<String>) { let _: () = <It>::set_problem(a0, a1, a2); } }
    { fn call(a0: &It, a1: &str, a2: hivemind_core::problem::ProblemKind, a3: Option<String>) { let _: () = <It>::set_problems_of(a0, a1, a2, a3); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::Validity> = <It>::certificate(a0); } }
    { fn call(a0: &It) { let _: hivemind_node::certificates::NodeIdentity = <It>::identity(a0); } }
    { fn call(a0: &It) { let _: std::sync::Arc<dyn rustls::server::ResolvesServerCert> = <It>::certificate_resolver(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::ship_bytes(a0); } }
    { let _ = It::measurements; }
    { fn call(a0: &It) { let _: Vec<hivemind_core::role::Metric> = <It>::role_metrics(a0); } }
    { fn call(a0: &It, a1: hivemind_node::runs::Commands) { let _: () = <It>::set_commands(a0, a1); } }
    { fn call(a0: &It) { let _: Vec<String> = <It>::labels(a0); } }
    { async fn call(a0: &It, a1: hivemind_core::wire::command::Command) { let _: hivemind_core::wire::command::Outcome = <It>::propose(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_core::wire::control_operation::ControlOperation) { let _: hivemind_core::wire::command::Outcome = <It>::propose_operation(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_core::ids::GroupId, a2: impl std::convert::Into<hivemind_core::message::GroupRequest>) { let _: hivemind_core::message::GroupOutcome = <It>::propose_to_group(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: hivemind_core::ids::Index) { let _: Vec<hivemind_node::NodeId> = <It>::confirm_at_voters(a0, a1).await; } }
    { async fn call<D: hivemind_core::groups::ReplicatedData>(a0: &It, a1: hivemind_core::ids::GroupId) { let _: Option<D> = <It>::read_group::<D>(a0, a1).await; } }
    { let _ = It::region_copies; }
    { async fn call<T: Send + 'static>(a0: &It, a1: impl std::ops::FnOnce(&hivemind_core::machine::Machine) -> T + Send + 'static) { let _: Result<T, hivemind_node::ReadError> = <It>::query::<T>(a0, a1).await; } }
    { async fn call<T: Send + 'static>(a0: &It, a1: impl std::ops::FnOnce(&mut hivemind_core::machine::Machine) -> T + Send + 'static) { let _: Result<T, hivemind_node::ReadError> = <It>::change::<T>(a0, a1).await; } }
    { async fn call(a0: &It) { let _: Result<hivemind_node::Timing, hivemind_node::ReadError> = <It>::timing(a0).await; } }
    { async fn call(a0: &It, a1: hivemind_node::Timing) { let _: hivemind_core::wire::command::Outcome = <It>::set_timing(a0, a1).await; } }
    { fn call(a0: &It) { let _: Option<u64> = <It>::boot(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_node::CopyStatus> = <It>::table_copies(a0); } }
    { async fn call(a0: &It) { let _: Option<Vec<hivemind_core::wire::access::TokenInfo>> = <It>::tokens(a0).await; } }
    { async fn call(a0: &It) { let _: Option<Vec<hivemind_core::wire::access::EnrolledKey>> = <It>::admitted(a0).await; } }
    { async fn call(a0: &It) { let _: Option<Vec<(hivemind_node::NodeId,hivemind_core::wire::command::VoterOverride,)>> = <It>::voter_overrides(a0).await; } }
    { async fn call(a0: &It) { let _: Vec<hivemind_core::wire::event::LogEvent> = <It>::history(a0).await; } }
    { fn call(a0: &It) { let _: hivemind_node::Timestamp = <It>::wall_time(a0); } }
    { async fn call(a0: &It, a1: hivemind_core::ids::PublicKey) { let _: Option<hivemind_node::NodeName> = <It>::admitted_name(a0, a1).await; } }
    { fn call(a0: &It) { let _: hivemind_node::Feed<std::sync::Arc<hivemind_core::context::Report>> = <It>::reports(a0); } }
    { let _ = It::start_backup; }
    { let _ = It::create_backup; }
    { async fn call(a0: &It) { let _: Result<(hivemind_node::certificates::Fingerprint,hivemind_node::Position,), hivemind_node::CaRotationError> = <It>::rotate_ca(a0).await; } }
    { fn call(a0: &It) { let _: Result<std::sync::Arc<hivemind_node::certificates::CertificateAuthority>, hivemind_node::CaRotationError> = <It>::current_ca_for_rotation(a0); } }
    { async fn call(a0: &It, a1: bool) { let _: hivemind_core::wire::command::Outcome = <It>::retire_former_ca(a0, a1).await; } }
    { async fn call(a0: &It) { let _: Result<std::sync::Arc<hivemind_node::View>, hivemind_node::JoinError> = <It>::joined(a0).await; } }
    { async fn call(a0: &It) { let _: Result<(), hivemind_node::MembershipError> = <It>::leave(a0).await; } }
    { async fn call(a0: &It, a1: std::time::Duration) { let _: Result<(), hivemind_node::MembershipError> = <It>::announce_restart(a0, a1).await; } }
    { async fn call(a0: &It) { let _: () = <It>::announce_shutdown(a0).await; } }
    { async fn call(a0: &It) { let _: () = <It>::transfer_leadership(a0).await; } }
    { async fn call(a0: &It, a1: hivemind_node::JoinTokenRequest, a2: std::time::Duration) { let _: Result<hivemind_node::JoinToken, hivemind_node::SecretCreationError> = <It>::create_ephemeral_token(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: hivemind_node::JoinTokenRequest, a2: hivemind_node::SiteName, a3: Option<std::time::Duration>) { let _: Result<hivemind_node::JoinToken, hivemind_node::SecretCreationError> = <It>::create_token_for_site(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: hivemind_node::JoinTokenRequest) { let _: Result<hivemind_node::JoinToken, hivemind_node::SecretCreationError> = <It>::create_token(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_node::Label, a2: Option<hivemind_node::Right>, a3: hivemind_node::Grants) { let _: Result<hivemind_node::NewCredential, hivemind_node::SecretCreationError> = <It>::create_credential(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: hivemind_node::Label, a2: Option<hivemind_node::Right>, a3: hivemind_node::Grants, a4: Option<std::time::Duration>, a5: Option<&str>) { let _: Result<hivemind_node::NewCredential, hivemind_node::SecretCreationError> = <It>::issue_credential(a0, a1, a2, a3, a4, a5).await; } }
    { async fn call(a0: &It, a1: hivemind_node::Label, a2: Option<std::time::Duration>) { let _: Result<hivemind_node::NewCredential, hivemind_node::SecretCreationError> = <It>::create_monitoring_credential(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: Option<&str>, a2: impl std::ops::FnOnce(hivemind_node::CredentialId, hivemind_core::ids::Digest256) -> hivemind_core::wire::control_operation::ControlOperation) { let _: Result<hivemind_node::NewCredential, hivemind_node::SecretCreationError> = <It>::issue_credential_by(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: hivemind_node::CredentialId, a2: std::time::Duration) { let _: Result<hivemind_node::NewCredential, hivemind_node::SecretCreationError> = <It>::rotate_credential(a0, a1, a2).await; } }
    { fn call(a0: &It, a1: &str) { let _: Option<(hivemind_node::CredentialId,Option<hivemind_node::Right>,)> = <It>::right_of(a0, a1); } }
    { async fn call(a0: &It, a1: hivemind_node::Position) { let _: () = <It>::wait_until_visible(a0, a1).await; } }
    { async fn call(a0: &It, a1: u16) { let _: Option<Result<hivemind_node::RecoveryStatement, hivemind_core::machine::RecoveryError>> = <It>::plan_recovery(a0, a1).await; } }
    { let _ = It::cluster_status; }
    { async fn call(a0: &It, a1: hivemind_node::RecoveryStatement) { let _: Option<Result<(), hivemind_core::machine::RecoveryError>> = <It>::recover(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_node::RecoveryStatement) { let _: Option<Result<(), hivemind_core::machine::RecoveryError>> = <It>::force_recovery(a0, a1).await; } }
    { fn call(a0: &It) { let _: hivemind_node::runs::RunClient = <It>::runs(a0); } }
    { fn call<M: hivemind_node::StateMachine>(a0: &It) { let _: hivemind_node::Replicated<M> = <It>::replicated::<M>(a0); } } };
const _: fn() = || { use hivemind_node::NodePublishError as It;
    { fn content(value: It) { match value { It::Invalid { 0: f0 } => { let f0: hivemind_node::SectionError = f0; let _: It = It::Invalid { 0: f0 }; } It::Refused { 0: f0 } => { let f0: hivemind_core::machine::PublishError = f0; let _: It = It::Refused { 0: f0 }; } It::Stopped {  } => { let _: It = It::Stopped {  }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::ReadError as It;
    { fn content(value: It) { match value { It::Unavailable {  } => { let _: It = It::Unavailable {  }; } It::Stopped {  } => { let _: It = It::Stopped {  }; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::client::CopyPrefixes as It;
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: impl std::iter::IntoIterator<Item = impl std::convert::Into<String>>) { let _: Result<It, hivemind_node::client::CopyPrefixesError> = <It>::new(a0); } } };
const _: fn() = || { use hivemind_node::client::CopyPrefixesError as It;
    { fn content(value: It) { match value { It::NotAFolder { 0: f0 } => { let f0: String = f0; let _: It = It::NotAFolder { 0: f0 }; } It::TooLong {  } => { let _: It = It::TooLong {  }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Node as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: &It) { let _: () = <It>::leave_for_shutdown(a0).await; } }
    { async fn call(a0: It, a1: std::time::Duration) { let _: Result<(), hivemind_node::MembershipError> = <It>::stop_for(a0, a1).await; } }
    { async fn call(a0: It) { let _: Result<(), hivemind_node::Error> = <It>::run_until_signal(a0).await; } }
    { fn call(a0: &str, a1: impl std::convert::Into<std::path::PathBuf>) { let _: hivemind_node::NodeBuilder = <It>::join(a0, a1); } }
    { fn call(a0: &str, a1: impl std::convert::Into<std::path::PathBuf>) { let _: hivemind_node::NodeBuilder = <It>::create(a0, a1); } }
    { fn call(a0: hivemind_node::NodeName) { let _: hivemind_node::NodeBuilder = <It>::builder(a0); } }
    { fn call(a0: &It) { let _: &hivemind_node::NodeHandle = <It>::handle(a0); } }
    { fn call(a0: &It) { let _: std::net::SocketAddr = <It>::local_addr(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_ephemeral(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::PublicKey = <It>::public(a0); } }
    { fn call(a0: &It) { let _: &hivemind_node::transport::PartitionFilter = <It>::filter(a0); } }
    { async fn call(a0: It) { let _: hivemind_node::StopReason = <It>::stop(a0).await; } }
    { async fn call(a0: It) { let _: hivemind_node::StopReason = <It>::kill(a0).await; } } };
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
    { fn call(a0: It, a1: impl std::convert::Into<Option<hivemind_node::SiteName>>) { let _: It = <It>::site(a0, a1); } }
    { fn call(a0: It, a1: bool) { let _: It = <It>::keep_silent_instances(a0, a1); } }
    { fn call(a0: It, a1: bool) { let _: It = <It>::behind_nat(a0, a1); } }
    { fn call<S: std::convert::Into<hivemind_node::Seed>>(a0: It, a1: impl std::iter::IntoIterator<Item = S>) { let _: It = <It>::seeds::<S>(a0, a1); } }
    { fn call(a0: It, a1: bool) { let _: It = <It>::voter(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::RegionName) { let _: It = <It>::region(a0, a1); } }
    { fn call(a0: It, a1: impl hivemind_node::StateMachine) { let _: It = <It>::state_machine(a0, a1); } }
    { fn call(a0: It, a1: impl std::convert::Into<std::path::PathBuf>) { let _: It = <It>::data_dir(a0, a1); } }
    { fn call(a0: It) { let _: It = <It>::in_memory(a0); } }
    { fn call(a0: It, a1: hivemind_node::certificates::NodeIdentity) { let _: It = <It>::identity(a0, a1); } }
    { fn call(a0: It, a1: std::sync::Arc<hivemind_node::certificates::CertificateAuthority>) { let _: It = <It>::certificate_authority(a0, a1); } }
    { fn call(a0: It) { let _: It = <It>::bootstrap(a0); } }
    { fn call(a0: It, a1: bool) { let _: It = <It>::certify_addresses(a0, a1); } }
    { fn call(a0: It) { let _: It = <It>::retry_roles(a0); } }
    { fn call(a0: It, a1: hivemind_core::groups::InstalledGroup) { let _: It = <It>::raft_group(a0, a1); } }
    { fn call(a0: It, a1: u64) { let _: It = <It>::max_queue_size(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::client::CopyPrefixes) { let _: It = <It>::copy_prefixes(a0, a1); } }
    { fn call(a0: It, a1: impl std::iter::IntoIterator<Item = impl std::convert::AsRef<str>>) { let _: It = <It>::remote_services(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::Settings) { let _: It = <It>::settings(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::transport::TransportSettings) { let _: It = <It>::transport_settings(a0, a1); } }
    { fn call(a0: It, a1: tokio::runtime::Handle) { let _: It = <It>::protocol_runtime(a0, a1); } }
    { async fn call(a0: It) { let _: Result<hivemind_node::Node, hivemind_node::NodeStartError> = <It>::start(a0).await; } } };
const _: fn() = || { use hivemind_node::Error as It;
    { fn has<T: Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call<E: std::error::Error + 'static>(a0: &It) { let _: Option<&E> = <It>::downcast_ref::<E>(a0); } } };
const _: fn() = || { use hivemind_node::NodeStartError as It;
    { fn content(value: It) { match value { It::StateMachineName { 0: f0 } => { let f0: &'static str = f0; let _: It = It::StateMachineName { 0: f0 }; } It::Name { name: f0, source: f1 } => { let f0: String = f0; let f1: hivemind_core::error::NameError = f1; let _: It = It::Name { name: f0, source: f1 }; } It::NoStorage { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::NoStorage { 0: f0 }; } It::NoCertificate { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::NoCertificate { 0: f0 }; } It::TokenFile { 0: f0 } => { let f0: hivemind_node::TokenFileError = f0; let _: It = It::TokenFile { 0: f0 }; } It::Service { 0: f0 } => { let f0: hivemind_node::SectionError = f0; let _: It = It::Service { 0: f0 }; } It::Publish { 0: f0 } => { let f0: hivemind_node::NodePublishError = f0; let _: It = It::Publish { 0: f0 }; } It::NoAddress { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::NoAddress { 0: f0 }; } It::OtherKey { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::OtherKey { 0: f0 }; } It::OtherCluster { found: f0, expected: f1 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: hivemind_core::ids::ClusterId = f1; let _: It = It::OtherCluster { found: f0, expected: f1 }; } It::NoAuthority {  } => { let _: It = It::NoAuthority {  }; } It::Key { 0: f0 } => { let f0: hivemind_node::node_keys::KeyError = f0; let _: It = It::Key { 0: f0 }; } It::Authority { 0: f0 } => { let f0: hivemind_node::certificates::CaError = f0; let _: It = It::Authority { 0: f0 }; } It::RunsElsewhere { name: f0, address: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: std::net::SocketAddr = f1; let _: It = It::RunsElsewhere { name: f0, address: f1 }; } It::ClusterExists { address: f0 } => { let f0: std::net::SocketAddr = f0; let _: It = It::ClusterExists { address: f0 }; } It::Enroll { 0: f0 } => { let f0: hivemind_node::enroll::EnrollError = f0; let _: It = It::Enroll { 0: f0 }; } It::OtherSite { 0: f0 } => { let f0: hivemind_node::OtherSiteError = f0; let _: It = It::OtherSite { 0: f0 }; } It::AuthorityFolder { 0: f0 } => { let f0: hivemind_node::certificates::CertificateFileError = f0; let _: It = It::AuthorityFolder { 0: f0 }; } It::Storage { 0: f0 } => { let f0: hivemind_node::storage::OpenError = f0; let _: It = It::Storage { 0: f0 }; } It::Bind { 0: f0 } => { let f0: hivemind_node::transport::BindError = f0; let _: It = It::Bind { 0: f0 }; } It::Role { role: f0, reason: f1 } => { let f0: hivemind_node::SectionKind = f0; let f1: String = f1; let _: It = It::Role { role: f0, reason: f1 }; } It::Machine { 0: f0 } => { let f0: hivemind_core::machine::StartError = f0; let _: It = It::Machine { 0: f0 }; } It::Panicked { 0: f0 } => { let f0: String = f0; let _: It = It::Panicked { 0: f0 }; } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::DEFAULT_RESTART_GRACE as It;
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_node::JoinError as It;
    { fn content(value: It) { match value { It::NoAnswer { 0: f0 } => { let f0: Vec<hivemind_node::Seed> = f0; let _: It = It::NoAnswer { 0: f0 }; } It::NoDecision {  } => { let _: It = It::NoDecision {  }; } It::Stopped { 0: f0 } => { let f0: hivemind_node::StopReason = f0; let _: It = It::Stopped { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::MembershipError as It;
    { fn content(value: It) { match value { It::NotAMember {  } => { let _: It = It::NotAMember {  }; } It::Refused { 0: f0 } => { let f0: hivemind_core::wire::command::Refusal = f0; let _: It = It::Refused { 0: f0 }; } It::OutcomeUnknown {  } => { let _: It = It::OutcomeUnknown {  }; } It::QueuedEvents { 0: f0 } => { let f0: u64 = f0; let _: It = It::QueuedEvents { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::CredentialSecret as It;
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: Result<It, hivemind_node::node_keys::KeyError> = <It>::generate(); } }
    { fn call(a0: &It) { let _: &str = <It>::line(a0); } }
    { fn call(a0: &str) { let _: hivemind_core::ids::Digest256 = <It>::hash_of(a0); } }
    { fn call(a0: &str, a1: &hivemind_core::ids::Digest256) { let _: String = <It>::fingerprint(a0, a1); } } };
const _: fn() = || { use hivemind_node::JoinTokenRequest as It;
    { fn content(value: It) { match value { It { label: f0, permissions: f1, ttl: f2, uses: f3 } => { let f0: hivemind_node::Label = f0; let f1: hivemind_node::NodePermissions = f1; let f2: std::time::Duration = f2; let f3: u32 = f3; let _: It = It { label: f0, permissions: f1, ttl: f2, uses: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u32) { let _: It = <It>::for_hosts(a0); } }
    { fn call(a0: u32) { let _: It = <It>::for_voters(a0); } }
    { fn call(a0: It, a1: &hivemind_node::RoleSpec) { let _: It = <It>::with_role(a0, a1); } }
    { fn call(a0: It, a1: hivemind_node::Grants) { let _: It = <It>::with_grants(a0, a1); } } };
const _: fn() = || { use hivemind_node::NewCredential as It;
    { fn content(value: It) { match value { It { id: f0, secret: f1 } => { let f0: hivemind_node::CredentialId = f0; let f1: hivemind_node::CredentialSecret = f1; let _: It = It { id: f0, secret: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::SecretCreationError as It;
    { fn content(value: It) { match value { It::Key { 0: f0 } => { let f0: hivemind_node::node_keys::KeyError = f0; let _: It = It::Key { 0: f0 }; } It::NotAMember {  } => { let _: It = It::NotAMember {  }; } It::NotCommitted { 0: f0 } => { let f0: hivemind_core::wire::command::Outcome = f0; let _: It = It::NotCommitted { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::ApplyStatus as It;
    { fn content(value: It) { match value { It { applied: f0, failures: f1, error: f2, .. } => { let f0: u64 = f0; let f1: u64 = f1; let f2: Option<String> = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::RunClient as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::NodeHandle, a1: hivemind_client::RegionClient) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &hivemind_client::HttpClient) { let _: It = <It>::over_http(a0); } }
    { fn call(a0: It, a1: &str) { let _: It = <It>::with_credential(a0, a1); } }
    { async fn call(a0: &It, a1: hivemind_node::runs::HostSelector) { let _: Result<hivemind_node::runs::Selection, hivemind_node::runs::RunClientError> = <It>::select(a0, a1).await; } }
    { async fn call(a0: &It, a1: Option<hivemind_node::NodeName>) { let _: Result<Vec<hivemind_node::runs::KnownHost>, hivemind_node::runs::RunClientError> = <It>::hosts(a0, a1).await; } }
    { async fn call(a0: &It, a1: impl std::convert::AsRef<std::path::Path>) { let _: Result<hivemind_node::runs::RunFile, hivemind_node::runs::RunClientError> = <It>::upload(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunSpec, a2: Vec<hivemind_node::NodeName>, a3: &hivemind_node::runs::SigningKey) { let _: Result<hivemind_node::runs::RunId, hivemind_node::runs::RunClientError> = <It>::start(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: hivemind_core::wire::run::SignedRun, a2: Vec<hivemind_node::NodeName>) { let _: Result<hivemind_node::runs::RunId, hivemind_node::runs::RunClientError> = <It>::send(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunId, a2: bool) { let _: Result<(), hivemind_node::runs::RunClientError> = <It>::cancel(a0, a1, a2).await; } }
    { async fn call(a0: &It, a1: hivemind_client::SubjectFilter, a2: Option<hivemind_node::runs::RunId>, a3: u32) { let _: Result<Vec<hivemind_records::RunSummary>, hivemind_node::runs::RunClientError> = <It>::list(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunId, a2: u64, a3: bool) { let _: Result<hivemind_records::RunChanges, hivemind_node::runs::RunClientError> = <It>::changes(a0, a1, a2, a3).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunId) { let _: Result<std::collections::BTreeMap<hivemind_node::NodeName, hivemind_node::runs::TargetResult>, hivemind_node::runs::RunClientError> = <It>::wait(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunId) { let _: Result<Vec<hivemind_node::NodeName>, hivemind_node::runs::RunClientError> = <It>::unreachable(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_node::runs::RunId, a2: hivemind_node::NodeName, a3: u64) { let _: Result<hivemind_node::runs::OutputChunk, hivemind_node::runs::RunClientError> = <It>::output(a0, a1, a2, a3).await; } } };
const _: fn() = || { use hivemind_node::runs::RunClientError as It;
    { fn content(value: It) { match value { It::Region { 0: f0 } => { let f0: hivemind_client::ClientError = f0; let _: It = It::Region { 0: f0 }; } It::Question { 0: f0 } => { let f0: hivemind_node::runs::QuestionError = f0; let _: It = It::Question { 0: f0 }; } It::Spec { 0: f0 } => { let f0: hivemind_node::runs::RunSpecError = f0; let _: It = It::Spec { 0: f0 }; } It::Signature {  } => { let _: It = It::Signature {  }; } It::Clock { seconds: f0 } => { let f0: u64 = f0; let _: It = It::Clock { seconds: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::Selection as It;
    { fn content(value: It) { match value { It { names: f0, admitted: f1 } => { let f0: Vec<hivemind_node::NodeName> = f0; let f1: u32 = f1; let _: It = It { names: f0, admitted: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::SigningKey as It;
    { fn has<T: Send + Sync + std::fmt::Debug + std::str::FromStr>() {} has::<It>(); }
    { fn call() { let _: It = <It>::generate(); } }
    { fn call(a0: &It) { let _: String = <It>::public(a0); } }
    { fn call(a0: &It) { let _: String = <It>::to_secret_text(a0); } }
    { fn call(a0: &It, a1: hivemind_node::runs::RunSpec, a2: &[hivemind_node::NodeName], a3: hivemind_core::ids::ClusterId, a4: hivemind_node::Timestamp) { let _: hivemind_core::wire::run::SignedRun = <It>::sign(a0, a1, a2, a3, a4); } } };
const _: fn() = || { use hivemind_node::runs::SigningKeyError as It;
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::DEFAULT_PORT as It;
    { let _: u16 = It; } };
const _: fn() = || { use hivemind_node::Seed as It;
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display + std::str::FromStr>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<std::net::SocketAddr> = <It>::address(a0); } }
    { async fn call(a0: &It) { let _: std::io::Result<Vec<std::net::SocketAddr>> = <It>::resolve(a0).await; } } };
const _: fn() = || { use hivemind_node::SeedError as It;
    { fn content(value: It) { match value { It::Neither { text: f0 } => { let f0: String = f0; let _: It = It::Neither { text: f0 }; } It::Port { text: f0 } => { let f0: String = f0; let _: It = It::Port { text: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Services as It;
    { fn call<F, E>(a0: F) where F: std::ops::FnMut(&[hivemind_node::ServiceInstance]) -> Result<(), E> + Send + 'static, E: std::convert::Into<hivemind_core::role::BoxError> { let _: It<F> = <It<F>>::new(a0); } } };
const _: fn() = || { use hivemind_node::StateMachine as It;
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: Clone + Send + 'static { const NAME: &str = Other::NAME; type Command = Other::Command; type Query = Other::Query; type Output = Other::Output; fn apply(self: &mut Self, _: Self::Command) -> Self::Output { loop {} } fn query(self: &Self, _: Self::Query) -> Self::Output { loop {} } fn snapshot(self: &Self) -> Vec<u8> { loop {} } fn restore(_: &[u8]) -> Option<Self> { loop {} } } struct All<Other>(Other); impl<Other: It> It for All<Other> where Self: Clone + Send + 'static { const NAME: &str = Other::NAME; type Command = Other::Command; type Query = Other::Query; type Output = Other::Output; fn apply(self: &mut Self, _: Self::Command) -> Self::Output { loop {} } fn query(self: &Self, _: Self::Query) -> Self::Output { loop {} } fn snapshot(self: &Self) -> Vec<u8> { loop {} } fn restore(_: &[u8]) -> Option<Self> { loop {} } const VERSION: u32 = Other::VERSION; fn apply_with(self: &mut Self, _: Self::Command, _: hivemind_node::CommandContext) -> Self::Output { loop {} } fn required_version(_: &Self::Command) -> u32 { loop {} } fn begin_version(self: &mut Self, _: u32) { loop {} } } } };
const _: fn() = || { use hivemind_node::Replicated as It;
    { async fn call<M: hivemind_node::StateMachine>(a0: &It<M>, a1: &M::Command) { let _: Result<M::Output, hivemind_node::StateMachineError> = <It<M>>::propose(a0, a1).await; } }
    { async fn call<M: hivemind_node::StateMachine>(a0: &It<M>, a1: &M::Query) { let _: Result<M::Output, hivemind_node::StateMachineError> = <It<M>>::query(a0, a1).await; } }
    { async fn call<M: hivemind_node::StateMachine>(a0: &It<M>) { let _: Option<hivemind_node::NodeName> = <It<M>>::leader(a0).await; } }
    { async fn call<M: hivemind_node::StateMachine>(a0: &It<M>) { let _: Vec<hivemind_node::NodeName> = <It<M>>::voters(a0).await; } }
    { async fn call<M: hivemind_node::StateMachine>(a0: &It<M>) { let _: Result<hivemind_node::StateMachineVersion, hivemind_node::StateMachineError> = <It<M>>::version(a0).await; } }
    { fn call<M: hivemind_node::StateMachine>(a0: &It<M>, a1: &M::Query) { let _: Result<hivemind_node::StateWatch<M>, hivemind_node::StateMachineError> = <It<M>>::watch(a0, a1); } }
    { async fn call<M: hivemind_node::StateMachine>(a0: &It<M>, a1: &M::Query, a2: impl std::ops::FnMut(&M::Output) -> bool) { let _: Result<M::Output, hivemind_node::StateMachineError> = <It<M>>::wait_until(a0, a1, a2).await; } } };
const _: fn() = || { use hivemind_node::StateMachineError as It;
    { fn content(value: It) { match value { It::Unavailable {  } => { let _: It = It::Unavailable {  }; } It::Refused { 0: f0 } => { let f0: String = f0; let _: It = It::Refused { 0: f0 }; } It::OutcomeUnknown {  } => { let _: It = It::OutcomeUnknown {  }; } It::OutputLost { 0: f0 } => { let f0: String = f0; let _: It = It::OutputLost { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::may_have_changed(a0); } } };
const _: fn() = || { use hivemind_node::StateMachineVersion as It;
    { fn content(value: It) { match value { It { current: f0, newest: f1, held_back_by: f2, .. } => { let f0: u32 = f0; let f1: u32 = f1; let f2: Vec<hivemind_node::NodeName> = f2; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::StateWatch as It;
    { async fn call<M: hivemind_node::StateMachine>(a0: &mut It<M>) { let _: Result<M::Output, hivemind_node::StateMachineError> = <It<M>>::next(a0).await; } } };
const _: fn() = || { use hivemind_node::testing as It; };
const _: fn() = || { use hivemind_node::testing::TestCluster as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { async fn call(a0: u16) { let _: Result<It, hivemind_node::testing::TestClusterError> = <It>::start(a0).await; } }
    { async fn call(a0: &mut It, a1: hivemind_node::NodeName) { let _: Result<(), hivemind_node::testing::TestClusterError> = <It>::add(a0, a1).await; } }
    { fn call(a0: &It, a1: &str) { let _: Result<hivemind_node::NodeBuilder, hivemind_node::testing::TestClusterError> = <It>::builder(a0, a1); } }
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
    { async fn call(a0: It) { let _: Result<hivemind_node::testing::TestCluster, hivemind_node::testing::TestClusterError> = <It>::start(a0).await; } }
    { fn call(a0: It) { let _: Result<hivemind_node::testing::TestCluster, hivemind_node::testing::TestClusterError> = <It>::without_nodes(a0); } } };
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
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call<'a>(a0: impl std::iter::Iterator<Item = &'a hivemind_sections::CheckState>) { let _: Option<It> = <It>::worst(a0); } } };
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
    { fn content(value: It) { match value { It { name: f0, port: f1, tags: f2, weight: f3, health: f4, when_all_fail: f5, drained: f6, drain_reason: f7 } => { let f0: String = f0; let f1: u16 = f1; let f2: Vec<String> = f2; let f3: u16 = f3; let f4: Option<hivemind_sections::Health> = f4; let f5: hivemind_sections::WhenAllFail = f5; let f6: bool = f6; let f7: Option<hivemind_node::Label> = f7; let _: It = It { name: f0, port: f1, tags: f2, weight: f3, health: f4, when_all_fail: f5, drained: f6, drain_reason: f7 }; } } } }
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
const _: fn() = || { use hivemind_sections::catalog as It; };
const _: fn() = || { use hivemind_sections::catalog::Change as It;
    { fn content(value: It) { match value { It::Define { 0: f0 } => { let f0: serde_json::map::Map<String, serde_json::value::Value> = f0; let _: It = It::Define { 0: f0 }; } It::Put { 0: f0 } => { let f0: Box<hivemind_sections::catalog::ServiceEntry> = f0; let _: It = It::Put { 0: f0 }; } It::Remove { 0: f0 } => { let f0: hivemind_sections::catalog::Target = f0; let _: It = It::Remove { 0: f0 }; } It::Drain { 0: f0, 1: f1 } => { let f0: hivemind_sections::catalog::Target = f0; let f1: Option<String> = f1; let _: It = It::Drain { 0: f0, 1: f1 }; } It::Report { 0: f0, 1: f1 } => { let f0: hivemind_sections::catalog::Target = f0; let f1: hivemind_sections::Health = f1; let _: It = It::Report { 0: f0, 1: f1 }; } It::PutCheck { 0: f0, 1: f1 } => { let f0: hivemind_sections::catalog::CheckKey = f0; let f1: Box<hivemind_sections::catalog::CheckSpec> = f1; let _: It = It::PutCheck { 0: f0, 1: f1 }; } It::RemoveCheck { 0: f0 } => { let f0: String = f0; let _: It = It::RemoveCheck { 0: f0 }; } It::ClearChecks { 0: f0 } => { let f0: String = f0; let _: It = It::ClearChecks { 0: f0 }; } It::ReportCheck { 0: f0, 1: f1 } => { let f0: String = f0; let f1: hivemind_sections::Health = f1; let _: It = It::ReportCheck { 0: f0, 1: f1 }; } It::Recheck { 0: f0 } => { let f0: hivemind_sections::catalog::Target = f0; let _: It = It::Recheck { 0: f0 }; } It::ResumeChecked { 0: f0 } => { let f0: hivemind_sections::catalog::Target = f0; let _: It = It::ResumeChecked { 0: f0 }; } It::Rollout { 0: f0, 1: f1 } => { let f0: String = f0; let f1: hivemind_sections::catalog::RolloutStage = f1; let _: It = It::Rollout { 0: f0, 1: f1 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::catalog::ChangeRequest as It;
    { fn content(value: It) { match value { It { changes: f0, requester: f1, dry_run: f2, in_registry: f3, needs_released_format: f4, labels: f5, is_ephemeral: f6, is_shutting_down: f7, keeps_reports: f8, may_defer: f9, .. } => { let f0: Vec<hivemind_sections::catalog::Change> = f0; let f1: hivemind_sections::catalog::Requester = f1; let f2: bool = f2; let f3: Vec<hivemind_sections::catalog::ServiceEntry> = f3; let f4: bool = f4; let f5: Option<Vec<String>> = f5; let f6: bool = f6; let f7: bool = f7; let f8: bool = f8; let f9: bool = f9; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Vec<hivemind_sections::catalog::Change>) { let _: It = <It>::new(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::ChangeResponse as It;
    { fn content(value: It) { match value { It { concerned: f0, warnings: f1, seq: f2, services: f3, is_deferred: f4, .. } => { let f0: Vec<hivemind_sections::ServiceSelector> = f0; let f1: Vec<String> = f1; let f2: hivemind_node::Seq = f2; let f3: hivemind_sections::catalog::HostServices = f3; let f4: bool = f4; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::catalog::Requester as It;
    { fn content(value: It) { match value { It { grants: f0, is_limited: f1, credential: f2, user: f3, .. } => { let f0: Option<hivemind_node::Grants> = f0; let f1: bool = f1; let f2: Option<hivemind_node::CredentialId> = f2; let f3: Option<u32> = f3; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::catalog::RolloutStage as It;
    { fn content(value: It) { match value { It::Running { 0: f0 } => { let f0: hivemind_node::runs::RunId = f0; let _: It = It::Running { 0: f0 }; } It::Failed { 0: f0 } => { let f0: hivemind_node::runs::RunId = f0; let _: It = It::Failed { 0: f0 }; } It::Ended {  } => { let _: It = It::Ended {  }; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::ServiceRequestError as It; { use hivemind_sections::catalog::ServiceRequestError; }
    { fn content(value: It) { match value { It::Invalid { 0: f0 } => { let f0: String = f0; let _: It = It::Invalid { 0: f0 }; } It::Forbidden { 0: f0 } => { let f0: String = f0; let _: It = It::Forbidden { 0: f0 }; } It::NotFound { 0: f0 } => { let f0: String = f0; let _: It = It::NotFound { 0: f0 }; } It::Conflict { 0: f0 } => { let f0: String = f0; let _: It = It::Conflict { 0: f0 }; } It::Unavailable { 0: f0 } => { let f0: String = f0; let _: It = It::Unavailable { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::catalog::Target as It;
    { fn content(value: It) { match value { It::Named { 0: f0 } => { let f0: hivemind_sections::ServiceSelector = f0; let _: It = It::Named { 0: f0 }; } It::Id { 0: f0 } => { let f0: String = f0; let _: It = It::Id { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::catalog::CheckSpec as It;
    { fn content(value: It) { match value { It { name: f0, notes: f1, probe: f2, interval: f3, timeout: f4, failures: f5, failures_before_warning: f6, successes: f7, first_status: f8, remove_after: f9, .. } => { let f0: String = f0; let f1: String = f1; let f2: hivemind_sections::catalog::Probe = f2; let f3: std::time::Duration = f3; let f4: std::time::Duration = f4; let f5: u32 = f5; let f6: u32 = f6; let f7: u32 = f7; let f8: Option<hivemind_sections::HealthStatus> = f8; let f9: Option<std::time::Duration> = f9; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str) { let _: String = <It>::default_name(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_grpc(a0); } }
    { fn call(a0: &It, a1: String, a2: hivemind_sections::Health) { let _: hivemind_sections::CheckState = <It>::state(a0, a1, a2); } } };
const _: fn() = || { use hivemind_sections::CheckState as It; { use hivemind_sections::catalog::CheckState; }
    { fn content(value: It) { match value { It { name: f0, notes: f1, instance: f2, kind: f3, health: f4 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: String = f3; let f4: hivemind_sections::Health = f4; let _: It = It { name: f0, notes: f1, instance: f2, kind: f3, health: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::catalog::Probe as It;
    { fn content(value: It) { match value { It::Report {  } => { let _: It = It::Report {  }; } It::Url { 0: f0 } => { let f0: hivemind_sections::catalog::UrlProbe = f0; let _: It = It::Url { 0: f0 }; } It::Program { 0: f0 } => { let f0: Vec<String> = f0; let _: It = It::Program { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::catalog::Redirects as It;
    { fn content(value: It) { match value { It::Pass {  } => { let _: It = It::Pass {  }; } It::Follow {  } => { let _: It = It::Follow {  }; } It::Fail {  } => { let _: It = It::Fail {  }; } _ => {} } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::catalog::UrlProbe as It;
    { fn content(value: It) { match value { It { url: f0, method: f1, headers: f2, body: f3, accepts_any_certificate: f4, server_name: f5, request_body: f6, redirects: f7, asks_published_address: f8, .. } => { let f0: String = f0; let f1: Option<String> = f1; let f2: std::collections::BTreeMap<String, String> = f2; let f3: Option<String> = f3; let f4: bool = f4; let f5: Option<String> = f5; let f6: String = f6; let f7: hivemind_sections::catalog::Redirects = f7; let f8: bool = f8; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: String) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::method(a0); } } };
const _: fn() = || { use hivemind_sections::Readiness as It; { use hivemind_sections::catalog::Readiness; }
    { fn content(value: It) { match value { It::Ready {  } => { let _: It = It::Ready {  }; } It::Doubtful {  } => { let _: It = It::Doubtful {  }; } It::Down {  } => { let _: It = It::Down {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::view::Availability) { let _: Option<It> = <It>::of_host(a0); } }
    { fn call(a0: It, a1: &hivemind_node::Service) { let _: Option<It> = <It>::of_service(a0, a1); } } };
const _: fn() = || { use hivemind_sections::catalog::CheckKey as It;
    { fn content(value: It) { match value { It { service: f0, id: f1, .. } => { let f0: Option<hivemind_sections::catalog::ServiceKey> = f0; let f1: String = f1; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_sections::catalog::ServiceKey) { let _: It = <It>::only(a0); } }
    { fn call(a0: hivemind_sections::catalog::ServiceKey, a1: usize) { let _: It = <It>::numbered(a0, a1); } }
    { fn call(a0: String, a1: &str) { let _: It = <It>::with_id(a0, a1); } }
    { fn call(a0: &It) { let _: String = <It>::instance(a0); } } };
const _: fn() = || { use hivemind_sections::Registration as It; { use hivemind_sections::catalog::Registration; }
    { fn content(value: It) { match value { It { entry: f0, author: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It { entry: f0, author: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::catalog::ServiceEntry as It;
    { fn content(value: It) { match value { It { id: f0, name: f1, port: f2, address: f3, tags: f4, meta: f5, weight: f6, when_all_fail: f7, drain: f8, checks: f9, awaits_check: f10, is_flapping: f11, credential: f12, registration: f13, extra: f14, .. } => { let f0: Option<String> = f0; let f1: String = f1; let f2: u16 = f2; let f3: String = f3; let f4: Vec<String> = f4; let f5: std::collections::BTreeMap<String, String> = f5; let f6: u16 = f6; let f7: hivemind_sections::WhenAllFail = f7; let f8: Option<String> = f8; let f9: std::collections::BTreeMap<String, hivemind_sections::CheckState> = f9; let f10: bool = f10; let f11: bool = f11; let f12: Option<hivemind_node::CredentialId> = f12; let f13: Option<hivemind_sections::Registration> = f13; let f14: serde_json::map::Map<String, serde_json::value::Value> = f14; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str, a1: u16) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_sections::catalog::ServiceKey = <It>::key(a0); } }
    { fn call(a0: &It) { let _: String = <It>::label(a0); } }
    { fn call(a0: &It) { let _: Vec<String> = <It>::label_tags(a0); } }
    { fn call(a0: &It) { let _: usize = <It>::dns_tag_count(a0); } }
    { fn call(a0: &It) { let _: u16 = <It>::valid_weight(a0); } }
    { fn call(a0: &It) { let _: Option<&str> = <It>::host_name(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::ServiceKey as It;
    { fn content(value: It) { match value { It::Port { 0: f0, 1: f1 } => { let f0: String = f0; let f1: u16 = f1; let _: It = It::Port { 0: f0, 1: f1 }; } It::Id { 0: f0 } => { let f0: String = f0; let _: It = It::Id { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::catalog::CatalogHost as It;
    { fn content(value: It) { match value { It { name: f0, addresses: f1, placement: f2, readiness: f3, services: f4, error: f5, outside_node: f6, .. } => { let f0: hivemind_node::NodeName = f0; let f1: Vec<std::net::IpAddr> = f1; let f2: hivemind_sections::catalog::Placement = f2; let f3: Option<hivemind_sections::Readiness> = f3; let f4: hivemind_sections::catalog::HostServices = f4; let f5: Option<hivemind_node::SectionError> = f5; let f6: Option<hivemind_sections::catalog::OutsideNode> = f6; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::NodeName, a1: Vec<std::net::IpAddr>, a2: hivemind_sections::catalog::HostServices) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &hivemind_node::View) { let _: _ = <It>::ids(a0); } }
    { fn call(a0: &hivemind_node::View, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::of(a0, a1); } }
    { fn call(a0: hivemind_sections::catalog::Viewpoint<'_>, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::seen_from(a0, a1); } }
    { fn call(a0: &hivemind_node::View, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::last_known(a0, a1); } }
    { fn call(a0: hivemind_sections::catalog::Viewpoint<'_>, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::last_seen_from(a0, a1); } }
    { fn call(a0: &hivemind_node::View, a1: hivemind_node::NodeId, a2: hivemind_sections::catalog::HostServices) { let _: Option<It> = <It>::with_published(a0, a1, a2); } }
    { fn call(a0: &It) { let _: String = <It>::shown_name(a0); } }
    { fn call(a0: &It) { let _: Vec<std::net::IpAddr> = <It>::usable_addresses(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::lacks_address(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::instances(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::CatalogInstance as It;
    { fn content<'a>(value: It<'a>) { match value { It { entry: f0, id: f1, addresses: f2, withheld_addresses: f3, host_name: f4, health: f5, readiness: f6, .. } => { let f0: &'a hivemind_sections::catalog::ServiceEntry = f0; let f1: String = f1; let f2: Vec<std::net::IpAddr> = f2; let f3: Vec<std::net::IpAddr> = f3; let f4: Option<&'a str> = f4; let f5: Option<hivemind_sections::Health> = f5; let f6: Option<hivemind_sections::Readiness> = f6; } } } }
    { fn call(a0: &It<'_>) { let _: bool = <It<'_>>::is_withheld(a0); } } };
const _: fn() = || { use hivemind_sections::name_of_address as It; { use hivemind_sections::catalog::name_of_address; }
    { fn call(a0: std::net::IpAddr) { let _: hivemind_node::NodeName = It(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::HostServices as It;
    { fn content(value: It) { match value { It { entries: f0, host_checks: f1, registry_drains: f2, rollout_drains: f3, labels: f4, unchecked_ports: f5, is_ephemeral: f6, is_shutting_down: f7, .. } => { let f0: Vec<hivemind_sections::catalog::ServiceEntry> = f0; let f1: std::collections::BTreeMap<String, hivemind_sections::CheckState> = f1; let f2: std::collections::BTreeMap<String, String> = f2; let f3: std::collections::BTreeSet<String> = f3; let f4: Vec<String> = f4; let f5: std::collections::BTreeSet<u16> = f5; let f6: bool = f6; let f7: bool = f7; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Vec<hivemind_sections::catalog::ServiceEntry>) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: std::collections::BTreeMap<String, String> = <It>::label_values(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::checks(a0); } }
    { fn call<'a>(a0: &'a It, a1: &'a hivemind_sections::catalog::ServiceEntry) { let _: _ = <It>::checks_of(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_sections::catalog::ServiceEntry) { let _: bool = <It>::awaits_check(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_sections::catalog::ServiceEntry) { let _: bool = <It>::is_flapping(a0, a1); } }
    { fn call(a0: &mut It) { let _: () = <It>::outdate_results(a0); } }
    { fn call(a0: &mut It, a1: Vec<hivemind_sections::catalog::ServiceEntry>) { let _: () = <It>::add_from_registry(a0, a1); } }
    { fn call(a0: &It) { let _: Result<(), hivemind_node::SectionError> = <It>::check_size(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_within_released_limits(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::has_only_released_options(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::names as It; };
const _: fn() = || { use hivemind_sections::catalog::names::ServiceNames as It;
    { fn content(value: It) { match value { It { with_addresses: f0, only_srv: f1, .. } => { let f0: std::collections::BTreeSet<String> = f0; let f1: std::collections::BTreeSet<String> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str, a1: &[String]) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::iter(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::names::dns_part as It;
    { fn call(a0: &str) { let _: Option<String> = It(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::names::host_of_node as It;
    { fn call(a0: &str) { let _: Option<hivemind_node::NodeName> = It(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::names::hosts_of_node as It;
    { fn call(a0: &str) { let _: _ = It(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::names::is_same_service as It;
    { fn call(a0: &str, a1: &str) { let _: bool = It(a0, a1); } } };
const _: fn() = || { use hivemind_sections::catalog::names::is_same_tag as It;
    { fn call(a0: &str, a1: &str) { let _: bool = It(a0, a1); } } };
const _: fn() = || { use hivemind_sections::catalog::names::label as It;
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::names::parse_name as It;
    { fn call(a0: &str) { let _: Result<String, hivemind_sections::dns_names::DnsNameError> = It(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::names::plain_label as It;
    { fn call(a0: &str) { let _: Option<String> = It(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::names::selects as It;
    { fn call(a0: &str, a1: &str) { let _: bool = It(a0, a1); } } };
const _: fn() = || { use hivemind_sections::catalog::Distance as It;
    { fn has<T: Clone + Default + Eq + Ord + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u16, a1: Option<&str>) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It) { let _: u16 = <It>::rank(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::Placement as It;
    { fn content(value: It) { match value { It { site: f0, distance: f1, is_on_other_ship: f2, is_out_of_reach: f3, .. } => { let f0: Option<String> = f0; let f1: hivemind_sections::catalog::Distance = f1; let f2: bool = f2; let f3: bool = f3; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: std::net::IpAddr) { let _: bool = <It>::withholds(a0, a1); } }
    { fn call(a0: &It, a1: std::net::IpAddr) { let _: bool = <It>::serves(a0, a1); } } };
const _: fn() = || { use hivemind_sections::catalog::Viewpoint as It;
    { fn call<'a>(a0: &'a hivemind_node::View, a1: Option<&'a str>) { let _: It<'a> = <It<'a>>::new(a0, a1); } }
    { fn call<'a>(a0: It<'a>) { let _: &'a hivemind_node::View = <It<'a>>::view(a0); } }
    { fn call<'a>(a0: &hivemind_node::View, a1: &hivemind_node::ViewChanges) { let _: bool = <It<'a>>::may_have_moved(a0, a1); } }
    { fn call<'a>(a0: It<'a>, a1: &hivemind_node::MemberInfo) { let _: hivemind_sections::catalog::Placement = <It<'a>>::placement_of(a0, a1); } } };
const _: fn() = || { use hivemind_sections::catalog::is_absent as It;
    { fn call(a0: &hivemind_node::View, a1: hivemind_node::NodeId) { let _: bool = It(a0, a1); } } };
const _: fn() = || { use hivemind_sections::catalog::is_site_local as It;
    { fn call(a0: std::net::IpAddr) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::nearest as It;
    { fn call<T>(a0: impl std::iter::IntoIterator<Item = T>, a1: impl std::ops::Fn(&T) -> hivemind_sections::catalog::Distance) { let _: Vec<T> = It::<T>(a0, a1); } } };
const _: fn() = || { use hivemind_sections::catalog::OutsideNode as It;
    { fn content(value: It) { match value { It { name: f0, address: f1, id: f2, datacenter: f3, meta: f4, tagged_addresses: f5, checks: f6, .. } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: String = f3; let f4: std::collections::BTreeMap<String, String> = f4; let f5: std::collections::BTreeMap<String, String> = f5; let f6: std::collections::BTreeMap<String, hivemind_sections::CheckState> = f6; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _: &str = <It>::LENT_ADDRESS; }
    { fn call(a0: &str, a1: &str) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It) { let _: String = <It>::identity(a0); } }
    { fn call<'a>(a0: impl std::iter::DoubleEndedIterator<Item = &'a It>) { let _: Option<It> = <It>::of_copies(a0); } } };
const _: fn() = || { use hivemind_sections::catalog::RegistryHost as It;
    { fn content(value: It) { match value { It { address: f0, ship: f1, outside_node: f2, is_disputed: f3, datacenter: f4, revision: f5, entries: f6, .. } => { let f0: Option<std::net::IpAddr> = f0; let f1: Option<String> = f1; let f2: Option<hivemind_sections::catalog::OutsideNode> = f2; let f3: bool = f3; let f4: Option<String> = f4; let f5: u64 = f5; let f6: Vec<hivemind_sections::catalog::ServiceEntry> = f6; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Option<std::net::IpAddr>, a1: u64, a2: Vec<hivemind_sections::catalog::ServiceEntry>) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &hivemind_node::View, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::of(a0, a1); } }
    { fn call(a0: It) { let _: Vec<u8> = <It>::encode(a0); } } };
const _: fn() = || { use hivemind_sections::ServiceSelector as It; { use hivemind_sections::catalog::ServiceSelector; }
    { fn content(value: It) { match value { It { name: f0, port: f1 } => { let f0: String = f0; let f1: Option<u16> = f1; let _: It = It { name: f0, port: f1 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + std::fmt::Debug + std::fmt::Display + std::str::FromStr>() {} has::<It>(); }
    { fn call(a0: &It, a1: &str, a2: u16) { let _: bool = <It>::selects(a0, a1, a2); } } };
const _: fn() = || { use hivemind_sections::ServiceSelectorError as It; { use hivemind_sections::catalog::ServiceSelectorError; }
    { fn content(value: It) { match value { It::Name { 0: f0 } => { let f0: hivemind_sections::dns_names::DnsNameError = f0; let _: It = It::Name { 0: f0 }; } It::Port { 0: f0 } => { let f0: String = f0; let _: It = It::Port { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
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
const _: fn() = || { use hivemind_sections::dns_names::reversed_address as It;
    { fn call(a0: &str) { let _: Option<std::net::IpAddr> = It(a0); } } };
const _: fn() = || { use hivemind_sections::HttpRoutes as It;
    { fn content(value: It) { match value { It { section: f0, near: f1, options: f2, .. } => { let f0: hivemind_sections::HttpSection = f0; let f1: std::collections::BTreeSet<usize> = f1; let f2: std::collections::BTreeMap<usize, hivemind_sections::RouteOptions> = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_sections::HttpSection, a1: std::collections::BTreeSet<usize>) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_sections::RouteOptions as It;
    { fn content(value: It) { match value { It { keepalive: f0, sticky: f1, grpc: f2, .. } => { let f0: bool = f0; let f1: bool = f1; let f2: bool = f2; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: It) { let _: bool = <It>::is_default(a0); } }
    { fn call(a0: It) { let _: _ = <It>::names(a0); } }
    { fn call(a0: &mut It, a1: It) { let _: () = <It>::include(a0, a1); } } };
const _: fn() = || { use hivemind_node::ServiceInstance as It; { use hivemind_sections::ServiceInstance; }
    { fn content(value: It) { match value { It { service: f0, host: f1, address: f2, tags: f3, weight: f4, id: f5, all_tags: f6, meta: f7, site: f8, distance: f9, other_addresses: f10, .. } => { let f0: String = f0; let f1: hivemind_node::NodeName = f1; let f2: std::net::SocketAddr = f2; let f3: Vec<String> = f3; let f4: u16 = f4; let f5: String = f5; let f6: Vec<String> = f6; let f7: std::collections::BTreeMap<String, String> = f7; let f8: Option<String> = f8; let f9: hivemind_sections::catalog::Distance = f9; let f10: Vec<std::net::IpAddr> = f10; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::ServiceInstances as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::View) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::View, a2: &hivemind_node::ViewChanges) { let _: It = <It>::update(a0, a1, a2); } }
    { fn call(a0: &It) { let _: _ = <It>::iter(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: _ = <It>::on_host(a0, a1); } }
    { fn call(a0: &It) { let _: Vec<hivemind_node::ServiceInstance> = <It>::served(a0); } }
    { fn call(a0: &It, a1: &str) { let _: Vec<&hivemind_node::ServiceInstance> = <It>::near(a0, a1); } }
    { fn call(a0: &It, a1: &str, a2: impl std::ops::FnMut(&hivemind_node::ServiceInstance) -> bool) { let _: Vec<&hivemind_node::ServiceInstance> = <It>::served_among(a0, a1, a2); } } };
const _: fn() = || { use hivemind_sections::limits as It; };
const _: fn() = || { use hivemind_sections::limits::MAX_ADDRESSES as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_CHECKS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_CHECK_OUTPUT as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_DNS_TAGS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_HEADERS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_HEADERS_PER_HOST as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_HOST_CHECKS as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_HTTP_TEXT as It;
    { let _: usize = It; } };
const _: fn() = || { use hivemind_sections::limits::MAX_INSTANCES as It;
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
const _: fn() = || { use hivemind_sections::limits::MAX_SERVICES_TEXT as It;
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
    { fn content(value: It) { match value { It::Decode { 0: f0 } => { let f0: String = f0; let _: It = It::Decode { 0: f0 }; } It::TooMany { what: f0, count: f1, max: f2 } => { let f0: &'static str = f0; let f1: usize = f1; let f2: usize = f2; let _: It = It::TooMany { what: f0, count: f1, max: f2 }; } It::TooLarge { what: f0, size: f1, max: f2 } => { let f0: &'static str = f0; let f1: usize = f1; let f2: usize = f2; let _: It = It::TooLarge { what: f0, size: f1, max: f2 }; } It::Name { 0: f0 } => { let f0: hivemind_sections::dns_names::DnsNameError = f0; let _: It = It::Name { 0: f0 }; } It::InvalidAddress { address: f0, what: f1 } => { let f0: std::net::IpAddr = f0; let f1: &'static str = f1; let _: It = It::InvalidAddress { address: f0, what: f1 }; } It::DuplicateEntry { what: f0 } => { let f0: String = f0; let _: It = It::DuplicateEntry { what: f0 }; } It::ZeroPort { name: f0 } => { let f0: String = f0; let _: It = It::ZeroPort { name: f0 }; } It::InvalidWeight { name: f0, weight: f1 } => { let f0: String = f0; let f1: u16 = f1; let _: It = It::InvalidWeight { name: f0, weight: f1 }; } It::NotAsciiServerName { name: f0 } => { let f0: String = f0; let _: It = It::NotAsciiServerName { name: f0 }; } It::InvalidServerName { name: f0, reason: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::InvalidServerName { name: f0, reason: f1 }; } It::InvalidPath { path: f0 } => { let f0: String = f0; let _: It = It::InvalidPath { path: f0 }; } It::InvalidEscape { path: f0 } => { let f0: String = f0; let _: It = It::InvalidEscape { path: f0 }; } It::InvalidCertificateName { name: f0 } => { let f0: String = f0; let _: It = It::InvalidCertificateName { name: f0 }; } It::InvalidHeader { name: f0, reason: f1 } => { let f0: String = f0; let f1: &'static str = f1; let _: It = It::InvalidHeader { name: f0, reason: f1 }; } It::InvalidCheckOutput { name: f0 } => { let f0: String = f0; let _: It = It::InvalidCheckOutput { name: f0 }; } It::InvalidTxt { name: f0 } => { let f0: String = f0; let _: It = It::InvalidTxt { name: f0 }; } It::TtlTooLong { ttl: f0 } => { let f0: u32 = f0; let _: It = It::TtlTooLong { ttl: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::limits::invalid_address_reason as It;
    { fn call(a0: std::net::IpAddr) { let _: Option<&'static str> = It(a0); } } };
const _: fn() = || { use hivemind_sections::limits::short_line as It;
    { fn call(a0: &str) { let _: String = It(a0); } } };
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
const _: fn() = || { use hivemind_sections::CheckDefinition as It;
    { fn content(value: It) { match value { It { name: f0, notes: f1, instance: f2, url: f3, interval: f4, timeout: f5, method: f6, headers: f7, accepts_any_certificate: f8, failures: f9, successes: f10, first_status: f11, remove_after: f12 } => { let f0: String = f0; let f1: String = f1; let f2: String = f2; let f3: String = f3; let f4: std::time::Duration = f4; let f5: Option<std::time::Duration> = f5; let f6: Option<String> = f6; let f7: std::collections::BTreeMap<String, String> = f7; let f8: bool = f8; let f9: u32 = f9; let f10: u32 = f10; let f11: Option<hivemind_sections::HealthStatus> = f11; let f12: Option<std::time::Duration> = f12; let _: It = It { name: f0, notes: f1, instance: f2, url: f3, interval: f4, timeout: f5, method: f6, headers: f7, accepts_any_certificate: f8, failures: f9, successes: f10, first_status: f11, remove_after: f12 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_sections::catalog::CheckKey, a1: &hivemind_sections::catalog::CheckSpec) { let _: It = <It>::of(a0, a1); } } };
const _: fn() = || { use hivemind_sections::InstanceChange as It;
    { fn content(value: It) { match value { It::Put { 0: f0, 1: f1 } => { let f0: String = f0; let f1: hivemind_sections::Instance = f1; let _: It = It::Put { 0: f0, 1: f1 }; } It::Remove { 0: f0 } => { let f0: String = f0; let _: It = It::Remove { 0: f0 }; } It::Drain { 0: f0, 1: f1 } => { let f0: String = f0; let f1: Option<String> = f1; let _: It = It::Drain { 0: f0, 1: f1 }; } It::PutCheck { 0: f0, 1: f1 } => { let f0: String = f0; let f1: hivemind_sections::CheckDefinition = f1; let _: It = It::PutCheck { 0: f0, 1: f1 }; } It::RemoveCheck { 0: f0 } => { let f0: String = f0; let _: It = It::RemoveCheck { 0: f0 }; } It::ClearChecks { 0: f0 } => { let f0: String = f0; let _: It = It::ClearChecks { 0: f0 }; } It::Report { 0: f0, 1: f1 } => { let f0: String = f0; let f1: hivemind_sections::Health = f1; let _: It = It::Report { 0: f0, 1: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::InstanceRequest as It;
    { fn content(value: It) { match value { It { changes: f0, grants: f1, dry_run: f2 } => { let f0: Vec<hivemind_sections::InstanceChange> = f0; let f1: Option<hivemind_node::Grants> = f1; let f2: bool = f2; let _: It = It { changes: f0, grants: f1, dry_run: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::InstanceResponse as It;
    { fn content(value: It) { match value { It { list: f0, seq: f1 } => { let f0: hivemind_sections::InstanceList = f0; let f1: hivemind_node::Seq = f1; let _: It = It { list: f0, seq: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::Instance as It;
    { fn content(value: It) { match value { It { name: f0, port: f1, address: f2, tags: f3, meta: f4, weight: f5, drain: f6, extra: f7 } => { let f0: String = f0; let f1: u16 = f1; let f2: String = f2; let f3: Vec<String> = f3; let f4: std::collections::BTreeMap<String, String> = f4; let f5: u16 = f5; let f6: Option<String> = f6; let f7: serde_json::map::Map<String, serde_json::value::Value> = f7; let _: It = It { name: f0, port: f1, address: f2, tags: f3, meta: f4, weight: f5, drain: f6, extra: f7 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &str) { let _: hivemind_sections::catalog::ServiceEntry = <It>::to_entry(a0, a1); } }
    { fn call(a0: It, a1: Option<hivemind_node::CredentialId>) { let _: It = <It>::registered_by(a0, a1); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::CredentialId> = <It>::credential(a0); } }
    { fn call(a0: &It) { let _: String = <It>::label(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName, a2: &[std::net::IpAddr]) { let _: Vec<std::net::IpAddr> = <It>::addresses(a0, a1, a2); } } };
const _: fn() = || { use hivemind_sections::InstanceList as It;
    { fn content(value: It) { match value { It { instances: f0, checks: f1, .. } => { let f0: std::collections::BTreeMap<String, hivemind_sections::Instance> = f0; let f1: std::collections::BTreeMap<String, hivemind_sections::CheckState> = f1; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::View, a1: hivemind_node::NodeId) { let _: It = <It>::on(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: _ = <It>::checks_of(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::services(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::ServiceSection) { let _: Vec<u8> = <It>::encode_with(a0, a1); } } };
const _: fn() = || { use hivemind_sections::ServiceChange as It;
    { fn content(value: It) { match value { It::Add { 0: f0 } => { let f0: serde_json::map::Map<String, serde_json::value::Value> = f0; let _: It = It::Add { 0: f0 }; } It::Remove { 0: f0 } => { let f0: hivemind_sections::ServiceSelector = f0; let _: It = It::Remove { 0: f0 }; } It::Drain { 0: f0, 1: f1 } => { let f0: hivemind_sections::ServiceSelector = f0; let f1: Option<hivemind_node::Label> = f1; let _: It = It::Drain { 0: f0, 1: f1 }; } It::Resume { 0: f0 } => { let f0: hivemind_sections::ServiceSelector = f0; let _: It = It::Resume { 0: f0 }; } It::Report { 0: f0, 1: f1 } => { let f0: hivemind_sections::ServiceSelector = f0; let f1: hivemind_sections::Health = f1; let _: It = It::Report { 0: f0, 1: f1 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::ServiceRequest as It;
    { fn content(value: It) { match value { It { change: f0, user: f1, dry_run: f2 } => { let f0: hivemind_sections::ServiceChange = f0; let f1: Option<u32> = f1; let f2: bool = f2; let _: It = It { change: f0, user: f1, dry_run: f2 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::RegisteredHost as It;
    { fn content(value: It) { match value { It { address: f0, revision: f1, services: f2 } => { let f0: Option<std::net::IpAddr> = f0; let f1: u64 = f1; let f2: Vec<hivemind_sections::RegisteredService> = f2; let _: It = It { address: f0, revision: f1, services: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::View, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::of(a0, a1); } }
    { fn call(a0: &It) { let _: Vec<u8> = <It>::encode(a0); } } };
const _: fn() = || { use hivemind_sections::RegisteredService as It;
    { fn content(value: It) { match value { It { service: f0, registration: f1 } => { let f0: hivemind_node::Service = f0; let f1: hivemind_sections::Registration = f1; let _: It = It { service: f0, registration: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_sections::ServiceHost as It;
    { fn content(value: It) { match value { It { name: f0, addresses: f1, readiness: f2, services: f3 } => { let f0: hivemind_node::NodeName = f0; let f1: Vec<std::net::IpAddr> = f1; let f2: Option<hivemind_sections::Readiness> = f2; let f3: Vec<(hivemind_node::Service,Option<hivemind_sections::Registration>,)> = f3; let _: It = It { name: f0, addresses: f1, readiness: f2, services: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::View) { let _: _ = <It>::ids(a0); } }
    { fn call(a0: &hivemind_node::View, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::of(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_node::ServiceSection = <It>::service_section(a0); } } };
const _: fn() = || { use hivemind_sections::ResponseFuture as It; };
const _: fn() = || { use hivemind_sections::ServiceRegistry as It;
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call<F>(a0: impl std::ops::Fn(hivemind_sections::ServiceRequest) -> F + Send + Sync + 'static) where F: std::future::Future<Output = Result<Vec<hivemind_sections::ServiceSelector>, hivemind_sections::ServiceRequestError>> + Send + 'static { let _: It = <It>::new::<F>(a0); } }
    { fn call(a0: It, a1: impl std::ops::Fn(hivemind_sections::InstanceRequest) -> hivemind_sections::ResponseFuture<hivemind_sections::InstanceResponse> + Send + Sync + 'static) { let _: It = <It>::with_instances(a0, a1); } }
    { async fn call(a0: &It, a1: hivemind_sections::InstanceRequest) { let _: Result<hivemind_sections::InstanceResponse, hivemind_sections::ServiceRequestError> = <It>::instances(a0, a1).await; } }
    { async fn call(a0: &It, a1: hivemind_sections::ServiceRequest) { let _: Result<Vec<hivemind_sections::ServiceSelector>, hivemind_sections::ServiceRequestError> = <It>::request(a0, a1).await; } }
    { fn call(a0: impl std::ops::Fn(hivemind_sections::catalog::ChangeRequest) -> hivemind_sections::ResponseFuture<hivemind_sections::catalog::ChangeResponse> + Send + Sync + 'static) { let _: It = <It>::with_handler(a0); } }
    { async fn call(a0: &It, a1: hivemind_sections::catalog::ChangeRequest) { let _: Result<hivemind_sections::catalog::ChangeResponse, hivemind_sections::ServiceRequestError> = <It>::change(a0, a1).await; } }
    { async fn call<F: std::future::Future>(a0: &It, a1: impl std::ops::FnOnce(hivemind_node::Seq) -> F) { let _: () = <It>::publish_deferred::<F>(a0, a1).await; } } };
const _: fn() = || { use hivemind_sections::ShownUrl as It;
    { fn call<'a>(a0: &'a str) { let _: It<'a> = <It<'a>>::new(a0); } } };
const _: fn() = || { use hivemind_sections::spelling as It; };
const _: fn() = || { use hivemind_sections::spelling::closest_match as It;
    { fn call<'a>(a0: &str, a1: impl std::iter::IntoIterator<Item = &'a str>) { let _: Option<&'a str> = It(a0, a1); } } };
const _: fn() = || { use hivemind_sections::Url as It;
    { fn call<'a>(a0: &'a str) { let _: Option<It<'a>> = <It<'a>>::parse(a0); } }
    { fn call<'a>(a0: &'a str) { let _: It<'a> = <It<'a>>::split(a0); } }
    { fn call<'a>(a0: &'a str) { let _: It<'a> = <It<'a>>::without_scheme(a0); } }
    { fn call<'a>(a0: &It<'a>) { let _: Option<&'a str> = <It<'a>>::scheme(a0); } }
    { fn call<'a>(a0: &It<'a>, a1: &str) { let _: bool = <It<'a>>::has_scheme(a0, a1); } }
    { fn call<'a>(a0: &It<'a>) { let _: &'a str = <It<'a>>::authority(a0); } }
    { fn call<'a>(a0: &It<'a>) { let _: Option<&'a str> = <It<'a>>::credentials(a0); } }
    { fn call<'a>(a0: &It<'a>) { let _: &'a str = <It<'a>>::address(a0); } }
    { fn call<'a>(a0: &It<'a>) { let _: &'a str = <It<'a>>::written_host(a0); } }
    { fn call<'a>(a0: &It<'a>) { let _: &'a str = <It<'a>>::host(a0); } }
    { fn call<'a>(a0: &It<'a>) { let _: Result<Option<u16>, std::num::ParseIntError> = <It<'a>>::port(a0); } }
    { fn call<'a>(a0: &It<'a>) { let _: Option<u16> = <It<'a>>::default_port(a0); } }
    { fn call<'a>(a0: &It<'a>) { let _: &'a str = <It<'a>>::rest(a0); } }
    { fn call<'a>(a0: &It<'a>) { let _: String = <It<'a>>::request_target(a0); } } };
const _: fn() = || { use hivemind_node::http::document as It;
    { fn call() { let _: serde_json::value::Value = It(); } } };
const _: fn() = || { use hivemind_node::http::HttpBindError as It;
    { fn content(value: It) { match value { It::NotLoopback { address: f0 } => { let f0: std::net::SocketAddr = f0; let _: It = It::NotLoopback { address: f0 }; } It::InUse { address: f0 } => { let f0: std::net::SocketAddr = f0; let _: It = It::InUse { address: f0 }; } It::System { address: f0, source: f1 } => { let f0: std::net::SocketAddr = f0; let f1: std::io::Error = f1; let _: It = It::System { address: f0, source: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::HttpLimits as It;
    { fn content(value: It) { match value { It { body_bytes: f0, header_bytes: f1, header_count: f2, request_timeout: f3, connections: f4, handshakes: f5, streams: f6, requests_per_second: f7, request_burst: f8, event_history: f9, heartbeat: f10, write_timeout: f11 } => { let f0: usize = f0; let f1: usize = f1; let f2: usize = f2; let f3: std::time::Duration = f3; let f4: usize = f4; let f5: usize = f5; let f6: usize = f6; let f7: u32 = f7; let f8: u32 = f8; let f9: usize = f9; let f10: std::time::Duration = f10; let f11: std::time::Duration = f11; let _: It = It { body_bytes: f0, header_bytes: f1, header_count: f2, request_timeout: f3, connections: f4, handshakes: f5, streams: f6, requests_per_second: f7, request_burst: f8, event_history: f9, heartbeat: f10, write_timeout: f11 }; } } } }
    { fn has<T: Clone + Copy + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::http::HttpSettings as It;
    { fn content(value: It) { match value { It { listen: f0, anonymous: f1, tls: f2, plaintext: f3, plaintext_anonymous: f4, allowed_hosts: f5, limits: f6, roles: f7, park_web_hooks_after: f8, other_ports: f9, metrics: f10 } => { let f0: std::net::SocketAddr = f0; let f1: hivemind_api::Anonymous = f1; let f2: Option<std::sync::Arc<rustls::server::ServerConfig>> = f2; let f3: Vec<std::net::SocketAddr> = f3; let f4: hivemind_api::Anonymous = f4; let f5: Vec<String> = f5; let f6: hivemind_node::http::HttpLimits = f6; let f7: Vec<hivemind_node::RoleSpec> = f7; let f8: std::time::Duration = f8; let f9: Vec<u16> = f9; let f10: hivemind_core::role::MetricsReader = f10; let _: It = It { listen: f0, anonymous: f1, tls: f2, plaintext: f3, plaintext_anonymous: f4, allowed_hosts: f5, limits: f6, roles: f7, park_web_hooks_after: f8, other_ports: f9, metrics: f10 }; } } } }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: &hivemind_node::NodeHandle) { let _: It = <It>::with_certificate_of(a0, a1); } } };
const _: fn() = || { use hivemind_node::http::UnixSocketError as It;
    { fn content(value: It) { match value { It::NotSocket { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::NotSocket { path: f0 }; } It::InUse { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::InUse { path: f0 }; } It::System { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::System { path: f0, source: f1 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::SourceAddress as It;
    { fn content(value: It) { match value { It::Unix { 0: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::Unix { 0: f0 }; } It::Udp { 0: f0 } => { let f0: std::net::SocketAddr = f0; let _: It = It::Udp { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::settings_file::SyslogServer as It;
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::str::FromStr>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_node::settings_file::SyslogSource as It;
    { fn content(value: It) { match value { It { domain: f0, address: f1 } => { let f0: String = f0; let f1: hivemind_node::settings_file::SourceAddress = f1; let _: It = It { domain: f0, address: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::str::FromStr>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Vec<String> = <It>::keys(a0); } } };
const _: fn() = || { use hivemind_node::settings_file::SyslogTable as It;
    { fn content(value: It) { match value { It { listen: f0, max_rate: f1, forward: f2 } => { let f0: Vec<hivemind_node::settings_file::SyslogSource> = f0; let f1: u32 = f1; let f2: Vec<hivemind_node::settings_file::SyslogServer> = f2; let _: It = It { listen: f0, max_rate: f1, forward: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::storage::OpenError as It;
    { fn content(value: It) { match value { It::NotWritable { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::NotWritable { path: f0 }; } It::NotADirectory { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::NotADirectory { path: f0 }; } It::NotADataFolder { path: f0, found: f1 } => { let f0: std::path::PathBuf = f0; let f1: String = f1; let _: It = It::NotADataFolder { path: f0, found: f1 }; } It::OtherOwner { path: f0, owner: f1, group: f2 } => { let f0: std::path::PathBuf = f0; let f1: u32 = f1; let f2: u32 = f2; let _: It = It::OtherOwner { path: f0, owner: f1, group: f2 }; } It::InUse { path: f0, by: f1 } => { let f0: std::path::PathBuf = f0; let f1: Option<u32> = f1; let _: It = It::InUse { path: f0, by: f1 }; } It::NewerFormat { found: f0, supported: f1 } => { let f0: u32 = f0; let f1: u32 = f1; let _: It = It::NewerFormat { found: f0, supported: f1 }; } It::NewerFile { file: f0, found: f1, supported: f2 } => { let f0: std::path::PathBuf = f0; let f1: u32 = f1; let f2: u32 = f2; let _: It = It::NewerFile { file: f0, found: f1, supported: f2 }; } It::Damaged { file: f0, why: f1, repair: f2 } => { let f0: std::path::PathBuf = f0; let f1: String = f1; let f2: String = f2; let _: It = It::Damaged { file: f0, why: f1, repair: f2 }; } It::DiskFull { path: f0 } => { let f0: std::path::PathBuf = f0; let _: It = It::DiskFull { path: f0 }; } It::Io { path: f0, source: f1 } => { let f0: std::path::PathBuf = f0; let f1: std::io::Error = f1; let _: It = It::Io { path: f0, source: f1 }; } _ => {} } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_supervisor::Supervisor as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: impl std::convert::Into<String>, a1: hivemind_core::role::ProblemReporter) { let _: It = <It>::new(a0, a1); } }
    { async fn call(a0: &mut It, a1: impl std::future::Future<Output = ()>, a2: impl std::future::Future) { let _: bool = <It>::must_restart(a0, a1, a2).await; } } };
const _: fn() = || { use hivemind_supervisor::Backoff as It;
    { fn has<T: Clone + Copy + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: std::time::Duration, a1: std::time::Duration) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: It, a1: u32, a2: u32) { let _: It = <It>::with_jitter(a0, a1, a2); } }
    { fn call(a0: &mut It) { let _: std::time::Duration = <It>::next_delay(a0); } }
    { fn call(a0: &It, a1: u32) { let _: std::time::Duration = <It>::delay_after(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_failing(a0); } }
    { fn call(a0: &mut It) { let _: () = <It>::reset(a0); } } };
const _: fn() = || { use hivemind_supervisor::catch_panic as It;
    { async fn call<T>(a0: impl std::future::Future<Output = T>) { let _: Result<T, String> = It::<T>(a0).await; } } };
const _: fn() = || { use hivemind_supervisor::panic_text as It;
    { fn call(a0: &(dyn std::any::Any + Send)) { let _: &str = It(a0); } } };
const _: fn() = || { use hivemind_supervisor::ProblemSources as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::role::ProblemReporter) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It, a1: hivemind_core::role::ProblemReporter) { let _: () = <It>::report_to(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_core::role::ProblemReporter = <It>::source(a0); } }
    { fn call(a0: &It, a1: impl std::convert::Into<String>) { let _: hivemind_supervisor::Supervisor = <It>::supervisor(a0, a1); } } };
const _: fn() = || { use hivemind_supervisor::TaskOwner as It;
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: Clone + Send + Sync + 'static { fn supervisor(self: &Self, _: &str) -> hivemind_supervisor::Supervisor { loop {} } fn stopping(self: &Self) -> impl std::future::Future<Output = ()> + Send { async { loop {} } } } } };
const _: fn() = || { use hivemind_supervisor::TaskRun as It; };
const _: fn() = || { use hivemind_supervisor::TaskTracker as It;
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::new(); } }
    { fn call<S: Send + 'static>(a0: &It, a1: &(impl hivemind_supervisor::TaskOwner), a2: &str, a3: S, a4: fn(&mut S) -> hivemind_supervisor::TaskRun<'_>) { let _: () = <It>::supervise::<S>(a0, a1, a2, a3, a4); } }
    { fn call(a0: &It, a1: impl std::future::Future<Output = ()> + Send + 'static) { let _: () = <It>::spawn(a0, a1); } }
    { async fn call(a0: &It) { let _: () = <It>::wait_until_empty(a0).await; } } };
const _: fn() = || { use hivemind_template::LazyList as It; };
const _: fn() = || { use hivemind_template::Template as It;
    { fn has<T: Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str, a1: String) { let _: Result<It, hivemind_template::TemplateError> = <It>::new(a0, a1); } }
    { fn call(a0: &std::path::Path, a1: String) { let _: Result<It, hivemind_template::TemplateError> = <It>::of_file(a0, a1); } }
    { fn call(a0: &mut It, a1: &'static str, a2: impl std::ops::Fn(&[serde_json::value::Value]) -> Result<serde_json::value::Value, String> + Send + Sync + 'static) { let _: () = <It>::add_function(a0, a1, a2); } }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::uses(a0, a1); } }
    { fn call(a0: &It, a1: impl serde::ser::Serialize) { let _: Result<String, hivemind_template::TemplateError> = <It>::render(a0, a1); } } };
const _: fn() = || { use hivemind_template::TemplateError as It;
    { fn content(value: It) { match value { It { name: f0, line: f1, message: f2 } => { let f0: String = f0; let f1: usize = f1; let f2: String = f2; let _: It = It { name: f0, line: f1, message: f2 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_toml_reader::Entry as It;
    { fn content<'a, 'i, 'k>(value: It<'a, 'i, 'k>) { match value { It { name: f0, offset: f1, value: f2, known: f3 } => { let f0: String = f0; let f1: usize = f1; let f3: Result<(), Option<&'k str>> = f3; let _: It<'a, 'i, 'k> = It { name: f0, offset: f1, value: f2, known: f3 }; } } } } };
const _: fn() = || { use hivemind_toml_reader::entries as It; };
const _: fn() = || { use hivemind_toml_reader::is_toml_file as It;
    { fn call(a0: &std::path::Path) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_toml_reader::key_path as It;
    { fn call(a0: &str, a1: &str) { let _: String = It(a0, a1); } } };
const _: fn() = || { use hivemind_toml_reader::line_and_column as It;
    { fn call(a0: &str, a1: usize) { let _: (usize,usize,) = It(a0, a1); } } };
const _: fn() = || { use hivemind_toml_reader::syntax_message as It;
    { fn call(a0: &str, a1: usize, a2: &str) { let _: String = It(a0, a1, a2); } } };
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
const _: fn() = || { use hivemind_types::bounded_map as It; };
const _: fn() = || { use hivemind_types::bounded_map::BoundedMap as It;
    { fn call<K: Ord + Clone, V: Clone, const LIMIT: usize>(a0: &It<K, V, LIMIT>, a1: &K) { let _: Option<&V> = <It<K, V, LIMIT>>::get(a0, a1); } }
    { fn call<K: Ord + Clone, V: Clone, const LIMIT: usize>(a0: &It<K, V, LIMIT>) { let _: usize = <It<K, V, LIMIT>>::len(a0); } }
    { fn call<K: Ord + Clone, V: Clone, const LIMIT: usize>(a0: &It<K, V, LIMIT>) { let _: bool = <It<K, V, LIMIT>>::is_empty(a0); } }
    { fn call<K: Ord + Clone, V: Clone, const LIMIT: usize>(a0: &It<K, V, LIMIT>, a1: usize) { let _: Option<(&K,&V,)> = <It<K, V, LIMIT>>::at(a0, a1); } }
    { fn call<K: Ord + Clone, V: Clone, const LIMIT: usize>(a0: &mut It<K, V, LIMIT>, a1: K, a2: V) { let _: Option<K> = <It<K, V, LIMIT>>::insert(a0, a1, a2); } } };
const _: fn() = || { use hivemind_types::caught_panic as It; };
const _: fn() = || { use hivemind_types::caught_panic::catch_panic as It;
    { fn call<T>(a0: impl std::ops::FnOnce() -> T) { let _: Result<T, String> = It::<T>(a0); } } };
const _: fn() = || { use hivemind_types::checked_text as It; };
const _: fn() = || { use hivemind_types::checked_text as It; };
const _: fn() = || { use hivemind_types::checked_text::Checked as It;
    { fn content<T, E>(value: It<T, E>) { match value { It { 0: f0 } => { let f0: fn(&str) -> Result<T, E> = f0; let _: It<T, E> = It { 0: f0 }; } } } } };
const _: fn() = || { use hivemind_core::cluster_state as It; { use hivemind_types::cluster_state; } };
const _: fn() = || { use hivemind_core::cluster_state::ClusterState as It; { use hivemind_types::cluster_state::ClusterState; }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeName, hivemind_core::cluster_state::AbsentHost> = <It>::absent_hosts(a0); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeId, hivemind_core::cluster_state::AbsentHost> = <It>::absent_by_id(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::PublicKey) { let _: Option<&hivemind_core::cluster_state::AbsentHost> = <It>::absent_by_key(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<&std::sync::Arc<hivemind_node::MemberInfo>> = <It>::host(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<&std::sync::Arc<hivemind_node::MemberInfo>> = <It>::host_by_name(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::hosts(a0); } }
    { fn call(a0: &mut It, a1: &hivemind_core::wire::event::LogEvent) { let _: Result<hivemind_node::Event, hivemind_core::cluster_state::ApplyEventError> = <It>::apply(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_node::MemberInfo) { let _: Option<()> = <It>::insert_member(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_core::cluster_state::ClusterStateCursor, a2: usize, a3: &mut Vec<u8>) { let _: Option<hivemind_core::cluster_state::ClusterStateCursor> = <It>::encode_chunk(a0, a1, a2, a3); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::PublicKey) { let _: Option<&hivemind_core::wire::site::HostDatacenter> = <It>::declared_datacenter(a0, a1); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::ids::Index> = <It>::datacenters_since(a0); } }
    { fn call(a0: &It, a1: &It) { let _: bool = <It>::shares_datacenters(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::RegionName, a2: hivemind_core::ids::GroupId) { let _: bool = <It>::may_be_deleted_region(a0, a1, a2); } }
    { fn call(a0: &It, a1: &hivemind_node::RegionName, a2: hivemind_core::ids::GroupId) { let _: bool = <It>::is_deleted_region(a0, a1, a2); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::Timing> = <It>::timing(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::stays_when_down(a0, a1); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeId, hivemind_core::ids::Index> = <It>::down_hosts(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: hivemind_core::ids::Index) { let _: bool = <It>::holds_tie(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<&hivemind_node::MemberInfo> = <It>::tied_host(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: bool = <It>::holds_local_ties_of(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: bool = <It>::holds_ties_of(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<hivemind_core::wire::timing::Reboot> = <It>::last_reboot(a0, a1); } }
    { fn call(a0: &It, a1: &It) { let _: bool = <It>::may_have_ended_ties(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::region::RegionInfo) { let _: Option<&str> = <It>::site_of_region(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: _ = <It>::local_regions(a0, a1); } }
    { fn call(a0: &It, a1: &str, a2: hivemind_node::NodeId) { let _: Option<&hivemind_core::wire::region::RegionInfo> = <It>::local_region(a0, a1, a2); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::region::RegionInfo) { let _: Option<&str> = <It>::ship_of_region(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: &hivemind_core::wire::region::RegionInfo) { let _: bool = <It>::reaches_region(a0, a1, a2); } }
    { fn call(a0: &It, a1: &str) { let _: Option<&str> = <It>::leader_site(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::RegionName, a2: Option<&hivemind_node::SiteName>) { let _: Result<(), hivemind_core::wire::command::Refusal> = <It>::check_leader_site(a0, a1, a2); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::region::RegionInfo) { let _: _ = <It>::hosts_of_region(a0, a1); } }
    { fn call(a0: &It) { let _: std::collections::BTreeMap<&hivemind_node::RegionName, std::collections::BTreeSet<hivemind_node::NodeId>> = <It>::hosts_of_regions(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: hivemind_node::NodeId) { let _: bool = <It>::can_vote_together(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: &hivemind_core::wire::region::RegionInfo) { let _: bool = <It>::fits_region(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<&str> = <It>::site_of(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_core::cluster_state::Neighborhood) { let _: Option<&str> = <It>::site_of_neighborhood(a0, a1); } }
    { fn call<'a>(a0: &'a It, a1: Option<&'a str>) { let _: _ = <It>::subscribers_in(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_aboard(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: _ = <It>::other_neighborhoods_ashore(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: hivemind_node::NodeId) { let _: bool = <It>::can_connect(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_cut_off(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::may_run_in_its_site(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_dormant(a0, a1); } }
    { fn call(a0: &It) { let _: usize = <It>::active_member_count(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: hivemind_node::NodeId) { let _: bool = <It>::has_failed_for(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::state_for(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<It> = <It>::slice_for(a0, a1); } }
    { fn call(a0: &mut It, a1: &It) { let _: () = <It>::share_memory_with(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_sufficient_for(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: Option<&hivemind_node::MemberInfo>) { let _: Vec<hivemind_node::MemberInfo> = <It>::replacements_in_lists(a0, a1, a2); } }
    { fn call(a0: &It) { let _: _ = <It>::record_regions(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::RegionName) { let _: bool = <It>::is_state_machine(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: &hivemind_node::RegionName) { let _: bool = <It>::has_installed(a0, a1, a2); } }
    { fn call(a0: &It) { let _: _ = <It>::installed_state_machines(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: &hivemind_node::RegionName) { let _: bool = <It>::takes_part(a0, a1, a2); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::region::RegionInfo) { let _: u8 = <It>::wanted_size(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::region::RegionInfo) { let _: Option<std::collections::BTreeSet<hivemind_node::NodeId>> = <It>::shared_voters(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: std::collections::BTreeSet<hivemind_node::RegionName>) { let _: Option<std::collections::BTreeSet<hivemind_node::RegionName>> = <It>::new_declaration(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<hivemind_core::ids::GroupId> = <It>::held_state_machine_for(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: bool = <It>::continues_fixed_group(a0, a1); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::ids::GroupId> = <It>::next_state_machine(a0); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: bool = <It>::has_room_for(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: usize = <It>::limit_for(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_node::RegionName) { let _: () = <It>::add_first_state_machine(a0, a1); } }
    { let _ = &<It>::TIME_AWAY_FEATURES; }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::SiteName, std::time::Duration> = <It>::times_away(a0); } }
    { fn call(a0: &It, a1: &str) { let _: Option<std::time::Duration> = <It>::time_away(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::SiteName, a2: std::time::Duration) { let _: Result<(), String> = <It>::check_time_away(a0, a1, a2); } }
    { fn call(a0: &It) { let _: &hivemind_core::cluster_state::TrustedCas = <It>::trusted_cas(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::majority_holds_ca_key(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_last_ca_key_holder(a0, a1); } }
    { fn call(a0: hivemind_core::ids::ClusterId, a1: hivemind_core::ids::Epoch, a2: hivemind_core::cluster_state::NeighborhoodLimits, a3: hivemind_node::MemberInfo) { let _: It = <It>::bootstrap(a0, a1, a2, a3); } }
    { fn call(a0: It, a1: Option<hivemind_core::ids::PublicKey>) { let _: It = <It>::with_recovery_key(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_core::wire::recovery::SignedRecovery, a2: hivemind_node::Timestamp) { let _: () = <It>::begin_generation(a0, a1, a2); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::recovery::Recovery) { let _: bool = <It>::is_continued_by(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_core::ids::Digest256) { let _: () = <It>::forget_history(a0, a1); } }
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
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Result<&hivemind_node::MemberInfo, hivemind_core::wire::command::Refusal> = <It>::require_member(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<&std::sync::Arc<hivemind_node::MemberInfo>> = <It>::member_by_name(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::PublicKey) { let _: Option<&std::sync::Arc<hivemind_node::MemberInfo>> = <It>::member_by_key(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::member_keys(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::eligible(a0); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_core::ids::NeighborhoodId, hivemind_core::cluster_state::Neighborhood> = <It>::neighborhoods(a0); } }
    { fn call(a0: &It) { let _: u32 = <It>::neighborhood_count(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::turns_at_voters(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<(hivemind_core::ids::NeighborhoodId,&hivemind_core::cluster_state::Neighborhood,)> = <It>::neighborhood_of(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::NeighborhoodId = <It>::next_neighborhood(a0); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeId, hivemind_core::wire::event::VotingStatus> = <It>::raft_members(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::voters(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_voter(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::learners(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::SectionKind) { let _: _ = <It>::listed_subscribers(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::SectionKind) { let _: _ = <It>::performers(a0, a1); } }
    { fn call<'a>(a0: &'a It, a1: &'a hivemind_node::MemberInfo) { let _: _ = <It>::missing_roles(a0, a1); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_core::cluster_state::MemberList, imbl::ordset::OrdSet<hivemind_node::NodeId>> = <It>::member_lists(a0); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeId, hivemind_node::Timestamp> = <It>::restarting(a0); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_core::ids::GroupId, hivemind_core::wire::region::RegionInfo> = <It>::regions(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::RegionName) { let _: Option<(hivemind_core::ids::GroupId,&hivemind_core::wire::region::RegionInfo,)> = <It>::region(a0, a1); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::ids::GroupId> = <It>::next_region(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::has_deleted_regions(a0); } }
    { fn call(a0: &It, a1: hivemind_core::ids::GroupId) { let _: bool = <It>::is_older_than_region(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: &hivemind_node::RegionName) { let _: bool = <It>::may_have_region(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: &hivemind_core::wire::region::RegionInfo) { let _: bool = <It>::may_recover_region(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: &hivemind_node::RegionName, a3: hivemind_core::ids::GroupId) { let _: bool = <It>::may_adopt_region(a0, a1, a2, a3); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::CredentialId, hivemind_core::wire::access::Credential> = <It>::credentials(a0); } }
    { fn call(a0: &It) { let _: &hivemind_core::cluster_state::CredentialTable = <It>::credential_table(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::Digest256) { let _: Option<(hivemind_node::CredentialId,&hivemind_core::wire::access::Credential,)> = <It>::credential_of(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::are_grants_on(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::Grants, a2: hivemind_node::Right, a3: &str, a4: &str) { let _: bool = <It>::allows(a0, a1, a2, a3, a4); } }
    { fn call(a0: &It) { let _: &imbl::ordset::OrdSet<hivemind_core::wire::feature::FeatureName> = <It>::features(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::feature::FeatureName) { let _: bool = <It>::is_held(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::control_operation::ControlOperation) { let _: Option<hivemind_core::wire::command::Refusal> = <It>::hold_conflict(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::has_feature(a0, a1); } }
    { fn call(a0: &It) { let _: usize = <It>::max_enrolled(a0); } }
    { fn call(a0: &It, a1: Option<&'static str>) { let _: Result<(), hivemind_core::wire::command::Refusal> = <It>::require_feature(a0, a1); } }
    { fn call<'a>(a0: &'a It, a1: &'a std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName>) { let _: _ = <It>::lacking(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId, a2: hivemind_node::Timestamp) { let _: bool = <It>::is_restarting(a0, a1, a2); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::NodeId> = <It>::first_restarting(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_awaited(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_lost_voter(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<hivemind_node::Timestamp> = <It>::restarting_until(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::has_failed(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::failed(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::wire::command::Command) { let _: Option<hivemind_core::wire::command::Refusal> = <It>::hold_refusal(a0, a1); } } };
const _: fn() = || { use hivemind_core::cluster_state::MAX_LISTED_MEMBERS as It; { use hivemind_types::cluster_state::MAX_LISTED_MEMBERS; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::cluster_state::MAX_MEMBER_LISTS as It; { use hivemind_types::cluster_state::MAX_MEMBER_LISTS; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::cluster_state::MemberList as It; { use hivemind_types::cluster_state::MemberList; }
    { fn content(value: It) { match value { It::Subscribers { 0: f0 } => { let f0: hivemind_node::SectionKind = f0; let _: It = It::Subscribers { 0: f0 }; } It::Role { 0: f0 } => { let f0: hivemind_node::SectionKind = f0; let _: It = It::Role { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::cluster_state::Neighborhood as It; { use hivemind_types::cluster_state::Neighborhood; }
    { fn content(value: It) { match value { It { created: f0, members: f1 } => { let f0: hivemind_core::ids::Index = f0; let f1: imbl::ordset::OrdSet<hivemind_node::NodeId> = f1; let _: It = It { created: f0, members: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::cluster_state::NeighborhoodLimits as It; { use hivemind_types::cluster_state::NeighborhoodLimits; }
    { fn content(value: It) { match value { It { max_members: f0, min_members: f1 } => { let f0: u16 = f0; let f1: u16 = f1; let _: It = It { max_members: f0, min_members: f1 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _: u16 = <It>::MAX; }
    { fn call(a0: It) { let _: usize = <It>::merged(a0); } } };
const _: fn() = || { use hivemind_core::cluster_state::Scope as It; { use hivemind_types::cluster_state::Scope; }
    { fn content(value: It) { match value { It::All {  } => { let _: It = It::All {  }; } It::Slice { 0: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::Slice { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_valid_for(a0, a1); } } };
const _: fn() = || { use hivemind_core::cluster_state::AbsentHost as It; { use hivemind_types::cluster_state::AbsentHost; }
    { fn content(value: It) { match value { It { member: f0, since: f1, .. } => { let f0: std::sync::Arc<hivemind_node::MemberInfo> = f0; let f1: hivemind_node::Timestamp = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::cluster_state::ApplyEventError as It; { use hivemind_types::cluster_state::ApplyEventError; }
    { fn content(value: It) { match value { It::Gap { expected: f0, found: f1 } => { let f0: hivemind_core::ids::Index = f0; let f1: hivemind_core::ids::Index = f1; let _: It = It::Gap { expected: f0, found: f1 }; } It::Contradiction { index: f0 } => { let f0: hivemind_core::ids::Index = f0; let _: It = It::Contradiction { index: f0 }; } It::Unknown { index: f0 } => { let f0: hivemind_core::ids::Index = f0; let _: It = It::Unknown { index: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::cluster_state::ClusterStateCursor as It; { use hivemind_types::cluster_state::ClusterStateCursor; }
    { fn content(value: It) { match value { It::Head {  } => { let _: It = It::Head {  }; } It::Members { 0: f0 } => { let f0: Option<hivemind_node::NodeId> = f0; let _: It = It::Members { 0: f0 }; } It::Neighborhoods { 0: f0 } => { let f0: Option<hivemind_core::ids::NeighborhoodId> = f0; let _: It = It::Neighborhoods { 0: f0 }; } It::Restarting { 0: f0 } => { let f0: Option<hivemind_node::NodeId> = f0; let _: It = It::Restarting { 0: f0 }; } It::Listed {  } => { let _: It = It::Listed {  }; } It::Credentials { 0: f0 } => { let f0: Option<hivemind_node::CredentialId> = f0; let _: It = It::Credentials { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::cluster_state::put_entries as It; { use hivemind_types::cluster_state::put_entries; }
    { fn call<K: Ord + Copy, V: Clone>(a0: &imbl::ordmap::OrdMap<K, V>, a1: Option<K>, a2: usize, a3: &mut Vec<u8>, a4: impl std::ops::Fn((&K,&V,), &mut Vec<u8>)) { let _: Option<K> = It::<K, V>(a0, a1, a2, a3, a4); } } };
const _: fn() = || { use hivemind_core::cluster_state::CredentialTable as It; { use hivemind_types::cluster_state::CredentialTable; }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: hivemind_node::CredentialId) { let _: bool = <It>::is_active(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::CredentialId) { let _: Option<hivemind_core::cluster_state::KnownCredential<'_>> = <It>::get(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::iter(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::Digest256, a2: hivemind_node::Timestamp) { let _: Option<(hivemind_core::cluster_state::KnownCredential<'_>,hivemind_core::cluster_state::SecretStatus,)> = <It>::find(a0, a1, a2); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::Digest256, a2: hivemind_node::Timestamp) { let _: Option<hivemind_core::cluster_state::KnownCredential<'_>> = <It>::find_valid(a0, a1, a2); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::Digest256, a2: hivemind_node::Timestamp) { let _: Option<hivemind_node::CredentialId> = <It>::find_rotated(a0, a1, a2); } }
    { fn call(a0: &It, a1: hivemind_node::Timestamp) { let _: Option<hivemind_node::CredentialId> = <It>::first_with_due_end(a0, a1); } } };
const _: fn() = || { use hivemind_core::cluster_state::KnownCredential as It; { use hivemind_types::cluster_state::KnownCredential; }
    { fn content<'a>(value: It<'a>) { match value { It { id: f0, credential: f1, terms: f2, is_active: f3, .. } => { let f0: hivemind_node::CredentialId = f0; let f1: &'a hivemind_core::wire::access::Credential = f1; let f2: &'a hivemind_core::wire::credential_terms::CredentialTerms = f2; let f3: bool = f3; } } } }
    { fn call(a0: &It<'_>, a1: hivemind_node::Timestamp) { let _: bool = <It<'_>>::has_expired(a0, a1); } } };
const _: fn() = || { use hivemind_core::cluster_state::SecretStatus as It; { use hivemind_types::cluster_state::SecretStatus; }
    { fn content(value: It) { match value { It::Current {  } => { let _: It = It::Current {  }; } It::Overlapping {  } => { let _: It = It::Overlapping {  }; } It::Replaced {  } => { let _: It = It::Replaced {  }; } It::Expired {  } => { let _: It = It::Expired {  }; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It) { let _: bool = <It>::is_valid(a0); } } };
const _: fn() = || { use hivemind_core::cluster_state::NodeIdSet as It; { use hivemind_types::cluster_state::NodeIdSet; }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: usize = <It>::len(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_empty(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::contains(a0, a1); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::NodeId> = <It>::last(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::iter(a0); } } };
const _: fn() = || { use hivemind_core::cluster_state::TrustedCas as It; { use hivemind_types::cluster_state::TrustedCas; }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<&hivemind_core::wire::certificate_authority::CertificateBytes> = <It>::current(a0); } }
    { fn call(a0: &It) { let _: Option<&hivemind_core::wire::certificate_authority::CertificateBytes> = <It>::present(a0); } }
    { fn call(a0: &It) { let _: Option<&hivemind_core::wire::certificate_authority::CertificateBytes> = <It>::cross_certificate(a0); } }
    { fn call(a0: &It) { let _: Option<&hivemind_core::wire::certificate_authority::CertificateBytes> = <It>::former(a0); } }
    { fn call(a0: &It) { let _: Option<&hivemind_core::wire::certificate_authority::NextCa> = <It>::next(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<hivemind_core::ids::Digest256> = <It>::ca_key_held_by(a0, a1); } } };
const _: fn() = || { use hivemind_core::duration_text as It; { use hivemind_types::duration_text; } };
const _: fn() = || { use hivemind_core::duration_text::DurationError as It; { use hivemind_node::settings_file::DurationError; } { use hivemind_types::duration_text::DurationError; }
    { fn content(value: It) { match value { It::NoUnit { 0: f0 } => { let f0: String = f0; let _: It = It::NoUnit { 0: f0 }; } It::Malformed { 0: f0 } => { let f0: String = f0; let _: It = It::Malformed { 0: f0 }; } It::TooLong { 0: f0 } => { let f0: String = f0; let _: It = It::TooLong { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::duration_text::format as It; { use hivemind_node::settings_file::format_duration; } { use hivemind_types::duration_text::format; }
    { fn call(a0: std::time::Duration) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_core::duration_text::parse as It; { use hivemind_node::settings_file::parse_duration; } { use hivemind_types::duration_text::parse; }
    { fn call(a0: &str) { let _: Result<std::time::Duration, hivemind_core::duration_text::DurationError> = It(a0); } } };
const _: fn() = || { use hivemind_core::duration_text::whole_seconds as It; { use hivemind_types::duration_text::whole_seconds; }
    { fn call(a0: std::time::Duration) { let _: u64 = It(a0); } } };
const _: fn() = || { use hivemind_types::encoded_as_text as It; };
const _: fn() = || { use hivemind_core::error as It; { use hivemind_types::error; } };
const _: fn() = || { use hivemind_core::error::NameError as It; { use hivemind_types::error::NameError; }
    { fn content(value: It) { match value { It::Empty {  } => { let _: It = It::Empty {  }; } It::TooLong { length: f0 } => { let f0: usize = f0; let _: It = It::TooLong { length: f0 }; } It::Character { found: f0 } => { let f0: char = f0; let _: It = It::Character { found: f0 }; } It::Hyphen {  } => { let _: It = It::Hyphen {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::raft::SnapshotError as It; { use hivemind_core::error::SnapshotError; } { use hivemind_core::groups::SnapshotError; } { use hivemind_types::error::SnapshotError; }
    { fn content(value: It) { match value { It::Version { found: f0, expected: f1 } => { let f0: Option<u8> = f0; let f1: u8 = f1; let _: It = It::Version { found: f0, expected: f1 }; } It::Malformed { 0: f0 } => { let f0: hivemind_core::error::WireError = f0; let _: It = It::Malformed { 0: f0 }; } It::Inconsistent { 0: f0 } => { let f0: &'static str = f0; let _: It = It::Inconsistent { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<hivemind_core::error::UnknownData> = <It>::unknown_data(a0); } } };
const _: fn() = || { use hivemind_core::error::UnknownData as It; { use hivemind_types::error::UnknownData; }
    { fn content(value: It) { match value { It::RaftEntry { index: f0 } => { let f0: u64 = f0; let _: It = It::RaftEntry { index: f0 }; } It::Snapshot { version: f0 } => { let f0: u8 = f0; let _: It = It::Snapshot { version: f0 }; } It::Event { index: f0 } => { let f0: u64 = f0; let _: It = It::Event { index: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::error::WireError as It; { use hivemind_types::error::WireError; }
    { fn content(value: It) { match value { It::Empty {  } => { let _: It = It::Empty {  }; } It::TooLarge { length: f0, limit: f1 } => { let f0: usize = f0; let f1: usize = f1; let _: It = It::TooLarge { length: f0, limit: f1 }; } It::Version { found: f0, supported: f1 } => { let f0: u8 = f0; let f1: u8 = f1; let _: It = It::Version { found: f0, supported: f1 }; } It::Malformed {  } => { let _: It = It::Malformed {  }; } It::Trailing { extra: f0 } => { let f0: usize = f0; let _: It = It::Trailing { extra: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids as It; { use hivemind_types::ids; } };
const _: fn() = || { use hivemind_core::ids::BootNonce as It; { use hivemind_types::ids::BootNonce; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: u32, a1: u32) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: It) { let _: u32 = <It>::count(a0); } } };
const _: fn() = || { use hivemind_core::ids::ClusterId as It; { use hivemind_types::ids::ClusterId; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids::Digest256 as It; { use hivemind_types::ids::Digest256; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: [u8; 32] = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: &It) { let _: u64 = <It>::prefix(a0); } } };
const _: fn() = || { use hivemind_core::ids::Epoch as It; { use hivemind_types::ids::Epoch; }
    { fn content(value: It) { match value { It { generation: f0, number: f1, tag: f2 } => { let f0: u16 = f0; let f1: u32 = f1; let f2: u64 = f2; let _: It = It { generation: f0, number: f1, tag: f2 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: u16, a1: u32, a2: &hivemind_core::ids::PublicKey) { let _: It = <It>::of_recovery(a0, a1, a2); } }
    { fn call(a0: &It) { let _: u32 = <It>::recovery_number(a0); } }
    { fn call(a0: It) { let _: (u16,u64,) = <It>::history(a0); } } };
const _: fn() = || { use hivemind_core::ids::GroupId as It; { use hivemind_types::ids::GroupId; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u32 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: It = <It>::CONTROL; }
    { fn call(a0: &str) { let _: It = <It>::of_state_machine(a0); } }
    { fn call(a0: It) { let _: bool = <It>::is_state_machine(a0); } }
    { fn call(a0: It) { let _: bool = <It>::is_fixed_group(a0); } }
    { fn call(a0: It) { let _: bool = <It>::has_records(a0); } }
    { fn call(a0: It) { let _: &'static str = <It>::kind(a0); } }
    { fn call(a0: It) { let _: u64 = <It>::region_number(a0); } }
    { fn call(a0: It) { let _: bool = <It>::is_created_region(a0); } }
    { fn call(a0: It) { let _: u16 = <It>::generation(a0); } }
    { let _: It = <It>::REGION_LABELS; }
    { fn call(a0: u16) { let _: It = <It>::slot(a0); } }
    { fn call(a0: It) { let _: Option<u16> = <It>::slot_number(a0); } } };
const _: fn() = || { use hivemind_core::ids::Index as It; { use hivemind_types::ids::Index; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: It) { let _: It = <It>::next(a0); } } };
const _: fn() = || { use hivemind_core::ids::NeighborhoodId as It; { use hivemind_types::ids::NeighborhoodId; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u32 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::NodeId as It; { use hivemind_core::ids::NodeId; } { use hivemind_types::ids::NodeId; }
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
const _: fn() = || { use hivemind_node::NodeName as It; { use hivemind_core::ids::NodeName; } { use hivemind_types::ids::NodeName; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &str) { let _: Result<It, hivemind_core::error::NameError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_node::Position as It; { use hivemind_core::ids::Position; } { use hivemind_types::ids::Position; }
    { fn content(value: It) { match value { It { epoch: f0, index: f1, chain: f2 } => { let f0: hivemind_core::ids::Epoch = f0; let f1: hivemind_core::ids::Index = f1; let f2: hivemind_core::ids::Digest256 = f2; let _: It = It { epoch: f0, index: f1, chain: f2 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids::ProposalId as It; { use hivemind_types::ids::ProposalId; }
    { fn content(value: It) { match value { It { node: f0, boot: f1, counter: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::BootNonce = f1; let f2: u64 = f2; let _: It = It { node: f0, boot: f1, counter: f2 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids::PublicKey as It; { use hivemind_types::ids::PublicKey; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: [u8; 32] = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids::RequestId as It; { use hivemind_types::ids::RequestId; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::SectionKind as It; { use hivemind_core::ids::SectionKind; } { use hivemind_types::ids::SectionKind; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &str) { let _: Result<It, hivemind_core::error::NameError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_node::Seq as It; { use hivemind_core::ids::Seq; } { use hivemind_types::ids::Seq; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::ids::WriteId as It; { use hivemind_types::ids::WriteId; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::injected_bug as It; { use hivemind_types::injected_bug; } };
const _: fn() = || { use hivemind_core::injected_bug::InjectedBug as It; { use hivemind_types::injected_bug::InjectedBug; } };
const _: fn() = || { use hivemind_core::keys as It; { use hivemind_types::keys; } };
const _: fn() = || { use hivemind_core::keys::Hasher as It; { use hivemind_types::keys::Hasher; }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: &[u8]) { let _: () = <It>::update(a0, a1); } }
    { fn call(a0: It) { let _: hivemind_core::ids::Digest256 = <It>::digest(a0); } } };
const _: fn() = || { use hivemind_core::keys::Keys as It; { use hivemind_types::keys::Keys; }
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: Send + Sync + 'static { fn public(self: &Self) -> hivemind_core::ids::PublicKey { loop {} } fn sign(self: &Self, _: &hivemind_core::ids::Digest256) -> hivemind_core::keys::Signature { loop {} } fn verify(self: &Self, _: &hivemind_core::ids::PublicKey, _: &hivemind_core::ids::Digest256, _: &hivemind_core::keys::Signature) -> bool { loop {} } } } };
const _: fn() = || { use hivemind_core::keys::Purpose as It; { use hivemind_types::keys::Purpose; }
    { fn content(value: It) { match value { It::Checkpoint {  } => { let _: It = It::Checkpoint {  }; } It::Config {  } => { let _: It = It::Config {  }; } It::Join {  } => { let _: It = It::Join {  }; } It::Addresses {  } => { let _: It = It::Addresses {  }; } It::Enrollment {  } => { let _: It = It::Enrollment {  }; } It::Recovery {  } => { let _: It = It::Recovery {  }; } It::Run {  } => { let _: It = It::Run {  }; } It::RunStep {  } => { let _: It = It::RunStep {  }; } It::RunReport {  } => { let _: It = It::RunReport {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It, a1: &[u8]) { let _: hivemind_core::ids::Digest256 = <It>::digest(a0, a1); } } };
const _: fn() = || { use hivemind_core::keys::Signature as It; { use hivemind_types::keys::Signature; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: [u8; 64] = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::keys::hash as It; { use hivemind_types::keys::hash; }
    { fn call(a0: &[&[u8]]) { let _: hivemind_core::ids::Digest256 = It(a0); } } };
const _: fn() = || { use hivemind_core::printable as It; { use hivemind_types::printable; } };
const _: fn() = || { use hivemind_core::printable::Printable as It; { use hivemind_types::printable::Printable; }
    { fn content<T>(value: It<T>) { match value { It { 0: f0 } => { let f0: T = f0; let _: It<T> = It { 0: f0 }; } } } } };
const _: fn() = || { use hivemind_core::printable::is_control as It; { use hivemind_types::printable::is_control; }
    { fn call(a0: char) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_core::printable::printable_lines as It; { use hivemind_types::printable::printable_lines; }
    { fn call(a0: &str) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_core::problem as It; { use hivemind_types::problem; } };
const _: fn() = || { use hivemind_core::problem::Finding as It; { use hivemind_types::problem::Finding; }
    { fn content(value: It) { match value { It { kind: f0, message: f1 } => { let f0: hivemind_core::problem::ProblemKind = f0; let f1: String = f1; let _: It = It { kind: f0, message: f1 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::problem::MAX_PROBLEMS as It; { use hivemind_types::problem::MAX_PROBLEMS; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::problem::MemberProblem as It; { use hivemind_types::problem::MemberProblem; }
    { fn content(value: It) { match value { It { member: f0, problem: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_core::problem::Problem = f1; let _: It = It { member: f0, problem: f1 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::problem::Problem as It; { use hivemind_types::problem::Problem; }
    { fn content(value: It) { match value { It { since: f0, finding: f1 } => { let f0: hivemind_node::Timestamp = f0; let f1: hivemind_core::problem::Finding = f1; let _: It = It { since: f0, finding: f1 }; } } } }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::problem::ProblemKind as It; { use hivemind_types::problem::ProblemKind; }
    { fn content(value: It) { match value { It::NoQuorum {  } => { let _: It = It::NoQuorum {  }; } It::NotAMember {  } => { let _: It = It::NotAMember {  }; } It::VoterNotFollowing {  } => { let _: It = It::VoterNotFollowing {  }; } It::FewVoters {  } => { let _: It = It::FewVoters {  }; } It::EvenVoters {  } => { let _: It = It::EvenVoters {  }; } It::DiskHangs {  } => { let _: It = It::DiskHangs {  }; } It::Unreachable {  } => { let _: It = It::Unreachable {  }; } It::AbsentHost {  } => { let _: It = It::AbsentHost {  }; } It::NotAdmitted {  } => { let _: It = It::NotAdmitted {  }; } It::MissingRole {  } => { let _: It = It::MissingRole {  }; } It::Role {  } => { let _: It = It::Role {  }; } It::Settings { .. } => { } It::Certificate {  } => { let _: It = It::Certificate {  }; } It::CopiedIdentity {  } => { let _: It = It::CopiedIdentity {  }; } It::UnconfirmedRecovery {  } => { let _: It = It::UnconfirmedRecovery {  }; } It::Region {  } => { let _: It = It::Region {  }; } It::DiskFull {  } => { let _: It = It::DiskFull {  }; } It::Recovered {  } => { let _: It = It::Recovered {  }; } It::Clock {  } => { let _: It = It::Clock {  }; } It::WebHook {  } => { let _: It = It::WebHook {  }; } It::Storage {  } => { let _: It = It::Storage {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _ = &<It>::ALL; }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } } };
const _: fn() = || { use hivemind_core::wire::command::Command as It; { use hivemind_types::wire::command::Command; }
    { fn content(value: It) { match value { It::Join { 0: f0 } => { let f0: hivemind_core::wire::member_info::SignedJoin = f0; let _: It = It::Join { 0: f0 }; } It::Leave { node: f0, reason: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::LeaveReason = f1; let _: It = It::Leave { node: f0, reason: f1 }; } It::AnnounceRestart { node: f0, grace: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: std::time::Duration = f1; let _: It = It::AnnounceRestart { node: f0, grace: f1 }; } It::FinishRestart { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::FinishRestart { node: f0 }; } It::UpdateAddresses { node: f0, seq: f1, addresses: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: u64 = f1; let f2: Vec<std::net::SocketAddr> = f2; let _: It = It::UpdateAddresses { node: f0, seq: f1, addresses: f2 }; } It::AdvanceEpoch { floor: f0 } => { let f0: hivemind_core::ids::Index = f0; let _: It = It::AdvanceEpoch { floor: f0 }; } It::CreateToken { id: f0, label: f1, permissions: f2, ttl: f3, uses: f4 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_node::Label = f1; let f2: hivemind_node::NodePermissions = f2; let f3: std::time::Duration = f3; let f4: u32 = f4; let _: It = It::CreateToken { id: f0, label: f1, permissions: f2, ttl: f3, uses: f4 }; } It::RevokeToken { id: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::RevokeToken { id: f0 }; } It::Enroll { 0: f0 } => { let f0: Box<hivemind_core::wire::access::SignedEnrollment> = f0; let _: It = It::Enroll { 0: f0 }; } It::RevokeEnrollment { key: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::RevokeEnrollment { key: f0 }; } It::CreateCredential { id: f0, credential: f1 } => { let f0: hivemind_node::CredentialId = f0; let f1: hivemind_core::wire::access::Credential = f1; let _: It = It::CreateCredential { id: f0, credential: f1 }; } It::RevokeCredential { id: f0 } => { let f0: hivemind_node::CredentialId = f0; let _: It = It::RevokeCredential { id: f0 }; } It::EnableFeature { feature: f0 } => { let f0: hivemind_core::wire::feature::FeatureName = f0; let _: It = It::EnableFeature { feature: f0 }; } It::UpdateMember { node: f0, roles: f1, voter_eligible: f2, features: f3 } => { let f0: hivemind_node::NodeId = f0; let f1: Vec<hivemind_node::RoleSpec> = f1; let f2: bool = f2; let f3: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = f3; let _: It = It::UpdateMember { node: f0, roles: f1, voter_eligible: f2, features: f3 }; } It::SetPermissions { key: f0, permissions: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_node::NodePermissions = f1; let _: It = It::SetPermissions { key: f0, permissions: f1 }; } It::SetDrained { key: f0, is_drained: f1, reason: f2 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: bool = f1; let f2: Option<hivemind_node::Label> = f2; let _: It = It::SetDrained { key: f0, is_drained: f1, reason: f2 }; } It::AddVoter { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::AddVoter { node: f0 }; } It::RemoveVoter { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::RemoveVoter { node: f0 }; } It::TransferLeadership { target: f0 } => { let f0: Option<hivemind_node::NodeId> = f0; let _: It = It::TransferLeadership { target: f0 }; } It::AnnounceCa { present: f0, next: f1 } => { let f0: hivemind_core::wire::certificate_authority::CertificateBytes = f0; let f1: hivemind_core::wire::certificate_authority::NextCa = f1; let _: It = It::AnnounceCa { present: f0, next: f1 }; } It::ReportCaKey { node: f0, authority: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::Digest256 = f1; let _: It = It::ReportCaKey { node: f0, authority: f1 }; } It::RetireCa { early: f0 } => { let f0: bool = f0; let _: It = It::RetireCa { early: f0 }; } It::ExpireRestart { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::ExpireRestart { node: f0 }; } It::ReplaceRecoveryKey { key: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::ReplaceRecoveryKey { key: f0 }; } It::ChangeCredential { id: f0, right: f1, grants: f2 } => { let f0: hivemind_node::CredentialId = f0; let f1: Option<hivemind_node::Right> = f1; let f2: hivemind_node::Grants = f2; let _: It = It::ChangeCredential { id: f0, right: f1, grants: f2 }; } It::CreateRegion { name: f0, voters: f1 } => { let f0: hivemind_node::RegionName = f0; let f1: u8 = f1; let _: It = It::CreateRegion { name: f0, voters: f1 }; } It::DeleteRegion { name: f0 } => { let f0: hivemind_node::RegionName = f0; let _: It = It::DeleteRegion { name: f0 }; } It::SetRegionVoters { group: f0, voters: f1 } => { let f0: hivemind_core::ids::GroupId = f0; let f1: std::collections::BTreeSet<hivemind_node::NodeId> = f1; let _: It = It::SetRegionVoters { group: f0, voters: f1 }; } It::ConfirmRegionVoters { node: f0, group: f1, voters: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::GroupId = f1; let f2: std::collections::BTreeSet<hivemind_node::NodeId> = f2; let _: It = It::ConfirmRegionVoters { node: f0, group: f1, voters: f2 }; } It::RecoverRegion { node: f0, group: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::GroupId = f1; let _: It = It::RecoverRegion { node: f0, group: f1 }; } It::AcknowledgeRecovery {  } => { let _: It = It::AcknowledgeRecovery {  }; } It::SwitchGrants { are_on: f0 } => { let f0: bool = f0; let _: It = It::SwitchGrants { are_on: f0 }; } It::SetClockBack { to: f0 } => { let f0: hivemind_node::Timestamp = f0; let _: It = It::SetClockBack { to: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::reports_own_change(a0); } }
    { fn call(a0: &It) { let _: Option<&'static str> = <It>::required_feature(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::wire::command::AllowedProposers = <It>::proposers(a0); } }
    { fn call(a0: &hivemind_core::wire::later_command::LaterCommand) { let _: It = <It>::carrying(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_core::wire::later_command::LaterCommand> = <It>::later(a0); } } };
const _: fn() = || { use hivemind_core::wire::feature_hold as It; { use hivemind_types::wire::feature_hold; } };
const _: fn() = || { use hivemind_core::wire::feature_hold::credential as It; { use hivemind_types::wire::feature_hold::credential; }
    { fn call(a0: &hivemind_core::wire::feature::FeatureName) { let _: hivemind_core::wire::access::Credential = It(a0); } } };
const _: fn() = || { use hivemind_core::wire::feature_hold::held_feature as It; { use hivemind_types::wire::feature_hold::held_feature; }
    { fn call(a0: hivemind_node::CredentialId, a1: &hivemind_core::wire::access::Credential) { let _: Option<hivemind_core::wire::feature::FeatureName> = It(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::feature_hold::hold as It; { use hivemind_types::wire::feature_hold::hold; }
    { fn call(a0: &hivemind_core::wire::feature::FeatureName) { let _: hivemind_core::wire::command::Command = It(a0); } } };
const _: fn() = || { use hivemind_core::wire::feature_hold::id as It; { use hivemind_types::wire::feature_hold::id; }
    { fn call(a0: &hivemind_core::wire::feature::FeatureName) { let _: hivemind_node::CredentialId = It(a0); } } };
const _: fn() = || { use hivemind_core::wire::feature_hold::release as It; { use hivemind_types::wire::feature_hold::release; }
    { fn call(a0: &hivemind_core::wire::feature::FeatureName) { let _: hivemind_core::wire::command::Command = It(a0); } } };
const _: fn() = || { use hivemind_core::wire::later_command as It; { use hivemind_types::wire::later_command; } };
const _: fn() = || { use hivemind_core::wire::later_command::LaterCommand as It; { use hivemind_types::wire::later_command::LaterCommand; }
    { fn content(value: It) { match value { It::AdoptRegion { node: f0, name: f1, size: f2, group: f3, voters: f4 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::RegionName = f1; let f2: u8 = f2; let f3: hivemind_core::ids::GroupId = f3; let f4: std::collections::BTreeSet<hivemind_node::NodeId> = f4; let _: It = It::AdoptRegion { node: f0, name: f1, size: f2, group: f3, voters: f4 }; } It::ContinueRegion { node: f0, name: f1, size: f2, replaces: f3 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::RegionName = f1; let f2: u8 = f2; let f3: Option<hivemind_core::ids::GroupId> = f3; let _: It = It::ContinueRegion { node: f0, name: f1, size: f2, replaces: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::command::Outcome as It; { use hivemind_types::wire::command::Outcome; }
    { fn content(value: It) { match value { It::Committed { position: f0 } => { let f0: hivemind_node::Position = f0; let _: It = It::Committed { position: f0 }; } It::Refused { 0: f0 } => { let f0: hivemind_core::wire::command::Refusal = f0; let _: It = It::Refused { 0: f0 }; } It::OutcomeUnknown {  } => { let _: It = It::OutcomeUnknown {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::command::Refusal as It; { use hivemind_types::wire::command::Refusal; }
    { fn content(value: It) { match value { It::NameInUse { name: f0, owner: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_core::ids::PublicKey = f1; let _: It = It::NameInUse { name: f0, owner: f1 }; } It::Revoked {  } => { let _: It = It::Revoked {  }; } It::Invalid { reason: f0 } => { let f0: String = f0; let _: It = It::Invalid { reason: f0 }; } It::NotAMember { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::NotAMember { node: f0 }; } It::StillVoter { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::StillVoter { node: f0 }; } It::Restarting { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::Restarting { node: f0 }; } It::NotEnrolled {  } => { let _: It = It::NotEnrolled {  }; } It::EnrolledAs { name: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::EnrolledAs { name: f0 }; } It::RoleNotAdmitted { role: f0 } => { let f0: hivemind_node::SectionKind = f0; let _: It = It::RoleNotAdmitted { role: f0 }; } It::VoterNotAdmitted {  } => { let _: It = It::VoterNotAdmitted {  }; } It::NoSuchToken {  } => { let _: It = It::NoSuchToken {  }; } It::TokenExpired {  } => { let _: It = It::TokenExpired {  }; } It::TokenUsedUp {  } => { let _: It = It::TokenUsedUp {  }; } It::BadProof {  } => { let _: It = It::BadProof {  }; } It::NoSuchCredential { id: f0 } => { let f0: hivemind_node::CredentialId = f0; let _: It = It::NoSuchCredential { id: f0 }; } It::StillMember { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::StillMember { node: f0 }; } It::Outdated {  } => { let _: It = It::Outdated {  }; } It::Degraded {  } => { let _: It = It::Degraded {  }; } It::Busy {  } => { let _: It = It::Busy {  }; } It::NotAVoter {  } => { let _: It = It::NotAVoter {  }; } It::FeatureUnsupported { feature: f0, members: f1 } => { let f0: hivemind_core::wire::feature::FeatureName = f0; let f1: Vec<hivemind_node::NodeName> = f1; let _: It = It::FeatureUnsupported { feature: f0, members: f1 }; } It::MissingFeatures { features: f0 } => { let f0: Vec<hivemind_core::wire::feature::FeatureName> = f0; let _: It = It::MissingFeatures { features: f0 }; } It::FeatureDisabled { feature: f0 } => { let f0: hivemind_core::wire::feature::FeatureName = f0; let _: It = It::FeatureDisabled { feature: f0 }; } It::NotEligible { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::NotEligible { node: f0 }; } It::NotVoting { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::NotVoting { node: f0 }; } It::LastVoter { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::LastVoter { node: f0 }; } It::AlreadyLeader { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::AlreadyLeader { node: f0 }; } It::NotCaughtUp { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::NotCaughtUp { node: f0 }; } It::FormerCaTrusted {  } => { let _: It = It::FormerCaTrusted {  }; } It::NoFormerCa {  } => { let _: It = It::NoFormerCa {  }; } It::CaOverlap { left: f0 } => { let f0: std::time::Duration = f0; let _: It = It::CaOverlap { left: f0 }; } It::NoTransferTarget {  } => { let _: It = It::NoTransferTarget {  }; } It::TransferFailed { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::TransferFailed { node: f0 }; } It::KindNotAdmitted { role: f0, kind: f1 } => { let f0: hivemind_node::SectionKind = f0; let f1: hivemind_node::SectionKind = f1; let _: It = It::KindNotAdmitted { role: f0, kind: f1 }; } It::Full { bytes: f0, limit: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It::Full { bytes: f0, limit: f1 }; } It::NoSuchRegion {  } => { let _: It = It::NoSuchRegion {  }; } It::RegionExists { name: f0 } => { let f0: hivemind_node::RegionName = f0; let _: It = It::RegionExists { name: f0 }; } It::RegionSize {  } => { let _: It = It::RegionSize {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::SiteName) { let _: It = <It>::site_is_fixed(a0); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::SiteName> = <It>::fixed_site(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_temporary(a0); } } };
const _: fn() = || { use hivemind_core::rng as It; { use hivemind_types::rng; } };
const _: fn() = || { use hivemind_core::rng::Rng as It; { use hivemind_types::rng::Rng; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64) { let _: It = <It>::new(a0); } }
    { fn call(a0: &mut It) { let _: It = <It>::fork(a0); } }
    { fn call(a0: &mut It) { let _: u64 = <It>::next(a0); } }
    { fn call(a0: &mut It, a1: u64) { let _: u64 = <It>::below(a0, a1); } }
    { fn call(a0: &mut It, a1: u32) { let _: bool = <It>::chance_ppm(a0, a1); } }
    { fn call(a0: &mut It, a1: std::time::Duration) { let _: std::time::Duration = <It>::duration_below(a0, a1); } }
    { fn call<T: Clone>(a0: &mut It, a1: &[T], a2: usize) { let _: Vec<T> = <It>::sample::<T>(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::rng::split_mix as It; { use hivemind_types::rng::split_mix; }
    { fn call(a0: &mut u64) { let _: u64 = It(a0); } } };
const _: fn() = || { use hivemind_core::role as It; { use hivemind_types::role; } };
const _: fn() = || { use hivemind_core::role::AnyDesiredState as It; { use hivemind_types::role::AnyDesiredState; } };
const _: fn() = || { use hivemind_node::Role as It; { use hivemind_core::role::Role; } { use hivemind_types::role::Role; }
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: Send + 'static { type Desired = Other::Desired; fn spec(self: &Self) -> hivemind_node::RoleSpec { loop {} } fn desired(self: &Self, _: &hivemind_node::View) -> Self::Desired { loop {} } } struct All<Other>(Other); impl<Other: It> It for All<Other> where Self: Send + 'static { type Desired = Other::Desired; fn spec(self: &Self) -> hivemind_node::RoleSpec { loop {} } fn desired(self: &Self, _: &hivemind_node::View) -> Self::Desired { loop {} } fn host_labels(self: &Self) -> Vec<String> { loop {} } fn update(self: &Self, _: &hivemind_node::View, _: &hivemind_node::ViewChanges, _: &Self::Desired) -> Self::Desired { loop {} } fn on_event(self: &mut Self, _: hivemind_core::role::RoleEvent<'_>, _: &hivemind_node::View, _: &mut hivemind_core::role::RoleRequests) { loop {} } } } };
const _: fn() = || { use hivemind_core::role::RoleEvent as It; { use hivemind_types::role::RoleEvent; }
    { fn content<'a>(value: It<'a>) { match value { It::Member {  } => { let _: It<'a> = It::Member {  }; } It::Event { 0: f0 } => { let f0: &'a hivemind_node::Event = f0; let _: It<'a> = It::Event { 0: f0 }; } It::Outcome { request: f0, outcome: f1 } => { let f0: hivemind_core::ids::RequestId = f0; let f1: &'a hivemind_core::wire::command::Outcome = f1; let _: It<'a> = It::Outcome { request: f0, outcome: f1 }; } } } } };
const _: fn() = || { use hivemind_core::role::RoleRequests as It; { use hivemind_types::role::RoleRequests; }
    { fn content(value: It) { match value { It { publish: f0, propose: f1, .. } => { let f0: Vec<hivemind_core::wire::host_config::Section> = f0; let f1: Vec<(hivemind_core::ids::RequestId,hivemind_core::wire::command::Command,)> = f1; } } } }
    { fn has<T: Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &mut It, a1: impl std::iter::IntoIterator<Item = hivemind_core::wire::host_config::Section>) { let _: () = <It>::publish(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_core::ids::RequestId, a2: hivemind_core::wire::command::Command) { let _: () = <It>::propose(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::role::AnyApply as It; { use hivemind_types::role::AnyApply; }
    { struct Required<Other>(Other); impl<Other: It> It for Required<Other> where Self: Send { fn start(self: &mut Self, _: hivemind_node::RoleContext) -> std::pin::Pin<Box<dyn std::future::Future<Output = Result<(), hivemind_core::role::BoxError>> + Send + '_>> { loop {} } fn apply(self: &mut Self, _: hivemind_core::role::AnyDesiredState) -> std::pin::Pin<Box<dyn std::future::Future<Output = Result<(), hivemind_core::role::BoxError>> + Send + '_>> { loop {} } fn stop(self: &mut Self) -> std::pin::Pin<Box<dyn std::future::Future<Output = ()> + Send + '_>> { loop {} } fn metrics(self: &Self) -> hivemind_core::role::MetricsReader { loop {} } fn handle(self: &Self) -> Option<hivemind_core::role::RoleHandle> { loop {} } fn check(self: &Self, _: bool) -> Vec<hivemind_core::role::Check> { loop {} } } } };
const _: fn() = || { use hivemind_node::Apply as It; { use hivemind_core::role::Apply; } { use hivemind_types::role::Apply; }
    { struct Required<Other>(Other); impl<D, Other: It<D>> It<D> for Required<Other> where Self: Send + 'static { type Error = Other::Error; fn apply(self: &mut Self, _: std::sync::Arc<D>) -> impl std::future::Future<Output = Result<(), Self::Error>> + Send { async { loop {} } } } struct All<Other>(Other); impl<D, Other: It<D>> It<D> for All<Other> where Self: Send + 'static { type Error = Other::Error; fn apply(self: &mut Self, _: std::sync::Arc<D>) -> impl std::future::Future<Output = Result<(), Self::Error>> + Send { async { loop {} } } fn start(self: &mut Self, _: hivemind_node::RoleContext) -> impl std::future::Future<Output = Result<(), Self::Error>> + Send { async { loop {} } } fn stop(self: &mut Self) -> impl std::future::Future<Output = ()> + Send { async { loop {} } } fn metrics(self: &Self) -> hivemind_core::role::MetricsReader { loop {} } fn handle(self: &Self) -> Option<hivemind_core::role::RoleHandle> { loop {} } fn check(self: &Self, _: bool) -> Vec<hivemind_core::role::Check> { loop {} } } } };
const _: fn() = || { use hivemind_core::role::BoxError as It; { use hivemind_types::role::BoxError; } };
const _: fn() = || { use hivemind_core::role::Check as It; { use hivemind_types::role::Check; }
    { fn content(value: It) { match value { It { status: f0, message: f1 } => { let f0: hivemind_core::role::CheckStatus = f0; let f1: String = f1; let _: It = It { status: f0, message: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::CheckStatus as It; { use hivemind_types::role::CheckStatus; }
    { fn content(value: It) { match value { It::Ok {  } => { let _: It = It::Ok {  }; } It::Warn {  } => { let _: It = It::Warn {  }; } It::Fail {  } => { let _: It = It::Fail {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::Metric as It; { use hivemind_types::role::Metric; }
    { fn content(value: It) { match value { It { name: f0, help: f1, value: f2 } => { let f0: &'static str = f0; let f1: &'static str = f1; let f2: u64 = f2; let _: It = It { name: f0, help: f1, value: f2 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::MetricsReader as It; { use hivemind_types::role::MetricsReader; }
    { fn has<T: Clone + Default + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: impl std::ops::Fn() -> Vec<hivemind_core::role::Metric> + Send + Sync + 'static) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_core::role::Metric> = <It>::read(a0); } } };
const _: fn() = || { use hivemind_core::role::ProblemReporter as It; { use hivemind_types::role::ProblemReporter; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: impl std::ops::Fn(Vec<String>) + Send + Sync + 'static) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It, a1: Vec<String>) { let _: () = <It>::set(a0, a1); } }
    { fn call(a0: &It, a1: &str, a2: impl std::iter::IntoIterator<Item = String>) { let _: () = <It>::set_named(a0, a1, a2); } }
    { let _ = It::report; } };
const _: fn() = || { use hivemind_core::role::PublishSectionsError as It; { use hivemind_types::role::PublishSectionsError; }
    { fn content(value: It) { match value { It::Stopped {  } => { let _: It = It::Stopped {  }; } It::Refused { 0: f0 } => { let f0: Box<dyn std::error::Error + Send + Sync> = f0; let _: It = It::Refused { 0: f0 }; } } } }
    { fn has<T: Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Publisher as It; { use hivemind_core::role::Publisher; } { use hivemind_types::role::Publisher; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call<F>(a0: impl std::ops::Fn(Vec<hivemind_core::wire::host_config::Section>) -> F + Send + Sync + 'static) where F: std::future::Future<Output = Result<hivemind_node::Seq, hivemind_core::role::PublishSectionsError>> + Send + 'static { let _: It = <It>::new::<F>(a0); } }
    { async fn call(a0: &It, a1: Vec<hivemind_core::wire::host_config::Section>) { let _: Result<hivemind_node::Seq, hivemind_core::role::PublishSectionsError> = <It>::publish(a0, a1).await; } } };
const _: fn() = || { use hivemind_node::RoleContext as It; { use hivemind_core::role::RoleContext; } { use hivemind_types::role::RoleContext; }
    { fn content(value: It) { match value { It { name: f0, data_dir: f1, addresses: f2, publisher: f3, problems: f4 } => { let f0: hivemind_node::NodeName = f0; let f1: Option<std::path::PathBuf> = f1; let f2: Vec<std::net::IpAddr> = f2; let f3: hivemind_node::Publisher = f3; let f4: hivemind_core::role::ProblemReporter = f4; let _: It = It { name: f0, data_dir: f1, addresses: f2, publisher: f3, problems: f4 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::RoleHandle as It; { use hivemind_types::role::RoleHandle; } };
const _: fn() = || { use hivemind_core::role::GivenSetting as It; { use hivemind_types::role::GivenSetting; }
    { fn content(value: It) { match value { It { role: f0, name: f1, value: f2 } => { let f0: String = f0; let f1: &'static str = f1; let f2: hivemind_core::role::SettingValue = f2; let _: It = It { role: f0, name: f1, value: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &[hivemind_core::role::RoleDescriptor], a1: &str) { let _: Result<It, String> = <It>::parse(a0, a1); } } };
const _: fn() = || { use hivemind_core::role::RoleDescriptor as It; { use hivemind_types::role::RoleDescriptor; }
    { fn content(value: It) { match value { It { summary: f0, spec: f1, settings: f2, create: f3 } => { let f0: &'static str = f0; let f1: fn() -> hivemind_node::RoleSpec = f1; let f2: fn() -> Vec<hivemind_core::role::Setting> = f2; let f3: fn(&hivemind_core::role::RoleSettings) -> Result<hivemind_node::InstalledRole, hivemind_core::role::SettingError> = f3; let _: It = It { summary: f0, spec: f1, settings: f2, create: f3 }; } } } }
    { fn has<T: Clone + Copy + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: String = <It>::name(a0); } }
    { fn call<'a>(a0: &'a [It], a1: &str) { let _: Option<&'a It> = <It>::find(a0, a1); } } };
const _: fn() = || { use hivemind_node::InstalledRole as It; { use hivemind_core::role::InstalledRole; } { use hivemind_types::role::InstalledRole; }
    { fn has<T: Send + std::fmt::Debug>() {} has::<It>(); }
    { fn call<R: hivemind_node::Role>(a0: R) { let _: It = <It>::new::<R>(a0); } }
    { fn call(a0: &mut It) { let _: Option<Box<dyn hivemind_core::role::AnyApply>> = <It>::take_apply(a0); } }
    { fn call(a0: &It) { let _: &hivemind_node::RoleSpec = <It>::spec(a0); } }
    { fn call(a0: &It) { let _: &[String] = <It>::host_labels(a0); } } };
const _: fn() = || { use hivemind_core::role::DesiredState as It; { use hivemind_types::role::DesiredState; }
    { fn content(value: It) { match value { It { role: f0, desired: f1 } => { let f0: usize = f0; let f1: hivemind_core::role::AnyDesiredState = f1; let _: It = It { role: f0, desired: f1 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::InstalledRoles as It; { use hivemind_types::role::InstalledRoles; }
    { fn has<T: Default + Send + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Vec<hivemind_node::InstalledRole>) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: Vec<hivemind_node::RoleSpec> = <It>::specs(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::statuses(a0); } }
    { fn call(a0: &mut It, a1: hivemind_node::ViewChanges) { let _: bool = <It>::add_changes(a0, a1); } }
    { fn call(a0: &mut It, a1: &hivemind_node::View, a2: hivemind_core::time::Time) { let _: Vec<hivemind_core::role::DesiredState> = <It>::update(a0, a1, a2); } }
    { fn call(a0: &mut It, a1: hivemind_core::time::Time) { let _: Option<hivemind_core::time::Time> = <It>::next_retry(a0, a1); } }
    { fn call(a0: &mut It, a1: hivemind_core::role::RoleEvent<'_>, a2: &hivemind_node::View, a3: hivemind_core::time::Time) { let _: Vec<(usize,hivemind_core::role::RoleRequests,)> = <It>::handle_event(a0, a1, a2, a3); } }
    { fn call(a0: &mut It, a1: usize, a2: hivemind_core::role::RoleEvent<'_>, a3: &hivemind_node::View, a4: hivemind_core::time::Time) { let _: hivemind_core::role::RoleRequests = <It>::handle_event_for(a0, a1, a2, a3, a4); } } };
const _: fn() = || { use hivemind_node::RoleStatus as It; { use hivemind_core::role::RoleStatus; } { use hivemind_types::role::RoleStatus; }
    { fn content(value: It) { match value { It { panics: f0, failing: f1 } => { let f0: u64 = f0; let f1: Option<String> = f1; let _: It = It { panics: f0, failing: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::role::RoleSettings as It; { use hivemind_types::role::RoleSettings; }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &[hivemind_core::role::Setting]) { let _: It = <It>::defaults(a0); } }
    { fn call(a0: &mut It, a1: &'static str, a2: hivemind_core::role::SettingValue) { let _: () = <It>::set(a0, a1, a2); } }
    { fn call<'a, T>(a0: &'a It, a1: &'static str, a2: impl std::ops::FnOnce(&'a hivemind_core::role::SettingValue) -> Result<T, String>) { let _: Result<T, hivemind_core::role::SettingError> = <It>::get::<T>(a0, a1, a2); } }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::contains(a0, a1); } } };
const _: fn() = || { use hivemind_core::role::Setting as It; { use hivemind_types::role::Setting; }
    { fn content(value: It) { match value { It { name: f0, default: f1, help: f2 } => { let f0: &'static str = f0; let f1: Option<hivemind_core::role::SettingValue> = f1; let f2: &'static str = f2; let _: It = It { name: f0, default: f1, help: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &'static str, a1: impl std::convert::Into<hivemind_core::role::SettingValue>, a2: &'static str) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &'static str, a1: &'static str) { let _: It = <It>::without_default(a0, a1); } } };
const _: fn() = || { use hivemind_core::role::SettingError as It; { use hivemind_types::role::SettingError; }
    { fn content(value: It) { match value { It { name: f0, problem: f1 } => { let f0: &'static str = f0; let f1: String = f1; let _: It = It { name: f0, problem: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &'static str, a1: impl std::string::ToString) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_core::role::SettingValue as It; { use hivemind_types::role::SettingValue; }
    { fn content(value: It) { match value { It::Text { 0: f0 } => { let f0: String = f0; let _: It = It::Text { 0: f0 }; } It::Boolean { 0: f0 } => { let f0: bool = f0; let _: It = It::Boolean { 0: f0 }; } It::Integer { 0: f0 } => { let f0: i64 = f0; let _: It = It::Integer { 0: f0 }; } It::List { 0: f0 } => { let f0: Vec<It> = f0; let _: It = It::List { 0: f0 }; } It::Unsupported { 0: f0 } => { let f0: &'static str = f0; let _: It = It::Unsupported { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); }
    { fn call(a0: &str, a1: Option<&It>) { let _: It = <It>::parse(a0, a1); } }
    { fn call(a0: &It, a1: &str) { let _: Result<&str, String> = <It>::text(a0, a1); } }
    { fn call(a0: &It) { let _: Result<std::path::PathBuf, String> = <It>::path(a0); } }
    { fn call(a0: &It) { let _: Result<bool, String> = <It>::boolean(a0); } }
    { fn call(a0: &It, a1: std::ops::RangeInclusive<u32>) { let _: Result<u32, String> = <It>::integer(a0, a1); } }
    { fn call(a0: &It, a1: std::ops::RangeInclusive<std::time::Duration>) { let _: Result<std::time::Duration, String> = <It>::duration(a0, a1); } }
    { fn call(a0: &It, a1: u64, a2: u64) { let _: Result<u64, String> = <It>::size(a0, a1, a2); } }
    { fn call(a0: &It) { let _: Result<Vec<String>, String> = <It>::texts(a0); } }
    { fn call(a0: &It, a1: u16) { let _: Result<std::net::SocketAddr, String> = <It>::address(a0, a1); } }
    { fn call(a0: &It, a1: u16) { let _: Result<Vec<std::net::SocketAddr>, String> = <It>::addresses(a0, a1); } } };
const _: fn() = || { use hivemind_core::role::parse_address as It; { use hivemind_types::role::parse_address; }
    { fn call(a0: &str, a1: u16) { let _: Result<std::net::SocketAddr, String> = It(a0, a1); } } };
const _: fn() = || { use hivemind_core::settings as It; { use hivemind_types::settings; } };
const _: fn() = || { use hivemind_core::settings::ConfigSettings as It; { use hivemind_types::settings::ConfigSettings; }
    { fn content(value: It) { match value { It { offer_subscribers: f0, offer_neighbors: f1, offer_retry: f2, forward_fanout: f3, compare_interval: f4, seq_block: f5, early_configs: f6, batch_bytes: f7 } => { let f0: usize = f0; let f1: usize = f1; let f2: std::time::Duration = f2; let f3: usize = f3; let f4: std::time::Duration = f4; let f5: u64 = f5; let f6: usize = f6; let f7: usize = f7; let _: It = It { offer_subscribers: f0, offer_neighbors: f1, offer_retry: f2, forward_fanout: f3, compare_interval: f4, seq_block: f5, early_configs: f6, batch_bytes: f7 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::settings::ControlSettings as It; { use hivemind_types::settings::ControlSettings; }
    { fn content(value: It) { match value { It { voters: f0, replace_after: f1, max_state_bytes: f2, leader_heartbeat_interval: f3, voter_degraded_after: f4, degraded_after: f5, failure_reporters: f6, failure_report_window: f7, max_leaves: f8, leave_window: f9, compact_after_events: f10, neighborhoods: f11, admission: f12, recovery_key: f13 } => { let f0: usize = f0; let f1: std::time::Duration = f1; let f2: usize = f2; let f3: std::time::Duration = f3; let f4: std::time::Duration = f4; let f5: std::time::Duration = f5; let f6: usize = f6; let f7: std::time::Duration = f7; let f8: usize = f8; let f9: std::time::Duration = f9; let f10: u64 = f10; let f11: hivemind_core::cluster_state::NeighborhoodLimits = f11; let f12: hivemind_core::wire::access::AdmissionPolicy = f12; let f13: Option<hivemind_core::ids::PublicKey> = f13; let _: It = It { voters: f0, replace_after: f1, max_state_bytes: f2, leader_heartbeat_interval: f3, voter_degraded_after: f4, degraded_after: f5, failure_reporters: f6, failure_report_window: f7, max_leaves: f8, leave_window: f9, compact_after_events: f10, neighborhoods: f11, admission: f12, recovery_key: f13 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: usize) { let _: usize = <It>::voters_among(a0, a1); } } };
const _: fn() = || { use hivemind_core::settings::EventSettings as It; { use hivemind_types::settings::EventSettings; }
    { fn content(value: It) { match value { It { tail_bytes: f0, voter_tail_bytes: f1, push_fanout: f2, push_neighbors: f3, push_rate: f4, announce_interval: f5, announce_neighbors: f6, announce_remote_peers: f7, pull_jitter: f8, pull_timeout: f9, range_bytes: f10, pull_bytes_per_second: f11, pull_bytes_per_second_per_peer: f12, distrust_period: f13 } => { let f0: usize = f0; let f1: usize = f1; let f2: usize = f2; let f3: usize = f3; let f4: usize = f4; let f5: std::time::Duration = f5; let f6: usize = f6; let f7: usize = f7; let f8: std::time::Duration = f8; let f9: std::time::Duration = f9; let f10: usize = f10; let f11: usize = f11; let f12: usize = f12; let f13: std::time::Duration = f13; let _: It = It { tail_bytes: f0, voter_tail_bytes: f1, push_fanout: f2, push_neighbors: f3, push_rate: f4, announce_interval: f5, announce_neighbors: f6, announce_remote_peers: f7, pull_jitter: f8, pull_timeout: f9, range_bytes: f10, pull_bytes_per_second: f11, pull_bytes_per_second_per_peer: f12, distrust_period: f13 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::settings::MembershipSettings as It; { use hivemind_types::settings::MembershipSettings; }
    { fn content(value: It) { match value { It { probe_period: f0, probe_timeout: f1, indirect_probes: f2, suspicion_timeout: f3, gossip_period: f4, gossip_fanout: f5, max_transmissions: f6, confirm_pings: f7, confirm_interval: f8, failure_report_interval: f9, overlap_period: f10, sampled_peers: f11, sample_period: f12, sample_timeout: f13, keepalive_interval: f14 } => { let f0: std::time::Duration = f0; let f1: std::time::Duration = f1; let f2: usize = f2; let f3: std::time::Duration = f3; let f4: std::time::Duration = f4; let f5: usize = f5; let f6: u8 = f6; let f7: u32 = f7; let f8: std::time::Duration = f8; let f9: std::time::Duration = f9; let f10: std::time::Duration = f10; let f11: usize = f11; let f12: std::time::Duration = f12; let f13: std::time::Duration = f13; let f14: std::time::Duration = f14; let _: It = It { probe_period: f0, probe_timeout: f1, indirect_probes: f2, suspicion_timeout: f3, gossip_period: f4, gossip_fanout: f5, max_transmissions: f6, confirm_pings: f7, confirm_interval: f8, failure_report_interval: f9, overlap_period: f10, sampled_peers: f11, sample_period: f12, sample_timeout: f13, keepalive_interval: f14 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::settings::RaftSettings as It; { use hivemind_types::settings::RaftSettings; }
    { fn content(value: It) { match value { It { tick: f0, election_ticks: f1, heartbeat_ticks: f2, snapshot_entries: f3, max_proposals: f4, proposal_timeout: f5 } => { let f0: std::time::Duration = f0; let f1: usize = f1; let f2: usize = f2; let f3: u64 = f3; let f4: usize = f4; let f5: std::time::Duration = f5; let _: It = It { tick: f0, election_ticks: f1, heartbeat_ticks: f2, snapshot_entries: f3, max_proposals: f4, proposal_timeout: f5 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::settings::RegionSettings as It; { use hivemind_types::settings::RegionSettings; }
    { fn content(value: It) { match value { It { max_bytes: f0, min_free_bytes: f1 } => { let f0: u64 = f0; let f1: u64 = f1; let _: It = It { max_bytes: f0, min_free_bytes: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Settings as It; { use hivemind_core::settings::Settings; } { use hivemind_types::settings::Settings; }
    { fn content(value: It) { match value { It { membership: f0, raft: f1, control: f2, events: f3, configs: f4, regions: f5, role_update_delay: f6, admission_retry: f7, duplicate_after: f8, features: f9, .. } => { let f0: hivemind_core::settings::MembershipSettings = f0; let f1: hivemind_core::settings::RaftSettings = f1; let f2: hivemind_core::settings::ControlSettings = f2; let f3: hivemind_core::settings::EventSettings = f3; let f4: hivemind_core::settings::ConfigSettings = f4; let f5: hivemind_core::settings::RegionSettings = f5; let f6: std::time::Duration = f6; let f7: std::time::Duration = f7; let f8: std::time::Duration = f8; let f9: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = f9; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::one_machine(); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::Location> = <It>::location(a0); } }
    { fn call(a0: &mut It, a1: Option<&hivemind_node::Location>) { let _: () = <It>::set_location(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_core::injected_bug::InjectedBug) { let _: bool = <It>::has_bug(a0, a1); } } };
const _: fn() = || { use hivemind_core::settings::odd_voters as It; { use hivemind_types::settings::odd_voters; }
    { fn call(a0: usize) { let _: usize = It(a0); } } };
const _: fn() = || { use hivemind_core::size_text as It; { use hivemind_types::size_text; } };
const _: fn() = || { use hivemind_core::size_text::SizeError as It; { use hivemind_types::size_text::SizeError; }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::size_text::format as It; { use hivemind_types::size_text::format; }
    { fn call(a0: u64) { let _: String = It(a0); } } };
const _: fn() = || { use hivemind_core::size_text::parse as It; { use hivemind_types::size_text::parse; }
    { fn call(a0: &str) { let _: Result<u64, hivemind_core::size_text::SizeError> = It(a0); } } };
const _: fn() = || { use hivemind_core::text_file as It; { use hivemind_types::text_file; } };
const _: fn() = || { use hivemind_core::text_file::NotText as It; { use hivemind_types::text_file::NotText; }
    { fn content(value: It) { match value { It { offset: f0, .. } => { let f0: usize = f0; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::text_file::decode as It; { use hivemind_types::text_file::decode; }
    { fn call(a0: &[u8]) { let _: Result<std::borrow::Cow<'_, str>, hivemind_core::text_file::NotText> = It(a0); } } };
const _: fn() = || { use hivemind_core::text_file::is_invisible as It; { use hivemind_types::text_file::is_invisible; }
    { fn call(a0: char) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_core::text_file::lookalike_advice as It; { use hivemind_types::text_file::lookalike_advice; }
    { fn call(a0: &str) { let _: Option<String> = It(a0); } } };
const _: fn() = || { use hivemind_core::text_file::trimmed as It; { use hivemind_types::text_file::trimmed; }
    { fn call(a0: &str) { let _: &str = It(a0); } } };
const _: fn() = || { use hivemind_core::time as It; { use hivemind_types::time; } };
const _: fn() = || { use hivemind_core::time::Now as It; { use hivemind_types::time::Now; }
    { fn content(value: It) { match value { It { time: f0, wall: f1 } => { let f0: hivemind_core::time::Time = f0; let f1: hivemind_node::Timestamp = f1; let _: It = It { time: f0, wall: f1 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::time::Time as It; { use hivemind_types::time::Time; }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); }
    { let _: It = <It>::ZERO; }
    { fn call(a0: std::time::Duration) { let _: It = <It>::from_origin(a0); } }
    { fn call(a0: It) { let _: std::time::Duration = <It>::since_origin(a0); } }
    { fn call(a0: It, a1: It) { let _: std::time::Duration = <It>::since(a0, a1); } } };
const _: fn() = || { use hivemind_node::Timestamp as It; { use hivemind_core::time::Timestamp; } { use hivemind_types::time::Timestamp; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::view as It; { use hivemind_types::view; } };
const _: fn() = || { use hivemind_core::view::Availability as It; { use hivemind_types::view::Availability; }
    { fn content(value: It) { match value { It::Up {  } => { let _: It = It::Up {  }; } It::Restarting {  } => { let _: It = It::Restarting {  }; } It::Down {  } => { let _: It = It::Down {  }; } It::Drained {  } => { let _: It = It::Drained {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Condition as It; { use hivemind_core::view::Condition; } { use hivemind_types::view::Condition; }
    { fn content(value: It) { match value { It { degraded: f0, stale: f1, incomplete: f2 } => { let f0: bool = f0; let f1: bool = f1; let f2: bool = f2; let _: It = It { degraded: f0, stale: f1, incomplete: f2 }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::View as It; { use hivemind_core::view::View; } { use hivemind_types::view::View; }
    { fn content(value: It) { match value { It { node: f0, cluster_state: f1, configs: f2, registered: f3, unreachable: f4, condition: f5 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::cluster_state::ClusterState = f1; let f2: imbl::ordmap::OrdMap<hivemind_node::NodeId, std::sync::Arc<hivemind_core::wire::host_config::SignedConfig>> = f2; let f3: imbl::ordmap::OrdMap<hivemind_node::NodeId, bytes::Bytes> = f3; let f4: imbl::ordset::OrdSet<hivemind_node::NodeId> = f4; let f5: hivemind_node::Condition = f5; let _: It = It { node: f0, cluster_state: f1, configs: f2, registered: f3, unreachable: f4, condition: f5 }; } } } }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: _ = <It>::members(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<&hivemind_node::MemberInfo> = <It>::member(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<&hivemind_node::MemberInfo> = <It>::member_by_name(a0, a1); } }
    { fn call(a0: &It) { let _: _ = <It>::hosts(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<&std::sync::Arc<hivemind_core::wire::host_config::SignedConfig>> = <It>::config_of(a0, a1); } }
    { fn call(a0: &It) { let _: &imbl::ordmap::OrdMap<hivemind_node::NodeId, std::sync::Arc<hivemind_core::wire::host_config::SignedConfig>> = <It>::last_configs(a0); } }
    { fn call(a0: &mut It, a1: imbl::ordmap::OrdMap<hivemind_node::NodeId, std::sync::Arc<hivemind_core::wire::host_config::SignedConfig>>) { let _: () = <It>::set_last_configs(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_reachable(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::has_failed(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::is_restarting(a0, a1); } }
    { fn call(a0: &mut It, a1: imbl::ordset::OrdSet<hivemind_node::NodeId>) { let _: () = <It>::set_overdue_restarts(a0, a1); } }
    { fn call(a0: &It) { let _: Option<&str> = <It>::site(a0); } }
    { fn call(a0: &It, a1: Option<&str>) { let _: usize = <It>::site_rank(a0, a1); } }
    { fn call(a0: &mut It, a1: std::sync::Arc<[Option<hivemind_node::SiteName>]>) { let _: () = <It>::set_nearest_sites(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: Option<hivemind_node::NodeId> = <It>::home_voter_of(a0, a1); } }
    { fn call(a0: &mut It, a1: imbl::ordmap::OrdMap<hivemind_node::NodeId, hivemind_node::NodeId>) { let _: () = <It>::set_home_voters(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: hivemind_core::view::Availability = <It>::availability(a0, a1); } } };
const _: fn() = || { use hivemind_node::ViewChanges as It; { use hivemind_core::view::ViewChanges; } { use hivemind_types::view::ViewChanges; }
    { fn content(value: It) { match value { It { everything: f0, members: f1, configs: f2, reachability: f3, condition: f4, position: f5 } => { let f0: bool = f0; let f1: imbl::ordset::OrdSet<hivemind_node::NodeId> = f1; let f2: imbl::ordset::OrdSet<hivemind_node::NodeId> = f2; let f3: imbl::ordset::OrdSet<hivemind_node::NodeId> = f3; let f4: bool = f4; let f5: bool = f5; let _: It = It { everything: f0, members: f1, configs: f2, reachability: f3, condition: f4, position: f5 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call() { let _: It = <It>::everything(); } }
    { fn call(a0: &It) { let _: _ = <It>::nodes(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_empty(a0); } }
    { fn call(a0: &mut It, a1: It) { let _: () = <It>::merge(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire as It; { use hivemind_types::wire; } };
const _: fn() = || { use hivemind_core::wire::PROTOCOL_VERSION as It; { use hivemind_types::wire::PROTOCOL_VERSION; }
    { let _: u8 = It; } };
const _: fn() = || { use hivemind_core::wire::access as It; { use hivemind_types::wire::access; } };
const _: fn() = || { use hivemind_core::wire::access::AdmissionChange as It; { use hivemind_types::wire::access::AdmissionChange; }
    { fn content(value: It) { match value { It::TokenRevoked { id: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::TokenRevoked { id: f0 }; } It::PermissionsChanged { name: f0, node: f1 } => { let f0: hivemind_node::NodeName = f0; let f1: Option<hivemind_node::NodeId> = f1; let _: It = It::PermissionsChanged { name: f0, node: f1 }; } It::DrainChanged { name: f0, is_drained: f1, reason: f2 } => { let f0: hivemind_node::NodeName = f0; let f1: bool = f1; let f2: Option<hivemind_node::Label> = f2; let _: It = It::DrainChanged { name: f0, is_drained: f1, reason: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::AdmissionPolicy as It; { use hivemind_types::wire::access::AdmissionPolicy; }
    { fn content(value: It) { match value { It::Open {  } => { let _: It = It::Open {  }; } It::Enrolled {  } => { let _: It = It::Enrolled {  }; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::Credential as It; { use hivemind_types::wire::access::Credential; }
    { fn content(value: It) { match value { It { label: f0, hash: f1, right: f2, grants: f3 } => { let f0: hivemind_node::Label = f0; let f1: hivemind_core::ids::Digest256 = f1; let f2: Option<hivemind_node::Right> = f2; let f3: hivemind_node::Grants = f3; let _: It = It { label: f0, hash: f1, right: f2, grants: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::CredentialChange as It; { use hivemind_types::wire::access::CredentialChange; }
    { fn content(value: It) { match value { It::Created { id: f0, credential: f1 } => { let f0: hivemind_node::CredentialId = f0; let f1: hivemind_core::wire::access::Credential = f1; let _: It = It::Created { id: f0, credential: f1 }; } It::Revoked { id: f0 } => { let f0: hivemind_node::CredentialId = f0; let _: It = It::Revoked { id: f0 }; } It::Changed { id: f0, right: f1, grants: f2 } => { let f0: hivemind_node::CredentialId = f0; let f1: Option<hivemind_node::Right> = f1; let f2: hivemind_node::Grants = f2; let _: It = It::Changed { id: f0, right: f1, grants: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::CredentialId as It; { use hivemind_core::wire::access::CredentialId; } { use hivemind_types::wire::access::CredentialId; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::EnrolledKey as It; { use hivemind_types::wire::access::EnrolledKey; }
    { fn content(value: It) { match value { It { key: f0, info: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_core::wire::access::EnrollmentInfo = f1; let _: It = It { key: f0, info: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::Enrollment as It; { use hivemind_types::wire::access::Enrollment; }
    { fn content(value: It) { match value { It { cluster: f0, token: f1, key: f2, name: f3, roles: f4, voter: f5, channel: f6 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: hivemind_core::ids::PublicKey = f1; let f2: hivemind_core::ids::PublicKey = f2; let f3: hivemind_node::NodeName = f3; let f4: Vec<hivemind_node::RoleSpec> = f4; let f5: bool = f5; let f6: hivemind_core::ids::Digest256 = f6; let _: It = It { cluster: f0, token: f1, key: f2, name: f3, roles: f4, voter: f5, channel: f6 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::EnrollmentInfo as It; { use hivemind_types::wire::access::EnrollmentInfo; }
    { fn content(value: It) { match value { It { name: f0, permissions: f1, token: f2, first_joined: f3, last_seen: f4 } => { let f0: hivemind_node::NodeName = f0; let f1: hivemind_node::NodePermissions = f1; let f2: Option<hivemind_core::ids::PublicKey> = f2; let f3: Option<hivemind_core::ids::Index> = f3; let f4: hivemind_node::Timestamp = f4; let _: It = It { name: f0, permissions: f1, token: f2, first_joined: f3, last_seen: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_node::Grants = <It>::effective_grants(a0); } } };
const _: fn() = || { use hivemind_core::wire::access::MAX_CREDENTIALS as It; { use hivemind_types::wire::access::MAX_CREDENTIALS; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::access::MAX_ENROLLED as It; { use hivemind_types::wire::access::MAX_ENROLLED; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::access::MAX_TOKENS as It; { use hivemind_types::wire::access::MAX_TOKENS; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_node::NodePermissions as It; { use hivemind_core::wire::access::NodePermissions; } { use hivemind_types::wire::access::NodePermissions; }
    { fn content(value: It) { match value { It { roles: f0, voter: f1, grants: f2 } => { let f0: Vec<hivemind_node::RolePermissions> = f0; let f1: bool = f1; let f2: hivemind_node::Grants = f2; let _: It = It { roles: f0, voter: f1, grants: f2 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_node::Grants = <It>::effective_grants(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_within_limits(a0); } } };
const _: fn() = || { use hivemind_core::wire::access::PresentedSecret as It; { use hivemind_types::wire::access::PresentedSecret; }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::hash(a0); } } };
const _: fn() = || { use hivemind_node::RolePermissions as It; { use hivemind_core::wire::access::RolePermissions; } { use hivemind_types::wire::access::RolePermissions; }
    { fn content(value: It) { match value { It { name: f0, publishes: f1, subscribes: f2 } => { let f0: hivemind_node::SectionKind = f0; let f1: Option<Vec<hivemind_node::SectionKind>> = f1; let f2: Option<Vec<hivemind_node::SectionKind>> = f2; let _: It = It { name: f0, publishes: f1, subscribes: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::SectionKind) { let _: It = <It>::unrestricted(a0); } } };
const _: fn() = || { use hivemind_core::wire::access::SignedEnrollment as It; { use hivemind_types::wire::access::SignedEnrollment; }
    { fn content(value: It) { match value { It { enrollment: f0, by_token: f1, by_node: f2 } => { let f0: hivemind_core::wire::access::Enrollment = f0; let f1: hivemind_core::keys::Signature = f1; let f2: hivemind_core::keys::Signature = f2; let _: It = It { enrollment: f0, by_token: f1, by_node: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::wire::access::Enrollment, a1: &(dyn hivemind_core::keys::Keys), a2: &(dyn hivemind_core::keys::Keys)) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &It, a1: &(dyn hivemind_core::keys::Keys)) { let _: bool = <It>::has_valid_signatures(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::access::Token as It; { use hivemind_types::wire::access::Token; }
    { fn content(value: It) { match value { It { label: f0, permissions: f1, created: f2, expires: f3, uses: f4 } => { let f0: hivemind_node::Label = f0; let f1: hivemind_node::NodePermissions = f1; let f2: hivemind_node::Timestamp = f2; let f3: hivemind_node::Timestamp = f3; let f4: u32 = f4; let _: It = It { label: f0, permissions: f1, created: f2, expires: f3, uses: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::access::TokenInfo as It; { use hivemind_types::wire::access::TokenInfo; }
    { fn content(value: It) { match value { It { id: f0, token: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_core::wire::access::Token = f1; let _: It = It { id: f0, token: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::certificate_authority as It; { use hivemind_types::wire::certificate_authority; } };
const _: fn() = || { use hivemind_core::wire::certificate_authority::CaChange as It; { use hivemind_types::wire::certificate_authority::CaChange; }
    { fn content(value: It) { match value { It::Announced { present: f0, next: f1 } => { let f0: hivemind_core::wire::certificate_authority::CertificateBytes = f0; let f1: hivemind_core::wire::certificate_authority::NextCa = f1; let _: It = It::Announced { present: f0, next: f1 }; } It::KeyHeld { node: f0, authority: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::Digest256 = f1; let _: It = It::KeyHeld { node: f0, authority: f1 }; } It::Retired {  } => { let _: It = It::Retired {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::certificate_authority::CertificateBytes as It; { use hivemind_types::wire::certificate_authority::CertificateBytes; }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _: usize = <It>::MAX; }
    { fn call(a0: &[u8]) { let _: Result<It, hivemind_core::wire::certificate_authority::CertificateLengthError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &[u8] = <It>::as_bytes(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::digest(a0); } } };
const _: fn() = || { use hivemind_core::wire::certificate_authority::CertificateLengthError as It; { use hivemind_types::wire::certificate_authority::CertificateLengthError; }
    { fn content(value: It) { match value { It { length: f0 } => { let f0: usize = f0; let _: It = It { length: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::certificate_authority::NextCa as It; { use hivemind_types::wire::certificate_authority::NextCa; }
    { fn content(value: It) { match value { It { certificate: f0, cross_certificate: f1 } => { let f0: hivemind_core::wire::certificate_authority::CertificateBytes = f0; let f1: hivemind_core::wire::certificate_authority::CertificateBytes = f1; let _: It = It { certificate: f0, cross_certificate: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::codec as It; { use hivemind_types::wire::codec; } };
const _: fn() = || { use hivemind_core::wire::codec::MAX_MESSAGE as It; { use hivemind_types::wire::codec::MAX_MESSAGE; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::codec::MAX_TEXT as It; { use hivemind_types::wire::codec::MAX_TEXT; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::codec::SECTION_LIMIT as It; { use hivemind_types::wire::codec::SECTION_LIMIT; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::codec::decode as It; { use hivemind_types::wire::codec::decode; }
    { fn call<T: serde::de::DeserializeOwned, const LIMIT: usize>(a0: &[u8]) { let _: Result<T, hivemind_core::error::WireError> = It::<T, LIMIT>(a0); } } };
const _: fn() = || { use hivemind_core::wire::codec::decode_prefix as It; { use hivemind_types::wire::codec::decode_prefix; }
    { fn call<T: serde::de::DeserializeOwned, const LIMIT: usize>(a0: &[u8]) { let _: Result<(T,usize,), hivemind_core::error::WireError> = It::<T, LIMIT>(a0); } } };
const _: fn() = || { use hivemind_core::wire::codec::decode_seed as It; { use hivemind_types::wire::codec::decode_seed; }
    { fn call<'de, S: serde::de::DeserializeSeed<'de>>(a0: S, a1: &'de [u8]) { let _: Result<S::Value, hivemind_core::error::WireError> = It::<S>(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::codec::encode as It; { use hivemind_types::wire::codec::encode; }
    { fn call<T: serde::ser::Serialize + ?std::marker::Sized>(a0: &T) { let _: Vec<u8> = It::<T>(a0); } } };
const _: fn() = || { use hivemind_core::wire::codec::encode_exact as It; { use hivemind_types::wire::codec::encode_exact; }
    { fn call<T: serde::ser::Serialize + ?std::marker::Sized>(a0: &T) { let _: Vec<u8> = It::<T>(a0); } } };
const _: fn() = || { use hivemind_core::wire::codec::encode_into as It; { use hivemind_types::wire::codec::encode_into; }
    { fn call<T: serde::ser::Serialize + ?std::marker::Sized>(a0: &T, a1: &mut Vec<u8>) { let _: () = It::<T>(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::codec::size as It; { use hivemind_types::wire::codec::size; }
    { fn call<T: serde::ser::Serialize + ?std::marker::Sized>(a0: &T) { let _: usize = It::<T>(a0); } } };
const _: fn() = || { use hivemind_core::wire::codec::take as It; { use hivemind_types::wire::codec::take; }
    { fn call<'de, T: serde::de::Deserialize<'de>, const LIMIT: usize>(a0: &mut &'de [u8]) { let _: Result<T, hivemind_core::error::WireError> = It::<T, LIMIT>(a0); } } };
const _: fn() = || { use hivemind_core::wire::command as It; { use hivemind_types::wire::command; } };
const _: fn() = || { use hivemind_core::wire::command::AllowedProposers as It; { use hivemind_types::wire::command::AllowedProposers; }
    { fn content(value: It) { match value { It::AnyMember {  } => { let _: It = It::AnyMember {  }; } It::VotersAndMember { 0: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::VotersAndMember { 0: f0 }; } It::VotersAndKey { 0: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::VotersAndKey { 0: f0 }; } It::Voters {  } => { let _: It = It::Voters {  }; } It::Voter { 0: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::Voter { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::command::CA_OVERLAP as It; { use hivemind_types::wire::command::CA_OVERLAP; }
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::command::MAX_RESTART_GRACE as It; { use hivemind_types::wire::command::MAX_RESTART_GRACE; }
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::command::MAX_TOKEN_TTL as It; { use hivemind_types::wire::command::MAX_TOKEN_TTL; }
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::command::Proposal as It; { use hivemind_types::wire::command::Proposal; }
    { fn content<C>(value: It<C>) { match value { It { id: f0, time: f1, command: f2 } => { let f0: hivemind_core::ids::ProposalId = f0; let f1: hivemind_node::Timestamp = f1; let f2: C = f2; let _: It<C> = It { id: f0, time: f1, command: f2 }; } } } } };
const _: fn() = || { use hivemind_core::wire::command::VoterOverride as It; { use hivemind_types::wire::command::VoterOverride; }
    { fn content(value: It) { match value { It::Always {  } => { let _: It = It::Always {  }; } It::Never {  } => { let _: It = It::Never {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::command::check_token as It; { use hivemind_types::wire::command::check_token; }
    { fn call(a0: &hivemind_node::NodePermissions, a1: std::time::Duration, a2: u32) { let _: Result<(), hivemind_core::wire::command::Refusal> = It(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::wire::control_operation as It; { use hivemind_types::wire::control_operation; } };
const _: fn() = || { use hivemind_core::wire::control_operation::ControlOperation as It; { use hivemind_types::wire::control_operation::ControlOperation; }
    { fn content(value: It) { match value { It::Join { 0: f0 } => { let f0: hivemind_core::wire::member_info::SignedJoin = f0; let _: It = It::Join { 0: f0 }; } It::Leave { node: f0, reason: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::LeaveReason = f1; let _: It = It::Leave { node: f0, reason: f1 }; } It::AnnounceRestart { node: f0, grace: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: std::time::Duration = f1; let _: It = It::AnnounceRestart { node: f0, grace: f1 }; } It::FinishRestart { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::FinishRestart { node: f0 }; } It::UpdateAddresses { node: f0, seq: f1, addresses: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: u64 = f1; let f2: Vec<std::net::SocketAddr> = f2; let _: It = It::UpdateAddresses { node: f0, seq: f1, addresses: f2 }; } It::AdvanceEpoch { floor: f0 } => { let f0: hivemind_core::ids::Index = f0; let _: It = It::AdvanceEpoch { floor: f0 }; } It::CreateToken { id: f0, label: f1, permissions: f2, ttl: f3, uses: f4 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_node::Label = f1; let f2: hivemind_node::NodePermissions = f2; let f3: std::time::Duration = f3; let f4: u32 = f4; let _: It = It::CreateToken { id: f0, label: f1, permissions: f2, ttl: f3, uses: f4 }; } It::RevokeToken { id: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::RevokeToken { id: f0 }; } It::Enroll { 0: f0 } => { let f0: Box<hivemind_core::wire::access::SignedEnrollment> = f0; let _: It = It::Enroll { 0: f0 }; } It::RevokeEnrollment { key: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::RevokeEnrollment { key: f0 }; } It::CreateCredential { id: f0, credential: f1 } => { let f0: hivemind_node::CredentialId = f0; let f1: hivemind_core::wire::access::Credential = f1; let _: It = It::CreateCredential { id: f0, credential: f1 }; } It::RevokeCredential { id: f0 } => { let f0: hivemind_node::CredentialId = f0; let _: It = It::RevokeCredential { id: f0 }; } It::EnableFeature { feature: f0 } => { let f0: hivemind_core::wire::feature::FeatureName = f0; let _: It = It::EnableFeature { feature: f0 }; } It::UpdateMember { node: f0, roles: f1, voter_eligible: f2, features: f3 } => { let f0: hivemind_node::NodeId = f0; let f1: Vec<hivemind_node::RoleSpec> = f1; let f2: bool = f2; let f3: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = f3; let _: It = It::UpdateMember { node: f0, roles: f1, voter_eligible: f2, features: f3 }; } It::SetPermissions { key: f0, permissions: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_node::NodePermissions = f1; let _: It = It::SetPermissions { key: f0, permissions: f1 }; } It::SetDrained { key: f0, is_drained: f1, reason: f2 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: bool = f1; let f2: Option<hivemind_node::Label> = f2; let _: It = It::SetDrained { key: f0, is_drained: f1, reason: f2 }; } It::AddVoter { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::AddVoter { node: f0 }; } It::RemoveVoter { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::RemoveVoter { node: f0 }; } It::TransferLeadership { target: f0 } => { let f0: Option<hivemind_node::NodeId> = f0; let _: It = It::TransferLeadership { target: f0 }; } It::AnnounceCa { present: f0, next: f1 } => { let f0: hivemind_core::wire::certificate_authority::CertificateBytes = f0; let f1: hivemind_core::wire::certificate_authority::NextCa = f1; let _: It = It::AnnounceCa { present: f0, next: f1 }; } It::ReportCaKey { node: f0, authority: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::Digest256 = f1; let _: It = It::ReportCaKey { node: f0, authority: f1 }; } It::RetireCa { early: f0 } => { let f0: bool = f0; let _: It = It::RetireCa { early: f0 }; } It::ExpireRestart { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::ExpireRestart { node: f0 }; } It::ReplaceRecoveryKey { key: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::ReplaceRecoveryKey { key: f0 }; } It::ChangeCredential { id: f0, right: f1, grants: f2 } => { let f0: hivemind_node::CredentialId = f0; let f1: Option<hivemind_node::Right> = f1; let f2: hivemind_node::Grants = f2; let _: It = It::ChangeCredential { id: f0, right: f1, grants: f2 }; } It::CreateRegion { name: f0, voters: f1 } => { let f0: hivemind_node::RegionName = f0; let f1: u8 = f1; let _: It = It::CreateRegion { name: f0, voters: f1 }; } It::DeleteRegion { name: f0 } => { let f0: hivemind_node::RegionName = f0; let _: It = It::DeleteRegion { name: f0 }; } It::SetRegionVoters { group: f0, voters: f1 } => { let f0: hivemind_core::ids::GroupId = f0; let f1: std::collections::BTreeSet<hivemind_node::NodeId> = f1; let _: It = It::SetRegionVoters { group: f0, voters: f1 }; } It::ConfirmRegionVoters { node: f0, group: f1, voters: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::GroupId = f1; let f2: std::collections::BTreeSet<hivemind_node::NodeId> = f2; let _: It = It::ConfirmRegionVoters { node: f0, group: f1, voters: f2 }; } It::RecoverRegion { node: f0, group: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::GroupId = f1; let _: It = It::RecoverRegion { node: f0, group: f1 }; } It::AcknowledgeRecovery {  } => { let _: It = It::AcknowledgeRecovery {  }; } It::SwitchGrants { are_on: f0 } => { let f0: bool = f0; let _: It = It::SwitchGrants { are_on: f0 }; } It::SetClockBack { to: f0 } => { let f0: hivemind_node::Timestamp = f0; let _: It = It::SetClockBack { to: f0 }; } It::AdoptRegion { node: f0, name: f1, size: f2, group: f3, voters: f4 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::RegionName = f1; let f2: u8 = f2; let f3: hivemind_core::ids::GroupId = f3; let f4: std::collections::BTreeSet<hivemind_node::NodeId> = f4; let _: It = It::AdoptRegion { node: f0, name: f1, size: f2, group: f3, voters: f4 }; } It::ContinueRegion { node: f0, name: f1, size: f2, replaces: f3 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::RegionName = f1; let f2: u8 = f2; let f3: Option<hivemind_core::ids::GroupId> = f3; let _: It = It::ContinueRegion { node: f0, name: f1, size: f2, replaces: f3 }; } It::HoldFeature { feature: f0 } => { let f0: hivemind_core::wire::feature::FeatureName = f0; let _: It = It::HoldFeature { feature: f0 }; } It::ReleaseFeature { feature: f0 } => { let f0: hivemind_core::wire::feature::FeatureName = f0; let _: It = It::ReleaseFeature { feature: f0 }; } It::IssueCredential { id: f0, credential: f1, ttl: f2, is_for_monitoring: f3 } => { let f0: hivemind_node::CredentialId = f0; let f1: hivemind_core::wire::access::Credential = f1; let f2: Option<std::time::Duration> = f2; let f3: bool = f3; let _: It = It::IssueCredential { id: f0, credential: f1, ttl: f2, is_for_monitoring: f3 }; } It::RenewCredential { id: f0, ttl: f1 } => { let f0: hivemind_node::CredentialId = f0; let f1: Option<std::time::Duration> = f1; let _: It = It::RenewCredential { id: f0, ttl: f1 }; } It::RotateCredential { id: f0, hash: f1, overlap: f2 } => { let f0: hivemind_node::CredentialId = f0; let f1: hivemind_core::ids::Digest256 = f1; let f2: std::time::Duration = f2; let _: It = It::RotateCredential { id: f0, hash: f1, overlap: f2 }; } It::ExpireCredential { id: f0 } => { let f0: hivemind_node::CredentialId = f0; let _: It = It::ExpireCredential { id: f0 }; } It::SetTiming { timing: f0 } => { let f0: hivemind_node::Timing = f0; let _: It = It::SetTiming { timing: f0 }; } It::ReleaseTies { node: f0, down_since: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::Index = f1; let _: It = It::ReleaseTies { node: f0, down_since: f1 }; } It::ReportReboot { node: f0, reboot: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::wire::timing::Reboot = f1; let _: It = It::ReportReboot { node: f0, reboot: f1 }; } It::CreateEphemeralToken { id: f0, label: f1, permissions: f2, ttl: f3, uses: f4, forget_after: f5 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_node::Label = f1; let f2: hivemind_node::NodePermissions = f2; let f3: std::time::Duration = f3; let f4: u32 = f4; let f5: std::time::Duration = f5; let _: It = It::CreateEphemeralToken { id: f0, label: f1, permissions: f2, ttl: f3, uses: f4, forget_after: f5 }; } It::ForgetHost { key: f0, absence: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: u64 = f1; let _: It = It::ForgetHost { key: f0, absence: f1 }; } It::ConfirmRunsEnded { through: f0 } => { let f0: u64 = f0; let _: It = It::ConfirmRunsEnded { through: f0 }; } It::MarkCutOff { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::MarkCutOff { node: f0 }; } It::SetLeaderSite { region: f0, site: f1 } => { let f0: hivemind_node::RegionName = f0; let f1: Option<hivemind_node::SiteName> = f1; let _: It = It::SetLeaderSite { region: f0, site: f1 }; } It::FixTokenSite { id: f0, site: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_node::SiteName = f1; let _: It = It::FixTokenSite { id: f0, site: f1 }; } It::FixHostSite { key: f0, site: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: Option<hivemind_node::SiteName> = f1; let _: It = It::FixHostSite { key: f0, site: f1 }; } It::CreateStateMachine { name: f0, voters: f1 } => { let f0: hivemind_node::RegionName = f0; let f1: u8 = f1; let _: It = It::CreateStateMachine { name: f0, voters: f1 }; } It::DeclareStateMachines { node: f0, names: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: std::collections::BTreeSet<hivemind_node::RegionName> = f1; let _: It = It::DeclareStateMachines { node: f0, names: f1 }; } It::AdoptStateMachine { node: f0, name: f1, voters: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::RegionName = f1; let f2: std::collections::BTreeSet<hivemind_node::NodeId> = f2; let _: It = It::AdoptStateMachine { node: f0, name: f1, voters: f2 }; } It::IssueUniqueCredential { id: f0, credential: f1, ttl: f2, is_for_monitoring: f3 } => { let f0: hivemind_node::CredentialId = f0; let f1: hivemind_core::wire::access::Credential = f1; let f2: Option<std::time::Duration> = f2; let f3: bool = f3; let _: It = It::IssueUniqueCredential { id: f0, credential: f1, ttl: f2, is_for_monitoring: f3 }; } It::ResizeRegion { name: f0, voters: f1 } => { let f0: hivemind_node::RegionName = f0; let f1: u8 = f1; let _: It = It::ResizeRegion { name: f0, voters: f1 }; } It::SetTimeAway { site: f0, time: f1 } => { let f0: hivemind_node::SiteName = f0; let f1: std::time::Duration = f1; let _: It = It::SetTimeAway { site: f0, time: f1 }; } It::DeclareDatacenter { node: f0, datacenter: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::wire::site::HostDatacenter = f1; let _: It = It::DeclareDatacenter { node: f0, datacenter: f1 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::reports_own_change(a0); } }
    { fn call(a0: &It) { let _: Option<&'static str> = <It>::required_feature(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::wire::command::AllowedProposers = <It>::proposers(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::may_enlarge_state(a0); } } };
const _: fn() = || { use hivemind_core::wire::credential_terms as It; { use hivemind_types::wire::credential_terms; } };
const _: fn() = || { use hivemind_core::wire::credential_terms::CredentialTerms as It; { use hivemind_types::wire::credential_terms::CredentialTerms; }
    { fn content(value: It) { match value { It { lifetime: f0, former_secrets: f1, is_for_monitoring: f2, .. } => { let f0: Option<hivemind_core::wire::credential_terms::Period> = f0; let f1: Vec<hivemind_core::wire::credential_terms::FormerSecret> = f1; let f2: bool = f2; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: hivemind_node::Timestamp) { let _: bool = <It>::has_expired(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::Timestamp) { let _: bool = <It>::has_due_end(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::credential_terms::FormerSecret as It; { use hivemind_types::wire::credential_terms::FormerSecret; }
    { fn content(value: It) { match value { It { hash: f0, overlap: f1, has_ended: f2, .. } => { let f0: hivemind_core::ids::Digest256 = f0; let f1: hivemind_core::wire::credential_terms::Period = f1; let f2: bool = f2; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::ids::Digest256, a1: hivemind_core::wire::credential_terms::Period) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It, a1: hivemind_node::Timestamp) { let _: bool = <It>::is_valid(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::credential_terms::MAX_FORMER_SECRETS as It; { use hivemind_types::wire::credential_terms::MAX_FORMER_SECRETS; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::credential_terms::MAX_LIFETIME as It; { use hivemind_types::wire::credential_terms::MAX_LIFETIME; }
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::credential_terms::Period as It; { use hivemind_types::wire::credential_terms::Period; }
    { fn content(value: It) { match value { It { start: f0, end: f1, .. } => { let f0: hivemind_node::Timestamp = f0; let f1: hivemind_node::Timestamp = f1; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::Timestamp, a1: std::time::Duration) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: It) { let _: std::time::Duration = <It>::length(a0); } } };
const _: fn() = || { use hivemind_core::wire::ephemeral as It; { use hivemind_types::wire::ephemeral; } };
const _: fn() = || { use hivemind_core::wire::ephemeral::DEFAULT_FORGET_AFTER as It; { use hivemind_types::wire::ephemeral::DEFAULT_FORGET_AFTER; }
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::ephemeral::MAX_FORGET_AFTER as It; { use hivemind_types::wire::ephemeral::MAX_FORGET_AFTER; }
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::ephemeral::MIN_FORGET_AFTER as It; { use hivemind_types::wire::ephemeral::MIN_FORGET_AFTER; }
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::ephemeral::check_ephemeral_token as It; { use hivemind_types::wire::ephemeral::check_ephemeral_token; }
    { fn call(a0: &hivemind_node::NodePermissions, a1: std::time::Duration) { let _: Result<(), hivemind_core::wire::command::Refusal> = It(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::ephemeral::refuse_votes as It; { use hivemind_types::wire::ephemeral::refuse_votes; }
    { fn call<'a>(a0: bool, a1: impl std::iter::IntoIterator<Item = &'a hivemind_node::SectionKind>) { let _: Result<(), hivemind_core::wire::command::Refusal> = It(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::event as It; { use hivemind_types::wire::event; } };
const _: fn() = || { use hivemind_core::wire::event::Checkpoint as It; { use hivemind_types::wire::event::Checkpoint; }
    { fn content(value: It) { match value { It { cluster: f0, epoch: f1, index: f2, chain: f3, voter: f4, signature: f5 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: hivemind_core::ids::Epoch = f1; let f2: hivemind_core::ids::Index = f2; let f3: hivemind_core::ids::Digest256 = f3; let f4: hivemind_node::NodeId = f4; let f5: hivemind_core::keys::Signature = f5; let _: It = It { cluster: f0, epoch: f1, index: f2, chain: f3, voter: f4, signature: f5 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::ids::ClusterId, a1: hivemind_core::ids::Epoch, a2: hivemind_core::ids::Index, a3: &hivemind_core::ids::Digest256, a4: hivemind_node::NodeId) { let _: hivemind_core::ids::Digest256 = <It>::digest(a0, a1, a2, a3, a4); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::signed_digest(a0); } } };
const _: fn() = || { use hivemind_node::Event as It; { use hivemind_core::wire::event::Event; } { use hivemind_types::wire::event::Event; }
    { fn content(value: It) { match value { It::Joined { member: f0, neighborhood: f1, supersedes: f2, listed: f3 } => { let f0: hivemind_node::MemberInfo = f0; let f1: hivemind_core::ids::NeighborhoodId = f1; let f2: Option<hivemind_node::NodeId> = f2; let f3: Vec<hivemind_node::MemberInfo> = f3; let _: It = It::Joined { member: f0, neighborhood: f1, supersedes: f2, listed: f3 }; } It::Left { node: f0, reason: f1, listed: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::LeaveReason = f1; let f2: Vec<hivemind_node::MemberInfo> = f2; let _: It = It::Left { node: f0, reason: f1, listed: f2 }; } It::Split { from: f0, into: f1, moved: f2 } => { let f0: hivemind_core::ids::NeighborhoodId = f0; let f1: hivemind_core::ids::NeighborhoodId = f1; let f2: Vec<hivemind_node::NodeId> = f2; let _: It = It::Split { from: f0, into: f1, moved: f2 }; } It::Merged { from: f0, into: f1, members: f2 } => { let f0: hivemind_core::ids::NeighborhoodId = f0; let f1: hivemind_core::ids::NeighborhoodId = f1; let f2: Vec<hivemind_node::MemberInfo> = f2; let _: It = It::Merged { from: f0, into: f1, members: f2 }; } It::VotingStatusChanged { member: f0, status: f1 } => { let f0: hivemind_node::MemberInfo = f0; let f1: hivemind_core::wire::event::VotingStatus = f1; let _: It = It::VotingStatusChanged { member: f0, status: f1 }; } It::Restarting { node: f0, until: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::Timestamp = f1; let _: It = It::Restarting { node: f0, until: f1 }; } It::Restarted { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::Restarted { node: f0 }; } It::AddressesChanged { node: f0, seq: f1, addresses: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: u64 = f1; let f2: Vec<std::net::SocketAddr> = f2; let _: It = It::AddressesChanged { node: f0, seq: f1, addresses: f2 }; } It::EpochAdvanced { number: f0, floor: f1 } => { let f0: u32 = f0; let f1: hivemind_core::ids::Index = f1; let _: It = It::EpochAdvanced { number: f0, floor: f1 }; } It::CredentialsChanged { 0: f0 } => { let f0: hivemind_core::wire::access::CredentialChange = f0; let _: It = It::CredentialsChanged { 0: f0 }; } It::FeatureEnabled { feature: f0 } => { let f0: hivemind_core::wire::feature::FeatureName = f0; let _: It = It::FeatureEnabled { feature: f0 }; } It::MemberUpdated { member: f0, listed: f1 } => { let f0: hivemind_node::MemberInfo = f0; let f1: Vec<hivemind_node::MemberInfo> = f1; let _: It = It::MemberUpdated { member: f0, listed: f1 }; } It::DrainChanged { node: f0, is_drained: f1, reason: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: bool = f1; let f2: Option<hivemind_node::Label> = f2; let _: It = It::DrainChanged { node: f0, is_drained: f1, reason: f2 }; } It::CaChanged { 0: f0 } => { let f0: hivemind_core::wire::certificate_authority::CaChange = f0; let _: It = It::CaChanged { 0: f0 }; } It::RestartOverdue { node: f0 } => { let f0: hivemind_node::NodeId = f0; let _: It = It::RestartOverdue { node: f0 }; } It::RecoveryKeyReplaced { key: f0 } => { let f0: hivemind_core::ids::PublicKey = f0; let _: It = It::RecoveryKeyReplaced { key: f0 }; } It::GrantsChanged { node: f0, grants: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::Grants = f1; let _: It = It::GrantsChanged { node: f0, grants: f1 }; } It::RegionChanged { group: f0, region: f1, members: f2 } => { let f0: hivemind_core::ids::GroupId = f0; let f1: hivemind_core::wire::region::RegionInfo = f1; let f2: Vec<hivemind_node::MemberInfo> = f2; let _: It = It::RegionChanged { group: f0, region: f1, members: f2 }; } It::RegionDeleted { group: f0, name: f1, members: f2 } => { let f0: hivemind_core::ids::GroupId = f0; let f1: hivemind_node::RegionName = f1; let f2: Vec<hivemind_node::NodeId> = f2; let _: It = It::RegionDeleted { group: f0, name: f1, members: f2 }; } It::AbsentHostEvicted { key: f0, name: f1 } => { let f0: hivemind_core::ids::PublicKey = f0; let f1: hivemind_node::NodeName = f1; let _: It = It::AbsentHostEvicted { key: f0, name: f1 }; } It::RecoveryAcknowledged {  } => { let _: It = It::RecoveryAcknowledged {  }; } It::GrantsSwitched { are_on: f0 } => { let f0: bool = f0; let _: It = It::GrantsSwitched { are_on: f0 }; } It::AdmissionChanged { 0: f0 } => { let f0: hivemind_core::wire::access::AdmissionChange = f0; let _: It = It::AdmissionChanged { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: Option<hivemind_node::NodeId> = <It>::ended(a0); } }
    { fn call(a0: &It, a1: &(dyn std::ops::Fn(hivemind_node::NodeId) -> String)) { let _: String = <It>::describe(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::event::EventDetail as It; { use hivemind_types::wire::event::EventDetail; }
    { fn content(value: It) { match value { It::CredentialTerms { hash: f0, terms: f1 } => { let f0: hivemind_core::ids::Digest256 = f0; let f1: hivemind_core::wire::credential_terms::CredentialTerms = f1; let _: It = It::CredentialTerms { hash: f0, terms: f1 }; } It::CredentialExpired {  } => { let _: It = It::CredentialExpired {  }; } It::TimingChanged { 0: f0 } => { let f0: hivemind_node::Timing = f0; let _: It = It::TimingChanged { 0: f0 }; } It::TiesReleased {  } => { let _: It = It::TiesReleased {  }; } It::Rebooted { 0: f0 } => { let f0: hivemind_core::wire::timing::Reboot = f0; let _: It = It::Rebooted { 0: f0 }; } It::EphemeralHostGone {  } => { let _: It = It::EphemeralHostGone {  }; } It::CutOff {  } => { let _: It = It::CutOff {  }; } It::LeaderSiteChanged { region: f0, site: f1 } => { let f0: hivemind_node::RegionName = f0; let f1: Option<hivemind_node::SiteName> = f1; let _: It = It::LeaderSiteChanged { region: f0, site: f1 }; } It::StateMachinesDeclared { 0: f0 } => { let f0: std::collections::BTreeSet<hivemind_node::RegionName> = f0; let _: It = It::StateMachinesDeclared { 0: f0 }; } It::StateMachineAdopted {  } => { let _: It = It::StateMachineAdopted {  }; } It::Dormant { reporters: f0 } => { let f0: Vec<hivemind_node::NodeId> = f0; let _: It = It::Dormant { reporters: f0 }; } It::Returned { member: f0, neighborhood: f1 } => { let f0: Box<hivemind_node::MemberInfo> = f0; let f1: hivemind_core::ids::NeighborhoodId = f1; let _: It = It::Returned { member: f0, neighborhood: f1 }; } It::TimeAwayChanged { site: f0, time: f1 } => { let f0: hivemind_node::SiteName = f0; let f1: std::time::Duration = f1; let _: It = It::TimeAwayChanged { site: f0, time: f1 }; } It::DatacenterDeclared { 0: f0 } => { let f0: hivemind_core::wire::site::HostDatacenter = f0; let _: It = It::DatacenterDeclared { 0: f0 }; } _ => {} } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::LeaveReason as It; { use hivemind_core::wire::event::LeaveReason; } { use hivemind_types::wire::event::LeaveReason; }
    { fn content(value: It) { match value { It::Failed { reporters: f0 } => { let f0: Vec<hivemind_node::NodeId> = f0; let _: It = It::Failed { reporters: f0 }; } It::Requested {  } => { let _: It = It::Requested {  }; } It::Evicted {  } => { let _: It = It::Evicted {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::event::LogEvent as It; { use hivemind_types::wire::event::LogEvent; }
    { fn content(value: It) { match value { It { index: f0, payload: f1 } => { let f0: hivemind_core::ids::Index = f0; let f1: bytes::Bytes = f1; let _: It = It { index: f0, payload: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::ids::Index, a1: hivemind_node::Timestamp, a2: &hivemind_node::Event) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: hivemind_core::ids::Index, a1: hivemind_node::Timestamp, a2: &hivemind_node::Event, a3: Option<&hivemind_core::wire::event::EventDetail>) { let _: It = <It>::with_detail(a0, a1, a2, a3); } }
    { fn call(a0: &It) { let _: Result<hivemind_node::Event, hivemind_core::error::WireError> = <It>::event(a0); } }
    { fn call(a0: &It) { let _: Result<(hivemind_node::Event,Option<hivemind_core::wire::event::EventDetail>,), hivemind_core::error::WireError> = <It>::event_and_detail(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_ephemeral_departure(a0); } }
    { fn call(a0: &It) { let _: hivemind_node::Timestamp = <It>::time(a0); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::Digest256) { let _: hivemind_core::ids::Digest256 = <It>::chain_after(a0, a1); } }
    { fn call(a0: &It) { let _: Option<hivemind_node::Event> = <It>::change_of_view(a0); } } };
const _: fn() = || { use hivemind_core::wire::event::VotingStatus as It; { use hivemind_types::wire::event::VotingStatus; }
    { fn content(value: It) { match value { It::None {  } => { let _: It = It::None {  }; } It::Learner {  } => { let _: It = It::Learner {  }; } It::Voter {  } => { let _: It = It::Voter {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::event::chain_genesis as It; { use hivemind_types::wire::event::chain_genesis; }
    { fn call(a0: hivemind_core::ids::ClusterId, a1: u16, a2: u64) { let _: hivemind_core::ids::Digest256 = It(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::wire::feature as It; { use hivemind_types::wire::feature; } };
const _: fn() = || { use hivemind_core::wire::feature::ALL as It; { use hivemind_types::wire::feature::ALL; }
    { let _: &[(&str,&str,)] = It; } };
const _: fn() = || { use hivemind_core::wire::feature::AUTO_ENABLE_AFTER as It; { use hivemind_types::wire::feature::AUTO_ENABLE_AFTER; }
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::feature::CREDENTIALS_2 as It; { use hivemind_types::wire::feature::CREDENTIALS_2; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::feature::FeatureName as It; { use hivemind_types::wire::feature::FeatureName; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::declares_location(a0); } }
    { fn call(a0: &str) { let _: Result<It, hivemind_core::error::NameError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_core::wire::feature::FeatureProgress as It; { use hivemind_types::wire::feature::FeatureProgress; }
    { fn content(value: It) { match value { It { lacking: f0, remaining: f1, .. } => { let f0: Vec<hivemind_node::NodeName> = f0; let f1: Option<std::time::Duration> = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: Vec<hivemind_node::NodeName>, a1: Option<std::time::Duration>) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::feature::HOSTS_2 as It; { use hivemind_types::wire::feature::HOSTS_2; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::feature::KNOWN as It; { use hivemind_types::wire::feature::KNOWN; }
    { let _ = &It; } };
const _: fn() = || { use hivemind_core::wire::feature::MANY_HOSTS as It; { use hivemind_types::wire::feature::MANY_HOSTS; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::feature::MAX_FEATURES as It; { use hivemind_types::wire::feature::MAX_FEATURES; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::feature::MAX_LACKING as It; { use hivemind_types::wire::feature::MAX_LACKING; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::feature::RECORDS_2 as It; { use hivemind_types::wire::feature::RECORDS_2; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::feature::RECORDS_3 as It; { use hivemind_types::wire::feature::RECORDS_3; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::feature::REGION_COPIES as It; { use hivemind_types::wire::feature::REGION_COPIES; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::feature::SERVICES_2 as It; { use hivemind_types::wire::feature::SERVICES_2; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::feature::SESSIONS as It; { use hivemind_types::wire::feature::SESSIONS; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::feature::SITES as It; { use hivemind_types::wire::feature::SITES; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::feature::TIMING as It; { use hivemind_types::wire::feature::TIMING; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::feature::V0_1_3 as It; { use hivemind_types::wire::feature::V0_1_3; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::feature::known as It; { use hivemind_types::wire::feature::known; }
    { fn call() { let _: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = It(); } } };
const _: fn() = || { use hivemind_core::wire::feature::listed as It; { use hivemind_types::wire::feature::listed; }
    { fn call<T: std::fmt::Display>(a0: &[T]) { let _: String = It::<T>(a0); } } };
const _: fn() = || { use hivemind_core::wire::grants as It; { use hivemind_types::wire::grants; } };
const _: fn() = || { use hivemind_node::Grant as It; { use hivemind_core::wire::grants::Grant; } { use hivemind_types::wire::grants::Grant; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr>() {} has::<It>(); }
    { fn call(a0: hivemind_node::Right, a1: &str, a2: &str) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: hivemind_node::Right) { let _: It = <It>::on_everything(a0); } }
    { fn call(a0: &It, a1: hivemind_node::Right) { let _: It = <It>::at_most(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::has_path(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::only_appends(a0); } } };
const _: fn() = || { use hivemind_core::wire::grants::GrantError as It; { use hivemind_types::wire::grants::GrantError; }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::Grants as It; { use hivemind_core::wire::grants::Grants; } { use hivemind_types::wire::grants::Grants; }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { let _: usize = <It>::MAX; }
    { fn call(a0: impl std::iter::IntoIterator<Item = hivemind_node::Grant>) { let _: Result<It, hivemind_core::wire::grants::TooManyGrants> = <It>::new(a0); } }
    { fn call() { let _: It = <It>::everything(); } }
    { fn call(a0: hivemind_node::Right) { let _: It = <It>::on_everything(a0); } }
    { fn call(a0: &It) { let _: _ = <It>::iter(a0); } }
    { fn call(a0: &It) { let _: Vec<String> = <It>::names(a0); } }
    { fn call<'a>(a0: &'a It, a1: hivemind_node::Right, a2: &str, a3: &str) { let _: _ = <It>::paths(a0, a1, a2, a3); } }
    { fn call<'a>(a0: &'a It, a1: hivemind_node::Right, a2: &str) { let _: _ = <It>::in_region(a0, a1, a2); } }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::allow_registration(a0, a1); } }
    { fn call(a0: &It, a1: &str, a2: &str) { let _: bool = <It>::allow_service(a0, a1, a2); } }
    { fn call(a0: &It, a1: &str, a2: &str) { let _: bool = <It>::only_append_to(a0, a1, a2); } }
    { fn call(a0: &It, a1: &str, a2: &str, a3: &str) { let _: bool = <It>::allow_append(a0, a1, a2, a3); } }
    { fn call(a0: &It, a1: &str, a2: &str) { let _: bool = <It>::name_stream(a0, a1, a2); } }
    { fn call(a0: &It, a1: &It) { let _: bool = <It>::include(a0, a1); } }
    { fn call(a0: &It) { let _: Option<&'static str> = <It>::required_feature(a0); } }
    { fn call(a0: &It, a1: hivemind_node::Right, a2: &str, a3: &str) { let _: bool = <It>::allow(a0, a1, a2, a3); } } };
const _: fn() = || { use hivemind_node::Right as It; { use hivemind_core::wire::access::Right; } { use hivemind_core::wire::grants::Right; } { use hivemind_types::wire::access::Right; } { use hivemind_types::wire::grants::Right; }
    { fn content(value: It) { match value { It::Read {  } => { let _: It = It::Read {  }; } It::Write {  } => { let _: It = It::Write {  }; } It::Admin {  } => { let _: It = It::Admin {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } } };
const _: fn() = || { use hivemind_core::wire::grants::TooManyGrants as It; { use hivemind_types::wire::grants::TooManyGrants; }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config as It; { use hivemind_types::wire::host_config; } };
const _: fn() = || { use hivemind_core::wire::host_config::CONFIG_LIMIT as It; { use hivemind_types::wire::host_config::CONFIG_LIMIT; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::host_config::CompactConfigVersion as It; { use hivemind_types::wire::host_config::CompactConfigVersion; }
    { fn content(value: It) { match value { It { member: f0, former: f1, seq: f2, hash: f3 } => { let f0: hivemind_node::NodeId = f0; let f1: Option<hivemind_node::NodeId> = f1; let f2: hivemind_node::Seq = f2; let f3: u64 = f3; let _: It = It { member: f0, former: f1, seq: f2, hash: f3 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::NodeId, a1: &hivemind_core::wire::host_config::ConfigVersion) { let _: It = <It>::of(a0, a1); } }
    { fn call(a0: &It) { let _: (hivemind_node::NodeId,hivemind_node::Seq,u64,) = <It>::order(a0); } } };
const _: fn() = || { use hivemind_core::wire::host_config::ConfigVersion as It; { use hivemind_types::wire::host_config::ConfigVersion; }
    { fn content(value: It) { match value { It { node: f0, seq: f1, hash: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::Seq = f1; let f2: hivemind_core::ids::Digest256 = f2; let _: It = It { node: f0, seq: f1, hash: f2 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config::HeldConfig as It; { use hivemind_types::wire::host_config::HeldConfig; }
    { fn content(value: It) { match value { It { member: f0, config: f1 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::wire::host_config::SignedConfig = f1; let _: It = It { member: f0, config: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config::HostConfig as It; { use hivemind_types::wire::host_config::HostConfig; }
    { fn content(value: It) { match value { It { node: f0, seq: f1, sections: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::Seq = f1; let f2: Vec<hivemind_core::wire::host_config::Section> = f2; let _: It = It { node: f0, seq: f1, sections: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_core::wire::host_config::ConfigVersion = <It>::version(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_within_limits(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::SectionKind) { let _: Option<&hivemind_core::wire::host_config::Section> = <It>::section(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::content_hash(a0); } } };
const _: fn() = || { use hivemind_core::wire::host_config::LeafHashes as It; { use hivemind_types::wire::host_config::LeafHashes; }
    { fn content(value: It) { match value { It { bucket: f0, hashes: f1 } => { let f0: u8 = f0; let f1: Vec<u32> = f1; let _: It = It { bucket: f0, hashes: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config::LeafSelection as It; { use hivemind_types::wire::host_config::LeafSelection; }
    { fn content(value: It) { match value { It { bucket: f0, width_log2: f1, at: f2 } => { let f0: u8 = f0; let f1: u8 = f1; let f2: Vec<u8> = f2; let _: It = It { bucket: f0, width_log2: f1, at: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config::MAX_SECTIONS as It; { use hivemind_types::wire::host_config::MAX_SECTIONS; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::host_config::Section as It; { use hivemind_types::wire::host_config::Section; }
    { fn content(value: It) { match value { It { kind: f0, body: f1 } => { let f0: hivemind_node::SectionKind = f0; let f1: bytes::Bytes = f1; let _: It = It { kind: f0, body: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_config::SignedConfig as It; { use hivemind_types::wire::host_config::SignedConfig; }
    { fn content(value: It) { match value { It { config: f0, signature: f1 } => { let f0: hivemind_core::wire::host_config::HostConfig = f0; let f1: hivemind_core::keys::Signature = f1; let _: It = It { config: f0, signature: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::wire::host_config::HostConfig, a1: &(dyn hivemind_core::keys::Keys)) { let _: It = <It>::new(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::PublicKey, a2: &(dyn hivemind_core::keys::Keys)) { let _: bool = <It>::is_signed_by(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::wire::host_selector as It; { use hivemind_types::wire::host_selector; } };
const _: fn() = || { use hivemind_core::wire::host_selector::BUILT_IN_LABEL as It; { use hivemind_types::wire::host_selector::BUILT_IN_LABEL; }
    { let _: char = It; } };
const _: fn() = || { use hivemind_core::wire::host_selector::DNS_ZONE_LABEL as It; { use hivemind_types::wire::host_selector::DNS_ZONE_LABEL; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::runs::HostDescription as It; { use hivemind_core::wire::host_selector::HostDescription; } { use hivemind_types::wire::host_selector::HostDescription; }
    { fn content(value: It) { match value { It { roles: f0, services: f1, labels: f2, methods: f3 } => { let f0: std::collections::BTreeSet<String> = f0; let f1: std::collections::BTreeSet<String> = f1; let f2: std::collections::BTreeSet<String> = f2; let f3: std::collections::BTreeMap<String, hivemind_node::runs::MethodDescription> = f3; let _: It = It { roles: f0, services: f1, labels: f2, methods: f3 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &str) { let _: Option<&str> = <It>::label_value(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_within_limits(a0); } } };
const _: fn() = || { use hivemind_node::runs::HostSelector as It; { use hivemind_core::wire::host_selector::HostSelector; } { use hivemind_types::wire::host_selector::HostSelector; }
    { fn content(value: It) { match value { It { names: f0, roles: f1, services: f2, labels: f3 } => { let f0: Vec<String> = f0; let f1: Vec<String> = f1; let f2: Vec<String> = f2; let f3: Vec<String> = f3; let _: It = It { names: f0, roles: f1, services: f2, labels: f3 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call<S: std::convert::Into<String>>(a0: impl std::iter::IntoIterator<Item = S>) { let _: It = <It>::named::<S>(a0); } }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::allows_name(a0, a1); } }
    { fn call(a0: &It, a1: &std::collections::BTreeMap<hivemind_node::NodeName, &hivemind_node::runs::HostDescription>) { let _: Result<Vec<hivemind_node::NodeName>, hivemind_node::runs::SelectorError> = <It>::select(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::host_selector::MAX_DESCRIPTION_BYTES as It; { use hivemind_types::wire::host_selector::MAX_DESCRIPTION_BYTES; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_node::runs::MethodDescription as It; { use hivemind_core::wire::host_selector::MethodDescription; } { use hivemind_types::wire::host_selector::MethodDescription; }
    { fn content(value: It) { match value { It { summary: f0, keys: f1 } => { let f0: String = f0; let f1: Vec<hivemind_core::ids::PublicKey> = f1; let _: It = It { summary: f0, keys: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_selector::SITE_LABEL as It; { use hivemind_types::wire::host_selector::SITE_LABEL; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::runs::SelectorError as It; { use hivemind_core::wire::host_selector::SelectorError; } { use hivemind_types::wire::host_selector::SelectorError; }
    { fn content(value: It) { match value { It::UpperCase { name: f0 } => { let f0: String = f0; let _: It = It::UpperCase { name: f0 }; } It::Unknown { kind: f0, value: f1 } => { let f0: String = f0; let f1: String = f1; let _: It = It::Unknown { kind: f0, value: f1 }; } It::NoMatch {  } => { let _: It = It::NoMatch {  }; } It::TooLarge {  } => { let _: It = It::TooLarge {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::host_selector::VERSION_LABEL as It; { use hivemind_types::wire::host_selector::VERSION_LABEL; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::imbl_serde as It; { use hivemind_types::wire::imbl_serde; } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::list as It; { use hivemind_types::wire::imbl_serde::list; } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::list::deserialize as It; { use hivemind_types::wire::imbl_serde::list::deserialize; }
    { fn call<'de, T, D>(a0: D) where T: Clone + serde::de::Deserialize<'de>, D: serde::de::Deserializer<'de> { let _: Result<imbl::vector::Vector<T>, D::Error> = It::<T, D>(a0); } } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::list::serialize as It; { use hivemind_types::wire::imbl_serde::list::serialize; }
    { fn call<T, S>(a0: &imbl::vector::Vector<T>, a1: S) where T: Clone + serde::ser::Serialize, S: serde::ser::Serializer { let _: Result<S::Ok, S::Error> = It::<T, S>(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::map as It; { use hivemind_types::wire::imbl_serde::map; } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::map::deserialize as It; { use hivemind_types::wire::imbl_serde::map::deserialize; }
    { fn call<'de, K, V, D>(a0: D) where K: Ord + Clone + serde::de::Deserialize<'de>, V: Clone + serde::de::Deserialize<'de>, D: serde::de::Deserializer<'de> { let _: Result<imbl::ordmap::OrdMap<K, V>, D::Error> = It::<K, V, D>(a0); } } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::map::serialize as It; { use hivemind_types::wire::imbl_serde::map::serialize; }
    { fn call<K, V, S>(a0: &imbl::ordmap::OrdMap<K, V>, a1: S) where K: Ord + Clone + serde::ser::Serialize, V: Clone + serde::ser::Serialize, S: serde::ser::Serializer { let _: Result<S::Ok, S::Error> = It::<K, V, S>(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::set as It; { use hivemind_types::wire::imbl_serde::set; } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::set::deserialize as It; { use hivemind_types::wire::imbl_serde::set::deserialize; }
    { fn call<'de, T, D>(a0: D) where T: Ord + Clone + serde::de::Deserialize<'de>, D: serde::de::Deserializer<'de> { let _: Result<imbl::ordset::OrdSet<T>, D::Error> = It::<T, D>(a0); } } };
const _: fn() = || { use hivemind_core::wire::imbl_serde::set::serialize as It; { use hivemind_types::wire::imbl_serde::set::serialize; }
    { fn call<T, S>(a0: &imbl::ordset::OrdSet<T>, a1: S) where T: Ord + Clone + serde::ser::Serialize, S: serde::ser::Serializer { let _: Result<S::Ok, S::Error> = It::<T, S>(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::label as It; { use hivemind_types::wire::label; } };
const _: fn() = || { use hivemind_node::Label as It; { use hivemind_core::wire::access::Label; } { use hivemind_core::wire::label::Label; } { use hivemind_types::wire::access::Label; } { use hivemind_types::wire::label::Label; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &str) { let _: Result<It, hivemind_core::wire::label::LabelError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_core::wire::label::LabelError as It; { use hivemind_core::wire::access::LabelError; } { use hivemind_types::wire::access::LabelError; } { use hivemind_types::wire::label::LabelError; }
    { fn content(value: It) { match value { It::Length { length: f0 } => { let f0: usize = f0; let _: It = It::Length { length: f0 }; } It::Control { found: f0 } => { let f0: char = f0; let _: It = It::Control { found: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::member_info as It; { use hivemind_types::wire::member_info; } };
const _: fn() = || { use hivemind_core::wire::member_info::JoinRequest as It; { use hivemind_types::wire::member_info::JoinRequest; }
    { fn content(value: It) { match value { It { nonce: f0, name: f1, key: f2, addresses: f3, roles: f4, voter_eligible: f5, features: f6, previous: f7 } => { let f0: u64 = f0; let f1: hivemind_node::NodeName = f1; let f2: hivemind_core::ids::PublicKey = f2; let f3: Vec<std::net::SocketAddr> = f3; let f4: Vec<hivemind_node::RoleSpec> = f4; let f5: bool = f5; let f6: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = f6; let f7: Option<hivemind_node::NodeId> = f7; let _: It = It { nonce: f0, name: f1, key: f2, addresses: f3, roles: f4, voter_eligible: f5, features: f6, previous: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::member_info::MAX_ADDRESSES as It; { use hivemind_types::wire::member_info::MAX_ADDRESSES; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::member_info::MAX_ROLES as It; { use hivemind_types::wire::member_info::MAX_ROLES; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_node::MemberInfo as It; { use hivemind_core::wire::member_info::MemberInfo; } { use hivemind_types::wire::member_info::MemberInfo; }
    { fn content(value: It) { match value { It { node: f0, name: f1, key: f2, addresses: f3, address_seq: f4, roles: f5, voter_eligible: f6, features: f7, is_drained: f8, drain_reason: f9, grants: f10, joined: f11, first_joined: f12 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_node::NodeName = f1; let f2: hivemind_core::ids::PublicKey = f2; let f3: Vec<std::net::SocketAddr> = f3; let f4: u64 = f4; let f5: Vec<hivemind_node::RoleSpec> = f5; let f6: bool = f6; let f7: std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName> = f7; let f8: bool = f8; let f9: Option<hivemind_node::Label> = f9; let f10: hivemind_node::Grants = f10; let f11: hivemind_core::ids::Index = f11; let f12: hivemind_core::ids::Index = f12; let _: It = It { node: f0, name: f1, key: f2, addresses: f3, address_seq: f4, roles: f5, voter_eligible: f6, features: f7, is_drained: f8, drain_reason: f9, grants: f10, joined: f11, first_joined: f12 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: bool = <It>::is_behind_nat(a0); } }
    { fn call(a0: &It) { let _: Option<&str> = <It>::site(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_aboard(a0); } }
    { fn call(a0: &It, a1: &It) { let _: bool = <It>::accepts_connections_from(a0, a1); } }
    { fn call(a0: &It, a1: &It) { let _: bool = <It>::subscribes_to(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::SectionKind) { let _: bool = <It>::publishes(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_host(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_subscriber(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::needs_all_members(a0); } }
    { fn call(a0: &It, a1: &str) { let _: bool = <It>::performs(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::member_info::PeerHint as It; { use hivemind_types::wire::member_info::PeerHint; }
    { fn content(value: It) { match value { It { node: f0, key: f1, addresses: f2, neighborhood: f3 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::ids::PublicKey = f1; let f2: Vec<std::net::SocketAddr> = f2; let f3: hivemind_core::ids::NeighborhoodId = f3; let _: It = It { node: f0, key: f1, addresses: f2, neighborhood: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::RoleSpec as It; { use hivemind_core::role::RoleSpec; } { use hivemind_core::wire::member_info::RoleSpec; } { use hivemind_types::role::RoleSpec; } { use hivemind_types::wire::member_info::RoleSpec; }
    { fn content(value: It) { match value { It { name: f0, requires: f1, bootstraps_from: f2, publishes: f3, subscribes: f4 } => { let f0: hivemind_node::SectionKind = f0; let f1: Vec<hivemind_node::SectionKind> = f1; let f2: Vec<hivemind_node::SectionKind> = f2; let f3: Vec<hivemind_node::SectionKind> = f3; let f4: Vec<hivemind_node::SectionKind> = f4; let _: It = It { name: f0, requires: f1, bootstraps_from: f2, publishes: f3, subscribes: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str) { let _: It = <It>::new(a0); } }
    { fn call(a0: It, a1: impl std::iter::IntoIterator<Item = hivemind_node::SectionKind>) { let _: It = <It>::publishing(a0, a1); } }
    { fn call(a0: It, a1: impl std::iter::IntoIterator<Item = hivemind_node::SectionKind>) { let _: It = <It>::subscribing(a0, a1); } }
    { fn call(a0: It, a1: &[&str]) { let _: It = <It>::requiring(a0, a1); } }
    { fn call(a0: It, a1: &[&str]) { let _: It = <It>::bootstrapping_from(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::member_info::SignedJoin as It; { use hivemind_types::wire::member_info::SignedJoin; }
    { fn content(value: It) { match value { It { request: f0, signature: f1 } => { let f0: hivemind_core::wire::member_info::JoinRequest = f0; let f1: hivemind_core::keys::Signature = f1; let _: It = It { request: f0, signature: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::recovery as It; { use hivemind_types::wire::recovery; } };
const _: fn() = || { use hivemind_core::wire::recovery::Recovery as It; { use hivemind_types::wire::recovery::Recovery; }
    { fn content(value: It) { match value { It { cluster: f0, epoch: f1, last: f2, kept_until: f3, voter: f4, addresses: f5, lost_voters: f6, new_ca: f7 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: hivemind_core::ids::Epoch = f1; let f2: hivemind_core::ids::Index = f2; let f3: std::collections::BTreeMap<hivemind_core::ids::GroupId, hivemind_node::Timestamp> = f3; let f4: hivemind_core::ids::PublicKey = f4; let f5: Vec<std::net::SocketAddr> = f5; let f6: Vec<(hivemind_core::ids::PublicKey,std::net::SocketAddr,)> = f6; let f7: Option<hivemind_core::wire::certificate_authority::CertificateBytes> = f7; let _: It = It { cluster: f0, epoch: f1, last: f2, kept_until: f3, voter: f4, addresses: f5, lost_voters: f6, new_ca: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::recovery::SignedRecovery as It; { use hivemind_types::wire::recovery::SignedRecovery; }
    { fn content(value: It) { match value { It { recovery: f0, signature: f1 } => { let f0: hivemind_core::wire::recovery::Recovery = f0; let f1: Option<hivemind_core::keys::Signature> = f1; let _: It = It { recovery: f0, signature: f1 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_core::wire::recovery::Recovery, a1: &(dyn hivemind_core::keys::Keys)) { let _: It = <It>::sign(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_core::ids::PublicKey, a2: &(dyn hivemind_core::keys::Keys)) { let _: bool = <It>::is_signed_by(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::wire::region as It; { use hivemind_types::wire::region; } };
const _: fn() = || { use hivemind_core::wire::region::MAX_LEAVING as It; { use hivemind_types::wire::region::MAX_LEAVING; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::region::MAX_REGIONS as It; { use hivemind_types::wire::region::MAX_REGIONS; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::region::MAX_REGION_VOTERS as It; { use hivemind_types::wire::region::MAX_REGION_VOTERS; }
    { let _: u8 = It; } };
const _: fn() = || { use hivemind_core::wire::region::MAX_STATE_MACHINES as It; { use hivemind_types::wire::region::MAX_STATE_MACHINES; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::region::RegionInfo as It; { use hivemind_types::wire::region::RegionInfo; }
    { fn content(value: It) { match value { It { name: f0, size: f1, voters: f2, leaving: f3, reported: f4, has_started: f5, recovered_from: f6, follows_deletion: f7 } => { let f0: hivemind_node::RegionName = f0; let f1: u8 = f1; let f2: std::collections::BTreeSet<hivemind_node::NodeId> = f2; let f3: std::collections::BTreeSet<hivemind_node::NodeId> = f3; let f4: std::collections::BTreeSet<hivemind_node::NodeId> = f4; let f5: bool = f5; let f6: Option<hivemind_core::ids::GroupId> = f6; let f7: bool = f7; let _: It = It { name: f0, size: f1, voters: f2, leaving: f3, reported: f4, has_started: f5, recovered_from: f6, follows_deletion: f7 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: _ = <It>::members(a0); } }
    { fn call(a0: &It, a1: hivemind_node::NodeId) { let _: bool = <It>::has_member(a0, a1); } }
    { fn call(a0: &It) { let _: bool = <It>::is_just_recovered(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_settled(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_valid(a0); } } };
const _: fn() = || { use hivemind_node::RegionName as It; { use hivemind_core::wire::region::RegionName; } { use hivemind_types::wire::region::RegionName; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { let _: &str = <It>::GLOBAL; }
    { fn call(a0: &str) { let _: Result<It, hivemind_node::RegionNameError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_global(a0); } }
    { fn call(a0: &It) { let _: hivemind_node::SectionKind = <It>::role(a0); } }
    { fn call(a0: &hivemind_node::SectionKind) { let _: Option<It> = <It>::of_role(a0); } } };
const _: fn() = || { use hivemind_node::RegionNameError as It; { use hivemind_core::wire::region::RegionNameError; } { use hivemind_types::wire::region::RegionNameError; }
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::region::is_valid_size as It; { use hivemind_types::wire::region::is_valid_size; }
    { fn call(a0: u8) { let _: bool = It(a0); } } };
const _: fn() = || { use hivemind_node::runs::Rollout as It; { use hivemind_core::wire::run::Rollout; } { use hivemind_types::wire::run::Rollout; }
    { fn content(value: It) { match value { It { service: f0, drain_time_ms: f1, drain_timeout_ms: f2, healthy_timeout_ms: f3, min_healthy_ms: f4, allows_outage: f5, .. } => { let f0: String = f0; let f1: u64 = f1; let f2: u64 = f2; let f3: u64 = f3; let f4: u64 = f4; let f5: bool = f5; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: impl std::convert::Into<String>) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::total_ms(a0); } } };
const _: fn() = || { use hivemind_core::wire::run as It; { use hivemind_types::wire::run; } };
const _: fn() = || { use hivemind_core::wire::run::DEFAULT_DOMAIN as It; { use hivemind_types::wire::run::DEFAULT_DOMAIN; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_node::runs::End as It; { use hivemind_core::wire::run::End; } { use hivemind_types::wire::run::End; }
    { fn content(value: It) { match value { It::Done { 0: f0 } => { let f0: i32 = f0; let _: It = It::Done { 0: f0 }; } It::Refused {  } => { let _: It = It::Refused {  }; } It::Cancelled {  } => { let _: It = It::Cancelled {  }; } It::Expired {  } => { let _: It = It::Expired {  }; } It::Interrupted {  } => { let _: It = It::Interrupted {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: It) { let _: &'static str = <It>::name(a0); } }
    { fn call(a0: It) { let _: Option<i32> = <It>::exit_status(a0); } } };
const _: fn() = || { use hivemind_core::wire::run::KEPT_OUTPUT_BYTES as It; { use hivemind_types::wire::run::KEPT_OUTPUT_BYTES; }
    { let _: u64 = It; } };
const _: fn() = || { use hivemind_core::wire::run::MAX_DURATION as It; { use hivemind_types::wire::run::MAX_DURATION; }
    { let _: std::time::Duration = It; } };
const _: fn() = || { use hivemind_core::wire::run::MAX_EXCERPT_BYTES as It; { use hivemind_types::wire::run::MAX_EXCERPT_BYTES; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::run::MAX_OUTPUT_BYTES as It; { use hivemind_types::wire::run::MAX_OUTPUT_BYTES; }
    { let _: u64 = It; } };
const _: fn() = || { use hivemind_core::wire::run::MAX_REQUEST_BYTES as It; { use hivemind_types::wire::run::MAX_REQUEST_BYTES; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::run::MAX_TARGETS as It; { use hivemind_types::wire::run::MAX_TARGETS; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_node::runs::MethodName as It; { use hivemind_core::wire::run::MethodName; } { use hivemind_types::wire::run::MethodName; } };
const _: fn() = || { use hivemind_node::runs::OutputSummary as It; { use hivemind_core::wire::run::OutputSummary; } { use hivemind_types::wire::run::OutputSummary; }
    { fn content(value: It) { match value { It { bytes: f0, hash: f1, excerpt: f2 } => { let f0: u64 = f0; let f1: hivemind_core::ids::Digest256 = f1; let f2: bytes::Bytes = f2; let _: It = It { bytes: f0, hash: f1, excerpt: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run::Progress as It; { use hivemind_types::wire::run::Progress; }
    { fn content(value: It) { match value { It::Reached { 0: f0 } => { let f0: hivemind_node::runs::TargetState = f0; let _: It = It::Reached { 0: f0 }; } It::Declined { 0: f0 } => { let f0: Box<hivemind_node::runs::TargetResult> = f0; let _: It = It::Declined { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::runs::TargetResult) { let _: It = <It>::ended(a0); } }
    { fn call(a0: impl std::convert::Into<String>) { let _: It = <It>::declined(a0); } }
    { fn call(a0: &It) { let _: bool = <It>::is_within_limits(a0); } } };
const _: fn() = || { use hivemind_node::runs::RunId as It; { use hivemind_core::wire::run::RunId; } { use hivemind_types::wire::run::RunId; }
    { fn content(value: It) { match value { It { 0: f0 } => { let f0: u64 = f0; let _: It = It { 0: f0 }; } } } }
    { fn has<T: Clone + Copy + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::str::FromStr>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::RunIdError as It; { use hivemind_core::wire::run::RunIdError; } { use hivemind_types::wire::run::RunIdError; }
    { fn content(value: It) { match value { It {  } => { let _: It = It {  }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run::RunReport as It; { use hivemind_types::wire::run::RunReport; }
    { fn content(value: It) { match value { It { id: f0, nonce: f1, progress: f2 } => { let f0: hivemind_node::runs::RunId = f0; let f1: u128 = f1; let f2: hivemind_core::wire::run::Progress = f2; let _: It = It { id: f0, nonce: f1, progress: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run::RunRequest as It; { use hivemind_types::wire::run::RunRequest; }
    { fn content(value: It) { match value { It { cluster: f0, nonce: f1, created: f2, targets: f3, spec: f4 } => { let f0: hivemind_core::ids::ClusterId = f0; let f1: u128 = f1; let f2: hivemind_node::Timestamp = f2; let f3: hivemind_core::ids::Digest256 = f3; let f4: hivemind_node::runs::RunSpec = f4; let _: It = It { cluster: f0, nonce: f1, created: f2, targets: f3, spec: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: hivemind_node::Timestamp = <It>::expires(a0); } }
    { fn call(a0: It, a1: &(dyn hivemind_core::keys::Keys)) { let _: hivemind_core::wire::run::SignedRun = <It>::sign(a0, a1); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::digest(a0); } } };
const _: fn() = || { use hivemind_node::runs::RunSpec as It; { use hivemind_core::wire::run::RunSpec; } { use hivemind_types::wire::run::RunSpec; }
    { fn content(value: It) { match value { It { method: f0, domain: f1, arguments: f2, user: f3, folder: f4, environment: f5, timeout_ms: f6, max_output: f7, max_memory: f8, max_file_size: f9, max_processes: f10, expires_ms: f11, at_once: f12, stop_after: f13, retries: f14, rollout: f15, file: f16, keeps_output: f17, .. } => { let f0: hivemind_node::runs::MethodName = f0; let f1: hivemind_node::runs::MethodName = f1; let f2: Vec<String> = f2; let f3: Option<String> = f3; let f4: Option<String> = f4; let f5: Vec<(String,String,)> = f5; let f6: u64 = f6; let f7: u64 = f7; let f8: Option<u64> = f8; let f9: Option<u64> = f9; let f10: Option<u64> = f10; let f11: u64 = f11; let f12: u32 = f12; let f13: u32 = f13; let f14: u8 = f14; let f15: Option<hivemind_node::runs::Rollout> = f15; let f16: Option<hivemind_node::runs::RunFile> = f16; let f17: bool = f17; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call<S: std::convert::Into<String>>(a0: hivemind_node::runs::MethodName, a1: impl std::iter::IntoIterator<Item = S>) { let _: It = <It>::new::<S>(a0, a1); } }
    { fn call<S: std::convert::Into<String>>(a0: impl std::iter::IntoIterator<Item = S>) { let _: It = <It>::program::<S>(a0); } }
    { fn call(a0: It, a1: hivemind_node::runs::Rollout) { let _: It = <It>::with_rollout(a0, a1); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: String = <It>::subject(a0, a1); } }
    { fn call(a0: &It) { let _: usize = <It>::size(a0); } }
    { fn call(a0: &It) { let _: Result<(), hivemind_node::runs::RunSpecError> = <It>::check(a0); } } };
const _: fn() = || { use hivemind_node::runs::RunSpecError as It; { use hivemind_core::wire::run::RunSpecError; } { use hivemind_types::wire::run::RunSpecError; }
    { fn content(value: It) { match value { It::TooLarge { bytes: f0 } => { let f0: u64 = f0; let _: It = It::TooLarge { bytes: f0 }; } It::Nul {  } => { let _: It = It::Nul {  }; } It::NoProgram {  } => { let _: It = It::NoProgram {  }; } It::NotAShellCommand {  } => { let _: It = It::NotAShellCommand {  }; } It::Environment {  } => { let _: It = It::Environment {  }; } It::Duration {  } => { let _: It = It::Duration {  }; } It::Output {  } => { let _: It = It::Output {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run::SHELL_COMMAND as It; { use hivemind_types::wire::run::SHELL_COMMAND; }
    { let _: &str = It; } };
const _: fn() = || { use hivemind_core::wire::run::SignedRun as It; { use hivemind_types::wire::run::SignedRun; }
    { fn content(value: It) { match value { It { request: f0, signer: f1, signature: f2 } => { let f0: hivemind_core::wire::run::RunRequest = f0; let f1: hivemind_core::ids::PublicKey = f1; let f2: hivemind_core::keys::Signature = f2; let _: It = It { request: f0, signer: f1, signature: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &(dyn hivemind_core::keys::Keys)) { let _: bool = <It>::has_valid_signature(a0, a1); } } };
const _: fn() = || { use hivemind_node::runs::TargetResult as It; { use hivemind_core::wire::run::TargetResult; } { use hivemind_types::wire::run::TargetResult; }
    { fn content(value: It) { match value { It { end: f0, reason: f1, output: f2 } => { let f0: hivemind_node::runs::End = f0; let f1: String = f1; let f2: Option<hivemind_node::runs::OutputSummary> = f2; let _: It = It { end: f0, reason: f1, output: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: hivemind_node::runs::End, a1: impl std::convert::Into<String>) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_node::runs::TargetState as It; { use hivemind_core::wire::run::TargetState; } { use hivemind_types::wire::run::TargetState; }
    { fn content(value: It) { match value { It::Waiting {  } => { let _: It = It::Waiting {  }; } It::Taken { token: f0 } => { let f0: u64 = f0; let _: It = It::Taken { token: f0 }; } It::Running {  } => { let _: It = It::Running {  }; } It::Ended { 0: f0 } => { let f0: Box<hivemind_node::runs::TargetResult> = f0; let _: It = It::Ended { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It) { let _: u8 = <It>::rank(a0); } }
    { fn call(a0: &It) { let _: Option<&hivemind_node::runs::TargetResult> = <It>::result(a0); } }
    { fn call(a0: &It) { let _: &'static str = <It>::name(a0); } } };
const _: fn() = || { use hivemind_node::runs::RunFile as It; { use hivemind_core::wire::run::RunFile; } { use hivemind_types::wire::run::RunFile; }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { let _: u64 = <It>::MAX_BYTES; }
    { fn call(a0: u128, a1: &str, a2: u64, a3: hivemind_core::ids::Digest256) { let _: Result<It, hivemind_core::wire::run::RunFileError> = <It>::new(a0, a1, a2, a3); } }
    { fn call(a0: &It) { let _: u128 = <It>::upload(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::name(a0); } }
    { fn call(a0: &It) { let _: u64 = <It>::bytes(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::hash(a0); } } };
const _: fn() = || { use hivemind_core::wire::run::RunFileError as It; { use hivemind_types::wire::run::RunFileError; }
    { fn content(value: It) { match value { It::TooLarge { 0: f0 } => { let f0: u64 = f0; let _: It = It::TooLarge { 0: f0 }; } It::Name {  } => { let _: It = It::Name {  }; } _ => {} } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order as It; { use hivemind_types::wire::run_order; } };
const _: fn() = || { use hivemind_node::runs::KnownHost as It; { use hivemind_core::wire::run_order::KnownHost; } { use hivemind_types::wire::run_order::KnownHost; }
    { fn content(value: It) { match value { It { name: f0, is_reachable: f1, description: f2 } => { let f0: hivemind_node::NodeName = f0; let f1: bool = f1; let f2: hivemind_node::runs::HostDescription = f2; let _: It = It { name: f0, is_reachable: f1, description: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::MAX_CHUNK_BYTES as It; { use hivemind_types::wire::run_order::MAX_CHUNK_BYTES; }
    { let _: usize = It; } };
const _: fn() = || { use hivemind_core::wire::run_order::Order as It; { use hivemind_types::wire::run_order::Order; }
    { fn content(value: It) { match value { It { id: f0, run: f1, proof: f2, step: f3 } => { let f0: hivemind_node::runs::RunId = f0; let f1: std::sync::Arc<hivemind_core::wire::run::SignedRun> = f1; let f2: hivemind_core::wire::target_tree::TargetProof = f2; let f3: hivemind_core::wire::run_order::Step = f3; let _: It = It { id: f0, run: f1, proof: f2, step: f3 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::OutputChunk as It; { use hivemind_core::wire::run_order::OutputChunk; } { use hivemind_types::wire::run_order::OutputChunk; }
    { fn content(value: It) { match value { It { bytes: f0, total: f1 } => { let f0: bytes::Bytes = f0; let f1: u64 = f1; let _: It = It { bytes: f0, total: f1 }; } } } }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_node::runs::QuestionError as It; { use hivemind_core::wire::run_order::QuestionError; } { use hivemind_types::wire::run_order::QuestionError; }
    { fn content(value: It) { match value { It::NoAnswer {  } => { let _: It = It::NoAnswer {  }; } It::Denied { 0: f0 } => { let f0: String = f0; let _: It = It::Denied { 0: f0 }; } It::Selector { 0: f0 } => { let f0: hivemind_node::runs::SelectorError = f0; let _: It = It::Selector { 0: f0 }; } It::NoSuchTarget {  } => { let _: It = It::NoSuchTarget {  }; } It::Absent { 0: f0 } => { let f0: hivemind_node::NodeName = f0; let _: It = It::Absent { 0: f0 }; } It::NoOutput {  } => { let _: It = It::NoOutput {  }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::RunQuestion as It; { use hivemind_types::wire::run_order::RunQuestion; }
    { fn content(value: It) { match value { It::Targets { 0: f0 } => { let f0: hivemind_node::runs::HostSelector = f0; let _: It = It::Targets { 0: f0 }; } It::Hosts { after: f0 } => { let f0: Option<hivemind_node::NodeName> = f0; let _: It = It::Hosts { after: f0 }; } It::Unreachable { 0: f0 } => { let f0: hivemind_node::runs::RunId = f0; let _: It = It::Unreachable { 0: f0 }; } It::Output { id: f0, host: f1, offset: f2 } => { let f0: hivemind_node::runs::RunId = f0; let f1: hivemind_node::NodeName = f1; let f2: u64 = f2; let _: It = It::Output { id: f0, host: f1, offset: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::RunResponse as It; { use hivemind_types::wire::run_order::RunResponse; }
    { fn content(value: It) { match value { It::Targets { names: f0, admitted: f1 } => { let f0: Vec<hivemind_node::NodeName> = f0; let f1: u32 = f1; let _: It = It::Targets { names: f0, admitted: f1 }; } It::Hosts { 0: f0 } => { let f0: Vec<hivemind_node::runs::KnownHost> = f0; let _: It = It::Hosts { 0: f0 }; } It::Unreachable { 0: f0 } => { let f0: Vec<hivemind_node::NodeName> = f0; let _: It = It::Unreachable { 0: f0 }; } It::Output { 0: f0 } => { let f0: hivemind_node::runs::OutputChunk = f0; let _: It = It::Output { 0: f0 }; } It::Failed { 0: f0 } => { let f0: hivemind_node::runs::QuestionError = f0; let _: It = It::Failed { 0: f0 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::SignedReport as It; { use hivemind_types::wire::run_order::SignedReport; }
    { fn content(value: It) { match value { It { target: f0, report: f1, signature: f2 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::wire::run::RunReport = f1; let f2: hivemind_core::keys::Signature = f2; let _: It = It { target: f0, report: f1, signature: f2 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::SignedStep as It; { use hivemind_types::wire::run_order::SignedStep; }
    { fn content(value: It) { match value { It { target: f0, step: f1, proof: f2, salt: f3, signature: f4 } => { let f0: hivemind_node::NodeId = f0; let f1: hivemind_core::wire::run_order::Step = f1; let f2: hivemind_core::wire::target_tree::TargetProof = f2; let f3: u32 = f3; let f4: hivemind_core::keys::Signature = f4; let _: It = It { target: f0, step: f1, proof: f2, salt: f3, signature: f4 }; } } } }
    { fn has<T: Clone + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::run_order::Step as It; { use hivemind_types::wire::run_order::Step; }
    { fn content(value: It) { match value { It::Offer {  } => { let _: It = It::Offer {  }; } It::Start { token: f0 } => { let f0: u64 = f0; let _: It = It::Start { token: f0 }; } It::Stop { token: f0, kills: f1 } => { let f0: u64 = f0; let f1: bool = f1; let _: It = It::Stop { token: f0, kills: f1 }; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::site as It; { use hivemind_types::wire::site; } };
const _: fn() = || { use hivemind_core::wire::site::HostDatacenter as It; { use hivemind_types::wire::site::HostDatacenter; }
    { fn content(value: It) { match value { It { name: f0, region: f1, .. } => { let f0: hivemind_node::SectionKind = f0; let f1: hivemind_node::RegionName = f1; } } } }
    { fn has<T: Clone + Eq + Ord + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &str, a1: hivemind_node::RegionName) { let _: Option<It> = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_node::Location as It; { use hivemind_core::wire::site::Location; } { use hivemind_types::wire::site::Location; }
    { fn content(value: It) { match value { It { site: f0, is_behind_nat: f1, .. } => { let f0: hivemind_node::SiteName = f0; let f1: bool = f1; } } } }
    { fn has<T: Clone + Eq + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName>) { let _: Option<It> = <It>::declared_in(a0); } }
    { fn call(a0: Option<&It>, a1: &mut std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName>) { let _: () = <It>::declare(a0, a1); } }
    { fn call(a0: &std::collections::BTreeSet<hivemind_core::wire::feature::FeatureName>) { let _: bool = <It>::is_well_formed(a0); } }
    { fn call(a0: hivemind_node::SiteName, a1: bool) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_node::SiteName as It; { use hivemind_core::wire::site::SiteName; } { use hivemind_types::wire::site::SiteName; }
    { fn has<T: Clone + Eq + Ord + Send + Sync + serde::ser::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::str::FromStr>() {} has::<It>(); }
    { let _: usize = <It>::MAX_LEN; }
    { fn call(a0: &str) { let _: Result<It, hivemind_node::SiteNameError> = <It>::new(a0); } }
    { fn call(a0: &It) { let _: &str = <It>::as_str(a0); } } };
const _: fn() = || { use hivemind_node::SiteNameError as It; { use hivemind_core::wire::site::SiteNameError; } { use hivemind_types::wire::site::SiteNameError; }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_core::wire::target_tree as It; { use hivemind_types::wire::target_tree; } };
const _: fn() = || { use hivemind_core::wire::target_tree::TargetProof as It; { use hivemind_types::wire::target_tree::TargetProof; }
    { fn has<T: Clone + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &It, a1: &hivemind_node::NodeName, a2: &hivemind_core::ids::Digest256) { let _: bool = <It>::proves(a0, a1, a2); } } };
const _: fn() = || { use hivemind_core::wire::target_tree::TargetTree as It; { use hivemind_types::wire::target_tree::TargetTree; }
    { fn has<T: Clone + Send + Sync + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: impl std::iter::IntoIterator<Item = hivemind_node::NodeName>) { let _: It = <It>::new(a0); } }
    { fn call(a0: &It) { let _: hivemind_core::ids::Digest256 = <It>::root(a0); } }
    { fn call(a0: &It, a1: &hivemind_node::NodeName) { let _: Option<hivemind_core::wire::target_tree::TargetProof> = <It>::proof(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::timing as It; { use hivemind_types::wire::timing; } };
const _: fn() = || { use hivemind_core::wire::timing::Reboot as It; { use hivemind_types::wire::timing::Reboot; }
    { fn content(value: It) { match value { It { former: f0, current: f1, .. } => { let f0: u64 = f0; let f1: u64 = f1; } } } }
    { fn has<T: Clone + Copy + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: u64, a1: u64) { let _: It = <It>::new(a0, a1); } } };
const _: fn() = || { use hivemind_node::Timing as It; { use hivemind_core::wire::timing::Timing; } { use hivemind_types::wire::timing::Timing; }
    { fn content(value: It) { match value { It { down_after: f0, release_after: f1, replace_after: f2, .. } => { let f0: std::time::Duration = f0; let f1: std::time::Duration = f1; let f2: std::time::Duration = f2; } } } }
    { fn has<T: Clone + Copy + Default + Eq + Send + Sync + serde::ser::Serialize + std::fmt::Debug>() {} has::<It>(); }
    { fn call(a0: &hivemind_node::Settings) { let _: It = <It>::of(a0); } }
    { fn call(a0: &It, a1: &mut hivemind_node::Settings) { let _: () = <It>::apply_to(a0, a1); } }
    { fn call(a0: std::time::Duration, a1: std::time::Duration, a2: std::time::Duration) { let _: It = <It>::new(a0, a1, a2); } }
    { fn call(a0: &It) { let _: Result<(), hivemind_core::wire::timing::TimingError> = <It>::check(a0); } }
    { fn call(a0: &It, a1: std::time::Duration) { let _: std::time::Duration = <It>::time_down(a0, a1); } } };
const _: fn() = || { use hivemind_core::wire::timing::TimingError as It; { use hivemind_types::wire::timing::TimingError; }
    { fn has<T: Clone + Eq + Send + Sync + std::error::Error + std::fmt::Debug + std::fmt::Display>() {} has::<It>(); } };
const _: fn() = || { use hivemind_net::http::header as It; };
const _: fn() = || { use hivemind_net::http::HeaderMap as It; };
const _: fn() = || { use hivemind_net::http::Method as It; };
const _: fn() = || { use hivemind_net::http::Request as It; };
const _: fn() = || { use hivemind_net::http::StatusCode as It; };
