//! Members while nobody fails: they join, talk, ask and leave. And what of the history is left when somebody
//! does.

mod asking;
mod confirming;
mod counting;
mod data_dir;
mod joining;
mod leaving;
mod meeting;
mod recovering;
mod released_features;
mod released_keyspace;
mod released_on_call;
mod released_people;
mod released_recording;
mod released_rooms;
mod released_saved_group;
mod released_stores;
mod taking_over;
mod talking;
