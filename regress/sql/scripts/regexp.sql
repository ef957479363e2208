-- The longest match wins, unless the pattern prefers the shortest.
select substring('12.50' from '\d+|\d+\.\d+'), substring('<a><b>' from '<.*?>'), substring('aab' from 'a*?b*');
select regexp_replace('weeknights', '(week|wee)(night|knights)', '\1-\2');
select regexp_replace('ab1234c', '[ab]*?(\d{1,3})', '<\1>'), regexp_replace('ab1234c', '[ab]*(\d{1,3})', '<\1>');
select regexp_replace('abcabc', '(a|b|c)*', '<\1>'), regexp_replace('aaa', '(a*)+', '<\1>'), regexp_replace('aaaaa', '^(a|aa|aaa){0,2}$', '<\1>');
-- Escapes, classes and brackets
select '語' ~ '^[\u4e00-\u9fff]+$', 'A' ~ '\x41', 'A' ~ '\101', '-' ~ '[[.hyphen.]]', ']' ~ '[]a]', 'x' ~ '[\D]', 'é' ~ '\w', 'É' ~* 'é', 'a' ~* '[[:upper:]]';
select regexp_replace('one two', '\m', '[', 'g'), regexp_replace('one two', '\M', ']', 'g'), regexp_replace('one two', '\Y', '.', 'g');
-- Options
select regexp_count(E'a\nb', '^.$', 1, f), f from (values ('n'), ('p'), ('s'), ('w')) v (f) order by f;
select 'ab' ~ '(?x) a b # comment', 'a.b' ~ '***=a.b', 'axb' ~ '***=a.b', 'AB' ~ '(?i)ab', 'aa' ~ '(?b)\(a\)\1', 'a+' ~ '(?b)^a+$', 'd' ~ '(?e)\d';
-- Back references and lookaround
select 'to to' ~ '^(\w+) \1$', 'to too' ~ '^(\w+) \1$', 'To tO' ~* '^(\w+) \1$', regexp_replace('bookkeeper', '(.)\1+', '\1', 'g');
select regexp_replace('1234567', '(?<=\d)(?=(\d{3})+$)', ',', 'g'), substring('price: 42' from '(?<=:\s+)\d+'), 'ab' ~ 'a(?!b)';
-- Patterns that make a backtracking matcher take exponential time
select (repeat('word ', 200) || '!') ~ '^(\w+\s?)*$', repeat('a', 500) ~ '(a|aa)*b', length(substring(repeat('a', 500) from '^(a*)*(a*)*$'));
-- Positions and counts
select regexp_count('abab', 'a', 2), regexp_count('ab', '', 3), regexp_count('ab', '', 4), regexp_count('aAa', 'a', 1, 'i');
select regexp_instr('é1é22', '\d+', 1, 2), regexp_instr('é1é22', '\d+', 1, 2, 1), regexp_instr('k=v', '(.)=(.)', 1, 1, 0, '', 2), regexp_instr('k=v', '=', 1, 1, 0, '', 2);
select regexp_substr('a1b22', '\d+', 3), regexp_substr('a1b22', '\d+', 1, 3), regexp_substr('k=v', '(.)=(.)', 1, 1, '', 2);
select regexp_replace('a.a.a', 'a', 'X', 2), regexp_replace('a.a.a', 'a', 'X', 1, 0), regexp_replace('a.A.a', 'a', 'X', 1, 2, 'gi'), regexp_replace('ab', '(a)', '\0\&\1\2\\\');
-- SIMILAR TO
select 'abc' similar to 'a_c', 'abc' similar to '%(b|d)%', 'a%' similar to 'a#%' escape '#', 'a_' similar to 'a[[:digit:]_]', 'a.c' similar to 'a.c';
select substring('key=value' similar '%=#"%#"' escape '#'), substring('aaab' from 'a*#"a*#"b' for '#'), similar_escape('a%', null);
-- Errors
select substring('a' similar '#"a#"#"' escape '#');
select 'a' ~ '(a';
select 'a' ~ '[b-a]';
select 'a' ~ 'a{3,2}';
select 'a' ~ 'a{256}';
select 'a' ~ 'a**';
select 'a' ~ '\q';
select 'a' ~ '(a\1)';
select 'a' ~ '[[:vowel:]]';
select 'a' ~ '(?z)a';
select 'a' ~ repeat('(', 100000);
select regexp_like('a', 'a', 'g');
select regexp_like('a', 'a', 'z');
select regexp_instr('a', 'a', 0);
select regexp_instr('a', 'a', 1, 1, 2);
select regexp_replace('a', 'a', 'b', '1');
-- A search that takes long obeys statement_timeout.
set statement_timeout = 50;
select repeat('a', 3001) ~ '^(a*)(a*)(a*)(a*)\1\2\3\4$';
reset statement_timeout;

-- Without case, a letter of the pattern matches only its own small and capital form.
select p, string_agg(s, '' order by s collate "C") filter (where s collate "und-x-icu" ~* p)
  from unnest('{I,i,ı,İ,S,ſ,Σ,ς,[H-J],[^I],[ı-ſ],[[:upper:]]}'::text[]) p,
       unnest('{I,i,ı,İ,S,s,ſ,Σ,σ,ς,ß,1}'::text[]) s
  group by p order by p collate "C";
