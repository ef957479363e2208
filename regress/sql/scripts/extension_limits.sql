-- skaidb: the types of extensions with placement and open tables, and what is refused.
create extension citext;
create extension hstore;
create table note (owner citext, n int, primary key (owner, n)) with (distribute_by = (owner));
insert into note values ('Ann', 1), ('ANN', 2), ('Bo', 1);
select * from note where owner = 'ann' order by n;
select count(distinct skaidb.placement_of('note', owner, n)::jsonb -> 'slot') from note where owner = 'ann';
begin atomic partition (owner = 'aNN');
insert into note values ('anN', 3);
commit;
select count(*) from note x join note y using (owner);
create table o (primary key (id));
insert into o (id, h) values (1, 'a=>b'::hstore);
insert into o (id, c) values (1, 'A'::citext);
insert into o (id) values ('A'::citext);
alter table o add h2 hstore;
select * from o;
\set VERBOSITY sqlstate
select 'a'::hstore;
select hstore_hash('');
-- A privilege on a member does not keep its role.
create role extension_caller;
grant execute on function akeys(hstore) to extension_caller;
set role extension_caller;
revoke execute on all functions in schema public from public;
revoke execute on all procedures in schema public from public;
reset role;
drop role extension_caller;
select proacl from pg_proc where proname = 'akeys';
select owner collate "en-x-icu" ~ 'a' from note;
create collation loose (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
select owner collate loose = 'a' from note;
create extension fuzzystrmatch;
create aggregate sound(text) (sfunc = textcat, stype = text, finalfunc = soundex);
drop extension fuzzystrmatch;
