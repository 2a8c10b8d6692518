//! Remembers which routes this proxy has served. A fault of such a route is an outage, and so is
//! critical. A fault of a new route is only a warning.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use hivemind_types::{ProblemSeverity, Symptom};

use crate::handle::InstalledRoutes;

/// The file in the data directory, with one route on each line. It is only a cache: without it, an
/// outage that outlasts a restart becomes a warning.
const FILE: &str = "nginx-routes.txt";

/// The published routes that work, or have worked.
pub(crate) struct WorkingRoutes {
    /// Server names with their paths.
    routes: BTreeSet<String>,
    file: Option<PathBuf>,
}

impl WorkingRoutes {
    pub(crate) fn load(data_dir: Option<&Path>) -> Self {
        let file = data_dir.map(|directory| directory.join(FILE));
        let text = file.as_ref().and_then(|file| fs::read_to_string(file).ok());
        let lines = text.iter().flat_map(|text| text.lines());
        WorkingRoutes {
            routes: lines.map(str::to_owned).collect(),
            file,
        }
    }

    /// Follows an installation, and returns the symptoms for its problems.
    pub(crate) fn judge(
        &mut self,
        installed: &InstalledRoutes,
        problems: Vec<String>,
    ) -> Vec<Symptom> {
        let faults = &installed.faults;
        let published = installed.published().map(|route| route.key);
        let has_worked =
            |key: &String| self.routes.contains(key) || !faults.failing.contains_key(key);
        self.replace(published.filter(has_worked).collect());
        let outages: BTreeSet<&String> = (faults.failing.iter())
            .filter(|(key, _)| self.routes.contains(*key))
            .map(|(_, problem)| problem)
            .collect();
        let symptom = |message: String| {
            if outages.contains(&message) {
                let symptom = faults.symptom(message);
                return symptom.with_severity(ProblemSeverity::Critical);
            }
            faults.symptom(message)
        };
        problems.into_iter().map(symptom).collect()
    }

    fn replace(&mut self, routes: BTreeSet<String>) {
        if routes == self.routes {
            return;
        }
        self.routes = routes;
        let Some(file) = &self.file else { return };
        let text: String = self.routes.iter().flat_map(|key| [key, "\n"]).collect();
        if let Err(error) = fs::write(file, text) {
            tracing::debug!(file = %file.display(), %error, "cannot save the working routes");
        }
    }
}
