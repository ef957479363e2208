-- skaidb and PostgreSQL 17: exclusion constraints of partitioned tables
\set VERBOSITY terse
\pset format unaligned
create extension btree_gist;
create table stay (room int, nights int4range, guest text,
    constraint alone exclude using gist (room with =, nights with &&) where (guest <> 'staff')) partition by list (room);
create table stay_1 partition of stay for values in (1);
create table upstairs partition of stay for values in (2, 3) partition by list (room);
create table stay_2 partition of upstairs for values in (2);
create view shown as select conrelid::regclass, conname, conislocal, pg_get_constraintdef(c.oid), indisvalid,
    (select conname from pg_constraint where oid = c.conparentid) as parent,
    (select inhparent::regclass from pg_inherits where inhrelid = conindid) as parent_index
    from pg_constraint c join pg_index on indexrelid = conindid where contype = 'x';
table shown order by conname collate "C";
insert into stay values (1, '[1,5)', 'ann'), (2, '[1,5)', 'bob'), (1, '[2,3)', 'staff');
insert into stay values (1, '[4,6)', 'cy');
insert into stay_2 values (2, '[4,6)', 'cy');
update stay set room = 2 where guest = 'ann';
insert into stay values (1, '[4,6)', 'cy'), (2, '[5,6)', 'di') on conflict do nothing returning guest;
insert into stay values (2, '[4,5)', 'cy'), (1, '[5,6)', 'ed') on conflict on constraint alone do nothing returning guest;
insert into stay values (2, '[4,5)', 'cy') on conflict on constraint alone do update set guest = 'x';

-- ATTACH validates the rows, or adopts an equal constraint.
create table stay_3 (guest text, nights int4range, room int);
insert into stay_3 values ('fay', '[1,3)', 3), ('gil', '[2,4)', 3);
alter table upstairs attach partition stay_3 for values in (3);
delete from stay_3 where guest = 'gil';
alter table upstairs attach partition stay_3 for values in (3);
insert into stay values (3, '[2,4)', 'gil');
create table stay_4 (like stay,
    constraint adjacent exclude using gist (room with =, nights with -|-) where (guest <> 'staff'),
    constraint adopted exclude using gist (room with =, nights with &&) where (guest <> 'staff'));
alter table stay attach partition stay_4 for values in (4);
alter table stay_4 drop constraint adopted;
drop index adopted;
table shown order by conname collate "C";
alter table stay detach partition stay_4;
alter table stay_4 drop constraint adopted;
alter table upstairs detach partition stay_3;
insert into stay_3 values ('gil', '[2,4)', 3);
drop table stay_3, stay_4;

-- The constraint outlasts rewrites.
alter table stay alter guest type varchar(9);
reindex table stay;
insert into stay values (2, '[4,6)', 'cy');
alter table stay alter nights type int4range using '[0,1)';
truncate stay;
insert into stay values (2, '[4,6)', 'cy'), (2, '[5,7)', 'di');
alter table stay drop constraint alone;
table shown order by conname collate "C";

-- ADD EXCLUDE is all or nothing.
insert into stay values (1, '[1,2)', 'ann'), (2, '[4,6)', 'cy'), (2, '[5,7)', 'di');
alter table stay add exclude using gist (room with =, nights with &&);
table shown order by conname collate "C";
delete from stay where guest = 'di';
alter table stay add constraint late exclude using gist (room with =, nights with &&) deferrable;
begin;
set constraints late deferred;
insert into stay values (2, '[5,7)', 'di');
commit;
begin;
set constraints late deferred;
insert into stay values (2, '[5,7)', 'di');
delete from stay where guest = 'cy';
commit;
create table copied (like stay including indexes) partition by hash (room);
create table refused (like stay including indexes) partition by hash (guest);
table shown order by conname collate "C";
drop table copied;
alter table stay drop column nights;
table shown order by conname collate "C";

-- The order of a dump.
alter table only stay add constraint once exclude (room with =);
alter table only stay_1 add constraint once_1 exclude (room with =);
alter table only upstairs add constraint once_up exclude (room with =);
alter table only stay_2 add constraint once_2 exclude (room with =);
alter index once attach partition once_1;
alter index once attach partition once_up;
table shown order by conname collate "C";
alter index once_up attach partition once_2;
table shown order by conname collate "C";

-- Conflicting rows must meet in one partition.
create table refused (a int, b int4range, exclude using gist (b with &&)) partition by list (a);
create table refused (a int, b int4range, exclude using gist (a with <>, b with &&)) partition by list (a);
create table refused (a int, exclude (a with =)) partition by list ((a + 1));
create table refused (a int, exclude ((a + 0) with =)) partition by list (a);
create table refused partition of stay default partition by list (guest);
alter table stay add exclude (guest with =);
create table apart (like stay) partition by list (guest);
alter table stay attach partition apart default;

create function floor_of(int) returns int immutable language plpgsql as 'begin return $1 / 10; end';
create temp table seat (hall int, n int, exclude (hall with =, floor_of(n) with =)) partition by hash (hall);
create temp table seats partition of seat for values with (modulus 1, remainder 0);
insert into seat values (1, 11), (1, 21), (2, 12);
insert into seat values (1, 12);
