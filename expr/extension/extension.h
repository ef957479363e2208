/* The interface of a built-in extension. README.md describes how to add one.
 *
 * Every process has the members of all extensions, under fixed ids, so nodes
 * evaluate them without the catalog. Installing an extension only lets names
 * find its members (sql/bind/extension.h). */
#ifndef EXPR_EXTENSION_EXTENSION_H
#define EXPR_EXTENSION_EXTENSION_H

#include "expr/scalar/ordering.h"
#include "expr/scalar/system_types.h"

struct ex_agg;
struct ex_opclass;

/* The functions behind value[key] and behind an assignment to it. */
struct ex_subscript {
	uint32_t type;
	uint32_t fetch;  /* (value, key) */
	uint32_t assign; /* (value, element, key) */
};

struct ex_extension {
	const char *name, *version, *comment;
	/* The feature level that CREATE EXTENSION needs; 0 stands for level 9.
	 */
	uint32_t level;
	/* An extension whose stored values depend on the locale has a variant,
	 * with members of its own, for the databases that know the case of all
	 * letters, and one for CL_TURKIC_CITEXT. Only the name of the plain one
	 * is shown. */
	const struct ex_extension *utf8_variant, *turkic_variant, *variant_of;
	const char *prerequisite; /* an extension that it needs, or NULL */
	bool always; /* installed in every database, in pg_catalog */
	/* Tables of functions, operators, casts and types (EX_AREA). Functions
	 * and aggregates are named "extension.function". Internal ones are
	 * named "skaidb.function". Each cast is from or to a type of the
	 * extension. */
	const struct ex_funcs *const *areas;
	size_t n_areas;
	const struct ex_agg *aggs;
	size_t n_aggs;
	const struct ex_opclass *opclasses;
	size_t n_opclasses;
	const struct ex_subscript *subscripts;
	size_t n_subscripts;
	/* Functions that only PostgreSQL's extension has. A call gets 0A000. */
	const char *const *unsupported;
	size_t n_unsupported;
};
#define EX_EXTENSION(id, ...)                                                  \
	extern const struct ex_extension ex_extension_##id;                    \
	const struct ex_extension ex_extension_##id = {__VA_ARGS__}

/* The OID of a type, which is stored. The next number is that of its array
 * type, and the four after that are the ids of its I/O functions. */
#define EX_EXTENSION_TYPE(n)   (2900000u + 10u * (n))
#define EX_EXTENSION_TYPES_MAX 32u
#define EX_CITEXT              EX_EXTENSION_TYPE(0)
#define EX_HSTORE              EX_EXTENSION_TYPE(1)
#define EX_LTREE               EX_EXTENSION_TYPE(2)
#define EX_LQUERY              EX_EXTENSION_TYPE(3)
#define EX_LTXTQUERY           EX_EXTENSION_TYPE(4)
#define EX_QUERY_INT           EX_EXTENSION_TYPE(8)
#define EX_CUBE                EX_EXTENSION_TYPE(9)
#define EX_EARTH               EX_EXTENSION_TYPE(10)
#define EX_GEOMETRY            EX_EXTENSION_TYPE(11)
#define EX_GEOGRAPHY           EX_EXTENSION_TYPE(12)
#define EX_BOX2D               EX_EXTENSION_TYPE(13)
#define EX_BOX3D               EX_EXTENSION_TYPE(14)
#define EX_SPHEROID            EX_EXTENSION_TYPE(15)
#define EX_GEOMETRY_DUMP       EX_EXTENSION_TYPE(16)
#define EX_VECTOR              EX_EXTENSION_TYPE(20)
#define EX_HALFVEC             EX_EXTENSION_TYPE(21)
#define EX_SPARSEVEC           EX_EXTENSION_TYPE(22)
#define EX_CITEXT_TURKIC       EX_EXTENSION_TYPE(30)
#define EX_CITEXT_UTF8         EX_EXTENSION_TYPE(31)
enum { EX_IO_IN = 2, EX_IO_OUT, EX_IO_RECV, EX_IO_SEND };

/* The OID of a cast is this plus its position in ex_cast_at. */
#define EX_EXTENSION_CAST_BASE 2950000u

/* Whether the OID is that of an extension's type or of an array of one. */
static inline bool
ex_is_extension_type(uint32_t oid)
{
	return oid >= EX_EXTENSION_TYPE(0) &&
	       oid < EX_EXTENSION_TYPE(EX_EXTENSION_TYPES_MAX);
}

static inline bool
ex_is_citext(uint32_t oid)
{
	return oid == EX_CITEXT || oid == EX_CITEXT_UTF8 ||
	       oid == EX_CITEXT_TURKIC;
}

/* The name in SQL and in the catalog. */
static inline const char *
ex_extension_label(const struct ex_extension *x)
{
	return (x->variant_of ? x->variant_of : x)->name;
}

/* The table lines of the I/O functions, which every type needs because drivers
 * choose their codecs by these names: EX_TYPE_IO("ltree.ltree_", EX_LTREE). */
EX_BODY(ex_io_input);
EX_BODY(ex_io_output);
#define EX_TYPE_IO(stem, t)                                                    \
	FN((t) + EX_IO_IN, stem "in", ex_io_input, t, EX_CSTRING),             \
	    FN((t) + EX_IO_OUT, stem "out", ex_io_output, EX_CSTRING, t),      \
	    FN((t) + EX_IO_RECV, stem "recv", ex_io_input, t, EX_INTERNAL),    \
	    FN((t) + EX_IO_SEND, stem "send", ex_io_output, EX_BYTEA, t)

/* Each returns NULL if there is no such extension. */
const struct ex_extension *ex_extension_at(size_t n);
const struct ex_extension *ex_extension_named(struct str name);
/* By the full name of a function or aggregate. */
const struct ex_extension *ex_extension_of_name(const char *name);
const struct ex_extension *ex_extension_of_type(uint32_t oid);
const struct ex_extension *ex_extension_of_op(const struct ex_op *op);
const struct ex_extension *ex_extension_of_cast(const struct ex_cast *cast);

/* Lets names find a member that is in no area (ex_func_register). */
void ex_extension_add_member(const char *name);
/* Returns the name of a function or aggregate without its extension. */
const char *ex_member_name(const char *name);
/* Returns the next extension that may have a function, aggregate or type of
 * this name, or NULL. *at starts at 0. It is fast when there is none. */
const struct ex_extension *ex_extension_next_with(struct str name, size_t *at);
/* Returns the OID of the type or array type (_name) of x, or 0. */
uint32_t ex_extension_type_named(const struct ex_extension *x, struct str name);
/* Returns NULL unless the type is point, or an extension's that takes
 * subscripts. */
const struct ex_subscript *ex_subscript_of(uint32_t type);
/* The n-th area and the n-th aggregate of all extensions; NULL past the end. */
const struct ex_funcs *ex_extension_area_at(size_t n);
const struct ex_agg *ex_extension_agg_at(size_t n);

#endif
