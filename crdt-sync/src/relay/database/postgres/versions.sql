-- Saved versions. The relay that saves the first one adds this to `schema.sql`, in one transaction.
-- Running it again updates the tables of an earlier release, whose relays can go on using them.

-- They go with their document. This runs at the end of the transaction, as a rescue deletes a document and adds it again.
create or replace function crdt_drop_versions() returns trigger language plpgsql as $$
declare
    doc bytea := coalesce(old.document, new.document);
begin
    if not exists (select from crdt_documents where document = doc) then
        delete from crdt_versions where document = doc;
        delete from crdt_versioned where document = doc;
    end if;
    return null;
end $$;

create or replace function crdt_note_versions() returns trigger language plpgsql as $$ begin
    insert into crdt_versioned values (new.document) on conflict do nothing;
    return null;
end $$;

do $$ begin
    if to_regclass('crdt_versions') is null then
        create table crdt_versions (document bytea primary key, bytes bytea not null);
        create constraint trigger crdt_drop_versions after delete on crdt_documents
            initially deferred for each row execute function crdt_drop_versions();
        -- A restore that was cut short leaves versions without a document.
        create trigger crdt_drop_versions after insert on crdt_tombstones for each row execute function crdt_drop_versions();
    end if;

    -- Two tables name each document that has versions, so a lost row can't pass for none.
    if to_regclass('crdt_versioned') is null then
        create table crdt_versioned (document bytea primary key);
        create trigger crdt_note_versions after insert on crdt_versions for each row execute function crdt_note_versions();
        insert into crdt_versioned select document from crdt_versions;
    end if;
end $$;
