-- skaidb and PostgreSQL 17: a database that shows version 17, with its catalogs and its rules for roles
create view older as select attstattarget from pg_attribute where attrelid = 'pg_class'::regclass and attnum = 1;
show skaidb.postgres_version;
set skaidb.postgres_version = 17;
alter database sql_postgres_version set skaidb.postgres_version = 16;
alter database sql_postgres_version set skaidb.postgres_version = 17;
\c
select current_setting('server_version_num')::int / 10000 as version, version() ~ '^PostgreSQL 17' as named;
-- a stored query keeps the columns that it was written for
select count(*) from older;
select datlocale, dathasloginevt from pg_database where datname = current_database();
select daticulocale from pg_database;
create table pair (a int, b int);
create view swapped as select a as b, a + b as c from pair p where exists (select where p.a > 0) order by p.b, p.a;
select pg_get_viewdef('swapped');
create role v17_admin createrole;
create role v17_other;
set role v17_admin;
create role v17_readers;
create role v17_ann;
alter role v17_other login;
grant v17_other to v17_ann;
create role v17_maker createdb;
grant v17_readers to v17_ann with inherit false, set true;
reset role;
grant v17_other to v17_ann with set false;
select roleid::regrole::text, member::regrole::text, grantor = 10 as by_superuser, admin_option, inherit_option, set_option
from pg_auth_members where member::regrole::text like 'v17%' order by 1, 2;
select r, pg_has_role('v17_ann', r, 'usage') as usage, pg_has_role('v17_ann', r, 'set') as set
from unnest('{v17_readers,v17_other}'::name[]) r;
set session authorization v17_ann;
set role v17_other;
set role v17_readers;
reset session authorization;
revoke admin option for v17_readers from v17_admin;
revoke admin option for v17_readers from v17_admin cascade;
select pg_has_role('v17_ann', 'v17_readers', 'member');
create table t (id int primary key);
set role v17_ann;
reindex table t;
reset role;
grant maintain on t to v17_ann;
select privilege_type from pg_class, aclexplode(relacl) where relname = 't' and grantee = 'v17_ann'::regrole;
set role v17_ann;
reindex table t;
analyze t;
begin;
lock t;
commit;
table t;
reset role;
drop table t;
drop role v17_ann, v17_readers, v17_other, v17_admin;
-- OPEN names a bound cursor, so a recursive call can open it again
create function levels(n int) returns int language plpgsql as $$
declare
    below cursor for select n - 1 as rest where n > 0;
begin
    for r in below loop
        return 1 + levels(r.rest);
    end loop;
    return 0;
end $$;
select levels(3);
do $$ declare c cursor for select 1; begin raise notice '%', c; end $$;
-- RESET cannot weaken a transaction that has begun to read
begin isolation level serializable, read only;
select 1;
savepoint s;
reset transaction_isolation;
rollback to s;
set transaction_read_only to default;
rollback to s;
select current_setting('transaction_isolation'), current_setting('transaction_read_only');
rollback;
-- but a program of 0.4.0 keeps both
set skaidb.compatibility_level = 10;
do $$ declare c cursor for select 1; begin raise notice '%', c; end $$;
begin read only;
select 1;
reset transaction_read_only;
show transaction_read_only;
rollback;
