//! Reads the flags of a scheduler from a command line, and interprets their values.
//!
//! The rules are those of the scheduler's own parsers (Twitter commons up to 0.18, `JCommander` from 0.19): one dash,
//! `-name=value` or `-name value`, each flag at most once, and exactly their spelling of units. A scheduler does not
//! start with a value that is refused here.
//!
//! The package `flags_file` reads files with flags, and handles their quotes.

use std::{collections::BTreeSet, fmt, time::Duration};

use thiserror::Error;

/// The most flags read from one command line.
const FLAGS_MAX: usize = 2_000;
/// With a shorter registration delay, an isolated scheduler ends during the recovery. Aurora's guide recommends 360
/// minutes.
pub const REGISTRATION_DELAY_MIN: Duration = Duration::from_hours(1);

/// One flag as given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Flag {
    /// Name without dashes.
    pub name: String,
    /// Value; `None` for a bare flag.
    pub value: Option<String>,
    /// The number of dashes before the name. A scheduler needs one.
    pub dashes: u8,
}

impl Flag {
    /// A flag with one dash.
    pub(crate) fn new(name: &str, value: Option<String>) -> Self {
        Self {
            name: name.to_owned(),
            value,
            dashes: 1,
        }
    }
}

/// Flags in the order given.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Flags {
    pub flags: Vec<Flag>,
}

impl Flags {
    /// Reads a command line without its quotes, as `/vars` shows it. The main class or program before the flags is
    /// skipped.
    pub fn parse_line(line: &str) -> Self {
        Self::parse_args(line.split_whitespace())
    }

    pub(crate) fn from_words(words: &[String]) -> Self {
        Self::parse_args(words.iter().map(String::as_str))
    }

    /// Reads separate arguments.
    pub fn parse_args<'a>(args: impl IntoIterator<Item = &'a str>) -> Self {
        let mut flags: Vec<Flag> = Vec::new();
        let mut awaits_value = false;
        for arg in args {
            let name = arg.trim_start_matches('-');
            let dashes = arg.len() - name.len();
            let is_flag = dashes > 0 && name.starts_with(|c: char| c.is_ascii_alphabetic());
            if is_flag && flags.len() < FLAGS_MAX {
                let (name, value) = name
                    .split_once('=')
                    .map_or((name, None), |(name, value)| (name, Some(value.to_owned())));
                awaits_value = value.is_none();
                flags.push(Flag {
                    name: name.to_owned(),
                    value,
                    dashes: u8::try_from(dashes).unwrap_or(u8::MAX),
                });
            } else {
                if awaits_value && let Some(last) = flags.last_mut() {
                    last.value = Some(arg.to_owned());
                }
                awaits_value = false;
            }
        }
        Self { flags }
    }

    /// Returns the value of the flag, or an empty text for a bare flag. If the flag is repeated, which a scheduler
    /// refuses, the last value counts.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.flags
            .iter()
            .rfind(|flag| flag.name == name)
            .map(|flag| flag.value.as_deref().unwrap_or_default())
    }

    /// Returns the values of the flag, one for each time it is given.
    pub(crate) fn values(&self, name: &str) -> Vec<Option<&str>> {
        self.flags
            .iter()
            .filter(|flag| flag.name == name)
            .map(|flag| flag.value.as_deref())
            .collect()
    }

    /// Returns whether the flag is given, with or without a value.
    pub fn has(&self, name: &str) -> bool {
        self.flags.iter().any(|flag| flag.name == name)
    }

    /// Returns names that are given more than once. The scheduler would not start.
    pub fn duplicates(&self) -> BTreeSet<&str> {
        let mut seen = BTreeSet::new();
        self.flags
            .iter()
            .map(|flag| flag.name.as_str())
            .filter(|name| !seen.insert(*name))
            .collect()
    }
}

/// Unit of a time amount, as the scheduler spells it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeUnit {
    /// Nanoseconds.
    Ns,
    /// Microseconds.
    Us,
    /// Milliseconds.
    Ms,
    /// Seconds.
    Secs,
    /// Minutes.
    Mins,
    /// Hours.
    Hrs,
    Days,
}

impl TimeUnit {
    /// Every unit, shortest first.
    pub const ALL: [Self; 7] = [
        Self::Ns,
        Self::Us,
        Self::Ms,
        Self::Secs,
        Self::Mins,
        Self::Hrs,
        Self::Days,
    ];

    /// The only spelling.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ns => "ns",
            Self::Us => "us",
            Self::Ms => "ms",
            Self::Secs => "secs",
            Self::Mins => "mins",
            Self::Hrs => "hrs",
            Self::Days => "days",
        }
    }

    const fn nanos(self) -> u64 {
        match self {
            Self::Ns => 1,
            Self::Us => 1_000,
            Self::Ms => 1_000_000,
            Self::Secs => 1_000_000_000,
            Self::Mins => 60_000_000_000,
            Self::Hrs => 3_600_000_000_000,
            Self::Days => 86_400_000_000_000,
        }
    }

    /// Returns the unit that somebody probably meant.
    fn guess(text: &str) -> Option<Self> {
        let text = text.trim().to_ascii_lowercase();
        Some(match text.as_str() {
            "s" | "sec" | "second" | "seconds" => Self::Secs,
            "m" | "min" | "minute" | "minutes" => Self::Mins,
            "h" | "hr" | "hour" | "hours" => Self::Hrs,
            "d" | "day" => Self::Days,
            "msec" | "msecs" | "millis" => Self::Ms,
            other => return Self::ALL.into_iter().find(|unit| unit.name() == other),
        })
    }
}

/// A time in the form of a flag: `360mins`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeAmount {
    /// The number.
    pub value: u64,
    pub unit: TimeUnit,
}

/// The reason why a value is not a time. The scheduler would not start with it.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum TimeAmountError {
    /// It does not begin with a whole number.
    #[error("{0:?} does not begin with a whole number")]
    NoNumber(String),
    /// A unit that the scheduler does not know.
    #[error("the scheduler refuses the unit {unit:?}; {}", suggestion(*meant, *value))]
    Unit {
        /// The number.
        value: u64,
        /// The text of the unit.
        unit: String,
        /// The unit that was probably meant.
        meant: Option<TimeUnit>,
    },
}

fn suggestion(guess: Option<TimeUnit>, value: u64) -> String {
    guess.map_or_else(
        || "it knows ns, us, ms, secs, mins, hrs and days".to_owned(),
        |unit| format!("write {value}{}", unit.name()),
    )
}

impl TimeAmount {
    /// Reads `<whole number><unit>`, without a space, and with the exact spelling of the unit.
    pub fn parse(text: &str) -> Result<Self, TimeAmountError> {
        let digits = text
            .find(|c: char| !c.is_ascii_digit())
            .unwrap_or(text.len());
        let (number, unit) = text.split_at(digits);
        let value: u64 = number
            .parse()
            .map_err(|_| TimeAmountError::NoNumber(text.to_owned()))?;
        match TimeUnit::ALL.into_iter().find(|known| known.name() == unit) {
            Some(unit) => Ok(Self { value, unit }),
            None => Err(TimeAmountError::Unit {
                value,
                unit: unit.to_owned(),
                meant: TimeUnit::guess(unit),
            }),
        }
    }

    /// Returns the same as a duration, limited to 64 bits of nanoseconds.
    pub const fn duration(self) -> Duration {
        Duration::from_nanos(self.value.saturating_mul(self.unit.nanos()))
    }
}

impl fmt::Display for TimeAmount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.value, self.unit.name())
    }
}

/// Bytes of a data amount such as `512KB`; `None` when the scheduler would refuse it. Units are those of Twitter
/// commons, bits rounded up.
pub fn parse_data_bytes(text: &str) -> Option<u64> {
    let digits = text.find(|c: char| !c.is_ascii_digit())?;
    let (number, unit) = text.split_at(digits);
    let bits: u128 = match unit {
        "BITS" => 1,
        "Kb" => 1 << 10,
        "Mb" => 1 << 20,
        "Gb" => 1 << 30,
        "BYTES" => 8,
        "KB" => 8 << 10,
        "MB" => 8 << 20,
        "GB" => 8 << 30,
        "TB" => 8 << 40,
        "PB" => 8 << 50,
        _ => return None,
    };
    let number: u64 = number.parse().ok()?;
    u64::try_from((u128::from(number) * bits).div_ceil(8)).ok()
}
