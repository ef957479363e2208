-- skaidb: definitions that release 0.5.0 accepted, and PostgreSQL refuses
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only on
set skaidb.compatibility_level = 11;
create table account (id int primary key, owner text);
insert into account values (1, 'ann'), (2, 'bob');

-- REFERENCES finds a new table that is not on the path, but only if no other table has the name.
create schema archive;
create table archive.tree (id int primary key references tree);
create table archive.account (id int primary key references account);
select conrelid::regclass, confrelid::regclass from pg_constraint where contype = 'f' order by conname;

-- The name of an input and an output reads as the input, until the body assigns to the output.
create function find(id int) returns table (id int, owner text) language plpgsql as
    'begin return query select a.id, a.owner from account a where a.id = find.id; end';
create function find(id text) returns table (id int, owner text) language plpgsql as
    'begin return query select a.id, a.owner from account a where a.owner = find.id; end';
create function onwards(id int) returns table (id bigint) language plpgsql as
    'begin for id in select a.id from account a where a.id >= onwards.id order by 1 loop return next; end loop; end';
create function half(out n int, n int) language plpgsql as 'begin if n % 2 = 0 then n := n / 2; end if; end';
create function measure(n text, out n int) language plpgsql as 'begin n := length($1); end';
select * from find(2) union all select * from find('ann'::text);
select onwards(1);
select half(8), half(7), half(6), measure('four');

-- A body that fails under its SET clauses gets a warning.
create function early() returns int language sql set search_path = public as 'select id from later';
create function early_pl() returns int language plpgsql set search_path = public as 'declare r later; begin return 1; end';
create table later as select 3 as id;
select early(), early_pl();
create function broken() returns int language sql set search_path = public as 'selec';

-- Stored routines keep working, and their dumps restore.
reset skaidb.compatibility_level;
select * from find(1);
create table sized (o oid generated always as ('sized'::regclass) stored);
\set VERBOSITY default
create function again(id int) returns table (id int) language plpgsql as 'begin return query select id; end';
set check_function_bodies = off;
create function again(id int) returns table (id int) language plpgsql as 'begin return query select id; end';
select again(4);
