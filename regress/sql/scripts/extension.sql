-- The built-in extensions: their functions, visibility and dependents.
select extname, extnamespace::regnamespace from pg_extension;
create extension if not exists plpgsql with schema pg_catalog;
create extension plpgsql;
select digest('a', 'md5');
begin;
create extension pgcrypto;
select digest('a', 'md5');
rollback;
select uuid_nil(), digest('a', 'md5');

create extension pgcrypto version '9';
create extension pgcrypto schema nope;
create extension pgcrypto schema public schema public;
create extension pgcrypto cascade;
create extension pgcrypto;
create extension if not exists pgcrypto;
alter extension pgcrypto update;
alter extension pgcrypto update to '9';
select h, encode(digest('skaidb', h), 'hex') digest,
    md5(hmac('text', 'key', h)) hmac
    from unnest(array['md5', 'SHA1', 'sha256', 'sha3-224']) h order by h;
select length(digest('\x00ff'::bytea, 'sha512')), public.digest('', 'md5'),
    hmac(''::bytea, '', 'md5'), digest(null::text, 'md5');
select digest('a', 'nope');
select digest(1, 'md5');
select length(gen_random_bytes(1024)), gen_random_bytes(16) = gen_random_bytes(16),
    pg_typeof(public.gen_random_uuid());
select gen_random_bytes(0);
select gen_random_bytes(1025);

create schema ext;
create extension "uuid-ossp" with schema ext;
select uuid_nil();
select ext.uuid_nil(), ext.uuid_ns_oid(), ext.uuid_ns_x500();
select ext.uuid_generate_v3(ext.uuid_ns_url(), 'http://example.org/'),
    ext.uuid_generate_v5(name => 'example.org', namespace => ext.uuid_ns_dns());
select substr(u::text, 15, 1) version, substr(u::text, 20, 1) ~ '[89ab]' variant
    from unnest(array[ext.uuid_generate_v1(), ext.uuid_generate_v1mc(),
        ext.uuid_generate_v4()]) u order by 1;
-- The time in a UUID of version 1 counts 100 ns from the Gregorian reform.
select abs(('x0' || substr(u, 16, 3) || substr(u, 10, 4) || substr(u, 1, 8))
        ::bit(64)::bigint / 1e7 - 12219292800 - extract(epoch from now())) < 60
    from cast(ext.uuid_generate_v1() as text) u;
select name, default_version, installed_version from pg_available_extensions
    where name in ('plpgsql', 'pgcrypto', 'uuid-ossp') order by name;
select extname, extnamespace::regnamespace, extrelocatable, extversion
    from pg_extension order by extname;
select proname, pronamespace::regnamespace, pg_function_is_visible(oid)
    from pg_proc where proname in ('uuid_nil', 'gen_random_bytes') order by 1;
select 'digest(text,text)'::regprocedure, 'public.gen_random_bytes'::regproc,
    to_regproc('uuid_nil'), to_regproc('ext.uuid_nil') is null;

-- Stored expressions keep their functions wherever the extension moves.
set search_path = public, ext;
create table ext_user (id uuid primary key default uuid_generate_v4(), name text);
create unique index ext_name on ext_user (digest(name, 'sha1'));
create view ext_view as select ext.uuid_nil() nil;
reset search_path;
insert into ext_user (name) values ('a'), ('b');
\set VERBOSITY terse
insert into ext_user (name) values ('a');
select name from ext_user where digest(name, 'sha1') = digest('b', 'sha1');
select pg_get_expr(adbin, adrelid), pg_get_indexdef('ext_name'::regclass)
    from pg_attrdef where adrelid = 'ext_user'::regclass;
alter extension "uuid-ossp" set schema public;
drop schema ext;
insert into ext_user (name) values ('c');
select nil, pg_get_viewdef('ext_view') from ext_view;

\set VERBOSITY sqlstate
create extension nope;
drop extension pgcrypto;
drop extension "uuid-ossp";
drop extension nope;
\set VERBOSITY terse
drop extension if exists nope;
drop extension pgcrypto, "uuid-ossp" cascade;
insert into ext_user (name) values ('d');
insert into ext_user values (gen_random_uuid(), 'a');
drop table ext_user;

create schema ext;
create extension pgcrypto schema ext;
drop schema ext;
drop schema ext cascade;
select count(*) from pg_extension;
