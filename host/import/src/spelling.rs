//! Finds the word that a misspelled one is meant to be.

/// The entry of `known` that `word` is probably meant to be, if one is similar.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let distances = known.into_iter().map(|right| (strsim::damerau_levenshtein(right, word), right));
    distances.min().filter(|(distance, right)| *distance <= 1 + right.len() / 3).map(|(_, right)| right)
}
