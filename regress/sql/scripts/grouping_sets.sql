-- GROUPING SETS, ROLLUP, CUBE, GROUPING() and functional dependencies.
create table gs_trip (id int primary key, land text, city text, km int, notes json);
insert into gs_trip values (1, 'fr', 'lyon', 10, '1'), (2, 'fr', 'nice', 20, '2'),
  (3, 'fr', 'lyon', 40, '3'), (4, 'it', 'pisa', 80, null), (5, 'it', null, 160, '{}');

select land, city, grouping(land, city), sum(km) from gs_trip group by rollup (land, city) order by 3, 1, 2;
select land, city, grouping(city, land), count(distinct km), string_agg(id::text, '' order by id desc)
from gs_trip group by cube (land, city) order by 3, 1, 2;
select land, km > 15, count(*) from gs_trip
group by grouping sets ((land, km > 15), (), grouping sets (land, ())) order by 1, 2, 3;
select land, city, count(*) from gs_trip group by land, rollup ((city, km / 100)) order by 1, 2, 3;
select count(*) from (select from gs_trip group by rollup (land, city), rollup (land)) s;
select count(*) from (select from gs_trip group by distinct rollup (land, city), rollup (land)) s;
select land, count(*) from gs_trip where false group by grouping sets (land, (), ()) order by 1;
select land, count(distinct km) from gs_trip where false group by rollup (land);
select count(*) from gs_trip group by ();
select count(*) from gs_trip group by grouping sets ((), ()) order by 1;
select land, sum(km) from gs_trip group by rollup (1) having grouping(land) = 1 or land = 'it' order by 1;
select land, sum(sum(km)) over (order by grouping(land), land) from gs_trip group by rollup (land) order by 1;
select 1 as one, count(*) + 1 from gs_trip group by rollup (one) order by 1;
select land, city from gs_trip group by (land, (city)) order by 1, 2;
select land as a, land as b from gs_trip group by a, rollup (b) order by 1, 2;
select land, (select grouping(land)) from gs_trip group by rollup (land) order by 1;
select (select km) from gs_trip group by land;

-- Columns that the primary key determines need no equality.
select id, notes, count(*) from gs_trip group by id order by id;
select id, city, land from gs_trip where id < 3 group by id, rollup (land) order by 1, 3;
select city from gs_trip group by rollup (id);

select grouping(city) from gs_trip group by land;
select grouping(land) from gs_trip;
select 1 from gs_trip where grouping(land) = 0 group by land;
select sum(grouping(land)) from gs_trip group by land;
select 1 from gs_trip group by rollup (notes);
select 1 from gs_trip group by cube (id, id, id, id, id, id, id, id, id, id, id, id, id);
drop table gs_trip;
