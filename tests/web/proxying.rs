//! The page behind the example proxies, with TLS and under a sub-path.

use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::{fs, io};

use mesh_tests::http::Visitor;
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Outcome, Process, ports, program};

use crate::browsing::{DESK, join};
use crate::has;

#[test]
fn guests_chat_through_nginx() -> io::Result<()> {
    chat_through("nginx", "nginx/page.conf", &["-e", "stderr", "-c"], |server, home| {
        let home = home.display();
        let buffers =
            ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|kind| format!("{kind}_temp_path {home};"));
        format!(
            "daemon off; master_process off; pid {home}/pid; events {{}} http {{ access_log off; {}\n{server} }}",
            buffers.concat()
        )
    })
}

#[test]
fn guests_chat_through_haproxy() -> io::Result<()> {
    chat_through("haproxy", "haproxy/page.cfg", &["-db", "-f"], |config, _| config)
}

fn chat_through(
    proxy: &str,
    example: &str,
    arguments: &[&str],
    complete: fn(String, &Path) -> String,
) -> io::Result<()> {
    if !has(proxy, proxy) || !has("openssl", "openssl") {
        return Ok(());
    }
    let (home, port, mut mesh) = (tempfile::tempdir()?, ports::free(), Cluster::empty());
    let certify =
        "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ops.localhost -keyout key >ops.pem && cat key >>ops.pem";
    assert_eq!(Outcome::of("openssl", Command::new("sh").args(["-c", certify]).current_dir(&home)).code, 0);
    let alice = mesh
        .start(mesh.launch("alice").with("--web", 0).with("--web-url", format!("https://ops.localhost:{port}/chat")));
    let (owner, file) = (Visitor::owner(alice), home.path().join("config"));
    let config = fs::read_to_string(program::root().join("examples").join(example))?
        .replace(" :443", " 443")
        .replace(":8080", &format!(":{}", owner.port()))
        .replace(" 443", &format!(" 127.0.0.1:{port}"))
        .replace("/etc/ssl/private", &home.path().to_string_lossy());
    fs::write(&file, complete(config, home.path()))?;
    let _proxy = Process::spawn(proxy, Command::new(proxy).args(arguments).arg(file));
    eventually("the proxy listens", || TcpStream::connect(("127.0.0.1", port)).is_ok());

    let Some(browser) = join(alice, "dora", DESK) else { return Ok(()) };
    browser.types("#text", "from outside\n");
    alice.hears("from outside");
    alice.say("from inside");
    browser.shows("from inside");
    let as_owner = format!("fetch('events', {{headers: {{Authorization: 'Bearer {}'}}}})", owner.token());
    assert_eq!(browser.run(&format!("return {as_owner}.then(answer => answer.status)")), 401);
    assert_eq!(
        browser.run("return fetch('health').then(answer => answer.json()).then(facts => 'name' in facts)"),
        false
    );

    // The only other page is on plain HTTP, so this one has nowhere to go.
    mesh.start(mesh.through_first("bob").with("--web", 0)).ready();
    mesh.say_to_all("bob", "from next door");
    browser.shows("from next door");
    // The worker that probes other pages is sent a list. The one that keeps time must go on working.
    browser.run(
        "const post = Worker.prototype.postMessage;
         Worker.prototype.postMessage = function (sent) {
           if (Array.isArray(sent)) window.probed = sent; else post.call(this, sent);
         }",
    );
    mesh.peer("alice").kill();
    browser.until("window.probed");
    assert_eq!(browser.run("return window.probed.length"), 0);
    Ok(())
}
