/* The description of an established TLS connection. */
#include "base/tls_int.h"

#include <openssl/err.h>

static const char *
common_name(struct arena *a, const X509_NAME *name)
{
	int at = X509_NAME_get_index_by_NID(name, NID_commonName, -1), len;
	const char *text = NULL;
	unsigned char *utf8;

	if (at < 0 || X509_NAME_get_index_by_NID(name, NID_commonName, at) >= 0)
		return NULL;
	len = ASN1_STRING_to_UTF8(
	    &utf8, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
	if (len < 0)
		return NULL;
	if (!memchr(utf8, 0, (size_t)len))
		text = arena_cstr(a, str_of(utf8, (size_t)len));
	OPENSSL_free(utf8);
	return text;
}

const char *
tls_name_text(struct arena *a, const X509_NAME *name, bool rfc2253)
{
	const unsigned long flags = ASN1_STRFLGS_ESC_CTRL |
				    ASN1_STRFLGS_UTF8_CONVERT |
				    ASN1_STRFLGS_DUMP_UNKNOWN;
	BIO *out = BIO_new(BIO_s_mem());
	const char *text;
	char *p;
	long len;

	ASSERT(out);
	if (rfc2253)
		X509_NAME_print_ex(out, name, 0, XN_FLAG_RFC2253);
	for (int i = 0; !rfc2253 && i < X509_NAME_entry_count(name); i++) {
		const X509_NAME_ENTRY *e = X509_NAME_get_entry(name, i);

		BIO_printf(out, "/%s=",
		    OBJ_nid2sn(OBJ_obj2nid(X509_NAME_ENTRY_get_object(e))));
		ASN1_STRING_print_ex(out, X509_NAME_ENTRY_get_data(e), flags);
	}
	len = BIO_get_mem_data(out, &p);
	text = len > 0 ? arena_cstr(a, str_of(p, (size_t)len)) : "";
	BIO_free(out);
	return text;
}

static const char *
serial_text(struct arena *a, const X509 *cert)
{
	BIGNUM *n = ASN1_INTEGER_to_BN(X509_get0_serialNumber(cert), NULL);
	char *decimal = n ? BN_bn2dec(n) : NULL;
	const char *text = arena_strdup(a, decimal ? decimal : "0");

	OPENSSL_free(decimal);
	BN_free(n);
	return text;
}

/* RFC 5929, section 4.1: the hash function of the certificate's signature,
 * but SHA-256 in place of MD5 and SHA-1. */
static struct str
end_point_hash(struct arena *a, X509 *cert)
{
	unsigned char hash[EVP_MAX_MD_SIZE];
	const EVP_MD *md;
	unsigned len;
	int nid;

	if (!cert || !X509_get_signature_info(cert, &nid, NULL, NULL, NULL))
		return STR_NONE;
	md = nid == NID_md5 || nid == NID_sha1 ? EVP_sha256()
					       : EVP_get_digestbynid(nid);
	if (!md || !X509_digest(cert, md, hash, &len))
		return STR_NONE;
	return arena_str(a, str_of(hash, len));
}

const struct tls_info *
tls_describe(struct arena *a, SSL *ssl)
{
	struct tls_info *info = NEW(a, struct tls_info);
	X509 *peer = SSL_get0_peer_certificate(ssl);
	const unsigned char *protocol;
	unsigned protocol_len;

	SSL_get0_alpn_selected(ssl, &protocol, &protocol_len);
	info->protocol_agreed = protocol_len > 0;
	info->version = SSL_get_version(ssl);
	info->cipher = SSL_get_cipher_name(ssl);
	info->bits = SSL_get_cipher_bits(ssl, NULL);
	info->end_point_hash = end_point_hash(
	    a, SSL_is_server(ssl) ? SSL_get_certificate(ssl) : peer);
	if (peer && SSL_get_verify_result(ssl) == X509_V_OK) {
		const X509_NAME *subject = X509_get_subject_name(peer);

		info->peer_cn = common_name(a, subject);
		info->peer_dn = tls_name_text(a, subject, false);
		info->peer_dn_rfc2253 = tls_name_text(a, subject, true);
		info->peer_serial = serial_text(a, peer);
		info->issuer_dn =
		    tls_name_text(a, X509_get_issuer_name(peer), false);
	}
	ERR_clear_error();
	return info;
}
