-- Joins that LIMIT may stop early.
create table author (id int primary key, name text);
create table book (id int primary key, author int);
insert into author select i, 'name ' || i from generate_series(1, 3000) i;
insert into book select i, 1 + i % 3000 from generate_series(1, 9000) i;
analyze author;
analyze book;

select b.id, a.name from book b join author a on a.id = b.author order by b.id desc limit 3;
select count(*), count(distinct id) from
    (select b.id from book b join author a on a.id = b.author limit 3) s;

-- The scan goes on through growing pages if the first rows have no partner.
select b.id from book b join author a on a.id = b.id - 8997 order by b.id limit 2;
select count(*), count(distinct id), min(id) from
    (select b.id from book b join author a on a.id = b.id - 8997 limit 10) s;
select count(*), count(distinct id) from
    (select b.id from book b left join author a on a.id = b.id where a.id is null limit 7000) s;
