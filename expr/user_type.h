/* Types that users define.
 *
 * The OID of such a type says what kind of type it is, so ex_type() finds its
 * entry without the catalog.  Copying, comparing and encoding a value need
 * nothing more.  Names, fields and labels come from a hook that only gateways
 * have.
 *
 *   bits 28-30  kind    bit 27  the array type    bits 0-26  catalog id
 *
 * A domain has an OID, but values and expressions always have its base type. */
#ifndef EXPR_USER_TYPE_H
#define EXPR_USER_TYPE_H

#include "expr/val.h"

struct ex_outline;

enum ex_type_kind { /* numbers are stored */
	EX_KIND_BUILTIN = 0,
	EX_KIND_ENUM = 1,
	EX_KIND_COMPOSITE = 2,
	EX_KIND_TABLE_ROW = 3,
	EX_KIND_RANGE = 4,
	EX_KIND_MULTIRANGE = 5, /* has the id of its range type */
	EX_KIND_DOMAIN = 6,
	EX_KINDS = 16
};

#define EX_USER_ID_MAX         0x07ffffffu
#define EX_USER_ARRAY          0x08000000u
#define EX_USER_TYPE(kind, id) ((uint32_t)(kind) << 28 | (id))

/* The kind of a type, or of the elements of an array type. */
static inline enum ex_type_kind
ex_type_kind(uint32_t oid)
{
	return (enum ex_type_kind)(oid >> 28);
}

static inline uint32_t
ex_user_type_id(uint32_t oid)
{
	return oid & EX_USER_ID_MAX;
}

/* The fields of a record, or the output columns of a function. */
struct ex_field {
	const char *name;
	uint32_t type;
	int32_t typmod;
};
struct ex_shape {
	uint32_t n;
	const struct ex_field *fields;
	const uint32_t *collations; /* of an anonymous record; may be NULL */
};

struct ex_user_type {
	const char *name; /* as format_type() shows it */
	/* A composite or row type: the fields, with their base types, and for
	 * each its domain or 0. `domains` may be NULL. */
	struct ex_shape shape;
	const uint32_t *domains;
	/* A range: its subtype. A domain: its base type. */
	uint32_t base;
	int32_t base_typmod; /* of a range over an exact domain */
	bool nameless;       /* set by the caller: `name` is not needed */
	const void *detail;  /* the hook's own data, such as an enum's labels */
};

struct cl_type;

struct ex_refit;

struct ex_user_types {
	/* Describes a type that is not an array; false if it does not exist.
	 * *out is zero but for `nameless`. What it points to must last as long
	 * as `a`.
	 */
	bool (*describe)(
	    void *arg, struct arena *a, uint32_t oid, struct ex_user_type *out);
	/* Tests a value, which may be NULL, against a domain's constraints. */
	struct err *(*check_domain)(
	    void *arg, struct arena *a, uint32_t domain, struct val v);
	void *arg;
	/* The catalog's entry for an enum, valid until the fiber next waits;
	 * NULL if there is none. With `newest` the hook first asks the cluster
	 * whether its snapshot is current, which waits. */
	const struct cl_type *(*enum_type)(
	    void *arg, uint32_t oid, bool newest);
	/* Reports that a value could not be written for want of its label. */
	void (*label_lost)(void *arg, uint32_t oid);
	/* Whether quote_all_identifiers is on. May be NULL. */
	bool (*quotes_all)(void *arg);
	/* The session's row identity (expr/scalar/tid.h). May be NULL. */
	const struct ex_row_ids *row_ids;
	/* For ex_row_type_inherits. May be NULL. */
	bool (*inherits)(void *arg, uint32_t child, uint32_t ancestor);
	/* Whether CREATE CAST has defined an assignment cast. May be NULL. */
	bool (*has_cast)(void *arg, uint32_t from, uint32_t to);
	/* Applies that cast to *v, which may run a stored function. */
	struct err *(*cast)(void *arg, struct arena *a, struct val *v,
	    uint32_t to, int32_t typmod);
	/* The cluster's feature level (expr/level.h). May be NULL. */
	uint32_t (*level)(void *arg);
	/* The level whose rules values follow. May be NULL. */
	uint32_t (*value_level)(void *arg);
	/* Applies a user's cast function to json, if the type of *v has one.
	 * May be NULL. */
	struct err *(*to_json)(void *arg, struct arena *a, struct val *v);
	/* Sets *out if the running expression may have outdated records
	 * (record/layout.h). It is valid until the fiber waits. May be NULL. */
	void (*to_present)(void *arg, bool for_keys, struct ex_refit *out);
	/* For ex_has_former_rules (input.h). May be NULL. */
	bool (*former_rules)(void *arg);
	/* For ex_outline_of (outline.h). May be NULL. */
	struct ex_outline *(*outline)(void *arg, struct str bytes);
};

/* Sets the hook of the calling fiber (of the thread, outside fibers); NULL
 * removes it. The hook is not an argument because every error message that
 * names a type needs it. */
void ex_user_types_use(const struct ex_user_types *hook);
/* The hook of the calling fiber; NULL if it has none. */
const struct ex_user_types *ex_user_types(void);
/* Whether the calling fiber's session shows every name in quotes. */
bool ex_quotes_all(void);
/* Whether both are row types of tables, and the first table is a partition or
 * an inheritance child of the second, at any depth. */
bool ex_row_type_inherits(uint32_t child, uint32_t ancestor);
/* False without a hook, or if the type does not exist. */
bool ex_user_type(struct arena *a, uint32_t oid, struct ex_user_type *out);
/* As ex_user_type, with 42704 instead of false. */
struct err *ex_user_type_get(
    struct arena *a, uint32_t oid, struct ex_user_type *out);
/* The same without the name, which is costly to qualify. */
struct err *ex_user_type_fields(
    struct arena *a, uint32_t oid, struct ex_user_type *out);
/* Tests v as the value of field i of a composite type. */
struct err *ex_user_field_check(
    struct arena *a, const struct ex_user_type *t, uint32_t i, struct val v);

#endif
