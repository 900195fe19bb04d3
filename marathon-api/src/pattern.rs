//! The regular expressions of constraints. They are written in Java's syntax, and must match the whole text.
//!
//! A compiled expression takes far more memory than the rest of an app, and many apps have the same ones. So they are kept in one cache
//! of bounded size, and not in the apps.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use fancy_regex::{Assertion, Expr, Regex, RegexBuilder};

use crate::limits::{MAX_BACKTRACKS, MAX_CACHED_PATTERN_SIZE, MAX_PATTERN_BYTES, MAX_PATTERN_SIZE};

/// The size of an empty automaton. Sizes estimate the time and memory that compiling takes; a literal byte counts as 1.
const AUTOMATON_SIZE: usize = 100;
/// The size of a class with a Unicode property, or with case folding beyond ASCII.
const UNICODE_CLASS_SIZE: usize = 4000;
/// The memory that an automaton can use to speed up later matches.
const DFA_CACHE_BYTES: usize = 8 << 10;

/// The escapes that have another meaning in Java, where classes only have ASCII characters.
const ESCAPES: [(&str, &str); 23] = [
    ("w", "[0-9A-Za-z_]"),
    ("W", "[^0-9A-Za-z_]"),
    ("d", "[0-9]"),
    ("D", "[^0-9]"),
    ("s", r"[\t-\r\x20]"),
    ("S", r"[^\t-\r\x20]"),
    ("h", "[[:blank:]]"),
    ("H", "[^[:blank:]]"),
    ("<", "<"),
    (">", ">"),
    ("p{ASCII}", "[[:ascii:]]"),
    ("p{Alnum}", "[[:alnum:]]"),
    ("p{Alpha}", "[[:alpha:]]"),
    ("p{Blank}", "[[:blank:]]"),
    ("p{Cntrl}", "[[:cntrl:]]"),
    ("p{Digit}", "[[:digit:]]"),
    ("p{Graph}", "[[:graph:]]"),
    ("p{Lower}", "[[:lower:]]"),
    ("p{Print}", "[[:print:]]"),
    ("p{Punct}", "[[:punct:]]"),
    ("p{Space}", "[[:space:]]"),
    ("p{Upper}", "[[:upper:]]"),
    ("p{XDigit}", "[[:xdigit:]]"),
];

static CACHE: LazyLock<Mutex<Cache>> = LazyLock::new(Mutex::default);

/// Why a new constraint cannot have this expression.
pub fn problem(source: &str) -> Option<String> {
    if source.len() > MAX_PATTERN_BYTES {
        Some(format!(
            "a regular expression can have at most {MAX_PATTERN_BYTES} bytes"
        ))
    } else if size(source) > MAX_PATTERN_SIZE {
        Some(format!(
            "a regular expression can have a size of at most {MAX_PATTERN_SIZE} when its repetitions are expanded"
        ))
    } else {
        let is_invalid = compiled(source).is_none();
        is_invalid.then(|| "is not a valid regular expression".to_owned())
    }
}

/// Whether the expression matches the whole text. There is no result if it is invalid, or backtracks too often.
pub fn matches(source: &str, text: &str) -> Option<bool> {
    compiled(source)?.is_match(text).ok()
}

/// The size of an expression, without compiling it.
pub fn size(source: &str) -> usize {
    if source.len() > MAX_PATTERN_BYTES {
        return source.len().max(MAX_PATTERN_SIZE);
    }
    let Some(tree) = parse(&translate(source)) else {
        return AUTOMATON_SIZE + source.len();
    };
    // An expression that backtracks is compiled into many small automata.
    let overhead = if any(&tree, backtracks) { AUTOMATON_SIZE } else { 0 };
    let size = tree_size(&tree, overhead).max(source.len());
    size.saturating_add(AUTOMATON_SIZE)
}

fn tree_size(tree: &Expr, overhead: usize) -> usize {
    let children = tree.children_iter().map(|child| tree_size(child, overhead));
    let children = children.fold(0, usize::saturating_add);
    match tree {
        Expr::Literal { val, casei } => val.len() * if *casei { 4 + overhead } else { 1 },
        Expr::Delegate { inner, casei } => overhead + class_size(inner, *casei),
        Expr::Repeat { lo, hi, .. } => {
            let copies = if *hi == usize::MAX { *lo } else { *hi };
            children
                .saturating_add(1)
                .saturating_mul(copies.max(1))
                .saturating_add(overhead)
        }
        Expr::Any { .. } => overhead + 20,
        _ => children.saturating_add(overhead + 1),
    }
}

fn class_size(class: &str, ignores_case: bool) -> usize {
    let count = |texts: &[&str]| {
        texts
            .iter()
            .map(|text| class.matches(text).count())
            .sum::<usize>()
    };
    let properties = count(&[r"\p", r"\P"]);
    let has_inner_negation = count(&["[^", "[:^"]) > usize::from(class.starts_with("[^"));
    // Folding the case visits every character of a class, and again for each class around it and each operation on it.
    let folds = if ignores_case && (properties > 0 || has_inner_negation || !class.is_ascii()) {
        let ranges = class.chars().filter(|character| !character.is_ascii()).count();
        count(&["[", "&&", "--", "~~"]).saturating_sub(1).max(1) * ranges.max(1)
    } else {
        0
    };
    class.len() + UNICODE_CLASS_SIZE * properties.max(folds)
}

fn any(tree: &Expr, holds: fn(&Expr) -> bool) -> bool {
    holds(tree) || tree.children_iter().any(|child| any(child, holds))
}

fn backtracks(tree: &Expr) -> bool {
    !matches!(
        tree,
        Expr::Empty
            | Expr::Any { .. }
            | Expr::Assertion(Assertion::StartText | Assertion::EndText)
            | Expr::Literal { .. }
            | Expr::Delegate { .. }
            | Expr::Concat(_)
            | Expr::Alt(_)
            | Expr::Group(_)
            | Expr::Repeat { .. }
    )
}

/// Parses a translated expression. The library also knows recursion and the like, which Java does not, and whose cost has no bound.
fn parse(translated: &str) -> Option<Expr> {
    let is_foreign = |tree: &Expr| {
        matches!(
            tree,
            Expr::SubroutineCall(_) | Expr::Conditional { .. } | Expr::Absent(_) | Expr::DefineGroup { .. }
        )
    };
    let tree = Expr::parse_tree(translated).ok()?.expr;
    (!any(&tree, is_foreign)).then_some(tree)
}

/// Rewrites Java's escapes for the library.
fn translate(source: &str) -> String {
    let (mut translated, mut rest) = (String::new(), source);
    while let Some((plain, escape)) = rest.split_once('\\') {
        translated.push_str(plain);
        let known = ESCAPES
            .iter()
            .find_map(|(name, class)| Some((class, escape.strip_prefix(name)?)));
        if let Some((class, after)) = known {
            translated.push_str(class);
            rest = after;
        } else if let Some(quoted) = escape.strip_prefix('Q') {
            let (literal, after) = quoted.split_once(r"\E").unwrap_or((quoted, ""));
            translated.push_str(&fancy_regex::escape(literal));
            rest = after;
        } else {
            let (character, after) = escape.split_at(escape.ceil_char_boundary(1));
            translated.extend(["\\", character]);
            rest = after;
        }
    }
    translated + rest
}

fn compile(source: &str) -> Option<Regex> {
    let translated = translate(source);
    // Between the anchors, `a)|(b` would be valid.
    parse(&translated)?;
    RegexBuilder::new(&format!(r"\A(?:{translated})\z"))
        .backtrack_limit(MAX_BACKTRACKS)
        .delegate_dfa_size_limit(DFA_CACHE_BYTES)
        .build()
        .ok()
}

fn compiled(source: &str) -> Option<Arc<Regex>> {
    CACHE.lock().unwrap_or_else(PoisonError::into_inner).get(source)
}

#[derive(Default)]
struct Cache {
    entries: HashMap<String, Entry>,
    size: usize,
}

struct Entry {
    regex: Option<Arc<Regex>>,
    size: usize,
}

impl Cache {
    fn get(&mut self, source: &str) -> Option<Arc<Regex>> {
        if let Some(entry) = self.entries.get(source) {
            return entry.regex.clone();
        }
        // A stored app can have a larger expression than a new one. It must not displace all others.
        let size = size(source).min(MAX_PATTERN_SIZE);
        if self.size + size > MAX_CACHED_PATTERN_SIZE {
            // Apps are matched in turn, so the least recently used expression is the next one that is needed. Arbitrary ones go instead.
            self.entries.retain(|_, entry| {
                let is_kept = self.size <= MAX_CACHED_PATTERN_SIZE / 10 * 9;
                if !is_kept {
                    self.size -= entry.size;
                }
                is_kept
            });
        }
        let regex = compile(source).map(Arc::new);
        let entry = Entry {
            regex: regex.clone(),
            size,
        };
        self.entries.insert(source.to_owned(), entry);
        self.size += size;
        regex
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expressions_mean_what_they_mean_in_java() {
        for (source, matching, other) in [
            ("a|b", "a", "ab"),
            ("rack-[1-3]", "rack-2", "rack-22"),
            ("(?!a).*", "b", "ab"),
            ("((?!gpu).)*", "node-17.example", "node-gpu-1"),
            (".*(?<!-test)", "web", "web-test"),
            (r"(\w)\1", "aa", "ab"),
            ("a++b", "aab", "aa"),
            (r"\w+", "buero", "büro"),
            (r"b.ro", "büro", "bro"),
            (r"[^\d\s]", "٣", "3"),
            (r"[\w.-]{1,200}\.example", "a-1.b.example", "a b.example"),
            (r"\Qa.b\E+", "a.bb", "axb"),
            (r"\\w", r"\w", "a"),
            (r"\p{Alpha}+", "ab", "ä"),
            (r"\p{L}+", "ä", "1"),
            ("[a-z&&[^b]]", "a", "b"),
            (r"(?i)a[\s\S]", "A ", "B "),
            ("(?i)rack", "RACK", "rock"),
        ] {
            assert_eq!(problem(source), None, "{source}");
            let found = (matches(source, matching), matches(source, other));
            assert_eq!(found, (Some(true), Some(false)), "{source}");
        }
    }

    #[test]
    fn invalid_and_costly_expressions_are_rejected() {
        let (long, many_parts) = ("a".repeat(MAX_PATTERN_BYTES + 1), "(?=.)".repeat(100));
        for (source, expected) in [
            ("[", "not a valid"),
            ("*a", "not a valid"),
            ("a)|(b", "not a valid"),
            ("a\\", "not a valid"),
            (r"(a\g<1>?)", "not a valid"),
            (&long, "4096 bytes"),
            ("(a{1000}){1000}", "size of at most 10000"),
            ("(((a{99999}){99999}){99999}){99999}", "size of at most 10000"),
            (r"\p{L}{50}", "size of at most 10000"),
            (r"(?i)[\Wa][\Wb][\Wc]", "size of at most 10000"),
            (&many_parts, "size of at most 10000"),
        ] {
            let problem = problem(source).unwrap_or_default();
            assert!(problem.contains(expected), "{source}: {problem}");
        }
    }

    #[test]
    fn backtracking_is_bounded() {
        assert_eq!(matches("((?=a)a|a)*(?=b)", &"a".repeat(60)), None);
    }

    #[test]
    fn an_expression_is_compiled_once_and_the_cache_is_bounded() {
        let mut cache = Cache::default();
        assert!(Arc::ptr_eq(
            &cache.get("a.*").unwrap(),
            &cache.get("a.*").unwrap()
        ));
        for number in 0..200 {
            // It is invalid, so that the test need not compile it.
            cache.get(&format!("){number:4000}"));
            assert!(cache.size <= MAX_CACHED_PATTERN_SIZE);
        }
        assert!(cache.entries.len() < 200);
        assert_eq!(
            cache.size,
            cache.entries.values().map(|entry| entry.size).sum::<usize>()
        );
    }
}
