//! The Protobuf files that a schema may import without a reference.
//!
//! Clients bring their own copies. Those outside of `google/protobuf/` only declare the names that a schema can use.

use std::sync::LazyLock;

use prost_reflect::prost::Message as _;
use protox::file::{FileResolver, GoogleFileResolver};

use super::{NamedFile, ProtoFile};

const WELL_KNOWN: &str =
    "any api descriptor duration empty field_mask source_context struct timestamp type wrappers";
const OTHERS: &str = "confluent/meta confluent/type/decimal confluent/type/variant google/type/datetime google/type/phone_number";

/// The message in each file of `google/type/`, and its fields. They are numbered from 1.
const MESSAGES: [(&str, &str, &str); 11] = [
    ("color", "Color", "float red, float green, float blue, google.protobuf.FloatValue alpha"),
    ("date", "Date", "int32 year, int32 month, int32 day"),
    ("decimal", "Decimal", "string value"),
    ("expr", "Expr", "string expression, string title, string description, string location"),
    ("fraction", "Fraction", "int64 numerator, int64 denominator"),
    ("interval", "Interval", "google.protobuf.Timestamp start_time, google.protobuf.Timestamp end_time"),
    ("latlng", "LatLng", "double latitude, double longitude"),
    ("money", "Money", "string currency_code, int64 units, int32 nanos"),
    (
        "postal_address",
        "PostalAddress",
        "int32 revision, string region_code, string language_code, string postal_code, string sorting_code, \
         string administrative_area, string locality, string sublocality, repeated string address_lines, \
         repeated string recipients, string organization",
    ),
    ("quaternion", "Quaternion", "double x, double y, double z, double w"),
    ("timeofday", "TimeOfDay", "int32 hours, int32 minutes, int32 seconds, int32 nanos"),
];

/// Likewise for enums, whose values are numbered from 0.
const ENUMS: [(&str, &str, &str); 3] = [
    (
        "calendar_period",
        "CalendarPeriod",
        "CALENDAR_PERIOD_UNSPECIFIED, DAY, WEEK, FORTNIGHT, MONTH, QUARTER, HALF, YEAR",
    ),
    (
        "dayofweek",
        "DayOfWeek",
        "DAY_OF_WEEK_UNSPECIFIED, MONDAY, TUESDAY, WEDNESDAY, THURSDAY, FRIDAY, SATURDAY, SUNDAY",
    ),
    (
        "month",
        "Month",
        "MONTH_UNSPECIFIED, JANUARY, FEBRUARY, MARCH, APRIL, MAY, JUNE, JULY, AUGUST, SEPTEMBER, OCTOBER, NOVEMBER, DECEMBER",
    ),
];

pub(super) static BUILT_IN: LazyLock<Vec<NamedFile>> = LazyLock::new(|| {
    let well_known = WELL_KNOWN.split(' ').map(|it| format!("google/protobuf/{it}"));
    let types = MESSAGES.iter().chain(&ENUMS).map(|it| format!("google/type/{}", it.0));
    let read = |path: String| {
        let name = path + ".proto";
        let file = match text(&name) {
            Some(text) => ProtoFile::parse(&text),
            None => {
                let file =
                    GoogleFileResolver::new().open_file(&name).expect("protox has the well-known types");
                ProtoFile::from_descriptor(&file.file_descriptor_proto().encode_to_vec())
            }
        };
        NamedFile { name, file: file.expect("a built-in file is valid") }
    };
    well_known.chain(types).chain(OTHERS.split(' ').map(Into::into)).map(read).collect()
});

/// The text of a file that protox lacks.
pub fn text(import: &str) -> Option<String> {
    let (folder, file) = import.strip_suffix(".proto")?.rsplit_once('/')?;
    let body = match (folder, file) {
        ("confluent", "meta") => {
            let kinds = ["File", "Message", "Field", "Enum", "Enum_Value"].map(|it| {
                let (options, name) = (it.replace('_', ""), it.to_lowercase());
                format!("extend google.protobuf.{options}Options {{ Meta {name}_meta = 1088; }}")
            });
            message(
                "Meta",
                "string doc, map<string,string> params, repeated string tags, repeated Rule rules",
            ) + &message("Rule", "string name, string doc, string expr, string sql")
                + &kinds.concat()
        }
        ("confluent/type" | "confluent/types", "decimal") => {
            message("Decimal", "bytes value, uint32 precision, int32 scale")
        }
        ("confluent/type", "variant") => message("Variant", "bytes metadata, bytes value"),
        ("google/type", "datetime") => {
            let fields = "int32 year, int32 month, int32 day, int32 hours, int32 minutes, int32 seconds, int32 nanos, \
                          google.protobuf.Duration utc_offset, TimeZone time_zone";
            message("DateTime", fields) + &message("TimeZone", "string id, string version")
        }
        ("google/type", "phone_number") => {
            let fields = numbered("string e164_number, ShortCode short_code, string extension", 1);
            format!(
                "message PhoneNumber {{ {fields} {} }}",
                message("ShortCode", "string region_code, string number")
            )
        }
        ("google/type", _) => match ENUMS.iter().find(|it| it.0 == file) {
            Some((_, name, values)) => format!("enum {name} {{ {} }}", numbered(values, 0)),
            None => MESSAGES.iter().find(|it| it.0 == file).map(|it| message(it.1, it.2))?,
        },
        _ => return None,
    };
    let uses = [
        ("Options", "descriptor"),
        ("Duration", "duration"),
        ("Timestamp", "timestamp"),
        ("FloatValue", "wrappers"),
    ];
    let used = uses.iter().filter(|it| body.contains(it.0));
    let imports: String = used.map(|it| format!("import 'google/protobuf/{}.proto';", it.1)).collect();
    let package = folder.replace("types", "type").replace('/', ".");
    Some(format!("syntax = 'proto3'; package {package}; {imports} {body}"))
}

fn message(name: &str, fields: &str) -> String {
    format!("message {name} {{ {} }}", numbered(fields, 1))
}

fn numbered(members: &str, first: u32) -> String {
    members.split(", ").zip(first..).map(|(member, number)| format!("{member} = {number}; ")).collect()
}
