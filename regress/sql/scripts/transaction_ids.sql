-- Transaction ids and snapshots.
set client_min_messages = warning; -- for the notice about xmin, which PostgreSQL lacks
do $$begin create table first_use (n int); perform xmin from first_use; drop table first_use; end$$;
reset client_min_messages;
select s, pg_snapshot_xmin(s), pg_snapshot_xmax(s), array(select pg_snapshot_xip(s)), pg_snapshot_send(s)
from unnest('{7:7:,"40:50:40,44,44,49"}'::pg_snapshot[]) s;
select g from generate_series(39, 46) g where txid_visible_in_snapshot(g, '40:45:40,43');
select txid_snapshot_xmin(s), txid_snapshot_xmax(s), txid_snapshot_xip(s) from cast('5:9:6,8' as txid_snapshot) s;
select '9:5:'::pg_snapshot;
select '5:9:8,6'::pg_snapshot;
select '5:9:9'::txid_snapshot;
select '5:9'::pg_snapshot;

create table event (n int primary key, writer xid8 default pg_current_xact_id(),
    seen pg_snapshot default pg_current_snapshot());
insert into event values (1), (2);
copy event (n) from stdin;
3
\.
begin;
insert into event values (4);
select pg_xact_status(pg_current_xact_id()), pg_snapshot_xmin(pg_current_snapshot()) <= pg_current_xact_id(),
    pg_visible_in_snapshot(pg_current_xact_id(), pg_current_snapshot());
savepoint s;
insert into event values (5);
rollback to s;
commit;
select n, dense_rank() over (order by writer), xmin = writer::xid, pg_xact_status(writer),
    pg_visible_in_snapshot(writer, pg_current_snapshot()) from event order by n;
select a.n, b.n, pg_visible_in_snapshot(a.writer, b.seen) from event a, event b
where a.n > 1 and b.n > 1 and a.n <> b.n order by 1, 2;
select min(writer) < max(writer) from event;
update event set writer = default where n = 1 returning xmin = writer::xid;

begin;
select txid_current() as undone \gset
insert into event values (1);
rollback;
select txid_current() as idle \gset
begin isolation level serializable read only;
select txid_current() as reader \gset
commit;
create table made as select txid_current() as id;
select txid_status(:undone), txid_status(:idle), txid_status(:reader), txid_status(id), txid_status(2) from made;
select txid_status(9000000000000000000);
do $$ declare first xid8 := pg_current_xact_id(); begin
    commit;
    raise notice '% %', pg_current_xact_id() > first, pg_visible_in_snapshot(first, pg_current_snapshot());
end $$;
