-- A user's object hides a built-in one only from a schema before pg_catalog.
\set VERBOSITY sqlstate
create role sql_hider;
create schema other;
grant all on schema public, other to sql_hider;

-- types
create domain public.xml as int;
create domain public.date as int;
create domain public.pg_roles as int;
create domain public."integer" as text;
select '<a/>'::xml, '2000-01-01'::date, (null::pg_roles).rolname, 'a'::"integer", 'public.xml'::regtype;
create view built_in as select '<a/>'::xml as x;
create table stamped (d text default '2000-01-01'::date, x text default '<a/>'::xml);
set search_path = public, pg_catalog;
select '1'::xml, '2'::date, 'public.xml'::regtype, 'pg_catalog.date'::regtype, 'pg_catalog.date[]'::regtype;
create view users as select '1'::xml as x;
select *, pg_get_viewdef('built_in') from built_in;
reset search_path;
select x + 1 from users;
create table point (a int);
do $$ declare p point%rowtype; begin p.a := 1; end $$;

-- temporary types
create domain code as text;
create function definer() returns text security definer set search_path = public, pg_temp
    language plpgsql as $$ begin return '<a/>'::xml::text || 'b'::code; end $$;
grant all on stamped to sql_hider;
set role sql_hider;
create domain pg_temp.xml as text check (false);
create domain pg_temp.code as text check (false);
create domain pg_temp.only_here as text;
select definer();
select '<a/>'::xml;
select 'b'::code;
select code('b'), pg_temp.only_here('c');
select only_here('c');
insert into stamped default values returning *;
select set_config('search_path', E'PUBLIC,\tPG_TEMP', false) <> '';
select 'b'::code;
reset search_path;
discard temp;

-- functions, and the operators behind SEARCH and CYCLE
create function lo_unlink(oid) returns int return 77;
select lo_unlink(lo_create(0)), public.lo_unlink(0);
create function wrong(bigint, int) returns bigint return 77;
create operator + (leftarg = bigint, rightarg = int, function = wrong);
create function never(bool, bool) returns bool return false;
create operator <> (leftarg = bool, rightarg = bool, function = never);
create function int4pl(int, int) returns int return 77;
set search_path = public, pg_catalog;
create view unlinks as select lo_unlink(0);
create aggregate total(int) (sfunc = int4pl, stype = int);
with recursive r (n) as (select 1 union all select 3 - n from r)
    search breadth first by n set s cycle n set c using p
select * from r order by s;
reset search_path;
select total(n), (table unlinks) from generate_series(1, 2) n;
reset role;

-- members of extensions
create extension pgcrypto;
create extension citext;
create extension intarray;
create extension unaccent;
create function crypt(text, text) returns text return $2;
create function gen_salt(text) returns text return $1;
create function max(citext) returns int return 1;
create aggregate gen_salt(text) (sfunc = textcat, stype = text);
create table citext ();
create function mine(text, text) returns text return $2;
alter function mine rename to crypt;
create function other.crypt(text, text) returns text return $2;
alter function other.crypt set schema public;
alter extension pgcrypto set schema other;
create function crypt(text, text, int default 0) returns text return $2;
select crypt('a', 'ab');
create function other.soundex(text) returns text return $1;
create extension fuzzystrmatch schema other;
create function meets(int[], int[]) returns bool return true;
create operator && (leftarg = int[], rightarg = int[], function = meets);
create operator other.&& (leftarg = int[], rightarg = int[], function = meets);
do $$ begin
    alter operator other.&& (int[], int[]) set schema public;
exception when unique_violation or duplicate_function then
end $$;
select '{1}'::int[] && '{2}'::int[];
create text search dictionary mine (template = simple);
alter text search dictionary mine rename to unaccent;
create schema closed;
alter extension pgcrypto set schema closed;
alter table stamped alter d set default closed.digest('a', 'md5');
set role sql_hider;
select closed.crypt('a', 'ab');
insert into stamped default values returning d;
reset role;

-- a long path is searched to its end
do $$ begin
    for i in 1..40 loop execute 'create schema s' || i; end loop;
end $$;
create domain s40.far as int;
create function s40.far_off() returns int immutable return 40;
create table s40.distant (k int primary key, up int references s40.distant on delete cascade);
select set_config('search_path', 's2,' || string_agg('s' || i, ','), false) <> '' from generate_series(1, 40) i;
insert into distant values (1, null), (2, 1);
create index on distant ((k + far_off()));
delete from distant where k = 1
    returning far_off()::far, 's40.distant'::regclass, cardinality(current_schemas(false));
drop function far_off cascade;
reset search_path;

-- taking a name by RENAME needs CREATE on the schema
grant usage on schema s40 to sql_hider;
alter table s40.distant owner to sql_hider;
set role sql_hider;
alter table s40.distant rename to near;
alter index s40.distant_pkey rename to near;
alter table s40.distant rename up to above;
create temp table passing ();
alter table passing rename to passed;
reset role;

set client_min_messages = warning;
drop owned by sql_hider cascade;
drop role sql_hider;
