//! Renders the configuration file of nginx.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use hivemind_base::template::{Template, TemplateError};
use thiserror::Error;

use crate::config::ProxyConfig;
use crate::hash::short_hash;
use crate::include::with_functions;

/// The server name at which nginx returns the generation of its configuration.
pub(crate) const GENERATION_NAME: &str = "hivemind-generation.invalid";
/// The built-in template.
pub const DEFAULT_TEMPLATE: &str = include_str!("nginx.conf.j2");

/// The text of the configuration file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigText {
    /// The whole file.
    pub text: String,
    /// Identifies the text. nginx returns it, which shows that a worker uses this file.
    pub generation: String,
}

/// Why the configuration cannot be rendered.
#[derive(Debug, Error)]
pub enum RenderError {
    /// The operator's template cannot be read.
    #[error("cannot read the template {path}: {error}")]
    Unreadable {
        /// Its path.
        path: PathBuf,
        /// The error of the operating system.
        error: std::io::Error,
    },
    /// The template is not valid.
    #[error(transparent)]
    Template(#[from] TemplateError),
}

/// Reads the operator's template. `None`: the built-in one.
pub fn load_template(path: Option<&Path>) -> Result<Template, RenderError> {
    let Some(path) = path else {
        return Template::new("nginx.conf.j2", DEFAULT_TEMPLATE.to_owned())
            .map(with_functions)
            .map_err(Into::into);
    };
    let text =
        hivemind_base::atomic_file::read_text(path).map_err(|error| RenderError::Unreadable {
            path: path.to_owned(),
            error,
        })?;
    Ok(with_functions(Template::of_file(path, text)?))
}

/// Renders the configuration. Equal input gives equal text.
pub fn render(config: &ProxyConfig, template: &Template) -> Result<ConfigText, RenderError> {
    Ok(with_generation(template.render(config)?, config))
}

/// Completes the text of a template.
pub(crate) fn with_generation(mut text: String, config: &ProxyConfig) -> ConfigText {
    if let Some(log) = &config.options.request_log {
        log.add_to(&mut text);
    }
    let generation = short_hash(text.as_bytes());
    // Not part of the template, so that an operator's template cannot omit it.
    let listen: String = config
        .listen
        .iter()
        .map(|address| format!("    listen {address};\n"))
        .collect();
    let _ = write!(
        text,
        "\n# hivemind asks nginx here which version of this file it uses.\nserver {{\n{listen}    server_name {GENERATION_NAME};\n    \
         access_log off;\n    return 200 {generation};\n}}\n"
    );
    ConfigText { text, generation }
}
