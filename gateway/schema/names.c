/* The names of relations and constraints: choosing one as PostgreSQL does, and
 * testing whether one is free. */
#include "base/utf8.h"
#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/not_null.h"
#include "sql/bind/user_type.h"

/* table_column_seq, the longer part cut until it fits, never inside a
 * character; without a column table_seq. */
struct str
gw_object_name(
    struct arena *a, struct str table, struct str column, const char *label)
{
	const char *link = column.len ? "_" : "";
	size_t most = GW_NAME_MAX - strlen(label) - strlen(link) - 1;

	while (table.len + column.len > most) {
		struct str *cut = table.len > column.len ? &table : &column;

		*cut = utf8_clip(*cut, cut->len - 1);
	}
	return str_c(arena_printf(
	    a, "%.*s%s%.*s_%s", STR_FMT(table), link, STR_FMT(column), label));
}

struct str
gw_relation_name(struct gw_change *ch, uint32_t schema, struct str table,
    struct str column, const char *label, const struct map *taken)
{
	const char *numbered = label;
	struct str name;

	for (unsigned i = 1;; i++) {
		name = gw_object_name(ch->own, table, column, numbered);
		if (!gw_name_taken(ch, schema, name) &&
		    !(taken && map_get(taken, name)))
			return name;
		numbered = arena_printf(ch->own, "%s%u", label, i);
	}
}

struct str
gw_pkey_order_name(struct gw_change *ch, uint32_t schema, struct str table)
{
	return gw_relation_name(
	    ch, schema, table, STR_NONE, "pkey_order_idx", NULL);
}

/* As long as a name may be. */
struct str
gw_columns_name(struct arena *a, const struct str *parts, uint32_t n)
{
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < n && b.len < GW_NAME_MAX; i++) {
		buf_str(&b, i ? STR("_") : STR(""));
		buf_str(&b, parts[i]);
	}
	return buf_view(&b);
}

/* A primary key has a name, too, though no object of its own. */
static bool
is_key_name(const struct cl_catalog *c, uint32_t schema, struct str name)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each_with_inner_name(c, schema, name, &at)))
		if (o->kind == CL_TABLE && o->u.table.schema == schema &&
		    str_eq(o->u.table.pkey_name, name))
			return true;
	return false;
}

bool
gw_name_taken(struct gw_change *ch, uint32_t schema, struct str name)
{
	return cl_ddl_named(ch->ddl, schema, name) ||
	       is_key_name(ch->catalog, schema, name);
}

struct err *
gw_taken_error(struct gw_change *ch, struct str name)
{
	return ERR(ch->arena, ERRCODE_DUPLICATE_TABLE,
	    "relation \"%.*s\" already exists", STR_FMT(name));
}

struct foreign_name {
	const struct cl_catalog *catalog;
	uint32_t schema;
	struct str name;
	bool found;
};

static void
match_foreign_name(void *arg, const struct cl_object *o)
{
	struct foreign_name *x = arg;
	const struct cl_table *t;

	if (o->kind == CL_FOREIGN && str_eq(o->u.foreign.name, x->name) &&
	    (t = cl_catalog_table(x->catalog, o->u.foreign.table)))
		x->found |= t->schema == x->schema;
}

static bool
is_foreign_key_name(
    const struct cl_catalog *c, uint32_t schema, struct str name)
{
	struct foreign_name x = {c, schema, name, false};

	cl_visit_constraint_name(c, schema, name, match_foreign_name, &x);
	return x.found;
}

struct str
gw_constraint_name(struct gw_change *ch, const struct cl_table *t,
    struct str columns, const char *label)
{
	struct str name = gw_object_name(ch->own, t->name, columns, label);

	for (unsigned i = 1; gw_name_taken(ch, t->schema, name) ||
			     gw_checks_find(t->checks, t->n_checks, name) ||
			     is_foreign_key_name(ch->catalog, t->schema, name);
	     i++)
		name = gw_object_name(ch->own, t->name, columns,
		    arena_printf(ch->own, "%s%u", label, i));
	return name;
}

bool
gw_is_constraint(
    struct gw_change *ch, const struct cl_table *t, struct str name)
{
	const struct cl_object *trigger =
	    cl_find_name(ch->catalog, CL_TRIGGER, cl_table_oid(t), name);
	const struct cl_index *i;
	size_t at = 0;

	if (trigger && trigger->u.trigger.constraint)
		return true;
	while ((i = cl_index_each(ch->catalog, t->id, &at)))
		if (i->constraint && str_eq(i->name, name))
			return true;
	for (uint32_t k = 0; name.len && k < t->n_columns; k++)
		if (cl_column_is_visible(&t->columns[k]) &&
		    str_eq(gw_not_null_detail(&t->columns[k], GW_NOT_NULL_NAME),
			name))
			return true;
	return cl_find_name(ch->catalog, CL_FOREIGN, t->id, name) ||
	       gw_checks_find(t->checks, t->n_checks, name) ||
	       (cl_table_has_key(t) &&
		   (str_eq(t->pkey_name, name) || str_eq(t->pkey_alias, name)));
}

struct err *
gw_constraint_name_free(
    struct gw_change *ch, const struct cl_table *t, struct str name)
{
	if (!gw_is_constraint(ch, t, name))
		return NULL;
	return ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
	    "constraint \"%.*s\" for relation \"%.*s\" already exists",
	    STR_FMT(name), STR_FMT(t->name));
}

struct err *
gw_key_name_free(
    struct gw_change *ch, const struct cl_table *t, struct str name)
{
	return gw_name_taken(ch, t->schema, name)
		   ? gw_taken_error(ch, name)
		   : gw_constraint_name_free(ch, t, name);
}

struct err *
gw_row_type_name_free(struct gw_change *ch, uint32_t schema, struct str name)
{
	uint32_t taken = sql_type_in_schema(ch->catalog, schema, name);

	if (!taken)
		return NULL;
	if (ex_type_kind(taken) == EX_KIND_COMPOSITE)
		return gw_taken_error(ch, name);
	return err_hint(ERR(ch->arena, ERRCODE_DUPLICATE_OBJECT,
			    "type \"%.*s\" already exists", STR_FMT(name)),
	    "A relation has an associated type of the same name, so you must "
	    "use a name that doesn't conflict with any existing type.");
}
