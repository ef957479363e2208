-- The members of extensions: visibility, stored SQL, catalogs and dependents.
select 'a'::citext;
select 'a=>b' ?& '{a}', akeys('a=>b');
select count(*) from pg_type where typname in ('citext', '_hstore');
create domain citext as text;
create extension citext;
create schema extensions;
create extension citext schema extensions;
create extension hstore schema extensions;
select 'a'::citext = 'A', pg_typeof('{}'::extensions._citext);
drop domain citext;
create type extensions.citext as enum ();

-- Off the search path, citext is compared as text.
create table t (id int primary key, c extensions.citext default 'Ab'::extensions.citext,
    h extensions.hstore[], check (c operator(extensions.<>) 'no'));
insert into t (id) values (1);
insert into t values (2, 'NO');
create view outside as select c = 'ab' as text, c operator(extensions.=) 'ab' as member,
    strpos(c, 'B'), extensions.strpos(c, 'B') as position from t;
table outside order by 1, 2, 3, 4;
select extensions.lower('A');
select akeys(h[1]) from t;
set search_path = public, extensions;
create view inside as select min(c), bool_or(c like 'a%') matched, bool_or(c = any ('{AB}')) listed,
    max((hstore(c, 'x'))['Ab']) fetched, max(citext(c || ' ')) padded from t;
create index on t ((h[1] -> 'k')) where c = 'x';
table outside order by 1, 2, 3, 4;
select pg_get_viewdef('inside');
create function strpos(citext, int) returns int language sql return -1;
create aggregate merged(hstore) (sfunc = hs_concat, stype = hstore);
select strpos(c, 1), strpos(c, 'B'), strpos(c::text, 'B'), merged(t.hstore) over () from t;
reset search_path;
alter schema extensions rename to moved;
table inside;
table outside order by 1, 2, 3, 4;
select pg_get_viewdef('inside'), pg_get_viewdef('outside');
\d t
insert into t (id) values (3) returning c;

select typname, typnamespace::regnamespace, oid > 16383 above, typtype, typcategory, typinput,
    typsend, typcollation, typarray::regtype, pg_type_is_visible(oid)
    from pg_type where typname in ('citext', '_citext', 'hstore') order by 1;
select column_name, data_type, udt_schema, udt_name from information_schema.columns
    where table_name = 't' order by ordinal_position;
select 'moved.akeys'::regproc, 'moved.delete(moved.hstore, text)'::regprocedure, to_regproc('akeys'),
    'moved.min(moved.citext)'::regprocedure, 'moved.?(moved.hstore, text)'::regoperator;
select classid::regclass::text, count(*), min(pg_describe_object(classid, objid, 0))
    from pg_depend d join pg_extension e on e.oid = refobjid
    where extname = 'citext' and deptype = 'e' and classid <> 'pg_proc'::regclass
    group by 1 order by 1;
select distinct pg_operator_is_visible(oid) from pg_operator where oprname = '%#';
select pg_describe_object(classid, objid, objsubid) from pg_depend
    where refobjid = 'moved.hstore[]'::regtype and classid = 'pg_class'::regclass;
select obj_description(oid, 'pg_extension') is not null from pg_extension where extname = 'citext';

grant all on function moved.akeys(moved.hstore) to public;
grant usage on type moved.hstore to public;
alter extension citext set schema public;
table outside order by 1, 2, 3, 4;
drop type citext;
\set VERBOSITY sqlstate
drop function citext_eq(citext, citext);
\set VERBOSITY default
drop view inside, outside;
drop index t_expr_idx;
drop aggregate merged(moved.hstore);
drop extension hstore;
begin;
drop extension hstore cascade;
rollback;
set client_min_messages = warning;
drop extension citext cascade;
drop schema moved cascade;
select * from t order by id;
select count(*) from pg_proc where proname = 'strpos';

-- Extensions are trusted: CREATE on the database is enough, and the creator owns it.
create role extension_maker;
set role extension_maker;
create extension hstore;
reset role;
grant create on database :DBNAME to extension_maker;
set role extension_maker;
begin;
create extension hstore;
create extension citext schema pg_catalog;
create temporary table scratch (h hstore, c pg_catalog.citext);
commit;
select extname, extowner::regrole from pg_extension order by 1;
comment on extension hstore is 'mine';
drop extension hstore;
reset role;
drop owned by extension_maker;
drop role extension_maker;
select extname from pg_extension;
