-- ALTER DATABASE ... SET and ALTER ROLE ... SET.
select current_database() as db, current_user as admin \gset
create role settings_user login;
create view stored as
  select setdatabase <> 0 as in_database, setrole <> 0 as of_role, setconfig
  from pg_db_role_setting
  where setrole = 'settings_user'::text::regrole or setdatabase =
    (select datid from pg_stat_database where datname = current_database());
alter database :"db" set work_mem = '5MB';
alter database :"db" set lock_timeout to '1s';
alter database :"db" set statement_timeout = 60000;
alter database :"db" set search_path = "My Schema", public;
alter database :"db" set timezone = 'Asia/Tokyo';
alter database :"db" set app.mode = 'a=b';
alter database :"db" set work_mem = '6MB';
alter role settings_user set lock_timeout = '2s';
alter role settings_user set statement_timeout = '70s';
alter role settings_user in database :"db" set statement_timeout = '80s';
select * from stored order by 1, 2;
begin;
alter database :"db" reset all;
select * from stored order by 1, 2;
rollback;

alter database :"db" set work_mem = 'much';
alter database :"db" set no_such_setting = 1;
alter database :"db" set server_version = '1';
alter database no_such_database set work_mem = '5MB';
alter role no_such_role set work_mem = '5MB';
show work_mem;

\c - settings_user
select name, setting, source from pg_settings
  where name in ('work_mem', 'lock_timeout', 'statement_timeout', 'search_path')
  order by name;
set app.mode = other;
set work_mem = '1MB';
reset all;
show app.mode;
show work_mem;
alter role current_user set work_mem from current;
alter role settings_user reset lock_timeout;
alter role :"admin" set work_mem = '5MB';
alter database :"db" reset work_mem;

\c - :admin
show lock_timeout;
alter role all in database :"db" set lock_timeout to default;
select * from stored order by 1, 2;
alter role settings_user in database :"db" reset all;
alter database :"db" reset all;
select * from stored order by 1, 2;
drop view stored;
drop role settings_user;
