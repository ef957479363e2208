/* A built-in that is added without an entry in expr/new_names.def would take
 * its name from users' existing objects. So the built-ins that lack an entry
 * are counted, and these numbers must never grow. */
#include "expr/new_names.h"

#include "cluster/feature.h"
#include "cluster/level.h"
#include "expr/agg/agg.h"
#include "expr/extension/extension.h"
#include "expr/op.h"
#include "gateway/system/relation.h"
#include "regress/lib/cu.h"
#include "sql/bind/system.h"

/* Names with a dot belong to an extension or to another schema. */
static bool
lacks_entry(enum ex_name_kind kind, const char *name, uint32_t id)
{
	return !strchr(name, '.') &&
	       !str_has_prefix(str_c(name), STR("skaidb_")) &&
	       !ex_new_name(kind, str_c(name), id);
}

static void
new_routines_and_operators_have_entries(void)
{
	unsigned functions = 0, aggregates = 0, operators = 0;
	const struct ex_func *f;
	const struct ex_agg *g;
	const struct ex_op *op;

	for (size_t i = 0; (f = ex_func_at(i)); i++)
		functions += lacks_entry(EX_NAME_OF_ROUTINE, f->name, f->id);
	for (size_t i = 0; (g = ex_agg_at(i)); i++)
		aggregates += lacks_entry(EX_NAME_OF_ROUTINE, g->name, g->id);
	for (size_t i = 0; (op = ex_op_at(i)); i++)
		operators +=
		    !ex_extension_of_op(op) &&
		    lacks_entry(EX_NAME_OF_OPERATOR, op->name, op->func);
	CHECK(functions == 2146);
	CHECK(aggregates == 177);
	CHECK(operators == 730);
}

static void
new_types_and_relations_have_entries(void)
{
	unsigned types = 0, relations = 0;
	const struct gw_system *s;
	const struct ex_type *t;

	for (size_t i = 0; (t = ex_type_at(i)); i++)
		types += !ex_extension_of_type(t->oid) &&
			 lacks_entry(EX_NAME_OF_TYPE, t->name, 0);
	for (size_t i = 0; (s = gw_system_at(i)); i++)
		relations += s->schema == SQL_SCHEMA_CATALOG &&
			     lacks_entry(EX_NAME_OF_TYPE, s->table.name, 0);
	CHECK(types == 163);
	CHECK(relations == 141);
}

static bool
is_of_level_10(const struct ex_func *f)
{
	for (uint32_t i = 0; i < f->n_args; i++)
		if (cl_type_level(f->args[i]) >= CL_FEATURE_GEOMETRY)
			return true;
	return cl_type_level(f->ret) >= CL_FEATURE_GEOMETRY ||
	       cl_function_level(f->id) >= CL_FEATURE_GEOMETRY;
}

/* They have come first for every role, so indexes may hold their results. */
static void
older_routines_have_no_entries(void)
{
	const struct ex_func *f;
	const struct ex_agg *g;

	for (size_t i = 0; (f = ex_func_at(i)); i++)
		if (ex_new_name(EX_NAME_OF_ROUTINE, str_c(f->name), f->id))
			CHECK_STR(is_of_level_10(f) ? "" : f->name, "");
	for (size_t i = 0; (g = ex_agg_at(i)); i++)
		if (ex_new_name(EX_NAME_OF_ROUTINE, str_c(g->name), g->id))
			CHECK(cl_function_level(g->id) >= CL_FEATURE_GEOMETRY);
}

CU_MAIN("new_names",
    {"older_routines_have_no_entries", older_routines_have_no_entries},
    {"new_routines_and_operators_have_entries",
	new_routines_and_operators_have_entries},
    {"new_types_and_relations_have_entries",
	new_types_and_relations_have_entries})
