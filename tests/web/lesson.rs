//! The commands of `docs/guide/class.md`, in their order, as a teacher types them.

use std::fs;
use std::os::unix::fs::symlink;

use mesh_tests::http::Visitor;
use mesh_tests::{Process, ports, program, unique_group};
use tempfile::TempDir;

/// A machine with the program on its path, and a directory in which the teacher works.
struct Laptop {
    home: TempDir,
    group: String,
}

impl Laptop {
    fn new(group: &str) -> Self {
        let home = tempfile::tempdir().expect("a directory can be made");
        symlink(program::node(), home.path().join("folkmoot")).expect("a new directory has room");
        Self { home, group: group.to_owned() }
    }

    /// Types a line of the guide into a shell. All laptops of this test have one address, and so they need other ports.
    fn types(&self, line: &str) -> Process {
        let here = line.replace("192.168.1.10", "127.0.0.1").replace("192.168.1.11", "127.0.0.1");
        let here = here.replace("8080", &ports::free().to_string());
        let path = format!("{}:{}", self.home.path().display(), std::env::var("PATH").unwrap_or_default());
        let mut shell = program::clean("sh");
        shell.args(["-c", &format!("exec {here}")]).current_dir(self.home.path());
        shell.env("PATH", path).env("FOLKMOOT_PORT", "0").env("FOLKMOOT_GROUP", &self.group);
        Process::spawn(line, &mut shell)
    }
}

/// Returns the commands of the guide.
fn commands() -> Vec<String> {
    let guide = fs::read_to_string(program::root().join("docs/guide/class.md")).expect("the guide is there");
    let guide = guide.replace("\\\n", "");
    guide.lines().filter(|line| line.starts_with("folkmoot ")).map(str::to_owned).collect()
}

/// Scans the QR code of a member with a phone, and joins.
fn scan(member: &Process, name: &str) -> Visitor {
    member.write(b"@web\n");
    let link = member.line("with the link", |line| line.starts_with("http://") && line.contains("/#"));
    assert!(member.stdout().iter().any(|line| line.contains('▀')), "the link has a picture");
    Visitor::with_link(&link).join(name)
}

#[test]
fn a_class_chats_without_the_internet_as_the_guide_says() {
    let commands = commands();
    let [alone, secret, first, second] = &commands[..] else { panic!("other commands: {commands:?}") };
    let room = Laptop::new(&unique_group());
    let alone = room.types(alone);
    scan(&alone, "Ada").act(r#"{"do":"say","text":"Good morning"}"#);
    alone.line("of Ada", |line| line == "[Ada] Good morning");
    alone.write(b"@files\n");
    alone.line("with room for thirty guests' quotas", |line| line.contains("of 300.0 MiB"));

    let group = unique_group();
    let laptops = [(); 2].map(|()| Laptop::new(&group));
    assert_eq!(laptops[0].types(secret).exit_code(), 0);
    let teacher = laptops[0].types(first);
    teacher.line("about the start", |line| line.contains("You are now the leader"));
    teacher.write(b"@invite\n");
    let invitation = teacher.line("to paste", |line| line.starts_with("folkinvite"));
    let helper = laptops[1].types(second);
    helper.write(format!("{invitation}\n").as_bytes());
    helper.line("about its start", |line| line.contains("helper is joining the chat"));
    let [ada, ben] = [(&teacher, "Ada"), (&helper, "Ben")].map(|(member, name)| scan(member, name));
    ada.act(r#"{"do":"say","text":"Seven times eight?"}"#);
    helper.line("of Ada", |line| line == "[Ada] Seven times eight?");
    drop(teacher);
    helper.line("about the next leader", |line| line.contains("You are now the leader"));
    let mut lines = ben.follow("");
    ben.act(r#"{"do":"say","text":"56"}"#);
    lines.hears("56");
}
