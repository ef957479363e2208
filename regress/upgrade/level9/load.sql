-- Objects of feature level 9, for the ferry company's harbour. They have their own
-- database, so that other tests add no changes to its slots.
alter cluster set (repair_after = '3h');
create database harbour template template0 locale 'C';
\connect harbour
create extension citext;
create table pilot (name citext primary key);
-- The locale C folds only ASCII letters, so these are three keys.
insert into pilot values ('Åse'), ('åse'), ('Bo');
create unique index on pilot (upper(name::text));
\connect postgres
create database harbour_plan template harbour is_template true;
\connect harbour
create extension hstore;
create extension ltree;
create extension pg_trgm;
create extension unaccent;
create extension intarray;
create extension btree_gist;
create extension btree_gin;
create extension fuzzystrmatch;
create extension earthdistance cascade;
create extension moddatetime;
create collation blind (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
create text search dictionary stems (template = snowball, language = english);
create text search configuration customs (copy = simple);
alter text search configuration customs alter mapping for word, asciiword with unaccent, stems;
create function check_digit(id int) returns int language plpgsql immutable as
    $$ begin return id * 7 % 101; end $$;

create table crate (id int primary key, goods text, marks hstore, shelf ltree, hazards int[],
    size cube, origin earth, degrees numrange, papers xml, code text collate blind unique,
    checked timestamp) with (autovacuum_enabled = false);
insert into crate select n, 'ballast', hstore('lot', n::text), ('yard.r' || n)::ltree, array[n],
    cube(n), ll_to_earth(0, n), numrange(n, n + 1), null, 'c' || n, '2018-01-01'
    from generate_series(10, 90) n;
insert into crate values (1, 'Smoked pâtés', 'køl => ja', 'shed.øst.top', '{2,5}', cube(-3, -1),
    ll_to_earth(60, 5), '[-4,2)', '<bill to="Tromsø"/>', 'Été', '2019-01-01');
create index on crate using gin (goods gin_trgm_ops);
create index on crate using gin (to_tsvector('customs', goods));
create index on crate using gin (marks);
create index on crate using gin (hazards gin__int_ops);
create index on crate using gin (checked);
create index on crate using gist (shelf);
create index on crate using gist (size);
create index on crate using gist (origin);
create index on crate using spgist (degrees);
create index on crate (soundex(goods));
create unique index on crate (check_digit(id));
create trigger checked before update on crate for each row execute function moddatetime(checked);
create statistics crate_kinds on goods, checked from crate;
analyze crate;

create type signal as enum ('red', 'green');
create function is_clear(signal) returns bool immutable return $1 = 'green';
create cast (signal as bool) with function is_clear;
create operator !! (rightarg = signal, function = is_clear);
create view lights as select 'red'::signal::bool as inward, !! 'green'::signal as outward;
create table mooring (quay int, hours int4range, exclude using gist (quay with =, hours with &&));
insert into mooring values (1, '[6,9)'), (2, '[6,9)');
create table crane (tons int, check (tons < 50) no inherit)
\if :has_nodes
    with (zones = ['a', 'b', 'c'], leader_zone = 'c')
\endif
;
create table gantry (span int) inherits (crane);
insert into gantry values (400, 30);
create table shift (pilot citext primary key references pilot) partition by hash (pilot);
create table shift_0 partition of shift for values with (modulus 2, remainder 0);
create table shift_1 partition of shift for values with (modulus 2, remainder 1);
create table radio_call (pilot citext references shift on delete cascade);
insert into shift table pilot;
insert into radio_call values ('BO'), ('åSE');
select lo_from_bytea(7100, convert_to(repeat('sounding ', 40000), 'UTF8')), lo_create(7101);
grant select on large object 7100 to crew;
create unlogged table ping (id int primary key);
insert into ping select generate_series(1, 2500);

create table arrival (id int primary key, ship citext, dues int);
create table notice (line text);
alter table notice replica identity full;
create table wreck (id int primary key);
insert into arrival values (1, 'Tern', 10), (2, 'Gull', 20);
create publication board for table arrival (id, ship) where (id < 50), notice, wreck;
create subscription weather connection 'host=127.0.0.1 port=19429' publication forecasts
    with (connect = false, slot_name = none);
create function forbid() returns event_trigger language plpgsql as $$ begin raise 'no'; end $$;
create event trigger keep_views on ddl_command_start when tag in ('DROP VIEW')
    execute function forbid();
