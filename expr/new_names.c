#include "expr/new_names.h"

#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/options.h"
#include "cluster/roles.h"
#include "cluster/settings.h"
#include "expr/name_settings.h"
#include "expr/op.h"
#include "expr/xml/xml.h"
#include "upgrade/catalog/convert.h"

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

static struct str
name_of(const struct cl_object *o)
{
	return o->kind == CL_ROUTINE    ? o->u.routine.name
	       : o->kind == CL_OPERATOR ? o->u.op.name
					: cl_object_label(o);
}

static const struct ex_new_name *
contested_entry(const struct cl_object *o, uint32_t from, uint32_t to)
{
	for (const struct ex_new_name *x = table; x < TABLE_END; x++)
		if (x->level > from && x->level <= to &&
		    is_listed(
			str_c(x->names), listed_form(x->kind, name_of(o))) &&
		    ex_competes(o, x))
			return x;
	return NULL;
}

const struct ex_new_name *
ex_contested_entry(const struct cl_object *o)
{
	return contested_entry(o, 0, UINT32_MAX);
}

struct str
ex_contested_name(const struct cl_object *o, uint32_t from, uint32_t to)
{
	const struct ex_new_name *x = contested_entry(o, from, to);

	return x ? listed_form(x->kind, name_of(o)) : STR("");
}

/* ---- routines of earlier releases ---- */

bool
ex_has_former_names(const struct cl_catalog *c, const struct cl_routine *r)
{
	struct str options = r->options, name, value;

	while (cl_options_next(&options, &name, &value))
		if (str_eq(name, STR(EX_ROUTINE_FORMER_NAMES)))
			return true;
	return ex_converted_level(c) < CL_FEATURE_OVERRIDABLE_NAMES;
}

/* Below this level, the objects of every role hid the built-in. */
static uint32_t
former_level(const struct ex_new_name *x)
{
	return x->kind == EX_NAME_IMPLIED ? CL_FEATURE_CONVERSION
					  : CL_FEATURE_GEOMETRY;
}

/* It precedes the name in cl_role.kept_names. */
static struct str
prefix_of(const struct ex_new_name *x)
{
	return x->kind == EX_NAME_IMPLIED ? STR("reserved ") : STR("");
}

static bool
is_noted(const struct cl_role *r, const struct ex_new_name *x, struct str name)
{
	const struct str prefix = prefix_of(x);
	struct cur in = cur_of(r->kept_names);

	while (cur_ok(&in) && in.left) {
		const struct str kept = cur_lenstr(&in);

		if (str_has_prefix(kept, prefix) &&
		    str_eq(listed_form(x->kind, str_skip(kept, prefix.len)),
			listed_form(x->kind, name)))
			return true;
	}
	return false;
}

bool
ex_role_had_name(const struct cl_catalog *c, uint32_t role,
    const struct ex_new_name *x, struct str name)
{
	const struct cl_role *r = cl_catalog_role(c, role);

	return (ex_converted_level(c) < former_level(x) ||
		   (r && is_noted(r, x, name))) &&
	       ex_keeps_names(c);
}

bool
ex_note_name(struct arena *a, struct cl_role *owner, const struct cl_object *o,
    uint32_t from, uint32_t to)
{
	const struct ex_new_name *x =
	    contested_entry(o, from, CL_FEATURE_OVERRIDABLE_NAMES);
	struct buf names;

	if (!x || from >= former_level(x) || to < former_level(x) ||
	    is_noted(owner, x, name_of(o)))
		return false;
	buf_init(&names, a);
	buf_str(&names, owner->kept_names);
	buf_lenstr(&names, str_c(arena_printf(a, "%.*s%.*s",
			       STR_FMT(prefix_of(x)), STR_FMT(name_of(o)))));
	owner->kept_names = buf_view(&names);
	return true;
}
