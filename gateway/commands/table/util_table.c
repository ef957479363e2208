/* CREATE TABLE: from the tree to a table of the catalog. */
#include "cluster/catalog_link.h"
#include "cluster/level.h"
#include "expr/extension/extension.h"
#include "expr/scalar/system_types.h"
#include "expr/text/collation.h"
#include "gateway/commands/cluster/cluster.h"
#include "gateway/commands/create.h"
#include "gateway/commands/index/index.h"
#include "gateway/commands/inherit/inherit.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/create_int.h"
#include "gateway/commands/table/postponed.h"
#include "gateway/commands/table/series_options.h"
#include "gateway/commands/view/matview.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/membership.h"
#include "gateway/schema/not_null.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/placing.h"
#include "gateway/schema/sharding.h"
#include "gateway/system/skaidb/virtual.h"
#include "sql/bind/check.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/equality.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/bind/virtual_column.h"
#include "sql/define/column_expr.h"

static struct err *
unsupported(struct making *m, const char *what, int position)
{
	return err_at(ERR(m->a, ERRCODE_FEATURE_NOT_SUPPORTED,
			  "%s is not supported yet", what),
	    position);
}

/* What the grammar takes and this release does not. */
static struct err *
refuse_features(struct making *m)
{
	const struct sql_create_table *ct = m->ct;

	if (ct->of_type)
		return unsupported(m, "CREATE TABLE OF", ct->table.position);
	TRY(gw_check_method(m->a, ct->access_method, "TABLE"));
	return gw_check_tablespace(m->a, ct->tablespace);
}

/* ---- columns ---- */

static struct err *
set_key(struct making *m, const struct sql_constraint *c, uint32_t column)
{
	if (m->key)
		return err_at(ERR(m->a, ERRCODE_INVALID_TABLE_DEFINITION,
				  "multiple primary keys for table \"%s\" are "
				  "not allowed",
				  m->ct->table.name),
		    c->position);
	m->key = c;
	m->key_of_column = column != UINT32_MAX;
	m->key_column = column;
	return NULL;
}

static struct err *
note_unique(
    struct making *m, const struct sql_constraint *c, const char *column)
{
	m->uniques[m->n_uniques++] = (struct unique){c, column};
	return NULL;
}

static struct err *
add_foreign(
    struct making *m, const struct sql_constraint *c, const char *column)
{
	const struct gw_made_name made = {m->ct->table.name, m->t->schema};

	return gw_foreign_read(
	    m->p, c, column, &made, &m->foreigns[m->t->n_foreigns++]);
}

static struct err *
note_uses(struct making *m, const struct sql_pinned *pinned)
{
	uint32_t *more = NEW_N(m->a, uint32_t, m->n_uses + pinned->n + 1);

	for (uint32_t i = 0; i < m->n_uses; i++)
		more[i] = m->uses[i];
	m->uses = more;
	for (uint32_t i = 0; i < pinned->n; i++) {
		const struct cl_table *t =
		    cl_catalog_table(m->p->env.catalog, pinned->ids[i]);

		if (cl_catalog_sequence(m->p->env.catalog, pinned->ids[i]))
			m->uses[m->n_uses++] = pinned->ids[i];
		else if (t)
			return ERR(m->a, ERRCODE_WRONG_OBJECT_TYPE,
			    "\"%.*s\" is not a sequence", STR_FMT(t->name));
	}
	return NULL;
}

static struct err *
set_default(
    struct making *m, struct cl_column *col, const struct sql_constraint *c)
{
	struct sql_pinned pinned;
	struct err *e =
	    sql_default_define(m->a, &m->p->env, c->expr, col, &pinned);

	if (e)
		return m->altering ? gw_without_position(e) : e;
	return note_uses(m, &pinned);
}

/* ---- serial and identity ---- */

static struct err *
twice(struct making *m, const struct cl_column *col, const char *what,
    int position)
{
	return err_at(ERR(m->a, ERRCODE_SYNTAX_ERROR,
			  "%s specified for column \"%.*s\" of table \"%s\"",
			  what, STR_FMT(col->name), m->ct->table.name),
	    position);
}

static struct err *
define_sequence(struct arena *a, const struct gw_seq_options *o, uint32_t type,
    struct cl_sequence *q)
{
	q->type = type;
	TRY(gw_seq_options_apply(a, o, true, q));
	return gw_seq_options_restart(a, o, q, &q->first);
}

/* The sequence that the column gets with the table. */
static struct cl_sequence *
add_sequence(struct making *m, uint32_t i)
{
	struct gw_column_sequence *s = &m->sequences[m->t->n_sequences++];

	*s = (struct gw_column_sequence){.column = i};
	m->columns[i].flags |= CL_COL_NOT_NULL;
	return &s->def;
}

struct err *
gw_check_identity_type(struct arena *a, const struct cl_column *c)
{
	if (!c->domain &&
	    (c->type == EX_INT2 || c->type == EX_INT4 || c->type == EX_INT8))
		return NULL;
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "identity column type must be smallint, integer, or bigint");
}

/* SEQUENCE NAME [schema.]name. */
static struct err *
read_sequence_name(struct gw_portal *p, uint32_t schema,
    const struct sql_option *o, struct str *out)
{
	const struct cl_object *s = cl_find(p->env.catalog, CL_SCHEMA, schema);
	uint32_t n = o->list.n;

	if (out->len)
		return err_at(ERR(p->arena, ERRCODE_SYNTAX_ERROR,
				  "conflicting or redundant options"),
		    o->position);
	*out = str_c(sql_option_word(o->list.items[n - 1]));
	if (n > 1 && s &&
	    !str_eq(
		s->u.schema.name, str_c(sql_option_word(o->list.items[n - 2]))))
		return ERR(p->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "sequence must be in same schema as table it is linked to");
	return NULL;
}

struct err *
gw_identity_read(struct gw_portal *p, uint32_t schema,
    const struct cl_column *col, const struct sql_constraint *c,
    struct cl_sequence *out)
{
	struct sql_options rest = {
	    NEW_N(p->arena, struct sql_option, c->options.n + 1), 0};
	struct gw_seq_options o;

	*out = (struct cl_sequence){.identity = true};
	TRY(gw_check_identity_type(p->arena, col));
	for (uint32_t i = 0; i < c->options.n; i++) {
		const struct sql_option *one = &c->options.items[i];

		if (strcmp(one->name, "as") == 0)
			return err_at(ERR(p->arena, ERRCODE_SYNTAX_ERROR,
					  "conflicting or redundant options"),
			    one->position);
		if (strcmp(one->name, "sequence_name") == 0)
			TRY(read_sequence_name(p, schema, one, &out->name));
		else
			rest.items[rest.n++] = *one;
	}
	TRY(gw_seq_options_read(p->arena, &rest, true, &o));
	return define_sequence(p->arena, &o, col->type, out);
}

static bool
has_sequence(const struct making *m, uint32_t i)
{
	return m->t->n_sequences &&
	       m->sequences[m->t->n_sequences - 1].column == i;
}

static struct err *
set_identity(struct making *m, uint32_t i, const struct sql_constraint *c)
{
	struct cl_column *col = &m->columns[i];

	if (col->flags & (CL_COL_ALWAYS | CL_COL_IDENTITY))
		return err_at(ERR(m->a, ERRCODE_SYNTAX_ERROR,
				  "multiple identity specifications for column "
				  "\"%.*s\" of table \"%s\"",
				  STR_FMT(col->name), m->ct->table.name),
		    c->position);
	if (col->default_sql.len || has_sequence(m, i))
		return twice(m, col, "both default and identity",
		    has_sequence(m, i) ? 0 : c->position);
	if (m->generated[i])
		return twice(m, col, "both identity and generation expression",
		    c->position);
	col->flags |= c->always ? CL_COL_ALWAYS : CL_COL_IDENTITY;
	return gw_identity_read(m->p, m->t->schema, col, c, add_sequence(m, i));
}

static struct err *
note_generated(struct making *m, uint32_t i, const struct sql_constraint *c)
{
	struct cl_column *col = &m->columns[i];

	if (m->generated[i])
		return twice(
		    m, col, "multiple generation clauses", c->position);
	if (gw_is_identity(col))
		return twice(m, col, "both identity and generation expression",
		    c->position);
	if (col->default_sql.len || has_sequence(m, i))
		return twice(m, col, "both default and generation expression",
		    has_sequence(m, i) ? 0 : c->position);
	m->generated[i] = c->expr;
	col->is_virtual = c->is_virtual;
	return NULL;
}

const struct ex_type *
gw_serial_type(const struct sql_typename *t)
{
	static const struct {
		const char *name;
		uint32_t type;
	} names[] = {
	    {"serial", EX_INT4},
	    {"serial4", EX_INT4},
	    {"bigserial", EX_INT8},
	    {"serial8", EX_INT8},
	    {"smallserial", EX_INT2},
	    {"serial2", EX_INT2},
	};

	if (t->name.schema)
		return NULL;
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strcmp(t->name.name, names[i].name) == 0)
			return ex_type(names[i].type);
	return NULL;
}

/* The column's type; a serial one gets its sequence. */
static struct err *
column_type(struct making *m, uint32_t i, const struct sql_typename *t)
{
	const struct gw_seq_options none = {.type = 0};
	struct cl_column *col = &m->columns[i];
	const struct ex_type *serial = gw_serial_type(t);

	if (!serial)
		return gw_declare_column(m->p, t, col);
	if (t->dims)
		return err_at(ERR(m->a, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "array of serial is not implemented"),
		    t->name.position);
	col->type = serial->oid;
	col->typmod = -1;
	return define_sequence(m->a, &none, col->type, add_sequence(m, i));
}

/* ---- a column's definition ---- */

static struct err *
column_constraint(
    struct making *m, uint32_t i, const struct sql_constraint *c, bool *null)
{
	struct cl_column *col = &m->columns[i];

	switch (c->kind) {
	case SQL_CON_NULL:
		*null = true;
		return NULL;
	case SQL_CON_NOT_NULL:
		return gw_making_not_null(m, col, c);
	case SQL_CON_DEFAULT:
		if (col->flags & (CL_COL_ALWAYS | CL_COL_IDENTITY))
			return twice(
			    m, col, "both default and identity", c->position);
		if (col->default_sql.len || has_sequence(m, i))
			return twice(m, col, "multiple default values",
			    has_sequence(m, i) ? 0 : c->position);
		if (m->generated[i])
			return twice(m, col,
			    "both default and generation expression",
			    c->position);
		return set_default(m, col, c);
	case SQL_CON_PRIMARY_KEY:
		return set_key(m, c, i);
	case SQL_CON_UNIQUE:
		return note_unique(m, c, arena_cstr(m->a, col->name));
	case SQL_CON_CHECK:
		m->checks[m->n_checks++] = c;
		return NULL;
	case SQL_CON_FOREIGN_KEY:
		return add_foreign(m, c, arena_cstr(m->a, col->name));
	case SQL_CON_IDENTITY:
		return set_identity(m, i, c);
	case SQL_CON_GENERATED:
		return note_generated(m, i, c);
	case SQL_CON_EXCLUDE: /* only a table constraint */
		break;
	}
	UNREACHABLE();
}

struct err *
gw_check_column_type(struct arena *a, const char *column, uint32_t type)
{
	const struct ex_type *t;

	if (ex_type_elem(type) == EX_CSTRING)
		type = EX_CSTRING;
	t = ex_type(type);
	if (t->tag != CL_TAG_NONE && t->category != 'P' && type != EX_UNKNOWN &&
	    type != EX_RECORD && type != EX_RECORD_ARRAY)
		return NULL;
	return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
	    "column \"%s\" has pseudo-type %s", column,
	    ex_type_format(a, type, -1));
}

static struct err *
add_column(struct making *m, const struct sql_column_def *d)
{
	uint32_t i = m->t->n_columns;
	struct cl_column *col = &m->columns[i];
	bool null = false, serial;

	if (find_column(m, d->name) != UINT32_MAX)
		return ERR(m->a, ERRCODE_DUPLICATE_COLUMN,
		    "column \"%s\" specified more than once", d->name);
	col->id = i + 1;
	col->name = str_c(d->name);
	TRY(column_type(m, i, d->type));
	if (!m->t->open || col->type != EX_UNKNOWN)
		TRY(gw_check_column_type(m->a, d->name, col->type));
	TRY(gw_declare_collation(m->p, d->collation, col));
	TRY(gw_compression_of(m->a, d->compression, col));
	TRY(gw_storage_of(m->a, d->storage, col));
	/* Only an annotation lists the columns of an open table. */
	if (m->t->open && col->type != EX_UNKNOWN)
		TRY(gw_declare_open(m->a, col));
	m->t->n_columns++;
	serial = col->flags & CL_COL_NOT_NULL;
	for (uint32_t k = 0; k < d->constraints.n; k++) {
		const struct sql_constraint *c = &d->constraints.items[k];

		TRY(column_constraint(m, i, c, &null));
		if (null && (col->flags & CL_COL_NOT_NULL))
			return err_at(
			    ERR(m->a, ERRCODE_SYNTAX_ERROR,
				"conflicting NULL/NOT NULL declarations for "
				"column \"%s\" of table \"%s\"",
				d->name, m->ct->table.name),
			    serial ? 0 : c->position);
	}
	return NULL;
}

/* PARTITION OF lists columns of the parent, for their constraints. */
static struct err *
refine_column(struct making *m, const struct sql_column_def *d)
{
	uint32_t i = find_column(m, d->name);
	bool null;

	if (i == UINT32_MAX)
		return ERR(m->a, ERRCODE_UNDEFINED_COLUMN,
		    "column \"%s\" does not exist", d->name);
	for (const struct sql_column_def *o = m->ct->columns; o < d; o++)
		if (strcmp(o->name, d->name) == 0)
			return ERR(m->a, ERRCODE_DUPLICATE_COLUMN,
			    "column \"%s\" specified more than once", d->name);
	for (uint32_t k = 0; k < d->constraints.n; k++) {
		const struct sql_constraint *c = &d->constraints.items[k];

		TRY(gw_partition_check_column(m->p, &m->columns[i], c));
		if (c->kind == SQL_CON_DEFAULT && m->columns[i].generated)
			return twice(m, &m->columns[i],
			    "both default and generation expression",
			    c->position);
		if (c->kind == SQL_CON_DEFAULT)
			m->columns[i].default_sql = STR_NONE;
		TRY(column_constraint(m, i, c, &null));
	}
	return NULL;
}

bool
gw_is_column_property(const struct sql_constraint *c)
{
	return c->kind == SQL_CON_NULL || c->kind == SQL_CON_NOT_NULL ||
	       c->kind == SQL_CON_DEFAULT || c->kind == SQL_CON_GENERATED ||
	       c->kind == SQL_CON_IDENTITY;
}

struct err *
gw_declare_open(struct arena *a, struct cl_column *c)
{
	if (c->domain || c->collation ||
	    ex_type_kind(c->type) != EX_KIND_BUILTIN ||
	    ex_is_extension_type(c->type))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "columns of open tables cannot have user-defined types or "
		    "collations");
	if (cl_is_late_type(c->type))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "columns of open tables cannot have type %s",
		    ex_type_format(a, c->type, -1));
	c->type = sql_open_type(c->type);
	c->typmod = -1;
	return NULL;
}

struct err *
gw_column_read(struct gw_portal *p, const struct cl_table *t,
    const struct sql_column_def *d, struct gw_column_spec *out)
{
	const struct sql_create_table ct = {
	    .table.name = arena_cstr(p->arena, t->name)};
	struct gw_table_def def = {.schema = t->schema};
	struct sql_column_def own = *d;
	struct making m = {.p = p,
	    .a = p->arena,
	    .ct = &ct,
	    .t = &def,
	    .columns = &out->column,
	    .sequences = NEW(p->arena, struct gw_column_sequence),
	    .generated = &out->generated,
	    .altering = true};

	*out = (struct gw_column_spec){.sequence = NULL};
	own.constraints = (struct sql_constraints){
	    NEW_N(m.a, struct sql_constraint, d->constraints.n + 1), 0};
	for (uint32_t i = 0; i < d->constraints.n; i++)
		if (gw_is_column_property(&d->constraints.items[i]))
			own.constraints.items[own.constraints.n++] =
			    d->constraints.items[i];
	TRY(add_column(&m, &own));
	out->sequence = def.n_sequences ? &m.sequences->def : NULL;
	return t->open ? gw_declare_open(m.a, &out->column) : NULL;
}

/* Once all columns are known. */
static struct err *
make_generated(struct making *m)
{
	const struct cl_table shape = {.schema = m->t->schema,
	    .name = m->t->name,
	    .columns = m->columns,
	    .n_columns = m->t->n_columns};
	struct cl_stored_sql *stored =
	    NEW_N(m->a, struct cl_stored_sql, shape.n_columns + 1);

	for (uint32_t i = 0; i < shape.n_columns; i++)
		if (m->generated[i])
			m->columns[i].generated = &stored[i];
	for (uint32_t i = 0; i < shape.n_columns; i++)
		if (m->generated[i])
			TRY(sql_generated_define(m->a, &m->p->env, &shape,
			    &m->columns[i], m->generated[i], &stored[i]));
	return NULL;
}

/* ---- the key ---- */

/* A column that a constraint names. */
static struct err *
key_column(struct making *m, const char *name, const char *what, int position,
    uint32_t *out)
{
	uint32_t i = find_column(m, name);

	if (i == UINT32_MAX && m->t->open) {
		i = m->t->n_columns++;
		/* The type is that of the first value written. */
		m->columns[i] = (struct cl_column){.id = i + 1,
		    .name = str_c(name),
		    .type = EX_UNKNOWN,
		    .typmod = -1};
	}
	if (i == UINT32_MAX)
		return err_at(
		    ERR(m->a, ERRCODE_UNDEFINED_COLUMN,
			"column \"%s\" named in key does not exist", name),
		    position);
	*out = m->columns[i].id;
	TRY(sql_refuse_virtual(m->a, &m->columns[i], what));
	TRY(sql_check_key_fields(m->a, m->p->env.catalog, m->columns[i].type));
	return m->columns[i].type == EX_UNKNOWN
		   ? NULL
		   : sql_check_ordered(m->a, m->columns[i].type);
}

static struct err *
make_key(struct making *m)
{
	bool is_index = m->key && m->key->deferrable;
	uint32_t *pkey, n;

	if (m->key && m->key->deferrable && m->t->open)
		return unsupported(m,
		    "a DEFERRABLE primary key of an open table",
		    m->key->position);
	if (!m->key && m->t->open && !m->ct->n_columns)
		return ERR(m->a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "an open (schemaless) table needs a PRIMARY KEY");
	if (!m->key)
		return NULL;
	n = m->key_of_column ? 1 : m->key->n_columns;
	if (n > CL_KEY_COLUMNS_MAX)
		return ERR(m->a, ERRCODE_TOO_MANY_COLUMNS,
		    "cannot use more than %d columns in an index",
		    CL_KEY_COLUMNS_MAX);
	TRY(gw_check_key(m->a, m->key));
	TRY(gw_key_clauses_read(m->a, m->key, n, &m->t->pkey_clauses));
	pkey = NEW_N(m->a, uint32_t, n);
	for (uint32_t i = 0; i < n; i++) {
		TRY(key_column(m,
		    m->key_of_column
			? arena_cstr(m->a, m->columns[m->key_column].name)
			: m->key->columns[i],
		    "primary keys", m->key->position, &pkey[i]));
		m->columns[pkey[i] - 1].flags |= CL_COL_NOT_NULL;
		is_index |= !ex_collation_is_deterministic(
		    m->columns[pkey[i] - 1].collation);
		for (uint32_t k = 0; k < i; k++)
			if (pkey[k] == pkey[i])
				return err_at(
				    ERR(m->a, ERRCODE_DUPLICATE_COLUMN,
					"column \"%s\" appears twice in "
					"primary key constraint",
					m->key->columns[i]),
				    m->key->position);
	}
	if (is_index && !m->key->deferrable &&
	    sql_option_find(&m->ct->options, "distribute_by"))
		return unsupported(m,
		    "distribute_by with a nondeterministic collation in the "
		    "primary key",
		    m->key->position);
	if (is_index)
		return NULL; /* see make_index_key */
	m->t->pkey = pkey;
	m->t->n_pkey = n;
	m->t->pkey_name = str_c(m->key->name);
	return NULL;
}

/* A primary key is a unique index if rows cannot be stored under it: a
 * deferrable key may have duplicates for a while, and a key with a
 * nondeterministic collation depends on the version of ICU. */
static struct err *
make_index_key(struct making *m, struct gw_unique_def *out)
{
	m->t->pkey_clauses = (struct gw_key_clauses){0};
	return gw_unique_read(m->a, m->key,
	    m->key_of_column ? arena_cstr(m->a, m->columns[m->key_column].name)
			     : NULL,
	    out);
}

/* LIKE copies each key, even one that repeats another. */
static bool
is_copied(const struct making *m, const struct sql_constraint *c)
{
	for (uint32_t i = 0; i < m->ct->n_likes; i++)
		for (uint32_t k = 0; k < m->likes[i].n_keys; k++)
			if (c == &m->likes[i].keys[k])
				return !sql_written_for(
				    m->a, &m->p->env, SQL_RELEASE_10);
	return false;
}

static struct err *
make_uniques(struct making *m)
{
	struct gw_unique_def *list =
	    NEW_N(m->a, struct gw_unique_def, m->n_uniques + 1);

	m->t->uniques = list;
	if (m->key && !m->t->n_pkey)
		TRY(make_index_key(m, &list[m->t->n_uniques++]));
	for (uint32_t i = 0; i < m->n_uniques; i++) {
		const struct unique *u = &m->uniques[i];
		struct gw_unique_def def;
		uint32_t id;

		TRY(gw_unique_read(m->a, u->c, u->column, &def));
		for (uint32_t k = 0; k < def.n_columns; k++)
			TRY(key_column(m, arena_cstr(m->a, def.columns[k]),
			    "unique constraints", u->c->position, &id));
		if (is_copied(m, u->c))
			list[m->t->n_uniques++] = def;
		else
			gw_uniques_add(m->t, list, &def);
	}
	return NULL;
}

/* Completes a time-series table, whose key and constraints are known. */
static struct err *
make_series(struct making *m)
{
	struct gw_table_def *t = m->t;
	struct cl_column *time = &m->columns[t->pkey[t->n_pkey - 1] - 1];

	if (time->type == EX_UNKNOWN)
		time->type = EX_TIMESTAMPTZ;
	t->n_distribute = t->n_pkey - 1;
	if (t->n_uniques)
		return sql_series_refusal(m->a, t->name, "UNIQUE");
	if (t->n_foreigns)
		return sql_series_refusal(m->a, t->name, "FOREIGN KEY");
	for (uint32_t i = 0; i < t->n_likes; i++)
		if (t->likes[i].n_indexes)
			return sql_series_refusal(m->a, t->name, "an index");
	return NULL;
}

/* ---- checks ---- */

static struct err *
add_check(struct making *m, const struct cl_check *check)
{
	if (gw_checks_find(m->t->checks, m->t->n_checks, check->name))
		return ERR(m->a, ERRCODE_DUPLICATE_OBJECT,
		    "check constraint \"%.*s\" already exists",
		    STR_FMT(check->name));
	gw_checks_put(m->a, &m->t->checks, &m->t->n_checks, check);
	return NULL;
}

/* A new partition may repeat a check of its parent. */
static bool
merges_check(struct making *m, const struct cl_check *check)
{
	const struct cl_check *inherited =
	    m->ct->partition_of ? gw_checks_find(m->likes->checks,
				      m->likes->n_checks, check->name)
				: NULL;

	if (!inherited ||
	    !str_eq(inherited->condition.text, check->condition.text))
		return false;
	gw_util_notice(m->p, ERRCODE_SUCCESSFUL_COMPLETION,
	    "merging constraint \"%.*s\" with inherited definition",
	    STR_FMT(check->name));
	return true;
}

static struct err *
make_checks(struct making *m)
{
	const struct cl_table shape = {.schema = m->t->schema,
	    .name = m->t->name,
	    .columns = m->columns,
	    .n_columns = m->t->n_columns};

	for (uint32_t i = 0; i < m->n_checks; i++) {
		const struct sql_constraint *c = m->checks[i];
		struct cl_check check = {.name = str_c(c->name),
		    .validated = true,
		    .no_inherit = gw_is_no_inherit(m->p, c),
		    .not_null = c->not_null,
		    .unenforced = c->enforcement == SQL_NOT_ENFORCED};
		struct str column;

		if (m->t->open)
			return unsupported(m,
			    "CHECK on an open (schemaless) table", c->position);
		TRY(sql_check_define(m->a, &m->p->env, &shape, c->expr,
		    &check.condition, &column));
		if (!c->name)
			check.name = gw_making_check_name(m, column, &check);
		if (m->ct->partition_by)
			TRY(gw_partition_check_inherits(m->a, m->t->name, c));
		if (check.not_null &&
		    gw_not_null_check(m->a,
			&(struct cl_table){
			    .checks = m->t->checks, .n_checks = m->t->n_checks},
			column))
			continue;
		if (!merges_check(m, &check))
			TRY(add_check(m, &check));
	}
	return gw_inherit_checks(m->p, m->t);
}

/* ---- LIKE ---- */

/* An identity column gets a sequence of its own, with the same options. */
static void
copy_identity(
    struct making *m, const struct gw_like *like, const struct cl_column *from)
{
	const struct sql_env *env = &m->p->env;
	const struct cl_table *t = cl_catalog_table(env->catalog, like->id);
	uint32_t identity = sql_shown_identity(m->a, env, t, from);
	const struct cl_sequence *source;
	struct cl_sequence q;

	if (identity && !gw_is_identity(from)) {
		t = sql_part_identity_owner(m->a, env, t, from);
		from = cl_table_column(t, from->name);
	}
	source = identity ? gw_identity_sequence(env->catalog, t->id, from->id)
			  : NULL;
	if (!source)
		return;
	q = *source;
	q.first = q.start;
	q.name = q.acl = STR_NONE;
	q.oid = 0;
	m->columns[m->t->n_columns].flags |= identity;
	m->sequences[m->t->n_sequences++] =
	    (struct gw_column_sequence){m->t->n_columns, q};
}

static struct err *
copy_column(
    struct making *m, const struct gw_like *like, const struct cl_column *from)
{
	struct cl_column *c = &m->columns[m->t->n_columns];
	struct sql_pinned drawn = {.ids = &(uint32_t){0}, .n = 1};
	size_t at = 0;

	if (find_column(m, arena_cstr(m->a, from->name)) != UINT32_MAX)
		return ERR(m->a, ERRCODE_DUPLICATE_COLUMN,
		    "column \"%.*s\" specified more than once",
		    STR_FMT(from->name));
	*c = *from;
	c->id = m->t->n_columns + 1;
	c->flags &= CL_COL_NOT_NULL;
	c->missing = c->options = c->acl = STR_NONE;
	c->statistics = 0;
	c->inherited = false;
	c->generated = like->clause->generated ? c->generated : NULL;
	c->is_virtual &= like->clause->generated;
	c->comment = like->clause->comments ? c->comment : STR_NONE;
	c->storage = like->clause->storage ? c->storage : 0;
	c->compression = like->clause->compression ? c->compression : 0;
	if (gw_is_identity(from) || !like->clause->defaults) {
		c->default_sql = STR_NONE;
		c->n_default_types = 0;
	}
	if (like->clause->identity)
		copy_identity(m, like, from);
	while ((drawn.ids[0] = sql_default_next_sequence(c->default_sql, &at)))
		TRY(note_uses(m, &drawn));
	m->t->n_columns++;
	return NULL;
}

static struct err *
copy_check(struct making *m, const struct gw_like *like, struct cl_check check)
{
	/* The dump of such a table would not restore. */
	if (m->ct->partition_by &&
	    !sql_written_for(m->a, &m->p->env, SQL_RELEASE_10))
		TRY(gw_partition_check_inherits(m->a, m->t->name,
		    &(struct sql_constraint){.kind = SQL_CON_CHECK,
			.no_inherit = check.no_inherit}));
	check.validated = true;
	check.inherited = false;
	if (!like->clause->comments)
		check.comment = STR_NONE;
	return add_check(m, &check);
}

/* Adds the columns of the LIKE clauses that stand before column definition i.
 */
static struct err *
add_likes(struct making *m, uint32_t i)
{
	for (uint32_t k = 0; k < m->ct->n_likes; k++) {
		const struct gw_like *like = &m->likes[k];
		const struct cl_column *columns;

		if (like->clause->before != i)
			continue;
		columns = gw_making_like_columns(m, like);
		for (uint32_t c = 0; c < like->n_columns; c++)
			if (!(columns[c].flags &
				(CL_COL_HIDDEN | CL_COL_DROPPED)))
				TRY(copy_column(m, like, &columns[c]));
		for (uint32_t c = 0; c < like->n_checks; c++)
			if (like->clause->constraints ||
			    like->checks[c].not_null)
				TRY(copy_check(m, like, like->checks[c]));
		for (uint32_t c = 0; c < like->n_keys; c++)
			TRY(like->keys[c].kind == SQL_CON_PRIMARY_KEY
				? set_key(m, &like->keys[c], UINT32_MAX)
				: note_unique(m, &like->keys[c], NULL));
	}
	return NULL;
}

/* Adds what the clauses bring along to the counts of columns and constraints.
 */
static struct err *
find_likes(struct making *m, uint32_t *columns, uint32_t *constraints)
{
	m->likes = NEW_N(m->a, struct gw_like, m->ct->n_likes + 1);
	for (uint32_t i = 0; i < m->ct->n_likes; i++) {
		TRY(gw_like_read(
		    m->p, &m->ct->likes[i], m->ct->table.name, &m->likes[i]));
		*columns += m->likes[i].n_columns;
		*constraints += m->likes[i].n_keys;
		if (*columns > 2 * CL_COLUMNS_MAX)
			return ERR(m->a, ERRCODE_TOO_MANY_COLUMNS,
			    "tables can have at most %d columns",
			    CL_COLUMNS_MAX);
	}
	m->t->likes = m->likes;
	m->t->n_likes = m->ct->n_likes;
	return NULL;
}

/* ---- options ---- */

/* A key that is added later must begin with these columns. */
static struct err *
await_key(struct making *m, const struct sql_option *o, const char **names,
    uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		uint32_t col = find_column(m, names[i]);

		if (col == UINT32_MAX)
			return err_at(ERR(m->a, ERRCODE_UNDEFINED_COLUMN,
					  "column \"%s\" named in "
					  "distribute_by does not exist",
					  names[i]),
			    o->position);
		m->columns[col].flags |= CL_COL_DISTRIBUTES;
	}
	return NULL;
}

static struct err *
read_distribute(struct making *m, const struct sql_option *o)
{
	const char **names;
	uint32_t n;

	TRY(gw_option_names(m->a, o, &names, &n));
	if (!m->key)
		return await_key(m, o, names, n);
	if (n > m->t->n_pkey)
		n = m->t->n_pkey + 1;
	for (uint32_t i = 0; i < n; i++) {
		uint32_t col = find_column(m, names[i]);

		if (i >= m->t->n_pkey || col == UINT32_MAX ||
		    m->columns[col].id != m->t->pkey[i])
			return err_hint(
			    GW_OPTION_ERR(m->a, o,
				"distribute_by must be a leading prefix of "
				"the primary key"),
			    "List the first columns of the primary key, in the "
			    "same order.");
	}
	m->t->n_distribute = n == m->t->n_pkey ? 0 : n;
	return NULL;
}

/* Older tools write WITH (OIDS = FALSE). */
static struct err *
read_oids(struct making *m, const struct sql_option *o)
{
	bool wanted;

	TRY(sql_option_bool(m->a, o, &wanted));
	return wanted ? ERR(m->a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "tables declared WITH OIDS are not supported")
		      : NULL;
}

/* The annotation of a dumped open table lists its mixed columns. */
static struct err *
read_mixed(struct making *m, const struct sql_option *o)
{
	for (uint32_t i = 0; i < o->list.n; i++) {
		const struct sql_expr *name = o->list.items[i];
		uint32_t at = name->kind == SQL_E_STRING
				  ? find_column(m, name->u.text)
				  : UINT32_MAX;

		if (at == UINT32_MAX || m->columns[at].type != EX_TEXT ||
		    m->t->series.window_us)
			return GW_OPTION_ERR(m->a, o,
			    "mixed must list text columns of an open table");
		m->columns[at].flags |= CL_COL_MIXED;
	}
	return NULL;
}

static struct err *
read_option(struct making *m, const struct sql_option *o)
{
	const enum gw_option_group group = gw_option_group(o);

	if (m->t->open && o->list.n && strcmp(o->name, "mixed") == 0)
		return read_mixed(m, o);
	if (!o->space && strcmp(o->name, "oids") == 0)
		return read_oids(m, o);
	if (group == GW_GROUP_NONE)
		return gw_is_storage_parameter(o) ? NULL
						  : gw_option_unknown(m->a, o);
	if (group == GW_GROUP_SERIES)
		return NULL;
	if (group == GW_GROUP_LAYOUT)
		return strcmp(o->name, "sharding") == 0
			   ? gw_sharding_read(m->a, o, &m->t->sharding)
			   : read_distribute(m, o);
	TRY(gw_placing_read(m->a, o, &m->t->place));
	/* So far, only the annotation of a dump counts as inherited. */
	if (m->t->place.inherited & gw_placing_option(o->name) & GW_PLACE_ZONES)
		return gw_placing_check_restored(
		    m->p, m->p->env.catalog, m->t->name, m->t->place.zones);
	return NULL;
}

/* At feature level 2 the catalog has no place for these. */
static struct err *
keep_storage(struct making *m)
{
	if (!cl_has_level(m->p->env.catalog, CL_FEATURE_OPTIONAL_FIELDS))
		return NULL;
	m->t->unlogged = m->ct->unlogged;
	return gw_storage_parameters(m->a, &m->ct->options, &m->t->options);
}

/* ---- all of it ---- */

static struct err *
table_constraint(struct making *m, const struct sql_constraint *c)
{
	if (c->using_index)
		return err_at(ERR(m->a, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "cannot use an existing index in CREATE "
				  "TABLE"),
		    c->position);
	if (c->kind == SQL_CON_PRIMARY_KEY)
		return set_key(m, c, UINT32_MAX);
	if (c->kind == SQL_CON_UNIQUE)
		return note_unique(m, c, NULL);
	if (c->kind == SQL_CON_FOREIGN_KEY)
		return add_foreign(m, c, NULL);
	if (c->kind == SQL_CON_NOT_NULL)
		return gw_making_not_null_named(m, c->columns[0], c);
	for (uint32_t i = 0; c->temporal == 'p' && i < c->n_columns; i++)
		TRY(gw_making_not_null_named(
		    m, c->columns[i], &(struct sql_constraint){0}));
	/* It is added to the new table, in the same transaction. */
	if (c->kind == SQL_CON_EXCLUDE)
		return cl_id_is_temp(m->t->schema)
			   ? NULL
			   : gw_pending_begin(&m->p->stmt, m->a);
	m->checks[m->n_checks++] = c;
	return NULL;
}

static struct err *
choose_schema(struct making *m)
{
	static const enum cl_on_commit actions[] = {
	    [SQL_ON_COMMIT_DELETE] = CL_DELETE_ROWS,
	    [SQL_ON_COMMIT_DROP] = CL_DROP_TABLE,
	};
	const struct sql_create_table *ct = m->ct;
	struct err *e =
	    gw_creation_schema(m->p, &ct->table, ct->temporary, &m->t->schema);
	bool temporary = cl_id_is_temp(m->t->schema);

	if (!e && temporary && ct->unlogged)
		e = ERR(m->a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "only temporary relations may be created in temporary "
		    "schemas");
	if (e)
		return err_at(e, ct->as ? 0 : ct->table.position);
	if (ct->unlogged && ct->partition_by && m->p->env.postgres >= 18)
		return ERR(m->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "partitioned tables cannot be unlogged");
	if (ct->on_commit && !temporary)
		return ERR(m->a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "ON COMMIT can only be used on temporary tables");
	m->t->on_commit = actions[ct->on_commit];
	return NULL;
}

/* The rows of a temporary table are in the gateway, in declared columns. */
static struct err *
check_temporary(struct making *m)
{
	if (!cl_id_is_temp(m->t->schema))
		return NULL;
	if (m->t->open)
		return ERR(m->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "open tables cannot be temporary");
	if (gw_placing_given(&m->t->place))
		return gw_temp_has_no_placement(m->a);
	return NULL;
}

/* Puts the inherited columns before the table's own. */
static struct err *
inherit_columns(struct making *m)
{
	const struct sql_expr **generated = m->generated;
	uint32_t n = m->t->n_columns, *moved;

	if (!m->t->n_parents)
		return NULL;
	TRY(gw_inherit_columns(m->p, m->ct, m->t, &m->columns, &moved));
	m->generated =
	    NEW_N(m->a, const struct sql_expr *, m->t->n_columns + 1);
	for (uint32_t i = 0; i < n; i++)
		m->generated[moved[i]] = generated[i];
	for (uint32_t i = 0; i < m->t->n_sequences; i++)
		m->sequences[i].column = moved[m->sequences[i].column];
	if (m->key_of_column)
		m->key_column = moved[m->key_column];
	return NULL;
}

static struct err *
describe(struct making *m)
{
	const struct sql_create_table *ct = m->ct;
	uint32_t room = ct->n_columns + 2, constraints = ct->constraints.n;
	bool series = sql_option_find(&ct->options, "series_key");

	if (series)
		room += CL_KEY_COLUMNS_MAX;
	for (uint32_t i = 0; i < ct->constraints.n; i++)
		room += ct->constraints.items[i].n_columns;
	for (uint32_t i = 0; i < ct->n_columns; i++)
		constraints += ct->columns[i].constraints.n;
	if (ct->n_columns > CL_COLUMNS_MAX)
		return ERR(m->a, ERRCODE_TOO_MANY_COLUMNS,
		    "tables can have at most %d columns", CL_COLUMNS_MAX);
	TRY(find_likes(m, &room, &constraints));
	m->columns = NEW_N(m->a, struct cl_column, room);
	m->t->columns = m->columns;
	m->sequences = NEW_N(m->a, struct gw_column_sequence, room);
	m->t->sequences = m->sequences;
	m->generated = NEW_N(m->a, const struct sql_expr *, room);
	m->uniques = NEW_N(m->a, struct unique, constraints + 1);
	m->foreigns = NEW_N(m->a, struct gw_foreign_def, constraints + 1);
	m->checks = NEW_N(
	    m->a, const struct sql_constraint *, constraints + CL_COLUMNS_MAX);
	m->t->foreigns = m->foreigns;
	m->t->name = str_c(ct->table.name);
	m->t->open = ct->open && (series || ct->n_columns);
	/* A table that has lost all its columns is dumped with only checks. */
	for (uint32_t i = 0; ct->open && i < ct->constraints.n; i++)
		m->t->open |= ct->constraints.items[i].kind != SQL_CON_CHECK;
	m->t->owner = gw_session_info(m->s).role;
	m->t->if_not_exists = ct->if_not_exists;
	for (uint32_t i = 0; i < ct->n_columns; i++) {
		TRY(add_likes(m, i));
		TRY((ct->partition_of ? refine_column : add_column)(
		    m, &ct->columns[i]));
	}
	TRY(add_likes(m, ct->n_columns));
	TRY(inherit_columns(m));
	for (uint32_t i = 0; i < ct->constraints.n; i++)
		TRY(table_constraint(m, &ct->constraints.items[i]));
	m->t->uses = m->uses;
	m->t->n_uses = m->n_uses;
	TRY(make_generated(m));
	TRY(gw_series_define(m->p, ct, m->t, &m->key));
	TRY(make_key(m));
	TRY(make_uniques(m));
	if (series && !m->t->n_pkey)
		return sql_series_refusal(m->a, m->t->name,
		    "a nondeterministic collation in the series key");
	if (series)
		TRY(make_series(m));
	gw_making_virtual_not_nulls(m);
	TRY(make_checks(m));
	TRY(gw_making_name_not_nulls(m));
	for (uint32_t i = 0; i < ct->options.n; i++)
		TRY(read_option(m, &ct->options.items[i]));
	/* Also where it names the whole key. */
	if (!m->t->sharding && sql_option_find(&ct->options, "distribute_by"))
		m->t->sharding = GW_SHARDING_HASH;
	TRY(keep_storage(m));
	return check_temporary(m);
}

static struct err *
create(struct making *m, bool *created)
{
	const struct sql_table_as *as = m->ct->as;
	struct sql_alter_table later;
	struct gw_table_query query;
	uint32_t id;

	TRY(gw_create_postpone(m->p, m->t->schema, &m->ct, &later));
	TRY(gw_partition_expand(m->p, &m->ct, m->t));
	TRY(gw_inherit_parents(m->p, m->ct, m->t));
	TRY(describe(m));
	if (as && as->materialized)
		TRY(gw_matview_define(m->p, m->t));
	TRY(gw_partition_define(m->p, m->ct, m->t));
	if (as)
		TRY(gw_table_query_bind(m->p, as, m->t, &query));
	m->t->id = &id;
	TRY(gw_ddl_create_table(&m->p->stmt, m->a, m->t, created));
	if (*created)
		TRY(gw_partition_created(m->p, m->ct, id));
	if (*created)
		TRY(gw_create_complete(m->p, id, m->ct, &later));
	if (!*created || !as || as->no_data)
		return NULL;
	return as->materialized ? gw_matview_fill(m->p, id, &query)
				: gw_table_query_run(m->p, &query, id);
}

struct err *
gw_util_table(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_create_table *ct = p->st->stmt->u.create_table;
	struct making m = {.s = s, .p = p, .a = p->arena, .ct = ct};
	bool created = false;

	m.t = NEW(m.a, struct gw_table_def);
	TRY(refuse_features(&m));
	TRY(choose_schema(&m));
	if (gw_virtual_find(m.a, &p->env, &ct->table))
		return ERR(m.a, ERRCODE_DUPLICATE_TABLE,
		    "relation \"%s\" already exists", ct->table.name);
	if (!ct->if_not_exists || !cl_find_relation(p->env.catalog, m.t->schema,
				      str_c(ct->table.name)))
		TRY(create(&m, &created));
	if (created)
		return NULL;
	TRY(gw_membership_may_skip(
	    &p->stmt, m.a, CL_TABLE, m.t->schema, str_c(ct->table.name)));
	gw_util_notice(p, ERRCODE_DUPLICATE_TABLE,
	    "relation \"%s\" already exists, skipping", ct->table.name);
	return NULL;
}
