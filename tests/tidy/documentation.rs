//! Checks that a test runs each script in `testdata`, that the manuals explain each console
//! command, and that the files that ARCHITECTURE.md, the manuals and the messages name exist, also
//! in the installed manual.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects};

const REQUESTS: &str = "docs/internals/requests.md";
const INDEX: &str = "docs/README.md";
const METRICS: &str = "docs/reference/metrics.md";
/// Each line has a file or a pattern, and the directory in which the release installs it.
const PACKAGE: &str = "hivemind-node/packaging/files";

/// A script counts as used if a test of its crate names its directory and its file, with or without
/// `.txt`.
fn unused_scripts(files: &[File]) -> Vec<Finding> {
    let scripts = files
        .iter()
        .filter(|file| file.path.contains("/testdata/") && file.path.ends_with(".txt"));
    scripts
        .filter(|script| !is_used(script, files))
        .map(|script| script.finding(None, "no test runs this script"))
        .collect()
}

fn is_used(script: &File, files: &[File]) -> bool {
    let (krate, inside) = script
        .path
        .split_once("/testdata/")
        .expect("a script is in such a folder");
    let (folder, name) = inside.rsplit_once('/').unwrap_or(("", inside));
    let stem = name.trim_end_matches(".txt");
    let quoted_names = [
        format!("\"{name}\""),
        format!("\"{stem}\""),
        format!("/{name}\""),
    ];
    let reads = |text: &str| {
        text.contains("testdata")
            && text.contains(folder)
            && quoted_names.iter().any(|name| text.contains(name.as_str()))
    };
    files.iter().any(|file| {
        file.is_rust()
            && file.is_test()
            && file.path.starts_with(&format!("{krate}/"))
            && reads(&file.text)
    })
}

/// Documents for users.
fn manuals(files: &[File]) -> Vec<&File> {
    let is_manual = |file: &&File| {
        file.path == "README.md"
            || file.path == "hivemind-lite/README.md"
            || file.path.starts_with("docs/")
    };
    files.iter().filter(is_manual).collect()
}

fn undocumented(name: &str, files: &[File], forms: &[String]) -> Option<Finding> {
    let found = manuals(files)
        .iter()
        .any(|manual| forms.iter().any(|form| manual.text.contains(form.as_str())));
    (!found).then(|| File::new("README.md", "").finding(None, format!("does not mention `{name}`")))
}

/// The commands are the first words of the lines in the console's help, below the heading.
fn undocumented_commands(files: &[File]) -> Vec<Finding> {
    let help = hivemind_lite::console::command::help();
    let names: Vec<&str> = help
        .lines()
        .skip(1)
        .filter_map(|line| line.split_whitespace().next())
        .collect();
    assert!(
        names.len() >= 11 && names.contains(&"status") && names.contains(&"isolate"),
        "{names:?}"
    );
    names
        .iter()
        .filter_map(|name| undocumented(name, files, &[format!("`{name}`"), format!("`{name} ")]))
        .collect()
}

/// Returns the Rust files that a text names in backquotes.
fn named_files(text: &str) -> impl Iterator<Item = &str> {
    text.split('`')
        .skip(1)
        .step_by(2)
        .filter(|name| name.ends_with(".rs"))
}

/// Paths without a crate are in `hivemind-core/src` or `hivemind-core/membership/src`.
fn missing_files(files: &[File]) -> Vec<Finding> {
    let exists = |name: &str| {
        files.iter().any(|file| {
            ["", "hivemind-core/src/", "hivemind-core/membership/src/"]
                .iter()
                .any(|source| file.path.strip_prefix(source) == Some(name))
        })
    };
    let documents = files
        .iter()
        .filter(|file| file.path == "ARCHITECTURE.md" || file.path.starts_with("docs/internals/"));
    let missing = documents.flat_map(|file| {
        named_files(&file.text)
            .filter(|name| !exists(name))
            .map(move |name| (file, name))
    });
    missing
        .map(|(file, name)| file.finding(None, format!("names `{name}`, which does not exist")))
        .collect()
}

/// The names of files in a text that begin with `prefix`, without it.
fn names_after<'a>(text: &'a str, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    let is_end = |c: char| !c.is_ascii_alphanumeric() && !"._-/#".contains(c);
    text.split(prefix)
        .skip(1)
        .filter_map(move |rest| rest.split(is_end).next())
        .map(|name| name.trim_end_matches('.'))
}

/// Returns the target of a link in the document `from`, relative to the root of the workspace.
fn resolve(from: &str, link: &str) -> String {
    if link.starts_with('#') {
        return format!("{from}{link}");
    }
    let mut parts: Vec<&str> = from.split('/').collect();
    parts.pop();
    for part in link.split('/') {
        if part != ".." || parts.pop().is_none() {
            parts.push(part);
        }
    }
    parts.join("/")
}

/// The targets of the links in a Markdown file, without URLs.
fn link_targets(file: &File) -> Vec<String> {
    if !file.path.ends_with(".md") {
        return Vec::new();
    }
    // The name of a URL ends at its colon.
    let links = names_after(&file.text, "](").filter(|link| !matches!(*link, "http" | "https"));
    links.map(|link| resolve(&file.path, link)).collect()
}

fn text_of<'a>(path: &str, files: &'a [File]) -> &'a str {
    files
        .iter()
        .find(|file| file.path == path)
        .map_or("", |file| &file.text)
}

/// Whether a link such as `docs/guides/http-api.md#errors` leads to a directory, or to a file and
/// one of its headings.
fn is_target(link: &str, files: &[File]) -> bool {
    let (path, anchor) = link
        .split_once('#')
        .map_or((link, None), |(path, anchor)| (path, Some(anchor)));
    let anchor_of = |line: &str| {
        let title = line
            .strip_prefix('#')?
            .trim_start_matches('#')
            .trim()
            .to_lowercase();
        Some(
            title
                .replace(' ', "-")
                .replace(|c: char| !c.is_alphanumeric() && !"-_".contains(c), ""),
        )
    };
    let has_anchor = |file: &File| {
        anchor.is_none_or(|anchor| {
            file.text
                .lines()
                .filter_map(anchor_of)
                .any(|found| found == anchor)
        })
    };
    let folder = format!("{link}/");
    files
        .iter()
        .any(|file| file.path == path && has_anchor(file) || file.path.starts_with(&folder))
}

/// Finds the manuals, headings, systemd units and packaged files that a message or a manual names,
/// and that do not exist.
fn missing_recommended_files(files: &[File]) -> Vec<Finding> {
    let package = text_of(PACKAGE, files);
    let is_packaged = |name: &str, folder: &str| {
        package
            .lines()
            .any(|line| format!("/{line}").ends_with(&format!("/{name} {folder}")))
    };
    let mut findings = Vec::new();
    for file in files.iter().filter(|file| {
        !file.is_test()
            && (file.is_rust() || file.path.ends_with(".md") || file.path.contains("/packaging/"))
    }) {
        let text = file
            .text
            .split("#[cfg(test)]\nmod tests {")
            .next()
            .unwrap_or_default();
        let in_docs =
            names_after(text, "docs/").chain(names_after(text, "/usr/share/doc/hivemind/"));
        let manuals = in_docs
            .filter(|name| name.contains(".md"))
            .map(|name| format!("docs/{name}"));
        let targets = manuals.chain(link_targets(file));
        let mut missing: Vec<String> = targets.filter(|link| !is_target(link, files)).collect();
        let shared = names_after(text, "/usr/share/hivemind/").filter(|name| !name.is_empty());
        missing.extend(
            shared
                .filter(|name| !is_packaged(name, "usr/share/hivemind/"))
                .map(str::to_owned),
        );
        let units = names_after(text, "hivemind").filter(|end| {
            [".service", ".socket", ".path"]
                .iter()
                .any(|kind| end.ends_with(kind))
        });
        // A manual can tell users to write a unit.
        let is_unit = |name: &str| {
            is_packaged(name, "usr/lib/systemd/system/")
                || text.contains(&format!("/etc/systemd/system/{name}"))
        };
        missing.extend(
            units
                .filter(|end| !end.contains('/'))
                .map(|end| format!("hivemind{end}"))
                .filter(|name| !is_unit(name)),
        );
        findings.extend(
            missing
                .iter()
                .map(|name| file.finding(None, format!("names `{name}`, which does not exist"))),
        );
    }
    findings
}

/// The files that the release installs in a directory, with their paths there.
fn installed_files(files: &[File]) -> Vec<File> {
    let mut installed = Vec::new();
    for (source, folder) in text_of(PACKAGE, files)
        .lines()
        .filter_map(|line| line.split_once(' '))
    {
        let source = resolve(PACKAGE, source);
        let matches = |path: &str| match source.split_once('*') {
            Some((start, end)) => path
                .strip_prefix(start)
                .is_some_and(|name| name.ends_with(end) && !name.contains('/')),
            None => path == source,
        };
        for file in files
            .iter()
            .filter(|file| folder.ends_with('/') && matches(&file.path))
        {
            let name = file.path.rsplit('/').next().unwrap_or_default();
            installed.push(File::new(&format!("{folder}{name}"), &file.text));
        }
    }
    installed
}

fn dead_installed_links(files: &[File]) -> Vec<Finding> {
    let installed = installed_files(files);
    let mut findings = Vec::new();
    for page in &installed {
        let dead = link_targets(page)
            .into_iter()
            .filter(|target| !is_target(target, &installed));
        findings.extend(dead.map(|target| {
            page.finding(None, format!("links to `{target}`, which is not installed"))
        }));
    }
    findings
}

fn pages_outside_the_index(files: &[File]) -> Vec<Finding> {
    let listed: Vec<String> = files
        .iter()
        .filter(|file| file.path == INDEX)
        .flat_map(link_targets)
        .collect();
    let pages = files.iter().filter(|file| {
        file.path.starts_with("docs/guides/") || file.path.starts_with("docs/reference/")
    });
    pages
        .filter(|page| !listed.contains(&page.path))
        .map(|page| page.finding(None, format!("{INDEX} does not list it")))
        .collect()
}

/// The page is generated from one daemon, so it would miss a metric that only exists in another
/// situation.
fn unlisted_metrics(files: &[File]) -> Vec<Finding> {
    let page = text_of(METRICS, files);
    let is_product =
        |file: &&File| file.path.starts_with("hivemind-node/") || file.path.starts_with("roles/");
    let mut findings = Vec::new();
    for file in files
        .iter()
        .filter(is_product)
        .filter(|file| file.is_rust() && !file.is_test())
    {
        let literals = file
            .text
            .split('"')
            .filter(|text| text.starts_with("hivemind_"));
        let names = literals.filter(|text| {
            text.chars().all(|c| c.is_ascii_lowercase() || c == '_') && !text.ends_with('_')
        });
        let unlisted = names.filter(|name| !page.contains(&format!("`{name}`")));
        findings.extend(unlisted.map(|name| {
            file.finding(
                None,
                format!("{METRICS} lacks `{name}`; let the daemon of its test report it"),
            )
        }));
    }
    findings
}

#[test]
fn the_files_in_the_architecture_exist() {
    let source = ("hivemind-core/src/raft/apply.rs", "");
    let document = (
        "ARCHITECTURE.md",
        "`raft/apply.rs` and `hivemind-core/src/raft/apply.rs`, but not `raft/`",
    );
    assert_rule_detects(
        missing_files,
        &[document, (REQUESTS, document.1)],
        &[source, document],
    );
    assert_no_findings(missing_files);
}

#[test]
fn the_files_that_messages_and_manuals_recommend_exist() {
    let bad = [
        ("src/a.rs", "see docs/b.md."),
        ("docs/a.md", "# A\nsee [B](a.md#b)"),
        ("docs/a.md", "# A\nsee [B](#b)"),
        ("docs/x/a.md", "# A\nsee [A](../a.md)"),
        ("docs/a.md", "start hivemind-b.socket"),
        ("docs/a.md", "copy /usr/share/hivemind/b.j2"),
    ];
    let good = [
        (
            "hivemind-node/packaging/files",
            "hivemind-a.socket usr/lib/systemd/system/\np/a.j2 usr/share/hivemind/",
        ),
        ("src/a.rs", "see docs/a.md."),
        (
            "docs/x/b.md",
            "[A](../a.md#the-a-file), [B](b.md), [sources](../../src), [web](https://example.org)",
        ),
        (
            "docs/a.md",
            "# The `a` file\n[A](#the-a-file), [A](a.md#the-a-file), hivemind-a.socket, /usr/share/hivemind/a.j2",
        ),
    ];
    assert_rule_detects(missing_recommended_files, &bad, &good);
    assert_no_findings(missing_recommended_files);
}

#[test]
fn the_installed_manual_has_no_dead_link() {
    let count_dead_links = |package: &str| {
        let files = [
            File::new(PACKAGE, package),
            File::new("docs/a.md", "[B](x/b.md#b)"),
            File::new("docs/x/b.md", "# B"),
        ];
        dead_installed_links(&files).len()
    };
    assert_eq!(count_dead_links("../../docs/*.md doc/"), 1);
    assert_eq!(
        count_dead_links("../../docs/*.md doc/\n../../docs/x/b.md doc/"),
        1
    );
    assert_eq!(
        count_dead_links("../../docs/*.md doc/\n../../docs/x/b.md doc/x/"),
        0
    );
    assert_no_findings(dead_installed_links);
}

#[test]
fn the_index_lists_every_page() {
    let page = ("docs/guides/a.md", "");
    assert_rule_detects(
        pages_outside_the_index,
        &[page],
        &[page, (INDEX, "[A](guides/a.md)")],
    );
    assert_no_findings(pages_outside_the_index);
}

#[test]
fn the_manual_has_every_metric_in_the_code() {
    let code = (
        "roles/a/src/lib.rs",
        "metric(\"hivemind_a_total\", \"Help.\")",
    );
    assert_rule_detects(
        unlisted_metrics,
        &[code],
        &[code, (METRICS, "| `hivemind_a_total` |")],
    );
    assert_no_findings(unlisted_metrics);
}

#[test]
fn a_test_runs_every_script() {
    let script = ("x/testdata/machine/join.txt", "> bootstrap\n");
    assert_rule_detects(
        unused_scripts,
        &[script],
        &[
            script,
            (
                "x/tests/scripts.rs",
                "read(\"testdata/machine\", \"join.txt\");\n",
            ),
        ],
    );
    assert_rule_detects(
        unused_scripts,
        &[script],
        &[
            script,
            (
                "x/src/machine/tests/script.rs",
                "[\"testdata\", \"machine\", \"join\"]\n",
            ),
        ],
    );
    assert_no_findings(unused_scripts);
}

#[test]
fn every_console_command_is_documented() {
    let all = "`status` `members` `events` `configs` `kill NAME` `start NAME` `isolate NAME` `heal` `leave NAME` `hivemind …` `help` `quit`\n";
    let some = all.replace("`heal`", "heal");
    assert_rule_detects(
        undocumented_commands,
        &[("README.md", &some)],
        &[("README.md", all)],
    );
    assert_no_findings(undocumented_commands);
}
