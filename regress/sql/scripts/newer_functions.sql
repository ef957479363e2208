-- skaidb: the functions and number forms of PostgreSQL 16 and 17. The expected output is that of 17.
\pset format unaligned
\pset tuples_only on
\pset null (null)
create function try(expression text) returns text language plpgsql as $$
declare result text;
begin
  execute format('select (%s)::text', expression) into result;
  return result;
exception when others then
  return sqlstate || ' ' || sqlerrm;
end $$;
-- The text of numbers
select t, try(format('%L::int2', t)), try(format('%L::int8', t)), try(format('%L::numeric', t))
from unnest(array['0x7fFF', ' -0X8000 ', '0x8000', '+0o17', '0b1_01', '0x_f', '1_000', '0_1', '-0x8000000000000000',
  '0x1_0000_0000_0000_0000', '0x', '0x_', '0b2', '0o8', '_1', '1_', '1__0', '1 _0', '0x1.8', '0x1 x', '1_0.2_5e1_0', '1_.5',
  '1._5', '1e_1', '.5_0', '00x1', 'in_f']) t;
select try($$('0x' || repeat('f', 200000))::numeric$$), '{0x10,1_1}'::int[], '0xff'::numeric(5,1), try($$'1_0'::oid$$);
select to_bin(10), to_bin(0), to_bin(-2), to_bin(-2::int8), to_oct(64), to_oct(-1), to_oct(-1::int8);
select round(erf(0.5)::numeric, 12), round(erfc(2)::numeric, 12), erf('-infinity'), erfc('nan');
-- A seed gives PostgreSQL's numbers.
select setseed(0.25);
select random(1, 6), random(-9223372036854775808, 9223372036854775807), random(max => 3, min => 3) from generate_series(1, 3);
select random(0, 1.00), random(-5.5, 1e30), random(0, 1e-20), random(1.50, 1.5), random(0, 0.999999999999999999999999999999999999999)
from generate_series(1, 3);
select round(random_normal()::numeric, 9), round(random_normal(10, stddev => 2)::numeric, 9), random_normal(3, 0);
select try('random(2, 1)'), try($$random('nan'::numeric, 1)$$), try($$random(0, 'inf'::numeric)$$);
select array(select unnest(array_shuffle(array[3, 1, null, 2])) order by 1), array_dims(array_shuffle('[2:4][5:6]={{1,2},{3,4},{5,6}}'::int[]));
select array_dims(array_sample('[2:4][5:6]={{1,2},{3,4},{5,6}}'::int[], 2)), array_sample(array[1], 0), array_shuffle('{}'::text[]),
  try('array_sample(array[1, 2], 3)'), try('array_sample(array[1, 2], -1)');
select string_agg(distinct array_sample('{{1,2},{3,4},{5,6}}'::int[], 2)::text, ' ') from generate_series(1, 300);
-- Aggregates
create type mood as enum ('calm');
create table item (id int primary key, kind text, size int, doc json, mood mood, tags text[]);
insert into item values (1, 'a', null, '{}', null, '{x}'), (2, 'a', 7, null, 'calm', null), (3, 'b', null, null, null, '{y}');
select kind, any_value(size), any_value(doc), any_value(mood), any_value(tags) from item group by kind order by kind;
select any_value(id order by id desc), any_value(id) filter (where id = 2), any_value(row(kind)) filter (where id = 3) from item;
select any_value(size) over (order by id rows between current row and 1 following) from item order by id;
select json_agg_strict(size order by id), jsonb_agg_strict(size) filter (where id <> 2), json_agg_strict(tags order by id) from item;
select json_object_agg_strict(id, size order by id), jsonb_object_agg_strict(id, size), json_object_agg_strict(id, null::int) from item;
select json_object_agg_unique(id, size order by id), jsonb_object_agg_unique(id, size),
  json_object_agg_unique_strict(id, size), jsonb_object_agg_unique_strict(id, coalesce(to_jsonb(size), 'null')) from item;
select try(format('select %s(kind, size) from item', f))
from unnest('{json_object_agg_unique,jsonb_object_agg_unique,json_object_agg_unique_strict,jsonb_object_agg_unique_strict}'::text[]) f;
select try('select json_object_agg_strict(size, 1) from item');
-- Dates in a zone
set timezone = 'America/New_York';
select date_add('2024-03-09 12:00', '1 day'), date_add('2024-03-09 12:00', '1 day', 'UTC'),
  date_subtract('2024-03-10 12:00', '1 day'), date_subtract('2024-03-31 12:00Z', '1 day', 'Europe/Paris');
select generate_series('2024-03-30 12:00Z'::timestamptz, '2024-04-01 12:00Z', '1 day', 'Europe/Paris');
select try($$date_add(now(), '1 day', 'Nowhere')$$), try($$select count(*) from generate_series(now(), now(), '1 day', 'Nowhere')$$);
select timezone(timestamptz '2024-07-01 12:00Z'), timezone(timestamp '2024-07-01 12:00');
set timezone = 'Asia/Tokyo';
select timezone(timetz '12:00+01');
reset timezone;
select t, try(format('to_timestamp(%L, %L)', '2011-12-18 11:38 ' || t, 'YYYY-MM-DD HH24:MI ' || f))
from (values ('EST', 'TZ'), ('msk', 'tz'), ('Z', 'TZ'), ('-05:30', 'TZ'), ('PSTx24', 'TZxSS'), ('+1', 'OF'), ('-01:15', 'OF'),
  ('XYZ', 'TZ'), ('EST', 'OF'), ('+16', 'OF')) v (t, f);
-- Tests of input
create domain short as varchar(2) check (value <> 'no');
select v, t, pg_input_is_valid(v, t), e.* from (values ('1', 'int'), ('x', 'int'), ('1e9', 'numeric(3)'), ('abc', 'varchar(2)'),
  ('{abc}', 'char(2)[]'), ('no', 'short'), ('ok', 'short'), ('{no}', 'short[]'), ('sad', 'mood'), ('nothing', 'regclass'),
  ('{"a":', 'jsonb'), ('2024-13-01', 'date'), ('$ +', 'jsonpath')) s (v, t), pg_input_error_info(v, t) e;
select count(*) filter (where pg_input_is_valid(g::text, 'int2')) from generate_series(32760, 32770) g;
select try($$pg_input_is_valid('1', 'nothing')$$), pg_input_error_info('1', 'bool');
create type pair as (n int2, s short);
select jsonb_populate_record_valid(null::pair, j) from unnest(array['{"n": 1}', '{"n": 1e9}', '{"s": "no"}', '[]', null]::jsonb[]) j;
create domain shorter as short;
select to_regtypemod('varchar(3)'), to_regtypemod('int'), to_regtypemod('short'), to_regtypemod('nothing'),
  pg_basetype('shorter'), pg_basetype('short[]'), pg_basetype('int'), pg_basetype(1);
-- Text
select xmltext(E'a<b>&"\'\r'), unicode_assigned('aé'), unicode_assigned(U&'a\0378'), unicode_version() ~ '^\d+\.\d$';
select uuid_extract_version(u), uuid_extract_timestamp(u) from unnest(array['c232ab00-9414-11ec-b3c8-9f6bdeced846',
  '919108f7-52d1-4320-9bac-f847db4148a8', '11111111-1111-1111-1111-111111111111']::uuid[]) u;
