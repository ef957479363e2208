-- A written cast that changes nothing matches the one that the binder adds.
create domain short as varchar(5);
create table account (id int primary key, email varchar(40), code char(4),
    nick short, bits bit(4), net cidr, n int);
create unique index by_email on account (lower(email));
create unique index by_nick on account (upper(nick::text)) where email::text <> '';
create table login (email varchar(40), n int);
create unique index written on login (lower(email::text));
insert into account values (1, 'A@x', 'ab', 'al', '1010', '10/8', 0),
    (2, 'b@x', 'ab ', 'bo', '1010', '10/8', 0), (3, null, null, null, null, null, 0);
insert into login values ('A@x', 0);
create view implicit as
    select lower(email) e, count(*) from account group by lower(email);
create view explicit as
    select lower(email::text) e, count(*) from account group by lower(email::text);
create view twice as select lower(email) e, lower(email::text) f, count(*)
    from account group by lower(email), lower(email::text);
create view rolled as select lower(email) e, lower(email::text) f, count(*)
    from account group by rollup (lower(email), lower(email::text));
create table part (email varchar(40), n int) partition by list (lower(email));
create table part_a partition of part for values in ('a');

select lower(email::text), count(*) from account group by lower(email) order by 1;
select lower(email), count(*) from account group by lower(email::text) order by 1;
select upper(nick::text) from account group by upper(nick)
having upper(nick::text) > 'AL' order by upper(nick);
select length(bits::varbit) from account group by length(bits::varbit) order by 1;
select host(net::inet) from account group by host(net) order by 1;
select grouping(lower(email::text)), count(*) from account
group by rollup (lower(email)) order by 1, 2;
select distinct lower(email) from account order by lower(email::text);
select distinct on (lower(email::text)) id from account order by lower(email), id;
select string_agg(distinct lower(email), ',' order by lower(email::text)) from account;
select count(distinct lower(email)), count(distinct lower(email::text)) from account;
select lower(email) e, lower(email::text) e from account order by e;

-- These casts do change something.
select lower(email::varchar(1)) from account group by lower(email);
select lower(email) from account group by lower(email::varchar(1));
select email from account group by email::text;
select lower(email::short) from account group by lower(email);
select email::varchar::text from account group by email::bpchar::text;

insert into account (id, email) values (4, 'a@X')
on conflict (lower(email::text)) do update set n = 1 returning id;
insert into login values ('a@X', 0)
on conflict (lower(email)) do update set n = 1 returning *;
insert into login values ('a@X', 0)
on conflict (lower(email::text)) do update set n = 2 returning *;
insert into account (id, email, nick) values (4, 'c', 'AL')
on conflict (upper(nick)) where email <> '' do update set n = 2 returning id;
insert into account (id, email, nick) values (4, 'c', 'AL')
on conflict (upper(nick)) do nothing;
insert into account (id, email) values (4, 'a@X')
on conflict (lower(email::varchar(3))) do nothing;
select id from account where lower(email::text) = 'a@x';
select n from login where lower(email) = 'a@x';

select * from implicit order by 1;
select * from explicit order by 1;
select * from twice order by 1;
select * from rolled order by 1, 2, 3;

create table part_b partition of part for values in ('b');
insert into part values ('A', 1), ('B', 2);
select n from part where lower(email::text) = 'b';

drop view implicit, explicit, twice, rolled;
drop table account, login, part;
drop domain short;
