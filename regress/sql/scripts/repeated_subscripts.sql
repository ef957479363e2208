-- Many subscripts of long values that differ in few bytes, and may share an address.
create table doc (id int primary key, a int[], j jsonb, o jsonb);
insert into doc select d, array_agg(case when g = d * 37 then null else (g * d) % 10 end order by g),
    jsonb_agg(case when g = d * 37 then '[]' when g = 300 - d then '7777' else '111' end::jsonb order by g),
    jsonb_build_object('all', jsonb_object_agg('k' || g, (g + d) % 10),
        'list', jsonb_agg(repeat('x', (g * d) % 3) order by g))
from generate_series(1, 7) d, generate_series(1, 400) g group by d;
select id, sum(a[i] * i), count(a[i]), sum(cardinality(a[i:i + 2]))
from doc, generate_subscripts(a, 1) i group by id order by id;
select id, sum(length((j -> i)::text) * i), count(j -> -i), count(j -> (i + 390))
from doc, generate_series(0, 400) i group by id order by id;
select id, sum((o -> 'all' ->> k)::int * length(k)), count(o -> 'all' -> (k || '0')),
    sum(length(o -> 'list' ->> substr(k, 2)::int)), count(*) filter (where o -> 'all' ? k)
from doc, jsonb_object_keys(o -> 'all') k group by id order by id;
-- More values take turns than have copies.
select sum(a[i] * id), sum(length((j -> i)::text) * id), sum((o #>> array['all', 'k' || i])::int * id)
from generate_series(1, 400) i, lateral (select * from doc where i > 0 offset 0) d;
do $$
declare
    a int[] := (select a from doc where id = 1);
    total bigint := 0;
begin
    for n in 1..30 loop
        a[n * 3] := n * 1000;
        total := total + (select sum(b[i] * i) from (select a || 1 b offset 0) s, generate_subscripts(b, 1) i);
    end loop;
    raise notice '%', total;
end $$;
drop table doc;
