-- A statement follows the DDL that its own function runs.
\pset format unaligned
\set VERBOSITY terse
create function run(command text) returns int language plpgsql as
    'begin if command is not null then execute command; end if; return 7; end';

-- A partition changes before its first row.
create table sale (day int, n int) partition by list (day);
create table sale_1 partition of sale for values in (1);
create table sale_2 partition of sale for values in (2);
create table sale_3 partition of sale for values in (3);
create table amount (n int primary key);
insert into sale values (1, run('create unique index on sale_1 (n)')), (1, 7);
insert into sale values (1, run('alter table sale_1 add check (n < 7)'));
insert into sale values (1, run('alter table sale_1 add foreign key (n) references amount'));
insert into sale values (2, 1), (1, run('create unique index on sale_1 (n)')), (2, 2);
insert into sale values (1, 7);
insert into sale values (1, 1), (2, run('truncate sale_2')), (3, run('alter table sale_3 add primary key (n)'));
create function negate() returns trigger language plpgsql as
    $$begin raise info '% %', tg_when, new; new.n := -new.n; return new; end$$;
insert into sale values (2, run('create trigger b before insert on sale_2 for each row execute function negate();'
    'create trigger a after insert on sale_2 for each row execute function negate()'));
update sale set day = 3, n = 1 + run('create index on sale_3 (day)') where day = 1 and n = 1;
alter table sale alter n set default 2 + run('create index on sale_3 (n, day)');
copy sale (day) from stdin;
3
\.
select tableoid::regclass, * from sale order by day, n;
\set VERBOSITY sqlstate
insert into sale values (1, 2), (1, 3 + run('create index on sale_1 (day)'));
\set VERBOSITY terse

-- A referenced table is rewritten.
create table owner (id int primary key, code int unique, n int);
create table pet (id int references owner, code int references owner (code), n int);
insert into owner select i, i, i from generate_series(1, 9) i;
insert into pet values (1, 1, 1), (2, 2, run('alter table owner alter n type bigint')), (3, 3, 3);
insert into pet values (10, 1, 1), (2, 2, run('alter table owner alter n type text'));
insert into pet values (4, 4, 1), (2, 2, run('alter table owner alter n type text; delete from owner where id = 5')), (4, 5, 1);
begin isolation level serializable;
select count(*) from owner;
update pet set code = 10, n = run('alter table owner alter n type text; insert into owner values (10, 10)') where id = 1;
commit;
select * from pet order by id;

-- A foreign key to the deleted rows appears, or its table changes.
create table tag (id int primary key, n int);
insert into tag select i, i from generate_series(1, 5) i;
delete from tag where case when n = 1 then run('create table label (id int references tag on delete cascade, n int);'
    'insert into label values (2), (3), (4)') = 7 end;
delete from tag where case when n = 2 then run('alter table label alter n type text') = 7 end;
delete from tag where case when n = 3 then run('create unique index on label (id)') = 7 end;
update tag set id = run('create table mark (id int references tag)') where id = 5;
select * from tag left join label using (id) order by id;
table label;

-- During a cascade, a table changes that the cascade has yet to reach.
create table shop (id int primary key);
create table shelf (id int primary key references shop on delete cascade on update cascade, command text);
create table box (pad int, id int references shelf on delete set null on update cascade, n int);
create table sign (id int references shop on delete cascade on update cascade, n int);
create function obey() returns trigger language plpgsql as 'begin perform run(old.command); return coalesce(new, old); end';
create trigger obey before update or delete on shelf for each row execute function obey();
insert into shop select generate_series(1, 8);
insert into shelf values (1, 'create unique index on sign (n); create index on box (id, n)'),
    (2, 'alter table sign alter n type bigint; alter table box drop pad, alter n type bigint'),
    (3, 'alter table box add check (id < 10)'),
    (4, 'create trigger b before update on box for each row execute function negate()'),
    (5, 'create table lamp (id int references shelf on delete cascade); insert into lamp values (8)'),
    (6, 'create index on shelf (command)'), (7, 'truncate sign'), (8, null);
insert into box select 0, id, id from shop;
insert into sign select id, id from shop;
delete from shop where id = 1;
insert into sign values (8, 1);
update shop set id = 9 where id = 2;
update shop set id = 30 where id = 3;
delete from shop where id = 4;
delete from shop where id = 5;
\set VERBOSITY sqlstate
delete from shop where id = 6;
select * from sign order by n;
delete from shop where id = 7;
select * from box order by n;
table sign;

-- A statement that runs a function is atomic, whatever the setting.
set skaidb.statement_atomicity = off;
insert into sale values (1, 20), (2, run('create index on sale_2 (day, n)'));
update sale set day = 3, n = 30 + run('create index on sale_3 (n)') where day = 1 and n = 20;
select * from sale where n > 19;
reset skaidb.statement_atomicity;

-- A cascade moves children into a partition that its trigger has created.
create table stall (id int references shelf on update cascade on delete cascade) partition by list (id);
create table stall_8 partition of stall for values in (8);
insert into stall values (8);
drop table lamp, box;
update shelf set command = 'create table if not exists stall_0 partition of stall for values in (0)' where id = 8;
update shop set id = 0 where id = 8;
select tableoid::regclass, * from stall;
update shelf set command = 'create table if not exists late (id int references shelf); insert into late values (6)' where id = 0;
alter table shelf disable trigger obey;
update shelf set command = null where id = 6;
alter table shelf enable trigger obey;
delete from shop where id in (0, 6);
delete from shop where id = 0;
select * from stall full join late using (id);

-- During a cascade, a table changes that the cascade has written, and will write again.
create table crew (id int primary key);
create table shift (pad int, id int primary key, lead int references crew on delete set null,
    n int, twice int generated always as (2 * coalesce(lead, 0)) stored);
create table duty (id int primary key references crew on delete cascade, command text);
alter table shift add duty int references duty on delete set null;
create trigger obey before delete on duty for each row execute function obey();
create function tally() returns trigger language plpgsql as 'begin new.n := new.n + 1; return new; end';
create trigger tally before update on shift for each row execute function tally();
insert into crew select generate_series(1, 6);
insert into duty values (1, 'create index on shift (n)'), (2, 'alter table shift drop pad, add note int default 8'),
    (3, 'alter table shift alter note type bigint'), (4, 'alter table shift add check (n < 2) not valid'),
    (5, null), (6, 'create index on duty (command)');
insert into shift (id, lead, n, duty) select id, id, id / 4, id from crew;
delete from crew where id = 1;
delete from crew where id = 2;
delete from crew where id = 3;
delete from crew where id = 4;
select * from shift order by id;
-- The action is still writing this table.
delete from crew where id = 6;

-- Triggers get their rows with the new columns, also where the cascade has not been before.
alter table shift drop lead cascade;
alter table shift add first int, add last int default 1;
update duty set command = 'alter table shift drop first, add memo int default 2' where id = 5;
delete from crew where id = 5;
select * from shift where id = 5;
