-- Statements with many rows inline their simple triggers. The first rows of each
-- statement are interpreted, so both ways must give the same values.
create domain positive as int check (value > 0);
create table t (
    id int primary key, gone int, a int, label varchar(6), price numeric(6,2),
    made timestamp, op text, word text collate "C", big text,
    twice int generated always as (a * 2) stored, p positive, list int[]);
alter table t drop column gone;
create function fill() returns trigger language plpgsql as $$
begin
    if new.id % 10 = 0 then
        return null;
    elsif new.id % 10 = 1 then
        new.a := null;
    elsif new.a is null then
        null;
    else
        new.a := new.a + coalesce(old.a, 0);
        if new.id % 10 = 2 then return new; end if;
    end if;
    new.label := new.a;
    new.price = new.a / 3.0;
    new.made := timestamptz '2020-01-01 12:00+00' + new.id * interval '1 hour';
    new.op := tg_op || ' ' || coalesce(old.op, '-') || ' ' || (new.twice is null);
    new.word := greatest(new.word, 'Z');
    new.big := new.big || length(new.big);
    if new.id % 10 = 3 then new.p := new.id; end if;
    if new.id % 10 = 4 then new.list[2] := new.id; end if;
    if new.id % 10 = 5 then new.op := tg_name; end if;
    if new.id % 10 = 6 then new.op := left(new::text, 8); end if;
    if new.id % 10 = 7 and tg_op = 'UPDATE' then return old; end if;
    return new;
end $$;
create trigger fill before insert or update on t for each row execute function fill();
create view shown as
    select id, a, label, price, made, op, word, length(big), twice, p, list from t;
set timezone = 'Europe/Berlin';
insert into t (id, a, word, big)
    select g, nullif(g, 58), 'a', repeat('x', case g when 59 then 300000 else g end)
    from generate_series(1, 100) g;
select * from shown where id between 1 and 10 or id between 51 and 60 order by id;
update t set a = 1;
select * from shown where id between 1 and 10 or id between 51 and 60 order by id;
select count(*), md5(string_agg(shown::text, '' order by id)) from shown;
insert into t (id, a) select g, 5 from generate_series(1, 200) g
    on conflict (id) do update set a = excluded.a;
select count(*), md5(string_agg(shown::text, '' order by id)) from shown;

-- An error of a late row has its context, and nothing is written.
\set VERBOSITY default
\set SHOW_CONTEXT errors
insert into t (id, a) select g, case g when 1088 then 1234567 else 1 end
    from generate_series(1001, 1100) g;
select count(*) from t where id > 1000;

-- Each row draws one number and raises one notice, and later triggers see the row.
create table u (id int primary key, a int, n bigint);
create sequence numbers;
create function draw() returns trigger language plpgsql as $$
begin
    new.a := new.a + 1;
    if new.id > 90 then new.n := nextval('numbers'); end if;
    if new.id in (70, 95) then raise notice 'row % has %', new.id, new.a; end if;
    if new.a < 0 then raise exception 'row % is negative', new.id; end if;
    if new.id <> 500 then return new; end if;
end $$;
create function double() returns trigger language plpgsql as $$
begin new.a := new.a * 2; return new; end $$;
create trigger first before insert on u for each row execute function draw();
create trigger second before insert on u for each row
    when (new.id % 2 = 0) execute function double();
insert into u select g, g from generate_series(1, 100) g;
select sum(a), sum(n), currval('numbers') from u;
insert into u select g, 280 - g from generate_series(201, 300) g;
insert into u select g, g from generate_series(401, 500) g;
select count(*) from u;

-- now() is the time of the transaction in every row.
create table v (id int primary key, changed timestamptz, token uuid);
create function stamp() returns trigger language plpgsql as $$
begin new.changed := now(); new.token := gen_random_uuid(); return new; end $$;
create trigger stamp before insert on v for each row execute function stamp();
begin;
insert into v select generate_series(1, 100);
select bool_and(changed = now()), count(distinct token) from v;
commit;
