//! A job that only the leader runs. Any member can ask for it.
//!
//! ```sh
//! cargo run --example leader_job -- jobs ann 9001              # starts the group `jobs`
//! cargo run --example leader_job -- jobs bob 9002 9001         # joins through it
//! ```
//!
//! Type a job. An empty line shows the number of voters: with three, any one of them may die.
//!
//! Every member has the code for jobs, but only the leader runs it. The leader prints the job and its fence, and the
//! member that asked prints the answer. Kill the leader, and the next one does the later jobs.

use std::io::BufRead as _;

use bytes::Bytes;
use folkmoot::{Address, Config, Job, Node, runtime};
use futures::StreamExt as _;
use futures::channel::mpsc;
use futures::future::{Either, select};

/// This program's name for its request.
const JOB: &str = "job";

/// Does the job, at the leader.
///
/// If a job changes something outside of the group, store its fence there. Refuse a job with a lesser fence.
async fn work(name: String, job: Job) -> Result<Bytes, String> {
    let what = String::from_utf8(job.bytes.to_vec()).map_err(|error| error.to_string())?;
    let fence: String = job.fence.to_bytes().iter().map(|byte| format!("{byte:02x}")).collect();
    println!("doing {what} under {fence}");
    if what == "nothing" { Err("there is nothing to do".into()) } else { Ok(format!("{what}: done by {name}").into()) }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let [group, name, port, leaders @ ..] = arguments.as_slice() else {
        return Err("usage: leader_job GROUP NAME PORT [PORT OF A MEMBER]...".into());
    };
    let mut config = Config::new(name.parse()?);
    config.group.clone_from(group);
    config.port = port.parse()?;
    for port in leaders {
        config.leaders.push(format!("localhost:{port}").parse::<Address>()?);
    }
    let (typed, mut lines) = mpsc::unbounded();
    std::thread::spawn(move || {
        let lines = std::io::stdin().lock().lines().map_while(Result::ok);
        lines.take_while(|line| typed.unbounded_send(line.clone()).is_ok()).for_each(drop);
    });
    let name = name.clone();
    runtime::block_on(async move {
        let (node, mut events) = Node::start(config).await?;
        node.handle_requests(JOB, move |job| work(name.clone(), job)).await?;
        println!("ready");
        loop {
            match select(events.next(), lines.next()).await {
                Either::Left((Some(_), _)) => {}
                Either::Right((Some(line), _)) if line.is_empty() => println!("{} voters", node.status().await?.voters),
                Either::Right((Some(line), _)) => {
                    let node = node.clone();
                    runtime::spawn(async move {
                        match node.request(JOB, line.clone().into()).await {
                            Ok(answer) => println!("{}", String::from_utf8_lossy(&answer)),
                            Err(error) => println!("{line}: {error}"),
                        }
                    });
                }
                Either::Left((None, _)) | Either::Right((None, _)) => break,
            }
        }
        node.leave().await;
        Ok(())
    })
}
