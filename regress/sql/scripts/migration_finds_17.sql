-- skaidb and PostgreSQL 17: more faults that random migrations have found
\set VERBOSITY terse
set client_min_messages = warning;
select current_database() as db \gset
alter database :db set skaidb.postgres_version = 17;
\connect :db

-- A child can have its own generation expression, so its dump restores.
create table whole (a int, g int generated always as (a) stored) partition by list (a);
create table piece (a int, g int generated always as (a * 2) stored);
alter table whole attach partition piece default;
insert into whole values (1) returning *;
update whole set a = 4 returning *;
create table elder (a int, g int generated always as (a) stored);
create table heir (g int generated always as (a * 3) stored) inherits (elder);
insert into heir values (1) returning *;
update elder set a = 4 returning *;

-- The names in a materialized view do not depend on the session's search path.
create function short(r regclass) returns text set search_path = public return r::text;
create materialized view names as select 'whole'::regclass::text as c,
    'whole'::regtype::text as t, 'short'::regproc::text as p, short('whole');
select *, 'whole'::regclass from names;
refresh materialized view names;
select * from names;

create extension ltree;
create table tree (path ltree);
create index on tree using hash (path);
insert into tree values ('a.b'), ('a');
select * from tree where path = 'a.b';
