//! Records in Confluent's wire format: those that an input sends, and the ids in those that programs have produced.

use std::{collections::BTreeMap, fs, path::Path};

use serde_json::{Value, json};
use trial_services::{
    arrivals::{RecordContent, Row},
    input::{Framing, Generator, InputSpec, KEY_SCHEMA_HEADER, SchemaFile, VALUE_SCHEMA_HEADER},
    registry::{Format, Registry},
};

use crate::registry::{Client, schema};

const ID: u64 = 710_000_001;
/// `ID` as a `long` of Avro, and as field 1 of a Protobuf message.
const IN_AVRO: [u8; 5] = [0x82, 0xf6, 0x8d, 0xa5, 0x05];
const IN_PROTOBUF: [u8; 6] = [0x08, 0x81, 0xfb, 0xc6, 0xd2, 0x02];
const AVRO: &str =
    r#"{"type": "record", /* note */ "name": "R", "fields": [{"name": "id", "type": "long"}]}"#;
const PROTO: &str =
    "syntax = 'proto3'; message Outer { map<string, int32> counts = 1; message Inner { int64 id = 1; } }";

fn guid(response: &Value) -> Vec<u8> {
    let digits = response["guid"].as_str().unwrap().replace('-', "");
    [&[1][..], &u128::from_str_radix(&digits, 16).unwrap().to_be_bytes()].concat()
}

fn read(topic: &str, value: &[u8], header: Option<&[u8]>, registry: &Registry) -> Row {
    let headers = header.map(|it| (VALUE_SCHEMA_HEADER.as_bytes(), it)).into_iter().collect();
    Row::of_record(&RecordContent { topic, key: None, value: Some(value), headers }, registry)
}

#[track_caller]
fn assert_has_the_id(row: &Row) {
    assert_eq!((&row.json, row.is_guessed), (&Some(json!({ "id": ID })), false));
    assert_eq!(Vec::from_iter(&row.ids), [&ID]);
}

#[test]
fn a_schema_is_named_by_its_id_or_its_guid_in_a_header_or_before_the_value() {
    let text = json!({ "id": ID }).to_string();
    let cases: [(_, _, &[u8], &[u8]); 3] = [
        ("AVRO", AVRO, &[], &IN_AVRO),
        ("PROTOBUF", PROTO, &[4, 0, 0], &IN_PROTOBUF),
        ("JSON", "{}", &[], text.as_bytes()),
    ];
    for (format, text, indexes, value) in cases {
        let mut client = Client::default();
        for id in [guid(&client.ok("POST /subjects/s/versions", &schema(format, text))), vec![0, 0, 0, 0, 1]]
        {
            let id = [&id, indexes].concat();
            assert_has_the_id(&read("t", value, Some(&id), &client.registry));
            assert_has_the_id(&read("t", &[&id, value].concat(), None, &client.registry));
        }
    }
}

#[test]
fn the_key_has_a_header_of_its_own() {
    let mut client = Client::default();
    let id = guid(&client.ok("POST /subjects/t-key/versions", &schema("AVRO", AVRO)));
    let tombstone = RecordContent {
        topic: "t",
        key: Some(&IN_AVRO),
        value: None,
        headers: vec![(KEY_SCHEMA_HEADER.as_bytes(), &id)],
    };
    assert_has_the_id(&Row::of_record(&tombstone, &client.registry));
    let row = Row::of_record(&RecordContent { value: Some(b"paid"), ..tombstone }, &client.registry);
    assert_eq!((Vec::from_iter(row.ids), row.is_guessed), (vec![ID], false));
}

#[test]
fn a_guid_is_not_taken_for_an_id() {
    let header = [&[1][..], &ID.to_be_bytes(), &[0; 8]].concat();
    assert!(read("t", b"{}", Some(&header), &Registry::default()).ids.is_empty());
}

#[test]
fn the_topic_tells_the_context_of_an_id() {
    let (mut client, value) = (Client::default(), [&[0, 0, 0, 0, 1][..], &IN_AVRO].concat());
    client.ok("POST /subjects/:.shop:orders-value/versions", &schema("AVRO", AVRO));
    assert_has_the_id(&read("copies", &value, None, &client.registry));
    client.ok("POST /subjects/other-value/versions", &schema("AVRO", AVRO.replace("\"id\"", "\"sum\"")));
    assert_has_the_id(&read("orders", &value, None, &client.registry));
    let unclear = read("copies", &value, None, &client.registry);
    assert!(unclear.json.is_none() && unclear.is_guessed && unclear.ids.contains(&ID));
}

#[test]
fn records_are_read_with_schemas_that_protoc_rejects() {
    let text = "syntax = 'proto3'; import 'buf/validate/validate.proto';
        message M { int64 id = 1 [(buf.validate.field).int64.gt = 0]; int32 a_b = 2; int32 aB = 3;
        google.protobuf.Timestamp at = 4; map<string, M> more = 5; }";
    let mut client = Client::default();
    client.ok("POST /subjects/s/versions", &schema("PROTOBUF", text));
    let value =
        [&[0, 0, 0, 0, 1, 0][..], &IN_PROTOBUF, &[0x22, 2, 8, 1, 0x2a, 5, 0x0a, 1, b'k', 0x12, 0]].concat();
    let expected = json!({ "id": ID, "at": "1970-01-01T00:00:01Z", "more": { "k": {} } });
    assert_eq!(read("t", &value, None, &client.registry).json, Some(expected));
}

#[test]
fn an_id_in_a_group_is_read() {
    let mut client = Client::default();
    client.ok(
        "POST /subjects/s/versions",
        &schema("PROTOBUF", "message M { optional group G = 2 { optional int64 id = 1; } }"),
    );
    let value = [&[0, 0, 0, 0, 1, 0, 0x13][..], &IN_PROTOBUF, &[0x14]].concat();
    assert_eq!(read("t", &value, None, &client.registry).json, Some(json!({ "g": { "id": ID } })));
}

#[test]
fn an_input_may_name_its_schema_in_a_header() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("input-with-header");
    fs::create_dir_all(&folder).unwrap();
    let cases: [(_, _, &[u8], &[u8]); 2] =
        [(Format::Avro, AVRO, &[], &IN_AVRO), (Format::Protobuf, PROTO, &[4, 0, 0], &IN_PROTOBUF)];
    for (format, text, indexes, value) in cases {
        fs::write(folder.join("schema"), text).unwrap();
        let (mut client, framing) = (Client::default(), Framing::Subject(":.shop:t-value".into()));
        let spec = InputSpec {
            folder: &folder,
            value: None,
            samples: None,
            key: None,
            keys: None,
            headers: &BTreeMap::new(),
            variables: &BTreeMap::new(),
            id: None,
            schema: Some(SchemaFile {
                format,
                path: "schema",
                message: Some("Inner"),
                framing,
                in_header: true,
            }),
            target: "t",
            is_http: false,
            needs_id: true,
        };
        let input = Generator::new(&spec, &mut client.registry).unwrap();
        let registered = client.ok("GET /contexts/.shop/subjects/t-value/versions/1", &Value::Null);
        assert_eq!(input.schema_header(), Some(&[&guid(&registered), indexes].concat()[..]));
        assert_eq!(input.item(1, ID, 0).unwrap().value, value);
    }
}
