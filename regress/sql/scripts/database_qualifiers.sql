-- skaidb: when database.table reaches a database, and the notice that says so.
\pset format unaligned
\pset tuples_only on
\set VERBOSITY terse
create database sql_qualified;
\c sql_qualified
create table t (k int primary key);
\c sql_database_qualifiers
prepare counted as select count(*) from sql_qualified.t;
execute counted;
truncate sql_qualified.t;
alter table sql_qualified.t add v int;
drop table if exists sql_qualified.t;
select to_regclass('sql_qualified.t') is not null;

set skaidb.database_qualifiers = off;
execute counted;
drop table sql_qualified.t;

set skaidb.database_qualifiers = always;
set search_path = '';
execute counted;
select to_regclass('sql_qualified.t') is not null;
drop table if exists sql_qualified.t;
execute counted;
drop database sql_qualified;
