//! The memory that the process may have, and the defaults that follow from it.

use std::path::Path;

const MIB: u64 = 1 << 20;
/// The stacks of the two threads that each core adds. They count for `ulimit`, although they are hardly touched.
const STACK_BYTES_PER_CORE: u64 = 4 * MIB;
/// The fixed overhead covers the threads of so many cores.
const CORES_COVERED: u64 = 4;

/// A limit on the whole process, in bytes. `None` if it is unknown.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MemoryLimit(pub(crate) Option<u64>);

impl MemoryLimit {
    /// Finds the limit of this process. It is the smallest of the machine's memory, the process's `ulimit`s, and the
    /// limits of its cgroup and of all above that.
    pub(crate) fn detect() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self::find(&|file| std::fs::read_to_string(file).ok(), cores as u64)
    }

    /// Computes the limit from Linux's files in `/proc` and `/sys`. `read` returns the text of a file, so that tests
    /// can supply their own.
    fn find(read: &dyn Fn(&Path) -> Option<String>, cores: u64) -> Self {
        // Reads the first number on the line that begins with `start`. Words such as `max` and `unlimited` give `None`.
        let number = |file: &Path, start: &str| -> Option<u64> {
            read(file)?.lines().find_map(|line| line.strip_prefix(start))?.split_whitespace().next()?.parse().ok()
        };
        let machine = number(Path::new("/proc/meminfo"), "MemTotal:").map(|kib| kib.saturating_mul(1_024));

        // Thread stacks count against a `ulimit`, so they are subtracted from it, up to half of it.
        let stacks = cores.saturating_sub(CORES_COVERED) * STACK_BYTES_PER_CORE;
        let ulimits = ["Max data size", "Max address space"]
            .into_iter()
            .filter_map(|name| number(Path::new("/proc/self/limits"), name))
            .map(|bytes| bytes - stacks.min(bytes / 2));

        let [own, mounts] =
            ["/proc/self/cgroup", "/proc/self/mountinfo"].map(|file| read(Path::new(file)).unwrap_or_default());
        let cgroups = cgroup_files(&own, &mounts).into_iter().filter_map(|file| number(&file, ""));
        Self(machine.into_iter().chain(ulimits).chain(cgroups).min())
    }

    /// Returns the size of the account: seven eighths of the limit less 64 MiB, but at least a quarter of it. The rest
    /// is for the program, its threads, the store's cache and the allocator's free lists.
    pub(crate) fn account(self) -> u64 {
        self.0.map_or(u64::MAX / 4, |bytes| (bytes - bytes / 8).saturating_sub(64 * MIB).max(bytes / 4).max(MIB))
    }

    /// The default of `requests_memory_bytes`.
    pub(crate) fn requests(self) -> u64 {
        self.0.map_or(256 * MIB, |bytes| (bytes / 4).min(1_024 * MIB))
    }

    /// The default of `documents_memory_bytes`.
    pub(crate) fn documents(self) -> u64 {
        (self.account() / 3).min(512 * MIB)
    }

    /// The default of `document_bytes_max`. A document of large values reaches it before it is too large for the account.
    pub(crate) fn quota(self) -> u64 {
        (self.account() / 12).min(128 * MIB)
    }
}

/// Lists the files that may hold a memory limit for the process's cgroup or its ancestors, in both versions of cgroups.
///
/// `own` is the text of `/proc/self/cgroup`, and `mounts` that of `/proc/self/mountinfo`.
fn cgroup_files(own: &str, mounts: &str) -> Vec<std::path::PathBuf> {
    let has_memory = |controllers: &str| controllers.split(',').any(|controller| controller == "memory");

    // Each mount is a tuple: whether it is of version 2 (unified), the cgroup at its root, and its folder. The usual
    // mounts count even if none is listed.
    let usual = [(true, "/", "/sys/fs/cgroup"), (false, "/", "/sys/fs/cgroup/memory")];
    let listed = mounts.lines().filter_map(|line| {
        // A line is `ID PARENT DEVICE ROOT FOLDER … - KIND SOURCE OPTIONS`.
        let (mount, filesystem) = line.split_once(" - ")?;
        let mut mount = mount.split(' ').skip(3);
        let mut filesystem = filesystem.split(' ');
        let kind = filesystem.next()?;
        let options = filesystem.nth(1)?;
        let mount = (kind == "cgroup2", mount.next()?, mount.next()?);
        (mount.0 || kind == "cgroup" && has_memory(options)).then_some(mount)
    });

    let mut files = Vec::new();
    for (is_unified, root, folder) in listed.chain(usual) {
        // Find the process's cgroup in this hierarchy, relative to the root of the mount.
        let cgroup = own.lines().find_map(|line| {
            // A line is `ID:CONTROLLERS:PATH`. That of version 2 names no controllers.
            let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
            let is_meant = if is_unified { controllers.is_empty() } else { has_memory(controllers) };
            if is_meant { Path::new(path).strip_prefix(root).ok() } else { None }
        });
        // Above `memory.high`, the system slows a process down until it hardly runs.
        let names: &[&str] = if is_unified { &["memory.max", "memory.high"] } else { &["memory.limit_in_bytes"] };
        for ancestor in cgroup.unwrap_or(Path::new("")).ancestors() {
            files.extend(names.iter().map(|name| Path::new(folder).join(ancestor).join(name)));
        }
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(files: &[(&str, &str)], cores: u64) -> Option<u64> {
        let read = |path: &Path| Some(files.iter().find(|(name, _)| Path::new(name) == path)?.1.to_owned());
        MemoryLimit::find(&read, cores).0
    }

    #[test]
    fn the_smallest_limit_from_the_own_cgroup_upwards_counts() {
        for (service, slice, least) in [("700", "max", 700), ("700", "600", 600), ("max", "max", 1_024)] {
            let files = [
                ("/proc/meminfo", "MemTotal:       1 kB\n"),
                ("/proc/self/cgroup", "0::/system.slice/relay.service\n"),
                ("/sys/fs/cgroup/system.slice/relay.service/memory.max", service),
                ("/sys/fs/cgroup/system.slice/memory.max", slice),
                ("/sys/fs/cgroup/user.slice/memory.max", "1"),
            ];
            assert_eq!(found(&files, 1), Some(least));
        }
        assert_eq!(found(&[("/sys/fs/cgroup/memory.max", "5\n")], 1), Some(5));
        assert_eq!(found(&[], 1), None);
    }

    #[test]
    fn the_limit_at_which_a_cgroup_is_throttled_counts_too() {
        let files = [("/sys/fs/cgroup/memory.max", "700\n"), ("/sys/fs/cgroup/memory.high", "500\n")];
        assert_eq!(found(&files, 1), Some(500));
    }

    #[test]
    fn a_mount_may_lie_elsewhere_and_show_only_a_part_of_the_tree() {
        let files = [
            ("/proc/self/cgroup", "5:cpu:/other\n4:blkio,memory:/docker/abc/relay\n0::/\n"),
            ("/proc/self/mountinfo", "31 25 0:27 /docker/abc /limits ro master:9 - cgroup cgroup rw,blkio,memory\n"),
            ("/limits/memory.limit_in_bytes", "9223372036854771712\n"),
            ("/limits/relay/memory.limit_in_bytes", "800\n"),
        ];
        assert_eq!(found(&files, 1), Some(800));
    }

    #[test]
    fn the_stacks_of_many_cores_count_against_a_ulimit() {
        let limits = "Max data size  536870912  unlimited  bytes\nMax address space  unlimited  unlimited  bytes\n";
        assert_eq!(
            [2, 20].map(|cores| found(&[("/proc/self/limits", limits)], cores)),
            [Some(512 * MIB), Some(448 * MIB)]
        );
    }

    #[test]
    fn the_defaults_follow_the_limit_up_to_those_of_a_large_machine() {
        let in_mib = |limit: Option<u64>| {
            let limit = MemoryLimit(limit.map(|mib| mib * MIB));
            [limit.requests(), limit.documents(), limit.quota()].map(|bytes| bytes / MIB)
        };
        assert_eq!(in_mib(Some(512)), [128, 128, 32]);
        assert_eq!(in_mib(Some(2_048)), [512, 512, 128]);
        assert_eq!(in_mib(Some(65_536)), [1_024, 512, 128]);
        assert_eq!(in_mib(None), [256, 512, 128]);
    }
}
