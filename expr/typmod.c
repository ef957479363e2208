/* Type modifiers: what (10,2) means to a type, and how it is written out. */
#include "expr/datetime/interval_text.h"
#include "expr/extension/extension.h"
#include "expr/func.h"
#include "expr/input.h"
#include "expr/numeric/numeric.h"
#include "expr/scalar/system_types.h"
#include "expr/type_impl.h"
#include "expr/typmod_word.h"

#define LENGTH_MAX 10485760 /* of varchar(n) and char(n) */
#define VARHDRSZ   4        /* PostgreSQL's typmods count it in */

static struct err *
invalid(struct arena *a, const char *what)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, "%s", what);
}

static struct err *
length_typmod(struct arena *a, const char *name, const int32_t *args, size_t n,
    int32_t *out)
{
	if (n != 1)
		return invalid(a, "invalid type modifier");
	if (args[0] < 1)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "length for type %s must be at least 1", name);
	if (args[0] > LENGTH_MAX)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "length for type %s cannot exceed %d", name, LENGTH_MAX);
	*out = args[0] + VARHDRSZ;
	return NULL;
}

static struct err *
numeric_typmod(struct arena *a, const int32_t *args, size_t n, int32_t *out)
{
	int32_t scale = n == 2 ? args[1] : 0;

	if (n != 1 && n != 2)
		return invalid(a, "invalid NUMERIC type modifier");
	if (args[0] < 1 || args[0] > NUM_DISPLAY_MAX)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "NUMERIC precision %d must be between 1 and %d", args[0],
		    NUM_DISPLAY_MAX);
	if (scale < -NUM_DISPLAY_MAX || scale > NUM_DISPLAY_MAX)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "NUMERIC scale %d must be between %d and %d", scale,
		    -NUM_DISPLAY_MAX, NUM_DISPLAY_MAX);
	*out = ((args[0] << 16) | (scale & 0x7ff)) + VARHDRSZ;
	return NULL;
}

static struct err *
time_typmod(struct arena *a, const struct ex_type *t, const int32_t *args,
    size_t n, int32_t *out)
{
	if (n != 1)
		return invalid(a, "invalid type modifier");
	if (args[0] < 0)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "%s(%d)%s precision must not be negative",
		    t->oid == EX_TIME ? "TIME" : "TIMESTAMP", args[0],
		    t->oid == EX_TIMESTAMPTZ ? " WITH TIME ZONE" : "");
	*out = args[0] > 6 ? 6 : args[0];
	return NULL;
}

struct err *
ex_precision_warning(struct arena *a, uint32_t type, int32_t precision)
{
	const char *name = type == EX_TIME || type == EX_TIMETZ ? "TIME"
			   : type == EX_TIMESTAMP || type == EX_TIMESTAMPTZ
			       ? "TIMESTAMP"
			   : type == EX_INTERVAL ? "INTERVAL"
						 : NULL;
	struct err *w;

	if (!name || precision <= 6)
		return NULL;
	w = ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "%s(%d)%s precision reduced to maximum allowed, 6", name, precision,
	    type == EX_TIMETZ || type == EX_TIMESTAMPTZ ? " WITH TIME ZONE"
							: "");
	w->severity = ERR_WARNING;
	return w;
}

static const struct {
	int32_t range;
	const char *name;
} ranges[] = {
    {IV_YEAR, " year"},
    {IV_MONTH, " month"},
    {IV_DAY, " day"},
    {IV_HOUR, " hour"},
    {IV_MINUTE, " minute"},
    {IV_SECOND, " second"},
    {IV_YEAR | IV_MONTH, " year to month"},
    {IV_DAY | IV_HOUR, " day to hour"},
    {IV_DAY | IV_HOUR | IV_MINUTE, " day to minute"},
    {IV_DAY | IV_HOUR | IV_MINUTE | IV_SECOND, " day to second"},
    {IV_HOUR | IV_MINUTE, " hour to minute"},
    {IV_HOUR | IV_MINUTE | IV_SECOND, " hour to second"},
    {IV_MINUTE | IV_SECOND, " minute to second"},
    {IV_FULL, ""},
};

static const char *
range_name(int32_t range)
{
	for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++)
		if (ranges[i].range == range)
			return ranges[i].name;
	return NULL;
}

static struct err *
interval_typmod(struct arena *a, const int32_t *args, size_t n, int32_t *out)
{
	if (n < 1 || n > 2 || !range_name(args[0]))
		return invalid(a, "invalid INTERVAL type modifier");
	if (n == 1) {
		*out = args[0] == IV_FULL ? -1
					  : (args[0] << 16) | IV_PRECISION_FULL;
		return NULL;
	}
	if (args[1] < 0)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "INTERVAL(%d) precision must not be negative", args[1]);
	*out = (args[0] << 16) | (args[1] > 6 ? 6 : args[1]);
	return NULL;
}

struct err *
ex_typmod_in(struct arena *a, const struct ex_type *t, const int32_t *args,
    size_t n, int32_t *out)
{
	*out = -1;
	if (!n)
		return NULL;
	if (ex_type_elem(t->oid))
		t = ex_type(t->elem);
	for (size_t i = 0; i < n; i++)
		if (ex_typmod_is_word(args[i]) && t->apply_typmod &&
		    t->oid != EX_GEOMETRY && t->oid != EX_GEOGRAPHY)
			return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
			    "the modifiers of type %s must be integers",
			    t->sql_name);
	if (t->typmod_in)
		return t->typmod_in(a, args, n, out);
	switch (t->oid) {
	case EX_VARCHAR:
		return length_typmod(a, "varchar", args, n, out);
	case EX_BPCHAR:
		return length_typmod(a, "char", args, n, out);
	case EX_NUMERIC:
		return numeric_typmod(a, args, n, out);
	case EX_TIME:
	case EX_TIMESTAMP:
	case EX_TIMESTAMPTZ:
		return time_typmod(a, t, args, n, out);
	case EX_INTERVAL:
		return interval_typmod(a, args, n, out);
	default:
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "type modifier is not allowed for type \"%s\"", t->name);
	}
}

/* A name that SQL spells with keywords is never quoted. */
static char *
plain_name(struct arena *a, const struct ex_type *t)
{
	bool keyword = strcmp(t->name, t->sql_name) != 0 ||
		       t->oid == EX_NUMERIC || t->oid == EX_INTERVAL ||
		       t->oid == EX_BIT;
	const struct ex_user_types *hook = ex_user_types();
	struct ex_user_type member = {0};

	/* The session knows whether the name needs its schema. */
	if ((!keyword || ex_is_extension_type(t->oid)) && hook &&
	    hook->describe && hook->describe(hook->arg, a, t->oid, &member))
		return arena_strdup(a, member.name);
	if (t->oid == EX_ANY || (!keyword && ex_quotes_all()))
		return arena_printf(a, "\"%s\"", t->name);
	return arena_strdup(a, t->sql_name);
}

char *
ex_type_format(struct arena *a, uint32_t oid, int32_t typmod)
{
	const struct ex_type *t = ex_type(oid);
	int32_t n = typmod < 0 ? 0 : typmod - VARHDRSZ;
	struct ex_user_type user;

	if (ex_type_elem(oid) && !ex_type_is_vector(oid))
		return arena_printf(
		    a, "%s[]", ex_type_format(a, ex_type_elem(oid), typmod));
	if (ex_user_type(a, oid, &user))
		return arena_strdup(a, user.name);
	if (!t)
		return arena_strdup(a, "???");
	if (typmod < 0)
		return plain_name(a, t);
	if (t->typmod_out)
		return t->typmod_out(a, typmod);
	if (t->typmod_in)
		return arena_printf(a, "%s(%d)", plain_name(a, t), typmod);
	switch (oid) {
	case EX_VARCHAR:
	case EX_BPCHAR:
		return arena_printf(a, "%s(%d)", t->sql_name, n);
	case EX_NUMERIC:
		return arena_printf(a, "numeric(%d,%d)", (n >> 16) & 0xffff,
		    ((n & 0x7ff) ^ 1024) - 1024);
	case EX_TIME:
		return arena_printf(a, "time(%d) without time zone", typmod);
	case EX_TIMESTAMP:
		return arena_printf(
		    a, "timestamp(%d) without time zone", typmod);
	case EX_TIMESTAMPTZ:
		return arena_printf(a, "timestamp(%d) with time zone", typmod);
	case EX_INTERVAL: {
		const char *range = range_name((typmod >> 16) & IV_FULL);
		int32_t p = typmod & IV_PRECISION_FULL;

		if (p == IV_PRECISION_FULL)
			return arena_printf(
			    a, "interval%s", range ? range : "");
		return arena_printf(a, "interval%s(%d)", range ? range : "", p);
	}
	default:
		return plain_name(a, t);
	}
}
