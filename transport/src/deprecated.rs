//! The names of the first release, 687c3bb, so that programs written against it keep compiling.

pub use ::overlay::{self, AddressError, DecodeError, Farewell, MAX_MESSAGE_BYTES, PROTOCOL_VERSION, decode, encode};

use crate::{Batch, Mesh, PeerId};

impl Mesh {
    /// The former name of `multicast`.
    #[deprecated(note = "use `multicast`")]
    pub fn multicast_batch(&self, to: &[PeerId], batch: Batch) {
        self.multicast(to, batch);
    }
}
