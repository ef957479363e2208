-- Role membership, SET ROLE and SET SESSION AUTHORIZATION.
create role rm_top;
create role rm_mid in role rm_top;
create role rm_ann login in role rm_mid;
create role rm_bob login noinherit in role rm_mid;
create role rm_team role rm_ann admin rm_bob;
create role rm_super superuser;
create view memberships as select r.rolname as role, m.rolname as member, admin_option from pg_auth_members a join pg_roles r on r.oid = roleid join pg_roles m on m.oid = member where m.rolname like 'rm\_%' or m.rolname = 'pg_monitor';
select * from memberships order by 1, 2;
grant rm_ann to rm_top;
grant rm_top to rm_top;
grant rm_mid to rm_ann;
grant rm_missing to rm_ann;
grant rm_top to rm_missing;
grant rm_top to public;
grant rm_top (a) to rm_ann;
grant pg_database_owner to rm_ann;
grant rm_top to pg_database_owner;
revoke rm_top from rm_ann;
grant rm_team, rm_top to rm_ann, rm_bob, rm_mid, rm_top;
grant rm_top to rm_ann with admin option granted by rm_bob;
select grantor::regrole, admin_option from pg_auth_members where roleid = 'rm_top'::regrole and member = 'rm_ann'::regrole;
revoke admin option for rm_top from rm_ann;
alter group rm_top add user rm_bob;
select groname, cardinality(grolist) from pg_group where groname like 'rm\_%' order by 1;
alter group rm_top drop user rm_bob, rm_ann;
select * from memberships order by 1, 2;
select r, pg_has_role(r, 'rm_top', 'member'), pg_has_role(r, 'rm_top', 'usage'), pg_has_role(r, 'rm_team', 'member with admin option') from unnest('{rm_ann,rm_bob,rm_super,rm_team}'::name[]) r order by 1;
-- Ownership follows inheritance.
create table owned (k int primary key);
alter table owned owner to rm_top;
set session authorization rm_ann;
select session_user, current_user, current_setting('is_superuser');
insert into owned values (1);
alter table owned add v int;
select * from information_schema.enabled_roles order by 1;
select * from information_schema.applicable_roles order by 1, 2;
grant rm_team to rm_top;
set session authorization rm_bob;
select * from owned;
select * from information_schema.administrable_role_authorizations order by 1, 2;
grant rm_team to rm_top;
grant rm_team to rm_mid granted by rm_ann;
revoke rm_team from rm_top;
grant rm_super to rm_bob;
set role rm_top;
select session_user, current_user, current_role, user, current_setting('role');
select * from owned;
create temp table mine (k int);
select tableowner from pg_tables where tablename = 'mine';
drop table mine;
set role rm_ann;
set role rm_missing;
reset all;
select current_user;
set role none;
select current_user;
-- The roles follow transactions and savepoints.
begin;
set local role rm_mid;
savepoint s;
select set_config('role', 'rm_top', true);
select current_user;
rollback to s;
select current_user;
commit;
select current_user;
begin;
set role rm_mid;
rollback;
show role;
prepare who as select current_user, (select count(*) from owned);
set role rm_top;
execute who;
reset role;
execute who;
set role rm_top;
set session authorization rm_ann;
select session_user, current_user;
discard all;
select session_user = current_user, current_setting('is_superuser'), current_setting('role');
-- A superuser that takes another role has only that role's privileges.
set role rm_team;
show is_superuser;
create role rm_no;
select * from owned;
reset role;
do $$ begin
  begin
    set local role rm_team;
    raise notice '%', current_user;
    perform from owned;
  exception when insufficient_privilege then
    raise notice '%', current_user = session_user;
  end;
end $$;
-- A stored role applies at login.
alter role rm_bob set role = rm_top;
\set first :USER
\c - rm_bob
select session_user, current_user;
set role none;
select current_user;
reset role;
select current_user;
set session authorization rm_ann;
set session authorization rm_bob;
\c - :first
begin;
grant rm_super to rm_ann;
set local session authorization rm_ann;
show is_superuser;
set local role rm_super;
show is_superuser;
rollback;
drop role rm_mid;
select * from memberships order by 1, 2;
drop table owned;
drop role rm_top, rm_ann, rm_bob, rm_team, rm_super;
