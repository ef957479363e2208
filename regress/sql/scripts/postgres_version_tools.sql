-- skaidb and PostgreSQL 17: what subscribers, monitors and administrators of version 17 rely on
alter database sql_postgres_version_tools set skaidb.postgres_version = 17;
\c
\pset format unaligned
\pset tuples_only on
-- A subscriber lists the tables of all its publications at once.
create table plain (id int primary key, gone int, v text, twice int generated always as (id * 2) stored);
alter table plain drop column gone;
create table whole (id int primary key, v text) partition by range (id);
create table piece partition of whole default;
create publication by_root for table whole with (publish_via_partition_root);
create publication by_leaf for table whole, plain;
create publication listed for table plain (id) where (id > 0);
select p.pubname, t.relid::regclass, t.attrs, pg_get_expr(t.qual, t.relid)
from (select (pg_get_publication_tables(variadic array_agg(pubname::text))).* from pg_publication) t
join pg_publication p on p.oid = t.pubid order by 1, 2;
select relid::regclass::text from pg_get_publication_tables(variadic array['by_leaf']) order by 1;
select relid::regclass from pg_get_publication_tables('by_root');
select * from pg_get_publication_tables(variadic array['by_root', 'missing']);
select slot_name from pg_create_logical_replication_slot('v17_slot', 'pgoutput', failover => true);
insert into plain (id) values (1);
select string_agg(chr(get_byte(data, 0)), '') from pg_logical_slot_peek_binary_changes('v17_slot', null, null,
    'proto_version', '4', 'publication_names', 'by_leaf', 'streaming', 'parallel', 'origin', 'any');
select count(*) from pg_logical_slot_peek_binary_changes('v17_slot', null, null,
    'proto_version', '4', 'publication_names', 'by_leaf', 'origin', 'some');
select pg_drop_replication_slot('v17_slot');
create extension pg_stat_statements;
select max(shared_blk_read_time + shared_blk_write_time + local_blk_read_time) from pg_stat_statements;
-- A membership does not outlive its grantor.
create role tools_group;
create role tools_admin;
create role tools_deputy;
create role tools_member;
grant tools_group to tools_admin with admin true;
grant tools_group to tools_deputy with admin true granted by tools_admin;
grant tools_group to tools_member granted by tools_deputy;
drop role tools_deputy;
drop owned by tools_deputy;
select r, pg_has_role(r, 'tools_group', 'member') from unnest('{tools_admin,tools_deputy,tools_member}'::name[]) r;
drop role tools_member, tools_deputy, tools_admin, tools_group;
