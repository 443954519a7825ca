//! Replies, retractions, waiting messages, files and export, between real members.

mod archive;
mod calls;
mod catching_up;
mod costs;
mod erasure;
mod exporting;
mod files;
mod hosting;
mod lost_files;
mod messages;
mod names;
mod private;
mod records;
mod retention;
mod rooms;
mod search;
mod second_copies;
mod since;
mod space;
mod streaming;
mod takedowns;
mod topic;
mod unwritable;
mod visiting;
mod without_quorum;
