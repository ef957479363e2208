-- An aggregate in a subquery belongs to the outer query whose columns it reads.
create table t (n int, s text collate "en-x-icu");
insert into t values (2, 'B'), (1, 'a'), (2, 'a');
select (select array_agg(n order by n)) from t;
select (select array_agg(distinct n order by n desc)) from t;
select (select array_agg(n + 1 order by n + 1, n + 1, n) filter (where n > 1)) from t;
select (select (select string_agg(s, ',' order by s))) from t;
select (select percentile_disc(0.5) within group (order by n)) from t;
select (select s || string_agg(distinct s, ',')) from t group by s order by s;
select (select n + count(*) filter (where n between 1 and 2)) from t group by n order by n;
select (select n + sum(n order by n)) from t group by n order by n;
\set VERBOSITY sqlstate
select (select n + sum(n order by n)) from t;
select (select s || string_agg(distinct s, ',')) from t;
