//! A search in an ordered list whose answer is mostly near its end, as in a log.

/// The number of leading places below `len` for which `is_before` holds, as `partition_point` gives it.
///
/// The search begins at the end, in steps that double. So it mostly reads only memory that was just written.
#[inline]
pub fn partition_point(len: usize, is_before: impl Fn(usize) -> bool) -> usize {
    let (mut low, mut high, mut step) = (0, len, 1);
    while let Some(at) = high.checked_sub(step) {
        if is_before(at) {
            low = at + 1;
            break;
        }
        (high, step) = (at, step * 2);
    }
    while low < high {
        let middle = low + (high - low) / 2;
        if is_before(middle) { low = middle + 1 } else { high = middle }
    }
    low
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_point_of_every_short_list_is_found() {
        for (len, point) in (0..70).flat_map(|len| (0..=len).map(move |point| (len, point))) {
            let is_before = |at| {
                assert!(at < len);
                at < point
            };
            assert_eq!(super::partition_point(len, is_before), point);
        }
    }
}
