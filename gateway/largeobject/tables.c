#include "gateway/largeobject/tables.h"

#include "cluster/acl.h"
#include "expr/scalar/reg.h"
#include "expr/table.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/sequence/sequence.h"

/* ---- creating them ---- */

struct definition {
	const char *name;
	uint32_t n_key;
	struct {
		const char *name;
		uint32_t type;
		bool array;
	} columns[GW_LO_COLUMNS + 1];
};

/* Roles have type regrole, so that RESTORE translates them. */
static const struct definition objects = {"objects", 1,
    {{"loid", EX_OID, false}, {"owner", EX_REGROLE, false},
	{"size", EX_INT8, false}, {"roles", EX_REGROLE, true},
	{"rights", EX_INT4, true}, {"commented", EX_BOOL, false}}};
static const struct definition pages = {"pages", 2,
    {{"loid", EX_OID, false}, {"pageno", EX_INT4, false},
	{"data", EX_BYTEA, false}}};
static const struct definition comments = {
    "comments", 1, {{"loid", EX_OID, false}, {"description", EX_TEXT, false}}};

static void
add_table(struct gw_change *ch, const struct cl_schema *schema,
    uint32_t placement, const struct definition *def)
{
	static const uint32_t key[] = {1, 2};
	struct cl_column *columns =
	    NEW_N(ch->own, struct cl_column, GW_LO_COLUMNS);
	struct cl_object o = {
	    .kind = CL_TABLE, .id = cl_ddl_ids(ch->ddl, GW_TABLE_IDS)};
	uint32_t n;

	for (n = 0; def->columns[n].name; n++) {
		uint32_t type = def->columns[n].type;

		columns[n] = (struct cl_column){.id = n + 1,
		    .name = str_c(def->columns[n].name),
		    .type = def->columns[n].array ? ex_type(type)->array : type,
		    .typmod = -1,
		    .flags = def->columns[n].array ? 0 : CL_COL_NOT_NULL};
	}
	o.u.table = (struct cl_table){.id = o.id,
	    .database = schema->database,
	    .schema = schema->id,
	    .owner = CL_ROLE_POSTGRES,
	    .name = str_c(def->name),
	    .version = 1,
	    .placement = placement,
	    .pkey_name = str_c(arena_printf(ch->own, "%s_pkey", def->name)),
	    .n_columns = n,
	    .columns = columns,
	    .n_pkey = def->n_key,
	    .pkey = key,
	    .n_distribute = def->n_key > 1,
	    .next_column = n + 1};
	cl_ddl_create(ch->ddl, &o);
}

static void
add_schema(struct gw_change *ch, uint32_t database, uint32_t placement)
{
	struct cl_object o = {.kind = CL_SCHEMA, .id = cl_ddl_ids(ch->ddl, 2)};
	struct cl_object oids = {.kind = CL_SEQUENCE, .id = o.id + 1};

	o.u.schema = (struct cl_schema){.id = o.id,
	    .database = database,
	    .name = STR(SQL_LO_SCHEMA),
	    .owner = CL_ROLE_POSTGRES,
	    .acl = CL_ACL_MARKED_DEFAULT};
	cl_ddl_create(ch->ddl, &o);
	oids.u.sequence = (struct cl_sequence){.id = oids.id,
	    .schema = o.id,
	    .owner = CL_ROLE_POSTGRES,
	    .name = STR("oids"),
	    .type = EX_INT8,
	    .increment = 1,
	    .min = CL_ID_FIRST,
	    .max = UINT32_MAX,
	    .start = CL_ID_FIRST,
	    .first = CL_ID_FIRST,
	    .cache = 1,
	    .cycle = true};
	cl_ddl_create(ch->ddl, &oids);
	add_table(ch, &o.u.schema, placement, &objects);
	add_table(ch, &o.u.schema, placement, &pages);
}

static struct err *
database_gone(struct arena *a)
{
	return ERR(a, ERRCODE_INVALID_CATALOG_NAME,
	    "the database was dropped while the statement ran");
}

struct wanted {
	uint32_t database;
	const char *table;
};

static struct err *
decide(struct gw_change *ch, void *arg)
{
	const struct wanted *w = arg;
	const struct cl_object *schema = cl_find_name(
	    ch->catalog, CL_SCHEMA, w->database, STR(SQL_LO_SCHEMA));
	uint32_t placement;

	ch->nothing = sql_lo_relation(ch->catalog, w->database, w->table);
	if (ch->nothing)
		return NULL;
	if (!cl_find(ch->catalog, CL_DATABASE, w->database))
		return database_gone(ch->arena);
	/* The session's own transaction may hold the database or the owner, and
	 * no transaction can hold these names. */
	ch->unchecked = true;
	cl_ddl_require(ch->ddl, CL_DATABASE, w->database);
	TRY(gw_place(ch, &(struct gw_placing){0}, &placement));
	if (schema)
		add_table(ch, &schema->u.schema, placement, &comments);
	else
		add_schema(ch, w->database, placement);
	return NULL;
}

static const struct cl_object *
cached(struct gw_session *s, const char *name)
{
	return sql_lo_relation(
	    gw_txn_catalog(s), gw_session_info(s).database, name);
}

struct err *
gw_lo_has_table(
    struct gw_session *s, struct arena *a, const char *name, bool *has)
{
	if (!cached(s, name))
		TRY(gw_session_missing(s, a,
		    ERR(a, ERRCODE_UNDEFINED_OBJECT,
			"the database has no large objects"),
		    0));
	*has = cached(s, name);
	return NULL;
}

struct err *
gw_lo_need_table(struct gw_session *s, struct arena *a, const char *name)
{
	struct wanted w = {gw_session_info(s).database, name};
	struct gw_stmt own = *gw_session_stmt(s);
	struct gw_journal *journal = own.ops->journal;
	struct err *e;

	if (cached(s, name))
		return NULL;
	TRY(gw_need(own.worker, a, GW_NEED_LARGE_OBJECT));
	own.pending = NULL;
	own.view = NULL;
	own.temp = NULL;
	own.event = NULL;
	own.ops->journal = NULL;
	e = gw_change_run(&own, a, decide, &w);
	own.ops->journal = journal;
	/* Even if the tables were created, the user's statement has no effect.
	 */
	if (e ? err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN)
	      : !cached(s, name))
		return gw_stmt_unreached(
		    &own, a, "The catalog leader did not answer.");
	return e;
}

struct err *
gw_lo_draw_oid(struct gw_session *s, struct arena *a, uint32_t n, uint32_t *oid)
{
	const struct cl_object *sequence = cached(s, "oids");
	struct gw_stmt own = *gw_session_stmt(s);
	struct cl_catalog *c = cl_catalog_ref(gw_txn_catalog(s));
	struct gw_draw drawn;

	/* The statement's catalog may be older than the sequence. */
	cl_catalog_keep(c, a);
	own.catalog = c;
	if (!sequence)
		return database_gone(a);
	TRY(gw_sequence_draw(&own, a, sequence->id, n, &drawn));
	*oid = (uint32_t)drawn.last;
	return NULL;
}

/* ---- scans ---- */

static struct err *
visit_one(struct sql_source *source, struct arena *a,
    const struct sql_get_req *what, uint32_t oid, gw_lo_visit *visit, void *arg)
{
	const struct val value = val_int(EX_OID, oid);
	struct sql_row row;
	struct str key;
	struct buf b;
	bool found;

	buf_init(&b, a);
	TRY(ex_table_key(a, what->table, &value, &b));
	key = buf_view(&b);
	TRY(source->ops->get(source, a, what, &key, 1, &row, &found));
	return found ? visit(arg, a, row.vals) : NULL;
}

static struct err *
visit_all(struct sql_source *source, struct arena *a,
    const struct sql_scan_req *what, gw_lo_visit *visit, void *arg)
{
	struct arena *each = arena_new(a, "row");
	struct sql_scan *scan;
	struct sql_row row;
	struct err *e;
	bool more;

	TRY(source->ops->scan_open(source, a, what, &scan));
	do {
		arena_reset(each);
		e = source->ops->scan_next(scan, each, &row, &more);
		if (!e && more)
			e = visit(arg, each, row.vals);
	} while (!e && more);
	source->ops->scan_close(scan);
	return e;
}

struct err *
gw_lo_scan(struct sql_source *source, struct arena *a,
    const struct cl_object *table, uint32_t oid, gw_lo_visit *visit, void *arg)
{
	static const uint32_t columns[GW_LO_COLUMNS] = {1, 2, 3, 4, 5, 6};
	struct sql_scan_req what = {
	    .columns = columns, .ordered = true, .in_snapshot = true};

	if (!table)
		return NULL;
	what.table = &table->u.table;
	what.n_columns = what.table->n_columns;
	ASSERT(what.n_columns <= GW_LO_COLUMNS);
	return oid ? visit_one(source, a,
			 &(struct sql_get_req){.read = what.read}, oid, visit,
			 arg)
		   : visit_all(source, a, &what, visit, arg);
}
