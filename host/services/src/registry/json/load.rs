//! Turns the keywords of a JSON Schema into constraints, and rejects those that are not valid.

use std::{collections::BTreeMap, ptr};

use super::{
    ArrayRules, Constraint, ConstraintTree, Criterion, JsonSchema, ObjectRules, Others, Subschema,
    SubschemaIndex,
    links::{LinkTarget, joined},
    pattern,
};
use crate::registry::document::Json;

const CRITERIA: [(&str, Criterion); 3] =
    [("allOf", Criterion::All), ("anyOf", Criterion::Any), ("oneOf", Criterion::One)];
/// The limits of each type. All but those of numbers are whole.
const LIMITS: [(&str, &[&str]); 4] = [
    ("string", &["maxLength", "minLength"]),
    ("number", &["maximum", "minimum", "exclusiveMaximum", "exclusiveMinimum", "multipleOf"]),
    ("object", &["maxProperties", "minProperties"]),
    ("array", &["maxItems", "minItems"]),
];

#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Draft {
    Four,
    Six,
    Seven,
    /// 2019-09 and 2020-12.
    Modern,
}

impl Draft {
    /// The keywords besides the limits that constrain a type, even if `type` does not name it.
    fn keywords(self, kind: &str) -> &'static str {
        match (kind, self) {
            ("string", Draft::Modern) => "pattern",
            ("string", _) => "pattern format",
            ("array", Draft::Modern) => "items prefixItems uniqueItems contains unevaluatedItems",
            ("array", Draft::Four) => "items additionalItems uniqueItems",
            ("array", _) => "items additionalItems uniqueItems contains",
            ("object", Draft::Modern) => {
                "properties required patternProperties additionalProperties propertyNames dependentRequired \
                 dependentSchemas unevaluatedProperties"
            }
            ("object", Draft::Four) => {
                "properties required patternProperties additionalProperties dependencies"
            }
            ("object", _) => {
                "properties required patternProperties additionalProperties dependencies propertyNames"
            }
            _ => "",
        }
    }
}

type Loaded<T = SubschemaIndex> = Result<T, String>;

impl JsonSchema {
    pub(super) fn load(&self) -> Loaded<ConstraintTree> {
        let url = self.document().text_of("$schema").unwrap_or_default().trim_end_matches('#');
        let draft = match url.split_once("://json-schema.org/").unwrap_or_default().1 {
            "draft-04/schema" => Draft::Four,
            "draft-06/schema" => Draft::Six,
            "draft/2019-09/schema" | "draft/2020-12/schema" => Draft::Modern,
            _ => Draft::Seven,
        };
        let mut loader = ConstraintLoader {
            schema: self,
            draft,
            tree: ConstraintTree::default(),
            indexes: BTreeMap::new(),
            links: vec![(self.root(), "#".into())],
            current: self.root(),
        };
        while let Some((target, path)) = loader.links.get(loader.tree.targets.len()).cloned() {
            loader.current = target;
            let index = loader.subschema(loader.current.json, &path)?;
            loader.tree.targets.push(index);
        }
        Ok(loader.tree)
    }
}

struct ConstraintLoader<'a> {
    schema: &'a JsonSchema,
    draft: Draft,
    tree: ConstraintTree,
    indexes: BTreeMap<Subschema, SubschemaIndex>,
    /// What each `$ref` points to, with its text.
    links: Vec<(LinkTarget<'a>, String)>,
    current: LinkTarget<'a>,
}

/// The keywords of one subschema.
#[derive(Clone, Copy)]
struct Keywords<'a, 'p> {
    json: &'a Json,
    path: &'p str,
}

impl<'a> Keywords<'a, '_> {
    /// The value of a keyword, unless it is missing. One that `read` does not accept is an error.
    fn get<T>(self, key: &str, read: impl FnOnce(&'a Json) -> Option<T>) -> Loaded<Option<T>> {
        let invalid =
            |value: &Json| format!("{}/{key}: {:.80} is not valid here", self.path, value.to_string());
        self.json.get(key).map(|value| read(value).ok_or_else(|| invalid(value))).transpose()
    }

    fn members(self, key: &str) -> Loaded<&'a [(String, Json)]> {
        Ok(self.get(key, |it| matches!(it, Json::Object(_)).then(|| it.members()))?.unwrap_or_default())
    }

    fn flag(self, key: &str) -> Loaded<bool> {
        Ok(self.get(key, |it| if let Json::Bool(flag) = it { Some(*flag) } else { None })?.unwrap_or(false))
    }

    fn checked_pattern(self, text: &str) -> Loaded<String> {
        pattern::check(text)
            .map_err(|why| format!("{}: the pattern {text:?} is not valid: {why}", self.path))?;
        Ok(text.into())
    }
}

impl<'a> ConstraintLoader<'a> {
    fn add(&mut self, node: Subschema) -> SubschemaIndex {
        *self.indexes.entry(node).or_insert_with_key(|node| {
            self.tree.nodes.push(node.clone());
            self.tree.nodes.len() - 1
        })
    }

    fn subschema(&mut self, json: &'a Json, path: &str) -> Loaded {
        let keywords = Keywords { json, path };
        let mut parts = match json {
            Json::Bool(true) => Vec::new(),
            Json::Bool(false) => vec![Constraint::Nothing.into()],
            Json::Object(_) => self.parts(keywords)?,
            _ => return Err(format!("{path}: expected an object or a boolean")),
        };
        let mut node = match parts.len() {
            0 | 1 => parts.pop().unwrap_or_default(),
            _ => self.implied(Criterion::All, parts),
        };
        for key in ["title", "description", if self.draft == Draft::Four { "id" } else { "$id" }] {
            node.annotations += keywords.get(key, Json::text)?.unwrap_or_default();
        }
        if self.draft >= Draft::Seven {
            keywords.flag("readOnly").and(keywords.flag("writeOnly"))?;
        }
        node.annotations.extend(json.get("default").map(Json::to_string));
        node.has_default = json.get("default").is_some();
        node.is_bytes = json.text_of("connect.type") == Some("bytes");
        Ok(self.add(node))
    }

    fn child(&mut self, keywords: Keywords<'a, '_>, key: &str) -> Loaded<Option<SubschemaIndex>> {
        keywords.json.get(key).map(|it| self.subschema(it, &format!("{}/{key}", keywords.path))).transpose()
    }

    fn list(&mut self, keywords: Keywords<'a, '_>, key: &str) -> Loaded<Vec<SubschemaIndex>> {
        let all = keywords.get(key, Json::list)?.unwrap_or_default().iter().enumerate();
        all.map(|(nth, it)| self.subschema(it, &format!("{}/{key}/{nth}", keywords.path))).collect()
    }

    fn named(&mut self, keywords: Keywords<'a, '_>, key: &str) -> Loaded<Vec<(String, SubschemaIndex)>> {
        let all = keywords.members(key)?.iter();
        all.map(|(name, it)| {
            Ok((name.clone(), self.subschema(it, &format!("{}/{key}/{name}", keywords.path))?))
        })
        .collect()
    }

    fn implied(&mut self, criterion: Criterion, parts: Vec<Subschema>) -> Subschema {
        let branches = parts.into_iter().map(|it| self.add(it)).collect();
        Constraint::Combination { criterion, branches, is_implied: true }.into()
    }

    /// The constraints that a document must all meet.
    fn parts(&mut self, keywords: Keywords<'a, '_>) -> Loaded<Vec<Subschema>> {
        let (json, mut parts) = (keywords.json, Vec::<Subschema>::new());
        if let Some(url) = keywords.get("$ref", Json::text)? {
            parts.push(self.link(url, keywords.path)?.into());
            // The older drafts ignore all beside a `$ref`.
            if self.draft < Draft::Modern {
                return Ok(parts);
            }
        }
        if self.draft == Draft::Modern {
            self.named(keywords, "$defs")?;
        }
        let constant = json.get("const").filter(|_| self.draft > Draft::Four).map(std::slice::from_ref);
        for values in keywords.get("enum", Json::list)?.into_iter().chain(constant) {
            parts.push(Constraint::Values(values.iter().map(|it| it.sorted().to_string()).collect()).into());
        }
        for (key, criterion) in CRITERIA.into_iter().filter(|it| json.get(it.0).is_some()) {
            let branches = self.list(keywords, key)?.into_iter().flat_map(|it| self.flattened(it)).collect();
            parts.push(Constraint::Combination { criterion, branches, is_implied: false }.into());
        }
        parts.extend(self.child(keywords, "not")?.map(|it| Constraint::Not(it).into()));
        if self.draft >= Draft::Seven {
            let all = ["if", "then", "else"].into_iter().map(|it| self.child(keywords, it));
            let all = all.collect::<Loaded<Vec<_>>>()?;
            parts.extend(all.iter().any(Option::is_some).then(|| Constraint::Condition(all).into()));
        }
        let names = keywords.get("type", |it| it.texts().or(it.text().map(|name| vec![name.into()])))?;
        let typed =
            names.iter().flatten().map(|name| self.typed(keywords, name)).collect::<Loaded<Vec<_>>>()?;
        match json.get("type") {
            Some(Json::List(_)) => parts.push(self.implied(Criterion::Any, typed)),
            _ => parts.extend(typed),
        }
        for (kind, limits) in LIMITS {
            let is_named =
                names.iter().flatten().any(|it| it == kind || (it == "integer" && kind == "number"));
            let mut own = self.draft.keywords(kind).split_whitespace().chain(limits.iter().copied());
            if !is_named && own.any(|it| json.get(it).is_some()) {
                parts.push(self.typed(keywords, kind)?);
            }
        }
        Ok(parts)
    }

    /// For the modern drafts, the registry makes each constraint of a branch a branch of its own.
    fn flattened(&self, branch: SubschemaIndex) -> Vec<SubschemaIndex> {
        match &self.tree.nodes[branch].constraint {
            Constraint::Combination { criterion: Criterion::All, branches, is_implied: true }
                if self.draft == Draft::Modern =>
            {
                branches.clone()
            }
            _ => vec![branch],
        }
    }

    fn link(&mut self, reference: &str, path: &str) -> Loaded<Constraint> {
        let (url, fragment) = reference.split_once('#').unwrap_or((reference, ""));
        let missing = || format!("{path}: the $ref {reference:?} points to nothing");
        // For the older drafts, the registry downloads a document to follow a pointer into it, even if it has that id.
        let whole = joined(&self.current.base, url);
        let finds_ids = self.draft == Draft::Modern || fragment.is_empty() || whole.starts_with("http");
        let Some(document) = self.schema.document_at(url, &self.current, finds_ids) else {
            return match whole.split_once("://") {
                Some(("http" | "https", rest)) if rest.starts_with("json-schema.org/draft") => {
                    Ok(Constraint::Object(Box::default()))
                }
                Some(("http" | "https", _)) => Ok(Constraint::Remote(whole)),
                _ => Err(missing()),
            };
        };
        // In the older drafts, an unknown anchor stands for the whole document.
        let is_lenient = self.draft < Draft::Modern && !fragment.starts_with('/');
        let target = document.part(fragment).or(is_lenient.then_some(document)).ok_or_else(missing)?;
        let known = self.links.iter().position(|it| ptr::eq(it.0.json, target.json));
        Ok(Constraint::Link(known.unwrap_or_else(|| {
            self.links.push((target, reference.into()));
            self.links.len() - 1
        })))
    }

    fn typed(&mut self, keywords: Keywords<'a, '_>, name: &str) -> Loaded<Subschema> {
        let constraint = match name {
            "null" => Constraint::Null,
            "boolean" => Constraint::Boolean,
            "integer" | "number" => Constraint::Number { is_integer: name == "integer" },
            "string" => Constraint::Text {
                pattern: keywords
                    .get("pattern", Json::text)?
                    .map(|it| keywords.checked_pattern(it))
                    .transpose()?,
                format: keywords.get("format", Json::text)?.map(Into::into),
            },
            "object" => Constraint::Object(self.object(keywords)?.into()),
            "array" => Constraint::Array(self.array(keywords)?.into()),
            _ => return Err(format!("{}/type: there is no type {name:?}", keywords.path)),
        };
        let (mut node, kind) = (Subschema::from(constraint), if name == "integer" { "number" } else { name });
        for key in LIMITS.into_iter().filter(|it| it.0 == kind).flat_map(|it| it.1) {
            if self.draft == Draft::Four && key.starts_with("exclusive") {
                keywords.flag(key)?;
                continue;
            }
            let is_valid = |value: &Json| match value.number::<f64>() {
                Some(number) if kind == "number" => *key != "multipleOf" || number != 0.0,
                _ => value.number::<i32>().is_some(),
            };
            let value = keywords.get(key, |it| is_valid(it).then(|| it.to_string()))?;
            node.limits.extend(value.map(|it| (*key, it)));
        }
        if kind == "array" && (self.draft < Draft::Modern || keywords.json.get("contains").is_some()) {
            node.limits.extend((self.draft == Draft::Modern).then(|| ("minContains", "1".into())));
            for key in ["minContains", "maxContains"] {
                node.limits.extend(keywords.json.get(key).and_then(Json::number).map(|it| (key, it)));
            }
        }
        Ok(node)
    }

    fn object(&mut self, keywords: Keywords<'a, '_>) -> Loaded<ObjectRules> {
        let mut rules = ObjectRules {
            properties: self.named(keywords, "properties")?.into_iter().collect(),
            patterns: self.named(keywords, "patternProperties")?,
            required: keywords.get("required", Json::texts)?.into_iter().flatten().collect(),
            others: self.others(keywords, "additionalProperties", "unevaluatedProperties")?,
            ..ObjectRules::default()
        };
        rules.patterns.iter().try_for_each(|it| keywords.checked_pattern(&it.0).map(drop))?;
        self.child(keywords, "propertyNames")?;
        let keys = self.draft.keywords("object").split_whitespace().filter(|it| it.starts_with("dependen"));
        for key in keys {
            for (name, value) in keywords.members(key)? {
                match value.texts() {
                    Some(names) if names.is_empty() => {}
                    Some(names) => {
                        drop(rules.dependent_names.insert(name.clone(), names.into_iter().collect()))
                    }
                    None => {
                        let schema = self.subschema(value, &format!("{}/{key}/{name}", keywords.path))?;
                        rules.dependent_schemas.insert(name.clone(), schema);
                    }
                }
            }
        }
        Ok(rules)
    }

    fn array(&mut self, keywords: Keywords<'a, '_>) -> Loaded<ArrayRules> {
        let mut rules = ArrayRules { is_unique: keywords.flag("uniqueItems")?, ..ArrayRules::default() };
        self.child(keywords, "contains")?;
        if self.draft == Draft::Modern {
            rules.first = self.list(keywords, "prefixItems")?;
            rules.others = self.others(keywords, "items", "unevaluatedItems")?;
            rules.each = rules.others.additional.take_if(|_| rules.first.is_empty());
            return Ok(rules);
        }
        match keywords.json.get("items") {
            Some(Json::List(_)) => rules.first = self.list(keywords, "items")?,
            _ => rules.each = self.child(keywords, "items")?,
        }
        Ok(ArrayRules { others: self.others(keywords, "additionalItems", "unevaluatedItems")?, ..rules })
    }

    fn others(&mut self, keywords: Keywords<'a, '_>, additional: &str, unevaluated: &str) -> Loaded<Others> {
        let unevaluated = if self.draft == Draft::Modern { self.child(keywords, unevaluated)? } else { None };
        Ok(match keywords.json.get(additional) {
            Some(Json::Bool(are_allowed)) => {
                Others { are_forbidden: !are_allowed, additional: None, unevaluated }
            }
            _ => Others { are_forbidden: false, additional: self.child(keywords, additional)?, unevaluated },
        })
    }
}

impl From<Constraint> for Subschema {
    fn from(constraint: Constraint) -> Subschema {
        Subschema { constraint, ..Subschema::default() }
    }
}
