-- Text search: the parser, configurations, queries, ranks, headlines and catalogs.
select alias, token, dictionary, lexemes
from ts_debug('english', 'Re-running ipv6 naïve-2b me@mail.example.org https://example.org:81/a?b=1 '
    '/etc/hosts ../x v 8.3.0 -1.5 2e-3 +7 42 <p class="a>b">&#x41;</p><style>hidden</style> é-à')
    with ordinality where alias <> 'blank' order by ordinality;
select * from ts_token_type('default') order by 1;
select * from ts_parse('default', 'a, b') order by 2;
select * from ts_parse('other', 'a');
select ts_lexize('english_stem', 'Ponies'), ts_lexize('english_stem', 'the'), ts_lexize('simple', 'The');
select cfgname, to_tsvector(oid::regconfig, 'the los und chevaux häusern kirjoissa книгами running')
from pg_ts_config order by 1;
select to_tsvector('simple', 'a ' || repeat('x', 2048) || ' b');
select lexeme, cardinality(positions), positions[1]
from unnest(to_tsvector('simple', repeat('a ', 17000) || 'b')) order by 1;
select length(to_tsvector('simple', string_agg(repeat('x', 2000) || i, ' '))) > 0
from generate_series(1, 500) i;
select to_tsvector('english', '{"k": "red foxes", "a": ["the", "jump", 5]}'::json),
    to_tsvector('english', '{"k": "red foxes", "a": ["the", "jump", 5]}'::jsonb),
    jsonb_to_tsvector('simple', '{"k": [1.50, true, null, "s"]}', '["key", "numeric", "boolean"]'),
    json_to_tsvector('simple', '{"k": [1e2, "s"]}', '"all"');
select jsonb_to_tsvector('simple', '{}', '["keys"]');
select jsonb_to_tsvector('simple', '{}', '[1]');
select jsonb_to_tsvector('simple', '{}', '{}');

select to_tsquery('english', 'Foxes:*A & !(the | ''red hens'') & (war <-> of <2> worlds)');
select to_tsquery('english', 'the & of');
select plainto_tsquery('english', 'The red & well-fed hens'), phraseto_tsquery('english', 'hens of the yard');
select q, websearch_to_tsquery('english', q)
from unnest(array['red or "fat hens" -fox', 'or red or', '((red | :* hen', '"open quote', '--red',
    'red-hen or-else']) with ordinality t (q, n) order by n;

set default_text_search_config = simple;
show default_text_search_config;
prepare stems as select get_current_ts_config(), to_tsvector('The hens'), 'hens' @@ 'hen',
    'hens'::text @@ 'hen'::tsquery;
execute stems;
set default_text_search_config = 'pg_catalog.english';
execute stems;
set default_text_search_config = 'klingon';

create table post (id int primary key, title text, body text, language regconfig default 'english',
    words tsvector generated always as (setweight(to_tsvector('english', title), 'A') ||
        to_tsvector(language, coalesce(body, ''))) stored,
    check (not to_tsvector('simple', title) @@ 'spam'));
create index post_title on post (to_tsvector('english', title));
create index on post (to_tsvector(title));
insert into post (id, title, body) values
    (1, 'Keeping hens', 'Hens need a dry house. A fox will visit the hens at night, so close the '
        'house at dusk and open it again at dawn, when the fox has gone back to the <i>woods</i>.'),
    (2, 'Foxes', 'The red fox eats mice, fruit and the odd hen.'), (3, 'Mice', null);
insert into post (id, title) values (4, 'Spam');
select pg_get_indexdef('post_title'::regclass);
select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'post'::regclass order by adnum;
select id, q, ts_rank(words, q), ts_rank('{1, .5, .5, .1}', words, q, 33), ts_rank(strip(words), q),
    ts_rank_cd(words, q), ts_rank_cd(words, q, 31)
from post, unnest('{hen, hen & fox, hous:* | mice, red <-> fox}'::tsquery[]) q
where words @@ q order by 1, 2;
select ts_rank('{1, 1, 1}', 'a', 'a'::tsquery);
select ts_rank('{1, 1, 1, 2}', 'a', 'a'::tsquery);
select ts_headline(body, to_tsquery('fox & dawn'), o)
from post, unnest(array['', 'MinWords=2, MaxWords=5', 'HighlightAll=on StartSel="[ ", StopSel='']''',
    'MaxFragments=2, MinWords=1, MaxWords=4, FragmentDelimiter=|']) with ordinality t (o, n)
where id = 1 order by n;
select ts_headline('{"a": ["red fox", 1], "fox": {}}'::json, 'fox'),
    ts_headline('{"a": ["red fox", 1], "fox": {}}'::jsonb, 'fox');
select ts_headline('a', 'a', 'MinWords=40');
select ts_headline('a', 'a', 'Colour=red');
select ts_headline('a', 'a', 'MaxWords');

-- As Django and pg_search write it.
select id, ts_rank(to_tsvector('english'::regconfig, coalesce(title, '') || ' ' || coalesce(body, '')),
    plainto_tsquery('english'::regconfig, 'mice')) from post order by 2 desc, 1;
select id from post where (to_tsvector('simple', coalesce(post.title::text, ''))) @@
    (to_tsquery('simple', ''' ' || 'fox' || ' ''' || ':*'));
drop table post;

select dictname, dictinitoption, tmplname, count(*)
from pg_ts_dict d join pg_ts_template t on t.oid = dicttemplate join pg_ts_config_map on mapdict = d.oid
where pg_ts_dict_is_visible(d.oid) group by 1, 2, 3 order by 1;
select typname, typinput, typsend, typarray::regtype, typstorage from pg_type
where oid in (3614, 3615, 3734, 3769) order by oid;
\dF+ russian
