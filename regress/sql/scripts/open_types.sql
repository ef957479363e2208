-- skaidb: columns of open tables that hold several of the newer types
create table o (primary key (id));
insert into o (id, a, b, c, d) values (1, cidr '10/8', int4range(1, 2), macaddr '00:00:5e:00:53:01', money '1');
select pg_typeof(a) as a, pg_typeof(b) as b, pg_typeof(c) as c, pg_typeof(d) as d from o;
insert into o (id, a, b, c, d) values (2, inet '10.0.0.1/8', numrange(1.0, 2), macaddr8 '02:00:5e:10:00:00:00:01', 1);
insert into o (id, a, b, c, d) values (3, b'101', '{[1,2)}'::int8multirange, point(1, 2), timetz '01:00+01');
select * from o order by id;
create table k (primary key (id));
insert into k (id) values (macaddr '00:00:5e:00:53:01');
insert into k (id) values (money '1');
select id from k where id = '00:00:5e:00:53:01';
select id from k where id = '$1.00';
