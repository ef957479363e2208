-- Schema changes are a part of their transaction.
create table acct (id int primary key, name text, n int);
create table doomed (id int primary key);
insert into acct values (1, 'a', 1), (2, 'b', 1), (3, 'b', null);
insert into doomed values (7);

-- A failed migration leaves nothing.
begin;
delete from acct where id = 1;
drop table doomed;
create table fresh (id serial primary key, v text unique);
insert into fresh (v) values ('x'), ('y');
create view fresh_v as select v from fresh;
create type mood as enum ('up', 'down');
create schema extra;
create sequence extra.s start 5;
select nextval('extra.s'), 'up'::mood, count(*) from fresh_v;
select 1 / 0;
rollback;
select * from acct order by id;
select * from doomed;
select * from fresh;
select 'up'::mood;
select nextval('extra.s');

-- A name is free again once its object is dropped or renamed.
begin;
drop table doomed;
create table doomed (x text);
insert into doomed values ('new');
create index i1 on acct (n);
create index i2 on acct (name);
commit;
select * from doomed;
begin;
alter index i1 rename to i3;
alter index i2 rename to i1;
alter index i3 rename to i2;
commit;
drop index i1, i2;

-- ROLLBACK TO, also after an error.
begin;
insert into acct values (4, 'd', 4);
savepoint one;
create table a1 (k int primary key);
insert into a1 values (1);
savepoint two;
drop table a1;
create table a1 (other text);
alter table acct add check (n < 5);
insert into acct values (5, 'e', 5);
rollback to two;
select * from a1;
insert into acct values (5, 'e', 5);
rollback to one;
insert into acct values (6, 'f', 6);
create table a2 (k int);
commit;
select * from a1;
select * from a2;
select id from acct order by id;

-- Constraints are checked against the rows as the transaction has them.
begin;
create unique index acct_name on acct (name);
rollback;
begin;
delete from acct where id = 3;
update acct set name = 'z' where id = 1;
insert into acct values (8, 'a', 8);
create unique index acct_name on acct (name);
alter table acct add constraint filled check (n is not null);
savepoint s;
insert into acct values (9, 'z', 9);
rollback to s;
update acct set name = 'y' where id = 8;
commit;
insert into acct values (9, 'b', 9);
insert into acct values (9, 'y', 9);
insert into acct values (9, 'a', 9);
select id from acct where name = 'z';
begin;
insert into acct values (10, 'j', 9);
alter table acct add unique (n, id), add check (id < 10);
rollback;
begin;
insert into acct values (10, 'j', 0);
create index on acct ((1 / n));
rollback;
begin;
create table twice (k int);
insert into twice values (1), (1);
create unique index on twice (k);
rollback;

-- Foreign keys.
begin;
create table child (id int primary key, acct int);
insert into acct values (11, 'k', 11);
insert into child values (1, 11), (2, 1);
alter table child add foreign key (acct) references acct on delete cascade;
delete from acct where id = 11;
commit;
select * from child;
begin;
alter table child drop constraint child_acct_fkey;
delete from acct where id = 1;
rollback;
insert into child values (3, 99);
begin;
alter table child drop constraint child_acct_fkey;
delete from acct where id = 1;
commit;
select * from child;

-- A dropped unique index binds again after ROLLBACK.
begin;
drop index acct_name;
insert into acct values (12, 'b', 12);
rollback;
insert into acct values (12, 'b', 12);

-- Sequences.
create sequence counter;
select nextval('counter');
begin;
alter sequence counter increment 10;
select nextval('counter');
rollback;
select nextval('counter');
begin;
alter sequence counter restart with 100 increment 2;
select nextval('counter');
commit;
select nextval('counter');

-- One query string is one transaction, and so is CREATE TABLE AS.
create table s1 (k int) \; insert into s1 values (1) \; select 1 / 0;
select * from s1;
create table s2 as select 1 / (3 - g) from generate_series(1, 5) g;
select * from s2;

-- A serializable transaction may change a table that it has read.
begin isolation level serializable;
select count(*) from acct where n > 0;
create index on acct (n);
alter table acct add column extra int default 3;
update acct set extra = 4 where id = 2;
commit;
select id, extra from acct where id < 5 order by id;

-- Its own table lock and row locks do not hold up a transaction's index.
begin;
create unique index on acct (id, n);
commit;
begin;
select id from acct where id = 2 for update;
create unique index on acct (n, id);
update acct set n = n + 100 where id = 2;
commit;
