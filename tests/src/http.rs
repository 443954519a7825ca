//! A client of a member's page: requests byte by byte, as no browser would send them, and streams of events.

use std::io::{BufRead as _, BufReader, ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::time::Instant;

use serde_json::{Value, json};

use crate::bell::PATIENCE;
use crate::peer::Peer;

/// A person with a link to the page of a member.
#[derive(Clone, Debug)]
pub struct Visitor {
    port: u16,
    token: String,
}

/// A monitoring system with the token of a hook.
#[derive(Clone, Debug)]
pub struct Hook {
    token: String,
}

/// An answer to one request.
#[derive(Clone, Debug)]
pub struct Answer {
    /// The status, such as 200. It is 0 if the connection ended without an answer.
    pub status: u16,
    /// The head of the answer, in lower case.
    pub head: String,
    /// The content.
    pub body: String,
}

/// A stream of events.
#[derive(Debug)]
pub struct EventStream {
    reader: BufReader<TcpStream>,
}

/// Sends a request as it is, and reads the answer.
///
/// # Panics
///
/// Nobody listens, or the answer has no end.
pub fn exchange(port: u16, request: &[u8]) -> Answer {
    attempt(port, request).unwrap_or_else(|why| panic!("{why}"))
}

/// Does the same, for a caller who must not panic.
///
/// # Errors
///
/// Nobody listens, or the answer has no end.
pub fn attempt(port: u16, request: &[u8]) -> Result<Answer, String> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).map_err(|error| format!("port {port}: {error}"))?;
    stream.set_read_timeout(Some(PATIENCE)).map_err(|error| error.to_string())?;
    // A server that refuses a long request does not read its end.
    let _ = stream.write_all(request);
    let (mut bytes, mut chunk) = (Vec::new(), [0; 1 << 14]);
    loop {
        let answer = Answer::of(&bytes);
        if answer.is_whole() {
            return Ok(answer);
        }
        match stream.read(&mut chunk) {
            Ok(0) => return Ok(answer),
            Ok(read) => bytes.extend_from_slice(&chunk[..read]),
            Err(error) if [ErrorKind::WouldBlock, ErrorKind::TimedOut].contains(&error.kind()) => {
                return Err(format!("no end of the answer within {PATIENCE:?}: {answer:?}"));
            }
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(_) => return Ok(answer),
        }
    }
}

impl Answer {
    fn of(bytes: &[u8]) -> Self {
        let answer = String::from_utf8_lossy(bytes);
        let (head, body) = answer.split_once("\r\n\r\n").unwrap_or((&answer, ""));
        let status = head.split(' ').nth(1).and_then(|status| status.parse().ok()).unwrap_or(0);
        Self { status, head: head.to_lowercase(), body: body.to_owned() }
    }

    /// Returns true if the content is as long as the head says.
    fn is_whole(&self) -> bool {
        let length = self.head.lines().find_map(|line| line.strip_prefix("content-length:")?.trim().parse().ok());
        length.is_some_and(|length: usize| self.body.len() >= length)
    }
}

impl Visitor {
    /// The owner of a member that serves a page.
    ///
    /// # Panics
    ///
    /// The member has no page.
    pub fn owner(peer: &Peer) -> Self {
        Self::with_link(&peer.ready().text("web"))
    }

    /// Somebody who opens this link.
    ///
    /// # Panics
    ///
    /// The text is no link to a page.
    pub fn with_link(link: &str) -> Self {
        let (address, token) = link.split_once("/#").expect("the link has a token");
        let port = address.rsplit(':').next().and_then(|port| port.parse().ok());
        Self { port: port.expect("the link has a port"), token: token.to_owned() }
    }

    /// A user of the same page, who joins under this name.
    ///
    /// # Panics
    ///
    /// The name is refused.
    pub fn user(&self, name: &str) -> Self {
        let link = self.act(r#"{"do":"web"}"#)["link"].clone();
        Self::with_link(link.as_str().expect("there is a link for others")).join(name)
    }

    /// Joins with the link for others. Returns the new user.
    ///
    /// # Panics
    ///
    /// The name is refused.
    pub fn join(&self, name: &str) -> Self {
        let reply = self.act(&format!(r#"{{"do":"join","name":"{name}"}}"#));
        let token = reply["token"].as_str().unwrap_or_else(|| panic!("{name} is refused: {reply}"));
        Self { port: self.port, token: token.to_owned() }
    }

    /// The same person with a token of their own, as a browser gets it.
    ///
    /// # Panics
    ///
    /// The member refuses.
    #[must_use]
    pub fn sign_in(&self) -> Self {
        let reply = self.act(r#"{"do":"sign_in"}"#);
        let token = reply["token"].as_str().unwrap_or_else(|| panic!("the sign-in is refused: {reply}"));
        Self { port: self.port, token: token.to_owned() }
    }

    /// The same person at another member's page.
    #[must_use]
    pub fn at(&self, peer: &Peer) -> Self {
        Self { port: Self::owner(peer).port, token: self.token.clone() }
    }

    /// The port of the page.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The token of the link.
    pub fn token(&self) -> &str {
        &self.token
    }

    /// Asks for a path.
    pub fn get(&self, path: &str) -> Answer {
        self.request(&format!("GET {path}"), &[], "")
    }

    /// Sends a request for a route such as `PUT /files`, with further headers. A body brings its `Content-Length`.
    pub fn request(&self, route: &str, headers: &[&str], body: &str) -> Answer {
        let (port, token) = (self.port, &self.token);
        let mut lines = vec![format!("Host: localhost:{port}"), format!("Authorization: Bearer {token}")];
        lines.extend(headers.iter().map(ToString::to_string));
        if !body.is_empty() {
            lines.push(format!("Content-Length: {}", body.len()));
        }
        exchange(port, format!("{route} HTTP/1.0\r\n{}\r\n\r\n{body}", lines.join("\r\n")).as_bytes())
    }

    /// Gives a command. Returns its reply or its error.
    ///
    /// # Panics
    ///
    /// The answer is not JSON.
    pub fn act(&self, command: &str) -> Value {
        let answer = self.request("POST /do", &["Content-Type: application/json"], command);
        serde_json::from_str(&answer.body).unwrap_or_else(|_| panic!("{command} is answered with {answer:?}"))
    }

    /// Opens a stream of events. `last_id` is that of the last event before a break, or empty.
    ///
    /// # Panics
    ///
    /// The member refuses.
    pub fn follow(&self, last_id: &str) -> EventStream {
        self.try_follow(last_id).unwrap_or_else(|refusal| panic!("{refusal}"))
    }

    /// Opens such a stream, unless the member refuses. Then the error is the first line of the answer.
    ///
    /// # Errors
    ///
    /// The status of the answer is not 200.
    ///
    /// # Panics
    ///
    /// There is no answer.
    pub fn try_follow(&self, last_id: &str) -> Result<EventStream, String> {
        self.open_stream(&format!("Last-Event-ID: {last_id}"))
    }

    /// Opens a stream as one of a guest's several devices.
    ///
    /// # Panics
    ///
    /// The member refuses.
    pub fn follow_as_device(&self) -> EventStream {
        self.open_stream("Folkmoot-Devices: 1").unwrap_or_else(|refusal| panic!("{refusal}"))
    }

    /// Opens a stream whose private messages count as delivered only after the command `seen`.
    ///
    /// # Panics
    ///
    /// The member refuses.
    pub fn follow_with_receipts(&self) -> EventStream {
        self.open_stream("Folkmoot-Receipts: 1").unwrap_or_else(|refusal| panic!("{refusal}"))
    }

    fn open_stream(&self, header: &str) -> Result<EventStream, String> {
        let (port, token) = (self.port, &self.token);
        let mut stream = TcpStream::connect(("127.0.0.1", port)).expect("the page accepts connections");
        stream.set_read_timeout(Some(PATIENCE)).expect("a socket that is open takes its settings");
        // In this version of HTTP the content is not cut into chunks.
        let head = format!("GET /events HTTP/1.0\r\nHost: localhost:{port}\r\nAuthorization: Bearer {token}\r\n");
        stream.write_all(format!("{head}{header}\r\n\r\n").as_bytes()).expect("a new connection takes a few bytes");
        let mut reader = BufReader::with_capacity(1 << 12, stream);
        let mut line = String::new();
        reader.read_line(&mut line).expect("a stream begins");
        if !line.contains(" 200 ") {
            return Err(line);
        }
        while line != "\r\n" {
            line.clear();
            reader.read_line(&mut line).expect("the head has an end");
        }
        Ok(EventStream { reader })
    }
}

impl Hook {
    /// Has a member create a hook.
    ///
    /// # Panics
    ///
    /// The member refuses.
    pub fn create(peer: &Peer, name: &str) -> Self {
        Self { token: peer.ask(json!({"do": "hook", "new": name})).text("token") }
    }

    /// The token in its URLs.
    pub fn token(&self) -> &str {
        &self.token
    }

    /// Posts plain text to a member's page.
    pub fn post(&self, peer: &Peer, text: &str) -> Answer {
        self.post_as(peer, "text/plain", text)
    }

    /// Posts a body of any type. The request calls the member by a name that it does not know as its own.
    pub fn post_as(&self, peer: &Peer, content_type: &str, body: &str) -> Answer {
        let head = format!("POST /hooks/{} HTTP/1.0\r\nHost: chat.example\r\n", self.token);
        let request = format!("{head}Content-Type: {content_type}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        exchange(Visitor::owner(peer).port, request.as_bytes())
    }
}

impl EventStream {
    /// Returns the next event with its id, or `None` at the end of the stream.
    ///
    /// # Panics
    ///
    /// There is no event within [`PATIENCE`], though signs of life may come.
    pub fn next_event(&mut self) -> Option<(String, Value)> {
        let (deadline, mut id) = (Instant::now() + PATIENCE, String::new());
        loop {
            let mut line = String::new();
            let read = self.reader.read_line(&mut line).unwrap_or_else(|error| panic!("no event: {error}"));
            assert!(Instant::now() < deadline, "no event within {PATIENCE:?}");
            if read == 0 {
                return None;
            }
            if let Some(given) = line.strip_prefix("id: ") {
                given.trim_end().clone_into(&mut id);
            } else if let Some(data) = line.strip_prefix("data: ") {
                return Some((id, serde_json::from_str(data).expect("an event is JSON")));
            }
        }
    }

    /// Skips events until one is as wanted.
    ///
    /// # Panics
    ///
    /// There is none.
    pub fn until(&mut self, what: &str, wanted: impl Fn(&Value) -> bool) -> (String, Value) {
        loop {
            let event = self.next_event().unwrap_or_else(|| panic!("the stream ended without {what}"));
            if wanted(&event.1) {
                return event;
            }
        }
    }

    /// Returns the events up to and including the first that is as wanted.
    ///
    /// # Panics
    ///
    /// There is none.
    pub fn through(&mut self, what: &str, wanted: impl Fn(&Value) -> bool) -> Vec<Value> {
        let mut events = Vec::new();
        while !events.last().is_some_and(&wanted) {
            events.push(self.until(what, |_| true).1);
        }
        events
    }

    /// Skips events until somebody says this.
    pub fn hears(&mut self, text: &str) -> (String, Value) {
        self.until(text, |event| event["event"] == "message" && event["text"] == text)
    }
}
