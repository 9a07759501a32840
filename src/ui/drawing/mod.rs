//! Text, colours and frames.

pub mod canvas;
pub mod compose;
pub mod doc;
pub mod svg;
pub mod theme;
