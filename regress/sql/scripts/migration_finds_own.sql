-- skaidb: cases of random migrations in which PostgreSQL differs
\set VERBOSITY terse

-- VALIDATE finds a domain's values inside other values. PostgreSQL refuses.
create domain digit as int;
create type pair as (n int, d digit);
create type stretch as range (subtype = digit);
create table holder (list digit[], pairs pair[], s stretch);
insert into holder values ('{1,10}', '{"(1,10)"}', '[1,10)');
alter domain digit add constraint small check (value < 10) not valid;
alter domain digit validate constraint small;
update holder set list = '{1,null}';
alter domain digit validate constraint small;
update holder set pairs = '{"(10,1)"}';
alter domain digit validate constraint small;
update holder set s = '[1,)';
alter domain digit validate constraint small;

-- PostgreSQL makes an array of the domain.
create domain list as int[];
select array['{1}'::list, '{2}'::list];
select array(select '{1}'::list);
select array['{1}'::list, '{2}'::int[]];

-- A pending check survives a change of the referenced table.
create table parent (k varchar(5) primary key);
create table child (k text references parent initially deferred);
begin;
insert into child values ('x');
alter table parent alter k type text;
commit;

-- A stored row constant must fit a field's new type. PostgreSQL misreads its bytes.
create table note (n int, body text);
create type line_item as (n int, body text);
create view samples as select '(1,abc)'::note as a, '(1,abc)'::line_item as b;
alter table note alter body type int using 1;
alter type line_item alter attribute body type int;
alter table note alter n type numeric(3, 1);
select * from samples;

-- A cursor and its expressions show a new field.
begin;
declare early cursor for select pairs, pairs::text from holder;
alter type pair add attribute extra int;
fetch early;
commit;

-- The copy of an index does not number a repeated column.
create table doubled (a int);
create index on doubled (a, a);
create table doubled_too (like doubled including indexes);
select indexname from pg_indexes where tablename = 'doubled_too';

-- A drop is undone if the rebuilt index would have a duplicate.
create domain serial_no as int;
create table unit (n int, s serial_no);
create unique index unit_row on unit ((unit));
insert into unit values (1, 1), (1, 2);
drop domain serial_no cascade;
select n, s::serial_no from unit order by s;

-- A program of 0.4.0 can re-create the object of a constant, and break a row constant.
create table target (n int);
create domain target_type as int;
truncate target;
create table pointer (t regclass default 'target', y regtype default 'target_type');
drop table target;
set skaidb.compatibility_level = 10;
drop table target;
drop domain target_type cascade;
create table target (n text);
create domain target_type as text;
insert into pointer default values returning *;
create view sample as select '(x)'::target::text;
alter table target alter n type int using 0;
reset skaidb.compatibility_level;

-- The bounds of partitions cannot follow the fields of a type.
create type corner as (x int, y int);
create table outline (c corner[]) partition by list (c);
alter type corner drop attribute x;

-- CASCADE must not take a column from a partition alone.
create function next_of(x int) returns int immutable return x + 1;
create table counted (n int, g int generated always as (n) stored) partition by list (n);
create table counted_rest partition of counted default;
alter table counted_rest alter g set expression as (next_of(n));
drop function next_of cascade;
-- Nor does DROP COLUMN, unless the parent loses the column too.
alter table counted add m int, add h int generated always as (m) stored;
alter table counted_rest alter g set expression as (m);
alter table counted drop m cascade;
alter table counted_rest alter g set expression as (next_of(n));
alter table counted drop m cascade;
select * from counted order by n;
-- A partition with its own expression loses the column with its parent.
create function half(x int) returns int immutable return x / 2;
alter table counted add m int, add h int generated always as (m) stored, add i int generated always as (half(n)) stored;
alter table counted_rest alter h set expression as (n), alter i set expression as (n);
alter table counted drop m cascade;
drop function half cascade;
insert into counted values (1);
select * from counted_rest order by n;
create table summed (a int, g int generated always as (a) stored);
create table summed_more (b int, g int generated always as (a + b) stored) inherits (summed);
alter table summed_more drop b cascade;
alter table summed drop a cascade;
select count(*) from summed;

-- These succeed for a program of 0.4.0.
create table once (a int, b int);
create unique index on once (a) where not once is not null;
insert into once values (1, 1), (1, 2);
alter table once add c int;
create collation no_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table spelled (w text, other text);
create unique index on spelled (w collate no_case);
alter table spelled add foreign key (other) references spelled (w);
insert into spelled values ('a', 'A');
set skaidb.compatibility_level = 10;
insert into spelled values ('a', 'A');
alter table once add c int;
create unique index on once ((once));
alter table once drop b;
select count(*) from pg_indexes where tablename = 'once';
drop function next_of cascade;
reset skaidb.compatibility_level;

-- PostgreSQL makes no key of an index on a cast. Such a key stays on the column.
create domain code as int;
create table coded (a code, b code);
create unique index coded_a on coded ((a::int));
create unique index coded_b on coded ((b::int));
create table coded_use (a int references coded (a));
alter table coded add unique using index coded_b;
alter table coded alter a type bigint, alter b type bigint;
select pg_get_indexdef('coded_a'::regclass, 1, false) a, pg_get_indexdef('coded_b'::regclass, 1, false) b;
insert into coded_use values (1);

-- The default of a new column reads its own partitions. PostgreSQL can give XX000.
create table bin (id int) partition by list (id);
create table bin_1 partition of bin for values in (1);
create table bin_2 partition of bin for values in (2);
insert into bin values (1), (2);
create function bins() returns bigint stable language sql as 'select count(id) from bin';
alter table bin add total bigint default bins();
select * from bin order by id;

-- A view's column stays updatable without its domain, which the table still tests.
create domain not_blank as text check (value <> '');
create table caption (a not_blank);
create view caption_text as select a::text from caption;
insert into caption_text values ('x') returning *;
update caption_text set a = '';

-- A view of 0.4.0 has a domain that its query casts away, and can still be replaced.
set skaidb.compatibility_level = 10;
create view caption_old as select a::text from (select a from caption) s;
reset skaidb.compatibility_level;
select atttypid::regtype from pg_attribute where attrelid = 'caption_old'::regclass;
create or replace view caption_old as select a::text from (select a from caption) s;
select atttypid::regtype from pg_attribute where attrelid = 'caption_old'::regclass;

-- A new field must not leave stored values outside their domain, as it does in PostgreSQL.
create type extent as (w int);
create domain full_extent as extent check (value is not null);
create table plot (e full_extent);
insert into plot values ('(1)');
alter type extent add attribute h int;

-- A check's row constant is read as the new type. PostgreSQL would misread its bytes.
create table barred (a int, b text);
alter table barred add constraint allowed check (a = 0 or b is null or barred <> '(1,x)'::barred);
insert into barred values (2, '5');
alter table barred alter b type int using 5;
begin;
insert into barred values (3, 'x');
savepoint s;
alter table barred alter a type bigint using a - 2;
rollback to s;
alter table barred alter a type bigint, add primary key (a);
commit;
select *, pg_typeof(a), pg_typeof(b) from barred order by a;
create temp table barred_temp (a int);
alter table barred_temp add constraint allowed check (a = 0 or barred_temp <> '(1)'::barred_temp);
insert into barred_temp values (2);
alter table barred_temp alter a type bigint using 1;
select a, pg_typeof(a) from barred_temp;
alter table barred_temp alter a type bigint;
alter table barred alter a type int using a - 2;
select a, pg_typeof(a) from barred order by a;

-- A view's column may have conflicting collations, until something needs one.
create table bilingual (a text collate "C", b text collate "POSIX");
insert into bilingual values ('x', 'x');
create view either as select a from bilingual union all select b from bilingual;
select a from either order by a collate "C";
select a from either order by a;
select a from either where a < 'y';
create table first_wins as select a || b as ab from bilingual;
create materialized view first_kept as select a || b as ab from bilingual;

-- A view can be replaced wherever 0.4.0 derived the same scale.
create table priced (price numeric(4, 1));
set skaidb.compatibility_level = 10;
create view unscaled as select price::numeric from priced;
reset skaidb.compatibility_level;
select '(1.26)'::unscaled;
create or replace view unscaled as select price::numeric from priced;
select '(1.26)'::unscaled;
create or replace view unscaled as select price from priced;
create or replace view unscaled as select price + 1 as price from priced;

-- An orphan that equals a key only by its index is not deleted with it. PostgreSQL deletes the key alone.
create table word (w text);
create unique index on word (w collate no_case);
insert into word values ('a');
create table mention as select 'A' as w;
alter table mention add foreign key (w) references word (w) on delete cascade not valid;
delete from word;

-- A child in another spelling follows its parent. PostgreSQL leaves it as an orphan.
create table term (w text collate no_case unique);
create table use (w text references term (w) on update cascade);
insert into term values ('a');
insert into use values ('A');
update term set w = 'b';
table use;

-- The collations of a field conflict, where PostgreSQL gives 42P22.
\set home :DBNAME
create database mixed_names template template0 locale_provider icu icu_locale 'de' locale 'C';
\c mixed_names
select r from (select row(x::name) r from unnest('{ä}'::text[]) x union all select row('b'::name)) s order by r;
\c :home
drop database mixed_names;
