//! What a person reads and types in such a group.

use mesh_tests::places::until_voters;
use mesh_tests::{Launch, PATIENCE, votes};
use rexpect::session::{PtySession, spawn_command};

use super::Machine;

#[test]
fn a_terminal_tells_of_the_healing_in_one_line() {
    let machine = Machine::of(2);
    let mut cy = terminal(&machine.launch("cy"));
    until_voters(&machine.mesh, 3);
    machine.kill_at_once(&["ada", "bob"]);
    let before = cy.exp_string("**ada, bob have ended, so the group goes on without their votes**").unwrap();
    assert!(!before.contains("back") && !before.contains("takeover"), "{before}");
    cy.send_line("@takeover ada bob").unwrap();
    cy.exp_string("going on without ada, bob").unwrap();
}

#[test]
fn without_proof_a_terminal_promises_no_return_and_takes_one_letter_for_an_answer() {
    let machine = Machine::of(2);
    let mut cy = terminal(&machine.mesh.apart("cy"));
    until_voters(&machine.mesh, 3);
    machine.kill_at_once(&["ada", "bob"]);
    cy.exp_string("messages get no numbers without ada, bob; if they have ended, @takeover goes on from here").unwrap();
    for (answer, expected) in [("n", "nothing was taken over"), ("y", "going on without ada, bob")] {
        cy.send_line("@takeover").unwrap();
        let question = cy.exp_string("Type `yes`").unwrap();
        assert!(!question.contains("job") && !question.contains("once"), "{question}");
        cy.send_line(answer).unwrap();
        cy.exp_string(expected).unwrap();
    }
}

#[test]
fn a_vote_needs_a_number_only_among_several_open_proposals() {
    let machine = Machine::of(1);
    let ada = machine.mesh.peer("ada");
    let mut bob = terminal(&machine.launch("bob"));
    until_voters(&machine.mesh, 2);
    bob.send_line("@consent").unwrap();
    bob.exp_string("no proposal is open").unwrap();
    let [tea, cake] = ["tea?", "cake?"].map(|text| votes::propose(ada, text));
    bob.exp_string("proposes #2").unwrap();
    bob.send_line("@consent").unwrap();
    bob.exp_string("2 proposals are open").unwrap();
    bob.send_line("@reject 1").unwrap();
    bob.exp_string("#1 is rejected").unwrap();
    bob.send_line("@consent").unwrap();
    votes::is(ada, &tea, "rejected");
    votes::is(ada, &cake, "accepted");
}

#[test]
fn a_first_member_that_starts_again_is_not_asked_about_a_decided_proposal() {
    let machine = Machine::of(3);
    let proposal = votes::propose(machine.mesh.peer("bob"), "tea?");
    machine.mesh.live().iter().for_each(|peer| _ = votes::vote(peer, "consent", &proposal));
    votes::is(machine.mesh.peer("bob"), &proposal, "accepted");
    machine.mesh.peer("ada").kill();
    let mut ada = terminal(&machine.launch("ada"));
    until_voters(&machine.mesh, 3);
    votes::propose(machine.mesh.peer("bob"), "cake?");
    let before = ada.exp_string("proposes #2: cake?").unwrap();
    assert!(!before.contains("tea?"), "{before}");
}

/// Starts a member in a terminal that wraps no lines.
fn terminal(launch: &Launch) -> PtySession {
    let mut command = launch.command();
    command.env("TERM", "dumb");
    let mut session = spawn_command(command, Some(PATIENCE.as_millis() as u64)).expect("a terminal can be had");
    session.exp_string(&format!("{}> ", launch.name())).expect("a prompt");
    session
}
