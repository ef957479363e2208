-- The variables of a function take the common collation of its arguments.
create table names (plain text, german text collate "de-x-icu", swedish text collate "sv-x-icu");
insert into names values ('ä', 'ä', 'ä');
create function before_b(s text) returns boolean language sql as $$ select s < 'b' $$;
create function by_number(int, text) returns boolean language sql
    as $$ select $2 < 'b' from generate_series(1, $1) $$;
create function local(s text) returns text language plpgsql as $$
declare
    copy text := s;
    fixed text collate "C" := s;
    dynamic boolean;
begin
    execute 'select $1 < ''b''' into dynamic using s;
    return concat_ws(' ', s < 'b', copy < 'b', fixed < 'b', dynamic, before_b(s));
end $$;
create function sorted(words text[]) returns setof text language plpgsql as $$
begin return query select w from unnest(words) w order by w; end $$;
select before_b(german), before_b(swedish), before_b(german collate "C") from names;
select by_number(1, german), by_number(1, swedish) from names;
select local(german), local(swedish), local(german collate "sv-x-icu") from names;
select array(select * from sorted(array['z', 'ä', 'B', 'a'] collate "de-x-icu"));
select array(select * from sorted(array['z', 'ä', 'B', 'a'] collate "sv-x-icu"));
select sorted(array['z', 'ä', 'B', 'a'] collate "C");
create function less(a text, b text) returns boolean language plpgsql as $$
begin return a < b; end $$;
select less(german, 'b'), less('b', swedish), less(plain, 'b' collate "de-x-icu") from names;
select less('a' collate "C", 'b' collate "de-x-icu");
