-- A name in a definition is looked up by the search path, also if the new or altered object has that name.
\set VERBOSITY sqlstate
\pset format unaligned
\pset tuples_only on
create schema archive;
create view keys as select conrelid::regclass::text || ' -> ' || confrelid::regclass from pg_constraint where contype = 'f' and conparentid = 0 order by 1;
create table users (id int primary key);
insert into users values (1), (2);

-- REFERENCES
create table archive.users (id int primary key references users on delete cascade, boss int references archive.users);
insert into archive.users values (99);
insert into archive.users values (1), (2);
delete from users where id = 2;
select id from archive.users;
alter table archive.users add a int references users, add foreign key (boss) references users;
table keys;
drop table archive.users;
create table archive.lonely (id int primary key references lonely);
create table lonely (id int primary key references other_database.public.lonely);
set search_path = archive, public;
create table users (id int primary key references users);
create table public.tree (id int primary key references tree);
reset search_path;
table keys;
drop table archive.users, tree;

-- Temporary tables come first, unless the path lists pg_temp.
set search_path = public, pg_temp;
create temp table users (id int primary key references users);
reset search_path;
create temp table users (id int primary key references users);
create temp table node (id int primary key references pg_temp.node);
create table public.node (id int primary key references node);
table keys;
drop table pg_temp.users, node;

-- The elements of CREATE SCHEMA see their schema first.
create schema fresh
    create table early (id int references users)
    create table users (id int primary key references users)
    create view early_ids as select id from early;
table keys;
drop table fresh.early, fresh.users cascade;

-- LIKE, INHERITS, AS, PARTITION OF and the types of columns
create table archive.users (like users, copy users);
select attname, atttypid::regtype from pg_attribute where attrelid = 'archive.users'::regclass and attnum > 0 order by attnum;
drop table archive.users;
create table archive.users () inherits (users);
select inhparent::regclass from pg_inherits;
alter table archive.users no inherit users;
alter table archive.users inherit users;
drop table archive.users;
create table archive.users as table users;
table archive.users;
drop table archive.users;
create table part (id int primary key) partition by list (id);
create table archive.part partition of part (foreign key (id) references users) for values in (1);
alter table part detach partition archive.part;
alter table part attach partition archive.part for values in (1);
create table fresh.part (id int primary key references part) partition by hash (id);
table keys;
drop table fresh.part, part;

-- regclass constants and sequences
create table archive.users (id oid default 'users'::regclass check (id = 'users'::regclass));
insert into archive.users default values returning id::regclass;
create index on archive.users (id) where id = 'users'::regclass;
select pg_get_expr(indpred, indrelid) from pg_index where indrelid = 'archive.users'::regclass;
create sequence archive.counter owned by users.id;
create sequence counter owned by users.id;
alter sequence counter owned by archive.users.id;
create sequence tally_id_seq start 50;
create table archive.tally (id serial, other int default nextval('tally_id_seq'));
insert into archive.tally default values returning *;

-- A default or check finds the new table and its sequences, as REFERENCES does.
create table itself (id serial, o regclass default 'itself', next int default nextval('public.itself_id_seq'),
    check (o = 'itself'::regclass));
insert into itself default values returning *;
create table broken (o regclass default 'broken', n int check (nothing > 'broken'::regclass));
table broken;
drop table archive.tally;
set search_path = archive, public;
create table tally (id serial, other int default nextval('tally_id_seq'));
insert into tally default values returning *;
create table itself (o oid default 'itself'::regclass check (o = 'itself'::regclass), t oid default 'itself'::regtype,
    old oid default 'public.itself'::regclass) partition by list (o);
create table rest partition of itself (t default 'rest'::regtype) default;
reset search_path;
insert into archive.itself default values returning o::regclass, t::regtype, old::regclass;
insert into archive.rest default values returning t::regtype;
create temp table itself (o oid default 'itself'::regclass);
insert into itself default values returning o = 'pg_temp.itself'::regclass;
drop table itself, archive.itself, public.itself;

-- triggers and policies
create function nothing() returns trigger language plpgsql as 'begin return null; end';
create constraint trigger t after insert on archive.users from users for each row execute function nothing();
select tgconstrrelid::regclass from pg_trigger where tgname = 't';
create policy p on archive.users using (exists (select from users));
select qual from pg_policies;
drop table archive.users;

-- views
create view archive.users as select id + 10 as id from users;
create or replace view archive.users as select id + 20 as id from users;
table archive.users;
drop view archive.users;
create materialized view archive.users as select id + 30 as id from users;
refresh materialized view archive.users;
table archive.users;
drop materialized view archive.users;
create temp view users as select id + 40 as id from users;
table users;
drop view pg_temp.users;
create recursive view archive.users (id) as values (7) union all select id + 1 from users where id < 8;
table archive.users;
drop view archive.users;

-- types, routines, operators and other objects
create domain amount as int check (value > 0);
create domain archive.amount as amount;
select (-1)::archive.amount;
create type public.pair as (b text);
create type fresh.pair as (inside pair);
alter type fresh.pair add attribute other pair;
select row(row('x'), row('y'))::fresh.pair;
create type fresh.amount as range (subtype = amount);
select rngsubtype::regtype from pg_range where rngtypid = 'fresh.amount'::regtype;
create function twice(int) returns int return $1 * 2;
create function archive.twice(int) returns int return twice($1) + 1;
create or replace function archive.twice(n int, m int default twice(5)) returns int language sql as 'select twice(n) + m';
select archive.twice(n => 1);
create function total(int, int) returns int return $1 + $2;
create aggregate archive.total(int) (sfunc = total, stype = int, initcond = 0);
select archive.total(id) from users;
create operator ### (function = total, leftarg = int, rightarg = int);
create operator archive.### (function = total, leftarg = int, rightarg = int, commutator = ###);
select a.oprnamespace::regnamespace, b.oprnamespace::regnamespace from pg_operator a join pg_operator b on b.oid = a.oprcom where a.oprname = '###' order by a.oid;
create collation plain from "C";
create collation archive.plain from plain;
create text search configuration words (copy = simple);
create text search configuration archive.words (copy = words);
select to_tsvector('archive.words', 'The Rats');
-- An expression that names the new table follows the other rules of CREATE TABLE.
\set VERBOSITY terse
create table checked (a int, check (a > 0 and 'checked'::regclass::oid > 0) not valid);
select convalidated from pg_constraint where conrelid = 'checked'::regclass;
\set VERBOSITY sqlstate
create table numbered (id serial default nextval('numbered_id_seq'));

-- So does a literal that gets its type from a function, a domain or another column.
reset search_path;
create table implied ();
create function id_of(n int, r regclass) returns oid immutable return r::oid;
create domain relation as regclass;
set search_path = archive, public;
create table implied (a oid default id_of(1, 'implied'), b oid default public.id_of(r => 'implied', n => 1),
    c relation default 'implied', d regclass, e oid default pg_partition_root('implied'),
    label text default 'implied' check (label = 'implied'), check (coalesce(d, 'implied') = a)) partition by list (a);
create table implied_rest partition of implied default;
reset search_path;
insert into archive.implied default values returning a::regclass, b::regclass, c, e::regclass, label;
