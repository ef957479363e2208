-- skaidb and PostgreSQL 17: which generated columns an UPDATE computes again
\set VERBOSITY terse
\pset format unaligned
set client_min_messages = warning;
-- After a label is renamed, g shows whether it was computed again.
create type state as enum ('old');
create function first_of(a state, b int) returns state immutable language sql as 'select a';
create function pass() returns trigger language plpgsql as 'begin return new; end';
create table owners (id int primary key);
insert into owners select generate_series(1, 12);
create table t (id int primary key, s state default 'old', n int default 0,
  owner int references owners on update cascade on delete set null,
  g text generated always as (s) stored, h text generated always as (first_of(s, owner)) stored,
  twice int generated always as (2 * n) stored);
insert into t (id, owner) select id, id from owners;
create table p (id int, s state default 'old', n int, g text generated always as (s) stored) partition by range (id);
create table p1 partition of p for values from (0) to (10);
create table p2 (g text generated always as (s) stored, n int, s state, id int);
alter table p attach partition p2 for values from (10) to (20);
insert into p (id) values (1), (2), (3), (11), (12);
alter type state rename value 'old' to 'new';
update t set n = 1 where id = 1 returning *;
update t set s = s where id = 2 returning *;
update t set g = default where id = 3 returning *;
update t set id = 40, (n, owner) = (select 4, 4) where id = 4;
insert into t (id) values (5) on conflict (id) do update set n = 5;
insert into t (id) values (6) on conflict (id) do update set s = excluded.s;
merge into t using (values (7), (20)) v (id) on t.id = v.id when matched then update set n = 7
  when not matched then insert (id) values (v.id);
-- The assignments of all actions count.
merge into t using (values (8)) v (id) on t.id = v.id when matched and n = 0 then update set n = 8
  when matched then update set s = s;
update owners set id = 90 where id = 9;
delete from owners where id = 10;
update t set n = o.id from owners o where o.id = t.id and o.id = 11;
create trigger pass before update on t for each row execute function pass();
alter table t disable trigger pass;
update t set n = 12 where id = 12;
select * from t order by id;
update p set n = 1;
update p set id = 13 where id = 3;
update p set s = s where id = 12;
select * from p order by id;
create trigger pass before update on p1 for each row execute function pass();
update p set n = 2 where id in (1, 11);
select * from p order by id;

-- Only the child generates the column. The leader can run a change by key.
create table parent (id int, a int, n int);
create table child (g int generated always as (a * 2) stored, primary key (id)) inherits (parent);
alter table parent add g int;
insert into child (id, a) values (1, 1);
update parent set g = 7 returning *;
update parent set n = 1 returning *;
update child set n = 2 where id = 1 returning *;
insert into child (id) values (1) on conflict (id) do update set n = 3 returning *;
merge into parent using (select) v on true when matched then update set g = g + 1;
select * from child;
update parent set g = default returning *;
update parent set g = 9, a = 2 returning *;
update child set a = 3 where id = 1 returning *;

-- A large value stays with its row.
create table large (id int primary key, n int, size int, g text generated always as (repeat('ab', size)) stored);
insert into large values (1, 0, 1500000);
update large set n = 1 where id = 1;
update large set n = 2;
select n, md5(g) from large;
update large set id = 2;
select id, md5(g) from large;
update large set size = size + 1;
select length(g) from large;
