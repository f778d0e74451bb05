//! How much one evaluation may do. A leader's node evaluates one request at a time and all others wait for it, heartbeats and
//! leases among them; so who has looked at enough answers with what is done, and where to go on.

use std::time::Duration;

use base::Monotonic;

/// What looking at a version costs beside its bytes.
const VERSION_BYTES: u64 = 64;
/// So many rows that a program rejects in a segment count as one version.
const SKIMMED_PER_VERSION: u64 = 32;
/// The clock is asked each time after so many bytes: at least, and at most while the work is quick. Asking is a system call.
const CLOCK_BYTES: (u64, u64) = (4 << 10, 32 << 10);

/// Tells the time in the middle of an evaluation, or better how much of it this thread has worked. In a simulated world it stands still,
/// and what was read counts alone.
pub type Clock = fn() -> Monotonic;

/// The bounds of one page.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Versions looked at.
    pub versions_max: u64,
    /// Bytes of the versions looked at, visible or not.
    pub bytes_max: u64,
    /// Time, whatever it went into: programs may work long on few bytes.
    pub time_max: Duration,
    pub clock: Clock,
}

impl Limits {
    /// For a try that is thrown away when it takes longer than this small part.
    pub fn brief(self, versions_max: u64) -> Limits {
        const PART: u32 = 16;
        Limits {
            versions_max: (self.versions_max / u64::from(PART)).min(versions_max).max(1),
            bytes_max: self.bytes_max / u64::from(PART),
            time_max: self.time_max / PART,
            ..self
        }
    }
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            versions_max: 32 << 10,
            bytes_max: 4 << 20,
            time_max: Duration::from_millis(5),
            clock: Monotonic::default,
        }
    }
}

/// Counts what one evaluation looks at.
#[derive(Clone, Copy, Debug)]
pub struct Meter {
    limits: Limits,
    until: Monotonic,
    versions: u64,
    /// Rows that were rejected in segments.
    skimmed: u64,
    bytes: u64,
    /// The clock is asked next when so many bytes were read.
    clock_at: u64,
    late: bool,
    /// Something is done, so that an answer would be progress.
    has_begun: bool,
}

impl Meter {
    pub fn start(limits: Limits) -> Meter {
        let until = (limits.clock)() + limits.time_max;
        Meter { limits, until, versions: 0, skimmed: 0, bytes: 0, clock_at: 0, late: false, has_begun: false }
    }

    /// A version was looked at.
    pub fn version(&mut self, key: &[u8], value: &[u8]) {
        self.has_begun = true;
        self.versions += 1;
        self.bytes += VERSION_BYTES + (key.len() + value.len()) as u64;
    }

    /// A program has looked at `rows` of a segment, of about `row_bytes` each, and `passed` of them have passed its filter.
    pub fn slice(&mut self, rows: usize, passed: usize, row_bytes: usize) {
        self.versions += passed as u64;
        self.skimmed += rows.saturating_sub(passed) as u64;
        self.bytes += passed as u64 * (VERSION_BYTES + row_bytes as u64);
        self.worked();
    }

    /// Work was done that may have taken any time.
    pub fn worked(&mut self) {
        (self.has_begun, self.clock_at) = (true, 0);
    }

    /// Bytes of the keys and values of the versions so far.
    pub fn stored_bytes(&self) -> u64 {
        self.bytes - self.versions * VERSION_BYTES
    }

    /// Versions and rows looked at so far.
    pub fn scanned(&self) -> u64 {
        self.versions + self.skimmed
    }

    /// Whether it is time to answer. Never before the first version: every page makes progress.
    pub fn is_over(&mut self) -> bool {
        if !self.has_begun {
            return false;
        }
        if self.bytes >= self.clock_at {
            self.clock_at = self.bytes + self.bytes.clamp(CLOCK_BYTES.0, CLOCK_BYTES.1);
            self.late |= (self.limits.clock)() >= self.until;
        }
        let versions = self.versions + self.skimmed / SKIMMED_PER_VERSION;
        self.late || versions >= self.limits.versions_max || self.bytes >= self.limits.bytes_max
    }
}
