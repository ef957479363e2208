-- PGP messages and armor. GnuPG 2.2 made the keys and the stored messages.
CREATE EXTENSION pgcrypto;
CREATE FUNCTION outcome(expression text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE result text;
BEGIN
    EXECUTE 'SELECT (' || expression || ')::text' INTO result;
    RETURN result;
EXCEPTION WHEN OTHERS THEN
    RETURN SQLSTATE || ' ' || SQLERRM;
END $$;
CREATE TABLE keys (name text PRIMARY KEY, public bytea, secret bytea, message bytea);
CREATE TABLE stored (name text PRIMARY KEY, message bytea);
\set ECHO none
INSERT INTO keys VALUES ('rsa', decode('
mI0Eaz0zEwEEAO4d2aUYU0cq5VFDpGTSyXK1IaO25WP8Nu0GIrUZgiNdOnYC5Y6qioStDPKmP8BSDG+io4vNM8jMfBPA3OHG
hQs9RjrbkeXoT6mXZ1O3NF/4H/pKImApXp5Tn4BEgS2bnpZ/0wizeX5kp2cIfUD8mg3Yg7F5LeGEpwtn0MMBDyO5ABEBAAG0
DHJzYSB0ZXN0IGtleYjOBBMBCgA4FiEEldr+JaxKY0eH/WLwKKXziraCBa4FAms9MxMCGwMFCwkIBwIGFQoJCAsCBBYCAwEC
HgECF4AACgkQKKXziraCBa55bwP+MhuRBgbaDI7j1I+PgijywoP6T6/ctnuQJFBjOG43c2pUyXAQ9y0tINAutWHBtTCrdKnz
r2tsIO94CbE0RjMtkk3sDbgJqS/hyl9xG5BZgesK+CZUj7OajNErISHYFXAFd0IFnVo5B6THf/xdhu/UGgFtP8GGCHSYIP46
f6oEsNK4jQRrPTMTAQQA3NTytnhgn1B6wukbkkPL9Wo6qvJuxxlN8asxIeN7nO7EzMevVLK6iVslMbqgWxCA/NPROCxSTjdU
fNYXGrmljrpXWlCdvQ6BnCdnpYwvQGVGYTKXIsAELzcN5mIaO/QBoep5inTk+bmChsgUyW1/fT+uz0C1BV0B+aZNWE098KkA
EQEAAYi2BBgBCgAgFiEEldr+JaxKY0eH/WLwKKXziraCBa4FAms9MxMCGwwACgkQKKXziraCBa4iKQQAq0sTzqJp3AVlT/bG
gNABva+NCALgj5gdXyTisqT0GDtyD4jX0tXjm+GAu4aTO2YSwAAmGbbSgQhkJyKA63RTriB8YFec1nLXa+BzZaBuwB5/52Ne
PpnYPhHSS8kdO3H0aHO9EV6v44rUvuB+adcP7qnP85P25JPv03TL1esLIiY=', 'base64'), decode('
lQHYBGs9MxMBBADuHdmlGFNHKuVRQ6Rk0slytSGjtuVj/DbtBiK1GYIjXTp2AuWOqoqErQzypj/AUgxvoqOLzTPIzHwTwNzh
xoULPUY625Hl6E+pl2dTtzRf+B/6SiJgKV6eU5+ARIEtm56Wf9MIs3l+ZKdnCH1A/JoN2IOxeS3hhKcLZ9DDAQ8juQARAQAB
AAP9FLdcnuAzqJqrCkuqAwqSs6veEh4ArZb9GViCDwL530VGZ4t/eM7OD9Z1bKv5mmwZAGJkO6697V+bAOXz4aGxo9p6I8uP
HTfxKZJgcsR3BymET7uH1tNntukSnAO9az3KzWhYzZ5ml9ZJe9GmChqx61vT9MNmt5XRRMbUKuJ0g8ECAPasG2kO5rDpFcny
ySta3QkTjzSLYZKUIBv7fC0w41ciLjCqcr0sjEk7aXzueD0eCu9wMHoTvP9rIWE1fuV+I2ECAPce651CV4Sb56jzrRDe4eGA
ZwFzGsY5dOvzwHVPxk0mP98VGfRcRJRua+CUVDnSDpKtZo7EV50GjE6aj397N1kCAI0apTKCDjq9fpY6oHGic0uZWlcyfQao
MFbbtNwB2X6DqstmOrzBUIvyjxGVH3YVQm0sHRB7Mi8zisuDXDoKsZqbSrQMcnNhIHRlc3Qga2V5iM4EEwEKADgWIQSV2v4l
rEpjR4f9YvAopfOKtoIFrgUCaz0zEwIbAwULCQgHAgYVCgkICwIEFgIDAQIeAQIXgAAKCRAopfOKtoIFrnlvA/4yG5EGBtoM
juPUj4+CKPLCg/pPr9y2e5AkUGM4bjdzalTJcBD3LS0g0C61YcG1MKt0qfOva2wg73gJsTRGMy2STewNuAmpL+HKX3EbkFmB
6wr4JlSPs5qM0SshIdgVcAV3QgWdWjkHpMd//F2G79QaAW0/wYYIdJgg/jp/qgSw0p0B2ARrPTMTAQQA3NTytnhgn1B6wukb
kkPL9Wo6qvJuxxlN8asxIeN7nO7EzMevVLK6iVslMbqgWxCA/NPROCxSTjdUfNYXGrmljrpXWlCdvQ6BnCdnpYwvQGVGYTKX
IsAELzcN5mIaO/QBoep5inTk+bmChsgUyW1/fT+uz0C1BV0B+aZNWE098KkAEQEAAQAD/RJAl5ioj0C1Vv0DmP/LeSQqFfp8
wNZvK2R6KqMLOY0mPwxRK0pSeEO6GnNNyMs+EsTS5rJzfcOkcLTdjSaF8AtnCMOqBesqYpT6+8T2b2YHbUWfRoXH+4bk2MJk
PIQQSKT9eMRclB9Qna66laifPCqhECHXbNC3g0Pvg+LzirwxAgDiHHzUXuQMOSp3f9C+jy8Y6di+PlRUaXc2aYIN6XfSIyt+
QjG/f+UhYAVCRRB5if35SWyv4o8ipAJxSFaM9DrHAgD6Bc5X/PeeiafUi1EgS4GbTOgLuXhTa70DayX5Rn3iblatWjuIV6Av
eNpvaRxFXFxu6NIVU/yB8GKtmUACtokPAf4nOd88aTBK688IxM4U1G7Yf0AIv39y277CvYOf7ZlsqD/MD9lBz1f+PUE8sgbI
MZJqQaV5Ri7jDM5vO9MzEtgqnpaItgQYAQoAIBYhBJXa/iWsSmNHh/1i8Cil84q2ggWuBQJrPTMTAhsMAAoJECil84q2ggWu
IikEAKtLE86iadwFZU/2xoDQAb2vjQgC4I+YHV8k4rKk9Bg7cg+I19LV45vhgLuGkztmEsAAJhm20oEIZCcigOt0U64gfGBX
nNZy12vgc2WgbsAef+djXj6Z2D4R0kvJHTtx9GhzvRFer+OK1L7gfmnXD+6pz/OT9uST79N0y9XrCyIm', 'base64'), decode('
hIwD0FPBWcRxwNkBBACeM7hZLSsyuVlGoz8MEi4Jyp1ffRKewaoY+s6pJYvyPIKz5nFAKOT7BERuMxoddMUT8VHwszUj1k+C
CObNmXB6lFQ/duMSOQkrsoLiJVEA8eSOSKsRQKaSlK/QTWerFJwdSlh9h9y7J5jAAJiqBgfM2kgf3EWw8U1rvyodCLoPVdJC
AQC9YPsNa1TXFzQA3AcOkTHquEcS91oBP4h/yzYKlcx44CjPl44EUg6WfLY5X54AZh6NIEATzruQWdelShSq0dti', 'base64'));
INSERT INTO keys VALUES ('elgamal', decode('
mQGiBGs9MxMRBACA9s3rKDcAgTLK42WDX/4pliuUnUUjx8lu9kJcq5CPjcZ2nxX7CvBPDTcKpiYsAO2hcck5pM4p8a5ZZFdj
/Z/2KUx4fuelDsJ1ET9eYs0nr8oFjnxSS/3/D2EJw/WxvypGNWKk2pFVT/64NHr9uRbtW+Gf6n7JSGKMpxtOKS497wCgvXHu
kG0P7uMLRPRrELATCfFFovED/iyAz9J7EDZe5TP5DnB775IRp7TG3wzz26/YrOvOoVGfdt4cS7ewNasMpdxGyHKiI8KsJ/+2
o7bmjMer7DuJ9AGkmrvX36424tWYe3DWuLP0SeOR3F+xcTt2C8nntg7u80nuGEygLJCC6rc0ly/mKwbjN+/IM9EGI2NIm2Z8
BPvwA/45qrFF2ViomSNrlDtqdfqR6l2RDLtDfzPbYroZ7zRhTbcj42C7KSd6LYicxJrQxsKDy6vLPI/q9oxDrJLmKtVNoQxt
iB8/c9LZPwVXm4JuAcTNUEtOcAbDcSEDpznpWufZToIc+nFytlXDv11yReVgPYrJ7wdWp4yqZpZax7b4ErQQZWxnYW1hbCB0
ZXN0IGtleYh4BBMRAgA4FiEEl9CkPjiuXz5ch/H5JbE/uwQJh0IFAms9MxMCGyMFCwkIBwIGFQoJCAsCBBYCAwECHgECF4AA
CgkQJbE/uwQJh0JeoQCcD9cYjInUEvDJZtt2xXXdnLU0LhkAn0t7eo+wzMUq0phB+ycmcMGjutnsuQENBGs9MxMQBACfbRdg
M+qE1tC05RRC6BofMruhaaTpkY6MuGOxN599xgu0z58idB+RsPksjlo3YOkUMC/gV7YbeLl0s4SblohtzttSPlnA0xGU9UQI
V478f/koavTOL3GryebKOlfs/5Gbrll1UPgMxqC9dHY/hyCtCkHKu03TMPMTXAMZQcIKNwAECwP/UM+AYxPVWcbH8uATd8vq
nQF3j2c7JUdRFMiajjCAiC6u3D4qTbWm+6gW8r3CiMk4z8F8sbrCW+pZXf0XQiE035WbxpFMnnBwXVyqSGwdCMYIAcnGVpnk
NesESS9+r2JaSK8HY62TWFZ9oLP2sH2QUuxGkFq8sT9Fpz2o1/lagKCIYAQYEQIAIBYhBJfQpD44rl8+XIfx+SWxP7sECYdC
BQJrPTMTAhsMAAoJECWxP7sECYdCkB8AnjiI8EGUAD3vVdXaE2TGjII8gzkPAJ98VN4pXX5G9JMm5xw2qp7IXrAOfA==', 'base64'), decode('
lQHpBGs9MxMRBACA9s3rKDcAgTLK42WDX/4pliuUnUUjx8lu9kJcq5CPjcZ2nxX7CvBPDTcKpiYsAO2hcck5pM4p8a5ZZFdj
/Z/2KUx4fuelDsJ1ET9eYs0nr8oFjnxSS/3/D2EJw/WxvypGNWKk2pFVT/64NHr9uRbtW+Gf6n7JSGKMpxtOKS497wCgvXHu
kG0P7uMLRPRrELATCfFFovED/iyAz9J7EDZe5TP5DnB775IRp7TG3wzz26/YrOvOoVGfdt4cS7ewNasMpdxGyHKiI8KsJ/+2
o7bmjMer7DuJ9AGkmrvX36424tWYe3DWuLP0SeOR3F+xcTt2C8nntg7u80nuGEygLJCC6rc0ly/mKwbjN+/IM9EGI2NIm2Z8
BPvwA/45qrFF2ViomSNrlDtqdfqR6l2RDLtDfzPbYroZ7zRhTbcj42C7KSd6LYicxJrQxsKDy6vLPI/q9oxDrJLmKtVNoQxt
iB8/c9LZPwVXm4JuAcTNUEtOcAbDcSEDpznpWufZToIc+nFytlXDv11yReVgPYrJ7wdWp4yqZpZax7b4Ev4HAwKMRwGiwa5s
AGCL64AsFzLqlaDzyyD8WD0AzbBbUo4KC+wA0W9l/Z2tQ6g3qLVLSSLkEANNBgF43A1THO170wEm+na2tBBlbGdhbWFsIHRl
c3Qga2V5iHgEExECADgWIQSX0KQ+OK5fPlyH8fklsT+7BAmHQgUCaz0zEwIbIwULCQgHAgYVCgkICwIEFgIDAQIeAQIXgAAK
CRAlsT+7BAmHQl6hAJwP1xiMidQS8Mlm23bFdd2ctTQuGQCfS3t6j7DMxSrSmEH7JyZwwaO62eydAWAEaz0zExAEAJ9tF2Az
6oTW0LTlFELoGh8yu6FppOmRjoy4Y7E3n33GC7TPnyJ0H5Gw+SyOWjdg6RQwL+BXtht4uXSzhJuWiG3O21I+WcDTEZT1RAhX
jvx/+Shq9M4vcavJ5so6V+z/kZuuWXVQ+AzGoL10dj+HIK0KQcq7TdMw8xNcAxlBwgo3AAQLA/9Qz4BjE9VZxsfy4BN3y+qd
AXePZzslR1EUyJqOMICILq7cPipNtab7qBbyvcKIyTjPwXyxusJb6lld/RdCITTflZvGkUyecHBdXKpIbB0IxggBycZWmeQ1
6wRJL36vYlpIrwdjrZNYVn2gs/awfZBS7EaQWryxP0WnPajX+VqAoP4HAwLadKRtDu7nCGDJZ2mfX8mWLAMysPYdKLFaLqd8
h/dx0prQSKVY6RMb+Awb4ggj0GDLaeWj14szZkUwaF5NgnaEm0ox7ExK58IFV+iXQuHBiGAEGBECACAWIQSX0KQ+OK5fPlyH
8fklsT+7BAmHQgUCaz0zEwIbDAAKCRAlsT+7BAmHQpAfAJ44iPBBlAA971XV2hNkxoyCPIM5DwCffFTeKV1+RvSTJuccNqqe
yF6wDnw=', 'base64'), decode('
hQEOA63GIdrbTjliEAP7BFhw7xKUpu9P0rXF+g1QZttQC+nWD9yHdRFJjn7YTRIZodok3CxeKM09qtUYpLRA/9Y2R9SKVFzd
YR8GQtJB40SVpO304P0Eqrh+oglI6TP5lEmIYG0qopFZHc74qVWZRzjT6L2z8IqXeoLGmAxcvkB4q/jpn3k9MBFL1FCtW+ID
/it+F8bAQGwobXQFms4aY1joh4vzmDbBQxIGDsWk4uZHUpZ/3wiMu78L7P9m5K98Zwj76KOZqFypKHElYW0ejGbgc01J4W2v
Ok2C/PL+rk4IU9oE4tapnD+F3EV6NIBnP2hlVh7RgYIHzZWohgCVgiUnof4ec1LlnP2+45w8qaAU0kYBORywR0uSWmzzEm+G
pEBo4CneWCMYRPSUtb0Xn4CbUtEvJWKKNvgl4CWSikwGe9hC7PqfFcPkMgc6GkK5JARl4K2Zj2Im', 'base64'));
INSERT INTO stored VALUES ('plain', decode('
jA0ECQMCg8IDRhthMX5g0jkB0ZzTBxfF3Dt/NavA22p0rdDb3AY7uVtTYIVwRpPc8fF6hVUxCuLmnasG80dEIYsPxrZ6+j8P
QjY=', 'base64'));
INSERT INTO stored VALUES ('old', decode('
jAwEAwEDMkv+fbZi2X/SPQHpZL63NTEKFmLVGMtV7w6MG4jUPL33vhyhTNtOFETOz4bk7vMaWVEQgMnmrjIhwsjGN43suHGb
nnyjolA=', 'base64'));
INSERT INTO stored VALUES ('parts', decode('
jA0ECQMI5MvYLqcrXGJg0ukBc69U9FFzxCDaA9Y81se+MNVeCMthxnes0gnHZWCWMskmDGHXhqvHEp5Qcc52oBKvt8czSe3V
2zaRPIOr2c0a/VtYn+IJChnf9Sjx400x5odm17B0sZbBlFtR9H0aKU+tvHR+UomJNz8Fav7J7xV8DNA0fpPD+X2BIBAiJjHk
2e/mMw0uBMX7LhNM3UvqQ4rBK1AGh04Fkk3a3HbGFhZoD4TeYzs9Wq8SvXoki0Nf+ynhRugT82A0+6O6xhUqTyKd19j84jcR
x5C3UNZlMkaYCeAxMOTFIFMNvGUU3BmE8cAcV747rSAHTvK89RFLqJ7ffhzaS/JWzmQX/09elBUjCerosHD+6+mJn3+a+0iv
uPhcj0uTbsthQnQyC5yiTIPB6fJztFLUP8RS3tLIg9+GEisRgcwzqVBkd9GvCi4hso60OIKMQZ6yi0vqInAwEJuEt7jqg6ij
hDV+9f7HnF74nbe857O1LlqfY1QQdJE9EnU7jigdBrjZOAkw1d9N8ma5miipwBbYYXQdg9x8K8ufxmHACPKuG0Xupj+xqnj3
g4W0z+KdVxoDZHEIg1TrSB2yJFaHqqkvcP8H/Sgb3i/N3G1z3cK5cyZ6mPbTZW7lVmVytfl0IKB44r+/HiuzSyKfgG1wZ6RX
1vZPXf9ebdu8CSvSyD249a+PLuBjTtQX2MAv5Iq+Pq8ItCdWnYckrediSN/UH4I2ipnwcT7yUpzKaXZN49VWedI+e3yxtexj
sOPBp33ygMswwlEb+iyrC3chIzONeRgKFY24TS+LkWuo/83mcLbUMeWCyoQhv/F+Tvki2uT6SLvDYwMX/1UaEQLkLA6DLLqx
oJKuaSY0ls82bKPy3zIJRAsHK8HlXUcM5GOQ0b1TF8et4rS+z1KyyzPJwDjm2oBp3qWHELX3s1ZcvMdRrOCEcdUhTmTLHHQK
jcpueD29YlUzEir18vugn2gBEcmX73SiqVOfKbNKHd14YBGDi/1SlcbZJV/apSEWWmA=', 'base64'));
INSERT INTO stored VALUES ('bzip2', decode('
jA0ECQMCqw1wNUF7oz1g0mABKlhXKsfJd/R1IvdG50X90eJmGvW82dDEZFPAVUQc/1lSV3eq2krJOMKq0vKrg7W8fjMBDSUx
6K0ouQuq9l6pVRd74EW3egtQl8LkG0A71+KV5DSajzMexiatXHAXDps=', 'base64'));
\set ECHO all

-- Passwords.
SELECT name, pgp_key_id(message), outcome(format('md5(pgp_sym_decrypt_bytea(%L, ''key''))', message)),
    outcome(format('pgp_sym_decrypt(%L, ''key'', ''convert-crlf=1'')', message)) AS text
FROM stored WHERE name IN ('plain', 'parts') ORDER BY 1;
SELECT options, length(m), substr(m, 3, 4) AS head, pgp_sym_decrypt(m, 'key', options) = E'größe\n' AS same
FROM unnest(ARRAY['', 'cipher-algo=aes192', ' Cipher-Algo = AES256 , s2k-digest-algo=md5', 'cipher-algo=3des',
        'disable-mdc=1', 'disable-mdc=1, cipher-algo=3des', 'sess-key=1, s2k-cipher-algo=aes256', 's2k-mode=0',
        's2k-mode=1,', 's2k-count=1024', 'convert-crlf=1', 'unicode-mode=1', 'compress-algo=1, compress-level=0']) options,
    pgp_sym_encrypt(E'größe\n', 'key', options) m
ORDER BY options COLLATE "C";
SELECT algorithm, n, length(m) < 200 + n / 100 AS small, pgp_sym_decrypt(m, 'key') = repeat('x', n) AS same
FROM generate_series(0, 2) algorithm, unnest('{0,185,186,8377,8378,100000}'::int[]) n,
    pgp_sym_encrypt(repeat('x', n), 'key', 'compress-algo=' || algorithm) m
WHERE algorithm = 0 OR n % 100 = 0 ORDER BY 1, 2;
SELECT pgp_sym_encrypt('a', 'key') = pgp_sym_encrypt('a', 'key') AS repeats, pgp_sym_encrypt(NULL, 'key') IS NULL AS strict,
    pgp_sym_decrypt_bytea(pgp_sym_encrypt(E'a\nb', 'key', 'convert-crlf=1'), 'key');
SELECT options, outcome(format('length(pgp_sym_encrypt(''a'', ''key'', %L))', options))
FROM unnest(ARRAY['nope=1', 'cipher-algo', 'cipher-algo=', 'cipher-algo=rot13', 'compress-algo=3', 'compress-algo=4',
    'compress-level=10', 's2k-mode=2', 's2k-count=1023', 's2k-count=65011713', 's2k-mode=1, s2k-count=2000',
    's2k-digest-algo=crc', 'sess-key=1 disable-mdc=1', 'sess-key=yes']) options
ORDER BY options COLLATE "C";
SELECT pgp_sym_encrypt('a', '');
SELECT pgp_sym_decrypt(pgp_sym_encrypt('a', 'key'), 'other');
SELECT pgp_sym_decrypt(pgp_sym_encrypt_bytea('a', 'key'), 'key');
SELECT pgp_sym_decrypt('', 'key');
SELECT pgp_sym_decrypt(message, 'key') FROM stored WHERE name = 'bzip2';
-- No damaged or shortened message yields a text.
SELECT count(*) FILTER (WHERE outcome(format('pgp_sym_decrypt(%L, ''key'')', set_byte(message, i, get_byte(message, i) # 16)))
        NOT LIKE '39000 %') AS damaged,
    count(*) FILTER (WHERE outcome(format('pgp_sym_decrypt(%L, ''key'')', substr(message, 1, i))) NOT LIKE '39000 %') AS shortened
FROM stored, generate_series(18, length(message) - 1) i WHERE name = 'plain';

-- Public keys.
SELECT name, pgp_key_id(public), pgp_key_id(secret), pgp_key_id(message), pgp_pub_decrypt(message, secret, 'key') FROM keys ORDER BY 1;
SELECT name, pgp_pub_decrypt(pgp_pub_encrypt('text', public), secret, 'key'),
    pgp_pub_decrypt_bytea(pgp_pub_encrypt_bytea('\x00ff', public, 'cipher-algo=aes256, compress-algo=2'), secret, 'key', '')
FROM keys ORDER BY 1;
SELECT name, outcome(format('pgp_pub_decrypt(%L, %L)', message, secret)) AS no_password,
    outcome(format('pgp_pub_decrypt(%L, %L, ''other'')', message, secret)) AS wrong_password
FROM keys ORDER BY 1;
SELECT pgp_pub_decrypt(a.message, b.secret) FROM keys a, keys b WHERE a.name = 'elgamal' AND b.name = 'rsa';
SELECT pgp_pub_decrypt(message, public) FROM keys;
SELECT pgp_pub_encrypt('a', secret) FROM keys;
SELECT pgp_pub_encrypt('a', string_agg(public, '')) FROM keys;
SELECT pgp_pub_encrypt('a', '');
SELECT pgp_pub_encrypt('a', message) FROM keys;
SELECT pgp_key_id(string_agg(public, '')) FROM keys;
SELECT pgp_key_id('');
SELECT pgp_key_id(substr(pgp_sym_encrypt(repeat('x', 1000), 'key'), 1, 100));
SELECT pgp_key_id(m), pgp_pub_decrypt(m, secret)
FROM keys, overlay(message PLACING '\x0000000000000000' FROM 4) m WHERE name = 'rsa';

-- Armor.
SELECT n, armor(b), dearmor(armor(b)) = b AS same FROM unnest('{0,1,56,57,58}'::int[]) n, convert_to(repeat('a', n), 'UTF8') b;
SELECT armor('x', '{Version,Comment}', '{1,"a: b"}'), armor('x', '{}', '{}') = armor('x') AS same;
SELECT * FROM pgp_armor_headers(replace(armor('x', '{Version,Comment,""}', '{1,"a: b",""}'), E'\n', E'\r\n')) WITH ORDINALITY ORDER BY 3;
SELECT count(*) FROM pgp_armor_headers(armor('x'));
SELECT dearmor(E'before\n' || replace(armor('x', '{a}', '{b}'), E'\n', E'\r\n') || 'after');
SELECT call, outcome(call) FROM unnest(ARRAY[
    $$armor('x', '{a}', '{}')$$, $$armor('x', '{a}', '{b,c}')$$, $$armor('x', '{NULL}', '{b}')$$, $$armor('x', '{a}', '{NULL}')$$,
    $$armor('x', '{ä}', '{b}')$$, $$armor('x', '{"a: b"}', '{b}')$$, $$armor('x', '{a}', ARRAY[E'b\n'])$$,
    $$dearmor('')$$, $$dearmor(replace(armor('x'), 'eA', 'eQ'))$$, $$dearmor(replace(armor('x'), 'END', 'AND'))$$,
    $$dearmor(' ' || armor('x'))$$, $$pgp_armor_headers(replace(armor('x', '{a}', '{b}'), ': ', ''))$$]) call;

-- Ciphers without a format.
SELECT type, length(key), e, decrypt(e, key, type) = 'sixteen bytes...' AS same
FROM unnest('{aes,AES-ECB,rijndael-cbc/pad:none,3des,3des-ecb/pad:pkcs}'::text[]) type,
    unnest(ARRAY['', 'k', repeat('kl', 10), repeat('klm', 9), repeat('klmn', 20)]::bytea[]) key, encrypt('sixteen bytes...', key, type) e
ORDER BY type COLLATE "C", 2;
SELECT e, decrypt_iv(e, 'k', iv, 'aes')
FROM unnest(ARRAY['', 'iv', repeat('iv', 20)]::bytea[]) iv, encrypt_iv('a', 'k', iv, 'aes') e;
SELECT call, outcome(call) FROM unnest(ARRAY[
    $$encrypt('', 'k', 'aes')$$, $$decrypt('', 'k', 'aes')$$, $$encrypt('a', 'k', 'aes/pad:none')$$, $$decrypt('a', 'k', 'aes')$$,
    $$decrypt_iv('sixteen bytes...', 'k', '', 'aes')$$, $$encrypt('a', 'k', 'rot13')$$, $$encrypt('a', 'k', 'aes-ofb')$$,
    $$encrypt('a', 'k', 'aes/pad:some')$$, $$encrypt('a', 'k', 'aes/pad')$$, $$encrypt('a', 'k', 'aes/fill:none')$$]) call;

-- Nodes decrypt for filters and indexes.
CREATE TABLE vault (id int PRIMARY KEY, body bytea);
CREATE UNIQUE INDEX ON vault (pgp_sym_decrypt(body, 'key'::text));
INSERT INTO vault SELECT i, pgp_sym_encrypt('v' || i, 'key') FROM generate_series(1, 5) i;
SELECT id FROM vault WHERE pgp_sym_decrypt(body, 'key') = 'v3';
SELECT id FROM vault WHERE pgp_sym_decrypt_bytea(body, 'key') = 'v4';
INSERT INTO vault VALUES (6, pgp_sym_encrypt('v1', 'key'));
