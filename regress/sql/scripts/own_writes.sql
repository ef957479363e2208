-- Reads of a transaction that has written many rows itself.
create table job (id int primary key, state int, tag text);
create index on job (state);
create index on job (lower(tag)) where state > 0;
insert into job select g, g % 10, 'T' || g % 7 from generate_series(1, 600) g;
begin;
insert into job select g, g % 10, 't' || g % 7 from generate_series(601, 1500) g;
select count(*), sum(id) from job where state = 3;
select id from job where state = 3 order by id desc limit 3;
-- The first stored rows are hidden, far more of them than a scan expects.
delete from job where id <= 200;
update job set state = state + 20 where id between 201 and 400;
select id, state from job order by id limit 3;
select state, id from job where state >= 3 order by state, id limit 4;
select count(*) from (select id from job where state = 3 limit 100) s;
select count(*), count(distinct id) from (select id from job where id < 601 limit 350) s;
savepoint a;
delete from job where id > 450;
update job set state = 3, tag = 'moved' where id % 50 = 0;
select id, state from job order by id desc limit 2;
select id from job where state = 3 order by id;
select id from job where lower(tag) = 'moved' and state > 0 order by id;
rollback to a;
select count(*), sum(id) from job where state = 3;
select count(*) from job where lower(tag) = 'moved' and state > 0;
select count(*), sum(id) from job where lower(tag) = 't2' and state > 0;
select state, count(*) from job where state in (1, 5, 23, 29) group by state order by state;
select state, id from job where state in (2, 24) order by state desc, id desc limit 25;
-- A cursor keeps its view while the index of the written rows grows.
declare c cursor for select id from job where state = 28 order by id;
fetch 2 from c;
update job set state = 28 where id between 1000 and 1100;
update job set state = 0 where id = 398;
select count(*) from job where state = 28;
fetch all from c;
commit;
select count(*), sum(state) from job;
drop table job;
