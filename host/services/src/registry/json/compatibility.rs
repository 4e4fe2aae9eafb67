//! Which changes of a JSON Schema Confluent's registry calls compatible.
//!
//! A new property is incompatible with a schema that allows additional properties: old documents may have it, with any
//! value. The policy `LENIENT` waives that.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    ArrayRules, Constraint, ConstraintTree, Criterion, JsonSchema, ObjectRules, Others, Subschema,
    SubschemaIndex,
};
use crate::registry::{compatibility::Differences, document::Decimal};

const MAX_DEPTH: usize = 150;
const MAX_STEPS: usize = 100_000;
/// What the policy `LENIENT` accepts.
const LENIENT: [&str; 9] = [
    "ADDITIONAL_PROPERTIES_NARROWED",
    "ADDITIONAL_PROPERTIES_REMOVED",
    "UNEVALUATED_PROPERTIES_NARROWED",
    "UNEVALUATED_PROPERTIES_REMOVED",
    "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL",
    "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
    "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
    "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
];

/// The writer's and the reader's subschema.
type Pair = (SubschemaIndex, SubschemaIndex);

impl JsonSchema {
    pub fn differences_from(&self, writer: &JsonSchema, is_lenient: bool) -> Result<Differences, String> {
        let (writer, reader) = (&writer.load()?, &self.load()?);
        let mut incompatible = BTreeMap::new();
        // A recursive schema comes back to a pair that is still being compared, and assumes that it is compatible. So the
        // comparison is repeated with the pairs that have turned out not to be.
        loop {
            let (before, assumed) = (incompatible.len(), BTreeSet::new());
            let mut comparison = TreeComparison {
                writer,
                reader,
                is_lenient,
                known: incompatible,
                assumed,
                open: Vec::new(),
                steps: 0,
            };
            let found = comparison.compare((writer.targets[0], reader.targets[0]), "$");
            incompatible = comparison.known;
            incompatible.retain(|_, it| !it.is_compatible());
            if incompatible.len() == before
                || !comparison.assumed.iter().any(|it| incompatible.contains_key(it))
            {
                return Ok(found);
            }
        }
    }
}

impl ConstraintTree {
    /// Follows links. `None` if they form a circle.
    fn resolved(&self, index: SubschemaIndex) -> Option<SubschemaIndex> {
        let next = |it: &SubschemaIndex| match self.nodes[*it].constraint {
            Constraint::Link(target) => Some(self.targets[target]),
            _ => None,
        };
        std::iter::successors(Some(index), next).take(self.targets.len() + 1).find(|it| next(it).is_none())
    }

    fn is(&self, index: SubschemaIndex, constraint: &Constraint) -> bool {
        self.nodes[index].constraint == *constraint
    }

    /// What a schema says about a property or an item that it does not declare.
    fn undeclared(&self, others: Others) -> Undeclared {
        match others {
            Others { are_forbidden: true, .. } => Undeclared::Forbidden,
            Others { additional: Some(schema), .. } => Undeclared::Constrained(schema),
            Others { unevaluated: Some(schema), .. } if self.is(schema, &Constraint::Nothing) => {
                Undeclared::Forbidden
            }
            Others { unevaluated: Some(schema), .. } if !self.is(schema, &Constraint::Anything) => {
                Undeclared::Constrained(schema)
            }
            _ => Undeclared::Free,
        }
    }

    fn undeclared_property(&self, rules: &ObjectRules, name: &str, found: &mut Differences) -> Undeclared {
        for (pattern, schema) in &rules.patterns {
            match regex_lite::Regex::new(pattern) {
                Ok(regex) if regex.is_match(name) => return Undeclared::Constrained(*schema),
                Ok(_) => {}
                Err(_) => found.extend(Differences::unchecked(format!("properties that match {pattern:?}"))),
            }
        }
        match self.undeclared(rules.others) {
            // The registry does not count a schema with patterns as open.
            Undeclared::Free if !rules.patterns.is_empty() => Undeclared::Forbidden,
            other => other,
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Undeclared {
    Free,
    Constrained(SubschemaIndex),
    Forbidden,
}

struct TreeComparison<'a> {
    writer: &'a ConstraintTree,
    reader: &'a ConstraintTree,
    is_lenient: bool,
    known: BTreeMap<Pair, Differences>,
    /// The pairs that are being compared, and those of them that were met again.
    open: Vec<Pair>,
    assumed: BTreeSet<Pair>,
    steps: usize,
}

impl TreeComparison<'_> {
    fn compare(&mut self, (from, to): Pair, path: &str) -> Differences {
        let mut found = Differences::default();
        let Some(pair) = self.writer.resolved(from).zip(self.reader.resolved(to)) else {
            found.add("INVALID_REFERENCE", format!("{path}: its $ref only points to itself"));
            return found;
        };
        if let Some(known) = self.known.get(&pair) {
            return known.clone();
        }
        if self.open.contains(&pair) {
            self.assumed.insert(pair);
            return found;
        }
        self.steps += 1;
        if self.open.len() > MAX_DEPTH || self.steps > MAX_STEPS {
            return Differences::unchecked("a part of a very large or deep JSON Schema");
        }
        self.open.push(pair);
        found = self.through_one_branch(pair, path).unwrap_or_else(|| self.compare_constraints(pair, path));
        self.open.pop();
        if self.is_lenient {
            found.waive(&LENIENT);
        }
        self.known.insert(pair, found.clone());
        found
    }

    /// A combination and a single constraint are compatible if one branch settles it.
    fn through_one_branch(&mut self, (from, to): Pair, path: &str) -> Option<Differences> {
        use Constraint::Combination;
        let pairs: Vec<Pair> = match (&self.writer.nodes[from].constraint, &self.reader.nodes[to].constraint)
        {
            (Combination { .. }, Combination { .. }) => return None,
            (_, Combination { criterion, branches, .. })
                if branches.len() == 1 || *criterion != Criterion::All =>
            {
                branches.iter().map(|it| (from, *it)).collect()
            }
            (Combination { criterion, branches, .. }, _)
                if branches.len() == 1 || *criterion == Criterion::All =>
            {
                branches.iter().map(|it| (*it, to)).collect()
            }
            _ => return None,
        };
        pairs.into_iter().map(|it| self.compare(it, path)).find(Differences::is_compatible)
    }

    fn compare_constraints(&mut self, pair: Pair, path: &str) -> Differences {
        use Constraint::*;
        let (from, to, mut found) =
            (&self.writer.nodes[pair.0], &self.reader.nodes[pair.1], Differences::default());
        let stricter = |key: &str| format!("{path}: the data may violate the reader's `{key}`");
        match (&from.constraint, &to.constraint) {
            (Nothing, _) | (_, Anything) => return found,
            (Remote(url), _) | (_, Remote(url)) => return Differences::unchecked(format!("the $ref {url}")),
            (Null, Null) | (Boolean, Boolean) | (Condition(_), Condition(_)) => {}
            (Text { pattern: from, .. }, Text { pattern: to, .. }) => {
                if to.is_some() && from != to {
                    found.add(
                        if from.is_none() { "PATTERN_ADDED" } else { "PATTERN_CHANGED" },
                        stricter("pattern"),
                    );
                }
            }
            (Number { is_integer: from }, Number { is_integer: to }) => {
                if *to && !from {
                    found.add("TYPE_NARROWED", format!("{path}: number cannot be read as integer"));
                }
            }
            (Values(from), Values(to)) => {
                if let Some(value) = from.difference(to).next() {
                    let kind = if to.is_subset(from) { "ENUM_ARRAY_NARROWED" } else { "ENUM_ARRAY_CHANGED" };
                    found.add(kind, format!("{path}: the reader does not allow {value}"));
                }
            }
            (Not(from), Not(to)) => {
                let (writer, reader, known) = (self.reader, self.writer, BTreeMap::new());
                // The indexes of the open pairs change sides, too.
                let open = self.open.iter().map(|it| (it.1, it.0)).collect();
                let mut reverse =
                    TreeComparison { writer, reader, known, open, assumed: BTreeSet::new(), ..*self };
                found = reverse.compare((*to, *from), path);
                self.steps = reverse.steps;
                if !found.is_compatible() {
                    found = Differences::default();
                    found.add("NOT_TYPE_EXTENDED", stricter("not"));
                }
            }
            (Object(from), Object(to)) => found = self.compare_objects(from, to, path),
            (Array(from), Array(to)) => found = self.compare_arrays(from, to, path),
            (
                Combination { criterion: old, branches: from, .. },
                Combination { criterion: new, branches: to, .. },
            ) => {
                found = self.compare_combinations((*old, from), (*new, to), path);
            }
            _ if from.is_bytes && to.is_bytes => return found,
            (from, to) => {
                found.add("TYPE_CHANGED", format!("{path}: {} cannot be read as {}", from.name(), to.name()));
                return found;
            }
        }
        for (key, change) in stricter_limits(from, to) {
            found.add(format!("{}_{change}", constant_case(key)), stricter(key));
        }
        found
    }

    fn compare_combinations(
        &mut self,
        (old, from): (Criterion, &[SubschemaIndex]),
        (new, to): (Criterion, &[SubschemaIndex]),
        path: &str,
    ) -> Differences {
        let mut found = Differences::default();
        let is_wider = new == Criterion::Any
            || (from.len() == 1 && (to.len() == 1 || new == Criterion::One))
            || (to.len() == 1 && old == Criterion::All);
        if old != new && !is_wider {
            found.add(
                "COMBINED_TYPE_CHANGED",
                format!("{path}: {} cannot be read as {}", old.name(), new.name()),
            );
            return found;
        }
        let [from, to] = [from, to].map(|all| Vec::from_iter(BTreeSet::from_iter(all.iter().copied())));
        if from.len() < to.len() && new == Criterion::All {
            found.add("PRODUCT_TYPE_EXTENDED", format!("{path}: the reader has more constraints"));
        } else if from.len() > to.len() && old != Criterion::All {
            found.add("SUM_TYPE_NARROWED", format!("{path}: the reader has fewer alternatives"));
        }
        // Each branch needs a partner of its own.
        let mut partners = vec![None; to.len()];
        for nth in 0..from.len() {
            self.find_partner(nth, (&from, &to), &mut partners, &mut BTreeSet::new(), path);
        }
        let pairs: Vec<Pair> =
            partners.iter().zip(&to).filter_map(|(it, to)| Some((from[(*it)?], *to))).collect();
        if pairs.len() < from.len().min(to.len()) {
            let why = format!("{path}: a branch of the writer fits no branch of the reader");
            found.add("COMBINED_TYPE_SUBSCHEMAS_CHANGED", why);
        }
        pairs.into_iter().for_each(|it| found.extend(self.compare(it, path)));
        found
    }

    /// One step of a bipartite matching. `partners` has the writer's branch for each of the reader's.
    fn find_partner(
        &mut self,
        nth: usize,
        (from, to): (&[SubschemaIndex], &[SubschemaIndex]),
        partners: &mut [Option<usize>],
        tried: &mut BTreeSet<usize>,
        path: &str,
    ) -> bool {
        // Free branches come first, so an unchanged list takes one comparison a branch.
        let (free, taken): (Vec<usize>, Vec<usize>) = (0..to.len()).partition(|it| partners[*it].is_none());
        for candidate in free.into_iter().chain(taken) {
            if tried.len() > MAX_DEPTH
                || tried.contains(&candidate)
                || !self.compare((from[nth], to[candidate]), path).is_compatible()
            {
                continue;
            }
            tried.insert(candidate);
            if partners[candidate]
                .is_none_or(|other| self.find_partner(other, (from, to), partners, tried, path))
            {
                partners[candidate] = Some(nth);
                return true;
            }
        }
        false
    }

    fn compare_objects(&mut self, from: &ObjectRules, to: &ObjectRules, path: &str) -> Differences {
        let mut found = self.compare_others(from.others, to.others, "PROPERTIES", &format!("{path}.*"));
        let has_default =
            |name: &str| to.properties.get(name).is_some_and(|it| self.reader.nodes[*it].has_default);
        let is_new = |name: &str| to.properties.contains_key(name) && !from.properties.contains_key(name);
        let lacking =
            |path: &str| format!("{path}: the data may lack it, but it is required and has no default");
        if let Some(name) = to.required.difference(&from.required).find(|it| !is_new(it) && !has_default(it))
        {
            found.add("REQUIRED_ATTRIBUTE_ADDED", lacking(&format!("{path}.{name}")));
        }
        for (name, written) in &from.properties {
            let path = format!("{path}.{name}");
            let differences = match to.properties.get(name) {
                Some(read) => self.compare((*written, *read), &path),
                None => {
                    let rule = self.reader.undeclared_property(to, name, &mut found);
                    self.compare_removed(*written, rule, "PROPERTY", &path)
                }
            };
            found.extend(differences);
        }
        for (name, &read) in to.properties.iter().filter(|it| is_new(it.0)) {
            let (path, is_required) = (format!("{path}.{name}"), to.required.contains(name));
            let is_lacking = is_required && !self.reader.nodes[read].has_default;
            let rule = self.writer.undeclared_property(from, name, &mut found);
            if rule != Undeclared::Free {
                found.extend(self.compare_added(rule, read, "PROPERTY", &path));
                if is_lacking {
                    found.add("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", lacking(&path));
                }
            } else if !self.reader.is(read, &Constraint::Anything)
                || (is_required && !from.required.contains(name))
            {
                let kind = match (is_required, is_lacking) {
                    (false, _) => "OPTIONAL_PROPERTY",
                    (true, false) => "REQUIRED_PROPERTY_WITH_DEFAULT",
                    (true, true) => "REQUIRED_PROPERTY",
                };
                let why = format!(
                    "{path}: the data may have any value, as the writer allows additional properties"
                );
                found.add(format!("{kind}_ADDED_TO_OPEN_CONTENT_MODEL"), why);
            }
        }
        let dependency =
            |name: &str| format!("{path}.{name}: the data may lack what the reader requires with it");
        for (name, needed) in &to.dependent_names {
            let kind = match from.dependent_names.get(name) {
                None => "DEPENDENCY_ARRAY_ADDED",
                Some(before) if needed.is_subset(before) => continue,
                Some(before) if before.is_subset(needed) => "DEPENDENCY_ARRAY_EXTENDED",
                Some(_) => "DEPENDENCY_ARRAY_CHANGED",
            };
            found.add(kind, dependency(name));
        }
        for (name, read) in &to.dependent_schemas {
            match from.dependent_schemas.get(name) {
                Some(written) => found.extend(self.compare((*written, *read), path)),
                None => found.add("DEPENDENCY_SCHEMA_ADDED", dependency(name)),
            }
        }
        found
    }

    fn compare_arrays(&mut self, from: &ArrayRules, to: &ArrayRules, path: &str) -> Differences {
        let each = format!("{path}[*]");
        let mut found = self.compare_others(from.others, to.others, "ITEMS", &each);
        match (from.each, to.each) {
            (Some(from), Some(to)) => found.extend(self.compare((from, to), &each)),
            (None, Some(_)) => {
                found.add("SCHEMA_ADDED", format!("{each}: only the reader has a schema for it"))
            }
            (_, None) => {}
        }
        for nth in 0..from.first.len().max(to.first.len()) {
            let path = format!("{path}[{nth}]");
            found.extend(match (from.first.get(nth), to.first.get(nth)) {
                (Some(from), Some(to)) => self.compare((*from, *to), &path),
                (Some(from), None) => {
                    self.compare_removed(*from, self.reader.undeclared(to.others), "ITEM", &path)
                }
                (_, read) => self.compare_added(
                    self.writer.undeclared(from.others),
                    read.map_or(0, |it| *it),
                    "ITEM",
                    &path,
                ),
            });
        }
        if to.is_unique && !from.is_unique {
            found.add(
                "UNIQUE_ITEMS_ADDED",
                format!("{path}: the data may violate the reader's `uniqueItems`"),
            );
        }
        found
    }

    /// A property or an item that only the writer declares.
    fn compare_removed(
        &mut self,
        written: SubschemaIndex,
        rule: Undeclared,
        what: &str,
        path: &str,
    ) -> Differences {
        let mut found = Differences::default();
        match rule {
            Undeclared::Constrained(read) => {
                found = self.compare((written, read), path);
                if !found.is_compatible() {
                    let why = format!("{path}: the reader does not declare it, and has other rules for it");
                    found.add(format!("{what}_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"), why);
                }
            }
            Undeclared::Forbidden if !self.writer.is(written, &Constraint::Nothing) => {
                let why = format!("{path}: the data may have it, but the reader forbids it");
                found.add(format!("{what}_REMOVED_FROM_CLOSED_CONTENT_MODEL"), why);
            }
            _ => {}
        }
        found
    }

    /// A property or an item that only the reader declares.
    fn compare_added(
        &mut self,
        rule: Undeclared,
        read: SubschemaIndex,
        what: &str,
        path: &str,
    ) -> Differences {
        let mut found = Differences::default();
        match rule {
            Undeclared::Constrained(written) => {
                found = self.compare((written, read), path);
                if !found.is_compatible() {
                    let why = format!("{path}: the writer does not declare it, and has other rules for it");
                    found.add(format!("{what}_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"), why);
                }
            }
            Undeclared::Free if !self.reader.is(read, &Constraint::Anything) => {
                found.add(
                    format!("{what}_ADDED_TO_OPEN_CONTENT_MODEL"),
                    format!("{path}: the data may have any value"),
                );
            }
            _ => {}
        }
        found
    }

    fn compare_others(&mut self, from: Others, to: Others, what: &str, path: &str) -> Differences {
        let mut found = Differences::default();
        let forbidden = || format!("{path}: the data may have it, but the reader forbids it");
        let narrowed = || format!("{path}: the data may have any value, but the reader has a schema for it");
        match (from.additional, to.additional) {
            _ if from.are_forbidden => {}
            _ if to.are_forbidden => found.add(format!("ADDITIONAL_{what}_REMOVED"), forbidden()),
            (None, Some(_)) => found.add(format!("ADDITIONAL_{what}_NARROWED"), narrowed()),
            (Some(from), Some(to)) => found = self.compare((from, to), path),
            (_, None) => {}
        }
        let Some(read) = to.unevaluated else { return found };
        match from.unevaluated {
            Some(written) if self.writer.is(written, &Constraint::Nothing) => {}
            _ if self.reader.is(read, &Constraint::Nothing) => {
                found.add(format!("UNEVALUATED_{what}_REMOVED"), forbidden())
            }
            Some(_) if self.reader.is(read, &Constraint::Anything) => {}
            Some(written) if !self.writer.is(written, &Constraint::Anything) => {
                found.extend(self.compare((written, read), path));
            }
            _ => found.add(format!("UNEVALUATED_{what}_NARROWED"), narrowed()),
        }
        found
    }
}

/// Each limit of the reader that rejects values of the writer, and how it has changed.
fn stricter_limits<'a>(from: &'a Subschema, to: &'a Subschema) -> impl Iterator<Item = (&'a str, &'a str)> {
    to.limits.iter().filter_map(|(key, read)| {
        let Some(written) = from.limits.get(key) else { return Some((*key, "ADDED")) };
        let [old, new] = [written, read].map(|it| it.parse::<f64>().unwrap_or_default());
        let change = match *key {
            "multipleOf" if divides(read, written) => None,
            "multipleOf" => Some(if divides(written, read) { "EXPANDED" } else { "CHANGED" }),
            _ if key.to_lowercase().contains("max") => (new < old).then_some("DECREASED"),
            _ => (new > old).then_some("INCREASED"),
        };
        change.map(|it| (*key, it))
    })
}

fn divides(divisor: &str, number: &str) -> bool {
    let exactly = || {
        let (divisor, number) = (Decimal::parse(divisor)?, Decimal::parse(number)?);
        let unit = divisor.exponent.min(number.exponent);
        let whole = |it: Decimal| {
            it.digits
                .parse::<u128>()
                .ok()?
                .checked_mul(10_u128.checked_pow((it.exponent - unit).try_into().ok()?)?)
        };
        whole(number)?.checked_rem(whole(divisor)?)
    };
    divisor == number || exactly() == Some(0)
}

/// `maxLength` as `MAX_LENGTH`.
fn constant_case(key: &str) -> String {
    key.chars().flat_map(|it| it.is_uppercase().then_some('_').into_iter().chain(it.to_uppercase())).collect()
}

impl Criterion {
    fn name(self) -> &'static str {
        match self {
            Criterion::All => "allOf",
            Criterion::Any => "anyOf",
            Criterion::One => "oneOf",
        }
    }
}

impl Constraint {
    fn name(&self) -> &'static str {
        match self {
            Constraint::Anything => "any value",
            Constraint::Nothing => "false",
            Constraint::Null => "null",
            Constraint::Boolean => "boolean",
            Constraint::Text { .. } => "string",
            Constraint::Number { is_integer: true } => "integer",
            Constraint::Number { is_integer: false } => "number",
            Constraint::Values(_) => "enum",
            Constraint::Object(_) => "object",
            Constraint::Array(_) => "array",
            Constraint::Not(_) => "not",
            Constraint::Condition(_) => "if",
            Constraint::Combination { criterion, .. } => criterion.name(),
            Constraint::Link(_) | Constraint::Remote(_) => "$ref",
        }
    }
}
