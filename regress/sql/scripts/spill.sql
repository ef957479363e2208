-- Sorts, groups and windows give the same results beyond work_mem.
set work_mem = '64kB';
select md5(string_agg(g::text, ',')) from (select g from generate_series(1, 30000) g order by g * 7919 % 10007, g desc) s;
select md5(string_agg(t, '')) from (select repeat(g::text, 20000) t from generate_series(1, 60) g order by g % 7, g) s;
select g from generate_series(1, 20000) g order by g * 7919 % 10007, g offset 9000 limit 2;
select count(*), sum(n * k), max(m), sum(a) from
  (select g % 9973 k, count(*) n, max(g::text) m, avg(g / 4.0) a from generate_series(1, 25000) g group by 1) s;
select count(*), sum(n) from (select count(*) n from generate_series(1, 8000) g group by cube (g % 5003, g % 2)) s;
select count(*), sum(k) from (select distinct g % 9973 k from generate_series(1, 25000) g) s;
select g % 2, count(distinct g % 6007), percentile_disc(0.9) within group (order by -g)
from generate_series(1, 20000) g group by 1 order by 1;
select sum(a), sum(b), sum(c), sum(d) from
  (select sum(g) over (order by g) a, lag(g, 50) over (order by g) b,
          avg(g) over (order by g / 2 groups between 9 preceding and 4 following) c,
          count(*) over (order by g range between current row and 30 following) d
   from generate_series(1, 4000) g) s;
create table spill_pair (a int, b int, c int, primary key (a, b));
insert into spill_pair select g % 2, g, g % 2503 from generate_series(1, 7000) g;
select count(*), sum(n * a) from
  (select a, row_number() over () n from (select distinct a, c from spill_pair order by a) s) s;
drop table spill_pair;
reset work_mem;
