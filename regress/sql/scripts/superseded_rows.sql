-- skaidb: nothing fails on a row version that its transaction has replaced or deleted
\set VERBOSITY sqlstate
create table lot (id int primary key, kind int, size int, label text);
create index on lot (kind);
insert into lot select g, g % 3, g, g from generate_series(1, 60) g;
insert into lot values (0, 0, 0, 'none'), (61, 1, 0, 'many');
create table kind as select generate_series(0, 2) id;
analyze lot, kind;

begin;
delete from lot where id = 0;
update lot set size = 2, label = '2' where id = 61;
select id from lot where 60 / size > 20 order by id;
select id from lot where label::int < 9 order by id limit 2;
select id from lot where label::int < 9 order by size, id limit 3;
select id from lot where kind = 1 and label::int < 5 order by id;
select count(*) from lot where label::int < 9;
select kind, sum(60 / size) from lot group by 1 order by 1;
select kind, sum(size) from lot where 60 / size > 5 group by 1 order by 1;
select count(*) from lot join kind on kind.id = label::int where 60 / size > 1;
select count(*) from lot a join lot b using (id) where a.label::int = 4 / b.size;
select id, (select max(id) from lot where kind = k.id and 60 / size > 9) from kind k order by 1;
delete from lot where label::int = 7 returning id;
create statistics on_label on (label::int) from lot;
analyze lot;
alter table lot add check (60 / size > 0);
alter table lot alter id type bigint using id + 0 / size;
rollback;

-- A limit counts as an error about the row.
insert into lot values (62, 0, 2000000000, '62');
begin;
delete from lot where id = 1;
savepoint s;
select id from lot where repeat(label, size) = '22';
rollback to s;
delete from lot where id = 62;
select id from lot where repeat(label, size) = '22';
select count(*) from lot where repeat(label, size) = '333';
rollback;
delete from lot where id = 62;

-- A visible row still fails, in the cluster and in the write buffer.
begin;
delete from lot where id = 0;
savepoint s;
select id from lot where 60 / size > 20 order by id;
rollback to s;
select sum(size) from lot where 60 / size > 20;
rollback to s;
create index on lot ((60 / size));
rollback to s;
update lot set kind = 2 where id = 61;
select count(*) from lot where 60 / size > 20;
rollback;

begin isolation level serializable;
delete from lot where size = 0;
select sum(size) from lot where 60 / size > 20;
savepoint s;
create index on lot (id) where 60 / size > 1;
rollback to s;
create index on lot using gin ((array[label::int]));
rollback to s;
alter table lot add exclude ((label::int) with =);
rollback to s;
create unique index on lot ((label::int));
commit;
insert into lot values (70, 0, 1, '07');
select id from lot where label::int = 7 order by id;

-- A key that was too long; partitions.
create table word (part int, w text) partition by list (part);
create table word_1 partition of word for values in (1);
create table word_2 partition of word for values in (2);
insert into word select g % 2 + 1, string_agg(md5(g::text), '') from generate_series(1, 800) g group by 1;
begin;
update word set w = part;
alter table word add unique (part, w);
commit;
insert into word values (2, '2');

-- A running statement cannot maintain an index that is newer than its plan.
create function reindexed() returns text language plpgsql as
    $$begin create unique index on word_1 (w); return 'x'; end$$;
update word set w = reindexed() where part = 1;
