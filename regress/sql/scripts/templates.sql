-- CREATE DATABASE ... TEMPLATE.
\pset format unaligned
\set home :DBNAME
select oid, datname, datistemplate, datallowconn, datacl from pg_database where datname ~ '^template[01]$' order by 1;
drop database template0;
create role tp_user createdb;
create database tp_model connection limit 9;
alter database tp_model set work_mem = '9MB';
comment on database tp_model is 'not copied';
\c tp_model
create type mood as enum ('low', 'high');
create table item (id serial primary key, gone int, moods mood[] unique, body text);
insert into item (moods, body) values ('{low}', repeat('ab', 600000)), ('{high}', '');
alter table item drop gone, add later int default 4;
create table line (item int references item on delete cascade) partition by hash (item);
create table line0 partition of line for values with (modulus 1, remainder 0);
insert into line values (1), (1), (2);
create view sizes as select id, moods, length(body), later from item;
create materialized view frozen as select count(*) from line;
create sequence unused start 5;
alter default privileges grant select on tables to tp_user;
\c :home
set role tp_user;
create database tp_copy template tp_model;
reset role;
alter database tp_model is_template true allow_connections false;
drop database tp_model;
set role tp_user;
create database tp_copy template tp_model;
create database tp_copy template tp_model;
reset role;
-- pg_dump and test runners update the catalog.
begin;
update pg_database d set datconnlimit = d.datconnlimit + 1, datallowconn = 'true' where datname like 'tp\_%';
select datname, datistemplate, datallowconn, datconnlimit from pg_database where datname like 'tp\_%' order by 1;
rollback;
prepare mark as update pg_catalog.pg_database set datistemplate = $2 where datname = $1;
set role tp_user;
execute mark('tp_copy', true);
reset role;
begin read only;
execute mark('tp_copy', true);
rollback;
execute mark('tp_model', false);
do $$ declare n text := 'tp_model'; begin
    update pg_database set datconnlimit = 3 where datname = n;
    raise notice '%', found;
end $$;
drop database tp_model;
\c tp_copy
select datdba::regrole, datistemplate, datconnlimit, shobj_description(oid, 'pg_database'), current_setting('work_mem')
from pg_database where datname = 'tp_copy';
insert into item (moods) values ('{}');
insert into item (moods) values ('{low}');
select * from sizes order by id;
delete from item where id = 1;
select *, nextval('unused') from line, frozen;
create table fresh ();
select relname, relowner::regrole, relacl from pg_class where relname in ('item', 'fresh') order by 1;
create database tp_again template tp_copy;
\c tp_again
select last_value from item_id_seq;
\c :home
drop database tp_copy;
drop database tp_again;
drop role tp_user;
