//! Carries out the commands that send a private message or a file, and those that read the chat's history.
//!
//! Each function calls the member's library, and turns the result into the reply that all front ends share. For
//! example, [`history()`] answers `{"do":"history","from":812}` with as many messages as fit one page, and says so if
//! this member has them only from a later index.
//!
//! [`msg()`] is for a recipient who is present. If the name belongs to an account that is away, it replaces the
//! library's "unknown member" with an error that says how to make the message wait.

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::path::PathBuf;

use folkmoot::{
    Delivery, FileError, KeepError, MessageId, MessageKey, MsgError, Node, Person, PostError, Posts, Query, SentFile,
    Speaker, Timestamp, User,
};
use transport::runtime;

use super::error::CommandError;
use super::paging::{self, MAX_FILES};
use super::reply::{Outcome, Reply};

/// Sends a private message that does not wait, for a user or for the member.
pub(super) async fn msg(
    node: &Node,
    user: Option<&User>,
    to: String,
    text: String,
    key: Option<MessageKey>,
) -> Outcome {
    let sent = match (user, key) {
        (Some(user), Some(key)) => node.speaker().for_user(user).msg_once(&to, &text, key).await,
        (None, Some(key)) => node.speaker().msg_once(&to, &text, key).await,
        (Some(user), None) => async { Ok(user.msg(&to, &text).await?.await?) }.await,
        (None, None) => node.msg(&to, &text).await,
    };
    match sent {
        Ok(Delivery { message, delivered }) => {
            if !delivered && node.speaker().has_met_full_record(message).await {
                return Ok(Reply::RecordFull { message, to, text });
            }
            Ok(Reply::Sent { message, delivered, state: None, is_deposited: false, to, text })
        }
        Err(MsgError::UnknownMember(_)) if node.lobby().guests().reserved(&to).is_some() => {
            // This fails if somebody else has the name too.
            let id = node.people().find(to.clone()).await?;
            match node.lobby().guests().lapsed(Person::of(id)) {
                // No message waits for a lapsed account, so the advice to keep it would be wrong.
                Some(account) => Err(KeepError::Lapsed(account.name).into()),
                None => Err(CommandError::Away(to)),
            }
        }
        Err(error) => Err(error.into()),
    }
}

pub(super) async fn send(speaker: Speaker<'_>, path: PathBuf) -> Outcome {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let open = move || {
        // Opening a pipe would wait for its writer.
        let size = fs::metadata(&path).and_then(|metadata| {
            metadata.is_file().then_some(metadata.len()).ok_or_else(|| io::Error::other("it is not a regular file"))
        });
        size.and_then(|size| Ok((size, File::open(&path)?))).map_err(|error| FileError::Path(path, error))
    };
    let (size, source) = runtime::spawn_blocking(open).await.map_err(FileError::Thread)??;
    let SentFile { file, message, copies, .. } = speaker.send_file(&name, size, source).await?;
    Ok(Reply::Stored { file, message, copies })
}

/// Returns messages of one room, or of all.
pub(super) async fn posts(node: &Node, room: Option<&str>, query: Query) -> Result<Posts, CommandError> {
    if let Query::Beyond(id, _) = query {
        let archive = node.archive();
        archive.if_current(archive.find_as_sent(id)).await?.ok_or(PostError::Unknown(id))?;
    }
    Ok(match room {
        Some(room) => node.rooms().posts(room, query).await?,
        None => node.archive().posts(query).await?,
    })
}

pub(super) async fn files(node: &Node, room: Option<&str>) -> Outcome {
    Ok(Reply::Files(match room {
        Some(room) => node.rooms().files(room, MAX_FILES).await?,
        None => node.archive().files(MAX_FILES).await?,
    }))
}

pub(super) async fn history(
    node: &Node,
    room: Option<&str>,
    query: Query,
    period: Option<Range<Timestamp>>,
) -> Outcome {
    let Query::From(from, most) = *query.base() else {
        return Ok(Reply::History { posts: paging::keep_last(posts(node, room, query).await?), first: None });
    };
    let first_before = node.archive().complete_from(from).await?;
    let start = match period {
        Some(period) => node.archive().skip_to_period(period, from).await?,
        None => from,
    };
    let query = match query {
        Query::Beyond(id, _) => Query::Beyond(id, Query::From(start, most).into()),
        _ => Query::From(start, most),
    };
    let found = posts(node, room, query).await?;
    // The member that could fill a gap may have come or gone during the read, and neither must hide that gap.
    let first = first_before.max(node.archive().complete_from(from).await?);
    Ok(Reply::History { posts: paging::keep_first(found), first })
}

pub(super) async fn search(node: &Node, room: Option<&str>, query: Query) -> Outcome {
    let found = posts(node, room, query.clone()).await?;
    Ok(Reply::Found(paging::keep_last_hits(found, &query), query.most()))
}

pub(super) async fn find(node: &Node, id: MessageId) -> Outcome {
    let post = node.archive().find_if_current(id).await?.ok_or(PostError::Unknown(id))?;
    Ok(Reply::History { posts: Posts::new(vec![post], false), first: None })
}
