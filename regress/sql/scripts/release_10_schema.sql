-- skaidb: at compatibility level 10. The expected output is that of 0.4.0.
\pset format unaligned
do $$ begin set skaidb.compatibility_level = 10; exception when others then end $$;

-- A view's DEFAULT NULL hides the table's default, and a domain's default does not.
create domain score as int default 0;
create table player (id int, nick text unique default 'guest', points score default 1 check (points > 0));
create view signup as table player;
alter view signup alter nick set default null;
insert into signup (id) values (1), (2) returning *;

-- A child loses what its last parent drops.
create table mother (a int not null, b int constraint positive check (b > 0));
create table father (like mother including constraints);
create table child () inherits (mother, father);
alter table only mother drop a, drop constraint positive;
alter table father drop a, drop constraint positive;
insert into child (b) values (0) returning *;

-- A partition keeps a column with its own expression, and an index of another direction.
create function half(x int) returns int immutable return x / 2;
create table counted (n int, g int generated always as (half(n)) stored) partition by list (n);
create table rest partition of counted default;
alter table rest alter g set expression as (n);
create index downward on rest (n desc);
create index upward on counted (n);
drop index upward;
drop index downward;
drop function half cascade;
select g from rest;
