//! Parses time zone abbreviations in logs: `CET` is unique, but `CST` means different times in Chicago and
//! Shanghai.

use jiff::{
    Timestamp,
    tz::{Offset, TimeZone},
};

use super::zone::format_offset;

/// A place that uses an abbreviation, and its minutes ahead of UTC.
type Meaning = (&'static str, i32);

/// Known abbreviations, in capital letters.
const ABBREVIATIONS: &[(&[&str], &[Meaning])] = &[
    (&["UTC", "GMT", "UCT", "Z", "WET"], &[("", 0)]),
    (&["CET", "MEZ", "WEST"], &[("", 60)]),
    (&["CEST", "MESZ", "EET", "SAST", "CAT"], &[("", 120)]),
    (&["EEST", "MSK", "EAT", "TRT"], &[("", 180)]),
    (&["PKT"], &[("", 300)]),
    (&["WIB", "ICT"], &[("", 420)]),
    (&["HKT", "SGT", "AWST", "PHT"], &[("", 480)]),
    (&["JST", "KST"], &[("", 540)]),
    (&["ACST"], &[("", 570)]),
    (&["AEST"], &[("", 600)]),
    (&["ACDT"], &[("", 630)]),
    (&["AEDT"], &[("", 660)]),
    (&["NZST"], &[("", 720)]),
    (&["NZDT"], &[("", 780)]),
    (&["BRT", "ART"], &[("", -180)]),
    (&["MDT"], &[("", -360)]),
    (&["PDT"], &[("", -420)]),
    (&["AKDT"], &[("", -480)]),
    (&["AKST"], &[("", -540)]),
    (&["HST"], &[("", -600)]),
    (
        &["EDT"],
        &[("America/New_York", -240), ("Australia/Sydney", 660)],
    ),
    (
        &["EST"],
        &[("America/New_York", -300), ("Australia/Sydney", 600)],
    ),
    (
        &["MST"],
        &[("America/Denver", -420), ("Asia/Kuala_Lumpur", 480)],
    ),
    (
        &["PST"],
        &[("America/Los_Angeles", -480), ("Asia/Manila", 480)],
    ),
    (
        &["CDT"],
        &[("America/Chicago", -300), ("America/Havana", -240)],
    ),
    (
        &["CST"],
        &[
            ("America/Chicago", -360),
            ("Asia/Shanghai", 480),
            ("America/Havana", -300),
        ],
    ),
    (
        &["IST"],
        &[
            ("Asia/Kolkata", 330),
            ("Asia/Jerusalem", 120),
            ("Europe/Dublin", 60),
        ],
    ),
    (&["BST"], &[("Europe/London", 60), ("Asia/Dhaka", 360)]),
    (&["AST"], &[("America/Halifax", -240), ("Asia/Riyadh", 180)]),
    (
        &["ADT"],
        &[("America/Halifax", -180), ("Asia/Baghdad", 240)],
    ),
    (&["GST"], &[("Asia/Dubai", 240), ("Pacific/Guam", 600)]),
    (
        &["SST"],
        &[("Pacific/Pago_Pago", -660), ("Asia/Singapore", 480)],
    ),
    (&["WST"], &[("Australia/Perth", 480), ("Pacific/Apia", 780)]),
    (&["AMT"], &[("America/Manaus", -240), ("Asia/Yerevan", 240)]),
];
/// Abbreviations that almost always mean their first zone.
const USUALLY_FIRST: [&str; 4] = ["EDT", "EST", "MST", "PST"];

/// The offset from UTC that an abbreviation means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AbbreviationOffset {
    /// It has one meaning.
    Unique(Offset),
    /// It has several meanings, and this is the one of the host's own time zone.
    FromHostZone(Offset),
    /// It has several meanings, and none fits the host's own time zone.
    Ambiguous,
}

/// Parses an abbreviation; the host's time zone decides if there are several meanings. `None` if it is unknown.
pub fn parse(word: &str, host_zone: &TimeZone) -> Option<AbbreviationOffset> {
    let meanings = meanings(word)?;
    let mut offsets = meanings
        .iter()
        .filter_map(|(_, minutes)| Offset::from_seconds(minutes * 60).ok());
    if meanings.len() == 1 {
        return offsets.next().map(AbbreviationOffset::Unique);
    }
    if let Some(offset) = offsets
        .clone()
        .find(|offset| uses_abbreviation(host_zone, word, *offset))
    {
        return Some(AbbreviationOffset::FromHostZone(offset));
    }
    let usual = offsets.next().filter(|_| USUALLY_FIRST.contains(&word));
    Some(usual.map_or(AbbreviationOffset::Ambiguous, AbbreviationOffset::Unique))
}

/// Lists all meanings, for example `America/Chicago (-06:00), Asia/Shanghai (+08:00)`.
pub fn describe_meanings(word: &str) -> Option<String> {
    let meanings = meanings(word).filter(|meanings| meanings.len() > 1)?;
    let zones = meanings
        .iter()
        .map(|(zone_name, minutes)| format!("{zone_name} ({})", format_offset(minutes * 60)));
    Some(zones.collect::<Vec<_>>().join(", "))
}

/// Returns the time zones that use an abbreviation, the most common first.
pub fn zone_names(word: &str) -> impl Iterator<Item = &'static str> {
    meanings(word)
        .unwrap_or_default()
        .iter()
        .map(|(zone_name, _)| *zone_name)
}

fn meanings(word: &str) -> Option<&'static [Meaning]> {
    ABBREVIATIONS
        .iter()
        .find(|(words, _)| words.contains(&word))
        .map(|(_, meanings)| *meanings)
}

/// Returns whether a time zone has this offset in winter or summer, and no other name for it.
fn uses_abbreviation(zone: &TimeZone, word: &str, offset: Offset) -> bool {
    // Days in January and July; the year does not matter.
    let days: [i64; 2] = [20_470, 20_650];
    days.into_iter()
        .filter_map(|day| Timestamp::from_second(day * 86_400).ok())
        .any(|time| {
            let info = zone.to_offset_info(time);
            // Java writes EST in Sydney, where others write AEST.
            let name = info.abbreviation();
            info.offset() == offset
                && (name.strip_prefix('A').unwrap_or(name) == word
                    || name == word
                    || name.starts_with(['+', '-']))
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_host_zone_decides_ambiguous_abbreviations() {
        let hours = |hours: i8| jiff::tz::offset(hours);
        for (word, zone, expected) in [
            (
                "UTC",
                "Asia/Tokyo",
                Some(AbbreviationOffset::Unique(hours(0))),
            ),
            ("CET", "UTC", Some(AbbreviationOffset::Unique(hours(1)))),
            (
                "CST",
                "America/Chicago",
                Some(AbbreviationOffset::FromHostZone(hours(-6))),
            ),
            (
                "CST",
                "Asia/Shanghai",
                Some(AbbreviationOffset::FromHostZone(hours(8))),
            ),
            ("CST", "UTC", Some(AbbreviationOffset::Ambiguous)),
            // Berlin has the offset of Dublin's summer, but another abbreviation.
            ("IST", "Europe/Berlin", Some(AbbreviationOffset::Ambiguous)),
            ("CST", "Asia/Manila", Some(AbbreviationOffset::Ambiguous)),
            (
                "IST",
                "Asia/Kolkata",
                Some(AbbreviationOffset::FromHostZone(
                    Offset::from_seconds(19_800).unwrap(),
                )),
            ),
            (
                "EST",
                "America/New_York",
                Some(AbbreviationOffset::FromHostZone(hours(-5))),
            ),
            ("EST", "UTC", Some(AbbreviationOffset::Unique(hours(-5)))),
            (
                "EST",
                "Australia/Sydney",
                Some(AbbreviationOffset::FromHostZone(hours(10))),
            ),
            ("INFO", "UTC", None),
            ("cst", "UTC", None),
            ("", "UTC", None),
        ] {
            assert_eq!(
                parse(word, &TimeZone::get(zone).unwrap()),
                expected,
                "{word} {zone}"
            );
        }
        assert_eq!(
            parse("CST", &TimeZone::fixed(hours(8))),
            Some(AbbreviationOffset::FromHostZone(hours(8)))
        );
        assert_eq!(
            describe_meanings("CST").as_deref(),
            Some("America/Chicago (-06:00), Asia/Shanghai (+08:00), America/Havana (-05:00)")
        );
        assert_eq!(describe_meanings("CET"), None);
        let places = ABBREVIATIONS
            .iter()
            .flat_map(|(_, meanings)| *meanings)
            .filter(|(zone_name, _)| !zone_name.is_empty());
        places.for_each(|(zone_name, _)| assert!(TimeZone::get(zone_name).is_ok(), "{zone_name}"));
    }
}
