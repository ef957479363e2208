-- Reads all that load.sql and change.sql stored, and tests each constraint. It
-- changes nothing. verify.out holds the answers of the previous release.
select * from sample order by id;
select id from by_key order by small;
select k.id from sample s join by_key k using (small, flag, big, single, wide, exact,
    note, label, code, blob, token, day, clock, local, moment, span) order by 1;
insert into by_key select * from by_key on conflict do nothing returning id;
insert into sample (id, label) values (9, 'sevens7');
insert into sample (id, price) values (9, 10000);
select length(body), body = repeat('papyrus ', 40000) as intact from scroll;
select * from heap order by n;
insert into keyed_later values (2, 'again');

-- Stored defaults give the values that they gave before.
begin;
insert into computed (id) values (2);
select id, arithmetic, rounded, words, choice, pattern, due, month, shown, picked,
    patched, made <= now() as made, fresh is not null as fresh from computed order by id;
rollback;

-- Each index finds its rows.
select count(*), sum(id), sum(shelf), sum(pages) from book;
select id from book where shelf = 77;
select id from book where shelf = 5 and pages > 140 order by id;
select id from book where title in ('Title 33', 'Title 305') order by id;
select id from book where isbn in ('isbn-9', 'isbn-changed', 'isbn-10') order by id;
select id from book where lower(title) = 'title 41' and not lent;
select id from book where pages = 110 and lent and title like 'T%' order by id;
select count(*) from book where extract(year from added) = 2019;
select id from book where facts #>> '{by,name}' = 'w7' order by id;
insert into book (id, title) values (1, 'primary key');
insert into book (id, title, isbn) values (900, 'unique column', 'isbn-changed');
insert into book (id, title) values (900, 'TITLE 41');
insert into book (id) values (900);
insert into slot values (2, 1, null);
insert into book (id, title, isbn) select id + 1000, 'Copy ' || id, isbn from book
    on conflict (isbn) do nothing returning id;
begin;
insert into book (id, title, isbn) values (900, 'TITLE 40', 'isbn-9'),
    (901, 'Title 305', 'isbn-305');
rollback;

select k, colour, weight, stamp from loose order by k;
select k from loose where colour = 'blue';
insert into loose (k, stamp) values (9, 'once');
select kind from loose_keys order by kind;
insert into loose_keys (k, kind) values (2.0, 'again');

-- Foreign keys.
insert into loan (id, no_action) values (9, 99);
delete from member where id = 1;
delete from member where id = 2;
update member set card = 'lost' where id = 6;
insert into orphan values (2, 99);
alter table orphan validate constraint orphan_member;
delete from book where id = 1;
insert into desk values ('Oslo', 9, 99);
begin;
update member set id = 33 where id = 3;
select cascaded from loan where id = 3;
delete from member where id in (33, 4, 5);
select * from loan order by id;
rollback;

-- Placements.
select * from desk order by town, id;
select * from desk where town = 'Oslo' order by id;
select coalesce(s -> 'hash_slot', s -> 'slot') as site,
    coalesce(d -> 'hash_slot', d -> 'slot') as desk,
    jsonb_array_length(skaidb.placement_of('lone', 1)::jsonb -> 'members') as lone,
    skaidb.placement_of('pinned', 1)::jsonb -> 'members' as pinned
from (select skaidb.placement_of('site', 'Oslo')::jsonb as s,
    skaidb.placement_of('desk', 'Oslo')::jsonb as d) p;
select (select sum(id) from lone) as lone, (select sum(id) from pinned) as pinned,
    (select sum(id) from moved) as moved;
insert into moved select * from moved on conflict do nothing returning id;

-- What was removed or rolled back stays away.
select * from cleared;
select * from recreated;
drop index book_dropped;
select * from receipt order by id;
select * from annex.book;

create role visitor;
\connect branch librarian
select * from book;
create role helper;
\connect branch reader
select * from book;
