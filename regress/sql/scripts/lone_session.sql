-- A session without rivals gets no serialization failure.
create table owner (id int primary key, name text unique, n int);
create table pet (owner int, name text);
insert into owner values (1, 'a', 1), (2, 'b', 2), (3, 'c', 3);
insert into pet values (1, 'b');

begin;
delete from owner where id = 1;
update owner set name = 'x' where id = 2;
alter table pet add foreign key (owner) references owner not valid,
    add foreign key (name) references owner (name) not valid;
alter table pet alter owner type bigint;
commit;

-- Reads of what a savepoint takes away again.
begin isolation level serializable;
savepoint s;
alter table owner alter n type bigint;
select sum(n) from owner;
select n from owner where name = 'c';
rollback to s;
truncate pet;
select count(*) from pet;
rollback to s;
create table scratch (id int primary key);
select * from scratch where id = 1;
rollback to s;
alter table owner add extra int default 1;
select count(*) from owner where extra = 1;
rollback to s;
alter table owner add kept int;
savepoint s;
create unique index on owner (n);
insert into owner values (4, 'd', 4) on conflict do nothing;
rollback to s;
insert into owner values (5, 'e', 5);
commit;
select id from owner order by id;

-- Only a row with a duplicate leaves a check that prevents DDL.
create table seat (id int, nr int unique initially deferred,
    span int4range, exclude using gist (span with &&) initially deferred);
begin;
insert into seat values (1, 1, '[1,2)'), (2, 2, '[2,3)');
create index on seat (id);
alter table seat alter id type bigint;
insert into seat values (3, 1);
savepoint s;
create index on seat (id);
rollback to s;
commit;

-- A child that returns while foreign keys are off.
create table collar (id int primary key references owner on delete cascade);
insert into collar values (5);
begin;
delete from owner where id = 5;
set local session_replication_role = replica;
insert into collar values (5);
commit;

-- DDL in a function gives the statement's table a new version.
create function run(command text) returns int language plpgsql as
    $$begin execute command; return 7; end$$;
insert into owner values (6, 'f', run('create table log_6 (id int references owner)'));
update owner set n = run('truncate log_6') where id < 6;
select id, n from owner order by id;

-- Names and partitions that a savepoint brings back.
create table visit (day int) partition by list (day);
create table visit_1 partition of visit for values in (1) partition by list (day);
create table visit_1_all partition of visit_1 default;
begin isolation level serializable;
savepoint s;
alter table visit detach partition visit_1;
alter table pet rename to animal;
alter table collar rename to pet;
alter table owner drop n, add n text;
select (select count(*) from visit), (select count(*) from pet), (select count(n) from owner);
rollback to s;
insert into visit values (1);
commit;
