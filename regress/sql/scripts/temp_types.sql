-- skaidb: other sessions change the types that temporary tables store
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only
create type mood as enum ('calm');
create type part as (a int, b text, c int);
create domain positive as int check (value > 0);
create table shape (x int, y int, z int);
create temp table t (id int primary key, m mood[], p part, ps part[], n positive, s shape);
insert into t select g, '{calm}', (1, 'b', g)::part, array[(1, 'b', g)::part], 1, (1, 2, 3)::shape from generate_series(1, 600) g;
\! psql -Xq -v VERBOSITY=sqlstate -c 'drop type mood' -c 'drop type part' -c 'drop domain positive' -c 'drop table shape'
create type inside as (i int);
create type outside as (o inside);
create temp table nested (n outside);
\! psql -Xq -v VERBOSITY=sqlstate -c 'alter type inside alter attribute i type text' -c 'alter table shape alter x type text'
drop table nested;
\! psql -Xq -c 'alter type inside alter attribute i type text'
alter table t add later part default (4, 'd', 5);
\! psql -Xq -c 'alter type part drop attribute a' -c 'alter table shape drop y'
begin;
select * from t where id = 600;
insert into t (id, p) values (0, ('new', 0));
rollback;
\! psql -Xq -c 'alter type part add attribute d int'
insert into t (id, p) values (0, ('new', 0, 7));
\! psql -Xq -c 'alter type part drop attribute d, drop attribute b, add attribute e text'
select id, p, ps, later from t where id in (0, 600) order by id;

-- A transaction that may still roll rows back has to end first.
begin;
delete from t where id > 1;
\! psql -Xq -c 'alter type part drop attribute e'
select p from t;
rollback;
select count(*), sum((p).c) from t;

-- Keys cannot follow.
create type pair as (a int, b int);
create temp table keyed (p pair unique);
\! psql -Xq -c 'alter type pair drop attribute a'
table keyed;
drop table keyed;
\! psql -Xq -c 'drop type pair'

-- A program of 0.5.0 gets a warning.
\! psql -Xq -v VERBOSITY=sqlstate -c 'set skaidb.compatibility_level = 11' -c 'drop domain positive'
alter table t drop n;
-- CASCADE leaves the column to the table's session.
\! psql -Xq -c 'drop type mood cascade'
alter table t drop m;
select * from t where id = 1;

-- Fields count from the statement that stores them, not from its commit.
create type early as (a int, b int);
create type holder as (e early);
begin;
create temp table fresh as select row((1, 2)::early)::holder h;
\! psql -Xq -v VERBOSITY=sqlstate -c 'alter type early alter attribute b type text' -c 'alter type early drop attribute a'
commit;
table fresh;
begin;
delete from fresh;
\! psql -Xq -c 'alter type early add attribute c int'
savepoint s;
insert into fresh values (row((3, 4)::early));
rollback to s;
insert into fresh values (row((5, 6)::early));
commit;
\! psql -Xq -c 'alter type early drop attribute c, add attribute d int'
table fresh;
-- Older rows gain a field that the session has stored in the meantime.
begin;
insert into fresh values (null);
\! psql -Xq -c 'alter type early add attribute e int'
insert into fresh values (row((7, 8, 9)::early));
commit;
select h from fresh order by 1;
-- The session's own changes are rolled back with their fields.
begin;
create temp table own (e early unique);
insert into own values ((1, 2, 3));
savepoint s;
alter type early drop attribute b, add attribute f int;
table own;
rollback to s;
commit;
table own;
-- A temporary type can stand between the table and the type.
create type colour as enum ('red');
create type pg_temp.painted as (c colour);
create temp table wall (p pg_temp.painted);
\! psql -Xq -v VERBOSITY=sqlstate -c 'drop type colour'
