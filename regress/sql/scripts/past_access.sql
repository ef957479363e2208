-- skaidb: a snapshot of the past gives no access that a role has lost.
\set VERBOSITY sqlstate
\pset tuples_only on
\pset format unaligned
create role pa_reader;
create table staff as select 'pa_reader'::text as name;
create function is_staff() returns bool language sql stable as
    'select current_user in (table staff)';
create table by_query as select 1 as n;
create table by_function as select 2 as n;
create table by_column (n int primary key, holder text, note text) partition by hash (n);
create table by_column_0 partition of by_column for values with (modulus 1, remainder 0);
insert into by_column values (3, 'pa_reader', 'old'), (4, 'pa_reader', 'old'), (5, 'other', '');
alter table by_query enable row level security;
alter table by_function enable row level security;
alter table by_column enable row level security;
create policy p on by_query using (current_user in (table staff));
create policy p on by_function using (is_staff());
create policy p on by_column using (holder = current_user);
create table vault as select 6 as n, true as shown;
create view barrier with (security_barrier) as select n from vault where shown;
create view personal as select n from vault where current_user in (table staff);
create view plain as select n, shown from vault;
create function lend() returns setof int language sql security definer as
    'select n from vault where exists (table staff)';
grant select on staff, by_query, by_function, by_column, barrier, personal, plain to pa_reader;
-- A timestamp of the cluster may be slightly ahead of the gateway's clock.
select pg_sleep(0.05);
select clock_timestamp() as before, pg_sleep(0.05) \gset
begin as of system time :'before';
select pg_export_snapshot() as exported \gset
commit;

-- Changes that do not decide about access.
update by_column set note = 'new' where n = 3;
delete from by_column where n = 4;
set role pa_reader;
begin as of system time :'before';
select * from by_query, by_function, barrier, personal, lend();
select n, note from by_column order by n;
commit;
reset role;

delete from staff;
update by_column set holder = 'other';
set role pa_reader;
select * from by_query as of system time :'before';
select * from by_column as of system time :'before';
select * from personal as of system time :'before';
copy (select * from by_query as of system time :'before') to stdout;
\set ON_ERROR_ROLLBACK on
begin as of system time :'before';
table by_function;
select lend();
copy by_query to stdout;
declare c cursor for table by_query;
rollback;
\set ON_ERROR_ROLLBACK off
begin isolation level repeatable read;
set transaction snapshot :'exported';
create temp table loot as table by_query;
rollback;
reset role;
update vault set shown = false;
set role pa_reader;
select * from barrier as of system time :'before';
select * from plain, staff as of system time :'before';
reset role;
select * from by_query, barrier as of system time :'before';

-- The owner of a routine may offer the past.
create function recall(timestamptz) returns bool language sql security definer as
    'select shown from vault as of system time $1';
set role pa_reader;
select recall(:'before');
reset role;

-- A name does not lead to the past of another table.
alter table by_query rename to retired;
alter table by_function rename to by_query;
select * from retired as of system time :'before';
select * from by_query as of system time :'before';
drop owned by pa_reader;
drop role pa_reader;
