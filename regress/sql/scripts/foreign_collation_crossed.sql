-- skaidb: a parent whose column and only index have different nondeterministic collations
create collation any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create collation any_accent (provider = icu, locale = 'und-u-ks-level1-kc', deterministic = false);
create table shade (n int, name text collate any_case);
create unique index on shade (name collate any_accent);
insert into shade values (1, 'rose'), (2, null);
create table paint (shade text references shade (name) deferrable);
insert into paint values ('rose'), (null);
-- This child has a parent, so 23503 would be wrong.
insert into paint values ('ROSE');
\set VERBOSITY sqlstate
insert into paint values ('rosé');
insert into paint values ('teal');
update paint set shade = 'Rose';
with added as (insert into shade values (3, 'teal')) insert into paint values ('TEAL');
begin;
set constraints all deferred;
insert into paint values ('GREY');
insert into shade values (3, 'grey');
commit;
create table cloth (shade text);
insert into cloth values ('ROSE');
alter table cloth add foreign key (shade) references shade (name);

-- The remedy of the hint.
create unique index on shade (name collate "C");
alter table cloth add foreign key (shade) references shade (name);
insert into cloth values ('Rose');

create table login (site int, name text collate any_case) partition by list (site);
create table login_1 partition of login for values in (1);
create table login_2 (name text collate any_case, site int);
alter table login attach partition login_2 for values in (2);
create unique index on login (site, name collate any_accent);
insert into login values (1, 'ann'), (2, 'bob');
create table visit (name text, site bigint, foreign key (name, site) references login (name, site) match full deferrable initially deferred);
insert into visit values ('bob', 2);
insert into visit values ('BOB', 2);
insert into visit values ('BOB', 1);
insert into visit values ('BOB', null);
