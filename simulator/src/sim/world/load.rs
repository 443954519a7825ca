//! Limited bandwidth, and the steady load that fills it.

use std::time::Duration;

use super::World;
use crate::sim::event::Event;
use crate::sim::ids::{Access, HostId};
use crate::sim::plan::Load;

impl World {
    /// Limits an uplink or a downlink to `rate` bytes a second, until the network [heals](Self::heal).
    pub fn limit(&mut self, access: Access, rate: u64) {
        self.log(format_args!("{access:?} carries {rate} bytes a second"));
        self.network.limit(access, rate);
        self.note_loss();
    }

    /// [Limits](Self::limit) both the uplink and the downlink of a host.
    pub fn thin(&mut self, host: HostId, rate: u64) {
        self.limit(Access::Uplink(host), rate);
        self.limit(Access::Downlink(host), rate);
    }

    /// Keeps new members of a group with fixed voters from trimming their logs, so that a load leaves a backlog.
    pub fn keep_whole_logs(&mut self) {
        self.processes.keeps_whole_log = true;
    }

    /// Starts a load, which goes on in the background while time passes.
    pub fn start_load(&mut self, load: Load) {
        self.log(format_args!("{load:?}"));
        self.scheduler.after(Duration::ZERO, Event::Load(load, self.load_generation));
    }

    /// Stops all loads.
    pub fn stop_loads(&mut self) {
        self.load_generation += 1;
    }

    /// Returns the bytes that a host has received since the counters were [reset](Self::forget_counts).
    pub fn received_by(&self, host: HostId) -> u64 {
        self.counters().traffic.iter().filter(|((_, to), _)| *to == host).map(|(_, bytes)| bytes).sum()
    }

    /// Returns the bytes that others have received from a host since then.
    pub fn sent_by(&self, host: HostId) -> u64 {
        self.counters().traffic.iter().filter(|((from, _), _)| *from == host).map(|(_, bytes)| bytes).sum()
    }

    pub(super) fn continue_load(&mut self, load: Load, generation: u32) {
        if generation == self.load_generation {
            self.say(load.host, load.bytes);
            self.scheduler.after(load.every, Event::Load(load, generation));
        }
    }
}
