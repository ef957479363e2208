/* Ranges and multiranges, built in or defined by users.  Both are lists of
 * spans: a multirange has any number, a range has one, and an empty range has
 * none.  Spans are not empty, ascend, and neither overlap nor touch.
 *
 * A value is one byte string in u.s, which is also its row form.  Format 1:
 *
 *   format (1) depth (1) type (varint) subtype (varint), then for each span:
 *   flags (1: lower inclusive, 2: upper inclusive) and both bounds as items
 *   (expr/array/item.h), NULL for an infinite bound
 *
 * The key is one byte string: the type, then both bounds of each span. */
#ifndef EXPR_RANGE_RANGE_H
#define EXPR_RANGE_RANGE_H

#include "expr/type.h"

#define EX_INT4RANGE      3904u
#define EX_NUMRANGE       3906u
#define EX_TSRANGE        3908u
#define EX_TSTZRANGE      3910u
#define EX_DATERANGE      3912u
#define EX_INT8RANGE      3926u
#define EX_INT4MULTIRANGE 4451u
#define EX_NUMMULTIRANGE  4532u
#define EX_TSMULTIRANGE   4533u
#define EX_TSTZMULTIRANGE 4534u
#define EX_DATEMULTIRANGE 4535u
#define EX_INT8MULTIRANGE 4536u

/* The constructors of users' types; the binder sets the type of the call and
 * coerces the arguments.  A range takes two values of its subtype and
 * optionally a text; a multirange takes any number of its ranges. */
#define EX_FN_MAKE_RANGE      1410010u
#define EX_FN_MAKE_MULTIRANGE 1410011u
/* The cast from any range to its multirange. */
#define EX_FN_MULTIRANGE 4298u

struct ex_bound {
	struct val v; /* NULL: infinite */
	bool inclusive;
	bool upper;
};

struct ex_span {
	struct ex_bound lower, upper;
};

/* A value taken apart, or one being built. */
struct ex_spans {
	uint32_t type, subtype;
	struct ex_span *p;
	uint32_t n, cap;
};

/* Reads the spans of a value one by one, without allocating. */
struct ex_span_reader {
	uint32_t type, subtype;
	struct cur rest;
};
struct ex_span_reader ex_span_open(struct val v);
bool ex_span_next(struct ex_span_reader *r, struct ex_span *out);

static inline bool
ex_is_multirange(uint32_t type)
{
	return ex_type(type)->tag == CL_TAG_MULTIRANGE;
}

/* Orders bounds by the position that they mark between values. */
int ex_bound_cmp(const struct ex_bound *x, const struct ex_bound *y);
/* Whether y starts exactly where x ends. */
bool ex_span_touches(const struct ex_span *x, const struct ex_span *y);

/* Starts an empty value; 42704 if the type no longer exists. */
struct err *ex_spans_begin(
    struct arena *a, uint32_t type, struct ex_spans *out);
/* The bounds point into v's bytes. */
struct ex_spans ex_spans_of(struct arena *a, struct val v);
/* Appends a span unless it is empty. */
void ex_spans_add(struct arena *a, struct ex_spans *s, struct ex_span span);
/* Appends the spans of a range or multirange. */
void ex_spans_add_all(struct arena *a, struct ex_spans *s, struct val v);
/* Appends a span as a user wrote it: checks the order of its bounds (22000) and
 * converts a discrete one to the form [lower,upper). */
struct err *ex_spans_add_given(
    struct arena *a, struct ex_spans *s, struct ex_span span);
/* Sorts the spans and merges those that overlap or touch. */
void ex_spans_merge(struct ex_spans *s);
/* Makes the value of spans that are merged. */
struct err *ex_spans_finish(
    struct arena *a, const struct ex_spans *s, struct val *out);

/* The functions of the type entries. */
struct err *ex_range_in(struct arena *a, const struct ex_env *env,
    struct str text, int32_t typmod, struct val *out);
void ex_range_out(struct buf *b, const struct ex_env *env, struct val v);
bool ex_range_row_dec(struct arena *a, struct str bytes, struct val *v);

/* For a range or multirange type whose subtype is a domain: returns the
 * domain's modifier, or else -1; and fits a bound to the domain. */
int32_t ex_bound_typmod(struct arena *a, uint32_t type);
struct err *ex_bound_check(struct arena *a, uint32_t type, struct val *bound);

#endif
