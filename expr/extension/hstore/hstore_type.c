/* The text and binary forms of hstore. */
#include "base/guard_copy.h"
#include "expr/extension/hstore/hstore.h"
#include "expr/text/text_int.h"
#include "expr/type_impl.h"

#define BLANKS " \t\n\r\f"

/* ---- text ---- */

struct parser {
	struct arena *arena;
	struct str text;
	size_t at;
	char *decoded; /* where the next word goes, without its escapes */
};

/* PostgreSQL 15 reports these errors with XX000, and later versions with 42601.
 */
static struct err *
syntax_error(const struct parser *p)
{
	struct str rest = str_skip(p->text, p->at);

	if (!rest.len)
		return ERR(
		    p->arena, ERRCODE_SYNTAX_ERROR, "Unexpected end of string");
	return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
	    "Syntax error near \"%.*s\" at position %zu",
	    (int)ex_char_len(rest), rest.p, p->at);
}

static bool
at_end(const struct parser *p)
{
	return p->at == p->text.len;
}

static bool
sees(const struct parser *p, const char *any_of)
{
	return !at_end(p) && strchr(any_of, p->text.p[p->at]);
}

static bool
take(struct parser *p, const char *any_of)
{
	bool seen = sees(p, any_of);

	p->at += seen;
	return seen;
}

static void
skip_blanks(struct parser *p)
{
	while (take(p, BLANKS))
		guard_poll();
}

/* A word without quotes has at least one character, and ends before a stop. */
static struct err *
read_word(struct parser *p, const char *stops, struct str *out)
{
	bool quoted = take(p, "\"");

	*out = str_of(p->decoded, 0);
	while (quoted ? !take(p, "\"")
		      : !out->len || !(at_end(p) || sees(p, stops))) {
		guard_poll();
		(void)take(p, "\\");
		if (at_end(p))
			return syntax_error(p);
		*p->decoded++ = p->text.p[p->at++];
		out->len++;
	}
	skip_blanks(p);
	return NULL;
}

static struct err *
read_pair(struct parser *p, struct hs_builder *b)
{
	struct val value = {.type = EX_TEXT};
	struct str key;
	bool quoted;

	if (sees(p, "="))
		return syntax_error(p);
	TRY(read_word(p, "=" BLANKS, &key));
	if (!take(p, "=") || !take(p, ">"))
		return syntax_error(p);
	skip_blanks(p);
	quoted = sees(p, "\"");
	TRY(read_word(p, "," BLANKS, &value.u.s));
	value.null = !quoted && str_ieq(value.u.s, STR("null"));
	ex_hstore_add(b, key, value);
	return at_end(p) || take(p, ",") ? NULL : syntax_error(p);
}

static struct err *
hstore_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct parser p = {a, text, 0, arena_alloc_raw(a, text.len + 1)};
	struct hs_builder b = {.arena = a};

	UNUSED(env);
	UNUSED(typmod);
	TRY(ex_check_utf8(a, text));
	for (skip_blanks(&p); !at_end(&p); skip_blanks(&p))
		TRY(read_pair(&p, &b));
	return ex_hstore_finish(&b, out);
}

static void
hstore_out(struct buf *b, const struct ex_env *env, struct val v)
{
	struct hs_map m = ex_hstore_open(v);

	UNUSED(env);
	for (uint32_t i = 0; i < m.n; i++) {
		struct hs_pair p = ex_hstore_at(&m, i);

		if (i)
			buf_str(b, STR(", "));
		guard_quoted(b, p.key, '"', '\\');
		buf_str(b, p.value.null ? STR("=>NULL") : STR("=>"));
		if (!p.value.null)
			guard_quoted(b, p.value.u.s, '"', '\\');
	}
}

/* ---- binary: the number of pairs, then each text after its length ---- */

static struct err *
receive_text(struct arena *a, struct cur *c, struct val *out)
{
	int32_t len = (int32_t)cur_be32(c);

	*out = val_null(EX_TEXT);
	if (len < 0)
		return NULL;
	*out = val_str(EX_TEXT, cur_bytes(c, (size_t)len));
	return cur_ok(c) ? ex_check_utf8(a, out->u.s) : ex_recv_end(a, c);
}

static struct err *
hstore_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct hs_builder b = {.arena = a};
	struct cur c = cur_of(bytes);

	UNUSED(typmod);
	for (uint32_t left = cur_be32(&c); left; left--) {
		struct val key, value;

		TRY(receive_text(a, &c, &key));
		if (key.null)
			return ex_hstore_null_key(a);
		TRY(receive_text(a, &c, &value));
		ex_hstore_add(&b, key.u.s, value);
	}
	TRY(ex_recv_end(a, &c));
	return ex_hstore_finish(&b, out);
}

static void
hstore_send(struct buf *b, struct val v)
{
	struct hs_map m = ex_hstore_open(v);

	buf_be32(b, m.n);
	for (uint32_t i = 0; i < m.n; i++) {
		struct hs_pair p = ex_hstore_at(&m, i);

		buf_be32(b, (uint32_t)p.key.len);
		guard_append(b, p.key);
		buf_be32(
		    b, p.value.null ? UINT32_MAX : (uint32_t)p.value.u.s.len);
		if (!p.value.null)
			guard_append(b, p.value.u.s);
	}
}

/* ---- rows and keys ---- */

static bool
hstore_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return ex_hstore_is_valid(bytes) && ex_row_dec_bytes(a, bytes, v);
}

static bool
hstore_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_key_dec_bytes(c, o, a, v) && ex_hstore_is_valid(v->u.s);
}

const struct ex_type ex_type_def_hstore = {
    .oid = EX_HSTORE,
    .name = "hstore",
    .sql_name = "hstore",
    .len = -1,
    .category = 'U',
    .array = EX_HSTORE + 1,
    .tag = CL_TAG_BYTEA,
    .in = hstore_in,
    .out = hstore_out,
    .recv = hstore_recv,
    .send = hstore_send,
    .cmp = ex_cmp_bytes,
    .key_enc = ex_key_enc_bytes,
    .key_dec = hstore_key_dec,
    .key_exact = true,
    .row_enc = ex_row_enc_bytes,
    .row_dec = hstore_row_dec,
};
