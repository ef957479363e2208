-- skaidb: released versions accept these statements, which PostgreSQL refuses.
create table t (k int);
create type pair as (a int);
create unique index pair on t (k);
create role relation_renamer;
create schema closed;
grant usage on schema closed to relation_renamer;
create table closed.t (k int);
alter table closed.t owner to relation_renamer;
set role relation_renamer;
alter table closed.t rename to u;
reset role;
drop table closed.u;
drop schema closed;
drop role relation_renamer;
