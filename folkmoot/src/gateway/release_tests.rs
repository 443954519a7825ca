//! What clients of the first release rely on, and the meaning of "delivered".

use std::sync::mpsc;

use super::*;

#[test]
fn on_loopback_many_clients_may_take_minutes_to_join() {
    let mut desk = Desk::new();
    desk.gateway.trust_strangers(1000);
    let ids: Vec<_> = (0..200).map(|_| desk.connect()).collect();
    for (seconds, is_open) in [(299, true), (301, false)] {
        desk.gateway.handle_timeout(desk.now + Duration::from_secs(seconds));
        assert!(ids.iter().all(|id| desk.is_open(*id) == is_open));
    }
}

#[test]
fn an_unknown_first_frame_gets_an_error_and_a_waived_token_is_not_asked_for() {
    let mut desk = Desk { gateway: Gateway::new(Some(crate::GatewayToken::waived())), ..Desk::new() };
    for kind in [9, b'G', 0x16] {
        let id = desk.connect();
        desk.send(id, kind, b"x");
        desk.send(id, JOIN, format!("dora{kind}").as_bytes());
        assert_eq!(desk.read(id)[1..3], [(ERROR, format!("there is no frame of type {kind}")), (JOIN, "\0".into())]);
    }
}

#[test]
fn a_private_message_that_never_leaves_the_queue_is_not_delivered() {
    let mut desk = Desk::new();
    let (id, name, (written, receipt)) = (desk.join("dora"), "dora".parse::<Name>().unwrap(), mpsc::channel());
    let message = private(id, name.clone(), name, "psst".into());
    assert!(desk.gateway.handle_direct(id, &message, Some(Box::new(move || written.send(()).unwrap()))));
    desk.gateway.give_up_on(id);
    assert_eq!(receipt.try_recv(), Err(mpsc::TryRecvError::Disconnected));
}
