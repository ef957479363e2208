#include "sql/constraint/opclass.h"

#include <pthread.h>

#include "expr/extension/extension.h"
#include "expr/inverted/opclass.h"
#include "expr/scalar/oid.h"
#include "expr/scalar/system_types.h"
#include "expr/type.h"
#include "expr/user_type.h"
#include "sql/ast/ast_query.h"

enum method_oid {
	BTREE = 403,
	HASH = 405,
	GIST = 783,
	GIN = 2742,
	BRIN = 3580,
	SPGIST = 4000,
	SEARCH = 9000 /* not in PostgreSQL */
};

static const struct sql_index_method methods[] = {
    {BTREE, "btree", .ordered = true, .multicolumn = true, .include = true},
    {HASH, "hash", .ordered = false},
    {GIST, "gist", .multicolumn = true, .include = true},
    {GIN, "gin", .multicolumn = true},
    {BRIN, "brin", .multicolumn = true},
    {SPGIST, "spgist", .include = true},
    {SEARCH, "search", .multicolumn = true},
    {EX_HNSW, "hnsw", .extension = "vector"},
    {EX_IVFFLAT, "ivfflat", .extension = "vector"},
};

static const struct sql_opclass classes[] = {
#define OPCLASS(...) {__VA_ARGS__, .extension = NULL},
#include "sql/constraint/opclass.def"
#undef OPCLASS
};
#define N_BUILT_IN (sizeof classes / sizeof *classes)

static struct sql_opclass of_extensions[128];
static size_t n_of_extensions;

static void
list_extensions(void)
{
	const struct ex_extension *x;

	for (size_t i = 0; (x = ex_extension_at(i)); i++)
		for (size_t k = 0; k < x->n_opclasses; k++) {
			const struct ex_opclass *c = &x->opclasses[k];

			ASSERT(n_of_extensions <
			       sizeof of_extensions / sizeof *of_extensions);
			of_extensions[n_of_extensions++] = (struct sql_opclass){
			    c->oid, c->name, c->method, c->type, c->is_default,
			    c->oid, c->name, c->siglen, x};
		}
}

const struct sql_index_method *
sql_index_method(struct str name)
{
	for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
		if (!name.len || str_eq(name, str_c(methods[i].name)))
			return &methods[i];
	return NULL;
}

const struct sql_index_method *
sql_index_method_at(size_t n)
{
	return n < sizeof methods / sizeof *methods ? &methods[n] : NULL;
}

const struct sql_opclass *
sql_opclass_at(size_t n)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	if (n < N_BUILT_IN)
		return &classes[n];
	pthread_once(&once, list_extensions);
	n -= N_BUILT_IN;
	return n < n_of_extensions ? &of_extensions[n] : NULL;
}

/* Whether the class is for the type itself, or for its kind of type. */
static bool
is_for(const struct sql_opclass *c, uint32_t type)
{
	if (c->type == type)
		return true;
	switch (c->type) {
	case EX_ANYARRAY:
		return ex_type_elem(type) || type == EX_INT2VECTOR;
	case EX_ANYENUM:
		return ex_type_kind(type) == EX_KIND_ENUM &&
		       !ex_type_elem(type);
	case EX_ANYRANGE:
		return ex_range_multirange(type) != 0;
	case EX_ANYMULTIRANGE:
		return ex_multirange_range(type) != 0;
	case EX_RECORD:
		return ex_type_is_record(type);
	default:
		return false;
	}
}

/* Whether a value of the type is one of the class's type without conversion. */
static bool
accepts(const struct sql_opclass *c, uint32_t type)
{
	switch (c->type) {
	case EX_TEXT:
	case EX_VARCHAR:
	case EX_BPCHAR:
		return type == c->type ||
		       (ex_is_citext(type) && c->type != EX_BPCHAR) ||
		       type == EX_TEXT || type == EX_VARCHAR;
	case EX_CUBE:
		return type == EX_CUBE || type == EX_EARTH;
	case EX_INET:
		return type == EX_INET || type == EX_CIDR;
	case EX_BIT:
	case EX_VARBIT:
		return type == EX_BIT || type == EX_VARBIT;
	case EX_OID:
		return type == EX_OID || type == EX_INT4 ||
		       ex_is_oid_type(type);
	default:
		return is_for(c, type);
	}
}

const struct sql_opclass *
sql_default_opclass(const struct sql_index_method *m, uint32_t type)
{
	const struct sql_opclass *c, *compatible = NULL;

	for (size_t i = 0; (c = sql_opclass_at(i)); i++) {
		if (c->method != m->oid || !c->is_default)
			continue;
		if (is_for(c, type))
			return c;
		if (accepts(c, type) && c->type != EX_BPCHAR &&
		    c->type != EX_VARCHAR)
			compatible = c;
	}
	return compatible;
}

const struct sql_opclass *
sql_opclass_named(
    const struct sql_index_method *m, struct str name, uint32_t type)
{
	const struct sql_opclass *c, *found = NULL;

	for (size_t i = 0; (c = sql_opclass_at(i)); i++)
		if (c->method == m->oid && str_eq(name, str_c(c->name)) &&
		    (!found || c->type == type))
			found = c;
	return found;
}

static const char *
written(struct arena *a, const struct sql_name *name)
{
	return name->schema ? arena_printf(a, "%s.%s", name->schema, name->name)
			    : name->name;
}

struct err *
sql_no_opclass(struct arena *a, const struct sql_index_method *m,
    const struct sql_name *name, uint32_t type)
{
	if (!name)
		return err_hint(ERR(a, ERRCODE_UNDEFINED_OBJECT,
				    "data type %s has no default operator "
				    "class for access method \"%s\"",
				    ex_type_format(a, type, -1), m->name),
		    "You must specify an operator class for the index or "
		    "define a default operator class for the data type.");
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "operator class \"%s\" does not exist for access method \"%s\"",
	    written(a, name), m->name);
}

struct err *
sql_check_opclass(struct arena *a, const struct sql_index_method *m,
    const struct sql_name *name, uint32_t type, struct str *stored)
{
	const struct sql_opclass *usual = sql_default_opclass(m, type), *c;

	*stored = STR_NONE;
	if (!name)
		return usual ? NULL : sql_no_opclass(a, m, NULL, type);
	c = sql_opclass_named(m, str_c(name->name), type);
	if (!c || (!c->extension && name->schema &&
		      strcmp(name->schema, "pg_catalog") != 0))
		return sql_no_opclass(a, m, name, type);
	if (!accepts(c, type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "operator class \"%s\" does not accept data type %s",
		    written(a, name), ex_type_format(a, type, -1));
	if (c != usual)
		*stored = str_c(c->name);
	return NULL;
}
