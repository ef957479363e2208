-- Run by the previous release after load.sql, right before it stops. After a kill,
-- these changes are only in the write-ahead log.
alter role reader password 'pässword two';
drop index book_dropped;
update book set shelf = 77, isbn = 'isbn-changed' where id = 9;
delete from book where id between 301 and 320;
truncate cleared;
insert into cleared values (3);
drop table recreated;
create table recreated (id int primary key, again boolean);

select nextval('countdown'), nextval('countdown'), nextval('dial'), nextval('dial');
insert into receipt (item) values ('first'), ('second');

begin;
insert into recreated values (2, true);
rollback;
begin atomic partition (town = 'Oslo');
insert into site values ('Oslo', 1);
insert into desk values ('Oslo', 1, 1), ('Oslo', 2, 1);
commit;
begin;
insert into site values ('Bergen', 1), ('Tromsø', 1);
insert into desk values ('Bergen', 1, 1);
commit;
