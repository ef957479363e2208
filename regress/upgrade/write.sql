-- Run once by the current build: the upgraded data takes every kind of write. The
-- script ends with the rows that it began with, so verify.sql still holds afterwards.
-- write.out holds the answers of the previous release.
select nextval('countdown'), nextval('dial');
insert into receipt (item) values ('third') returning *;
insert into receipt (number) values (1);
delete from receipt where item = 'third';

-- The current build must remove the index entries that the previous release wrote.
update book set title = title || '!', isbn = isbn || '!', shelf = shelf + 100,
    added = added + 3650, facts = jsonb_set(facts, '{by,was}', facts #> '{by,name}') #- '{by,name}';
select count(*) from book where shelf = 5;
select count(*) from book where shelf = 105;
select count(*) from book where title = 'Title 33';
select count(*) from book where extract(year from added) = 2019;
select count(*) from book where facts #>> '{by,name}' = 'w7';
insert into book (id, title, isbn) values (900, 'Title 41', 'isbn-41');
delete from book where id = 900;
update book set title = rtrim(title, '!'), isbn = rtrim(isbn, '!'), shelf = shelf - 100,
    added = added - 3650, facts = jsonb_set(facts, '{by,name}', facts #> '{by,was}') #- '{by,was}';

begin;
insert into site values ('Oslo', 2), ('Bodø', 1);
insert into lone values (101);
insert into pinned values (101);
insert into moved values (101);
insert into heap values (7, 'new');
insert into loose (k, height) values (5, 180);
commit;
select k, height from loose where height > 0;
delete from site where (town = 'Oslo' and id = 2) or town = 'Bodø';
delete from lone where id = 101;
delete from pinned where id = 101;
delete from moved where id = 101;
delete from heap where n = 7;
delete from loose where k = 5;

create index book_pages on book (pages);
select count(*) from book where pages = 149;
drop index book_pages;
create table review (id int primary key, book int references book);
insert into review values (1, 2);
drop table review;
