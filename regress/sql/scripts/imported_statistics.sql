-- skaidb: imported statistics follow their transaction, as in PostgreSQL 18, and those that are not kept are reported
\pset format unaligned
\pset tuples_only
create table t (id int primary key, a int, b int, tags int[], during int4range) with (autovacuum_enabled = off);
create function import(name text, fraction real, relation text = 't', schema text = 'public') returns boolean
  return pg_restore_attribute_stats('schemaname', schema, 'relname', relation, 'attname', name, 'inherited', false,
                                    'null_frac', fraction);
create view shown as select tablename, attname, null_frac from pg_stats where tablename in ('t', 'fresh', 'scratch') order by 1, 2;
select import('a', 0.5);
begin;
select import('a', 0.25), import('b', 0.25);
table shown;
rollback;
table shown;
begin;
select pg_clear_attribute_stats('public', 't', 'a', false);
table shown;
rollback;
select 1 / (import('a', 0.75)::int - 1);
table shown;
-- Savepoints and exception blocks
begin;
select import('a', 0.125);
savepoint s;
select import('a', 0.25), import('b', 0.25);
rollback to s;
table shown;
select import('b', 0.375);
release s;
do $$ begin perform import('b', 1); raise exception 'undo'; exception when others then null; end $$;
commit;
\connect
table shown;
-- A restore in one transaction creates the table too.
begin;
create table fresh (a int) with (autovacuum_enabled = off);
insert into fresh values (1);
select pg_restore_relation_stats('schemaname', 'public', 'relname', 'fresh', 'reltuples', 1::real), import('a', 0.5, 'fresh');
commit;
\connect
table shown;
-- The later of ANALYZE and an import counts.
begin;
select import('a', 0.25, 'fresh');
analyze fresh;
commit;
select null_frac from shown where tablename = 'fresh';
begin;
insert into fresh values (2);
analyze fresh;
select import('a', 0.25, 'fresh');
commit;
select null_frac from shown where tablename = 'fresh';
create temporary table scratch (a int);
select import('a', 0.5, 'scratch', 'pg_temp');
begin;
select import('a', 0.25, 'scratch', 'pg_temp');
rollback;
select null_frac from shown where tablename = 'scratch';
-- PostgreSQL keeps the following ones.
create index doubled on t ((a * 2));
create table child () inherits (t);
select pg_restore_relation_stats('schemaname', 'public', 'relname', 'doubled', 'reltuples', 5::real);
select import('expr', 0.5, 'doubled');
select pg_restore_attribute_stats('schemaname', 'public', 'relname', 't', 'attname', 'a', 'inherited', true, 'null_frac', 1::real);
select pg_restore_attribute_stats('schemaname', 'public', 'relname', 't', 'attname', 'tags', 'inherited', false, 'null_frac', 0.5::real,
  'most_common_elems', '{1}'::text, 'most_common_elem_freqs', '{0.5,0.5,0.5,0}'::real[]);
select pg_restore_attribute_stats('schemaname', 'public', 'relname', 't', 'attname', 'during', 'inherited', false, 'null_frac', 0.5::real,
  'range_empty_frac', 0::real, 'range_length_histogram', '{1,2}'::text);
select * from shown where tablename = 't';
