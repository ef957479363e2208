-- Definitions in a block, beside its rows, savepoints and cursors.
create table t (id int primary key, v int);
begin;
insert into t values (1, 1);
create table u (id int primary key references t);
insert into t values (2, 2);
insert into u values (1);
drop table u;
insert into t values (3, 3);
rollback;
select * from t order by id;

-- The block's own row makes the index fail.
begin;
insert into t values (4, 1);
create unique index on t (v);
select 1;
rollback;
select * from t order by id;

-- What is looked at is as the block has left it.
create table child (id int primary key, t int);
insert into child values (1, 1), (2, 77);
alter table child add constraint c foreign key (t) references t not valid;
begin;
delete from child where id = 2;
alter table child validate constraint c;
commit;
select * from child order by id;

-- ROLLBACK TO undoes a schema.
begin;
insert into t values (5, 5);
savepoint a;
create schema s;
insert into t values (6, 6);
rollback to a;
savepoint b;
insert into t values (7, 7);
create schema s;
rollback to b;
commit;
select id from t where id > 4 order by id;

-- Cursors go on as they were.
begin;
update t set v = 10 where id = 1;
declare c cursor for select * from t where id < 3 order by id;
fetch c;
create schema s2;
update t set v = 11 where id < 3;
fetch all from c;
commit;
select * from t where id < 3 order by id;
