"""Shows that public_api.py reports each kind of break, and accepts compatible changes."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from public_api import Api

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


def api(source, released=None):
    with tempfile.TemporaryDirectory() as folder:
        rustdoc = Path(__file__).with_name("rustdoc_json")
        command = [rustdoc, "-", "--edition=2024", "--crate-name=sample", "--crate-type=lib", "-o", folder]
        subprocess.run(command, input=source, text=True, check=True)
        return Api(Path(folder), released)


class PublicApi(unittest.TestCase):
    def test_breaks_and_nothing_else_lose_facts(self):
        released = api(RELEASED)
        for change in BREAKS + COMPATIBLE:
            with self.subTest(change):
                self.assertIn(change[0], RELEASED)
                lost = released.facts() - api(RELEASED.replace(*change), released).facts()
                self.assertEqual(bool(lost), change in BREAKS, lost)


if __name__ == "__main__":
    unittest.main()
