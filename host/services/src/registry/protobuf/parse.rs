//! Reads the syntax of a `.proto` file.

use super::*;

type Parsed<T> = Result<T, String>;

impl ProtoFile {
    /// An error begins with its line.
    pub(super) fn parse(text: &str) -> Parsed<ProtoFile> {
        check_nesting(text)?;
        let mut parser = ProtoParser { rest: text, is_proto3: false };
        parser.file().map_err(|why| {
            let line = text[..text.len() - parser.rest.len()].matches('\n').count() + 1;
            format!("line {line}: {why}")
        })
    }
}

/// This parser and protox both recurse at each bracket.
pub fn check_nesting(text: &str) -> Parsed<()> {
    let (mut parser, mut depth) = (ProtoParser { rest: text, is_proto3: false }, 0_usize);
    while let Some(letter) = parser.peek() {
        match letter {
            '"' | '\'' => drop(parser.string()),
            '/' if parser.rest.starts_with("/*") => break,
            _ => parser.rest = &parser.rest[letter.len_utf8()..],
        }
        depth = (depth + usize::from("{<[".contains(letter))).saturating_sub("}>]".contains(letter).into());
        if depth > MAX_NESTING {
            return Err(format!("it is nested more than {MAX_NESTING} deep"));
        }
    }
    Ok(())
}

struct ProtoParser<'a> {
    rest: &'a str,
    is_proto3: bool,
}

impl<'a> ProtoParser<'a> {
    fn file(&mut self) -> Parsed<ProtoFile> {
        let mut file = ProtoFile::default();
        if self.keyword("syntax") {
            self.expect('=')?;
            let syntax = self.string()?;
            if syntax != "proto2" && syntax != "proto3" {
                return Err(format!("the syntax {syntax:?} is not proto2 or proto3"));
            }
            (self.is_proto3, file.syntax) = (syntax == "proto3", Some(syntax));
            self.expect(';')?;
        }
        while self.peek().is_some() {
            if self.keyword("package") {
                file.package = self.word()?.into();
                self.expect(';')?;
            } else if self.keyword("import") {
                let (is_public, is_weak) = (self.keyword("public"), self.keyword("weak"));
                let list = if is_public { &mut file.public_imports } else { &mut file.imports };
                list.extend((!is_weak).then_some(self.string()?));
                self.expect(';')?;
            } else if self.keyword("service") {
                file.services.push(self.service()?);
            } else if self.keyword("edition") {
                return Err("the registry reads proto2 and proto3, but no editions".into());
            } else if !self.eat(';') && !self.declaration(&mut file.top)? {
                return Err(self.unexpected("a declaration"));
            }
        }
        match file.top.repeated_name() {
            Some(name) => Err(format!("{name} is defined twice")),
            None => Ok(file),
        }
    }

    /// Reads what a file and a message may both contain, if that comes next.
    fn declaration(&mut self, owner: &mut ProtoMessage) -> Parsed<bool> {
        if self.keyword("message") {
            owner.messages.push(self.message()?);
        } else if self.keyword("enum") {
            owner.enums.push(self.enumeration()?);
        } else if self.keyword("extend") {
            owner.extends.push(self.field_block(false)?);
        } else {
            return self.option_statement(&mut owner.options);
        }
        Ok(true)
    }

    /// Calls `statement` for each statement between braces.
    fn block(&mut self, mut statement: impl FnMut(&mut Self) -> Parsed<()>) -> Parsed<()> {
        self.expect('{')?;
        while !self.eat('}') {
            if !self.eat(';') {
                statement(self)?;
            }
        }
        Ok(())
    }

    fn message(&mut self) -> Parsed<ProtoMessage> {
        let mut message = ProtoMessage { name: self.word()?.into(), ..ProtoMessage::default() };
        self.block(|it| {
            if it.keyword("oneof") {
                message.oneofs.push(it.field_block(true)?);
            } else if it.keyword("reserved") {
                message.reserved.push(it.ranges()?);
                it.expect(';')?;
            } else if it.keyword("extensions") {
                message
                    .extension_ranges
                    .push(ExtensionRanges { ranges: it.ranges()?, options: it.options()? });
                it.expect(';')?;
            } else if !it.declaration(&mut message)? {
                message.fields.push(it.field(false)?);
            }
            Ok(())
        })?;
        Ok(message)
    }

    fn field_block(&mut self, is_oneof: bool) -> Parsed<FieldBlock> {
        let mut block = FieldBlock { name: self.word()?.into(), ..FieldBlock::default() };
        self.block(|it| {
            if !it.option_statement(&mut block.options)? {
                block.fields.push(it.field(is_oneof)?);
            }
            Ok(())
        })?;
        Ok(block)
    }

    fn field(&mut self, is_in_oneof: bool) -> Parsed<ProtoField> {
        let labels = [Label::Optional, Label::Required, Label::Repeated];
        let label = labels.into_iter().find(|it| self.keyword(it.keyword()));
        let (mut key, mut kind) = (None, self.word()?);
        if kind == "map" && self.eat('<') {
            let name = self.word()?;
            if !is_scalar(name) || matches!(name, "bytes" | "float" | "double") {
                return Err(format!("a map cannot have keys of the type {name}"));
            }
            self.expect(',')?;
            (key, kind) = (Some(name.into()), self.word()?);
            self.expect('>')?;
        }
        match label {
            Some(it) if is_in_oneof || key.is_some() || (self.is_proto3 && it == Label::Required) => {
                return Err(format!("this field cannot be {}", it.keyword()));
            }
            None if !is_in_oneof && key.is_none() && !self.is_proto3 => {
                return Err("a field of proto2 must be optional, required or repeated".into());
            }
            _ => {}
        }
        let mut field = ProtoField { label, key, kind: kind.into(), ..self.numbered()? };
        if kind == "group" && self.peek() == Some('{') {
            let fields = field.group.insert(Vec::new());
            self.block(|it| it.field(false).map(|field| fields.push(field)))?;
            return Ok(field);
        }
        let mut take = |name: &str| {
            let last = field.options.extract_if(.., |it| it.name == name && !it.is_custom).last()?;
            last.value.word().map(String::from)
        };
        (field.default, field.json_name) = (take("default"), take("json_name"));
        self.expect(';').map(|()| field)
    }

    /// `name = 1 [options]`.
    fn numbered(&mut self) -> Parsed<ProtoField> {
        let name = self.word()?.into();
        self.expect('=')?;
        Ok(ProtoField { name, number: self.number()?, options: self.options()?, ..ProtoField::default() })
    }

    fn enumeration(&mut self) -> Parsed<ProtoEnum> {
        let mut result = ProtoEnum { name: self.word()?.into(), ..ProtoEnum::default() };
        self.block(|it| {
            if it.option_statement(&mut result.options)? {
                return Ok(());
            }
            match it.keyword("reserved") {
                true => result.reserved.push(it.ranges()?),
                false => result.values.push(it.numbered()?),
            }
            it.expect(';')
        })?;
        Ok(result)
    }

    fn ranges(&mut self) -> Parsed<Vec<Reserved>> {
        let mut all = Vec::new();
        while all.is_empty() || self.eat(',') {
            if matches!(self.peek(), Some('"' | '\'')) {
                all.push(Reserved::Name(self.string()?));
                continue;
            }
            let first = self.number()?;
            all.push(match self.keyword("to") {
                true => Reserved::Range(
                    first,
                    if self.keyword("max") { MAX_FIELD_NUMBER } else { self.number()? },
                ),
                false => Reserved::Number(first),
            });
        }
        Ok(all)
    }

    fn service(&mut self) -> Parsed<ProtoService> {
        let mut service = ProtoService { name: self.word()?.into(), ..ProtoService::default() };
        self.block(|it| {
            if it.keyword("rpc") {
                service.methods.push(it.method()?);
            } else if !it.option_statement(&mut service.options)? {
                return Err(it.unexpected("rpc"));
            }
            Ok(())
        })?;
        Ok(service)
    }

    fn method(&mut self) -> Parsed<ProtoMethod> {
        let (name, request, mut options) = (self.word()?.into(), self.side()?, Vec::new());
        if !self.keyword("returns") {
            return Err(self.unexpected("returns"));
        }
        let sides = [request, self.side()?];
        if !self.eat(';') {
            self.block(|it| {
                it.option_statement(&mut options)?.then_some(()).ok_or_else(|| it.unexpected("option"))
            })?;
        }
        Ok(ProtoMethod { name, sides, options })
    }

    fn side(&mut self) -> Parsed<MethodSide> {
        self.expect('(')?;
        let side = MethodSide { is_stream: self.keyword("stream"), kind: self.word()?.into() };
        self.expect(')').map(|()| side)
    }

    fn option_statement(&mut self, options: &mut Vec<ProtoOption>) -> Parsed<bool> {
        if !self.keyword("option") {
            return Ok(false);
        }
        options.push(self.option(0)?);
        self.expect(';').map(|()| true)
    }

    /// The options in brackets, if there are any.
    fn options(&mut self) -> Parsed<Vec<ProtoOption>> {
        let mut all = Vec::new();
        if self.eat('[') {
            while all.is_empty() || self.eat(',') {
                all.push(self.option(0)?);
            }
            self.expect(']')?;
        }
        Ok(all)
    }

    /// `depth` counts the parts of the name before this one.
    fn option(&mut self, depth: usize) -> Parsed<ProtoOption> {
        if depth > MAX_NESTING {
            return Err(format!("the name of an option has more than {MAX_NESTING} parts"));
        }
        let is_custom = self.eat('(');
        let name = self.word_with(|it| it != '.' || is_custom || depth == 0)?.into();
        if is_custom {
            self.expect(')')?;
        }
        if self.eat('.') {
            return Ok(ProtoOption {
                name,
                is_custom,
                value: Literal::Member(self.option(depth + 1)?.into()),
            });
        }
        self.expect('=')?;
        Ok(ProtoOption { name, is_custom, value: self.literal()? })
    }

    fn literal(&mut self) -> Parsed<Literal> {
        if self.eat('[') {
            let mut all = Vec::new();
            while !self.eat(']') {
                all.push(self.literal()?);
                self.eat(',');
            }
            return Ok(Literal::List(all));
        }
        match self.peek() {
            Some('"' | '\'') => self.string().map(Literal::Text),
            Some('{') => self.map(),
            _ => self.word().map(|it| Literal::Word(it.into())),
        }
    }

    /// The values of a repeated key become a list.
    fn map(&mut self) -> Parsed<Literal> {
        let mut entries: Vec<(String, Literal)> = Vec::new();
        self.block(|it| {
            let key = match it.eat('[') {
                true => it.word().and_then(|name| it.expect(']').map(|()| format!("[{name}]")))?,
                false => it.word()?.into(),
            };
            if it.peek() != Some('{') {
                it.expect(':')?;
            }
            let value = it.literal()?;
            it.eat(',');
            match entries.iter_mut().find(|entry| entry.0 == key) {
                Some((_, earlier)) => {
                    *earlier = Literal::List([earlier.elements(), value.elements()].concat())
                }
                None => entries.push((key, value)),
            }
            Ok(())
        })?;
        Ok(Literal::Map(entries))
    }

    /// Adjacent strings are joined.
    fn string(&mut self) -> Parsed<String> {
        let mut text = None;
        while let Some(quote @ ('"' | '\'')) = self.peek() {
            let text = text.get_or_insert_with(String::new);
            self.letter()?;
            loop {
                match self.letter()? {
                    '\\' => text.push(self.escape()?),
                    letter if letter == quote => break,
                    letter => text.push(letter),
                }
            }
        }
        text.ok_or_else(|| self.unexpected("a string"))
    }

    fn letter(&mut self) -> Parsed<char> {
        let letter = self.rest.chars().next().ok_or("a string is not closed")?;
        self.rest = &self.rest[letter.len_utf8()..];
        Ok(letter)
    }

    fn escape(&mut self) -> Parsed<char> {
        let (radix, most) = match self.rest.chars().next() {
            Some('0'..='7') => (8, 3),
            Some('x' | 'X') => self.letter().map(|_| (16, 2))?,
            _ => {
                return self
                    .letter()
                    .map(|letter| text::ESCAPES.iter().find(|it| it.0 == letter).map_or(letter, |it| it.1));
            }
        };
        let length = self.rest.chars().take(most).take_while(|it| it.is_digit(radix)).count();
        let code = u32::from_str_radix(&self.rest[..length], radix).ok().and_then(char::from_u32);
        self.rest = &self.rest[length..];
        code.ok_or_else(|| self.unexpected("a digit"))
    }

    /// Unlike in protoc, a zero in front does not make it octal.
    fn number(&mut self) -> Parsed<i32> {
        let word = self.word()?;
        let hexadecimal = word.strip_prefix("0x").or(word.strip_prefix("0X"));
        let number = hexadecimal.map_or_else(|| word.parse(), |it| i32::from_str_radix(it, 16));
        number.map_err(|_| format!("expected a number, not {word}"))
    }

    fn word(&mut self) -> Parsed<&'a str> {
        self.word_with(|_| true)
    }

    fn word_with(&mut self, is_allowed: impl Fn(char) -> bool) -> Parsed<&'a str> {
        self.peek();
        let is_part = |it: char| (it.is_ascii_alphanumeric() || "_-.".contains(it)) && is_allowed(it);
        let (word, rest) = self.rest.split_at(self.rest.find(|it| !is_part(it)).unwrap_or(self.rest.len()));
        self.rest = rest;
        if word.is_empty() { Err(self.unexpected("a name")) } else { Ok(word) }
    }

    /// Skips this word, if it comes next.
    fn keyword(&mut self, keyword: &str) -> bool {
        self.peek();
        let before = self.rest;
        let is_next = before.starts_with(keyword) && self.word() == Ok(keyword);
        if !is_next {
            self.rest = before;
        }
        is_next
    }

    /// Skips this sign, if it comes next.
    fn eat(&mut self, sign: char) -> bool {
        self.peek() == Some(sign) && self.letter().is_ok()
    }

    fn expect(&mut self, sign: char) -> Parsed<()> {
        if self.eat(sign) { Ok(()) } else { Err(self.unexpected(&format!("'{sign}'"))) }
    }

    /// Skips white space and comments.
    fn peek(&mut self) -> Option<char> {
        loop {
            self.rest = self.rest.trim_ascii_start();
            self.rest = match (self.rest.strip_prefix("//"), self.rest.strip_prefix("/*")) {
                (Some(comment), _) => comment.split_once('\n').unwrap_or_default().1,
                (_, Some(comment)) if let Some((_, rest)) = comment.split_once("*/") => rest,
                _ => return self.rest.chars().next(),
            };
        }
    }

    fn unexpected(&self, expected: &str) -> String {
        match self.rest.split_whitespace().next() {
            Some(next) => format!("expected {expected}, not {next:.30}"),
            None => format!("expected {expected}, but the file ends"),
        }
    }
}
