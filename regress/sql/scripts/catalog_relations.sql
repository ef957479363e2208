-- The base relations of pg_catalog describe the objects that a user creates.
create schema shop;
create type shop.mood as enum ('low', 'high');
alter type shop.mood add value 'fair' before 'high';
create type shop.pair as (x int, label varchar(7));
create type shop.span as range (subtype = float8);
create domain shop.price as numeric(8, 2) not null default 1 check (value > 0);
create table shop.maker (id serial primary key, name text collate "C" not null unique, mood shop.mood);
create table shop.item (
    maker int references shop.maker on delete cascade,
    n bigint generated always as identity,
    price shop.price,
    tags varchar(5)[],
    made timestamptz(3) default now(),
    primary key (maker, n),
    constraint few check (n < 100 and maker > 0));
create table shop.note (body text, at date);
create index item_made on shop.item (made desc, price) where n > 1;
create index note_lower on shop.note (lower(body), at nulls first);
create view shop.cheap as select maker, price from shop.item where n < 5;
create sequence shop.ticket as smallint start 5 increment 2 cycle;
comment on table shop.item is 'what is sold';
comment on column shop.note.at is 'day';
comment on constraint few on shop.item is 'limit';
comment on index shop.maker_pkey is 'key';
comment on type shop.pair is 'two';
create view shop_class as select oid as id from pg_class where relnamespace = 'shop'::regnamespace;

select relname, relkind, reltype::regtype, relam, relnatts, relchecks, relhasindex, relhasrules,
    relhastriggers, relpersistence, relreplident, relowner::regrole
from pg_class where relnamespace = 'shop'::regnamespace order by 1;

-- A table without a key shows no hidden column.
select attrelid::regclass::text, attnum, attname, format_type(atttypid, atttypmod), attlen, attndims,
    attnotnull, atthasdef, attidentity, attcollation, attstorage
from pg_attribute where attrelid in (select id from shop_class) and attnum > 0 order by 1, 2;
select attnum, attname, atttypid::regtype from pg_attribute
where attrelid = 'shop.note'::regclass and attnum < 0 order by 1;
select adrelid::regclass::text, adnum, pg_get_expr(adbin, adrelid) from pg_attrdef order by 1, 2;

select indexrelid::regclass::text, indrelid::regclass, indnatts, indisunique, indisprimary, indisvalid,
    indkey, indcollation, indclass, indoption, indexprs is null as plain, indpred is null as whole
from pg_index where indrelid in (select id from shop_class) order by 1;
select conname, contype, conrelid::regclass, contypid::regtype, conindid::regclass, confrelid::regclass,
    confupdtype, confdeltype, confmatchtype, (select array_agg(k order by k) from unnest(conkey) k) as conkey,
    confkey, conpfeqop::regoperator[]
from pg_constraint where connamespace = 'shop'::regnamespace order by 1;
select seqrelid::regclass::text, seqtypid, seqstart, seqincrement, seqmax, seqcycle from pg_sequence order by 1;
select rulename, ev_type, is_instead from pg_rewrite where ev_class = 'shop.cheap'::regclass;

select typname, typtype, typcategory, typlen, typrelid::regclass, typelem::regtype, typarray::regtype,
    typinput, typsend, typbasetype::regtype, typtypmod, typnotnull, typdefault
from pg_type where typnamespace = 'shop'::regnamespace order by 1;
select enumlabel from pg_enum order by enumsortorder;
select rngtypid::regtype::text, rngsubtype::regtype, rngmultitypid::regtype, rngsubopc from pg_range order by 1;
select oid, typname, typtype, typcategory, typlen, typbyval, typalign, typelem, typarray, typreceive, typcollation
from pg_type where typname in ('int8', '_int8', 'name', 'varchar', 'jsonb', 'uuid', 'record', 'pg_class') order by 1;

select classoid::regclass, objsubid, description from pg_description
where objoid >= 16384 and objoid <> 'public'::regnamespace order by description;

-- Owned sequences, and what a view reads.
select objid::regclass::text, refobjid::regclass, refobjsubid, deptype from pg_depend d
where classid = 'pg_class'::regclass and refclassid = 'pg_class'::regclass
    and objid in (select seqrelid from pg_sequence) order by 1;
select refobjid::regclass::text, refobjsubid, deptype from pg_depend d join pg_rewrite r on r.oid = d.objid
where classid = 'pg_rewrite'::regclass and refclassid = 'pg_class'::regclass
    and ev_class = 'shop.cheap'::regclass and refobjid <> ev_class order by 1, 2;

create view shop.every as select * from shop.note, shop.cheap;
select o, r, deptype from pg_depend, pg_describe_object(classid, objid, objsubid) o,
    pg_describe_object(refclassid, refobjid, refobjsubid) r
where o ~ 'shop' and o !~ 'toast|trigger|function|cast|note_lower|item_made|span' and not (o ~ '^rule' and deptype = 'n' and refobjsubid = 0)
order by 1, 2, 3;
select case when atthasmissing then attmissingval else null end from pg_attribute where attname = 'relpartbound';

-- Lookups by key return what a scan returns.
select count(*) from pg_class where oid in ('shop.item'::regclass, 'shop.item'::regclass, null, 0);
select relname from pg_class where relname = any ('{item,item,note,nosuch}'::text[]) order by 1;
select count(*) from pg_attribute where attrelid = 0 or attrelid = 'shop.pair'::regclass;
select conname from pg_constraint where conrelid = 0 and connamespace = 'shop'::regnamespace;
select conname from pg_constraint where confrelid = 'shop.maker'::regclass;
select count(*) from pg_class c
where relnatts <> (select count(*) from pg_attribute where attrelid = c.oid and attnum > 0);

-- OIDs are unique, and what they refer to exists.
select (select count(*) - count(distinct oid) from pg_class) as class,
    (select count(*) - count(distinct oid) from pg_type) as type,
    (select count(*) - count(distinct oid) from pg_proc) as proc,
    (select count(*) - count(distinct oid) from pg_operator) as operator,
    (select count(*) - count(distinct oid) from pg_constraint) as constraints;
select count(*) from pg_attribute a where not attisdropped and not exists (select from pg_type where oid = a.atttypid);
select count(*) from pg_type t where typreceive <> 0 and not exists (select from pg_proc where oid = t.typreceive);
select count(*) from pg_type t where typsend <> 0 and not exists (select from pg_proc where oid = t.typsend);
select count(*) from pg_proc p where not exists (select from pg_type where oid = p.prorettype);

-- They survive other changes, renames and TRUNCATE.
create temp view numbers as
    select oid from pg_class where relnamespace = 'shop'::regnamespace
    union all select oid from pg_type where typnamespace = 'shop'::regnamespace
    union all select oid from pg_constraint where connamespace = 'shop'::regnamespace and conname <> 'added'
    union all select oid from pg_attrdef
    union all select oid from pg_enum where enumlabel <> 'none';
create temp table earlier as select * from numbers;
alter table shop.item add constraint added check (n > 0);
alter table shop.item rename constraint few to a_few;
alter table shop.item rename to article;
alter type shop.mood add value 'none' before 'low';
truncate shop.maker, shop.article, shop.note restart identity;
select count(*) from ((table earlier except all table numbers) union all (table numbers except all table earlier)) d;

select relname, count(*) from pg_class c join pg_index on indrelid = c.oid where relname = 'note' group by c.oid;

-- Names.
select 'pg_class'::regtype::oid, format_type(71, null);
select 'pg_class'::regclass::oid, 1247::regclass, 'pg_catalog.pg_proc'::regclass, 'shop.maker_pkey'::regclass,
    'shop.pair'::regclass, to_regclass('maker_pkey'), to_regclass('pg_catalog.nosuch'), 'array_in'::regproc::oid;
create table pg_am (mine int);
select 'public.pg_am'::regclass, count(*) > 1 as system from pg_am;
set search_path = shop, public, pg_catalog;
select 'pg_catalog.pg_am'::regclass, 'shop.maker_pkey'::regclass, current_schemas(false), count(*) from pg_am;
set search_path = pg_catalog;
select current_schema;
reset search_path;
drop schema if exists pg_catalog cascade;
select relpersistence, relnamespace = pg_my_temp_schema() from pg_class where oid = 'earlier'::regclass;

-- System columns.
insert into shop.note values ('a');
select tableoid::regclass, body from shop.note;
select n.tableoid::regclass, m.tableoid from shop.note n left join shop.maker m on false;
select tableoid from shop.note, shop.maker;
select tableoid, xmax, pg_typeof(xmin), age(xmin) >= 0 from pg_namespace where nspname = 'shop';
select tableoid from shop.cheap;
