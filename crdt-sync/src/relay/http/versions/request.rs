//! A request about versions: who may send it, and what it asks for.
//!
//! The relay that owns the document carries it out.

use axum::body::Body;
use hyper::{Method, header};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::primitives::ScopeId;
use crate::relay::auth::access::Access;
use crate::relay::base::budget::Reservation;
use crate::relay::base::idempotency::Hash;
use crate::relay::config::{Audience, RelayVersions};
use crate::relay::documents::versions::Trouble;
use crate::relay::http::body;
use crate::relay::http::caller::Caller;
use crate::relay::http::document::Outcome;
use crate::relay::http::once::RequestKey;
use crate::relay::http::query::Query;
use crate::relay::http::reply::Reply;
use crate::relay::http::request::{self, Action, DocumentRequest, NAME_BYTES_MAX};
use crate::relay::http::routes::Call;
use crate::relay::http::schema::Fields;

const EXCEPT_MAX: usize = 1_000;
/// A client that accepts this media type gets the bytes of a version with a checksum.
const CHECKED: &str = "application/vnd.crdt.checked";

#[derive(Clone, Serialize, Deserialize)]
pub(in crate::relay::http) enum Wish {
    List,
    Save {
        name: Option<String>,
    },
    View {
        id: u64,
        schema: Option<String>,
    },
    Encode {
        id: u64,
        /// Whether to leave out hidden data and replaced fields. Clients need those to restore a version, or to edit its view.
        #[serde(default)]
        only_shown: bool,
    },
    Diff {
        from: u64,
        to: Option<u64>,
    },
    Restore {
        id: u64,
        except: Vec<Vec<String>>,
        key: Option<Hash>,
        majority: bool,
    },
    Delete {
        id: u64,
    },
    DeleteAll,
    Erase {
        path: Vec<Json>,
        force: bool,
        schema: Option<Fields>,
    },
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `name`")]
struct Naming {
    name: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `name`")]
struct Forking {
    name: Option<String>,
    #[serde(default)]
    hidden: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `except`")]
struct Restoring {
    except: Vec<Vec<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `path`")]
struct Erasing {
    path: Vec<Json>,
    #[serde(default)]
    force: bool,
    schema: Option<Fields>,
}

/// Who may send a request.
type Rule = fn(&RelayVersions) -> Audience;

const READ: Rule = |settings| settings.read;
const WRITE: Rule = |settings| settings.read.max(Audience::Writers);
const ERASE: Rule = |settings| settings.erase;

/// What a request says beside its path.
struct Given<'r> {
    query: &'r mut Query,
    body: &'r str,
    user: Option<&'r str>,
}

pub(in crate::relay::http) async fn list(call: Call, query: Query, body: Body) -> Outcome {
    ask(&call, query, body, READ, |_| Ok(Wish::List)).await
}

pub(in crate::relay::http) async fn save(call: Call, query: Query, body: Body) -> Outcome {
    ask(&call, query, body, WRITE, |given| Ok(Wish::Save { name: valid_name(parse::<Naming>(given.body)?.name)? }))
        .await
}

pub(in crate::relay::http) async fn delete_all(call: Call, query: Query, body: Body) -> Outcome {
    // It may be meant for a document whose name ends with "/versions".
    let unsure = || Reply::bad("to delete all versions, add `all=true`");
    ask(&call, query, body, ERASE, |given| given.query.is("all", "true")?.then_some(Wish::DeleteAll).ok_or_else(unsure))
        .await
}

pub(in crate::relay::http) async fn erase(call: Call, query: Query, body: Body) -> Outcome {
    ask(&call, query, body, ERASE, |given| {
        let Erasing { path, force, schema } = parse(given.body)?;
        if !path.iter().all(|step| step.is_string() || step.is_number()) {
            return Err(Reply::bad("`path` has only strings and numbers"));
        }
        Ok(Wish::Erase { path, force, schema })
    })
    .await
}

pub(in crate::relay::http) async fn view(call: Call, query: Query, body: Body) -> Outcome {
    let id = version(&call)?;
    let wish = |Given { query, .. }: Given<'_>| {
        Ok(if query.is("format", "bytes")? {
            Wish::Encode { id, only_shown: false }
        } else {
            Wish::View { id, schema: query.text("schema") }
        })
    };
    let reply = ask(&call, query, body, READ, wish).await?;

    // Clients of release `90405b14` refuse the checked form, and its relays refuse unknown parameters. So a header asks.
    let mut accepted = call.head.headers.get_all(header::ACCEPT).iter().filter_map(|types| types.to_str().ok());
    if accepted.any(|types| types.contains(CHECKED)) { reply.checked() } else { Ok(reply) }
}

pub(in crate::relay::http) async fn delete(call: Call, query: Query, body: Body) -> Outcome {
    let id = version(&call)?;
    ask(&call, query, body, ERASE, |_| Ok(Wish::Delete { id })).await
}

pub(in crate::relay::http) async fn diff(call: Call, query: Query, body: Body) -> Outcome {
    let from = version(&call)?;
    ask(&call, query, body, READ, |Given { query, .. }| {
        Ok(Wish::Diff { from, to: query.take("to", "the id of a version", |id| id.parse().ok())? })
    })
    .await
}

pub(in crate::relay::http) async fn restore(call: Call, query: Query, body: Body) -> Outcome {
    let id = version(&call)?;
    ask(&call, query, body, WRITE, |Given { query, body, user }| {
        let Restoring { except } = parse(body)?;
        if except.len() > EXCEPT_MAX || except.iter().any(Vec::is_empty) {
            return Err(Reply::bad(format_args!("`except` has at most {EXCEPT_MAX} paths, and none is empty")));
        }
        Ok(Wish::Restore { id, except, key: request::key(&call.head, user)?, majority: query.is("ack", "majority")? })
    })
    .await
}

/// Creates a new document from a version. The caller must be allowed to read the version, and to write under the new
/// name.
///
/// The two documents may have different owners, so this makes two requests: one encodes the version, and the other has
/// the new document adopt it.
pub(in crate::relay::http) async fn fork(call: Call, query: Query, body: Body) -> Outcome {
    let id = version(&call)?;
    let mut name = None;
    let wish = |given: Given<'_>| {
        let forking: Forking = parse(given.body)?;
        name = valid_name(forking.name)?;
        Ok(Wish::Encode { id, only_shown: !forking.hidden })
    };

    // A caller counts as a connection to one document. So the first caller is dropped here, and a second one is made
    // for the new document.
    let encode = admit(&call, query, body, READ, wish).await?.request;
    let name = name.ok_or_else(|| Reply::bad("`name` is missing"))?;
    let mut caller = call.caller()?;
    let new_document = ScopeId::named(&name);
    let pass = caller.for_document(new_document, Some(&name)).await?;
    if pass.access == Access::Read {
        return Err(forbidden("this token may not write the new document"));
    }

    // The fork counts as the creation of a document, and its state as an edit: `afford` waits for the rate limit.
    caller.count(new_document, &pass, true).await?;
    let key = encode.key;
    let adopt = |state| {
        let mut request = DocumentRequest::new(new_document, Some(name), &pass, Action::Adopt { state });
        request.key = key;
        call.api().handle_document_request(request)
    };
    match call.api().handle_document_request(encode).await.into_base64() {
        Ok(state) => {
            caller.afford(state.len()).await;
            Ok(adopt(state).await)
        }
        // The version may be gone, and a repetition does without it.
        Err(refusal) if key.is_some() => Some(adopt(String::new()).await).filter(Reply::is_ok).ok_or(refusal),
        Err(refusal) => Err(refusal),
    }
}

/// A request that may be carried out, with what it holds until then.
struct Admitted<'r> {
    request: DocumentRequest,
    _caller: Caller<'r>,
    _memory: Option<Reservation>,
}

/// Admits a request about versions, and has the document's owner answer it. The arguments are those of `admit`.
async fn ask(
    call: &Call,
    query: Query,
    body: Body,
    rule: Rule,
    wish: impl FnOnce(Given<'_>) -> Result<Wish, Reply>,
) -> Outcome {
    let admitted = admit(call, query, body, rule, wish).await?;
    Ok(call.api().handle_document_request(admitted.request).await)
}

/// Authorises a request about versions, counts it against the caller's limits, and reads its body.
///
/// `rule` picks from the settings who may send it. `wish` parses the query and the body into what is asked for, and any
/// parameter that it leaves over is an error.
async fn admit(
    call: &Call,
    mut query: Query,
    body: Body,
    rule: Rule,
    wish: impl FnOnce(Given<'_>) -> Result<Wish, Reply>,
) -> Result<Admitted<'_>, Reply> {
    let settings = call.api().documents.versions.settings.read(|settings| *settings).ok_or(Trouble::Off)?;
    let mut caller = call.caller()?;
    let (mut request, pass) = request::admit(call, &caller, &mut query).await?;
    match rule(&settings) {
        Audience::Admins if !caller.is_admin() => return Err(forbidden("this needs a token of `admins`")),
        Audience::Writers if pass.access == Access::Read => {
            return Err(forbidden("this needs a token that may write"));
        }
        _ => {}
    }

    request.read_waits(&mut query)?;
    caller.count(request.document(), &pass, false).await?;
    let (body, memory) = if call.head.method == Method::POST {
        let (body, mut memory) = body::read(call, &caller, body).await?;
        memory.grow(body::parsed_bytes(&body)).await?;
        (body, Some(memory))
    } else {
        (String::new(), None)
    };

    let user = pass.user.as_deref();
    let wish = wish(Given { query: &mut query, body: &body, user })?;
    if !call.head.method.is_safe() {
        // A fork keeps its key in the new document, so the hash names the original.
        let asked = json!([request.document().to_string(), wish]).to_string();
        request.key = request::key(&call.head, user)?.map(|key| RequestKey::new(key, &asked));
    }
    request.action = Action::Versions(wish);
    query.end()?;
    caller.afford(body.len()).await;
    Ok(Admitted { request, _caller: caller, _memory: memory })
}

fn version(call: &Call) -> Result<u64, Reply> {
    call.param("version").parse().map_err(|_| Reply::bad("the id of a version is a whole number"))
}

fn parse<T: DeserializeOwned>(body: &str) -> Result<T, Reply> {
    serde_json::from_str(body).map_err(Reply::bad)
}

fn valid_name(name: Option<String>) -> Result<Option<String>, Reply> {
    match name {
        Some(name) if !(1..=NAME_BYTES_MAX).contains(&name.len()) => {
            Err(Reply::bad(format_args!("`name` has 1 to {NAME_BYTES_MAX} bytes")))
        }
        name => Ok(name),
    }
}

fn forbidden(why: &str) -> Reply {
    Reply::problem(403, "forbidden", why)
}
