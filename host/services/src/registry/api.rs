//! The paths, queries and JSON bodies of the REST API.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use super::{Format, Reference, Registry, Result, Schema, config::GLOBAL, error::*, subjects::LATEST};
use crate::http::{Request, Response};

const CONTENT_TYPE: &str = "application/vnd.schemaregistry.v1+json";
const FORMATS: [Format; 3] = [Format::Json, Format::Protobuf, Format::Avro];
const PARAMETERS: &str = "defaultToGlobal deleted deletedOnly fetchMaxId force format latestOnly limit normalize offset \
    permanent subject subjectPrefix verbose";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", expecting = "an object with `schema`")]
struct SchemaRequest {
    schema: Option<String>,
    schema_type: Option<String>,
    references: Option<Vec<Reference>>,
    metadata: Option<Value>,
    rule_set: Option<Value>,
    id: Option<i32>,
    version: Option<i32>,
}

/// The parameters that have a value.
struct Query(BTreeMap<String, String>);

impl Query {
    fn of(request: &Request) -> Query {
        let pairs = request
            .target
            .split_once('?')
            .unwrap_or_default()
            .1
            .split('&')
            .filter_map(|it| it.split_once('='));
        Query(
            pairs
                .filter(|it| !it.1.is_empty())
                .map(|(key, value)| (key.into(), percent_decode(&value.replace('+', " "))))
                .collect(),
        )
    }

    fn text(&self, key: &str) -> &str {
        self.0.get(key).map_or("", String::as_str)
    }

    fn flag(&self, key: &str) -> bool {
        self.text(key).eq_ignore_ascii_case("true")
    }

    fn page<T: Serialize>(&self, all: impl IntoIterator<Item = T>) -> Value {
        let (offset, limit) = (self.text("offset").parse(), self.text("limit").parse());
        json!(Vec::from_iter(all.into_iter().skip(offset.unwrap_or(0)).take(limit.unwrap_or(usize::MAX))))
    }

    /// Whether a list includes this subject. `:*:` stands for all contexts.
    fn selects(&self, subject: &str) -> bool {
        subject.starts_with(self.text("subjectPrefix").trim_start_matches(":*:"))
    }
}

impl RegistryError {
    pub fn response(&self) -> Response {
        let body = json!({ "error_code": self.code, "message": self.message });
        Response::new(self.status(), CONTENT_TYPE, body.to_string())
    }
}

impl Registry {
    /// A request that fails changes nothing. See also [`Registry::take_notes`].
    pub fn handle(&mut self, request: &Request) -> Response {
        self.notes.clear();
        let path: Vec<String> =
            request.path().split('/').filter(|it| !it.is_empty()).map(percent_decode).collect();
        let path: Vec<&str> = path.iter().map(|it| it.strip_prefix(":.:").unwrap_or(it)).collect();
        let query = Query::of(request);
        if request.header("authorization").is_some() {
            self.note("not checked: credentials");
        }
        if path.iter().any(|it| it.starts_with(":.")) {
            self.note("not supported: a context is only a part of the subject's name, without ids or configs of its own");
        }
        match self.route(request, &path, &query) {
            Ok(body) => {
                self.note_ignored(&query);
                Response::new(
                    200,
                    CONTENT_TYPE,
                    body.as_str().map_or_else(|| body.to_string(), str::to_owned),
                )
            }
            Err(error) => {
                // Clients look for many things that need not exist.
                if error.status() != 404 {
                    self.note(format!("rejected: {error}"));
                }
                error.response()
            }
        }
    }

    fn note_ignored(&mut self, query: &Query) {
        for (key, value) in &query.0 {
            let is_known =
                PARAMETERS.split(' ').any(|it| it == key) && (key != "format" || value == "serialized");
            if !is_known && !value.eq_ignore_ascii_case("false") {
                self.note(format!("not supported: the parameter {key}={value} is ignored"));
            }
        }
    }

    /// A string in the result is the whole body, without quotes.
    fn route(&mut self, request: &Request, path: &[&str], query: &Query) -> Result<Value> {
        let (deleted, only_deleted) = (query.flag("deleted"), query.flag("deletedOnly"));
        let scope = path.get(1).copied().unwrap_or(GLOBAL);
        let method = if request.method == "HEAD" { "GET" } else { request.method.as_str() };
        Ok(match (method, path) {
            ("GET" | "POST", []) => json!({}),
            ("GET", ["contexts"]) => json!(["."]),
            ("GET", ["schemas"]) => self.list_schemas(query)?,
            ("GET", ["schemas", "types"]) => json!(FORMATS),
            ("GET", ["schemas", "ids", id]) => self.schema_body(self.known_id(id)?, query)?,
            ("GET", ["schemas", "ids", id, "schema"]) => {
                self.schema_body(self.known_id(id)?, query)?["schema"].take()
            }
            ("GET", ["schemas", "ids", id, list @ ("subjects" | "versions")]) => {
                let id = self.known_id(id)?;
                let uses = self.all_versions(deleted).filter(|it| it.2 == id);
                match *list {
                    "subjects" => query.page(BTreeSet::from_iter(uses.map(|it| it.0))),
                    _ => query.page(uses.map(|it| json!({ "subject": it.0, "version": it.1 }))),
                }
            }
            ("GET", ["subjects"]) => query.page(self.subjects.keys().filter(|it| {
                query.selects(it)
                    && if self.versions(it, false).is_ok() { !only_deleted } else { deleted || only_deleted }
            })),
            ("POST", ["subjects", subject]) => {
                let schema = self.schema_of(subject, body(request)?, query)?;
                let found = self.lookup(subject, schema, deleted)?;
                self.version_body(subject, found, query)?
            }
            ("DELETE", ["subjects", subject]) => {
                json!(self.delete_subject(subject, query.flag("permanent"))?)
            }
            ("GET", ["subjects", subject, "versions"]) => {
                let all = self.versions(subject, deleted || only_deleted)?.into_iter().map(|it| it.0);
                query.page(all.filter(|it| !only_deleted || self.version(subject, *it, false).is_err()))
            }
            ("POST", ["subjects", subject, "versions"]) => {
                let body: SchemaRequest = body(request)?;
                let (id, version) =
                    (body.id.and_then(|it| it.try_into().ok()), body.version.filter(|it| *it > 0));
                let schema = self.schema_of(subject, body, query)?;
                json!({ "id": self.add_version(subject, schema, id, version)? })
            }
            (
                "GET",
                ["subjects", subject, "versions", version]
                | ["subjects", subject, "versions", version, "schema"],
            ) => {
                let mut body =
                    self.version_body(subject, self.version(subject, number(version)?, deleted)?, query)?;
                if path.len() == 5 { body["schema"].take() } else { body }
            }
            ("GET", ["subjects", subject, "versions", version, "referencedby"]) => {
                let (version, _) = self.version(subject, number(version)?, true)?;
                query.page(BTreeSet::from_iter(self.referrers(subject, version, false).iter().map(|it| it.2)))
            }
            ("DELETE", ["subjects", subject, "versions", version]) => {
                json!(self.delete_version(subject, number(version)?, query.flag("permanent"))?)
            }
            ("POST", ["compatibility", "subjects", subject, "versions", version @ ..])
                if version.len() < 2 =>
            {
                let schema = self.schema_of(subject, body(request)?, query)?;
                self.test(subject, version.first().copied().map(number).transpose()?, schema, query)?
            }
            ("GET", ["config"] | ["config", _]) => self.get_config(scope, query.flag("defaultToGlobal"))?,
            ("PUT", ["config"] | ["config", _]) => self.set_config(scope, body(request)?)?,
            ("DELETE", ["config"] | ["config", _]) => self.delete_config(scope)?,
            ("GET", ["mode"] | ["mode", _]) => self.get_mode(scope, query.flag("defaultToGlobal"))?,
            ("PUT", ["mode"] | ["mode", _]) => {
                self.set_mode(scope, &body::<Value>(request)?["mode"], query.flag("force"))?
            }
            ("DELETE", ["mode"] | ["mode", _]) => self.delete_mode(scope)?,
            // Serializers ask this for each topic, and then name the subject after the topic.
            ("GET", ["associations", "resources", ..]) => {
                return Err(error(NOT_FOUND, "There are no associations"));
            }
            (
                _,
                ["subjects" | "config" | "mode"]
                | ["subjects" | "config" | "mode", _]
                | ["subjects", _, "versions"]
                | ["subjects", _, "versions", _],
            ) => {
                return Err(error(
                    METHOD_NOT_ALLOWED,
                    format!("{method} is not allowed for {}", request.path()),
                ));
            }
            _ => {
                let what = format!("{method} {}", request.path());
                self.note(format!("not supported: {what}"));
                return Err(error(NOT_FOUND, format!("Trial's schema registry does not support {what}")));
            }
        })
    }

    fn known_id(&self, text: &str) -> Result<u32> {
        let id: i32 = text.parse().map_err(|_| error(NOT_FOUND, format!("'{text}' is not a schema id")))?;
        id.try_into().ok().filter(|id| self.schemas.contains_key(id)).ok_or_else(|| no_schema(id))
    }

    fn schema_of(&mut self, subject: &str, body: SchemaRequest, query: &Query) -> Result<Schema> {
        let name = body.schema_type.as_deref().unwrap_or("AVRO");
        let format = FORMATS.into_iter().find(|it| it.name() == name);
        let format = format
            .ok_or_else(|| invalid_schema(format!("the type '{name}' is not AVRO, JSON or PROTOBUF")))?;
        let text = body
            .schema
            .filter(|it| !it.trim().is_empty())
            .ok_or_else(|| invalid_schema("`schema` is empty"))?;
        let normalizes =
            query.flag("normalize") || self.config_value(subject, "normalize").is_some_and(|it| it == true);
        if normalizes && format == Format::Protobuf {
            self.note("not supported: `normalize` does not sort the fields and imports of a Protobuf schema");
        }
        let contract = [("metadata", body.metadata), ("ruleSet", body.rule_set)];
        let contract = contract.into_iter().filter_map(|(key, value)| Some((key.into(), value?))).collect();
        Ok(Schema { format, text, references: body.references.unwrap_or_default(), contract })
    }

    fn schema_body(&self, id: u32, query: &Query) -> Result<Value> {
        let schema = &self.stored(id)?.schema;
        let mut body = json!(schema.contract);
        body["schema"] = self.text(id, query.text("format") == "serialized")?.into();
        if schema.format != Format::Avro {
            body["schemaType"] = json!(schema.format);
        }
        if !schema.references.is_empty() {
            body["references"] = json!(schema.references);
        }
        if query.flag("fetchMaxId") {
            body["maxId"] = self.last_id.into();
        }
        Ok(body)
    }

    fn version_body(&self, subject: &str, (version, id): (i32, u32), query: &Query) -> Result<Value> {
        let mut body = self.schema_body(id, query)?;
        (body["subject"], body["version"], body["id"]) = (subject.into(), version.into(), id.into());
        Ok(body)
    }

    fn list_schemas(&self, query: &Query) -> Result<Value> {
        let deleted = query.flag("deleted");
        let shown = self.all_versions(deleted).filter(|&(subject, version, id)| {
            query.selects(subject)
                && (!query.flag("latestOnly") || self.version(subject, LATEST, deleted) == Ok((version, id)))
        });
        Ok(query
            .page(shown.map(|it| self.version_body(it.0, (it.1, it.2), query)).collect::<Result<Vec<_>>>()?))
    }

    /// Tests against one version, or else against those that a registration would meet.
    fn test(&mut self, subject: &str, version: Option<i32>, schema: Schema, query: &Query) -> Result<Value> {
        let versions = match version {
            None => self.versions(subject, false).unwrap_or_default(),
            Some(LATEST) => self.version(subject, LATEST, false).into_iter().collect(),
            Some(number) => vec![self.version(subject, number, false).map_err(|_| no_version(number))?],
        };
        let problem = match self.prepare(schema, false) {
            Ok((_, parsed)) => self.incompatibility(subject, &parsed, &versions)?,
            Err(invalid) if query.flag("verbose") => Some(invalid.message),
            Err(invalid) => return Err(invalid),
        };
        let mut body = json!({ "is_compatible": problem.is_none() });
        if query.flag("verbose") {
            body["messages"] = json!(problem.as_slice());
        }
        Ok(body)
    }
}

fn body<T: DeserializeOwned>(request: &Request) -> Result<T> {
    let content_type = request.header("content-type").unwrap_or(CONTENT_TYPE);
    let known =
        [CONTENT_TYPE, "application/vnd.schemaregistry+json", "application/json", "application/octet-stream"];
    if !known.iter().any(|it| content_type.to_lowercase().starts_with(it)) {
        let why = format!("Expected the Content-Type {CONTENT_TYPE} or application/json, not {content_type}");
        return Err(error(UNSUPPORTED_MEDIA_TYPE, why));
    }
    serde_json::from_slice(&request.body)
        .map_err(|why| error(BAD_REQUEST, format!("Invalid request body: {why}")))
}

fn number(version: &str) -> Result<i32> {
    let number = if version.eq_ignore_ascii_case("latest") { Some(LATEST) } else { version.parse().ok() };
    number.filter(|it| *it > 0 || *it == LATEST).ok_or_else(|| {
        error(INVALID_VERSION, format!("Invalid version '{version}': expected 1 to {}, or latest", i32::MAX))
    })
}

pub fn percent_decode(text: &str) -> String {
    let mut pieces = text.split('%');
    let mut bytes = Vec::from(pieces.next().unwrap_or_default());
    for piece in pieces {
        let escaped =
            piece.split_at_checked(2).and_then(|(hex, rest)| Some((u8::from_str_radix(hex, 16).ok()?, rest)));
        let (byte, rest) = escaped.unwrap_or((b'%', piece));
        bytes.push(byte);
        bytes.extend(rest.bytes());
    }
    String::from_utf8_lossy(&bytes).into()
}
