//! Invitations: one line that lets somebody join a group.
//!
//! A newcomer needs the group's name, its secret and an address to dial. Ana can send Ben all three as one line of
//! text, or show it as a QR code. The line can also name her member's id, so that Ben's member notices if somebody else
//! answers at that address.

use std::str::FromStr;

use overlay::{Address, PeerId};
use uuid::Uuid;
use zeroize::Zeroizing;

use crate::field;
use crate::secret::Secret;
use crate::text::{INVITATION, TextError};

/// The format of an invitation with the secret of the group.
const FORMAT: u8 = 1;

/// The format of a one-time invitation, whose secret only the inviter accepts.
const FORMAT_ONCE: u8 = 2;

/// The most addresses in an invitation: more would not fit a QR code that a phone reads from a screen.
const MAX_ADDRESSES: usize = 4;

/// The longest name of a group in an invitation, in bytes.
const MAX_GROUP_BYTES: usize = 255;

/// All that somebody needs to join a group. Anybody who has it can join until the group changes its secret. A one-time
/// invitation has a *ticket* instead of that secret: the inviter hands out the secret to the first peer that shows the
/// ticket.
///
/// ```text
/// +------------+--------------+-------------+---------------+-----------+-------------------+
/// | format (1) | inviter (16) | secret (32) | group (2 + n) | count (1) | addresses (2 + n) |
/// +------------+--------------+-------------+---------------+-----------+-------------------+
/// ```
///
/// The bytes of the inviter are zero if nobody is to check its id.
#[derive(Clone, Debug)]
pub struct Invitation {
    group: String,
    secret: Secret,
    inviter: Option<PeerId>,
    addresses: Vec<Address>,
    is_once: bool,
}

/// The reasons why there is no invitation. None of them quotes the line.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum InviteError {
    /// The text is not the whole line of an invitation.
    #[error("this is not an invitation: {0}")]
    Text(#[from] TextError),
    /// A later program made the invitation.
    #[error("the invitation has format {0}, and this program reads {FORMAT} and {FORMAT_ONCE}: get a newer program")]
    Format(u8),
    /// The line is whole, but its content makes no sense.
    #[error("the invitation makes no sense, though no character is wrong: ask for another one")]
    Malformed,
    /// An invitation has at least one address, and not many.
    #[error("an invitation has 1 to {MAX_ADDRESSES} addresses, not {0}: name others")]
    Addresses(usize),
    /// The name of the group is too long.
    #[error("the group's name has {0} bytes, an invitation has room for {MAX_GROUP_BYTES}: invite by a secret file")]
    Group(usize),
}

impl Invitation {
    /// Creates an invitation to `group`, by `inviter`, who listens at these addresses. Without an inviter, the newcomer
    /// joins through any member that answers there.
    ///
    /// # Errors
    ///
    /// There is no address, or there are too many, or the name of the group is too long.
    pub fn new(
        group: &str,
        secret: Secret,
        inviter: impl Into<Option<PeerId>>,
        addresses: Vec<Address>,
    ) -> Result<Self, InviteError> {
        if !(1..=MAX_ADDRESSES).contains(&addresses.len()) {
            return Err(InviteError::Addresses(addresses.len()));
        }
        if group.len() > MAX_GROUP_BYTES {
            return Err(InviteError::Group(group.len()));
        }
        Ok(Self { group: group.to_owned(), secret, inviter: inviter.into(), addresses, is_once: false })
    }

    /// Creates a one-time invitation with a ticket.
    ///
    /// # Errors
    ///
    /// As for [`new`](Self::new).
    pub fn once(
        group: &str,
        ticket: Secret,
        inviter: impl Into<Option<PeerId>>,
        addresses: Vec<Address>,
    ) -> Result<Self, InviteError> {
        Ok(Self { is_once: true, ..Self::new(group, ticket, inviter, addresses)? })
    }

    /// Returns true for a one-time invitation. Its secret is a ticket.
    pub fn is_once(&self) -> bool {
        self.is_once
    }

    /// Returns the line that people pass on.
    pub fn to_text(&self) -> Zeroizing<String> {
        let addresses: Vec<u8> = self.addresses.iter().flat_map(|address| field::write(address.as_str())).collect();
        let inviter = self.inviter.map_or(Uuid::nil(), PeerId::uuid);
        let group = field::write(&self.group);
        let count = self.addresses.len() as u8;
        let format = if self.is_once { FORMAT_ONCE } else { FORMAT };
        let parts = [&[format][..], inviter.as_bytes(), self.secret.bytes(), &group, &[count], &addresses];
        INVITATION.write(&Zeroizing::new(parts.concat()))
    }

    /// Returns the name of the group.
    pub fn group(&self) -> &str {
        &self.group
    }

    /// Returns the secret of the group.
    pub fn secret(&self) -> &Secret {
        &self.secret
    }

    /// Returns the member that invites, if the invitation names it. Then it must answer at the addresses.
    pub fn inviter(&self) -> Option<PeerId> {
        self.inviter
    }

    /// Returns the addresses at which the inviter listens.
    pub fn addresses(&self) -> &[Address] {
        &self.addresses
    }
}

impl FromStr for Invitation {
    type Err = InviteError;

    fn from_str(text: &str) -> Result<Self, InviteError> {
        let bytes = INVITATION.read(text)?;
        match bytes.split_first() {
            Some((&FORMAT, fields)) => read(fields).ok_or(InviteError::Malformed),
            Some((&FORMAT_ONCE, fields)) => {
                read(fields).map(|whole| Self { is_once: true, ..whole }).ok_or(InviteError::Malformed)
            }
            Some((format, _)) => Err(InviteError::Format(*format)),
            None => Err(InviteError::Malformed),
        }
    }
}

/// Reads the fields behind the format. Returns `None` if they are cut off, go on, or hold what is no address.
fn read(fields: &[u8]) -> Option<Invitation> {
    let (inviter, fields) = fields.split_first_chunk()?;
    let (secret, mut fields) = fields.split_first_chunk()?;
    let group = field::read(&mut fields)?;
    let (count, mut fields) = fields.split_first()?;
    let addresses = (0..*count).map(|_| field::read(&mut fields)?.parse().ok()).collect::<Option<_>>()?;
    let secret = Secret::new(Zeroizing::new(*secret));
    let inviter = Some(Uuid::from_bytes(*inviter)).filter(|inviter| !inviter.is_nil()).map(PeerId::new);
    fields.is_empty().then(|| Invitation::new(group, secret, inviter, addresses).ok())?
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn fields(invitation: &Invitation) -> (&str, &[u8; 32], Option<PeerId>, &[Address]) {
        (invitation.group(), invitation.secret().bytes(), invitation.inviter(), invitation.addresses())
    }

    proptest! {
        #[test]
        fn an_invitation_comes_back_from_its_line(
            group in "\\PC{0,60}", is_named: bool, ports in proptest::collection::vec(1..=u16::MAX, 1..=MAX_ADDRESSES)
        ) {
            let addresses = ports.iter().map(|port| format!("alice.example:{port}").parse().unwrap()).collect();
            let invitation = Invitation::new(&group, Secret::random(), is_named.then(PeerId::random), addresses).unwrap();
            let again: Invitation = invitation.to_text().parse().unwrap();
            prop_assert_eq!(fields(&again), fields(&invitation));
            prop_assert!(!again.is_once());
            let once = Invitation { is_once: true, ..invitation };
            let again: Invitation = once.to_text().parse().unwrap();
            prop_assert_eq!((fields(&again), again.is_once()), (fields(&once), true));
        }

        #[test]
        fn whole_lines_with_any_content_do_not_panic(bytes in proptest::collection::vec(any::<u8>(), 0..99)) {
            for format in [FORMAT, FORMAT_ONCE, 3] {
                let line = INVITATION.write(&[&[format], &bytes[..]].concat());
                let _ = line.parse::<Invitation>();
            }
        }
    }

    #[test]
    fn a_usual_invitation_fits_a_small_qr_code() {
        let addresses = vec!["192.168.100.100:8000".parse().unwrap()];
        let invitation = Invitation::new("default", Secret::random(), PeerId::random(), addresses).unwrap();
        let line = invitation.to_text();
        assert!(line.starts_with("folkinvite1") && line.len() <= 152, "{} characters", line.len());
    }

    #[test]
    fn an_error_says_exactly_what_is_wrong() {
        let address = || "h:1".parse::<Address>().unwrap();
        let make = |group: &str, addresses| Invitation::new(group, Secret::open(), PeerId::random(), addresses);
        assert_eq!(make("g", vec![]).unwrap_err(), InviteError::Addresses(0));
        assert_eq!(make("g", vec![address(); 5]).unwrap_err(), InviteError::Addresses(5));
        assert_eq!(make(&"g".repeat(256), vec![address()]).unwrap_err(), InviteError::Group(256));

        let line = make("g", vec![address()]).unwrap().to_text();
        let secret = Secret::random().to_text();
        for (text, says) in [
            (&line[..line.len() - 1], "a character is wrong, missing or added"),
            (&secret[..], "it is a secret, not an invitation"),
            (&INVITATION.write(&[3]), "format 3, and this program reads 1 and 2"),
            (&INVITATION.write(&[1, 2]), "makes no sense"),
        ] {
            let error = text.parse::<Invitation>().unwrap_err().to_string();
            assert!(error.contains(says), "{error}");
        }
    }
}
