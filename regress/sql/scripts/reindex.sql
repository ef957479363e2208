-- REINDEX keeps the rows, the OIDs and what the indexes enforce.
create schema rix;
create table rix.parent (id int primary key, code text unique, n int);
create table rix.child (id int, code text references rix.parent (code));
create table rix.bare (id int);
create index parent_n on rix.parent (n) where n > 0;
insert into rix.parent values (1, 'a', 5), (2, 'b', 6);
insert into rix.child values (1, 'a');
create table rix.oids as
    select 'rix.parent'::regclass::oid t, 'rix.parent_n'::regclass::oid i;

reindex index rix.parent_n;
reindex index rix.parent_pkey;
reindex (tablespace pg_default) table rix.parent;
reindex table rix.bare;
reindex schema rix;
begin;
insert into rix.parent values (3, 'c', 7);
reindex table rix.parent;
select id from rix.parent where n = 7;
rollback;

select t = 'rix.parent'::regclass, i = 'rix.parent_n'::regclass from rix.oids;
reindex table concurrently rix.parent;
select id from rix.parent where n > 0 order by n;
insert into rix.parent values (3, 'a', 1);
delete from rix.parent where id = 1;

reindex index rix.parent;
reindex table rix.parent_n;
reindex index rix.nope;
reindex schema nope;
reindex database nope;
reindex (sideways) table rix.parent;
reindex (tablespace nope) table rix.parent;
begin;
reindex index concurrently rix.parent_n;
rollback;
begin;
reindex schema rix;
rollback;

-- An index of the same transaction counts as existing, and is enforced.
begin;
create unique index parent_u on rix.parent (n);
create unique index if not exists parent_u on rix.parent (n);
insert into rix.parent values (3, 'c', 5);
rollback;
set client_min_messages = warning;
drop schema rix cascade;

-- TRUNCATE gives an index the current body of its function.
\set VERBOSITY sqlstate
create table coded (id int primary key, v int);
create function code(x int) returns int language sql immutable as 'select x + 1';
create unique index coded_u on coded (code(v));
create or replace function code(x int) returns int language sql immutable as 'select x % 2';
truncate coded;
insert into coded values (1, 1), (3, 3);
begin;
create or replace function code(x int) returns int language sql immutable as 'select x % 3';
truncate coded;
commit;
-- PostgreSQL caches the old body in the session.
\c
insert into coded values (1, 1), (3, 3);
insert into coded values (4, 4);

-- A body that cannot be inlined does not prevent maintenance.
create index on coded (code(v));
create or replace function code(x int) returns int language plpgsql immutable as
    'begin return x % 3; end';
vacuum full coded;
alter table coded alter id type bigint;
insert into coded values (4, 4);
select id from coded where code(v) = 0;
truncate coded;
drop index coded_u;
reindex table coded;
alter function code stable;
truncate coded;
alter function code immutable;
alter function code rename to encoded;
alter table coded rename v to w;
truncate coded;

-- A function that only returns its argument is indexed as a call.
create function same(x int) returns int language sql immutable as 'select x';
create table plain (id int primary key, v int);
create unique index plain_u on plain (same(v));
select pg_get_indexdef('plain_u'::regclass);
insert into plain values (1, 1), (2, 2), (3, null);
insert into plain values (4, 1), (6, 3) on conflict do nothing;
select * from plain where same(v) = 3;
select * from plain where v > 1 order by v;
create or replace function same(x int) returns int language sql immutable as 'select x % 10';
\c
reindex table plain;
insert into plain values (5, 12);

-- Rows keep their ctid and xmin, also in a block.
create table kept (id int unique, n int references kept (id));
create index on kept (n);
insert into kept values (1, 1), (2, 1);
create table places as select ctid place, xmin version from kept;
reindex table kept;
begin;
reindex index kept_id_key;
insert into kept values (3, 2);
commit;
select id from kept join places on ctid = place and xmin = version order by id;
insert into kept values (3, 2);
delete from kept where id = 2;
