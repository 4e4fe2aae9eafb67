//! YAML as a tree whose values know their lines. The parser is a port of libyaml, as is that of Compose, kubectl and Helm.
//!
//! Texts stay as they are written: Kafka decides itself what `08` or `yes` means. Anchors and merge keys (`<<`) are
//! resolved. What aliases stand for counts towards the limits, so a small file cannot become a huge tree.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use libyaml_safer::{EventData, Parser, ScalarStyle};

use super::{
    Place, PropertiesError, WrittenSetting,
    files::{DEEPEST, MOST_ALIASED},
    interpolation::OutsideVariables,
    shown,
    yaml_input::ParserInput,
};

/// A value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Value {
    /// Its line, from 1.
    pub(super) line: usize,
    /// What it does to the value of an earlier compose file.
    pub(super) merging: Merging,
    /// Whether go-yaml may take its text for a number, a boolean or a date: it has no quotes, and no tag against that.
    pub(super) is_plain: bool,
    file: Option<Rc<str>>,
    /// The variables that were put into its text.
    outside: Option<Rc<OutsideVariables>>,
    content: Content,
    /// The number of values in it, with itself. A long text counts as several.
    size: usize,
    /// How deep lists and maps lie in it.
    depth: usize,
}

/// The tags of Compose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Merging {
    /// No tag.
    Merge,
    /// `!override`: only this value counts.
    Override,
    /// `!reset`: neither value counts.
    Reset,
}

impl Merging {
    fn of(tag: Option<&str>) -> Merging {
        match tag {
            Some("!override") => Merging::Override,
            Some("!reset") => Merging::Reset,
            _ => Merging::Merge,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Content {
    Null,
    Text(String),
    List(Vec<Rc<Value>>),
    Map(Vec<Entry>),
}

/// A key with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    /// The line of the key.
    pub(super) line: usize,
    pub(super) key: String,
    pub(super) value: Rc<Value>,
}

impl Entry {
    /// Where its key is written.
    pub(super) fn place(&self) -> Place {
        Place::new(self.value.file.as_deref(), self.line)
    }

    pub(super) fn with_value(&self, value: Rc<Value>) -> Entry {
        Entry { line: self.line, key: self.key.clone(), value }
    }
}

impl Value {
    /// Where it is written.
    pub(super) fn place(&self) -> Place {
        Place::new(self.file.as_deref(), self.line)
    }

    /// Whether nothing is written, or `null`.
    pub(super) fn is_null(&self) -> bool {
        self.content == Content::Null
    }

    /// The text behind several keys, unless it is empty.
    pub(super) fn text_at(&self, path: &[&str]) -> Option<&str> {
        self.at(path)?.text().map(str::trim).filter(|text| !text.is_empty())
    }

    /// The values of a list, or this one value.
    pub(super) fn one_or_more(&self) -> Vec<&Value> {
        match &self.content {
            Content::Null => Vec::new(),
            Content::List(items) => items.iter().map(|item| &**item).collect(),
            _ => vec![self],
        }
    }

    /// The entries of a map as settings. The values of a list get commas between them, and the keys of an inner map
    /// follow a dot.
    pub(super) fn settings(&self) -> Vec<WrittenSetting> {
        let mut all = Vec::new();
        for entry in self.entries() {
            match &entry.value.content {
                Content::Null => {}
                Content::Map(_) => all.extend(entry.value.settings().iter().map(|inner| {
                    WrittenSetting::new(
                        &inner.place,
                        &format!("{}.{}", shown(&entry.key), inner.key),
                        &inner.value,
                    )
                })),
                _ => {
                    let texts: Vec<&str> =
                        entry.value.one_or_more().into_iter().filter_map(Value::text).collect();
                    all.push(WrittenSetting::new(&entry.place(), &entry.key, &texts.join(",")));
                }
            }
        }
        all
    }

    /// A number from `least` to `most`. `None` for no value and for -1, which stands for a default.
    pub(super) fn count(&self, what: &str, least: u32, most: u32) -> Result<Option<u32>, PropertiesError> {
        let text = self.text().unwrap_or("a list or a map").trim();
        match text.parse() {
            Ok(number) if (least..=most).contains(&number) => Ok(Some(number)),
            _ if self.is_null() || ["", "-1"].contains(&text) => Ok(None),
            _ => Err(self
                .place()
                .error(format!("{what} cannot be `{}`: expected {least} to {most}", shown(text)))),
        }
    }

    /// A value in a map, by its key.
    pub(super) fn get(&self, key: &str) -> Option<&Value> {
        self.entries().iter().find(|entry| entry.key == key).map(|entry| &*entry.value)
    }

    /// The value behind several keys.
    pub(super) fn at(&self, path: &[&str]) -> Option<&Value> {
        path.iter().try_fold(self, |value, key| value.get(key))
    }

    /// The entries of a map, in the order of the file. Empty for anything else.
    pub(super) fn entries(&self) -> &[Entry] {
        match &self.content {
            Content::Map(entries) => entries,
            _ => &[],
        }
    }

    /// The values of a list. Empty for anything else.
    pub(super) fn items(&self) -> &[Rc<Value>] {
        match &self.content {
            Content::List(items) => items,
            _ => &[],
        }
    }

    /// A text, number, true or false, as it is written.
    pub(super) fn text(&self) -> Option<&str> {
        match &self.content {
            Content::Text(text) => Some(text),
            _ => None,
        }
    }
}

/// Questions about whole values, and changed copies. A copy has the place of its original.
impl Value {
    pub(super) fn items_at(&self, path: &[&str]) -> &[Rc<Value>] {
        self.at(path).map(Value::items).unwrap_or_default()
    }

    pub(super) fn entries_at(&self, path: &[&str]) -> &[Entry] {
        self.at(path).map(Value::entries).unwrap_or_default()
    }

    pub(super) fn is_map(&self) -> bool {
        matches!(self.content, Content::Map(_))
    }

    pub(super) fn is_list(&self) -> bool {
        matches!(self.content, Content::List(_))
    }

    /// The variables that were put into any of its texts.
    pub(super) fn outside(&self) -> OutsideVariables {
        let mut all = self.outside.as_deref().cloned().unwrap_or_default();
        for inner in self.items().iter().chain(self.entries().iter().map(|it| &it.value)) {
            all.add(&inner.outside());
        }
        all
    }

    /// Whether it has no text anywhere, or is switched off with `enabled: false`.
    pub(super) fn is_blank(&self) -> bool {
        self.text_at(&["enabled"]) == Some("false")
            || self.text_at(&[]).is_none()
                && self.items().is_empty()
                && self.entries().iter().all(|it| it.value.is_blank())
    }

    /// Whether both are equal but for their places.
    pub(super) fn says_the_same(&self, other: &Value) -> bool {
        (self.text(), self.items().len(), self.entries().len())
            == (other.text(), other.items().len(), other.entries().len())
            && self.items().iter().zip(other.items()).all(|(one, other)| one.says_the_same(other))
            && self
                .entries()
                .iter()
                .zip(other.entries())
                .all(|(one, other)| one.key == other.key && one.value.says_the_same(&other.value))
    }

    /// The documents in a text, or else the value itself.
    pub(super) fn embedded(&self) -> Result<Vec<Rc<Value>>, PropertiesError> {
        match self.text() {
            Some(text) => lenient_documents(&("\n".repeat(self.line) + text), self.file.as_deref()),
            None => Ok(vec![Rc::new(self.clone())]),
        }
    }

    fn with_content(&self, content: Content) -> Rc<Value> {
        Rc::new(Value {
            content,
            file: self.file.clone(),
            outside: self.outside.clone(),
            is_plain: false,
            ..*self
        })
    }

    pub(super) fn with_outside(&self, outside: OutsideVariables) -> Rc<Value> {
        Rc::new(Value { outside: Some(Rc::new(outside)), ..self.clone() })
    }

    pub(super) fn at_place(&self, place: &Place) -> Rc<Value> {
        Rc::new(Value { line: place.line, file: place.file.as_deref().map(Rc::from), ..self.clone() })
    }

    pub(super) fn with_text(&self, text: &str) -> Rc<Value> {
        self.with_content(Content::Text(text.into()))
    }

    pub(super) fn with_items(&self, items: Vec<Rc<Value>>) -> Rc<Value> {
        self.with_content(Content::List(items))
    }

    pub(super) fn with_entries(&self, entries: Vec<Entry>) -> Rc<Value> {
        self.with_content(Content::Map(entries))
    }

    /// The map with another value for a key, or without the key.
    pub(super) fn with(&self, key: &str, value: Option<Rc<Value>>) -> Rc<Value> {
        let others = self.entries().iter().filter(|it| it.key != key).cloned();
        self.with_entries(
            others.chain(value.map(|value| Entry { line: value.line, key: key.into(), value })).collect(),
        )
    }

    /// Maps in each other that have this value at `path`.
    pub(super) fn below(&self, path: &[&str]) -> Rc<Value> {
        path.iter().rfold(Rc::new(self.clone()), |value, key| {
            self.with_entries(vec![Entry { line: self.line, key: (*key).into(), value }])
        })
    }
}

/// A list or a map whose end has not come yet.
struct Open {
    line: usize,
    anchor: Option<String>,
    merging: Merging,
    content: OpenContent,
}

enum OpenContent {
    List(Vec<Rc<Value>>),
    Map(OpenMap),
}

#[derive(Default)]
struct OpenMap {
    entries: Vec<Entry>,
    keys: BTreeSet<String>,
    /// The key that waits for its value: its line, its text, and whether it is a merge key.
    key: Option<(usize, String, bool)>,
    merged: Vec<Rc<Value>>,
    /// Whether a repeated key replaces the earlier one.
    is_lenient: bool,
}

impl OpenMap {
    /// Takes a key or a value, whichever comes next.
    fn push(&mut self, value: Rc<Value>) -> Result<(), PropertiesError> {
        let Some((line, key, is_merge)) = self.key.take() else {
            let Some(key) = value.text() else {
                let reason = "expected a name in front of the colon. If this file is a template, render it first \
                              (helm template)";
                return Err(PropertiesError::new(value.line, reason));
            };
            self.key = Some((value.line, key.to_owned(), value.is_plain && key == "<<"));
            return Ok(());
        };
        if is_merge {
            if !value.one_or_more().iter().all(|it| it.is_map()) {
                return Err(PropertiesError::new(line, "`<<` takes a map, or a list of maps"));
            }
            self.merged.push(value);
        } else if !self.keys.insert(key.clone()) && !self.is_lenient {
            return Err(PropertiesError::new(line, format!("`{}` is there twice", shown(&key))));
        } else {
            self.entries.push(Entry { line, key, value });
        }
        Ok(())
    }

    /// Adds the entries of merged maps. The map's own entries win, then those of the first merged map.
    fn finish(mut self) -> Vec<Entry> {
        if self.entries.len() > self.keys.len() {
            let mut seen = BTreeSet::new();
            self.entries.reverse();
            self.entries.retain(|it| seen.insert(it.key.clone()));
            self.entries.reverse();
        }
        for merged in &self.merged {
            let several = merged.items().iter().map(|item| &**item);
            for map in several.chain([&**merged]) {
                for entry in map.entries() {
                    if self.keys.insert(entry.key.clone()) {
                        self.entries.push(entry.clone());
                    }
                }
            }
        }
        self.entries
    }
}

/// Builds the documents from the parser's events.
#[derive(Default)]
struct Builder {
    open: Vec<Open>,
    anchors: BTreeMap<String, Rc<Value>>,
    documents: Vec<Rc<Value>>,
    file: Option<Rc<str>>,
    /// How many values the aliases stand for.
    aliased: usize,
    is_lenient: bool,
}

fn too_deep(line: usize) -> PropertiesError {
    PropertiesError::new(line, format!("more than {DEEPEST} values lie in each other"))
}

impl Builder {
    fn value(&self, line: usize, merging: Merging, content: Content) -> Value {
        let of_text = |text: &str| text.len() / 100;
        let (size, depth) = match &content {
            Content::Null => (0, 0),
            Content::Text(text) => (of_text(text), 0),
            Content::List(items) => {
                items.iter().fold((0, 1), |all, it| (all.0 + it.size, all.1.max(it.depth + 1)))
            }
            Content::Map(entries) => entries.iter().fold((0, 1), |all, it| {
                (all.0 + of_text(&it.key) + it.value.size, all.1.max(it.value.depth + 1))
            }),
        };
        Value {
            line,
            merging,
            is_plain: false,
            file: self.file.clone(),
            outside: None,
            content,
            size: size + 1,
            depth,
        }
    }

    fn alias(&mut self, line: usize, anchor: &str) -> Result<(), PropertiesError> {
        let unknown = || {
            let reason = format!("no value with the anchor `&{}` ends before this alias", shown(anchor));
            PropertiesError::new(line, reason)
        };
        let value = self.anchors.get(anchor).cloned().ok_or_else(unknown)?;
        self.aliased += value.size;
        if self.aliased > MOST_ALIASED {
            return Err(PropertiesError::new(
                line,
                format!("aliases stand for more than {MOST_ALIASED} values"),
            ));
        }
        if self.open.len() + value.depth > DEEPEST {
            return Err(too_deep(line));
        }
        self.add(value, None)
    }

    fn add(&mut self, value: Rc<Value>, anchor: Option<String>) -> Result<(), PropertiesError> {
        self.anchors.extend(anchor.map(|anchor| (anchor, Rc::clone(&value))));
        match self.open.last_mut().map(|open| &mut open.content) {
            None => self.documents.push(value),
            Some(OpenContent::List(items)) => items.push(value),
            Some(OpenContent::Map(map)) => map.push(value)?,
        }
        Ok(())
    }

    fn begin(&mut self, open: Open) -> Result<(), PropertiesError> {
        if self.open.len() == DEEPEST {
            return Err(too_deep(open.line));
        }
        self.open.push(open);
        Ok(())
    }

    fn end(&mut self) -> Result<(), PropertiesError> {
        let Some(Open { line, anchor, merging, content }) = self.open.pop() else { return Ok(()) };
        let content = match content {
            OpenContent::List(items) => Content::List(items),
            OpenContent::Map(map) => Content::Map(map.finish()),
        };
        self.add(Rc::new(self.value(line, merging, content)), anchor)
    }
}

/// The error for text that is no YAML. Tabs and no-break spaces look like spaces, so it names the first of them.
fn not_yaml(error: &libyaml_safer::Error, text: &str) -> PropertiesError {
    let line_with = |is: fn(&str) -> bool| text.lines().position(is).map(|nth| nth + 1);
    let tab = line_with(|line| line.trim_start_matches(' ').starts_with('\t') && !line.trim().is_empty());
    let space = line_with(|line| line.contains('\u{a0}'));
    let hint = match (tab, space) {
        (Some(tab), _) => format!(" (line {tab} is indented with a tab)"),
        (None, Some(space)) => format!(" (line {space} has a no-break space, U+00A0)"),
        (None, None) if text.contains("{{") => {
            ". If this file is a template, render it first (helm template)".into()
        }
        (None, None) => String::new(),
    };
    let is_control = |line: &str| line.contains(|it: char| it.is_control() && !"\t\u{85}".contains(it));
    let line = error.problem_mark().map(|it| it.line as usize + 1).or_else(|| line_with(is_control));
    let line = line.unwrap_or(1).min(text.lines().count()).max(1);
    let context = match (error.context(), error.context_mark().map(|it| it.line as usize + 1)) {
        (Some(context), Some(start)) if start < line => format!(" {context} that begins in line {start}"),
        (Some(context), _) => format!(" {context}"),
        (None, _) => String::new(),
    };
    PropertiesError::new(line, format!("this is not YAML: {}{context}{hint}", error.problem()))
}

/// Reads all documents of a file, but the empty ones. `file` is its name in places.
pub(super) fn documents(text: &str, file: Option<&str>) -> Result<Vec<Rc<Value>>, PropertiesError> {
    read(text, file, false)
}

/// The same as Helm reads them: of a repeated key, the last one counts.
pub(super) fn lenient_documents(text: &str, file: Option<&str>) -> Result<Vec<Rc<Value>>, PropertiesError> {
    read(text, file, true)
}

fn read(text: &str, file: Option<&str>, is_lenient: bool) -> Result<Vec<Rc<Value>>, PropertiesError> {
    let mut builder = Builder { file: file.map(Rc::from), is_lenient, ..Builder::default() };
    build(text, &mut builder).map_err(|error| Place::new(file, error.line).error(error.reason))?;
    builder.documents.retain(|document| !document.is_null());
    Ok(builder.documents)
}

fn build(text: &str, builder: &mut Builder) -> Result<(), PropertiesError> {
    let input = ParserInput::of(text);
    let mut parser = Parser::new();
    parser.set_input(input.text.as_bytes());
    for event in parser {
        let event = event.map_err(|error| not_yaml(&error, text))?;
        let line = event.start_mark.line as usize + 1;
        let open = |anchor, tag: Option<String>, content| Open {
            line,
            anchor,
            merging: Merging::of(tag.as_deref()),
            content,
        };
        match event.data {
            EventData::Scalar { anchor, tag, value, style, .. } => {
                let text = input.restored(value, style, event.end_mark);
                let text = text.ok_or_else(|| PropertiesError::new(line, "a tag needs a space behind it"))?;
                let is_plain = match tag.as_deref() {
                    None => style == ScalarStyle::Plain,
                    Some(tag) => tag.strip_prefix("tag:yaml.org,2002:").is_some_and(|it| it != "str"),
                };
                let is_null = is_plain && ["", "~", "null", "Null", "NULL"].contains(&&*text);
                let content = if is_null { Content::Null } else { Content::Text(text) };
                let value = Value { is_plain, ..builder.value(line, Merging::of(tag.as_deref()), content) };
                builder.add(Rc::new(value), anchor)?;
            }
            EventData::Alias { anchor } => builder.alias(line, &anchor)?,
            EventData::SequenceStart { anchor, tag, .. } => {
                builder.begin(open(anchor, tag, OpenContent::List(Vec::new())))?;
            }
            EventData::MappingStart { anchor, tag, .. } => {
                let map = OpenMap { is_lenient: builder.is_lenient, ..OpenMap::default() };
                builder.begin(open(anchor, tag, OpenContent::Map(map)))?;
            }
            EventData::SequenceEnd | EventData::MappingEnd => builder.end()?,
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn documents(text: &str) -> Result<Vec<Rc<Value>>, PropertiesError> {
        super::documents(text, None)
    }

    #[test]
    fn anchors_and_merge_keys_are_resolved() {
        let text = "x-common: &common\n  a: 1\n  b: '2'\nx-more: &more { b: 3, c: ~ }\n\
                    one:\n  <<: [*common, *more]\n  a: 08\ntwo:\n  <<: *more\n  list: [*common, x]\n";
        let all = documents(text).expect("the text is YAML");
        let texts = |key: &str| -> Vec<(usize, String, Option<String>)> {
            let entries = all[0].get(key).expect("the key exists").entries();
            entries.iter().map(|it| (it.line, it.key.clone(), it.value.text().map(str::to_owned))).collect()
        };
        let some = |text: &str| Some(text.to_owned());
        assert_eq!(
            texts("one"),
            [(7, "a".into(), some("08")), (3, "b".into(), some("2")), (4, "c".into(), None)]
        );
        assert_eq!(all[0].at(&["two", "list"]).map(|list| list.items().len()), Some(2));
        assert_eq!(all[0].at(&["two", "b"]).and_then(Value::text), Some("3"));
    }

    #[test]
    fn each_document_counts_its_lines_from_the_start_of_the_file() {
        let all = documents("---\na: 1\n---\nb:\n  c: 2\n").expect("the text is YAML");
        assert_eq!((all.len(), all[1].at(&["b", "c"]).map(|value| value.line)), (2, Some(5)));
        assert_eq!(documents("").map(|all| all.len()), Ok(0));
    }

    #[test]
    fn layouts_that_go_yaml_accepts_are_read() {
        for (text, items) in [
            ("k:\n  a: [\n    x,\n    y\n  ]\n", &["x", "y"][..]),
            ("k:\n  a: [\n\tx,\ny]\n", &["x", "y"]),
            ("k:\n  a: \"x\ny\"\n", &["x y"]),
            ("k:\n  a: ['x'#c\n]", &["x"]),
            ("k:\n  a: [-b, :80,:81, http://x:80/?y]", &["-b", ":80", ":81", "http://x:80/?y"]),
            (r#"k: { "a" :["it\'s", "\\'", 'x\', y\'] }"#, &["it's", r"\'", r"x\", r"y\'"]),
            ("k:\n  a: [hi !you, 'no !a,b', !!str 1,!!str 2]", &["hi !you", "no !a,b", "1", "2"]),
            ("k:\n  a: |\n    x", &["x"]),
            ("k:\n  a: |\n    x\n# c", &["x\n"]),
            ("\u{feff}k:\r\n  a: |\r\n    x\r\n    y", &["x\ny"]),
        ] {
            let all = documents(text).unwrap_or_else(|error| panic!("{text}: {error}"));
            let found = all[0].at(&["k", "a"]).expect("the key exists").one_or_more();
            assert_eq!(Vec::from_iter(found.into_iter().filter_map(Value::text)), items, "{text}");
        }
    }

    #[test]
    fn no_text_makes_the_parser_panic() {
        let pieces: Vec<&str> =
            "a~: ~:~ ~\n~\n  ~- ~[~]~{~}~,~!~!!~!<~>~|~|+~\"~'~\\~\\x~&a~*a~#~%~%TAG ~%c3~?~---~\t~é~\u{85}"
                .split('~')
                .collect();
        let mut rng = trial_model::rng::Rng::named(1, "yaml");
        let mut below = |end: usize| rng.next_u64() as usize % end;
        let mut accepted = 0;
        for _ in 0..10_000 {
            let text: String = (0..=below(8)).map(|_| pieces[below(pieces.len())]).collect();
            accepted += usize::from(documents(&text).is_ok());
        }
        assert!((1_000..9_000).contains(&accepted), "{accepted}");
    }

    #[test]
    fn mistakes_have_their_line() {
        let (deep, deeper) = ("- ".repeat(1_000), "[".repeat(100_000));
        for (text, line, reason) in [
            ("a: 1\na: 2", 2, "`a` is there twice"),
            ("a: 1\n\tb: 2", 2, "(line 2 is indented with a tab)"),
            ("a:\n  b:\u{a0}1\n  c: 2", 3, "(line 2 has a no-break space, U+00A0)"),
            ("a:\n  replicas: {{ .Values.replicas }}", 2, "render it first"),
            ("a: 1\nb: &b [*b]", 2, "no value with the anchor `&b`"),
            ("a: 1\nb: [x,\n  y\nc: 2", 4, "that begins in line 2"),
            ("a: 1\nb: x\0", 2, "control characters"),
            ("a: 1\nb: \"x\\", 2, "this is not YAML"),
            ("a: 1\nb: { c: !reset, d: 2 }", 2, "a tag needs a space"),
            ("a: 1\n<<: x", 2, "takes a map"),
            (&deep, 1, "lie in each other"),
            (&deeper, 1, "lie in each other"),
        ] {
            let error = documents(text).expect_err("the text has a mistake");
            assert!(error.line == line && error.reason.contains(reason), "{error}");
        }
    }

    #[test]
    fn aliases_count_towards_the_limits() {
        let chain = |count: usize, link: fn(usize) -> String| {
            let links = (1..count).map(|nth| format!("a{nth}: &a{nth} {}\n", link(nth - 1)));
            documents(&format!("a0: &a0 {{ k: v }}\n{}", links.collect::<String>()))
        };
        let cases: [(fn(usize) -> String, &str); 3] = [
            (|nth| format!("[{}]", vec![format!("*a{nth}"); 9].join(", ")), "aliases stand for more than"),
            (|nth| format!("[*a{nth}]"), "lie in each other"),
            (|nth| format!("{{ <<: *a{nth}, k{nth}: v }}"), "aliases stand for more than"),
        ];
        for (link, reason) in cases {
            assert!(chain(4, link).is_ok());
            let error = chain(1_000, link).expect_err("this is too much");
            assert!(error.reason.contains(reason), "{error}");
        }
    }
}
