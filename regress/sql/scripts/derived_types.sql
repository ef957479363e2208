-- Types that a query derives decide how values are rounded and tested.
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only

-- A cast removes the length or scale of a view's column.
create table item (price numeric(4, 1), code varchar(2), codes varchar(2)[]);
create view plain as select price::numeric, code::varchar, codes::varchar[], price kept from item;
create view above as select * from plain;
create view grouped as select price::numeric, price::numeric(3)::numeric whole from item group by item.price;
create table copied (like above);
insert into copied values (1.26, 'long', '{long}', 1.26) returning *;
select '(1.26,1.26)'::grouped;
insert into item values (1.26) returning *;
select p from plain p;
create or replace view plain as select price + 1 price, code::varchar, codes::varchar[], price kept from item;

-- Of a domain's array and its base type's array, the first decides.
create domain price as numeric(4, 1) check (value > 0);
create domain prices as price[];
create domain whole as numeric(4);
create table t (d price[], b numeric[], i int[], p prices, w whole[], bad numeric[]);
insert into t values (null, '{1.26}', '{1}', null, null, '{-1}');
select coalesce(d, b), coalesce(b, d), coalesce(i, d), coalesce(p, b), coalesce(w, d, b), coalesce(d, '{1.26}'::numeric[]), greatest(d, b) from t;
select case when d is null then b else d end, case when d is not null then d else b end, case 1 when 2 then d when 1 then b end from t;
select pg_typeof(coalesce(d, b)), pg_typeof(coalesce(d, null)), pg_typeof(case when true then d end), pg_typeof(coalesce(b, d)) from t;
select array['{2}'::price[], b], d || b, coalesce(coalesce(d, null), b) from t;
select d from t union select b from t union select '{1.31}' order by 1;
select b from t union all select d from t order by 1;
select '{1.3}'::price[] intersect select distinct b from t;
select v from t, lateral (values (d), (b)) s(v) order by 1;
with recursive r(a, n) as (select d, 1 from t union all select b, 2 from r, t where n = 1) select * from r order by n;
select coalesce(d, bad) from t;
select d from t union all select bad from t;
update t set d = coalesce(d, '{-1}'::numeric[]);
create view either as select coalesce(d, b) a from t union all select b from t;
create table stored as table either;
select a, pg_typeof(a) from stored;
insert into stored values ('{2.26}') returning *;
create index on t (coalesce(d, b));
alter table t add g numeric[] generated always as (coalesce(d, b)) stored;
select g from t where coalesce(d, b)::numeric[] = '{1.3}';
set enable_seqscan = off;
do $$declare plan text; begin
    execute 'explain (format json) select g from t where coalesce(d, b) = ''{1.3}'' limit 9' into plan;
    assert plan ~ 't_coalesce_idx';
end$$;
select g from t where coalesce(d, b) = '{1.3}';
create view printed as select null a, null b union all select case when true then d end, coalesce('{}', d) from t;
select pg_get_viewdef('printed');
