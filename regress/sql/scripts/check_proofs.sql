-- SET NOT NULL and ATTACH PARTITION trust a check only as far as it reaches.
create table a (x int, y int check (y > 0), z int, check (x is not null or z = 1));
insert into a values (null, null, 1);
alter table a alter x set not null;
alter table a alter y set not null;
alter table a add constraint later check (x is not null) not valid;
alter table a alter x set not null;
alter table a add constraint both_set check (z is not null and z < 5);
alter table a alter z set not null;
insert into a values (1, 1, null);
alter table a add w int not null check (w is not null);
update a set x = 1;
alter table a validate constraint later;
alter table a alter x set not null;
select attname, attnotnull from pg_attribute where attrelid = 'a'::regclass and attnum > 0 order by 1;
create table mother (x int, check (x is not null) no inherit);
create table daughter () inherits (mother);
insert into daughter values (null);
alter table mother alter x set not null;
drop table a, daughter, mother;

create function attaches(key text, checked text, stored text, bound text) returns bool
language plpgsql as $$
begin
    execute format('create table whole (k bigint, d date, t varchar(5)) partition by %s', key);
    execute format('create table other partition of whole for values %s', case
        when key like 'list%' then 'in (''50'')' when key like '%(d)' then 'from (minvalue) to (''1999-01-01'')'
        else 'from (50) to (60)' end);
    execute format('create table part (t varchar(5), k bigint, d date, check (%s))', checked);
    execute format('insert into part (k, d, t) values %s', stored);
    execute format('alter table whole attach partition part %s', bound);
    drop table whole;
    return true;
exception when check_violation then
    return false;
end $$;
select n, attaches(key, checked, stored, bound) from (values
    (1, 'range (k)', 'k is not null and k >= 0 and k < 10', '(9, null, null)', 'for values from (0) to (10)'),
    (2, 'range (k)', 'k is not null and k >= 0 and k <= 10', '(10, null, null)', 'for values from (0) to (10)'),
    (3, 'range (k)', 'k is not null and k > -2 and k < 10', '(-1, null, null)', 'for values from (0) to (10)'),
    (4, 'range (k)', 'k >= 0 and k < 10', '(null, null, null)', 'for values from (0) to (10)'),
    (5, 'range (k)', 'k is not null and k >= 0', '(11, null, null)', 'for values from (0) to (10)'),
    (6, 'range (k)', 'k is not null and k between 0 and 99', '(55, null, null)', 'default'),
    (7, 'range (k)', 'k is not null and (k < 10 or k > 20) and k >= 0', '(21, null, null)', 'for values from (0) to (10)'),
    (8, 'range ((k % 100))', 'k is not null and k between 1 and 101', '(20, null, null)', 'for values from (0) to (10)'),
    (9, 'list (k)', 'k is not null and k between 1 and 3', '(2, null, null)', 'for values in (1, 3)'),
    (10, 'list (k)', 'k is not null and k in (1, 3)', '(3, null, null)', 'for values in (1, 3)'),
    (11, 'list (k)', 'k is not null and k in (1, 2)', '(2, null, null)', 'for values in (1, 3)'),
    (12, 'list (k)', 'k is not null and k in (1, null)', '(2, null, null)', 'for values in (1, 3)'),
    (13, 'list (k)', 'k is not null and k not in (1, 3)', '(2, null, null)', 'for values in (1, 3)'),
    (14, 'list (t)', 't is not null and t = ''a''', '(null, null, ''a'')', 'for values in (''a'')'),
    (15, 'list (t)', 't is not null and t = ''a''', '(null, null, ''a'')', 'for values in (''b'')'),
    (16, 'list (t)', 't is not null and t::varchar(1) = ''a''', '(null, null, ''ab'')', 'for values in (''a'')'),
    (17, 'range (d)', 'd is not null and d >= ''2030-01-01'' and d < ''2030-02-01''', '(null, ''2030-01-31'', null)', 'for values from (''2030-01-01'') to (''2030-02-01'')'),
    (18, 'range (d)', 'd is not null and d >= ''2030-01-01'' and d <= ''infinity''', '(null, ''infinity'', null)', 'for values from (''2030-01-01'') to (''infinity'')'),
    (19, 'range (d)', 'd is not null and k >= 0 and k < 10', '(1, ''2031-01-01'', null)', 'for values from (''2030-01-01'') to (''2030-02-01'')')
) v (n, key, checked, stored, bound);
drop function attaches;
