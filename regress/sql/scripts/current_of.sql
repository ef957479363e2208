-- WHERE CURRENT OF, and pg_cursors
create table t (id int primary key, n int);
create table single (n int);
insert into t select g, g from generate_series(1, 4) g;
insert into single values (2);
set client_min_messages = warning;
\set QUIET off
begin;
declare c cursor for select n from t order by id for update;
fetch c;
update t set n = n + 10 where current of c;
update t set n = n + 10 where current of c returning *;
move c;
delete from t where current of c returning id;
update t set n = 0 where current of c;
fetch c;
-- a definition makes the cursor store its remaining rows
create table other (n int);
update t set n = -n where current of c;
fetch c;
update t set n = 40 where current of c;
declare s scroll cursor for select * from single;
fetch all from s;
move first in s;
update single set n = n + 1 where current of s;
declare j cursor for select * from t, single where id = 1 for update of single;
fetch j;
update single set n = 7 where current of j;
select name, is_holdable, is_binary, is_scrollable from pg_cursors order by 1;
savepoint p;
update t set n = 0 where current of j;
rollback to p;
update t set n = 0 where current of s;
rollback to p;
update t set n = 0 where current of nope;
rollback to p;
move c;
delete from t where current of c;
rollback to p;
declare g cursor for select count(*) from t;
fetch g;
delete from t where current of g;
rollback to p;
declare h cursor with hold for select * from single;
fetch h;
commit;
delete from single where current of h;
close h;
select * from t order by id;
select * from single;
\set QUIET on
drop table t, single, other;
-- The cursor's row is reached even if another row has taken its key.
create table kept (id int primary key, v int);
create temp table passing (id int primary key, v int);
create table parted (id int primary key, v int) partition by range (id);
create table parted_all partition of parted default;
insert into kept values (1, 10), (2, 20);
insert into passing table kept;
insert into parted table kept;
create function reached(t text, earlier text, later text, locking text) returns text
language plpgsql as $$
declare
    c refcursor := 'reach';
    got text;
begin
    execute replace(earlier, '@', t);
    open c for execute format('select from %s where v = 10 %s', t, locking);
    move c;
    execute replace(later, '@', t);
    execute format('delete from %s r where current of reach returning r::text', t) into got;
    raise 'undo';
exception when raise_exception then
    return got;
end $$;
select n, string_agg(distinct coalesce(reached(t, earlier, later, locking), 'none'), ' ')
from unnest('{kept,passing,parted}'::text[]) t, unnest('{"",for update}'::text[]) locking,
    (values ('select'), ('delete from @ where id = 1; insert into @ values (1, 10)')) e (earlier),
    (values (1, 'update @ set v = v + 1'),
        (2, 'update @ set id = 3 where id = 1; update @ set id = 1 where id = 2'),
        (3, 'delete from @ where id = 1; insert into @ values (1, 30)'),
        (4, 'update @ set id = id + 5; update @ set id = 8 - id'),
        (5, 'update @ set id = id + 5; delete from @; insert into @ values (1, 1), (6, 6)'),
        (6, 'do $$begin delete from @; raise ''undo''; exception when others then end$$')
    ) l (n, later)
group by n order by n;
