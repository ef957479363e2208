-- skaidb: the forms that query builders write use keys. query_rewrites.sql has the answers.
create table t (id int primary key, a int, v varchar(9), j jsonb);
insert into t select i, i / 2, i, jsonb_build_object('k', i) from generate_series(1, 4000) i;
create index on t (a);
create index on t (v);
create index t_lower on t (lower(v));
create index on t using gin (j);
create type state as enum ('new', 'open', 'done');
alter table t add s state, add parent int;
update t set s = 'open', parent = id where id < 9;
create index t_open on t (id) where s in ('new', 'open');
create index on t (parent) where parent is not null;
analyze t;
create function above(int) returns setof t language sql stable as 'select * from t where a > $1';
create function five() returns text language plpgsql stable as 'begin return 5; end';
-- Runs a query, and returns its distinct scans and sorts.
create function steps(query text) returns text language plpgsql as $$
declare
    line text;
    found_steps text[];
begin
    for line in execute 'explain (analyze, costs off) ' || query loop
        found_steps := found_steps
            || substring(line from '(Seq Scan|Copy Scan|Function Scan|Partial|Sort|t_\w+)');
    end loop;
    return (select string_agg(distinct s, ', ') from unnest(found_steps) s);
end $$;
\pset format unaligned
select steps(q), q from unnest(array[
    'select * from t where not (a <> 3 or a is null)',
    'select * from t where (id < 3999) = false',
    'select * from t where case when a = 3 then 1 else 0 end = 1',
    'select * from t where v = coalesce(''3'', v)',
    'select * from t where case when 3 is null then true else a = 3 end',
    'select * from t where v = five() or a = five()::int',
    'select * from t order by case when false then v end, case when true then id end limit 1',
    'select a, sum(id) from t group by a having a = 3',
    'select * from t where exists (select from t o where o.a = t.id and o.id = 8) = true',
    'select * from t where id = 1 or exists (select from t o where o.a = t.id and o.id = 8)',
    'select * from t where exists (select from t where id = 0)',
    'select * from t where (id, a) = (select id, a from t where id = 8)',
    'select * from t where (id, a) in (values (2, 1), (4, 2))',
    'select * from t where (a, id) > ((select 1999), (select 1))',
    'select * from t where a > 0 and (a > 1 and exists (select from (values (8)) s (i) where i = id))',
    'with p as (select 8 as i) select * from t, p where i is null or id = i',
    'select * from (select id, jsonb_object_keys(j) from t) s where id = 8',
    'select * from t where v ~ ''^399''',
    'select * from t where s = ''open''',
    'select * from t where id = 9 or parent = 3',
    'select jsonb_object_keys(j) from t order by id limit 1',
    'select max(id) from (select id from t union all select a from t) s',
    'select sum(id) from (select id from t union all select a from t) s',
    'select * from t where id < any (array[3, 5])',
    'select * from t where a > all (select a from t where id in (1, 3990))',
    'select * from t where id <= any (select a from t where id = 8)',
    'select * from t order by a = null, id limit 1',
    'select * from (select lower(v) l, count(*) over (partition by lower(v)) from t) s where l = ''3''',
    'select * from above(0) where id = 8',
    'select * from above(0) order by id limit 1',
    'select * from t where j @? ''$.k ? (@ == 3)''',
    'select * from t where j @> any (array[jsonb ''{"k": 3}''])']) with ordinality s (q, n) order by n;
select steps('with recursive r(n) as (select 0 union all
    select (select min(a) from t where a > n) from r where n < 30) select * from r');
explain (costs off) select exists (select from t group by j);
-- the table is scanned once, though the outputs read the left side
explain (costs off) select l.id, s.total from t l left join lateral (select r.a, l.a + r.id as total from t r) s on s.a = l.id;
