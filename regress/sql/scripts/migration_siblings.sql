-- What ONLY drops from one parent becomes the child's own, so the other parent cannot take it.
create table mother (a int, b int, c int, constraint positive check (b > 0));
create table father (a int, b int, c int, constraint positive check (b > 0));
create table child () inherits (mother, father);
create table grandchild () inherits (child);
insert into grandchild values (1, 2, 3);
alter table only mother drop column a, drop constraint positive;
alter table mother drop column c;
select attrelid::regclass::text, attname, attislocal, attinhcount from pg_attribute
    where attrelid in ('child'::regclass, 'grandchild'::regclass) and attnum > 0 order by 1, 2;
alter table father drop column a, drop column c, drop constraint positive;
select * from child;
insert into child values (1, 0);

-- A partition's constraint is inherited only from a constraint.
create table whole (a int, b int, c int) partition by list (a);
create table part partition of whole (unique (a, b), unique (a, c)) default;
create unique index on whole (a, b);
alter table whole add unique (a, c), add primary key (a);
select conname, conislocal, coninhcount, conparentid <> 0 from pg_constraint
    where conrelid = 'part'::regclass order by 1;

-- A standard body is bound once, so the collation of a call reaches only its result.
create domain english as text collate "en-x-icu";
create function bound(x text) returns bool immutable return x < 'a';
create function quoted(x text) returns bool immutable language sql as $$ select x < 'a' $$;
create function declared(x english) returns bool immutable return x < 'a';
create function nested(x text) returns setof bool begin atomic select quoted(x); end;
create function same(x text) returns text immutable return x;
create table words (w text collate "en-x-icu");
insert into words values ('B');
select bound(w), quoted(w), declared(w collate "C"), nested(w), same(w) < 'a' from words;
create index on words (bound(w));
create or replace function bound(x text) returns bool immutable return x < 'a';
select w, bound(w) from words where bound(w);

-- DEFAULT NULL, which pg_dump writes for a child without its parent's default, is no default.
create table filled (n int not null default 7, m int default 8);
create table counted (n int default null, m int default null::int) inherits (filled);
select attname, atthasdef from pg_attribute where attrelid = 'counted'::regclass and attnum > 0 order by 1;
create table merged () inherits (counted, filled);
insert into merged default values returning *;
alter table counted alter n add generated always as identity;
insert into counted default values returning *;
create view filling as select * from filled;
alter view filling alter m set default null;
insert into filling (n) values (1) returning *;

-- A literal that becomes a domain passes its collation on.
create function plain(x english) returns text immutable language sql as $$ select x $$;
select plain('B') < 'a';

-- Pending checks outlive the DROP of another index.
create table waiting (id int primary key, up int references waiting initially deferred,
    n int unique initially deferred, other int);
create unique index spare on waiting (other);
begin;
insert into waiting values (1, 9, 1, 1);
drop index spare;
commit;
begin;
insert into waiting values (1, 1, 1, 1), (2, 1, 1, 2);
drop index spare;
commit;
begin;
insert into waiting values (1, 2, 1, 1);
drop index spare;
insert into waiting values (2, 1, 2, 1);
commit;
select * from waiting order by id;

-- A partition key keeps a function or operator that only returns its argument.
create function itself(x int) returns int immutable language sql as 'select x';
create function former(x int, y int) returns int immutable return x;
create operator ### (function = former, leftarg = int, rightarg = int);
create table keyed (a int, b int, c int, d int) partition by range (itself(a), (b ### 1), (c::int), d);
select partattrs, pg_get_partkeydef(partrelid), pg_get_expr(partexprs, partrelid)
    from pg_partitioned_table where partrelid = 'keyed'::regclass;
