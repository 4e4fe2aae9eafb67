//! Delta debugging (Zeller and Hildebrandt): reduces a list to the elements that a condition needs.

/// A part of `all` for which `holds` is true and from which no single element can be removed. Keeps the order
/// of `all`.
///
/// Tries halves first, then smaller and smaller pieces: each piece alone, and everything except the piece.
/// `holds` is assumed to be true for `all` and is not called with it.
pub fn ddmin<T: Clone>(all: &[T], mut holds: impl FnMut(&[T]) -> bool) -> Vec<T> {
    if all.is_empty() || holds(&[]) {
        return Vec::new();
    }
    let mut needed = all.to_vec();
    let mut pieces = 2;
    while needed.len() > 1 {
        let size = needed.len().div_ceil(pieces);
        match smaller(&needed, size, &mut holds) {
            Some((part, alone)) => {
                needed = part;
                pieces = if alone { 2 } else { (pieces - 1).max(2) };
            }
            None if size == 1 => break,
            None => pieces = (pieces * 2).min(needed.len()),
        }
    }
    needed
}

/// Cuts `needed` into pieces of `size` elements and returns the first smaller list for which `holds` is true: a single
/// piece (with `true`), or else everything except one piece (with `false`).
fn smaller<T: Clone>(
    needed: &[T],
    size: usize,
    holds: &mut impl FnMut(&[T]) -> bool,
) -> Option<(Vec<T>, bool)> {
    if let Some(piece) = needed.chunks(size).find(|piece| holds(piece)) {
        return Some((piece.to_vec(), true));
    }
    // If there are only two pieces, the list without a piece is the other piece, which was just tried.
    if needed.len() <= size * 2 && needed.len() > 2 {
        return None;
    }
    (0..needed.len()).step_by(size).find_map(|from| {
        let until = (from + size).min(needed.len());
        let rest: Vec<T> = [&needed[..from], &needed[until..]].concat();
        holds(&rest).then_some((rest, false))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reduces the numbers from 1 to `all`. Returns the result and the number of calls of `holds`.
    fn reduce(all: u32, holds: impl Fn(&[u32]) -> bool) -> (Vec<u32>, u32) {
        let all: Vec<u32> = (1..=all).collect();
        let mut calls = 0;
        let found = ddmin(&all, |part| {
            calls += 1;
            holds(part)
        });
        (found, calls)
    }

    #[test]
    fn needed_elements_stay_in_order() {
        let (found, calls) = reduce(64, |part| [3, 41].iter().all(|it| part.contains(it)));
        assert_eq!(found, [3, 41]);
        assert!(calls < 80, "the search must need fewer than 80 calls: {calls}");
        let (found, calls) = reduce(64, |part| part.contains(&41));
        assert_eq!(found, [41]);
        assert!(calls < 20, "the search must need fewer than 20 calls: {calls}");
    }

    #[test]
    fn the_result_is_empty_if_nothing_is_needed() {
        assert_eq!(reduce(41, |_| true), (Vec::new(), 1));
        assert_eq!(ddmin(&[0; 0], |_| false), [0; 0]);
    }

    #[test]
    fn the_result_is_everything_if_everything_is_needed() {
        for all in 1..=9 {
            let (found, _) = reduce(all, |part| part.len() == all as usize);
            assert_eq!(found.len(), all as usize);
        }
    }

    #[test]
    fn no_single_element_of_the_result_can_be_removed() {
        // Conditions that need any two of three elements, three neighbours, or a sum of at least 40.
        let rules: [fn(&[u32]) -> bool; 3] = [
            |part| [2, 7, 11].iter().filter(|it| part.contains(it)).count() >= 2,
            |part| part.chunk_by(|a, b| a + 1 == *b).any(|run| run.len() >= 3),
            |part| part.iter().sum::<u32>() >= 40,
        ];
        for rule in rules {
            let (found, _) = reduce(13, rule);
            assert!(rule(&found), "{found:?}");
            for without in 0..found.len() {
                let mut less = found.clone();
                less.remove(without);
                assert!(!rule(&less), "{less:?} is enough, but the result is {found:?}");
            }
        }
    }
}
