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
-- an action does not hide a reference that was made before its key went
create table tag (id int primary key, live int references live on delete cascade on update set null);
insert into live values (60, 0), (61, 0), (62, 0);
with d as (delete from live where id = 60) insert into tag values (1, 60);
with u as (update live set id = 69 where id = 60) insert into tag values (1, 60);
with t as (insert into tag values (1, 60) returning live) delete from live using t where id = t.live;
insert into tag values (1, 61);
with d as (delete from live where id = 60) update tag set live = 60;
with d as (delete from live where id = 61) update tag set id = 2;
with t as (insert into tag values (3, 62)) delete from live where id = 62;
table tag;
drop table tag;
-- an upsert or MERGE refuses a row that another part has written
with u as (update live set n = 1 where id = 60 returning id)
insert into live select id, 2 from u on conflict (id) do update set n = 3;
with i as (insert into live values (63, 1) returning id)
insert into live select id, 2 from i on conflict (id) do update set n = 3 where false;
with u as (update live set n = 1 where id = 60 returning id)
merge into live l using u on l.id = u.id when matched then update set n = 3;
with d as (delete from live where id = 60 returning id)
merge into live l using d on l.id = d.id when matched then update set n = 3
when not matched then insert values (64, 4);
begin;
update live set n = 5 where id = 60;
with i as (insert into live values (65, 1) returning id)
insert into live select id - 5, 2 from i on conflict (id) do update set n = live.n + 1;
with d as (delete from live where id = 65 returning id)
insert into live select id, 2 from d on conflict (id) do update set n = 3;
savepoint s;
with u as (update live set n = 1 where id = 60 returning id)
insert into live select id, 2 from u on conflict (id) do update set n = 3;
rollback to s;
with d as (delete from live where id = 60 returning id)
merge into live l using d on l.id = d.id when matched then delete;
rollback to s;
commit;
select * from live where id >= 60 order by id;
-- temporary tables
create temp table scratch (id int primary key, n int);
with s as (insert into scratch select * from live returning id) delete from live where id in (select id from s);
with u as (update scratch set n = 1 returning id) update scratch set n = 2 where id = 3;
with u as (delete from scratch returning id) select count(*), (select count(*) from scratch) from u;
with u as (update scratch set n = 1 returning id)
insert into scratch values (70, 0) on conflict (id) do update set n = 3;
with u as (update scratch set n = 1 returning id)
insert into scratch select id, 2 from u on conflict (id) do update set n = 3;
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
