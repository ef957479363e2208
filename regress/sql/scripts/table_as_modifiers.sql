-- skaidb and PostgreSQL 17: the type modifiers of columns that come from queries
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only
create domain price as numeric(5, 2);
create table t (n numeric(5, 2), m numeric, v varchar(3) collate "C", d price, a numeric(5, 2)[]);
create function same(x numeric) returns numeric immutable language sql as 'select x';
create function same(x varchar) returns varchar immutable return x;
create function rounded(x numeric) returns numeric language sql as 'select x::numeric(5, 2)';
create function either(x numeric, y numeric) returns numeric return coalesce(x, y);
create function strictly(x numeric, y numeric) returns numeric strict return coalesce(x, y);
create function rows_of() returns setof numeric stable language sql as 'select n from t';
create function columns_of() returns table (x numeric) stable language sql as 'select same(n) from t';
create view inner_view as select same(n) as x, n::numeric as y from t;
create function types(query text, kind text = 'table', tail text = '') returns text language plpgsql as $$
declare result text;
begin
  execute format('create %s made as %s %s', kind, query, tail);
  select string_agg(format_type(atttypid, atttypmod), ' ' order by attnum) into result
    from pg_attribute where attrelid = to_regclass('made') and attnum > 0;
  execute format('drop %s made', kind);
  return result;
end $$;
select types('select same(n) a, same(same(n)) b, same(v) c, same(d) d, rounded(n) e, same(1::numeric(5, 2)) f from t');
select types('select either(n, n) a, either(n, m) b, either(null, n) c, strictly(n, n) d, same(m::numeric(3)) e from t');
select types('select same(n)::numeric a, same(n::numeric) b, same(v)::text c, n::numeric d, d::numeric e from t');
select types('select case when true then n end a, case when 1 > 2 then m else n end b, case when m > 0 then n end c,
  case 1 when 1 then n else m end d, case when now() is null then m else n end e from t');
select types('select coalesce(null, n) a, coalesce(n, 1::numeric(5, 2), m) b, greatest(same(n), n) c,
  nullif(same(n), 1) d, array[same(n)] e, (select same(n)) f, (row(same(n))).f1 from t');
select types('select * from inner_view');
select types('select same(x) from (select same(n) x from t) s order by 1 limit 1');
select types('select * from (select same(n) from t limit 1) s');
select types('select *, 1 from (select same(n) from t limit 1) s');
select types('with w as (select same(n) from t) select * from w');
select types('with w as materialized (select same(n) from t) select * from w');
select types('with w as (select same(n) x from t) select a.x from w a, w b');
select types('select x from t left join inner_view on true');
select types('select same(n), max(n) from t group by 1');
select types('select n::numeric a, coalesce(null, n) b, max(n) from t group by n');
select types('select n::numeric a, n, lag(n) over (order by n) from t');
select types('select same(n), rank() over (order by m) from t');
select types('select distinct same(n) from t');
select types('select same(n) from t union all select n from t');
select types('select * from rows_of(), columns_of()');
select types('select * from (values (coalesce(null, 1::numeric(3)))) v');
select types('values (coalesce(null, 1::numeric(3)))');
select types('select same(n) from t', tail => 'with no data');
select kind, types($$select same(n), n, a[1] a, a[1:2] b, array(select n) c, (select n) d, nullif(n, 1) e, v collate "POSIX",
  current_timestamp(2), localtime(1), interval '1' day, (t).n f, 'a'::char, 1::bit(2), null::varchar(2), (row(n)).f1,
  json_value('1', '$' returning numeric(3)), json_serialize('1' returning varchar(4)), least(n, n) from t$$, kind)
  from unnest('{table,view,materialized view}'::text[]) kind;
create table copied as select same(n) from t;
insert into copied values (1.234) returning *;
