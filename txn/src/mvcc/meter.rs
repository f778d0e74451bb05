//! How much one evaluation may do. A leader's node evaluates one request at a time and all others wait for it, heartbeats and
//! leases among them; so who has looked at enough answers with what is done, and where to go on.

use std::time::Duration;

use base::Monotonic;

/// What looking at a version costs beside its bytes.
const VERSION_BYTES: u64 = 64;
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
    pub fn brief(self) -> Limits {
        const PART: u32 = 16;
        Limits {
            versions_max: (self.versions_max / u64::from(PART)).max(1),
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
    pub versions: u64,
    bytes: u64,
    /// The clock is asked next when so many bytes were read.
    clock_at: u64,
    late: bool,
}

impl Meter {
    pub fn start(limits: Limits) -> Meter {
        let until = (limits.clock)() + limits.time_max;
        Meter { limits, until, versions: 0, bytes: 0, clock_at: 0, late: false }
    }

    /// A version was looked at.
    pub fn version(&mut self, key: &[u8], value: &[u8]) {
        self.versions += 1;
        self.bytes += VERSION_BYTES + (key.len() + value.len()) as u64;
    }

    /// Whether it is time to answer. Never before the first version: every page makes progress.
    pub fn is_over(&mut self) -> bool {
        if self.versions == 0 {
            return false;
        }
        if self.bytes >= self.clock_at {
            self.clock_at = self.bytes + self.bytes.clamp(CLOCK_BYTES.0, CLOCK_BYTES.1);
            self.late |= (self.limits.clock)() >= self.until;
        }
        self.late || self.versions >= self.limits.versions_max || self.bytes >= self.limits.bytes_max
    }
}
