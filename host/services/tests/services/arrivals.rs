//! The rules of arrival on rows of many forms. Four inputs share a key, and `#3` stands for the id of the third.

use std::collections::BTreeSet;

use trial_services::{
    arrivals::{Ending, RecordContent, Row, Rule, Rules, Search, SentInput, sign_of_pages},
    client::Outcome,
    http::{Request, Response},
    registry::Registry,
};

#[derive(Clone, Copy, Default)]
struct Case<'a> {
    exactly_once: bool,
    in_order: bool,
    pointer: Option<&'a str>,
    containing: Option<&'a str>,
    assigned: Option<[&'a str; 4]>,
    /// The rows of a second ending.
    dead: Option<&'a [Row]>,
    held: &'a [u64],
    gone: &'a [u64],
}

#[derive(Debug)]
enum Verdict {
    Pass(String),
    Fail(Vec<Rule>, String),
    Doubt(String),
}

fn id(nth: u64) -> u64 {
    710_000_000 + nth
}

fn filled(text: &str) -> String {
    text.replace('#', "71000000").replace('\'', "\"")
}

fn file(text: &str) -> Vec<Row> {
    Row::split(filled(text).as_bytes())
}

fn calls(bodies: &[&str]) -> Vec<Row> {
    let call = |body: &&str| {
        let (method, target, body) = ("POST".into(), "/bulk".into(), filled(body).into());
        Row::of_request(&Request { method, target, body, headers: Vec::new() }, &Registry::default())
    };
    bodies.iter().map(call).collect()
}

fn topic(records: &[(u32, &[u8])]) -> Vec<Row> {
    let record = |(partition, value): &(u32, &[u8])| Row {
        partition: Some(*partition),
        ..Row::of_record(
            &RecordContent { value: Some(value), ..RecordContent::default() },
            &Registry::default(),
        )
    };
    records.iter().map(record).collect()
}

fn once() -> Case<'static> {
    Case { exactly_once: true, ..Case::default() }
}

fn ordered() -> Case<'static> {
    Case { in_order: true, ..Case::default() }
}

impl Case<'_> {
    fn judge(self, rows: &[Row]) -> Verdict {
        let input = |nth: u64| SentInput {
            id: id(nth),
            sender: 1,
            key: Some("anna".into()),
            assigned_id: self.assigned.map(|all| all[nth as usize - 1].into()),
            outcome: Outcome::Accepted,
            response: String::new(),
        };
        let inputs: Vec<SentInput> = (1..=4).map(input).collect();
        let Case { exactly_once, in_order, pointer, containing, .. } = self;
        let mut endings = vec![Ending { name: "main", rows, pointer, containing, seeded: &[] }];
        endings.extend(self.dead.map(|rows| Ending { name: "dead", rows, ..Ending::default() }));
        let search = Search { inputs: &inputs, others: &[], has_assigned_ids: self.assigned.is_some() };
        let [held, gone] =
            &[self.held, self.gone].map(|all| all.iter().copied().map(id).collect::<BTreeSet<_>>());
        let rules = Rules {
            exactly_once,
            in_order,
            allows_refused: false,
            sender: "load",
            noun: "requests",
            held,
            gone,
        };
        let comparison = search.compare(endings);
        let breaches = rules.breaches(&comparison);
        match (breaches.first(), rules.doubt(&comparison)) {
            (Some(first), _) => {
                Verdict::Fail(breaches.iter().map(|it| it.rule).collect(), first.headline.clone())
            }
            (None, Some(why)) => Verdict::Doubt(why),
            (None, None) => Verdict::Pass(rules.checked(&comparison)),
        }
    }

    #[track_caller]
    fn passes(self, rows: &[Row], part: &str) {
        let verdict = self.judge(rows);
        assert!(matches!(&verdict, Verdict::Pass(text) if text.contains(part)), "{verdict:?}: {rows:?}");
    }

    #[track_caller]
    fn fails(self, rows: &[Row], rule: Rule, part: &str) {
        let verdict = self.judge(rows);
        let is_it = matches!(&verdict, Verdict::Fail(rules, text) if *rules == [rule] && text.contains(part));
        assert!(is_it, "{verdict:?}: {rows:?}");
    }

    #[track_caller]
    fn doubts(self, rows: &[Row], part: &str) {
        let verdict = self.judge(rows);
        assert!(matches!(&verdict, Verdict::Doubt(text) if text.contains(part)), "{verdict:?}: {rows:?}");
    }
}

#[test]
fn a_key_in_several_partitions_has_no_order() {
    let records =
        |last| topic(&[(1, b"710000001"), (1, b"710000002"), (1, b"710000003"), (last, b"710000004")]);
    ordered().passes(&records(1), "in order");
    ordered().fails(&records(0), Rule::Reordered, "1 key are in several partitions");
    once().passes(&records(0), "exactly once");
}

#[test]
fn a_replay_must_reach_the_newest_input() {
    ordered().passes(&file("#1\n#2\n#3\n#4\n#2\n#3\n#4"), "3 more than once");
    ordered().fails(&file("#1\n#2\n#3\n#4\n#1"), Rule::Reordered, "after the newest. First: id 710000001");
    ordered().fails(&file("#1\n#2\n#3\n#4\n#2\n#3"), Rule::Reordered, "First: id 710000003");
}

#[test]
fn order_counts_inside_a_batch() {
    for (good, bad) in [("[#1,#2]", "[#2,#1]"), ("ids=#1,#2", "ids=#2,#1"), ("#1\n#2", "#2\n#1")] {
        ordered().passes(&calls(&[good, &good.replace('1', "3").replace('2', "4")]), "in order");
        let rows = calls(&[bad, &good.replace('1', "3").replace('2', "4")]);
        ordered().fails(&rows, Rule::Reordered, "First: id 710000001");
    }
}

#[test]
fn a_batch_with_an_input_twice_has_a_duplicate() {
    for batch in [
        "[{'id':#4},{'id':#4}]",
        "{'charges':[{'id':#4},{'id':#4}]}",
        "{'ids':[#4,#4]}",
        "{'id':#4}\n{'id':#4}\n",
        "#4,anna\n#4,anna\n",
    ] {
        let first = batch.replacen("#4", "#1", 1).replace("#4", "#2");
        let second = batch.replacen("#4", "#3", 1).replace("#4", "#3");
        once().fails(&calls(&[&first, &second, batch]), Rule::Duplicated, "2 of 4 requests");
    }
    once().fails(&file("[#1,#2]\n[#3,#4,#4]"), Rule::Duplicated, "id 710000004");
}

#[test]
fn details_that_repeat_an_id_are_no_duplicate() {
    for form in [
        "{'id':@,'link':'/orders/@'}",
        "{'id':@,'items':[{'order':@,'sku':'a'},{'order':@,'sku':'a'}]}",
        "{'index':{'_id':'@'}}\n{'order':@}\n",
        "Subject: order @\nYour order @ is on its way",
        "@|/orders/@",
    ] {
        let bodies = ["#1", "#2", "#3", "#4"].map(|id| form.replace('@', id));
        once().passes(&calls(&bodies.each_ref().map(String::as_str)), "exactly once");
    }
}

#[test]
fn a_repetition_that_may_be_either_is_no_verdict() {
    for last in ["{'items':[{'of':#4,'sku':'a'},{'of':#4,'sku':'b'}]}", "id=#4&id=#4", "#4 #4"] {
        let first =
            [["#1", "#2"], ["#3", "0"]].map(|[one, other]| last.replacen("#4", one, 1).replace("#4", other));
        let rows = calls(&[&first[0], &first[1], last]);
        once().doubts(&rows, "id 710000004 several times in one row");
        Case::default().passes(&rows, "at least once");
    }
}

#[test]
fn a_mention_in_another_row_is_no_arrival() {
    for (form, advice) in [
        ("{'order':@,'previous':$}", "`--arrives-id /order`"),
        ("{'order':@,'history':[$]}", "`--arrives-id /order`"),
        ("order=@ previous=$", "only the column"),
        ("@,$", "only the column"),
    ] {
        let row = |(own, previous): (&str, &str)| form.replace('@', own).replace('$', previous);
        let mut rows = Vec::from([("#1", "0"), ("#2", "#1"), ("#3", "#2"), ("#4", "#3")].map(row));
        once().passes(&file(&rows.join("\n")), "exactly once");
        rows.remove(2);
        Case::default().doubts(&file(&rows.join("\n")), "only mentions id 710000003");
        Case::default().doubts(&file(&rows.join("\n")), advice);
    }
    let rows = file("{'order':#1}\n{'order':#2}\n{'order':#4,'previous':#3}");
    Case { pointer: Some("/order"), ..Case::default() }.fails(&rows, Rule::Missing, "id 710000003");
    Case { pointer: Some(""), ..Case::default() }.passes(&rows, "all 4");
}

#[test]
fn each_id_of_a_batch_arrives() {
    for rows in [
        file("#1\n#2 #3\n#4"),
        file("#1,#2\n#3,#4"),
        file("{'#1':{'n':1},'#2':{'n':1}}\n{'#3':{},'#4':{}}"),
        calls(&["{'first':#1,'all':[#1,#2,#3]}", "{'first':#4,'all':[#4]}"]),
        calls(&["<o><id>#1</id></o><o><id>#2</id></o>", "o[0][id]=#3&o[1][id]=#4"]),
    ] {
        once().passes(&rows, "all 4");
    }
}

#[test]
fn a_pointer_and_a_text_apply_to_each_element() {
    let rows = calls(&[
        "[{'id':#1,'is':'paid'},{'id':#2,'is':'open'}]",
        "[{'id':#3,'is':'paid'},{'id':#4,'is':'paid'}]",
    ]);
    Case { pointer: Some("/id"), containing: Some("POST /bulk"), ..once() }.passes(&rows, "all 4");
    Case { containing: Some("paid"), ..once() }.fails(&rows, Rule::Missing, "id 710000002");
    let rows = calls(&["{'ids':[#1,#2]}", "{'ids':[#3,#4]}"]);
    Case { pointer: Some("/ids"), ..once() }.passes(&rows, "all 4");
}

#[test]
fn short_ids_of_a_server_are_found_in_their_field() {
    let case = Case { assigned: Some(["o0ix13iso", "k2", "a+b/c==", "17"]), ..once() };
    let rows = |ids: &[&str]| {
        file(&ids.iter().map(|id| format!("{{'orderId':'{id}','n':17}}\n")).collect::<String>())
    };
    case.passes(&rows(&["o0ix13iso", "k2", "a+b/c==", "17"]), "all 4");
    case.fails(&rows(&["o0ix13iso", "k2", "a+b/c=="]), Rule::Missing, "the server's 17");
}

#[test]
fn small_numbers_need_their_place() {
    let case = Case { assigned: Some(["1", "2", "3", "4"]), ..Case::default() };
    let rows = file("{'order':1,'n':3}\n{'order':2,'n':3}\n{'order':4,'n':3}");
    case.doubts(&rows, "`--arrives-id /order`");
    case.doubts(&file("1|3\n2|3\n4|3"), "only the column");
    Case { pointer: Some("/order"), ..case }.fails(&rows, Rule::Missing, "the server's 3");
    case.fails(&file("1\n2\n4\n(3 rows)"), Rule::Missing, "the server's 3");
}

#[test]
fn rows_that_cannot_be_matched_are_no_loss() {
    let case = Case::default();
    case.doubts(&topic(&[(0, b"710000001"), (0, &[1; 40])]), "binary data");
    case.fails(&topic(&[(0, b"710000001"), (0, b"\x01\x8b\x08\0")]), Rule::Missing, "3 of 4");
    case.doubts(&file("a1\nb2\nc3\nd4"), "4 rows that may be the requests");
    Case { pointer: Some("/id"), ..case }.doubts(&file("[{'o':#1},{'o':#2},{'o':#3},{'o':#4}]"), "at /id");
    case.fails(&file("id\n(0 rows)"), Rule::NothingArrives, "none of 4");
}

#[test]
fn an_input_needs_one_of_its_endings() {
    let (dead, all) = (file("#4\n#2"), file("#1\n#2\n#3\n#4"));
    let case = Case { dead: Some(&dead), in_order: true, ..once() };
    case.passes(&file("#1\n#3"), "in main (2) or dead (2), exactly once, in order for each key in main");
    case.fails(&file("#1"), Rule::Missing, "id 710000003");
    case.fails(&file("#1\n#2\n#3"), Rule::Duplicated, "id 710000002");
    Case { dead: Some(&all), ..case }.doubts(&[], "They took another ending");
}

#[test]
fn a_held_or_removed_input_hides_no_other_loss() {
    let case = Case { held: &[4], gone: &[1], ..Case::default() };
    case.fails(&file("#2"), Rule::Missing, "1 of 4 accepted requests never arrived. First: id 710000003");
    Case { held: &[], ..case }.doubts(&file("#2\n#3\n#4"), "main no longer has them");
}

#[test]
fn a_row_of_another_form_is_no_arrival_and_no_duplicate() {
    for (form, odd) in [
        ("{'order':@,'error':null}", "{'order':null,'error':'could not book #4'}"),
        ("{'order':@}", "{'last_order':#4}"),
        ("@,anna", "could not book #4"),
        ("booked @", "skipped #4"),
    ] {
        let rows = |ids: &[&str]| {
            file(&(ids.iter().map(|id| form.replace('@', id) + "\n").collect::<String>() + odd))
        };
        Case::default().doubts(&rows(&["#1", "#2", "#3"]), "only mentions id 710000004");
        ordered().passes(&rows(&["#1", "#2", "#3", "#4"]), "at least once, in order");
        once().doubts(&rows(&["#1", "#2", "#3", "#4"]), "a row of another form");
    }
}

#[test]
fn an_id_twice_in_binary_data_is_not_exactly_once() {
    let packed = |ids: &[u64]| {
        ids.iter().flat_map(|nth| [&[0xce], &(id(*nth) as u32).to_be_bytes()[..]].concat()).collect()
    };
    let [first, good, bad]: [Vec<u8>; 3] = [packed(&[1, 2]), packed(&[3, 4]), packed(&[3, 4, 4])];
    once().passes(&topic(&[(0, &first), (0, &good)]), "exactly once");
    once().doubts(&topic(&[(0, &first), (0, &bad)]), "id 710000004 several times");
}

#[test]
fn a_dead_letter_may_hide_its_id() {
    let (main, hashed) = (file("#1\n#2\n#3"), file("{'digest':'0f3a'}"));
    let encoded = file("{'payload':'eyJpZCI6NzEwMDAwMDA0fQ=='}");
    Case { dead: Some(&encoded), ..once() }.passes(&main, "or dead (1)");
    Case { dead: Some(&hashed), ..once() }.doubts(&main, "may be in dead");
}

#[test]
fn a_text_counts_as_whole_words() {
    let case = Case { containing: Some("PAID"), ..Case::default() };
    case.fails(&file("#1 PAID\n#2 PAID\n#3 UNPAID\n#4 PAID_LATER"), Rule::Missing, "2 of 4");
    case.doubts(&file("#1 UNPAID\n#2 UNPAID"), "part of a longer word");
}

#[test]
fn a_page_is_told_from_a_whole_list() {
    let sign = |body: &str| sign_of_pages(&Response::new(200, "application/json", filled(body)), 2);
    assert_eq!(sign("{'data':[1,2],'meta':{'next_cursor':'a'}}").as_deref(), Some("the key `next_cursor`"));
    assert_eq!(sign("{'data':[1,2],'totalElements':3}").as_deref(), Some("the key `totalElements`"));
    assert_eq!(sign("{'data':[{'total':9},{'next':1}],'total':2,'next':null,'has_more':false}"), None);
    for key in ["total_pages", "pages", "lastPage", "per_page", "limit", "page_size"] {
        assert_eq!(sign(&format!("{{'data':[1,2],'{key}':2}}")), Some(format!("the key `{key}`")));
    }
    assert_eq!(sign("{'data':[1,2],'total_pages':1,'per_page':12}"), None);
    assert_eq!(sign("{'data':[{'cents':150},{'cents':250}],'total':400}"), None);
    assert_eq!(sign("{'data':[1,2],'total':400,'currency':'EUR'}"), None);
    assert_eq!(sign("{'data':[{'cents':150},{'cents':250}],'total':9}").as_deref(), Some("the key `total`"));
    let headers = vec![("link".into(), "</orders?page=2>; rel=\"next\"".into())];
    assert!(sign_of_pages(&Response { status: 200, headers, body: b"[]".into() }, 0).is_some());
}
