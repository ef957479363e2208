-- information_schema, and the system views that list objects by name.
\pset format unaligned
create schema s;
create type s.mood as enum ('ok');
create type s.pair as (x int, y varchar(3)[]);
create domain s.amount as numeric(8,2) default 0 not null check (value >= 0);
create domain s.small as s.amount;
create table s.p (a int, b text, primary key (a, b), u int unique, gone int);
alter table s.p drop gone;
create table s.c (
  id bigint generated always as identity (start 5 increment 2) primary key, n serial,
  name varchar(20) not null default 'x' collate "C", f real, at timestamp(3), span interval day to hour,
  m s.mood, ms s.mood[], tags text[], cost s.amount, little s.small, bits bit(3), a int, b text,
  twice int generated always as (a * 2) stored, check (a > 0 and b <> ''),
  foreign key (b, a) references s.p (b, a) on delete cascade deferrable,
  constraint to_u foreign key (n) references s.p (u) match full on update set null);
create view s.v as select c.id, p.u, 1.5::numeric(3,1) as k from s.c join s.p on p.a = c.a;
create sequence s.q as smallint cycle;
create index on s.c (lower(name));

select schema_name, schema_owner from information_schema.schemata where schema_name in ('s', 'pg_catalog') order by 1;
select table_catalog = current_database(), table_name, table_type, is_insertable_into, is_typed
  from information_schema.tables where table_schema = 's' order by 2;
select table_schema, table_type from information_schema.tables where table_name in ('pg_class', 'columns') order by 1;
select jsonb_strip_nulls(to_jsonb(c)) - array['table_catalog', 'udt_catalog', 'domain_catalog', 'collation_catalog']
  from information_schema.columns c where table_schema = 's' order by table_name, ordinal_position;
select attribute_name, ordinal_position, data_type, attribute_udt_name, numeric_precision
  from information_schema.attributes where udt_schema = 's' order by 2;
select domain_name, data_type, numeric_precision, numeric_scale, domain_default, udt_schema, udt_name
  from information_schema.domains where domain_schema = 's' order by 1;
select object_name, object_type, collection_type_identifier, data_type, udt_name, dtd_identifier, numeric_precision
  from information_schema.element_types where object_schema = 's' order by 1, 3;
select column_name, dependent_column from information_schema.column_column_usage where table_schema = 's';
select domain_name, column_name from information_schema.column_domain_usage where table_schema = 's' order by 1;

select regexp_replace(constraint_name, '^\d+_\d+_', ''), table_name, constraint_type, is_deferrable, initially_deferred, enforced, nulls_distinct
  from information_schema.table_constraints where table_schema = 's' order by 2, 1;
select constraint_name, table_name, column_name, ordinal_position, position_in_unique_constraint
  from information_schema.key_column_usage where table_schema = 's' order by 1, 4;
select constraint_name, table_name, column_name from information_schema.constraint_column_usage where table_schema = 's' order by 1, 3;
select constraint_name, table_name from information_schema.constraint_table_usage where table_schema = 's' order by 1;
select constraint_name, unique_constraint_schema, unique_constraint_name, match_option, update_rule, delete_rule
  from information_schema.referential_constraints where constraint_schema = 's' order by 1;
select check_clause from information_schema.check_constraints where constraint_schema = 's' order by check_clause collate "C";
select constraint_name, domain_name from information_schema.domain_constraints where domain_schema = 's';

select table_name, view_definition, check_option, is_updatable from information_schema.views where table_schema = 's';
select view_name, table_name from information_schema.view_table_usage where view_schema = 's' order by 2;
select table_name, column_name from information_schema.view_column_usage where view_schema = 's' order by 1, 2;
select sequence_name, data_type, numeric_precision, start_value, minimum_value, maximum_value, increment, cycle_option
  from information_schema.sequences where sequence_schema = 's' order by 1;
select grantor, grantee, privilege_type, is_grantable, with_hierarchy
  from information_schema.role_table_grants where table_name = 'p' order by 3;
select column_name, count(*) from information_schema.column_privileges where table_name = 'p' group by 1 order by 1;
select grantee, object_name, object_type, is_grantable from information_schema.usage_privileges where object_schema = 's' order by 2, 1;
select routine_schema, routine_type, data_type, is_deterministic from information_schema.routines where routine_name = 'initcap';
select ordinal_position, parameter_mode, parameter_name, data_type
  from information_schema.parameters where specific_name = 'pg_options_to_table_2289' order by 1;
select count(*) from information_schema.triggers;
select * from information_schema._pg_expandarray(array['a', 'b']) order by n;
select (information_schema._pg_expandarray(indkey)).n from pg_index where indexrelid = 's.p_pkey'::regclass order by 1;

select attname::information_schema.sql_identifier, information_schema._pg_truetypid(a, t),
    information_schema._pg_numeric_scale(information_schema._pg_truetypid(a.*, t.*), information_schema._pg_truetypmod(a.*, t.*))
  from pg_attribute a join pg_type t on t.oid = atttypid where attrelid = 's.c'::regclass and attname in ('cost', 'id') order by 1;

select * from pg_tables where schemaname = 's' order by 2;
select * from pg_views where schemaname = 's';
select * from pg_indexes where schemaname = 's' order by 3;
select * from s.q;
select nextval('s.q');
select q.last_value, is_called from s.q;
select * from pg_sequences where schemaname = 's' order by 2;
begin;
alter sequence s.q restart 9;
select last_value, is_called from s.q;
rollback;
select pg_sequence_last_value('s.c');
select rolname, rolsuper, rolcanlogin, rolpassword, oid from pg_roles where oid = 10;
select usename, usesysid, passwd from pg_user where usename = 'postgres';
set client_min_messages = warning;
drop schema s cascade;
