-- One of each kind of object that dump.sh dumps.
create schema shop;
create extension "uuid-ossp";
create type shop.state as enum ('new', 'paid');
create type shop.point2 as (x int, y varchar(4));
create type shop.span as range (subtype = float8);
create domain shop.amount as numeric(8,2) default 0 not null check (value >= 0);
create sequence shop.ticket as int start 10 increment 5 cache 2 cycle;
create table shop.customer (
	id int generated always as identity primary key,
	name varchar(30) not null collate "C" check (name <> ''),
	gone int,
	token uuid default uuid_generate_v4(),
	initial text generated always as (left(name, 1)) stored,
	unique (name));
alter table shop.customer drop column gone;
create table shop."Order" (
	id bigserial,
	customer int references shop.customer on delete cascade deferrable initially deferred,
	state shop.state default 'new',
	total shop.amount,
	ticket int default nextval('shop.ticket'),
	at timestamptz(3) default '2020-01-01 00:00+02',
	place shop.point2, during shop.span, tags text[], doc jsonb, raw bytea,
	primary key (customer, id)) with (fillfactor = 80);
alter table shop."Order" add constraint small check (total < 1000) not valid;
create table log (line text, n float8);
create table nothing ();
create index on shop."Order" (state, at desc nulls last) include (total) where state <> 'paid';
create unique index by_name on shop.customer (lower(name) text_pattern_ops);
create view shop.spending as
	select c.name, sum(total) from shop.customer c join shop."Order" o on o.customer = c.id group by c.id;
create view recent (who) as select name from shop.spending order by sum desc limit 3;
comment on schema shop is 'It''s a schema';
comment on table shop.customer is 'a table';
comment on column shop.customer.name is 'a column';
comment on constraint small on shop."Order" is 'a check';
comment on index shop.by_name is 'an index';
comment on view recent is 'a view';
comment on type shop.state is 'a type';
insert into shop.customer (name) values ('Ann'), (E'B\tö\\b');
insert into shop."Order" (customer, total, place, during, tags, doc, raw)
	values (1, 7.5, (1, 'a b'), '[1,2.5)', '{x,NULL}', '{"k": [1]}', '\x00ff');
insert into log values (E'two\nlines', 0.1), (null, 'NaN');
create function folded_code(code text) returns text immutable language plpgsql as 'begin return lower(code); end';
create table mooring (code text, during int4range,
    exclude using gist (during with &&) include (code) where (code <> '') deferrable,
    exclude (folded_code(code) with =));
insert into mooring values ('a', '[1,3)'), ('B', '[3,5)');
create view berth as select upper(code) as code from mooring;
create rule moor as on insert to berth do instead insert into mooring values (new.*) returning upper(code);
create rule keep as on delete to mooring where old.code <> 'a' do instead (update mooring set code = '' where code = old.code; select 1);
create rule tell as on update to mooring do also notify moorings;
alter table mooring disable rule tell;
comment on rule keep on mooring is 'a rule';

-- The types and operators of extensions, in a schema that is not on the path.
create schema extensions;
create extension citext schema extensions;
create extension hstore schema extensions;
set search_path = public, extensions;
create table shop.label (name citext primary key check (name <> 'none'), facts hstore default '');
create index on shop.label using gin (facts) where name like 'a%';
create view shop.first_label as select min(name) from shop.label where facts ? 'k';
insert into shop.label values ('Ab', 'k => "v w", l => NULL');
alter table shop.label add sheet xml default xmlelement(name s, xmlattributes(1 as n)) check (sheet is document);
create index on shop.label (((xpath('/s/@n', sheet))[1]::text));
create view shop.sheet as select xmlserialize(content xmlforest(n) as varchar(20))
  from shop.label, xmltable('/s' passing sheet columns n int path '@n' default 0);
reset search_path;
