//! The user who runs a machine's command. In an image, `/etc/passwd` and `/etc/group` decide it as in Docker.

use std::{fs::File, io::Read};

use trial_loader::{
    abi::process::CAP_DAC_OVERRIDE,
    line::{Credentials, Ids},
};

use crate::{Container, Trouble, files::FileSystem};

/// The capabilities that Docker gives a container by default.
const OF_DOCKER: u64 = 0xa804_25fb;
const LARGEST_TABLE: u64 = 4 << 20;

pub struct User {
    pub credentials: Credentials,
    pub home: String,
}

/// The lines of a file that have at least so many fields.
fn table(files: &mut FileSystem, path: &str, fields: usize) -> Vec<Vec<String>> {
    let mut bytes = Vec::new();
    let _ = files
        .content_at(path.as_ref())
        .and_then(|it| File::open(it)?.take(LARGEST_TABLE).read_to_end(&mut bytes));
    let row = |line: &str| line.split(':').map(String::from).collect::<Vec<_>>();
    String::from_utf8_lossy(&bytes).lines().map(row).filter(|it| it.len() >= fields).collect()
}

impl User {
    pub fn of(container: &Container, files: &mut FileSystem) -> Result<User, Trouble> {
        let Some(image) = &container.image else {
            let set = u64::from(container.sees_disks) << CAP_DAC_OVERRIDE;
            let [effective, permitted, inheritable, ambient] = [set; 4];
            let credentials =
                Credentials { effective, permitted, inheritable, ambient, ..Credentials::default() };
            return Ok(User { credentials, home: "/trial/home".into() });
        };
        let named = container.user.as_ref().unwrap_or(&image.config.user);
        let (user, group) = named.split_once(':').unwrap_or((named, ""));
        let user = if user.is_empty() { "0" } else { user };
        // `name:password:uid:gid:comment:home`, and `name:password:gid:members`.
        let (accounts, all_groups) = (table(files, "/etc/passwd", 6), table(files, "/etc/group", 4));
        let account = accounts.iter().find(|it| it[0] == user || it[2] == user);
        let id = |kind: &str, text: &str| {
            text.parse().map_err(|_| Trouble::BadContainer(format!("its image has no {kind} `{text}`")))
        };
        let uid = id("user", account.map_or(user, |it| &it[2]))?;
        let gid = match group {
            "" => id("group", account.map_or("0", |it| &it[3]))?,
            _ => id("group", all_groups.iter().find(|it| it[0] == group).map_or(group, |it| &it[2]))?,
        };
        let is_member = |name: &str| group.is_empty() && account.is_some_and(|it| it[0] == name);
        let joined = all_groups.iter().filter(|it| it[3].split(',').any(is_member));
        let mut groups: Vec<u32> = joined.filter_map(|it| it[2].parse().ok()).chain([gid]).collect();
        groups.sort_unstable();
        groups.dedup();
        let set = if uid == 0 { OF_DOCKER } else { 0 };
        let credentials = Credentials {
            user: Ids::all(uid),
            group: Ids::all(gid),
            groups,
            effective: set,
            permitted: set,
            dropped: !OF_DOCKER,
            ..Credentials::default()
        };
        Ok(User { credentials, home: account.map_or("/", |it| &it[5]).into() })
    }
}
