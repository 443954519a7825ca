//! The outputs by which the member has the driver look something up or run something. Each result goes back to it.

use futures::FutureExt as _;
use group::Line;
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
            let lookup = cx.find(message);
            let author = lookup.map(|found| found.ok().flatten().map(|(line, _)| line.message.from_id));
            inputs.add(author.map(move |author| Input::Author(request, author)));
        }
        Output::FindMessage(id) => {
            let found = cx.find(id);
            // Without an answer, the pager reports that it may have missed a call.
            let answer = move |found: Option<(Line, _)>| Input::Found(id, found.map(|(line, _)| line.message));
            inputs.add(found.map(move |found| found.map_or(Input::Wake, answer)));
        }
        Output::Group(group::Output::Execute(task)) => {
            inputs.add(cx.handlers.run(task).map(|(from, id, done)| Input::Served(from, id, done)));
        }
        Output::FindLacking(request, shared) => {
            cx.member.file_copies().handle_lacking(request, &files.lacking(shared), files.has_small_quota())
        }
        Output::ExamineHost => inputs.add(Examination::begin_for_peer(&mut cx).map(Input::Examined)),
        _ => {}
    }
}
