-- Leaves a range tombstone, a sparse large object, and two slots with unread changes.
\connect harbour
select pg_create_logical_replication_slot('clerk', 'test_decoding');
select pg_create_logical_replication_slot('board', 'pgoutput');
delete from ping where id < 2200;
select lo_put(7100, 2000000, 'reef'), lo_unlink(7101);
insert into arrival values (3, 'Ægir', 30), (70, 'Navy', 0);
begin;
delete from arrival where id = 1;
update arrival set ship = 'Skua' where id = 2;
insert into notice values ('gale');
commit;
insert into wreck values (8);
drop table wreck;
alter table notice add force int default 9;
update notice set line = 'storm';
truncate notice;
