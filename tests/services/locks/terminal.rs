//! `folkmoot lock` at the prompt of a shell with job control.

use std::fs;

use mesh_tests::places::eventually;
use mesh_tests::{PATIENCE, Process, program};
use rexpect::session::{PtySession, spawn_command};

use super::solo;
use crate::trio::Trio;

/// Asks a question, and repeats the answer.
const ASK: &str = r#"echo $$ >pid; echo "Deploy?"; read answer; echo "got <$answer>""#;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_command_gets_the_answer_and_its_caller_gets_the_terminal_back() {
    let mut shell = Shell::start();
    for line in
        ["$LOCK -- sh ask", "$LOCK -- sh ask | cat", "$LOCK -- timeout 60 sh ask", "$LOCK -- $F lock b -- sh ask"]
    {
        shell.enter(line);
        shell.answer("n");
        shell.expect("code 0>");
        shell.enter(&format!("sh -c '{line}; sh ask'"));
        shell.answer("inner");
        shell.answer("outer");
        shell.expect("code 0>");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_command_gets_the_answer_in_a_substitution_and_after_suspending_itself_as_su_does() {
    let mut shell = Shell::start();
    for line in ["result=$($LOCK -- sh ask >&2)", "$LOCK -- sh -c 'kill -STOP $$; sh ask' | cat"] {
        shell.enter(line);
        shell.answer("n");
        shell.expect("code 0>");
    }
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_nested_command_that_asks_at_once_gets_the_terminal_every_time() {
    let mut shell = Shell::start();
    // The question races with the start of the inner lock's threads.
    for _ in 0..100 {
        shell.enter("$LOCK -- sh -c '$F lock b --interactive -- sh ask; echo inner $?' | cat");
        shell.answer("n");
        let shown = shell.expect("code 0>");
        assert!(shown.contains("inner 0") && !shown.contains("from the background"), "{shown}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn an_outdated_request_for_the_terminal_does_not_stop_a_nested_command() {
    let mut shell = Shell::start();
    let middle = "export MIDDLE=$$ OUTER=$(cut -d' ' -f4 /proc/$PPID/stat); $F lock b -- sh inner; exit $?";
    // The outer lock hears of the suspension only when that is over, as with one that is reported twice.
    let inner = "sh ask; kill -STOP $OUTER; kill -TTIN $MIDDLE; sleep 1; kill -CONT $MIDDLE $OUTER; sleep 1; sh ask";
    fs::write(shell.trio.path("middle"), middle).unwrap();
    fs::write(shell.trio.path("inner"), inner).unwrap();
    shell.enter("sh -c '$LOCK --ttl 1h -- sh middle; exit $?'");
    shell.answer("first");
    shell.answer("second");
    shell.expect("code 0>");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_pager_behind_the_command_gets_the_terminal_too() {
    let mut shell = Shell::start();
    shell.enter("$LOCK -- sh -c 'sh ask >&2; while echo; do sleep 0.1; done' | { read line; sh ask </dev/tty; }");
    shell.answer("command");
    shell.answer("pager");
    shell.expect("code 0>");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn locks_that_one_script_runs_side_by_side_share_the_terminal() {
    let mut shell = Shell::start();
    // Each command goes on only once all have used the terminal, so none can wait for another's end.
    let convert =
        r#"stty -echo; touch "$1.up"; until test -e a.up -a -e b.up -a -e c.up; do sleep 0.05; done; stty echo"#;
    fs::write(shell.trio.path("convert"), convert).unwrap();
    // The shell would give background commands an empty stdin. The third starts while another has the terminal.
    let script = "exec 3<&0; rm -f ?.up; $F lock a -- sh convert a <&3 & a=$!; $F lock b -- sh convert b <&3 & b=$!; \
                  until test -e a.up; do sleep 0.05; done; $F lock c -- sh convert c && wait $a && wait $b";
    fs::write(shell.trio.path("script"), script).unwrap();
    for line in ["sh script", "$F lock outer -- sh script"] {
        shell.enter(&format!("{line} && sh ask"));
        let shown = shell.expect("Deploy?");
        assert!(!shown.contains("background"), "{shown}");
        shell.enter("n");
        shell.expect("got <n>");
        shell.expect("code 0>");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn in_the_background_the_command_gets_an_empty_input_as_released_and_the_person_is_told() {
    let mut shell = Shell::start();
    for line in ["$LOCK -- sh ask & wait $!", "sh -c 'timeout 60 $LOCK -- sh ask; exit $?'"] {
        shell.enter(line);
        let shown = shell.expect("code 0>");
        assert!(shown.contains("gets no input") && shown.contains("got <>"), "{shown}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn with_interactive_a_question_from_the_background_fails_instead_of_taking_its_default() {
    let mut shell = Shell::start();
    shell.enter("$LOCK --interactive -- sh ask & wait $!");
    let shown = shell.expect("code 149>");
    assert!(shown.contains("from the background") && !shown.contains("got <"), "{shown}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn ctrl_c_ends_the_calling_script_too_and_frees_the_lock() {
    let mut shell = Shell::start();
    for prelude in ["", "trap 'exit 1' INT"] {
        fs::write(shell.trio.path("deploy"), format!("{prelude}\n. ./ask; while sleep 0.1; do :; done")).unwrap();
        shell.enter("bash -c '$LOCK --ttl 1h -- sh deploy; true'");
        shell.answer("y");
        shell.terminal.send_control('c').unwrap();
        shell.expect("code 130>");
    }
    shell.enter("$LOCK --no-wait -- true");
    shell.expect("code 0>");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn ctrl_z_suspends_the_command_but_not_its_deadline() {
    let mut shell = Shell::start();
    shell.suspend("$LOCK --ttl 1h -- sh -c '. ./ask; . ./ask'");
    shell.enter("fg");
    shell.expect("./ask'");
    shell.enter("later");
    shell.expect("got <later>");
    shell.expect("code 0>");

    shell.suspend("$LOCK -- sh -c '. ./ask; . ./ask'");
    let pid = fs::read_to_string(shell.trio.path("pid")).unwrap();
    eventually("the command is stopped", || !fs::exists(format!("/proc/{}", pid.trim())).unwrap());
    shell.enter("fg");
    shell.expect("code 76>");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_command_that_is_stopped_at_a_password_prompt_leaves_the_echo_on() {
    let mut shell = Shell::start();
    shell.enter("$LOCK --ttl 1h -- sh -c 'stty -echo; sh ask'");
    shell.expect("Deploy?");
    assert_eq!(shell.trio.ask(0, &["unlock", "a"]).code, 0);
    shell.expect("code 76>");
    shell.enter("stty -a");
    assert!(shell.expect("code 0>").contains(" echo "));
}

/// An interactive bash beside a member. Its prompt shows the last exit code.
struct Shell {
    terminal: PtySession,
    _member: Process,
    trio: Trio,
}

impl Shell {
    fn start() -> Self {
        let trio = Trio::new();
        let (member, _) = solo(&trio, &[]);
        fs::write(trio.path("ask"), ASK).unwrap();
        // A test that runs in the background would pass on an ignored SIGINT.
        let mut bash = trio.home.command("env");
        bash.args(["--default-signal", "bash", "--norc", "--noediting", "+o", "history", "-i"]);
        bash.env("PS1", "code $?>").env("FOLKMOOT_CONTROL", "alice.sock");
        std::os::unix::fs::symlink(program::node(), trio.path("folkmoot")).unwrap();
        bash.env("F", "./folkmoot").env("LOCK", "./folkmoot lock a");
        let terminal = spawn_command(bash, Some(PATIENCE.as_millis() as u64)).unwrap();
        let mut shell = Self { terminal, _member: member, trio };
        shell.expect("code 0>");
        shell.enter("stty echo");
        shell.expect("code 0>");
        shell
    }

    fn enter(&mut self, line: &str) {
        self.terminal.send_line(line).unwrap();
    }

    /// Returns what was shown before the text.
    #[track_caller]
    fn expect(&mut self, text: &str) -> String {
        self.terminal.exp_string(text).unwrap()
    }

    #[track_caller]
    fn answer(&mut self, answer: &str) {
        self.expect("Deploy?");
        self.enter(answer);
        self.expect(&format!("got <{answer}>"));
    }

    /// Runs a command that asks twice, and presses Ctrl-Z at the second question.
    fn suspend(&mut self, line: &str) {
        self.enter(line);
        self.answer("first");
        self.expect("Deploy?");
        self.terminal.send_control('z').unwrap();
        self.expect("code 148>");
    }
}

impl Drop for Shell {
    /// An interactive shell ignores the SIGTERM that the session would send.
    fn drop(&mut self) {
        let _ = self.terminal.process.signal(rexpect::process::signal::SIGHUP);
    }
}
