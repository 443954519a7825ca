//! What the visitors of a page do. The compatibility tests share it.

#![cfg(test)]

use mesh_tests::http::{Visitor, exchange};
use serde_json::{Value, json};

/// Says a text, and returns the id of its message.
pub(crate) fn say(visitor: &Visitor, text: &str) -> String {
    let reply = visitor.act(&json!({"do": "say", "text": text}).to_string());
    reply["message"].as_str().filter(|_| reply["event"] == "reply").unwrap_or_else(|| panic!("{reply}")).to_owned()
}

/// Sends a file, and returns the reply or the error.
pub(crate) fn upload(visitor: &Visitor, query: &str, content: &str) -> Value {
    let (token, length) = (visitor.token(), content.len());
    let head = format!("PUT /files?{query} HTTP/1.0\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n");
    let answer = exchange(visitor.port(), format!("{head}Content-Length: {length}\r\n\r\n{content}").as_bytes());
    serde_json::from_str(&answer.body).unwrap_or_else(|_| panic!("the upload is answered with {answer:?}"))
}

/// Returns the id of the file in the reply to an upload.
pub(crate) fn file_of(reply: &Value) -> &str {
    reply["file"]["id"].as_str().unwrap_or_else(|| panic!("the upload failed: {reply}"))
}
