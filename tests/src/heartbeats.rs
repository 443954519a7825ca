//! The time between the heartbeats of a leader, as another member receives them.

use std::pin::pin;
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, SystemTime};

use futures::StreamExt as _;
use futures::future::{Either, select};
use group::{Group, Memory, Now, Output, Settings};
use overlay::Farewell;
use transport::{Address, Config, Event, Mesh, runtime};

/// The first bytes of a leader's heartbeat: see `docs/internals/messages.txt`.
const HEARTBEAT: [u8; 9] = [0, 0, 0, 0, 7, 0, 0, 0, 3];

/// The longest time between two looks at the clock.
const TICK: Duration = Duration::from_millis(5);

/// A member that joins a group, says nothing, and measures the time between the heartbeats of its leader.
#[derive(Debug)]
pub struct Heartbeats {
    ask: Sender<()>,
    longest: Receiver<Duration>,
    member: Option<JoinHandle<()>>,
}

impl Heartbeats {
    /// Joins a group through a member, and waits for the first heartbeat.
    ///
    /// # Panics
    ///
    /// `member` is no address.
    pub fn of(group: &str, member: &str) -> Self {
        let (ask, asked) = channel();
        let (answer, longest) = channel();
        let (group, member) = (group.to_owned(), member.parse().expect("a member has an address"));
        let member = thread::spawn(move || runtime::block_on(measure(group, member, &asked, &answer)));
        let heartbeats = Self { ask, longest, member: Some(member) };
        heartbeats.longest();
        heartbeats
    }

    /// Returns the longest time between two heartbeats since the last call, the present silence included.
    ///
    /// # Panics
    ///
    /// The member could not take part.
    pub fn longest(&self) -> Duration {
        self.ask.send(()).expect("the member that measures lives");
        self.longest.recv().expect("the member that measures lives")
    }
}

impl Drop for Heartbeats {
    fn drop(&mut self) {
        // The member leaves when nobody can ask it any longer.
        self.ask = channel().0;
        if let Some(member) = self.member.take() {
            let _ = member.join();
        }
    }
}

async fn measure(group: String, member: Address, asked: &Receiver<()>, answer: &Sender<Duration>) {
    let config = Config { group, ..Config::new("observer") };
    let (heartbeat, timeout) = (config.heartbeat, config.timeout);
    let (mesh, mut links) = Mesh::listen(config).await.expect("some port is free");
    let settings = Settings {
        me: mesh.me().clone(),
        name: "observer".parse().expect("it is a name"),
        seeds: vec![member.clone()],
        fallbacks: Vec::new(),
        join_timeout: Duration::from_secs(10),
        heartbeat,
        timeout,
        seed: 1,
        memory: Memory::default(),
        disk: None,
    };
    let mut state = Group::new(settings, now());
    mesh.add_seed(member);
    let (mut last, mut longest) = (None, Duration::ZERO);
    loop {
        while state.poll_layer_input().is_some() {}
        while let Some(output) = state.poll_output() {
            carry_out(output, &mesh);
        }
        if let Some(last) = last {
            longest = longest.max(Instant::now() - last);
            match asked.try_recv() {
                Ok(()) => _ = answer.send(std::mem::take(&mut longest)),
                Err(TryRecvError::Empty) => {}
                Err(TryRecvError::Disconnected) => return mesh.close(Farewell::Left, timeout).await,
            }
        }
        let tick = Instant::now() + TICK;
        let due = state.poll_timeout().map_or(tick, |due| due.min(tick));
        match select(links.next(), pin!(runtime::sleep_until(due))).await {
            Either::Left((Some(event), _)) => {
                if let Event::Frames { frames, .. } = &event
                    && frames.iter().any(|frame| frame.starts_with(&HEARTBEAT))
                {
                    last = Some(Instant::now());
                }
                handle(&mut state, event);
            }
            Either::Left((None, _)) => return,
            Either::Right(_) => state.handle_timeout(now()),
        }
    }
}

fn carry_out(output: Output, mesh: &Mesh) {
    match output {
        Output::Send(to, message) => {
            let frame = message.to_frame().expect("the members' messages are short");
            // One that is out of reach misses it.
            to.into_iter().for_each(|peer| _ = mesh.send(peer, message.class(), &frame));
        }
        Output::Dial { peer, address, eager } => mesh.add_member(peer, address, eager),
        // Nobody reads the events, and there is no disk.
        _ => {}
    }
}

fn handle(state: &mut Group, event: Event) {
    match event {
        Event::Reachable { peer, direct } => state.handle_reachable(peer, direct, now()),
        Event::Path { peer, direct } => state.handle_path(peer, direct, now()),
        Event::Unreachable { peer, reason } => state.handle_unreachable(peer, reason, now()),
        Event::Frames { from, frames } => state.handle_frames(from, frames, now()),
        Event::IdInUse | Event::Barred { .. } | Event::SeedFailed { .. } => {}
    }
}

fn now() -> Now {
    Now { instant: Instant::now(), wall: SystemTime::now().into() }
}
