//! A service on tokio that runs as three processes, and works only in the one that leads.
//!
//! Run each line in a terminal of its own. Kill the process that works, and another goes on with a greater token.
//!
//! ```sh
//! cargo run --example leading -- ann ann-data 127.0.0.1:9001 127.0.0.1:900{1,2,3}
//! cargo run --example leading -- bob bob-data 127.0.0.1:9002 127.0.0.1:900{1,2,3}
//! cargo run --example leading -- eve eve-data 127.0.0.1:9003 127.0.0.1:900{1,2,3}
//! ```
//!
//! Members on separate hosts need a shared secret. Make it with `folkmoot secret new PATH`, and put the path into
//! `LEADING_SECRET_FILE`. Once the group exists, set `FOLKMOOT_JOIN_ONLY=1`, so that new replicas never found another.
//! `docs/guide/deploying.md` explains how to replace replicas.

use std::error::Error;
use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::pin::pin;
use std::process::ExitCode;
use std::time::Duration;

use folkmoot::{Config, Ended, Fence, Name, Node, SecretFile};

const USAGE: &str = "usage: leading NAME DATA_DIR OWN_IP:PORT MEMBER:PORT...";

/// The pause between two pieces of work, long enough for a person to follow them.
const WORK_INTERVAL: Duration = Duration::from_secs(1);

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    // The library warns of whatever an operator must know, such as a voter that has not started yet.
    tracing_subscriber::fmt().with_max_level(tracing::Level::WARN).with_writer(io::stderr).init();
    let outcome = async { serve(configure()?).await }.await;
    let Err(error) = outcome else { return ExitCode::SUCCESS };
    eprintln!("leading: {error}");
    ExitCode::FAILURE
}

/// Takes part in the group until the process is asked to stop.
async fn serve(config: Config) -> Result<(), Box<dyn Error>> {
    let mut stop = pin!(stop_signal()?);
    let joins_only = std::env::var("FOLKMOOT_JOIN_ONLY").is_ok_and(|value| !["", "0", "false"].contains(&&*value));
    let (node, _) = tokio::select! {
        started = Node::builder(config).voters(3).join_only(joins_only).start() => started?,
        () = &mut stop => return Ok(()),
    };
    let service = async {
        let (worked, reported) = tokio::join!(take_turns(&node), report_ready(&node));
        worked.and(reported)
    };
    tokio::select! {
        outcome = service => outcome?,
        () = &mut stop => {}
    }
    // This hands over the lead, and a voter's seat if there is a spare. Dropping the node would not wait for that.
    node.leave().await;
    Ok(())
}

/// Works whenever this member leads. After three failures in a row, another member gets the work.
async fn take_turns(node: &Node) -> Result<(), Ended> {
    loop {
        // Only one member at a time gets past this line.
        let guard = node.leading().await?;
        let outcome = tokio::select! {
            biased; // A lost lease cancels the work, even if that is ready to go on.
            () = guard.lost() => continue,
            // Each later leader has a greater fencing token.
            outcome = work(guard.fence()) => outcome,
        };
        match outcome {
            Err(error) => guard.fail(error),
            Ok(()) => {
                drop(guard);
                // Another member gets the lease. If none can take it, this one works again.
                let _ = node.step_down(None).await;
            }
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Says when a deploy may go on and stop an old replica. A real service would answer its readiness probe like this.
async fn report_ready(node: &Node) -> Result<(), Ended> {
    while node.unready().await?.is_some() {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    eprintln!("leading: ready");
    Ok(())
}

/// Stands for your work. It can be cancelled at any `await`, but tasks that it spawns would run on.
///
/// A process can be paused just before a write, and resume when another leads. So send the token with every write, and
/// have the database refuse one that is lower than the greatest that it has seen.
async fn work(fence: Fence) -> io::Result<()> {
    loop {
        writeln!(io::stdout(), "working with the token {fence}")?;
        tokio::time::sleep(WORK_INTERVAL).await;
    }
}

fn configure() -> Result<Config, Box<dyn Error>> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let [name, data_dir, address, members @ ..] = arguments.as_slice() else { return Err(USAGE.into()) };
    if members.is_empty() {
        return Err(USAGE.into());
    }
    let address: SocketAddr = address.parse()?;
    // The name may be that of a pod, which is often too long as it is.
    let mut config = Config::new(Name::from_host_name(name)?);
    config.bind = address.ip();
    config.port = address.port();
    // A voter must remember its promises when it restarts.
    config.data_dir = Some(data_dir.into());
    for member in members {
        config.leaders.push(member.parse()?);
    }
    if let Some(path) = std::env::var_os("LEADING_SECRET_FILE") {
        config.secrets = SecretFile::open(path)?.secrets().clone();
    }
    Ok(config)
}

/// Listens for SIGTERM, by which a platform stops a replica, and for Ctrl-C. The future resolves at the first of them.
#[cfg(unix)]
fn stop_signal() -> io::Result<impl Future<Output = ()>> {
    use tokio::signal::unix::{SignalKind, signal};
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    })
}

#[cfg(windows)]
fn stop_signal() -> io::Result<impl Future<Output = ()>> {
    let mut interrupt = tokio::signal::windows::ctrl_c()?;
    Ok(async move { _ = interrupt.recv().await })
}
