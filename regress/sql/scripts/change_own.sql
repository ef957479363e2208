-- skaidb: joined changes on open tables, in partitions, and in batches
create table o (primary key (id));
insert into o (id, v, n) values (1, 5, 0), (2, 'five', 0), (3, 5.5, 0);
create table s (id bigint, n int);
insert into s values (1, 10), (1, 10), (2, 20), (4, 40);
\set QUIET off
-- a column of several types keeps the type of each value
update o set n = s.n, extra = true from s where o.id = s.id;
merge into o using (select distinct * from s) s on o.id = s.id
  when matched and o.id = 2 then update set (n, fresh) = (select 21, 'new')
  when not matched then insert (id, v) values (s.id, date '2024-01-02');
select * from o order by id;
delete from o using s where o.id = s.id and s.n > 30;
-- tables with the same distribution
create table head (k int primary key, total int) with (distribute_by = (k));
create table line (k int, i int, n int, primary key (k, i)) with (distribute_by = (k));
insert into head select g, 0 from generate_series(1, 1500) g;
insert into line select g, 1, g % 7 from generate_series(1, 1500) g;
update head h set total = l.n from line l where l.k = h.k;
merge into head h using line l on l.k = h.k when matched and l.n = 0 then delete;
select count(*), sum(total) from head;
begin atomic;
with d as (delete from line where k = 1 returning n)
update head set total = total + n from d where k = 1 returning total;
commit;
-- batches that are committed one by one stay invisible to the statement
set skaidb.statement_atomicity = off;
update head set total = (select max(total) from head x where x.k = 2 + 0 * head.k) + 1;
update head a set total = b.total + 1 from head b where b.k = 2;
update head a set total = (select total + 1 from head x where x.k = 2 + 0 * l.k) from line l where l.k = a.k;
select total, count(*) from head group by total order by total;
-- and these stay atomic
merge into head h using line l on l.k = h.k
  when matched then update set total = 1 / (1499 - l.k);
with d as (delete from head returning k) select sum(1 / (1499 - k)) from d;
select count(*), sum(total) from head;
\set QUIET on
drop table o, s, head, line;
