-- skaidb: what programs of 0.4.0 do with partitions keeps working
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only
create table item (id int generated always as identity, k int) partition by list (k);
create table plain partition of item for values in (1);
create table defaulted partition of item (id default -2) for values in (2);
create table triggered partition of item for values in (3);
create function fill() returns trigger language plpgsql as 'begin new.id := coalesce(new.id, -3); return new; end';
create trigger fill before insert on triggered for each row execute function fill();
insert into plain values (7, 1) returning id;
update plain set id = 8 returning id;
insert into plain overriding user value values (9, 1) returning id;
insert into defaulted (k) values (2) returning id;
insert into triggered (k) values (3) returning id;
set skaidb.compatibility_level = 10;
insert into plain (k) values (1);
create function list() returns trigger language plpgsql as $$begin raise info '%', array(select id from r); return null; end$$;
create trigger list after update on item referencing new table r execute function list();
merge into item using (select) s on id = 8 when matched then update set k = 2;
