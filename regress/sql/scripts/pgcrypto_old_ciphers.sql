-- skaidb: Debian's PostgreSQL has these ciphers only if OpenSSL's configuration enables them.
CREATE EXTENSION pgcrypto;
-- Published test vectors: Blowfish and DES with zeros, and CAST5 of RFC 2144.
SELECT encrypt(z, z, 'bf-ecb/pad:none') = '\x4ef997456198dd78' AS blowfish, encrypt(z, z, 'des-ecb/pad:none') = '\x8ca64de9c1b123a7' AS des,
    encrypt('\x0123456789abcdef', '\x0123456712345678234567893456789a', 'cast5-ecb/pad:none') = '\x238b4fe5847e44b2' AS cast5,
    encrypt('\x0123456789abcdef', '\x0123456712', 'cast5-ecb/pad:none') = '\x7ac816d16e9b302e' AS short_key
FROM CAST('\x0000000000000000' AS bytea) z;
SELECT encrypt('a', '', 'bf');
-- GnuPG 2.2 made this message with CAST5, RIPEMD-160 and zlib.
SELECT pgp_sym_decrypt(decode('
jAwEAwEDMkv+fbZi2X/SPQHpZL63NTEKFmLVGMtV7w6MG4jUPL33vhyhTNtOFETOz4bk7vMaWVEQgMnmrjIhwsjGN43suHGb
nnyjolA=', 'base64'), 'key');
SELECT pgp_sym_decrypt(pgp_sym_encrypt('back', 'key', 'cipher-algo=' || c), 'key') FROM unnest('{bf,cast5}'::text[]) c;
-- PostgreSQL reads long data only in parts. This is the head of the encrypted packet.
SELECT substr(pgp_sym_encrypt(repeat('x', 70000), 'key'), 16, 2);
-- A message that would be too large to decompress is not written.
SELECT length(pgp_sym_encrypt(repeat('x', 67108864), 'key', 'compress-algo=1'));
