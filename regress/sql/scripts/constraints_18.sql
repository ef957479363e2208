-- skaidb and PostgreSQL 18: named NOT NULL, NOT ENFORCED and RESTRICT
\set VERBOSITY sqlstate
\pset format unaligned
\pset tuples_only
select current_database() as db \gset
alter database :db set skaidb.postgres_version = 18;
\connect :db
create view shown as
  select conrelid::regclass::text, conname, contype, convalidated, conenforced, conislocal, coninhcount,
         pg_get_constraintdef(oid)
  from pg_constraint where connamespace = 'public'::regnamespace order by 1, 2;
-- Each NOT NULL has a name, which outlasts renames and reaches children.
create table t (id serial primary key, a int not null, b int constraint b_needed not null, c int, d int, not null d);
alter table t rename to item;
alter table item rename a to amount;
create table part (e int not null no inherit, not null c) inherits (item);
table shown;
alter table item rename constraint t_a_not_null to amount_needed;
comment on constraint amount_needed on item is 'billed';
select obj_description(oid, 'pg_constraint') from pg_constraint where conname = 'amount_needed' and conislocal;
alter table part drop constraint b_needed;
alter table item drop constraint t_id_not_null;
alter table item drop constraint b_needed;
insert into part (amount, c, d, e) values (1, 1, 1, 1);
insert into part (amount, c, d) values (1, 1, 1);
table shown;
drop table part, item;
-- NOT VALID holds for new rows, and queries still find the old NULLs.
create table t (id int primary key, a int);
insert into t values (1, null);
alter table t add constraint a_needed not null a not valid;
select count(*), count(a) from t where a is null;
insert into t values (2, null);
alter table t validate constraint a_needed;
table shown;
update t set a = 0;
alter table t validate constraint a_needed;
table shown;
drop table t;
-- ONLY cannot leave a child without its parent's NOT NULL.
create table above (a int, b int);
create table below () inherits (above);
insert into below values (null);
alter table above add not null a not valid;
alter table only above validate constraint above_a_not_null;
alter table only above add not null b;
drop table above, below;
-- NOT ENFORCED records a constraint, and nothing relies on it.
create table p (id int primary key);
create table c (n int constraint positive check (n > 0) not enforced,
  p int constraint parent references p on delete cascade deferrable not enforced);
insert into p values (1);
insert into c values (-1, 9), (1, 1);
delete from p;
set constraint_exclusion = on;
select count(*) from c where n < 0;
select count(*) from c join p on p.id = c.p;
select conname, contype from pg_constraint where conname = 'parent';
table shown;
alter table c validate constraint parent;
alter table c alter constraint positive enforced;
alter table c alter constraint parent enforced;
insert into p values (1), (9);
alter table c alter constraint parent enforced;
insert into c values (1, 8);
delete from p where id = 9;
table c;
table shown;
alter table c alter constraint parent not enforced;
insert into c values (1, 8);
create table bad (a int unique not enforced);
-- A child cannot weaken its parent's check.
create table strict (n int constraint small check (n < 10));
create table lax (n int constraint small check (n < 10) not enforced) inherits (strict);
create table tight (n int constraint positive check (n > 0)) inherits (c);
insert into tight values (0);
-- RESTRICT has an error of its own.
create table r (p int references p on delete restrict);
insert into r values (1);
delete from p;
update p set id = 2;
