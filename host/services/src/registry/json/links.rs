//! Finds what a `$ref` points to, among a schema and its references. Nothing is downloaded.

use super::JsonSchema;
use crate::{http::percent_decode, registry::document::Json};

/// A subschema, and the URL that its relative references count from.
#[derive(Clone)]
pub struct LinkTarget<'a> {
    pub json: &'a Json,
    /// What `#` stands for.
    pub document: &'a Json,
    pub base: String,
}

impl JsonSchema {
    pub(super) fn root(&self) -> LinkTarget<'_> {
        LinkTarget::whole(self.document(), "")
    }

    /// The document with this URL: a reference or, if `finds_ids`, a subschema with that id.
    pub(super) fn document_at<'a>(
        &'a self,
        url: &str,
        from: &LinkTarget<'a>,
        finds_ids: bool,
    ) -> Option<LinkTarget<'a>> {
        if url.is_empty() {
            return Some(LinkTarget { json: from.document, ..from.clone() });
        }
        let (wanted, root) = (joined(&from.base, url), self.root());
        let references = &self.documents[..self.documents.len() - 1];
        let located = || references.iter().map(|it| (it, joined(&root.base, &it.name)));
        let named = located().find(|it| it.1 == wanted).or_else(|| located().find(|it| it.0.name == url));
        if let Some((reference, url)) = named {
            return Some(LinkTarget::whole(&reference.json, &url));
        }
        let has_id = |json: &Json| finds_ids && id(json).is_some_and(|it| joined(&from.base, it) == wanted);
        let found = self.documents.iter().rev().find_map(|it| find(&it.json, &has_id))?;
        Some(LinkTarget { json: found, document: found, base: wanted })
    }
}

impl<'a> LinkTarget<'a> {
    fn whole(json: &'a Json, url: &str) -> LinkTarget<'a> {
        LinkTarget { json, document: json, base: id(json).map_or(url.into(), |it| joined(url, it)) }
    }

    /// What follows `#` in a URL of this document: a JSON pointer, or an anchor.
    pub fn part(&self, fragment: &str) -> Option<LinkTarget<'a>> {
        let json = match percent_decode(fragment).as_str() {
            "" => self.json,
            pointer if pointer.starts_with('/') => {
                let moved = pointer.strip_prefix("/$defs/").map(|it| format!("/definitions/{it}"));
                follow(self.json, pointer).or_else(|| follow(self.json, &moved?))?
            }
            anchor => find(self.json, &|json| {
                let in_id = json.text_of("$id").or(json.text_of("id")).and_then(|it| it.strip_prefix('#'));
                [in_id, json.text_of("$anchor"), json.text_of("$dynamicAnchor")].contains(&Some(anchor))
            })?,
        };
        Some(LinkTarget { json, ..self.clone() })
    }
}

/// A URL that counts from `base`.
pub fn joined(base: &str, url: &str) -> String {
    if url.split('/').next().is_some_and(|it| it.contains(':')) {
        return url.into();
    }
    let mut steps: Vec<&str> = base.split('/').collect();
    let host = if base.contains("://") { 3 } else { 0 };
    steps.truncate(if url.starts_with('/') { host } else { host.max(steps.len() - 1) });
    for step in url.split('/').filter(|it| !it.is_empty() && *it != ".") {
        match step {
            ".." if steps.len() > host && steps.last() != Some(&"..") => drop(steps.pop()),
            _ => steps.push(step),
        }
    }
    steps.join("/")
}

fn id(json: &Json) -> Option<&str> {
    let id = json.text_of("$id").or(json.text_of("id"))?;
    Some(id.trim_end_matches('#')).filter(|it| !it.is_empty() && !it.starts_with('#'))
}

fn follow<'a>(json: &'a Json, pointer: &str) -> Option<&'a Json> {
    pointer.split('/').skip(1).try_fold(json, |json, step| match json {
        Json::List(all) => all.get(step.parse::<usize>().ok()?),
        _ => json.get(&step.replace("~1", "/").replace("~0", "~")),
    })
}

fn find<'a>(json: &'a Json, is_wanted: &dyn Fn(&Json) -> bool) -> Option<&'a Json> {
    let mut children = json.list().into_iter().flatten().chain(json.members().iter().map(|it| &it.1));
    if is_wanted(json) { Some(json) } else { children.find_map(|it| find(it, is_wanted)) }
}
