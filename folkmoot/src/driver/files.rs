//! Carries out the member's actions on shared files and presence files.
//!
//! The driver must not wait for a disk or another member. To take a copy of a file, for example, it starts the download
//! and goes on. The result comes back in a later turn as `Input::ExtraCopy`, and is passed to the member. Questions
//! that need no waiting are answered at once.

use futures::FutureExt as _;
use member::FileAction;

use super::calls::Context;
use super::inputs::{Input, Inputs};

/// Does what the member asks for, or starts the work whose result becomes an input.
pub(super) fn carry_out(action: FileAction, cx: Context<'_>, inputs: &Inputs) {
    let files = &cx.outputs.layers.shared.files;
    match action {
        FileAction::List => cx.member.handle_files(files.list()),
        FileAction::Check(file) => cx.member.handle_file_check(files.has(file), cx.now),
        FileAction::FindLacking(request, shared) => {
            cx.member.file_copies().handle_lacking(request, &files.lacking(shared), files.has_small_quota());
        }
        FileAction::Describe(message) => inputs.add(cx.describe_file(message).map(Input::FileDescription)),
        FileAction::Copy(file, description) => {
            inputs.add(files.clone().copy_extra(file, description).map(Input::ExtraCopy));
        }
        FileAction::Pin(needed) => files.pin(needed),
        FileAction::Audit(file) => files.request_audit(file),
        FileAction::Delete(file) => files.remove(file),
        FileAction::WritePresence(file) => {
            if let Some(presence) = &cx.outputs.layers.presence {
                presence.update(*file);
            }
        }
        FileAction::ReadPresence => {
            if let Some(presence) = cx.outputs.layers.presence.clone() {
                inputs.add(presence.read_all().map(Input::Presence));
            }
        }
    }
}
