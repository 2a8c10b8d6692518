//! Renders a template, which says itself what it needs: `key("db/port")`, `service("web")`,
//! `members`.
//!
//! A rendering stops at the first source that has not arrived. The watcher then follows that source
//! too, and renders again. To save most of these rounds, it begins with all keys that the template
//! names literally.

use std::collections::BTreeSet;
use std::env::VarError;
use std::fs;
use std::path::Path;
use std::sync::Arc;

use hivemind_api::key_escape::{stored_key, unescape};
use hivemind_api::registry::EntryName;
use hivemind_base::template::Template;
use hivemind_client::internal::PROTECTED;
use hivemind_core::regions::Subject;
use hivemind_sections::catalog::{Distance, names, nearest};
use parking_lot::Mutex;
use serde_json::{Map, Value};

use super::followers::Lists;
use super::source::Source;

/// The maximum number of sources of one template. Each is a connection to the node.
const MAX_SOURCES: usize = 200;
/// A template with more services follows all of them, on one connection.
const MAX_SINGLE_SERVICES: usize = 4;

type Function = fn(&Reader, &str, Option<&Value>) -> Result<Value, String>;

/// The functions of templates. Each has a name as its argument, and some have a second one.
const FUNCTIONS: [(&str, Function); 7] = [
    ("key", key),
    ("keys", keys),
    ("service", service),
    ("near", near),
    ("app", app),
    ("srv", srv),
    ("env", env),
];

/// Why a rendering has not produced an output.
pub(super) enum NoOutput {
    /// This source has not arrived, or does not exist yet.
    WaitsFor(Source),
    Failed(String),
}

/// The result of a template.
pub(super) struct Rendered {
    pub(super) text: String,
    /// The keys that the template has read.
    pub(super) keys: Vec<String>,
}

/// Gives a template its data, and notes what it has used.
struct Reader {
    lists: Lists,
    state: Mutex<Reads>,
}

#[derive(Default)]
struct Reads {
    used: BTreeSet<Source>,
    /// These do not count for [`MAX_SOURCES`].
    single_services: BTreeSet<Source>,
    missing: Option<Source>,
}

impl Reader {
    fn wait_for<T>(&self, source: Source) -> Result<T, String> {
        self.state.lock().missing = Some(source);
        Err(String::new())
    }

    /// The items of a source whose keys begin with `prefix`.
    fn items(&self, source: Source, prefix: &str) -> Result<Vec<Value>, String> {
        if self.state.lock().used.insert(source.clone())
            && self.state.lock().used.len() > MAX_SOURCES
        {
            return Err(format!(
                "a template can use {MAX_SOURCES} keys, prefixes and entries; read many keys at once with keys(PREFIX)"
            ));
        }
        self.read(source, prefix)
    }

    /// The instances of the service with this label.
    fn instances(&self, label: String) -> Result<Vec<Value>, String> {
        let prefix = format!("{label}/");
        if !self.lists.contains_key(&Source::Services) {
            let source = Source::Service(label);
            self.state.lock().single_services.insert(source.clone());
            if self.state.lock().single_services.len() <= MAX_SINGLE_SERVICES {
                return self.read(source, &prefix);
            }
        }
        self.items(Source::Services, &prefix)
    }

    fn read(&self, source: Source, prefix: &str) -> Result<Vec<Value>, String> {
        let Some(items) = self.lists.get(&source) else {
            return self.wait_for(source);
        };
        let items = items
            .range(prefix.to_owned()..)
            .take_while(|(key, _)| key.starts_with(prefix));
        items
            .map(|(_, item)| serde_json::from_str(item.0.get()).map_err(|error| error.to_string()))
            .collect()
    }
}

fn text_of(record: &Value) -> Result<Value, String> {
    record
        .get("text")
        .cloned()
        .ok_or_else(|| format!("the value of the key {} is not UTF-8", record["subject"]))
}

/// The value of a key. Without a default, the output waits until it exists.
fn key(reader: &Reader, name: &str, default: Option<&Value>) -> Result<Value, String> {
    Subject::new(&stored_key(name)).map_err(|error| error.to_string())?;
    let source = Source::Key(name.to_owned());
    match (reader.items(source.clone(), "")?.first(), default) {
        (Some(record), _) => text_of(record),
        (None, Some(default)) => Ok(default.clone()),
        (None, None) => reader.wait_for(source),
    }
}

/// The keys with a prefix, each without it, and their values.
fn keys(reader: &Reader, prefix: &str, _: Option<&Value>) -> Result<Value, String> {
    let written_prefix = unescape(prefix);
    let mut values = Map::new();
    for record in reader.items(Source::Keys(prefix.to_owned()), "")? {
        let key = record["subject"].as_str().unwrap_or_default();
        // Consul stores a directory as an empty key. Neither that nor the mark of a protection is a
        // setting.
        let is_folder = key.ends_with('/') && record["text"] == "";
        let is_mark = key.starts_with(PROTECTED) && prefix.is_empty();
        if !is_folder && !is_mark {
            let name = key.strip_prefix(&written_prefix).unwrap_or_default();
            values.insert(name.to_owned(), text_of(&record)?);
        }
    }
    Ok(Value::Object(values))
}

/// The instances of a service, or those with a tag.
fn service(reader: &Reader, name: &str, tag: Option<&Value>) -> Result<Value, String> {
    instances(reader, name, tag).map(Value::from)
}

/// The served instances of [`service`] in the own site, or else in the nearest site that has some.
fn near(reader: &Reader, name: &str, tag: Option<&Value>) -> Result<Value, String> {
    let served = instances(reader, name, tag)?
        .into_iter()
        .filter(|instance| instance["served"] == true);
    let distance = |instance: &Value| {
        let rank = instance["distance"]
            .as_u64()
            .and_then(|rank| u16::try_from(rank).ok());
        Distance::new(rank.unwrap_or_default(), instance["site"].as_str())
    };
    Ok(nearest(served, distance).into())
}

fn instances(reader: &Reader, name: &str, tag: Option<&Value>) -> Result<Vec<Value>, String> {
    let mut instances = reader.instances(names::label(name))?;
    instances.retain(|one| {
        one.get("written_name")
            .unwrap_or(&one["name"])
            .as_str()
            .is_some_and(|own| names::selects(name, own))
    });
    let Some(tag) = tag else { return Ok(instances) };
    let wanted = tag.as_str().map_or_else(|| tag.to_string(), str::to_owned);
    let has_tag = |instance: &Value| {
        let tags = instance["all_tags"].as_array();
        tags.into_iter()
            .flatten()
            .filter_map(Value::as_str)
            .any(|tag| names::is_same_tag(tag, &wanted))
    };
    Ok(instances.into_iter().filter(has_tag).collect())
}

/// The configuration of an application.
fn app(reader: &Reader, name: &str, _: Option<&Value>) -> Result<Value, String> {
    let name = EntryName::new(name).map_err(|error| error.to_string())?;
    Ok(reader
        .items(Source::Application(name), "")?
        .first()
        .map(|application| application["config"].clone())
        .unwrap_or_default())
}

/// The registered hosts of a service.
fn srv(reader: &Reader, name: &str, _: Option<&Value>) -> Result<Value, String> {
    reader
        .items(
            Source::Hosts(EntryName::new(name).map_err(|error| error.to_string())?),
            "",
        )
        .map(Value::from)
}

/// A variable of the environment of this process. Without a default, it must be set.
fn env(_: &Reader, name: &str, default: Option<&Value>) -> Result<Value, String> {
    match std::env::var(name) {
        Ok(text) => Ok(text.into()),
        Err(VarError::NotPresent) => default.cloned().ok_or_else(|| {
            format!("the variable {name} is not set; set it, or give env() a default")
        }),
        Err(VarError::NotUnicode(_)) => Err(format!("the variable {name} is not UTF-8")),
    }
}

/// Renders a template, and adds the sources that it has asked for to `used`. The data of `list`
/// become its variables.
pub(super) fn render(
    path: &Path,
    list: Option<&Source>,
    lists: &Lists,
    used: &mut BTreeSet<Source>,
) -> Result<Rendered, NoOutput> {
    let data = list.and_then(|source| Some(source.data(lists.get(source)?)));
    let data = data
        .map(|data| serde_json::from_str(data.get()))
        .transpose()
        .map_err(|error| NoOutput::Failed(error.to_string()))?;
    let mut data: Map<String, Value> = data.unwrap_or_default();
    let mut template = read_template(path).map_err(NoOutput::Failed)?;
    let reader = Arc::new(Reader {
        lists: lists.clone(),
        state: Mutex::default(),
    });
    for (name, function) in FUNCTIONS {
        let reader = Arc::clone(&reader);
        template.add_function(name, move |arguments| match arguments {
            [Value::String(first)] => function(&reader, first, None),
            [Value::String(first), second]
                if matches!(name, "key" | "service" | "near" | "env") =>
            {
                function(&reader, first, Some(second))
            }
            _ => Err(format!(
                "write {name}(\"NAME\"); only key(), service(), near() and env() have a second argument"
            )),
        });
    }
    let mut render = || {
        for (name, source) in [("services", Source::Services), ("members", Source::Members)] {
            if template.uses(name) && !data.contains_key(name) {
                data.insert(name.to_owned(), reader.items(source, "")?.into());
            }
        }
        if template.uses("host") && !data.contains_key("host") {
            data.insert(
                "host".to_owned(),
                reader.items(Source::OwnHost, "")?.pop().unwrap_or_default(),
            );
        }
        template
            .render(&data)
            .map_err(|error| format!("{error}; correct the template: the last output stays"))
    };
    let rendered = render();
    let reads = std::mem::take(&mut *reader.state.lock());
    let of_keys = reads
        .used
        .iter()
        .chain(list)
        .filter(|source| matches!(source, Source::Key(_) | Source::Keys(_)));
    let keys = of_keys
        .filter_map(|source| lists.get(source))
        .flat_map(|items| items.keys().cloned())
        .collect();
    used.extend(reads.used.into_iter().take(MAX_SOURCES));
    used.extend(reads.single_services);
    let text = rendered.map_err(|error| {
        reads
            .missing
            .map_or(NoOutput::Failed(error), NoOutput::WaitsFor)
    })?;
    Ok(Rendered { text, keys })
}

/// The keys that the template will probably read.
pub(super) fn literal_keys(path: &Path) -> impl Iterator<Item = Source> {
    // The rendering reports the error.
    let names = read_template(path).map(|template| template.literal_arguments("key"));
    let names = names.unwrap_or_default().into_iter();
    names.take(MAX_SOURCES).map(Source::Key)
}

/// Reads the template again for each change, so that an edited one needs no restart.
pub(super) fn read_template(path: &Path) -> Result<Template, String> {
    if fs::metadata(path).is_ok_and(|found| !found.is_file()) {
        return Err(format!(
            "the template {} is not a regular file; save it as one, because it is read again after each change",
            path.display()
        ));
    }
    let text = hivemind_base::atomic_file::read_text(path)
        .map_err(|error| format!("cannot read the template {}: {error}", path.display()))?;
    Template::of_file(path, text).map_err(|error| error.to_string())
}
