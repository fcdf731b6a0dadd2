//! libpq's password file, whose lines are `host:port:database:user:password`.

/// Returns the password of the first line that matches the host, port, database and user. A field of `*` matches everything.
pub(super) fn find(file: &str, wanted: [&str; 4]) -> Option<String> {
    file.lines().filter(|line| !line.starts_with('#')).find_map(|mut line| {
        for wanted in wanted {
            let is_any = line.starts_with("*:");
            let (field, rest) = first_field(line);
            if !is_any && field != wanted {
                return None;
            }
            line = rest?;
        }
        Some(first_field(line).0)
    })
}

/// Splits off the first field of a line, in which a backslash escapes the next character. Returns the unescaped field,
/// and what follows its colon if it has one.
fn first_field(line: &str) -> (String, Option<&str>) {
    let mut field = String::new();
    let mut letters = line.chars();
    loop {
        match letters.next() {
            None => return (field, None),
            Some(':') => return (field, Some(letters.as_str())),
            Some('\\') => field.push(letters.next().unwrap_or('\\')),
            Some(letter) => field.push(letter),
        }
    }
}
