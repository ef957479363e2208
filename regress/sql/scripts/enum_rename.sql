-- Stored expressions keep their values when labels are renamed or swapped.
create type er as enum ('a', 'b', 'z');
create type er_pair as (n int, x er);
create type er_range as range (subtype = er);
create domain er_late as er default 'b' check (value <> 'a');
create view er_view as select 'a'::er x, '{a,b}'::er[] xs, '(1,b)'::er_pair p;
create temp view er_outer as select x from er_view where x = 'a';
create table er_t (id int primary key, x er default 'a' check (x in ('a', 'z')),
  xs er[] default '{b,a}', p er_pair default row(1, 'a'), r er_range default '[a,b]',
  d er_late, t text default 'a'::er);
create unique index er_first on er_t ((id % 10)) where x = 'a';
alter type er rename value 'a' to 'c';
table er_view;
table er_outer;
insert into er_t (id) values (1) returning *;
select 'b'::er_late;
select 'c'::er_late;
select 'a'::er;
alter type er rename value 'b' to 'a';
alter type er rename value 'c' to 'b';
table er_view;
table er_outer;
insert into er_t (id) values (2) returning *;
insert into er_t (id, x) values (3, 'a');
insert into er_t (id) values (11) on conflict do nothing;
insert into er_t (id, x) values (11, 'z');
select id from er_t where x = 'b' order by id;
select 'a'::er_late;
select 'b'::er_late;
truncate er_t;
create table er_copy (like er_t including all);
insert into er_t (id) values (1) returning *;
insert into er_copy (id) values (1) returning *;
drop view er_outer, er_view;
drop table er_t, er_copy;
drop domain er_late;
drop type er_range, er_pair, er;
