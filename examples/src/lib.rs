//! What the examples share. Each example is a program under `src/bin`, to be read from top to bottom;
//! the parts it is made of are modules here, so that the tests can run them without starting a process.
//!
//! | program | what it shows |
//! |---|---|
//! | `git_history` | the history of a git repository replayed as replicas that edit at the same time: [`history`] |
//! | `settings` | an application's own struct on two devices, without a runtime; conflicts that can be read |
//! | `chat` | causal order: an answer that comes first waits for its question |
//! | `cart` | a shopping cart on devices that meet through a shop, a question and its answer at a time |
//! | `names` | three servers that give each name to one user, also when two want it at once |
//! | `accounts` | payments between accounts that are never overdrawn, while servers drop out |
//! | `seats` | the last seat is sold once, at whichever office the buyer is |
//! | `lock` | one server at a time prints, and the printer refuses whoever is late |
//! | `shop` | rules in a file say which data needs what, and a partition shows the four classes of PACELC |
//! | `partition` | one order and one price under each class of PACELC, linked and cut off: [`partition`] |
//! | `cache` | rendered pages in a cache that the change feed keeps right |
//! | `comments` | threads in which no reply shows without its parent |
//! | `presence` | who looks at a page; nothing is stored |
//! | `ml` | training and serving a model: parameters, gradients, checkpoints, shuffling, versions, an A/B test, a canary, a pipeline |
//! | `sessions` | a user who is sent from one web server to another, and finds there what was saved at the first |
//! | `likes` | a count that says how old it may be, on three servers of which one drops out |
//! | `garden` | an application's object around a replica: types of its own, and news in its own words |
//! | `inspect` | a store on disk, readable, without the types that it was written with: [`inspect`](mod@inspect) |
//! | `market` | a market stall in browser tabs and native replicas, over a relay: [`market`] |

pub mod history;
pub mod inspect;
pub mod market;
pub mod memory;
pub mod partition;
pub mod progress;
pub mod random;
pub mod scratch;
pub mod trio;
