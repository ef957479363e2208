/* Polymorphic pseudo-types, and what they stand for in one call.
 *
 * There are two families.  All arguments of the anyelement family must agree
 * exactly on one element type.  Those of the anycompatible family are cast to
 * their common type. */
#include "expr/array/array.h"
#include "expr/func_int.h"
#include "expr/pushdown/encodable.h"
#include "expr/resolve_parts.h"
#include "expr/type_impl.h"

enum role { ELEMENT, NONARRAY, ENUM, ARRAY, RANGE, MULTIRANGE };

struct pseudo {
	uint32_t oid;
	bool compatible;
	enum role role;
};

static const struct pseudo pseudos[] = {
    {EX_ANYELEMENT, false, ELEMENT},
    {EX_ANYNONARRAY, false, NONARRAY},
    {EX_ANYENUM, false, ENUM},
    {EX_ANYARRAY, false, ARRAY},
    {EX_ANYRANGE, false, RANGE},
    {EX_ANYMULTIRANGE, false, MULTIRANGE},
    {EX_ANYCOMPATIBLE, true, ELEMENT},
    {EX_ANYCOMPATIBLENONARRAY, true, NONARRAY},
    {EX_ANYCOMPATIBLEARRAY, true, ARRAY},
    {EX_ANYCOMPATIBLERANGE, true, RANGE},
    {EX_ANYCOMPATIBLEMULTIRANGE, true, MULTIRANGE},
};

static const struct pseudo *
pseudo_of(uint32_t oid)
{
	if (oid < EX_ANYARRAY)
		return NULL;
	for (size_t i = 0; i < sizeof pseudos / sizeof *pseudos; i++)
		if (pseudos[i].oid == oid)
			return &pseudos[i];
	return NULL;
}

bool
ex_type_is_polymorphic(uint32_t oid)
{
	return pseudo_of(oid) != NULL;
}

/* What the arguments of one family say; 0 is not known. */
struct family {
	uint32_t elem, range, multirange;
	bool nonarray, is_enum;
	uint32_t n;
	uint32_t seen[EX_CALL_ARGS_MAX]; /* element types */
};

static bool
agree(uint32_t *known, uint32_t type)
{
	if (!*known)
		*known = type;
	return type && *known == type;
}

/* Notes an argument of a known type; false if it cannot play its role. */
static bool
note(struct arena *a, struct family *f, enum role role, uint32_t type)
{
	if (role == ARRAY)
		type = ex_type_elem(type);
	if (role == MULTIRANGE) {
		if (!agree(&f->multirange, type))
			return false;
		type = ex_multirange_range(type);
	}
	if (role == RANGE || role == MULTIRANGE) {
		if (!agree(&f->range, type))
			return false;
		type = ex_range_subtype(a, type);
	}
	if (!type || f->n == EX_CALL_ARGS_MAX)
		return false;
	if (!f->n || f->seen[f->n - 1] != type)
		f->seen[f->n++] = type;
	return true;
}

/* Finds the family's element type; false if its arguments contradict. Without
 * an arena no casts are considered. */
static bool
settle(struct arena *a, struct family *f, bool compatible)
{
	if ((!compatible || !a) && f->n > 1)
		return false;
	f->elem = f->n ? f->seen[0] : compatible ? EX_TEXT : 0;
	if (f->n > 1 && ex_common_type(a, f->seen, f->n, "argument", &f->elem))
		return false;
	if (f->range && ex_range_subtype(a, f->range) != f->elem)
		return false;
	if (f->nonarray && ex_type_elem(f->elem))
		return false;
	return !f->is_enum || (ex_type_kind(f->elem) == EX_KIND_ENUM &&
				  !ex_type_elem(f->elem));
}

static bool
deduce(struct arena *a, const uint32_t *declared, const uint32_t *actual,
    uint32_t n, bool compatible, struct family *f)
{
	memset(f, 0, offsetof(struct family, seen));
	for (uint32_t i = 0; i < n; i++) {
		const struct pseudo *p = pseudo_of(declared[i]);

		if (!p || p->compatible != compatible)
			continue;
		f->nonarray |= p->role == NONARRAY;
		f->is_enum |= p->role == ENUM;
		if (actual[i] != EX_UNKNOWN && !note(a, f, p->role, actual[i]))
			return false;
	}
	return settle(a, f, compatible);
}

bool
ex_polymorphic_fits(struct arena *a, const uint32_t *declared,
    const uint32_t *actual, uint32_t n)
{
	struct family f;

	return deduce(a, declared, actual, n, false, &f) &&
	       deduce(a, declared, actual, n, true, &f);
}

/* The type that plays a role; 0 if there is none. */
static uint32_t
in_role(const struct family *f, enum role role)
{
	return role == ARRAY        ? ex_type_array(f->elem)
	       : role == RANGE      ? f->range
	       : role == MULTIRANGE ? ex_range_multirange(f->range)
				    : f->elem;
}

bool
ex_polymorphic_check(const struct expr *call)
{
	uint32_t declared[EX_CALL_ARGS_MAX], actual[EX_CALL_ARGS_MAX], n = 0;
	const struct pseudo *ret = pseudo_of(call->u.func->ret);
	struct family f;

	for (uint32_t i = 0; i < call->n_args; i++) {
		if (!pseudo_of(ex_func_arg(call->u.func, i)))
			continue;
		if (n == EX_CALL_ARGS_MAX || call->args[i]->type == EX_UNKNOWN)
			return false;
		declared[n] = ex_func_arg(call->u.func, i);
		actual[n++] = call->args[i]->type;
	}
	for (int compatible = 0; compatible < 2; compatible++)
		if (!deduce(NULL, declared, actual, n, compatible, &f) ||
		    (ret && ret->compatible == compatible &&
			in_role(&f, ret->role) != call->type))
			return false;
	return true;
}

/* Replaces *type if it is a pseudo-type of the family. */
static struct err *
substitute(
    struct arena *a, const struct family *f, bool compatible, uint32_t *type)
{
	const struct pseudo *p = pseudo_of(*type);

	if (!p || p->compatible != compatible)
		return NULL;
	if (!f->elem)
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "could not determine polymorphic type because input has "
		    "type unknown");
	if (p->role == ARRAY)
		return ex_array_type_of(a, f->elem, type);
	*type = in_role(f, p->role);
	if (*type)
		return NULL;
	return ERR(a, ERRCODE_DATATYPE_MISMATCH,
	    "could not determine polymorphic type %s because input has type "
	    "unknown",
	    ex_type(p->oid)->name);
}

struct err *
ex_polymorphic_resolve(struct arena *a, uint32_t *declared,
    const uint32_t *actual, uint32_t n, uint32_t *ret)
{
	struct family f;

	for (int compatible = 0; compatible < 2; compatible++) {
		if (!deduce(a, declared, actual, n, compatible, &f))
			return ERR(a, ERRCODE_DATATYPE_MISMATCH,
			    "arguments of polymorphic types are not all alike");
		for (uint32_t i = 0; i < n; i++)
			TRY(substitute(a, &f, compatible, &declared[i]));
		TRY(substitute(a, &f, compatible, ret));
	}
	for (uint32_t i = 0; i < n; i++)
		if (ex_type_passes_as(actual[i], declared[i]))
			declared[i] = actual[i];
	return NULL;
}

/* ---- the entries ---- */

struct err *
ex_pseudo_recv(
    struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	(void)bytes;
	(void)typmod;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "cannot accept a value of type %s", ex_type(out->type)->name);
}

struct err *
ex_pseudo_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	(void)env;
	return ex_pseudo_recv(a, text, typmod, out);
}

#define PSEUDO(oid_, name_, len_)                                              \
	&(const struct ex_type)                                                \
	{                                                                      \
		.oid = oid_, .name = name_, .sql_name = name_, .len = len_,    \
		.category = 'P', .in = ex_pseudo_in, .out = ex_out_bytes,      \
		.recv = ex_pseudo_recv, .send = ex_send_bytes                  \
	}

static const struct ex_type *const types[] = {
    &ex_type_def_anyarray,
    PSEUDO(EX_ANY, "any", 4),
    PSEUDO(EX_ANYELEMENT, "anyelement", 4),
    PSEUDO(EX_ANYNONARRAY, "anynonarray", 4),
    PSEUDO(EX_ANYENUM, "anyenum", 4),
    PSEUDO(EX_ANYRANGE, "anyrange", -1),
    PSEUDO(EX_ANYMULTIRANGE, "anymultirange", -1),
    PSEUDO(EX_ANYCOMPATIBLE, "anycompatible", 4),
    PSEUDO(EX_ANYCOMPATIBLEARRAY, "anycompatiblearray", -1),
    PSEUDO(EX_ANYCOMPATIBLENONARRAY, "anycompatiblenonarray", 4),
    PSEUDO(EX_ANYCOMPATIBLERANGE, "anycompatiblerange", -1),
    PSEUDO(EX_ANYCOMPATIBLEMULTIRANGE, "anycompatiblemultirange", -1),
};
const struct ex_funcs ex_funcs_polymorphic = {EX_WITH(types)};
