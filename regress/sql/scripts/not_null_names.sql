-- skaidb and PostgreSQL 18: the names of NOT NULL constraints, and searches by them
\set VERBOSITY sqlstate
\pset format unaligned
\pset tuples_only
select current_database() as db \gset
alter database :db set skaidb.postgres_version = 18;
\connect :db
set client_min_messages = warning;
-- The last two columns count what searches by name find.
create view shown as
  select conrelid::regclass::text, conname, conislocal, coninhcount,
         (select count(*) from pg_constraint s where s.conname = c.conname and s.oid = c.oid) as in_catalog,
         (select count(*) from information_schema.table_constraints s
          where constraint_name = c.conname and table_name = conrelid::regclass::text) as in_standard
  from pg_constraint c where contype = 'n' and connamespace = 'public'::regnamespace order by 1, 2;
-- A generated name is unique in its schema.
create table a_b (c int not null);
create table a (b_c int not null);
create table checked (x int constraint z_a_not_null check (x > 0));
create table z (a int not null);
create schema other;
create table other.z (a int not null);
alter table other.z drop constraint z_a_not_null;
table shown;
drop table a_b, a, checked, z;
-- A migration builds a table's successor under the old name.
create table o (id int primary key, a int not null, b int not null, c int not null, d int not null, e int not null);
alter table o rename to o_old;
create table o (id int, a int not null, b int, d int, e int not null no inherit);
alter table o add primary key (id);
alter table o alter b set not null;
alter table o add c int not null;
alter table o add not null d not valid;
table shown;
alter table o validate constraint o_d_not_null1;
alter table o drop constraint o_a_not_null;
alter table o drop constraint o_a_not_null1, drop constraint o_d_not_null1;
alter table o drop constraint o_pkey1, drop constraint o_id_not_null1;
create unique index o_key on o (id);
alter table o add primary key using index o_key;
create table copy (like o);
table shown;
drop table o, o_old, copy;
-- Children keep the names that they were given.
create table p (a int not null, b int, c int constraint named not null);
create table plain () inherits (p);
create table below () inherits (plain);
create table keyed (a int primary key) inherits (p);
create table joined (a int not null, b int, c int constraint named not null);
alter table joined inherit p;
alter table p alter b set not null, add d int not null;
alter table p rename constraint named to renamed;
alter table only p rename constraint renamed to alone;
table shown;
alter table plain no inherit p;
alter table plain drop constraint p_a_not_null;
alter table only p alter b drop not null;
alter table keyed alter d set not null;
alter table p drop constraint p_d_not_null;
table shown;
alter table p alter b set not null;
alter table p alter b drop not null;
table shown;
drop table p, plain cascade;
-- So do partitions.
create table q (a int not null, b int) partition by list (a);
create table q1 partition of q for values in (1);
create table q2 (a int not null, b int);
alter table q attach partition q2 for values in (2);
create table q3 partition of q (a not null, b not null) for values in (3);
create table q4 (a int constraint q_a_not_null not null, b int);
alter table q attach partition q4 for values in (4);
alter table q alter b set not null;
alter table q rename b to c;
alter table q rename to r;
table shown;
alter table r detach partition q1;
alter table r detach partition q2 concurrently;
alter table r drop constraint q_b_not_null;
alter table q1 drop constraint q_a_not_null;
table shown;
drop table q3;
alter table r rename constraint q_a_not_null to routed;
table shown;
drop table r, q1, q2;
-- Names that are cut, and those that only ADD PRIMARY KEY implies.
create table a_table_whose_name_is_longer_than_a_constraint_leaves_room_for (
  a_column_whose_name_is_long_too_and_ends_in_1 int, a_column_whose_name_is_long_too_and_ends_in_2 int not null, k int);
create table heir () inherits (a_table_whose_name_is_longer_than_a_constraint_leaves_room_for);
alter table a_table_whose_name_is_longer_than_a_constraint_leaves_room_for
  add primary key (a_column_whose_name_is_long_too_and_ends_in_1, k);
create table x_y (z int);
alter table x_y add primary key (z);
create table x (y_z int not null);
table shown;
drop table a_table_whose_name_is_longer_than_a_constraint_leaves_room_for, x_y, x cascade;
-- ALTER CONSTRAINT decides whether children inherit one.
create table p (a int not null, b int constraint alone not null no inherit, c int constraint positive check (c > 0));
create table k () inherits (p);
comment on constraint p_a_not_null on p is 'kept';
insert into k values (1, null, 1);
alter table p alter constraint alone inherit;
delete from k;
alter table p alter constraint alone inherit;
alter table k alter constraint alone no inherit;
alter table p alter constraint p_a_not_null no inherit;
alter table p alter constraint p_a_not_null no inherit;
alter table p alter constraint positive no inherit;
alter table p alter constraint absent inherit;
create table later () inherits (p);
insert into later values (null, 1, 1);
insert into p values (null, 1, 1);
insert into later values (1, null, 1);
table shown;
select conname, connoinherit, obj_description(oid, 'pg_constraint') from pg_constraint where conrelid = 'p'::regclass order by 1;
