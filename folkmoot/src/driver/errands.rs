//! Runs *errands*: the outputs by which the member has the driver look something up or run something for it.
//!
//! The member does no I/O. To learn who wrote an old message, for example, it emits `Output::FindAuthor`. The driver
//! must not wait for the disk either, so it starts the lookup and goes on. The result comes back in a later turn as
//! `Input::Author`, and is passed to the member. Questions that need no waiting are answered at once.

use futures::FutureExt as _;
use member::Output;

use super::audit::StateAudit;
use super::calls::Context;
use super::examination::Examination;
use super::inputs::{Input, Inputs};

/// Answers at once, or starts the work whose result becomes an input. Any other output is dropped.
pub(super) fn run(output: Output, mut cx: Context<'_>, inputs: &mut Inputs) {
    let files = &cx.outputs.layers.shared.files;
    match output {
        Output::Check(run) => {
            if let Some(result) = cx.outputs.layers.checks.run(run) {
                inputs.add(result.map(move |result| Input::Checked(run, result)));
            }
        }
        Output::AuditState => {
            if let Some(audit) = StateAudit::begin(cx.member, cx.outputs) {
                inputs.add(audit.map(Input::Audited));
            }
        }
        Output::ListFiles => cx.member.handle_files(files.list()),
        Output::CheckFile(file) => cx.member.handle_file_check(files.has(file), cx.now),
        Output::DescribeFile(message) => {
            let lookup = cx.describe_file(message);
            inputs.add(lookup.map(Input::FileDescription));
        }
        Output::CopyFile(file, description) => {
            let copy = files.clone().copy_extra(file, description);
            inputs.add(copy.map(Input::ExtraCopy));
        }
        Output::FindAuthor(request, message) => {
            inputs.add(cx.find(message).map(move |result| {
                let found = result.ok().flatten();
                Input::Author { request, author: found.map(|(line, _)| line.message.from_id) }
            }));
        }
        Output::FindMessage(id) => {
            inputs.add(cx.find(id).map(move |result| match result {
                Ok(found) => Input::Found(id, found.map(|(line, _)| line.message)),
                // A failed read does not prove that there is no such message. The pager, which notifies people of
                // messages that call them, gets no answer then, and so reports that it may have missed a call.
                Err(_) => Input::Wake,
            }));
        }
        // This member leads, and runs the application's handler for a request.
        Output::Group(group::Output::Execute(task)) => {
            let served = cx.handlers.run(task);
            inputs.add(served.map(|(from, request, done)| Input::Served { from, request, done }));
        }
        Output::FindLacking(request, shared) => {
            cx.member.file_copies().handle_lacking(request, &files.lacking(shared), files.has_small_quota());
        }
        Output::ReadPresence => {
            if let Some(presence) = cx.outputs.layers.presence.clone() {
                inputs.add(presence.read_all().map(Input::Presence));
            }
        }
        Output::ExamineHost => inputs.add(Examination::begin_for_peer(&mut cx).map(Input::Examined)),
        _ => {}
    }
}
