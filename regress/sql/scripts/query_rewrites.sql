-- The forms that query builders write keep their answers when the planner
-- rewrites them. query_rewrite_plans.sql has the plans.
create table t (id int primary key, a int, v varchar(9), kind text, n numeric, f float8);
insert into t select i, nullif(i % 50, 7), case when i % 3 = 0 then 'x' else i::text end,
    case when i % 3 = 0 then 'word' else 'number' end, round(i % 2, i % 3),
    case when i = 2 then 'NaN'::float8 when i < 5 then i end
from generate_series(1, 1200) i;
create index on t (a);
create index on t (f) where not (a < 3 or a is null);
create table u (id bigint primary key, t int, v text);
insert into u values (1, 4, '4'), (2, 4, null), (3, null, '8'), (5000000000, 9, 'y');
analyze t, u;

-- Negations and truth tests, with NULL and NaN.
select count(*) from t where not (a < 48);
select count(*) from t where not (a <> 3 or a is null);
select count(*) from t where not (a > 1 and id > 20);
select count(*) from t where (a > 1) = false;
select count(*) from t where true <> (a > 1);
select count(*) from t where not ((a > 1) is true);
select count(*) from t where ((a > 1) is false) = false;
select count(*) from t where case when a > 1 then 1 else 0 end = 1;
select count(*) from t where case when a > 1 then 1 else 0 end = 0;
select count(*) from t where case when a > 1 then 1 else 0 end <> 1;
select count(*) from t where case when a > 1 then false else true end;
select count(*) from t where not case when a > 1 then true else false end;
select count(*) from t where not (row(a, f) is not null);
select id from t where not (f < 3) order by 1;
select id from t where f > 0 and a >= 3 order by 1;
select count(*) from t where not (kind = 'word' or v::int > 9);
select count(*) from t where exists (select from u where u.t = t.a) = false;
select count(*) from t where (a in (select u.t from u)) = false;
select count(*) from t where not ((a in (select u.t from u)) is true);

-- Optional parameters.
prepare optional(int, varchar) as select count(*) from t
    where a = coalesce($1, a) and v = coalesce($2, v);
execute optional(null, null);
execute optional(3, 'x');
prepare arms(int) as select count(*) from t
    where case when $1 = 0 then true when $1 > 0 then a = $1 end;
execute arms(0);
execute arms(3);
execute arms(null);
prepare sorted(text) as select id, case when $1 = 'a' then a end from t
    order by 2 desc, case $1 when 'id' then id end desc, id limit 2;
execute sorted('a');
execute sorted('id');
execute sorted(null);

-- HAVING.
select a, count(*) from t group by a having a in (1, 2) and min(id) > 1;
select a, count(*) from t group by rollup (a) having a is null order by 2;
select u.t, count(*) from t left join u on u.t = t.id group by 1 having u.t is null;
select v::int from t where kind = 'number' group by 1 having v::int = 4;
select count(*) from t group by n having n = 1.0;
select count(*) from t having false;

-- Subqueries that run before the scan.
select count(*) from t where exists (select from u where id = 0);
select count(*) from t where (select u.t > 0 from u where id = 3);
select id from t where (id, a) = (select u.t, u.t from u where id = 1);
select count(*) from t where (a, id) < (select id, u.t from u where id = 3);
select count(*) from t where (id, a) = (select id, u.t from u where id = 0);
select count(*) from t where (id, a) = (select id, u.t from u);
select id from t where id = 20 or exists (select from u where u.id = t.id) order by 1;
select id from t where id = 20 or exists (select from u where u.v = t.v) order by 1;
select id from t where id = 20 or exists (select from u where u.t = t.a and id = 0);
select count(*) from t where id = 4 or not exists (select from u where u.t = t.a);
select id from t where (id, a) in (values (1, 1), (2, 3), (3, 2), (7, null));
select id from t where (id, v) in (select u.t, v from u order by id limit 9 for update);
select id from t where id = 9 or (a, 4) in (select id, u.t from u) and id < 3 order by 1;
select count(*) from t where (id, a) not in (values (1, 1), (2, null));
select id from t where (a, id) > ((select 49), (select 1100)) order by a, id;
select id from t where id > 0 and (id < 9 and exists (select from (values (2), (2)) s (i) where i = a));
select count(*) from t where exists (select from (values (id)) s (i) where i = a);
select exists (select distinct kind from t order by 1), exists (select distinct kind from t offset 2);

-- A row of parameters.
with p as (select null::int as x, 5 as y)
select id, y from p, t where (x is null or a = x) and id <= y order by y, id desc limit 2;
select y, count(*) from u, (select 5 as y) p group by rollup (y) order by 1;
select u.id, y from u left join (t join (select 4 as y) p on t.id = y) on t.id = u.t order by 1;

-- Conditions above grouping sets and sets.
select * from (select a, kind, count(*) from t group by a, rollup (kind)) s where a = 1 and kind is null;
select * from (select 1 as one, count(*) from t group by rollup (a)) s where one = 2;
select * from (select id, generate_series(1, a) g from t) s where id = 3 and g = 2;

-- Sets in the select list, of which some are empty.
select id, generate_series(48, a) from t order by id limit 4 offset 1;
select id, generate_series(1, 2) g from t order by id, g desc limit 3;
select t.id, generate_series(48, p.a) from t left join t p on p.id = t.id
order by t.id desc limit 2;

-- Aggregates of UNION ALL.
create view feed as select 't' as source, id, a, v::text from t
    union all select 'u', u.id, t.a, u.v from u left join t on t.id = u.t;
select min(id), max(id), max(a) from feed;
select count(*), max(id) from feed where id < 0;
select max(a) from feed where source = 'u';
select source from feed group by 1 order by 1;
select source, grouping(source), count(*), count(a) filter (where id > 1), avg(a)
from feed group by rollup (1) order by 1;
select count(distinct a), sum(id) from feed;
select id, (select count(*) from feed where a = u.t) from u order by 1;
select count(*) from (select a, kind from t union select 1, 'word') s;
select count(a) from (select distinct a, kind from t union all select 1, 'word') s;
select sum(x) from (select v::int x from t where kind = 'number' union all select t from u) s;
begin;
delete from t where id > 1190;
insert into t values (-1, 99);
select min(id), max(a) from feed;
select source, count(*) from feed group by 1 order by 1;
rollback;

-- Set-returning functions.
create function of_a(wanted int) returns setof t language sql stable
    as 'select * from t where a = wanted';
create function numbers(most int default 9) returns table (id bigint, n int) language sql stable
    begin atomic select id, v::int from t where kind = 'number' and id <= most; end;
create function last_ids(int) returns setof int language sql stable
    as 'with s as (select id from of_a($1)) select * from s order by 1 desc limit (select $1)';
create function total(int) returns setof bigint language sql stable as 'select sum($1) from u';
create function strictly(int) returns setof int language sql stable strict as 'select 1';
create function down(n int) returns setof int language sql stable
    as 'select n union all select down(n - 1) where n > 0';
select id from of_a(3) order by id desc limit 2;
select * from numbers() where n = 4;
select * from numbers(2) with ordinality order by id limit 0;
select x, x + 1 from last_ids(2) x order by 1 desc;
select u.id, count(x), max(x) from u left join last_ids(u.t) x on true group by 1 order by 1;
select u.id, (select count(*) from of_a(u.t)) from u order by 1;
select u.id, x from u, total(u.t) x order by 1;
select * from strictly(null);
select * from down(2) order by 1 desc;
with t as (select 1) select count(*) from of_a(3);
select count(*) from of_a(3) where 1 / (a - 4) < 0;
select id from of_a(3) x for update of x;
prepare page(int, int) as select id from of_a($2) order by id limit $1;
execute page(1, 5);
update u set v = x.v from u w, of_a(w.t) x where w.id = u.id and x.id = 59 returning u.v;
create role rewrites_reader;
create view through as select id from of_a(3);
grant select on through to rewrites_reader;
set role rewrites_reader;
\set VERBOSITY terse
select count(*) from through;
reset role;
grant select on t to rewrites_reader;
alter table t enable row level security;
create policy low on t using (id < 100);
set role rewrites_reader;
select count(*) from through;
reset role;
drop owned by rewrites_reader;
drop role rewrites_reader;

-- Prefixes of regular expressions, and a partial index for one arm of an OR.
create index on t (v);
set enable_seqscan = off;
select count(*) from t where v ~ '^11';
select count(*) from t where v ~ '^11?0$';
select count(*) from t where v ~ '^11{0}2';
select count(*) from t where v ~ '^11|x';
select id from t where id = 9 or f > 0 and a >= 3 order by 1;
select id from t where id = 9 or f = 1 or f = 4 and a >= 3 order by 1;
reset enable_seqscan;

-- gin indexes under ANY and SQL/JSON paths.
create table doc (id int primary key, j jsonb);
create index on doc using gin (j);
insert into doc values (1, '{"a": 100}'), (2, '{"a": [100.0, 0]}'), (3, '[{"a": {"b": "x\n"}}]'),
    (4, '{"a": null, "q\"": true}'), (5, '100'), (6, '{"a": [{"b": 1, "c": -2}]}'), (7, null);
set enable_seqscan = off;
select id from doc where j @> any (array['{"a": 100}', null, '100']::jsonb[]) order by 1;
select id from doc where j @> any ('{}') or j ? any ('{"q\""}') order by 1;
select format('select %L, array(select id from doc where j @? %1$L order by 1) as found,
    array(select id from doc where j @@ %1$L order by 1) as matched', p)
from unnest(array['$.a == 1e2', '$.a == -0.0', '100 == $', 'strict $.a[*] == 100',
    '$.a ? (@.b == "x\n")', '$.a == null && $."q\"" == true', '$.a == 0 || $.a > 5',
    '!($.a == 100)', '$.* == 100', '$.** ? (@ == 1)', '$.a.size() == 2',
    'exists($.a ? (@.b == 1).c ? (@ == -2))', '$.a.b ? ($.a.c == -2)',
    '$.a == (-100).abs()', '($.a == 1) is unknown']) p \gexec
reset enable_seqscan;

-- Inequalities with ANY and ALL.
\pset format unaligned
\pset tuples_only on
select format('select %L, (select count(*) from t where a %1$s)', c),
    format('select count(*) from t where id = 1 or a %s', c)
from (select concat_ws(' ', op, list) from unnest(array['< any', '>= any', '<= all', '> all']) op,
    unnest(array['(''{9,3,20}''::int8[])', '(''{3,null}'')', '(''{}'')', '(select u.t from u)',
        '(select id from u where id < 9)', '(select u.t from u where id = 0)']) list) s (c)
order by c \gexec
select count(*) from t where not (a < any ('{3,null}')) or a > all (null);
select count(*) from t where not (a > all (select u.t from u));
select count(*) from t where id < any (select u.t from u where id = 3);
select count(*) from t where id < any (select u.t from u);
select count(*) from t where f < any ('{2,NaN}') and n >= all ('{{0.5},{1.00}}');
select count(*) from t where v > all (select v from u where v < 'a');
select count(*) from t where a > all (select u.t + 0.5 from u where u.t > 0);
select count(*) from t where id > 0 or a > all (select 1 / (id - 3) from u);
select count(*) from t where a > all (select 1 / (id - 3) from u);

-- EXISTS with GROUP BY.
select exists (select sum(id) from t where a is null group by a order by 1),
    exists (select count(*) from t where id = 0 group by a),
    exists (select from t where id = 0 group by rollup (a)),
    exists (select from t where id = 0 group by ()),
    exists (select from t group by kind offset 2), exists (select from t group by kind limit 0),
    exists (select from t group by kind having count(*) = 1),
    exists (select from t group by generate_series(1, -id));
select id from u where not exists (select v, (select max(t.a)) from t where a = u.t group by id limit 1);
select id from u where id < 4 and exists (select from t where id = u.t and v::int > 0 group by a) order by 1;
select u.t, exists (select sum(u.id) from t where a = u.t group by kind) from u group by 1 order by 1;

-- A condition goes below a window only if it keeps whole partitions.
create view tens as select a, a / 10 as ten, count(*) over (partition by a / 10) from t;
select distinct count from tens where ten = 1;
select distinct count from tens where ten is null;
select distinct count from tens where ten = 9;
select distinct count from tens where ten = 9 or a = 11;
select distinct c, d from (select upper(kind) k, count(*) over (partition by upper(kind)) c,
    count(*) over () d from t) s where k = 'WORD';

-- Sort keys that are always NULL.
prepare nearest(int) as select id, abs(a - $1) from t order by 2, id desc limit 2;
execute nearest(null);
execute nearest(3);
select distinct a + null from t order by 1;
select id from t order by concat(kind, null) desc, id limit 1;
select id, generate_series(id, null) from t order by 2, 1 limit 3;

-- Enums compare by their rank, also after a label is put between others.
create type level as enum ('low', 'high');
alter type level add value 'medium' before 'high';
create table alarm as select id, (enum_range(null::level))[id % 7 / 2] l from t;
select format('select %L, count(*) from alarm where %1$s', c)
from unnest(array['l = ''medium''', 'l <> ''high''', 'l < ''high''', '''medium'' <= l', 'l > ''medium''',
    'l in (''low'', ''high'')', 'l not in (''low'', ''medium'')', 'l not in (''low'', null)']) c \gexec
