//! A replicated key-value store with compare-and-set, on tokio. `docs/guide/replicated-state.md` shows how to run it.
//!
//! A client sends lines, and gets one line for each, in order: `set KEY VALUE`, `cas KEY OLD NEW`, `get KEY`, or
//! `peek KEY` for a read that may be stale. `-` stands for no value. Lines that are sent together run concurrently.
//! A `cas` that finds another value answers with that value. `missing` counts the voters that are away, and
//! `takeover NAME...` goes on without them. `voters` counts all voters, and `voters N` changes their number.

use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, BufRead as _, Read, Write};
use std::pin::pin;
use std::time::Duration;

use folkmoot::{Config, Entry, Keep, Name, Node, Replicated, StateMachine, Tag};
use futures::{StreamExt as _, stream};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

const USAGE: &str = "usage: kv NAME DATA_DIR MEMBER_IP:PORT CLIENT_IP:PORT FOUNDER_IP:PORT...";

/// The kind of this program's entries in the log.
const KIND: u16 = 1;

/// The longest request, in bytes, and the most requests of one client that run at once.
const MAX_LINE: u64 = 16 * 1024;
const MAX_OPEN: usize = 256;

#[derive(Default)]
struct Store(BTreeMap<String, String>);

impl Store {
    fn get(&self, key: &str) -> &str {
        self.0.get(key).map_or("-", String::as_str)
    }
}

impl StateMachine for Store {
    type Output = String;

    fn apply(&mut self, entry: &Entry) -> String {
        match String::from_utf8_lossy(&entry.bytes).split_whitespace().collect::<Vec<_>>()[..] {
            _ if entry.kind != KIND => return "error: not an entry of this program".into(),
            ["cas", key, old, _] if self.get(key) != old => return format!("mismatch {}", self.get(key)),
            ["set", key, "-"] | ["cas", key, _, "-"] => self.0.remove(key),
            ["set", key, value] | ["cas", key, _, value] => self.0.insert(key.into(), value.into()),
            _ => return "error: not a write".into(),
        };
        "ok".into()
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        self.0.iter().try_for_each(|(key, value)| writeln!(to, "{key} {value}"))
    }

    fn load(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let pair = |line: String| line.split_once(' ').map(|(key, value)| (key.into(), value.into()));
        let pairs = io::BufReader::new(from).lines().map(|line| pair(line?).ok_or(io::ErrorKind::InvalidData.into()));
        self.0 = pairs.collect::<io::Result<_>>()?;
        Ok(())
    }
}

async fn answer(node: &Node, store: &Replicated<Store>, line: String) -> Result<String, Box<dyn Error + Send + Sync>> {
    let look_up = |key: String| move |store: &Store| format!("value {}", store.get(&key));
    Ok(match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["get", key] => store.read(look_up(key.into())).await?,
        ["peek", key] => store.read_local(look_up(key.into())).await?.0,
        ["set", _, _] | ["cas", _, _, _] => store.submit(KIND, line.clone().into()).await?,
        ["missing"] => node.status().await?.missing.len().to_string(),
        ["voters"] => node.status().await?.voters.to_string(),
        ["voters", count] => {
            let count = count.parse().map_err(|_| format!("`{count}` is not a number of voters"))?;
            node.set_voters(count).await.map(|()| "ok".into())?
        }
        ["takeover", ref lost @ ..] => match node.disks_lacking().await? {
            0 => node.takeover(lost.iter().map(|name| name.to_string()).collect()).await.map(|()| "ok".into())?,
            lacking => Err(format!("a takeover needs {lacking} more members that have the state"))?,
        },
        _ => Err("write `set KEY VALUE`, `cas KEY OLD NEW`, `get KEY`, `peek KEY`, `missing`, `voters [N]` \
                  or `takeover NAME...`")?,
    })
}

async fn serve(client: TcpStream, node: Node, store: Replicated<Store>) -> io::Result<()> {
    client.set_nodelay(true)?;
    let (input, mut output) = client.into_split();
    // A line that is too long, or not UTF-8, ends the connection.
    let lines = stream::unfold(BufReader::new(input), |mut input| async {
        let mut line = String::new();
        (&mut input).take(MAX_LINE).read_line(&mut line).await.ok()?;
        line.ends_with('\n').then_some((line, input))
    });
    let mut answers = Box::pin(lines.map(|line| answer(&node, &store, line)).buffered(MAX_OPEN).ready_chunks(MAX_OPEN));
    while let Some(ready) = answers.next().await {
        let lines = ready.into_iter().map(|answer| answer.unwrap_or_else(|error| format!("error: {error}")) + "\n");
        output.write_all(lines.collect::<String>().as_bytes()).await?;
    }
    Ok(())
}

/// Returns the number in an optional environment variable.
fn setting(name: &str) -> Result<Option<u64>, String> {
    std::env::var(name).ok().map(|text| text.parse().map_err(|_| format!("{name} is not a number"))).transpose()
}

async fn run(arguments: &[String]) -> Result<(), Box<dyn Error>> {
    let [name, data_dir, member, clients, founders @ ..] = arguments else { return Err(USAGE.into()) };
    let member: std::net::SocketAddr = member.parse()?;
    let mut config = Config::new(Name::from_host_name(name)?);
    config.bind = member.ip();
    config.port = member.port();
    config.data_dir = Some(data_dir.into());
    config.leaders = founders.iter().map(|founder| founder.parse()).collect::<Result<_, _>>()?;
    config.priority = setting("KV_PRIORITY")?.unwrap_or(0).try_into()?;
    config.timeout = setting("KV_TIMEOUT_MS")?.map_or(config.timeout, Duration::from_millis);
    // Members on other machines need a secret.
    if let Some(path) = std::env::var_os("KV_SECRET_FILE") {
        config.secrets = folkmoot::SecretFile::open(path)?.secrets().clone();
    }
    let listener = TcpListener::bind(clients).await?;
    let builder = Node::builder(config)
        .voters(setting("KV_VOTERS")?.map_or(Ok(founders.len()), usize::try_from)?)
        .join_only(std::env::var("FOLKMOOT_JOIN_ONLY").is_ok_and(|value| !["", "0", "false"].contains(&&*value)))
        .keep(Keep::Bytes(setting("KV_KEEP_MIB")?.unwrap_or(100) << 20))
        .tag(Tag::new("kv", &listener.local_addr()?.to_string())?);
    let mut stop = pin!(stop_signal()?);
    let (node, mut events, store) = tokio::select! {
        started = builder.start_with(Store::default()) => started?,
        () = &mut stop => return Ok(()),
    };
    println!("serving on {}", listener.local_addr()?);
    loop {
        tokio::select! {
            () = &mut stop => {
                // This hands over the lead, and a voter's seat if there is a spare. Returning alone would be a crash.
                node.leave().await;
                return Ok(());
            }
            accepted = listener.accept() => match accepted {
                Ok((client, _)) => drop(tokio::spawn(serve(client, node.clone(), store.clone()))),
                // Descriptors may be free again in a moment.
                Err(_) => folkmoot::runtime::sleep(Duration::from_millis(100)).await,
            },
            event = events.next() => match event {
                Some(folkmoot::Event::Leader(Some(leader))) => println!("{} leads", leader.name),
                Some(folkmoot::Event::Disk { trouble: Some(trouble) }) => eprintln!("kv: the disk takes no writes: {trouble}"),
                Some(folkmoot::Event::Disk { trouble: None }) => eprintln!("kv: the disk takes writes again"),
                Some(_) => {}
                None => return Err("this member is no longer in its group".into()),
            },
        }
    }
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

#[tokio::main(flavor = "current_thread")]
async fn main() -> std::process::ExitCode {
    // The library warns of whatever an operator must know, such as a missing founder or a damaged snapshot.
    tracing_subscriber::fmt().with_max_level(tracing::Level::WARN).with_writer(io::stderr).init();
    let ended = run(&std::env::args().skip(1).collect::<Vec<_>>()).await;
    u8::from(ended.inspect_err(|error| eprintln!("kv: {error}")).is_err()).into()
}
