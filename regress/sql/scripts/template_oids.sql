-- skaidb: a template is not copied if values of type oid would become stale
\set home :DBNAME
create database sql_oids;
\c sql_oids
create table t (id int primary key);
create type pair as (n int, target oid);
create table refs (o oid, nested pair[], r regclass);
insert into refs (o) values ('t'::regclass);
\c :home
create database sql_oids_copy template sql_oids;
-- The level 9 release copied such values unchanged.
set skaidb.compatibility_level = 9;
create database sql_oids_copy template sql_oids;
drop database sql_oids_copy;
\c sql_oids
update refs set o = null, nested = array[(1, 'pair'::regtype)::pair];
\c :home
create database sql_oids_copy template sql_oids;
\c sql_oids
update refs set o = lo_from_bytea('t'::regclass, 'a'), nested = '{"(1,23)"}', r = 't';
\c :home
create database sql_oids_copy template sql_oids;
\c sql_oids_copy
select lo_get(o), nested, r from refs;
\c :home
drop database sql_oids with (force);
drop database sql_oids_copy with (force);
