-- A database of format 1, by pg_dump. This file never changes.
SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE FUNCTION public.crdt_epoch() RETURNS bigint
    LANGUAGE plpgsql STABLE
    AS $$ begin
    return (
        select hashtextextended(concat_ws(' ', extract(epoch from pg_postmaster_start_time()), oid, pg_relation_filenode('crdt_journal')), 0)
        from pg_database where datname = current_database()
    );
end $$;
CREATE FUNCTION public.crdt_flush(me bigint, my_epoch bigint, kinds text[], ids bytea[], firsts bigint[], epochs bigint[], names bytea[], new_claims bytea[], dues bytea[], counts integer[], entries bytea[]) RETURNS TABLE(owner bigint, is_done boolean, held bigint[])
    LANGUAGE plpgsql
    AS $$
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
                changed = now(),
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
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.crdt_documents (
    document bytea NOT NULL,
    name bytea DEFAULT '\x'::bytea NOT NULL,
    claims bytea,
    first bigint DEFAULT 0 NOT NULL,
    next bigint DEFAULT 0 NOT NULL,
    bytes bigint DEFAULT 0 NOT NULL,
    changed timestamp with time zone DEFAULT now() NOT NULL,
    epoch bigint NOT NULL
)
WITH (fillfactor='70');
CREATE TABLE public.crdt_journal (
    document bytea NOT NULL,
    number bigint NOT NULL,
    entry bytea NOT NULL
);
CREATE TABLE public.crdt_outbox (
    document bytea NOT NULL,
    due bytea NOT NULL
);
CREATE TABLE public.crdt_owners (
    document bytea NOT NULL,
    relay bigint NOT NULL
);
CREATE TABLE public.crdt_relays (
    id bigint NOT NULL,
    secret text NOT NULL,
    address text,
    room bigint NOT NULL,
    expires timestamp with time zone NOT NULL
);
CREATE TABLE public.crdt_store (
    version integer NOT NULL,
    id uuid NOT NULL,
    documents bigint NOT NULL
);
CREATE TABLE public.crdt_tombstones (
    document bytea NOT NULL
);
COPY public.crdt_documents (document, name, claims, first, next, bytes, changed, epoch) FROM stdin;
\\xe6c632b61e964e1fd2f6d0996f37a720	\\x61	\\x7b226e616d65223a2261222c22696473223a5b5d7ddf27383445b1342d	3	10	1621	2026-12-30 09:13:27.884609+00	-7434530897420052327
\.
COPY public.crdt_journal (document, number, entry) FROM stdin;
\\xe6c632b61e964e1fd2f6d0996f37a720	3	\\x010100010095250c48dc14f0a8b4b035c3df3f53c5012fc14195250c48dc14f0a8b4b035c3df3f53c50e01036d61700d010706666f6c646564808ea0e7b1ac3400000001010100000000000000000000000000536cb4b4a99a6c46
\\xe6c632b61e964e1fd2f6d0996f37a720	4	\\x010100000000010095250c48dc14f0a8b4b035c3df3f53c501000100010001010001000000000000000100018f0105e6c632b61e964e1fd2f6d0996f37a720220527735e3f11d2147b0db5a113e4e000000000000000000000000000000000b04746c565c4b8c701000000000000000016000000c16195250c48dc14f0a8b4b035c3df3f53c5010001000000000003000000c1600001000000220527735e3f11d2147b0db5a113e4e0d1438e46104c89c4000000000000000000000000887b7e53e8aa2a7b
\\xe6c632b61e964e1fd2f6d0996f37a720	5	\\x0100000000000000000000000000000001af0105e6c632b61e964e1fd2f6d0996f37a720220527735e3f11d2147b0db5a113e4e0000000000000000000000000000000003bdef4b427e741d400000000000000000016000000c16195250c48dc14f0a8b4b035c3df3f53c5010001000000000003000000c1600002000000220527735e3f11d2147b0db5a113e4e0d1438e46104c89c40000000000000000220527735e3f11d2147b0db5a113e4e0e2a93360db777313000000000000000000000000e769062a0f411d47
\\xe6c632b61e964e1fd2f6d0996f37a720	6	\\x0100000000000000000000000000000001c80105e6c632b61e964e1fd2f6d0996f37a720220527735e3f11d2147b0db5a113e4e0000000000000000000000000000000003bdef4b427e741d400000000000000000016000000c16195250c48dc14f0a8b4b035c3df3f53c501000100010000001a4f60d8518d8fc6a0ffa525b95da5db00000000000000000003000000c1600002000000220527735e3f11d2147b0db5a113e4e0d1438e46104c89c40000000000000000220527735e3f11d2147b0db5a113e4e0e2a93360db777313000000000000000000000000dc30d9f69906fc09
\\xe6c632b61e964e1fd2f6d0996f37a720	7	\\x01000001008d9d7dc516a8a4722318fdc1234f7ea60145c1418d9d7dc516a8a4722318fdc1234f7ea60e010724766f74657273098009250000000000c5548eb2a09d44fb85a0acd413bd058b220527735e3f11d2147b0db5a113e4e000000100010001000100010100010001000100a2a4e7b1ac346e01028d9d7dc516a8a4722318fdc1234f7ea695250c48dc14f0a8b4b035c3df3f53c51c0001c4c8cee3d86800020101000e010724766f74657273098009250000000000c5548eb2a09d44fb85a0acd413bd058b220527735e3f11d2147b0db5a113e4e0010208c2778168db77731300000000011a01000100000000000000c5548eb2a09d44fb85a0acd413bd058b0001c80105e6c632b61e964e1fd2f6d0996f37a720220527735e3f11d2147b0db5a113e4e0000000000000000032f939c6a20100003bdef4b427e741d400000000000000000016000000c16195250c48dc14f0a8b4b035c3df3f53c501000100010000001a4f60d8518d8fc6a0ffa525b95da5db00000000000000000003000000c1600002000000220527735e3f11d2147b0db5a113e4e0d1438e46104c89c40000000000000000220527735e3f11d2147b0db5a113e4e0e2a93360db777313000000000000000000000000fa074c30b6acd9b2
\\xe6c632b61e964e1fd2f6d0996f37a720	8	\\x01000001008d9d7dc516a8a4722318fdc1234f7ea60232c1418d9d7dc516a8a4722318fdc1234f7ea60e01036d61700d010709636f6d6d697474656490b9a4e7b1ac3400000001010200000100020001000200010100020001000200bfa4e7b1ac344801018d9d7dc516a8a4722318fdc1234f7ea6140002f4c8cee3d86800000e01036d61700d010709636f6d6d697474656480b9a4e7b1ac34000000010102010208eb63a8df059fbc0b000000000000009bd1ca79ef886e0b
\\xe6c632b61e964e1fd2f6d0996f37a720	9	\\x0100000000000000000000000000000001db0105e6c632b61e964e1fd2f6d0996f37a720220527735e3f11d2147b0db5a113e4e0000000000000000032f939c6a20100003bdef4b427e741d400000000000000000029000000c1628d9d7dc516a8a4722318fdc1234f7ea695250c48dc14f0a8b4b035c3df3f53c502000200010100010000001a4f60d8518d8fc6a0ffa525b95da5db01000000000000000003000000c1600002000000220527735e3f11d2147b0db5a113e4e0d1438e46104c89c40000000000000000220527735e3f11d2147b0db5a113e4e0e2a93360db777313000000000000000000000000a0d5a1379683bc5e
\.
COPY public.crdt_outbox (document, due) FROM stdin;
\.
COPY public.crdt_owners (document, relay) FROM stdin;
\.
COPY public.crdt_relays (id, secret, address, room, expires) FROM stdin;
\.
COPY public.crdt_store (version, id, documents) FROM stdin;
1	c5548eb2-a09d-44fb-85a0-acd413bd058b	1
\.
COPY public.crdt_tombstones (document) FROM stdin;
\.
ALTER TABLE ONLY public.crdt_documents
    ADD CONSTRAINT crdt_documents_pkey PRIMARY KEY (document);
ALTER TABLE ONLY public.crdt_journal
    ADD CONSTRAINT crdt_journal_pkey PRIMARY KEY (document, number);
ALTER TABLE ONLY public.crdt_outbox
    ADD CONSTRAINT crdt_outbox_pkey PRIMARY KEY (document);
ALTER TABLE ONLY public.crdt_owners
    ADD CONSTRAINT crdt_owners_pkey PRIMARY KEY (document);
ALTER TABLE ONLY public.crdt_relays
    ADD CONSTRAINT crdt_relays_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.crdt_tombstones
    ADD CONSTRAINT crdt_tombstones_pkey PRIMARY KEY (document);
CREATE INDEX crdt_documents_substr_idx ON public.crdt_documents USING btree (substr(name, 1, 1024));
CREATE INDEX crdt_owners_relay_idx ON public.crdt_owners USING btree (relay);
ALTER TABLE ONLY public.crdt_owners
    ADD CONSTRAINT crdt_owners_relay_fkey FOREIGN KEY (relay) REFERENCES public.crdt_relays(id) ON DELETE CASCADE;
