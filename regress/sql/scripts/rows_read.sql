-- skaidb: inequalities under ANY and ALL, WITH queries with several references, and
-- correlated joins under LIMIT read only the rows that they need.
create table t (id int primary key, a bigint, v text, c varchar(9), d date, n numeric, plain int);
insert into t select i, i, to_char(i, 'FM0000'), to_char(i, 'FM0000'), date '2000-01-01' + i, i, i
from generate_series(1, 4000) i;
create index on t (a);
create index on t (v);
create index on t (c);
create index on t (d);
create index on t (n);
analyze t;
-- Runs a statement, and returns the rows of its top step and its number of full scans.
create function run(query text, out rows int, out full_scans int) language plpgsql as $$
declare
    plan json;
begin
    execute 'explain (analyze, format json) ' || query into plan;
    rows := plan #>> '{0,Plan,Actual Rows}';
    full_scans := regexp_count(plan::text, '"Seq Scan"');
end $$;
\pset format unaligned
select r.*, q from unnest(array[
    'id > any (array[3990, 3995])',
    'id >= all (array[3990, 3995])',
    'a < any (array[3, null, 5])',
    'a <= all (array[3, 5])',
    'a <= all (array[3, null])',
    'id > any (''{}'')',
    'v > any (array[''3990'', ''3995''])',
    'c < all (array[''0003'', ''0005''])',
    'd < any (array[date ''2000-01-05''])',
    'n > all (array[3990.5, 7])',
    'id < any (array[3]) or a > all (array[3998])',
    'id > any (select a from t where id in (3990, 3995))',
    'v <= all (select v from t where id in (3, 5))',
    'id > any (array(select id from t where id in (3990, 3995)))',
    'id > all (array(select id from t where id in (3990, 3995)))'
    ]) with ordinality s (q, i), run('select * from t where ' || q) r order by i;
prepare above (int[]) as select * from t where id > any ($1);
select * from run('execute above (''{3990,3995}'')');
select * from run('execute above (''{3999}'')');
select * from run('update t set plain = plain where id > all (array[3990, 3995]) returning id');
-- The least value depends on the collation.
create table words (w text collate "en-x-icu");
create index on words (w);
insert into words values ('a'), ('B'), ('c'), ('D');
select w from words where w > any (array['a', 'D']) order by w;
select w from words where w >= all (select w from words) order by w;
select r.*, q from unnest(array[
    'select * from w where id = 5 union all select * from w where a = 6',
    'select * from w x, w y where x.id = 5 and y.id = 6',
    'select * from w x join w y on y.id = x.a where x.id = 5',
    'select * from w x join w y on x.id = y.a where y.id < 5',
    'select * from w x left join w y on y.id = x.a where x.id = 5',
    'select * from w where id = (select a from w where id = 5)',
    'select * from w where id > 5 union all select * from w where id > 6 order by id desc limit 1',
    'select * from w where id = any (array[1, 2]) union all select * from w where v > ''3990''',
    'select * from w x join (select * from w where plain > 0) y on y.id = x.a where x.id = 5',
    'select * from (select * from w where plain > 0 union all select * from w where plain > 1) s where id = 5',
    'select * from w x where id = 5 and exists (select from w y where y.id = x.a)',
    'select max(id) from w where id > 5 union all select min(id) from w where id > 5',
    '(select * from w where id > 5 order by id limit 1) union all select * from w where id = 1',
    -- These need nearly all rows, so the references share one scan.
    'select sum(a) from w where plain > 1 union all select sum(a) from w where plain > 2',
    'select * from w x, w y, w z where x.plain = y.plain and y.plain = z.plain',
    'select * from w where plain > 1 union all select * from w where plain > 2'
    ]) with ordinality s (q, i), run('with w as (select * from t) ' || q) r order by i;
select * from run('with w as materialized (select * from t) select * from w x, w y where x.id = 5 and y.id = 6');
-- Only the first lines of each cart are joined.
create table line (cart int, n int, item int, primary key (cart, n));
insert into line select i / 100, i % 100, i + 1 from generate_series(0, 3999) i;
analyze line;
do $$
declare
    plan jsonb;
begin
    execute 'explain (analyze, format json)
        select (select i.v from line l join t i on i.id = l.item where l.cart = g order by l.n desc limit 1)
        from generate_series(0, 39) g' into plan;
    raise notice 'items read: %',
        jsonb_path_query_array(plan, 'strict $.** ? (@."Relation Name" == "t")."Actual Rows"');
end $$;
