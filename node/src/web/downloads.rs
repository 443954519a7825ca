//! `GET /files/ID`: files to browsers and scripts, whole or in part (RFC 9110, section 14).
//!
//! These are the files that people have shared in the chat. This member gets one from another member if it has no copy.
//! A file may be large and the connection poor, so a client can resume with a header such as `Range: bytes=1000-`. A
//! file's id is a hash of its content, and so serves as its `ETag`.
//!
//! Only a single range is supported. The RFC lets a server ignore any other, and send the whole file.

use std::ops::Range;

use folkmoot::{FileId, Node};
use hyper::header::{ACCEPT_RANGES, CONTENT_DISPOSITION, CONTENT_RANGE, ETAG, HeaderValue, IF_RANGE, RANGE};
use hyper::http::request::Parts;
use hyper::{Method, Response, StatusCode};

use super::answer::{self, Content};
use super::guard::Refusal;

/// The one range of bytes that a request asks for. Any other request gets the whole file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Wanted {
    /// The first byte and the last.
    Between(u64, u64),
    /// So many bytes at the end.
    Last(u64),
}

pub(super) async fn answer(node: &Node, id: &str, head: &Parts) -> Result<Response<Content>, Refusal> {
    let id: FileId =
        id.parse().map_err(|_| Refusal::new(StatusCode::NOT_FOUND, "the id of a file has 64 hexadecimal digits"))?;
    let tag = format!("\"{id}\"");
    let is_head = head.method == Method::HEAD;
    let is_same = head.headers.get(IF_RANGE).is_none_or(|known| *known == tag);
    let wanted = if is_same && !is_head {
        head.headers.get(RANGE).and_then(|range| Wanted::parse(range.to_str().ok()?))
    } else {
        None
    };
    let range = move |size| wanted.map_or(0..size, |wanted| wanted.of(size));
    let download = match node.archive().fetch_range(id, move |size| if is_head { 0..0 } else { range(size) }).await {
        Ok(download) => download,
        Err(failed) => return Ok(answer::json(StatusCode::NOT_FOUND, answer::failure(failed), None)),
    };
    let size = download.size();
    let Range { start, end } = range(download.size());
    let mut answer = answer::download(download, end - start);
    let (status, part) = match wanted {
        None => (StatusCode::OK, None),
        Some(_) if start == end => (StatusCode::RANGE_NOT_SATISFIABLE, Some(format!("bytes */{size}"))),
        Some(_) => (StatusCode::PARTIAL_CONTENT, Some(format!("bytes {start}-{}/{size}", end - 1))),
    };
    *answer.status_mut() = status;
    let name = node.archive().attachment(id).await.ok().flatten().map(|file| disposition(file.name.as_str()));
    for (header, value) in
        [(ACCEPT_RANGES, Some("bytes".into())), (ETAG, Some(tag)), (CONTENT_RANGE, part), (CONTENT_DISPOSITION, name)]
    {
        if let Some(value) = value.and_then(|value| HeaderValue::try_from(value).ok()) {
            answer.headers_mut().insert(header, value);
        }
    }
    Ok(answer)
}

/// Names a download: in plain letters for curl, and exactly for browsers (RFC 6266).
fn disposition(name: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
    let exact: String = form_urlencoded::byte_serialize(name.as_bytes()).collect();
    let plain = name.replace(|c| !is_plain(c), "_");
    format!("attachment; filename=\"{plain}\"; filename*=UTF-8''{}", exact.replace('+', "%20").replace('*', "%2A"))
}

impl Wanted {
    fn parse(header: &str) -> Option<Self> {
        match header.strip_prefix("bytes=")?.trim().split_once('-')? {
            ("", count) => count.parse().ok().map(Self::Last),
            (first, last) => {
                let first = first.parse().ok()?;
                let last = if last.is_empty() { u64::MAX } else { last.parse().ok()? };
                (first <= last).then_some(Self::Between(first, last))
            }
        }
    }

    /// Returns the part of it that a file has.
    fn of(self, size: u64) -> Range<u64> {
        match self {
            Self::Between(first, last) => first.min(size)..last.saturating_add(1).min(size),
            Self::Last(count) => size.saturating_sub(count)..size,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_cut_to_the_file_and_an_odd_one_is_ignored() {
        let of = |header| Wanted::parse(header).map(|wanted| wanted.of(10));
        let valid = ["bytes=2-4", "bytes=7-", "bytes=-3", "bytes=-30", "bytes=8-99", "bytes=10-"];
        assert_eq!(valid.map(of), [2..5, 7..10, 7..10, 0..10, 8..10, 10..10].map(Some));
        assert!(["bytes=4-2", "bytes=0-1,4-5", "bytes=-", "lines=1-2"].into_iter().all(|header| of(header).is_none()));
    }

    #[test]
    fn no_name_leaves_its_quotes() {
        assert_eq!(
            disposition("é \"a\";.txt"),
            "attachment; filename=\"___a__.txt\"; filename*=UTF-8''%C3%A9%20%22a%22%3B.txt"
        );
    }
}
