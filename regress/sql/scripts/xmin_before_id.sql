-- skaidb: own rows have the transaction's id as xmin, also if that was read before the id
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only
set client_min_messages = warning;
create table t (id int primary key, n int);
create temp table scratch (id int primary key);
create function own(x xid) returns bool language sql
    as 'select x = pg_current_xact_id()::xid and x::text = (txid_current() % 4294967296)::text';
begin;
insert into t values (1);
select xmin as seen from t \gset
select own(xmin), xmin = :'seen' from t;
commit;
select xmin = :'seen' from t;
begin;
update t set n = 1 returning xmin as seen \gset
select own(xmin), xmin = :'seen' from t;
commit;
begin;
update t set n = 2;
select count(ctid) from t;
select own(xmin) from t;
commit;
do $$ declare x xid; begin
    update t set n = 3 returning xmin into x;
    raise warning '%', own(x);
end $$;

create function remember() returns trigger language plpgsql
    as $$ begin perform set_config('test.xmin', old.xmin::text, false); return new; end $$;
create trigger remember before update on t for each row execute function remember();
begin;
insert into t values (2);
update t set n = 4 where id = 2;
select own(current_setting('test.xmin')::xid);
commit;

insert into scratch values (0);
begin;
insert into scratch values (1);
savepoint s;
delete from scratch;
select pg_current_xact_id() as id \gset
rollback to s;
select id, own(xmin) from scratch order by id;
commit;
select id from scratch where xmin = :'id'::xid8::xid;

-- A transaction that only reads gets no id.
begin;
select count(xmin) from t;
select pg_current_xact_id_if_assigned() is null;
commit;

-- A program of 0.5.0 does not wait for an id that it has not asked for.
set skaidb.compatibility_level = 11;
begin;
insert into t values (3) returning xmin as seen \gset
select pg_current_xact_id()::xid = :'seen';
commit;
