//! Crews whose members serve guests and gateway clients.

#![cfg(test)]

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, until_voters};
use mesh_tests::{Launch, Peer};
use serde_json::json;

use super::Crew;

impl Crew {
    /// Starts members with a page and a gateway. The first leads.
    pub(super) fn of_hosts(names: &[&str]) -> Self {
        let mut crew = Self::of(&[]);
        names.iter().for_each(|name| _ = crew.start_with(name, &[]));
        until_voters(&crew.mesh, names.len() as u64);
        crew.mesh.all_linked();
        crew
    }

    pub(super) fn host(&self, name: &str) -> Launch {
        self.launch(name).with("--data-dir", self.path(name).display()).with("--web", 0).with("--gateway", 0)
    }

    pub(super) fn start_with(&mut self, name: &str, options: &[&str]) -> &Peer {
        let peer = self.mesh.start(options.iter().copied().fold(self.host(name), Launch::switch));
        peer.ready();
        peer
    }

    /// Lets a member leave, and waits until the others know.
    pub(super) fn leave(&self, name: &str) {
        let id = self.mesh.peer(name).id();
        self.mesh.peer(name).leave();
        self.mesh.all("it has left", |peer| !peer.view().members.contains_key(&id));
    }

    /// Admits a guest at a member, and waits until all members know them.
    pub(super) fn guest(&self, host: &str, name: &str) -> Visitor {
        let guest = Visitor::owner(self.mesh.peer(host)).user(name);
        for peer in self.mesh.live() {
            peer.meets(name);
            eventually("the guest is known", || guest.at(peer).get("/files/none").status != 401);
        }
        guest
    }

    /// Waits until a member has just these files, both in its list and on its disk.
    pub(super) fn until_files(&self, name: &str, wanted: &[&str]) {
        let is_wanted = |id: &str| wanted.contains(&id);
        eventually(&format!("{name} has the files {wanted:?}"), || {
            let space = self.mesh.peer(name).ask(json!({"do": "files"}));
            let listed = space["files"].as_array().unwrap();
            let stored = self.path(name).join("files").read_dir().into_iter().flatten().flatten();
            let stored: Vec<_> = stored.map(|entry| entry.path()).filter(|path| path.extension().is_none()).collect();
            (listed.len(), stored.len(), space["used"] == 0) == (wanted.len(), wanted.len(), wanted.is_empty())
                && listed.iter().all(|file| is_wanted(file["id"].as_str().unwrap()))
        });
    }
}
