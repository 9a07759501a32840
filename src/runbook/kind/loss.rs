//! A predicted or a counted loss. The pages decide on its facts, and its system chooses the words.

pub trait Loss {
    fn facts(&self) -> LossFacts;

    /// Empty if there is nothing to say.
    fn say(&self, topic: Topic) -> String;

    /// The owners who have to do something, each with that work.
    fn to_act(&self) -> Vec<String>;

    /// The file with a message for every owner.
    fn messages_file(&self) -> Option<String>;

    /// Its part of the report's first page.
    fn section(&self, times: &LossTimes<'_>) -> Vec<LossBlock>;

    /// All findings, for the appendix.
    fn details(&self) -> Vec<LossLine>;

    /// The saved files with the complete lists.
    fn files(&self) -> Vec<crate::output::EvidenceFile>;
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LossFacts {
    /// How many things are lost; `None` if there may be more than were found.
    pub count: Option<u64>,
    /// Those that the prediction did not have.
    pub unpredicted: u64,
    /// True if it is known to cost nothing.
    pub is_harmless: bool,
    /// True if it names somebody to tell.
    pub has_owners: bool,
    /// True if a part of it does not come back by itself.
    pub is_for_good: bool,
    /// Whether a count equals its prediction; `None` if they were not compared.
    pub is_as_predicted: Option<bool>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    /// The counted things, in one word.
    Unit,
    /// How much is lost, or will be.
    Amount,
    /// The same for a prediction, in words that stay true once it has happened.
    Predicted,
    /// The whole finding in a few sentences.
    Headline,
    /// The counted loss in a few words, if it is just what was predicted.
    AsPredicted,
    /// The state that was restored.
    Restored,
    /// What is uncertain about that state.
    Guessed,
    /// What is lost apart from the counted things, in a few words.
    BesidesInShort,
    /// Why more may be lost than was counted.
    Doubt,
    /// Work that goes on and can lose more, in a few words.
    Resumed,
    /// What is lost, by name.
    Names,
    /// What is lost apart from the counted things, in sentences.
    Besides,
    /// What somebody has to create again.
    ToCreate,
    /// Work that goes on and can lose more, or that is paused.
    Ongoing { has_taken_offer: bool },
    /// How to end that work.
    HowToStop,
    /// The first owners, with what each one loses.
    Owners,
    /// Follows the owners while their loss is still to come.
    StillToCome,
    /// Follows the owners if an abort has prevented their loss.
    Spared,
    /// The owners whom an abort no longer helps.
    DespiteAbort,
    /// Says that the predicted change was never made.
    NotCommitted,
}

pub struct LossTimes<'a> {
    /// The title of the step without an undo, once it has changed something.
    pub no_way_back: Option<&'a str>,
    /// A sentence that says when the loss comes, if that is still ahead.
    pub coming: Option<&'a str>,
    /// True if the report has said what was gone at the end of the session.
    pub has_looked: bool,
    /// When it came, in milliseconds since 1970.
    pub came_ms: Option<i64>,
    /// Writes a time as the rest of the report does.
    pub clock: &'a dyn Fn(i64) -> String,
}

#[derive(Debug, Clone, PartialEq)]
pub enum LossBlock {
    Text(LossLine),
    Warning(LossLine),
    List(Vec<LossLine>),
    Table(Vec<&'static str>, Vec<Vec<LossLine>>),
}

#[derive(Debug, Clone, PartialEq)]
pub enum LossLine {
    Plain(String),
    /// A name between two texts.
    Named(String, String, String),
    /// Words that stand out, and the rest of their line.
    Strong(String, String),
}
