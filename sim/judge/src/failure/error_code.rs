//! Finds Kafka's error code in a message, as the client libraries print it.

use trial_model::protocol::ErrorCode;

use super::{output::PrintedLine, stack::StackTrace};

/// The texts of librdkafka and sarama begin with these. They name no code.
const PREFIXES: [&str; 3] = ["Broker: ", "Local: ", "kafka server: "];
/// So many words of such a text stand for the code.
const WORDS: usize = 6;
/// Node prints the properties of an error within so many lines before the end of its trace.
const PROPERTIES: usize = 16;

/// The texts of a trace that may have a code: its messages, and the `type` of a kafkajs error.
pub fn texts_of<'a>(trace: &'a StackTrace, lines: &'a [PrintedLine]) -> Vec<&'a str> {
    let last = lines[trace.end.saturating_sub(PROPERTIES)..trace.end].iter();
    let types = last.filter_map(|it| it.text.trim_start().strip_prefix("type: "));
    trace.chain.iter().map(|it| it.message.as_str()).chain(types).collect()
}

pub fn find(message: &str) -> Option<String> {
    let mut tokens = message.split(|it: char| !is_of_name(it));
    let of_librdkafka = message.split_once("KafkaError{").and_then(|(_, fields)| fields.split_once("code="));
    let of_librdkafka = of_librdkafka.and_then(|(_, rest)| rest.split(|it| !is_of_name(it)).next());
    let name = of_librdkafka.or_else(|| tokens.find(|it| is_known(it))).or_else(|| numbered(message));
    name.map(String::from).or_else(|| described(message))
}

fn is_of_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

fn is_known(token: &str) -> bool {
    token.contains('_')
        && (-1..=i16::from(u8::MAX)).filter_map(ErrorCode::from_code).any(|it| it.name() == token)
}

/// `[Error 14] GroupLoadInProgressError` of aiokafka and kafka-python, and `[14] Group Load In Progress: …` of kafka-go.
fn numbered(message: &str) -> Option<&'static str> {
    message.split('[').skip(1).find_map(|part| {
        let (number, rest) = part.split_once("] ")?;
        let title = rest.split_once(": ").map_or("", |(title, _)| title);
        let is_title =
            title.contains(' ') && title.split(' ').all(|word| word.starts_with(char::is_uppercase));
        let number = number.strip_prefix("Error ").or(is_title.then_some(number))?;
        Some(ErrorCode::from_code(number.parse().ok()?)?.name())
    })
}

fn described(message: &str) -> Option<String> {
    let (_, text) = PREFIXES.iter().find_map(|it| message.split_once(it))?;
    let sentence = text.split(|it: char| !it.is_ascii_alphabetic() && it != ' ').next()?;
    // A word that ends at a digit or a dash is data, such as a host name.
    let is_cut = text[sentence.len()..].starts_with(|it: char| it.is_ascii_digit() || "-_".contains(it));
    let sentence = if is_cut { sentence.rsplit_once(' ')?.0 } else { sentence };
    Some(Vec::from_iter(sentence.split_whitespace().take(WORDS)).join("_"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_library_has_its_form() {
        for (message, code) in [
            (r#"KafkaError{code=_TRANSPORT,val=-195,str="Local: Broker transport failure"}"#, "_TRANSPORT"),
            (r#"KafkaError{FATAL,code=_FENCED,val=-144,str="fenced"}"#, "_FENCED"),
            ("commit of orders-3: UNKNOWN_MEMBER_ID: The coordinator is not aware", "UNKNOWN_MEMBER_ID"),
            ("[Error 14] GroupLoadInProgressError", "COORDINATOR_LOAD_IN_PROGRESS"),
            ("commit: [16] Not Coordinator For Group: the broker returns", "NOT_COORDINATOR"),
            ("commit failed: Broker: Unknown member (group billing)", "Unknown_member"),
            (
                "kafka server: Request was for a consumer group that is not coordinated",
                "Request_was_for_a_consumer_group",
            ),
        ] {
            assert_eq!(find(message).as_deref(), Some(code));
        }
        for message in
            ["[14] Worker failed: no receipt", "order SOLD_OUT has NONE", "Broker: kafka-1:9092 is down"]
        {
            assert_eq!(find(message), None);
        }
    }
}
