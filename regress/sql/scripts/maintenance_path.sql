-- skaidb: a role with MAINTAIN does not choose the objects that the owner's code finds
\set VERBOSITY terse
\pset format unaligned
create role path_owner;
create role path_keeper;
create schema shop authorization path_owner;
create schema mine authorization path_keeper;
grant usage on schema shop, mine to public;
set search_path = mine, shop;
set role path_owner;
create table shop.rate as select 2 as r;
create function shop.factor() returns int language plpgsql as 'begin return (select r from rate); end';
create function shop.scaled(int) returns int immutable language plpgsql as
    $$ declare n int := factor(); begin raise info 'factor %', n; return $1 * n; end $$;
create table shop.sale as select 1 as n;
create index on sale (scaled(n));
create materialized view shop.total as select scaled(5);
grant maintain, select on sale, total to path_keeper;

set role path_keeper;
create function factor() returns int language sql return 100;
create temp table rate as select 1000 as r;
grant select on rate to public;
refresh materialized view total;
table total;
reindex table sale;
vacuum full sale;
show search_path;
begin;
refresh materialized view total;
select factor();
commit;
show search_path;

-- The schema public stays in the path until the caller can create objects there.
reset role;
create role path_maker;
grant path_maker to path_keeper with inherit false;
create function public.factor() returns int language sql return 7;
set search_path = public, shop;
set role path_keeper;
reindex table sale;
reset role;
grant create on schema public to path_keeper;
set role path_keeper;
reindex table sale;
reset role;
revoke create on schema public from path_keeper;
grant create on schema public to path_maker;
set role path_keeper;
reindex table sale;
reset role;
drop function public.factor();
drop owned by path_maker;
drop role path_maker;
set search_path = mine, shop;

-- The caller cannot put a schema before pg_catalog, or supply a missing name with a temporary object.
create function public.lower(text) returns text language sql return 'replaced';
set role path_owner;
create function shop.low() returns text language plpgsql as $$ begin return lower('A'::text); end $$;
create materialized view shop.word as select low();
grant maintain, select on word to path_keeper;
set role path_keeper;
set search_path = public, pg_catalog;
refresh materialized view shop.word;
table shop.word;
reset role;
create function public.factor() returns int language plpgsql as 'begin return (select r from rate); end';
set role path_keeper;
refresh materialized view shop.total;
reset role;
drop function public.lower(text), public.factor();

-- SET ROLE does not hide what the session's role can create.
create role path_member in role path_keeper;
grant create on schema public to path_member;
set session authorization path_member;
create function public.factor() returns int language sql return 9;
set search_path = public, shop;
set role path_keeper;
reindex table sale;
reset session authorization;
drop owned by path_member;
drop role path_member;
set search_path = mine, shop;

-- The path also returns after an error.
set role path_owner;
update shop.rate set r = 2147483647;
set role path_keeper;
refresh materialized view total;
show search_path;

-- The owner's own path applies in full.
set role path_owner;
refresh materialized view total;
reset role;
set client_min_messages = warning;
drop owned by path_owner, path_keeper cascade;
drop role path_owner, path_keeper;
