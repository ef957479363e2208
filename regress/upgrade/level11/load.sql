-- Objects of feature level 11, for the ferry company's shipyard.
create database yard template template0 locale 'en_US.UTF-8';
alter database yard set skaidb.postgres_version = 17;
create database yard_tr template template0 locale 'tr_TR.UTF-8';
create database drawing_office;
alter database drawing_office set skaidb.compatibility_level = 10;
create role welder login;
create role foreman;
alter role welder set skaidb.compatibility_level = 'current';

\connect yard_tr
create extension citext;
create table pier (name citext primary key);
insert into pier values ('ILICA'), ('İzmir');

\connect yard
-- The built-in order of en_US, in a key, an index and the bounds of partitions.
create table hull (name text primary key, sister text unique);
insert into hull select x, x
    from string_to_table('Sea Lark,Seal,sea-eagle,Séance,Sea,_spare,K 2,K1,k-3', ',') x;
create table slip (hull text primary key) partition by range (hull);
create table slip_north partition of slip for values from (minvalue) to ('Seal');
create table slip_south partition of slip default;
insert into slip select name from hull;

-- Definitions that have followed renames.
create type plate as (width int, alloy text);
create sequence job_number;
create table job (id int primary key default nextval('job_number'), hand name, part plate,
    check ((part).width > 0));
grant select on job to welder;
alter table job enable row level security;
create policy own_jobs on job using ((job).hand = current_user);
create view widths as select id, (part).width, 'job'::regclass as origin from job;
insert into job (hand, part) values ('welder', (12, 'steel')), ('foreman', (30, 'brass'));
alter table job rename hand to worker;
alter type plate rename attribute width to gauge;
alter table job rename to work_order;
alter sequence job_number rename to order_number;

-- Constraints, and the rules of domains and routines.
create domain mark as varchar(4) constraint mark_is_set not null;
create function marks(variadic m mark[]) returns text immutable return array_to_string(m, '/');
create extension btree_gist;
create table dock (basin int, days int4range, exclude using gist (basin with =, days with &&))
    partition by list (basin);
create table dock_dry partition of dock for values in (1);
create table dock_wet partition of dock default;
insert into dock values (1, '[3,8)'), (2, '[3,8)');
create collation any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table paint (colour text collate any_case primary key);
create table coat (colour text collate any_case references paint);
insert into paint values ('Red');
insert into coat values ('RED');

-- Extensions: privileges on a built-in one, and one from files.
create extension pgcrypto;
revoke execute on function hmac(text, text, text) from public;
grant execute on function hmac(text, text, text) to foreman;
create extension tides;
insert into tide values ('Bodø', 2.5);
create view high_water as select port, spring_rise(rise) from tide;
alter extension tides add view high_water;

-- Users' objects with names of PostgreSQL 18, and of what skaidb lacks.
create function array_sort(int[]) returns text immutable return 'by the yard';
grant create on schema public to foreman;
set role foreman;
create function cash_words(money) returns text immutable return 'a small sum';
create view quote as select cash_words(3::money);
reset role;

-- Wide rows, whose history is deltas, and a unique index that is stored once.
create table survey (id int primary key, round int, report text);
insert into survey select n, 0, (select string_agg(md5(n || '/' || page), '' order by page)
    from generate_series(1, 28) page) from generate_series(1, 12) n;
create table rivet (id int primary key, batch text collate "C" unique);
insert into rivet select n, lpad((n * 7919 % 3001)::text, 40, 'R') from generate_series(1, 3000) n;

-- Elided words.
create table manual (id int primary key, page text);
insert into manual values (1, 'l''hélice tourne'), (2, 'une ancre');
create index on manual using gin (to_tsvector('french', page));
create search index manual_words on manual (page) with (analyzer = 'french');

create table launch (id int primary key, hull text, speech text);
insert into launch select 1, 'Seal', string_agg(md5(n::text), '' order by n)
    from generate_series(1, 400) n;
create publication gazette for table launch;
create subscription supplies connection 'host=127.0.0.1 port=19429' publication parts
    with (connect = false, slot_name = none, run_as_owner = true);
