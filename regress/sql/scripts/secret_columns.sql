-- A view reads the passwords in system relations with its owner's privileges.
\set VERBOSITY sqlstate
create role sql_prier password 'x';
grant create on schema public to sql_prier;
create view lent as select (select count(subconninfo) >= 0 from pg_subscription) as subscriptions,
    (select count(passwd) >= 0 from pg_shadow) as users, rolpassword is not null as has_password
    from pg_authid where rolname = 'sql_prier';
create view invoked with (security_invoker) as select subconninfo from pg_subscription;
grant select on lent, invoked to sql_prier;
set role sql_prier;
table lent;
table invoked;
select count(subname) >= 0 from pg_subscription;
select from pg_subscription where subconninfo = '';
select from pg_subscription a join pg_subscription b using (subconninfo);
select to_json(s) from pg_subscription s;
table pg_subscription;
table pg_authid;
table pg_shadow;
copy (table pg_authid) to stdout;
create table copied as table pg_authid;
create function inlined() returns setof text stable language sql as 'select rolpassword from pg_authid';
select * from inlined();
do $$ declare p text := (select max(rolpassword) from pg_authid); begin end $$;
create view own as select subconninfo from pg_subscription;
create view own_roles as select rolpassword from pg_authid;
reset role;
table own;
table own_roles;
drop owned by sql_prier;
drop role sql_prier;
