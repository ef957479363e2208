-- Rules in the catalog: what CREATE RULE refuses, how rules are printed, and what they depend on.
create table t (id int primary key, name varchar(10), n int);
create table log (id int, what text, at date default '2020-01-01');
create view v as select id, name from t;
create sequence s;
create materialized view m as select 1 as a;
create rule r as on insert to missing do nothing;
create rule r as on insert to m do nothing;
create rule r as on insert to t do insert into log values (old.id);
create rule r as on delete to t do insert into log values (new.id);
create rule r as on update to t where id = 1 do nothing;
create rule r as on insert to t where new.id do nothing;
create rule r as on insert to t where count(*) > 1 do nothing;
create rule r as on insert to t do insert into log values (new.missing);
create rule r as on insert to t do insert into log values ($1);
create rule r as on insert to t do select *;
create rule r as on insert to t where new.id = 1 do notify c;
create rule r as on insert to t where new.id = 1 do select 1 union select 2;
create rule r as on insert to v do insert into t values (new.id) returning id, name;
create rule r as on insert to v where true do instead insert into t values (new.id) returning id, name;
create rule r as on insert to v do instead insert into t values (new.id) returning id;
create rule r as on insert to v do instead insert into t values (new.id) returning *;
create rule r as on insert to v do instead insert into t values (new.id) returning id, n;
create rule r as on insert to v do instead insert into t values (new.id) returning id, name::varchar(5);
create rule r as on insert to v do instead (insert into t values (1) returning id, name; delete from t returning id, name);
create rule "_RETURN" as on insert to t do nothing;
\set VERBOSITY sqlstate
create rule r as on insert to s do nothing;
create rule r as on insert to t where old.id = 1 do nothing;
create rule r as on insert to t do insert into log values (id);
create rule r as on insert to t do select new.id, count(*);
\set VERBOSITY default

create rule r1 as on insert to t do instead nothing;
create rule r1 as on update to t do nothing;
create or replace rule r1 as on insert to t where new.id > 5 and name like 'a%' do instead insert into log values (new.id, new.name);
create rule r2 as on update to t where old.n is distinct from new.n do also (
  update log set what = new.name || what where id = old.id;
  delete from log l using t where t.id = l.id and t.n = old.n;
  select old.id, count(*) from log group by old.id);
create rule r3 as on delete to t do also notify "Gone", 'it''s';
create rule r4 as on delete to t where exists (select from log where log.id = old.id) do instead nothing;
create rule r5 as on insert to v do instead insert into t select new.* on conflict (id) do update set name = excluded.name returning id, name;
create rule r6 as on update to v do instead update t set name = new.name where id = old.id returning old.id, new.name;
create rule r7 as on delete to v do also insert into log (id, what) values (old.id, old::text), (0, default);
create rule r8 as on delete to v do also insert into log select x.id, 'x'::text from (select old.id) x join t using (id);
create rule r9 as on insert to v do also insert into log values (new.*);
\pset format unaligned
select * from pg_rules where schemaname = 'public' order by rulename;
select pg_get_ruledef(oid, true) from pg_rewrite where rulename in ('r1', 'r2') order by rulename;
\pset format aligned
select rulename, ev_type, ev_enabled, is_instead, ev_qual::text = '<>' as always from pg_rewrite where ev_class in ('t'::regclass, 'v'::regclass) order by 1;
select tablename, hasrules from pg_tables where schemaname = 'public' order by 1;
alter table t disable rule r3, enable always rule r4;
\d t
comment on rule r1 on t is 'first';
select obj_description(oid, 'pg_rewrite'), pg_describe_object('pg_rewrite'::regclass, oid, 0), (pg_identify_object('pg_rewrite'::regclass, oid, 0)).*
from pg_rewrite where rulename = 'r1';
select pg_describe_object(refclassid, refobjid, refobjsubid), deptype from pg_depend
where objid = (select oid from pg_rewrite where rulename = 'r6') order by 1, 2;

-- A rule keeps its meaning when names change.
alter rule r1 on t rename to r2;
alter rule r0 on t rename to rx;
alter rule r1 on t rename to r0;
alter table t rename name to title;
alter table t rename n to name;
alter table t add extra int;
alter table log rename what to note;
alter table log rename to journal;
alter table t rename to u;
alter view v rename column name to label;
truncate u, journal;
insert into u values (6, 'abc', 1), (7, 'xyz', 2);
insert into v values (8, 'view') returning label;
update v set label = 'new' where id = 7 returning *;
delete from v where id = 8;
select * from u order by id;
select * from journal order by id, note;
\pset format unaligned
select definition from pg_rules where rulename in ('r0', 'r5', 'r6') order by rulename;
\pset format aligned

-- Dependencies.
drop rule r5 on v;
\set VERBOSITY terse
alter table u alter title type text;
alter table journal alter note type varchar;
\set VERBOSITY default
alter table journal alter at type timestamp;
alter table u drop extra;
alter table u drop name;
drop table journal;
alter table u drop name cascade;
drop table journal cascade;
select rulename from pg_rules where schemaname = 'public' order by 1;
create function f(int) returns int language sql as 'select $1';
create rule uses as on update to u do also select f(new.id), nextval('s');
drop function f;
drop sequence s;
drop rule uses on u;
drop rule uses on u;
drop rule if exists uses on u;
drop rule if exists uses on missing;
begin;
create rule undone as on insert to u do instead nothing;
insert into u values (20, 'no');
rollback;
insert into u values (21, 'yes');
select id from u where id >= 20;
create temp table scratch (id int);
create rule copy as on insert to scratch do also insert into u values (new.id);
insert into scratch values (30);
select id from u where id = 30;
drop table scratch;
drop view v;
drop table u;
select count(*) from pg_rules where schemaname = 'public';
