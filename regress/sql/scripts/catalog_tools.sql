-- What API generators and monitoring tools read.
\pset format unaligned
select count(*) from pg_class c left join pg_type t on t.oid = reltype and typrelid = c.oid
where relkind in ('r', 'v') and t.oid is null;
select count(*) - count(distinct oid) from pg_type;
select reltype::regtype, reltype = 'pg_tables'::regtype from pg_class where relname = 'pg_tables';
create function sessions() returns setof pg_stat_activity security definer language sql as 'table pg_stat_activity';
create view seen as select pid, state from sessions();
select state, pg_get_function_result('sessions'::regproc) from seen where pid = pg_backend_pid();
create table kept (c pg_catalog.pg_config[], t information_schema.enabled_roles);
insert into kept values ('{"(a,b)"}', row('r'));
select c[1].setting, t, pg_typeof(c), pg_typeof(t) from kept;
-- The origins of a view's columns.
create table t (gone int, id int primary key, v int);
alter table t drop gone;
create view direct as select v, id, id + 1 as next from t;
create materialized view grouped as select id, count(*) from direct group by id;
select ev_class::regclass, m[1]::oid::regclass, m[2]
from pg_rewrite, regexp_matches(ev_action::text, ':resorigtbl (\d+) :resorigcol (\d+)', 'g') with ordinality r (m, n)
where ev_class in ('direct'::regclass, 'grouped'::regclass) order by 1, n;
-- enumsortorder, also after the room between two labels has run out.
create type size as enum ('s', 'l');
alter type size add value 'm' before 'l';
alter type size add value 'xs' before 's';
alter type size add value 'xl';
select array_agg(enumsortorder order by enumsortorder) from pg_enum;
do $$ begin for i in 1..26 loop execute format('alter type size add value %L before ''l''', i); end loop; end $$;
select array_agg(enumsortorder order by enumsortorder) from pg_enum;
-- pg_lsn
select '1/10'::pg_lsn - '0/FF', pg_wal_lsn_diff('0/0', 'FFFFFFFF/FFFFFFFF'), '0/1'::pg_lsn + 2.5, 1 + '0/1'::pg_lsn,
    '1/0'::pg_lsn - 1, pg_lsn(18446744073709551615), pg_walfile_name('1/0');
select * from pg_walfile_name_offset('2/3000005');
select min(x), max(x) from unnest('{1/0,0/FF}'::pg_lsn[]) x;
select '0/0'::pg_lsn - 1;
select 'FFFFFFFF/FFFFFFFF'::pg_lsn + 1;
select '0/0'::pg_lsn + 'NaN'::numeric;
select pg_current_wal_lsn() as before \gset
insert into t values (1, 1);
select pg_current_wal_lsn() > :'before';
select pg_is_wal_replay_paused();
-- Functions behind views.
select default_version from pg_available_extensions() where name = 'plpgsql';
select version from pg_available_extension_versions() where name = 'plpgsql';
select state, ssl, gss_enc, backend_type from pg_stat_get_activity(pg_backend_pid());
select pg_stat_get_backend_userid(i) from pg_stat_get_backend_idset() i where pg_stat_get_backend_pid(i) = pg_backend_pid();
begin;
declare c cursor for select 1;
lock t;
select name, is_holdable from pg_cursor();
select mode from pg_lock_status() where relation = 't'::regclass;
commit;
select * from pg_timezone_abbrevs() where abbrev = 'CET';
select * from pg_timezone_names() where name = 'UTC';
select setting ~ '^PostgreSQL 15' from pg_config() where name = 'VERSION';
select pg_control_version, system_identifier > 0, mxid_age('0') from pg_control_system();
select checkpoints_req >= 0, failed_count, wal_bytes > 0 from pg_stat_bgwriter, pg_stat_archiver, pg_stat_wal;
