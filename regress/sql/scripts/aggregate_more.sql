-- Statistical, ordered, collecting, ordered-set and hypothetical-set aggregates.
create table am_obs (id int primary key, kind varchar(9), n int, d numeric, x float8, y float8, span interval);
insert into am_obs values (1, 'b', 4, 1.5, 1, 2, '1 hour'), (2, 'a', 7, 2.125, 2, 6, '1 day'),
  (3, 'b', 4, -3, 4, 7, '3 hours'), (4, 'a', null, null, null, 1, null),
  (5, 'c', 13, 99999999999999999999.5, 5, 13, '2 days');

select var_pop(n), var_samp(n), stddev_pop(n), stddev(n), variance(d), stddev_pop(d), sum(d), avg(d) from am_obs;
-- The last digits of a float depend on the order of the rows.
select var_pop(x)::real, var_samp(x::real)::real, stddev_pop(x)::numeric(9, 6), avg(x) from am_obs;
select kind, var_samp(n), var_pop(x)::real, stddev(d) from am_obs group by kind order by kind;
select regr_count(y, x), regr_avgx(y, x), regr_avgy(y, x), regr_sxx(y, x)::real, regr_syy(y, x)::real,
       regr_sxy(y, x)::real, regr_slope(y, x)::real, regr_intercept(y, x)::real, regr_r2(y, x)::real,
       covar_pop(y, x)::real, covar_samp(y, x)::real, corr(y, x)::real from am_obs;
select corr(y, 1), regr_r2(1, x), covar_samp(y, x) filter (where id = 1), var_pop('inf'::float8) from am_obs;
select bit_and(n), bit_or(n::int2), bit_xor(n::int8), sum('-0'::float8) from am_obs;

select array_agg(n order by id), array_agg(distinct n), array_agg(distinct n order by n desc nulls last),
       string_agg(distinct kind, ',' order by kind desc), string_agg(kind, id::text order by n, id desc),
       count(distinct kind), sum(distinct n) from am_obs;
select kind, array_agg(id order by id using >) filter (where id <> 3) from am_obs group by 1 order by 1;
select array_agg(('{' || id || ',0}')::int[] order by id), min(('{' || n || '}')::int[]) from am_obs;
select array_agg(id), string_agg(kind, '') from am_obs where false;
select array_agg(null::int[]);
select array_agg('{}'::int[]);
select array_agg(v::int[]) from (values ('{1}'), ('{1,2}')) s (v);

select json_agg(n order by id), jsonb_agg(kind order by id), json_object_agg(id, d order by id),
       jsonb_object_agg(kind, n order by id), json_agg(array[id] order by id) filter (where id < 3) from am_obs;
select json_object_agg(n, id) from am_obs;
select range_agg(int4range(n, n + 3)) filter (where n > 0), range_intersect_agg(int4range(id, id + 9)),
       bit_or(n::bit(5)), sum(n::money), max(('10.0.0.' || n)::inet) from am_obs;

select percentile_disc(0.5) within group (order by kind), percentile_cont(0.3) within group (order by n),
       percentile_cont(0.5) within group (order by span desc), mode() within group (order by n),
       mode() within group (order by kind desc), percentile_disc(null::float8) within group (order by n)
from am_obs;
select percentile_disc('{{1,null},{0,0.5}}'::float8[]) within group (order by n),
       percentile_cont('{0.5,0.375,0.4375,0,1}'::float8[]) within group (order by x) from am_obs;
select id, percentile_cont(id / 5.0) within group (order by n) from am_obs group by id order by id;
select rank(7) within group (order by n), dense_rank(7.5) within group (order by n),
       percent_rank('b', 4) within group (order by kind, n desc), cume_dist(4) within group (order by n),
       rank(null) within group (order by n nulls first) from am_obs;
select rank(1) within group (order by n), cume_dist(1) within group (order by n),
       mode() within group (order by n) from am_obs where false;

select percentile_disc(1.5) within group (order by n) from am_obs;
select percentile_disc(x) within group (order by n) from am_obs;
select percentile_disc(0.5, n) from am_obs;
select percentile_cont() within group (order by x, y) from am_obs;
select mode() within group (order by n) over () from am_obs;
select sum() within group (order by n) from am_obs;
select rank(1, 2) within group (order by n) from am_obs;
select rank(true) within group (order by n) from am_obs;
select array_agg(distinct n order by id) from am_obs;
select string_agg(kind order by id, ',') from am_obs;
select sum(n order by max(id)) from am_obs;
select count(distinct '1'::json);
select min(array[id::text::json]), count(*) from am_obs;
drop table am_obs;
-- HAVING without groups and aggregates reads no row
create table am_none (n int);
insert into am_none values (0), (5);
select 'once' from am_none where 10 / n > 1 having true;
select 'never' from am_none where 10 / n > 1 having false;
select (select o.n from am_none where 10 / n > 1 having o.n > 0) from am_none o order by 1;
select count(*) from am_none where n > 1 having true;
drop table am_none;
