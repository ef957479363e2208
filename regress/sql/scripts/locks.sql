-- Advisory locks and LOCK TABLE within one session.
create table lk_job (id int primary key, state text);
insert into lk_job select g, 'new' from generate_series(1, 50) g;
create view lk_held as
  select classid, objid, objsubid, mode from pg_locks
  where locktype = 'advisory' and pid = pg_backend_pid();

select pg_advisory_lock(-1), pg_advisory_lock_shared(-1), pg_try_advisory_lock(7, -8);
select pg_advisory_lock(null::bigint) is null, pg_try_advisory_lock(1, null);
select * from lk_held order by 1, 2, 3, 4;
select pg_advisory_unlock_shared(7, -8), pg_advisory_unlock(7, -8), pg_advisory_unlock(7, -8);
select pg_advisory_unlock_all();
select count(*) from lk_held;

-- Keys from names.
select n, hashtext(t), hashtextextended(t, 0), hashtextextended(t, -5000000000)
from generate_series(0, 26) n, left('migrations of the schéma now', n) t order by n;

-- A queue worker locks only the rows that it gets.
begin;
select id from (select id from lk_job order by id offset 0) j
  where pg_try_advisory_xact_lock(id) limit 1;
select count(*) from lk_held;
rollback;
begin;
select count(*) from (select id from lk_job where pg_try_advisory_xact_lock(id) limit 2) j;
select count(*) from lk_held;
rollback;
begin read only;
select pg_advisory_xact_lock(3), pg_advisory_lock(3);
commit;
select * from lk_held;
select pg_advisory_unlock(3);

-- The holder of a table lock can do everything to its table.
lock lk_job;
begin;
lock table only lk_job, lk_job in access exclusive mode nowait;
select mode from pg_locks where relation = 'lk_job'::regclass order by 1;
create unique index lk_job_state on lk_job (state, id);
alter table lk_job add column tries int not null default 0 check (tries >= 0);
alter table lk_job alter id type bigint;
update lk_job set tries = 1 where id < 4;
select count(*), sum(tries) from lk_job;
truncate lk_job;
insert into lk_job values (1, 'done');
commit;
select * from lk_job;
select count(*) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid();

create sequence lk_sequence;
create temp table lk_temp (n int);
begin;
lock lk_temp;
savepoint s;
lock lk_sequence;
rollback to s;
lock lk_job_state;
rollback to s;
lock lk_nothing;
rollback;
select pg_blocking_pids(pg_backend_pid()), pg_blocking_pids(0);
drop view lk_held;
drop table lk_job, lk_temp;
drop sequence lk_sequence;
