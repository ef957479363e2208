-- Run by the previous release: one of everything that a data directory stores.
create role librarian login createdb password 'shelf mark';
create role reader login password 'replaced';
create role visitor nologin;
create database branch owner librarian;

-- A column of each type, with ordinary, extreme and missing values.
create table sample (
    id int primary key, flag boolean, small smallint, big bigint, single real,
    wide double precision, exact numeric, price numeric(7, 3), note text,
    label varchar(6), code char(3), blob bytea, token uuid, day date, clock time,
    local timestamp(3), moment timestamptz, span interval, raw json, doc jsonb);
insert into sample values
    (1, true, 7, 5000000000, 0.125, 6.02e23, 2.718281828459045235360287, 12.345,
     'naïve Ελλάδα 🦊', 'abc', 'x', '\x0001fe', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11',
     '1999-12-31', '23:59:59.999999', '2001-09-09 01:46:40.5',
     '2038-01-19 03:14:08+00', '14 months -3 days 00:00:01.5',
     '{"z": 0, "z": [ ]}', '{"k": [1.10, {"n": null}], "a": "é"}'),
    (2, false, -32768, -9223372036854775808, '-0', 5e-324, -0.000000000000000000001,
     -9999.999, '', '', '', '', '00000000-0000-0000-0000-000000000001',
     '4713-01-01 BC', '00:00', '-infinity', '0001-01-01 00:00+00', '-1 microsecond',
     '1e3', 'false'),
    (3, true, 32767, 9223372036854775807, 'Infinity', 'NaN', 1e40, 'NaN',
     E'a\\b\r\n', 'sixsix', 'abc', '\xff', 'ffffffff-ffff-4fff-bfff-ffffffffffff',
     '5874897-12-31', '24:00', '294276-12-31 23:59:59', 'infinity', '1000000 years',
     '""', '[[], {}]');
insert into sample (id) values (4);

-- A key of each ordered type. Its encoding decides the shard and the sort order.
create table by_key (
    id int, flag boolean, small smallint, big bigint, single real,
    wide double precision, exact numeric, note text, label varchar(6), code char(3),
    blob bytea, token uuid, day date, clock time, local timestamp(3),
    moment timestamptz, span interval,
    primary key (small, flag, big, single, wide, exact, note, label, code, blob, token,
        day, clock, local, moment, span));
insert into by_key
    select id, flag, small, big, single, wide, exact, note, label, code, blob, token,
        day, clock, local, moment, span
    from sample where id <= 3;

create table scroll (id int primary key, body text);
insert into scroll values (1, repeat('papyrus ', 40000));
create table heap (n int, tag text);
insert into heap values (5, 'twice'), (5, 'twice'), (6, null);
create table keyed_later (n int, tag text);
insert into keyed_later values (1, 'a'), (2, 'b');
alter table keyed_later add primary key (n);

-- Stored expressions refer to functions, operators and casts by number.
create table computed (
    id int primary key,
    arithmetic int default (17 % 5 + abs(-3)) * 2 - 8 / 4,
    rounded numeric default round(sqrt(2::numeric), 4) + floor(2.5) + power(2.0, 3),
    words text default upper(substr('library', 2, 3)) || lpad('7', 3, '0') || length('four'),
    choice text default case when 1 in (2, 3) then 'no' else coalesce(nullif('', ''), 'yes') end,
    pattern text default regexp_replace('a12b', '[0-9]+', '#'),
    due date default date '2020-02-28' + 2,
    month timestamp default date_trunc('month', timestamp '2020-05-17 10:00' + interval '1 month'),
    shown text default to_char(date '2020-05-17', 'YYYY/MM/DD'),
    picked text default '{"a": [5, 6]}'::jsonb #>> '{a,1}',
    patched jsonb default jsonb_set('{"a": 1}', '{a}', '2'),
    made timestamptz default now(),
    fresh uuid default gen_random_uuid());
insert into computed (id) values (1);

-- Indexes of every kind, built before and after the rows.
create table book (
    id int primary key, isbn text unique, title text not null, shelf int, pages int,
    lent boolean not null default false, added date, facts jsonb);
create index book_shelf on book (shelf, pages desc);
create global index book_title on book (title);
insert into book
    select n, 'isbn-' || n, 'Title ' || n, n % 13, 100 + n % 50, n % 20 = 0,
        date '2019-12-01' + n, ('{"by": {"name": "w' || n % 40 || '"}}')::jsonb
    from generate_series(1, 400) n;
create unique index book_folded on book ((lower(title))) where not lent;
create index book_lent on book (pages) where lent and title like 'T%';
create index book_year on book ((extract(year from added)));
create index book_writer on book ((facts #>> '{by,name}'));
create index book_dropped on book (added);
create table slot (id int primary key, room int, seat int,
    unique nulls not distinct (room, seat));
insert into slot values (1, 1, null);

-- Open (schemaless) tables.
create table loose (primary key (k));
insert into loose (k, colour) values (1, 'red'), (2, 'blue');
insert into loose (k, weight, stamp) values (3, 2.5, 'once');
insert into loose (k, weight) values (4, 'heavy');
create index loose_colour on loose (colour);
create unique index loose_stamp on loose (stamp);
create table loose_keys (primary key (k));
insert into loose_keys (k, kind) values (2, 'integer');
insert into loose_keys (k, kind) values (2.0, 'numeric');
insert into loose_keys (k, kind) values ('2', 'text');

-- Foreign keys with every action.
create table member (id int primary key, card text unique);
insert into member select n, 'card' || n from generate_series(0, 6) n;
create table loan (
    id int primary key,
    no_action int references member,
    restricted int references member on delete restrict,
    cascaded int references member on update cascade on delete cascade,
    cleared int references member on delete set null,
    defaulted int default 0 references member on delete set default,
    card text references member (card));
insert into loan values
    (1, 1, null, null, null, 0, null), (2, null, 2, null, null, 0, null),
    (3, null, null, 3, null, 0, null), (4, null, null, null, 4, 0, null),
    (5, null, null, null, null, 5, null), (6, null, null, null, null, 0, 'card6');
create table orphan (id int primary key, member int);
insert into orphan values (1, 99);
alter table orphan add constraint orphan_member foreign key (member) references member
    not valid;

-- Sequences.
create sequence countdown start 50 increment -7 maxvalue 50;
create sequence dial maxvalue 2 cycle;
create table receipt (id serial primary key,
    number bigint generated always as identity (start with 700), item text);

-- Placements.
create table site (town text, id int, primary key (town, id)) with (distribute_by = (town));
create table desk (town text, id int, site int, primary key (town, id),
    foreign key (town, site) references site) with (distribute_by = (town));
create table lone (id int primary key) with (replication = 1);
create table pinned (id int primary key) with (nodes = ['skai1'], witness = false);
create table moved (id int primary key);
insert into lone select n from generate_series(1, 100) n;
insert into pinned select n from generate_series(1, 100) n;
insert into moved select n from generate_series(1, 100) n;
alter table moved set (nodes = ['skai1']);

create table cleared (id int primary key);
insert into cleared values (1), (2);
create table recreated (id int primary key);
insert into recreated values (1);

create schema annex;
create table annex.book (id int primary key references public.book);
insert into annex.book values (1);

\connect branch librarian
create table book (id bigserial primary key, title text unique);
insert into book (title) values ('Kept elsewhere');
