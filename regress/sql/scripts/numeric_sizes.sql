-- Arithmetic agrees on both sides of the limits of machine integers.
create temp table ns as
select row_number() over (order by m, s, sign)::int id, (sign * m || 'e-' || s)::numeric v
from (select trunc(2::numeric ^ b) + d from unnest('{0,31,53,63,64,94,120,125,127}'::int[]) b,
	unnest('{-1,0}'::int[]) d
      union select unnest('{5,15,9999,10000,999999999999999995,1e36}'::numeric[])) t (m),
	unnest('{0,1,4,19,38,61,62}'::int[]) s, unnest('{-1,1}'::int[]) sign;
select count(*), sum(hashtext((a.v + b.v)::text)) plus, sum(hashtext((a.v - b.v)::text)) minus,
	sum(hashtext((a.v * b.v)::text)) times, sum(hashtext((a.v / nullif(b.v, 0))::text)) divided,
	sum(a.id) filter (where a.v < b.v) less, count(*) filter (where a.v = b.v) equal
from ns a, ns b where (a.id + b.id) % 5 = 0;
select s, md5(string_agg(round(v, s)::text, ' ' order by id))
from ns, unnest('{-2,0,3,18,37,61,70}'::int[]) s group by 1 order by 1;
select md5(string_agg(v::float8::text, ' ' order by id)), md5(string_agg(v::text, ' ' order by v, id)) from ns;
select md5(string_agg(v::numeric(38,3)::text, ' ' order by id)) from ns where abs(v) < 1e35;
select 99.994::numeric(4,2), -0.004::numeric(4,2), 0.00994::numeric(2,4);
select 99.995::numeric(4,2);
select 0.00995::numeric(2,4);
select scale(v), sum(v), sum(abs(v)), avg(abs(v)) from ns group by rollup (1) order by 1;
select sum(1329227995784915872903807060280344575) from generate_series(1, 1000);
select md5(string_agg(s::text, ' ' order by id))
from (select id, sum(abs(v)) over (order by id rows 4 preceding) s from ns) t;
drop table ns;
