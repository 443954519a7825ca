//! Files: how they are named and verified, who keeps copies, and how fast a transfer may go.
//!
//! A file is cut into chunks, and its [`Manifest`] lists their hashes. The hash of the manifest is the file's id. So
//! a member that knows the id can take each chunk from any holder, and trusts none of them.

use std::time::Duration;

use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::id::FileId;

/// The longest file.
pub const MAX_FILE_BYTES: u64 = 100 * 1024 * 1024;

/// The size of a chunk. On a link of 256 kbit/s, a chat message waits two seconds behind one.
pub const CHUNK_BYTES: usize = 64 * 1024;

/// The number of members that keep each file, if as many have room.
pub const COPIES: usize = 3;

/// The least that a file counts against a quota, which therefore bounds their number too.
const MIN_CHARGE: u64 = 16 * 1024;

/// The longest extension that a shortened name keeps, in characters and with its dot.
const MAX_EXTENSION_CHARS: usize = 16;

/// The longest name of a file, in characters.
const MAX_NAME_CHARS: usize = 120;

/// The most chunks that one transfer asks for at once.
const MAX_WINDOW: usize = 16;

/// The delay that a transfer may add to its link before it slows down.
const TARGET_DELAY: Duration = Duration::from_millis(25);

/// A file in a message.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Attachment {
    /// Its address.
    pub id: FileId,
    /// Its name, which is only ever a label.
    pub name: FileName,
    /// Its size in bytes.
    pub size: u64,
    /// True if it begins like a PNG, JPEG, GIF or WebP image, as far as its sender says.
    pub image: bool,
}

impl Attachment {
    /// Describes a file that begins with the bytes `start`.
    pub fn new(manifest: &Manifest, name: FileName, start: &[u8]) -> Self {
        let image = matches!(
            start,
            [0x89, b'P', b'N', b'G', b'\r', b'\n', 0x1a, b'\n', ..]
                | [0xff, 0xd8, 0xff, ..]
                | [b'G', b'I', b'F', b'8', b'7' | b'9', b'a', ..]
                | [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..]
        );
        Self { id: manifest.id(), name, size: manifest.size, image }
    }

    /// Returns the text of its message, which is all that older members and gateway clients see.
    pub fn text(&self) -> String {
        let name = self.name.as_str();
        // As code, a name such as `@all hands.pdf` calls nobody, in any version.
        let calls = !crate::mention::calling_words(name).is_empty();
        let shown = if calls { format!("`{}`", name.replace('`', "'")) } else { name.into() };
        format!("file: {shown} ({})", size(self.size))
    }
}

/// Returns a number of bytes as people read it.
pub fn size(bytes: u64) -> String {
    let units = [(30, "GiB"), (20, "MiB"), (10, "KiB")];
    match units.into_iter().find(|(shift, _)| bytes >> shift > 0) {
        Some((shift, unit)) => format!("{:.1} {unit}", bytes as f64 / f64::from(1 << shift)),
        None => format!("{bytes} B"),
    }
}

/// Returns the bytes that a file of this size counts against a quota.
pub fn charge(size: u64) -> u64 {
    size.max(MIN_CHARGE)
}

/// The name of a file, without directories, leading dots or invisible characters. Names from peers are cleaned too.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(from = "String")]
pub struct FileName(String);

impl FileName {
    /// Returns the name.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<String> for FileName {
    fn from(given: String) -> Self {
        let last = given.rsplit(['/', '\\']).next().unwrap_or_default();
        let visible = last.chars().filter(|c| !group::text::acts_unseen(*c) && !group::text::is_unseen(*c));
        let mut name: Vec<char> = visible.skip_while(|c| *c == '.' || c.is_whitespace()).collect();
        if name.len() > MAX_NAME_CHARS {
            // The first dot near the end also keeps a double extension such as `.tar.gz`.
            let tail = &name[name.len() - MAX_EXTENSION_CHARS..];
            let extension = tail.iter().skip_while(|c| **c != '.').count();
            name.drain(MAX_NAME_CHARS - extension..name.len() - extension);
        }
        Self(if name.is_empty() { "file".into() } else { name.into_iter().collect() })
    }
}

/// The size of a file and the hash of each of its chunks.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Manifest {
    size: u64,
    hashes: Vec<[u8; 32]>,
}

impl Manifest {
    /// Adds the next chunk. Only the last may be shorter than [`CHUNK_BYTES`].
    pub fn push(&mut self, chunk: &[u8]) {
        self.size += chunk.len() as u64;
        self.hashes.push(blake3::hash(chunk).into());
    }

    /// Reads the manifest of a file. Returns `None` unless the bytes are exactly that.
    pub fn decode(id: FileId, bytes: &[u8]) -> Option<Self> {
        let (size, hashes) = bytes.split_first_chunk()?;
        if blake3::hash(bytes) != id.0 {
            return None;
        }
        let size = u64::from_be_bytes(*size);
        let (hashes, rest) = hashes.as_chunks();
        let fits =
            size <= MAX_FILE_BYTES && rest.is_empty() && size.div_ceil(CHUNK_BYTES as u64) == hashes.len() as u64;
        fits.then(|| Self { size, hashes: hashes.to_vec() })
    }

    /// Returns its bytes: the size, then the hashes.
    pub fn encode(&self) -> Vec<u8> {
        [&self.size.to_be_bytes(), self.hashes.as_flattened()].concat()
    }

    /// Returns the id of the file.
    pub fn id(&self) -> FileId {
        FileId(blake3::hash(&self.encode()).into())
    }

    /// Returns the size of the file in bytes.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Returns the number of chunks.
    pub fn chunks(&self) -> usize {
        self.hashes.len()
    }

    /// Returns the number of bytes before a chunk.
    pub fn offset(&self, index: usize) -> u64 {
        (index as u64).saturating_mul(CHUNK_BYTES as u64).min(self.size)
    }

    /// Returns true if these bytes are the chunk at an index.
    pub fn verifies(&self, index: usize, chunk: &[u8]) -> bool {
        self.hashes.get(index).is_some_and(|hash| {
            chunk.len() as u64 == self.offset(index + 1) - self.offset(index) && blake3::hash(chunk) == *hash
        })
    }
}

/// A request about files from one member to another.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Request {
    /// Asks which of these files the receiver holds. The answer is a [`Holdings`].
    Holdings(Vec<FileId>),
    /// Asks for a manifest. The answer is its bytes, or empty.
    Manifest(FileId),
    /// Asks for a chunk. The answer is its bytes, or empty.
    Chunk(FileId, u32),
    /// Asks the receiver to pull a copy of a file of this size. The answer is a [`Copying`], and the sender repeats the
    /// request until that is final.
    Keep(FileId, u64),
    /// Asks which of these files have expired or were discarded at the receiver. The answer is a list of them. A member
    /// of version 0.1.6 gives an empty answer, which is no list.
    Expired(Vec<FileId>),
}

/// The answer to [`Request::Holdings`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Holdings {
    /// True if the member keeps files on a disk.
    pub has_disk: bool,
    /// Those of the files that it holds.
    pub files: Vec<FileId>,
}

/// The answer to [`Request::Keep`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Copying {
    /// The member has so many bytes by now.
    UnderWay(u64),
    /// It has the whole file, on its disk if it has one.
    Stored,
    /// It has no room, or could not get the file.
    Failed,
}

/// Returns a member's place in the line of those who should keep a file: disks first, then by rendezvous hashing, which
/// spreads files evenly and gives every member the same order.
pub fn rank(file: FileId, member: PeerId, has_disk: bool) -> impl Ord + use<> {
    (!has_disk, *blake3::keyed_hash(&file.0, member.uuid().as_bytes()).as_bytes())
}

/// A count of the copies of one file.
#[derive(Clone, Copy, Debug, Default)]
pub struct Copies {
    total: usize,
    on_disk: usize,
}

impl Copies {
    /// Counts the copy of one more member.
    pub fn add(&mut self, has_disk: bool) {
        self.total += 1;
        self.on_disk += usize::from(has_disk);
    }

    /// Returns the number of copies, on disk or in memory.
    pub fn total(self) -> usize {
        self.total
    }

    /// Returns true if a member that lacks the file should take a copy. One in memory never stands in for one on disk.
    pub fn needs(self, has_disk: bool) -> bool {
        if has_disk { self.on_disk < COPIES } else { self.total < COPIES }
    }
}

/// The number of chunks that a transfer asks for at once.
///
/// Chunks share their link with the chat. Like LEDBAT (RFC 6817), the window grows only while answers come nearly as
/// fast as the fastest so far, so the chat never waits behind a long queue.
#[derive(Clone, Copy, Debug)]
pub struct Window {
    size: usize,
    fastest: Duration,
}

impl Default for Window {
    fn default() -> Self {
        Self { size: 1, fastest: Duration::MAX }
    }
}

impl Window {
    /// Notes the time from a request to its chunk.
    pub fn handle_answer(&mut self, took: Duration) {
        self.fastest = self.fastest.min(took);
        let size = if took - self.fastest < TARGET_DELAY { self.size + 1 } else { self.size / 2 };
        self.size = size.clamp(1, MAX_WINDOW);
    }

    /// Returns the number of chunks.
    pub fn size(&self) -> usize {
        self.size
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_right_manifest_and_chunks_pass() {
        let (full, mut manifest) = (vec![1; CHUNK_BYTES], Manifest::default());
        manifest.push(&full);
        manifest.push(b"end");
        let (id, mut bytes) = (manifest.id(), manifest.encode());
        assert_eq!(Manifest::decode(id, &bytes).as_ref(), Some(&manifest));
        assert!(manifest.verifies(0, &full) && manifest.verifies(1, b"end"));
        assert!(!manifest.verifies(1, b"End") && !manifest.verifies(0, b"end") && !manifest.verifies(2, b""));
        bytes[20] ^= 1;
        assert_eq!(Manifest::decode(id, &bytes), None);
    }

    #[test]
    fn the_question_about_expired_files_keeps_its_bytes_and_an_empty_answer_is_no_list() {
        let request = overlay::encode(&Request::Expired(vec![FileId([7; 32])])).unwrap();
        assert_eq!(request, [&[0, 0, 0, 4][..], &1_u64.to_be_bytes(), &[7; 32]].concat());
        assert!(overlay::decode::<Vec<FileId>>(&[]).is_err());
    }

    #[test]
    fn a_manifest_that_lies_about_its_size_is_refused_under_its_own_id() {
        for size in [0, 2 * CHUNK_BYTES as u64, u64::MAX] {
            let lie = Manifest { size, hashes: vec![[0; 32]] };
            assert_eq!(Manifest::decode(lie.id(), &lie.encode()), None);
        }
    }

    #[test]
    fn a_name_is_never_a_path_even_from_a_peer() {
        for (given, name) in
            [("../../etc/passwd", "passwd"), ("C:\\a\\b.txt", "b.txt"), ("..", "file"), (".a\u{202e}\nb", "ab")]
        {
            let decoded: FileName = overlay::decode(&overlay::encode(given).unwrap()).unwrap();
            assert_eq!(decoded.as_str(), name);
        }
    }

    #[test]
    fn a_long_name_keeps_its_extension() {
        for extension in [".jpeg", ".tar.gz", ""] {
            let name = FileName::from("é".repeat(200) + extension);
            assert_eq!(name.as_str(), "é".repeat(MAX_NAME_CHARS - extension.len()) + extension);
        }
    }

    #[test]
    fn only_four_formats_are_images() {
        let is_image = |start: &[u8]| Attachment::new(&Manifest::default(), String::new().into(), start).image;
        assert!([&b"\x89PNG\r\n\x1a\n"[..], b"\xff\xd8\xff", b"GIF89a", b"RIFF....WEBP"].into_iter().all(is_image));
        assert!(![&b"<svg"[..], b"BM", b"RIFF....WAVE", b""].into_iter().any(is_image));
    }

    #[test]
    fn the_window_fills_a_fast_link_and_stays_small_on_a_thin_one() {
        let settled = |round_trip: u64, per_chunk: u64| {
            let mut window = Window::default();
            let sizes = (0..200).map(|_| {
                let queued = (window.size() as u64 * per_chunk).max(round_trip + per_chunk);
                window.handle_answer(Duration::from_micros(queued));
                window.size()
            });
            sizes.max().unwrap()
        };
        assert_eq!([settled(100, 60), settled(100_000, 5000), settled(1000, 2_000_000)], [MAX_WINDOW, MAX_WINDOW, 2]);
    }
}
