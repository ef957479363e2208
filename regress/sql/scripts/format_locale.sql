-- skaidb refuses format patterns that depend on a locale it does not have.
set lc_numeric = 'de_DE.UTF-8';
select to_char(1234.5, '9999D9');
select to_number('1.234', '9g999');
select to_char(1234.5, 'L9,999.9"D"'), to_char(date '2020-03-01', 'TMMonth D');
set lc_numeric = 'en_US.UTF-8';
set lc_monetary = 'fr_FR';
set lc_time = 'es_ES';
select to_char(1, 'L9');
select to_char(date '2020-03-01', 'TMMonth');
select to_date('marzo', 'TMmonth');
select to_char(1234.5, '9G999D9'), to_char(date '2020-03-01', 'Mon TMDD');
set lc_monetary = 'POSIX';
set lc_time = 'C.UTF-8';
select to_char(1, 'L9'), to_char(date '2020-03-01', 'TMDay');
