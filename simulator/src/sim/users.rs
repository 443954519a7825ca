//! The users of gateways: they come and go, and say something, as a gateway does it for them.

use group::{Direct, Group, Name};
use history::MessageId;
use overlay::{PeerId, Unreachable};

use super::mutation::Mutation;
use super::world::World;
use super::{HEARTBEAT, Place};
use crate::invariants::authors::Said;

impl World {
    /// Somebody wants to use a gateway. Some of the names are peers' as well.
    pub fn admit_user(&mut self, place: Place, name: u8) {
        let name = if name < 2 { format!("p{name}") } else { format!("guest{name}") };
        self.admit_user_as(place, &name);
    }

    /// Somebody wants to use a gateway, under a name.
    ///
    /// # Panics
    ///
    /// If that is none.
    pub fn admit_user_as(&mut self, place: Place, name: &str) {
        if self.speaker(place).is_none() {
            return;
        }
        self.next_request += 1;
        let name: Name = name.parse().expect("a short word");
        self.act(format_args!("{name} comes to the gateway of {place}"));
        let Some((home, run)) = self.peer(place).map(|peer| (peer.info.id, peer.info.incarnation)) else { return };
        let id = group::user_id(home, self.next_request << 16);
        self.invariants.note_user(id, home, run);
        self.command(place, |group, now| group.admit_user(id, name, now));
        self.carry_out(place);
    }

    /// Somebody who uses a gateway is gone.
    pub fn drop_user(&mut self, place: Place) {
        let user = self.speaker(place).and_then(|_| self.mind(place)?.own_users().next());
        user.into_iter().for_each(|user| self.dismiss(place, user));
    }

    fn dismiss(&mut self, place: Place, user: PeerId) {
        self.act(format_args!("somebody leaves the gateway of {place}"));
        self.command(place, |group, now| group.drop_user(user, Unreachable::Left, now));
        self.carry_out(place);
    }

    /// One of the users of a process asks for another name. Some of the names are in use.
    pub fn rename(&mut self, place: Place, number: usize) {
        const NAMES: [&str; 7] = ["p0", "p1", "guest2", "guest3", "nick", "Nick", "nora"];
        let Some(group) = self.mind(place).filter(|group| group.is_member()) else { return };
        let users =
            [group.me().id].into_iter().chain(group.own_users()).filter(|user| group.user_name(*user).is_some());
        let (users, name) = (users.collect::<Vec<_>>(), NAMES[number % NAMES.len()]);
        let (user, wanted) = (users[number / NAMES.len() % users.len()], name.parse().expect("a short word"));
        let Some(id) = self.begin_request(place) else { return };
        self.act(format_args!("{user} of {place} wants to be called {name}"));
        self.command(place, |group, now| group.rename(id, user, wanted, now));
        self.carry_out(place);
    }

    /// The users of gateways that are members and can say something, each with the place of its host.
    pub fn users(&self) -> Vec<(Place, PeerId)> {
        let hosts = self.running().into_iter().filter(|place| self.speaker(*place).is_some());
        let users = |place: Place| {
            let mind = self.mind(place).into_iter();
            mind.flat_map(|mind| mind.own_users().filter(|user| mind.user_name(*user).is_some()))
                .map(move |user| (place, user))
        };
        hosts.flat_map(users).collect()
    }

    /// One of them, by a number.
    pub(super) fn user(&self, number: usize) -> Option<(Place, PeerId)> {
        let users = self.users();
        (!users.is_empty()).then(|| users[number % users.len()])
    }

    /// A user of a gateway says a line to everyone.
    pub fn say_as(&mut self, (place, user): (Place, PeerId), bytes: usize) -> Option<MessageId> {
        let name = self.mind(place)?.user_name(user)?.clone();
        let text = self.line_of(bytes);
        let said = Said { author: user, name, text: text.clone(), to: None, by_user: true, to_user: false };
        let as_host = self.is_mutated(&Mutation::HostSpeaks);
        let id = self.command(place, |group, now| match as_host {
            true => group.say(group.me().id, text, now).ok(),
            false => group.say(user, text, now).ok(),
        })??;
        self.note_line(place, id, said);
        self.carry_out(place);
        Some(id)
    }

    /// A user of a gateway says something to one member alone, by name.
    pub fn msg_as(&mut self, (place, user): (Place, PeerId), to: &str) -> Option<MessageId> {
        let name = self.mind(place)?.user_name(user)?.clone();
        let command = |group: &mut Group, text, now| group.msg(user, to, text, now).ok();
        self.whisper(place, (user, name), true, to, command)
    }

    /// Returns the name of a gateway's user, at its host.
    pub fn user_name(&self, (place, user): (Place, PeerId)) -> Option<String> {
        self.mind(place)?.user_name(user).map(Name::to_string)
    }

    /// Something is to go to a user of a gateway alone: a client that reads what is written to it takes it.
    pub(super) fn hand_over(&mut self, place: Place, direct: &Direct) {
        let Direct { user, sender, ref private } = *direct;
        let Some(run) = self.peer(place).map(|peer| peer.run) else { return };
        let is_here = self.mind(place).is_some_and(|mind| mind.user_name(user).is_some());
        let reads = self.slow_clients == 0.0 || self.draw() >= self.slow_clients;
        let taken = is_here && reads;
        let fits = self.invariants.hear_direct(run, direct, taken);
        self.must(place, fits);
        let id = private.id;
        let known = taken && !self.is_mutated(&Mutation::Unacknowledged);
        self.command(place, |group, _| group.handle_handed(sender, id, known));
        if is_here && !reads {
            self.dismiss(place, user);
        }
    }

    /// Every user of a gateway says a line, and something to its neighbour in the list of members; so does each peer to
    /// each of them.
    pub fn users_talk(&mut self) {
        for user in self.users() {
            let Some(name) = self.user_name(user) else { continue };
            self.say_as(user, 10);
            let members = self.mind(user.0).map(Group::members).unwrap_or_default();
            let next = members.iter().position(|member| member.id == user.1).map(|at| (at + 1) % members.len());
            next.and_then(|next| self.msg_as(user, members[next].name.as_str()));
            for place in self.running() {
                self.msg_to(place, &name);
            }
            self.run(HEARTBEAT / 10);
        }
    }
}
