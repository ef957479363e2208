-- skaidb: a reader that pauses can stop a join with an endless recursion.
-- In PostgreSQL that depends on the plan.
create table big as select generate_series(1, 5000) id;
analyze big;
set statement_timeout = '20s';
begin;
declare c cursor for with recursive r(n) as (select 1 union all select n + 1 from r)
    select n from r join big on id = n;
fetch 2 c;
commit;
