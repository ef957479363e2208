-- EXECUTE on the functions and aggregates of extensions.
create extension pgcrypto;
create extension citext;
create role extension_user;
create role extension_guest;
create table t (k int primary key, c citext, b bytea);
create index on t (digest(b, 'md5'));
insert into t values (1, 'a', 'b');
create view v as select digest(b, 'md5') from t;
create function lent() returns bytea language sql security definer
    as $$ select digest('a', 'md5') $$;
grant select on t, v to public;
set role extension_user;
prepare p as select digest(b, 'md5') from t;
execute p;
reset role;
revoke execute on all functions in schema public from public;
grant execute on function lent() to public;
set role extension_user;
execute p;
select crypt('a', 'ab');
select k from t where c = 'A';
select min(c) from t;
table v;
do $$ declare b bytea; begin b := digest('a', 'md5'); end $$;
select k, c, lent() from t where b = 'b' order by c;
select pg_get_viewdef('v'), pg_get_indexdef('t_digest_idx'::regclass);
grant execute on function crypt to extension_user;
reset role;

create table d (k int primary key, b bytea default digest('a', 'md5'), c citext unique);
grant all on d to public;
set role extension_user;
insert into d values (1);
copy d from stdin;
2	b	b
\.
update d set k = 3 where k = 2;
delete from d;
select column_default from information_schema.columns
    where table_name = 'd' and column_name = 'b';
reset role;

create table checked (b bytea check (digest(b, 'md5') <> ''));
create table derived (b bytea, h bytea generated always as (digest(b, 'md5')) stored);
create domain hashed as bytea check (digest(value, 'md5') <> '');
grant all on checked, derived to public;
set role extension_user;
copy d (k) from stdin;
4
\.
insert into checked values ('a');
insert into derived values ('a');
select 'a'::hashed;
select pg_get_constraintdef(oid) from pg_constraint where conname = 'checked_b_check';
reset role;
insert into checked values ('a'::hashed);

alter default privileges revoke execute on functions from public;
alter default privileges in schema public grant execute on functions to extension_user;
create extension pg_trgm;
set role extension_guest;
select show_trgm('a');
set role extension_user;
select show_trgm('a');
reset role;

grant execute on function digest(bytea, text), min(citext) to extension_user
    with grant option;
set role extension_user;
table v;
select min(c) from t;
select digest('a'::text, 'md5');
grant execute on function digest(bytea, text) to extension_guest;
reset role;
select oid::regprocedure, proacl, has_function_privilege('extension_guest', oid, 'execute')
    from pg_proc where proname = 'digest' order by oid::regprocedure::text;
revoke all on function digest(bytea, text) from extension_user;
begin;
grant execute on all routines in schema public to extension_guest;
set local role extension_guest;
select k from t where c = 'A';
rollback;
drop owned by extension_user;
select distinct proacl::text from pg_proc where proname = 'digest';
drop role extension_user, extension_guest;
