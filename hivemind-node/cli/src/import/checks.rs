//! Translates the definition of a check into a table of a host file.

use std::ops::RangeInclusive;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use hivemind_core::duration_text;

use super::consul::fields::Fields;
use super::toml_table::TomlTable;

const SECOND: Duration = Duration::from_secs(1);
/// The kinds of checks that hivemind does not have.
const OTHER_KINDS: [&str; 7] = [
    "docker_container_id",
    "alias_service",
    "alias_node",
    "udp",
    "h2ping",
    "os_service",
    "tcp_use_tls",
];

#[derive(Default)]
pub(super) struct Check {
    pub(super) id: String,
    /// The id of its instance. `None`: it counts for the whole node.
    pub(super) instance: Option<String>,
    /// Whether an application reports its result.
    pub(super) has_ttl: bool,
    pub(super) table: TomlTable,
    /// Each is a sentence.
    pub(super) differences: Vec<String>,
    /// A sentence about a difference that needs no decision.
    pub(super) remark: Option<String>,
    /// Why it cannot move, and what to do.
    pub(super) obstacle: Option<String>,
}

impl Check {
    /// A check in the definition of a service. The error is about a field of the wrong type.
    pub(super) fn of_service(
        fields: Fields,
        instance: &str,
        default_id: String,
    ) -> Result<Self, String> {
        let mut check = Check::translate(fields, Some(default_id))?;
        check.instance = Some(instance.to_owned());
        Ok(check)
    }

    /// A check outside of any service has no default for its id.
    pub(super) fn translate(
        mut fields: Fields,
        default_id: Option<String>,
    ) -> Result<Self, String> {
        let name = fields.text("name")?;
        let id = fields
            .text("id")?
            .or(fields.text("check_id")?)
            .or(default_id)
            .or(name.clone());
        let mut check = Check {
            id: id.ok_or("a check has neither an id nor a name")?,
            instance: fields.text("service_id")?,
            ..Check::default()
        };
        check.table.text("id", &check.id);
        if let Some(name) = name {
            check.table.text("name", &name);
        }
        if let Some(kind) = OTHER_KINDS.into_iter().find(|kind| fields.has(kind)) {
            check.obstacle = Some(format!(
                "hivemind has no checks with `{kind}`; replace it by a program, HTTP, TCP or gRPC"
            ));
            return Ok(check);
        }
        // A host file needs no token.
        fields.has("token");
        let first_status = fields.text("status")?;
        match check.add_probe(&mut fields)? {
            Some(default_timeout) => check.add_timing(&mut fields, default_timeout)?,
            None => check.add_ttl(&mut fields, first_status.as_deref())?,
        }
        check.differences.extend(without_effect(fields));
        Ok(check)
    }

    /// Returns Consul's default for the timeout. `None` if the check runs nothing.
    fn add_probe(&mut self, fields: &mut Fields) -> Result<Option<Duration>, String> {
        let with_host = |address: String| {
            if address.starts_with(':') {
                format!("localhost{address}")
            } else {
                address
            }
        };
        if let Some(url) = fields.text("http")? {
            self.table.text("check", &url);
            self.add_http_options(fields)?;
            self.add_request_options(fields, url.starts_with("https"))?;
        } else if let Some(address) = fields.text("tcp")? {
            self.table
                .text("check", &format!("tcp://{}", with_host(address)));
        } else if let Some(target) = fields.text("grpc")? {
            let has_tls = fields.flag("grpc_use_tls")?;
            self.table.text(
                "check",
                &format!(
                    "{}://{}",
                    if has_tls { "grpcs" } else { "grpc" },
                    with_host(target)
                ),
            );
            self.add_request_options(fields, has_tls)?;
        } else {
            return Ok(self.add_program(fields)?.then_some(30 * SECOND));
        }
        Ok(Some(10 * SECOND))
    }

    fn add_http_options(&mut self, fields: &mut Fields) -> Result<(), String> {
        if let Some(method) = fields.text("method")? {
            self.table.text("check_method", &method);
        }
        if let Some(body) = fields.text("body")? {
            self.table.text("check_request_body", &body);
        }
        if fields.flag("disable_redirects")? {
            let advice = "a redirect would pass here, and fails in Consul; remove `disable_redirects`, or check a page without a redirect";
            self.obstacle = Some(advice.to_owned());
        }
        self.table.plain("check_follow_redirects", true);
        Ok(())
    }

    fn add_request_options(&mut self, fields: &mut Fields, has_tls: bool) -> Result<(), String> {
        let mut headers = fields.map::<Vec<String>>("header", "a list of texts")?;
        if let Some(name) = fields.text("tls_server_name")?
            && has_tls
        {
            self.differences.push(
                "The name in the certificate is the header Host, because both are one setting here"
                    .to_owned(),
            );
            if !headers
                .keys()
                .any(|header| header.eq_ignore_ascii_case("host"))
            {
                headers.insert("Host".to_owned(), vec![name]);
            }
        }
        self.table.pairs(
            "check_headers",
            headers
                .into_iter()
                .map(|(name, values)| (name, values.join(", "))),
        );
        if fields.flag("tls_skip_verify")? && has_tls {
            self.table.plain("check_verify", false);
        }
        Ok(())
    }

    /// Returns whether the check has one.
    fn add_program(&mut self, fields: &mut Fields) -> Result<bool, String> {
        let mut command = [fields.texts("args")?, fields.texts("script_args")?].concat();
        let Some(program) = command.first_mut() else {
            return Ok(false);
        };
        match find_program(program) {
            Some(path) => *program = path,
            None => {
                self.obstacle = Some(format!(
                    "its program {program} is not in PATH; write its absolute path"
                ))
            }
        }
        self.table.texts("check", &command);
        self.remark =
            Some("Its program runs as the user of the daemon, in its sandbox, without the variables of the agent".to_owned());
        Ok(true)
    }

    fn add_timing(&mut self, fields: &mut Fields, default_timeout: Duration) -> Result<(), String> {
        let interval = fields
            .duration("interval")?
            .ok_or_else(|| format!("the check {} has no `interval`", self.id))?;
        self.add_time("check_interval", interval, SECOND..=Duration::from_hours(1));
        self.add_time(
            "check_timeout",
            fields.duration("timeout")?.unwrap_or(default_timeout),
            SECOND..=Duration::from_mins(1),
        );
        // The defaults of Consul.
        self.table.plain(
            "check_failures",
            fields.number("failures_before_critical")?.max(1),
        );
        self.table.plain(
            "check_successes",
            fields.number("success_before_passing")?.max(1),
        );
        Ok(())
    }

    fn add_ttl(&mut self, fields: &mut Fields, first_status: Option<&str>) -> Result<(), String> {
        let Some(ttl) = fields.duration("ttl")? else {
            self.obstacle =
                Some("it has none of `http`, `tcp`, `grpc`, `args` and `ttl`; write it with one of these".to_owned());
            return Ok(());
        };
        self.has_ttl = true;
        self.add_time("check_ttl", ttl, SECOND..=Duration::from_hours(24));
        let start = if first_status.is_some_and(|status| status != "critical") {
            ", whatever its `status` says"
        } else {
            ""
        };
        self.remark = Some(format!(
            "It fails until its program reports here, with the same id{start}"
        ));
        Ok(())
    }

    fn add_time(&mut self, key: &str, time: Duration, range: RangeInclusive<Duration>) {
        let allowed = time.clamp(*range.start(), *range.end());
        if allowed != time {
            self.differences.push(format!(
                "Its `{key}` is {}, which is the limit",
                duration_text::format(allowed)
            ));
        }
        self.table.text(key, &duration_text::format(allowed));
    }
}

/// A sentence about the fields that nothing has taken. `None` if there are none.
pub(super) fn without_effect(fields: Fields) -> Option<String> {
    let rest = fields.rest();
    (!rest.is_empty()).then(|| format!("These fields do not move: {}", rest.join(", ")))
}

/// The absolute path of a program.
fn find_program(name: &str) -> Option<String> {
    if name.contains('/') {
        return name.starts_with('/').then(|| name.to_owned());
    }
    let is_program = |path: &Path| {
        path.metadata()
            .is_ok_and(|found| found.is_file() && found.permissions().mode() & 0o111 != 0)
    };
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&folders)
        .map(|folder| folder.join(name))
        .find(|path| path.is_absolute() && is_program(path));
    found?.into_os_string().into_string().ok()
}
