//! Formats lists as tables for a terminal. The CLI and the console of `hivemind-lite` share it.

/// Formats a table whose columns are as wide as their widest cell. Color codes have no width.
pub fn table(headers: &[&str], rows: impl IntoIterator<Item = Vec<String>>) -> String {
    align(headers, rows.into_iter().collect())
}

fn align(headers: &[&str], mut rows: Vec<Vec<String>>) -> String {
    rows.insert(0, headers.iter().map(|&cell| cell.to_owned()).collect());
    let width = |column: usize| {
        rows.iter()
            .filter_map(|row| row.get(column))
            .map(|cell| visible_width(cell))
            .max()
            .unwrap_or(0)
    };
    let widths: Vec<usize> = (0..headers.len()).map(width).collect();
    let line = |row: &Vec<String>| {
        let cells = row
            .iter()
            .zip(&widths)
            .map(|(cell, width)| format!("{cell}{}", " ".repeat(width - visible_width(cell))));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned() + "\n"
    };
    rows.iter().map(line).collect()
}

/// The number of characters without color codes.
fn visible_width(cell: &str) -> usize {
    let mut in_escape = false;
    let visible = cell.chars().filter(|c| {
        let starts_escape = *c == '\u{1b}';
        let is_visible = !in_escape && !starts_escape;
        in_escape = starts_escape || (in_escape && *c != 'm');
        is_visible
    });
    visible.count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_aligned_by_visible_characters_and_without_trailing_spaces() {
        let rows = [
            ["web1", "\u{1b}[32mup\u{1b}[0m", "x"],
            ["vöter", "down", ""],
        ]
        .map(|row| row.map(str::to_owned).to_vec());
        assert_eq!(
            table(&["NAME", "STATE", "Z"], rows),
            "NAME   STATE  Z\nweb1   \u{1b}[32mup\u{1b}[0m     x\nvöter  down\n"
        );
    }
}
