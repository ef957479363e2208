/* ts_stat: counts the lexemes in the vectors that a query returns. */
#include <ctype.h>

#include "base/guard.h"
#include "base/map.h"
#include "expr/fts/value.h"
#include "gateway/system/functions/query_text.h"
#include "gateway/system/relation.h"

struct count {
	int64_t documents, entries;
};

struct counting {
	struct arena *arena;
	unsigned weights;   /* one bit each; 0: all occurrences count */
	struct map *counts; /* by lexeme */
	size_t next;
};

static uint32_t
occurrences(const struct ts_lexeme *l, unsigned weights)
{
	uint32_t n = 0;

	if (!weights)
		return l->n ? l->n : 1;
	for (uint32_t i = 0; i < l->n; i++)
		n += weights >> TS_WEIGHT(ts_position_at(l, i)) & 1;
	return n;
}

static struct err *
count_row(void *arg, struct arena *a, const struct gw_plan *plan,
    const struct val *row)
{
	struct counting *c = arg;
	struct ts_vector v;

	if (!plan->n_columns || row->type != EX_TSVECTOR || row->null)
		return NULL;
	v = ex_ts_vector(a, row->u.s);
	for (const struct ts_lexeme *l = v.lexemes; v.n; l++, v.n--) {
		uint32_t n = occurrences(l, c->weights);
		struct count *count = map_get(c->counts, l->word);

		if (!n)
			continue;
		if (!count) {
			count = NEW(c->arena, struct count);
			map_put(c->counts, l->word, count);
		}
		count->documents++;
		count->entries += n;
	}
	return arena_check(c->arena);
}

static struct err *
check_columns(struct arena *a, const struct gw_plan *plan)
{
	if (plan->n_columns != 1 || plan->columns->type != EX_TSVECTOR)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "ts_stat query must return one tsvector column");
	return NULL;
}

SET_OPEN(stat_open)
{
	struct counting *c = *state = NEW(ctx->arena, struct counting);
	struct gw_query_text q = {.text = args[0].u.s,
	    .check = check_columns,
	    .sink = {count_row, c}};

	c->arena = ctx->arena;
	c->counts = map_new(ctx->arena);
	for (size_t i = 0; n > 1 && i < args[1].u.s.len; i++) {
		int letter = toupper((unsigned char)args[1].u.s.p[i]);

		guard_poll();
		if (letter >= 'A' && letter <= 'D')
			c->weights |= 1u << ('D' - letter);
	}
	return gw_query_text_run(ctx, &q);
}

SET_NEXT(stat_next)
{
	struct counting *c = state;
	const struct count *count;
	struct str word;
	void *value;

	if ((*done = !map_next(c->counts, &c->next, &word, &value)))
		return NULL;
	count = value;
	if (count->entries > INT32_MAX)
		return ERR(ctx->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "integer out of range");
	ex_set_str(&out[0], word);
	ex_set_int(&out[1], count->documents);
	ex_set_int(&out[2], count->entries);
	return NULL;
}

static const struct ex_set statistics = {stat_open, stat_next, NULL};

#define STAT_ROWS                                                              \
	.set = &statistics, .strict = true, .volatility = EX_VOLATILE,         \
	.properties = EX_RUNS_QUERY,                                           \
	FN_COLUMNS({"word", EX_TEXT, -1}, {"ndoc", EX_INT4, -1},               \
	    {"nentry", EX_INT4, -1})
static const struct ex_func funcs[] = {
    {FN_HEAD(3689, "ts_stat", EX_RECORD, EX_TEXT), STAT_ROWS,
	FN_NAMES("query")},
    {FN_HEAD(3690, "ts_stat", EX_RECORD, EX_TEXT, EX_TEXT), STAT_ROWS,
	FN_NAMES("query", "weights")},
};
GW_FUNCTIONS(ts_stat);
