-- skaidb: the event log. regress/cluster/event_log.py has restores, nodes and log lines.
create temp table seen as select coalesce(max(id), 0) as id from skaidb.events;
create function pg_temp.news(out category text, out command text, out objects text,
    out statement text) returns setof record language sql as $$
    with new as (select * from skaidb.events
                 where id > (select id from seen) and pid = pg_backend_pid()),
         noted as (update seen set id = greatest(id, (select max(id) from new)))
    select category, command, objects, statement from new order by id $$;

create table t (id int primary key, v int);
insert into t values (1, 1), (2, 1);
create index on t (v);
alter table t add w int check (w > 0);
comment on table t is 'kept';
create role el_user password 'swordfish' createdb;
grant select on t to el_user;
alter role el_user set work_mem = '8MB';
create schema s create table a (i int) create view b as select * from a;
drop schema s cascade;
vacuum full t;
select * from pg_temp.news() order by command, statement;

-- An event names the objects of all of its statement's changes.
create table parent (i int) partition by list (i);
create table part partition of parent for values in (1);
alter table t alter v type bigint;
select * from pg_temp.news() order by command desc, objects;
drop table parent;
select objects from pg_temp.news();

-- Failures, rollbacks, temporary objects and statements without effect leave nothing.
create unique index on t (v);
alter table t add unique (v);
create table if not exists t ();
create temp table scratch (i int primary key);
drop table scratch;
begin;
drop table t;
rollback;
do $$ begin drop table t; raise exception 'no'; end $$;
select * from pg_temp.news();

-- A transaction keeps those of its statements that are committed.
begin;
create table first (i int);
savepoint s;
drop table t;
rollback to s;
insert into t values (3, 3);
do $$ begin
    begin
        create table lost (i int);
        raise exception 'no';
    exception when others then
        execute format('alter role el_user password %L', 'swordfish');
    end;
end $$;
select count(*) from pg_temp.news();
commit;
create procedure tidy() language plpgsql as $$ begin
    truncate first;
    commit;
    drop table t;
    rollback;
end $$;
call tidy();
select * from pg_temp.news() order by command;

-- Statements that change rows as well as definitions.
create sequence q;
alter sequence q restart with 5 increment 2;
create materialized view m as select * from t;
refresh materialized view m;
reindex table concurrently t;
alter table first alter i type bigint;
select command, statement from pg_temp.news() order by command;

grant create on schema public to el_user;
set role el_user;
create table mine ();
select count(*) from skaidb.events;
reset role;
select usename = session_user as login, rolname, datname = current_database() as here,
       application_name, client is not null as client, restore_to < time as before
from skaidb.events where pid = pg_backend_pid() order by id desc limit 1;
grant pg_monitor to el_user;
set role el_user;
select count(*) from skaidb.events e where e::text like '%swordfish%';
set log_statement = 'all';
set log_lock_waits = on;
reset role;
drop owned by el_user;
drop role el_user;
select category, command, objects from skaidb.events
where pid = pg_backend_pid() order by id desc limit 1;
