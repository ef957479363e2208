-- CHECK constraints, and CREATE TABLE ... LIKE.
create table t (
    id int generated always as identity (start 10) primary key,
    a int default 5 check (a > 0) check (a < 100),
    b text not null default 'x' unique,
    constraint ordered check (a < 50 or b <> 'x'),
    check (length(b) <= a));
create unique index on t (lower(b)) where a > 1;
insert into t default values;
insert into t (a, b) values (null, 'null passes');
insert into t (a, b) values (0, '');
insert into t (a, b) values (100, 'y');
insert into t (a, b) values (1, 'long');
update t set a = 60;
insert into t (b) values ('x') on conflict (b) do update set a = -1;
select a, b from t order by id;

alter table t add check (a > 10);
alter table t add constraint big check (a > 10) not valid;
insert into t (b) values ('z');
alter table t validate constraint big;
update t set a = 20 where a = 5;
alter table t validate constraint big;
alter table t rename constraint big to large;
alter table t add constraint large check (true);
alter table t drop constraint large, add constraint large check (a > 15);
insert into t (a, b) values (12, 'z');
alter table t drop constraint large;
truncate t;
insert into t (a) values (-1);

create table bad (a int check (b > 0));
create table bad (a int check (a));
create table bad (a int check (a > (select 1)));
create table bad (a int check (sum(a) > 0));
create table bad (a int constraint c check (true), constraint c check (true));

create table bare (first int, like t, last int);
insert into bare (id, a, b) values (1, -1, 'x'), (1, null, 'x') returning *;
insert into bare (id) values (1);
create table whole (like t including all);
insert into whole default values returning *;
insert into whole (b) values ('x');
insert into whole (b) values ('X');
insert into whole (a, b) values (0, '');
create view v as select a, b from t;
create type pair as (l int, r int);
create temp table mixed (like v, like pair);
select * from mixed;
create table bad (a int, like t);
create table bad (like t_id_seq);
create table bad (like missing);
