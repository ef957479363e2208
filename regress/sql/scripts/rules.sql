-- Rules on INSERT, UPDATE and DELETE: which statements run, in which order, and what the client sees.
\set QUIET off
create table item (id int primary key, name text default 'none', price int);
create table log (n serial primary key, what text, id int, was int, now int);
create rule a_insert as on insert to item do also insert into log (what, id, now) values ('insert ' || new.name, new.id, new.price);
create rule a_update as on update to item where new.price <> old.price
  do also insert into log (what, id, was, now) select 'update', old.id, old.price, new.price order by old.id;
create rule a_delete as on delete to item do insert into log (what, id, was) select 'delete', old.id, old.price order by old.id;
insert into item values (1, 'pen', 10);
insert into item (id, price) values (2, 20), (3, 30) returning *;
insert into item select g, 'bulk', g * 10 from generate_series(4, 5) g;
update item set price = price + 1 where id < 3;
update item set name = 'renamed' where id = 3 returning name;
update item set price = v.p from (values (4, 40), (5, 55)) v (id, p) where v.id = item.id;
delete from item where id in (select id from item where price > 35);
select what, id, was, now from log order by n;
select * from item order by id;
prepare add (int, int) as insert into item values ($1, 'prepared', $2);
execute add (6, 60);
select what, id, now from log where id = 6;
-- COPY and TRUNCATE pass rules by.
copy item from stdin;
7	copied	70
\.
select count(*) from log where id = 7;
-- A failed action undoes the statement, and the other way round.
alter table log add check (now is distinct from 666);
insert into item values (8, 'evil', 666);
update item set price = 1 / (id - 7) + 100;
select (select count(*) from item where id = 8), (select count(*) from log where now > 90);

-- An action of INSERT sees the new rows; one of UPDATE or DELETE sees the old ones.
create table seen (event text, n bigint);
create table box (id int primary key);
create rule i as on insert to box do also insert into seen values ('insert', (select count(*) from box));
create rule d as on delete to box do also insert into seen values ('delete', (select count(*) from box));
insert into box values (1), (2), (3);
select * from seen order by n;
truncate seen;
-- The target is joined only if the rule or WHERE reads it.
delete from box where id > 1;
select * from seen order by n;
truncate seen;
insert into box values (2), (3);
truncate seen;
delete from box;
delete from box;
select * from seen order by n;

-- Each reference to NEW evaluates its expression again.
create table ticket (id serial primary key, note text);
create table ticket_copy (a int, b int);
create rule twice as on insert to ticket do also insert into ticket_copy values (new.id, new.id);
insert into ticket (note) values ('x');
insert into ticket values (default, 'y');
select * from ticket order by id;
select * from ticket_copy order by a;

-- Conditional INSTEAD rules divide the rows. NULL leaves a row to the statement.
create table reading (day int, value int);
create table reading_old (like reading);
create table reading_new (like reading);
create rule old_days as on insert to reading where new.day < 10 do instead insert into reading_old values (new.*);
create rule new_days as on insert to reading where day >= 20 do instead insert into reading_new select (new).*;
insert into reading values (1, 1), (15, 2), (25, 3), (null, 4);
insert into reading values (2, 5);
select 'own', * from reading union all select 'old', * from reading_old union all select 'new', * from reading_new order by value;
insert into reading values (16, 6) returning day;
create rule keep as on delete to reading where old.value = 2 do instead nothing;
create rule cap as on update to reading where new.value > 100 do instead nothing;
update reading set value = value * 30;
delete from reading using reading_old o where o.day = 1 and reading.value <> 4;
select * from reading order by value;

-- A duplicate is dropped.
create table failed (path text primary key, n int);
create rule once as on insert to failed where exists (select from failed f where f.path = new.path) do instead nothing;
insert into failed values ('a', 1);
insert into failed values ('a', 2), ('b', 3);
insert into failed values ('c', 4), ('c', 5) on conflict do nothing;
insert into failed select path || 'x', n from failed;
select * from failed order by 1;

-- A soft delete, and the counts of command tags.
create table doc (id int primary key, gone bool default false, body text);
insert into doc select g, false, 'b' || g from generate_series(1, 4) g;
create rule soft as on delete to doc do instead update doc set gone = true where id = old.id returning doc.*;
delete from doc where id < 3;
delete from doc where id = 3 returning id, gone, upper(body);
select * from doc order by id;
create rule frozen as on update to doc do instead nothing;
update doc set body = 'x';
update doc set nothing = 1;
delete from doc;
drop rule frozen on doc;

-- Views.
create table person (id int primary key, name varchar(10), city int);
create table city (id int primary key, name text);
insert into city values (1, 'Oslo'), (2, 'Rome');
create view resident as select p.id, p.name, c.name as city from person p join city c on c.id = p.city;
alter view resident alter city set default 'Oslo';
insert into resident values (1, 'Ann');
create rule i as on insert to resident do instead
  insert into person values (new.id, new.name, (select id from city where name = new.city))
  returning id, name, (select c.name from city c where c.id = person.city);
create rule u as on update to resident do instead
  update person set name = new.name, city = c.id from city c where person.id = old.id and c.name = new.city
  returning person.id, person.name, c.name;
create rule d as on delete to resident do instead delete from person where id = old.id returning old.*;
insert into resident values (1, 'Ann');
insert into resident values (2, 'Bob', 'Rome'), (3, 'Cy', default) returning *, resident, length(city);
update resident set city = 'Rome' where name = 'Ann' returning city, id;
update resident r set name = r.name || x.s from (values ('!')) x (s) where id = 2 returning r.name, x.s;
update resident set name = 'far too long a name';
delete from resident where city = 'Oslo' returning name;
with moved as (update resident set city = 'Oslo' where id = 1 returning id, city) select * from moved;
with given as (select 9 as id) insert into resident select id, 'Ida' from given returning id;
select * from resident order by id;
select is_updatable, is_insertable_into, is_trigger_updatable from information_schema.views where table_name = 'resident';
select pg_relation_is_updatable('resident', false);
-- A view above such a view, and one above a table with rules.
create view roman as select name, id from resident where city = 'Rome';
update roman set name = 'Roman' returning *;
delete from roman where id = 1;
delete from roman;
select * from resident order by id;
create view cheap as select price as cost, id from item where price < 25;
truncate log;
create rule also_view as on update to cheap do also insert into log (what, id, was, now) select 'view', old.id, old.cost, new.cost order by 2;
update cheap set cost = cost * 2;
insert into cheap values (5, 50);
delete from cheap;
select what, id, was, now from log order by n;
create rule some_rows as on insert to cheap where new.id > 5 do instead nothing;
insert into cheap values (5, 50);

-- Several actions, several rows of VALUES, aggregates, subqueries in FROM, and chains.
create table src (id int, amount int);
create table mid (id int, kind text);
create table fin (id int, kind text, total bigint);
create rule b_second as on insert to src do also (
  insert into mid values (new.id, 'debit'), (-new.id, 'credit');
  insert into fin select 0, 'sum', sum(new.amount);
  insert into fin select s.x, 'sub', null from (select new.id * 100 as x) s;
  insert into fin values (generate_series(new.id, 2), 'series', null));
create rule a_first as on insert to src do also insert into fin default values;
create rule chain as on insert to mid where new.id > 0 do instead insert into fin values (new.id, new.kind, null);
insert into src values (1, 5), (2, 7);
select * from mid order by 1;
select * from fin order by kind, id;
with w as (select 3) insert into src select *, 1 from w;
with w as (insert into src values (3, 1)) select 1;
with w as (delete from doc where id = 4 returning id) select * from w;
with w as (insert into reading values (1, 1)) select 1;
insert into src values (3, 1) on conflict do nothing;
merge into src using mid on false when not matched then do nothing;
create rule back as on insert to fin do also insert into src values (0, 0);
insert into src values (3, 1);
drop rule back on fin;

-- Parts of columns, generated columns, identities and domains in NEW.
create domain positive as int check (value > 0);
create table shaped (id int generated by default as identity, tags int[], n positive, twice int generated always as (n * 2) stored);
create table shapes (what text);
create rule i as on insert to shaped do also insert into shapes values (concat('i ', new.tags, ' ', new.n, ' ', new.twice));
create rule u as on update to shaped do also insert into shapes values (concat('u ', old, ' ', new));
insert into shaped (tags[1], tags[2], n) values (7, 8, 3);
update shaped set tags[2] = 9, n = n + 1;
update shaped set (n, tags) = (select 1, null::int[]);
update shaped set (n, tags) = (2, default);
select * from shapes order by 1;
create rule z as on insert to shaped do instead nothing;
insert into shaped (n) values (-1);

-- The rules of the named table apply, not those of its partitions.
create table part (id int, v text) partition by range (id);
create table part_a partition of part for values from (0) to (10);
create table part_b partition of part for values from (10) to (20);
create rule never as on insert to part_a do instead nothing;
create rule moved as on update to part do also insert into shapes values (old.id || '>' || new.id);
truncate shapes;
insert into part values (1, 'a'), (11, 'b');
insert into part_a values (2, 'c');
update part set id = 19 - id;
select * from shapes order by 1;
select tableoid::regclass, * from part order by id;

-- Queries and NOTIFY as actions.
create table bell (id int);
create rule ring as on insert to bell do instead select new.id * 2 as doubled;
insert into bell values (1), (2);
create rule lock as on update to bell do instead select id from box where id = 1 for update;
update bell set id = 1;
create table pair (n serial, id int, side text);
create rule pairs as on update to city do also insert into pair (id, side) values (old.id, old.name), (new.id, new.name);
update city set name = upper(name);
select count(*) from pair a join pair b on b.n = a.n + 1 and b.id = a.id and b.side = upper(a.side);
update city set name = initcap(name);
create rule tell as on delete to bell do also notify bell, 'rung';
delete from bell;

-- In functions, and with triggers.
create function add_resident(n text) returns int language sql as $$ insert into resident values (20, n) returning id $$;
select add_resident('Fun');
do $$
declare k int; c text;
begin
  insert into resident values (21, 'Pl', 'Rome') returning id, city into k, c;
  raise notice '% % %', k, c, found;
  insert into bell values (k);
  raise notice '%', found;
  for i in 1..12 loop
    insert into item values (100 + i, 'loop', i);
    update resident set name = 'n' || i where id = k;
  end loop;
  get diagnostics k = row_count;
  raise notice '% %', k, (select count(*) from log where id > 100);
end $$;
create function say() returns trigger language plpgsql as $$ begin raise notice '% % %', tg_when, tg_op, tg_table_name; return null; end $$;
create trigger t after insert or delete on item for each statement execute function say();
create trigger t after insert on log for each statement execute function say();
insert into item values (200, 'fired', 1);
delete from item where id = 200;
drop function say cascade;

-- In a block.
begin;
insert into item values (300, 'kept', 1);
savepoint s;
insert into item values (301, 'undone', 1);
rollback to s;
update item set price = 2 where id >= 300;
commit;
select what, id from log where id >= 300 order by n;
begin read only;
insert into bell values (5);
insert into item values (302, 'no', 1);
rollback;

-- Rules can be turned off, also by the session's role in replication.
alter table box disable rule i, enable replica rule d;
truncate seen;
insert into box values (1);
delete from box;
set session_replication_role = replica;
insert into item values (400, 'replica', 1);
delete from box;
alter table box enable always rule i;
insert into box values (2);
reset session_replication_role;
select * from seen order by 1;
select count(*) from log where id = 400;
alter table box enable rule missing;

-- Actions run with the privileges of the relation's owner.
create role rules_clerk;
create role rules_owner;
grant insert, update (price), select (id) on item to rules_clerk;
grant select, insert on resident to rules_clerk;
set role rules_clerk;
insert into item values (500, 'clerk', 1);
update item set price = 2 where id = 500;
update item set price = price + 1;
delete from item;
insert into resident values (30, 'Clerk') returning city;
update resident set name = 'x';
insert into person values (31, 'x', 1);
create rule mine as on insert to item do instead nothing;
drop rule a_insert on item;
reset role;
select what, was, now from log where id = 500 order by n;
alter view resident owner to rules_owner;
insert into resident values (32, 'Owner');
-- Policies limit OLD to the rows that the caller sees.
alter table doc enable row level security;
create policy own on doc using (id = 1);
update doc set gone = false;
grant select, delete on doc to rules_clerk;
set role rules_clerk;
delete from doc returning id;
reset role;
select id from doc where gone;
drop view roman;
drop owned by rules_clerk, rules_owner;
drop role rules_clerk, rules_owner;
