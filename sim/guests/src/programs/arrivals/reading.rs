//! Reads a file, a URL or a command's output once, on a machine of the simulation.

use std::io::ErrorKind;

use trial_judge::programs::how_it_ends;
use trial_model::time::Instant;
use trial_programs::{ExecId, ExecOutput, Exit};
use trial_scenario::{
    arrival::{Arrives, Destination},
    file::Verify,
    values::Span,
};
use trial_services::{
    arrivals::{Row, SentInput, excerpt, sign_of_pages, unassigned_id},
    client::Outcome,
    http::{Response, Url, percent_encode},
    ids,
};
use trial_trace::names::VERIFY;
use trial_world::{Life, World};

use super::{
    Fetcher,
    content::{Content, undecoded},
};
use crate::programs::Programs;

/// No client gets this far.
const UNSENT: u64 = 999_999_999;
/// Prints a file, or ends with [`NO_FILE`].
const CAT: &str = r#"[ -e "$0" ] || exit 44; exec cat -- "$0""#;
const NO_FILE: u8 = 44;

pub struct Reading {
    entry: Arrives,
    /// Whether its file need not exist.
    is_optional: bool,
    /// The requests of a URL with `{id}`.
    lookups: Vec<Lookup>,
    state: ReadingState,
    pub content: Content,
}

struct Lookup {
    id: u64,
    url: String,
    is_accepted: bool,
}

/// The first number is the place of the guest.
#[derive(Clone, Copy)]
enum ReadingState {
    New,
    Executing(usize, ExecId, Instant),
    Fetching(usize),
    Done,
}

impl Reading {
    /// One for each ending of an entry.
    pub(crate) fn of_endings(entry: &Arrives, inputs: &[SentInput]) -> Vec<Reading> {
        entry.endings().into_iter().enumerate().map(|(nth, it)| Reading::of(it, nth > 0, inputs)).collect()
    }

    /// Whether its rows have their id at a pointer.
    pub fn has_pointer(&self) -> bool {
        self.entry.id.is_some()
    }

    fn of(entry: Arrives, is_optional: bool, inputs: &[SentInput]) -> Reading {
        let lookups = match entry.destination() {
            Some(Destination::Lookup(url)) => lookups(url, inputs),
            _ => Vec::new(),
        };
        Reading { entry, is_optional, lookups, state: ReadingState::New, content: Content::default() }
    }

    /// Goes on. Returns whether `content` is complete.
    pub fn advance(&mut self, world: &mut World, programs: &mut Programs) -> bool {
        let before = self.state;
        self.state = self.next_state(world, programs).unwrap_or_else(|why| {
            self.content = Content { error: Some(why), ..Content::default() };
            ReadingState::Done
        });
        for state in [before, self.state] {
            if let ReadingState::Executing(place, ..) | ReadingState::Fetching(place) = state {
                let index = world.index_of(programs.guests[place].node);
                if world.slots[index].life == Life::Up {
                    world.wake(index);
                }
            }
        }
        matches!(self.state, ReadingState::Done)
    }

    fn next_state(&mut self, world: &World, programs: &mut Programs) -> Result<ReadingState, String> {
        match self.state {
            ReadingState::New => return self.begin(world, programs),
            ReadingState::Executing(place, id, until) => match programs.guests[place].machine.take_exec(id) {
                Some(output) if self.entry.file.is_some() && matches!(output.exit, Exit::Code(NO_FILE)) => {
                    self.lacks_file();
                }
                Some(output) => self.content = content_of(&output)?,
                None if world.now() < until => return Ok(self.state),
                None => {
                    programs.guests[place].machine.kill_exec(id);
                    return Err(format!("it has not ended after {}", Span(Verify::PATIENCE)));
                }
            },
            ReadingState::Fetching(place) => {
                let guest = &mut programs.guests[place];
                guest.fetcher.iter_mut().for_each(|it| it.advance(world.now(), &mut guest.machine));
                let Some(fetcher) = guest.fetcher.take_if(|it| it.is_done()) else { return Ok(self.state) };
                fetcher.results.into_iter().enumerate().try_for_each(|(nth, it)| self.take(nth, &it?))?;
            }
            ReadingState::Done => {}
        }
        Ok(ReadingState::Done)
    }

    fn begin(&mut self, world: &World, programs: &mut Programs) -> Result<ReadingState, String> {
        if let Some(run) = self.entry.command() {
            let node = self.entry.on.as_ref().map_or(Some(VERIFY), |name| world.names.node_named(name));
            let place = node.and_then(|it| programs.place_of(it)).ok_or("`on` names no program")?;
            // An image may have no `cat`.
            if let Some(file) = self.entry.file.as_ref().filter(|_| self.entry.on.is_some()) {
                let guest = &programs.guests[place];
                let read = guest.machine.read_file(&mut programs.stage, guest.filled(file).as_ref());
                match read {
                    Err(error) if error.kind() == ErrorKind::NotFound => self.lacks_file(),
                    read => self.content.rows = Row::split(&read.map_err(|it| it.to_string())?),
                }
                return Ok(ReadingState::Done);
            }
            let run = match self.entry.file.as_deref() {
                Some(file) => ["sh", "-c", CAT, file].map(String::from).into(),
                None => run,
            };
            let id = programs.guests[place].exec(&mut programs.stage, &run)?;
            programs.guests[place].write_keys();
            return Ok(ReadingState::Executing(place, id, world.now() + Verify::PATIENCE));
        }
        let Some(url) = &self.entry.url else { return Ok(ReadingState::Done) };
        let urls = self.lookups.iter().map(|it| &it.url).chain(self.lookups.is_empty().then_some(url));
        let verify = &programs.guests[programs.place_of(VERIFY).ok_or("there is no `verify`")?];
        let urls: Vec<Url> = urls.map(|it| Url::parse(&verify.filled(it))).collect::<Result<_, _>>()?;
        let instances =
            programs.addresses.resolve(&urls[0].host).into_iter().filter_map(|it| programs.place_of(it));
        let place = instances.min_by_key(|it| !programs.guests[*it].machine.is_running());
        let place = place.ok_or_else(|| format!("no program has the host name {}", urls[0].host))?;
        let guest = &mut programs.guests[place];
        let wall = world.slots[world.index_of(guest.node)].clock.now(world.now()).wall;
        let token = programs.services.authorization(self.entry.from.as_deref(), wall);
        guest.fetcher = Some(Box::new(Fetcher::new(guest.machine.sockets.address, urls, token)));
        Ok(ReadingState::Fetching(place))
    }

    fn lacks_file(&mut self) {
        if !self.is_optional {
            (self.content.error, self.content.is_absent) = (Some("it does not exist".into()), true);
        }
    }

    fn take(&mut self, nth: usize, response: &Response) -> Result<(), String> {
        let told = || {
            format!("{} {}", response.status, excerpt(&String::from_utf8_lossy(&response.body)))
                .trim_end()
                .to_string()
        };
        if let Some(coding) = response.unreadable_coding().filter(|_| response.status < 300) {
            let url = self.entry.url.as_deref().unwrap_or_default();
            self.content.doubt = Some(undecoded(&format!("a response of {url}"), coding));
            return Ok(());
        }
        match (self.lookups.get(nth), response.status) {
            (None, 200..300) => {
                self.content.rows = Row::split(&response.body);
                self.content.sign_of_pages = sign_of_pages(response, self.content.rows.len());
            }
            (None, _) => return Err(format!("it responds with {}", told())),
            (Some(_), 202 | 204 | 404 | 410) => {}
            (Some(Lookup { id: UNSENT, url, .. }), 200..300) => {
                let counts = |row: &Row| self.entry.containing.as_ref().is_none_or(|text| row.contains(text));
                self.content.doubt =
                    Row::of_lookup(UNSENT, url, &response.body).iter().any(counts).then(|| {
                        let advice = "Set `--containing` (`containing` in the scenario) to a text that \
                             only the response for an arrived id has";
                        format!("{url} responds with {}, although that id was never sent. {advice}", told())
                    });
            }
            (Some(it), 200..300) => {
                let rows = Row::of_lookup(it.id, &it.url, &response.body);
                self.content.hides_duplicates |=
                    !rows.is_empty() && !response.body.trim_ascii().starts_with(b"[");
                self.content.rows.extend(rows);
            }
            (Some(it), _) if it.is_accepted => return Err(format!("{} responds with {}", it.url, told())),
            // Some servers answer 500 for an id that they lack.
            (Some(_), _) => {}
        }
        Ok(())
    }
}

/// A request for each input, and one for an id that was never sent: a server may answer 200 to anything.
fn lookups(template: &str, inputs: &[SentInput]) -> Vec<Lookup> {
    let lookup = |id: u64, assigned: Option<&String>, is_accepted| {
        let encoded = assigned
            .map(|it| percent_encode(it, |byte| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte)));
        let url = template
            .replace("{id}", &encoded.unwrap_or_else(|| id.to_string()))
            .replace("{uuid}", &ids::uuid(id));
        Lookup { id, url, is_accepted }
    };
    let unassigned = inputs.iter().find_map(|it| it.assigned_id.as_deref()).map(unassigned_id);
    let named = inputs.iter().filter(|it| it.assigned_id.is_some() == unassigned.is_some());
    let all = named.map(|it| lookup(it.id, it.assigned_id.as_ref(), it.outcome == Outcome::Accepted));
    all.chain([lookup(UNSENT, unassigned.as_ref(), false)]).collect()
}

fn content_of(output: &ExecOutput) -> Result<Content, String> {
    let status = match output.exit {
        Exit::Code(code) => i32::from(code),
        Exit::Signal(signal) => -i32::from(signal),
    };
    let (rows, errors) = (Row::split(&output.stdout), String::from_utf8_lossy(&output.stderr));
    let lines: Vec<String> =
        errors.trim().lines().map(|it| trial_scenario::words::shortened(it.trim(), 160)).collect();
    // psql begins with its error, and Python ends with it.
    let said = match &lines[..] {
        [] => rows.last().map_or(String::new(), |it| format!(": {}", excerpt(&it.text))),
        [first, .., last] if last.contains(char::is_alphabetic) => format!(": {first} … {last}"),
        [first, ..] => format!(": {first}"),
    };
    match status {
        0 => Ok(Content { rows, complaint: (!lines.is_empty()).then_some(said), ..Content::default() }),
        _ => Err(format!("it {}{said}", how_it_ends(status))),
    }
}
