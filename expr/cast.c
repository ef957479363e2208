/* Casts: the matrix, conversions through text, and coercion of trees. */
#include "expr/cast_int.h"
#include "expr/cast_user.h"

#include "expr/func_int.h"
#include "expr/geometry/shape.h"
#include "expr/range/range.h"
#include "expr/resolve_parts.h"
#include "expr/scalar/oid.h"
#include "expr/scalar/reg.h"
#include "expr/scalar/system_types.h"
#include "expr/user_type.h"

#define CAST(from, to, least, func) {from, to, least, func},
static const struct ex_cast core[] = {
#include "expr/cast.def"
};
#undef CAST

/* The core casts and those of all areas, by open addressing: written before
 * main, then only read. */
#define SLOTS 1024u

static const struct ex_cast *casts[SLOTS];
static const struct ex_cast *listed[SLOTS / 2]; /* in the order of adding */

/* The slot that holds the cast, or the empty one where it belongs. */
static const struct ex_cast **
slot_of(uint32_t from, uint32_t to)
{
	uint32_t i = ((from * 8191u + to) * 2654435761u) >> 22;

	while (casts[i] && (casts[i]->from != from || casts[i]->to != to))
		i = (i + 1) % SLOTS;
	return &casts[i];
}

static void
add_casts(const struct ex_cast *more, size_t n, size_t *total)
{
	*total += n;
	ASSERT(*total < SLOTS / 2);
	for (size_t i = 0; i < n; i++) {
		const struct ex_cast **slot = slot_of(more[i].from, more[i].to);

		ASSERT(!*slot);
		*slot = listed[*total - n + i] = &more[i];
	}
}

const struct ex_cast *
ex_cast_at(size_t n)
{
	return n < SLOTS / 2 ? listed[n] : NULL;
}

__attribute__((constructor)) static void
index_casts(void)
{
	const struct ex_funcs *area;
	size_t total = 0;

	add_casts(core, sizeof core / sizeof *core, &total);
	for (size_t i = 0; (area = ex_area_at(i)) != NULL; i++)
		add_casts(area->casts, area->n_casts, &total);
}

static bool
is_string(uint32_t type)
{
	const struct ex_type *t = ex_type(type);

	return t && t->category == 'S';
}

/* Types whose text form depends on the session. */
static bool
text_depends(uint32_t type)
{
	const struct ex_type *t = ex_type(type);

	/* At most three steps: array, multirange, range. */
	while (t->elem && ex_type_kind(t->oid) == EX_KIND_BUILTIN)
		t = ex_type(t->elem);
	if (t->needs_session || t->category == 'D' ||
	    ex_type_kind(t->oid) != EX_KIND_BUILTIN)
		return true;
	switch (t->oid) {
	case EX_BYTEA:
	case EX_FLOAT4:
	case EX_FLOAT8:
	case EX_INTERVAL:
	case EX_POINT:
	case EX_BOX:
	case EX_POLYGON:
	case EX_CIRCLE:
		return true;
	default:
		return ex_is_oid_type(t->oid) && t->oid != EX_OID;
	}
}

/* A time of day is written alike under all settings; only "now" makes reading
 * one depend on the session. */
static bool
output_depends(uint32_t type)
{
	return type != EX_TIME && type != EX_TIMETZ && text_depends(type);
}

/* Conversions that have no function of their own go through the text form. */
static bool
find_io(
    uint32_t from, uint32_t to, enum ex_coercion c, const struct ex_func **func)
{
	uint32_t id;

	if (!ex_type(from) || !ex_type(to))
		return false;
	if (c >= EX_ASSIGNMENT && is_string(to))
		id = (output_depends(from) ? EX_FN_OUT_STABLE : EX_FN_OUT) + to;
	else if (c == EX_EXPLICIT && is_string(from))
		id = EX_FN_IN + to;
	else if (c >= EX_ASSIGNMENT && ((from == EX_JSON && to == EX_JSONB) ||
					   (from == EX_JSONB && to == EX_JSON)))
		id = EX_FN_IN + to;
	else
		return false;
	*func = ex_type_kind(to) == EX_KIND_BUILTIN ? ex_func(id) : NULL;
	if (!*func)
		*func =
		    ex_func(text_depends(to) ? EX_FN_READ_STABLE : EX_FN_READ);
	return true;
}

/* Arrays are cast element by element, records field by field, and a range to
 * its multirange. */
static bool
find_container(
    uint32_t from, uint32_t to, enum ex_coercion c, const struct ex_func **func)
{
	const struct ex_func *each;

	if (ex_type_is_record(from) && ex_type_is_record(to) &&
	    (from == EX_RECORD || to == EX_RECORD ||
		ex_row_type_inherits(from, to))) {
		*func = ex_func(EX_FN_CAST_RECORD);
		return true;
	}
	if (c == EX_EXPLICIT && ex_range_multirange(from) == to) {
		*func = ex_func(EX_FN_MULTIRANGE);
		return true;
	}
	if (!ex_type_elem(from) || !ex_type_elem(to) || ex_type_is_vector(to) ||
	    !ex_find_cast(ex_type_elem(from), ex_type_elem(to), c, &each) ||
	    (each && each->n_args == 2))
		return false;
	*func = ex_func(each && each->volatility != EX_IMMUTABLE
			    ? EX_FN_CAST_ARRAY_STABLE
			    : EX_FN_CAST_ARRAY);
	return true;
}

bool
ex_find_cast(
    uint32_t from, uint32_t to, enum ex_coercion c, const struct ex_func **func)
{
	const struct ex_cast *k;

	*func = NULL;
	if (from == to)
		return true;
	k = *slot_of(from, to);
	if (!k)
		return find_container(from, to, c, func) ||
		       find_io(from, to, c, func);
	if (c < k->least)
		return false;
	if (k->func) {
		*func = ex_func(k->func);
		ASSERT(*func && ((*func)->ret == to ||
				    ex_type_is_polymorphic((*func)->ret)));
	}
	return true;
}

/* ---- coercion of trees ---- */

struct coercion {
	struct arena *arena;
	const struct ex_env *env;
	uint32_t type;
	int32_t typmod;
	enum ex_coercion how;
};

static struct err *
cannot(const struct coercion *k, const struct expr *e)
{
	return err_at(
	    ERR(k->arena, ERRCODE_CANNOT_COERCE, "cannot cast type %s to %s",
		ex_type_format(k->arena, e->type, -1),
		ex_type_format(k->arena, k->type, -1)),
	    e->position);
}

static struct expr *
retyped(const struct coercion *k, const struct expr *e)
{
	struct expr *r = NEW(k->arena, struct expr);

	*r = *e;
	r->type = k->type;
	r->typmod = -1;
	if (r->node == EX_CONST)
		r->u.con = ex_relabel(r->u.con, k->type);
	return r;
}

/* An untyped literal is read by its type's input function. */
static struct err *
coerce_unknown(const struct coercion *k, struct expr *e, struct expr **out)
{
	struct err *err;
	struct val v;

	/* Fields that an interval literal leaves out depend on its typmod. */
	if (e->node == EX_PARAM || e->u.con.null) {
		*out = retyped(k, e);
		return NULL;
	}
	err = ex_in(k->arena, k->env, k->type,
	    k->type == EX_INTERVAL ? k->typmod : -1, e->u.con.u.s, &v);
	if (err)
		return err_at(err, e->position);
	*out = ex_const(k->arena, v);
	(*out)->position = e->position;
	return NULL;
}

static struct expr *
wrap(const struct coercion *k, struct expr *e, const struct ex_func *f)
{
	struct expr **args = NEW_N(k->arena, struct expr *, 2);
	struct expr *r;

	args[0] = e;
	if (f) {
		/* A second argument takes the type modifier. */
		if (f->n_args == 2)
			args[1] =
			    ex_const(k->arena, val_int(EX_INT4, k->typmod));
		r = ex_call(k->arena, f, args, args[1] ? 2 : 1);
		r->type = k->type;
	} else {
		r = ex_op(k->arena, EX_TYPMOD, k->type, args, 1);
		r->u.explicit_cast = k->how == EX_EXPLICIT;
	}
	r->position = e->position;
	return r;
}

struct expr *
ex_cast_by_text(struct arena *a, struct expr *e, uint32_t type)
{
	const uint32_t steps[] = {EX_TEXT, type};

	for (size_t i = 0; i < 2; i++) {
		const struct coercion k = {.arena = a, .type = steps[i]};
		const struct ex_func *f = NULL;

		if (e->type == k.type)
			continue;
		/* Only the input function truncates a name. */
		if (k.type == EX_NAME)
			f = ex_func(EX_FN_READ);
		else
			(void)find_io(e->type, k.type, EX_EXPLICIT, &f);
		ASSERT(f);
		e = wrap(&k, e, f);
	}
	return e;
}

static struct err *
coerce_type(const struct coercion *k, struct expr *e, struct expr **out)
{
	const struct ex_func *f;
	struct coercion text = *k;

	if (e->type == k->type || k->type == EX_UNKNOWN ||
	    ex_type_passes_as(e->type, k->type)) {
		*out = e;
		return NULL;
	}
	if (e->type == EX_UNKNOWN) {
		if (e->node == EX_CONST || e->node == EX_PARAM)
			return coerce_unknown(k, e, out);
		text.type = EX_TEXT;
		e = wrap(&text, e, NULL);
		if (k->type == EX_TEXT) {
			*out = e;
			return NULL;
		}
		if (!ex_find_cast(EX_TEXT, k->type, EX_EXPLICIT, &f))
			return cannot(k, e);
	} else if (!ex_find_cast(e->type, k->type, k->how, &f)) {
		return cannot(k, e);
	}
	if (!f && e->node == EX_CONST)
		*out = retyped(k, e);
	else
		*out = wrap(k, e, f);
	return NULL;
}

struct err *
ex_coerce(struct arena *a, const struct ex_env *env, struct expr *e,
    uint32_t type, int32_t typmod, enum ex_coercion c, struct expr **out)
{
	struct coercion k = {a, env, type, typmod, c};
	const struct ex_type *t;

	*out = NULL;
	if (type == EX_ANY) {
		if (e->type != EX_UNKNOWN) {
			*out = e;
			return NULL;
		}
		k.type = type = EX_TEXT;
	}
	if (ex_type_is_polymorphic(type)) {
		*out = e;
		/* Some columns of pg_catalog have the type anyarray. */
		if (type == EX_ANYARRAY && e->type == type)
			return NULL;
		if (type == EX_ANYARRAY && e->type == EX_UNKNOWN &&
		    e->node == EX_CONST && e->u.con.null)
			*out = retyped(&k, e);
		return ex_polymorphic_fits(a, &type, &e->type, 1)
			   ? NULL
			   : cannot(&k, e);
	}
	TRY(coerce_type(&k, e, out));
	t = ex_type(type);
	if (typmod < 0 || (*out)->typmod == typmod || !t || !t->apply_typmod)
		return NULL;
	*out = wrap(&k, *out, NULL);
	(*out)->typmod = typmod;
	return NULL;
}

static struct err *
unmatched(struct arena *a, const char *context, uint32_t x, uint32_t y)
{
	return ERR(a, ERRCODE_DATATYPE_MISMATCH,
	    "%s types %s and %s cannot be matched", context,
	    ex_type_format(a, x, -1), ex_type_format(a, y, -1));
}

static char
category(uint32_t type)
{
	const struct ex_type *t = ex_type(type);

	return t ? t->category : 'X';
}

struct err *
ex_common_type_by(struct arena *a, struct ex_user_casts more,
    const uint32_t *types, uint32_t n, const char *context, uint32_t *out)
{
	uint32_t best = EX_UNKNOWN;

	for (uint32_t i = 0; i < n; i++) {
		uint32_t t = types[i];
		const struct ex_type *b = ex_type(best);

		if (t == EX_UNKNOWN || t == best)
			continue;
		if (best == EX_UNKNOWN)
			best = t;
		else if (category(t) != category(best))
			return unmatched(a, context, best, t);
		else if (!(b && b->preferred) &&
			 ex_coerces_implicitly(more, best, t) &&
			 !ex_coerces_implicitly(more, t, best))
			best = t;
	}
	for (uint32_t i = 0; i < n; i++)
		if (!ex_coerces_implicitly(more, types[i], best))
			return ERR(a, ERRCODE_CANNOT_COERCE,
			    "%s could not convert type %s to %s", context,
			    ex_type_format(a, types[i], -1),
			    ex_type_format(a, best, -1));
	*out = best == EX_UNKNOWN ? EX_TEXT : best;
	return NULL;
}

struct err *
ex_common_type(struct arena *a, const uint32_t *types, uint32_t n,
    const char *context, uint32_t *out)
{
	return ex_common_type_by(
	    a, (struct ex_user_casts){0}, types, n, context, out);
}
