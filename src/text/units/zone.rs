//! Parses time zones: names, offsets from UTC, and the `TZ` variable.
//!
//! `TZ` variables use the opposite sign: `JST-9` is nine hours ahead of UTC. If a text could mean both, it is
//! an error, which says what to write.

use jiff::{
    Timestamp,
    tz::{Offset, TimeZone, TimeZoneDatabase},
};

use super::zone_word;

/// For these names, people and `TZ` variables use opposite signs.
const UTC_NAMES: [&str; 3] = ["UTC", "GMT", "UT"];
/// Zones without a common name in the database, and their hours ahead of UTC. If people write them with a sign,
/// a `TZ` variable would mean the opposite.
const HOURS_AHEAD: [(&str, i32); 10] = [
    ("EST", -5),
    ("CST", -6),
    ("MST", -7),
    ("PST", -8),
    ("CET", 1),
    ("EET", 2),
    ("MSK", 3),
    ("SGT", 8),
    ("JST", 9),
    ("KST", 9),
];
const HOUR_SECS: i32 = 3_600;

/// Parses `Europe/Berlin`, `+02:00`, `UTC`, or `JST-9` as in a `TZ` variable.
///
/// # Errors
/// Describes what is wrong, and what to write.
pub fn parse(text: &str) -> Result<TimeZone, String> {
    let text = text.trim();
    if text.starts_with(['+', '-']) {
        let offset = parse_offset(text)
            .ok_or_else(|| format!("{text} is not an offset from UTC such as +02:00"))?;
        return Ok(TimeZone::fixed(offset));
    }
    if text.eq_ignore_ascii_case("Z") {
        return Ok(TimeZone::UTC);
    }
    if let Some(zone) = find_by_name(text) {
        return Ok(zone);
    }
    let zone = TimeZone::posix(text).map_err(|_| unknown_zone_message(text))?;
    let (name, hours) = text.split_at(
        text.find(|char: char| !char.is_ascii_alphabetic())
            .unwrap_or(text.len()),
    );
    let ahead = fixed_offset(&zone).map(Offset::seconds);
    let is_utc = UTC_NAMES.iter().any(|utc| utc.eq_ignore_ascii_case(name));
    let has_opposite_sign = HOURS_AHEAD.iter().any(|(abbreviation, hours)| {
        abbreviation.eq_ignore_ascii_case(name) && ahead == Some(-hours * HOUR_SECS)
    });
    if is_utc && ahead != Some(0) || has_opposite_sign {
        let hours = hours.trim_start_matches(['+', '-']);
        return Err(format!(
            "{text} can mean ahead of UTC or behind it: enter only the hours, +{hours} if the zone is ahead, \
             -{hours} if it is behind"
        ));
    }
    Ok(zone)
}

fn unknown_zone_message(text: &str) -> String {
    match zone_word::describe_meanings(&text.to_ascii_uppercase()) {
        Some(zones) => {
            format!("{text} can mean several time zones: {zones}. Enter one of them")
        }
        None => format!(
            "the time zone {text} is unknown on this machine: enter a name such as Europe/Berlin, or +02:00"
        ),
    }
}

/// Returns a time zone by its name: from this machine's database, which may be newer, otherwise from the
/// built-in one. Small container images have none, or only a part.
fn find_by_name(name: &str) -> Option<TimeZone> {
    TimeZone::get(name)
        .or_else(|_| TimeZoneDatabase::bundled().get(name))
        .ok()
}

/// Returns the time zone that a JVM uses with this `TZ` variable, in a form that [`parse`] accepts; `None` if
/// unknown.
pub fn from_jvm_tz(variable: &str) -> Option<String> {
    let text = variable.trim().trim_start_matches(':');
    let text = text.strip_prefix("posix/").unwrap_or(text);
    if find_by_name(text).is_some() {
        return Some(text.to_owned());
    }
    // In Java's own form, positive hours are ahead of UTC.
    if let Some(hours) = text.strip_prefix("GMT") {
        return parse_offset(hours).map(|offset| format_offset(offset.seconds()));
    }
    // Everything else has the form of the C library. With daylight saving time, Java keeps the offset from the
    // day when it starts.
    fixed_offset(&TimeZone::posix(text).ok()?).map(|offset| format_offset(offset.seconds()))
}

/// Returns the offset from UTC, if the time zone has no daylight saving time.
fn fixed_offset(zone: &TimeZone) -> Option<Offset> {
    let (january, july) = (offset_on(zone, 10)?, offset_on(zone, 190)?);
    (january == july).then_some(january)
}

/// Returns the offset on a day of 1970, counted from 0.
fn offset_on(zone: &TimeZone, day: i64) -> Option<Offset> {
    let time = Timestamp::from_second(day * 86_400).ok()?;
    Some(zone.to_offset(time))
}

/// Parses `+02:00`, `+0200`, `+02` and `-3:30`.
fn parse_offset(text: &str) -> Option<Offset> {
    let (sign, rest) = text.split_at_checked(1)?;
    let (hours, minutes) = match rest.split_once(':') {
        Some(parts) => parts,
        None if rest.len() == 4 => rest.split_at_checked(2)?,
        None => (rest, "0"),
    };
    let minutes = parse_digits(minutes).filter(|minutes| *minutes < 60)?;
    let seconds = parse_digits(hours).filter(|hours| *hours < 24)? * HOUR_SECS + minutes * 60;
    Offset::from_seconds(if sign == "-" { -seconds } else { seconds }).ok()
}

fn parse_digits(text: &str) -> Option<i32> {
    let is_number = text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| is_number)
}

/// Formats an offset from UTC as `+02:00`.
pub(super) fn format_offset(seconds: i32) -> String {
    let sign = if seconds < 0 { '-' } else { '+' };
    let minutes = seconds.abs() / 60;
    format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds_ahead(text: &str) -> Option<i32> {
        let winter: Timestamp = "2026-01-10T12:00:00Z".parse().unwrap();
        parse(text)
            .ok()
            .map(|zone| zone.to_offset(winter).seconds())
    }

    #[test]
    fn zones_are_read_in_every_form() {
        for (text, hours) in [
            ("UTC", 0.0),
            ("Z", 0.0),
            ("Europe/Berlin", 1.0),
            ("europe/berlin", 1.0),
            ("+02:00", 2.0),
            ("+0200", 2.0),
            ("-3:30", -3.5),
            ("+09", 9.0),
            ("JST-9", 9.0),
            ("EST5EDT", -5.0),
            ("EST+5", -5.0),
            ("Etc/GMT+5", -5.0),
            ("<+03>-3", 3.0),
            ("CET-1CEST,M3.5.0,M10.5.0/3", 1.0),
            ("UTC0", 0.0),
        ] {
            assert_eq!(
                seconds_ahead(text),
                Some((hours * 3_600.0) as i32),
                "{text}"
            );
        }
    }

    #[test]
    fn ambiguous_zones_are_refused() {
        for text in ["UTC+1", "GMT-2", "utc+5:30", "JST+9", "CET+1", "EST-5"] {
            let error = parse(text).unwrap_err();
            let hours = text.trim_start_matches(|char: char| !char.is_ascii_digit());
            assert!(
                error.contains(&format!("+{hours} if the zone is ahead")) && error.contains(text),
                "{error}"
            );
        }
        assert!(
            parse("CST")
                .unwrap_err()
                .contains("America/Chicago (-06:00), Asia/Shanghai (+08:00)")
        );
        for text in [
            "",
            "Nowhere/Else",
            "+25:00",
            "+1:75",
            "+x",
            "+",
            "a/../b",
            "local time",
        ] {
            assert!(parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn jvm_tz_variables_get_the_right_sign() {
        for (text, zone) in [
            ("JST-9", Some("+09:00")),
            ("UTC+1", Some("-01:00")),
            ("GMT+1", Some("+01:00")),
            ("GMT-05:30", Some("-05:30")),
            ("<+0530>-5:30", Some("+05:30")),
            ("EST5EDT", Some("EST5EDT")),
            (":Asia/Tokyo", Some("Asia/Tokyo")),
            ("posix/Asia/Tokyo", Some("Asia/Tokyo")),
            ("CET-1CEST,M3.5.0,M10.5.0/3", None),
            ("+02:00", None),
            ("$(reboot)", None),
            ("", None),
        ] {
            let parsed = from_jvm_tz(text);
            assert_eq!(parsed.as_deref(), zone, "{text}");
            assert!(parsed.is_none_or(|parsed| parse(&parsed).is_ok()), "{text}");
        }
    }
}
