//! The first start of a member that was invited.
//!
//! An invitation has the addresses of the member that made it, usually its id, and either the group's secret or a
//! one-time ticket. Before the newcomer joins, [`Guest::enter()`] exchanges the ticket for the secret, or checks that
//! the inviter is the one who answers. The secret then goes into a file, so that the next start needs no invitation.
//!
//! A ticket works only once. So the newcomer first checks that its ports and its directory are free, and saves the
//! secret as soon as it has it. Otherwise a start that fails would leave it with neither.

use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use folkmoot::{Address, Config, PeerId, Secret, SecretFile, SecretFileError, Secrets, StartError};
use secure::{Identity, Invitation};
use transport::runtime::sleep;
use transport::{DialError, ListenError, Refusal};

use super::former_secrets;
use super::probe::{first_answer, who_is_at};
use crate::logs::diagnostics;
use crate::process::exit::Failure;

/// The pause before the next search for the member that invited.
const RETRY: Duration = Duration::from_millis(250);

/// The longest wait for one answer, in timeouts: as long as a link may take.
const MAX_TIMEOUTS: u32 = 4;

/// A newcomer with an invitation.
#[derive(Clone, Debug)]
pub(crate) struct Guest {
    invitation: Invitation,
    /// The file for the secret of the group.
    pub(crate) secret_file: Option<PathBuf>,
    /// The identity that shows a one-time invitation. Only this one gets a second answer.
    identity: Identity,
}

impl Guest {
    pub(crate) fn new(invitation: Invitation, secret_file: Option<PathBuf>) -> Self {
        Self { invitation, secret_file, identity: Identity::random() }
    }

    /// Creates a guest with a lasting identity, which can show a one-time invitation again after a crash.
    pub(crate) fn returning(invitation: Invitation, identity: Identity) -> Self {
        Self { invitation, secret_file: None, identity }
    }

    /// Gets the secret of the group if the invitation lacks it, and makes sure that the member that invited answers. If
    /// the invitation lets nobody in any more, a secret from an earlier start may.
    ///
    /// # Errors
    ///
    /// Somebody else used the invitation, it has expired, or the member that invited does not answer. A one-time
    /// invitation stays unused if the member could not start here.
    pub(crate) async fn enter(&self, config: &mut Config) -> Result<(), Failure> {
        let refused = if self.invitation.is_once() {
            check_place(config)?;
            match self.redeem(config).await {
                Ok(secret) => {
                    config.secrets = Secrets::new(secret);
                    // The start may still fail, and the next one needs the secret. If there is no file, `keep` says so.
                    let _ = self.secret_file.as_ref().map(|path| write(path, config));
                    return Ok(());
                }
                Err(refused @ Failure::Ticket(_)) => refused,
                Err(error) => return Err(error),
            }
        } else {
            match meet(&self.invitation, config).await {
                Err(refused) if is_not_let_in(&refused) => refused,
                met => return met,
            }
        };
        let Some(Ok(saved)) = self.secret_file.as_ref().map(SecretFile::open) else { return Err(refused) };
        config.secrets = saved.secrets().clone();
        meet(&self.invitation, config).await.map_err(|_| refused)
    }

    /// Exchanges a one-time invitation for the secret of the group.
    pub(crate) async fn redeem(&self, config: &Config) -> Result<Secret, Failure> {
        let shown =
            ask(&self.invitation, config, async |address, limit| match self.show_ticket(address, limit).await {
                Ok((by, secret)) if Some(by) == self.invitation.inviter() => Ok(Ok(secret)),
                Ok((by, _)) => {
                    Ok(Err(Failure::OtherInviter { address: address.clone(), name: format!("the member {by}") }))
                }
                Err(DialError::Refused(why @ (Refusal::InvitationUsed | Refusal::InvitationExpired))) => {
                    Ok(Err(Failure::Ticket(why.to_string())))
                }
                Err(error) => Err(error),
            });
        shown.await.map_err(|failure| match is_not_let_in(&failure) {
            true => Failure::Ticket("nobody at the invitation's addresses knows this invitation any more".into()),
            false => failure,
        })
    }

    /// Shows the ticket at each socket address of a name, until one answers.
    async fn show_ticket(&self, address: &Address, timeout: Duration) -> Result<(PeerId, Secret), DialError> {
        let show = |to| {
            let group = self.invitation.group().to_owned();
            let secrets = Secrets::new(self.invitation.secret().clone());
            let identity = self.identity.clone();
            let guest = transport::Config { group, secrets, identity, timeout, ..transport::Config::new("guest") };
            transport::redeem(to, guest)
        };
        first_answer(address, show).await.map_err(|(error, _)| error)
    }
}

/// Returns true if everybody who answered has another secret.
fn is_not_let_in(failure: &Failure) -> bool {
    matches!(failure, Failure::Start(StartError::NotJoined { attempts, .. })
        if attempts.iter().all(|(_, error)| *error == Some(DialError::NotLetIn)))
}

/// Checks what would keep a member from starting, as far as that is cheap: its directory and its ports.
pub(crate) fn check_place(config: &Config) -> Result<(), StartError> {
    let can_listen = |address| {
        let listening = TcpListener::bind(address);
        listening.map(drop).map_err(|source| ListenError::Bind { address, source })
    };
    if let Some(directory) = &config.data_dir {
        store::check_free(directory)?;
    }
    if !config.any_port {
        can_listen(config.listening_address()).map_err(StartError::Listen)?;
    }
    let gateway = config.gateway.map(|port| can_listen((config.gateway_bind, port).into()));
    gateway.transpose().map(drop).map_err(StartError::Gateway)
}

/// Waits until the member that invited answers. The newcomer checks its identity this once, because a thief of the
/// secret might wait at its address. Without an id in the invitation it checks nothing.
async fn meet(invitation: &Invitation, config: &Config) -> Result<(), Failure> {
    let Some(inviter) = invitation.inviter() else { return Ok(()) };
    let met = ask(invitation, config, async |address, timeout| {
        let mut config = config.clone();
        config.timeout = timeout;
        match who_is_at(address, &config).await {
            Ok(found) if found.id == inviter => Ok(Ok(())),
            Ok(found) => Ok(Err(Failure::OtherInviter { address: address.clone(), name: found.name })),
            // It has a list of allowed ids, and this question came under no lasting one.
            Err((DialError::Refused(_), Some(by))) if by == inviter => Ok(Ok(())),
            Err((error, _)) => Err(error),
        }
    });
    met.await
}

/// Asks at all addresses of an invitation, again and again, until one gives an answer that is no refusal. Each round waits longer, for a
/// member that is far away.
///
/// # Errors
///
/// An answer is a failure, all addresses refuse, or nobody answers within `join_timeout`.
async fn ask<T>(
    invitation: &Invitation,
    config: &Config,
    question: impl AsyncFn(&Address, Duration) -> Result<Result<T, Failure>, DialError>,
) -> Result<T, Failure> {
    let mut left = config.join_timeout;
    let mut limit = config.timeout;
    loop {
        let mut attempts = Vec::new();
        let mut failure = None;
        for address in invitation.addresses() {
            let began = Instant::now();
            let answer = question(address, limit).await;
            // A question that has taken far longer than its limit was suspended with the process, and does not count.
            left = left.saturating_sub(Some(began.elapsed()).filter(|taken| *taken <= limit * 2).unwrap_or_default());
            match answer {
                Ok(Ok(answer)) => return Ok(answer),
                Ok(Err(why)) => failure = Some(why),
                Err(error) => attempts.push((address.clone(), Some(error))),
            }
        }
        if let Some(failure) = failure {
            return Err(failure);
        }
        let is_hopeless = attempts.iter().flat_map(|(_, error)| error).all(|error| error.is_final());
        if is_hopeless || left < RETRY {
            return Err(StartError::NotJoined { limit: config.join_timeout, attempts }.into());
        }
        sleep(RETRY).await;
        left -= RETRY;
        limit = (limit * 2).min(config.timeout * MAX_TIMEOUTS);
    }
}

/// Keeps the secrets of a newcomer in a file, for its next start. Tells the person where, or why not.
pub(crate) fn keep(path: Option<PathBuf>, config: &Config) -> Option<SecretFile> {
    let Some(path) = path else {
        diagnostics::tell("no file has the secret: with --data-dir or --secret-file you need no invitation next time");
        return None;
    };
    match write(&path, config) {
        Ok(file) => {
            tell_that_it_has_the_secret(&path, &config.group);
            Some(file)
        }
        Err(error) => {
            diagnostics::tell(&format!("{error}: next time you need an invitation again"));
            None
        }
    }
}

/// Tells the person that the invitation has served its purpose.
pub(crate) fn tell_that_it_has_the_secret(path: &Path, group: &str) {
    let group = if group == Config::DEFAULT_GROUP { "" } else { ", but the same --group" };
    diagnostics::tell(&format!(
        "{} has the secret: next time you need neither `join` nor an invitation{group}",
        path.display()
    ));
}

/// Writes the secret, unless the file has it. Other secrets there may be the only copy of their kind, so they stay in a
/// file beside it.
pub(crate) fn write(path: &Path, config: &Config) -> Result<SecretFile, SecretFileError> {
    let new = config.secrets.first().id();
    match SecretFile::open(path) {
        Ok(file) if file.secrets().iter().any(|secret| secret.id() == new) => return Ok(file),
        _ => {}
    }
    let old = former_secrets::free_name(path);
    if fs::rename(path, &old).is_ok() {
        diagnostics::tell(&format!("{} has the secrets of before", old.display()));
    }
    SecretFile::create(path, config.secrets.clone())
}

/// Does the same for a member with a history, which a crash must not leave without a secret file.
pub(crate) fn replace(path: &Path, config: &Config) -> Result<SecretFile, SecretFileError> {
    let Ok(mut file) = SecretFile::open(path) else { return write(path, config) };
    former_secrets::replace(&mut file, config.secrets.clone())?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_secret_leaves_all_former_ones_in_files_of_their_own() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        let secrets = [(); 3].map(|()| Secret::random());
        for secret in &secrets {
            let mut config = Config::new("bob".parse().unwrap());
            config.secrets = Secrets::new(secret.clone());
            for _ in 0..2 {
                write(&path, &config).unwrap();
            }
        }
        let names = ["secret.old", "secret.old-2", "secret"].map(|name| folder.path().join(name));
        let kept = names.map(|path| SecretFile::open(path).unwrap().secrets().first().id());
        assert_eq!(kept, secrets.map(|secret| secret.id()));
    }
}
