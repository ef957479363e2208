-- Views, and what DROP does about dependent objects.
create table item (id serial primary key, name varchar(10), price numeric);
insert into item (name, price) values ('pen', 2), ('ink', 9), ('pad', 4);

create view cheap as select * from item where price < 5;
create view named (n, doubled) as select name, price * 2, id from cheap;
select * from cheap order by id;
select n, doubled from named where id = 3;
select public.cheap.name from public.cheap order by 1;
select c.x from cheap as c (x) join named on named.id = c.x order by 1;
create recursive view countdown (n) as values (3) union all select n - 1 from countdown where n > 0;
select * from countdown order by n;
with item as (select 0 as id) select count(*) from cheap;

-- Errors in the definition.
create view cheap as select 1;
create view bad as select missing from item;
create view bad (a, b) as select 1;
create view bad as select 1 as a, 2 as a;
create view bad as select $1;
create view bad as select 1 into t;
create view bad as with d as (delete from item returning *) select * from d;
create unlogged view bad as select 1;
create view bad with (fast) as select 1;
create table cheap (a int);
create index on cheap (id);
truncate cheap;

-- OR REPLACE may only add columns, which dependent views do not see.
create view everything as select * from named;
create or replace view named (n, doubled) as select name, price * 3, id, 1 as extra from cheap;
select * from everything order by id;
create or replace view named (n) as select name from cheap;
create or replace view named (m, doubled) as select name, price, id, 1 as extra from cheap;
create or replace view named (n, doubled) as select name::text, price, id, 1 as extra from cheap;
create or replace view item as select 1;
create view loop1 as select 1 as a;
create view loop2 as select * from loop1;
create or replace view loop1 as select * from loop2;
select * from loop1;
drop view loop1 cascade;

-- The meaning depends on neither the search path, later objects, settings,
-- renames nor TRUNCATE.
create view numbered as select nextval('item_id_seq') as n, '01/02/2000'::date - date '2000-01-01' as days;
create schema other;
create table other.item (id int, name text, price int);
create sequence other.item_id_seq start 100;
set search_path = other, public;
set datestyle = 'dmy';
create temp table item (id int);
select count(*) from cheap;
select * from numbered;
drop table item;
reset search_path;
reset datestyle;
alter view cheap rename to inexpensive;
truncate item restart identity;
insert into item (name, price) values ('new', 1);
select * from everything;
select n from numbered;

-- A view of a temporary table is temporary.
create temp table scratch as select 1 as a;
create view over_temp as select * from scratch, inexpensive;
create view public.bad as select * from scratch;
select * from pg_temp.over_temp;
begin;
create temp view undone as select 1;
rollback;
select * from undone;

-- Dependencies.
drop table item;
drop view inexpensive;
drop view inexpensive, named;
create table counted (n serial);
create view current as select currval('counted_n_seq');
drop sequence counted_n_seq;
drop table inexpensive;
drop view item;
drop view missing;
drop view if exists missing;
create view other.v as select * from other.item;
create view outside as select * from other.v;
drop schema other;
drop schema other cascade;
drop table scratch cascade;
drop view everything, named;
drop table item cascade;
select * from inexpensive;
