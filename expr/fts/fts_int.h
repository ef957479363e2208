/* What the files of text search share. */
#ifndef EXPR_FTS_FTS_INT_H
#define EXPR_FTS_FTS_INT_H

#include "base/ascii.h"
#include "base/guard.h"
#include "expr/fts/config.h"
#include "expr/fts/definition.h"
#include "expr/fts/value.h"
#include "expr/func_define.h"

#define EX_CHAR_ARRAY          1002u
#define EX_INT2_ARRAY          1005u
#define EX_FLOAT4_ARRAY        1021u
#define EX_REGDICTIONARY_ARRAY 3770u

/* Characters are classified as in the C locale, where all that are not ASCII
 * are letters. For C.UTF-8, see ex_ts_utf8_byte. */
static inline bool
ts_is_letter(int c)
{
	return ascii_is_letter(c) || c >= 128;
}

static inline bool
ts_is_alnum(int c)
{
	return ts_is_letter(c) || ascii_is_digit(c);
}

/* The byte at an offset; 0 past the end. */
static inline int
ts_byte(struct str s, size_t at)
{
	return at < s.len ? (uint8_t)s.p[at] : 0;
}

static inline bool
ts_is_one_of(int c, const char *set)
{
	return c && strchr(set, c);
}

/* Counts the steps of one call, so that a long one can yield or be ended. */
struct ts_effort {
	const struct ex_ctx *ctx;
	struct ex_work work;
	size_t steps;
};

static inline struct err *
ts_spend(struct ts_effort *e, size_t steps)
{
	guard_poll();
	e->steps += steps;
	if (e->steps < 200000)
		return NULL;
	e->steps = 0;
	TRY(arena_check(e->ctx->arena));
	return ex_work_check(e->ctx, &e->work, "text search");
}

/* ---- ts_tokens.c: the default parser ---- */

struct ts_token {
	enum ts_token_type type;
	struct str text;
};

/* For a byte of a character beyond ASCII, returns a byte that the C locale
 * classifies as C.UTF-8 does that character. */
int ex_ts_utf8_byte(struct str text, size_t at);

/* Starts zeroed but for `text` and `utf8`. The parts of a URL or a hyphenated
 * word follow it as tokens of their own. */
struct ts_parser {
	struct str text;
	bool utf8; /* it follows C.UTF-8 */
	size_t at;
	size_t host_end, url_end; /* of a URL whose parts are still to come */
	bool in_parts;            /* of a hyphenated word */
	bool in_script;           /* inside <script> or <style> */
	unsigned nesting;         /* e-mail addresses being tried */
	size_t scanned;           /* bytes looked at ahead, for ts_spend */
};

/* The next token; TS_END after the last. */
struct err *ex_ts_token(
    struct ts_parser *p, struct ts_effort *e, struct ts_token *out);

/* ---- ts_config.c: from tokens to lexemes ---- */

/* Sends a NOTICE to the session, if there is one. */
void ex_ts_notice(const struct ex_env *env, struct err *e);
struct err *ex_ts_config(struct arena *a, int64_t oid, struct ts_config *out);
/* default_text_search_config, as a regconfig. */
struct err *ex_ts_current_config(const struct ex_ctx *ctx, struct val *out);
/* The configuration of a call: its first argument, which is then removed from
 * *args and *n, or else default_text_search_config. */
struct err *ex_ts_call_config(const struct ex_ctx *ctx, const struct val **args,
    uint32_t *n, struct ts_config *out);
/* The lexeme of a word; empty for a stop word. It overwrites `room`. The result
 * is valid until the next call or yield. */
struct str ex_ts_lexize(struct ts_dictionary d, struct str word,
    const struct ex_ctx *ctx, struct buf *room);

/* Reads a text as tokens with their lexemes. */
struct ts_reader {
	struct ts_config config;
	struct ts_effort effort;
	struct ts_parser parser;
	struct ts_token token;
	struct str lexeme; /* of the token, as ex_ts_lexize; empty: none */
	uint32_t count;    /* words so far, stop words included */
	struct buf room[2];
};
void ex_ts_reader_init(
    struct ts_reader *r, const struct ex_ctx *ctx, const struct ts_config *c);
/* Starts on another text. The words are counted on. */
void ex_ts_reader_start(struct ts_reader *r, struct str text);
/* Advances to the next token; its type is TS_END after the last. */
struct err *ex_ts_read(struct ts_reader *r);

static inline uint32_t
ts_clamp(uint32_t position)
{
	return position < TS_POSITION_MAX ? position : TS_POSITION_MAX;
}

/* ---- ts_syntax.c: text forms ---- */

enum ts_syntax {
	TS_STANDARD, /* operators and parentheses */
	TS_PLAIN,    /* all words, in any order */
	TS_SEQUENCE, /* all words, as a phrase */
	TS_WEB       /* quotes, "or" and "-" */
};

struct err *ex_ts_vector_in(struct arena *a, struct str text, struct str *out);
void ex_ts_vector_out(struct buf *b, struct str bytes);
/* With a reader the operands are parsed and normalized; without one they are
 * taken as they are. */
struct err *ex_ts_query_in(struct arena *a, const struct ex_env *env,
    struct ts_reader *reader, enum ts_syntax syntax, struct str text,
    struct str *out);
void ex_ts_query_out(struct buf *b, const struct ts_query *q);
struct err *ex_ts_bad_distance(struct arena *a);

/* ---- type_ts.c ---- */

/* Operands sort by this, as a signed number in descending order. */
uint32_t ex_ts_checksum(struct str word);

/* ---- func_ts_document.c ---- */

/* The body of to_tsvector. */
struct err *ex_ts_to_vector(const struct ex_ctx *ctx, const struct val *args,
    uint32_t n, struct val *out);

/* ---- ts_match.c ---- */

enum ts_truth { TS_NO, TS_YES, TS_UNKNOWN /* for lack of positions */ };

/* Where a part of a query matches. */
struct ts_hits {
	enum ts_truth truth;
	const uint32_t *at; /* ascending positions of the match's last word */
	uint32_t n;
	uint32_t width; /* from its first word to its last */
	bool negated;   /* it matches everywhere but at these positions */
};

/* Tests one query, possibly many times. */
struct ts_matcher {
	struct ts_effort effort;
	struct ts_query query;
	/* Looks up the operand at a node. *out is zeroed; its positions are
	 * needed only if `positions` is set. */
	void (*find)(struct ts_matcher *m, uint32_t node, bool positions,
	    struct ts_hits *out);
	void *arg;
	struct arena *scratch; /* lasts for one test; only with phrases */
	bool *in_phrase;
	struct ts_hits *stack;
};
void ex_ts_matcher_init(
    struct ts_matcher *m, const struct ex_ctx *ctx, struct str query);
struct err *ex_ts_match(
    const struct ex_ctx *ctx, struct str vector, struct str query, bool *out);

/* The lexemes [*from, return value) that an operand's word or prefix names. */
uint32_t ex_ts_range(
    const struct ts_vector *v, const struct ts_node *operand, uint32_t *from);

static inline bool
ts_weight_fits(const struct ts_node *operand, uint32_t position)
{
	return !operand->weights || operand->weights >> TS_WEIGHT(position) & 1;
}

/* The occurrences of one operand in a list of words: their indexes in that
 * list, which ascend, and their positions. */
struct ts_occurrences {
	uint32_t *index, *position;
	uint32_t n, index_cap, position_cap;
};
void ex_ts_occurs(struct arena *a, struct ts_occurrences *o, uint32_t index,
    uint32_t position);
/* The number of occurrences whose `key`, an index or a position, is lower. */
uint32_t ex_ts_count_below(const uint32_t *keys, uint32_t n, uint32_t key);
/* The places of a match: it needs a position from each of these sets. */
struct ts_places {
	struct ts_hits *sets;
	uint32_t n, cap;
};
/* Finds them among all words, in the arena of the matcher's context. Negations
 * are left out, so a span that has a position of each set may still not match.
 * There are no sets if the words do not match. */
struct err *ex_ts_locate(struct ts_matcher *m,
    const struct ts_occurrences *operands, struct ts_places *out);
/* Tests the query on the words from index `first` to `last`. `operands` has an
 * entry for each node. */
struct err *ex_ts_test_span(struct ts_matcher *m,
    const struct ts_occurrences *operands, uint32_t first, uint32_t last,
    bool *out);

/* Table lines of a function whose configuration may be left out. */
#define FN_CONFIGURED_IS(is, id, default_id, name, body, ret, ...)             \
	FN_IS((is) | EX_BY_LOCALE, id, name, body, ret, EX_REGCONFIG,          \
	    __VA_ARGS__),                                                      \
	    FN_IS((is) | EX_BY_LOCALE, EX_FN_DEFINED(id), "skaidb_" name,      \
		body, ret, EX_BYTEA, __VA_ARGS__),                             \
	    FN_STABLE_IS(                                                      \
		(is) | EX_BY_LOCALE, default_id, name, body, ret, __VA_ARGS__)
#define FN_CONFIGURED(...) FN_CONFIGURED_IS(0, __VA_ARGS__)

#endif
