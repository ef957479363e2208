-- The system columns of OLD and NEW identify the row, whatever changes it.
set client_min_messages = warning; -- for the notice about xmin, which PostgreSQL lacks
do $$begin create table first_use (n int); perform xmin from first_use; drop table first_use; end$$;
reset client_min_messages;
create table owner (id int primary key);
create table item (id int primary key, n int, owner int references owner on update cascade on delete cascade);
create table part (id int primary key, n int) partition by range (id);
create table part1 partition of part for values from (0) to (10);
create table part2 partition of part for values from (10) to (20);
create table base (id int, n int);
create table derived (note text) inherits (base);
create table seen (at serial, what text, id int, found int);
create function look() returns trigger language plpgsql as $$
declare
  query text := 'select id from %s where ctid = $1 and xmin = $2';
  hit int;
begin
  if tg_when = 'BEFORE' then
    execute format(query, OLD.tableoid::regclass) into hit using OLD.CTID, old.xmin;
  else
    execute format(query, new.tableoid::regclass) into hit using new."ctid", new.xmin;
  end if;
  insert into seen (what, id, found)
    values (concat_ws(' ', tg_when, tg_op, tg_table_name), coalesce(old.id, new.id), hit);
  return coalesce(new, old);
end $$;
create trigger b before update or delete on item for each row execute function look();
create constraint trigger a after insert or update on item initially deferred for each row execute function look();
create trigger b before update or delete on part1 for each row execute function look();
create trigger a after insert or update on part for each row execute function look();
create trigger b before update or delete on derived for each row execute function look();
create trigger a after insert or update on derived for each row execute function look();
create view items as select n, id from item where n >= 0;
insert into owner values (1);
insert into item values (1, 0, 1);
update item set id = 2 where id = 1;
update items set n = 1;
update item set n = 2 from owner o where o.id = owner;
insert into item values (2, 0, 1) on conflict (id) do update set n = 3;
merge into item using owner o on o.id = owner when matched then update set n = 4;
update owner set id = 5;
delete from owner;
insert into part values (1, 0);
update part set n = 1;
insert into part values (1, 0) on conflict (id) do update set n = 2;
update part set id = 11;
insert into derived values (1, 0, 'x');
update base set n = 1;
delete from base;
select what, id, found from seen order by at;

-- An AFTER trigger alone gets the versions that other statements see.
create table doc (id int primary key, n int);
create table versions (at serial, was tid, became tid, was_xmin xid, became_xmin xid);
create function note() returns trigger language plpgsql as $$
begin
  insert into versions values (default, old.ctid, new.ctid, old.xmin, new.xmin);
  return null;
end $$;
create trigger a after insert or update or delete on doc for each row execute function note();
insert into doc values (1, 0);
update doc set n = n + 1 where id = 1;
insert into doc values (1, 0) on conflict (id) do update set n = 5;
select at from versions join doc on doc.ctid = became and doc.xmin = became_xmin;
delete from doc where id = 1;
select was = lag(became) over w, was_xmin = lag(became_xmin) over w, was = became
  from versions window w as (order by at) order by at;

-- Soft deletion in a table without a key.
create table post (title text, deleted bool default false);
create function hide() returns trigger language plpgsql as $$
begin
  update post set deleted = true where ctid = old.ctid;
  return null;
end $$;
create trigger b before delete on post for each row execute function hide();
insert into post values ('a'), ('a'), ('b');
delete from post where title = 'a';
select * from post order by title;

-- A row that is not stored yet has no place.
create function place() returns trigger language plpgsql as $$
begin
  new.title := new.ctid;
  return new;
end $$;
create trigger p before insert on post for each row execute function place();
insert into post values ('c') returning title;

-- The writer needs no SELECT privilege for what the trigger reads.
create table counter (id int primary key, n int, previous xid);
create function remember() returns trigger language plpgsql as $$
begin
  new.previous := old.xmin;
  return new;
end $$;
create trigger r before update on counter for each row execute function remember();
insert into counter select generate_series(1, 500);
create table earlier as select id, xmin as previous from counter;
create role counter_writer;
grant update (n) on counter to counter_writer;
set role counter_writer;
update counter set n = 1;
reset role;
select count(*) from counter natural join earlier;
drop table counter;
drop role counter_writer;
