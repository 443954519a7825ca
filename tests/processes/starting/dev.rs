//! `folkmoot dev`.

use mesh_tests::http::{Answer, exchange};
use mesh_tests::{Network, Outcome, Process, program};
use rustix::process::Signal;

use super::{OFFLINE, User, assert_says, start};

#[test]
fn it_serves_locks_keys_and_the_page_and_keeps_nothing() {
    let user = User::new();
    for signal in [Signal::KILL, Signal::INT] {
        let mut command = user.command("dev --web 0 --consul 0");
        let dev = start(command.env("FOLKMOOT_DATA_DIR", "real"));
        dev.close_stdin();
        let consul = printed(&dev, "CONSUL_HTTP_ADDR=");
        assert_eq!(http(&consul, "GET /v1/kv/a").status, 404);
        assert!(http(&consul, "PUT /v1/kv/a").body.contains("true"));
        assert!(http(&printed(&dev, "http://"), "GET /").body.contains("<title>"));
        assert_says(&user.run("dev"), 6, "already running");
        // Where a service is set up, the printed command has an option more.
        assert_eq!(user.run(&printed(&dev, "locks:   folkmoot ")).code, 0);
        dev.signal(signal);
        mesh_tests::places::eventually("it has ended", || !dev.is_running());
    }
    assert!(!user.runtime().join("dev/data").exists() && !user.home().join("real").exists());
    assert_says(&user.run("dev --data-dir real"), 2, "leave out --data-dir");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn it_takes_the_usual_ports_or_else_free_ones() {
    let Some(network) = Network::of(["laptop"]) else { return };
    let [ip, within @ ..] = network.within("laptop");
    let users = [User::new(), User::new()];
    let devs = users.each_ref().map(|user| {
        let dev = start(user.program(&ip).args(&within).arg(program::node()).arg("dev"));
        let has_usual =
            (printed(&dev, "CONSUL_HTTP_ADDR=") == "127.0.0.1:8500", printed(&dev, "http://").contains(":8080/"));
        (dev, has_usual)
    });
    assert_eq!(devs.map(|(_, has_usual)| has_usual), [(true, true), (false, false)]);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn commands_choose_it_unasked_only_where_nothing_else_is_set_up() {
    let script = r#"for place in /run /etc /var/lib; do mount -t tmpfs none $place; done
        mkdir /etc/folkmoot; touch /etc/folkmoot/example.env
        try() { "$0" lock a "$@" -- true; printf '%s ' $?; }
        "$0" dev --web 0 --consul 0 2>banner &
        until grep -qs page: banner; do sleep 0.05; done
        try
        touch /etc/folkmoot/ops.env; try; try --group ops; try --group dev
        mv /etc/folkmoot/ops.env /etc/folkmoot/dev.env; try --group dev
        rm /etc/folkmoot/dev.env
        "$0" open crew --new --name al --bind 127.0.0.1 --discover=false >/dev/null 2>&1; try; try --group dev"#;
    let user = User::new();
    let unshare = |script| {
        let mut command = user.program("unshare");
        Outcome::of(
            "unshare",
            command.args(["-mpf", "--mount-proc", "--kill-child", "sh", "-c", script]).arg(program::node()),
        )
    };
    if unshare("true").code != 0 {
        return testkit::skip("namespaces need root");
    }
    let Outcome { stdout, stderr, .. } = unshare(script);
    assert_eq!(stdout, ["0 4 4 0 4 4 0 "], "{stderr:?}");
    assert!(stderr[0].contains("using the throwaway group") && stderr[1].contains("--group dev"), "{stderr:?}");
}

#[test]
fn a_lock_that_reaches_a_chat_instead_is_pointed_to_it() {
    let user = User::new();
    let dev = user.start("dev --web 0 --consul 0");
    let chat = user.start(&format!("open crew --new --name ana {OFFLINE}"));
    printed(&dev, "page:");
    chat.line("its start", |line| line.contains("now the leader"));
    assert_says(&user.run("lock a -- true"), 1, "add --group dev");
    assert_says(&user.run("lock a --group dev -- echo held"), 0, "held");
}

/// Returns what follows a label in the instructions.
fn printed(dev: &Process, label: &str) -> String {
    let line = dev.complaint(label, |line| line.contains(label));
    line.split_once(label).expect("the line has the label").1.into()
}

/// Sends a request to what is printed as `HOST:PORT`, with or without a path.
fn http(address: &str, request: &str) -> Answer {
    let port = address.split([':', '/']).nth(1).and_then(|port| port.parse().ok()).expect("a port");
    exchange(port, format!("{request} HTTP/1.0\r\nHost: localhost:{port}\r\nContent-Length: 0\r\n\r\n").as_bytes())
}
