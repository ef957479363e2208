-- skaidb: what needs version 18, and what works under every version
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only
select current_database() as db \gset
create table t (id int primary key, a int, not null a);
insert into t values (1, 1);
update t set a = 2 returning old.a, new.a, array_sort(array[2, 1]);
select count(*) from pg_constraint where conrelid = 't'::regclass;
select 'null'::jsonb::int;
alter table t add b int generated always as (a + 1);
alter table t add check (a > 0) not enforced;
alter table t add not null a not valid;
-- The new keywords remain names.
create table period (virtual int, enforced int check (enforced > 0), period int references t);
-- A trigger function of an earlier version means its own row.
create function own_row() returns trigger language plpgsql as $$
begin update t set a = a + 1 returning old.virtual into new.enforced; return new; end $$;
create trigger own_row before update on period for each row execute function own_row();
insert into period values (7);
create table old_parent (a int not null, b int) partition by list (a);
create table old_part partition of old_parent (b not null) default;
create unlogged table old_unlogged (a int) partition by list (a);
alter database :db set skaidb.postgres_version = 18;
\connect :db
update period set period = 1 returning enforced;
select conname from pg_constraint where conrelid = 't'::regclass order by 1;
select count(*) from pg_class c left join pg_type t on t.oid = reltype where relkind = 'v' and t.oid is null;
-- The NOT NULL constraints of an earlier version have names that searches find, and that stay.
create table old (parent_a int not null);
alter table old_parent alter b set not null;
alter table old_parent detach partition old_part;
select conrelid::regclass, conname from pg_constraint
where conname in ('old_parent_a_not_null', 'old_parent_a_not_null1', 'old_part_b_not_null') order by 2, 1;
alter table old_part drop constraint old_parent_a_not_null;
-- A dump gets a partitioned table that version 18 can create.
select relpersistence from pg_class where relname = 'old_unlogged';
set skaidb.dump_mode = on;
select relpersistence from pg_class where relname = 'old_unlogged';
reset skaidb.dump_mode;
-- The way back is refused while an object needs version 18.
alter table t add b int generated always as (a + 1);
\set VERBOSITY sqlstate
alter database :db set skaidb.postgres_version = 17;
alter database :db reset all;
\connect postgres
create database version_18_copy template :db;
\connect version_18_copy
show skaidb.postgres_version;
\connect :db
drop database version_18_copy;
alter table t drop b;
alter database :db set skaidb.postgres_version = 17;
-- What is not supported says so.
create extension btree_gist;
create table p (id int, valid int4range, primary key (id, valid without overlaps)) partition by hash (id);
create table c (id int, valid int4range, foreign key (id, period valid) references p);
alter table t alter constraint t_id_not_null no inherit;
