-- assignments to array elements, slices and jsonb members
create table t (id int primary key, a int[], j jsonb, v varchar(2)[]);
insert into t (id, a[1], a[3], j['k']) values (1, 10, '30', '1'), (2, null, 3, '[]');
insert into t (id, a[2:3], v[0]) select 3, array[5, 6], 'x';
update t set a[2] = id, a[5] = a[1], j['m']['n'] = to_jsonb(id) where id < 3;
insert into t values (3) on conflict (id) do update set a[2] = t.a[3] + excluded.id;
merge into t using (values (3), (4)) s (k) on id = k
  when matched then update set (a[4], v[1]) = (k, 'y')
  when not matched then insert (id, a[1], a[2]) values (k, k, k);
insert into t (id, a) values (generate_series(5, 6), '{1}');
select * from t order by id;
update t set v[1] = 'long';
update t set a[1] = 1, a = null;
update t set id[1] = 1;
update t set a[1] = true;
insert into t (a, a[1]) values (null, 1);
insert into t as x values (1) on conflict (id) where x.id > 0 do nothing;
insert into t as excluded values (1) on conflict (id) do update set a = null returning id;
insert into t as excluded values (1) on conflict (id) do update set a = excluded.a;
drop table t;
