-- Volatile outputs, names and hidden indexes under a language's order
\set home :DBNAME
create database locale_outputs template template0 locale 'C.UTF-8' locale_provider icu icu_locale 'en';
\c locale_outputs
create table g (s text);
insert into g values ('a'), ('B'), ('B'), (null);
create sequence calls;
create function f(t text) returns text language plpgsql as $$ begin perform nextval('calls'); return t; end $$;
-- A volatile output is computed once for each row, whatever refers to it.
select f(s), count(*) from g group by 1 order by 1;
select currval('calls');
select f(s) x, count(*) from g group by x order by x desc;
select f(s), count(*) from g group by rollup (1) order by 1, 2;
select case when random() < 2 then s end, count(*) from g group by 1 order by 1;
select unnest(array[f(s), 'Z']) x from g group by 1 order by 1;
select distinct f(s) from g order by 1;
select distinct on (f(s)) f(s), s from g order by f(s), s;
select distinct on (x) f(s) x from g order by x using ~<~;
select f(s) x from g order by x using ~<~, x;
select f(s) x from g order by x, x using ~<~;
select f(s) x, rank() over (order by s) from g order by x limit 2;
-- A name has the collation C, unless it is computed from text or has COLLATE.
select s::name x from g order by x;
create table names as select s::name collate "C" n from g;
select coalesce(n, 'b') x from names order by x;
select n collate "default" x from names order by x;
select n collate "de-x-icu" x from names order by x;
select current_schema::text < 'Q', current_database()::text < 'Q', 'public' < 'Q';
prepare below(name) as select 'a'::text < $1;
execute below('B');
-- The hidden index of a primary key does not block another table.
create schema staging;
create table t (s text primary key);
create table staging.t (s text primary key);
insert into staging.t values ('a'), ('B');
alter table t rename to t_old;
alter index t_pkey rename to t_old_pkey;
alter table staging.t set schema public;
select s from t order by s limit 1;
\c :home
drop database locale_outputs;
