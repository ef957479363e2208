-- Faults that random migrations have found (regress/sql/random/migration).

-- One column is in two pairs of a foreign key.
create table grid (x int, y int, primary key (x, y));
create table keyed (n int, other int, primary key (n, other),
    foreign key (n, n) references grid on delete cascade);
create table plain (n int, foreign key (n, n) references grid on delete cascade);
insert into grid values (1, 1), (1, 2), (2, 1), (2, 2);
insert into keyed values (1, 2), (2, 7);
insert into plain values (1), (2);
delete from grid where x <> y;
select n from keyed union all select n from plain order by 1;
delete from grid where x = 1;
select n from keyed union all select n from plain order by 1;

-- Old rows still have the values of dropped columns.
create type size as enum ('small', 'large');
create table shirt (id int primary key, s size, path text, code int);
insert into shirt values (1, 'small', 'a\b', 10);
alter table shirt drop s, drop path;
begin;
insert into shirt values (2, 20);
alter table shirt add unique (code);
commit;
insert into shirt values (3, 10);

-- The index of a primary key exists.
alter table shirt add unique using index shirt_pkey;

-- A dump has functions whose result type has gained a column.
set check_function_bodies = off;
create function shirts() returns setof shirt begin atomic select id from shirt; end;
reset check_function_bodies;
\set VERBOSITY sqlstate
select * from shirts();
create function more() returns setof shirt begin atomic select id from shirt; end;
\set VERBOSITY default
alter table shirt drop code;
select * from shirts() order by id;

-- The text of a time of day is immutable.
create table shift (t time, z timetz, label text generated always as (z::text) stored);
create index on shift ((t::text));
insert into shift values ('8:15', '8:15+02');
select label from shift where t::text = '08:15:00';

-- A key column takes along its foreign key to the same table.
create table node (tenant int, id int, up int, primary key (tenant, id),
    foreign key (tenant, up) references node);
insert into node values (1, 1, null), (1, 2, 1);
begin;
alter table node drop tenant;
rollback;
insert into node values (1, 3, 9);
alter table node drop tenant;
insert into node values (3, 9);
select * from node order by id;

-- Without a permissive policy, the restrictive ones are not used.
create role finds_reader;
grant select on shirt to finds_reader;
alter table shirt enable row level security;
create policy known on shirt as restrictive using (id in (select x from grid));
set role finds_reader;
select count(*) from shirt;
reset role;
create policy every on shirt using (true);
set role finds_reader;
select count(*) from shirt;
reset role;
drop owned by finds_reader;
drop role finds_reader;

-- A domain earlier in the path does not hide a composite type's attributes.
create schema later;
create type later.pair as (a int);
create domain pair as text;
set search_path = public, later;
alter type pair add attribute b int;
select '(1,2)'::later.pair;
