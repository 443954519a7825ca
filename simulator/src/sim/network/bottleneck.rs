//! A host's uplink or downlink of limited bandwidth, which its connections share packet by packet.

use std::collections::VecDeque;
use std::time::Duration;

use overlay::Class;

use super::{KERNEL, OVERHEAD, QUEUE_LIMIT};
use crate::sim::ids::LinkEnd;
use crate::sim::payload::Payload;

/// The most bytes that one connection sends before the next gets its turn.
const PACKET: u64 = 1_448;

#[derive(Debug, Default)]
pub(super) struct Bottleneck {
    /// Bytes a second.
    pub(super) rate: u64,
    /// True while an event for the next packet is scheduled.
    pub(super) is_busy: bool,
    /// The connections with something to send, in the order of their turns.
    flows: VecDeque<Flow>,
}

/// What waits to travel towards one end of a connection, in the order in which it will arrive.
#[derive(Debug)]
struct Flow {
    to: LinkEnd,
    queue: VecDeque<Segment>,
    bytes: u64,
}

/// A part of a payload. Only the last part carries it, so an urgent frame can overtake most of a long message.
#[derive(Debug)]
pub(super) struct Segment {
    pub(super) to: LinkEnd,
    pub(super) class: Class,
    pub(super) payload: Option<Payload>,
    bytes: u64,
}

/// What one connection sends in its turn.
pub(super) struct Packet {
    pub(super) segments: Vec<Segment>,
    pub(super) takes: Duration,
}

impl Bottleneck {
    /// Queues a payload, or returns it if the connection's queue is full.
    pub(super) fn push(&mut self, to: LinkEnd, class: Class, payload: Payload) -> Option<Payload> {
        let turn = self.flows.iter().position(|flow| flow.to == to).unwrap_or_else(|| {
            self.flows.push_back(Flow { to, queue: VecDeque::new(), bytes: 0 });
            self.flows.len() - 1
        });
        let flow = &mut self.flows[turn];
        let mut bytes = payload.size() as u64 + OVERHEAD;
        if class == Class::Bulk && flow.bytes + bytes > QUEUE_LIMIT {
            return Some(payload);
        }
        flow.bytes += bytes;
        let overtakes = class == Class::Urgent && !payload.is_control();
        let mut at = if overtakes { flow.urgent_position() } else { flow.queue.len() };
        while bytes > PACKET {
            flow.queue.insert(at, Segment { to, class, payload: None, bytes: PACKET });
            bytes -= PACKET;
            at += 1;
        }
        flow.queue.insert(at, Segment { to, class, payload: Some(payload), bytes });
        None
    }

    /// Takes the next packet, unless all queues are empty.
    pub(super) fn pop(&mut self) -> Option<Packet> {
        let mut flow = self.flows.pop_front()?;
        let mut segments = Vec::new();
        let mut bytes = 0;
        while flow.queue.front().is_some_and(|next| bytes + next.bytes <= PACKET) {
            bytes += flow.queue[0].bytes;
            segments.extend(flow.queue.pop_front());
        }
        flow.bytes -= bytes;
        if !flow.queue.is_empty() {
            self.flows.push_back(flow);
        }
        Some(Packet { segments, takes: Duration::from_micros(bytes * 1_000_000 / self.rate) })
    }

    /// Removes what waits to travel towards an end.
    pub(super) fn take(&mut self, to: LinkEnd) -> VecDeque<Segment> {
        let turn = self.flows.iter().position(|flow| flow.to == to);
        turn.and_then(|turn| self.flows.remove(turn)).map(|flow| flow.queue).unwrap_or_default()
    }

    /// Returns about how long an urgent frame towards an end would wait.
    pub(super) fn urgent_delay(&self, to: LinkEnd) -> Duration {
        let ahead = self.flows.iter().find(|flow| flow.to == to).map_or(0, |flow| flow.bytes.min(KERNEL));
        let shared: u64 = self.flows.iter().map(|flow| flow.bytes.min(ahead)).sum();
        Duration::from_micros(shared * 1_000_000 / self.rate)
    }

    pub(super) fn carries(&self, to: LinkEnd) -> bool {
        self.flows.iter().any(|flow| flow.to == to)
    }
}

impl Flow {
    /// Returns the position behind the bytes that the kernel already has, and behind all other urgent frames.
    fn urgent_position(&self) -> usize {
        let mut ahead = 0;
        let can_be_overtaken = |segment: &Segment| {
            ahead += segment.bytes;
            ahead > KERNEL && segment.class == Class::Bulk
        };
        self.queue.iter().position(can_be_overtaken).unwrap_or(self.queue.len())
    }
}
