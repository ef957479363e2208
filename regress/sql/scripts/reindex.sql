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
