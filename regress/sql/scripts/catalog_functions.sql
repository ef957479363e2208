-- Functions about visibility, comments, privileges and indexes.
\pset format unaligned
create schema hidden;
create table t (id int primary key, a text check (a <> ''), b int);
create table hidden.t (id int);
create type hidden.e as enum ('x');
create index t_b on t (b desc) include (a);
create sequence q;
select pg_table_is_visible('t'::regclass), pg_table_is_visible('hidden.t'::regclass), pg_table_is_visible('t_pkey'::regclass),
  pg_table_is_visible(1259), pg_table_is_visible('information_schema.tables'::regclass), pg_table_is_visible(0),
  pg_type_is_visible('hidden.e'::regtype), pg_type_is_visible(23), pg_type_is_visible(0), pg_function_is_visible(870), pg_function_is_visible(0);
set search_path = hidden, public;
select pg_table_is_visible('public.t'::regclass), pg_table_is_visible('hidden.t'::regclass), pg_type_is_visible('hidden.e[]'::regtype);
reset search_path;

comment on table t is 'table';
comment on column t.a is 'column';
comment on index t_pkey is 'index';
comment on constraint t_pkey on t is 'key';
comment on constraint t_a_check on t is 'check';
comment on type hidden.e is 'type';
comment on schema hidden is 'schema';
select obj_description('t'::regclass), obj_description('t'::regclass, 'pg_type'), col_description('t'::regclass, 2),
  col_description('t'::regclass, 3), obj_description('t_pkey'::regclass, 'pg_class'),
  obj_description('hidden.e'::regtype, 'pg_type'), obj_description('hidden'::regnamespace, 'pg_namespace');
select conname, obj_description(oid, 'pg_constraint') from pg_constraint where conrelid = 't'::regclass order by 1;

create role catalog_functions_guest;
comment on role catalog_functions_guest is 'role';
select shobj_description('catalog_functions_guest'::regrole, 'pg_authid'), pg_get_userbyid(10), pg_get_userbyid(1);
alter table hidden.t owner to catalog_functions_guest;
select r, has_table_privilege(r, 't', 'select'), has_table_privilege(r, 'hidden.t', 'INSERT with grant option, delete'),
    has_table_privilege(r, 'pg_class', 'select'), has_table_privilege(r, 'pg_authid', 'select'),
    has_column_privilege(r, 't', 'a', 'update'), has_column_privilege(r, 't', 9::int2, 'update'),
    has_sequence_privilege(r, 'q', 'usage'), has_schema_privilege(r, 'public', 'usage'), has_schema_privilege(r, 'hidden', 'create'),
    has_database_privilege(r, current_database(), 'connect'), has_database_privilege(r, current_database(), 'create'),
    has_function_privilege(r, 'lower(text)', 'execute'), has_type_privilege(r, 'hidden.e', 'usage'),
    has_tablespace_privilege(r, 'pg_default', 'create'), pg_has_role(r, 'catalog_functions_guest', 'member'), pg_has_role(r, 'postgres', 'usage')
  from unnest(array['postgres', 'catalog_functions_guest']::name[]) r order by 1;
select has_table_privilege('t', 'truncate'), has_table_privilege(0::oid, 'select'), has_table_privilege('public', 't', 'select');
select has_table_privilege('t', 'execute');
select has_table_privilege('t', '');
select has_table_privilege('missing', 'select');
select has_table_privilege('nobody', 't', 'select');
select has_column_privilege('t', 'missing', 'select');
select has_sequence_privilege('t', 'usage');
select has_schema_privilege('missing', 'usage');
select has_database_privilege('missing', 'connect');
select has_server_privilege('missing', 'usage');
select k, acldefault(k::"char", 10) from unnest('{r,s,d,n,T,c}'::text[]) k order by k collate "C";
select * from aclexplode('{=Tc/postgres,postgres=r*w/postgres}') order by 2, 3;

select p, pg_index_column_has_property('t_b', 1, p), pg_index_column_has_property('t_b', 2, p), pg_index_has_property('t_b', p),
    pg_indexam_has_property(403, p), pg_indexam_has_property(405, p)
  from unnest('{asc,desc,nulls_first,orderable,returnable,clusterable,can_unique,other}'::text[]) p order by p collate "C";
select pg_relation_is_updatable('t', false), pg_relation_is_updatable('q', false), pg_relation_is_publishable('t'),
  pg_relation_is_publishable('pg_class'), pg_get_replica_identity_index('t'), pg_partition_root('t'),
  (select count(*) from pg_partition_ancestors('t')), pg_tablespace_location(1663);
select n[0], n[2], n[3] = '', n[64], n[-1], n[null], pg_typeof(n[0]) from (values ('_ab'::name)) v (n);
select * from pg_options_to_table('{a=1,b,c=x=y}') order by 1;
select catcode, barelabel, count(*), min(word collate "C") from pg_get_keywords() group by 1, 2 order by 1, 2;
select pg_get_function_arguments(oid), pg_get_function_identity_arguments(oid), pg_get_function_result(oid)
  from pg_proc where proname in ('jsonb_set_lax', 'concat_ws', 'bool_and') order by proname;
drop table t, hidden.t;
drop type hidden.e;
drop schema hidden;
drop sequence q;
drop role catalog_functions_guest;
