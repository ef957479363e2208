/* Rewrites a definition of the backup with the ids of the cluster. Every field
 * of cluster/catalog.h that holds an id, an OID or a value is handled here,
 * except for roles (roles.c), placements and partition bounds (create.c). */
#include "cluster/definition.h"
#include "cluster/extension_member.h"
#include "cluster/needs.h"
#include "cluster/options.h"
#include "cluster/publication.h"
#include "expr/scalar/reg.h"
#include "gateway/commands/restore/plan.h"
#include "gateway/system/objects.h"
#include "sql/routine/aggregate.h"

/* ---- parts ---- */

static void
define_references(
    struct gw_restore *r, const struct cl_reference *list, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		struct cl_reference *x =
		    GW_MUTABLE(struct cl_reference, &list[i]);

		if (x->kind == CL_CONSTANT) {
			x->id = gw_restore_reg(r, x->schema, x->id);
			continue;
		}
		if (cl_reference_is_label(x))
			x->qualifier = gw_restore_rank(r, x->id, x->qualifier);
		if (x->kind == CL_TYPE)
			x->id = gw_restore_type(r, x->id);
		else if (cl_kinds[x->kind].is_relation &&
			 !cl_find(r->source, x->kind, x->id))
			x->id =
			    gw_restore_oid(r, x->id); /* a trigger's table */
		else
			x->id = gw_restore_id(r, x->kind, x->id);
		x->schema = gw_restore_id(r, CL_SCHEMA, x->schema);
	}
}

static void
define_sql(struct gw_restore *r, const struct cl_stored_sql *sql)
{
	if (sql)
		define_references(r, sql->references, sql->n_references);
}

static struct str
define_default(struct gw_restore *r, struct arena *a, struct str text)
{
	size_t at = 0, from, done = 0;
	struct buf b;

	buf_init(&b, a);
	for (uint32_t oid; (oid = cl_default_next_oid(text, &at, &from));
	     done = at)
		buf_printf(&b, "%.*s'%u'::regclass", (int)(from - done),
		    text.p + done, gw_restore_oid(r, oid));
	if (!done)
		return text;
	buf_str(&b, str_skip(text, done));
	return buf_view(&b);
}

static void
define_collation(struct gw_restore *r, uint32_t *number)
{
	uint32_t id = cl_collation_id(*number);

	if (id)
		*number = *number - id + gw_restore_id(r, CL_COLLATION, id);
}

static void
define_column(struct gw_restore *r, struct arena *a, struct cl_column *c)
{
	/* Only a row that is copied as it is stored may lack the column. */
	if (!r->input || c->flags & CL_COL_DROPPED || !gw_restore_keeps(r, c))
		c->missing = STR_NONE;
	c->layouts = STR_NONE; /* no record is copied as it is stored */
	c->type = gw_restore_type(r, c->type);
	define_collation(r, &c->collation);
	c->domain = gw_restore_type(r, c->domain);
	c->default_sql = define_default(r, a, c->default_sql);
	define_references(r, c->default_types, c->n_default_types);
	define_sql(r, c->generated);
}

static struct err *
define_keys(struct gw_restore *r, struct arena *a, struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++) {
		struct cl_index_column *c =
		    GW_MUTABLE(struct cl_index_column, &x->columns[i]);

		c->type = gw_restore_type(r, c->type);
		define_collation(r, &c->collation);
		TRY(gw_restore_expr(r, a, &c->expr));
	}
	define_references(r, x->references, x->n_references);
	return gw_restore_expr(r, a, &x->where);
}

/* For links that end if their target is not copied. */
static uint32_t
copy_id(struct gw_restore *r, const struct cl_object *o)
{
	return o ? gw_restore_item(r, o)->id : 0;
}

/* ---- kinds ---- */

static void
define_table(struct gw_restore *r, struct cl_table *t)
{
	uint32_t *parents = NEW_N(r->arena, uint32_t, t->n_parents + 1);

	t->database = gw_restore_id(r, CL_DATABASE, t->database);
	t->version = 1;
	t->goes_to = t->row_type = t->generation = 0;
	t->replica_index = gw_restore_oid(r, t->replica_index);
	t->cluster_index = gw_restore_oid(r, t->cluster_index);
	t->partitioning.parent = gw_restore_oid(r, t->partitioning.parent);
	for (uint32_t i = 0; i < t->n_parents; i++)
		parents[i] = gw_restore_oid(r, t->parents[i]);
	t->parents = parents;
	define_sql(r, t->partitioning.key);
	define_sql(r, t->query);
}

static struct err *
define_index(struct gw_restore *r, struct arena *a, struct cl_index *x)
{
	x->table = gw_restore_id(r, CL_TABLE, x->table);
	x->inherited_from = gw_restore_oid(r, x->inherited_from);
	x->version = 0;
	x->entries_supplied = false;
	return define_keys(r, a, x);
}

static void
define_foreign(struct gw_restore *r, struct cl_foreign *f)
{
	f->parent = gw_restore_id(r, CL_TABLE, f->parent);
	f->key = gw_restore_id(r, CL_INDEX, f->key);
	f->index = copy_id(r, cl_find(r->source, CL_INDEX, f->index));
	if (f->inherited_from)
		f->inherited_from =
		    copy_id(r, gw_foreign_by_oid(r->source, f->inherited_from));
}

static void
define_aggregate(struct gw_restore *r, struct arena *a, struct cl_routine *f)
{
	static const char *const options[] = {"stype", "mstype", "sfunc",
	    "msfunc", "minvfunc", "finalfunc", "mfinalfunc", "combinefunc"};

	for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
		uint32_t oid = sql_aggregate_number(f, options[i]);

		if (!oid)
			continue;
		oid = strstr(options[i], "type")
			  ? gw_restore_type(r, oid)
			  : gw_restore_id(r, CL_ROUTINE, oid);
		f->options = cl_options_set(a, f->options, str_c(options[i]),
		    str_c(arena_printf(a, "%u", oid)));
	}
}

static void
define_routine(struct gw_restore *r, struct arena *a, struct cl_routine *f)
{
	for (uint32_t i = 0; i < f->n_args; i++) {
		struct cl_routine_arg *arg =
		    GW_MUTABLE(struct cl_routine_arg, &f->args[i]);

		arg->type = gw_restore_type(r, arg->type);
		define_sql(r, arg->default_value);
	}
	f->returns = gw_restore_type(r, f->returns);
	define_sql(r, &f->body);
	define_aggregate(r, a, f);
	cl_routine_sign(a, f);
}

static void
define_trigger(struct gw_restore *r, struct cl_trigger *t)
{
	t->routine = gw_restore_id(r, CL_ROUTINE, t->routine);
	t->referenced = gw_restore_oid(r, t->referenced);
	t->inherited_from = gw_restore_id(r, CL_TRIGGER, t->inherited_from);
	t->extension = gw_restore_id(r, CL_EXTENSION, t->extension);
	define_sql(r, t->when);
}

static void
define_callee(struct gw_restore *r, struct cl_callee *f)
{
	f->routine = gw_restore_id(r, CL_ROUTINE, f->routine);
	f->extension = gw_restore_id(r, CL_EXTENSION, f->extension);
}

static uint32_t
linked_operator(struct gw_restore *r, uint32_t oid)
{
	const struct cl_object *o = cl_find(r->source, CL_OPERATOR, oid);

	return !o && oid > EX_OPERATOR_BASE ? oid : copy_id(r, o);
}

static void
define_operator(struct gw_restore *r, struct arena *a, struct cl_operator *op)
{
	for (int i = 0; i < 2; i++)
		op->args[i] = gw_restore_type(r, op->args[i]);
	op->result = gw_restore_type(r, op->result);
	op->commutator = linked_operator(r, op->commutator);
	op->negator = linked_operator(r, op->negator);
	define_callee(r, &op->function);
	cl_operator_sign(a, op);
}

static void
define_cast(struct gw_restore *r, struct arena *a, struct cl_cast *k)
{
	k->source = gw_restore_type(r, k->source);
	k->target = gw_restore_type(r, k->target);
	define_callee(r, &k->function);
	cl_cast_sign(a, k);
}

static void
define_ts_config(struct gw_restore *r, struct cl_ts_config *c)
{
	struct cl_ts_mapping *m = GW_MUTABLE(struct cl_ts_mapping, c->mappings);

	c->extension = gw_restore_id(r, CL_EXTENSION, c->extension);
	for (uint32_t i = 0; i < c->n_mappings; i++)
		m[i].dictionary =
		    gw_restore_id(r, CL_TS_DICTIONARY, m[i].dictionary);
}

static void
define_extension_ids(struct gw_restore *r, const uint32_t *ids, uint32_t n)
{
	for (; n; n--, ids++)
		*GW_MUTABLE(uint32_t, ids) =
		    gw_restore_id(r, CL_EXTENSION, *ids);
}

static void
define_extension(struct gw_restore *r, struct arena *a, struct cl_extension *x)
{
	struct cl_initial_acl entry;
	struct buf config, acls;
	struct str condition;
	uint32_t oid;

	x->schema = gw_restore_id(r, CL_SCHEMA, x->schema);
	define_extension_ids(r, &x->prerequisite, 1);
	define_extension_ids(r, x->required, x->n_required);
	define_extension_ids(r, x->unmovable, x->n_unmovable);
	buf_init(&config, a);
	while (cl_config_next(&x->config, &oid, &condition))
		if ((oid = copy_id(r, cl_relation_by_oid(r->source, oid))))
			cl_config_append(&config, oid, condition);
	x->config = buf_view(&config);
	buf_init(&acls, a);
	for (size_t at = 0;
	     cl_initial_acl_next(x->initial_acls, &at, &entry);) {
		entry.oid =
		    copy_id(r, cl_initial_acl_object(r->source, &entry));
		if (entry.oid)
			cl_initial_acl_append(&acls, &entry);
	}
	x->initial_acls = buf_view(&acls);
}

static void
define_entry(struct gw_restore *r, struct arena *a, enum cl_kind kind,
    struct cl_publication_entry *e)
{
	e->target = kind == CL_PUBLICATION_TABLE
			? gw_restore_oid(r, e->target)
			: gw_restore_id(r, CL_SCHEMA, e->target);
	define_sql(r, e->filter);
	cl_publication_sign(a, e);
}

static struct err *
define_by_kind(struct gw_restore *r, struct arena *a, struct cl_object *o)
{
	switch (o->kind) {
	case CL_DATABASE:
	case CL_SCHEMA:
	case CL_COLLATION:
		break;
	case CL_TS_CONFIG:
		define_ts_config(r, &o->u.ts_config);
		break;
	case CL_TS_DICTIONARY:
		o->u.ts_dictionary.extension = gw_restore_id(
		    r, CL_EXTENSION, o->u.ts_dictionary.extension);
		break;
	case CL_TABLE:
		define_table(r, &o->u.table);
		break;
	case CL_INDEX:
		return define_index(r, a, &o->u.index);
	case CL_SEQUENCE:
		o->u.sequence.table =
		    gw_restore_id(r, CL_TABLE, o->u.sequence.table);
		break;
	case CL_FOREIGN:
		define_foreign(r, &o->u.foreign);
		break;
	case CL_VIEW:
		define_sql(r, &o->u.view.definition);
		break;
	case CL_TYPE:
		define_column(r, a, &o->u.type.base);
		o->u.type.subtype_diff =
		    gw_restore_id(r, CL_ROUTINE, o->u.type.subtype_diff);
		break;
	case CL_EXTENSION:
		define_extension(r, a, &o->u.extension);
		break;
	case CL_ROUTINE:
		define_routine(r, a, &o->u.routine);
		break;
	case CL_TRIGGER:
		define_trigger(r, &o->u.trigger);
		break;
	case CL_OPERATOR:
		define_operator(r, a, &o->u.op);
		break;
	case CL_CAST:
		define_cast(r, a, &o->u.cast);
		break;
	case CL_EVENT_TRIGGER:
		o->u.event_trigger.routine =
		    gw_restore_id(r, CL_ROUTINE, o->u.event_trigger.routine);
		break;
	case CL_POLICY:
		define_sql(r, o->u.policy.visible);
		define_sql(r, o->u.policy.check);
		break;
	case CL_RULE:
		define_sql(r, &o->u.rule.definition);
		break;
	case CL_PUBLICATION:
		break;
	case CL_PUBLICATION_TABLE:
	case CL_PUBLICATION_SCHEMA:
		define_entry(r, a, o->kind, &o->u.entry);
		break;
	case CL_STATISTICS:
		o->u.statistics.table =
		    gw_restore_oid(r, o->u.statistics.table);
		return define_keys(r, a, &o->u.statistics.keys);
	default:
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "restoring a %s is not supported", cl_kind_name(o->kind));
	}
	return NULL;
}

static uint32_t
parent_of(struct gw_restore *r, const struct gw_restore_item *item)
{
	const struct cl_kind_info *kind = &cl_kinds[item->def.kind];
	uint32_t parent = cl_object_parent_id(&item->def);

	if (kind->attached)
		return gw_restore_oid(r, parent);
	if (kind->parent == CL_SCHEMA && item->requested && r->schema)
		return r->schema;
	return gw_restore_id(r, kind->parent, parent);
}

struct err *
gw_restore_define(struct gw_restore *r, struct arena *a,
    const struct gw_restore_item *item, struct cl_object *out)
{
	const struct cl_column *columns;
	const struct cl_check *checks;
	struct buf b;
	uint32_t n;

	buf_init(&b, a);
	cl_object_encode(&b, &item->def);
	*out = (struct cl_object){0};
	TRY(cl_object_decode(a, item->def.kind, item->id, buf_view(&b), out));
	if (cl_kinds[out->kind].parent_at)
		CL_FIELD(uint32_t, out, parent_at) = parent_of(r, item);
	out->extension = gw_restore_id(r, CL_EXTENSION, out->extension);
	if (cl_kinds[out->kind].oid_at)
		CL_FIELD(uint32_t, out, oid_at) = 0;
	for (columns = cl_object_columns(out, &n); n; n--)
		define_column(r, a, GW_MUTABLE(struct cl_column, columns++));
	for (checks = cl_object_checks(out, &n); n; n--)
		define_sql(r, &checks++->condition);
	return define_by_kind(r, a, out);
}
