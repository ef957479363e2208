/* pg_class, and what has one row for a relation of one kind: pg_index and
 * pg_sequence. */
#include "expr/record/composite.h"
#include "gateway/schema/table_options.h"
#include "gateway/session/context.h"
#include "gateway/system/acl.h"
#include "gateway/system/dump.h"
#include "gateway/system/functions/sizes.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/pg_catalog/partitions.h"
#include "gateway/system/skaidb/index_status.h"
#include "sql/bind/locale.h"
#include "sql/bind/user_type.h"
#include "sql/constraint/opclass.h"

#define PAGE_BYTES        8192u
#define TABLESPACE_GLOBAL 1664u
#define INDOPTION_DESC    1u
#define INDOPTION_NULLS   2u

/* ---- reloptions ---- */

static struct str
options_of(struct gw_fill *f, const struct gw_pg_class *c)
{
	if (c->kind == 'i')
		return c->index ? c->index->options : c->table->pkey_options;
	if (c->kind == 'v' && c->object)
		return c->object->u.view.options;
	if (!c->table)
		return STR_NONE;
	/* A dump has skaidb's own options in an annotation. */
	return gw_session_dumps(f->session)
		   ? c->table->options
		   : gw_table_options(f->scratch, f->catalog, c->table);
}

/* ---- pg_class ---- */

static uint32_t
attribute_count(const struct gw_pg_class *c)
{
	uint32_t n = 0;

	if (c->system)
		return c->system->table.n_columns;
	if (c->kind == 'i')
		return gw_index_n_columns(c);
	for (uint32_t i = 0; i < c->n_columns; i++)
		n += !(c->columns[i].flags & CL_COL_HIDDEN);
	return c->kind == 'S' ? 3 : n;
}

static uint32_t
row_type_of(const struct gw_pg_class *c)
{
	if (c->system)
		return c->system->row_type;
	if (!c->object)
		return c->oid - EX_COMPOSITE_RELATION;
	return c->kind == 'i' || c->kind == 'S' ? 0 : sql_type_oid(c->object);
}

static uint32_t
method_of(const struct gw_pg_class *c)
{
	if (c->kind == 'i')
		return sql_index_method(c->index ? c->index->method : STR_NONE)
		    ->oid;
	return c->kind == 'r' ? GW_AM_HEAP : 0;
}

/* The index of a table's key is the table itself, and takes no more space. */
static void
set_size(struct gw_fill *f, const struct gw_pg_class *c)
{
	uint64_t rows, bytes;

	if (!gw_wants(f, "relpages") && !gw_wants(f, "reltuples"))
		return;
	gw_relation_estimate(f->session, c->object, &rows, &bytes);
	if (c->kind == 'r' || c->index)
		gw_set_int(f, "relpages",
		    (int64_t)((bytes + PAGE_BYTES - 1) / PAGE_BYTES));
	gw_set_int(f, "reltuples", (int64_t)rows);
}

/* Foreign keys count as triggers: psql lists them only if a table has any. */
static void
describe_table(struct gw_fill *f, const struct cl_table *t)
{
	uint32_t n_checks = t->n_checks;

	for (uint32_t i = 0; f->env->postgres >= 18 && i < t->n_checks; i++)
		n_checks -= t->checks[i].not_null;
	if (gw_wants(f, "relhasindex"))
		gw_set_bool(f, "relhasindex",
		    cl_table_has_key(t) || gw_has_index(f->catalog, t->id));
	if (t->query) {
		gw_set_char(f, "relkind", 'm');
		gw_set_bool(f, "relhasrules", true);
		gw_set_bool(f, "relispopulated", !t->unpopulated);
	}
	gw_set_int(f, "relchecks", n_checks);
	gw_set_bool(f, "relrowsecurity", t->row_security);
	gw_set_bool(f, "relforcerowsecurity", t->force_row_security);
	if (gw_wants(f, "relhastriggers") &&
	    gw_has_foreign_key(f->catalog, t->id))
		gw_set_bool(f, "relhastriggers", true);
	gw_set_char(f, "relreplident",
	    t->replica_identity ? (char)t->replica_identity : 'd');
	gw_set_int(f, "relfrozenxid", sql_catalog_xid(f->catalog));
	gw_set_int(f, "relminmxid", 1);
}

static char
persistence(const struct gw_fill *f, const struct gw_pg_class *c)
{
	const struct cl_table *t = c->table;

	if (c->schema == CL_SCHEMA_TEMP)
		return 't';
	if (c->kind == 'S') {
		const struct cl_sequence *q = &c->object->u.sequence;

		/* For an identity that differs from its table, pg_dump writes
		 * an option that the grammar lacks. */
		if (!q->identity || !gw_session_dumps(f->session))
			return q->unlogged ? 'u' : 'p';
		t = cl_catalog_table(f->catalog, q->table);
	}
	/* Version 18 cannot create a partitioned table that is unlogged. */
	if (t && t->partitioning.strategy && f->env->postgres >= 18 &&
	    gw_session_dumps(f->session))
		return 'p';
	return t && t->unlogged ? 'u' : 'p';
}

static struct err *
emit_class(struct gw_fill *f, const struct gw_pg_class *c)
{
	bool shared = c->system && c->system->def->shared;
	struct cl_securable s;

	gw_set_int(f, "oid", c->oid);
	gw_set_str(f, "relname", c->name);
	gw_set_int(f, "relnamespace", c->schema);
	gw_set_int(f, "reltype", row_type_of(c));
	gw_set_int(f, "relowner", c->owner);
	gw_set_int(f, "relam", method_of(c));
	if (c->object && c->kind != 'v' && c->kind != 'c')
		gw_set_int(f, "relfilenode",
		    c->kind == 'i' && !c->index ? sql_pkey_oid(c->object->id)
						: c->object->id);
	gw_set_int(f, "reltablespace", shared ? TABLESPACE_GLOBAL : 0);
	gw_set_int(f, "reltuples", c->kind == 'S' ? 1 : -1);
	gw_set_bool(f, "relisshared", shared);
	gw_set_char(f, "relpersistence", persistence(f, c));
	gw_set_char(f, "relkind", c->kind);
	gw_set_int(f, "relnatts", attribute_count(c));
	gw_set_bool(f, "relhasrules",
	    c->kind == 'v' || (c->kind != 'i' && cl_rule_each(f->catalog,
						     c->oid, &(size_t){0})));
	gw_set_bool(f, "relhastriggers",
	    c->kind != 'i' &&
		cl_trigger_each(f->catalog, c->oid, &(size_t){0}));
	gw_set_bool(f, "relispopulated", true);
	gw_set_char(f, "relreplident", 'n');
	if (c->object && strchr("rvS", c->kind) &&
	    cl_securable_of(f->catalog, c->object, &s))
		TRY(gw_set_acl(f, "relacl", s.stored));
	if (gw_wants(f, "reloptions"))
		gw_set_options(f, "reloptions", options_of(f, c));
	if (c->kind == 'r' && c->table)
		describe_table(f, c->table);
	if (c->table)
		set_size(f, c);
	gw_describe_partitioning(f, c);
	return gw_emit(f);
}

static struct err *
fill_class(struct gw_fill *f)
{
	return gw_each_class(f, "oid", emit_class);
}

/* ---- pg_index ---- */

static uint32_t
class_oid(const struct gw_pg_class *c, uint32_t i, uint32_t type)
{
	const struct sql_index_method *m =
	    sql_index_method(c->index ? c->index->method : STR_NONE);
	struct str name = c->index ? c->index->columns[i].opclass : STR_NONE;
	const struct sql_opclass *found = name.len
					      ? sql_opclass_named(m, name, type)
					      : sql_default_opclass(m, type);

	/* An older gist index may be on a type that btree_gist lacks. */
	if (!found && c->index && str_eq(c->index->method, STR("gist")))
		found = sql_default_opclass(sql_index_method(STR_NONE), type);
	return found ? found->oid : 0;
}

static void
set_index_columns(struct gw_fill *f, const struct gw_pg_class *c)
{
	uint32_t n = gw_index_n_columns(c), n_keys = gw_index_n_keys(c);
	uint32_t *attnums = NEW_N(f->scratch, uint32_t, 4 * (size_t)n + 1);
	uint32_t *collations = attnums + n, *classes = collations + n;
	uint32_t *options = classes + n;
	bool classes_wanted = gw_wants(f, "indclass");

	for (uint32_t i = 0; i < n; i++) {
		struct gw_index_column x = gw_index_column(c, i);
		uint32_t collation = sql_column_packed_collation(x.column);

		attnums[i] = x.attnum;
		collations[i] = gw_collation_oid(x.type,
		    x.key && cl_index_column_collates(x.key) ? x.key->collation
							     : collation);
		if (classes_wanted && i < n_keys)
			classes[i] = class_oid(c, i, x.type);
		if (x.key)
			options[i] = (x.key->desc ? INDOPTION_DESC : 0) |
				     (x.key->nulls_first ? INDOPTION_NULLS : 0);
		if (x.key && !x.key->column)
			gw_set_tree(f, "indexprs", "KEYS", c->index->id, 0);
	}
	gw_set_ints(f, "indkey", attnums, n);
	gw_set_ints(f, "indcollation", collations, n_keys);
	gw_set_ints(f, "indclass", classes, n_keys);
	gw_set_ints(f, "indoption", options, n_keys);
}

/* pg_dump leaves out an invalid index and its constraint, although a restore
 * would repair one that has failed only at some replicas. */
static bool
is_usable(struct gw_fill *f, const struct cl_index *x)
{
	const struct gw_worker *w = gw_session_stmt(f->session)->worker;

	return x->state == CL_INDEX_PUBLIC &&
	       (gw_index_status(w, f->scratch, x).state == CL_INDEX_PUBLIC ||
		   gw_session_dumps(f->session));
}

static struct err *
emit_index(struct gw_fill *f, const struct gw_pg_class *c)
{
	const struct cl_index *x = c->index;

	if (c->kind != 'i')
		return NULL;
	gw_set_int(f, "indexrelid", c->oid);
	gw_set_int(f, "indrelid", cl_table_oid(c->table));
	gw_set_int(f, "indnatts", gw_index_n_columns(c));
	gw_set_int(f, "indnkeyatts", gw_index_n_keys(c));
	gw_set_bool(f, "indisunique", !x || x->unique || x->temporal);
	gw_set_bool(f, "indisexclusion", x && x->exclusion);
	gw_set_bool(f, "indnullsnotdistinct", x && x->nulls_not_distinct);
	gw_set_bool(f, "indisprimary", !x || x->primary || x->temporal == 'p');
	gw_set_bool(f, "indimmediate", !x || !x->deferrable);
	gw_set_bool(f, "indisclustered", c->table->cluster_index == c->oid);
	gw_set_bool(f, "indisvalid",
	    (!x || is_usable(f, x)) && gw_index_is_complete(f, c));
	gw_set_bool(f, "indisready", !x || x->state != CL_INDEX_FAILED);
	gw_set_bool(f, "indislive", true);
	gw_set_bool(f, "indisreplident", c->table->replica_index == c->oid);
	set_index_columns(f, c);
	if (x && x->where_sql.len)
		gw_set_tree(f, "indpred", "PREDICATE", x->id, 0);
	return gw_emit(f);
}

static struct err *
fill_index(struct gw_fill *f)
{
	struct gw_pg_class table;
	uint32_t oid;

	if (!gw_key_oid(f, "indrelid", &oid))
		return gw_each_class(f, "indexrelid", emit_index);
	return gw_class_by_oid(f->env, oid, &table)
		   ? gw_each_index_of(f, &table, emit_index)
		   : NULL;
}

/* ---- pg_sequence ---- */

static struct err *
emit_sequence(struct gw_fill *f, const struct gw_pg_class *c)
{
	const struct cl_sequence *q;

	if (c->kind != 'S')
		return NULL;
	q = &c->object->u.sequence;
	gw_set_int(f, "seqrelid", c->oid);
	gw_set_int(f, "seqtypid", q->type);
	gw_set_int(f, "seqstart", q->start);
	gw_set_int(f, "seqincrement", q->increment);
	gw_set_int(f, "seqmax", q->max);
	gw_set_int(f, "seqmin", q->min);
	gw_set_int(f, "seqcache", q->cache);
	gw_set_bool(f, "seqcycle", q->cycle);
	return gw_emit(f);
}

static struct err *
fill_sequence(struct gw_fill *f)
{
	return gw_each_class(f, "seqrelid", emit_sequence);
}

static const struct gw_relation relations[] = {
    {GW_TABLE(1259, "pg_class", 83, 273), .fill = fill_class, .rows = 2000,
	.visibility = GW_FN_TABLE_IS_VISIBLE,
	.columns = "oid oid!*, relname name!*, relnamespace oid!@, "
		   "reltype oid!, reloftype oid!, relowner oid!, relam oid!, "
		   "relfilenode oid!, reltablespace oid!, relpages int4!, "
		   "reltuples float4!, relallvisible int4!, "
		   "reltoastrelid oid!, relhasindex bool!, "
		   "relisshared bool!, relpersistence char!, relkind char!, "
		   "relnatts int2!, relchecks int2!, relhasrules bool!, "
		   "relhastriggers bool!, relhassubclass bool!, "
		   "relrowsecurity bool!, relforcerowsecurity bool!, "
		   "relispopulated bool!, relreplident char!, "
		   "relispartition bool!, relrewrite oid!, "
		   "relfrozenxid xid!, relminmxid xid!, relacl aclitem[], "
		   "reloptions text[], relpartbound pg_node_tree"},
    {GW_TABLE(2610, "pg_index", 10007, 10006), .fill = fill_index, .rows = 1000,
	.columns = "indexrelid oid!*, indrelid oid!*, indnatts int2!, "
		   "indnkeyatts int2!, indisunique bool!, "
		   "indnullsnotdistinct bool!, indisprimary bool!, "
		   "indisexclusion bool!, indimmediate bool!, "
		   "indisclustered bool!, indisvalid bool!, "
		   "indcheckxmin bool!, indisready bool!, indislive bool!, "
		   "indisreplident bool!, indkey int2vector!, "
		   "indcollation oidvector!, indclass oidvector!, "
		   "indoption int2vector!, indexprs pg_node_tree, "
		   "indpred pg_node_tree"},
    {GW_TABLE(2224, "pg_sequence", 10105, 10104), .fill = fill_sequence,
	.rows = 300,
	.columns = "seqrelid oid!*, seqtypid oid!, seqstart int8!, "
		   "seqincrement int8!, seqmax int8!, seqmin int8!, "
		   "seqcache int8!, seqcycle bool!"},
};
GW_RELATIONS(class);
