-- Creating, altering and dropping functions and procedures, and how the
-- catalogs show them.
create schema rd;
set search_path = rd;
create table item (id int primary key, name text, price numeric, note text);
create type mood as enum ('sad', 'ok');

create function add(a int, b int default 1) returns int language sql immutable strict
  as 'select a + b';
create function add(text, variadic rest text[]) returns text language sql cost 5
  as $$select $1 || array_to_string(rest, '')$$;
create function split(x item.name%type, out head text, inout n int default 2) language plpgsql
  stable security definer set search_path = rd, "A b" set work_mem = '1MB'
  as $$begin head := left(x, n); end$$;
create function listed(m mood default 'ok') returns table (id int, name text) language sql
  rows 7 parallel safe as 'select id, name from item';
create function first(anyarray) returns anyelement language sql as 'select $1[1]';
create procedure store(n int, out total bigint) language sql
  as 'insert into item values (n); select count(*) from item';
create function twice(n int) returns int return n * 2 + $1;
create function price_of(key int) returns numeric begin atomic
  select price from item where id = key;
end;
create function nothing() returns void begin atomic end;
create function late(n int) returns int begin atomic select 1; return n; end;

select p.oid::regprocedure, p.oid::regproc, prokind, provolatile, proparallel, proisstrict,
       prosecdef, proretset, procost, prorows, pronargs, pronargdefaults, prorettype::regtype,
       proargmodes, proargnames, provariadic::regtype, proconfig, pg_function_is_visible(p.oid),
       pg_get_expr(proargdefaults, 0)
from pg_proc p where pronamespace = 'rd'::regnamespace order by p.oid;
select pg_get_function_arguments(oid), pg_get_function_identity_arguments(oid),
       pg_get_function_result(oid)
from pg_proc where pronamespace = 'rd'::regnamespace order by oid;
select pg_get_functiondef(oid) from pg_proc
where pronamespace = 'rd'::regnamespace and proname <> 'late' order by oid;
select routine_name, routine_type, data_type, external_language, security_type, is_null_call
from information_schema.routines where routine_schema = 'rd' order by 1, 3;
select parameter_name, parameter_mode, data_type, udt_name, parameter_default
from information_schema.parameters where specific_name ~ '^(split|listed)_'
  and specific_schema = 'rd' order by 1;
select to_regproc('twice'), to_regproc('add'), to_regprocedure('add(int,int)'),
       to_regprocedure('add(int)'), 'rd.first'::regproc;
select 'add'::regproc;

\df
\sf listed

-- Invalid definitions.
create function add(x int, y int) returns int language sql as 'select 1';
create or replace function add(x int, b int default 1) returns int language sql as 'select 1';
create or replace function add(a int, b int) returns int language sql as 'select 1';
create or replace function add(a int, b int) returns text language sql as $$select ''$$;
create or replace procedure add(a int, b int) language sql as '';
create function bad(a int default 1, b int) returns int language sql as 'select 1';
create function bad(a int, a text) returns int language sql as 'select 1';
create function bad(variadic a int) returns int language sql as 'select 1';
create function bad(variadic a int[], b int) returns int language sql as 'select 1';
create function bad(a int default true) returns int language sql as 'select 1';
create function bad(out a int default 1) language sql as 'select 1';
create function bad(a nosuch) returns int language sql as 'select 1';
create function bad(a int) returns anyelement language sql as 'select 1';
create function bad(out a int) returns text language sql as 'select 1';
create function bad() returns trigger language sql as 'select 1';
create function bad() returns int language sql as 'select nosuch from item';
create function bad() returns int language sql as 'select name from item';
create function bad() returns int language sql as 'selec 1';
create function bad() returns int language sql rows 5 as 'select 1';
create function bad() returns int language nosuch as 'select 1';
create function bad() returns int as 'select 1';
create function bad() returns int language sql as 'select 1' return 1;
create function bad(x anyelement) returns int return 1;
create function bad() returns void begin atomic create table t (a int); end;
create function bad() returns int begin atomic select nosuch; end;
create procedure bad() language sql strict as '';
set check_function_bodies = off;
create function unchecked() returns int language sql as 'select nosuch';
reset check_function_bodies;

-- ALTER and COMMENT.
alter function add(int, int) volatile called on null input set work_mem = '2MB' cost 3;
comment on function add(int, int) is 'adds';
create or replace function add(a int, b int default 2) returns int language sql as 'select a - b';
select obj_description('add(int,int)'::regprocedure, 'pg_proc');
alter function split(text, int) reset all security invoker;
select prosecdef, proconfig from pg_proc where oid = 'split'::regproc;
alter function add rename to plus;
alter function twice rename to unchecked;
alter function unchecked(int) rename to twice;
alter function late rename to twice;
alter procedure twice(int) rename to other;
alter procedure store(int, bigint) rename to keep;
alter routine keep(int) set schema public;
drop function public.keep(int);
drop procedure public.keep;

-- Privileges and owners.
create role regress_rd;
grant usage, create on schema rd to regress_rd;
revoke execute on all functions in schema rd from public;
grant execute on function twice(int) to regress_rd;
select has_function_privilege('regress_rd', 'twice(int)', 'execute'),
       has_function_privilege('regress_rd', 'late(int)', 'execute');
select routine_name, privilege_type, is_grantable from information_schema.routine_privileges
where grantee = 'regress_rd';
alter function nothing owner to regress_rd;
set role regress_rd;
drop function twice;
alter function twice stable;
create function mine() returns int language sql leakproof as 'select 1';
create function mine() returns int language sql as 'select 1';
reset role;
drop role regress_rd;
drop owned by regress_rd;
select to_regproc('mine'), to_regproc('nothing');
drop role regress_rd;

-- Dependencies.
alter table item add constraint small check (twice(id) < 100);
create sequence counter;
create function stock(n int default twice(1)) returns void begin atomic
  insert into item (id, name) values (twice(n), nextval('counter'));
end;
create view doubled as select twice(id) from item;
select routine_name, table_name from information_schema.routine_table_usage
where routine_schema = 'rd' order by 1;
select table_name, column_name from information_schema.routine_column_usage
where routine_name = 'price_of' order by 2;
select routine_name, sequence_name from information_schema.routine_sequence_usage
where routine_schema = 'rd';
select table_name from information_schema.view_routine_usage where table_schema = 'rd';
select constraint_name from information_schema.check_constraint_routine_usage
where constraint_schema = 'rd';
drop function twice;
drop function twice cascade;
create function twice(n int) returns int return n * 2;
create function all_items() returns setof item language sql as 'select * from item';
alter table item add column extra int default 1;
alter table item drop column extra;
drop function all_items;

-- Temporary routines are ordinary objects of the session.
create function pg_temp.own(a int default 3) returns int language sql as 'select a';
select pg_temp.own(), to_regproc('own');
begin;
drop function pg_temp.own;
rollback;
select pg_temp.own(4);
discard temp;
select pg_temp.own();

truncate item;
drop type mood;
alter table item drop column price;
alter table item drop column note;
drop table item;
begin;
drop table item cascade;
create function brief() returns int return 1;
select to_regproc('price_of'), to_regproc('brief');
rollback;
select to_regproc('price_of'), to_regproc('brief');
drop function if exists nosuch(int, text), nosuch.f(), add(nosuch);
drop function nosuch;
drop function lower(text);
drop function twice, late(int);
drop schema rd cascade;
reset search_path;
