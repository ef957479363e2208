-- A deferred constraint stays deferred while its table is rebuilt.
\pset format unaligned
\set VERBOSITY terse
create type size as (w int, h int);
create table seat (id int primary key, n int unique initially deferred, s size, during int4range,
    exclude using gist (during with &&) initially deferred);
create index by_size on seat (s);
insert into seat values (5, 1, (1, 2), '[1,5)');
begin;
insert into seat values (1, 1, (3, 4), '[2,3)'), (9, 1, null, '[4,6)');
reindex index by_size;
alter type size add attribute d int;
reindex index by_size;
update seat set n = id + 1, during = null where id <> 1;
commit;
select * from seat order by id;
insert into seat values (2, 1);
insert into seat values (2, 6);
insert into seat values (2, 2, null, '[2,9)');
begin;
insert into seat values (0, 1);
alter type size drop attribute w;
commit;
begin;
insert into seat values (0, 0, null, '[1,9)');
reindex index by_size;
commit;
begin;
insert into seat values (0, 1);
savepoint s;
reindex index seat_n_key;
rollback to s;
reindex table seat;
rollback to s;
reindex index by_size;
rollback to s;
commit;

-- The checks follow rows whose primary keys change with the type.
create table shelf (id int primary key);
create table carton (s size primary key, n int unique initially deferred, shelf int references shelf initially deferred);
create index by_shelf on carton (shelf);
begin;
insert into carton values ((1, 1, 1), 1), ((2, 2, 2), 1);
alter type size add attribute x int;
reindex index by_shelf;
commit;
begin;
insert into carton values ((1, 1, 1), 1, 1);
alter type size add attribute x int;
commit;
