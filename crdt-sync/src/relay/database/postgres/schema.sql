-- Version 1 of a relay's store in PostgreSQL. The first relay runs this, in one transaction.
-- Running it again updates the store of an earlier release, whose relays can go on using it.

do $$ begin
    if to_regclass('crdt_store') is not null then
        -- A table without a key can't be updated while it is published.
        if not exists (select from pg_index where indrelid = 'crdt_store'::regclass and indisprimary) then
            alter table crdt_store add primary key (id);
        end if;
        return;
    end if;

    create table crdt_store (version int not null, id uuid primary key, documents bigint not null);
    insert into crdt_store values (1, gen_random_uuid(), 0);

    -- A lease. It holds until its row is deleted, which anybody may do after `expires`.
    create table crdt_relays (
        id bigint primary key,
        secret text not null,       -- what other relays show when they forward a client
        address text,               -- null for a command such as `documents restore`
        room bigint not null,       -- for how many more open documents
        expires timestamptz not null
    );

    create table crdt_owners (document bytea primary key, relay bigint not null references crdt_relays on delete cascade);
    create index on crdt_owners (relay);

    create table crdt_documents (
        document bytea primary key,
        name bytea not null default '',
        claims bytea,
        first bigint not null default 0,    -- the journal has its entries from `first` to before `next`
        next bigint not null default 0,
        bytes bigint not null default 0,
        changed timestamptz not null default now(),
        epoch bigint not null               -- in which its replica was last opened
    ) with (fillfactor = 70);
    -- An index refuses long values.
    create index on crdt_documents (substr(name, 1, 1024));

    create table crdt_journal (document bytea, number bigint, entry bytea not null, primary key (document, number));
    create table crdt_tombstones (document bytea primary key);
    create table crdt_outbox (document bytea primary key, due bytea not null);
end $$;

-- Changes whenever the data may have gone back in time: at a restart, a failover, or if the database or its tables are replaced.
create or replace function crdt_epoch() returns bigint language plpgsql stable as $$ begin
    return (
        select hashtextextended(concat_ws(' ', extract(epoch from pg_postmaster_start_time()), oid, pg_relation_filenode('crdt_journal')), 0)
        from pg_database where datname = current_database()
    );
end $$;

-- Applies the changes of one relay, which come in the order of their documents, and returns a row for each.
-- Change i has the next counts[i] entries. names[i] is null if it has no claims, and leaves the data as it is.
create or replace function crdt_flush(
    me bigint, my_epoch bigint, kinds text[], ids bytea[], firsts bigint[], epochs bigint[], names bytea[],
    new_claims bytea[], dues bytea[], counts int[], entries bytea[]
) returns table (owner bigint, is_done boolean, held bigint[]) language plpgsql as $$
declare
    doc bytea;
    taken int := 0;
    added int := 0;
    size bigint;
begin
    -- The fence. While this lock is held, nobody can end the lease, and so nobody can take a document over.
    perform from crdt_relays where id = me for key share;
    if not found then
        raise 'the lease of this relay has ended, as it was not renewed in time';
    elsif crdt_epoch() <> my_epoch then
        raise 'the database was restarted or restored';
    end if;

    for i in 1..cardinality(kinds) loop
        doc := ids[i];
        held := null;
        loop
            select relay into owner from crdt_owners where document = doc;
            exit when found;
            insert into crdt_owners values (doc, me) on conflict do nothing;
        end loop;
        is_done := owner = me;

        if not is_done then
            null;
        elsif kinds[i] = 'disown' then
            delete from crdt_owners where document = doc;
        elsif kinds[i] = 'hold' then
            select array[first, next, epoch] into held from crdt_documents where document = doc;
        elsif kinds[i] in ('delete', 'bury', 'replace') then
            delete from crdt_journal where document = doc;
            delete from crdt_documents where document = doc;
            added := added - found::int;
            if kinds[i] = 'bury' then
                insert into crdt_tombstones values (doc) on conflict do nothing;
                if found then delete from crdt_outbox where document = doc; else dues[i] := null; end if;
            end if;
        end if;

        if is_done and kinds[i] in ('create', 'replace') then
            insert into crdt_documents (document, epoch)
                select doc, epochs[i]
                where not exists (select from crdt_tombstones where document = doc)
                    and not exists (select from crdt_journal where document = doc)
                on conflict do nothing;
            is_done := found;
            added := added + found::int;
        end if;

        if is_done and kinds[i] in ('create', 'replace', 'append', 'fold') then
            size := 0;
            for n in 1..counts[i] loop
                size := size + length(entries[taken + n]);
            end loop;
            update crdt_documents set
                first = case kinds[i] when 'fold' then next else first end,
                next = next + counts[i],
                bytes = size + case kinds[i] when 'fold' then 0 else bytes end,
                changed = case when names[i] is null then changed else now() end,
                epoch = coalesce(epochs[i], epoch)
            where document = doc and next = firsts[i];
            is_done := found;
            if is_done and kinds[i] = 'fold' then
                delete from crdt_journal where document = doc;
            end if;
            for n in 1..counts[i] * is_done::int loop
                insert into crdt_journal values (doc, firsts[i] + n - 1, entries[taken + n]);
            end loop;
        end if;

        if is_done and new_claims[i] is not null then
            update crdt_documents set name = names[i], claims = new_claims[i] where document = doc;
        end if;
        if is_done and dues[i] is not null then
            insert into crdt_outbox values (doc, dues[i]) on conflict (document) do update set due = excluded.due;
        end if;
        taken := taken + counts[i];
        return next;
    end loop;

    -- Last, as all relays wait for this row.
    if added <> 0 then
        update crdt_store set documents = documents + added;
    end if;
end $$;

-- A relay runs this file again if it finds a lower number.
comment on function crdt_flush is 'revision 2';
