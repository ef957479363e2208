-- What CREATE FUNCTION checks: the names of arguments, and a body under its SET clauses.
\set VERBOSITY sqlstate
\pset format unaligned
\pset tuples_only on
create table account (id int primary key, owner text);
insert into account values (1, 'ann');

-- Each pair of modes with one name, in both languages.
do $$
declare
    x text;
    y text;
    kind text;
    body text;
    refused text;
begin
    foreach kind in array '{function,procedure}'::text[] loop
        foreach body in array array['sql as ''select 1 from nowhere''', 'plpgsql as ''begin end'''] loop
            refused := '';
            foreach x in array '{in,out,inout,variadic}'::text[] loop
                foreach y in array '{in,out,inout,variadic}'::text[] loop
                    begin
                        execute format('create %s f(out z int, %s a int[], %s a int[]) language %s', kind, x, y, body);
                        raise exception 'accepted';
                    exception when invalid_function_definition then
                        refused := refused || format(' %s/%s', x, y);
                    when raise_exception or undefined_table then
                    end;
                end loop;
            end loop;
            insert into account select max(id) + 1, format('%s %s:%s', kind, split_part(body, ' ', 1), refused) from account;
        end loop;
    end loop;
end $$;
select owner from account where id > 1 order by id;
delete from account where id > 1;
create function f(id int) returns table (id int) language plpgsql as 'begin end';
create function f(variadic id int[]) returns table (id int) language plpgsql as 'begin end';
create function f() returns table (id int, id int) language plpgsql as 'begin end';
create function f() returns table (id int, id int) language sql as 'select 1, 2';
create function by_sql(n int) returns table (n int) language sql as 'select n + 1';
create function by_standard(out n int, n int) return n + 2;
create function by_variable(n int) returns int language plpgsql as 'declare n int := 5; begin return n + by_variable.n; end';
select by_sql(n => 1), by_standard(n => 1), by_variable(1);

-- A body is checked under its SET clauses.
create schema app;
create table app.item (id int);
create type app.mood as enum ('ok');
create function f() returns bigint language sql set search_path = '' as 'select count(*) from account';
create function f() returns int language sql set work_mem = '1MB' as 'select owner from account';
create procedure p() language sql set work_mem = '1MB' as 'select nothing from account';
create function f() returns int language plpgsql set search_path = public as 'declare m mood; begin return 1; end';
create function f() returns int language plpgsql set search_path = app as 'declare a account%rowtype; begin return 1; end';
create function f() returns date language sql set datestyle = 'iso, mdy' as $$ select '31/1/2020'::date $$;
create function day() returns date language sql set datestyle = 'iso, dmy' as $$ select '31/1/2020'::date $$;
create function items() returns bigint language sql set search_path = app as 'select count(*) from item';
create function mood() returns text language plpgsql set search_path = app as $$ declare m mood := 'ok'; begin return m; end $$;
create function app.down(int) returns int language sql set search_path = app as 'select case when $1 > 0 then down($1 - 1) else 0 end';
select day(), items(), mood(), app.down(2), current_setting('search_path'), current_setting('datestyle');
begin;
set local search_path = public, app;
create function public.in_block() returns int language sql set search_path = app as 'select 1';
show search_path;
commit;
show search_path;

-- These are not checked.
create function unchecked() returns int language sql set check_function_bodies = off as 'select nothing';
create function any_type(anyelement) returns int language sql set search_path = app as 'select nothing';
create function standard() returns bigint set search_path = '' return (select count(*) from account);
alter function items set search_path = '';
set check_function_bodies = off;
create function later() returns int language sql set search_path = app as 'select id from missing';
create function later_pl() returns int language plpgsql set search_path = app as 'declare m missing; begin return 1; end';
