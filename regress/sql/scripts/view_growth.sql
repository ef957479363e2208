-- A view that gains a column, as other views see it.
create view vg as select 1 a;
create view vg_row as select vg from vg;
create view vg_uses as select to_jsonb(v) j, v::text t, row(v.*) r, (v).* from vg v;
create view vg_fields as select (vg).* from vg_row;
create view vg_star as select * from vg natural join (select 1 a, 5 b) s;
create view vg_outer as select v from (values (1), (2)) s (n) left join vg v (m) on m = n;
create or replace view vg as select 1 a, 2 b;
table vg_row;
select (vg).b from vg_row;
table vg_uses;
table vg_fields;
table vg_star;
select v from vg_outer order by 1;
drop view vg_outer, vg_star, vg_fields, vg_uses, vg_row, vg;
