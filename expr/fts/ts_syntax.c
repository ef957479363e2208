/* The text forms of tsvector and tsquery, and the syntaxes of queries. */
#include "base/guard.h"
#include "expr/fts/fts_int.h"

#define OPERATORS "!&|()<"

struct input {
	struct arena *arena;
	const char *type;
	struct str text;
	size_t at;
	struct buf word;
	bool utf8; /* white space is that of C.UTF-8 */
};

static int
peek(const struct input *in)
{
	return ts_byte(in->text, in->at);
}

static bool
at_space(const struct input *in)
{
	int c = peek(in);

	return ascii_is_space(
	    c >= 128 && in->utf8 ? ex_ts_utf8_byte(in->text, in->at) : c);
}

static bool
take(struct input *in, int c)
{
	if (peek(in) != c)
		return false;
	in->at++;
	return true;
}

/* Skips white space and returns what follows. */
static int
peek_visible(struct input *in)
{
	while (at_space(in)) {
		guard_poll();
		in->at++;
	}
	return peek(in);
}

static struct err *
malformed(const struct input *in, const char *what)
{
	return ERR(in->arena, ERRCODE_SYNTAX_ERROR, "%s in %s: \"%.*s\"", what,
	    in->type, STR_FMT(in->text));
}

static struct err *
syntax_error(const struct input *in)
{
	return malformed(in, "syntax error");
}

/* Reads a word into in->word. Unless quoted, it ends before white space or one
 * of `ends`. */
static struct err *
read_word(struct input *in, const char *ends)
{
	bool quoted = take(in, '\'');

	in->word.len = 0;
	for (;;) {
		int c = peek(in);

		guard_poll();
		if (!quoted && in->word.len &&
		    (!c || at_space(in) || strchr(ends, c)))
			return NULL;
		if (!c)
			return syntax_error(in);
		in->at++;
		if (quoted && c == '\'' && !take(in, '\''))
			return in->word.len ? NULL : syntax_error(in);
		if (c == '\\' && !peek(in))
			return ERR(in->arena, ERRCODE_SYNTAX_ERROR,
			    "there is no escaped character: \"%.*s\"",
			    STR_FMT(in->text));
		if (c == '\\')
			c = ts_byte(in->text, in->at++);
		buf_u8(&in->word, (uint8_t)c);
	}
}

/* Reads digits; a number above `most` becomes `most`. */
static uint32_t
read_number(struct input *in, uint32_t most)
{
	uint32_t v = 0;

	for (; ascii_is_digit(peek(in)); in->at++) {
		guard_poll();
		if ((v = v * 10 + (uint32_t)(peek(in) - '0')) > most)
			v = most;
	}
	return v;
}

/* -1 if the character names no weight. */
static int
weight_of(int c)
{
	return ts_is_one_of(c, "abcdABCD") ? 'd' - (c | 32) : -1;
}

static void
put_quoted(struct buf *b, struct str word)
{
	buf_u8(b, '\'');
	for (size_t i = 0; i < word.len; i++) {
		if (word.p[i] == '\'' || word.p[i] == '\\')
			buf_u8(b, (uint8_t)word.p[i]);
		buf_u8(b, (uint8_t)word.p[i]);
	}
	buf_u8(b, '\'');
}

/* ---- tsvector ---- */

static struct err *
read_position(struct input *in, uint32_t *out)
{
	if (!ascii_is_digit(peek(in)))
		return syntax_error(in);
	if (!(*out = read_number(in, TS_POSITION_MAX)))
		return malformed(in, "wrong position info");
	for (int c; (c = peek(in)) && c != ',' && !ascii_is_space(c);
	     in->at++) {
		int weight = c == '*' ? 3 : weight_of(c);

		if (ascii_is_digit(c))
			continue;
		if (weight < 0 || TS_WEIGHT(*out))
			return syntax_error(in);
		*out |= (uint32_t)weight << 14;
	}
	return NULL;
}

struct err *
ex_ts_vector_in(struct arena *a, struct str text, struct str *out)
{
	struct input in = {.arena = a, .type = "tsvector", .text = text};
	struct ts_builder b = {.arena = a};

	buf_init(&in.word, a);
	while (peek_visible(&in) && b.bytes <= TS_BYTES_MAX) {
		uint32_t position = 0;
		bool more;

		TRY(read_word(&in, ":"));
		TRY(ex_ts_check_word(a, buf_view(&in.word)));
		more = take(&in, ':');
		do {
			if (more)
				TRY(read_position(&in, &position));
			ex_ts_add(&b, buf_view(&in.word), position);
		} while (more && take(&in, ','));
	}
	return ex_ts_finish(&b, out);
}

void
ex_ts_vector_out(struct buf *b, struct str bytes)
{
	struct arena *a = guard_arena("tsvector");
	struct ts_vector v = ex_ts_vector(a, bytes);

	for (uint32_t i = 0; i < v.n; i++) {
		guard_poll();
		if (i)
			buf_u8(b, ' ');
		put_quoted(b, v.lexemes[i].word);
		for (uint32_t j = 0; j < v.lexemes[i].n; j++) {
			uint32_t p = ts_position_at(&v.lexemes[i], j);

			buf_printf(b, "%c%u", j ? ',' : ':', TS_POSITION(p));
			if (TS_WEIGHT(p))
				buf_u8(b, (uint8_t)('D' - TS_WEIGHT(p)));
		}
	}
	arena_free(a);
}

/* ---- reading a tsquery ---- */

struct query_input {
	struct input in;
	struct ts_reader *reader;
	struct ts_query q;
	/* Operators that wait for their right operand; TS_STOP is a "(". */
	struct ts_node *waiting;
	uint32_t n_waiting, cap;
};

static int
priority(enum ts_kind kind)
{
	static const int of[] = {[TS_STOP] = 0,
	    [TS_OR] = 1,
	    [TS_AND] = 2,
	    [TS_PHRASE] = 3,
	    [TS_NOT] = 4,
	    [TS_WORD] = 5};

	return of[kind];
}

static struct ts_node
node_of(enum ts_kind kind)
{
	return (struct ts_node){.kind = kind, .distance = kind == TS_PHRASE};
}

static struct err *
check_size(const struct query_input *p)
{
	if (p->q.n + p->n_waiting <= TS_NODES_MAX)
		return NULL;
	return ERR(p->in.arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "tsquery is too large");
}

static void
emit(struct query_input *p, struct ts_node node)
{
	ex_ts_push(p->in.arena, &p->q, node);
}

/* Emits the waiting operators that bind at least as tightly as `kind`. */
static void
reduce(struct query_input *p, enum ts_kind kind)
{
	while (p->n_waiting &&
	       priority(p->waiting[p->n_waiting - 1].kind) >= priority(kind))
		emit(p, p->waiting[--p->n_waiting]);
}

static struct err *
defer(struct query_input *p, struct ts_node op)
{
	if (op.kind != TS_NOT && op.kind != TS_STOP)
		reduce(p, op.kind);
	p->waiting = arena_more(
	    p->in.arena, p->waiting, p->n_waiting, &p->cap, sizeof op);
	p->waiting[p->n_waiting++] = op;
	return check_size(p);
}

/* Emits the lexemes of an operand's text, joined by `join`. */
static struct err *
emit_lexemes(struct query_input *p, struct ts_node operand, enum ts_kind join)
{
	struct ts_reader *r = p->reader;
	uint32_t last = 0;

	ex_ts_reader_start(r, operand.word);
	r->count = 0;
	do {
		struct ts_node op = node_of(join);

		TRY(ex_ts_read(r));
		if (!r->lexeme.len)
			continue;
		operand.word = arena_str(p->in.arena, r->lexeme);
		emit(p, operand);
		if (join == TS_PHRASE)
			op.distance = ts_clamp(r->count - last);
		if (last)
			emit(p, op);
		last = r->count;
		TRY(check_size(p));
	} while (r->token.type);
	if (!last)
		emit(p, node_of(TS_STOP));
	return NULL;
}

static struct err *
read_operand(struct query_input *p)
{
	struct input *in = &p->in;
	struct ts_node operand = node_of(TS_WORD);

	if (!peek(in))
		return malformed(in, "no operand");
	if (strchr(OPERATORS ":", peek(in)))
		return syntax_error(in);
	TRY(read_word(in, OPERATORS ":"));
	operand.word = arena_str(in->arena, buf_view(&in->word));
	for (bool more = take(in, ':'); more;) {
		if (take(in, '*'))
			operand.prefix = true;
		else if ((more = weight_of(peek(in)) >= 0))
			operand.weights |=
			    (uint8_t)(1u << weight_of(in->text.p[in->at++]));
	}
	if (p->reader)
		return emit_lexemes(p, operand, TS_PHRASE);
	if (operand.word.len > TS_LEXEME_MAX)
		return ERR(in->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "word is too long in tsquery: \"%.*s\"", STR_FMT(in->text));
	emit(p, operand);
	return NULL;
}

struct err *
ex_ts_bad_distance(struct arena *a)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "distance in phrase operator must be an integer value between zero "
	    "and %d inclusive",
	    TS_DISTANCE_MAX);
}

static struct err *
read_operator(struct input *in, struct ts_node *op)
{
	*op = node_of(take(in, '&')   ? TS_AND
		      : take(in, '|') ? TS_OR
				      : TS_PHRASE);
	if (op->kind != TS_PHRASE)
		return NULL;
	if (!take(in, '<'))
		return syntax_error(in);
	if (ascii_is_digit(peek(in)))
		op->distance = read_number(in, TS_DISTANCE_MAX + 1);
	else if (!take(in, '-'))
		return syntax_error(in);
	if (op->distance > TS_DISTANCE_MAX)
		return ex_ts_bad_distance(in->arena);
	return take(in, '>') && peek(in) ? NULL : syntax_error(in);
}

static struct err *
read_standard(struct query_input *p)
{
	struct input *in = &p->in;
	struct ts_node op;

	for (;;) {
		guard_poll();
		for (; ts_is_one_of(peek_visible(in), "!("); in->at++)
			TRY(defer(
			    p, node_of(peek(in) == '!' ? TS_NOT : TS_STOP)));
		TRY(read_operand(p));
		for (; peek_visible(in) == ')'; in->at++) {
			reduce(p, TS_OR);
			if (!p->n_waiting)
				return syntax_error(in);
			p->n_waiting--;
		}
		if (!peek(in))
			break;
		TRY(read_operator(in, &op));
		TRY(defer(p, op));
	}
	reduce(p, TS_OR);
	return p->n_waiting ? syntax_error(in) : NULL;
}

/* In a web query the standard operators count as white space. */
static int
peek_web(struct input *in)
{
	while (ts_is_one_of(peek_visible(in), OPERATORS)) {
		guard_poll();
		in->at++;
	}
	return peek(in);
}

/* "or" is an operator if it is a word of its own and more text follows. */
static bool
take_or(struct input *in)
{
	size_t at = in->at + 2;
	int next = ts_byte(in->text, at);

	if (!next || !str_ieq(str_of(in->text.p + in->at, 2), STR("or")) ||
	    ts_is_alnum(next) || next == '-' || next == '_')
		return false;
	while (ascii_is_space(ts_byte(in->text, ++at)))
		;
	if (at >= in->text.len)
		return false;
	in->at += 2;
	return true;
}

static struct err *
read_web(struct query_input *p)
{
	struct input *in = &p->in;
	struct ts_node operand = node_of(TS_WORD);

	for (;;) {
		bool quoted;
		size_t from;

		guard_poll();
		for (; peek_web(in) == '-'; in->at++) {
			guard_poll();
			TRY(defer(p, node_of(TS_NOT)));
		}
		quoted = take(in, '"');
		for (from = in->at; peek(in) && peek(in) != '"'; in->at++) {
			guard_poll();
			if (!quoted && in->at > from &&
			    (at_space(in) || strchr(OPERATORS ":", peek(in))))
				break;
		}
		operand.word = str_of(in->text.p + from, in->at - from);
		if (quoted)
			(void)take(in, '"');
		TRY(emit_lexemes(p, operand, TS_PHRASE));
		if (!peek_web(in))
			break;
		TRY(defer(p, node_of(take_or(in) ? TS_OR : TS_AND)));
	}
	reduce(p, TS_OR);
	return NULL;
}

/* What is left of a subtree without its stop words, and the distances that the
 * removed words took up at its two ends. A subtree that is gone has its whole
 * width at both ends. */
struct remainder {
	bool gone;
	uint32_t before, after;
};

static struct remainder
join_remainders(struct ts_node *op, struct remainder l, struct remainder r)
{
	uint32_t gap = l.after + op->distance + r.before;

	if (gap > TS_DISTANCE_MAX)
		gap = TS_DISTANCE_MAX;
	if (op->kind != TS_PHRASE) {
		if (l.gone && r.gone)
			return l.before > r.before ? l : r;
		return l.gone   ? r
		       : r.gone ? l
				: (struct remainder){false, 0, 0};
	}
	op->distance = gap;
	return (struct remainder){
	    l.gone && r.gone, l.gone ? gap : l.before, r.gone ? gap : r.after};
}

static struct ts_query
without_stop_words(struct arena *a, const struct ts_query *q)
{
	struct remainder *stack = NEW_N(a, struct remainder, q->n / 2 + 1);
	struct ts_query kept = {NULL, 0, 0};
	uint32_t n = 0;

	for (uint32_t i = 0; i < q->n; i++) {
		struct ts_node node = q->nodes[i];
		bool keep;

		guard_poll();
		if (node.kind == TS_WORD || node.kind == TS_STOP)
			stack[n++] =
			    (struct remainder){node.kind == TS_STOP, 0, 0};
		keep = !stack[n - 1].gone;
		if (node.kind >= TS_AND && node.kind <= TS_PHRASE) {
			n--;
			keep = keep && !stack[n - 1].gone;
			stack[n - 1] =
			    join_remainders(&node, stack[n - 1], stack[n]);
		}
		if (keep)
			ex_ts_push(a, &kept, node);
	}
	return kept;
}

struct err *
ex_ts_query_in(struct arena *a, const struct ex_env *env,
    struct ts_reader *reader, enum ts_syntax syntax, struct str text,
    struct str *out)
{
	struct query_input p = {.in = {.arena = a,
				    .type = "tsquery",
				    .text = text,
				    .utf8 = reader && reader->parser.utf8},
	    .reader = reader};
	bool whole = syntax == TS_PLAIN || syntax == TS_SEQUENCE;

	buf_init(&p.in.word, a);
	if (whole ? !text.len : !peek_visible(&p.in)) {
		ex_ts_notice(env, ERR(a, ERRCODE_SUCCESSFUL_COMPLETION,
				      "text-search query doesn't contain "
				      "lexemes: \"%.*s\"",
				      STR_FMT(text)));
		return ex_ts_query_bytes(a, &p.q, out);
	}
	if (whole)
		TRY(emit_lexemes(&p,
		    (struct ts_node){.kind = TS_WORD, .word = text},
		    syntax == TS_PLAIN ? TS_AND : TS_PHRASE));
	else
		TRY(syntax == TS_WEB ? read_web(&p) : read_standard(&p));
	p.q = without_stop_words(a, &p.q);
	if (!p.q.n)
		ex_ts_notice(env,
		    ERR(a, ERRCODE_SUCCESSFUL_COMPLETION,
			"text-search query contains only stop words or doesn't "
			"contain lexemes, ignored"));
	return ex_ts_query_bytes(a, &p.q, out);
}

/* ---- writing a tsquery ---- */

static void
put_operand(struct buf *b, const struct ts_node *node)
{
	put_quoted(b, node->word);
	if (node->weights || node->prefix)
		buf_u8(b, ':');
	if (node->prefix)
		buf_u8(b, '*');
	for (int w = 3; w >= 0; w--)
		if (node->weights >> w & 1)
			buf_u8(b, (uint8_t)('D' - w));
}

static void
put_operator(struct buf *b, const struct ts_node *node)
{
	if (node->kind == TS_NOT)
		buf_u8(b, '!');
	else if (node->kind != TS_PHRASE)
		buf_str(b, node->kind == TS_AND ? STR(" & ") : STR(" | "));
	else if (node->distance == 1)
		buf_str(b, STR(" <-> "));
	else
		buf_printf(b, " <%u> ", node->distance);
}

void
ex_ts_query_out(struct buf *b, const struct ts_query *q)
{
	struct arena *a = guard_arena("tsquery");
	struct visit {
		uint32_t node;
		enum { LEFT, RIGHT, DONE } next;
		bool parentheses;
	} *stack = NEW_N(a, struct visit, q->n + 1);
	uint32_t n = q->n > 0;

	stack[0].node = q->n - n;
	while (n) {
		struct visit *v = &stack[n - 1];
		const struct ts_node *node = &q->nodes[v->node];
		bool right = v->next == RIGHT || node->kind == TS_NOT;
		uint32_t child;
		int least;

		guard_poll();
		if (node->kind == TS_WORD)
			put_operand(b, node);
		if (node->kind == TS_WORD || v->next == DONE) {
			if (stack[--n].parentheses)
				buf_str(b, STR(" )"));
			continue;
		}
		if (right)
			put_operator(b, node);
		v->next = right ? DONE : RIGHT;
		child = right ? v->node - 1 : ts_left(q, v->node);
		/* Phrases are not associative. */
		least =
		    priority(node->kind) + (right && node->kind == TS_PHRASE);
		stack[n] = (struct visit){
		    child, LEFT, priority(q->nodes[child].kind) < least};
		if (stack[n++].parentheses)
			buf_str(b, STR("( "));
	}
	arena_free(a);
}
