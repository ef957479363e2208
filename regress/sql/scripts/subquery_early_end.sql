-- ANY and ALL of a constant end at the row that decides, and a semi or anti join once
-- all rows of its small side have a partner.
create table big (id int primary key, n int);
insert into big select g, nullif(g % 4, 3) from generate_series(1, 20000) g;
create table small (id int);
insert into small values (0), (1), (1), (2), (7), (null);
analyze big, small;
select 5 < any (select id from big), 20000 < any (select id from big),
    5 < any (select n from big), null::int < any (select id from big),
    5 < any (select id from big where id < 0);
select 0 < all (select id from big), 5 < all (select id from big),
    -1 < all (select n from big), 1 < all (select n from big),
    null::int < all (select id from big where id < 0);
select id, 5 < any (select id from big), 1 <> all (select n from big) from small order by 1;
-- The constant differs between the runs of the outer subquery.
select id, (select count(*) from big b where b.id < 3 and s.id > all (select n from big where n >= 0))
from small s order by 1;
select id, (select s.id + 0.5 > any (select n + 1 from big)) from small s order by 1;
select id from small s where exists (select from big where n = s.id) order by 1;
select id from small s where id < 3 and exists (select from big where n = s.id) order by 1;
select id from small s where not exists (select from big where n = s.id) order by 1;
select id from small s where id < 3 and not exists (select from big where n = s.id);
select id from small s
where id < 3 and exists (select from big b where n = s.id and b.id > 19990 + s.id) order by 1;
drop table big, small;
