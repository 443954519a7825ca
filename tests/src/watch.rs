//! Members as a load balancer sees them: one question, again and again.

use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use crate::bell::{Bell, PATIENCE};
use crate::process::Process;

/// Asks a member without end. Each line has the times of the question and of the answer, and its status.
const SCRIPT: &str = r#"
while :; do
  from=$EPOCHREALTIME status=
  if exec 3<>"/dev/tcp/127.0.0.1/$1"; then
    printf 'GET %s HTTP/1.0\r\n\r\n' "$2" >&3
    read -r -t 0.5 _ status _ <&3
    exec 3>&-
  fi
  printf '%s %s %s\n' "${from/[.,]/}" "${EPOCHREALTIME/[.,]/}" "${status:-0}"
  sleep 0.005
done 2>/dev/null"#;

/// The time within which a load balancer asks all members.
const SAMPLE: Duration = Duration::from_millis(10);

/// A question to one member, and all of its answers.
#[derive(Debug)]
pub struct Watch {
    name: String,
    process: Process,
    bell: Arc<Bell>,
}

#[derive(Clone, Copy, Debug)]
struct Answer {
    asked: u64,
    answered: u64,
    is_yes: bool,
}

impl Watch {
    /// Asks the page on this port, from the same host. `within` begins the command, such as `ip netns exec NAME`.
    pub fn start(name: &str, within: &[String], port: u16, path: &str) -> Self {
        let bell = Arc::<Bell>::default();
        let script = ["bash", "-c", SCRIPT, "watch", &port.to_string(), path].map(str::to_owned);
        let words = [within, &script].concat();
        let process = Process::start(name, Command::new(&words[0]).args(&words[1..]), bell.clone(), |_| ());
        Self { name: name.to_owned(), process, bell }
    }

    /// The name of the member.
    pub fn name(&self) -> &str {
        &self.name
    }

    fn answers(&self) -> Vec<Answer> {
        let read = |line: &String| {
            let mut words = line.split(' ');
            let mut number = || words.next()?.parse::<u64>().ok();
            Some(Answer { asked: number()?, answered: number()?, is_yes: number()? == 200 })
        };
        self.process.stdout().iter().filter_map(read).collect()
    }

    /// Returns the number of answers so far.
    pub fn count(&self) -> usize {
        self.process.stdout().len()
    }

    /// Returns true if a question from after this time, which is counted from 1970, was answered with yes.
    pub fn says_yes_after(&self, time: Duration) -> bool {
        self.answers().iter().any(|answer| answer.is_yes && time.as_micros() < answer.asked.into())
    }

    /// Waits until the answer is yes again, `first` answers not counted.
    ///
    /// # Panics
    ///
    /// It is not within [`PATIENCE`].
    pub fn yes_after(&self, first: usize) {
        let look = || self.answers().iter().skip(first).any(|answer| answer.is_yes).then_some(());
        self.bell.wait(PATIENCE, look).unwrap_or_else(|| panic!("{} never says yes", self.name));
    }
}

/// Returns each case in which two members said yes within one sample, as somebody would hear who asks all of them at
/// once. An answer that took longer than a sample proves nothing: it may be as old as its question.
pub fn contradictions(watches: &[Watch]) -> Vec<String> {
    let sample = SAMPLE.as_micros() as u64;
    let mut yes: Vec<_> = watches
        .iter()
        .flat_map(|watch| watch.answers().into_iter().map(|answer| (answer, watch.name.as_str())))
        .filter(|(answer, _)| answer.is_yes && answer.answered < answer.asked + sample)
        .collect();
    yes.sort_by_key(|(answer, _)| answer.asked);
    let is_both = |pair: &&[(Answer, &str)]| pair[0].1 != pair[1].1 && pair[1].0.asked < pair[0].0.answered + sample;
    yes.windows(2)
        .filter(is_both)
        .map(|pair| format!("{} and {} at {}", pair[0].1, pair[1].1, pair[1].0.asked))
        .collect()
}
