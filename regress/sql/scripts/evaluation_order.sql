-- How often volatile calls run, and how far a query runs ahead of its reader.
create sequence s;
create function calls(query text) returns bigint language plpgsql as $$
begin
    perform setval('s', 1);
    execute query;
    return currval('s') - 1;
end $$;
select calls(format('select %s from generate_series(0, 3) g', replace(e, '@', 'nextval(''s'')'))), e
from unnest(array['(select @) between 0 and 99', '(select @ + g) between 0 and 99',
    '@ + (select 1) between 0 and 99', '(select @) between symmetric 99 and 0',
    '(select @ from (select * from (values (1)) v) w where exists (select from pg_am)) between 0 and 99',
    '(select @) in (-g, -g - 1)', '(select @) in (-1, -2)',
    'lag(case when g > 0 then 6 / g + @ end) over ()', 'lag(coalesce(@, g), 2) over ()',
    'lead((select @ + g)) over ()', 'lag(@ + (select 1)) over ()',
    'lag(g, 1, case when @ > 0 then 1 end) over ()']) e;
select lag(g % 2 + 0 * random()) over (order by g % 2) from generate_series(1, 4) g group by g % 2;
-- FOR loops.
create table job (id int primary key, v int);
insert into job select generate_series(1, 70);
create function ahead(stop int, tag text) returns text language plpgsql as $$
declare
    r record;
begin
    perform setval('s', 1, false);
    for r in select id, v, tag || id as t, nextval('s') from job order by id loop
        tag := 'z';
        begin
            update job set v = 1 where id = r.id + 10 and stop > 70;
            perform 1 / (r.id % 2);
        exception when division_by_zero then
        end;
        exit when r.id = stop or r.v = 1;
    end loop;
    return r.t || ' ' || currval('s');
end $$;
select ahead(n, 'a') from unnest('{1,10,11,99}'::int[]) n order by n;
create temp table pair (id int, gap bigint);
do $$
declare
    r record;
begin
    for r in execute 'select id, nextval($1) n from job where id < 6 order by id' using 's'::regclass loop
        insert into pair values (r.id, currval('s') - r.n);
        if r.id = 3 then commit; elsif r.id = 4 then rollback; end if;
    end loop;
    for r in select id, random() from pair loop
        insert into pair values (-r.id);
        create temp table if not exists side ();
        drop table side;
    end loop;
    for r in select id from job order by id for update loop
        update job set v = 7 where id = r.id;
        commit;
        exit when r.id = 3;
    end loop;
end $$;
select * from pair order by id;
select count(*) from job where v = 7;
do $$
declare
    r record;
begin
    for r in select id from job where id > 60 order by id for update loop
        delete from job where id = r.id + 1;
    end loop;
end $$;
select array_agg(id order by id) from job where id > 60;
select count(*) from pg_cursors;
-- A WITH query that changes data alternates with its reader.
create table head (id serial primary key, v bigint);
create table line (id int, seen bigint);
with h as (insert into head (v) values (0), (0), (0) returning id)
select id, currval('head_id_seq') from h order by 2;
with h as (update head set v = nextval('s') returning v) select v = currval('s') from h;
with h as (update head set v = nextval('s') from job where job.id = head.id returning head.v)
select v = currval('s') from h limit 1;
select max(v) - min(v) from head;
create function count_heads() returns trigger language plpgsql as $$
begin
    new.seen := (select count(*) from head);
    return new;
end $$;
create trigger count_heads before insert on line for each row execute function count_heads();
with h as (delete from head returning id) insert into line select id from h returning seen;
with h as (insert into head (v) values (0), (0) returning id) insert into line select id from h returning seen;
-- So does the input of INSTEAD OF triggers, whose own scans miss their writes.
create view heads as select v from head;
create function total() returns bigint language plpgsql as 'begin return count(*) from head; end';
create function add_head() returns trigger language plpgsql as $$
begin
    insert into head (v) values (new.v);
    insert into pair values (0);
    return new;
end $$;
create trigger add_head instead of insert on heads for each row execute function add_head();
insert into heads select total() from head returning v;
with h as (insert into heads select 0 from pair union all select count(*) from head returning v)
select v, total() from h order by 2;
-- pg_stat_activity has one snapshot for each transaction.
create view me as select application_name from pg_stat_activity where pid = pg_backend_pid();
begin;
set application_name = one;
table me;
set application_name = two;
table me;
select pg_stat_clear_snapshot();
table me;
set application_name = three;
commit and chain;
table me;
commit;
table me;
set application_name = four;
table me;
-- Grouped windows, moving frames, and WITH queries that are not needed.
select calls(format('select %s from generate_series(0, 7) g group by g / 2', replace(e, '@', 'nextval(''s'')'))), e
from unnest(array['lag(case when g / 2 >= 0 then @ end) over ()', 'lag(coalesce(@, sum(g)), 2) over ()',
    'lead(@ + (select 1)) over ()', 'sum(@) over (rows 1 preceding)',
    'sum(@) filter (where @ < 0) over ()', 'count(*) filter (where @ > 0) over (rows 2 preceding)',
    'sum(@) over (rows unbounded preceding exclude current row)']) e;
select calls('with w as (select nextval(''s'') n) ' || q), q
from unnest(array['select 1', 'select count(*) from w where false', 'select from w, job where null',
    'select count(*) from w having false',
    'select from job where v = -1 and v + 1 = (table w)', 'select from job where id = (table w) limit 0']) q order by q;
-- The parts of a statement take turns at a sequence.
create table drawn (id bigint default nextval('s'), v bigint);
create function draw() returns bigint language plpgsql as 'begin return nextval(''s''); end';
insert into drawn (v) values (0), (0) returning nextval('s') - id;
with w as (insert into drawn (v) values (0), (0) returning id) select nextval('s') - id from w limit 1;
with w as (insert into drawn (v) values (0), (0) returning id) select draw() - id from w;
with w as (insert into drawn (v) values (0), (0) returning id) insert into drawn (v) table w returning id - v;
with w as (insert into drawn (v) values (-1), (-1) returning nextval('s')) select 1;
select max(id) - min(id) from drawn where v = -1;
