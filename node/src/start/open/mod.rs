//! `folkmoot open`: completes a member's options from its saved group, and saves them once it has started.
//!
//! A person on a laptop should need only one command. The first `folkmoot open crew` asks for a name and an invitation,
//! and joins that group, or creates it if there is no invitation. Each later one resumes it without a question. The
//! identity, the history, the secret and a profile of these choices are kept in one directory.
//!
//! [`prepare()`] looks at that directory, asks what is missing, and has `plan.rs` choose between creating, joining and
//! resuming. The profile stays pending until the member has started and [`complete()`] saves it, so that after a failed
//! first attempt the person can still choose differently.

mod changing;
mod new_secret;
mod plan;
mod questions;
pub(super) mod rejoin;

use std::io::{self, IsTerminal as _};
use std::ops::ControlFlow;
use std::path::{self, Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use folkmoot::text::escape;
use folkmoot::{Name, Secret, SecretFile, Secrets, backup};
use secure::Invitation;
use tracing::warn;

use self::plan::{Found, Plan, Request};
use crate::admission::former_secrets;
use crate::admission::invitation::{self, Answer, InvitationAt};
use crate::command::chosen_name;
use crate::logs::diagnostics;
use crate::options::{Mode, Opening, Options};
use crate::process::exit::Failure;
use crate::process::signals::Signals;
use crate::session::{Member, Opened};
use crate::settings::place::{self, Place};
use crate::settings::saved::{Profile, SavedGroup, SecretChange};
use crate::settings::{Admission, Origin, USUAL_SECRET_FILE, Wanted, directories};

const LOG_TARGET: &str = "node::cli::start::open";

/// Completes the options, with questions the first time. Breaks if the user gives up.
///
/// # Errors
///
/// The group is open elsewhere, or the options contradict what is saved. Nothing has been overwritten then.
pub(crate) async fn prepare(
    mut opening: Opening,
    options: &mut Options,
    signals: &mut Signals,
) -> Result<ControlFlow<()>, Failure> {
    let group = options.wanted.builder.config.group.clone();
    let mut invitation = opening.invite_file.as_deref().map(invitation::from_file).transpose()?;
    let contents = Contents::read(&opening)?;
    if let Some(change) = opening.change {
        changing::check(change, &contents, &opening, &group)?;
    }
    if !contents.profile.is_pending {
        options.name = options.name.take().or(contents.profile.name.clone());
    }
    let can_ask = can_ask(options);
    if can_ask && options.name.is_none() {
        let Some(name) = questions::name(signals).await? else { return Ok(ControlFlow::Break(())) };
        options.name = Some(name);
    }
    if let Some(change) = opening.change {
        return changing::prepare(change, &opening, invitation, options, signals).await;
    }
    if can_ask && contents.found == Found::Nothing && !opening.is_new && invitation.is_none() {
        match questions::invitation(&group, signals).await? {
            Answer::Invitation(pasted) => invitation = Some(pasted),
            Answer::Nothing => opening.is_new = true,
            Answer::Cancelled => return Ok(ControlFlow::Break(())),
        }
    }
    if can_ask && contents.found == Found::GroupWithoutSecret && !opening.is_new && invitation.is_none() {
        diagnostics::tell(&escape(&format!("the group {group} needs a new invitation, because its secret is gone")));
        diagnostics::tell("if nobody has the secret any longer, as after a restore, open it with --new-secret instead");
        let Some(pasted) = InvitationAt::Stdin.read(signals).await? else { return Ok(ControlFlow::Break(())) };
        invitation = Some(pasted);
    }
    if let Some(invitation) = &invitation {
        check_group(invitation, &group)?;
    }
    if contents.found == Found::GroupWithoutSecret
        && !opening.is_new
        && let Some(unknown) = invitation.take_if(|invitation| !contents.knows(invitation))
    {
        // Nothing tells this invitation from one to another group of the same name, which would get the saved history.
        return changing::replace_lost_secret(unknown, &opening, options, signals).await;
    }
    // Mistakes come to light before the directory is created, so that they leave nothing behind.
    if contents.found == Found::Nothing {
        contents.plan(&opening, invitation.as_ref(), &group)?;
    }
    if !can_ask {
        options.wanted()?;
    }
    let saved = SavedGroup::lock(&opening.directory, &group)?;
    carry_out(saved, &opening, invitation, options).map(ControlFlow::Continue)
}

fn can_ask(options: &Options) -> bool {
    options.mode == Mode::Console && io::stdin().is_terminal() && io::stdout().is_terminal()
}

fn check_group(invitation: &Invitation, group: &str) -> Result<(), Failure> {
    let other = invitation.group();
    if other == group {
        return Ok(());
    }
    Err(Failure::Arguments(format!("the invitation is to the group {other}, not {group}: run `folkmoot open {other}`")))
}

/// Saves the choices of a member that has started, and says what has happened.
pub(super) fn complete(
    saved: &SavedGroup,
    profile: &Profile,
    member: &Member,
    name: &Name,
    web_port: Option<u16>,
) -> Result<Opened, Failure> {
    let original_name = profile.original_of(name).map(|original| original.to_string());
    let current =
        Profile { is_pending: false, name: Some(name.to_string()), original_name, web_port, ..profile.clone() };
    match save(saved, current) {
        // The earlier profile still opens the group.
        Err(failure) if !profile.is_pending => warn!(target: LOG_TARGET, "{}", failure.line()),
        written => written?,
    }
    if let Some(Err(error)) = member.socket.as_deref().map(|socket| saved.link_socket(socket)) {
        warn!(target: LOG_TARGET, %error, "commands may need --control to find this member");
    }
    let is_alone = member.node.admitted_with().len() == 1;
    let (opened, verb) = match saved.change {
        Some(SecretChange::New) => (Opened::WithNewSecret, "resumed"),
        Some(SecretChange::Rejoin) => (Opened::Rejoined, "rejoined"),
        None if !profile.is_pending => (Opened::Resumed, "resumed"),
        None if profile.seeds.is_empty() && is_alone => (Opened::Created, "created"),
        None => (Opened::Joined, "joined"),
    };
    let group = member.node.group();
    diagnostics::tell(&escape(&format!("{verb} the group {group}, saved in {}", saved.directory.display())));
    if is_alone && matches!(opened, Opened::Joined | Opened::Resumed) {
        diagnostics::tell(&escape(&format!(
            "nobody else is here yet: if others are online but not found, add --leader with the address of one; if \
             one of them has used --new-secret, or has removed somebody before meeting you, run \
             `folkmoot open {group} --rejoin` with their new invitation"
        )));
    }
    Ok(opened)
}

/// Writes the profile now, and again whenever the owner chooses another name.
fn save(saved: &SavedGroup, profile: Profile) -> Result<(), Failure> {
    let profile = Arc::new(Mutex::new(profile));
    let shared = profile.clone();
    let group = saved.clone();
    chosen_name::save_with(Box::new(move |name| {
        let mut profile = shared.lock().unwrap_or_else(PoisonError::into_inner);
        let former = profile.name.replace(name);
        profile.original_name = profile.original_name.take().or(former);
        group.write(&profile).map_err(|failure| failure.line())
    }));
    saved.write(&profile.lock().unwrap_or_else(PoisonError::into_inner))
}

/// What the directory of a group holds.
struct Contents {
    found: Found,
    profile: Profile,
    secret_file: PathBuf,
    has_store: bool,
}

impl Contents {
    fn read(Opening { directory, secret_file, is_new, .. }: &Opening) -> Result<Self, Failure> {
        let has_store = directory.join("history.db").exists();
        // The data directory of a member that was started by hand has no profile.
        let mut profile = Profile::read(directory)?.unwrap_or(Profile { is_pending: !has_store, ..Profile::default() });
        if let Some(given) = secret_file {
            // A pipe will not be there the next time.
            profile.secret_file = path::absolute(given).ok().filter(|path| path.is_file() || !path.exists());
        }
        let is_for_joining = !profile.seeds.is_empty() || secret_file.is_some() && !is_new;
        let secret_file = secret_file.clone().or(profile.secret_file.clone());
        let secret_file = secret_file.unwrap_or_else(|| directory.join(USUAL_SECRET_FILE));
        // A join may have been interrupted after the group's history had arrived.
        let has_joined = || !profile.seeds.is_empty() && backup::decided(directory).is_ok_and(|index| index > 0);
        let found = match (profile.is_pending && !has_joined(), secret_file.exists()) {
            (true, true) if is_for_joining => Found::Secret,
            (true, _) => Found::Nothing,
            (false, true) => Found::Group,
            (false, false) => Found::GroupWithoutSecret,
        };
        Ok(Self { found, profile, secret_file, has_store })
    }

    fn plan(&self, opening: &Opening, invitation: Option<&Invitation>, group: &str) -> Result<Plan, Failure> {
        let request = match invitation {
            Some(invitation) if self.knows(invitation) => Request::KnownInvitation,
            Some(_) => Request::OtherInvitation,
            None if opening.is_new => Request::New,
            None => Request::Unspecified,
        };
        plan::decide(self.found, request)
            .map_err(|refusal| Failure::Arguments(refusal.describe(group, &opening.directory.to_string_lossy())))
    }

    fn knows(&self, invitation: &Invitation) -> bool {
        self.profile.invitation == Some(invitation.secret().id().to_string())
            || former_secrets::holds(&self.secret_file, invitation.secret())
            || rejoin::is_repeated(invitation, &self.profile, &self.secret_file)
    }
}

/// Sets the member up to create, join or resume its group.
fn carry_out(
    saved: SavedGroup,
    opening: &Opening,
    invitation: Option<Invitation>,
    options: &mut Options,
) -> Result<(), Failure> {
    // Another process may have saved the group while this one asked its questions.
    let contents = Contents::read(opening)?;
    let plan = contents.plan(opening, invitation.as_ref(), &options.wanted.builder.config.group)?;
    let Contents { mut profile, secret_file, has_store, .. } = contents;
    match (plan, invitation) {
        (Plan::Join, Some(invitation)) => {
            profile.seeds = invitation.addresses().to_vec();
            profile.invitation = Some(invitation.secret().id().to_string());
            options.wanted.admission = Admission::Open;
            options.new_secret_file = Some(secret_file);
            options.accept(through_any_member(invitation)?);
        }
        (Plan::Create, _) => {
            profile.seeds.clear();
            options.wanted.builder.extras.creates_group = true;
            if !secret_file.exists() {
                SecretFile::create(&secret_file, Secrets::new(Secret::random()))?;
            }
            use_secret(&secret_file, &mut options.wanted)?;
        }
        (_, invitation) => {
            let leaders = &mut options.wanted.builder.config.leaders;
            leaders.extend(invitation.iter().flat_map(Invitation::addresses).cloned());
            // A member that remembers no peers must join through somebody, or it would start a second history.
            if profile.is_pending || !has_store {
                leaders.extend_from_slice(&profile.seeds);
            }
            use_secret(&secret_file, &mut options.wanted)?;
        }
    }
    if profile.is_pending {
        saved.write(&profile)?;
    }
    use_profile(saved, profile, &mut options.wanted);
    Ok(())
}

/// Gives the member the page's port and the control socket of its saved group.
fn use_profile(saved: SavedGroup, profile: Profile, wanted: &mut Wanted) {
    if let Some((page, port)) = wanted.page.as_mut().filter(|page| page.any_port).zip(profile.web_port) {
        page.address.set_port(port);
    }
    if wanted.control == Place::Usual {
        wanted.control = socket_for(&saved.directory);
    }
    wanted.origin = Origin::Saved(saved, Box::new(profile));
}

/// Lets a reusable invitation outlast its inviter's address. Discovery accepts anybody who has the secret in any case.
fn through_any_member(invitation: Invitation) -> Result<Invitation, Failure> {
    if invitation.is_once() {
        return Ok(invitation);
    }
    Ok(Invitation::new(invitation.group(), invitation.secret().clone(), None, invitation.addresses().to_vec())?)
}

fn use_secret(path: &Path, wanted: &mut Wanted) -> Result<(), Failure> {
    let file = SecretFile::open(path)?;
    wanted.builder.config.secrets = file.secrets().clone();
    wanted.admission = Admission::SecretFile(file);
    Ok(())
}

/// Returns the place of the control socket. The group's own directory may have too long a path for one.
fn socket_for(directory: &Path) -> Place {
    let directory = directory.canonicalize().unwrap_or_else(|_| directory.into());
    match directories::create_runtime() {
        Ok(runtime) => Place::At(runtime.join(place::file_name(&directory.to_string_lossy(), ""))),
        Err(error) => {
            warn!(target: LOG_TARGET, "commands such as `folkmoot status` will not find this member: {error}");
            Place::Nowhere
        }
    }
}
