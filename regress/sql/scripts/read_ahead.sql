-- Recursions whose reads are answered from windows of key ranges.
create table ra (t int, id int, u uuid unique, up int, k int, s text, primary key (t, id));
create index on ra (k, id);
create index on ra (t, s desc);
insert into ra select t, g, md5(t || '/' || g)::uuid, nullif(g * 17 % 1009, 1), nullif(g * 7 % 293, 5), 'w' || g % 131
from generate_series(1, 3) t, generate_series(1, 1008) g where t <> 2 or g % 50 <> 0;
create table ra_edit (id uuid primary key, earlier uuid, n int);
insert into ra_edit select md5(g::text)::uuid, md5((g - 1)::text)::uuid, g from generate_series(1, 3000) g;
analyze ra, ra_edit;
-- Runs `step` on its own result, x, and returns the number and a digest of the values.
create function ra_steps(first text, step text) returns text language plpgsql as $$
declare
    result text;
begin
    execute format('with recursive r (i, x) as (select 1, %s union all select i + 1, %s from r where x is not null and i < 400)
        select count(*) || '' '' || md5(string_agg(x::text, '','' order by i, x)) from r', first, step) into result;
    return result;
end $$;
create view ra_all as select name, ra_steps(first, step) from (values
    ('keys up', '0', '(select id from ra where t = 1 and id = x + 1)'),
    ('keys down', '300', '(select id from ra where t = 3 and id = x - 1)'),
    ('gaps', '800', 'coalesce((select id from ra where t = 2 and id = x + 1), x + 3)'),
    ('several keys', '0', '(select max(id + k % 2) from ra where t = 2 and id in (x + 1, x + 2))'),
    ('next key', '700', '(select id from ra where t = 2 and id > x order by id limit 1)'),
    ('previous key', '300', '(select max(id) from ra where t = 2 and id < x)'),
    ('next value', '-1', '(select min(k) from ra where k > x)'),
    ('previous value', '999', '(select max(k) from ra where k < x)'),
    ('filtered value', '-1', '(select min(k) from ra where k > x and up % 3 = 0)'),
    ('filter fails ahead', '-1', '(select min(k) from ra where k > x and k < 40 and 99 / (k - 45) < 0)'),
    ('offset', '-1', '(select k from ra where k > x order by k offset 10 limit 1)'),
    ('next text', '''a''::text', '(select min(s) from ra where t = 2 and s > x)'),
    ('previous text', '''z''::text', '(select max(s) from ra where t = 2 and s < x)'),
    ('last of value', '0', 'x + 1 + coalesce((select max(id) % 2 from ra where k = x), 0)'),
    ('first, downwards', '290', 'x - 1 - coalesce((select min(id) % 2 from ra where k = x), 0)'),
    ('count', '0', 'x + 1 + (select count(*)::int from ra where k = x and t < 3) % 2'),
    ('sum', '0', 'x + 1 + (select sum(up)::int % 3 from ra where k between x and x + 2)'),
    ('unique', 'md5('''')::uuid', '(select u from ra where u > x order by u limit 1)'),
    ('chain', '17', '(select up from ra where t = 1 and id = x)'),
    ('broken chain', '17', 'coalesce((select up from ra where t = 2 and id = x), x + 1)'),
    ('two chains', 'unnest(array[17, 18])', '(select up from ra where t = 3 and id = x)'),
    ('uuid chain', 'md5(''350'')::uuid', '(select earlier from ra_edit where id = x)')) v (name, first, step);
select * from ra_all order by name;
-- Nodes predict from committed rows, and the transaction sees its own.
begin isolation level serializable;
delete from ra where k between 20 and 22 or id = 100;
update ra set k = 1000 - id, s = 'x' || id, up = 3 where id % 97 = 0;
update ra_edit set earlier = md5('100')::uuid where n = 320;
select * from ra_all order by name;
commit;
-- A statement does not see its own changes.
with recursive r as (select * from ra_edit where n = 900 union all select e.* from ra_edit e join r on e.id = r.earlier),
    d as (update ra_edit set earlier = null where id in (select id from r) returning n)
select count(*), sum(n) from d;
-- EXISTS without an index: hashed after many runs, or ended at the first rows.
select count(*) from generate_series(1, 3000) g where g = 9 or exists (select from ra join ra_edit on n = ra.id where up % 90 = g);
select g, exists (select from ra where up % 7 = g) from generate_series(4, 8) g;
