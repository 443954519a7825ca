"""Shows that public_api.py reports each kind of break, and accepts compatible changes."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from public_api import Api, Json, load

Change = tuple[str, str]

RELEASED = """
mod inner { #[derive(Clone)] pub struct Handle(u8); }
pub use inner::Handle;
impl Handle { pub const fn get(&self, key: u16) -> Option<u32> { None } }
pub struct Config { pub port: u16, }
pub enum Event { Joined { id: u64, }, Left(i8), }
#[non_exhaustive] pub enum Notice { Old, }
pub trait Job { fn run(&self); }
pub const LIMIT: usize = 1;
pub async fn start<T: Clone>(value: T) -> Handle { loop {} }
"""

BREAKS = [
    ("pub use", "use"),
    ("#[derive(Clone)]", ""),
    ("Handle(u8)", "Handle(std::rc::Rc<u8>)"),
    ("const fn", "fn"),
    ("get(&self", "get(&mut self"),
    ("key: u16", "key: u32"),
    ("Option<u32>", "Option<u64>"),
    ("port: u16,", "port: u32,"),
    ("port: u16,", "port: u16, pub more: u8"),
    ("port: u16,", "port: u16, private: u8"),
    ("id: u64,", "id: u64, known: bool"),
    ("Left(i8),", "Left(Box<i8>),"),
    ("Left(i8),", "Left(i8), Renamed"),
    ("pub enum Event", "#[non_exhaustive] pub enum Event"),
    ("Old,", "New,"),
    ("fn run(&self);", "fn run(&self); fn stop(&self);"),
    ("LIMIT: usize", "LIMIT: u64"),
    ("T: Clone", "T: Clone + Send"),
    ("async fn", "fn"),
]

COMPATIBLE = [
    ("inner", "moved"),
    ("key:", "renamed:"),
    ("Handle(u8);", "Handle { a: u8, b: u8 }"),
    ("Old,", "Old, New"),
    ("fn run(&self);", "fn run(&self); fn stop(&self) {}"),
    ("pub use inner::Handle;", "pub use inner::{Handle, Handle as Alias}; pub fn more() {}"),
]


# A release in one crate, and the same API after most of it has moved to the crate `base`.
MOVING = """
#[derive(Clone, Debug)] pub struct Claim { pub key: u16, }
impl Claim { pub fn renew(&self, seconds: u32) -> Result<Ticket, ClaimError> { loop {} } }
pub struct Ticket(u8);
#[derive(Debug)] pub enum ClaimError { Taken { by: String }, Full, }
pub trait Hook { fn call(&self); }
pub mod limits { pub const KEYS: usize = 1; }
pub fn limits() {}
"""
STAYING = """
mod private { pub struct Unnameable; }
pub struct Error;
impl From<ClaimError> for Error { fn from(_: ClaimError) -> Self { Self } }
impl Hook for Error { fn call(&self) {} }
pub fn claim(_: Claim) -> private::Unnameable { loop {} }
"""
BASE = f"mod hidden {{ {MOVING} }} pub use hidden::*;"
REEXPORTS = "pub use base::{Claim, ClaimError, Hook, Ticket, limits};"

BREAKS_AFTER_MOVING = [
    ("Hook, Ticket,", "Hook,"),
    ("key: u16", "key: u32"),
    ("Full,", "Full, Late"),
    ("by: String", "by: u8"),
    ("seconds: u32", "seconds: u64"),
    ("pub fn renew", "fn renew"),
    ("Clone, Debug", "Debug"),
    ("Ticket(u8)", "Ticket(std::cell::Cell<u8>)"),
    ("fn call(&self);", "fn call(&self) where Self: Sized;"),
    ("KEYS: usize", "KEYS: u8"),
    ("pub fn limits() {}", ""),
    ("impl From<ClaimError> for Error { fn from(_: ClaimError) -> Self { Self } }", ""),
    ("impl Hook for Error { fn call(&self) {} }", ""),
]

COMPATIBLE_AFTER_MOVING = [
    ("hidden", "elsewhere"),
    ("private", "rearranged"),
    (REEXPORTS, "pub use base::*;"),
    (REEXPORTS, f"mod relay {{ {REEXPORTS} }} pub use relay::*;"),
]


def describe(versions: list[tuple[str, str]]) -> list[list[Json]]:
    """Describes versions of the crates `base` and `sample`. Each is a module, because rustdoc is slow to start."""
    base, sample = "", ""
    for number, (in_base, in_sample) in enumerate(versions):
        base += f"pub mod v{number} {{ {in_base} }}"
        sample += f"pub mod v{number} {{ {in_sample.replace('base::', f'base::v{number}::')} }}"
    with tempfile.TemporaryDirectory() as folder:
        rustdoc = Path(__file__).with_name("rustdoc_json")
        for tool, name, source, *more in [
            ("rustc", "base", base, "--emit=metadata"),
            (rustdoc, "base", base),
            (rustdoc, "sample", sample, f"--extern=base={folder}/libbase.rmeta"),
        ]:
            options = ["--edition=2024", f"--crate-name={name}", "--crate-type=lib", "--cap-lints=allow"]
            subprocess.run([tool, "-", *options, "--out-dir", folder, *more], input=source, text=True, check=True)
        crates = load(Path(folder))
    return [[rooted_at(f"v{number}", crate) for crate in crates] for number in range(len(versions))]


def rooted_at(module: str, crate: Json) -> Json:
    """Returns a crate as if it consisted of one of its modules."""
    index = crate["index"]
    root = next(item for item in index.values() if item["name"] == module)
    return {**crate, "index": {**index, str(crate["root"]): {**index[str(crate["root"])], "inner": root["inner"]}}}


class PublicApi(unittest.TestCase):
    def check(self, old: str, new: tuple[str, str], breaks: list[Change], compatible: list[Change]) -> None:
        """Applies each change to the new sources of `base` and `sample`, and compares them with the old `sample`."""
        changes = breaks + compatible
        first, *later = describe([("", old), *((new[0].replace(*each), new[1].replace(*each)) for each in changes)])
        released = Api(first)
        for change, crates in zip(changes, later, strict=True):
            with self.subTest(change):
                self.assertIn(change[0], "".join(new))
                lost = released.facts() - Api(crates, released).facts()
                self.assertEqual(bool(lost), change in breaks, lost)

    def test_breaks_and_nothing_else_lose_facts(self) -> None:
        self.check(RELEASED, ("", RELEASED), BREAKS, COMPATIBLE)

    def test_items_that_move_to_another_crate_are_still_compared(self) -> None:
        self.check(MOVING + STAYING, (BASE, REEXPORTS + STAYING), BREAKS_AFTER_MOVING, COMPATIBLE_AFTER_MOVING)


if __name__ == "__main__":
    unittest.main()
