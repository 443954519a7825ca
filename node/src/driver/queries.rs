//! Questions of the application about the member's state and history.

use std::iter;

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::BoxFuture;
use group::{Entry, Group, HistoryError, HistoryQuery, Leader, Member, Name, Page, Proposal};
use history::Index;
use overlay::PeerId;
use secure::Secret;
use store::Shortage;
use transport::{Mesh, runtime};

use crate::handlers::Fence;
use crate::reports::{Details, Reporter, Reports};
use crate::status::{AcceptedSecret, BarredPeer, Link, Row, Status};
use crate::storage::Storage;

/// A question that this member answers by itself.
#[derive(Debug)]
pub(crate) enum Query {
    Leader(oneshot::Sender<Option<Leader>>),
    Leaders(oneshot::Sender<Vec<Leader>>),
    Status(oneshot::Sender<Status>),
    Details(oneshot::Sender<Details>),
    Reports(oneshot::Sender<Reports>),
    Proposals(oneshot::Sender<Vec<Proposal>>),
    History { query: HistoryQuery, reply: oneshot::Sender<Result<Page, HistoryError>> },
    Entries { from: Index, most: usize, reply: oneshot::Sender<Result<Vec<Entry>, HistoryError>> },
}

impl Query {
    /// Answers the question. The disk and searches take a while, and the driver does not wait for them.
    pub(super) fn answer(self, group: &Group, mesh: &Mesh, storage: Option<&Storage>, reporter: &mut Reporter) {
        match self {
            Self::Leader(reply) => drop(reply.send(group.recorded_leader())),
            Self::Leaders(reply) => drop(reply.send(group.leaders())),
            Self::Status(reply) => drop(reply.send(status(group, mesh, storage))),
            Self::Details(reply) => {
                let version = |member: Member| Some((member.name, group.version_of(member.id)?.to_owned()));
                let versions = group.members().into_iter().filter_map(version).collect();
                drop(reply.send(Details { versions, disk: storage.map(Storage::details) }));
            }
            Self::Reports(reply) => drop(reply.send(reporter.subscribe())),
            Self::Proposals(reply) => drop(reply.send(group.proposals())),
            Self::History { query, reply } => {
                // For a while, a newcomer's disk has none of the lines from the leader's welcome.
                let in_memory = matches!(query, HistoryQuery::Last(_)) && group.is_catching_up();
                let page = match storage.filter(|_| !in_memory) {
                    Some(storage) => storage.lines(query, group),
                    None => look_up_in_memory(&query, group),
                };
                answer_later(page, reply);
            }
            Self::Entries { from, most, reply } => match storage {
                None => drop(reply.send(group.entries(from, most).map_err(HistoryError::Gone))),
                Some(storage) => {
                    let (memory, last) = group.entries_in_memory(from, most);
                    answer_later(storage.own_entries(from, most, memory, last), reply);
                }
            },
        }
    }
}

fn answer_later<T: Send + 'static>(answer: impl Future<Output = T> + Send + 'static, reply: oneshot::Sender<T>) {
    runtime::spawn(async move { drop(reply.send(answer.await)) });
}

/// Looks up lines in memory. A search looks at every line, so it runs on a thread of its own.
fn look_up_in_memory(query: &HistoryQuery, group: &Group) -> BoxFuture<'static, Result<Page, HistoryError>> {
    let HistoryQuery::Search(words, last) = query else {
        return futures::future::ready(group.lines(query)).boxed();
    };
    let (searchable, words, last) = (group.searchable(), words.clone(), *last);
    let found = runtime::spawn_blocking(move || searchable.search(&words, last));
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
    let edges = mesh.edges();
    let linked = |one: &Member, other: &Member| edges.get(&one.id).is_some_and(|edges| edges.contains(&other.id));
    let reached = || members.iter().filter(|member| edges.contains_key(&member.id));
    let row =
        |one: &Member| Row { name: one.name.clone(), linked: reached().map(|other| linked(one, other)).collect() };
    // Voters that have not heard this peer lately may follow another leader by now.
    let is_heard = || group.history().log().has_quorum_of(|voter| mesh.is_heard_by(voter));
    let me = group.me();
    Status {
        id: me.id,
        name: group.name().clone(),
        address: me.address.clone(),
        links: links.collect(),
        mesh: reached().map(row).collect(),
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
