//! The texts in the classes of a jar.

use std::path::Path;

use trial_programs::Jar;

/// For each class: `NAME - `, and then its texts that have a space, one in each line. `None` if the jar is damaged.
pub fn texts(path: &Path) -> Option<Vec<String>> {
    let (jar, mut all) = (Jar::open(path).ok()?, Vec::new());
    for entry in jar.entries().ok()? {
        if let Some(path) = entry.name.strip_suffix(".class") {
            let (class, name) = (jar.read(&entry).ok()?, format!("{} - ", path.rsplit('/').next()?));
            let mut lines = vec![name.as_bytes()];
            lines.extend(class.split(|it| !(b' '..=b'~').contains(it)).filter(|it| it.contains(&b' ')));
            all.push(String::from_utf8_lossy(&lines.join(&b'\n')).into_owned());
        }
    }
    Some(all)
}
