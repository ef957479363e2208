-- Materialized views.
create schema mv;
set search_path = mv;
create table sale (id int primary key, kind text, amount numeric, note text);
insert into sale values (1, 'a', 2), (2, 'a', 3), (3, 'b', 5);
create materialized view total (kind, amount) as
  select kind, sum(amount) from sale group by kind;
create materialized view grand as select sum(amount) from total with no data;
create materialized view if not exists total as select 1;
create view shown as select * from grand;
select * from total order by 1;
select * from shown;
select matviewname, ispopulated, definition from pg_matviews where schemaname = 'mv' order by 1;
select relname, relkind from pg_class where relnamespace = 'mv'::regnamespace order by 1;
select table_name from information_schema.tables where table_schema = 'mv' order by 1;

-- REFRESH is atomic, and part of its transaction.
insert into sale values (4, 'c', 7);
select count(*) from total;
refresh materialized view total;
refresh materialized view grand;
select * from shown;
begin;
delete from sale where id = 1;
refresh materialized view total;
select * from total order by 1;
refresh materialized view total with no data;
rollback;
select * from total order by 1;
create materialized view ratio as select id, 6 / amount as r from sale;
update sale set amount = 0 where id = 4;
refresh materialized view ratio;
select count(*) from ratio;
drop materialized view ratio;
truncate sale;
insert into sale values (1, 'a', 1), (2, 'b', 1);
refresh materialized view total;
select * from total order by 1;

-- CONCURRENTLY, and indexes.
refresh materialized view concurrently total;
create unique index on total (kind);
create index on total (amount);
\d total
update sale set amount = 9 where id = 2;
refresh materialized view concurrently total;
select * from total where amount = 9;
select * from total where kind = 'a';
refresh materialized view concurrently total with no data;
refresh materialized view grand with no data;
refresh materialized view concurrently grand;
select * from grand;
refresh materialized view sale;

-- Only the query writes.
insert into total values ('x', 1);
update total set amount = 0;
delete from total;
truncate total;
copy total to stdout;
select * from total for update;
alter table total add column more int;
alter table total drop column amount;
create table child (kind text references total (kind));
create temp table scratch (a int);
create materialized view bad as select * from scratch;
create materialized view bad as with d as (delete from sale returning *) select * from d;
drop table scratch;

-- ALTER, and the owner's privileges.
alter materialized view total rename column amount to sum;
alter materialized view total rename to totals;
alter table sale rename column kind to category;
alter materialized view totals set (fillfactor = 50);
alter materialized view sale rename to other;
comment on materialized view totals is 'by category';
select pg_get_viewdef('totals'), obj_description('totals'::regclass);
create role regress_mv;
grant usage, create on schema mv to regress_mv;
create function whoami() returns name language plpgsql as 'begin return current_user; end';
create materialized view who as select whoami(), current_user with no data;
alter materialized view who owner to regress_mv;
refresh materialized view who;
select * from who;
set role regress_mv;
select * from totals;
refresh materialized view totals;
reset role;
alter materialized view totals owner to regress_mv;
refresh materialized view totals;
grant select on sale to regress_mv;
refresh materialized view totals;

-- The query leaves nothing behind in the session.
create table calls (n int);
create function act(what text) returns int language plpgsql as 'begin execute what; return 1; end';
create function ignore() returns trigger language plpgsql as 'begin return null; end';
create constraint trigger later after insert on calls initially deferred
  for each row execute function ignore();
create materialized view sets as select act('set search_path = public') with no data;
create materialized view makes as select act('create temp table x (a int)') with no data;
create materialized view defers as select act('insert into calls values (1)') with no data;
begin;
insert into calls values (0);
refresh materialized view sets;
commit;
show search_path;
refresh materialized view makes;
refresh materialized view defers;
select count(*) from calls;

-- Dependencies.
alter table sale drop column note;
alter table sale drop column amount;
alter table sale alter column amount type int;
drop function whoami;
drop table totals;
drop view totals;
drop materialized view sale;
drop table sale;
drop materialized view totals cascade;
drop materialized view if exists totals;
drop schema mv cascade;
drop role regress_mv;
reset search_path;

-- A refresh reads one snapshot, which includes the writes of its transaction.
CREATE TABLE snap_source (id int PRIMARY KEY);
CREATE MATERIALIZED VIEW snap_copy AS TABLE snap_source;
CREATE UNIQUE INDEX ON snap_copy (id);
INSERT INTO snap_source VALUES (1);
BEGIN ISOLATION LEVEL REPEATABLE READ;
REFRESH MATERIALIZED VIEW CONCURRENTLY snap_copy;
SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
ROLLBACK;
BEGIN ISOLATION LEVEL SERIALIZABLE;
INSERT INTO snap_source VALUES (2);
REFRESH MATERIALIZED VIEW snap_copy;
INSERT INTO snap_source VALUES (3);
REFRESH MATERIALIZED VIEW CONCURRENTLY snap_copy;
COMMIT;
SELECT * FROM snap_copy ORDER BY id;
DROP TABLE snap_source CASCADE;

-- The functions of its query cannot change the view that is being refreshed.
CREATE TABLE meddling (command text);
CREATE FUNCTION meddle(command text) RETURNS int LANGUAGE plpgsql AS $$
BEGIN EXECUTE command; RETURN 1; END $$;
CREATE MATERIALIZED VIEW meddled AS SELECT meddle(command) AS n FROM meddling;
CREATE UNIQUE INDEX ON meddled (n);
CREATE FUNCTION state_of(command text, how text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM meddling;
	INSERT INTO meddling VALUES (command);
	EXECUTE 'REFRESH MATERIALIZED VIEW ' || how || ' meddled';
	RETURN 'done';
EXCEPTION WHEN OTHERS THEN RETURN SQLSTATE;
END $$;
SET client_min_messages = warning;
SELECT command, state_of(command, ''), state_of(command, 'CONCURRENTLY')
FROM unnest(ARRAY['DROP MATERIALIZED VIEW meddled', 'DROP TABLE meddling CASCADE',
	'DROP FUNCTION meddle CASCADE', 'REFRESH MATERIALIZED VIEW meddled WITH NO DATA',
	'CREATE INDEX ON meddled (n)', 'SELECT']) command ORDER BY command COLLATE "C";
TABLE meddled;
DROP TABLE meddling CASCADE;
