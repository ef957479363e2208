-- skaidb refuses format patterns that depend on a locale it does not have.
set lc_numeric = 'de_DE.UTF-8';
select to_char(1234.5, '9999D9');
select to_number('1.234', '9g999');
select to_char(1234.5, 'L9,999.9"D"'), to_char(date '2020-03-01', 'TMMonth D');
set lc_numeric = 'en_DK';
select to_char(1.5, '9D9');
set lc_numeric = 'en_US.UTF-8';
set lc_monetary = 'fr_FR';
set lc_time = 'es_ES';
select to_char(1, 'L9');
select to_char(date '2020-03-01', 'TMMonth');
select to_date('marzo', 'TMmonth');
select to_char(1234.5, '9G999D9'), to_char(date '2020-03-01', 'Mon TMDD');
set lc_monetary = 'POSIX';
set lc_time = 'C.UTF-8';
select to_char(1, 'L9'), to_char(date '2020-03-01', 'TMDay');

-- money follows lc_monetary, and stored literals keep their value.
set lc_monetary = 'en_US.UTF-8';
select to_char(1234.5, 'FML9G999D00'), to_number('$12', 'L99'), (-1234.5)::money;
set lc_monetary = 'en_GB.UTF-8';
create table price (id int primary key, m money default '£2.50' check (m < '£9,000'));
insert into price values (1, '-£1,234.50');
select m, array[m], to_json(m), to_char(1, 'L9') from price where m::text like '-£%';
select '$1'::money;
set lc_monetary = 'de_DE.UTF-8';
insert into price values (2), (3);
insert into price values (4, '1,50');
select m from price;
copy price to stdout;
update price set id = id + length(m::text);
insert into price values (5, 1.5) returning m;
insert into price values (6, 9000.5);
create temp table prices (m money[] check (m is null));
insert into prices values (array[1.5::money]);
select pg_get_constraintdef(oid) from pg_constraint where conname = 'price_m_check';
select id, m::numeric from price order by id;
set lc_monetary = 'ja_JP.UTF-8';
select 1::money > 0::money;
reset lc_monetary;
select * from price order by id;

-- Other text that skaidb refuses instead of reading it differently.
select '\377'::"char"::char(2);
set array_nulls = off;
create view word as select '{NULL}'::text[];

-- Programs, dumps and stored routines may name storage that does not exist.
create function placed() returns int language sql set default_tablespace = fast as 'select 1';
select placed();
set default_tablespace = pg_default;
set temp_tablespaces = pg_default, fast;
select set_config('default_table_access_method', 'columnar', false);
set default_tablespace = fast;
set default_table_access_method = columnar;
create table restored (id int primary key);

-- The domains of information_schema are built in.
drop domain information_schema.yes_or_no;
alter domain information_schema.cardinal_number set not null;
revoke usage on domain information_schema.cardinal_number from public;
