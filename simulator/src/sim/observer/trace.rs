//! The events of a run, as cheap entries that are made readable only when somebody reads them.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Write as _;
use std::time::Duration;

use member::Output;
use overlay::{PeerId, Unreachable};

use crate::sim::ids::HostId;

/// The number of entries kept by default.
const RECENT: usize = 4000;

/// One thing that happened.
#[derive(Clone, Debug)]
pub(crate) enum Entry {
    /// A fault or a command.
    Act(String),
    /// A link came up at one end.
    Up(HostId, PeerId),
    /// A link ended at one end.
    Down(HostId, PeerId, Unreachable),
    /// A peer became reachable or its route changed. True if the route is direct.
    Reached(HostId, PeerId, bool),
    /// A peer cannot be reached.
    Lost(HostId, PeerId, Unreachable),
    /// A message was sent, with its first recipient and their number.
    Sent(HostId, PeerId, usize, &'static str),
    /// Messages were handed to a group.
    Got(HostId, PeerId, &'static str, usize),
    /// A group's timer fired.
    Woke(HostId),
    /// Any other output of a group.
    Told(HostId, Box<Output>),
}

/// The record of one run.
#[derive(Debug)]
pub struct Trace {
    entries: VecDeque<(Duration, Entry)>,
    limit: usize,
    echo: bool,
    /// Writes out the content of each message, too.
    echoes_messages: bool,
    names: BTreeMap<PeerId, String>,
}

impl Trace {
    pub(super) fn new() -> Self {
        let wanted = std::env::var_os("SIM_TRACE");
        let (echo, echoes_messages) = (wanted.is_some(), wanted.is_some_and(|wanted| wanted == "2"));
        Self { entries: VecDeque::new(), limit: RECENT, echo, echoes_messages, names: BTreeMap::new() }
    }

    /// Keeps everything from here on.
    pub(super) fn keep_all(&mut self) {
        self.limit = usize::MAX;
    }

    /// Gives a peer its name in the trace.
    pub(super) fn set_name(&mut self, peer: PeerId, name: String) {
        self.names.insert(peer, name);
    }

    fn name(&self, peer: PeerId) -> String {
        self.names.get(&peer).cloned().unwrap_or_else(|| peer.to_string())
    }

    pub(super) fn record(&mut self, at: Duration, entry: Entry) {
        if self.echo {
            eprintln!("{}", self.line(at, &entry));
        }
        if self.entries.len() >= self.limit {
            self.entries.pop_front();
        }
        self.entries.push_back((at, entry));
    }

    /// Prints the content of a message if `SIM_TRACE=2`.
    pub(crate) fn echo_message(&self, message: &impl std::fmt::Debug) {
        if self.echoes_messages {
            eprintln!("{:>10} {}", "", self.readable(&format!("{message:?}")));
        }
    }

    /// Returns the last `count` entries, one per line.
    pub fn tail(&self, count: usize) -> String {
        let from = self.entries.len().saturating_sub(count);
        let mut text = String::new();
        for (at, entry) in self.entries.range(from..) {
            let _ = writeln!(text, "{}", self.line(*at, entry));
        }
        text
    }

    fn line(&self, at: Duration, entry: &Entry) -> String {
        let name = |peer: &PeerId| self.name(*peer);
        let what = match entry {
            Entry::Act(what) => format!("-- {what}"),
            Entry::Up(at, peer) => format!("{at} link to {} is up", name(peer)),
            Entry::Down(at, peer, why) => format!("{at} link to {} ended: {why}", name(peer)),
            Entry::Reached(at, peer, true) => format!("{at} reaches {}", name(peer)),
            Entry::Reached(at, peer, false) => format!("{at} reaches {} through others", name(peer)),
            Entry::Lost(at, peer, why) => format!("{at} lost {}: {why}", name(peer)),
            Entry::Sent(at, to, 1, kind) => format!("{at} -> {} {kind}", name(to)),
            Entry::Sent(at, to, count, kind) => format!("{at} -> {} and {} others {kind}", name(to), count - 1),
            Entry::Got(at, from, kind, 1) => format!("{at} <- {} {kind}", name(from)),
            Entry::Got(at, from, kind, count) => format!("{at} <- {} {kind} and {} more", name(from), count - 1),
            Entry::Woke(at) => format!("{at} looks at its timers"),
            Entry::Told(at, output) => format!("{at} says {}", self.readable(&format!("{output:?}"))),
        };
        format!("{:>10.4} {what}", at.as_secs_f64())
    }

    /// Replaces the peer ids in a text with names.
    pub(super) fn readable(&self, text: &str) -> String {
        let ids = self.names.iter().filter(|(peer, _)| text.contains(&peer.to_string()));
        ids.fold(text.to_owned(), |text, (peer, name)| text.replace(&peer.to_string(), name))
    }
}
