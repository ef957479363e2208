-- A missing schema is not taken for the database of that name where PostgreSQL
-- accepts the statement, nor under the empty search path of a dump.
\set VERBOSITY sqlstate
\set home :DBNAME
create database sql_ledger;
\c sql_ledger
create table t (id int primary key, n int);
insert into t values (1, 1);
create index i on t (n);
create view v as select 1 as one;
create materialized view m as select 1 as one;
create sequence s;
create policy p on t using (true);
create trigger g before update on t for each row execute function suppress_redundant_updates_trigger();
\c :home
set client_min_messages = warning;
select to_regclass('sql_ledger.t');
alter table if exists only sql_ledger.t drop constraint if exists t_pkey;
alter table if exists sql_ledger.t rename n to k;
alter table if exists sql_ledger.t rename to u;
alter table if exists sql_ledger.v alter one set default 2;
alter index if exists sql_ledger.i rename to j;
alter sequence if exists sql_ledger.s restart 7;
drop policy if exists p on sql_ledger.t;
drop trigger if exists g on sql_ledger.t;
drop rule if exists "_RETURN" on sql_ledger.v;
drop index if exists sql_ledger.i;
drop view if exists sql_ledger.v;
drop materialized view if exists sql_ledger.m;
drop sequence if exists sql_ledger.s;
drop table if exists sql_ledger.t;
delete from :home.sql_ledger.t;
set search_path = '';
insert into sql_ledger.t values (2, 2);
do $$
declare
    command text;
begin
    foreach command in array array['truncate %s', 'alter table %s drop n', 'drop table %s'] loop
        begin
            execute format(command, 'sql_ledger.t');
        exception when invalid_schema_name or undefined_table then
        end;
    end loop;
end $$;
\c sql_ledger
select relname from pg_class where relnamespace = 'public'::regnamespace order by 1;
select t.*, nextval('s'), polname, tgname from t, pg_policy, pg_trigger;
\c :home
drop database sql_ledger with (force);
