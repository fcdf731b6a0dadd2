//! Counts the processor time and the traffic of this process, in the same way for each library.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Instant;

use libc::{c_int, c_long, c_void, size_t, sockaddr, socklen_t, ssize_t};

/// The headers of IPv4 with TCP and its timestamps, and with UDP.
const TCP_HEAD_BYTES: u64 = 52;
const UDP_HEAD_BYTES: u64 = 28;

/// Payloads, and the headers of datagrams.
static SENT_BYTES: AtomicU64 = AtomicU64::new(0);

#[derive(Clone, Copy)]
pub struct Spent {
    pub at: Instant,
    /// Processor time, without that of the calling thread, which only watches.
    pub seconds: f64,
    /// With the headers of IP and TCP or UDP.
    pub bytes: u64,
}

impl Spent {
    pub fn so_far() -> Self {
        Self {
            at: Instant::now(),
            seconds: seconds_of(libc::CLOCK_PROCESS_CPUTIME_ID) - seconds_of(libc::CLOCK_THREAD_CPUTIME_ID),
            bytes: SENT_BYTES.load(Relaxed) + TCP_HEAD_BYTES * segments_sent(),
        }
    }
}

/// A full mesh in one process has a socket for each end of each link.
pub fn raise_file_limit() {
    let mut files = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: both calls get a valid struct.
    unsafe {
        libc::getrlimit(libc::RLIMIT_NOFILE, &mut files);
        files.rlim_cur = files.rlim_max;
        libc::setrlimit(libc::RLIMIT_NOFILE, &files);
    }
}

fn seconds_of(clock: libc::clockid_t) -> f64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: it writes to a valid struct.
    unsafe { libc::clock_gettime(clock, &mut time) };
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

/// The segments that the open TCP sockets have sent, with bare acknowledgements.
fn segments_sent() -> u64 {
    /// The place of `tcpi_segs_out` among the words of `tcp_info`.
    const SEGMENTS_OUT: usize = 34;

    let of_file = |file: c_int| {
        let mut info = [0_u32; 64];
        let mut len = size_of_val(&info) as socklen_t;
        // SAFETY: it writes at most `len` bytes, and none if the file is no TCP socket.
        unsafe { libc::getsockopt(file, libc::IPPROTO_TCP, libc::TCP_INFO, info.as_mut_ptr().cast(), &mut len) };
        u64::from(info[SEGMENTS_OUT])
    };
    let files = std::fs::read_dir("/proc/self/fd").expect("Linux lists the open files").flatten();
    files.filter_map(|file| file.file_name().to_str()?.parse().ok()).map(of_file).sum()
}

fn count(sent: c_long, head_bytes: u64) -> ssize_t {
    if sent > 0 {
        SENT_BYTES.fetch_add(sent as u64 + head_bytes, Relaxed);
    }
    sent as ssize_t
}

// The standard library writes to sockets by these three functions. These versions count, and pass their arguments to the kernel.

#[unsafe(no_mangle)]
unsafe extern "C" fn send(file: c_int, bytes: *const c_void, len: size_t, flags: c_int) -> ssize_t {
    count(unsafe { libc::syscall(libc::SYS_sendto, file, bytes, len, flags, 0_usize, 0_usize) }, 0)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn writev(file: c_int, parts: *const libc::iovec, len: c_int) -> ssize_t {
    count(unsafe { libc::syscall(libc::SYS_writev, file, parts, len) }, 0)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn sendto(
    file: c_int,
    bytes: *const c_void,
    len: size_t,
    flags: c_int,
    to: *const sockaddr,
    to_len: socklen_t,
) -> ssize_t {
    count(unsafe { libc::syscall(libc::SYS_sendto, file, bytes, len, flags, to, to_len) }, UDP_HEAD_BYTES)
}
