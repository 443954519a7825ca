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
//! `LEADING_SECRET_FILE`.

use std::error::Error;
use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use folkmoot::{Config, Fence, Node, SecretFile};

const USAGE: &str = "usage: leading NAME DATA_DIR OWN_IP:PORT VOTER:PORT VOTER:PORT VOTER:PORT";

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

/// Works whenever this member leads. After three failures in a row, another member gets the work.
async fn serve(config: Config) -> Result<(), Box<dyn Error>> {
    let (node, _) = Node::builder(config).voters(3).start().await?;
    loop {
        // Only one member at a time gets past this line.
        let guard = node.leading().await?;
        tokio::select! {
            biased; // A lost lease cancels the work, even if that is ready to go on.
            () = guard.lost() => {}
            // Each later leader has a greater fencing token.
            Err(error) = work(guard.fence()) => guard.fail(error),
        }
    }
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
    let [name, data_dir, address, first, second, third] = arguments.as_slice() else { return Err(USAGE.into()) };
    let address: SocketAddr = address.parse()?;
    let mut config = Config::new(name.parse()?);
    config.bind = address.ip();
    config.port = address.port();
    // A voter must remember its promises when it restarts.
    config.data_dir = Some(data_dir.into());
    config.leaders = vec![first.parse()?, second.parse()?, third.parse()?];
    if let Some(path) = std::env::var_os("LEADING_SECRET_FILE") {
        config.secrets = SecretFile::open(path)?.secrets().clone();
    }
    Ok(config)
}
