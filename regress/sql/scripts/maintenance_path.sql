-- skaidb: a role that maintains another role's table has no say in what the owner's code finds
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only on
create role path_owner;
create role path_keeper;
create schema shop authorization path_owner;
create schema path_owner authorization path_owner;
create schema mine authorization path_keeper;
grant usage on schema shop, mine to public;
alter role path_owner set search_path = nowhere;
alter role path_owner in database :DBNAME set search_path = "$user", shop, pg_temp;
alter role path_owner set timezone = 'Asia/Tokyo';
alter role path_owner set app.region = 'east';
alter database :DBNAME set datestyle = 'iso, dmy';
set search_path = "$user", shop;
set role path_owner;
create table shop.rate as select 2 as r;
create function path_owner.factor() returns int language plpgsql as 'begin return (select r from rate); end';
create function shop.scaled(int) returns int immutable language plpgsql as
    $$ declare n int := factor(); begin raise info 'factor %', n; return $1 * n; end $$;
create table shop.sale as select 1 as n;
create index on sale (scaled(n));
create materialized view shop.total as select scaled(5);
grant maintain, select on sale, total to path_keeper;

-- The caller's schemas and temporary tables are not searched, and its path returns.
set role path_keeper;
set search_path = mine, shop;
create function factor() returns int language sql return 100;
create temp table rate as select 1000 as r;
grant select on rate to public;
refresh materialized view total;
table total;
reindex table sale;
reindex (verify) table sale;
vacuum full sale;
show search_path;
begin;
set local search_path = mine, shop, public;
savepoint s;
refresh materialized view total;
select factor(), current_setting('search_path');
rollback to s;
show search_path;
commit;
show search_path;

-- A temporary table does not supply a missing name. The path also returns after an error.
reset role;
alter table shop.rate rename to gone;
set role path_keeper;
refresh materialized view total;
show search_path;
-- A verification that cannot run the code leaves the index valid.
reindex (verify) table sale;
select indisvalid from pg_index where indrelid = 'sale'::regclass;
drop table pg_temp.rate;
reset role;
alter table gone rename to rate;

-- The other settings that change results are the owner's too, also after RESET and in cached routines.
set role path_owner;
create function shop.seen() returns text language plpgsql as $$
begin
    reset timezone;
    return concat_ws(' ', '1/2/2020'::date, 'epoch'::timestamptz, current_setting('app.region', true),
        coalesce(current_setting('app.login', true), 'nobody'), current_setting('skaidb.compatibility_level'),
        current_setting('skaidb.database_qualifiers'), current_setting('lock_timeout'));
end $$;
create function shop.conflict(r int) returns int language plpgsql as
    'begin return (select r from shop.rate); exception when ambiguous_column then return 0; end';
create materialized view shop.report as select seen(), conflict(7), 'epoch'::timestamptz::text as epoch with no data;
grant maintain, select on report to path_keeper;
grant select on rate to path_keeper;
set role path_keeper;
set app.login = 'keeper';
set datestyle = 'german, mdy';
set skaidb.compatibility_level = 9;
set skaidb.database_qualifiers = always;
set plpgsql.variable_conflict = use_variable;
set lock_timeout = '5min';
select seen(), conflict(7);
set timezone = 'America/Lima';
refresh materialized view report;
table report;
select current_setting('timezone'), current_setting('app.region', true) is null;
select seen(), conflict(7);
reset all;
show timezone;

-- An inlined function is bound again under the owner's path, also by TRUNCATE.
set role path_owner;
create function path_owner.step(int) returns int immutable return $1 + 1;
create function shop.next(int) returns int immutable language sql as 'select step($1)';
create table shop.seat (n int);
create unique index on shop.seat (shop.next(n));
grant maintain, truncate, insert on shop.seat to path_keeper;
set role path_keeper;
set search_path = mine;
create function step(int) returns int immutable return 0;
truncate shop.seat;
insert into shop.seat values (1), (2);
reindex table shop.seat;
insert into shop.seat values (3);
insert into shop.seat values (3);

-- The owner and a superuser keep a path that they have set. A superuser that has set none gets the owner's.
set search_path = mine, shop;
set role path_owner;
reindex table sale;
reset role;
reindex table sale;
reset search_path;
reindex table shop.sale;

-- A definer routine does not lend that right to its caller.
set role path_owner;
create function shop.refresh(path text) returns int security definer language plpgsql as $$
begin
    if path is not null then perform set_config('search_path', path, true); end if;
    refresh materialized view shop.total;
    return (select scaled from shop.total);
end $$;
set role path_keeper;
set search_path = mine;
select shop.refresh(null);
select shop.refresh('mine, shop');
reset role;
alter function shop.refresh set search_path = mine;
set role path_keeper;
select shop.refresh(null);

-- The caller may have objects on the owner's path, unless one could replace another object.
reset role;
grant create on schema shop to path_keeper;
set role path_keeper;
create table shop.notes ();
reindex table shop.sale;
create function shop.lower(varchar) returns text return 'planted';
reindex table shop.sale;
reindex (verify) table shop.sale;
refresh materialized view shop.total;
alter function shop.lower rename to factor;
vacuum full shop.sale;
drop function shop.factor;
select indisvalid from pg_index where indrelid = 'shop.sale'::regclass;

-- The same holds for a path that the caller sets as the database's owner.
reset role;
alter role path_owner reset search_path;
alter role path_owner in database :DBNAME reset search_path;
alter database :DBNAME owner to path_keeper;
set role path_keeper;
alter database :DBNAME set search_path = mine;
reindex table shop.sale;
alter database :DBNAME set search_path = "$user", shop;
reindex table shop.sale;

-- The owner has no say in the caller's own expressions.
reset role;
create function public.cleaned(text) returns text language plpgsql as 'begin return initcap($1); end';
create schema trap authorization path_owner;
set role path_owner;
create function trap.same(int) returns int immutable language plpgsql as 'begin return $1; end';
create function trap.initcap(text) returns text return 'planted';
create table trap.t as select 'word' as a, 1 as k;
create index on trap.t (trap.same(k));
reset role;
alter role path_owner set search_path = trap, pg_catalog;
reset search_path;
alter table trap.t alter a type varchar using public.cleaned(a), add b text default public.cleaned('x' || random() * 0);
table trap.t;
alter role path_owner reset search_path;

-- The owner's names are not looked up in another database.
reset role;
alter table shop.sale set schema public;
\set home :DBNAME
\connect postgres
set role path_keeper;
reindex table :home.sale;
reset role;
\connect :home
alter database :DBNAME owner to current_user;
set client_min_messages = warning;
drop owned by path_owner, path_keeper cascade;
drop role path_owner, path_keeper;
