//! Issues one-time invitations, and keeps them in the data directory.
//!
//! An ordinary invitation contains the group's secret, so it works for whoever finds it. A one-time invitation contains
//! only a *ticket*, a random secret that the issuing member exchanges once for the real one. Suppose that Ben uses his,
//! and Ana's member then restarts. It must remember that the ticket is spent, so Ben gets the secret only after the
//! file `tickets` says so.
//!
//! Each line of that file has a ticket's state and then the ticket. The task that writes it also writes the file
//! `roll`, the list of the ids that the secret still admits after a removal.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::FutureExt as _;
use futures::channel::oneshot;
use overlay::wording::LEADER;
use secure::{Invitation, InviteError, Secret, Zeroizing};
use thiserror::Error;
use tracing::warn;
use transport::{Mesh, Ticket, TicketState, runtime};

use crate::admission::private_file::{self, PrivateFile, PrivateFileError};
use crate::admission::roll_file;

const LOG_TARGET: &str = "node::admission::tickets";

/// The longest such file in bytes: 128 tickets of at most 100 bytes, and a comment.
const MAX_BYTES: usize = 16 * 1024;

/// The reasons why there is no one-time invitation.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum InviteOnceError {
    /// The group has no secret to hand out.
    #[error("this group has no secret, so nobody needs an invitation: `{LEADER}` is enough")]
    Open,
    /// Too many such invitations are open.
    #[error("too many one-time invitations are open: wait until somebody uses one, or until one expires")]
    Full,
    /// The name of the group does not fit.
    #[error(transparent)]
    Invitation(#[from] InviteError),
}

/// Makes an invitation that lets one newcomer in through this member.
pub(crate) fn invite(mesh: &Mesh, group: &str, lifetime: Duration) -> Result<Invitation, InviteOnceError> {
    let gives = mesh.secret_for_invitations().id();
    if gives == Secret::open().id() {
        return Err(InviteOnceError::Open);
    }
    let secret = Secret::random();
    let me = mesh.me();
    let invitation = Invitation::once(group, secret.clone(), me.id, mesh.addresses())?;
    let ticket = Ticket { secret, state: TicketState::Open { left: lifetime, gives } };
    if mesh.add_ticket(ticket) { Ok(invitation) } else { Err(InviteOnceError::Full) }
}

/// Restores the tickets of the last run, and keeps their file and that of the roll up to date until the mesh (the
/// member's links) has closed. Returns a channel that closes after the last write.
pub(crate) async fn keep(directory: PathBuf, mesh: Mesh) -> oneshot::Receiver<()> {
    mesh.require_saved_tickets();
    let path = directory.join("tickets");
    let file = path.clone();
    match on_a_thread(&path, move || restore(&file)).await {
        Ok(tickets) => tickets.into_iter().for_each(|ticket| _ = mesh.add_ticket(ticket)),
        Err(error) => warn!(target: LOG_TARGET, %error, "earlier one-time invitations no longer work"),
    }
    let (running, ended) = oneshot::channel();
    runtime::spawn_on_event_loop(save_changes(path, roll_file::path(&directory), mesh).map(|()| drop(running)));
    ended
}

/// Writes both files after each change, and once more when the mesh closes.
async fn save_changes(path: PathBuf, roll_path: PathBuf, mesh: Mesh) {
    let mut goes_on = true;
    let mut has_failed = false;
    while goes_on {
        goes_on = mesh.tickets_changed().await;
        let file = path.clone();
        let roll_path = roll_path.clone();
        let save = |tickets: Vec<Ticket>| {
            let roll = mesh.roll();
            on_a_thread(&path, move || {
                roll_file::write(&roll_path, roll.as_ref()).and_then(|()| write(&file, &tickets))
            })
        };
        let saved = mesh.save_tickets(save).await;
        // The bearer of a ticket keeps asking, and each question causes another attempt. So only the first failure in a
        // row is logged.
        if !has_failed && let Err(error) = &saved {
            warn!(target: LOG_TARGET, %error, "one-time invitations admit nobody until their file can be written");
        }
        has_failed = saved.is_err();
    }
}

/// Runs work on a file on another thread, because the disk may be slow. `path` names the file in an error.
pub(crate) async fn on_a_thread<T: Send + 'static>(
    path: &Path,
    work: impl FnOnce() -> Result<T, PrivateFileError> + Send + 'static,
) -> Result<T, PrivateFileError> {
    let done = runtime::spawn_blocking(work).await;
    done.unwrap_or_else(|source| Err(PrivateFileError::System { path: path.to_owned(), source }))
}

/// Reads the tickets of the last run.
fn restore(path: &Path) -> Result<Vec<Ticket>, PrivateFileError> {
    if !path.exists() {
        return Ok(Vec::new());
    }
    private_file::reclaim(path);
    let text = PrivateFile::open(path)?.read(MAX_BYTES)?;
    Ok(text.lines().filter_map(|line| read(line, unix_time())).collect())
}

/// Replaces the file. Most members never issue such an invitation, and get no file.
fn write(path: &Path, tickets: &[Ticket]) -> Result<(), PrivateFileError> {
    if tickets.is_empty() && !path.exists() {
        return Ok(());
    }
    // A string that grew would leave copies behind.
    let mut text = Zeroizing::new(String::with_capacity(MAX_BYTES));
    text.push_str(
        "# One-time invitations. An open one: seconds left, Unix time of its end, id of the secret, ticket.\n",
    );
    for Ticket { secret, state } in tickets {
        let state = match state {
            TicketState::Open { left, gives } => {
                let left = left.as_secs();
                format!("{left} {} {gives}", unix_time().saturating_add(left))
            }
            TicketState::Used => "used".into(),
            TicketState::Expired => "expired".into(),
        };
        [&state, " ", &secret.to_text(), "\n"].into_iter().for_each(|part| text.push_str(part));
    }
    if fs::exists(path).unwrap_or(false) {
        private_file::replace(path, &text)
    } else {
        private_file::create(path, &text)
    }
}

/// Reads a line of the file at a Unix time. The clock of the system also counts while no member runs. It may be wrong,
/// so a ticket never has more time than before.
fn read(line: &str, now: u64) -> Option<Ticket> {
    // The ticket itself is the last two words of the line, and the state is all before them.
    let state = line.rsplitn(3, ' ').nth(2)?;
    let secret = line[state.len()..].trim_start().parse().ok()?;
    let state = match state.split(' ').collect::<Vec<_>>()[..] {
        ["used"] => TicketState::Used,
        [left, until, gives] => {
            let left: u64 = left.parse().ok()?;
            let until: u64 = until.parse().ok()?;
            let left = Duration::from_secs(left.min(until.saturating_sub(now)));
            TicketState::Open { left, gives: gives.parse().ok()? }
        }
        // Earlier versions did not note the secret of the group, which may have changed since.
        _ => TicketState::Expired,
    };
    Some(Ticket { secret, state })
}

/// Returns the seconds since 1970.
fn unix_time() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tickets_come_back_from_their_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("tickets");
        write(&path, &[]).unwrap();
        assert!(!path.exists(), "most members never invite anybody so");
        let (left, gives) = (Duration::from_secs(7), Secret::random().id());
        let states = [TicketState::Open { left, gives }, TicketState::Used, TicketState::Expired];
        let tickets = states.map(|state| Ticket { secret: Secret::random(), state });
        for _ in 0..2 {
            write(&path, &tickets).unwrap();
        }
        let text = PrivateFile::open(&path).unwrap().read(MAX_BYTES).unwrap();
        // A clock that was set back gives no more time.
        let found = text.lines().filter_map(|line| read(line, 0)).map(|ticket| (ticket.secret.id(), ticket.state));
        assert_eq!(found.collect::<Vec<_>>(), tickets.map(|ticket| (ticket.secret.id(), ticket.state)));
        assert_eq!(restore(&path).unwrap().len(), 3);
    }

    #[test]
    fn a_ticket_ages_while_its_member_is_away() {
        let (ticket, gives) = (Secret::random().to_text(), Secret::random().id());
        let state = |line: &str, now| read(&format!("{line} {}", *ticket), now).map(|ticket| ticket.state);
        let open = |left| Some(TicketState::Open { left: Duration::from_secs(left), gives });
        let line = format!("60 1000 {gives}");
        assert_eq!([990, 2000].map(|now| state(&line, now)), [10, 0].map(open));
        // Lines of earlier versions.
        let states = ["60", "used", "expired"].map(|line| state(line, 0).unwrap());
        assert_eq!(states, [TicketState::Expired, TicketState::Used, TicketState::Expired]);
    }
}
