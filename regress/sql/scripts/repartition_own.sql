-- skaidb: the plans in which nodes repartition rows.
create table sale (id int primary key, shop bigint, amount numeric, at timestamptz);
create table shop (id int primary key, number int, city text);
insert into sale select g, nullif(g % 40, 0), g / 4.0, '2024-01-01 20:00+00'::timestamptz + g * interval '1 minute'
    from generate_series(1, 400) g;
insert into shop select g, g + 10, 'city ' || g % 3 from generate_series(1, 50) g;
analyze sale, shop;
-- Small tables stay with the gateway.
explain (costs off) select amount from sale order by amount;
set skaidb.repartition = always;
explain (costs off) select amount from sale where shop > 7 order by amount desc;
explain (costs off) select city, sum(amount) from sale join shop on shop = number
    group by city having count(*) > 1 order by 2 limit 2;
select city, sum(amount) from sale join shop on shop = number
    group by city having count(*) > 1 order by 2 limit 2;
explain (costs off) select count(*) from sale where not exists (select from shop where number = shop);
select count(*) from sale where not exists (select from shop where number = shop);
explain (costs off) select distinct shop from sale;

-- Steps apply the session's time zone.
set timezone = 'Asia/Kolkata';
select extract(hour from at), count(*) from sale join shop on shop = number
    group by 1 order by 1;

-- An error at a node is that of the gateway's own plan.
select sum(amount / (number - shop)) from sale join shop on shop = number;

-- A transaction's own writes, and volatile inputs, keep the work at the gateway.
explain (costs off) select amount from sale where random() < 2 order by amount;
begin;
delete from sale where id = 1;
explain (costs off) select amount from sale order by amount;
rollback;
set skaidb.repartition = sometimes;
