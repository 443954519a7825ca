//! The names of the first release, 687c3bb, so that programs written against it keep compiling.

#[allow(deprecated)]
pub use ::group::{self, GuestError};

/// The former name of `RequestError`.
#[deprecated(note = "use `RequestError`")]
pub type AskError = group::RequestError;

/// The former name of `UserRefusal`.
#[deprecated(note = "use `UserRefusal`")]
pub type GuestRefusal = group::UserRefusal;

#[cfg(test)]
#[allow(deprecated)]
mod tests {
    use crate::group::Group;
    use crate::{AskError, GuestError, GuestRefusal, LeaderError, NameRefusal, RequestError};

    #[test]
    fn errors_match_under_their_former_names() {
        assert!(matches!(AskError::from(LeaderError::NoLeader), RequestError::NoLeader));
        assert!(matches!(NameRefusal::TooManyUsers.into(), GuestRefusal::Name(NameRefusal::TooManyGuests)));
        assert_eq!(GuestError::<crate::MsgError>::NoMember.to_string(), "not a member: join first");
    }

    #[test]
    fn functions_and_constants_have_their_former_paths() {
        let _ = (Group::admit_guest, Group::drop_guest, Group::guest_name, Group::own_guests, Group::roster_guests);
        let _ = (Group::say_as, Group::msg_as, Group::unconfirmed_lines, history::Pool::<u8>::has_room);
        let _ = (transport::Mesh::multicast_batch, transport::overlay::Overlay::new, transport::Farewell::Left);
        let _: fn(&history::Pool<u8>) -> history::Lines<'_> = |pool| Box::new(pool.lines());
        assert_eq!((history::VOTERS_MAX, history::MAX_BODY), (history::MAX_VOTERS, history::MAX_BODY_BYTES));
        assert_eq!(transport::decode::<u8>(&transport::encode(&7_u8).unwrap()).unwrap(), 7);
    }
}
