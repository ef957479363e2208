-- Rows of one INSERT ... ON CONFLICT that have to do with each other: they are
-- judged one after the other, in their order.
create table t (id int primary key, a int unique, n int default 0);
insert into t values (8, 6), (9, 5);

-- the same key twice: what becomes of the first decides
insert into t values (1, 5), (1, 7) on conflict do nothing returning id, a;
insert into t values (2, 20), (2, 21), (2, 22) on conflict do nothing returning id, a;
insert into t values (3, 30), (3, 31) on conflict (a) do nothing;
insert into t values (4, 40), (5, 40), (5, 50) on conflict do nothing returning id, a;
select id, a from t order by id;

-- rows that meet two others, by another key than their own
insert into t values (1, 5), (1, 6) on conflict (a) do update set a = excluded.a + 10 returning id, a;
-- one gives up a value that the next one takes
insert into t values (10, 15), (11, 15) on conflict (a) do update set a = 115 returning id, a;
select id, a from t order by id;

-- the same row twice
insert into t values (1, 1), (1, 2) on conflict (id) do update set a = excluded.a;
insert into t values (60, 60), (60, 61) on conflict (id) do update set a = excluded.a;
insert into t values (60, 60), (61, 60) on conflict (a) do update set n = t.n + 1;
-- but not if WHERE lets only the last of them
insert into t values (1, 3), (1, 5), (1, 8) on conflict (id) do update set a = excluded.a
  where t.a < excluded.a returning id, a;
insert into t values (1, 77), (1, 5) on conflict (id) do update set a = excluded.a
  where t.a < excluded.a returning id, a;
insert into t values (8, 3), (8, 78), (8, 5) on conflict (id) do update set a = excluded.a
  where t.a > 1000 returning id, a;

-- DO UPDATE moves a row onto another one, or takes its value
insert into t values (1, 7) on conflict (id) do update set id = 2;
insert into t values (1, 7) on conflict (id) do update set a = 50;
insert into t values (100, 50) on conflict (a) do update set a = 40;
insert into t values (1, 7) on conflict (id) do update set id = 101 returning id, a;
begin;
insert into t values (101, 7) on conflict (id) do update set id = 2;
rollback;
begin;
insert into t values (101, 7) on conflict (id) do update set a = 50;
rollback;
select id, a from t order by id;

-- more rows than are written at once
create table many (id int primary key, n int);
insert into many select i % 100, i from generate_series(1, 5000) i on conflict do nothing;
select count(*), min(n), max(n) from many;
insert into many select i / 2, i from generate_series(400, 3000) i on conflict (id) do update set n = excluded.n;
insert into many select i, i from generate_series(0, 2999) i on conflict (id) do update set n = many.n + 1;
select count(*), sum(n) from many;

-- a target has no order
insert into many values (1, 1) on conflict (id desc) do nothing;
insert into many values (1, 1) on conflict (id asc) do nothing;
insert into many values (1, 1) on conflict (id nulls first) do nothing;
insert into many values (1, 1) on conflict (id, (n + 1) nulls last) do nothing;
-- a narrower bound implies an index's predicate, whatever the sizes of the integers
create table seat (number bigint, deck bigint);
create unique index on seat (number) where deck >= 2;
insert into seat values (7, 3);
insert into seat values (7, 4) on conflict (number) where deck > 2 do update set deck = excluded.deck returning *;
insert into seat values (7, 5) on conflict (number) where deck > 5000000000 do nothing;
insert into seat values (7, 6) on conflict (number) where deck > 0 do nothing;
