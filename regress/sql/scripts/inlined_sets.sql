-- skaidb: a set-returning SQL function keeps its privileges, policies, names and types when it
-- becomes a subquery. PostgreSQL checks the privileges of such a body even if it never runs.
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only on
create role sets_reader;
create role sets_owner;
create schema other;
grant usage on schema other to public;
create table t (id int primary key, owner text, hidden int);
create table other.t (id int);
create table secret (id int primary key);
insert into t values (1, 'sets_reader', 1), (2, 'sets_owner', 0), (3, null, 0);
insert into other.t values (10);
insert into secret values (7);
grant select (id, owner) on t to sets_reader;
grant select on t, secret to sets_owner;
grant select on other.t to public;
create function ids() returns setof int language sql stable as 'select id from t';
create function fixed() returns setof int language sql stable begin atomic select id from t; end;
create function whole() returns setof t language sql stable as 'select * from t';
create function secrets() returns setof int language sql stable as 'select id from secret';
create function closed() returns setof int language sql stable as 'select 1';
revoke execute on function closed from public;
create function calls_closed() returns setof int language sql stable as 'select * from closed()';
create view of_ids as select * from ids();
create view of_secrets as select * from secrets();
create view of_closed as select * from closed();
create view lent as select * from secret;
alter view of_ids owner to sets_owner;
grant select on of_ids, of_secrets, of_closed, lent to public;
create function borrowed() returns setof int language sql stable as 'select * from lent';
create function as_owner() returns bigint language sql stable security definer
    as 'select sum(i) from ids() i';
alter function as_owner owner to sets_owner;
prepare all_secrets as select * from secrets();
prepare if_allowed as select case when has_table_privilege('secret', 'select')
    then (select * from secrets()) else 0 end;
prepare all_ids as select sum(ids) from of_ids;
execute all_secrets;
execute if_allowed;
execute all_ids;

-- The body has the privileges of the caller, also inside a view.
set role sets_reader;
select sum(i) from ids() i;
select id from whole();
select * from of_secrets;
select * from of_closed;
select * from calls_closed();
select * from borrowed();
execute all_secrets;

-- A call that does not run needs no privileges on its tables.
execute if_allowed;
select count(*) from t where id > 0 or id in (select * from calls_closed());
reset role;

-- A quoted body follows the search path, and a standard body does not.
set search_path = other, public;
execute all_ids;
select sum(i) from fixed() i;
reset search_path;
create temp table t as select 20 as id;
select * from of_ids;
select sum(i) from fixed() i;
drop table pg_temp.t;
execute all_ids;

-- The policies are those of the caller, and come before its conditions.
alter table t enable row level security;
create policy own on t using (owner = current_user);
execute all_ids;
set role sets_reader;
execute all_ids;
select as_owner(), * from ids() i where 1 / (i - 2) < 0;
set row_security = off;
select * from ids();
reset row_security;
reset role;

-- A policy may call a function that reads its table, if the recursion ends.
create function own_ids() returns setof int language sql stable as 'select id from t where id = 1';
alter policy own on t using (case when id = 1 then true else id - 1 in (select * from own_ids()) end);
set role sets_reader;
select id from t order by 1;
reset role;
alter policy own on t using (case when current_user = 'sets_owner'
    then id + 4 in (select * from secrets()) else id = 1 end);
set role sets_reader;
select id from t;
set role sets_owner;
select id from t;
reset role;

-- Changes of the function and of its tables take effect.
create or replace function secrets() returns setof int language sql stable as 'select -id from secret';
execute all_secrets;
insert into secret select * from secrets() returning id;

-- The results get the declared precision and length.
create table narrow (v varchar(2), n numeric(3, 1), c char(3));
create function fitted(varchar) returns setof narrow language sql stable as $$select $1, 1.234, 'x'::bpchar$$;
insert into narrow select * from fitted('a') returning v, n, octet_length(c);
insert into narrow select * from fitted('abc');

-- The body sees neither the caller's columns nor its transition tables.
create function echo(id int) returns setof int language sql stable as 'select id';
select e from t, echo(id + 10) e order by 1;
create function report() returns trigger language plpgsql as $$
begin
    raise notice '%', (select max(s) from secrets() s);
    return null;
end $$;
create trigger report after insert on other.t referencing new table as secret execute function report();
insert into other.t values (99);
drop owned by sets_reader, sets_owner;
drop role sets_reader, sets_owner;
