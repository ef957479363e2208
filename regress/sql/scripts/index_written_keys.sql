-- A cast or COLLATE that makes no difference to a key must outlast a change of
-- the column's type, after which it decides which rows conflict.
create domain quantity as int;
create table lot (n quantity, m int, p numeric(4, 1));
create unique index lot_n on lot ((n::int));
create unique index lot_m on lot ((m::int));
create index lot_p on lot ((p::numeric));
alter table lot rename n to size;
create table lot_copy (like lot including indexes);
select pg_get_indexdef(indexrelid, 1, false) from pg_index
    where indrelid in ('lot'::regclass, 'lot_copy'::regclass) order by 1;
alter table lot alter size type numeric, alter m type numeric;
insert into lot (size) values (1.1), (1.2) on conflict do nothing;
insert into lot (m) values (1.1), (1.2) on conflict do nothing;
select size, m from lot order by 1, 2;
alter table lot alter size type quantity;
select pg_get_indexdef('lot_n'::regclass, 1, false);
alter table lot alter size type int;
alter table lot alter size type numeric;
insert into lot (size) values (1.2) on conflict do nothing returning size;
alter table lot_copy drop size;
select count(*) from pg_index where indrelid = 'lot_copy'::regclass;

create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table tag (a text collate "C", b text, c text collate blind);
create unique index tag_a on tag (a collate "default");
create unique index tag_b on tag (b collate "default");
create unique index tag_c on tag ((c || '') collate "default");
select split_part(indexdef, 'USING', 2) from pg_indexes where tablename = 'tag' order by indexname;
alter table tag alter a type text collate blind, alter b type text collate blind;
insert into tag (a) values ('x'), ('X') on conflict do nothing;
insert into tag (b) values ('x'), ('X') on conflict do nothing;
insert into tag (c) values ('x'), ('X') on conflict do nothing;
select count(a), count(b), count(c) from tag;
select count(*) from tag where a = 'x';

-- Once the column has had the default collation, the clause is gone.
truncate tag;
alter table tag alter a type text;
alter table tag alter a type text collate blind;
insert into tag (a) values ('x'), ('X') on conflict do nothing returning a;

-- A name has the collation "C".
create table label (a name, b name);
create unique index on label (a collate "default");
create unique index on label (b collate "C");
alter table label alter a type text collate blind, alter b type text collate blind;
insert into label (a) values ('x'), ('X') on conflict do nothing returning a;
insert into label (b) values ('x'), ('X') on conflict do nothing returning b;

-- A foreign key compares by the collation of the parent's column.
create table term (a text collate blind);
create unique index on term (a collate "default");
create table term_use (a text references term (a));
insert into term values ('x');
insert into term_use values ('X') returning a;
