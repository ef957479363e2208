-- What a session can learn about itself: activity, settings, prepared
-- statements, time zones and sizes.
set application_name = 'views test';
select datname = current_database() as here, usename = current_user as me,
    application_name, state, wait_event, backend_type, left(query, 14) as query,
    backend_start <= xact_start and xact_start <= query_start as in_order,
    client_port = coalesce(inet_client_port(), -1) as port
  from pg_stat_activity where pid = pg_backend_pid();
select numbackends >= 1 from pg_stat_database where datname = current_database();
select gss_authenticated, encrypted from pg_stat_gssapi where pid = pg_backend_pid();
select pg_postmaster_start_time() <= now(), pg_trigger_depth();
select pg_cancel_backend(0), pg_terminate_backend(-5), pg_cancel_backend(null);
select pg_terminate_backend(1, -1);
select pg_cancel_backend(pg_backend_pid()), pg_sleep(20);

select txid_current_if_assigned(), pg_current_xact_id_if_assigned();
begin;
select txid_current() as first \gset
select txid_current() = :first, pg_current_xact_id()::text = :'first',
    txid_current_if_assigned() = :first;
commit;
select txid_current() > :first;
select '18446744073709551615'::xid8 > '1', '4294967301'::xid8::xid;

set work_mem = '8MB';
set lock_timeout = '2s';
select name, setting, unit, context, vartype, source, min_val, max_val, enumvals,
    boot_val, reset_val, pending_restart
  from pg_settings
  where name in ('work_mem', 'lock_timeout', 'bytea_output', 'array_nulls',
    'cursor_tuple_fraction', 'temp_buffers', 'search_path')
  order by name;
select setting from pg_settings where name = 'max_index_keys';
select set_config('bytea_output', 'escape', false) from pg_show_all_settings()
  where name = 'bytea_output';
select current_setting('max_connections')::int > 0, current_setting('block_size');
set work_mem from current;
show work_mem;
set "a.b=c" = 1;
reset all;

prepare two(int, text) as select $1, $2 \g
prepare zero as select 1 \g
select name, rtrim(statement), parameter_types, from_sql, prepare_time <= now()
  from pg_prepared_statements order by name;
discard plans;
deallocate two;
select name from pg_prepared_statements;
discard all;
select count(*) from pg_prepared_statements;

select * from pg_timezone_names
  where name in ('Asia/Kolkata', 'UTC', 'America/Argentina/Cordoba') order by name;
select * from pg_timezone_abbrevs where abbrev in ('CEST', 'EST', 'MSK') order by 1;
select count(*) > 400 from pg_timezone_names;

create table sized (id int primary key, code text unique, note text);
create index sized_note on sized (note);
create view sized_view as select * from sized;
select pg_relation_size('sized'), pg_relation_size('sized_view');
insert into sized select i, 'c' || i, repeat('n', 50) from generate_series(1, 300) i;
select pg_relation_size('sized') > 10000, pg_relation_size('sized_note') > 0,
    pg_relation_size('sized_code_key') > 0, pg_relation_size('sized', 'init'),
    pg_total_relation_size('sized') = pg_table_size('sized') + pg_indexes_size('sized'),
    pg_database_size(current_database()) >= pg_total_relation_size('sized');
select pg_relation_size(1::oid), pg_table_size(1::oid), pg_indexes_size('sized_note');
select pg_relation_size('sized', 'other');
select pg_database_size('no such database');
select pg_tablespace_size('no such tablespace');
create temp table sized_temp as select 1 as n;
select pg_relation_size('sized_temp') > 0;
select pg_column_size(1), pg_column_size(1::int8), pg_column_size('abc'::text),
    pg_column_size(null::int), pg_column_size(now());
select relname, relid = 'sized'::regclass from pg_stat_user_tables
  where schemaname = 'public';
select relname, indexrelname from pg_stat_user_indexes order by 2;
select count(*) from pg_statio_all_tables where relname = 'sized';
select count(*) from pg_stat_bgwriter;
