//! Paths in messages.

use std::{borrow::Cow, fmt, path::Path};

use trial_model::printable::write_printable;

/// Shows a path in a message, on one line and without control characters. A file may have any name.
pub trait ShowPath {
    /// The path for a message. It is not for opening the file.
    fn shown(&self) -> ShownPath<'_>;
}

impl ShowPath for Path {
    fn shown(&self) -> ShownPath<'_> {
        ShownPath(self.to_string_lossy())
    }
}

/// A path that prints safely.
pub struct ShownPath<'a>(Cow<'a, str>);

impl fmt::Display for ShownPath<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_printable(&self.0, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_end_in_a_path_begins_no_new_line() {
        assert_eq!(Path::new("a\n::warning::b").shown().to_string(), "a␊::warning::b");
    }
}
