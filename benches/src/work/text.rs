//! Text, by a generated trace or by those in the folder that `CRDT_TRACES` names.
//!
//! Each patch is an edit of its own. crdt-core and cola make what they would send with each edit, and the others do so
//! only in the rows about bytes. diamond-types, loro and automerge save their history and compress it. loro puts off most
//! of loading until an edit needs it, so that row includes one edit. The row about merging from bytes takes the first 10³ edits.

use crate::allocation::bytes_kept;
use crate::contestant::text::{Automerge, ColaEdit, Diamond, Editor, Loro, Ours, Yrs, linked};
use crate::row::Unit;
use crate::trace::{self, Patch, Trace};
use crate::work::{REDUCED, SIZE};
use crate::{Job, Row, Who};
use crdt_core::{Causal, Delta, Merge, Text};
use flate2::{Compression, read::DeflateEncoder};
use std::cell::LazyCell;
use std::env;
use std::hint::black_box;
use std::io::Read as _;

static PASTE: Row = Row::time("text/paste", "paste 10⁶ characters");
static PASTE_SENT: Row = Row::ratio("text/paste-sent", "its frames, over the text");
static STATES: Row = Row::time("text/merge-states", "merge the texts of the two longest traces, as states");
static DELTAS: Row = Row::time("text/merge-deltas", "the same by the deltas of the shorter");

/// The edits of one writer, and their rows. Jobs share them until the program ends.
struct Session {
    patches: Vec<Patch>,
    end: &'static str,
    len: usize,
    edit: &'static Row,
    merge: &'static Row,
    receive: &'static Row,
    sent: &'static Row,
    frame: &'static Row,
    typed_on: &'static Row,
    logged: &'static Row,
    repair: &'static Row,
    saved: &'static Row,
    deflated: &'static Row,
    load: &'static Row,
    loaded: &'static Row,
    typed: &'static Row,
}

fn keep<T>(value: T) -> &'static T {
    Box::leak(Box::new(value))
}

fn row(trace: &Trace, name: &str, work: &str, unit: Unit) -> &'static Row {
    Row::kept(format!("text/{}/{name}", trace.name), format!("{}: {work}", trace.name), unit)
}

impl Session {
    fn of(trace: &'static Trace) -> &'static Self {
        let row = |name, work, unit| row(trace, name, work, unit);
        keep(Self {
            patches: trace.patches().cloned().collect(),
            end: &trace.end,
            len: trace.end.chars().count(),
            edit: row("edit", "edit", Unit::Time),
            merge: row("merge", "merge an edit", Unit::Time),
            receive: row("receive", "merge an edit from bytes", Unit::Time),
            sent: row("sent", "an encoded letter", Unit::Bytes),
            frame: row("frame", "its whole frame on a stream", Unit::Bytes),
            typed_on: row("frame-typed-on", "the same, right behind the letter before", Unit::Bytes),
            logged: row("repair-logged", "repair of 10³ removed characters", Unit::Bytes),
            repair: row("repair", "the same without a log", Unit::Bytes),
            saved: row("saved", "saved ÷ text", Unit::Ratio),
            deflated: row("deflated", "saved, after deflate", Unit::Bytes),
            load: row("load", "load, and edit once", Unit::Time),
            loaded: row("memory-loaded", "memory per character, loaded", Unit::Bytes),
            typed: row("memory-typed", "memory per character, typed", Unit::Bytes),
        })
    }

    fn first(&self, edits: usize) -> &[Patch] {
        &self.patches[..edits.min(self.patches.len())]
    }

    fn deltas(&self, id: u64) -> (Vec<Delta<Text>>, Causal<Text>) {
        let mut ours = Ours::new(id);
        (self.patches.iter().map(|patch| ours.delta(patch)).collect(), ours.0)
    }

    /// The jobs about single edits.
    fn edits<E: Editor>(&'static self) -> [Job; 3] {
        let patches = self.first(if E::IS_SLOW { REDUCED } else { usize::MAX });
        let marked = |job: Job| if patches.len() < self.patches.len() { job.reduced_to(REDUCED) } else { job };
        let sent = |patches: &[Patch]| {
            let mut editor = E::new(1);
            patches.iter().map(|patch| editor.send(patch)).collect::<Vec<_>>()
        };
        let keystroke = move || {
            let keys = patches.iter().zip(sent(patches)).filter(|(patch, _)| trace::is_letter(patch));
            let (count, bytes) = keys.fold((0.0, 0), |(count, sum), (_, bytes)| (count + 1.0, sum + bytes.len()));
            bytes as f64 / count
        };
        let edit = move |(): &(), editor: &mut E| patches.iter().for_each(|patch| editor.edit(patch));
        let receive = |sent: &Vec<Vec<u8>>, editor: &mut E| sent.iter().for_each(|bytes| editor.receive(bytes));
        let few = self.first(1_000);
        let checked = move || {
            let (sent, mut here, mut there) = (sent(few), E::new(1), E::new(2));
            here.edit_all(few);
            receive(&sent, &mut there);
            assert!(here.read() == there.read(), "{} lost edits", E::WHO.name());
            sent
        };
        [
            marked(Job::time(self.edit, E::WHO, patches.len(), || (), |()| E::new(1), edit)),
            Job::time(self.receive, E::WHO, few.len(), checked, |_| E::new(2), receive),
            marked(Job::count(self.sent, E::WHO, keystroke)),
        ]
    }

    /// The jobs about the text after all edits.
    fn states<E: Editor>(&'static self) -> [Job; 5] {
        let typed = keep(LazyCell::new(move || {
            let mut editor = E::new(1);
            let memory = bytes_kept(|| editor.edit_all(&self.patches));
            assert!(editor.read() == self.end, "{} ends with another text", E::WHO.name());
            (editor.save(), memory)
        }));
        let load = move |bytes: &[u8]| {
            let mut editor = E::load(bytes);
            editor.edit(&(self.len / 2, 0, "x".into()));
            editor
        };
        let loaded = move |bytes: &[u8]| bytes_kept(|| load(bytes)) as f64 / self.len as f64;
        [
            Job::count(self.saved, E::WHO, move || typed.0.len() as f64 / self.end.len() as f64),
            Job::count(self.deflated, E::WHO, move || deflated_len(&typed.0) as f64),
            Job::time(self.load, E::WHO, 1, move || &typed.0, |_| (), move |bytes, ()| load(bytes)),
            Job::count(self.loaded, E::WHO, move || loaded(&typed.0)),
            Job::count(self.typed, E::WHO, move || typed.1 as f64 / self.len as f64),
        ]
    }

    fn cola(&'static self) -> [Job; 2] {
        let (new, edits) = (|| cola::Replica::new(1, 0), self.patches.len());
        let edit = move |(): &(), replica: &mut cola::Replica| {
            self.patches.iter().for_each(|patch| _ = black_box(&ColaEdit::make(replica, patch)));
        };
        let made = move || {
            let mut replica = new();
            self.patches.iter().map(|patch| ColaEdit::make(&mut replica, patch)).collect()
        };
        let merge = |made: &Vec<ColaEdit>, to: &mut cola::Replica| made.iter().for_each(|edit| edit.merge_into(to));
        [
            Job::time(self.edit, Who::Cola, edits, || (), move |()| new(), edit).doing_less(),
            Job::time(self.merge, Who::Cola, edits, made, move |_| new().fork(2), merge).doing_less(),
        ]
    }

    fn both<E: Editor>(&'static self) -> Vec<Job> {
        self.edits::<E>().into_iter().chain(self.states::<E>()).collect()
    }

    fn jobs(&'static self) -> impl Iterator<Item = Job> {
        let removal = move || (self.len / 2, 1_000.min(self.len / 2), String::new());
        [
            self.cola().into(),
            vec![merging(self.merge, self.patches.len(), move || (self.deltas(1).0, Causal::new()))],
            self.edits::<Ours>().into(),
            vec![Job::count(self.frame, Who::Ours, move || linked::frame_bytes(&self.patches, false))],
            vec![Job::count(self.typed_on, Who::Ours, move || linked::frame_bytes(&self.patches, true))],
            vec![Job::count(self.logged, Who::Ours, move || linked::repair_bytes(&self.patches, removal(), true))],
            vec![Job::count(self.repair, Who::Ours, move || linked::repair_bytes(&self.patches, removal(), false))],
            self.states::<Ours>().into(),
            self.both::<Diamond>(),
            self.both::<Yrs>(),
            self.both::<Loro>(),
            self.both::<Automerge>(),
        ]
        .into_iter()
        .flatten()
    }
}

fn deflated_len(bytes: &[u8]) -> usize {
    let mut deflated = Vec::new();
    DeflateEncoder::new(bytes, Compression::best()).read_to_end(&mut deflated).expect("it reads from memory")
}

/// Merges deltas into a text.
fn merging(row: &'static Row, units: usize, prepare: impl Fn() -> (Vec<Delta<Text>>, Causal<Text>) + 'static) -> Job {
    Job::time(
        row,
        Who::Ours,
        units,
        prepare,
        |(_, text)| text.clone(),
        |(deltas, _), text| {
            deltas.iter().for_each(|delta| _ = text.merge(delta));
        },
    )
}

fn pasted() -> Patch {
    (0, 0, "ten signs ".repeat(SIZE / 10))
}

fn paste<E: Editor>() -> Job {
    Job::time(&PASTE, E::WHO, 1, pasted, |_| E::new(1), |patch, editor| editor.edit(patch))
}

fn traces() -> Result<Vec<Trace>, String> {
    match env::var_os("CRDT_TRACES") {
        Some(folder) => trace::files(folder.as_ref())?.iter().map(|file| Trace::read(file)).collect(),
        None => Ok(vec![Trace::generated(1, 100_000)]),
    }
}

/// # Panics
/// If `CRDT_TRACES` names no folder of traces.
pub fn jobs() -> Vec<Job> {
    let traces = keep(traces().unwrap_or_else(|why| panic!("CRDT_TRACES: {why}")));
    let mut sessions: Vec<_> = traces.iter().filter(|trace| trace.is_sequential()).map(Session::of).collect();
    let mut jobs: Vec<Job> = sessions.iter().flat_map(|session| session.jobs()).collect();
    for trace in traces.iter().filter(|trace| !trace.is_sequential()) {
        let all = row(trace, "merge-all", "merge the edits of all writers", Unit::Time);
        // Without the ids of its writers, diamond-types finds positions beyond the end of the text, and panics.
        if trace.is_exact {
            jobs.push(Job::time(all, Who::DiamondTypes, 1, || trace.to_oplog(), |_| (), |log, ()| log.checkout_tip()));
        }
        jobs.push(merging(all, 1, || (trace.replay(|id| id).expect("a trace that passes its check").0, Causal::new())));
    }
    sessions.sort_by_key(|session| session.patches.len());
    if let Some(longer) = sessions.pop() {
        let shorter = sessions.pop().unwrap_or(longer);
        let states = || (longer.deltas(1).1, shorter.deltas(2).1);
        jobs.push(Job::time(&STATES, Who::Ours, 1, states, |both| both.0.clone(), |both, text| text.merge(&both.1)));
        jobs.push(merging(&DELTAS, 1, || (shorter.deltas(2).0, longer.deltas(1).1)));
    }
    jobs.extend([paste::<Ours>(), paste::<Diamond>(), paste::<Yrs>(), paste::<Loro>(), paste::<Automerge>()]);
    jobs.push(Job::count(&PASTE_SENT, Who::Ours, || linked::repair_bytes(&[], pasted(), false) / SIZE as f64));
    jobs
}
