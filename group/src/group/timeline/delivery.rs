//! The lines that the application knows, and their places as far as it knows them.

use std::collections::BTreeSet;
use std::time::Instant;

use history::{Batch, Entry, History, Index, Lineage, MessageId, Piece, Say};
use overlay::PeerId;
use tracing::{info, warn};

use super::query::{Lookup, message_of};
use super::recent::Recent;
use super::stored::StoredWrites;
use crate::body::{Body, own_entry};
use crate::event::Event;
use crate::extension::{self, Extension};
use crate::fold::is_step;
use crate::group::outbox::Outbox;
use crate::group::output::Output;
use crate::news::News;
use crate::service::machine;

/// Entries that the group has decided.
#[derive(Clone, Debug)]
pub(crate) struct Decided {
    /// The place of the first entry.
    pub(crate) index: Index,
    pub(crate) piece: Piece<PeerId>,
    /// False for lines that have earlier places.
    pub(crate) applies: bool,
    /// The last lines, if this member sees them for the first time.
    pub(super) unseen: Option<Batch>,
}

impl Decided {
    /// Returns the place of the last entry.
    pub(crate) fn last(&self) -> Index {
        Index::new(self.index.number() + self.piece.count() - 1).unwrap_or(self.index)
    }

    /// Returns the entries up to a place, and those after it.
    pub(super) fn split_after(self, place: u64) -> impl Iterator<Item = Self> {
        let Self { index, piece, applies, unseen } = self;
        let at = (place + 1).saturating_sub(index.number());
        [0..at, at..u64::MAX].into_iter().filter_map(move |range| {
            let index = Index::new(index.number() + range.start)?;
            let piece = piece.slice(range)?;
            let unseen = piece.lines().and_then(|lines| unseen.as_ref()?.numbered(lines.numbers()));
            Some(Self { index, piece, applies, unseen })
        })
    }
}

/// The delivered lines.
#[derive(Clone, Debug)]
pub(super) struct Delivery {
    recent: Recent,
    /// The delivered lines that have no place, as far as the application knows: earlier lines, and lines that lost
    /// theirs.
    waiting: BTreeSet<MessageId>,
    has_disk: bool,
    pub(super) stored: StoredWrites,
}

impl Delivery {
    pub(super) fn new(recent: Recent, has_disk: bool) -> Self {
        Self { recent, waiting: BTreeSet::new(), has_disk, stored: StoredWrites::default() }
    }

    pub(super) fn recent(&self) -> &Recent {
        &self.recent
    }

    pub(super) fn recent_mut(&mut self) -> &mut Recent {
        &mut self.recent
    }

    pub(super) fn has_disk(&self) -> bool {
        self.has_disk
    }

    /// Delivers the lines from before this peer was a member, or from before its last end.
    pub(super) fn deliver_earlier(&mut self, history: &History<PeerId>, outbox: &mut Outbox) {
        self.replay_annotations(history, outbox);
        let recent = self.recent.deliver();
        for (index, say) in recent.iter().filter(|(_, say)| Body::is_line(&say.body)) {
            deliver(say, true, outbox);
            outbox.emit(Event::Confirmed { id: say.id, index: *index });
        }
        // The group may have confirmed the other kept lines since. The log will show that in a moment.
        let placed: BTreeSet<_> = recent.iter().map(|(_, say)| say.id).collect();
        for say in history.pool().lines().filter(|say| !placed.contains(&say.id)) {
            self.waiting.insert(say.id);
            deliver(&say, true, outbox);
        }
    }

    /// Gives the layers the annotations of those earlier lines.
    pub(super) fn replay_annotations(&self, history: &History<PeerId>, outbox: &mut Outbox) {
        let recent = self.recent.lines().into_iter().map(|(_, say)| say);
        recent.chain(history.pool().lines()).for_each(|say| outbox.annotate(say.id, &say.body));
    }

    /// Handles an event of the pool.
    pub(super) fn handle_said(&mut self, event: history::Event, outbox: &mut Outbox) {
        match event {
            history::Event::Delivered(lines) => {
                self.deliver_new(&lines, outbox);
                self.keep(lines, outbox);
            }
            history::Event::Skipped { session, from, to } => {
                info!(%session, from, to, "lines that nobody has any longer");
                outbox.extend(Extension::Skipped(session, from..to));
                outbox.emit(Event::Skipped { lines: to.saturating_sub(from) });
            }
        }
    }

    /// Delivers decided entries, or the places of their lines.
    pub(super) fn confirm(&mut self, decided: &Decided, lineage: &Lineage<PeerId>, outbox: &mut Outbox) {
        let Decided { index, piece, applies, unseen } = decided;
        if let Piece::Other(entry) = piece
            && let Entry::Skip { session, next } = **entry
        {
            self.stored.forget_below(session, next, outbox);
        }
        let Some(lines) = piece.lines().filter(|_| *applies) else { return };
        if self.has_disk {
            self.stored.note_confirmed(lines);
            outbox.push(Output::Forget(lines.session(), lines.numbers()));
        }
        self.recent.remember(*index, lines);
        let is_earlier = self.recent.was_welcomed(*index, lineage);
        if !is_earlier && let Some(unseen) = unseen {
            self.deliver_new(unseen, outbox);
        }
        if !is_earlier && self.waiting.is_empty() && lines.bodies().all(Body::is_line) {
            return News::confirmed(*index, lines).into_iter().for_each(|news| outbox.emit_all(news));
        }
        let places = (index.number()..).filter_map(Index::new);
        // A program's entries in a row travel to the application as one output, as the messages of a batch do.
        let mut entries = Vec::new();
        for (index, say) in places.zip(lines.lines()) {
            let waited = self.waiting.remove(&say.id);
            outbox.annotate(say.id, &say.body);
            if !Body::is_line(&say.body) {
                entries.extend(own_entry(index, &say));
            } else if waited || !is_earlier {
                outbox.emit_entries(std::mem::take(&mut entries));
                outbox.emit(Event::Confirmed { id: say.id, index });
            }
        }
        outbox.emit_entries(entries);
    }

    /// Takes back all lines that have no place any more, now that the log has reached a place. The application knows
    /// the log up to `handled`.
    pub(super) fn review(&mut self, handled: u64, history: &mut History<PeerId>, outbox: &mut Outbox, now: Instant) {
        self.unconfirm_welcome(handled, history, outbox, now);
        self.unconfirm_decided(history, outbox, now);
    }

    /// Takes back the place of an entry that the log no longer has there.
    pub(super) fn undecide(
        &mut self,
        index: Index,
        entry: &Entry<PeerId>,
        history: &mut History<PeerId>,
        outbox: &mut Outbox,
        now: Instant,
    ) {
        // The application knows the part of the present log that the former log shares.
        let kept = self.recent.kept(history.log().lineage());
        self.unconfirm_welcome(kept.min(index.number() - 1), history, outbox, now);
        self.recent.unlearn(index);
        if let Entry::Line(say) = entry {
            // A returning member may have been welcomed into another history. Then the application knows the places of
            // that one.
            let is_internal = is_step(&say.body) || say.body.starts_with(&machine::COMMAND);
            let has_events = !is_internal && extension::annotation(&say.body).is_none();
            if self.recent.was_shown(index) && has_events {
                self.unconfirm(say.id, index, outbox);
            }
            self.keep(history.withholding().filter().withhold_line(say.clone()).into(), outbox);
        }
    }

    /// Keeps lines on the disk, if there is one, until they are confirmed.
    pub(super) fn keep(&mut self, lines: Batch, outbox: &mut Outbox) {
        if self.has_disk {
            self.stored.note_kept(&lines);
            outbox.push(Output::Keep(lines));
        }
    }

    /// Delivers lines, except those that the application got as earlier ones.
    fn deliver_new(&self, lines: &Batch, outbox: &mut Outbox) {
        lines.ids().zip(lines.bodies()).for_each(|(id, body)| outbox.annotate(id, body));
        let are_new = !lines.ids().any(|id| self.recent.was_delivered(id));
        if are_new && let Some(messages) = News::messages(lines) {
            return outbox.emit_all(messages);
        }
        let is_new = |say: &Say| !self.recent.was_delivered(say.id);
        lines.lines().filter(is_new).for_each(|say| deliver(&say, false, outbox));
    }

    /// Reports that a line has lost its place. The member will report the next place too, wherever that is.
    fn unconfirm(&mut self, id: MessageId, was: Index, outbox: &mut Outbox) {
        self.waiting.insert(id);
        outbox.emit(Event::Unconfirmed { id, was });
    }

    /// Takes back the welcome's lines if the log that this newcomer learns has another history there. Each of them
    /// waits again, unless the log has it at another place.
    ///
    /// The lines stood behind all that the log has learnt, so they go first. A line with another place up to `handled`
    /// gets that one now.
    fn unconfirm_welcome(&mut self, handled: u64, history: &mut History<PeerId>, outbox: &mut Outbox, now: Instant) {
        let log = history.log();
        if !self.recent.is_refuted(log.lineage(), log.decided()) {
            return;
        }
        let refuted = self.recent.forget_welcome(log.lineage());
        for (was, say) in refuted.iter().filter(|(_, say)| Body::is_line(&say.body)) {
            self.unconfirm(say.id, *was, outbox);
        }
        let known = Lookup::new(history, &self.recent).places(Index::FIRST);
        let known = known.take_while(|(index, _)| index.number() <= handled);
        for (index, say) in known.filter(|(_, say)| refuted.iter().any(|(_, refuted)| refuted.id == say.id)) {
            if self.waiting.remove(&say.id) {
                outbox.emit(Event::Confirmed { id: say.id, index });
            }
        }
        self.take_back(refuted, history, outbox, now);
    }

    /// Takes back the lines that this member had confirmed in a history that its log has left. The log had them no
    /// longer in memory, and could not report them.
    fn unconfirm_decided(&mut self, history: &mut History<PeerId>, outbox: &mut Outbox, now: Instant) {
        let log = history.log();
        let lost = self.recent.note_jump(log.lineage(), log.leaps(), log.first_in_memory() - 1);
        for (was, say) in lost.iter().filter(|(_, say)| Body::is_line(&say.body)) {
            if self.recent.was_shown(*was) {
                self.unconfirm(say.id, *was, outbox);
            }
        }
        self.take_back(lost, history, outbox, now);
    }

    /// Offers the lines again that had a place in the abandoned history, as far as memory has them. With a disk, older
    /// ones stay in the table `former`.
    fn take_back(&mut self, lost: Vec<(Index, Say)>, history: &mut History<PeerId>, outbox: &mut Outbox, now: Instant) {
        let lines: Vec<Say> = lost.into_iter().map(|(_, say)| say).filter(|say| history.repeats(say)).collect();
        history.take_back(lines.clone(), now);
        Batch::gather(lines).into_iter().for_each(|lines| self.keep(lines, outbox));
    }
}

/// Delivers a line to the application. `earlier` is true for a line from before this peer was a member.
fn deliver(say: &Say, earlier: bool, outbox: &mut Outbox) {
    if Body::is_line(&say.body) {
        match message_of(say, earlier) {
            Some(message) => outbox.emit(Event::Message(message)),
            None => warn!(id = %say.id, "an invalid line"),
        }
    }
}
