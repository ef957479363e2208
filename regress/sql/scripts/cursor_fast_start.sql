-- Readers that may stop early get plans that start fast. All their rows must still be right.
create table task (id int primary key, rank int, owner int) partition by hash (id);
create table task_0 partition of task for values with (modulus 2, remainder 0);
create table task_1 partition of task for values with (modulus 2, remainder 1);
create index on task (rank);
create table step (task int, n int, primary key (task, n));
insert into task select g, nullif(g * 7 % 1500, 7), g % 3 from generate_series(1, 3000) g;
insert into step select g / 2 * 3, g % 2 from generate_series(2, 3000) g;
analyze task, step;
create function walk(query text, most int, out n int, out total bigint, out sorted bool)
language plpgsql as $$
declare
    k int;
    last int;
begin
    n := 0; total := 0; sorted := true;
    for k in execute query loop
        n := n + 1;
        total := total + coalesce(k, 0);
        sorted := sorted and coalesce(k >= last, true);
        last := k;
        exit when n = most;
    end loop;
end $$;
select most, (walk(query, most)).*
from unnest(array[
    'select rank from task order by rank for update',
    'select rank from task where owner = 1 order by rank for update skip locked',
    'select t.id from task t join step s on s.task = t.id order by t.id for update',
    'select id from task where id in (select task from step) order by id',
    'select rank from task union all select task from step order by 1',
    'select rank from task union select task from step order by 1']) with ordinality q (query, i),
    unnest(array[3, 700, 9999]) most
order by i, most;
select n, total from walk('select t.id from task t join step s on s.task = t.id', 9999);
select n, total from walk('select s.n from task t left join step s on s.task = t.id', 9999);
select n, total from walk('select s.task from task t full join step s on s.task = t.id', 9999);
-- The loop does not meet the rows that it has moved ahead of itself.
do $$
declare
    r record;
    n int := 0;
begin
    for r in select id from task where rank is not null order by rank for update loop
        update task set rank = rank + 2000 where id = r.id;
        n := n + 1;
        exit when n > 5000;
    end loop;
    raise notice '% rows', n;
    select rank into r from task order by rank desc nulls last for update;
    raise notice 'last: %', r.rank;
end $$;
begin;
declare queue cursor for select id from task order by id desc for update;
fetch 2 queue;
delete from task where current of queue;
fetch queue;
declare merged scroll cursor for
    select id from task union all select task from step order by 1;
fetch 6 merged;
fetch last merged;
fetch backward 2 merged;
commit;
select count(*), max(id) from task where id > 2990;
drop function walk;
drop table task, step;
