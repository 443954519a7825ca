//! The jobs that share a directory, as they record themselves and as the system shows them.

use std::fs;
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

/// A job. Each of its processes holds the lock until it ends, so a job that cannot get it has met another.
pub(crate) const JOB: &str = r#"
exec 9>>lock
flock --nonblock 9 && company=alone || company=overlap
if [ -e "$FOLKMOOT_NAME.broken" ] || [ -e database.down ]; then fate=fails; else fate=works; fi
echo $$ >"$FOLKMOOT_NAME.pid"
echo "$FOLKMOOT_FENCE $FOLKMOOT_NAME $$ $PPID $company $fate" >>journal
[ $fate = works ] || exit 1
case $0 in
  forks) setsid sh -c 'trap "" TERM; exec sleep 600' & ;;
  ignores) trap '' TERM ;;
esac
exec sleep "${1:-600}""#;

/// A job check, which fails while the job's process stands still.
pub(super) const JOB_CHECK: &str =
    r#"read -r id <"$FOLKMOOT_NAME.pid" && read -r _ _ state _ <"/proc/$id/stat" && [ "$state" != T ]"#;

/// The time between two looks at whether a job works.
const SAMPLE: Duration = Duration::from_millis(20);

/// One start of a job.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Run {
    pub(super) fence: String,
    pub(super) host: String,
    id: i32,
    supervisor: i32,
    is_alone: bool,
    fails: bool,
}

impl Run {
    fn parse(line: &str) -> Self {
        let words: Vec<_> = line.split_whitespace().collect();
        let [fence, host, id, supervisor, company, fate] = words[..] else { panic!("not a run: {line}") };
        let (id, supervisor) = (id.parse().unwrap(), supervisor.parse().unwrap());
        let (is_alone, fails) = (company == "alone", fate == "fails");
        Self { fence: fence.into(), host: host.into(), id, supervisor, is_alone, fails }
    }

    /// Returns true if the job has begun its work, and has neither ended nor hung since.
    pub(crate) fn works(&self) -> bool {
        !self.fails && self.is_alive() && !self.proc("stat").contains(") T ")
    }

    /// Signals the job's first process. Returns true if that was still there.
    pub(super) fn signal(&self, signal: Signal) -> bool {
        self.is_alive() && kill_process(Pid::from_raw(self.id).unwrap(), signal).is_ok()
    }

    /// The token tells the job from a later process with its id.
    fn is_alive(&self) -> bool {
        self.proc("environ").contains(&self.fence)
    }

    fn proc(&self, file: &str) -> String {
        String::from_utf8_lossy(&fs::read(format!("/proc/{}/{file}", self.id)).unwrap_or_default()).into()
    }
}

pub(crate) fn latest(home: &Path) -> Option<Run> {
    whole_lines(home).lines().next_back().map(Run::parse)
}

/// Checks that no job has met another, and that tokens grow. Only the restart of a job that has failed, by itself or as
/// one of the `killed`, keeps its token.
pub(crate) fn check(home: &Path, killed: &[Run]) {
    let runs: Vec<_> = whole_lines(home).lines().map(Run::parse).collect();
    for (earlier, later) in runs.iter().zip(runs.iter().skip(1)) {
        assert!(later.is_alone, "two jobs ran at once: {earlier:?} and {later:?}");
        let is_restart = earlier.supervisor == later.supervisor && (earlier.fails || killed.contains(earlier));
        let is_in_order = earlier.fence < later.fence || is_restart && earlier.fence == later.fence;
        assert!(is_in_order, "the token has not grown from {earlier:?} to {later:?}");
    }
}

/// Returns the times for which no job has worked, once the sender of `end` is gone.
pub(super) fn gaps(home: &Path, end: &Receiver<()>) -> Vec<Duration> {
    let (mut gaps, mut since) = (Vec::new(), None::<Instant>);
    while end.recv_timeout(SAMPLE) == Err(RecvTimeoutError::Timeout) {
        if latest(home).is_some_and(|run| run.works()) {
            gaps.extend(since.take().map(|since| since.elapsed()));
        } else {
            since.get_or_insert_with(Instant::now);
        }
    }
    gaps
}

fn whole_lines(home: &Path) -> String {
    let mut text = fs::read_to_string(home.join("journal")).unwrap_or_default();
    text.truncate(text.rfind('\n').unwrap_or_default());
    text
}
