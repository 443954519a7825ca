//! TCP connections between processes: opening and closing them, and carrying payloads over faulty routes.
//!
//! The network never calls into a process. It schedules events, and returns what its caller has to pass on.

mod bandwidth;
mod bottleneck;
mod health;
mod link;
mod routes;

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::{Duration, Instant};

use overlay::{AdaptiveTimeout, Class, Connection, DialError, DialId, MAX_TIMEOUT_FACTOR, PeerId, PeerInfo, Refusal};

use self::bottleneck::Bottleneck;
use self::link::{End, Link};
pub use self::routes::Latency;
use self::routes::Routes;
use super::event::{Event, Input};
use super::ids::{Access, HostId, LinkEnd, Pid, Side};
use super::payload::Payload;
use super::plan::Verdict;
use super::processes::Processes;
use super::scheduler::Scheduler;
use super::timing::{HEARTBEAT, TIMEOUT};

/// The capacity of a bulk queue in bytes. What does not fit is lost.
const QUEUE_LIMIT: u64 = 4 << 20;
/// A longer queue takes its link down unless it writes [`PROGRESS`] bytes in ten timeouts.
const HIGH_WATER: u64 = 256 << 10;
const PROGRESS: u64 = 48 << 10;
/// The most bulk bytes ahead of an urgent frame: those already handed to the kernel.
const KERNEL: u64 = 20 << 10;
/// The bytes that framing adds to a payload.
const OVERHEAD: u64 = 9;

/// Traffic statistics.
#[derive(Clone, Debug, Default)]
pub struct Counters {
    /// Messages sent, by kind.
    pub messages: BTreeMap<&'static str, u64>,
    /// Bytes sent by the groups, without link-state gossip.
    pub bytes: u64,
    /// Bytes that have arrived, with framing and gossip, by sender and receiver.
    pub traffic: BTreeMap<(HostId, HostId), u64>,
}

pub(crate) struct Network {
    routes: Routes,
    /// Every connection that was ever opened, so that no id is reused.
    links: Vec<Link>,
    bottlenecks: BTreeMap<Access, Bottleneck>,
    counters: Counters,
    /// True while some link's timeout is longer than the default.
    is_patient: bool,
    /// When the last throttled payload arrives. It keeps its pace after its rule ends.
    throttled_until: Instant,
    /// The number of payloads in flight that can change somebody's view of the topology.
    topology_in_flight: usize,
    topology_changed_at: Instant,
}

impl Network {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            routes: Routes::default(),
            links: Vec::new(),
            bottlenecks: BTreeMap::new(),
            counters: Counters::default(),
            is_patient: false,
            throttled_until: now,
            topology_in_flight: 0,
            topology_changed_at: now,
        }
    }

    pub(super) fn routes_mut(&mut self) -> &mut Routes {
        &mut self.routes
    }

    /// Puts the rules that are due into force, on existing links too.
    pub(super) fn apply_rules(&mut self, scheduler: &mut Scheduler, processes: &Processes) {
        self.routes.activate_rules(scheduler.now());
        for link in 0..self.links.len() {
            let dialler = LinkEnd { link, side: Side::Dialler };
            self.update_health(scheduler, processes, dialler);
            dialler.both().into_iter().for_each(|to| self.retransmit(scheduler, to));
            let (from, to) = self.route_to(dialler);
            if self.routes.resets(from, to) {
                self.reset(scheduler, dialler);
            }
        }
    }

    // Opening and closing.

    /// Starts a connection attempt.
    pub(super) fn dial(&self, scheduler: &mut Scheduler, dialler: Pid, connection: Connection) {
        let (from, to) = (dialler.host, HostId::of(&connection.to.into()));
        // SYN, SYN-ACK, and the hello.
        let delay = [(from, to), (to, from), (from, to)].map(|(from, to)| self.routes.delay(scheduler, from, to));
        scheduler.after(delay.iter().sum(), Event::Connect(dialler, connection));
        scheduler.at(connection.deadline, Event::Input(dialler, Input::DialExpired(connection.dial)));
    }

    /// Handles an attempt that has reached its target. Returns the acceptor's end if a connection opens.
    pub(super) fn connect(
        &mut self,
        scheduler: &mut Scheduler,
        processes: &Processes,
        pid: Pid,
        connection: &Connection,
    ) -> Option<LinkEnd> {
        let (dialler, from, to) = (processes.find(pid)?, pid.host, HostId::of(&connection.to.into()));
        let back = self.routes.delay(scheduler, to, from);
        let mut refuse = |error, by| {
            scheduler.after(back, Event::Input(pid, Input::Dialled(connection.dial, Err((error, by)))));
            None
        };
        if to == from {
            return refuse(DialError::Refused(Refusal::Oneself), Some(dialler.info.id));
        }
        if self.routes.resets(from, to) {
            return refuse(DialError::NobodyThere, None);
        }
        let is_there = processes.is_powered(to) && connection.to == self.routes.socket_address(to);
        if !is_there || !self.routes.can_dial(from, to) {
            return None;
        }
        let Some(acceptor) = processes.get(to) else { return refuse(DialError::NobodyThere, None) };
        let end = LinkEnd { link: self.links.len(), side: Side::Acceptor };
        self.links.push(Link {
            ends: [dialler, acceptor].map(|process| End::new(process, scheduler.now())),
            dial: Some(connection.dial),
            expected: connection.expected,
            adaptive_timeout: AdaptiveTimeout::default(),
            is_silent: false,
            generation: 0,
        });
        self.measure(end, scheduler.now());
        self.update_health(scheduler, processes, end);
        Some(end)
    }

    /// Returns the dial that opened a connection, the first time that it is asked for.
    pub(super) fn take_dial(&mut self, end: LinkEnd) -> Option<DialId> {
        self.links[end.link].dial.take()
    }

    pub(super) fn set_up(&mut self, end: LinkEnd) {
        self.end_mut(end).is_up = true;
    }

    /// Closes one end without telling the other. Returns true if the link was up there.
    pub(super) fn close(&mut self, end: LinkEnd) -> bool {
        self.drop_queued(end);
        self.end_mut(end).take_stalled().iter().for_each(|(_, payload)| self.discard(payload));
        let end = self.end_mut(end);
        end.is_closed = true;
        std::mem::take(&mut end.is_up)
    }

    /// Resets a connection at both ends.
    pub(super) fn reset(&mut self, scheduler: &mut Scheduler, end: LinkEnd) {
        for to in end.both() {
            if !self.end(to).is_closed && !self.end(to).is_reset {
                self.drop_in_flight(to);
                self.inject_end(scheduler, to, Duration::ZERO);
            }
        }
    }

    /// Lets nothing but the end of the stream reach this end.
    pub(super) fn drop_in_flight(&mut self, to: LinkEnd) {
        self.end_mut(to).is_reset = true;
    }

    /// Ends the connections that others still have to a host that has just booted.
    pub(super) fn reset_stale(&mut self, scheduler: &mut Scheduler, host: HostId) {
        for to in (0..self.links.len()).flat_map(|link| LinkEnd { link, side: Side::Dialler }.both()) {
            if self.pid(to.other()).host == host && !self.end(to).is_closed {
                let delay = scheduler.between(Duration::ZERO..HEARTBEAT);
                self.inject_end(scheduler, to, delay);
            }
        }
    }

    fn inject_end(&mut self, scheduler: &mut Scheduler, to: LinkEnd, delay: Duration) {
        self.topology_in_flight += 1;
        scheduler.after(delay, Event::Arrive(to, Class::Urgent, Payload::End));
    }

    // Sending.

    /// Sends a payload from one end of a connection to the other.
    pub(super) fn send(&mut self, scheduler: &mut Scheduler, from: LinkEnd, class: Class, payload: Payload) {
        let to = from.other();
        if self.end(from).is_closed || self.end(to).is_closed {
            return;
        }
        if payload.is_topology() {
            self.topology_in_flight += 1;
            self.note_topology_change(scheduler.now());
        }
        self.shape(scheduler, to, class, payload);
    }

    /// Applies the rule of its route to a payload that has passed any bottleneck.
    fn propagate(&mut self, scheduler: &mut Scheduler, to: LinkEnd, class: Class, payload: Payload) {
        let (sender, receiver) = self.route_to(to);
        match *self.routes.verdict(sender, receiver) {
            Verdict::Drop => self.end_mut(to).stalled.push_back((class, payload)),
            Verdict::Lose(share) if class == Class::Bulk && !payload.is_control() && scheduler.chance(share) => {
                self.lose(&payload);
            }
            Verdict::Throttle(rate) => self.throttle(scheduler, to, class, payload, rate),
            _ => self.enqueue(scheduler, to, class, payload),
        }
    }

    /// Schedules an arrival behind those of the same class, or behind all if the payload opens or closes the link.
    fn enqueue(&mut self, scheduler: &mut Scheduler, to: LinkEnd, class: Class, payload: Payload) {
        let (sender, receiver) = self.route_to(to);
        let earliest = scheduler.now() + self.routes.delay(scheduler, sender, receiver);
        let busy = &mut self.end_mut(to).busy;
        if payload.is_control() {
            *busy = [earliest.max(busy[0]).max(busy[1]); 2];
        }
        busy[class as usize] = earliest.max(busy[class as usize]);
        scheduler.at(busy[class as usize], Event::Arrive(to, class, payload));
    }

    /// Schedules an arrival over a line that carries `rate` bytes a second.
    fn throttle(&mut self, scheduler: &mut Scheduler, to: LinkEnd, class: Class, payload: Payload, rate: u64) {
        let (now, bytes) = (scheduler.now(), payload.size() as u64 + OVERHEAD);
        let takes = |bytes: u64| Duration::from_micros(bytes * 1_000_000 / rate);
        let end = &mut self.links[to.link].ends[to.side as usize];
        let (backlog, is_bulk) = (end.backlog(rate, now), class == Class::Bulk && !payload.is_control());
        if is_bulk && backlog + bytes > QUEUE_LIMIT {
            return self.lose(&payload);
        }
        let ahead = end.busy[Class::Bulk as usize].saturating_duration_since(now);
        let waits = if is_bulk { ahead } else { ahead.min(takes(KERNEL)) };
        let when = (now + waits + takes(bytes)).max(end.busy[class as usize]);
        end.busy[class as usize] = when;
        self.throttled_until = self.throttled_until.max(when);
        if payload.is_control() {
            return self.enqueue(scheduler, to, class, payload);
        }
        if backlog > HIGH_WATER && !std::mem::replace(&mut end.is_backlogged, true) {
            scheduler.after(TIMEOUT, Event::Backlog(to, rate));
        }
        scheduler.at(when, Event::Arrive(to, class, payload));
    }

    /// Returns true if the queue towards an end is still long, and drains so slowly that the sender gives up.
    pub(super) fn check_backlog(&mut self, to: LinkEnd, rate: u64, now: Instant) -> bool {
        self.end_mut(to).is_backlogged = false;
        rate * (TIMEOUT * MAX_TIMEOUT_FACTOR).as_secs() < PROGRESS && self.end(to).backlog(rate, now) > HIGH_WATER
    }

    /// Sends what a partition has stalled, if it has healed.
    fn retransmit(&mut self, scheduler: &mut Scheduler, to: LinkEnd) {
        let (sender, receiver) = self.route_to(to);
        if self.end(to).stalled.is_empty() || !self.routes.passes(sender, receiver) {
            return;
        }
        // The sender's retransmission timer has to fire first.
        let again = scheduler.now() + scheduler.between(Duration::ZERO..Duration::from_millis(200));
        let end = self.end_mut(to);
        end.busy = end.busy.map(|busy| busy.max(again));
        for (class, payload) in end.take_stalled() {
            self.enqueue(scheduler, to, class, payload);
        }
    }

    // Receiving.

    /// Returns a payload that has arrived, unless a partition began while it was in flight.
    pub(super) fn arrive(&mut self, to: LinkEnd, class: Class, payload: Payload) -> Option<Payload> {
        let (sender, receiver) = self.route_to(to);
        if self.routes.passes(sender, receiver) {
            self.count_arrival(to, payload.size());
            return Some(payload);
        }
        // It goes ahead of whatever was sent during the partition.
        let end = self.end_mut(to);
        end.stalled.insert(end.caught, (class, payload));
        end.caught += 1;
        None
    }

    /// Takes a payload off the wire. Returns true if the end is in a state to read it.
    pub(super) fn receive(&mut self, at: LinkEnd, payload: &Payload, now: Instant) -> bool {
        self.discard(payload);
        if payload.is_topology() {
            self.note_topology_change(now);
        }
        let end = self.end(at);
        !end.is_closed && (!end.is_reset || matches!(payload, Payload::End)) && (end.is_up || payload.is_early())
    }

    /// Notes that a payload is no longer in flight.
    pub(super) fn discard(&mut self, payload: &Payload) {
        self.topology_in_flight -= usize::from(payload.is_topology());
    }

    fn lose(&mut self, payload: &Payload) {
        self.discard(payload);
        self.count("(lost)", 1);
    }

    pub(super) fn note_topology_change(&mut self, now: Instant) {
        self.topology_changed_at = now;
    }

    pub(super) fn count(&mut self, kind: &'static str, messages: usize) {
        *self.counters.messages.entry(kind).or_default() += messages as u64;
    }

    pub(super) fn count_bytes(&mut self, bytes: usize) {
        self.counters.bytes += bytes as u64;
    }

    pub(super) fn count_arrival(&mut self, at: LinkEnd, bytes: usize) {
        let route = self.route_to(at);
        *self.counters.traffic.entry(route).or_default() += bytes as u64 + OVERHEAD;
    }

    pub(super) fn reset_counters(&mut self) {
        self.counters = Counters::default();
    }

    // Queries.

    /// Returns true if the other end has closed the connection, so that only what it left behind can still arrive.
    pub(super) fn is_read_closed(&self, at: LinkEnd) -> bool {
        self.end(at.other()).is_closed
    }

    pub(super) fn routes(&self) -> &Routes {
        &self.routes
    }

    pub(super) fn counters(&self) -> &Counters {
        &self.counters
    }

    pub(super) fn throttled_until(&self) -> Instant {
        self.throttled_until
    }

    /// Returns true if messages may currently be lost or very late.
    pub(super) fn is_lossy(&self, now: Instant) -> bool {
        let is_lossy = |verdict: &Verdict| matches!(verdict, Verdict::Lose(_) | Verdict::Throttle(_) | Verdict::Far(_));
        let is_thin = now < self.throttled_until || !self.bottlenecks.is_empty();
        self.is_patient || is_thin || self.routes.verdicts().any(is_lossy)
    }

    /// Returns the process that owns an end.
    pub(super) fn pid(&self, end: LinkEnd) -> Pid {
        self.end(end).pid
    }

    /// Returns the identity of the process at the opposite end.
    pub(super) fn remote(&self, end: LinkEnd) -> &Rc<PeerInfo> {
        &self.end(end.other()).info
    }

    /// Returns the member that the dialler meant to reach.
    pub(super) fn expected(&self, end: LinkEnd) -> Option<PeerId> {
        self.links[end.link].expected
    }

    /// Returns true if this end waits for the outcome of `dial`.
    pub(super) fn awaits(&self, end: LinkEnd, dial: DialId) -> bool {
        end.side == Side::Dialler && self.links[end.link].dial == Some(dial)
    }

    /// Returns the sending and the receiving host of what travels towards an end.
    fn route_to(&self, to: LinkEnd) -> (HostId, HostId) {
        (self.pid(to.other()).host, self.pid(to).host)
    }

    fn end(&self, end: LinkEnd) -> &End {
        &self.links[end.link].ends[end.side as usize]
    }

    fn end_mut(&mut self, end: LinkEnd) -> &mut End {
        &mut self.links[end.link].ends[end.side as usize]
    }
}
