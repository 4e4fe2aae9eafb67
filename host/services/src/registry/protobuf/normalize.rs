//! What `normalize` does to a Protobuf schema: it sorts, writes names in full, and turns the entry of a map into `map<>`.
//!
//! The order of messages stays, because records name their message by its index.

use super::{
    names::{ProtoNames, within},
    *,
};

type Normalized<T = ()> = Result<T, String>;

impl ProtobufSchema {
    /// Fails if a type is unknown, which is all that the registry checks beyond the syntax.
    pub fn normalized_text(&self) -> Normalized<String> {
        let (normalizer, mut file) = (Normalizer(self.names()), self.own.file.clone());
        file.syntax.take_if(|it| it == "proto2");
        for imports in [&mut file.imports, &mut file.public_imports] {
            imports.sort();
            imports.dedup();
        }
        normalizer.message(&mut file.top, &file.package)?;
        for service in &mut file.services {
            normalizer.options(&mut service.options, &file.package);
            for method in &mut service.methods {
                normalizer.options(&mut method.options, &file.package);
                method.sides.iter_mut().try_for_each(|it| normalizer.resolve(&mut it.kind, &file.package))?;
            }
        }
        let text = file.to_string();
        ProtoFile::parse(&text)
            .map(|_| text)
            .map_err(|why| format!("its normalized form is not valid: {why}"))
    }

    /// The text without `extend`, `extensions` and the custom options that are not Confluent's.
    pub fn text_without_extensions(&self) -> String {
        fn strip(options: &mut Vec<ProtoOption>) {
            options.retain(|it| !it.is_custom || it.name.trim_start_matches('.').starts_with("confluent."));
        }
        fn strip_message(message: &mut ProtoMessage) {
            (message.extends, message.extension_ranges) = (Vec::new(), Vec::new());
            let oneofs = message.oneofs.iter_mut().map(|it| (&mut it.options, &mut it.fields));
            let enums = message.enums.iter_mut().map(|it| (&mut it.options, &mut it.values));
            for (options, fields) in oneofs.chain(enums).chain([(&mut message.options, &mut message.fields)])
            {
                strip(options);
                fields.iter_mut().for_each(|it| strip(&mut it.options));
            }
            message.messages.iter_mut().for_each(strip_message);
        }
        let mut file = self.own.file.clone();
        strip_message(&mut file.top);
        for service in &mut file.services {
            strip(&mut service.options);
            service.methods.iter_mut().for_each(|it| strip(&mut it.options));
        }
        file.to_string()
    }
}

struct Normalizer<'a>(ProtoNames<'a>);

impl Normalizer<'_> {
    /// `scope` is the message's full name.
    fn message(&self, message: &mut ProtoMessage, scope: &str) -> Normalized {
        message.reserved = one_by_one(message.reserved.concat()).map(|it| vec![it]).collect();
        self.options(&mut message.options, scope);
        self.fields(&mut message.fields, scope)?;
        message.oneofs.retain(|it| !it.fields.is_empty());
        for oneof in &mut message.oneofs {
            self.options(&mut oneof.options, scope);
            self.fields(&mut oneof.fields, scope)?;
        }
        message.oneofs.sort_by_key(|it| it.fields[0].number);
        for ExtensionRanges { ranges, mut options } in std::mem::take(&mut message.extension_ranges) {
            self.options(&mut options, scope);
            let each =
                one_by_one(ranges).map(|it| ExtensionRanges { ranges: vec![it], options: options.clone() });
            message.extension_ranges.extend(each);
        }
        message.extension_ranges.sort_by_key(|it| place(&it.ranges[0]));
        for mut extend in std::mem::take(&mut message.extends).into_iter().filter(|it| !it.fields.is_empty())
        {
            self.resolve(&mut extend.name, scope)?;
            match message.extends.iter_mut().find(|it| it.name == extend.name) {
                Some(earlier) => earlier.fields.extend(extend.fields),
                None => message.extends.push(extend),
            }
        }
        message.extends.iter_mut().try_for_each(|it| self.fields(&mut it.fields, scope))?;
        for inner in &mut message.enums {
            let scope = within(scope, &inner.name);
            inner.reserved = one_by_one(inner.reserved.concat()).map(|it| vec![it]).collect();
            self.options(&mut inner.options, &scope);
            inner.values.iter_mut().for_each(|it| self.options(&mut it.options, &scope));
            inner.values.sort_by_key(|it| (it.number, it.name.clone()));
        }
        message.messages.retain(|it| it.map_entry().is_none());
        message.messages.iter_mut().try_for_each(|it| self.message(it, &within(scope, &it.name)))
    }

    fn fields(&self, fields: &mut [ProtoField], scope: &str) -> Normalized {
        fields.sort_by_key(|it| it.number);
        for field in fields {
            if let Some(inner) = &mut field.group {
                self.fields(inner, scope)?;
                continue;
            }
            if field.key.is_none() && !is_scalar(&field.kind) {
                self.resolve(&mut field.kind, scope)?;
                if let Some((key, value)) =
                    self.0.find_type(&field.kind, "").and_then(|it| it.message?.map_entry())
                {
                    (field.label, field.key, field.kind) = (None, Some(key.kind.clone()), value.kind.clone());
                }
            }
            // The values of a map may have an unknown type.
            if let Some(found) = field.key.as_ref().and_then(|_| self.0.find_type(&field.kind, scope)) {
                field.kind = format!(".{}", found.name);
            }
            (field.options, field.default, field.json_name) = (field.written_options(), None, None);
            self.options(&mut field.options, scope);
        }
        Ok(())
    }

    fn resolve(&self, name: &mut String, scope: &str) -> Normalized {
        let place = if scope.is_empty() { "the file" } else { scope };
        let found =
            self.0.find_type(name, scope).ok_or_else(|| format!("{place} uses the unknown type {name}"))?;
        *name = format!(".{}", found.name);
        Ok(())
    }

    /// A custom option whose declaration is known gets its full name, and its parts are merged into one value.
    fn options(&self, options: &mut Vec<ProtoOption>, scope: &str) {
        for mut option in std::mem::take(options) {
            let Some((name, field)) =
                option.is_custom.then(|| self.0.find_extension(&option.name, scope)).flatten()
            else {
                options.push(option);
                continue;
            };
            option.name = if self.0.is_shadowed(&name) { format!(".{name}") } else { name.clone() };
            option.value = option.value.expanded();
            let is_single = field.label != Some(Label::Repeated);
            match options.iter_mut().find(|it| is_single && it.name == option.name) {
                Some(earlier) => self.merge(&mut earlier.value, option.value, Some(field), &name),
                None => options.push(option),
            }
        }
        options.sort_by_key(|it| it.name.trim_start_matches('.').to_owned());
        options.iter_mut().for_each(|it| self.literal(&mut it.value, scope, false));
    }

    /// Sets a field of an option again. `scope` is where the field is declared.
    fn merge(&self, earlier: &mut Literal, later: Literal, field: Option<&ProtoField>, scope: &str) {
        match (field.filter(|it| it.label != Some(Label::Repeated)), earlier, later) {
            (Some(field), Literal::Map(entries), Literal::Map(more)) => {
                let kind = self.0.find_type(&field.kind, scope);
                let fields = || kind.iter().filter_map(|it| it.message).flat_map(ProtoMessage::all_fields);
                for (key, value) in more {
                    let (field, scope) =
                        (fields().find(|it| it.0.name == key), kind.as_ref().map_or("", |it| &it.name));
                    match entries.iter_mut().find(|it| it.0 == key) {
                        Some(entry) => self.merge(&mut entry.1, value, field.map(|it| it.0), scope),
                        None => entries.push((key, value)),
                    }
                }
            }
            (Some(_), earlier, later) => *earlier = later,
            (None, earlier, later) => {
                let more = later.elements().iter().filter(|it| !earlier.elements().contains(it));
                *earlier = Literal::List(earlier.elements().iter().chain(more).cloned().collect());
            }
        }
    }

    fn literal(&self, literal: &mut Literal, scope: &str, is_inner: bool) {
        match literal {
            Literal::Text(_) => {}
            Literal::Word(word) => *word = rounded(word).unwrap_or_else(|| word.clone()),
            Literal::Member(inner) => self.literal(&mut inner.value, scope, false),
            Literal::List(all) => {
                all.iter_mut().for_each(|it| self.literal(it, scope, true));
                if is_inner && all.len() == 1 {
                    *literal = all.remove(0);
                }
            }
            Literal::Map(entries) => {
                entries.retain(|it| !it.1.elements().is_empty());
                for (key, value) in entries.iter_mut() {
                    let name = key.strip_prefix('[').and_then(|it| it.strip_suffix(']'));
                    if let Some((full, _)) = name.and_then(|it| self.0.find_extension(it, scope)) {
                        *key = format!("[{full}]");
                    }
                    self.literal(value, scope, true);
                }
                entries.sort_by_key(|it| it.0.clone());
            }
        }
    }
}

/// The registry writes a number in decimal, with at most three decimal places.
fn rounded(word: &str) -> Option<String> {
    let (sign, digits) = word.strip_prefix('-').map_or(("", word), |it| ("-", it));
    let whole = match digits.strip_prefix("0x").or(digits.strip_prefix("0X")) {
        Some(hexadecimal) => u128::from_str_radix(hexadecimal, 16),
        None => u128::from_str_radix(digits, if digits.starts_with('0') { 8 } else { 10 }),
    };
    let fraction = || {
        let number = digits.parse::<f64>().ok().filter(|it| it.is_finite())?;
        Some(format!("{number:.3}").trim_end_matches('0').trim_end_matches('.').to_owned())
    };
    Some(format!("{sign}{}", whole.ok().map(|it| it.to_string()).or_else(fraction)?))
}

/// The numbers and ranges in order, and then the names.
fn one_by_one(mut all: Vec<Reserved>) -> impl Iterator<Item = Reserved> {
    all.sort_by_key(place);
    all.into_iter().map(|it| match it {
        Reserved::Range(first, last) if first == last => Reserved::Number(first),
        other => other,
    })
}

fn place(it: &Reserved) -> (i32, String) {
    match it {
        Reserved::Number(first) | Reserved::Range(first, _) => (*first, String::new()),
        Reserved::Name(name) => (i32::MAX, name.clone()),
    }
}
