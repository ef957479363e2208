-- Window functions: ranking, neighbors, frames, named windows and errors.
create table win_sale (id int primary key, shop text, day date, amount int, price numeric, weight float8);
insert into win_sale values
  (1, 'east', '2024-03-01', 10, 1.5, 0.5), (2, 'east', '2024-03-01', 30, 2.25, 1.5),
  (3, 'east', '2024-03-04', 30, 4, 'infinity'), (4, 'east', '2024-03-09', null, null, null),
  (5, 'west', '2024-03-02', 5, 0.125, -1), (6, 'west', null, 20, 'NaN', 'NaN'),
  (7, 'west', '2024-03-03', 20, 7, 2), (8, null, '2024-03-05', 45, 3.5, '-infinity'),
  (9, 'east', '2024-03-10', 12, 1, 2.5);

select id, row_number() over (order by amount, id), rank() over w, dense_rank() over w,
       percent_rank() over w, cume_dist() over w, ntile(4) over (order by id)
from win_sale window w as (partition by shop order by amount desc) order by id;
select id, lag(amount) over w, lead(shop, 2) over w, lag(amount, -1, 0.5) over w,
       lead(id, amount / 10) over w, ntile(20) over w
from win_sale window w as (order by id) order by id;
select id, sum(amount) over (), count(*) over (partition by shop), avg(amount) over (order by day),
       string_agg(id::text, '+') over (partition by shop order by id),
       sum(100 / (amount - 20)) filter (where amount <> 20) over (order by id)
from win_sale order by id;

-- ROWS
select id, sum(amount) over w, sum(price) over w, min(amount) over w, max(shop) over w,
       count(amount) over w, bool_and(amount > 10) over w, var_pop(amount) over w
from win_sale window w as (order by id rows between 1 preceding and 1 following) order by id;
select id, array_agg(id) over (w rows between 2 following and 3 following) as ahead,
       array_agg(id) over (w rows between 3 preceding and 2 preceding) as behind,
       array_agg(id) over (w rows between 1 preceding and 2 preceding) as none,
       count(*) over (w rows between current row and 9223372036854775807 following) as rest
from win_sale where id < 7 window w as (order by id) order by id;

-- RANGE
select id, count(*) over (order by amount range between 10 preceding and 2 following) as ints,
       count(*) over (order by amount desc nulls last range 10 preceding) as descending,
       count(*) over (order by day range between '1 day' preceding and '2 days' following) as days,
       count(*) over (order by price range between 1 following and 2.5 following) as decimals,
       count(*) over (order by weight range between 'infinity' preceding and 1 preceding) as floats,
       count(*) over (order by time '10:00' + amount * interval '1 min'
                      range interval '9 min' preceding) as times
from win_sale order by id;

select x, count(*) over (order by x range between 'infinity' preceding and 'infinity' preceding),
       count(*) over (order by x::numeric range between 'infinity' following and 'infinity' following)
from (values ('-infinity'::float8), (0), ('infinity'), ('NaN')) v (x) order by x;

-- GROUPS and EXCLUDE
select id, sum(id) over (w groups between 1 preceding and 1 following) as whole,
       sum(id) over (w groups between 1 preceding and 1 following exclude current row) as no_row,
       sum(id) over (w groups between 1 preceding and 1 following exclude group) as no_group,
       sum(id) over (w groups between 1 preceding and 1 following exclude ties) as no_ties,
       sum(id) over (w groups between 2 following and unbounded following) as later
from win_sale window w as (order by amount) order by id;
select id, first_value(amount) over w, last_value(amount) over w, nth_value(amount, 3) over w
from win_sale window w as (order by amount groups between current row and 2 following exclude ties)
order by id;

-- Windows over groups, in ORDER BY, with DISTINCT, and without rows
select shop, sum(amount), rank() over (order by sum(amount) desc), sum(sum(amount)) over ()
from win_sale group by shop order by shop;
select id from win_sale order by row_number() over (order by amount desc, id) limit 3;
select distinct count(*) over (partition by shop) from win_sale order by 1;
select rank() over (order by id) from win_sale where false;
select row_number() over ();
select id, rank() over w, dense_rank() over w from win_sale window w as (partition by shop order by amount) order by id;
select 1 window unused as ();

-- Errors
select rank() from win_sale;
select lower(shop) over () from win_sale;
select id from win_sale where rank() over () = 1;
select 1 from win_sale having rank() over () = 1;
select rank() over () from win_sale group by 1;
select sum(rank() over ()) from win_sale;
select sum(rank() over ()) over () from win_sale;
select rank() over (order by rank() over ()) from win_sale;
select rank() over (order by id) from win_sale group by shop;
select rank() over nothing from win_sale;
select 1 window w as (), w as ();
select rank() over (w partition by id) from win_sale window w as ();
select rank() over (w order by id) from win_sale window w as (order by shop);
select rank() over (w) from win_sale window w as (rows 1 preceding);
select count(distinct id) over () from win_sale;
select array_agg(id order by id) over () from win_sale;
select rank() filter (where true) over () from win_sale;
select count(*) over (range 1 preceding) from win_sale;
select count(*) over (groups 1 preceding) from win_sale;
select count(*) over (order by shop range 1 preceding) from win_sale;
select count(*) over (order by id range 1.5 preceding) from win_sale;
select count(*) over (order by id range -1 preceding) from win_sale;
select count(*) over (rows -1 preceding) from win_sale;
select count(*) over (rows between current row and null following) from win_sale;
select count(*) over (rows id preceding) from win_sale;
select count(*) over (rows true preceding) from win_sale;
select ntile(0) over () from win_sale;
select nth_value(id, 0) over () from win_sale;
drop table win_sale;
