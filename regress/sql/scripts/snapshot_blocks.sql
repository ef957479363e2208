-- Importing a snapshot, and a REPEATABLE READ block that replaces its own tables.
create table parts (id int primary key, n int);
insert into parts values (1, 1), (2, 2);

begin isolation level repeatable read;
select length(pg_export_snapshot()) > 0 as exported;
savepoint s;
select pg_export_snapshot();
rollback;
begin;
set transaction snapshot 'x';
rollback;
set transaction snapshot 'x';
begin isolation level repeatable read;
set transaction snapshot 'no such/snapshot';
rollback;
begin isolation level repeatable read;
set transaction snapshot '00000003-0000001B-1';
rollback;
begin isolation level repeatable read;
select count(*) from parts;
set transaction snapshot 'x';
rollback;
begin isolation level repeatable read;
savepoint s;
set transaction snapshot 'x';
rollback;

begin isolation level repeatable read;
select sum(n) from parts;
create table made as select * from parts;
create unique index on made (n);
select id from made where n = 2;
alter table parts alter n type bigint using n * 10;
select * from parts order by id;
update parts set n = n + 1 where id = 1;
update parts set n = n + 1;
create index on parts (n);
select id from parts where n = 12;
commit;
begin isolation level repeatable read;
select 1 as first;
create unique index on parts (n);
insert into parts values (3, 12) on conflict (n) do nothing;
commit;
select * from parts order by id;

begin isolation level serializable;
select count(*) from parts;
alter table made add primary key (id);
delete from made where id = 1;
select * from made;
truncate parts;
insert into parts values (5, 5);
select * from parts;
commit;
select * from parts, made;

drop table parts, made;
