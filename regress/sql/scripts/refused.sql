-- skaidb: clauses of definitions that PostgreSQL has and that are not there yet: each is named, and nothing is made
create table t of u;
create table t (primary key (a) deferrable);
create table t (a text primary key);
create unique index i on t (a);
create index on t using heap (a);
alter table t add constraint i unique using index i;
create database refused_2 template nosuch;
create database refused_2 encoding 'LATIN1';
drop database refused_2;
drop table t;
-- types
create table t (a line, b nosuch);
create table t (a public.int4range);
create table t (a serial, b _nosuch);
select '1'::line, 'x'::nosuch;
select 'x'::nosuch[];
select 'x'::nosuch;
prepare p (line) as select 1;
-- a refusal names the missing form, not a statement that works
create type pair as (a int);
create view one as select 1 a;
create table counted (id int generated always as identity);
select jsonb_path_query('"2024 100"', '$.datetime("YYYY DDD")');
drop table counted;
drop view one;
drop type pair;
create text search dictionary mine (template = synonym, synonyms = mine);
create schema granted grant usage on schema public to public;
select v from (values (1.0), (1.00)) v order by v using *<;
create aggregate mean(numeric) (stype = internal, sfunc = numeric_avg_accum, serialfunc = numeric_avg_serialize);
do $$ declare c pg_class%rowtype; begin end $$;
