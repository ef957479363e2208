/* ts_headline: excerpts of a document with the query's words marked.
 *
 * The document becomes a list of pieces, one for each token. A cover is a
 * shortest run of pieces that satisfies the query. The excerpt is the best
 * cover, widened or cut to size, or with MaxFragments several parts of covers.
 */
#include "base/guard.h"
#include "expr/fts/fts_int.h"
#include "expr/json/json_lex.h"
#include "expr/json/jsonb.h"
#include "expr/type_impl.h"

struct options {
	int64_t max_words, min_words, short_word, max_fragments;
	bool all;
	struct str start, stop, delimiter;
};

struct piece {
	struct ts_token token;
	bool hit;   /* it matches an operand */
	bool again; /* the same token once more, for a further operand */
	bool shown;
};

/* Pieces `first` to `last`, with their numbers of words and of hits. */
struct excerpt {
	int32_t first, last, words, hits;
};

struct headline {
	const struct options *options;
	struct ts_matcher *matcher;
	struct piece *pieces;
	int32_t n;
	struct ts_occurrences *operands, hits;
	/* Indexes of earlier releases may hold results of the locale C, which
	 * therefore keeps the covers of PostgreSQL 15. */
	bool covers_of_15;
	struct ts_places places;
	uint32_t next; /* where the search for covers continues */
};

/* ---- options ---- */

static struct err *
set_option(
    struct arena *a, struct options *o, struct str name, struct str value)
{
	static const char *const yes[] = {"1", "on", "true", "t", "y", "yes"};
	const struct {
		const char *name;
		int64_t *number;
		struct str *text;
	} known[] = {{"MaxWords", &o->max_words, NULL},
	    {"MinWords", &o->min_words, NULL},
	    {"ShortWord", &o->short_word, NULL},
	    {"MaxFragments", &o->max_fragments, NULL},
	    {"StartSel", NULL, &o->start}, {"StopSel", NULL, &o->stop},
	    {"FragmentDelimiter", NULL, &o->delimiter}};
	struct val v;

	for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
		if (!str_ieq(name, str_c(known[i].name)))
			continue;
		if (known[i].text) {
			*known[i].text = value;
			return value.len <= INT16_MAX
				   ? NULL
				   : ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
					 "value for \"%s\" is too long",
					 known[i].name);
		}
		TRY(ex_in(a, &ex_env_default, EX_INT4, -1, value, &v));
		*known[i].number = v.u.i;
		return NULL;
	}
	if (!str_ieq(name, STR("HighlightAll")))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "unrecognized headline parameter: \"%.*s\"", STR_FMT(name));
	o->all = false;
	for (size_t i = 0; i < sizeof yes / sizeof *yes; i++)
		o->all = o->all || str_ieq(value, str_c(yes[i]));
	return NULL;
}

/* Takes a name or value off *s: in one of the `quotes`, or else up to white
 * space or the character `end`. False if there is none. */
static bool
take_item(struct arena *a, struct str *s, const char *quotes, int end,
    struct str *out)
{
	size_t at = 0;
	int quote, c;
	struct buf b;

	while (ascii_is_space(ts_byte(*s, 0))) {
		guard_poll();
		*s = str_skip(*s, 1);
	}
	if (ts_byte(*s, 0) == 'E' && ts_byte(*s, 1) == '\'' && end == ',')
		*s = str_skip(*s, 1);
	quote = ts_is_one_of(ts_byte(*s, 0), quotes) ? ts_byte(*s, at++) : 0;
	buf_init(&b, a);
	for (; (c = ts_byte(*s, at)) != 0; at++) {
		guard_poll();
		if (!quote && at && (c == end || ascii_is_space(c)))
			break;
		if (ts_byte(*s, at + 1) == c &&
		    (c == quote || (c == '\\' && quote == '\'')))
			at++;
		else if (c == quote)
			break;
		buf_u8(&b, (uint8_t)c);
	}
	*out = buf_view(&b);
	*s = str_skip(*s, at + (quote != 0));
	return quote ? c == quote : at > 0;
}

static struct err *
check_options(struct arena *a, const struct options *o)
{
	const char *why = o->min_words >= o->max_words
			      ? "MinWords should be less than MaxWords"
			  : o->min_words <= 0    ? "MinWords should be positive"
			  : o->short_word < 0    ? "ShortWord should be >= 0"
			  : o->max_fragments < 0 ? "MaxFragments should be >= 0"
						 : NULL;

	return why && !o->all
		   ? ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, "%s", why)
		   : NULL;
}

static struct err *
read_options(struct arena *a, struct str text, struct options *o)
{
	struct str rest = text, name, value;

	*o = (struct options){
	    35, 15, 3, 0, false, STR("<b>"), STR("</b>"), STR(" ... ")};
	for (;;) {
		while (
		    ascii_is_space(ts_byte(rest, 0)) || ts_byte(rest, 0) == ',')
			rest = str_skip(rest, 1);
		if (!rest.len)
			return check_options(a, o);
		if (!take_item(a, &rest, "\"", '=', &name))
			break;
		rest = ex_trim(rest);
		if (ts_byte(rest, 0) != '=')
			break;
		rest = str_skip(rest, 1);
		if (!take_item(a, &rest, "\"'", ',', &value))
			break;
		TRY(set_option(a, o, name, value));
	}
	return ERR(a, ERRCODE_SYNTAX_ERROR,
	    "invalid parameter list format: \"%.*s\"", STR_FMT(text));
}

/* ---- pieces ---- */

static struct err *
read_pieces(struct headline *h, struct ts_reader *r)
{
	const struct ex_ctx *ctx = r->effort.ctx;
	const struct ts_query *q = &h->matcher->query;
	struct arena *a = ctx->arena;
	uint32_t cap = 0, n = 0;

	h->operands = NEW_N(a, struct ts_occurrences, q->n + 1);
	for (;;) {
		uint32_t copies = 0;

		TRY(ex_ts_read(r));
		if (!r->token.type)
			break;
		for (uint32_t i = r->lexeme.len ? q->n : 0; i--;) {
			const struct ts_node *node = &q->nodes[i];

			if (node->kind != TS_WORD ||
			    !(node->prefix ? str_has_prefix : str_eq)(
				r->lexeme, node->word))
				continue;
			ex_ts_occurs(
			    a, &h->operands[i], n + copies, ts_clamp(r->count));
			ex_ts_occurs(
			    a, &h->hits, n + copies++, ts_clamp(r->count));
		}
		for (uint32_t i = 0; !i || i < copies; i++) {
			h->pieces = arena_more(
			    a, h->pieces, n, &cap, sizeof *h->pieces);
			h->pieces[n++] =
			    (struct piece){r->token, copies > 0, i > 0, false};
		}
		TRY(ts_spend(&r->effort, q->n));
		if (n > EX_VALUE_MAX / 8)
			return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "document has too many words for a headline");
	}
	h->n = (int32_t)n;
	return NULL;
}

/* A URL or hyphenated word, whose parts follow and are shown instead. */
static bool
is_compound(enum ts_token_type t)
{
	return t == TS_URL || (t >= TS_NUMHWORD && t <= TS_HWORD);
}

static bool
is_word(const struct headline *h, int32_t i)
{
	enum ts_token_type t = h->pieces[i].token.type;

	return t != TS_BLANK && t != TS_TAG && !is_compound(t);
}

static bool
is_hit(const struct headline *h, int32_t i)
{
	return h->pieces[i].hit && !h->pieces[i].again;
}

/* An excerpt should not begin or end with a short word, number or symbol. */
static bool
is_good_end(const struct headline *h, int32_t i)
{
	enum ts_token_type t = h->pieces[i].token.type;

	return is_hit(h, i) ||
	       (is_word(h, i) && t != TS_SFLOAT && t != TS_VERSION &&
		   t != TS_PROTOCOL && t < TS_FLOAT &&
		   (int64_t)h->pieces[i].token.text.len >
		       h->options->short_word);
}

static void
count(const struct headline *h, struct excerpt *e, int32_t i, int sign)
{
	e->words += sign * is_word(h, i);
	e->hits += sign * is_hit(h, i);
}

/* From piece `first`, up to piece `last` or `most` words. */
static struct excerpt
take_words(const struct headline *h, int32_t first, int32_t last, int64_t most)
{
	struct excerpt e = {first, first - 1, 0, 0};

	while (e.last < last && e.words < most)
		count(h, &e, ++e.last, 1);
	h->matcher->effort.steps += (size_t)(e.last + 1 - first);
	return e;
}

static void
show(struct headline *h, struct excerpt e)
{
	for (int32_t i = e.first; i <= e.last; i++)
		h->pieces[i].shown = !h->pieces[i].again;
}

/* The last piece of the cover that starts at the k-th hit; -1 if there is none
 * of a useful length. */
static struct err *
cover_from(struct headline *h, uint32_t k, int32_t *last)
{
	const struct options *o = h->options;
	int64_t longest = o->max_words > 10 ? 10 * o->max_words : 100;
	const uint32_t *at = h->hits.index;
	bool found = false;

	if (o->max_fragments > 0 && longest < INT32_MAX)
		longest *= o->max_fragments;
	for (uint32_t i = k; !found && i < h->hits.n && at[i] - at[k] < longest;
	     i++) {
		guard_poll();
		TRY(ex_ts_test_span(
		    h->matcher, h->operands, at[k], at[i], &found));
		*last = (int32_t)at[i];
	}
	if (!found)
		*last = -1;
	return NULL;
}

static struct err *
next_cover_of_15(struct headline *h, int32_t *first, int32_t *last)
{
	for (*last = -1; *last < 0 && h->next < h->hits.n; h->next++) {
		*first = (int32_t)h->hits.index[h->next];
		TRY(cover_from(h, h->next, last));
	}
	return NULL;
}

/* The shortest range of positions from h->next on that ends as early as it can
 * and has one from each set of places; false if there is none. */
static bool
next_range(const struct headline *h, uint32_t *from, uint32_t *to)
{
	const struct ts_hits *sets = h->places.sets;

	*to = 0;
	for (uint32_t i = 0; i < h->places.n; i++) {
		uint32_t k = ex_ts_count_below(sets[i].at, sets[i].n, h->next);

		if (k == sets[i].n)
			return false;
		*to = sets[i].at[k] > *to ? sets[i].at[k] : *to;
	}
	*from = *to;
	for (uint32_t i = 0; i < h->places.n; i++) {
		uint32_t width = sets[i].width;
		uint32_t k =
		    ex_ts_count_below(sets[i].at, sets[i].n, *to + width + 1);
		uint32_t start =
		    sets[i].at[k - 1] > width ? sets[i].at[k - 1] - width : 0;

		*from = start < *from ? start : *from;
	}
	/* A phrase may begin earlier, while its alternative does not. */
	*from = *from > h->next ? *from : h->next;
	return h->places.n > 0;
}

/* The pieces of the next cover; *last is -1 after the last one. */
static struct err *
next_cover(struct headline *h, int32_t *first, int32_t *last)
{
	const struct ts_occurrences *hits = &h->hits;
	bool found = false;
	uint32_t from, to;

	if (h->covers_of_15)
		return next_cover_of_15(h, first, last);
	if (!h->next)
		TRY(ex_ts_locate(h->matcher, h->operands, &h->places));
	while (!found && next_range(h, &from, &to)) {
		h->next = from + 1;
		from = ex_ts_count_below(hits->position, hits->n, from);
		to = ex_ts_count_below(hits->position, hits->n, to + 1);
		TRY(ts_spend(&h->matcher->effort, h->places.n));
		if (from >= to)
			continue;
		*first = (int32_t)hits->index[from];
		*last = (int32_t)hits->index[to - 1];
		TRY(ex_ts_test_span(h->matcher, h->operands, hits->index[from],
		    hits->index[to - 1], &found));
	}
	if (!found)
		*last = -1;
	return NULL;
}

/* ---- one excerpt ---- */

static struct excerpt
fit_cover(const struct headline *h, int32_t first, int32_t last)
{
	const struct options *o = h->options;
	struct excerpt e = take_words(h, first, last, o->max_words);

	if (e.words >= o->max_words) {
		/* PostgreSQL starts at the piece after a cover that it has cut.
		 */
		for (int32_t i = e.last + (e.last < last);
		     e.words > o->min_words && !is_good_end(h, i); e.last = --i)
			count(h, &e, i, -1);
		return e;
	}
	while (e.last + 1 < h->n && e.words < o->max_words &&
	       (e.words < o->min_words || !is_good_end(h, e.last)))
		count(h, &e, ++e.last, 1);
	if (e.words >= o->min_words)
		return e;
	while (e.first > 0 && e.words < o->max_words &&
	       (e.words < o->min_words || !is_good_end(h, e.first)))
		count(h, &e, --e.first, 1);
	return e;
}

/* Prefers a whole cover, then more hits, then a good end. */
static struct err *
choose_excerpt(struct headline *h)
{
	struct excerpt best = take_words(h, 0, h->n - 1, h->options->min_words);
	int64_t best_merit = -1;

	for (;;) {
		int32_t first = 0, last;
		struct excerpt e;
		int64_t merit;

		TRY(next_cover(h, &first, &last));
		if (last < 0)
			break;
		e = fit_cover(h, first, last);
		h->matcher->effort.steps += (size_t)(e.last + 1 - e.first);
		merit = (int64_t)(e.last >= last) << 40 | (int64_t)e.hits << 1 |
			is_good_end(h, e.last);
		if (merit > best_merit) {
			best = e;
			best_merit = merit;
		}
	}
	show(h, best);
	return NULL;
}

/* ---- fragments ---- */

struct fragments {
	struct excerpt *list;
	uint32_t n, cap;
};

/* Cuts a cover into parts of at most MaxWords that begin and end with a hit. */
static void
cut_cover(struct headline *h, int32_t first, int32_t last, struct fragments *f)
{
	while (first <= last) {
		struct excerpt e;

		while (first < last && !is_hit(h, first))
			first++;
		e = take_words(h, first, last, h->options->max_words);
		if (e.last + 1 < last)
			for (e.last++; !is_hit(h, e.last); e.last--)
				e.words -= is_word(h, e.last);
		else
			e.last = last;
		f->list = arena_more(h->matcher->effort.ctx->arena, f->list,
		    f->n, &f->cap, sizeof e);
		f->list[f->n++] = e;
		first = e.last + 1;
	}
}

/* Adds words on both sides, up to MaxWords or to what is shown already. */
static struct excerpt
widen(const struct headline *h, struct excerpt core)
{
	int64_t most = h->options->max_words;
	int64_t half = core.words + (most - core.words) / 2;
	struct excerpt e = core;

	while (e.first > 0 && e.words < half && !h->pieces[e.first - 1].shown)
		count(h, &e, --e.first, 1);
	while (e.first < core.first && !is_good_end(h, e.first))
		count(h, &e, e.first++, -1);
	while (
	    e.last + 1 < h->n && e.words < most && !h->pieces[e.last + 1].shown)
		count(h, &e, ++e.last, 1);
	while (e.last > core.last && !is_good_end(h, e.last))
		e.last--;
	return e;
}

/* Prefers more hits, then fewer words. */
static struct err *
choose_fragments(struct headline *h)
{
	const struct options *o = h->options;
	struct fragments f = {NULL, 0, 0};

	for (int32_t first = 0, last = 0; last >= 0;) {
		guard_poll();
		TRY(next_cover(h, &first, &last));
		cut_cover(h, first, last, &f);
		TRY(ex_room(h->matcher->effort.ctx, f.n * sizeof *f.list));
	}
	if (!f.n || o->max_fragments < 0)
		show(h, take_words(h, 0, h->n - 1, o->min_words));
	for (int64_t left = o->max_fragments; left > 0 && f.n; left--) {
		struct excerpt best = f.list[0];
		uint32_t kept = 0;

		guard_poll();
		for (const struct excerpt *e = f.list; e < f.list + f.n; e++) {
			guard_poll();
			if (e->hits > best.hits ||
			    (e->hits == best.hits && e->words < best.words))
				best = *e;
		}
		best = widen(h, best);
		show(h, best);
		for (uint32_t i = 0; i < f.n; i++) {
			guard_poll();
			if (f.list[i].last < best.first ||
			    f.list[i].first > best.last)
				f.list[kept++] = f.list[i];
		}
		TRY(ts_spend(&h->matcher->effort, f.n));
		f.n = kept;
	}
	return NULL;
}

/* ---- the result ---- */

static struct err *
write_pieces(const struct headline *h, struct buf *b)
{
	const struct options *o = h->options;
	bool any = false, inside = false;

	for (const struct piece *p = h->pieces; p < h->pieces + h->n; p++) {
		guard_poll();
		if (p->again)
			continue;
		if (p->shown && !inside && any)
			buf_str(b, o->delimiter);
		inside = p->shown;
		any = any || inside;
		if (!p->shown || is_compound(p->token.type))
			continue;
		if (p->hit)
			buf_str(b, o->start);
		buf_str(b, p->token.type == TS_TAG && !o->all ? STR(" ")
							      : p->token.text);
		if (p->hit)
			buf_str(b, o->stop);
		TRY(ex_room(h->matcher->effort.ctx, b->len));
	}
	return NULL;
}

struct call {
	struct options options;
	struct ts_matcher matcher;
	struct ts_reader reader;
	/* For JSON: the result, and the brackets that are still to be closed.
	 */
	struct buf json, closers;
	bool comma;
};

static struct err *
headline_of(struct call *c, struct str text, struct str *out)
{
	struct headline h = {.options = &c->options,
	    .matcher = &c->matcher,
	    .covers_of_15 = !ex_call_is_utf8(c->reader.effort.ctx)};
	struct buf b;

	ex_ts_reader_start(&c->reader, text);
	c->reader.count = 0;
	TRY(read_pieces(&h, &c->reader));
	*out = STR("");
	if (!h.n)
		return NULL;
	if (c->options.max_fragments && c->options.max_words > 0)
		TRY(choose_fragments(&h));
	else if (c->options.all)
		show(&h, (struct excerpt){0, h.n - 1, 0, 0});
	else
		TRY(choose_excerpt(&h));
	buf_init(&b, c->reader.effort.ctx->arena);
	TRY(write_pieces(&h, &b));
	*out = buf_view(&b);
	return NULL;
}

static void
json_separate(struct call *c, bool comma_next)
{
	if (c->comma)
		buf_u8(&c->json, ',');
	c->comma = comma_next;
}

static void
json_open(void *arg, bool object)
{
	struct call *c = arg;

	json_separate(c, false);
	buf_u8(&c->json, object ? '{' : '[');
	buf_u8(&c->closers, object ? '}' : ']');
}

static void
json_close(void *arg)
{
	struct call *c = arg;

	buf_u8(&c->json, c->closers.p[--c->closers.len]);
	c->comma = true;
}

static void
json_key(void *arg, struct str key)
{
	struct call *c = arg;

	json_separate(c, false);
	js_quote(&c->json, key);
	buf_u8(&c->json, ':');
}

static struct err *
json_scalar(void *arg, enum js_tok tok, struct str value)
{
	struct call *c = arg;

	json_separate(c, true);
	if (tok == JS_STRING) {
		TRY(headline_of(c, value, &value));
		js_quote(&c->json, value);
	} else {
		buf_str(&c->json, value);
	}
	return ex_room(c->reader.effort.ctx, c->json.len);
}

BODY(headline)
{
	struct arena *a = ctx->arena;
	struct call c = {.comma = false};
	struct ts_config config;

	TRY(ex_ts_call_config(ctx, &args, &n, &config));
	TRY(read_options(a, n > 2 ? args[2].u.s : STR(""), &c.options));
	ex_ts_reader_init(&c.reader, ctx, &config);
	ex_ts_matcher_init(&c.matcher, ctx, args[1].u.s);
	out->null = false;
	if (args[0].type == EX_TEXT)
		return headline_of(&c, args[0].u.s, &out->u.s);
	buf_init(&c.json, a);
	buf_init(&c.closers, a);
	TRY(js_parse(a, args[0].u.s, true,
	    &(struct js_sink){
		json_open, json_close, json_key, json_scalar, &c}));
	out->u.s = buf_view(&c.json);
	return args[0].type == EX_JSONB ? jsonb_parse(a, out->u.s, &out->u.s)
					: NULL;
}

#define NAME "ts_headline"
#define Q    EX_TSQUERY
static const struct ex_func funcs[] = {
    FN_CONFIGURED(3743, 3754, NAME, headline, EX_TEXT, EX_TEXT, Q, EX_TEXT),
    FN_CONFIGURED(3744, 3755, NAME, headline, EX_TEXT, EX_TEXT, Q),
    FN_CONFIGURED(4201, 4203, NAME, headline, EX_JSONB, EX_JSONB, Q, EX_TEXT),
    FN_CONFIGURED(4202, 4204, NAME, headline, EX_JSONB, EX_JSONB, Q),
    FN_CONFIGURED(4205, 4207, NAME, headline, EX_JSON, EX_JSON, Q, EX_TEXT),
    FN_CONFIGURED(4206, 4208, NAME, headline, EX_JSON, EX_JSON, Q),
};
EX_FUNCS(ex_funcs_ts_headline);
