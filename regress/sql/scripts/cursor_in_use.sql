-- A table that an open cursor reads cannot be changed by the cursor's session.
set client_min_messages = warning;
\set ON_ERROR_ROLLBACK on
\set VERBOSITY sqlstate
create table used (id int primary key, n int);
create index used_n on used (n);
insert into used values (1, 1), (2, 2);
create view used_view as table used;
create materialized view used_copy as table used;
create table used_tree (k int) partition by list (k);
create table used_one partition of used_tree for values in (1);
create table used_two partition of used_tree for values in (2);
insert into used_tree values (1), (2);

begin;
declare c cursor for select * from used_view order by id;
truncate used;
fetch all c;
alter table used add m int;
alter table used set (fillfactor = 50);
create index on used (n, id);
drop table used cascade;
drop index used_n;
alter table used rename n to m;
comment on table used is 'read';
close c;
truncate used;
declare c cursor for table used_copy;
refresh materialized view used_copy;
rollback;

-- Only the partitions that it has not pruned count.
begin;
declare c cursor for select * from used_tree where k = 1;
truncate used_one;
truncate used_tree;
alter table used_tree add n int;
create index on used_tree (k);
drop table used_one;
truncate used_two;
alter table used_tree detach partition used_two;
fetch all c;
close c;
declare c cursor for table used_one;
drop table used_tree;
rollback;

-- A held cursor has its rows once its transaction has ended.
begin;
declare c cursor with hold for select * from used order by id;
truncate used;
commit;
truncate used;
fetch all c;
close c;

drop table used, used_tree cascade;
