-- Every kind of join gives one answer, whatever its method and its order.
create table item (id int primary key, a int, b bigint, day date, name varchar(9), tags int[], span int4range, doc jsonb);
create index on item (a, b desc);
create index on item (day);
create index on item using gin (tags);
create index on item using gin (doc);
create index on item using gist (span);
insert into item select g, nullif(g % 301, 7), nullif(g % 13, 5), date '2024-01-01' + nullif(g % 700, 9),
    case when g % 2 = 0 then (g % 50)::text else 'n' || g % 90 end,
    case when g % 500 = 0 then '{}' when g % 77 > 0 then array[g % 400, nullif(g % 611, 3), g % 400] end,
    case when g % 499 = 0 then int4range(g, null) when g % 91 > 0 then int4range(g, g + g % 4) end,
    jsonb_build_object('k', g % 450)
  from generate_series(1, 1500) g;
create table few as select id, a, b, day::timestamp as at, name, tags, span, doc from item where id < 15 or id in (77, 91, 499, 500);
analyze item, few;

-- Returns the different answers of a query under each setting.
create function answers(query text) returns text language plpgsql as $$
declare
  found text[] := '{}';
  setting text[];
  answer text;
begin
  foreach setting slice 1 in array array[['enable_hashjoin', 'off', 'on'], ['enable_nestloop', 'off', 'on'], ['work_mem', '64kB', '4MB']] loop
    perform set_config(setting[1], setting[2], true);
    execute format('select count(*) || ''/'' || coalesce(sum(n), 0) from (%s offset 0) q (n)', query) into answer;
    perform set_config(setting[1], setting[3], true);
    found := array_remove(found, answer) || answer;
  end loop;
  return array_to_string(found, ' BUT ');
end $$;

select c as condition,
    answers('select f.id * i.id from few f join item i on ' || c) as "inner",
    answers('select f.id * i.id from few f left join item i on ' || c) as "left",
    answers('select id from item i where exists (select from few f where ' || c || ')') as semi,
    answers('select id from few f where not exists (select from item i where ' || c || ')') as anti
  from unnest(array[
    'i.a = f.b',
    'i.name = f.name and i.id > f.id',
    'i.a = f.a and i.b = f.b',
    'i.a = f.a and i.b < f.b',
    'i.b = f.b and i.id between f.a and f.a + 40',
    'i.day >= f.at and i.day < f.at + interval ''36 hours''',
    'i.day = f.at',
    'f.id between i.a and i.b',
    'i.id < f.b',
    'lower(i.span) > f.a and lower(i.span) <= f.a + 2',
    'i.a = f.id or i.id = f.b',
    'f.id in (i.a, i.id)',
    'i.a is not distinct from f.a',
    'f.a is null or i.id = f.a',
    'i.a = f.a and i.b = 1 and f.id < 9 or f.a = i.a and i.b > 9 and f.id > 4',
    'f.id % 2 + i.id * 0 = 0 and i.id + 0 = f.name::int or i.a = f.a',
    'i.id % 2 + f.id * 0 = 0 and i.name::int = f.id or i.a = f.a',
    'i.id = any (f.tags)',
    'f.id = any (i.tags)',
    'i.tags && f.tags',
    'i.tags @> f.tags',
    'i.tags <@ f.tags',
    'i.span && f.span',
    'i.span <@ f.span',
    'i.span @> f.id',
    'int4multirange(int4range(i.id, i.id + 2), int4range(i.id + 9, i.id + 12)) @> f.span',
    'i.doc @> f.doc']) with ordinality u (c, n) order by n;

-- Several batches, spilled tables, larger joins and subqueries.
select answers(q) from unnest(array[
  'select x.id + y.id from item x join item y on y.a = x.a and y.b = x.b',
  'select x.id + y.id from item x join item y on y.id > x.id and y.id <= x.id + 2',
  'select x.id from item x where exists (select from item y where y.a = x.b and y.id <> x.id)',
  'select x.id from item x left join item y on y.a = x.id where y.id is null',
  'select x.id from item x left join item y on y.a = x.id where y.b is null',
  'select length(x.doc::text) from item x where not exists (select from generate_series(1, 9000) g where g / 9 = x.id)',
  'select length(x.doc::text) from item x where exists (select from generate_series(1, 9000) g where g / 9 = x.id and g % 99 > x.a)',
  'select x.id from few f, item x, item y, few h where f.a = x.a and x.a = y.b and y.b = h.id and y.a = f.a',
  'select x.id from few f, item x, item y, few h where f.name = x.name and x.day = y.day and y.name = h.name',
  'select x.id from item x left join item y on y.id = x.a join few f on f.id = coalesce(y.b, 3)',
  'select x.id from item x left join item y on y.id = x.a where exists (select from few f where f.id = y.b)',
  'select u.id from few f join (select id, a from item union all select a, id from item) u on u.a between f.a and f.a + 1',
  'select n from few f left join (select a, b, count(*) n from item group by 1, 2) u using (a, b)',
  'select u.b from few f join (select distinct a, b from item) u on u.a = f.id or u.a = f.b',
  'select f.id from few f left join item i on i.b = f.b and i.id > 1490 + f.id * sign(length(i.doc::text))',
  'select id from few f where exists (select from item i where i.b = f.b and i.a > f.id + 290)',
  'select id from few f where not exists (select from item i where i.a = f.a and i.b < f.b - 3)',
  'select id from item x where exists (select from item y where y.a = x.a and y.id + x.id > 1600) order by id limit 90',
  'select x.id from item x left join item y on y.b = x.b order by x.id limit 300',
  'select 1 from few f join item i on i.b = f.b limit 700',
  'select id from item where b <> 0 and 26 / b = 2 or b <> 0 and a = 3',
  'select id from item where a = 3 or a = 3 and b = 1',
  'select f.id from few f left join item i on i.id = f.a left join item k on k.id = i.a',
  'select f.id from few f left join item i on i.a = f.a',
  'select f.id from few f left join item i on i.id = i.a + f.b * 301',
  'select f.id from few f left join (select a, count(*) from item group by a) u on u.a = f.a',
  'select f.id from few f left join (select a from item group by a, b) u on u.a = f.a']) with ordinality u (q, n) order by n;

-- Lookups and key filters see the writes of their own transaction.
begin;
update item set a = 3, day = '2024-01-03', name = '4' where id between 1000 and 1010;
delete from item where id = 304;
select answers('select i.id from few f join item i on ' || c)
  from unnest(array['i.name = f.name', 'i.a = f.a and i.b = f.b', 'i.day between f.at and f.at', 'i.a = f.a or i.id = f.a']) c order by c;
rollback;

-- Statements that change rows through a join which nothing reads.
update few f set b = 0 from item i left join item k on k.id = i.a where i.id = f.id and i.a = 2;
merge into few f using (values (1), (2)) v (id) on f.id = v.id when matched then update set a = 0;
merge into item i using (values (1), (-1)) v (id) on i.id = v.id when not matched then insert values (v.id);
select count(*), sum(f.a), sum(f.b) from item i left join few f using (id);

set join_collapse_limit = 1;
select count(*), sum(x.id) from item x join (item y join few f on f.id = y.a) on x.a = y.id left join few h on h.b = x.b;
