-- Event triggers: definitions, firing, and what they learn of a command.
\pset format unaligned
create table audit (n serial, line text);
create function announce() returns event_trigger language plpgsql as $$
begin raise notice '% %', tg_event, tg_tag; return; end $$;
create function plain() returns int language sql as 'select 1';
create function bad(int) returns event_trigger language plpgsql as 'begin end';
create function bad() returns event_trigger language sql as 'select 1';
select announce();
select * from pg_event_trigger_ddl_commands();
select * from pg_event_trigger_dropped_objects();
select pg_event_trigger_table_rewrite_oid();
select pg_event_trigger_table_rewrite_reason();
create event trigger x on lunch execute function announce();
create event trigger x on sql_drop execute function plain();
create event trigger x on sql_drop execute function nothing();
create event trigger x on sql_drop when colour in ('red') execute function announce();
create event trigger x on sql_drop when tag in ('red') execute function announce();
create event trigger x on sql_drop when tag in ('drop role') execute function announce();
create event trigger x on table_rewrite when tag in ('drop table') execute function announce();
create event trigger x on sql_drop when tag in ('drop table') and tag in ('drop view')
  execute function announce();
create event trigger b on ddl_command_start when tag in ('create table', 'COMMENT')
  execute function announce();
create event trigger b on sql_drop execute function announce();
create event trigger a on ddl_command_end execute function announce();
comment on event trigger a is 'all commands';
select evtname, evtevent, evtfoid::regproc, evtenabled, evttags,
  obj_description(oid, 'pg_event_trigger') from pg_event_trigger order by 1;
create table t (a int);
create table t (a int);
truncate t;
do 'begin create view v as select 1; drop view v; end';
alter event trigger a disable;
alter event trigger b enable replica;
comment on table t is 'silent';
set session_replication_role = replica;
comment on table t is 'announced';
alter event trigger b enable;
alter event trigger a enable always;
comment on table t is null;
reset session_replication_role;
alter event trigger a rename to b;
alter event trigger a rename to c;
drop event trigger a;
drop function announce;
drop function announce cascade;

-- An error undoes the command and the trigger's writes.
create function veto() returns event_trigger language plpgsql as $$
begin
  insert into audit (line) values (tg_tag);
  if to_regclass('forbidden') is not null or to_regclass('t') is null then
    raise 'vetoed';
  end if;
end $$;
create event trigger veto on ddl_command_end execute function veto();
insert into t values (1);
create table forbidden (a int);
drop table t;
alter table t rename to forbidden;
create index concurrently t_a on t (a);
begin;
create view v as select 1;
rollback;
select to_regclass('forbidden'), * from t;
select line from audit order by n;
drop event trigger veto;
drop table t;

create function commands() returns event_trigger language plpgsql as $$
declare r record;
begin
  for r in select * from pg_event_trigger_ddl_commands() loop
    raise notice '%: % % in %, %', r.command_tag, r.object_type, r.object_identity,
      r.schema_name, pg_describe_object(r.classid, r.objid, r.objsubid);
  end loop;
end $$;
create function drops() returns event_trigger language plpgsql as $$
declare r record;
begin
  for r in select * from pg_event_trigger_dropped_objects()
    where object_identity !~ 'pg_toast|RI_Con'
    order by object_type collate "C", object_identity collate "C" loop
    raise notice '% %: % % % % % % % %', r.object_type, r.object_identity, r.objsubid,
      r.original, r.normal, r.is_temporary, r.schema_name, r.object_name,
      r.address_names, r.address_args;
  end loop;
end $$;
create function rewrites() returns event_trigger language plpgsql as $$
begin
  raise notice 'rewriting % for %', pg_event_trigger_table_rewrite_oid()::regclass,
    pg_event_trigger_table_rewrite_reason();
end $$;
create event trigger commands on ddl_command_end execute function commands();
create event trigger drops on sql_drop execute function drops();
create event trigger rewrites on table_rewrite execute function rewrites();
create schema s create table e (a int) create view "E v" as select * from e;
create table s.t (id serial primary key, a int unique check (a > 0), b int default 1);
create table if not exists s.t ();
create table s.u (t int references s.t);
create table s.copy as select 1 as a;
create index i on s.t (b);
alter index s.i rename to j;
alter table s.t add c int;
alter table s.t add d float8 default random();
alter table s.t alter c type bigint;
alter table s.t rename c to cc;
alter table s.t rename constraint t_a_check to positive;
alter table s.t add unique (cc);
alter table s.t drop b;
alter table s.t drop constraint positive;
alter table s.t alter d drop default;
alter table s.t alter d drop not null;
comment on column s.t.a is 'x';
grant select on s.t to public;
revoke usage on schema s from public;
alter default privileges in schema s revoke select on tables from public;
create type s.mood as enum ('ok');
alter type s.mood add value 'fine';
create type s.pair as (a int);
create domain s.d as int check (value > 0);
create function s.f(s.mood, text) returns bool language sql as 'select true';
create or replace function s.f(s.mood, text) returns bool language sql as 'select false';
create procedure s.p(int) language sql as '';
create operator s.## (leftarg = s.mood, rightarg = text, function = s.f);
create cast (varchar as s.mood) with inout;
create trigger g before update on s.t for each row
  execute function suppress_redundant_updates_trigger();
create policy p on s.t using (a > 0);
create materialized view s.m as select 1 as a;
refresh materialized view s.m;
create sequence s.q;
alter sequence s.q restart;
alter table s.copy set schema public;
alter view s."E v" rename a to b;
alter type s.pair add attribute b int;
comment on type s.mood[] is 'x';
comment on index s.t_pkey is 'x';
create table k (a int primary key, b int not null check (b > 0));
create unique index k_b on k (b);
alter table k drop constraint k_pkey, add primary key using index k_b;
alter index k_b rename to k_key;
alter table k drop b;
create index concurrently k_a on k (a);
drop index concurrently k_a;
create temp table scratch (a int);
select * from pg_identify_object('pg_class'::regclass, 's.t'::regclass, 2);
select * from pg_identify_object('pg_class'::regclass, 's."E v"'::regclass, 0);
select * from pg_identify_object('pg_class'::regclass, 0, 0);
select * from pg_identify_object('pg_type'::regclass, 23, 0);
select * from pg_identify_object_as_address('pg_proc'::regclass, 's.f'::regproc, 0);
drop table scratch, copy;
drop table if exists nothing;
drop table s.t cascade;
drop table s.e cascade;
drop type s.mood cascade;
drop schema s cascade;
drop event trigger commands, drops, rewrites;
