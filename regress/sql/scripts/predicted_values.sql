-- An INSERT may run with predicted sequence values. After :mislead, the gateway
-- trusts its forecast of s, which setval has made wrong.
create sequence s;
select repeat('do $$ begin perform nextval(''s''); end $$;', 34)
    || 'do $$ begin perform setval(''s'', lastval() / 100 * 100 + 100); end $$;'
    as mislead \gset
create table owner (id int primary key);
insert into owner values (1);
create table pet (id int primary key default nextval('s'), owner int references owner,
    twice int generated always as (id * 2) stored unique, note text);
:mislead
insert into pet (owner) values (1) returning id, twice;
:mislead
insert into pet (owner) values (2);
select currval('s');
:mislead
insert into pet (owner) values (1), (1) returning id + 1;
:mislead
insert into pet values (nextval('s'), 1, default, currval('s')) returning id, note;
:mislead
insert into pet (note) values (repeat('large', 100000)) returning id;
prepare adopt as insert into pet values (default, $1), (default, $1) returning id;
:mislead
execute adopt (1);
create view odd_pet as select id from pet where id % 100 = 1 with check option;
:mislead
insert into odd_pet default values returning id;
-- The predicted key has a row.
insert into pet values (736);
:mislead
insert into pet default values returning id + 0;
select array_agg(id order by id) from pet;

-- The value chooses the partition, and triggers see it.
create table visit (id int primary key default nextval('s'),
    pet int references pet deferrable initially deferred) partition by hash (id);
create table visit_0 partition of visit for values with (modulus 2, remainder 0);
create table visit_1 partition of visit for values with (modulus 2, remainder 1);
:mislead
insert into visit (pet) values (101), (101), (101), (101) returning id, tableoid::regclass;
create table seen (what text);
create function see() returns trigger language plpgsql as $$
begin
    insert into seen values (tg_when || ' ' || new.id);
    return new;
end $$;
create trigger late after insert on visit for each row execute function see();
:mislead
insert into visit default values returning id;
:mislead
begin isolation level serializable;
insert into owner values (2);
insert into visit (pet) values (1) returning id;
insert into pet values (1, 2);
commit;
create trigger early before insert on visit for each row execute function see();
:mislead
insert into visit default values returning id;
create function careful() returns int language plpgsql as $$
declare
    key int;
begin
    insert into visit default values returning id into key;
    return key;
exception when others then
    return -1;
end $$;
:mislead
select careful();
select * from seen order by 1;

create function next_key() returns int language plpgsql as $$
begin
    return nextval('s') + 0 / (nextval('s') % 100 - 2);
exception when others then
    return -lastval();
end $$;
:mislead
insert into owner values (next_key()) returning id;

create table stay (during int8range, exclude using gist (during with &&));
:mislead
insert into stay values (int8range(nextval('s'), null)) returning *;

create sequence wheel increment -1 minvalue 1 maxvalue 3 cycle cache 2;
create table spoke (n int default nextval('wheel'));
insert into spoke default values returning n;
insert into spoke default values returning n;
insert into spoke default values returning n;
insert into spoke default values returning n;
