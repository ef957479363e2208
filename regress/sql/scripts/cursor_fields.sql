-- An open cursor returns the fields that its transaction has given a type.
\pset format unaligned
set client_min_messages = error;
create type size as (w int, h int);
create type parcel as (sizes size[]);
create table crate (k int primary key, s size);
insert into crate select i, (i, i * 10)::size from generate_series(1, 6) i;
create function height(s size) returns int language plpgsql as 'begin return s.h; end';
create function cube(n int) returns size language plpgsql as $$
begin return json_populate_record(null::size, json_build_object('w', n, 'h', n, 'd', n)); end $$;
begin;
declare c scroll cursor for
    select s, row(array[s])::parcel, row(k, s), (s).h, height(s), to_json(s) -> 'h' as json from crate order by k;
declare unread cursor for select (k, 0)::size, cube(k) from crate order by k;
declare held cursor with hold for select s from crate order by k;
fetch c;
alter type size add attribute d int;
fetch c;
fetch unread;
savepoint three;
alter type size drop attribute w;
fetch c;
fetch prior from c;
rollback to three;
fetch 2 from c;
commit;
fetch held;
close held;
do $$
declare
    c cursor for select k, s from crate where k < 3 order by k;
    r record;
begin
    open c;
    alter type size drop attribute w;
    fetch c into r;
    raise info '%', to_json(r);
    close c;
    for r in c loop
        raise info '%', to_json(r);
        execute format('alter type size add attribute x%s int', r.k);
    end loop;
end $$;

-- So it does for the stored rows of another table.
create table shape (a int, b int);
create table drawing as select (1, 2)::shape;
begin;
declare c cursor for table drawing;
alter table shape drop a, add c text;
fetch c;
commit;
