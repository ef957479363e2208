-- skaidb: a stale row id fails only on rows that the policy shows.
\pset format unaligned
\pset tuples_only on
\set VERBOSITY sqlstate
create role sql_ctid_reader;
create table t (k int primary key, v int, shown bool);
insert into t select i, i, i > 1 from generate_series(1, 2000) i;
analyze t;
alter table t enable row level security;
create function allows(bool) returns bool stable language plpgsql as 'begin return $1; end';
create policy p on t using (allows(shown));
create index on t (v);
create table stale (id tid);
set check_function_bodies = off;
insert into stale values ('(2415919999,7)');
grant all on t, stale to sql_ctid_reader;
set role sql_ctid_reader;
select count(*) from t where v = 1 and ctid > (table stale);
select count(*) from t where v = 2 and ctid > (table stale);
select count(*) from t where v = 1 and ctid = (table stale);
select count(*) from t where v = 0 and ctid = (table stale);

-- A row id still finds its row without a scan.
create function pg_temp.scans(q text) returns bool language plpgsql as $$
declare
    step text;
begin
    for step in execute 'explain ' || q loop
        if step like '%Seq Scan%' then return true; end if;
    end loop;
    return false;
end $$;
select ctid as id from t where k = 2 \gset
select k from t where ctid = :'id';
select verb, test, pg_temp.scans(verb || ' from t where ctid ' || format(test, :'id'))
from unnest('{select,delete}'::text[]) verb, unnest(array['= %L', 'in (%L, %1$L)',
    '= (select ctid from t where k = 2)', '= any (array[%L::tid])',
    'in (select ctid from t where k = 2)']) test order by 1, 2;
reset role;
-- Without a policy, so does a row comparison.
select pg_temp.scans('analyze select from t where (tableoid, ctid) = (select tableoid, ctid from t where k = 2)');
drop owned by sql_ctid_reader;
drop role sql_ctid_reader;
