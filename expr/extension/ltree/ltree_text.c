/* The text and binary forms of ltree, lquery and ltxtquery. */
#include <unicode/uchar.h>

#include "base/guard.h"
#include "expr/extension/ltree/ltree.h"
#include "expr/text/text_int.h"
#include "expr/type_impl.h"

#define LABEL_MAX      255u
#define WORD_BYTES_MAX 65535u /* of all words of an ltxtquery */
#define BINARY_VERSION 1u

struct reader {
	struct arena *arena;
	const char *type;
	struct str rest;
	uint32_t position; /* of the next character, from 1 */
};

static void
advance(struct reader *r)
{
	guard_poll();
	r->rest = str_skip(r->rest, ex_char_len(r->rest));
	r->position++;
}

static bool
is_at(const struct reader *r, const char *chars)
{
	return r->rest.len && r->rest.p[0] && strchr(chars, r->rest.p[0]);
}

static bool
take(struct reader *r, char c)
{
	if (!r->rest.len || r->rest.p[0] != c)
		return false;
	advance(r);
	return true;
}

static bool
is_in_label(const struct reader *r)
{
	UChar32 c = (UChar32)ex_char_first(r->rest);

	return c == '_' || u_isdigit(c) || u_isUAlphabetic(c);
}

static struct str
read_label(struct reader *r)
{
	struct str from = r->rest;

	while (is_in_label(r))
		advance(r);
	return str_of(from.p, from.len - r->rest.len);
}

static struct lt_word
read_word(struct reader *r)
{
	struct lt_word w = {.text = read_label(r)};

	for (; is_at(r, "%@*"); advance(r)) {
		w.by_parts |= r->rest.p[0] == '%';
		w.any_case |= r->rest.p[0] == '@';
		w.prefix |= r->rest.p[0] == '*';
	}
	return w;
}

static void
put_word(struct buf *b, const struct lt_word *w)
{
	guard_poll();
	buf_str(b, w->text);
	buf_put(b, "%", w->by_parts);
	buf_put(b, "@", w->any_case);
	buf_put(b, "*", w->prefix);
}

static struct err *
error_at(const struct reader *r, uint32_t position)
{
	return ERR(r->arena, ERRCODE_SYNTAX_ERROR,
	    "%s syntax error at character %u", r->type, position);
}

static struct err *
unexpected(const struct reader *r)
{
	if (r->rest.len)
		return error_at(r, r->position);
	return err_detail(
	    ERR(r->arena, ERRCODE_SYNTAX_ERROR, "%s syntax error", r->type),
	    "Unexpected end of input.");
}

static struct err *
check_label(const struct reader *r, struct str label, uint32_t position)
{
	size_t length = ex_char_count(label);

	if (!length)
		return err_detail(
		    error_at(r, position), "Empty labels are not allowed.");
	if (length <= LABEL_MAX)
		return NULL;
	return err_detail(
	    ERR(r->arena, ERRCODE_NAME_TOO_LONG, "label string is too long"),
	    "Label length is %zu, must be at most %u, at character %zu.",
	    length, LABEL_MAX, position + length);
}

static struct err *
check_levels(const struct reader *r, const char *noun)
{
	uint32_t n = 1;

	for (size_t i = 0; i < r->rest.len; i++)
		n += r->rest.p[i] == '.';
	if (n <= LT_LEVELS_MAX)
		return NULL;
	return ERR(r->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "number of %s %s (%u) exceeds the maximum allowed (%u)", r->type,
	    noun, n, LT_LEVELS_MAX);
}

/* ---- ltree ---- */

static struct err *
read_path(struct reader *r)
{
	TRY(check_levels(r, "labels"));
	for (bool more = r->rest.len > 0; more; more = take(r, '.')) {
		uint32_t position = r->position;
		struct str label = read_label(r);

		if (!label.len || (r->rest.len && !is_at(r, ".")))
			return unexpected(r);
		TRY(check_label(r, label, position));
	}
	return NULL;
}

/* ---- lquery ---- */

#define DIGITS "0123456789"

/* Leaves *out unchanged if no number follows. */
static struct err *
read_limit(struct reader *r, const char *which, uint32_t *out)
{
	const struct reader from = *r;

	if (!is_at(r, DIGITS))
		return NULL;
	for (*out = 0; is_at(r, DIGITS); advance(r))
		if (*out <= LT_LEVELS_MAX)
			*out = *out * 10 + (uint32_t)(r->rest.p[0] - '0');
	if (*out <= LT_LEVELS_MAX)
		return NULL;
	return err_detail(ERR(r->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			      "lquery syntax error"),
	    "%s limit (%.*s) exceeds the maximum allowed (%u), at character "
	    "%u.",
	    which, (int)(r->position - from.position), from.rest.p,
	    LT_LEVELS_MAX, from.position);
}

static struct err *
read_count(struct reader *r, struct lt_level *l)
{
	uint32_t position;

	if (!is_at(r, DIGITS ","))
		return unexpected(r);
	TRY(read_limit(r, "Low", &l->low));
	position = r->position + 1;
	if (take(r, ','))
		TRY(read_limit(r, "High", &l->high));
	else
		l->high = l->low;
	if (l->low > l->high)
		return err_detail(
		    ERR(r->arena, ERRCODE_SYNTAX_ERROR, "lquery syntax error"),
		    "Low limit (%u) is greater than high limit (%u), at "
		    "character %u.",
		    l->low, l->high, position);
	return take(r, '}') ? NULL : unexpected(r);
}

static struct err *
read_variant(struct reader *r, struct lt_level *l)
{
	uint32_t position = r->position;
	struct lt_word w;

	if (!is_in_label(r) && (l->n || !l->negated))
		return unexpected(r);
	w = read_word(r);
	if (r->rest.len && !is_at(r, "|{."))
		return unexpected(r);
	if (l->n == LT_LEVELS_MAX)
		return err_detail(ERR(r->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				      "lquery level has too many variants"),
		    "Number of variants exceeds the maximum allowed (%u).",
		    LT_LEVELS_MAX);
	l->words = arena_more(r->arena, l->words, l->n, &l->cap, sizeof w);
	l->words[l->n++] = w;
	return check_label(r, w.text, position);
}

static struct err *
read_lquery(struct reader *r, struct lt_pattern *p)
{
	TRY(check_levels(r, "items"));
	do {
		struct lt_level l = {
		    .high = LT_LEVELS_MAX, .negated = take(r, '!')};

		for (bool more = l.negated || !take(r, '*'); more;
		     more = take(r, '|'))
			TRY(read_variant(r, &l));
		l.counted = take(r, '{');
		if (l.counted)
			TRY(read_count(r, &l));
		else if (l.n)
			l.low = l.high = 1;
		p->levels =
		    arena_more(r->arena, p->levels, p->n, &p->cap, sizeof l);
		p->levels[p->n++] = l;
	} while (take(r, '.'));
	return r->rest.len ? unexpected(r) : NULL;
}

static void
put_lquery(struct buf *b, const struct lt_pattern *p)
{
	for (const struct lt_level *l = p->levels; l < p->levels + p->n; l++) {
		buf_put(b, ".", l > p->levels);
		buf_put(b, "!", l->negated);
		buf_put(b, "*", !l->n);
		for (uint32_t i = 0; i < l->n; i++) {
			buf_put(b, "|", i > 0);
			put_word(b, &l->words[i]);
		}
		if (l->n ? !l->counted : !l->low && l->high == LT_LEVELS_MAX)
			continue;
		if (l->low == l->high)
			buf_printf(b, "{%u}", l->low);
		else /* a precision of 0 omits the number 0 */
			buf_printf(
			    b, "{%.0u,%.0u}", l->low, l->high % LT_LEVELS_MAX);
	}
}

/* ---- ltxtquery ---- */

/* The shunting-yard algorithm. Nothing recurses, because the canonical text of
 * a long disjunction nests as deep as it is long. */
struct yard {
	struct reader *in;
	struct lt_pattern *out;
	struct lt_pattern waiting; /* operators and open parentheses */
	size_t word_bytes;
};

static void
push(struct arena *a, struct lt_pattern *p, struct lt_node node)
{
	guard_poll();
	p->nodes = arena_more(a, p->nodes, p->n, &p->cap, sizeof node);
	p->nodes[p->n++] = node;
}

static void
reduce(struct yard *y, const char *operators)
{
	struct lt_pattern *w = &y->waiting;

	while (w->n && strchr(operators, w->nodes[w->n - 1].op))
		push(y->in->arena, y->out, w->nodes[--w->n]);
}

static bool
is_at_token(struct reader *r, const char *chars)
{
	while (u_isWhitespace((UChar32)ex_char_first(r->rest)))
		advance(r);
	return is_at(r, chars);
}

static struct err *
read_operand(struct yard *y)
{
	struct reader *r = y->in;
	struct arena *a = r->arena;
	struct lt_word w;

	for (; is_at_token(r, "!("); advance(r))
		push(a, &y->waiting, (struct lt_node){.op = r->rest.p[0]});
	w = read_word(r);
	if (!w.text.len || is_in_label(r))
		return ERR(a, ERRCODE_SYNTAX_ERROR, "%s syntax error",
		    w.text.len ? "modifiers" : "operand");
	if (y->word_bytes > WORD_BYTES_MAX)
		return ERR(
		    a, ERRCODE_INVALID_PARAMETER_VALUE, "value is too big");
	if (w.text.len > LABEL_MAX)
		return ERR(
		    a, ERRCODE_INVALID_PARAMETER_VALUE, "operand is too long");
	y->word_bytes += w.text.len + 1;
	push(a, y->out, (struct lt_node){.word = w});
	for (; is_at_token(r, ")"); advance(r)) {
		reduce(y, "!&|");
		if (!y->waiting.n)
			break;
		y->waiting.n--;
	}
	return NULL;
}

static struct err *
read_ltxtquery(struct reader *r, struct lt_pattern *p)
{
	struct yard y = {.in = r, .out = p};

	for (;; advance(r)) {
		TRY(read_operand(&y));
		reduce(&y, is_at(r, "&") ? "!&" : "!&|");
		if (!is_at(r, "&|"))
			break;
		push(r->arena, &y.waiting,
		    (struct lt_node){.op = r->rest.p[0], .left = p->n - 1});
	}
	if (r->rest.len || y.waiting.n)
		return ERR(r->arena, ERRCODE_SYNTAX_ERROR, "syntax error");
	return NULL;
}

static void
put_ltxtquery(struct buf *b, const struct lt_pattern *p)
{
	struct visit {
		uint32_t node, operands_done;
		bool enclosed;
	} *stack = NEW_N(b->arena, struct visit, p->n);

	stack[0].node = p->n - 1;
	for (uint32_t depth = 1; depth;) {
		struct visit *v = &stack[depth - 1];
		const struct lt_node *n = &p->nodes[v->node];
		struct visit next = {.node = v->node - 1};

		guard_poll();
		if (!n->op)
			put_word(b, &n->word);
		if (!n->op || v->operands_done++ == (n->op == '!' ? 1 : 2)) {
			buf_str(b, str_c(v->enclosed ? " )" : ""));
			depth--;
			continue;
		}
		if (n->op == '!')
			buf_u8(b, '!');
		else if (v->operands_done == 1)
			next.node = n->left;
		else
			buf_printf(b, " %c ", n->op);
		next.enclosed = n->op == '!' ? p->nodes[next.node].op != 0
					     : p->nodes[next.node].op == '|';
		buf_str(b, str_c(next.enclosed ? "( " : ""));
		stack[depth++] = next;
	}
}

/* ---- the types ---- */

struct err *
ex_ltree_parse(struct arena *a, struct val v, struct lt_pattern *out)
{
	struct reader r = {a, "lquery", v.u.s, 1};

	*out = (struct lt_pattern){.n = 0};
	return (v.type == EX_LQUERY ? read_lquery : read_ltxtquery)(&r, out);
}

static struct err *
text_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	struct lt_pattern p;
	struct buf b;

	UNUSED(env);
	UNUSED(typmod);
	if (out->type == EX_LTREE) {
		TRY(read_path(&(struct reader){a, "ltree", text, 1}));
		ex_set_str(out, arena_str(a, text));
		return NULL;
	}
	TRY(ex_ltree_parse(a, val_str(out->type, text), &p));
	buf_init(&b, a);
	(p.levels ? put_lquery : put_ltxtquery)(&b, &p);
	ex_set_str(out, buf_view(&b));
	return NULL;
}

static struct err *
binary_in(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);
	unsigned version = cur_u8(&c);

	if (!cur_ok(&c))
		return ex_recv_end(a, &c);
	if (version != BINARY_VERSION)
		return ERR(a, ERRCODE_INVALID_BINARY_REPRESENTATION,
		    "unsupported %s version number %u",
		    ex_type(out->type)->name, version);
	TRY(ex_check_utf8(a, str_skip(bytes, 1)));
	return text_in(a, NULL, str_skip(bytes, 1), typmod, out);
}

static void
binary_out(struct buf *b, struct val v)
{
	buf_u8(b, BINARY_VERSION);
	buf_str(b, v.u.s);
}

#define TYPE(oid_, name_)                                                      \
	.oid = (oid_), .name = (name_), .sql_name = (name_), .len = -1,        \
	.category = 'U', .array = (oid_) + 1, .tag = CL_TAG_TEXT,              \
	.in = text_in, .out = ex_out_bytes, .recv = binary_in,                 \
	.send = binary_out, .row_enc = ex_row_enc_bytes,                       \
	.row_dec = ex_row_dec_bytes

static const struct ex_type ltree = {TYPE(EX_LTREE, "ltree"),
    .cmp = ex_cmp_bytes, .key_enc = ex_key_enc_bytes,
    .key_dec = ex_key_dec_bytes, .key_exact = true};
static const struct ex_type lquery = {TYPE(EX_LQUERY, "lquery")};
static const struct ex_type ltxtquery = {TYPE(EX_LTXTQUERY, "ltxtquery")};
static const struct ex_type *const types[] = {&ltree, &lquery, &ltxtquery};

static const struct ex_func funcs[] = {
    EX_TYPE_IO("ltree.ltree_", EX_LTREE),
    EX_TYPE_IO("ltree.lquery_", EX_LQUERY),
    EX_TYPE_IO("ltree.ltxtq_", EX_LTXTQUERY),
};
EX_AREA(ex_ltree_types, EX_WITH(types));
