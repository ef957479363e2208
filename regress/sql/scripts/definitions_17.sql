-- skaidb and PostgreSQL 17: names of constraints, roles, and their catalogs
\set VERBOSITY terse
\pset format unaligned
select current_database() as db \gset
alter database :db set skaidb.postgres_version = 17;
\connect :db

-- NOT NULL of a domain is a constraint.
create domain code as text not null default 'x';
create domain score as int constraint given not null check (value > 0);
create view shown as select contypid::regtype, conname, contype, connoinherit, pg_get_constraintdef(oid),
    pg_describe_object(tableoid, oid, 0) from pg_constraint where connamespace = 'public'::regnamespace and contypid <> 0;
table shown order by 2;
select contype from pg_constraint where conname in ('given', 'code_not_null') order by 1;
select contype from pg_constraint where conname = 'code_not_null';
select contype from pg_constraint where conname = 'given';
select domain_name, constraint_name, check_clause from information_schema.domain_constraints
    natural join information_schema.check_constraints where domain_schema = 'public' order by 2;
alter domain score set default 1;
alter domain score rename constraint given to score_check;
alter domain score rename constraint given to present;
alter domain code drop constraint code_not_null;
select null::code;
table shown order by 2;
alter domain score drop constraint if exists present;
alter domain code add constraint filled not null;
select null::code;
table shown order by 2;

-- A field keeps a type that suits the checks of a domain.
create type pair as (low int, high int);
create domain span as pair check ((value).low >= 0);
alter type pair alter attribute low type text;
alter type pair alter attribute low type numeric;
select row(0.5, 2)::span;

-- A generated name avoids those of checks.
create table box (n int, constraint box_n_key check (n > 0), constraint box_n_excl check (n > 1));
alter table box add unique (n), add exclude (n with =);
select conname, contype from pg_constraint where conrelid = 'box'::regclass order by 1;
create table crate (n int constraint fits references box (n)) partition by list (n);
create table crate_1 (n int constraint fits check (n < 9));
alter table crate attach partition crate_1 default;
select conname, contype from pg_constraint where conrelid = 'crate_1'::regclass order by 1;
truncate box cascade;
select pg_relation_filenode('crate_1') as before \gset
vacuum full crate;
select pg_relation_filenode('crate_1') <> :before as rewritten;

-- What a partitioned table cannot take.
create table single (n int check (n > 0) no inherit);
create table refused (like single including constraints) partition by list (n);
create index by_n on only crate (n);
create index by_hash on crate_1 using hash (n);
alter index by_n attach partition by_hash;
\echo :LAST_ERROR_SQLSTATE
create index by_tree on crate (n);
select deptype, pg_describe_object(classid, objid, objsubid), pg_describe_object(refclassid, refobjid, refobjsubid) from pg_depend
    where classid = 'pg_class'::regclass and objid in ('crate'::regclass, 'crate_1_n_idx'::regclass) order by 1, 2, 3;

-- A policy depends on the columns that it reads.
create policy small on single using (n < (select max(n) from box));
select refobjsubid from pg_depend where classid = 'pg_policy'::regclass and refobjid = 'box'::regclass;

create role named_maker;
create role named_reader;
alter default privileges for role named_maker grant select on tables to named_reader;
select refobjid::regrole, deptype from pg_shdepend where classid = 'pg_default_acl'::regclass
    and objid in (select oid from pg_default_acl) and dbid = (select oid from pg_database where datname = current_database()) order by 2;
select makeaclitem('named_reader'::regrole, 'named_maker'::regrole, 'select , Update,temp', true);
select makeaclitem(0, 10, 'select,,update', true);

-- The verifier of the empty password clears the password.
alter role named_reader password 'SCRAM-SHA-256$5000:c2thaWRiLXRlc3Qtc2FsdA==$1x7aFiGHca3yDq4C215BZdq7W4ZICPXW97iy8QnWPNY=:6/CiF0nGZxQLZ7vQRsgHFVnOWn7C2nGvTQ3Om5X/qso=';
select rolpassword from pg_authid where rolname = 'named_reader';

create function refuse() returns event_trigger language plpgsql as 'begin raise ''no %'', tg_tag; end';
create event trigger refuse on ddl_command_start execute function refuse();
drop table single;
set role named_reader;
set event_triggers = off;
reset role;
set event_triggers = off;
drop table single;
drop owned by named_maker;
drop role named_maker, named_reader, named_maker;
create subscription later connection 'host=127.0.0.1 port=1' publication p with (connect = false, slot_name = none, streaming = parallel);
drop subscription later;
select pg_size_bytes('12 b');

-- No BEFORE UPDATE trigger sees a generated value.
create table square (n int, area int generated always as (n * n) stored);
create function guess() returns trigger language plpgsql as 'begin raise info ''%'', new; new.area := 5; return new; end';
insert into square values (2);
create trigger a before update on square for each row execute function guess();
create trigger b before update on square for each row execute function guess();
update square set n = 3 returning *;

set search_path = pg_temp, public;
select current_schema() like 'pg_temp%';
