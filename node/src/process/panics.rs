//! The end of the process after a panic. A half-dead member would keep its place in the group, and do nothing there.

use std::process;

use crate::platform::terminal::Settings;
use crate::process::program;
use crate::stdio::stderr;

/// The exit code of an internal fault.
const FAULT: i32 = 1;

/// Makes a panic on any thread, in any task, end the process with a line that names its place.
pub(crate) fn end_the_process() {
    // A line editor may have changed the terminal by the time of the panic.
    let terminal = Settings::save();
    std::panic::set_hook(Box::new(move |panic| {
        terminal.iter().for_each(Settings::restore);
        // The panic has one line for its place, and one for its message.
        let fault = panic.to_string().replace('\n', " ");
        stderr::write(&format!(
            "{}: an internal fault ends this member: {fault}: please report it, and start it again",
            program::name()
        ));
        stderr::finish();
        process::exit(FAULT);
    }));
}

#[cfg(test)]
mod tests {
    use std::env;
    use std::process::Command;
    use std::time::Duration;

    use super::*;

    const CHILD: &str = "PANICS_IN_A_TASK";

    #[test]
    fn a_panic_in_a_task_of_the_runtime_ends_the_process_with_a_line() {
        if env::var_os(CHILD).is_some() {
            stderr::start();
            end_the_process();
            transport::runtime::spawn_on_event_loop(async { panic!("a fault in a task") });
            transport::runtime::block_on(transport::runtime::sleep(Duration::from_secs(60)));
            return;
        }
        let me = env::current_exe().unwrap();
        let name = "process::panics::tests::a_panic_in_a_task_of_the_runtime_ends_the_process_with_a_line";
        let ended = Command::new(me).args(["--exact", name, "--nocapture"]).env(CHILD, "1").output().unwrap();
        let said = String::from_utf8_lossy(&ended.stderr).into_owned();
        assert_eq!(ended.status.code(), Some(FAULT), "{said}");
        let line = said.lines().find(|line| line.contains(": an internal fault ends this member"));
        assert!(line.is_some_and(|line| line.contains("a fault in a task") && line.ends_with("again")), "{said}");
    }
}
