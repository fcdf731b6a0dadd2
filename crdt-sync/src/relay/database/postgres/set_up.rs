//! What a relay does in the database when it starts: it creates or updates the tables, and warns of risky settings.

use super::database::Database;
use super::pool::{Pool, column};
use crate::relay::database::Stored;

/// Relays that start together take turns.
const CREATE: &str = concat!(
    "do $set_up$ begin
    if to_regclass('crdt_store') is not null then return; end if;
    perform pg_advisory_xact_lock(hashtext('crdt_store'));
    if exists (select from pg_tables where tablename = 'crdt_store' and schemaname = current_schema()) then return; end if;\n",
    include_str!("schema.sql"),
    "end $set_up$"
);

/// Running relays queue behind it while it waits for a table, so it gives up soon.
const UPDATE: &str = concat!(
    "do $set_up$ begin
    if substring(obj_description(to_regproc('crdt_flush'), 'pg_proc') from '^revision ([0-9]+)')::int >= 2 then return; end if;
    perform pg_advisory_xact_lock(hashtext('crdt_store'));
    if (select version from crdt_store) <> 1 then return; end if;
    perform set_config('search_path', relnamespace::regnamespace::text, true) from pg_class where oid = 'crdt_store'::regclass;
    set local lock_timeout = '1s';\n",
    include_str!("schema.sql"),
    "end $set_up$"
);

/// Everybody, and the roles under which hosted services run the requests of browsers.
const WIDE_GRANTS: &str = "
    select string_agg(distinct coalesce(rolname::text, 'public'), ', ')
    from pg_class cross join aclexplode(relacl) left join pg_roles on pg_roles.oid = grantee
    where relnamespace = (select relnamespace from pg_class where oid = 'crdt_store'::regclass)
        and relkind = 'r' and starts_with(relname, 'crdt_') and not relrowsecurity
        and (grantee = 0 or rolname in ('anon', 'anonymous', 'authenticated', 'web_anon'))";

/// How many connections this role may have, and how many other relays run.
const CONNECTIONS: &str = "
    select least(
        current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int,
        (select nullif(rolconnlimit, -1) from pg_roles where rolname = session_user),
        (select nullif(datconnlimit, -1) from pg_database where datname = current_database())
    )::bigint, (select count(address) from crdt_relays where expires > now())";

impl Database {
    /// Creates the schema and the tables if they are missing, and updates those of an earlier release. If this role may
    /// not update them, that is only logged, as they work as they are.
    pub(crate) fn set_up(&self) -> Stored<()> {
        let pool = self.pool(1);
        if let Some(schema) = &self.config.schema {
            // `if not exists` would need the right to create schemas even if it is there.
            let create = format!(
                "do $$ begin
                    perform pg_advisory_xact_lock(hashtext('crdt_store'));
                    if not exists (select from pg_namespace where nspname = '{schema}') then create schema \"{schema}\"; end if;
                end $$"
            );
            pool.query(create, Vec::new())?;
        }

        pool.query(CREATE, Vec::new())?;
        if let Err(error) = pool.query(UPDATE, Vec::new()) {
            warn!(%error, "the tables could not be updated: have their owner run schema.sql again, as docs/operation/postgres.md shows. Until then, a publication of them stops new documents");
        }
        Ok(())
    }

    /// Logs a warning if public or browser-facing roles have rights on the relay's tables, and one if all relays
    /// together may want more connections than the database allows.
    pub(super) fn warn_of_risks(&self, pool: &Pool) -> Stored<()> {
        if let Some(roles) = column::<Option<String>>(&pool.one(WIDE_GRANTS, Vec::new())?, 0)? {
            warn!(
                roles,
                "these roles have rights on the relay's tables, which hold all documents and the relays' secrets: revoke them"
            );
        }

        let row = pool.one(CONNECTIONS, Vec::new())?;
        let allowed = column::<i64>(&row, 0)?;

        // This relay has no address yet, so the query has not counted it.
        let relays = column::<i64>(&row, 1)? + 1;
        let wanted = relays * self.config.connections_max as i64;
        if wanted > allowed {
            warn!(
                relays,
                wanted,
                allowed,
                "the relays may want more connections than the database allows: lower `connections_max`, unless a pooler is in between"
            );
        }
        Ok(())
    }
}
