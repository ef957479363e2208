-- Indexes of an empty table that one large transaction fills, and sorted builds.
create table sale (id int primary key, buyer int, day date, note text, tags int[]);
create index on sale (buyer);
create index on sale (day desc, note) include (buyer);
create index on sale (id, buyer) where buyer < 10;
insert into sale
select g, case when g % 1000 > 0 then g * 7919 % 5000 end, date '2026-01-01' + g / 200, 'note of the sale ' || md5(g::text), array[g % 7, 100 + g % 311]
from generate_series(1, 50000) g;
set enable_seqscan = off;
select count(*), sum(id) from sale where buyer between 10 and 20;
delete from sale where buyer = 11;
update sale set buyer = 3 where buyer = 12;
select count(*), sum(id) from sale where buyer between 10 and 20;
select count(*), sum(id) from sale where buyer is null;
select day, buyer from sale where day < '2026-03-01' order by day desc, note limit 3;
select count(*) from sale where id < 40000 and buyer < 10;
-- An ascending index, a column with a default for older rows, and postings.
alter table sale add tax int default 7;
update sale set tax = id % 5 where id % 100 = 0;
create index on sale (tax, day);
create index on sale using gin (tags);
select tax, count(*) from sale where tax in (0, 7) and day >= '2026-02-01' group by tax order by tax;
select count(*), sum(id) from sale where tags @> '{3, 150}';
insert into sale select g, g, date '2027-01-01' + g / 200, 'later' from generate_series(50001, 53000) g;
select count(*), sum(id) from sale where buyer > 50000;
select count(*) from sale where day >= '2027-01-01';
drop table sale;
