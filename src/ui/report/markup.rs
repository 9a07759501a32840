//! Escapes texts for Markdown and HTML, so that texts by people and hosts never become markup.

use text::clean;
use text::compose::only_if;

/// A text inside a line of Markdown.
pub(super) fn inline(text: &str) -> String {
    let text = clean::line(text).to_string();
    let text = text.trim();
    let mut out = String::with_capacity(text.len() + 8);
    let mut chars = text.chars().enumerate().peekable();
    while let Some((n, c)) = chars.next() {
        let word_ends = chars.peek().is_none_or(|(_, next)| next.is_whitespace());
        let is_markup = match c {
            '-' | '+' | '=' => n == 0,
            '.' | ')' => n > 0 && word_ends && text.chars().take(n).all(|c| c.is_ascii_digit()),
            _ => "\\`*_[]<>|~&#$".contains(c),
        };
        if is_markup {
            out.push('\\');
        }
        out.push(c);
    }
    out
}

/// A text as code inside a line of Markdown.
pub(super) fn code(text: &str) -> String {
    let text = clean::line(text).to_string();
    if text.trim().is_empty() {
        return "(nothing)".to_owned();
    }
    let longest_run = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest_run + 1);
    let pad = only_if(
        text.starts_with(['`', ' ']) || text.ends_with(['`', ' ']),
        " ",
    );
    format!("{fence}{pad}{text}{pad}{fence}")
}

/// The lines of a Markdown block of code, with its fences.
pub(super) fn code_block(text: &str) -> Vec<String> {
    let lines: Vec<String> = text
        .lines()
        .map(|line| clean::line(line).to_string())
        .collect();
    let runs = lines.iter().flat_map(|line| line.split(|c| c != '`'));
    let fence = vec!["`".repeat(runs.map(str::len).fold(2, usize::max) + 1)];
    [fence.clone(), lines, fence].concat()
}

/// A text inside an element or attribute of HTML.
pub fn escaped(text: &str) -> String {
    clean::line(text)
        .to_string()
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
        .replace('\'', "&#39;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markdown_syntax_is_escaped() {
        for (text, expected) in [
            ("plain, with-dash.", "plain, with-dash."),
            ("a | b", "a \\| b"),
            ("<script>&amp;", "\\<script\\>\\&amp;"),
            ("- item\n# head", "\\- item \\# head"),
            ("12. twelve", "12\\. twelve"),
            ("0.22.0", "0.22.0"),
            ("v1.2) x", "v1.2) x"),
            ("\u{1b}[31mred\u{202e}", "red\\<202e\\>"),
            (
                "[a](b) ![c](d) ~~e~~",
                "\\[a\\](b) !\\[c\\](d) \\~\\~e\\~\\~",
            ),
        ] {
            assert_eq!(inline(text), expected);
        }
    }

    #[test]
    fn code_spans_can_contain_backticks() {
        assert_eq!(code("ls -l"), "`ls -l`");
        assert_eq!(code("a `b` c"), "``a `b` c``");
        assert_eq!(code("``x"), "``` ``x ```");
        assert_eq!(code("two\nlines"), "`two lines`");
        assert_eq!(code(" "), "(nothing)");
    }

    #[test]
    fn html_syntax_is_escaped() {
        for (text, expected) in [
            (
                "<script>alert(1)</script>",
                "&lt;script&gt;alert(1)&lt;/script&gt;",
            ),
            (
                "\" onclick='x' &amp;",
                "&quot; onclick=&#39;x&#39; &amp;amp;",
            ),
            ("\u{1b}[31mred\u{202e}\0", "red&lt;202e&gt;^@"),
        ] {
            assert_eq!(escaped(text), expected);
        }
    }
}
