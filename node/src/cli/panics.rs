//! The end of the process after a panic. A half-dead member would keep its place in the group, and do nothing there.

use std::process;
use std::time::Duration;

use rustix::stdio::stdin;
use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};

use crate::cli::console::terminal::end_bracketed_paste;
use crate::cli::{program, stderr};

/// The time for writing the last line, which perhaps nobody reads.
const LAST_LINE: Duration = Duration::from_millis(200);

/// The exit code of an internal fault.
const FAULT: i32 = 1;

/// Makes a panic on any thread, in any task, end the process with a line that names its place.
pub(crate) fn end_the_process() {
    // A line editor may have changed the terminal by the time of the panic.
    let terminal = tcgetattr(stdin()).ok();
    std::panic::set_hook(Box::new(move |panic| {
        if let Some(before) = &terminal {
            restore(before);
        }
        // The panic has one line for its place, and one for its message.
        let fault = panic.to_string().replace('\n', " ");
        stderr::write(&format!(
            "{}: an internal fault ends this member: {fault}: please report it, and start it again",
            program::name()
        ));
        stderr::finish(LAST_LINE);
        process::exit(FAULT);
    }));
}

/// Restores the terminal, which had these settings at the start.
fn restore(before: &Termios) {
    let reads_lines = |settings: &Termios| settings.local_modes.contains(LocalModes::ICANON);
    let is_edited = reads_lines(before) && tcgetattr(stdin()).is_ok_and(|now| !reads_lines(&now));
    let _ = tcsetattr(stdin(), OptionalActions::Now, before);
    if is_edited {
        end_bracketed_paste();
    }
}

#[cfg(test)]
mod tests {
    use std::env;
    use std::process::Command;

    use super::*;

    const CHILD: &str = "PANICS_IN_A_TASK";

    #[test]
    fn a_panic_in_a_task_of_the_runtime_ends_the_process_with_a_line() {
        if env::var_os(CHILD).is_some() {
            stderr::start();
            end_the_process();
            transport::runtime::spawn(async { panic!("a fault in a task") });
            transport::runtime::block_on(transport::runtime::sleep(Duration::from_secs(60)));
            return;
        }
        let me = env::current_exe().unwrap();
        let name = "cli::panics::tests::a_panic_in_a_task_of_the_runtime_ends_the_process_with_a_line";
        let ended = Command::new(me).args(["--exact", name, "--nocapture"]).env(CHILD, "1").output().unwrap();
        let said = String::from_utf8_lossy(&ended.stderr).into_owned();
        assert_eq!(ended.status.code(), Some(FAULT), "{said}");
        let line = said.lines().find(|line| line.contains(": an internal fault ends this member"));
        assert!(line.is_some_and(|line| line.contains("a fault in a task") && line.ends_with("again")), "{said}");
    }
}
