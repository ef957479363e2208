#include "expr/new_names.h"

#include "cluster/catalog_kind.h"
#include "cluster/options.h"
#include "cluster/settings.h"
#include "expr/name_settings.h"
#include "expr/op.h"
#include "expr/upgrade/convert.h"
#include "expr/xml/xml.h"

#define NO_POSTGRES UINT32_MAX
#define ENTRY(kind_, postgres_, level_, names_, ...)                           \
	{.kind = (kind_),                                                      \
	    .postgres = (postgres_),                                           \
	    .level = (level_),                                                 \
	    .names = (names_),                                                 \
	    __VA_ARGS__},
#define ROUTINES(v, l, names) ENTRY(EX_NAME_OF_ROUTINE, v, l, names, .id = 0)
#define TYPES(v, l, names)    ENTRY(EX_NAME_OF_TYPE, v, l, names, .id = 0)
#define OVERLOAD(v, l, name, id_)                                              \
	ENTRY(EX_NAME_OF_ROUTINE, v, l, name, .id = id_)
#define OPERATOR(v, l, name, id_)                                              \
	ENTRY(EX_NAME_OF_OPERATOR, v, l, name, .id = id_)
#define IMPLIED(v, l, names, ...)                                              \
	ENTRY(EX_NAME_IMPLIED, v, l, names,                                    \
	    .n_args = sizeof(uint32_t[]){__VA_ARGS__} / sizeof(uint32_t),      \
	    .args = {__VA_ARGS__})
static const struct ex_new_name table[] = {
#include "expr/new_names.def"
};
#define TABLE_END (table + sizeof table / sizeof *table)

/* Spaces and commas separate the names. */
static bool
is_listed(struct str list, struct str name)
{
	size_t start = 0;

	for (size_t i = 0; name.len && i <= list.len; i++) {
		if (i < list.len && list.p[i] != ' ' && list.p[i] != ',')
			continue;
		if (str_eq(str_of(list.p + start, i - start), name))
			return true;
		start = i + 1;
	}
	return false;
}

/* An array type shares the entry and the listed name of its elements. */
static struct str
listed_form(enum ex_name_kind kind, struct str name)
{
	return str_skip(
	    name, kind == EX_NAME_OF_TYPE && str_has_prefix(name, STR("_")));
}

const struct ex_new_name *
ex_new_name(enum ex_name_kind kind, struct str name, uint32_t id)
{
	name = listed_form(kind, name);
	for (const struct ex_new_name *x = table; x < TABLE_END; x++)
		if (x->kind == kind && (!x->id || x->id == id) &&
		    is_listed(str_c(x->names), name))
			return x;
	return NULL;
}

/* ---- the list of a database ---- */

static struct str
list_of(const struct cl_database *db)
{
	struct str settings = db->settings, name, value;

	while (cl_options_next(&settings, &name, &value))
		if (str_eq(name, STR(EX_OVERRIDABLE_NAMES)))
			return value;
	return STR("");
}

struct str
ex_overridable_names(const struct cl_catalog *c, uint32_t database)
{
	const struct cl_object *o = cl_find(c, CL_DATABASE, database);

	return o ? list_of(&o->u.database) : STR("");
}

bool
ex_keeps_names(const struct cl_catalog *c)
{
	struct str settings = cl_stored_settings(c), name, value;
	struct arena *a = arena_new(NULL, "setting");
	bool keeps = true;
	struct val on;

	while (cl_options_next(&settings, &name, &value))
		if (str_eq(name, STR(EX_KEPT_NAMES)) &&
		    !ex_in(a, &ex_env_default, EX_BOOL, -1, value, &on))
			keeps = on.u.b;
	arena_free(a);
	return keeps;
}

bool
ex_is_overridable(const struct cl_catalog *c, uint32_t database,
    const struct ex_new_name *x, struct str name)
{
	return x->level &&
	       ((ex_converted_level(c) < x->level && ex_keeps_names(c)) ||
		   is_listed(ex_overridable_names(c, database),
		       listed_form(x->kind, name)));
}

bool
ex_make_overridable(struct arena *a, struct cl_database *db, struct str name)
{
	const struct str list = list_of(db);

	if (is_listed(list, name))
		return false;
	db->settings =
	    cl_options_set(a, db->settings, STR(EX_OVERRIDABLE_NAMES),
		str_c(arena_printf(a, "%.*s%s%.*s", STR_FMT(list),
		    list.len ? ", " : "", STR_FMT(name))));
	return true;
}

/* ---- users' objects ---- */

static bool
has_implied_types(const struct cl_object *o, const struct ex_new_name *x)
{
	const struct cl_routine *r = &o->u.routine;
	uint32_t n = 0;

	if (o->kind == CL_OPERATOR)
		return !memcmp(o->u.op.args, x->args, sizeof o->u.op.args);
	for (uint32_t i = 0; i < r->n_args; i++)
		if (cl_arg_is_input(&r->args[i]) &&
		    (n == x->n_args || r->args[i].type != x->args[n++]))
			return false;
	return n == x->n_args;
}

/* A routine can take calls whatever its types are. An operator needs those of
 * the built-in. */
bool
ex_competes(const struct cl_object *o, const struct ex_new_name *x)
{
	const struct ex_op *op;

	if (o->kind != CL_ROUTINE && o->kind != CL_OPERATOR)
		return x->kind == EX_NAME_OF_TYPE;
	if (x->kind == EX_NAME_IMPLIED)
		return has_implied_types(o, x);
	if (o->kind == CL_ROUTINE)
		return x->kind == EX_NAME_OF_ROUTINE;
	op = ex_op_exact(o->u.op.name, o->u.op.args[0], o->u.op.args[1]);
	return x->kind == EX_NAME_OF_OPERATOR && op && op->func == x->id;
}

struct str
ex_contested_name(const struct cl_object *o, uint32_t from, uint32_t to)
{
	const struct str name = o->kind == CL_ROUTINE    ? o->u.routine.name
				: o->kind == CL_OPERATOR ? o->u.op.name
							 : cl_object_label(o);

	for (const struct ex_new_name *x = table; x < TABLE_END; x++)
		if (x->level > from && x->level <= to &&
		    is_listed(str_c(x->names), listed_form(x->kind, name)) &&
		    ex_competes(o, x))
			return listed_form(x->kind, name);
	return STR("");
}
