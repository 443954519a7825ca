//! A program for tests to kill: it takes a guard at the given control socket, prints the reply, and holds on.

use std::env;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::os::unix::net::UnixStream;

fn main() -> io::Result<()> {
    let mut stream = UnixStream::connect(env::args_os().nth(1).ok_or(io::ErrorKind::InvalidInput)?)?;
    stream.write_all(b"{\"do\":\"lead\"}\n")?;
    BufReader::new(stream).lines().try_for_each(|line| writeln!(io::stdout(), "{}", line?))
}
