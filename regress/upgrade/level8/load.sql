-- Objects of feature levels 3 to 8, for a ferry company.
create role crew;
create role purser login password 'tide table' connection limit 9
    valid until '2900-06-01 00:00+00' in role crew;
create role auditor noinherit bypassrls replication;
alter role purser set lock_timeout = '7s';
create database laid_up allow_connections false connection limit 3;
create schema office;
grant usage on schema office to crew, auditor;
alter default privileges in schema office grant select on tables to crew, auditor;
create extension pgcrypto schema office;

create type hull as enum ('wood', 'steel');
alter type hull add value 'iron' after 'wood';
create domain metres as numeric(5, 1) default 20 check (value between 1 and 400);
create type berth as (quay text, number int);
create table ship (
    id int generated always as identity primary key, name text, scrapped bool,
    hull hull, length metres, home berth, decks int[], radio inet, seats text,
    feet numeric generated always as (length * 3.28) stored,
    seal bytea default office.digest('seal', 'sha1'),
    rank int unique deferrable initially deferred);
insert into ship (name, hull, length, home, decks, radio, seats, rank) values
    ('Ægir', 'steel', 88.5, ('North', 2), '{{1,null},{3,4}}', '192.0.2.7/24', '300', 1),
    ('Tern', 'iron', default, null, '{}', null, '12', 2);
alter table ship drop scrapped, alter seats type int using seats::int;
alter table ship add flag text default 'NO';
alter table ship alter flag set default 'DK';
create unique index ship_name on ship (lower(name collate "und-x-icu"));
create index on ship (hull desc) include (seats) where seats > 100;
comment on column ship.rank is 'order of departure';
create view launch as select id, name, seats from ship where seats < 50 with check option;
grant select (name) on ship to crew;

create sequence serial_number start 40 increment 4;
create table ticket (route int, id int default nextval('serial_number'), fare int,
    ship int default 1 references ship deferrable, primary key (route, id))
    with (distribute_by = (route));
create global index on ticket (fare);
insert into ticket (route, fare) select n % 5, n from generate_series(1, 200) n;
create table buoy (id int primary key) with (replication = 1);
insert into buoy values (6);

create table chart (id int primary key, drawing text);
insert into chart select n, repeat('depth ' || n, 200000) from generate_series(1, 3) n;
create table logbook (id int primary key, entry text, labels text[], facts jsonb,
    words tsvector generated always as (to_tsvector('english', entry)) stored);
create search index on logbook (entry) with (analyzer = 'english');
create index on logbook using gin (words);
create index on logbook using gin (labels, facts);
insert into logbook values (1, 'Engines stopped in fog', '{fog}', '{"delay": 20}'),
    (2, 'The engine was repaired', '{yard,fog}', '{"delay": 0}');
create timeseries table tide (port text, ts timestamptz, height float8, series key (port));
insert into tide select 'port ' || n % 3, to_timestamp(1500000000 + n * 600), n % 17 / 4.0
    from generate_series(1, 900) n;
create timeseries table fuel (series key (tank));
insert into fuel (tank, ts, litres) values ('aft', '2019-03-01 00:00+00', 740.5);

create function with_tax(fare int, percent int default 25) returns int
    language sql immutable return fare * (100 + percent) / 100;
create index on ticket (with_tax(fare));
create function tickets_sold() returns bigint language sql security definer
    set search_path = public as 'select count(*) from ticket';
create aggregate product(int) (sfunc = int4mul, stype = int);
create table cargo (year int, id int, tons int, primary key (year, id)) partition by range (year);
create table cargo_old partition of cargo for values from (minvalue) to (2000)
    partition by list (year);
create table cargo_1999 partition of cargo_old for values in (1999);
create table cargo_other partition of cargo_old default;
create table cargo_new partition of cargo for values from (2000) to (2100) partition by hash (id);
create table cargo_0 partition of cargo_new for values with (modulus 2, remainder 0);
create table cargo_1 partition of cargo_new for values with (modulus 2, remainder 1);
create index on cargo (tons);
create table manifest (tons bigint primary key);
create function cap() returns trigger language plpgsql as
    $$ begin new.tons := tg_argv[0]; return new; end $$;
create function tally() returns trigger language plpgsql as
    $$ begin insert into manifest select sum(tons) from loaded; return null; end $$;
create function veto() returns trigger language plpgsql as $$ begin raise 'no'; end $$;
create trigger cap before insert on cargo for each row when (new.tons > 90)
    execute function cap(90);
create trigger tally after insert on cargo referencing new table as loaded
    execute function tally();
create trigger veto instead of delete on launch for each row execute function veto();
create constraint trigger veto after delete on buoy initially deferred for each row
    execute function veto();
create trigger veto before insert on manifest execute function veto();
alter table manifest disable trigger veto;
create procedure stow(inout weight int) language plpgsql as
    $$ begin insert into cargo values (2050, 9, weight) returning tons into weight; end $$;
insert into cargo values (1999, 1, 2), (1980, 2, 3), (2001, 1, 500), (2001, 3, 5);
create materialized view yearly as select year, sum(tons) from cargo group by year;
create unique index on yearly (year);
create materialized view forecast as table cargo with no data;

create table office.wage (id int primary key, earner text, paid bool);
insert into office.wage values (1, 'purser', true), (2, 'purser', false), (3, 'cook', true);
alter table office.wage enable row level security;
create policy earned on office.wage to crew using (earner = current_user);
create policy settled on office.wage as restrictive using (paid);
