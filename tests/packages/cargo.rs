//! Rust programmers' ways in. They take the last commit, and share the target folder so that most libraries are built.

use std::fs;
use std::path::Path;
use std::process::Command;

use mesh_tests::program;

use crate::{run, survives_its_leader};

/// A program that has a database of its own beside a member's.
const EMBEDDING: &str = r#"
fn main() -> Result<(), Box<dyn std::error::Error>> {
    let own: String = rusqlite::Connection::open("own.db")?.query_row("SELECT 'own'", [], |row| row.get(0))?;
    let mut config = node::Config::new("alice".parse()?);
    (config.port, config.data_dir) = (0, Some("data".into()));
    node::runtime::block_on(async {
        let (node, _events) = node::Node::start(config).await?;
        node.leading().await?.fence();
        node.say(&own).await?;
        println!("{}", node.archive().posts(node::Query::Last(9)).await?.posts.len());
        node.leave().await;
        Ok(())
    })
}"#;

/// The workspace's profile, as far as a build elsewhere needs it to reuse the libraries in the target folder.
const PROFILE: [&str; 3] = [
    "profile.dev.debug = false",
    "profile.dev.build-override.debug-assertions = false",
    "profile.dev.package.'*'.codegen-units = 1",
];

fn cargo(directory: &Path) -> Command {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(directory).env("CARGO_TARGET_DIR", Path::new(env!("CARGO_TARGET_TMPDIR")).join(".."));
    let of_the_test = |name: &String| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    std::env::vars().map(|(name, _)| name).filter(of_the_test).for_each(|name| _ = cargo.env_remove(name));
    cargo
}

fn url() -> String {
    format!("file://{}", program::root().display())
}

#[test]
fn the_readmes_command_installs_from_git() {
    let (home, readme) = (tempfile::tempdir().unwrap(), fs::read_to_string(program::root().join("README.md")).unwrap());
    let command = readme.lines().find_map(|line| line.strip_prefix("cargo install --locked --git URL")).unwrap();
    let rest = command.split_whitespace().take_while(|word| *word != "#");
    let mut install = cargo(home.path());
    run(install.args(["install", "--locked", "--git", &url()]).args(rest).args(["--debug", "--root", "."]));
    assert_eq!(fs::read_dir(home.path().join("bin")).unwrap().count(), 1);
    survives_its_leader(&home.path().join("bin/folkmoot"));
}

/// Writes the manifest of a program outside the checkout, and forgets which versions it had.
fn depend_on(home: &Path, dependencies: &str) {
    let profile = PROFILE.join("\n");
    let manifest = format!(
        "package = {{ name = 'embedding', edition = '2024' }}\n\
         bin = [{{ name = 'embedding', path = 'main.rs' }}]\n\
         {profile}\n\
         [dependencies]\n\
         {dependencies}\n"
    );
    fs::write(home.join("Cargo.toml"), manifest).unwrap();
    let _ = fs::remove_file(home.join("Cargo.lock"));
}

#[test]
fn a_program_with_its_own_rusqlite_embeds_the_library_from_git() {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("main.rs"), EMBEDDING.replace("node::", "folkmoot::")).unwrap();
    // It runs with the oldest, since all other tests have the newest.
    for rusqlite in ["0.41", "0.40", "0.39", "0.38", "0.37"] {
        depend_on(home.path(), &format!("folkmoot = {{ git = '{}' }}\nrusqlite = '{rusqlite}'", url()));
        run(cargo(home.path()).arg("generate-lockfile"));
    }
    assert_eq!([(); 2].map(|()| run(cargo(home.path()).args(["run", "--quiet"]))), ["1\n", "2\n"]);
    let compiled = run(cargo(home.path()).args(["tree", "--prefix", "none", "--format", "{lib} {f}"]));
    for unwanted in ["http", "rustls", "rustyline", "termios", "clap"] {
        assert!(!compiled.contains(unwanted), "{unwanted} is among:\n{compiled}");
    }
}

#[test]
fn a_program_that_was_written_for_the_crate_node_runs_after_one_change_to_its_manifest() {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("main.rs"), EMBEDDING).unwrap();
    depend_on(home.path(), &format!("node = {{ package = 'folkmoot', git = '{}' }}\nrusqlite = '0.37'", url()));
    assert_eq!([(); 2].map(|()| run(cargo(home.path()).args(["run", "--quiet"]))), ["1\n", "2\n"]);
}

#[test]
fn a_program_outside_the_checkout_builds_from_the_packages() {
    let inner =
        ["chat", "election", "group", "history", "member", "overlay", "secure", "services", "store", "transport"];
    let mut packages = inner.map(|name| format!("folkmoot-{name}")).to_vec();
    packages.extend(["folkmoot", "node"].map(String::from));
    // Cargo caches packaged crates by their version and target folder, so an old folder would verify old sources.
    let target = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink(program::node().parent().unwrap(), target.path().join("debug")).unwrap();
    let mut package = cargo(program::root());
    // Cargo's daily cleanup would delete the sources that it has just unpacked from its temporary registry.
    package.env("CARGO_CACHE_AUTO_CLEAN_FREQUENCY", "never");
    package.args(PROFILE.map(|setting| format!("--config={setting}")));
    package.args(["package", "--allow-dirty", "--target-dir"]).arg(target.path());
    run(package.args(packages.iter().map(|name| format!("--package={name}"))));

    // The unpacked packages take the place of the registry, which has none of them.
    let home = tempfile::tempdir().unwrap();
    let version = env!("CARGO_PKG_VERSION");
    let mut manifest = format!(
        "folkmoot = '{version}'\n\
         election = {{ package = 'folkmoot-election', version = '{version}' }}\n\
         rusqlite = '0.41'\n\
         [patch.crates-io]\n"
    );
    for name in packages.iter().filter(|name| *name != "node") {
        let archive = target.path().join(format!("package/{name}-{version}.crate"));
        run(Command::new("tar").current_dir(home.path()).arg("-xf").arg(archive));
        manifest += &format!("{name}.path = '{name}-{version}'\n");
    }
    depend_on(home.path(), &manifest);
    fs::write(home.path().join("main.rs"), format!("use election as _;{}", EMBEDDING.replace("node::", "folkmoot::")))
        .unwrap();
    assert_eq!(run(cargo(home.path()).args(["run", "--quiet"])), "1\n");
}
