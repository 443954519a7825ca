//! A client of the Consul API.

use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;

use mesh_tests::PATIENCE;
use serde_json::Value;

/// The API on a port of loopback.
#[derive(Clone, Copy)]
pub(crate) struct Api(pub(crate) u16);

#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    /// The header `X-Consul-Index`, or 0.
    pub(crate) index: u64,
    /// The header `Location`.
    pub(crate) location: Option<String>,
    pub(crate) body: String,
}

pub(crate) const HOST: &str = "Host: localhost";

/// Sends a request such as `GET kv/a`.
pub(crate) fn send(mut stream: TcpStream, request: &str, headers: &str, body: &str) -> io::Result<TcpStream> {
    let head = format!("{} HTTP/1.0\r\n{headers}\r\nContent-Length: {}", request.replacen(' ', " /v1/", 1), body.len());
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).map(|()| stream)
}

pub(crate) fn receive(mut stream: TcpStream) -> io::Result<Answer> {
    let mut text = String::new();
    stream.read_to_string(&mut text)?;
    let (head, body) = text.split_once("\r\n\r\n").ok_or(io::ErrorKind::UnexpectedEof)?;
    let index = head.to_lowercase().lines().find_map(|line| line.strip_prefix("x-consul-index: ")?.parse().ok());
    let location = head.lines().find_map(|line| line.strip_prefix("Location: ")).map(String::from);
    Ok(Answer { status: head[9..12].parse().unwrap(), index: index.unwrap_or(0), location, body: body.into() })
}

impl Api {
    pub(crate) fn begin(self, request: &str, headers: &str, body: &str) -> TcpStream {
        send(TcpStream::connect(("127.0.0.1", self.0)).unwrap(), request, headers, body).unwrap()
    }

    pub(crate) fn call(self, request: &str, body: &str) -> Answer {
        receive(self.begin(request, HOST, body)).unwrap()
    }

    /// Returns the answer to a request that must succeed.
    pub(crate) fn json(self, request: &str, body: &str) -> Value {
        let answer = self.call(request, body);
        assert_eq!(answer.status, 200, "{request}: {answer:?}");
        serde_json::from_str(&answer.body).unwrap()
    }

    pub(crate) fn session(self, fields: &str) -> String {
        self.json("PUT session/create", fields)["ID"].as_str().unwrap().into()
    }
}
