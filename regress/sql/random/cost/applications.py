"""Statements on the schema `blog`, in the shapes that ORMs and applications send.

`{g}` is a post that has comments, `{a}` is its author, and `{t}` is its time."""

READS = {
    "get": "select * from post where post.id = {g} limit 21",
    "login": """select id from author where upper(email::text) = upper('A{a}')
                order by id limit 1""",
    "soft delete": "select id from post where deleted is null and slug = 's{g}'",
    "taken": """select 1 from post where slug = 's{g}' and deleted is null
                and id != 5 limit 1""",
    "related": """select p.id, a.email, e.email from post p
        join author a on p.author_id = a.id left join author e on p.editor_id = e.id
        where a.email = 'a{a}' order by p.created desc limit 20""",
    "newest": """select p.id, a.email from post p join author a on a.id = p.author_id
                 where p.deleted is null order by p.created desc, p.id desc limit 20""",
    "keyset": """select id from post where (created, id) < ({t}, {g})
                 order by created desc, id desc limit 20""",
    "keyset or": """select id from post where created > {t}
        or (created = {t} and id > {g}) order by created, id limit 20""",
    "cursor row": """select id from post
        where created >= (select created from post where id = {g})
        order by created limit 20 offset 1""",
    "batches": "select id from post where id > {g} order by id limit 100",
    "rare status": """select id from post where status = 'draft'
                      order by id desc limit 20""",
    "many to many": """select p.id from post p join post_tag t on p.id = t.post_id
                       where t.tag_id in ({a}, 3) order by p.id""",
    "distinct ids": """select distinct p.id, p.created from post p
        left join comment c on c.post_id = p.id left join post_tag t on t.post_id = p.id
        where p.author_id = {a} order by p.created limit 10""",
    "annotate": """select p.id, count(c.id) from post p left join comment c
        on p.id = c.post_id where p.author_id = {a} group by p.id""",
    "page with counts": """select p.id, (select count(*) from comment
        where post_id = p.id) from post p order by p.id desc limit 20""",
    "grouped page": """select p.id, count(c.id) from post p left join comment c
        on p.id = c.post_id group by p.id order by p.id limit 20""",
    "relation count": """select p.id, coalesce(c.n, 0) from post p left join
        (select post_id, count(*) n from comment group by post_id) c
        on c.post_id = p.id where p.id = {g}""",
    "nested json": """select a.id, j.posts::text from author a left join lateral
        (select json_agg(json_build_array(p.id, (select count(*) from comment
         where post_id = p.id)) order by p.id) posts from (select * from post
         where author_id = a.id order by created desc limit 3) p) j on true
        where a.team = {a} / 5""",
    "top of each": """select id from (select id, row_number() over (partition by
        author_id order by created desc) r from post where author_id in ({a}, 3)) s
        where r <= 2""",
    "relation filter": """select id from post where (id) in (select p.id from post p
        join author a on a.id = p.author_id where a.email = 'a{a}'
        and p.id is not null)""",
    "team": """select c.id from comment c where exists (select from post p
        join author a on a.id = p.author_id where p.id = c.post_id
        and a.team = {a} / 5)""",
    "polymorphic": """select id from comment where about_type = 'Post'
        and about_id = {g} or about_type = 'Page' and about_id in (3, 4)""",
    "either role": "select id from post where author_id = {a} or editor_id = {a}",
    "either join": """select p.id from author a join post p
        on p.author_id = a.id or p.editor_id = a.id where a.id = {a}""",
    "thread": """with recursive t as (select id from comment where id = {g} union all
        select c.id from comment c join t on c.parent_id = t.id) select * from t""",
    "ancestors": """with recursive t as (select id, parent_id from comment
        where id = {g} union select c.id, c.parent_id from t
        join comment c on c.id = t.parent_id) select id from t""",
    "orphans": """select p.id from post p left join comment c on c.post_id = p.id
                  where c.id is null and p.author_id = {a}""",
    "next number": "select coalesce(max(clock), 0) + 1 from history where item_id = 3",
    "last values": """select i, (select value from history where item_id = i
        order by clock desc limit 1) from generate_series(0, 7) i""",
    "period": """select item_id, avg(value) from history where item_id in (1, 2, 3)
                 and clock between {g} and {g} + 50 group by item_id""",
    "oldest": "select min(clock) from history where item_id = 3 and clock > {g}",
    "feed": """select id from (select id from post union all select id from comment) u
               order by id desc limit 10""",
    "ordinality": """select p.slug from unnest(array[{g}, 3]) with ordinality u (id, n)
                     join post p using (id) order by n""",
    "json keys": """select p.slug from json_to_recordset('[{{"id": {g}}}]') k (id int),
                    lateral (select slug from post where id = k.id) p""",
    "capped count": "select count(*) from (select 1 from post limit 50) s",
    "two counts": """select (select count(*) from post where author_id = {a}),
                     exists (select from comment where post_id = {g})""",
}
CHANGES = {
    "save": "update post set slug = 'x', score = 1 where id = {g} and score >= 0",
    "bulk update": """update post set score = case when id = {g} then 1 when id = 3
                      then 2 end where id in ({g}, 3)""",
    "update values": """update post set score = v.s from (values ({g}, 1), (3, 2))
                        v (id, s) where post.id = v.id""",
    "counter cache": """update post set score = (select count(*) from comment
                        where post_id = post.id) where author_id = {a}""",
    "update join": """update post set score = 0 from author a
                      where a.id = post.author_id and a.email = 'a{a}'""",
    "get job": """with j as (select id from job where locked_by is null
        and run_at <= now() order by priority, run_at limit 1 for update skip locked)
        update job set locked_by = 'w' from j where job.id = j.id returning job.id""",
    "take job": """delete from job where id = (select id from job
        where locked_by is null order by priority, run_at limit 1
        for update skip locked) returning id""",
    "add job": """insert into job values (-1, 0, now(), null, 'j{g}') on conflict (key)
                  do update set priority = 2 returning id""",
    "insert absent": """insert into post_tag select {g}, 0 where not exists
                        (select from post_tag where post_id = {g} and tag_id = 0)""",
    "housekeeping": """delete from history where item_id = 3 and ctid = any (array(
        select ctid from history where item_id = 3 and clock < 900 limit 20))""",
    "purge": """delete from history where (item_id, clock) in (select item_id, clock
                from history where item_id = 3 order by clock limit 20)""",
    "trim": """delete from job where id in (select id from job where id < 900
               order by id limit 20)""",
    "cascade": "delete from author where id = {a}",
    "cascade update": "update author set id = -1 where id = {a}",
    "delete parent": "delete from post where id = {g}",
    "delete thread": "delete from comment where post_id = {g}",
    "add child": "insert into comment values (-1, {g}, {g})",
    "move child": "update comment set post_id = 3 where post_id = {g}",
}
# Each changes about `{n}` rows.
BULK = {
    "cascade": "delete from author where id < {n} / 4",
    "cascade update": "update author set id = -id - 1 where id < {n} / 4",
    "childless parents": """insert into author select generate_series(-{n}, -1);
                            delete from author where id < 0""",
    "delete parents": "delete from post where id <= {n}",
    "delete threads": "delete from comment where id <= {n} / 2 * 2",
    "add children": """insert into comment select -g, g, g
                       from generate_series(1, {n}) g""",
    "add chain": """insert into comment select -g, 1, nullif(1 - g, 0)
                    from generate_series(1, {n}) g""",
    "move children": "update comment set post_id = post_id + 1 where id <= {n}",
    "upsert": """insert into job select -g, 0, now(), null, 'j' || g * 2
        from generate_series(1, {n}) g on conflict (key) do update set priority = 2""",
    "insert absent": """insert into post_tag select g, 0 from generate_series(1, {n}) g
        where not exists (select from post_tag where post_id = g and tag_id = 0)""",
    "counter cache": """update post set score = (select count(*) from comment
                        where post_id = post.id) where id <= {n}""",
    "latest child": """update author set team = (select id from post where author_id =
        author.id order by created desc limit 1) where id <= {n}""",
    "unique values": "update post set slug = slug || 'x' where id <= {n}",
    "merge": """merge into history h using generate_series(1, {n}) g
        on item_id = 3 and clock = g when matched then update set value = 0
        when not matched then insert values (3, g, 0)""",
}


def statement(r, g):
    sql = r.pick({**READS, **CHANGES})
    return sql.format(g=g, a=g // 4, t=f"to_timestamp({g * 60})")
