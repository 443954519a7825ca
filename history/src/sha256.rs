//! SHA-256. `ring` has fast code for processors with and without SHA instructions.

use ring::digest::{Context, SHA256};

#[cfg(test)]
thread_local! {
    /// The number of bytes that this thread has hashed.
    pub(crate) static HASHED: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
}

/// Returns the SHA-256 of the concatenated parts.
pub fn sha256(parts: &[&[u8]]) -> [u8; 32] {
    let mut context = Context::new(&SHA256);
    for part in parts {
        #[cfg(test)]
        HASHED.set(HASHED.get() + part.len());
        context.update(part);
    }
    context.finish().as_ref().try_into().expect("SHA-256 has 32 bytes")
}
