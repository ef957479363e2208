-- skaidb: what ALTER SYSTEM refuses. Other scripts share the server, so this one stores
-- only parameters of its own; regress/cluster/settings.py shows the effects.
create function pg_temp.code(statement text) returns text language plpgsql as $$
begin
    execute statement;
    return 'ok';
exception when others then
    return sqlstate;
end $$;
select pg_temp.code('alter system set work_mem = 100');
begin;
alter system set work_mem = 100;
rollback;
select 1 \; alter system set work_mem = 100;
\set VERBOSITY sqlstate
alter system set nonsense = 1;
alter system reset nonsense;
alter system set storage.nonsense = 1;
alter system set skaidb.nonsense = 1;
alter system set work_mem = 'much';
alter system set work_mem = 1;
alter system set work_mem = 100, 200;
alter system set timezone = 'Nowhere/Land';
alter system set log_statement = 'some';
alter system set storage.cache = '1kB';
alter system set server_version = '1';
alter system set transaction_read_only = on;
alter system set session_authorization = 'postgres';
alter system set standard_conforming_strings = off;
alter system set listen = '10.0.0.1:1';
alter system set s3.secret_access_key = 'x';
alter system set "a.b=c" = 1;
\set VERBOSITY default
alter system set gateway.drain = '1s';
alter system set storage.move_rate = 'fast';
alter system set storage.move_rate = 1;
alter system set log_level = 'loud';
alter system set shared_buffers = '1GB';
alter system set wal_level = logical;
alter system reset wal_level;
alter system set max_prepared_transactions = 10;
alter system set shared_preload_libraries = pg_stat_statements, 'set_user';
alter system set archive_mode = false;
alter system set archive_mode = on;
alter system set ssl = on;
select name from pg_file_settings where name in ('shared_buffers', 'wal_level');
alter system set dir = '/tmp';
alter system set default_tablespace = 'none';
alter system set alter_system.a = e'a\nb';
alter system set superuser_reserved_connections = 1000000;
select repeat('x', 70000) as long \gset
alter system set alter_system.a = :'long';

-- Values reach the open session, and SET overrides them.
alter system set alter_system.a = 'one';
alter system set alter_system.b to 2;
alter system set alter_system.api_secret = 'swordfish';
set alter_system.b = 'mine';
alter system set Alter_System.B = 3;
select current_setting('alter_system.a') as a, current_setting('alter_system.b') as b;
reset alter_system.b;
show alter_system.b;
select sourcefile, name, setting, applied, error from pg_file_settings
 where name like 'alter\_system.%' order by seqno;

create role alter_system_user;
set role alter_system_user;
alter system set work_mem = 100;
alter system reset all;
select count(*) from skaidb.settings;
select count(*) from pg_settings where name = 'session_memory_max';
show session_memory_max;
reset role;
grant pg_read_all_settings to alter_system_user;
set role alter_system_user;
select name, unit, vartype, context, boot_val, min_val from pg_settings
 where name in ('session_memory_max', 'archive_retention', 'log_level', 'threads') order by 1;
select distinct name, changes from skaidb.settings
 where name in ('storage.move_rate', 'storage.threads', 'listen') order by 1;
reset role;
drop role alter_system_user;

set default_transaction_read_only = on;
alter system reset alter_system.a;
alter system set alter_system.b to default;
alter system reset alter_system.api_secret;
reset default_transaction_read_only;
select current_setting('alter_system.a') = '' as is_reset;
select category, command, statement from skaidb.events
 where statement ilike 'alter system%alter\_system.%' order by id;
