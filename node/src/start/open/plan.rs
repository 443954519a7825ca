//! Whether `folkmoot open` creates, joins or resumes (pure). No plan replaces the secret of a saved group.
//!
//! `folkmoot open team` is one command for all three, so the choice follows from what is saved under that name and what
//! the person has given. For example, an unknown invitation for a name that is already saved may lead to another group,
//! and is refused. The whole decision is the table in `decide`.

/// What the group's directory holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Found {
    /// Nothing, or only the remains of a failed attempt.
    Nothing,
    /// The secret of a group that this member has not joined yet. Its one-time invitation may be spent.
    Secret,
    /// A group that has been opened before.
    Group,
    /// Such a group, whose secret file is gone.
    GroupWithoutSecret,
}

/// What the user has asked for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Request {
    Unspecified,
    New,
    /// An invitation that has the saved secret, or by which this member has joined.
    KnownInvitation,
    OtherInvitation,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Plan {
    Create,
    Join,
    /// Start with the secret that is there.
    Resume,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Refusal {
    /// The user must choose between creating and joining.
    Undecided,
    Exists,
    OtherGroup,
    NoSecret,
}

pub(super) fn decide(found: Found, request: Request) -> Result<Plan, Refusal> {
    match (found, request) {
        (Found::Nothing, Request::Unspecified) => Err(Refusal::Undecided),
        (Found::Nothing, Request::New) => Ok(Plan::Create),
        (_, Request::New) => Err(Refusal::Exists),
        (Found::GroupWithoutSecret, Request::Unspecified) => Err(Refusal::NoSecret),
        (Found::Group | Found::GroupWithoutSecret, Request::OtherInvitation) => Err(Refusal::OtherGroup),
        (Found::Group, _) | (Found::Secret, Request::Unspecified) => Ok(Plan::Resume),
        (_, Request::KnownInvitation | Request::OtherInvitation) => Ok(Plan::Join),
    }
}

impl Refusal {
    /// Returns the error for a group that is saved in this directory.
    pub(super) fn describe(self, group: &str, directory: &str) -> String {
        match self {
            Self::Undecided => format!(
                "there is no saved group {group} in {directory}: add --new to create it, or --invite-file PATH to join it"
            ),
            Self::Exists => format!(
                "the group {group} already exists in {directory}: leave out --new to resume it, use \
                 --new-secret to change its secret, or choose another name"
            ),
            Self::OtherGroup => format!(
                "a group {group} is already saved in {directory}, and this invitation may be to another: leave it out to \
                 resume, or use `folkmoot open {group} --rejoin`, which checks that it is the same group with a new \
                 secret"
            ),
            Self::NoSecret => format!(
                "the group {group} in {directory} has lost its secret: run `folkmoot open {group} --rejoin` with a new \
                 invitation, or give --secret-file"
            ),
        }
    }
}
