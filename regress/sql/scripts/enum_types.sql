-- Enums.
create type mood as enum ('sad', 'ok', 'happy');
create table person (m mood, name text, past mood[] default array['ok'::mood], primary key (m, name));
create index on person (past);
insert into person (m, name) values ('happy', 'a'), ('sad', 'b'), ('ok', 'c');
insert into person values ('bored', 'd');
insert into person values (1, 'd');
create table twice as select m from person, generate_series(1, 2) where m = 'ok';
create unique index on twice (m);
drop table twice;
select * from person order by m;
select name from person where m > 'sad' order by m desc;
select min(m), max(m), count(distinct m) from person;
select m::text, 'ok'::text::mood, mood('sad'), m in ('ok', 'sad') from person order by m;
select enum_first(null::mood), enum_last('ok'::mood), enum_range(null::mood),
    enum_range('ok'::mood, null), enum_range('happy'::mood, 'sad');

-- New labels fit anywhere without moving a key.
alter type mood add value 'fine' before 'happy';
alter type mood add value 'good' after 'fine';
alter type mood add value 'decent' before 'fine';
alter type mood add value 'awful' before 'sad';
alter type mood add value 'ecstatic';
alter type mood add value 'ok';
alter type mood add value if not exists 'ok';
alter type mood add value 'x' after 'missing';
alter type mood add value 'a label that is much too long to be the label of an enum in any version';
insert into person (m, name) select m, 'new' from unnest(enum_range(null::mood)) as m;
select m, name from person order by m, name;
alter type mood rename value 'ok' to 'neutral';
alter type mood rename value 'ok' to 'other';
alter type mood rename value 'sad' to 'happy';
select * from person where m between 'sad' and 'decent' and past = '{neutral}' order by m, name;

-- Names, and what depends on a type.
create type other as enum ('sad');
select 'sad'::mood = 'sad'::other;
create type mood as enum ();
create table mood (a int);
create type person as enum ();
create schema hidden;
create type hidden.mood as enum ('x');
select 'x'::hidden.mood, pg_typeof('x'::hidden.mood), pg_typeof('{sad}'::mood[]);
create view moods as select 'sad'::mood::text as label;
create table diary (id int primary key, m mood unique, note text default 'sad'::mood);
alter type mood rename to feeling;
set search_path = hidden, public;
insert into diary (id, m) values (1, 'good');
select * from diary, moods;
reset search_path;
drop type feeling;
drop table person;
drop type feeling cascade;
insert into diary values (2, 'second');
select * from diary order by id;
drop type missing;
drop type if exists missing;
drop type int4;
drop type diary;
drop domain other;
drop type other, hidden.mood;
