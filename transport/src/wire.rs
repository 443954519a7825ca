//! Exchanges single control messages on a connection that is encrypted, but is no link yet.
//!
//! After the cryptographic handshake, hosts a and b still have to agree whether to use the connection (see
//! `handshake`). Each of those few messages is one frame in an encrypted record of its own. A [`Wire`] has no buffer,
//! and never reads beyond a record. So whatever the other end sends next is still in the socket when the link's reader
//! takes over.

use std::io;
use std::net::Shutdown;

use futures::{AsyncReadExt, AsyncWriteExt};
use overlay::DialError;
use secure::{Channel, LENGTH_BYTES, Opened, record_length};

use crate::control::Control;
use crate::frame::{HEADER_BYTES, Kind, first_frame, header};
use crate::runtime::TcpStream;

/// The longest record before the link, in bytes: a hello with the longest name and address. It bounds what the other
/// end can make this one allocate.
const MAX_HELLO_BYTES: usize = 1024;

/// A connection whose keys have been agreed.
#[derive(Debug)]
pub(crate) struct Wire {
    pub(crate) stream: TcpStream,
    pub(crate) channel: Box<Channel>,
}

impl Wire {
    /// Sends a message in a record of its own.
    pub(crate) async fn send(&mut self, message: &Control) -> Result<(), DialError> {
        let body = message.to_bytes();
        let mut record = Vec::new();
        self.channel.sealer.seal(&[&header(Kind::Control, body.len())[..], &body], &mut record);
        (&self.stream).write_all(&record).await.map_err(broken)
    }

    /// Reads one record, and nothing beyond it.
    pub(crate) async fn receive(&mut self) -> Result<Control, DialError> {
        let malformed = || DialError::NoPeer("its first record makes no sense".into());
        let prefix: [u8; LENGTH_BYTES] = read(&self.stream).await?;
        let length = record_length(prefix).map_err(|_| malformed())?;
        if length > MAX_HELLO_BYTES {
            return Err(malformed());
        }
        let mut record = vec![0; LENGTH_BYTES + length];
        record[..LENGTH_BYTES].copy_from_slice(&prefix);
        (&self.stream).read_exact(&mut record[LENGTH_BYTES..]).await.map_err(broken)?;
        let opened = self.channel.opener.open_next(&mut record, &mut Opened::default());
        let Ok(Some(frames)) = opened else { return Err(malformed()) };
        let Ok(Some(frame)) = first_frame(frames) else { return Err(malformed()) };
        let is_alone = HEADER_BYTES + frame.body.len() == frames.len();
        if frame.kind != Kind::Control || !is_alone {
            return Err(malformed());
        }
        overlay::decode(frame.body).map_err(|_| malformed())
    }
}

/// Reads exactly as many bytes as the array has.
pub(crate) async fn read<const N: usize>(mut stream: &TcpStream) -> Result<[u8; N], DialError> {
    let mut bytes = [0; N];
    stream.read_exact(&mut bytes).await.map_err(broken)?;
    Ok(bytes)
}

/// Ends this peer's sending side, and reads until the other end has ended its own. Closing with unread bytes would
/// reset the connection. That could destroy the last message before the other end has read it.
pub(crate) async fn close_politely(mut stream: &TcpStream) {
    let _ = stream.shutdown(Shutdown::Write);
    let mut rest = [0; 256];
    // A peer that keeps on sending is not listened to for ever.
    let mut budget = MAX_HELLO_BYTES;
    while let Ok(read @ 1..) = stream.read(&mut rest).await {
        budget = budget.saturating_sub(read);
        if budget == 0 {
            break;
        }
    }
}

/// Describes a connection that failed during the handshake.
pub(crate) fn broken(error: io::Error) -> DialError {
    DialError::NoPeer(match error.kind() {
        io::ErrorKind::UnexpectedEof => "it hung up".into(),
        _ => error.to_string(),
    })
}
