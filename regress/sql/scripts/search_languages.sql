-- skaidb: analyzers drop elided words, and know the dotless i of Turkish
create table page (id int primary key, fr text, it text, tr text);
insert into page values (1, 'L''élève', 'dell''acqua', 'IRMAK'), (2, 'jusqu’ici, l''ami', 'acqua', 'İZMİR'),
    (3, 'aujourd''hui', 'po''', 'ırmak');
create index words on page using search (fr, it, tr)
    with (analyzer = french, it.analyzer = italian, tr.analyzer = turkish);
select pg_get_indexdef('words'::regclass);
select q, array(select id from page where match(fr, q) order by id)
    from unnest(array['élève', 'd''élève', 'ami', 'ici', 'hui']) q order by 1;
select id from page where match(fr, 'élève') order by id;
select id from page where match(it, 'acqua') order by id;
select id from page where match(tr, 'ırmak') order by id;
select id from page where match(tr, 'izmir') order by id;
