-- What keeps a role from being dropped; REASSIGN OWNED and DROP OWNED.
create role rw_old;
create role rw_new;
create role rw_guest;
create schema s authorization rw_old;
set role rw_old;
create table s.t (k serial primary key, v text);
create view s.v as select k from s.t;
create type s.mood as enum ('good');
create sequence s.q;
grant select on s.t to rw_guest;
grant update (v) on s.t to rw_guest;
grant usage on schema s to rw_guest;
reassign owned by rw_old to rw_new;
drop owned by rw_guest;
reset role;
create table other (k int primary key references s.t);
grant insert on other to rw_old;
alter default privileges for role rw_old in schema s grant select on tables to rw_guest;
drop role rw_old;
drop role rw_guest;
reassign owned by pg_monitor to rw_new;
drop owned by rw_missing;
begin;
drop owned by rw_guest;
drop role rw_guest;
select relname, relacl from pg_class where oid = 's.t'::regclass;
rollback;
reassign owned by rw_old to rw_new;
select relname, relowner::regrole, relacl from pg_class where relnamespace = 's'::regnamespace order by 1;
select nspowner::regrole, nspacl from pg_namespace where nspname = 's';
select typowner::regrole from pg_type where typname = 'mood';
drop role rw_old;
drop owned by rw_old;
drop role rw_old;
drop owned by rw_new;
drop owned by rw_new cascade;
select count(*) from pg_namespace where nspname = 's';
-- Databases are reassigned, but not dropped.
create database rw_db owner rw_new;
drop owned by rw_new;
drop role rw_new;
reassign owned by rw_new to rw_guest;
select datdba::regrole from pg_database where datname = 'rw_db';
select current_database() as here \gset
\c rw_db
create table far (k int);
alter table far owner to rw_new;
\c :here
drop owned by rw_new;
drop role rw_new;
drop database rw_db;
drop role rw_new, rw_guest;
