//! The wake-ups that an edge-triggered loop can lose. In a mesh, the next heartbeat would hide their loss.

use std::io::{Read as _, Write as _};
use std::net::Shutdown;
use std::sync::mpsc;

use futures::{AsyncReadExt as _, AsyncWriteExt as _, FutureExt as _};

use super::*;

/// Runs a future as a task. Its deadline is not a timer of the loop, which would wake it.
fn run<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> T {
    let (done, outcome) = mpsc::channel();
    spawn_on_event_loop(future.map(move |output| drop(done.send(output))));
    outcome.recv_timeout(Duration::from_secs(60)).expect("the task ends")
}

fn pair() -> (TcpStream, std::net::TcpStream) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    (run(connect(listener.local_addr().unwrap())).unwrap(), listener.accept().unwrap().0)
}

async fn read_all(stream: TcpStream) -> Vec<u8> {
    let mut bytes = Vec::new();
    (&stream).read_to_end(&mut bytes).await.unwrap();
    bytes
}

#[test]
fn the_end_is_seen_when_it_shares_an_event_with_the_last_bytes() {
    let (ours, mut theirs) = pair();
    let bytes = run(async move {
        assert!((&ours).read(&mut [0]).now_or_never().is_none());
        theirs.write_all(b"bye").unwrap();
        drop(theirs);
        read_all(ours).await
    });
    assert_eq!(bytes, b"bye");
}

#[test]
fn a_writer_goes_on_once_the_other_end_reads() {
    const BYTES: usize = 64 << 20;
    let (ours, theirs) = pair();
    let reader = run(async move {
        let (bytes, mut ours) = (vec![0; BYTES], &ours);
        let mut writing = ours.write_all(&bytes);
        assert!((&mut writing).now_or_never().is_none());
        let reader = thread::spawn(move || io::copy(&mut theirs.take(BYTES as u64), &mut io::sink()));
        writing.await.map(|()| reader)
    });
    assert_eq!(reader.unwrap().join().unwrap().unwrap(), BYTES as u64);
}

#[test]
fn a_shutdown_ends_a_read_that_waits() {
    let (ours, _theirs) = pair();
    let reading = read_all(ours.clone());
    assert_eq!(run(futures::future::join(reading, async move { ours.shutdown(Shutdown::Both).unwrap() })).0, []);
}

#[test]
fn a_task_that_is_always_ready_starves_neither_sockets_nor_timers() {
    let (ours, theirs) = pair();
    run(async move {
        let mut waiting = pin!(read_all(ours));
        assert!((&mut waiting).now_or_never().is_none());
        spawn_on_event_loop(sleep(Duration::from_millis(5)).map(|()| drop(theirs)));
        while (&mut waiting).now_or_never().is_none() {
            yield_now().await;
        }
    });
}

#[test]
fn timers_of_other_threads_interrupt_the_wait_and_are_never_early() {
    spawn_on_event_loop(sleep(Duration::MAX));
    let is_punctual = |micros| {
        let due = Instant::now() + Duration::from_micros(micros);
        block_on(sleep_until(due));
        due <= Instant::now()
    };
    assert!(run(spawn_blocking(move || (0..2_000).step_by(20).all(is_punctual))).unwrap());
}

#[test]
fn a_panic_ends_only_its_own_task() {
    spawn_on_event_loop(async { std::panic::resume_unwind(Box::new(())) });
    assert_eq!(run(async { 1 }), 1);
}
