//! Carries out the member's actions on shared files and presence files.
//!
//! The driver must not wait for a disk or another member. To take a copy of a file, for example, it starts the download
//! and goes on. The result comes back in a later turn as `Input::ExtraCopy`, and is passed to the member. Questions
//! that need no waiting are answered at once.

use chat::output::FileAction;
use futures::FutureExt as _;
use member::PresenceAction;

use super::calls::Context;
use super::inputs::{Input, Inputs};
use super::layers::Layers;

/// Does what the member asks for, or starts the work whose result becomes an input.
pub(super) fn carry_out(action: FileAction, cx: Context<'_>, inputs: &Inputs) {
    let files = &cx.outputs.layers.shared.files;
    match action {
        FileAction::List => cx.member.handle_files(files.list()),
        FileAction::Check(file) => cx.member.file_copies().handle_file_check(files.has(file), cx.now),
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
    }
}

/// Writes this member's presence file, or starts to read them all.
pub(super) fn carry_out_presence(action: PresenceAction, layers: &Layers, inputs: &Inputs) {
    let Some(presence) = &layers.presence else { return };
    match action {
        PresenceAction::Write(file) => presence.update(*file),
        PresenceAction::ReadAll => inputs.add(presence.clone().read_all().map(Input::Presence)),
    }
}
