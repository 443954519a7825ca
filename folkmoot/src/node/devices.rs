//! Tells the member about the browsers of its guests, for the program's web server.
//!
//! Ana may have the chat open on her phone and her laptop. Both devices share one *record* of her private messages and
//! of what she has read. The server connects each device here, passes on what it reports, and asks for the changes of
//! the record, so that a message which she reads on one counts as read on the other.
//!
//! The command that pages people reports its outcome here too.

use chat::Person;
use chat::call::CallId;
use chat::output::ChatAnswer;
use chat::personal::{Changes, Device, Report};
use group::Ended;
use history::MessageId;
use member::Answer;

use super::Node;
use crate::answer::wrong_answer;
use crate::notice::{Notice, Notices};

/// A guest's device, which counts as connected until this is dropped.
#[derive(Debug)]
pub struct Connected {
    person: Person,
    device: Device,
    notices: Notices,
}

impl Drop for Connected {
    fn drop(&mut self) {
        self.notices.send(Notice::Disconnected(self.person, self.device));
    }
}

/// The guests' devices that are connected to one member.
#[derive(Clone, Copy, Debug)]
pub struct Devices<'a> {
    node: &'a Node,
}

impl Node {
    /// Returns the commands about guests' devices.
    #[doc(hidden)]
    pub fn devices(&self) -> Devices<'_> {
        Devices { node: self }
    }
}

impl Devices<'_> {
    /// Notes a guest's device.
    pub async fn connect(self, person: Person, device: Device) -> Result<Connected, Ended> {
        let notices = self.node.users.notices.clone();
        self.node
            .call(move |cx| {
                cx.member.devices().connect(person, device);
                Connected { person, device, notices }
            })
            .await
    }

    /// Returns true if a guest should move to this member, because a further device of theirs connects here.
    pub async fn place_guest(self, person: Person) -> Result<bool, Ended> {
        let asked =
            self.node.ask_member(move |member, request, now| member.devices().place(request, person, now.instant));
        let Answer::Chat(ChatAnswer::Placed { is_here }) = asked.await? else { return Err(wrong_answer()) };
        Ok(is_here)
    }

    /// Returns the changes of a guest's record after each of some versions, all as of one moment.
    pub async fn record_changes<const N: usize>(self, person: Person, after: [u64; N]) -> Result<[Changes; N], Ended> {
        self.node
            .call(move |cx| after.map(|version| cx.member.people().record_changes(person, version).unwrap_or_default()))
            .await
    }

    /// Notes that a guest's device has received the private messages up to this one.
    ///
    /// Unlike [`report_for`](Self::report_for), it waits until that has taken effect. A bot that reconnects at once
    /// could otherwise get an acknowledged message again.
    pub async fn acknowledge(self, person: Person, id: MessageId) -> Result<(), Ended> {
        self.node.call(move |cx| cx.member.handle_report(person, Report::Received(id), cx.now)).await
    }

    /// Passes on what a guest's device reports.
    pub fn report_for(self, person: Person, report: Report) {
        self.node.users.notices.send(Notice::Report(person, report));
    }

    /// Reports the end of a [run](crate::internal::PagerTask::Page).
    pub fn report_paged(self, call: CallId, has_succeeded: bool) {
        self.node.users.notices.send(Notice::Paged(call, has_succeeded));
    }
}
