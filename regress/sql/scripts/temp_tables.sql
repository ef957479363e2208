-- Temporary tables and sequences.
create table t (id int primary key, v text);
insert into t values (1, 'permanent');

-- The session's first temporary table may reference itself.
create temp table tree (id int primary key, parent int references tree);
insert into tree values (1, null), (2, 1);
insert into tree values (3, 9);
drop table tree;

-- pg_temp is searched first.
create temp table t (id serial primary key, v text unique, n int default 7);
insert into t (v) values ('a'), ('b'), ('c');
select * from t order by id;
select * from public.t join pg_temp.t as u using (id);
insert into t values (1, 'x');
insert into t (v) values ('a');
insert into t (v, n) values ('a', 1) on conflict (v) do update set n = excluded.n;
update t set id = id + 10 where v <> 'b';
delete from t where v = 'b';
insert into t (v) values ('b') returning *;
select count(*) from t;
set search_path = public, pg_temp;
select * from t;
reset search_path;

-- Indexes on existing rows.
create index on t (n desc);
select v from t where n = 7 order by v;
create unique index t_n on t (n);
create unique index t_n on t (n, id);
create index on t ((10 / (n - 1)));
create temp table loose as select g % 3 as a, nullif(g, 2) as b from generate_series(1, 5) g;
alter table loose add primary key (b);
alter table loose add unique (b);
insert into loose values (0, 5);
select * from loose order by a, b;

-- ROLLBACK and savepoints undo rows and definitions.
begin;
delete from t;
create temp table gone (a int);
insert into public.t values (2, 'rolled back');
savepoint s;
drop table gone;
truncate loose;
rollback to s;
select count(*) from gone;
select count(*) from loose;
rollback;
select * from gone;
select count(*) from t;
select count(*) from public.t;
insert into t (v) values ('new'), ('a');
select count(*) from t;

-- ON COMMIT.
create temp table emptied (a int unique) on commit delete rows;
begin;
insert into emptied values (1), (2);
create temp table brief on commit drop as select * from emptied;
select count(*) from brief;
commit;
select count(*) from emptied;
select * from brief;
insert into emptied values (1);
insert into emptied values (1);
create table bad (a int) on commit drop;
create temp table bad (a int references emptied (a));

-- Foreign keys stay among temporary tables.
create temp table child (id int references t on delete cascade);
insert into child values (11), (13);
insert into child values (99);
delete from t where id = 11;
select * from child;
create temp table bad (id int references public.t);
create table bad (id int references pg_temp.t);
truncate t;
truncate t restart identity cascade;
insert into t (v) values ('first') returning id;
drop table t;
drop table t cascade;
select * from t;

-- Sequences, and other ways to name pg_temp.
create temp sequence s start 5;
select nextval('s'), nextval('s'), currval('s');
select setval('s', 20), nextval('s');
alter sequence s restart;
select nextval('pg_temp.s');
create table pg_temp.named (a int default nextval('s'));
insert into named default values returning a;
create temp table public.bad (a int);
create temp table nothing ();
insert into nothing default values;
select count(*) from nothing;

-- A prepared statement follows the name.
create temp table t as select 'temporary'::text as v;
prepare q as select v from t;
execute q;
discard temp;
execute q;
select * from named;

-- Rows survive the compaction that many updates cause.
create temp table busy (id int primary key, n int);
insert into busy select g, 0 from generate_series(1, 3000) g;
update busy set n = n + 1;
delete from busy where id % 2 = 0;
update busy set n = n + id;
select count(*), sum(n) from busy;
