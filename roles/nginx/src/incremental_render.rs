//! Renders the built-in template, but only the upstreams and servers that have changed since the
//! last time.
//!
//! The template is divided into its loop over the services, its loop over the servers, and the
//! rest. The text of an item of a loop depends only on the item and on the settings. That is not
//! known of an operator's template, which is always rendered as a whole.

use std::collections::HashMap;
use std::ops::Range;

use hivemind_base::template::{LazyList, Template};

use crate::config::ProxyConfig;
use crate::config::servers::Server;
use crate::config::upstreams::Service;
use crate::include::with_functions;
use crate::render::{
    ConfigText, DEFAULT_TEMPLATE, RenderError, load_template, render, with_generation,
};

/// Separates the parts of a rendered text. No valid route contains it.
const SEPARATOR: char = '\0';
const END_OF_LOOP: &str = "{% endfor %}\n";

/// Renders the built-in template. [`render`] gives the same text.
#[derive(Debug)]
pub struct IncrementalRenderer {
    /// The template with a separator instead of the loop over the services. The loop over the
    /// servers follows it.
    frame: Template,
    services: Loop<Service>,
    servers: Loop<Server>,
    /// The configuration of the last time, without services and servers.
    settings: Option<ProxyConfig>,
}

impl Default for IncrementalRenderer {
    fn default() -> Self {
        let text = DEFAULT_TEMPLATE;
        let find = |part: &str, from: usize| {
            from + text[from..]
                .find(part)
                .expect("the built-in template has this part")
        };
        let macros = &text[..find("{% if not has_server_names_hash", 0)];
        let services = find("{% for service in services %}", 0);
        let services = services..find(END_OF_LOOP, services) + END_OF_LOOP.len();
        let servers = find("{% for server in servers %}", services.end)..text.len();
        let frame = format!(
            "{}{SEPARATOR}{}",
            &text[..services.start],
            &text[services.end..servers.start]
        );
        let loop_template = |range: Range<usize>| {
            let body = &text[range.start..range.end - END_OF_LOOP.len()];
            template(format!("{macros}{SEPARATOR}{body}{SEPARATOR}{END_OF_LOOP}"))
        };
        IncrementalRenderer {
            frame: template(frame),
            services: Loop {
                template: loop_template(services),
                name: |service| &service.name,
                texts: HashMap::new(),
            },
            servers: Loop {
                template: loop_template(servers),
                name: |server| &server.name,
                texts: HashMap::new(),
            },
            settings: None,
        }
    }
}

fn template(text: String) -> Template {
    let template = Template::new("nginx.conf.j2", text);
    with_functions(template.expect("the parts of the built-in template are valid"))
}

impl IncrementalRenderer {
    /// Renders a configuration.
    ///
    /// # Errors
    /// [`RenderError`] if the configuration is too large for a template.
    pub fn render(&mut self, config: &ProxyConfig) -> Result<ConfigText, RenderError> {
        let mut settings = config.clone();
        settings.services = Vec::new().into();
        settings.servers = Vec::new().into();
        if self.settings.as_ref() != Some(&settings) {
            self.services.texts.clear();
            self.servers.texts.clear();
            self.settings = Some(settings.clone());
        }
        let frame = self.frame.render(config)?;
        let has_services = self
            .services
            .update(&config.services, &settings, |data| &mut data.services)?;
        let has_servers = self
            .servers
            .update(&config.servers, &settings, |data| &mut data.servers)?;
        let (Some((head, middle)), true) =
            (frame.split_once(SEPARATOR), has_services && has_servers)
        else {
            return render(config, &load_template(None)?);
        };
        let parts = [head]
            .into_iter()
            .chain(self.services.texts_of(&config.services));
        let parts: Vec<&str> = parts
            .chain([middle])
            .chain(self.servers.texts_of(&config.servers))
            .collect();
        Ok(with_generation(parts.concat(), config))
    }
}

/// A loop of the template.
#[derive(Debug)]
struct Loop<T> {
    /// Writes a separator before and after each item.
    template: Template,
    name: fn(&T) -> &String,
    /// The items with their texts, by name.
    texts: HashMap<String, (T, String)>,
}

impl<T: Clone + PartialEq> Loop<T> {
    /// Renders the items that have changed, and forgets removed ones. `items` are sorted by name,
    /// and `list` is their place in the configuration. Returns false if an item contains the
    /// separator.
    fn update(
        &mut self,
        items: &[T],
        settings: &ProxyConfig,
        list: fn(&mut ProxyConfig) -> &mut LazyList<T>,
    ) -> Result<bool, RenderError> {
        let name = self.name;
        let is_changed = |item: &&T| {
            self.texts
                .get(name(item))
                .is_none_or(|(known, _)| known != *item)
        };
        let changed: Vec<T> = items.iter().filter(is_changed).cloned().collect();
        if !changed.is_empty() {
            let mut data = settings.clone();
            *list(&mut data) = changed.clone().into();
            let text = self.template.render(&data)?;
            let texts: Vec<&str> = text.split_terminator(SEPARATOR).skip(1).collect();
            if texts.len() != changed.len() {
                return Ok(false);
            }
            self.texts.extend(
                changed
                    .into_iter()
                    .zip(texts)
                    .map(|(item, text)| (name(&item).clone(), (item, text.to_owned()))),
            );
        }
        if self.texts.len() > items.len() {
            self.texts
                .retain(|known, _| items.binary_search_by(|item| name(item).cmp(known)).is_ok());
        }
        Ok(true)
    }

    /// The texts of the items of the last update.
    fn texts_of<'a>(&'a self, items: &'a [T]) -> impl Iterator<Item = &'a str> {
        items
            .iter()
            .map(|item| self.texts[(self.name)(item)].1.as_str())
    }
}
