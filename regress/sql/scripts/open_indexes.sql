-- skaidb: indexes of open tables on columns that no row has used.
\pset format unaligned
\set VERBOSITY sqlstate
create table o (primary key (id));
insert into o (id) values (1), (2);
create unique index on o (email) include (note);
create index concurrently on o (age);
create global index on o (town);
alter table o add unique (a, b), add c int, add unique (c);
-- The first value decides the type.
insert into o (id, email, age, town, a, b) values (3, 'x', 30, 'y', 1, true);
insert into o (id, email) values (4, 'x');
insert into o (id, a, b) values (4, 1, true);
insert into o (id, email) values (4, 'x') on conflict (email) do update set age = 9;
select id, age + 1 from o where age = 9;
select id from o where town = 'y';
select id from o where age is null order by id;
-- A statement that fails leaves no column.
create unique index on o (failed) nulls not distinct;
alter table o add unique nulls not distinct (failed);
create index if not exists o_age_idx on o (skipped);
begin;
create unique index on o (undone);
insert into o (id, undone) values (5, 1);
insert into o (id, undone) values (6, 1);
rollback;
-- A write that was rolled back has given its column no type.
begin;
insert into o (id, reserved) values (5, 'text');
rollback;
create unique index on o (reserved);
insert into o (id, reserved) values (5, 1);
-- COPY gives a type only to columns that get a value.
create index on o (p, q);
copy o (id, p, q) from stdin;
7	a	\N
\.
insert into o (id, q) values (8, 1);
describe o;
-- The types column of a dump.
insert into o (id, email) values (9, 1);
select id, "skaidb.types" from o where id in (3, 9) order by id;
insert into o (id, email, "skaidb.types") values (10, '1', '2=int8');
insert into o (id, email, "skaidb.types") values (10, '1', '1=date');
insert into o (id, email, "skaidb.types") values (10, '1', '2=record');
insert into o (id, email, "skaidb.types") values (10, '1', '99=int8,');
