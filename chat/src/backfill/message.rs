//! The request of a member with gaps, and its answer.
//!
//! A member that has joined from a snapshot lacks older messages, say #1 to #90. It sends a `Request` to each peer,
//! whose `Offer` says which messages that peer has. A further request names the wanted range, and its offer carries the
//! newest page of those messages.

use std::ops::Range;

use history::{Gaps, HistoryId};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::archive::ArchivePage;

/// The most gaps that an offer names. A member with more offers nothing before the latest ones.
pub(super) const MAX_OFFERED_GAPS: usize = 256;

/// The question what the receiver has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Request {
    /// The history of the sender's log. In any other, the same indexes may have other messages.
    pub(super) history: HistoryId<PeerId>,
    /// The indexes of which the sender wants the newest page, if it knows already that the receiver has them.
    pub(super) wanted: Option<Range<u64>>,
}

/// What a member has of that history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Offer {
    /// The index up to which it has all messages, except for its `gaps`.
    pub(super) last: u64,
    pub(super) gaps: Gaps,
    /// True if it is filling those gaps itself, so that it will soon have more.
    pub(super) is_growing: bool,
    /// The page that was wanted, unless the member cannot give it at present.
    pub(super) page: Option<ArchivePage>,
}

impl Offer {
    /// Returns the indexes among `wanted` that this offer has.
    pub(super) fn within(&self, wanted: &Gaps) -> Gaps {
        let mut offered = wanted.clone();
        offered.remove(self.last.saturating_add(1)..u64::MAX);
        offered.without(&self.gaps)
    }
}

/// Reads any bytes as a request and as an offer, for a fuzzer.
///
/// # Panics
///
/// An offer leads to indexes that nobody wants, or an accepted page has messages outside them.
pub fn fuzz(bytes: &[u8]) {
    let _ = overlay::decode::<Request>(bytes);
    let Ok(offer) = overlay::decode::<Offer>(bytes) else { return };
    assert!(offer.within(&Gaps::through(90)).last() <= 90);
    if let Some(page) = offer.page.filter(|page| page.answers(&(1..91))) {
        assert!(page.lines().iter().all(|(index, _)| index.number() <= 90));
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use history::{Index, LogRecord, MessageId, Session};
    use uuid::Uuid;

    use super::*;
    use crate::archive::PageDraft;

    fn hex(message: &impl Serialize) -> String {
        overlay::encode(message).unwrap().iter().map(|byte| format!("{byte:02x}")).collect()
    }

    fn number(value: u64) -> String {
        format!("{value:016x}")
    }

    #[test]
    fn a_request_keeps_its_bytes() {
        let history = HistoryId::founded(PeerId::new(Uuid::from_u128(9)));
        let request = Request { history, wanted: Some(3..7) };
        assert_eq!(hex(&request), [hex(&history), "01".into(), number(3), number(7)].concat());
    }

    #[test]
    fn an_offer_keeps_its_bytes() {
        let id = MessageId { session: Session::new(Uuid::from_u128(7)), number: 1 };
        let body = Bytes::from_static(&[0; 4]);
        let record = LogRecord { id, lamport: 2, after: None, heads: Vec::new(), body, author: None };
        let mut draft = PageDraft::begin(1..7, &Gaps::through(2)).unwrap();
        draft.add(Index::new(5).unwrap(), &record);
        let page = Some(draft.finish_among([].into_iter()));
        let offer = Offer { last: 8, gaps: Gaps::through(2), is_growing: false, page };

        let gaps = [1, 1, 3].map(number).concat();
        let page = [[3, 7, 1, 5].map(number).concat(), hex(&record), number(0)].concat();
        assert_eq!(hex(&offer), [number(8), gaps, "0001".into(), page].concat());
        fuzz(&overlay::encode(&offer).unwrap());
    }
}
