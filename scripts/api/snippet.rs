//! What the manual's snippets take for granted. `rust_api.py` puts each of them in the place of `SNIPPET`.

use std::error::Error;
use std::time::Duration;

use folkmoot::*;
use futures::StreamExt;

fn main() {}

async fn snippet(node: Node, events: Events, config: Config, configs: [Config; 3]) -> Result<(), Box<dyn Error>> {
    // SNIPPET
    Ok(())
}

async fn take_turns(_: &Node) -> Result<(), Ended> {
    Ok(())
}

async fn work(_: Fence) -> Result<(), String> {
    Ok(())
}

async fn migrate(_: Fence) {}

fn start_work(_: Fence) -> Work {
    Work
}

struct Work;

impl Work {
    async fn stop(self) {}
}
