//! Keeps the names of the first release, so that programs written against it still compile.
//!
//! Such a program may import `transport::Farewell`, for example, which is defined in the crate `overlay`. New code
//! should take these items from there.

pub use ::overlay::{self, AddressError, DecodeError, Farewell, MAX_MESSAGE_BYTES, PROTOCOL_VERSION, decode, encode};

use crate::{Batch, Mesh, PeerId};

impl Mesh {
    /// The former name of `multicast`.
    #[deprecated(note = "use `multicast`")]
    pub fn multicast_batch(&self, to: &[PeerId], batch: Batch) {
        self.multicast(to, batch);
    }
}
