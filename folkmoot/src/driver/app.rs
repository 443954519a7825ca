//! Carries out the actions that the member asks of the program around it: its users, guards, checks and state machine.
//!
//! The driver never waits for any of them. To learn who wrote an old message, for example, the member emits
//! `ChatAction::FindAuthor`. The driver starts the lookup and goes on. The result comes back in a later turn as
//! `Input::Author`, and is passed to the member. An action for a pager or a state machine that this member lacks is
//! dropped.

use std::sync::PoisonError;

use chat::output::ChatAction;
use futures::FutureExt as _;
use member::AppAction;
use services::output::ServiceAction;
use services::state::Task;

use super::audit::StateAudit;
use super::calls::Context;
use super::examination::Examination;
use super::inputs::{Input, Inputs};
use super::outputs::Outputs;
use crate::settings::extras::PagerTask;
use crate::storage::Job;

/// Does what the member asks for, or starts the work whose result becomes an input.
pub(super) fn carry_out(action: AppAction, mut cx: Context<'_>, inputs: &Inputs) {
    let Outputs { readers, replies, users, .. } = &mut *cx.outputs;
    match action {
        AppAction::Chat(action) => carry_out_for_chat(action, cx, inputs),
        AppAction::Service(action) => carry_out_for_services(action, cx, inputs),
        AppAction::User(user, outcome) => users.handle_admission(user, outcome),
        AppAction::Direct(direct) => {
            // The user first hears what happened before this private message.
            readers.flush();
            users.deliver(direct);
        }
        AppAction::Delivery { message, is_delivered } => {
            // The caller first hears what happened before the answer.
            readers.flush();
            replies.handle_delivered(message, is_delivered);
        }
        AppAction::Execute(task) => {
            inputs.add(cx.handlers.run(task).map(|(from, request, done)| Input::Served { from, request, done }));
        }
        AppAction::ExamineHost => inputs.add(Examination::begin_for_peer(&mut cx).map(Input::Examined)),
        AppAction::AuditState => {
            if let Some(audit) = StateAudit::begin(cx.member, cx.outputs) {
                inputs.add(audit.map(Input::Audited));
            }
        }
    }
}

fn carry_out_for_chat(action: ChatAction, cx: Context<'_>, inputs: &Inputs) {
    let Outputs { layers, replies, .. } = &mut *cx.outputs;
    match action {
        ChatAction::Guests(guests) => *layers.shared.guests.lock().unwrap_or_else(PoisonError::into_inner) = guests,
        ChatAction::Rooms(rooms) => *layers.shared.rooms.lock().unwrap_or_else(PoisonError::into_inner) = rooms,
        ChatAction::Replicating { upload, bytes } => replies.handle_replicating(upload, bytes),
        ChatAction::Replicated { upload, copies } => replies.handle_replicated(upload, copies),
        ChatAction::FindAuthor(request, message) => inputs.add(cx.find(message).map(move |result| {
            let found = result.ok().flatten();
            Input::Author { request, author: found.map(|(line, _)| line.message.from_id) }
        })),
        ChatAction::FindMessage(id) => inputs.add(cx.find(id).map(move |result| match result {
            Ok(found) => Input::Found(id, found.map(|(line, _)| line.message)),
            // A failed read does not prove that there is no such message. The pager, which notifies people of
            // messages that call them, gets no answer then, and so reports that it may have missed a call.
            Err(_) => Input::Wake,
        })),
        ChatAction::Page(call) => layers.tell_pager(PagerTask::Page(call)),
        ChatAction::CallsMissed => layers.tell_pager(PagerTask::ReportLoss),
        ChatAction::OwnCall(news) => layers.tell_pager(PagerTask::Note(news)),
    }
}

fn carry_out_for_services(action: ServiceAction, cx: Context<'_>, inputs: &Inputs) {
    let layers = &mut cx.outputs.layers;
    match action {
        ServiceAction::Guard(lease) => layers.guards.issue(lease),
        ServiceAction::ExtendGuards(until) => {
            // If the guards of the lease lapsed before this extension, the application may have seen that and
            // stopped its work. They must not come back to life, so the member gives up the lease for a new one.
            let is_in_time = layers.guards.extend(until);
            if !is_in_time {
                cx.member.group_mut().forfeit_lease(cx.now);
            }
        }
        ServiceAction::Lock(request, event) => layers.locks.handle_event(request, event),
        ServiceAction::Check(run) => {
            if let Some(result) = layers.checks.run(run) {
                inputs.add(result.map(move |result| Input::Checked(run, result)));
            }
        }
        ServiceAction::State(task) => run_state_task(task, cx.outputs),
        ServiceAction::Submitted(request, id) => {
            if let Some(machine) = &mut layers.machine {
                machine.finish_write(request, id);
            }
        }
        ServiceAction::ReadIndex(request, index) => {
            if let Some(machine) = &mut layers.machine {
                machine.finish_read(request, index);
            }
        }
    }
}

/// Gives a task to the disk if it concerns the stored log, and otherwise to the state machine's thread.
fn run_state_task(task: Task, outputs: &mut Outputs) {
    let job = match task {
        Task::Read(index) => Job::ReadForState(index),
        Task::FindStart(index) => Job::FindStart(index),
        Task::Sync => Job::Sync,
        Task::Apply(_) | Task::Save | Task::Install(..) | Task::Reset | Task::RefuseReads(_) | Task::Stage(_) => {
            if let Some(machine) = &outputs.layers.machine {
                machine.run(task);
            }
            return;
        }
    };
    if let Some(storage) = &mut outputs.storage {
        storage.push(job);
    }
}
