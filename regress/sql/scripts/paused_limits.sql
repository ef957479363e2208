-- skaidb: limits of queries that stay open inside routines.
\set VERBOSITY sqlstate
create function crowd(n int) returns int language plpgsql as $$
declare
    c refcursor;
    r record;
begin
    for i in 1..n loop
        c := null;
        open c for select 1;
    end loop;
    for r in select random() from generate_series(1, 20) loop
    end loop;
    return n;
end $$;
select crowd(999);
select crowd(1000);
-- The function must not return a row that was rolled back.
create table t (id int primary key);
create function ids() returns setof int language sql as 'select id from t order by id';
begin;
declare c cursor for select ids();
savepoint p;
insert into t values (1), (2);
fetch c;
rollback to p;
fetch c;
rollback;
create temp table t (id int primary key);
begin;
declare c cursor for select ids();
savepoint p;
insert into t values (1), (2);
fetch c;
rollback to p;
fetch c;
rollback;
-- Earlier writes stay, so the function continues.
begin;
insert into t values (1), (2);
declare c cursor for select ids();
savepoint p;
fetch c;
rollback to p;
fetch c;
rollback;
