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
