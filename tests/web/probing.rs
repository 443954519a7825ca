//! Requests as load balancers and shell tools send them.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{Shutdown, TcpStream};

use mesh_tests::http::Visitor;

use crate::mesh;

#[test]
fn options_a_lower_case_scheme_and_a_half_close_are_answered() {
    let mesh = mesh(&["alice"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    let events = format!("GET /events HTTP/1.0\r\nHost: localhost\r\nAuthorization: bearer {}", owner.token());
    for head in ["OPTIONS /health HTTP/1.0", "GET /metrics HTTP/1.0", &events].repeat(10) {
        let mut stream = TcpStream::connect(("127.0.0.1", owner.port())).unwrap();
        write!(stream, "{head}\r\n\r\n").unwrap();
        stream.shutdown(Shutdown::Write).unwrap();
        assert_eq!(BufReader::new(stream).lines().next().unwrap().unwrap(), "HTTP/1.0 200 OK", "{head}");
    }
}
