//! Passes stdin on to a job, the command that the program runs for the group.
//!
//! A separate process, the supervisor, starts the job. It cannot hand down its own stdin, which is its connection to
//! the process that started it. So the first byte on that connection carries the job's stdin as a file descriptor
//! (`SCM_RIGHTS`), if the job is to have any.

use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;

use rustix::io::retry_on_intr;
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage, SendFlags,
    recvmsg, sendmsg,
};

const SPACE: usize = rustix::cmsg_space!(ScmRights(1));

pub(super) fn send(stream: &UnixStream, input: Option<BorrowedFd<'_>>) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); SPACE];
    let mut control = SendAncillaryBuffer::new(&mut space);
    if input.is_some() {
        control.push(SendAncillaryMessage::ScmRights(input.as_slice()));
    }
    retry_on_intr(|| sendmsg(stream, &[IoSlice::new(&[0])], &mut control, SendFlags::empty()))?;
    Ok(())
}

pub(super) fn receive(stream: &UnixStream) -> io::Result<Option<OwnedFd>> {
    let mut space = [MaybeUninit::uninit(); SPACE];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    retry_on_intr(|| recvmsg(stream, &mut [IoSliceMut::new(&mut [0])], &mut control, RecvFlags::empty()))?;
    let Some(RecvAncillaryMessage::ScmRights(mut received)) = control.drain().next() else { return Ok(None) };
    // Unlike the original, the clone is closed on exec.
    received.next().map(|input| input.try_clone()).transpose()
}
