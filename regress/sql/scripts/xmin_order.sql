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
table versions union all table versions order by version;
select row_number() over (order by version) from versions;
select max(version) over () from versions;
select lag(version) over (order by id) < 5 from versions;
select id from (select *, count(*) over () from versions) v where version > 5;
select array_agg(id order by version) from versions;
select 5 < (select version from versions);
select 5 < all (select version from versions);
select id from versions where version > any (select id from t);
select id from versions v where exists (select from t where t.id < v.version);
select id from t, lateral (select xmin::text::bigint n) l where n > 5;
select id from versions where version <@ int8range(5, null);
select id from t where lpad(xmin::text, 10, '0') > '5';
select txid_visible_in_snapshot(version, txid_current_snapshot()) from versions;
select pg_xact_status(xmin::text::xid8) from t;
create function number(x xid) returns bigint language plpgsql as $$begin return x::text; end$$;
select id from t where number(xmin) > 5;
create function newer(x xid) returns bool language plpgsql as $$begin return x::text::bigint > 5; end$$;
select id from t where newer(xmin);

-- Equality, age() and the catalogs are not affected.
select version from versions \gset
select id from t where xmin::text::bigint = :version and id > 0;
select id from versions where version <> 0 and version in (1, :version) order by id;
select id from t where age(xmin) > 0 and length(xmin::text) > 0 order by age(xmin);
select count(*) from pg_class where relname = 't' and xmin::text::bigint > 0;
select count(*) over (partition by version), count(version) over () > 0, lag(version) over (order by id) = version from versions;
select count(distinct version), length(md5(string_agg(version::text, ',' order by version::text))) from versions;
select id from t where number(xmin) in (select version from versions) and (select count(version) from versions) > 0;
prepare save as update t set id = 2 where id > 0 and xmin = $1 returning id;
execute save(:'version');
execute save(:'version');

-- The level 9 release ran such queries, which are right if any order will do.
set skaidb.compatibility_level = 9;
create view sorted as select id from versions order by version;
table sorted;
select id from t where xmin::text::bigint >= 0 order by xmin::text;
select max(version) = min(version) from versions;
reset skaidb.compatibility_level;
select max(version) = min(version) from versions;

-- The server cannot follow a value further, so a session's first use gives a notice.
\set VERBOSITY terse
\c
select id, ctid = ctid from t;
select count(xmin) from t;
select count(xmin) from t;
\c
select count(*) from versions;
\c
insert into t values (3) returning xmin is null;
\c
create table copies (version xid);
create function keep() returns trigger language plpgsql as $$begin insert into copies values (old.xmin); return old; end$$;
create trigger keep before delete on t for each row execute function keep();
delete from t;
\c
set skaidb.compatibility_level = 10;
select count(xmin) from t;
