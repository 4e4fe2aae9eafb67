//! Puts the page together: one HTML file with its style, its programs, the report as text, and the data.

use crate::{
    escape::html::text as escaped,
    picture,
    plot::{self, PlottedRun},
};

/// The page of one run or of two.
const PAGE: &str = include_str!("assets/page.html");
/// What each run has on it: the canvases, and the panels below them.
const CANVASES: &str = include_str!("assets/canvases.html");
const PANELS: &str = include_str!("assets/panels.html");
/// What a page of two runs has in addition.
const DIFFERENCE: &str = include_str!("assets/difference.html");
const CAMPAIGN: &str = include_str!("assets/campaign.html");
const STYLE: &str = include_str!("assets/style.css");

/// The programs, in the order in which the browser runs them. They share one scope; each file has one job.
const PROGRAMS: [&str; 34] = [
    include_str!("assets/data.js"),
    include_str!("assets/text.js"),
    include_str!("assets/requests.js"),
    include_str!("assets/state.js"),
    include_str!("assets/view.js"),
    include_str!("assets/theme.js"),
    include_str!("assets/colours.js"),
    include_str!("assets/bands.js"),
    include_str!("assets/density.js"),
    include_str!("assets/labels.js"),
    include_str!("assets/arrows.js"),
    include_str!("assets/lanes.js"),
    include_str!("assets/overview.js"),
    include_str!("assets/owners.js"),
    include_str!("assets/threads.js"),
    include_str!("assets/transactions.js"),
    include_str!("assets/logs.js"),
    include_str!("assets/cluster.js"),
    include_str!("assets/groups.js"),
    include_str!("assets/metrics.js"),
    include_str!("assets/why.js"),
    include_str!("assets/programs.js"),
    include_str!("assets/events.js"),
    include_str!("assets/search.js"),
    include_str!("assets/steps.js"),
    include_str!("assets/play.js"),
    include_str!("assets/keys.js"),
    include_str!("assets/pointer.js"),
    include_str!("assets/side.js"),
    include_str!("assets/beside.js"),
    include_str!("assets/pair.js"),
    include_str!("assets/difference.js"),
    include_str!("assets/page.js"),
    include_str!("assets/main.js"),
];
/// The programs of the page of a campaign.
const CAMPAIGN_PROGRAMS: [&str; 2] = [include_str!("assets/theme.js"), include_str!("assets/campaign.js")];

/// The data of a page, as `Columns::pack` returns it.
pub enum PageData<'a> {
    /// One run.
    One(&'a str),
    /// Two runs, and what differs between them.
    Two {
        /// The runs.
        runs: [&'a str; 2],
        /// The differences.
        difference: &'a str,
    },
}

/// The page of one run, or of two. `title` and `report` are plain text.
///
/// The browser loads nothing from elsewhere, and runs only scripts that carry the page's own key. The key is a hash of
/// the data, so no name in the data can contain it.
pub fn page(title: &str, report: &str, plotted: &[PlottedRun<'_>], data: &PageData<'_>) -> String {
    let blocks = match data {
        PageData::One(run) => vec![("data", *run)],
        PageData::Two { runs: [a, b], difference } => {
            vec![("data", *a), ("data-b", *b), ("difference-data", *difference)]
        }
    };
    let mut hasher = blake3::Hasher::new();
    blocks.iter().for_each(|(_, block)| {
        hasher.update(block.as_bytes());
    });
    let key = hasher.finalize().to_hex();
    let data: String = blocks
        .iter()
        .map(|(id, block)| format!("<script type=\"text/plain\" id=\"{id}\">{block}</script>\n"))
        .collect();
    // The ids of the second run's elements end with `-b`.
    let sides: &[(&str, &str, &str)] = match blocks.len() {
        1 => &[("", "", "")],
        _ => &[("", "Run A: ", " of run A"), ("-b", "Run B: ", " of run B")],
    };
    let each = |template: &str| -> String {
        sides.iter().map(|(b, run, of)| filled(template, &[("b", b), ("run", run), ("of", of)])).collect()
    };
    let difference = if sides.len() > 1 { DIFFERENCE } else { "" };
    let parts = [
        ("title", &*escaped(title)),
        ("key", &key),
        ("style", &[STYLE, picture::STYLE].concat()),
        ("report", &escaped(report)),
        ("plot", &plot_of(plotted)),
        ("difference", difference),
        ("canvases", &each(CANVASES)),
        ("panels", &each(PANELS)),
        ("data", &data),
        ("programs", &programs(&[picture::PROGRAMS, &PROGRAMS].concat(), &key)),
    ];
    filled(PAGE, &parts)
}

/// The plot is open if the question is one of time.
fn plot_of(runs: &[PlottedRun<'_>]) -> String {
    if runs.iter().all(|it| it.summary.timeline.clients.is_empty()) {
        return String::new();
    }
    let open = if runs.iter().copied().any(plot::is_about_time) { " open" } else { "" };
    format!(
        "<details id=\"plot\"{open}>\n<summary>Over time</summary>\n{}</details>\n",
        plot::of_runs(runs).svg()
    )
}

/// The page of a campaign. `title` is plain text, `body` is HTML.
pub fn campaign(title: &str, body: &str) -> String {
    let key = blake3::hash(body.as_bytes()).to_hex();
    let parts = [
        ("title", &*escaped(title)),
        ("key", &key),
        ("style", STYLE),
        ("body", body),
        ("programs", &programs(&CAMPAIGN_PROGRAMS, &key)),
    ];
    filled(CAMPAIGN, &parts)
}

fn programs(programs: &[&str], key: &str) -> String {
    let script = |program: &&str| {
        let program = without_comments(program);
        format!("<script nonce=\"{key}\">\n{program}</script>\n")
    };
    programs.iter().map(script).collect()
}

/// A program without the lines that are only comments, its types and its indentation. They are a third of the programs, and
/// of no use to a browser. No text in a program may go over two lines, or contain `/**`.
pub(crate) fn without_comments(program: &str) -> String {
    let mut is_inside = false;
    let is_code = |line: &&str| {
        let line = line.trim();
        let begins = line.starts_with("/*");
        let is_comment = is_inside || line.starts_with("//") || begins;
        let ends = line.find("*/").map(|at| at + 2 == line.len());
        is_inside = (is_inside || begins) && ends.is_none();
        !is_comment || ends == Some(false)
    };
    let pieces = |line| {
        let mut pieces = str::trim_start_matches(line, ' ').split("/**");
        pieces.next().into_iter().chain(pieces.map(|it| it.split_once("*/").map_or(it, |(_, code)| code)))
    };
    program.split_inclusive('\n').filter(is_code).flat_map(pieces).collect()
}

/// A template with the parts that it names as `{{name}}`. The parts are not searched for names.
fn filled(template: &str, parts: &[(&str, &str)]) -> String {
    let length: usize = parts.iter().map(|(_, part)| part.len()).sum();
    let mut out = String::with_capacity(template.len() + length);
    for (nth, piece) in template.split("{{").enumerate() {
        match piece.split_once("}}") {
            Some((name, rest)) if nth > 0 => {
                let part = parts.iter().find(|(known, _)| *known == name);
                out.push_str(part.expect("a template names only known parts").1);
                out.push_str(rest);
            }
            _ => out.push_str(piece),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_leave_their_place() {
        let page =
            page("</title><script>x</script>", "{{data}}\n</pre><b>\u{1b}", &[], &PageData::One("AAAA"));
        assert!(page.contains("&lt;/title&gt;&lt;script&gt;x"));
        assert!(page.contains("{{data}}\n&lt;/pre&gt;&lt;b&gt;␛"));
        assert!(!page.contains("<script>x"));
    }

    /// A page with two elements of one id would show one run in the place of the other.
    #[test]
    fn ids_are_unique() {
        let two = PageData::Two { runs: ["AAAA", "BBBB"], difference: "CCCC" };
        for page in [page("", "", &[], &PageData::One("AAAA")), page("", "", &[], &two), campaign("", "")] {
            let html = page.split("<script nonce").next().unwrap_or_default();
            let mut ids: Vec<&str> =
                html.split(" id=\"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
            let all = ids.len();
            ids.sort_unstable();
            ids.dedup();
            assert_eq!(ids.len(), all);
        }
    }

    #[test]
    fn comments_types_and_indentation_are_left_out() {
        let program =
            "// one\n/** @type {x} */\nconst a = 1; // kept\n/**\n * two\n */\n  f(/** @type {y} */ (a));\n";
        assert_eq!(without_comments(program), "const a = 1; // kept\nf( (a));\n");
    }

    /// A script that contained one of these strings would end its own element.
    #[test]
    fn no_program_ends_its_element() {
        for program in PROGRAMS.iter().chain(&CAMPAIGN_PROGRAMS) {
            assert!(!program.contains("</script") && !program.contains("<!--"));
        }
    }
}
