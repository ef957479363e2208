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
delete from by_column where n = 5;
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

-- A row that the role saw must still be admitted. Other rows do not matter.
create table keyed (holder text, n int, primary key (holder, n));
create table moved (n int, holder text) partition by list (holder);
create table moved_own (holder text, n int);
alter table moved attach partition moved_own for values in ('pa_reader');
create table moved_rest partition of moved default;
create table erased (n int primary key, holder text);
create table correlated (like erased);
create table tenants (like erased);
select format('insert into %s (n, holder) values (1, ''pa_reader''), (2, ''other'');
    alter table %1$s enable row level security; grant select on %1$s to pa_reader', t)
    from unnest('{keyed,moved,erased,correlated,tenants}'::text[]) t \gexec
create policy p on keyed using (holder = current_user);
create policy p on moved using (holder = current_user);
create policy p on erased using (to_jsonb(erased) ->> 'holder' = current_user);
create policy p on correlated using (n = 1 and exists (select where holder = current_user));
create policy p on tenants using (holder = current_setting('app.tenant'));
create table posts (n int primary key, gone int, score int);
insert into posts values (1, 0, 5), (2, 0, 0);
create view good as select n, score from posts p where p.score > 0;
create view nested as table good;
create view best as select n from posts order by score desc limit 1;
alter table posts drop gone;
alter table posts rename score to points;
grant select on good, nested, best to pa_reader;
select pg_sleep(0.05);
select clock_timestamp() as before, pg_sleep(0.05) \gset
delete from keyed where n = 2;
delete from moved where n = 2;
delete from correlated where n = 2;
update tenants set holder = 'third' where n = 2;
update posts set points = 6 + n;
set role pa_reader;
set app.tenant = 'pa_reader';
begin as of system time :'before';
select * from keyed, moved, erased, correlated, tenants, good, nested;
set app.tenant = 'other';
table tenants;
rollback;
select set_config('app.tenant', 'other', true), (select n from tenants) from good
    as of system time :'before';
begin as of system time :'before';
declare c cursor for table tenants;
rollback;
select * from best as of system time :'before';
reset role;
update keyed set holder = 'other';
update moved set holder = 'other';
update correlated set holder = 'other';
update erased set holder = 'other';
delete from erased;
update posts set points = 0;
set role pa_reader;
select * from keyed as of system time :'before';
select * from moved as of system time :'before';
select * from correlated as of system time :'before';
select * from erased as of system time :'before';
select * from good as of system time :'before';
select * from nested as of system time :'before';
reset role;
grant select on posts to pa_reader;
set role pa_reader;
select * from good as of system time :'before';
reset role;

-- A new row with the old key restores nothing, and a computed column may be a mask.
create table reused (n int primary key, holder text, note text);
insert into reused values (1, 'pa_reader', 'secret'), (2, 'other', '');
alter table reused enable row level security;
create policy p on reused using (holder = current_user);
create view masked as select n * shown::int as n from vault;
update vault set shown = true;
create table samples (s int, ts timestamptz, gone int, v int) with (series_key = 's');
alter table samples drop gone;
insert into samples values (1, 1000, 7), (1, 2000, 8);
create view positive as select v from samples where v > 0;
grant select, insert on reused, masked, positive to pa_reader;
select pg_sleep(0.05);
select clock_timestamp() as before, pg_sleep(0.05) \gset
delete from reused where n = 2;
insert into reused values (2, 'pa_reader', '');
update reused set note = 'new';
vacuum samples;
set role pa_reader;
select * from reused, masked, positive as of system time :'before' order by v;
reset role;
update reused set n = 3, holder = 'other' where n = 1;
update vault set shown = false;
insert into samples values (1, 1000, 1);
set role pa_reader;
insert into reused values (1, 'pa_reader', 'decoy');
select * from reused as of system time :'before';
select * from masked as of system time :'before';
select * from positive as of system time :'before';
reset role;
-- The same holds if one transaction deletes the row and reuses its key.
select pg_sleep(0.05);
select clock_timestamp() as before, pg_sleep(0.05) \gset
begin;
delete from reused where n = 1;
insert into reused values (1, 'pa_reader', 'another');
commit;
set role pa_reader;
select * from reused as of system time :'before';
reset role;
drop owned by pa_reader;
drop role pa_reader;
