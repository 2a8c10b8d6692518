//! Removes comments, literals and test code from Rust source, so that rules only see the code they
//! are about.

use super::tracked_files::File;

/// Returns the source with comments and literals replaced by spaces, and each method chain on its
/// first line. Other lines keep their numbers.
pub(crate) fn without_comments(file: &File) -> &str {
    file.code.get_or_init(|| join_chains(&strip(&file.text)))
}

/// Like `without_comments`, but without `#[cfg(test)]` items. Empty for a test file.
pub(crate) fn production_code(file: &File) -> String {
    if file.is_test() {
        String::new()
    } else {
        without_tests(without_comments(file))
    }
}

/// Returns the identifiers, keywords and numbers of a line.
pub(crate) fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split(|c: char| !(c.is_alphanumeric() || c == '_'))
        .filter(|word| !word.is_empty())
}

/// Returns whether a line has this identifier, keyword or number.
pub(crate) fn has_word(line: &str, word: &str) -> bool {
    // The first search is much faster, and excludes most lines.
    line.contains(word) && words(line).any(|found| found == word)
}

/// Undoes rustfmt's line breaks before a dot, so that a rule finds `error.to_string().contains(`.
fn join_chains(code: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    let mut chain_start: Option<usize> = None;
    for line in code.split('\n') {
        let call = line.trim_start();
        if call.starts_with('.')
            && !call.starts_with("..")
            && let Some(start) = chain_start
        {
            lines[start] += call;
            lines.push(String::new());
        } else {
            chain_start = Some(lines.len());
            lines.push(line.to_owned());
        }
    }
    lines.join("\n")
}

fn strip(text: &str) -> String {
    let chars: Vec<char> = text.chars().collect();
    let mut out = String::with_capacity(text.len());
    let mut at = 0;
    while at < chars.len() {
        let end = end_of_comment_or_literal(&chars, at);
        if end == at {
            out.push(chars[at]);
            at += 1;
            continue;
        }
        out.extend(
            chars[at..end]
                .iter()
                .map(|c| if *c == '\n' { '\n' } else { ' ' }),
        );
        at = end;
    }
    out
}

/// Returns the end of the comment or literal that begins at `at`, or `at` if none begins there.
fn end_of_comment_or_literal(chars: &[char], at: usize) -> usize {
    let next = |offset: usize| chars.get(at + offset).copied().unwrap_or('\n');
    let after_word = at > 0 && (chars[at - 1].is_alphanumeric() || chars[at - 1] == '_');
    match (chars[at], next(1)) {
        ('/', '/') => find(chars, at, |rest| rest[0] == '\n'),
        ('/', '*') => find(chars, at + 2, |rest| rest.starts_with(&['*', '/'])) + 2,
        ('"', _) => end_of_string(chars, at + 1),
        ('r', '"' | '#') if !after_word => {
            let hashes = chars[at + 1..].iter().take_while(|c| **c == '#').count();
            if chars.get(at + 1 + hashes) != Some(&'"') {
                return at;
            }
            let closing: Vec<char> = std::iter::once('"')
                .chain(std::iter::repeat_n('#', hashes))
                .collect();
            find(chars, at + 2 + hashes, |rest| rest.starts_with(&closing)) + closing.len()
        }
        // A character literal, not a lifetime: it has an escape, or its closing quote is two
        // characters later.
        ('\'', '\\') => find(chars, at + 3, |rest| rest[0] == '\'') + 1,
        ('\'', _) if next(2) == '\'' => at + 3,
        _ => at,
    }
    .min(chars.len())
}

fn find(chars: &[char], from: usize, is_end: impl Fn(&[char]) -> bool) -> usize {
    (from..chars.len())
        .find(|&at| is_end(&chars[at..]))
        .unwrap_or(chars.len())
}

fn end_of_string(chars: &[char], mut at: usize) -> usize {
    while at < chars.len() && chars[at] != '"' {
        at += if chars[at] == '\\' { 2 } else { 1 };
    }
    at + 1
}

fn without_tests(code: &str) -> String {
    const MARK: &str = "#[cfg(test)]";
    let mut out = String::new();
    let mut rest = code;
    while let Some(at) = rest.find(MARK) {
        out.push_str(&rest[..at]);
        let item = &rest[at + MARK.len()..];
        let end = end_of_item(item);
        out.extend(item[..end].chars().filter(|c| *c == '\n'));
        rest = &item[end..];
    }
    out + rest
}

/// Returns the end of an item: its first `;`, or the brace that closes its first brace.
fn end_of_item(item: &str) -> usize {
    let mut depth = 0_usize;
    for (at, c) in item.char_indices() {
        match c {
            ';' if depth == 0 => return at + 1,
            '{' => depth += 1,
            '}' if depth <= 1 => return at + 1,
            '}' => depth -= 1,
            _ => {}
        }
    }
    item.len()
}

#[test]
fn comments_and_literals_become_spaces_on_the_same_lines() {
    let text = "a // b \"\nc \"d\\\" e\" f 'g' '\\'' &'h i r#\"j\" k\"# l /* m\nn */ o";
    let words: Vec<&str> = strip(text).leak().split_whitespace().collect();
    assert_eq!(words, ["a", "c", "f", "&'h", "i", "l", "o"]);
    assert_eq!(strip(text).lines().count(), text.lines().count());
}

#[test]
fn a_method_chain_is_read_as_one_line() {
    assert_eq!(
        join_chains("a\n    .b()\n    .c();\nd"),
        "a.b().c();\n\n\nd"
    );
}

#[test]
fn production_code_has_no_test_items() {
    let code =
        "one;\n#[cfg(test)]\nmod tests {\n  two { three }\n}\nfour;\n#[cfg(test)]\nmod five;\nsix";
    let file = File::new("x/src/lib.rs", code);
    assert_eq!(
        production_code(&file)
            .split_whitespace()
            .collect::<Vec<_>>(),
        ["one;", "four;", "six"]
    );
    assert_eq!(production_code(&File::new("x/tests/a.rs", code)), "");
}
