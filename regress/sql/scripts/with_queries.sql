-- WITH, recursion and set operations.
create table link (src int, dst int, primary key (src, dst));
insert into link values (1, 2), (1, 3), (2, 4), (3, 4), (4, 1), (5, 6);
with k as (select gen_random_uuid() u) select a.u = b.u from k a, k b;
with a (x) as (select src from link), b as (select x * 2 y from a) select sum(x), sum(y) from a join b on y = x;
with unused as (select 1 / 0) select 1;
with unused as (select nosuch) select 1;
with a as (select 1), a as (select 2) select 1;
with a (x, y) as (select 1) select 1;
select src, (with m as materialized (select l.src * 10 v) select a.v + b.v from m a, m b)
  from link l where dst = 4 order by 1;
with recursive n (i) as (values (1) union all select i + 1 from n where i < 100) select sum(i) from n;
with recursive n (i) as (select 1 union all select i + 1 from n) select i from n limit 1 offset 5;
with recursive r (v) as (select 1 union select dst from link join r on src = v) select v from r order by 1;
with recursive b as (select i * 2 j from a), a (i) as (select 1 union all select i + 1 from a where i < 3)
  select j from b order by 1;
select g, (with recursive f (i, p) as (select 1, 1 union all select i + 1, p * (i + 1) from f where i < g)
  select max(p) from f) from generate_series(1, 5) g order by 1;
with recursive r (v) as (select 1 union all select dst from link, r where src = v)
  search depth first by v set ord cycle v set looped using path select * from r order by ord;
with recursive r (v) as (select 2 union all select dst from link, r where src = v and dst <> 2)
  search breadth first by v set ord cycle v set looped to 'y' default 'n' using path
  select v, ord, looped from r order by ord;
with recursive r (v) as (select 1 union all select v from r) search depth first by w set ord select 1;
-- What a recursive query may not be
with recursive r (v) as (select v from r) select 1;
with recursive r (v) as (select v from r union all select 1) select 1;
with recursive r (v) as (select 1 union all select a.v from r a, r b) select 1;
with recursive r (v) as (select 1 union all select (select v from r)) select 1;
with recursive r (v) as (select 1 union all select v from link left join r on true) select 1;
with recursive r (v) as (select 1 union all select max(v) from r) select 1;
with recursive r (v) as (select 1 union all select v + 0.5 from r) select 1;
with recursive r (v) as (select 1 union all select v from r limit 1) select 1;
-- Set operations
select src from link intersect select dst from link order by 1;
select src from link intersect all select dst from link order by 1;
select src from link except select dst from link order by 1;
select dst from link except all select src from link order by 1;
select null::int intersect select null;
select 1 union select 2 union all select 2 union all select 2.5 except all select 1 order by 1;
select count(*) from ((select distinct n from (values (16777216), (16777217)) v (n)) union all select 1::float4) s;
select * from (select src v from link union all select dst from link except select 3) s where v in (3, 4) order by 1;
select 1 except select 1, 2;
select 1 intersect select true;
select '{}'::json union select '{}';
set work_mem = '64kB';
select count(*), sum(v) from (select g % 7000 v from generate_series(1, 15000) g
  except all select g from generate_series(1, 5000) g) s;
with big as (select g, repeat('x', 50) from generate_series(1, 5000) g)
  select count(*) from big a join big b using (g);
-- NOT MATERIALIZED plans each reference separately, unless the query is volatile or recursive.
create table chain (id int primary key, next int, note text);
insert into chain select g, g + 1, 'n' || g from generate_series(1, 20) g;
create function stores_rows(query text) returns boolean language plpgsql as $$
declare line text;
begin
  for line in execute 'explain ' || query loop
    if line like '%CTE Scan%' then return true; end if;
  end loop;
  return false;
end $$;
select stores_rows('with recursive c (id) as ' || body || ' select from c a join c b using (id)'), body
  from unnest(array['(table chain)', 'not materialized (table chain)', 'not materialized (select random() from chain)',
    'not materialized (select 1 union select id from c)']) body order by body;
with chain as not materialized (select *, 100 / (id - 9) as share from chain)
  select a.share, b.note from chain a, chain b where a.id = 4 and b.id = 5;
select id, (with c as not materialized (select * from chain where id <= o.id) select count(*) from c a, c b where a.next = b.id)
  from chain o where id < 4 order by id;
with c as not materialized (select id, (select max(note) from chain where id < o.id) as note from chain o)
  update chain t set note = (select note from c where id = t.next) where id in (select id from c where note = 'n2') returning *;
create view twice as with c as not materialized (select id from chain) select a.id from c a join c b using (id);
select pg_get_viewdef('twice') like '%c AS NOT MATERIALIZED (%', count(*) from twice;
