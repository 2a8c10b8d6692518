//! Completes commands and the names of nodes.

use super::command;

/// The words that the last word of a line could become, and where that word begins. `nodes` are the
/// names of all nodes.
pub(super) fn complete(line: &str, nodes: impl FnOnce() -> Vec<String>) -> (usize, Vec<String>) {
    let start = line
        .trim_end_matches(|character: char| !character.is_whitespace())
        .len();
    let (before, word) = line.split_at(start);
    let words = match before.split_whitespace().next() {
        None => command::all_names(),
        Some("hivemind") if before.trim() == "hivemind" => {
            hivemind_cli::command_names().map(str::to_owned).collect()
        }
        Some(command) if command::takes_nodes(command) => nodes(),
        Some(_) => Vec::new(),
    };
    (
        start,
        words
            .into_iter()
            .filter(|candidate| candidate.starts_with(word))
            .collect(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_word_is_a_command_and_the_others_are_nodes() {
        let nodes = || ["voter1", "web1", "web2"].map(str::to_owned).to_vec();
        for (line, start, words) in [
            ("st", 0, &["status", "start", "stream"][..]),
            ("  mem", 2, &["members", "member"]),
            ("hivemind k", 9, &["kv"]),
            ("kill w", 5, &["web1", "web2"]),
            ("isolate web1 v", 13, &["voter1"]),
            ("start\t", 6, &["voter1", "web1", "web2"]),
            ("status w", 7, &[]),
            ("reboot w", 7, &[]),
            ("kill ö", 5, &[]),
        ] {
            assert_eq!(
                complete(line, nodes),
                (start, words.iter().map(|word| (*word).to_owned()).collect()),
                "{line}"
            );
        }
    }
}
