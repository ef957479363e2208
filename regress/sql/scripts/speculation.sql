-- Loops, runs of statements and triggers that the gateway runs speculatively.
\set SHOW_CONTEXT errors
create table item (id int primary key, n int not null, tag text, code int unique);
create index on item (tag);
create table part (id serial primary key, item int references item on delete cascade, n int);
create table log (id bigint generated always as identity primary key, what text);

-- Inserts, updates and deletes by key.
do $$ begin for i in 1..400 loop insert into item values (i, i, 'tag ' || i % 50, i); end loop; end $$;
do $$ declare total int := 0; got int; missed int := 0; begin
  for i in reverse 450..1 by 3 loop
    update item set n = n + total % 7 where id = i returning n into got;
    if found then total := total + got; else missed := missed + 1; end if;
  end loop;
  raise notice '% %', total, missed;
end $$;
do $$ begin for i in 301..400 loop
  update item set n = 0 where id = i;
  delete from item where id = i and i % 2 = 0;
  update item set code = -code where id = i - 1;
end loop; end $$;
select count(*), sum(n), sum(code) from item;

-- An error comes from its own statement, and later ones draw no values.
do $$ begin for i in 1..100 loop
  insert into log (what) values ('before');
  insert into item values (case i when 70 then 5 else 1000 + i end, 0);
end loop; end $$;
insert into log (what) values ('next') returning id;
do $$ begin for i in 1..100 loop
  insert into item values (1000 + i, 0, null, case i when 50 then 7 end);
end loop; end $$;
do $$ begin for i in 290..310 loop insert into part (item) values (i); end loop; end $$;
select nextval('part_id_seq');
do $$ declare x int; begin for i in 280..320 loop
  select n into strict x from item where id = i;
end loop; end $$;
do $$ begin for i in 1..40 loop
  insert into item values (1000 + i, 100 / (30 - i));
  insert into item values (case i when 20 then 1 else 2000 + i end, 0);
end loop; end $$;

-- A handler sees the variables as they were at the error.
do $$ declare last int; words text := ''; begin
  begin
    for i in 1..60 loop
      last := i; words := words || chr(96 + i % 26 + 1);
      insert into item values (case i when 45 then 9 else 1000 + i end, 0);
    end loop;
  exception when unique_violation then
    raise notice '% % %', last, words, (select count(*) from item where id > 1000);
  end;
end $$;
do $$ declare caught int := 0; begin
  for i in 280..380 loop
    begin
      insert into item values (i, -1);
    exception when unique_violation then caught := caught + 1;
    end;
  end loop;
  raise notice '%', caught;
end $$;

-- Branches that depend on rows, and keys that come from other rows.
do $$ declare at int := 1; path int[] := '{}'; begin
  for i in 1..40 loop
    select n * 7 % 290 + i into at from item where id = at;
    path := path || at;
  end loop;
  raise notice '%', path;
end $$;
do $$ begin for i in 30..80 loop
  if not exists (select from item where tag = 'tag ' || i % 60) then
    insert into item values (500 + i, i, 'tag ' || i % 60);
  end if;
  update item set n = n + 1 where id = 600 + i % 5;
  if not found then insert into item values (600 + i % 5, 1); end if;
end loop; end $$;
select id, n from item where id > 500 order by id;
do $$ declare r record; tops int[] := '{}'; begin
  for r in select g, 'tag ' || g tag from generate_series(1, 20) g loop
    update item set n = n + 1 where tag = r.tag;
    tops := tops || (select id from item where id between r.g and r.g + 9 and n % 2 = 0 order by id desc limit 1);
  end loop;
  raise notice '% %', r, tops;
end $$;
do $$ declare k int; begin foreach k in array array(select generate_series(390, 420)) loop
  insert into item values (k, 1) on conflict (id) do update set n = item.n + 10;
  insert into item values (k + 20, 2) on conflict do nothing;
end loop; end $$;
select count(*), sum(n) from item;

-- Notices, sequences and random numbers are not repeated.
select setseed(0.5);
do $$ declare i int := 0; x int; begin
  while i < 60 loop
    i := i + 1;
    select n into x from item where id = i;
    if x is null or i % 25 = 0 then raise notice 'at %', i; end if;
    insert into part (item, n) values (i, x + (random() * 1000)::int);
    insert into log (what) values (currval('part_id_seq') || ' ' || lastval());
    exit when i = 55;
  end loop;
end $$;
select count(*), min(id), max(id), sum(n) from part;
select count(*), max(id), max(what), (random() * 1000)::int from log;
create sequence marker;
do $$ begin for i in 1..30 loop
  if not exists (select from item where id = i) then
    perform setval('marker', 500), pg_advisory_lock(i);
  end if;
end loop; end $$;
select nextval('marker'), (select count(*) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid());

-- RETURN and RETURN NEXT inside a loop.
create function first_over(bound int) returns text language plpgsql as $$
declare r item; begin
  for i in 1..300 loop
    select * into r from item where id = i;
    if r.n is null or r.n > bound then return r::text; end if;
  end loop;
  return 'none';
end $$;
select first_over(100), first_over(250), first_over(9999);
create function tags(n int) returns setof text language plpgsql as $$ begin
  for i in 1..n loop return next (select tag from item where id = i); end loop;
end $$;
select count(*), max(t) from tags(30) t;

-- A run of statements.
create function ship(a int, b int) returns int language plpgsql as $$
declare x int; y int; p int; begin
  perform pg_advisory_xact_lock(a);
  select n into strict x from item where id = a;
  update item set n = n + x where id = b returning n into strict y;
  insert into part (item, n) values (a, y) returning id into p;
  insert into part (item, n) values (b, p);
  select n into x from item where id = y % 100 + 1;
  update item set n = n - 1 where id = a and n < 0;
  get diagnostics y = row_count;
  delete from item where id = a + 200;
  insert into item values (3000 + a, x + y);
  return p + x;
end $$;
select ship(g, g + 1) from generate_series(1, 8) g;
select ship(9, 999);
select ship(1, 2);
begin isolation level serializable;
select ship(g, g + 1) from generate_series(10, 16) g;
do $$ begin for i in 1..50 loop update item set n = n + 1 where id = i; end loop; end $$;
do $$ begin for i in 100..140 loop insert into part (item) values (i); end loop; end $$;
commit;
select count(*), sum(n) from item;
select count(*), max(id), sum(n) from part;

-- AFTER triggers.
create function keep() returns trigger language plpgsql as $$ begin
  insert into log (what) values (tg_op || ' ' || old.id);
  update item set n = n + 1 where id = old.item % 10 + 1;
  return null;
end $$;
create trigger keep after update or delete on part for each row execute function keep();
update part set n = n + 1;
select count(*), max(id), (select sum(n) from item where id <= 10) from log;
create function check_new() returns trigger language plpgsql as $$ begin
  insert into log (what) values ('new ' || new.id);
  insert into item values (new.n, 0);
  return null;
end $$;
create trigger check_new after insert on part for each row execute function check_new();
insert into part (item, n) select 1, 5000 + g % 25 from generate_series(1, 40) g;
insert into log (what) values ('next') returning id;
do $$ begin for i in 1..30 loop delete from item where id = i + 5; end loop; end $$;
select count(*), max(id), (select count(*) from part) from log;

-- STABLE functions read the caller's snapshot, also for many rows.
create function tagged(t int) returns bigint stable language plpgsql as $$ begin
  if t = 777 then raise notice 'called'; end if;
  return (select count(*) from item where tag = 'tag ' || t) + 10 / (t - 999);
end $$;
select sum(tagged(g)), max(tagged(g % 3)) from generate_series(1, 100) g;
select sum(tagged(g)) from generate_series(750, 800) g;
select sum(tagged(g)) from generate_series(950, 1050) g;
select tagged(g) from generate_series(997, 1050) g limit 2;
create function total(n int) returns int stable language plpgsql as $$
declare sum int := 0; begin
  for i in 40..n loop sum := sum + (select item.n from item where id = i); end loop;
  return sum;
end $$;
update item set n = total(60) where id between 50 and 52;
select id, n from item where id between 50 and 52 order by id;

-- A guess of "no row" would keep this loop from ending.
create table tree (id int primary key, parent int);
insert into tree select g, g / 2 from generate_series(1, 300) g;
create function depth(p int) returns int stable language plpgsql as $$
declare d int := 0; begin
  loop select parent into p from tree where id = p; exit when p = 0; d := d + 1; end loop;
  return d;
end $$;
select sum(depth(id)) from tree where id <= 20;

-- A restarted sequence skips no value.
create table ticket (id serial primary key, u int unique);
create function issue(n int) returns void language plpgsql as $$
declare x int; begin
  for i in 1..n loop
    insert into ticket (u) values (i) returning id into x;
    perform from ticket where id = x - 1;
  end loop;
end $$;
select issue(20);
truncate ticket restart identity;
select issue(20);
select min(id), max(id) from ticket;
delete from ticket where u <> 10;
select setval('ticket_id_seq', 100, false);
select issue(30);
select nextval('ticket_id_seq');
delete from ticket;
alter sequence ticket_id_seq restart 1000;
select issue(20);
select min(id), max(id), nextval('ticket_id_seq') from ticket;

-- A branch that only a guess takes assigns no transaction id.
begin;
do $$ begin for i in 1..20 loop
  perform from tree where id = i;
  if not found then perform txid_current(); end if;
end loop; end $$;
select txid_current_if_assigned() is null;
commit;
