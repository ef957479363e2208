-- An EXISTS whose equality compares two types selects keys by an array.
set timezone = 'Europe/Berlin';
create table visit (id int primary key, zoned timestamptz, price numeric, n int);
insert into visit select g, timestamptz '2026-03-29 00:00' + g * interval '30 min',
    case when g > 1 then g end, g % 2 from generate_series(1, 2000) g;
create index on visit (zoned);
create index on visit (price);
create table wanted (local timestamp, amount numeric, n int);
-- The clock skips 02:30, which is then the same instant as 03:30.
insert into wanted values ('2026-03-29 02:30', 7, 1), ('2026-03-29 03:30', 7.5, 1),
    ('2026-03-30 12:00', 8, 1), (null, null, null);
analyze visit, wanted;
select id from visit where exists (select from wanted where local = zoned)
order by id for update;
select id from visit where exists (select from wanted where zoned = local) or id = 9
order by id for update;
select id from visit where exists (select from wanted where amount = id)
order by id for update;
select id from visit v
where exists (select from wanted w where w.amount = v.id and w.n = v.n)
order by id for update;
select id from visit where exists (select from wanted where local = zoned and n = 0)
order by id for update;
select count(*) from (select from visit
    where not exists (select from wanted where amount = price) for update) v;
select count(*) from (select from visit
    where not (exists (select from wanted where local = zoned) or id = 9) for update) v;
select id from (select id, n from visit union all select id + 1, null from visit) v
where exists (select from wanted w where w.amount::int = v.id and w.n % 2 = v.n) order by id;
select count(*) from (select id from visit union all select null) v
where id = 9 or exists (select from wanted w where w.amount = v.id);
select s.id, v.id from (values (7), (9)) s (id) left join (select id from visit offset 0) v using (id)
where v.id is null or exists (select from wanted w where w.amount = v.id) order by 1;
prepare taken as select 1;
prepare taken as select missing;
prepare taken as select 2;
deallocate taken;
begin;
declare joined cursor for
    select id from visit where exists (select from wanted where local = zoned) order by id;
fetch all joined;
declare locking cursor for select id from visit
    where exists (select from wanted where local = zoned) order by id for update;
fetch all locking;
declare either cursor for select id from visit
    where zoned = any (array(select local from wanted)) or id = 9 order by id;
fetch all either;
commit;
drop table visit, wanted;
