-- A routine sees the same rows and parameters whether or not its text shows its effects.
create schema far;
create table far.seat (id int primary key, taken bigint);
create function taken() returns bigint language plpgsql as
  $$begin return (select count(*) from far.seat); end$$;

-- Its own search path, and one that a callee has set. No handler sees the restart.
create function by_path(i int) returns bigint language plpgsql as $$
begin
  if i % 3 > 0 then return null; end if;
  set local search_path = far, public;
  return (select count(*) from seat);
end$$;
insert into far.seat select g, by_path(g) from generate_series(1, 3) g returning *;
create function widen() returns void language plpgsql as
  $$begin set local search_path = far, public; end$$;
create function by_callee(i int) returns bigint language plpgsql as $$
begin
  raise notice 'row %', i;
  if i % 3 > 0 then return null; end if;
  perform widen();
  return (select sum(coalesce(taken, 100)) from seat);
exception when others then
  return -1;
end$$;
insert into far.seat select g, by_callee(g) from generate_series(4, 6) g returning *;
update far.seat set taken = coalesce(by_callee(id), 1) where id < 4 returning *;
do $$begin
  insert into far.seat values (7, 0);
  insert into far.seat select g, by_callee(g) from generate_series(8, 9) g;
end$$;
select * from far.seat where id > 6 order by id;

alter table far.seat alter taken set default by_callee(3);
copy far.seat (id) from stdin;
10
11
\.
select * from far.seat where id > 9 order by id;
alter table far.seat alter taken drop default;

-- An operator, a function that is written like a column, and a domain.
truncate far.seat;
create function plus_taken(int) returns bigint language plpgsql as
  $$begin return $1 + taken(); end$$;
create operator @+@ (rightarg = int, function = plus_taken);
create function neighbours(far.seat) returns bigint language plpgsql as
  $$begin return taken(); end$$;
create domain free as int check (taken() < 6);
create function fill() returns trigger language plpgsql as $$
begin
  if new.id = 2 then new.taken := @+@ 100; end if;
  if new.id = 4 then new.taken := (new).neighbours; end if;
  if new.id = 7 then new.taken := 0::free; end if;
  return new;
end$$;
create trigger fill before insert on far.seat for each row execute function fill();
copy far.seat (id) from stdin;
1
2
3
4
\.
insert into far.seat values (5), (6), (7);
select * from far.seat order by id;
drop trigger fill on far.seat;
insert into far.seat select g::free from generate_series(5, 7) g;

-- The WHEN clause of an AFTER trigger sees no later row.
create function report() returns trigger language plpgsql as
  $$begin raise notice 'fifth is %', new.id; return null; end$$;
create trigger report after insert on far.seat for each row when (taken() = 5)
  execute function report();
insert into far.seat values (5), (6), (7);

-- A parameter that a domain sets.
set my.last = 0;
create function remember(i int) returns bool language plpgsql as
  $$begin perform set_config('my.last', i::text, false); return true; end$$;
create domain remembered as int check (remember(value));
select current_setting('my.last'), g::remembered from generate_series(1, 3) g;

-- A parameter that an event trigger sets, in a loop that cannot restart.
create function on_ddl() returns event_trigger language plpgsql as
  $$begin perform remember(99); end$$;
create event trigger on_ddl on ddl_command_end execute function on_ddl();
do $$
declare r record;
begin
  for r in select g, current_setting('my.last') s from generate_series(1, 80) g loop
    if r.g = 1 then create table made_in_loop (); end if;
  end loop;
  raise notice 'the last row has %', r.s;
end$$;
drop event trigger on_ddl;

-- Statements that cannot restart: a loop that creates its callee, and COPY.
do $$
declare r record;
begin
  for r in select g, current_setting('my.last') s from generate_series(1, 80) g loop
    if r.g = 1 then
      create function made() returns text language sql as 'select set_config(''my.last'', ''7'', false)';
      perform made();
    end if;
  end loop;
  raise notice 'the last row has %', r.s;
end$$;
create sequence turn;
create function so_far() returns bigint language plpgsql as
  $$begin return (select count(*) from t); end$$;
create function widened() returns bigint language plpgsql as
  $$begin perform widen(); return so_far(); end$$;
create table far.t (id int primary key, n bigint default case nextval('turn') % 2 when 0 then widened() end);
copy far.t (id) from stdin;
1
2
\.
select * from far.t order by id;
drop table far.t;
create function own_path() returns bigint language plpgsql set search_path = far, public as
  $$begin return so_far(); end$$;
create function either() returns bigint language plpgsql as
  $$begin if false then return so_far(); end if; return own_path(); end$$;
create table far.t (id int primary key, n bigint default case nextval('turn') % 2 when 0 then either() end);
copy far.t (id) from stdin;
1
2
\.
select * from far.t order by id;
