//! Carries requests to the leader, serves them there, and carries the responses back.
//!
//! Only the leader may change the roster of members and their users. So if Ana wants another name, her member sends the
//! leader a request. If Ben, who runs no member, connects to a member's gateway, that member sends a claim to have him
//! listed. A program that embeds a member can send requests of its own, which the leader's program answers.
//!
//! The asking member may be the leader itself. A peer has no link to itself, so each step here either sends a message
//! or calls the method that would have received it. The modules `requests` and `users` decide when to ask and to ask
//! again.

use overlay::PeerId;

use super::Engine;
use crate::group::admission::{self, RefusedUser};
use crate::group::requests::{self, Asked};
use crate::message::{Claim, Message, Request, Response, Unserved};

impl Engine {
    /// Sends the leader the claims that are due, and the requests that it has not received yet.
    ///
    /// Returns true if there was anything to send.
    pub(crate) fn send_to_leader(&mut self) -> bool {
        // A leader ignores the claims and requests of a peer that is not a member.
        let leader = if self.membership.is_member() { self.members.election().leader() } else { None };
        // The claims are polled even without a leader, because that is also how they time out.
        let claims = self.users.poll_claims(leader, &mut self.members, &mut self.cx);
        let Some(leader) = leader else { return false };
        let mut has_sent = !claims.is_empty();
        if !claims.is_empty() {
            if leader == self.members.me().id {
                self.apply_claims(leader, claims);
            } else {
                self.cx.outbox.send(leader, Message::Claims(claims));
            }
        }
        for (id, request) in self.requests.for_leader(leader, self.cx.now.instant) {
            has_sent = true;
            if leader == self.members.me().id {
                self.serve(leader, id, &request);
            } else {
                self.cx.outbox.send(leader, Message::Request(id, request));
            }
        }
        has_sent
    }

    /// Applies the claims of the member `home` about its users to the roster, if this peer leads.
    pub(super) fn apply_claims(&mut self, home: PeerId, claims: Vec<(PeerId, Claim)>) {
        let refused = admission::follow_claims(&mut self.members, home, claims, &mut self.cx);
        self.drain_members();
        // Only a refusal needs an answer, because the home sees a success in the roster.
        for RefusedUser { user, name, refusal } in refused {
            if home == self.members.me().id {
                self.users.handle_refused(user, &name, refusal, &mut self.members, &mut self.cx);
            } else {
                self.cx.outbox.send(home, Message::Refused { user, name, refusal });
            }
        }
    }

    /// Serves a request, if this peer leads. Otherwise it stays silent, and the sender asks the next leader.
    pub(super) fn serve(&mut self, from: PeerId, id: u64, request: &Request) {
        if !self.members.election().is_leader() {
            return;
        }
        let asked = Asked { from, id };
        if let Request::Remove(name) = request
            && !self.may_remove(asked, name)
        {
            // This answer makes the sender ask again a moment later.
            return self.respond(from, id, Response::Done(Err(Unserved::NoQuorum)));
        }
        // A program's request starts only with a fencing token, by which others can refuse a late write from an earlier
        // leader. There is none without a quorum. A leader that is handing over withholds it, because the handover
        // waits for running requests and should get no new ones. The sender asks the successor instead.
        let is_handing_over = self.layers.handover.is_pending() || self.membership.is_leaving();
        let fence = if is_handing_over { None } else { self.layers.fence(&self.members, &self.cx) };
        let response = requests::serve(asked, request, fence, &mut self.replies, &mut self.members, &mut self.cx);
        // There is no response yet if the leader's program has to answer first, or if the request is left to the next
        // leader.
        if let Some(response) = response {
            self.drain_members();
            self.respond(from, id, response);
        }
    }

    /// Sends a response to the requester, which may be this peer.
    pub(crate) fn respond(&mut self, to: PeerId, id: u64, response: Response) {
        if to == self.members.me().id {
            self.requests.handle_response(to, id, response, &mut self.cx);
        } else if self.members.peers().reaches(to) {
            // Edits of the roster go first, so that Ana's member has her new name when it hears that she was renamed.
            self.membership.publish(&mut self.members, &mut self.cx);
            self.cx.outbox.send(to, Message::Response(id, response));
        }
    }
}
