-- skaidb: what PostgreSQL 16 and 17 added to jsonpath. The expected output is that of 17.
\pset format unaligned
\pset tuples_only on
create function items(doc text, path text, zoned bool = false) returns text language plpgsql as $$
begin
  return case when zoned then jsonb_path_query_array_tz(doc::jsonb, path::jsonpath) else jsonb_path_query_array(doc::jsonb, path::jsonpath) end;
exception when others then
  return sqlstate || ' ' || sqlerrm;
end $$;
select p, items('0', p) from unnest(array['0x1F', '-0o17 + 0b11', '1_000.0_1e1_0', '0xf_f.type()', '0x', '0x_1', '1_', '1__0', '0b12', '1_.0']) p;
select '$.**{0x2 to 1_0}.decimal(+4,-2).time(3).timestamp_tz().date.string()'::jsonpath;
select p, items('1', '$.' || p) from unnest(array['decimal(0)', 'decimal(1,2000)', 'decimal(9999999999)', 'decimal(1,2,3)', 'decimal(1.5)',
  'date(1)', 'time(-1)', 'date()']) p;
select m, d, items(d, '$.' || m) from unnest(array['integer()', 'bigint()', 'number()', 'decimal(3,1)', 'boolean()', 'string()']) m,
  unnest(array['[1.55, 0]', '"-0x10"', '"1.5"', '3e9', '"yes"', '"inf"', 'true', 'null']) d;
select items('[1]', 'strict $.integer()'), jsonb_path_query_array('[1, "x", "3"]', '$[*] ? (@.integer() > 0)');
select m, d, items(d, '$.' || m) from unnest(array['date()', 'time()', 'timestamp()', 'timestamp_tz().string()']) m,
  unnest(array['"2024-07-01"', '"22:30:00"', '"22:30:00+01"', '"2024-07-01 22:30:00"', '"2024-07-01T22:30:00Z"', '"x"']) d;
set timezone = 'Asia/Kolkata';
select m, d, items(d, '$.' || m, true) from unnest(array['date()', 'time()', 'time_tz()', 'timestamp()', 'timestamp_tz()']) m,
  unnest(array['"2024-07-01"', '"22:30:00"', '"22:30:00+01"', '"2024-07-01 22:30:00"', '"2024-07-01T22:30:00EST"']) d;
select items('"23:59:59.96"', '$.time(1)'), items('"2024-12-31 23:59:59.5-03:30"', '$.timestamp_tz(0)'),
  items('"12:00:00.12345+02"', '$.time_tz(2).type()'), items('"12:00:00"', '$.time(9999999999)');
select items('"10:00 CET"', '$.datetime("HH24:MI TZ")'), items('"10:00 -03:30"', '$.datetime("HH24:MI OF")');
select items('["2024-01-01", "2024-03-01"]', '$[*] ? (@.date() < "2024-02-01 00:00:00".timestamp())');
create table doc (id int primary key, body jsonb);
create index on doc using gin (body);
insert into doc values (1, '{"n": "12"}'), (2, '{"n": 12}'), (3, '{"n": "x"}');
select id from doc where body @@ '$.n.integer() == 12' order by id;
