-- Actions and restrictions find children by a nondeterministic collation of their own column.
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only
create collation any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create collation any_accent (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
create function outcome(change text) returns text language plpgsql as $$
begin
    execute change;
    set constraints all immediate;
    raise '%', (select string_agg(coalesce(w, '-'), '' order by id) from child);
exception
    when raise_exception then return sqlerrm;
    when foreign_key_violation then return 'refused';
end$$;
-- A, é and F are orphans, and B has a parent of its own.
create procedure try(parent text, child text, actions text[], later text = '') language plpgsql as $$
declare
    action text;
begin
    execute 'create table parent (n int, w text ' || parent;
    execute $q$create table child (id int, n int default 1, w varchar default 'z' $q$ || child;
    insert into parent select 1, unnest('{a,B,b,c,e,f,z}'::text[]) on conflict do nothing;
    insert into child select id, 1, w from unnest('{a,A,B,é,F,z}'::text[]) with ordinality u(w, id);
    foreach action in array actions loop
        execute format('alter table child add constraint k foreign key (n, w) references parent (n, w) on delete %s on update %s not valid',
            replace(action, 'initially deferred', ''), action);
        execute later;
        raise info '%: %', action, array(select outcome(c) from unnest(array[
            $q$delete from parent where w in ('a', 'c')$q$,
            $q$delete from parent where w = 'b'$q$,
            $q$delete from parent where w = 'e'$q$,
            $q$update parent set w = w || 2 where w in ('a', 'e', 'f')$q$,
            $q$update parent set w = 'g' where w = 'f'$q$]) c);
        alter table child drop constraint k;
    end loop;
    drop table child, parent;
end$$;
\set all '{cascade,set null,set default,restrict,no action,no action initially deferred}'
call try(', unique (w, n))', 'collate any_case)', :'all');
call try(', primary key (n, w))', 'collate any_accent); create index on child (n, w collate "C")', '{cascade,restrict}');
call try(', primary key (n, w))', ')', '{cascade}', 'alter table child alter w type text collate any_case');
call try(', unique (w, n)) partition by list (w); create table p1 partition of parent for values in (''a'', ''B''); create table p2 partition of parent default',
    'collate any_case)', '{cascade,no action}');
-- A nondeterministic collation of the parent prevails. That of its index does not count.
call try('collate any_case, unique (w, n))', 'collate any_accent)', '{set null}');
call try('); create unique index on parent (w collate any_case, n)', 'collate any_accent)', '{cascade,restrict,no action}');
call try('collate any_accent); create unique index on parent (w collate any_case, n)', ')', '{set null}');

-- Children follow to another spelling, and still need an exact parent.
create table parent (w text primary key);
create table child (w text collate any_case references parent on update cascade on delete cascade, n int) partition by list (n);
create table part partition of child default;
insert into parent values ('a'), ('b'), ('B');
insert into child values ('A');
insert into child values ('a'), ('b'), ('B');
update parent set w = 'A' where w = 'a';
delete from parent where w = 'b';
table child;
