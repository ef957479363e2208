-- COMMIT ignores each foreign key that was off for a write, and only those.
\set VERBOSITY terse
create table team (k int primary key, code int unique);
create table player (id int primary key, k int references team, code int references team (code));
insert into team select i, i from generate_series(1, 4) i;
insert into player select i, i, i from generate_series(1, 4) i;
alter table team disable trigger all;
create table coach (k int references team);
insert into coach values (3);
delete from team where k = 3;
begin;
delete from team where k < 3;
alter table team enable trigger all;
commit;
create table shirt (id int primary key);
insert into shirt select generate_series(1, 4);
alter table player disable trigger all;
alter table player add foreign key (id) references shirt;
begin;
delete from player where k = 4;
delete from team where k = 4;
insert into player values (4, 4, 4);
alter table player enable trigger all;
commit;
select p.id, t.k from player p left join team t using (k) order by 1;

-- A child that alone generates a column can lose it and add it again.
create function twice(x int) returns int immutable return 2 * x;
create table base (n int, g int);
create table heir (g int generated always as (twice(n)) stored) inherits (base);
insert into heir values (1);
drop function twice cascade;
alter table heir add g int generated always as (3 * n) stored;
select * from base order by n;

-- A cast without a modifier gives a new column none.
create table price (n numeric(3, 1), v varchar(4), t timestamp(0)[]);
create view plain as select n::numeric from price;
create table wide as select n, n::numeric as a, v::varchar, t::timestamp[], n::numeric(5, 2)::numeric as b from price;
create table wide_nested as select a, n::numeric from (select n, n::numeric as a from price) s;
create table wide_grouped as select n, n::numeric as a, v::varchar from price group by n, v::varchar;
create table wide_view as table plain;
select attrelid::regclass, attname, format_type(atttypid, atttypmod) from pg_attribute
    where attrelid in ('wide'::regclass, 'wide_nested'::regclass, 'wide_grouped'::regclass, 'wide_view'::regclass)
    and attnum > 0 order by attrelid, attnum;

-- OVERRIDING USER VALUE also sets aside a view's default.
create table ticket (id int generated always as identity, n int);
create view counter as table ticket;
alter view counter alter id set default 70;
insert into counter (n) overriding user value values (1) returning *;
insert into counter overriding user value values (50, 2) returning *;
insert into counter overriding user value select 50, 3 returning *;

-- A domain over an array of a domain passes the inner one on.
create domain digit as int;
create domain digits as digit[];
create table pin (a digits, b digit[], constraint pin_long check (a || a > b));
insert into pin values ('{1}', '{1}');
select pg_typeof(a || a), pg_typeof(a[1]), pg_typeof(a[:1]), pg_typeof(coalesce(a, b)),
    pg_typeof(coalesce(a, a)), pg_typeof(unnest(a)) from pin;
select pg_get_constraintdef(oid) from pg_constraint where conname = 'pin_long';

-- A partitioned table can be altered while the check of a deleted key is pending.
create table shelf (id int primary key) partition by list (id);
create table shelf_rest partition of shelf default;
create table book (shelf int references shelf initially deferred);
insert into shelf values (1);
insert into book values (1);
begin;
delete from shelf;
alter table shelf enable row level security, force row level security, replica identity full;
\set VERBOSITY sqlstate
commit;
table shelf;

-- A block's own changes of the partitions do not make its snapshot too old.
create table bin (id int, n int) partition by list (id);
create table bin_1 partition of bin for values in (1);
create table bin_2 partition of bin for values in (2);
insert into bin values (1), (2);
begin isolation level repeatable read;
create table bin_3 partition of bin for values in (3);
savepoint s;
select count(*) from bin;
alter table bin rename n to m;
rollback to s;
select count(*) from bin;
commit;
begin isolation level repeatable read;
savepoint s;
drop table bin_2;
select count(*) from bin;
alter table bin rename n to m;
rollback to s;
select count(*) from bin;
commit;
begin isolation level repeatable read;
savepoint s;
alter table bin detach partition bin_3;
alter table bin attach partition bin_3 for values in (4);
select count(*) from bin;
rollback to s;
select count(*) from bin;
commit;

-- Nor do columns that have swapped their names since a view was created.
create table swapped (a int, b int);
create view swapped_a as select a from swapped;
insert into swapped values (1, 2);
alter table swapped rename a to c;
alter table swapped rename b to a;
begin isolation level repeatable read;
table swapped_a;
savepoint s;
alter table swapped add d int;
rollback to s;
table swapped_a;
commit;

-- A whole row needs SELECT even if it has no columns.
begin;
create role migration_sweeper;
create table bare ();
grant delete on bare to migration_sweeper;
set local role migration_sweeper;
delete from bare;
delete from bare where bare::text = '()';
rollback;
