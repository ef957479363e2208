-- WITH queries that change data
create table live (id int primary key, n int);
create table archive (id int primary key, n int);
insert into live select g, g from generate_series(1, 6) g;
\set QUIET off
with moved as (delete from live where id <= 2 returning *)
insert into archive select * from moved;
-- each runs once and to its end, however often it is read
with u as (update live set n = n + 10 returning id) select 'unread';
with u as (update live set n = n + 100 returning 1 as one) select * from u limit 1;
with u as (update live set n = n + 1000 where id = 3 returning n)
select * from u a, u b, (select max(n) from u) m;
with u as (insert into archive values (9, 9)) select 1 where false;
-- all parts see the tables as they were
with d as (delete from live where id = 6 returning id), i as (insert into live values (7, 7))
select id, id in (select id from d) as deleted from live order by id;
-- a row is changed by only one part
with u as (update live set n = -1 where id in (3, 4) returning id)
update live set n = -2 where id = 3;
begin isolation level repeatable read;
with d as (delete from live where id = 5 returning id) update live set n = 0 where id = 5;
commit;
select * from live order by id;
-- the usual upsert
with input (id, n) as (values (3, 30), (8, 80)),
  changed as (update live set n = input.n from input where live.id = input.id returning live.id)
insert into live select * from input where id not in (select id from changed);
select * from live order by id;
-- the statement is atomic
with i as (insert into archive values (20, 20) returning id) select 1 / (id - 20) from i;
with i as (insert into archive values (9, 0)) delete from live;
with i as (insert into archive values (21, 0), (9, 0) returning id)
delete from live where id = (select min(id) from i);
with d as (delete from live) insert into archive values (9, 0);
select (select count(*) from live), (select count(*) from archive);
-- foreign keys are checked at its end
create table note (id int primary key, live int references live);
with l as (insert into live values (50, 0)) insert into note values (1, 50);
with n as (insert into note values (2, 51)) select 1;
with n as (delete from note) delete from live where id = 50;
-- temporary tables
create temp table scratch (id int primary key, n int);
with s as (insert into scratch select * from live returning id) delete from live where id in (select id from s);
with u as (update scratch set n = 1 returning id) update scratch set n = 2 where id = 3;
with u as (delete from scratch returning id) select count(*), (select count(*) from scratch) from u;
-- where it may not stand
with i as (insert into live values (1, 1)) select * from i;
select * from (with i as (insert into live values (1, 1) returning id) select * from i) x;
with recursive r as (insert into live select * from r returning *) select 1;
begin;
declare c cursor for with d as (delete from live returning *) select * from d;
rollback;
begin read only;
with d as (delete from live) select 1;
rollback;
copy (with i as (insert into live values (1, 1) returning *) select * from i) to stdout;
select * from live;
\set QUIET on
drop table note, live, archive;
