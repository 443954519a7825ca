//! The application's calls, and the answers that a member gives by itself.

use std::time::Instant;

use std::iter;

use async_channel::WeakSender;
use chat::Capacity;
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{BoxFuture, ready};
use group::{
    Ended, Entry, Group, HistoryError, HistoryQuery, Lease, Line, Member, Name, Now, Page, Pattern, Searchable,
    TextFilter,
};
use history::{Index, MessageId};
use member::FileDescription;
use overlay::PeerId;
use secure::Secret;
use store::Shortage;
use transport::{Mesh, runtime};

use super::monitor::{self, Monitor};
use super::outputs::Outputs;
use super::unconfirmed;
use crate::messaging::commands::UserCommand;
use crate::messaging::query::Query;
use crate::services::handlers::{Fence, Handlers};
use crate::status::finding::Finding;
use crate::status::reports::Details;
use crate::status::{AcceptedSecret, BarredPeer, Link, Row, Status, outage};
use crate::storage::{Storage, rooms};

/// A call of the application.
pub(crate) enum Call {
    /// A closure to run on the driver's task. It must not block.
    Run(Box<dyn FnOnce(Context<'_>) + Send>),
    /// What users can do too, kept in order with the other calls.
    AsUser(UserCommand),
}

/// A handle of the driver for the member's own tasks. It keeps no member in its group that nobody else holds.
#[derive(Clone, Debug)]
pub(crate) struct Handle(pub(crate) WeakSender<Call>);

impl Handle {
    /// Returns true if the program has dropped every clone of its `Node`.
    pub(crate) fn is_abandoned(&self) -> bool {
        self.0.upgrade().is_none()
    }

    /// Runs a closure on the driver, and returns its result.
    pub(crate) async fn call<T: Send + 'static>(
        &self,
        call: impl FnOnce(Context<'_>) -> T + Send + 'static,
    ) -> Result<T, Ended> {
        let (reply, answer) = oneshot::channel();
        let call = Call::Run(Box::new(|cx| drop(reply.send(call(cx)))));
        self.0.upgrade().ok_or(Ended)?.send(call).await.map_err(|_| Ended)?;
        answer.await.map_err(|_| Ended)
    }
}

/// The parts of a member that a call works on.
pub(crate) struct Context<'a> {
    pub(crate) member: &'a mut member::Member,
    pub(crate) outputs: &'a mut Outputs,
    pub(crate) handlers: &'a mut Handlers,
    pub(crate) monitor: &'a Monitor,
    pub(crate) now: Now,
}

impl Context<'_> {
    pub(crate) fn status(&self) -> Status {
        let status = status(self.member.group(), self.outputs.mesh(), self.outputs.storage.as_ref());
        Status { fence: status.fence.or(self.lease().map(|(lease, _)| Fence(lease.ballot))), ..status }
    }

    /// Returns the lease that guards may have, and the time from which it counts for everybody.
    pub(crate) fn lease(&self) -> Option<(Lease, Instant)> {
        self.member.group().lease_for_guards(self.now.instant)
    }

    pub(crate) fn findings(&self) -> Vec<Finding> {
        monitor::findings(self.monitor, self.member, self.outputs, self.now)
    }

    pub(crate) fn usage(&self) -> Vec<(Capacity, f64)> {
        monitor::usage(self.member, self.outputs, self.now)
    }

    /// Looks up a message, hidden or not. Also returns true if a user wrote it.
    pub(crate) fn find(&self, id: MessageId) -> BoxFuture<'static, Result<Option<(Line, bool)>, HistoryError>> {
        match &self.outputs.storage {
            Some(storage) => storage.archive().find(id, self.member.group()),
            None => ready(Ok(self.member.group().find_recent(id, usize::MAX))).boxed(),
        }
    }

    /// Looks up what a message says about its file.
    pub(super) fn describe_file(&self, id: MessageId) -> BoxFuture<'static, Option<FileDescription>> {
        let found = self.find(id);
        let recent = self.member.chat().annotation(id).cloned();
        let stored = self.outputs.storage.as_ref().map(|storage| storage.archive().0.annotations(vec![id]));
        Box::pin(async move {
            let (line, _) = found.await.ok()??;
            let annotation = match recent {
                Some(annotation) => annotation,
                None => stored?.await.ok()?.remove(&id)?,
            };
            Some(FileDescription { size: annotation.file?.size, sent_at: line.message.sent_at })
        })
    }

    pub(crate) fn details(&self) -> Details {
        let version = |member: Member| Some((member.name, self.member.group().version_of(member.id)?.to_owned()));
        let versions = self.member.group().members().into_iter().filter_map(version).collect();
        let (group, log) = (self.member.group(), self.member.group().history().log());
        let names = |mut voters: Vec<PeerId>| {
            voters.sort_by_key(|voter| group.name_of(*voter));
            voters.into_iter().map(|voter| group.name_of(voter)).collect()
        };
        let (members, mut replaced) = (group.members(), log.missing_voters());
        replaced
            .retain(|voter| members.iter().any(|member| member.id != *voter && member.name == group.name_of(*voter)));
        Details {
            versions,
            disk: self.outputs.storage.as_ref().map(Storage::details),
            fixed_voters: log.fixed_voters(),
            voter_goal: group.voter_goal().filter(|(_, is_reached)| !is_reached).map(|(goal, _)| goal.get()),
            level: group.charter().map(|_| group.level()),
            voter_names: names(log.voters()),
            observer: group.is_observer(group.me().id) || group.voter_view().is_seated_observer(),
            is_seated_observer: group.voter_view().is_seated_observer(),
            failed_voters: names(log.failed_voters()),
            replaced_voters: names(replaced),
            removed_voters: names(
                log.missing_voters().into_iter().filter(|id| group.register().is_barred(*id)).collect(),
            ),
            locks: self.member.lock_status(),
            runs: self.member.run_counts(),
            missed_runs: self.member.missed_runs(self.now).len(),
            halt: outage::halt(group),
        }
    }

    /// Looks up messages, hidden ones included. The caller waits for the disk or the search, and the driver does not.
    pub(crate) fn lines(
        &self,
        query: Query,
        room: Option<TextFilter>,
    ) -> BoxFuture<'static, Result<Page, HistoryError>> {
        let by_index = |query| self.lines_by_index(query, room.clone());
        unconfirmed::page(query, room.clone(), by_index, self.member.group(), self.now.wall)
    }

    /// Does the same, but searches only confirmed messages, and ignores the message of [`Query::Beyond`].
    fn lines_by_index(&self, query: Query, room: Option<TextFilter>) -> BoxFuture<'static, Result<Page, HistoryError>> {
        let store = self.outputs.storage.as_ref().map(|storage| storage.archive().0);
        if let Some(page) = room.as_ref().and_then(|room| rooms::page(&query, room, store, self.member.group())) {
            return page;
        }
        match &self.outputs.storage {
            Some(storage) => storage.archive().lines(query, room, self.member.group()),
            None => look_up_in_memory(query, room, self.member.group()),
        }
    }

    pub(crate) fn entries(&self, from: Index, most: usize, reply: oneshot::Sender<Result<Vec<Entry>, HistoryError>>) {
        let Some(storage) = &self.outputs.storage else {
            return drop(reply.send(self.member.group().entries(from, most).map_err(HistoryError::Gone)));
        };
        let (memory, last) = self.member.group().entries_in_memory(from, most);
        answer_later(storage.archive().own_entries(from, most, memory, last), reply);
    }
}

/// Answers from another task, because the driver does not wait for the disk or a search.
fn answer_later<T: Send + 'static>(answer: impl Future<Output = T> + Send + 'static, reply: oneshot::Sender<T>) {
    runtime::spawn_on_event_loop(async move { drop(reply.send(answer.await)) });
}

/// Looks up messages in memory. A search looks at every message, so it runs on a thread of its own.
fn look_up_in_memory(
    query: Query,
    room: Option<TextFilter>,
    group: &Group,
) -> BoxFuture<'static, Result<Page, HistoryError>> {
    let (pattern, last, before) = match query {
        Query::Last(most) => return ready(group.lines(&HistoryQuery::Last(most))).boxed(),
        Query::From(from, most) => return ready(group.lines(&HistoryQuery::From(from, most))).boxed(),
        Query::Before(before, most) => return ready(Ok(group.lines_before(before, most).1)).boxed(),
        Query::Search(words, last, before) => (Pattern::words(&words), last, before),
        Query::Matching(query, last, before) => (Pattern::parse(&query), last, before),
        Query::Beyond(_, query) => return look_up_in_memory(*query, room, group),
    };
    let searchable = before.into_iter().fold(group.searchable(), Searchable::before);
    let found = runtime::spawn_blocking(move || Ok(searchable.find(&pattern?.within(room), last)));
    async move { found.await.unwrap_or_else(|_| Err(HistoryError::Short(Shortage::Threads.to_string()))) }.boxed()
}

fn status(group: &Group, mesh: &Mesh, storage: Option<&Storage>) -> Status {
    let members = group.members();
    let named = |id: PeerId| members.iter().find(|member| member.id == id).map(|member| member.name.clone());
    let links = mesh.links().into_iter().filter_map(|link| {
        // A peer that is no member yet may relay messages as well.
        let through = link.through.map(|id| named(id).unwrap_or_else(|| Name::of_stranger(id)));
        Some(Link { id: link.peer.id, name: named(link.peer.id)?, through, round_trip: link.round_trip })
    });
    // Voters that have not heard this peer lately may follow another leader by now.
    let is_heard = || group.history().log().has_quorum_of(|voter| mesh.is_heard_by(voter));
    let me = group.me();
    Status {
        id: me.id,
        name: group.name().clone(),
        address: me.address.clone(),
        links: links.collect(),
        mesh: matrix(&members, mesh),
        leader: group.recorded_leader(),
        fence: group.fence().filter(|_| is_heard()).map(Fence),
        epoch: group.epoch(),
        members: members.len(),
        confirmed: group.confirmed(),
        unconfirmed: group.unconfirmed(),
        voters: group.voters(),
        quorum: group.has_quorum(),
        missing: group.missing_voters(),
        secrets: secrets(&members, mesh),
        traffic: mesh.traffic(),
        syncs: storage.map(Storage::syncs),
        barred: group.register().barred().cloned().map(BarredPeer::from).collect(),
    }
}

/// Returns which of the reachable members have links to each other.
fn matrix(members: &[Member], mesh: &Mesh) -> Vec<Row> {
    let edges = mesh.edges();
    let reached: Vec<_> = members.iter().filter(|member| edges.contains_key(&member.id)).collect();
    let row = |one: &&Member| {
        let neighbours = &edges[&one.id];
        // Comparing the two in order is much cheaper than a lookup for each member, and usually settles it.
        let has_all = edges.keys().filter(|peer| **peer != one.id).eq(neighbours);
        let is_linked = |other: &&Member| if has_all { other.id != one.id } else { neighbours.contains(&other.id) };
        Row { name: one.name.clone(), linked: reached.iter().map(is_linked).collect() }
    };
    reached.iter().map(row).collect()
}

/// Returns the secrets that this peer accepts, and then those that only others accept.
fn secrets(members: &[Member], mesh: &Mesh) -> Vec<AcceptedSecret> {
    let (own, open) = (mesh.secrets().iter().map(Secret::id).collect(), Secret::open().id());
    let links = mesh.links().into_iter().filter(|link| members.iter().any(|member| member.id == link.peer.id));
    let mut secrets = Vec::<AcceptedSecret>::new();
    for id in iter::once(own).chain(links.map(|link| link.accepts)).flatten().filter(|id| *id != open) {
        match secrets.iter_mut().find(|secret| secret.id == id) {
            Some(secret) => secret.members += 1,
            None => secrets.push(AcceptedSecret { id, members: 1 }),
        }
    }
    secrets
}
