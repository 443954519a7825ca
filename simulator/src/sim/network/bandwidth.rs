//! Passes the traffic of hosts with limited bandwidth through their [`Bottleneck`]s.

use std::time::Duration;

use overlay::Class;

use super::Network;
use super::bottleneck::{Bottleneck, Segment};
use crate::sim::event::Event;
use crate::sim::ids::{Access, LinkEnd};
use crate::sim::payload::Payload;
use crate::sim::scheduler::Scheduler;

impl Network {
    /// Sets a bandwidth in bytes a second. It applies to what is already queued, too.
    pub(crate) fn limit(&mut self, access: Access, rate: u64) {
        self.bottlenecks.entry(access).or_default().rate = rate;
    }

    /// Removes all limits, and sends what was queued behind them.
    pub(crate) fn lift_limits(&mut self, scheduler: &mut Scheduler) {
        for mut bottleneck in std::mem::take(&mut self.bottlenecks).into_values() {
            while let Some(packet) = bottleneck.pop() {
                self.forward(scheduler, packet.segments);
            }
        }
    }

    /// Sends the next packet through a bottleneck.
    pub(crate) fn transmit(&mut self, scheduler: &mut Scheduler, access: Access) {
        let Some(bottleneck) = self.bottlenecks.get_mut(&access) else { return };
        let packet = bottleneck.pop();
        bottleneck.is_busy = packet.is_some();
        if let Some(packet) = packet {
            scheduler.after(packet.takes, Event::Transmit(access));
            self.forward(scheduler, packet.segments);
        }
    }

    /// Queues a payload at the narrower of the sender's uplink and the receiver's downlink, if either is limited.
    pub(super) fn shape(&mut self, scheduler: &mut Scheduler, to: LinkEnd, class: Class, payload: Payload) {
        let (sender, receiver) = self.route_to(to);
        let way = [Access::Uplink(sender), Access::Downlink(receiver)];
        let limited = self.bottlenecks.iter_mut().filter(|(access, _)| way.contains(access));
        // A connection stays where it has a queue, so that a change of rates reorders nothing.
        let Some((access, bottleneck)) = limited.min_by_key(|(_, it)| (!it.carries(to), it.rate)) else {
            return self.propagate(scheduler, to, class, payload);
        };
        if !std::mem::replace(&mut bottleneck.is_busy, true) {
            scheduler.after(Duration::ZERO, Event::Transmit(*access));
        }
        if let Some(refused) = bottleneck.push(to, class, payload) {
            self.lose(&refused);
        }
    }

    /// Drops the messages that are queued for a connection that closes. Its farewell and its end still travel.
    pub(super) fn drop_queued(&mut self, end: LinkEnd) {
        let mut dropped = Vec::new();
        for bottleneck in self.bottlenecks.values_mut() {
            for segment in end.both().map(|to| Bottleneck::take(bottleneck, to)).into_iter().flatten() {
                dropped.extend(match segment.payload {
                    Some(payload) if payload.is_control() => bottleneck.push(segment.to, segment.class, payload),
                    other => other,
                });
            }
        }
        dropped.iter().for_each(|payload| self.discard(payload));
    }

    fn forward(&mut self, scheduler: &mut Scheduler, segments: Vec<Segment>) {
        for Segment { to, class, payload, .. } in segments {
            match payload {
                Some(payload) if self.end(to).is_closed => self.discard(&payload),
                Some(payload) => self.propagate(scheduler, to, class, payload),
                None => {}
            }
        }
    }
}
