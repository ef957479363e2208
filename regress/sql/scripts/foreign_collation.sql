-- A foreign key compares as the parent's column does, also under a looser index.
\set VERBOSITY terse
create collation any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table tag (name text, uses int);
create unique index on tag (name collate any_case);
insert into tag values ('red'), ('Blue'), ('green'), ('pink');
create table item (tag varchar references tag (name) deferrable);
insert into item values ('red'), ('RED');
insert into item values ('red'), ('Blue'), (null);
update item set tag = 'blue' where tag = 'Blue';
copy item from stdin;
blue
\.
update tag set name = 'Red' where name = 'red';
update tag set name = 'Green' where name = 'green';
update tag set uses = 1;
begin;
set constraints all deferred;
insert into item values ('green');
commit;
begin;
set constraints all deferred;
update tag set name = 'Red' where name = 'red';
commit;
begin;
set constraints all deferred;
update tag set name = 'Red' where name = 'red';
update item set tag = 'Red' where tag = 'red';
insert into item values ('grey');
insert into tag values ('grey');
commit;
create table label (tag text);
insert into label values ('pink'), (null), ('PINK');
alter table label add foreign key (tag) references tag (name) on update cascade;
delete from label where tag = 'PINK';
alter table label add foreign key (tag) references tag (name) on update cascade;
insert into label values ('PINK');
update tag set name = 'Pink' where name = 'pink';
select * from label order by 1;

create table login (site int, name text) partition by list (site);
create table login_1 partition of login for values in (1);
create table login_2 (name text, site int);
alter table login attach partition login_2 for values in (2);
create unique index on login (site, name collate any_case);
insert into login values (1, 'ann'), (2, 'Ann');
create table visit (name text, site bigint, foreign key (name, site) references login (name, site));
insert into visit values ('Ann', 2), ('ann', 1);
insert into visit values ('ann', 1), ('ann', 2);
update login set name = 'ANN' where site = 2;
select * from visit order by site;

-- And under a stricter one, which can have several equal parents.
create table word (w text collate any_case, n int);
create unique index on word (w collate "C");
insert into word values ('red', 1), ('Red', 2), ('blue', 3), ('green', 4), ('pink', 5);
create table usage (w text primary key references word (w) deferrable);
insert into usage values ('RED'), ('Blue'), ('blue');
insert into usage values ('GREEN'), ('grey');
delete from usage where w = 'blue';
delete from word where n = 3;
delete from word where n < 3;
delete from word where n = 1;
delete from word where n = 2;
update word set w = 'BLUE' where n = 3;
update word set w = 'navy' where n = 3;
begin;
set constraints all deferred;
insert into usage values ('GREY');
delete from word where n = 2;
insert into word values ('grey', 6), ('rED', 7);
commit;
begin;
set constraints all deferred;
delete from word where n = 6;
commit;
create table quote (w varchar collate any_case);
insert into quote values ('GREEN'), ('Pink'), ('PINK'), ('teal');
alter table quote add foreign key (w) references word (w) on update cascade on delete cascade;
delete from quote where w = 'teal';
alter table quote add foreign key (w) references word (w) on update cascade on delete cascade;
update word set w = w || 'ish' where n in (4, 5);
insert into quote values ('GREENISH');
delete from word where n = 4;
select * from quote order by 1;
alter table usage alter w type varchar(9);
alter table word alter n type bigint;
delete from word where n = 7;

create table account (site int, name text collate any_case) partition by list (site);
create table account_1 partition of account for values in (1);
create table account_2 partition of account for values in (2);
create unique index on account (site, name collate "C");
insert into account values (1, 'ann'), (1, 'Ann'), (2, 'bob');
create table post (site int, name text, foreign key (site, name) references account (site, name)) partition by list (site);
create table post_all partition of post default;
insert into post values (1, 'ANN'), (2, 'Bob');
insert into post values (2, 'ANN');
delete from account where name collate "C" = 'ann';
\set VERBOSITY sqlstate
delete from account where site = 1;
alter table account detach partition account_2;

-- An index with another nondeterministic collation would miss this parent.
create collation any_accent (provider = icu, locale = 'und-u-ks-level1-kc', deterministic = false);
create table shade (name text collate any_case);
create unique index on shade (name collate any_accent);
create unique index on shade (name collate "C");
create table paint (shade text collate any_case references shade (name));
insert into shade values ('rose');
insert into paint values ('ROSE');
insert into paint values ('rosé');
delete from shade;
