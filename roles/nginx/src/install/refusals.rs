//! Finds the certificates, includes and routes that make nginx refuse a configuration, so that all
//! others go live.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_base::template::Template;

use super::candidate::Candidate;
use super::{InstallError, Installer, Rendered};
use crate::data::ProxyData;
use crate::include::include_around;

/// How many parts are excluded because an error message names them. After that, a binary search
/// finds the others.
const MAX_GUESSES: usize = 16;

/// One search, which changes what an installer leaves out.
pub(super) struct RefusalSearch<'a> {
    pub(super) installer: &'a mut Installer,
    pub(super) data: &'a ProxyData,
    pub(super) template: &'a Template,
    pub(super) candidate: &'a Candidate,
}

/// The parts that a binary search divides.
#[derive(Clone, Copy)]
enum Parts {
    ServerNames,
    Includes,
}

impl RefusalSearch<'_> {
    /// Excludes parts until nginx accepts the configuration. `reason` is its first message.
    pub(super) async fn run(mut self, mut reason: String) -> Result<(), InstallError> {
        // Usually, the message names the certificate or the line.
        for _ in 0..MAX_GUESSES {
            if !self.exclude_named_part(reason)? {
                break;
            }
            match self.test().await? {
                Ok(()) => return Ok(()),
                Err(next) => reason = next,
            }
        }
        self.installer.refused.paths.clear();
        self.installer.refused.names.clear();
        let config = self.render()?.config;
        let names: Vec<String> = config.names().map(str::to_owned).collect();
        let includes: BTreeSet<String> = config
            .locations()
            .filter_map(|(_, location)| Some(location.include.as_ref()?.name.clone()))
            .collect();
        let includes = Vec::from_iter(includes);
        self.exclude(Parts::ServerNames, &names, "");
        self.exclude(Parts::Includes, &includes, "");
        if let Err(reason) = self.test().await? {
            return Err(InstallError::Refused(reason));
        }
        // The includes come last, so that one of them never costs its whole server name.
        self.add_again(Parts::ServerNames, names).await?;
        self.add_again(Parts::Includes, includes).await?;
        let includes = &mut self.installer.includes;
        let mut edited = includes.withheld.clone();
        edited.retain(|name, reason| includes.undo_edit(name, reason));
        self.add_again(Parts::Includes, edited.into_keys().collect())
            .await
    }

    fn render(&mut self) -> Result<Rendered, InstallError> {
        self.installer.render(self.data, self.template)
    }

    /// The inner error is the reason why nginx refuses the configuration.
    async fn test(&mut self) -> Result<Result<(), String>, InstallError> {
        let rendered = self.render()?;
        let tested =
            self.installer
                .test_rendered(rendered, self.data, self.template, self.candidate);
        Ok(tested.await?.map(drop))
    }

    fn excluded(&mut self, parts: Parts) -> &mut BTreeMap<String, String> {
        match parts {
            Parts::ServerNames => &mut self.installer.refused.names,
            Parts::Includes => &mut self.installer.includes.withheld,
        }
    }

    fn exclude(&mut self, parts: Parts, keys: &[String], reason: &str) {
        let reason = match parts {
            Parts::ServerNames => reason.to_owned(),
            Parts::Includes => self.refusal_of_include(reason),
        };
        let entries = keys.iter().map(|key| (key.clone(), reason.clone()));
        self.excluded(parts).extend(entries);
    }

    fn refusal_of_include(&self, reason: &str) -> String {
        format!("nginx refuses it: {}", self.split_line(reason).0)
    }

    /// Adds excluded parts again in groups, and divides each group that nginx refuses.
    async fn add_again(&mut self, parts: Parts, keys: Vec<String>) -> Result<(), InstallError> {
        let mut groups = vec![keys];
        while let Some(mut group) = groups.pop_if(|group| !group.is_empty()) {
            for key in &group {
                self.excluded(parts).remove(key);
            }
            let Err(reason) = self.test().await? else {
                continue;
            };
            self.exclude(parts, &group, &reason);
            if group.len() > 1 {
                let second = group.split_off(group.len() / 2);
                groups.extend([second, group]);
            }
        }
        Ok(())
    }

    /// Excludes the part that a message of nginx names. Returns false if it names none.
    fn exclude_named_part(&mut self, reason: String) -> Result<bool, InstallError> {
        let installer = &mut *self.installer;
        let named = self.data.certificates(&installer.near).into_keys();
        let former = installer.former.own_certificates.values();
        let names: Vec<&str> = named.chain(former.map(String::as_str)).collect();
        if installer.certificates.refuse(&names, &reason) {
            // The next test uses the last valid copy, or leaves out the routes.
            return Ok(true);
        }
        let (_, Some(line)) = self.split_line(&reason) else {
            return Ok(false);
        };
        let rendered = self.render()?;
        if let Some((name, marker)) = include_around(&rendered.text.text, line) {
            let reason = self.refusal_of_include(&reason);
            self.installer.includes.refuse(name, marker, reason);
            return Ok(true);
        }
        let Some((name, path)) = route_around(&rendered, line) else {
            return Ok(false);
        };
        let refused = &mut self.installer.refused;
        let route = path
            .map(|path| (name.clone(), path))
            .filter(|route| !refused.paths.contains_key(route));
        match route {
            Some(route) => refused.paths.insert(route, reason),
            // nginx refuses even the status 503 at this path, or another part of the server.
            None => refused.names.insert(name, reason),
        };
        Ok(true)
    }

    /// A message of nginx without its place, and the line, if that place is in hivemind's file.
    fn split_line<'r>(&self, reason: &'r str) -> (&'r str, Option<usize>) {
        let place = format!(" in {}:", self.installer.files.config.display());
        match reason.rsplit_once(&place) {
            Some((message, line)) => (message, line.trim().parse().ok()),
            None => (reason, None),
        }
    }
}

/// The server name whose part of the configuration contains a line, and the path if that line is in
/// a location.
fn route_around(rendered: &Rendered, line: usize) -> Option<(String, Option<String>)> {
    let mut name = None;
    let mut path = None;
    for line in rendered.text.text.lines().take(line).map(str::trim) {
        if line.starts_with("server {") {
            name = None;
            path = None;
        } else if let Some(value) = line.strip_prefix("server_name ") {
            name = Some(value.trim_matches([';', '"']));
        } else if let Some(value) = line.strip_prefix("location ") {
            path = Some(value.trim_end_matches(" {").trim_matches('"'));
        }
    }
    let name = name.filter(|name| rendered.config.has_name(name))?;
    Some((
        name.to_owned(),
        path.filter(|path| rendered.config.has_path(name, path))
            .map(str::to_owned),
    ))
}
