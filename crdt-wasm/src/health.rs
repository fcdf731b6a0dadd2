//! Whether a document can do its work.

use crate::convert::Out;
use crate::replica::Doc;

impl Doc {
    pub(crate) fn health(&self, out: &mut Out) {
        let health = self.replica.health(self.now);
        out.u8(u8::from(health.is_well()));
        out.u8(u8::from(health.edits.is_ok() && !self.is_window_full()));
        out.count(health.violations.total());
        out.u32(health.linked.len());
        for id in &health.linked {
            out.id(*id);
        }
        if let Some(voters) = health.voters {
            out.u8(u8::from(self.replica.votes()));
            out.u32(voters.reached);
            out.u32(voters.majority);
            out.f64(voters.age.map_or(-1.0, |age| age.as_millis() as u64 as f64));
        }
    }
}
