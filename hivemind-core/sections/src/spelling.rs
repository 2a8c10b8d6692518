//! Suggests the known word that is closest to a misspelled one.

/// Returns the word of `known` that is closest to `word`, if at most a third of its letters differ,
/// or one letter. Letter case does not matter; `known` must be in lower case.
pub fn closest_match<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let word = word.to_lowercase();
    let candidates = known
        .into_iter()
        .map(|known| (strsim::osa_distance(&word, &known.to_lowercase()), known));
    let (distance, closest) = candidates.min_by_key(|&(distance, _)| distance)?;
    (distance <= (closest.len() / 3).max(1)).then_some(closest)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KNOWN: [&str; 4] = ["name", "addresses", "service", "dns"];

    #[test]
    fn a_misspelled_word_is_corrected() {
        for (word, correction) in [
            ("adresses", "addresses"),
            ("adress", "addresses"),
            ("Name", "name"),
            ("nmae", "name"),
            ("services", "service"),
            ("dsn", "dns"),
        ] {
            assert_eq!(closest_match(word, KNOWN), Some(correction), "{word}");
        }
    }

    #[test]
    fn an_unrelated_word_has_no_correction() {
        for word in ["colour", "x", "", "ttl", &"a".repeat(5000)] {
            assert_eq!(closest_match(word, KNOWN), None, "{word}");
        }
    }
}
