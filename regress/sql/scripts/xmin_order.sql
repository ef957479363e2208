-- skaidb: xmin wraps within seconds, so a statement that relies on its order is refused.
\set VERBOSITY sqlstate
create table t (id int primary key);
insert into t values (1);
create view versions as select id, xmin::text::bigint as version from t;
select id from t where xmin::text::bigint >= 5;
select id from t where xmin::varchar::numeric + 1 between 5 and 6;
select id from t order by xmin::text::bigint;
select max(xmin::text::bigint) from t;
select version from versions group by 1 having version > count(*);
with v as (table versions union all table versions) select id from v where 5 < version;
select t.id from t join versions v on v.version > t.id;
update t set id = 2 where xmin::text::bigint > 5;
delete from t where xmin::text::bigint > any (array[5]);

-- Equality, age() and the catalogs are not affected.
select version from versions \gset
select id from t where xmin::text::bigint = :version and id > 0;
select id from versions where version <> 0 and version in (1, :version) order by id;
select id from t where age(xmin) > 0 and length(xmin::text) > 0 order by age(xmin);
select count(*) from pg_class where relname = 't' and xmin::text::bigint > 0;
