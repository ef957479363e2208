-- TABLESAMPLE SYSTEM_ROWS takes a number of rows, before the query's conditions apply.
\set VERBOSITY sqlstate
create table t (id int primary key, n int);
insert into t select g, g % 2 from generate_series(1, 500) g;
create table bare as table t;
select count(*) from t tablesample system_rows(20);
create schema ext;
create extension tsm_system_rows schema ext;
select count(*) from t tablesample system_rows(20);
select count(distinct id) from t tablesample ext.system_rows(20);
set search_path = public, ext;
select count(distinct id) from bare tablesample system_rows(3 + 4);
select (select count(*) from t tablesample system_rows(k)) from (values (0), (1), (499), (9999)) v (k);
select count(*) <= 10 from t tablesample system_rows(10) where n = 1;
select count(*) from bare, t a (x, y) tablesample system_rows(2) where bare.id = x;
select count(*) from t a tablesample system_rows(3), t b tablesample system_rows(5);
prepare p (int) as select count(*) from t tablesample system_rows($1);
execute p (6);
execute p (null);
execute p (-1);
select from t tablesample system_rows(1) repeatable (1);
select from t tablesample system_rows(1, 2);
select from t tablesample system_rows('many');
create view some_rows as select id from t tablesample system_rows(4);
reset search_path;
select count(*) from some_rows;
select pg_get_viewdef('some_rows') ~ 'TABLESAMPLE ext.system_rows \(4\)';
drop extension tsm_system_rows;
-- SYSTEM_TIME takes milliseconds.
create extension tsm_system_time;
select (select count(*) from t tablesample system_time(ms)) from (values (0), (100000)) v (ms);
select from t tablesample system_time(-1);
select from t tablesample system_time(null);
select from t tablesample system_time(1) repeatable (1);
create view in_time as select id from bare tablesample system_time('50000');
select count(*), pg_get_viewdef('in_time') from in_time;
drop extension tsm_system_time;
