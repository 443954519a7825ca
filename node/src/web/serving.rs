//! The tasks of the thread that serves the chat to browsers: accepting connections, and feeding them the member's
//! events.
//!
//! The thread subscribes to the member once, however many browsers there are. When Ana writes a message, [`follow()`]
//! encodes it into a shared buffer, the journal, and wakes the streams, each of which reads from its own position. The
//! same loop notices a revoked guest or a new account, and tells the parts that depend on those.
//!
//! All tasks share this one thread. So the loops yield after a small batch of work, or a flood of events would push the
//! oldest out of the journal before the streams have had a turn.

use std::cell::RefCell;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::{Duration, Instant};

use async_channel::{Receiver, Sender};
use folkmoot::internal::descriptors;
use folkmoot::{Account, Ended, Event, Node, Person, Token, Update, Updates};
use futures::StreamExt as _;
use futures::executor::LocalSpawner;
use futures::task::LocalSpawnExt as _;
use transport::{PlainListener, PlainStream, next_connection, runtime};

use super::commands::Commands;
use super::connection::HALF_CLOSE_TIMEOUT;
use super::doors::Doors;
use super::guard::Guard;
use super::journal::Journal;
use super::latest::Latest;
use super::local_guests::LocalGuests;
use super::metrics::Metrics;
use super::news::News;
use super::server::{Ends, Server};
use super::tally::Tally;
use super::tls::Tls;
use super::{address, http, uploads};
use crate::command::json::audience;
use crate::display::links::links;

const LOG_TARGET: &str = "node::cli::web::serving";

/// The most events of one turn. The journal holds more, however long they are.
const EVENTS_AT_ONCE: usize = 16;

/// The time for which events gather after a turn, for each open stream. Writing is most of a stream's cost, so a large
/// audience gets several events in one write. An event after a quiet moment does not wait.
const GATHER_PER_STREAM: Duration = Duration::from_micros(200);

/// The number of streams from which events gather.
const LARGE_AUDIENCE: usize = 20;

/// The most forwarded commands that are carried out at once.
const MAX_FORWARDED: usize = 256;

/// The time between looks for users who have been away for too long.
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);

/// The time that browsers have for the last events, once the member has left.
const PARTING: Duration = Duration::from_millis(100);

/// Serves the page until the member leaves.
pub(super) async fn run(
    (listener, tls): (PlainListener, Option<Tls>),
    node: Node,
    (owner, data_dir): (Token, Option<PathBuf>),
    guard: Guard,
    spawner: LocalSpawner,
) -> Result<(), Ended> {
    let (events, unseen) = node.inbox().subscribe_with_unseen().await?;
    let server = Rc::new(server(node, owner, guard, spawner.clone()).await?);
    unseen.into_iter().for_each(|private| server.handle_update(&Event::Private(private).into()));
    // The pool ends with this function, and takes all its tasks along.
    let _ = spawner.spawn_local(accept(listener, tls, server.clone(), spawner.clone()));
    let _ = spawner.spawn_local(sweep(server.clone()));
    let _ = spawner.spawn_local(serve_members(server.clone()));
    let (changes, changed) = async_channel::bounded(1);
    let _ = changes.try_send(());
    let _ = spawner.spawn_local(follow_lobby(changed, server.clone(), data_dir));
    follow(events.updates(), &server, &changes).await;
    runtime::sleep(PARTING).await;
    Ok(())
}

async fn server(node: Node, owner: Token, guard: Guard, spawner: LocalSpawner) -> Result<Server, Ended> {
    let status = node.status().await?;
    let leader = status.leader.as_ref().map(|leader| leader.id);
    let mut news = News::new(&node);
    news.set_audience(audience(&node).await);
    news.handle_event(&Event::Leader(status.leader.clone()));
    news.handle_event(&Event::Quorum { held: status.quorum, missing: status.missing });
    let journal = Rc::new(RefCell::new(Journal::new(rand::random())));
    let latest = Rc::new(Latest::new(node.clone()));
    news.handle_pages(&node.lobby().pages().await?, &node.lobby().record_keepers().await?);
    let metrics = Metrics::new(node.group(), node.id(), leader, Instant::now());
    let commands = Commands {
        node: node.clone(),
        local_guests: LocalGuests::new(node.clone(), journal.clone(), spawner.clone()),
        latest: latest.clone(),
        journal: journal.clone(),
        spawner,
        open: Tally::default(),
        unread: Tally::default(),
    };
    Ok(Server {
        node,
        guard,
        owner,
        commands,
        journal,
        news: RefCell::new(news),
        latest,
        metrics: RefCell::new(metrics),
        streams: Tally::default(),
        openings: Tally::default(),
        uploads: uploads::Slots::default(),
        alerts: Tally::default(),
        move_keys: RefCell::default(),
    })
}

/// Puts all events into the journal, until the member leaves.
async fn follow(mut updates: Updates, server: &Rc<Server>, changes: &Sender<()>) {
    let accounts = || Vec::from_iter(server.node.lobby().guests().accounts().map(Account::person));
    let mut known = Vec::new();
    let mut removals = server.node.lobby().guests().removal_count();
    while let Some(first) = updates.next().await {
        let mut has_lagged = false;
        let mut has_new_names = false;
        let mut count = 0;
        for update in std::iter::once(first).chain(updates.all_ready().take(EVENTS_AT_ONCE)) {
            // A flood may have pushed out the news of a revocation.
            if matches!(update, Update::Guests | Update::Pages | Update::Event(Event::Lagged { .. })) {
                server.commands.local_guests.review();
                settle_guests(server);
                let _ = changes.try_send(());
                // The very next message may mention a new account.
                if std::mem::replace(&mut known, accounts()) != known {
                    refresh_audience(server).await;
                    has_new_names = true;
                }
                let count = server.node.lobby().guests().removal_count();
                has_new_names |= std::mem::replace(&mut removals, count) != count;
            }
            // A page lists whoever leaves as away, unless it hears otherwise.
            if let Update::Event(Event::Left { id, .. }) = &update {
                has_new_names |= server.node.lobby().guests().is_removed(Person::of(*id));
            }
            if update == Update::Authors {
                refresh_audience(server).await;
                has_new_names = true;
            }
            if let Update::Record(person) = update {
                // This wakes only that person's streams, or each report of reading would cost as much as a message.
                server.commands.local_guests.follow_records(Some(person));
                continue;
            }
            if let Update::Moving(Event::Left { id, .. }) = &update {
                server.commands.local_guests.reclaim_name(Person::of(*id));
            }
            has_lagged |= matches!(update, Update::Event(Event::Lagged { .. }));
            server.handle_update(&update);
            count += 1;
        }
        // The lost events may have brought new names.
        if has_lagged {
            refresh_audience(server).await;
            server.commands.local_guests.follow_records(None);
        }
        if has_new_names && let Ok(names) = server.node.away().await {
            server.journal.borrow_mut().push(None, super::news::away(&names, &server.node.lobby().guests()));
        }
        if count == 0 {
            runtime::yield_now().await;
        } else {
            wake_streams(&server.journal, count > EVENTS_AT_ONCE).await;
        }
    }
    server.journal.borrow_mut().close();
}

async fn wake_streams(journal: &RefCell<Journal>, is_flood: bool) {
    let audience = journal.borrow().audience();
    journal.borrow_mut().wake();
    if is_flood || audience < LARGE_AUDIENCE {
        // All connections share this thread. Without a turn during a flood, they would lose their place in the journal.
        runtime::yield_now().await;
    } else {
        runtime::sleep(GATHER_PER_STREAM * audience as u32).await;
    }
}

async fn refresh_audience(server: &Server) {
    let audience = audience(&server.node).await;
    server.news.borrow_mut().set_audience(audience);
}

fn settle_guests(server: &Rc<Server>) {
    for local_guest in server.commands.local_guests.unsettled() {
        let own = server.clone();
        let _ =
            server.commands.spawner.spawn_local(async move { own.commands.local_guests.settle(&local_guest).await });
    }
}

/// Keeps the list of pages and the file with the guest URL up to date.
async fn follow_lobby(changed: Receiver<()>, server: Rc<Server>, data_dir: Option<PathBuf>) {
    let lobby = server.node.lobby();
    let mut kept = None;
    while changed.recv().await.is_ok()
        && let Ok(link) = lobby.link().await
    {
        announce_pages(&server).await;
        if let (Some((links, data_dir)), true) = (links().zip(data_dir.clone()), kept.replace(link) != Some(link)) {
            let _ = runtime::spawn_blocking(move || address::keep(links, link, &data_dir)).await;
        }
    }
}

async fn announce_pages(server: &Server) {
    let lobby = server.node.lobby();
    if let (Ok(pages), Ok(keepers)) = futures::join!(lobby.pages(), lobby.record_keepers())
        && let Some(line) = server.news.borrow_mut().handle_pages(&pages, &keepers)
    {
        server.journal.borrow_mut().push(None, line);
        server.journal.borrow_mut().wake();
    }
}

/// Carries out the guests' commands that other members forward.
async fn serve_members(server: Rc<Server>) {
    let requests = server.node.exchange().requests(group::tags::TAG_GUEST_COMMAND);
    requests.for_each_concurrent(MAX_FORWARDED, |asked| server.commands.serve(asked)).await;
}

async fn accept(listener: PlainListener, tls: Option<Tls>, server: Rc<Server>, spawner: LocalSpawner) {
    let doors = Rc::new(RefCell::new(Doors::new(descriptors::for_page())));
    let mut has_warned = false;
    loop {
        let (stream, remote) = next_connection("a browser", || listener.accept()).await;
        let Ok(local) = stream.local() else { continue };
        let guests = server.node.lobby().guests();
        let Ok((number, ended)) = doors.borrow_mut().open(remote.ip(), stream.clone(), &guests) else {
            if !std::mem::replace(&mut has_warned, true) {
                tracing::warn!(
                    target: LOG_TARGET,
                    "the page is refusing connections because it is full: raise `ulimit -n`, or add a member with --web"
                );
            }
            continue;
        };
        ended.iter().for_each(PlainStream::abort);
        let ends = Ends { number, local, remote };
        let _ = spawner.spawn_local(attend(stream, tls.clone(), ends, server.clone(), doors.clone()));
        // An evicted connection frees its descriptor only when its task has run.
        runtime::yield_now().await;
    }
}

/// Serves one connection from its handshake to its end.
async fn attend(
    stream: PlainStream,
    tls: Option<Tls>,
    ends: Ends,
    server: Rc<Server>,
    doors: Rc<RefCell<Doors<PlainStream>>>,
) {
    let recognize = |caller| doors.borrow_mut().recognize(ends.number, caller, stream.clone());
    http::serve(&stream, ends.remote, tls.as_ref(), HALF_CLOSE_TIMEOUT, http::HeaderCase::Lower, |request| {
        server.answer(request, ends, &recognize)
    })
    .await;
    doors.borrow_mut().close(ends.number);
}

/// Takes users out of the chat whose browsers do not come back, and tries again to admit those who need it.
async fn sweep(server: Rc<Server>) {
    loop {
        runtime::sleep(SWEEP_INTERVAL).await;
        server.commands.local_guests.handle_timeout(Instant::now());
        settle_guests(&server);
        // No update says that a member's disk has caught up or failed.
        announce_pages(&server).await;
    }
}
