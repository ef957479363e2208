-- Scripts that differed once. Each begins with a comment that says what was wrong;
-- a statement ends where its line does.

-- UPDATE that moves a row onto one that it changes as well: 40001
create table parent (id int primary key, a int unique);
insert into parent values (3, 1), (5, 2);
update parent set id = 5 where id in (3, 5);
select * from parent;

-- a child gets its default by one foreign key and is deleted by another: 23503
create table parent (id int primary key, b int unique);
create table child (id int primary key, p int default 1 references parent on delete set default, b int references parent (b) on delete cascade);
insert into parent values (0, 0), (1, 1), (2, 2);
insert into child values (1, 2, 1);
delete from parent where id in (1, 2);
select * from child;

-- rows found by several keys had the order of these, whatever ORDER BY said
create table item (k int, i int, b text, primary key (k, i));
insert into item values (2, 14, 'x'), (2, 56, 'z');
select * from item where k = 2 and i in (56, 14) order by b desc, k, i limit 6 offset 0;
select * from item where k = 2 and i in (56, 14) order by i desc;

-- Cascades that share a column: the outcome depends on the order of the parent rows.
create table t0 (n int, a int default 1, b int default 4, c int default 3, primary key (c), unique (c, b));
insert into t0 values (0, 3, 3, 2), (1, 2, 3, 1), (2, 2, 3, 4), (3, 2, 3, 3);
create table t2 (n int, a int default 2, b int default 1, c int default 2, primary key (a), foreign key (a, b) references t0 (c, b) on delete cascade on update cascade, foreign key (b) references t0 (c) on delete cascade on update cascade);
insert into t2 values (0, 1, 3, 3), (1, 3, 3, 3), (2, 2, 3, 2), (3, 4, 3, 2);
update t0 set a = a + 10, c = c + 10, b = b + 10;
