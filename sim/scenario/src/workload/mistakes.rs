//! What an actor finds wrong with its own fields. The loader adds the place in the file, and the nearest right word.

use super::Actor;
use crate::Scenario;

const METHODS: [&str; 7] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];

/// The mistakes of one entry of the workload.
pub struct Mistakes<'a> {
    /// The scenario that has the entry.
    pub scenario: &'a Scenario,
    /// The entries before it.
    pub earlier: &'a [Actor],
    found: Vec<Mistake>,
}

/// A wrong value.
#[derive(Debug)]
pub struct Mistake {
    /// Where the value is.
    pub at: FieldPath,
    /// What is wrong, as a sentence.
    pub title: String,
    /// What was expected.
    pub label: String,
    /// Set if the value should be one of some words.
    pub misspelling: Option<Misspelling>,
    /// The advice if no right word is near.
    pub help: Option<String>,
}

/// An unknown word.
#[derive(Debug)]
pub struct Misspelling {
    /// The word in the file.
    pub word: String,
    /// The words that would be right.
    pub choices: Vec<String>,
}

/// The way from an actor's entry to one of its values.
#[derive(Clone, Debug, Default)]
pub struct FieldPath(pub Vec<PathSegment>);

/// One step of a [`FieldPath`].
#[derive(Clone, Debug)]
pub enum PathSegment {
    /// To a key of an object.
    Key(String),
    /// To an element of a list.
    Nth(usize),
}

impl Scenario {
    /// What the `nth` entry of the workload finds wrong with itself.
    pub fn mistakes_of(&self, nth: usize) -> Vec<Mistake> {
        let mut mistakes = Mistakes { scenario: self, earlier: &self.workload[..nth], found: Vec::new() };
        self.workload[nth].validate(&mut mistakes);
        mistakes.found
    }
}

impl Mistakes<'_> {
    pub(super) fn add(
        &mut self,
        at: FieldPath,
        title: impl Into<String>,
        label: impl Into<String>,
    ) -> &mut Mistake {
        self.found.push_mut(Mistake {
            at,
            title: title.into(),
            label: label.into(),
            misspelling: None,
            help: None,
        })
    }

    /// Checks the HTTP method in the key `method` of the object `at`.
    pub(super) fn check_method(&mut self, method: Option<&str>, at: &FieldPath) {
        if let Some(method) = method.filter(|it| !METHODS.contains(it)) {
            let label = format!("expected {}", METHODS.join(", "));
            self.add(at.key("method"), format!("there is no method `{method}`"), label)
                .misspells(method, METHODS);
        }
    }
}

impl Mistake {
    pub(super) fn misspells(
        &mut self,
        word: &str,
        choices: impl IntoIterator<Item: Into<String>>,
    ) -> &mut Mistake {
        let choices = choices.into_iter().map(Into::into).collect();
        self.misspelling = Some(Misspelling { word: word.into(), choices });
        self
    }
}

impl FieldPath {
    pub(super) fn key(&self, key: &str) -> FieldPath {
        self.with(PathSegment::Key(key.into()))
    }

    pub(super) fn nth(&self, nth: usize) -> FieldPath {
        self.with(PathSegment::Nth(nth))
    }

    fn with(&self, segment: PathSegment) -> FieldPath {
        FieldPath([&self.0[..], &[segment]].concat())
    }
}

/// Whether a text can name a host or a header.
pub fn is_word(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it))
}
