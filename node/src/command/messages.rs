//! The commands about single messages and files.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;

use folkmoot::{
    FileError, HistoryError, Index, Kept, KeptState, MessageId, Name, Node, Person, PostError, Posts, Query, SentFile,
    Speaker, Timestamp,
};
use transport::runtime;

use super::arguments::Target;
use super::error::CommandError;
use super::paging::{self, MAX_LINES};
use super::reply::{Outcome, Reply};

pub(super) async fn post(node: &Node, speaker: Speaker<'_>, text: &str, reply_to: Option<Target>) -> Outcome {
    let reply_to = match reply_to {
        Some(target) => Some(resolve(node, speaker, target).await?),
        None => None,
    };
    if let Some(id) = reply_to
        && let Some(author) = speaker.private_author(id).await?
    {
        return keep(speaker, author.to_string(), text.into()).await;
    }
    Ok(Reply::Said { message: speaker.replying_to(reply_to).say(text).await? })
}

pub(super) async fn retract(node: &Node, speaker: Speaker<'_>, target: Target) -> Outcome {
    let message = resolve(node, speaker, target).await?;
    Ok(Reply::Retracted { message, unreached: speaker.retract(message).await?, notice: TEXT_STAYS })
}

pub(super) async fn keep(speaker: Speaker<'_>, to: String, text: String) -> Outcome {
    let Kept { id: message, state, to: name, .. } = speaker.keep(&to, &text).await?;
    let to = if Name::id_in(&to).is_some() { name.to_string() } else { to };
    Ok(Reply::Sent { message, delivered: state == KeptState::Delivered, state: Some(state), to, text })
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

/// Sets the topic if there is a `text`, and replies with it.
pub(super) async fn topic(node: &Node, text: Option<String>) -> Outcome {
    let (topic, unreached) = match text {
        Some(text) => node.set_topic(&text).await.map(|(topic, unreached)| (Some(topic), Some(unreached)))?,
        None => (node.topic().await?, None),
    };
    Ok(Reply::Topic { topic, unreached })
}

pub(super) async fn history(node: &Node, query: Query, since: Option<Timestamp>) -> Outcome {
    let Query::From(mut from, most) = query else {
        return Ok(Reply::History { posts: paging::keep_last(node.archive().posts(query).await?), first: None });
    };
    let first = if let Err(HistoryError::Gone(first)) = node.entries(from, 0).await { Index::new(first) } else { None };
    if let Some(time) = since {
        from = node.archive().skip_to(time, from).await?;
    }
    Ok(Reply::History { posts: paging::keep_first(node.archive().posts(Query::From(from, most)).await?), first })
}

pub(super) async fn find(node: &Node, id: MessageId) -> Outcome {
    let post = node.archive().find(id).await?.ok_or(PostError::Unknown(id))?;
    Ok(Reply::History { posts: Posts::new(vec![post], false), first: None })
}

async fn resolve(node: &Node, speaker: Speaker<'_>, target: Target) -> Result<MessageId, CommandError> {
    let query = match target {
        Target::Id(id) => return Ok(id),
        Target::Index(index) => Query::From(index, 1),
        Target::OwnLast => Query::Last(MAX_LINES),
    };
    let mut lines = node.archive().posts(query).await?.posts.into_iter().map(|post| post.line);
    let found = match target {
        Target::Index(index) => {
            lines.find(|line| line.index == Some(index)).ok_or(format!("there is no message #{index}"))
        }
        _ => {
            let own = lines.rfind(|line| Person::of(line.message.from_id) == Person::of(speaker.id()));
            let private = speaker.kept().await?.iter().map(|kept| kept.sent_at).max();
            match own {
                // Somebody who wants a private message back must not lose an earlier public one.
                _ if private >= own.as_ref().map(|line| line.message.sent_at) && private.is_some() => {
                    Err("your last message was private and cannot be retracted: name a public one by its number".into())
                }
                own => own.ok_or("none of the latest messages is yours".into()),
            }
        }
    };
    found.map(|line| line.message.id).map_err(CommandError::NoMessage)
}

/// What a retraction cannot do.
const TEXT_STAYS: &str = "members' disks, log files, terminals and members of version 0.1.0 keep the text, so change any \
                          password in it";
