//! The memory that this process may use, for defaults that grow with it.

use std::{fs, path::Path};

/// Returns the memory of the machine, or the limit of this process's control group (its container) if that is less.
/// Returns `None` where the operating system does not tell.
pub fn usable_memory_bytes() -> Option<u64> {
    let total = <procfs::Meminfo as procfs::Current>::current().ok()?.mem_total;
    let groups = procfs::process::Process::myself().and_then(|process| process.cgroups());
    let limits = groups.into_iter().flatten().filter_map(|group| limit_bytes(Path::new("/sys/fs/cgroup"), &group));
    limits.chain([total]).min()
}

/// Returns the least memory limit of a group and of those above it. A container may see its own group at the `root`, whatever its name.
fn limit_bytes(root: &Path, group: &procfs::ProcessCGroup) -> Option<u64> {
    let (root, file) = match group.hierarchy {
        0 => (root.to_owned(), "memory.max"),
        _ if group.controllers.iter().any(|name| name == "memory") => (root.join("memory"), "memory.limit_in_bytes"),
        _ => return None,
    };
    let read = |path| fs::read_to_string(root.join(path).join(file)).ok()?.trim().parse().ok();
    Path::new(group.pathname.trim_start_matches('/')).ancestors().filter_map(read).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_limit_above_a_group_holds_in_both_versions() {
        let root = tempfile::tempdir().unwrap();
        let files = [
            ("a/memory.max", "500\n"),
            ("a/b/memory.max", "max\n"),
            ("a/b/c/memory.max", "900\n"),
            ("memory/memory.limit_in_bytes", "700\n"),
        ];
        for (path, text) in files.map(|(path, text)| (root.path().join(path), text)) {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let limit = |hierarchy, controller: &str, path: &str| {
            let (controllers, pathname) = (vec![controller.to_owned()], path.to_owned());
            limit_bytes(root.path(), &procfs::ProcessCGroup { hierarchy, controllers, pathname })
        };
        assert_eq!([limit(0, "", "/a/b/c"), limit(0, "", "/")], [Some(500), None]);
        assert_eq!([limit(4, "memory", "/docker/1f"), limit(1, "cpu", "/a")], [Some(700), None]);
    }
}
