#include "sql/bind/stored.h"

#include "base/map.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_text.h"
#include "cluster/definition.h"
#include "cluster/feature.h"
#include "cluster/msg.h"
#include "cluster/oid.h"
#include "expr/input.h"
#include "expr/numeric/currency.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/column_use.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/locale.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/routine/call.h"
#include "sql/routine/callee.h"
#include "sql/routine/resolve.h"

/* ---- environments ---- */

/* Resolves the names in regclass literals. A default or index of an earlier
 * release has no note on them, and leaves them to the session. */
static struct err *
relation_id_ev(void *arg, struct arena *a, struct str text, uint32_t *id)
{
	const struct sql_env *env = arg;
	struct sql_stored_names *s = env->stored;
	const struct ex_env *session = s->session->ex;
	struct sql_name name;
	struct err *e;

	if (sql_stored_recall(s, EX_REGCLASS, text, id))
		return NULL;
	TRY(sql_name_read(a, text, &name));
	e = sql_relation_oid(a, env, &name, id);
	if (e && s->bare && !s->recording && session->relation_id)
		e = session->relation_id(session->relation_arg
					     ? session->relation_arg
					     : session->arg,
		    a, text, id);
	if (!e)
		sql_stored_remember(s, EX_REGCLASS, text, *id);
	return e;
}

struct cl_reference *
sql_stored_append(struct sql_stored_names *s, enum cl_kind kind,
    struct str qualifier, struct str name)
{
	struct cl_reference *list = arena_more(s->arena,
	    (void *)(uintptr_t)s->references, s->n, &s->cap, sizeof *list);

	s->references = list;
	list[s->n] = (struct cl_reference){.kind = kind,
	    .qualifier = arena_str(s->arena, qualifier),
	    .name = arena_str(s->arena, name)};
	return &list[s->n++];
}

/* A label keeps the rank that it had when the text was stored. */
static struct str
label_rank_ev(void *arg, uint32_t type, struct str label, struct str rank)
{
	struct sql_stored_names *s = arg;

	for (uint32_t i = 0; i < s->n; i++) {
		const struct cl_reference *r = &s->references[i];

		if (cl_reference_is_label(r) && r->id == type &&
		    str_eq(r->name, label))
			return r->qualifier;
	}
	if ((s->recording || s->converting) && rank.len)
		sql_stored_append(s, CL_TYPE, rank, label)->id = type;
	return rank;
}

static struct sql_env *
nested_env(struct arena *a, const struct sql_env *env, struct ex_env **ex)
{
	const struct sql_env *session =
	    env->stored ? env->stored->session : env;
	struct sql_env *copy = arena_dup(a, session, sizeof *copy);

	*ex = arena_dup(a, session->ex, sizeof **ex);
	(*ex)->relation_id = relation_id_ev;
	(*ex)->relation_arg = copy;
	copy->ex = *ex;
	copy->body = NULL;
	copy->stored = NEW(a, struct sql_stored_names);
	copy->stored->arena = a;
	copy->stored->session = session;
	copy->stored->up = env->stored;
	(*ex)->label_rank = label_rank_ev;
	(*ex)->label_arg = copy->stored;
	return copy;
}

struct sql_env *
sql_recording_env(struct arena *a, const struct sql_env *env)
{
	struct ex_env *ex;
	struct sql_env *copy = nested_env(a, env, &ex);

	copy->stored->recording = true;
	/* The catalog does not record array_nulls. */
	if (ex->null_word == EX_NULL_IS_TEXT)
		ex->null_word = EX_NULL_IS_REFUSED;
	return copy;
}

struct sql_env *
sql_stored_env(
    struct arena *a, const struct sql_env *env, const struct cl_stored_sql *s)
{
	struct ex_env *ex;
	struct sql_env *copy = nested_env(a, env, &ex);

	copy->stored->references = s->references;
	copy->stored->n = s->n_references;
	ex->null_word = EX_NULL_IS_NULL;
	ex->currency = &ex_currency_any;
	copy->stored->bare = !s->timezone.len;
	if (copy->stored->bare)
		return copy;
	ex->timezone = arena_cstr(a, s->timezone);
	ex->dateorder = (enum ex_dateorder)s->date_order;
	ex->intervalstyle = (enum ex_intervalstyle)s->interval_style;
	ex->now_us = s->now_us;
	return copy;
}

struct sql_env *
sql_relation_env(struct arena *a, const struct sql_env *env, uint32_t schema,
    const struct cl_stored_sql *s)
{
	struct sql_env *copy = sql_stored_env(a, env, s);

	copy->locale_of = sql_locale_of(env->catalog, schema);
	return copy;
}

struct cl_stored_sql
sql_recorded(const struct sql_env *env, struct str text)
{
	ASSERT(env->stored && env->stored->recording);
	return (struct cl_stored_sql){.text = text,
	    .n_references = env->stored->n,
	    .references = env->stored->references,
	    .timezone = arena_str(env->stored->arena, str_c(env->ex->timezone)),
	    .date_order = env->ex->dateorder,
	    .interval_style = env->ex->intervalstyle,
	    .now_us = env->ex->now_us};
}

struct err *
sql_stored_need_level(
    struct arena *a, const struct sql_env *env, uint32_t level, int position)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(env->catalog);

	if (!env->stored || !env->stored->recording || !cluster ||
	    cluster->level >= level)
		return NULL;
	level = CL_RELEASED_LEVEL(level);
	return err_at(
	    err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			 "storing this expression needs feature level %u, and "
			 "the cluster is at level %u",
			 level, cluster->level),
		"Use ALTER CLUSTER SET FEATURE LEVEL %d.", CL_FEATURE_LEVEL),
	    position);
}

/* The note has the form of a label of the type integer, which has no labels. So
 * nothing depends on it, and a restore copies it unchanged. */
static uint32_t
noted_version(struct sql_stored_names *s, struct str label, struct str of_17,
    uint32_t now)
{
	struct str noted = label_rank_ev(s, EX_INT4, label,
	    !s->recording || now < 17 ? STR("")
	    : now == 17               ? of_17
				      : STR("18"));

	return !noted.len ? 15 : str_eq(noted, STR("18")) ? 18 : 17;
}

uint32_t
sql_catalogs_version(const struct sql_env *env)
{
	return env->stored ? noted_version(env->stored, STR("postgres_version"),
				 STR("17"), env->postgres)
			   : env->postgres;
}

#define EXACT_TYPES STR("exact_types")

bool
sql_notes_exact_types(const struct cl_stored_sql *sql)
{
	struct sql_stored_names s = {
	    .references = sql->references, .n = sql->n_references};

	return label_rank_ev(&s, EX_INT4, EXACT_TYPES, STR("")).len > 0;
}

bool
sql_has_exact_types(struct arena *a, const struct sql_env *env)
{
	struct sql_stored_names *s = env->stored;
	bool is_new;

	if (env->body)
		return sql_routine_is_exact(env->body->callable->routine);
	if (!s)
		return !ex_has_former_rules(NULL);
	is_new = s->recording && sql_creates_exact_types(a, s->session);
	return label_rank_ev(
		   s, EX_INT4, EXACT_TYPES, is_new ? STR("1") : STR(""))
		   .len > 0;
}

#define RULES_17 STR("rules_17")

uint32_t
sql_stored_version(struct sql_stored_names *s)
{
	return noted_version(s, RULES_17, STR("1"),
	    s->recording ? ex_rules_version(s->session->ex) : 0);
}

uint32_t
sql_noted_version(const struct cl_reference *references, uint32_t n)
{
	return sql_stored_version(
	    &(struct sql_stored_names){.references = references, .n = n});
}

bool
sql_stored_choice(
    struct sql_stored_names *s, struct str label, bool usual, bool now)
{
	const bool takes_note = s->recording && now != usual;
	const struct str note = label_rank_ev(s, EX_INT4, label,
	    str_c(!takes_note ? ""
		  : now       ? "1"
			      : "0"));

	if (s->recording)
		return now;
	return note.len ? str_eq(note, STR("1")) : usual;
}

struct err *
sql_stored_expr(struct arena *a, struct str text, const struct sql_expr **out)
{
	struct sql_stmt *stmts;
	size_t n;

	*out = NULL;
	TRY(sql_parse(a, str_c(arena_printf(a, "SELECT %.*s", STR_FMT(text))),
	    &stmts, &n));
	if (n != 1 || stmts[0].kind != SQL_STMT_SELECT ||
	    stmts[0].u.select->targets.n != 1)
		return ERR(a, ERRCODE_DATA_CORRUPTED,
		    "the catalog has a malformed expression");
	*out = stmts[0].u.select->targets.items[0].expr;
	return NULL;
}

/* ---- notes ---- */

const struct cl_reference *
sql_stored_find(
    const struct sql_stored_names *s, bool type, const struct sql_name *n)
{
	for (uint32_t i = 0; i < s->n; i++) {
		const struct cl_reference *r = &s->references[i];

		if ((r->kind == CL_TYPE) == type && !cl_reference_is_label(r) &&
		    r->kind != CL_ROUTINE && r->kind != CL_OPERATOR &&
		    r->kind != CL_CONSTANT && !cl_is_text_object(r->kind) &&
		    str_eq(r->name, str_c(n->name)) &&
		    str_eq(r->qualifier, str_c(n->schema)))
			return r;
	}
	return NULL;
}

/* NULL if nothing is to be noted. */
static struct cl_reference *
new_note(const struct sql_env *env, enum cl_kind kind, const struct sql_name *n)
{
	struct sql_stored_names *s = env->stored;

	if (!s || !s->recording || (s->bare && kind != CL_TYPE) ||
	    sql_stored_find(s, kind == CL_TYPE, n))
		return NULL;
	return sql_stored_append(s, kind, str_c(n->schema), str_c(n->name));
}

void
sql_stored_list_columns(
    struct arena *a, struct cl_reference *r, const struct cl_object *o)
{
	uint32_t n;
	const struct cl_column *columns = cl_object_columns(o, &n);
	struct cl_seen_column *seen = NEW_N(a, struct cl_seen_column, n + 1);

	for (uint32_t i = 0; i < n; i++)
		if (sql_column_visible(&columns[i]))
			seen[r->n_columns++] = (struct cl_seen_column){
			    columns[i].id, columns[i].name};
	r->columns = seen;
}

void
sql_stored_note_relation(const struct sql_env *env, const struct sql_name *n,
    const struct cl_object *o)
{
	struct cl_reference *r = new_note(env, o->kind, n);
	struct str name;

	if (!r)
		return;
	r->id = o->id;
	(void)cl_object_name(o, &r->schema, &name);
	if (o->kind == CL_TABLE || o->kind == CL_VIEW)
		sql_stored_list_columns(env->stored->arena, r, o);
}

void
sql_stored_note_type(const struct sql_env *env, const struct sql_name *n,
    uint32_t oid, uint32_t schema)
{
	struct cl_reference *r = new_note(env, CL_TYPE, n);

	if (!r)
		return;
	r->id = oid;
	r->schema = schema;
}

void
sql_stored_note_member(
    const struct sql_env *env, uint32_t extension, const char *qualifier)
{
	if (env->stored && env->stored->recording)
		sql_stored_append(
		    env->stored, CL_EXTENSION, str_c(qualifier), STR(""))
		    ->id = extension;
}

void
sql_stored_note_extension(const struct sql_env *env, uint32_t id)
{
	sql_stored_note_member(env, id, NULL);
}

void
sql_stored_note_routine(const struct sql_env *env, const struct sql_name *n,
    const struct cl_routine *r)
{
	struct sql_stored_names *s = env->stored;
	struct cl_reference *note;

	if (!s || !s->recording)
		return;
	for (const struct cl_reference *x = s->references;
	     x < s->references + s->n; x++)
		if (x->kind == CL_ROUTINE && x->id == r->id &&
		    str_eq(x->name, str_c(n->name)) &&
		    str_eq(x->qualifier, str_c(n->schema)))
			return;
	note =
	    sql_stored_append(s, CL_ROUTINE, str_c(n->schema), str_c(n->name));
	note->id = r->id;
	note->schema = r->schema;
}

void
sql_stored_note_use(const struct sql_env *env, enum cl_kind kind, uint32_t id,
    struct sql_op written)
{
	struct sql_stored_names *s = env->stored;

	if (!s || !s->recording)
		return;
	for (uint32_t i = 0; i < s->n; i++)
		if (s->references[i].kind == kind &&
		    s->references[i].id == id &&
		    str_eq(s->references[i].qualifier, str_c(written.schema)))
			return;
	sql_stored_append(s, kind, str_c(written.schema), str_c(written.name))
	    ->id = id;
}

struct sql_column_uses *
sql_collect_columns(struct arena *a, const struct sql_env *env)
{
	struct sql_column_uses *u = NEW(a, struct sql_column_uses);

	*u = (struct sql_column_uses){.arena = a, .all = map_new(a)};
	return env->stored->uses = u;
}

uint8_t
sql_column_use(
    const struct sql_column_uses *uses, uint32_t table, uint32_t column)
{
	struct sql_column_use use = {table, column};
	const uint8_t *how = map_get(uses->all, MAP_KEY(&use));

	return how ? *how : 0;
}

static void
note_use(struct sql_column_uses *u, struct sql_column_use use, uint8_t how)
{
	uint8_t *known = map_get(u->all, MAP_KEY(&use));

	if (!known) {
		known = NEW(u->arena, uint8_t);
		map_put(u->all, MAP_KEY(&use), known);
	}
	how &= (uint8_t) ~*known;
	*known |= how | SQL_USE_ANY;
	if (!(how & SQL_USE_NAMED))
		return;
	u->named =
	    arena_more(u->arena, u->named, u->n_named, &u->cap, sizeof use);
	u->named[u->n_named++] = use;
}

void
sql_stored_note_column(
    const struct sql_env *env, const struct cl_table *t, uint32_t column)
{
	if (env->stored && env->stored->uses && t)
		note_use(env->stored->uses,
		    (struct sql_column_use){t->id, column}, SQL_USE_ANY);
}

void
sql_note_field(
    const struct sql_env *env, uint32_t type, uint32_t position, uint8_t how)
{
	const struct cl_column *c =
	    env->stored && env->stored->uses
		? sql_field_column(env->catalog, type, position)
		: NULL;

	if (c)
		note_use(env->stored->uses,
		    (struct sql_column_use){
			sql_type_object(env->catalog, type)->id, c->id},
		    how);
}

void
sql_note_rel_column(
    const struct sql_env *env, const struct sql_rel *r, uint32_t col)
{
	sql_stored_note_column(env, r->table, r->cols[col].id);
	for (uint32_t i = 0; r->kind == SQL_REL_FUNCTION && i < r->n_calls;
	     i++) {
		const struct ex_shape *shape = r->calls[i].shape;
		uint32_t width = shape ? shape->n : 1;

		if (col < width) {
			if (shape)
				sql_note_field(env, r->calls[i].call->type, col,
				    SQL_USE_FIELD);
			return;
		}
		col -= width;
	}
}

static struct sql_column_use
origin_of(const struct cl_catalog *catalog, const struct sql_item_col *c)
{
	const struct sql_rel *r = c ? c->rel : NULL;
	const struct cl_object *o = NULL;

	if (r && r->kind == SQL_REL_TABLE)
		o = cl_find(catalog, CL_TABLE, r->table->id);
	else if (r && r->kind == SQL_REL_QUERY)
		o = sql_type_object(catalog, r->row_type);
	if (!o)
		return (struct sql_column_use){0, 0};
	return (struct sql_column_use){
	    o->id, o->kind == CL_TABLE ? r->cols[c->col].id : c->col + 1};
}

void
sql_note_named_column(const struct sql_env *env, const struct sql_item_col *c)
{
	struct sql_column_use use;

	if (!env || !env->stored || !env->stored->uses)
		return;
	use = origin_of(env->catalog, c);
	if (use.relation)
		note_use(env->stored->uses, use, SQL_USE_NAMED);
}

const struct cl_reference *
sql_stored_note_on(const struct sql_env *env, uint32_t relation)
{
	const struct sql_stored_names *s = env->stored;

	for (uint32_t i = 0; s && !s->recording && i < s->n; i++) {
		const struct cl_reference *r = &s->references[i];

		if ((r->kind == CL_TABLE || r->kind == CL_VIEW) &&
		    r->id == relation)
			return r;
	}
	return NULL;
}

/* Another session can drop what a temporary object uses. Then the relation that
 * has taken the name counts. */
const struct cl_object *
sql_stored_relation(const struct cl_catalog *c, const struct cl_reference *r)
{
	const struct cl_object *o = cl_find(c, r->kind, r->id);

	if (r->kind == CL_CONSTANT)
		return NULL;
	if (!o && cl_kinds[r->kind].is_relation)
		o = cl_relation_by_oid(c, r->id);
	return o ? o : cl_find_name(c, r->kind, r->schema, r->name);
}

/* Hides the columns that the note lacks and gives the others their old names.
 * Returns whether that changed anything. */
static bool
restore_columns(
    const struct cl_reference *r, struct cl_column *columns, uint32_t n)
{
	bool changed = false;
	uint32_t k = 0;

	for (struct cl_column *c = columns; c < columns + n; c++) {
		while (k < r->n_columns && r->columns[k].id < c->id)
			k++;
		if (!sql_column_visible(c))
			continue;
		if (k < r->n_columns && r->columns[k].id == c->id) {
			changed |= !str_eq(c->name, r->columns[k].name);
			c->name = r->columns[k].name;
		} else {
			c->flags |= CL_COL_HIDDEN;
			changed = true;
		}
	}
	return changed;
}

const struct cl_table *
sql_stored_table(const struct sql_env *env, const struct sql_name *n,
    const struct cl_table *t)
{
	const struct sql_stored_names *s = env->stored;
	const struct cl_reference *r = s ? sql_stored_find(s, false, n) : NULL;
	struct cl_column *columns;
	struct cl_table *copy;

	if (!r)
		return t;
	columns =
	    arena_dup(s->arena, t->columns, t->n_columns * sizeof *columns);
	if (!restore_columns(r, columns, t->n_columns) &&
	    str_eq(t->name, r->name) && !s->recording)
		return t;
	copy = arena_dup(s->arena, t, sizeof *t);
	copy->columns = columns;
	copy->name = r->name;
	/* A column that an open table lacks now would stay NULL for good. */
	copy->open = t->open && !s->recording;
	return copy;
}

/* A nearer item of the same relation takes the qualifier of a farther one. */
const char *
sql_stored_schema(
    const struct sql_env *env, const struct sql_name *n, const char *now)
{
	const struct sql_stored_names *s = env->stored;
	const struct cl_reference *r =
	    s && !s->recording && now ? sql_stored_find(s, false, n) : NULL;

	if (!r || n->schema)
		return r ? n->schema : now;
	for (uint32_t i = s->n; i-- > 0;)
		if (s->references[i].kind == r->kind &&
		    s->references[i].id == r->id &&
		    s->references[i].qualifier.len)
			return arena_cstr(s->arena, s->references[i].qualifier);
	return "";
}

/* ---- constants ---- */

bool
sql_stored_binds(const struct sql_stored_names *s)
{
	const struct cl_cluster *cluster =
	    cl_catalog_cluster(s->session->catalog);

	return (s->recording || s->converting) &&
	       (!cluster || cluster->level >= CL_FEATURE_BOUND_DEFINITIONS);
}

static bool
is_constant(const struct cl_reference *r, uint32_t reg, struct str text)
{
	return r->kind == CL_CONSTANT && r->schema == reg &&
	       str_eq(r->name, text);
}

/* Nothing keeps a role from being dropped; then its name counts again. */
bool
sql_stored_recall(
    struct sql_stored_names *s, uint32_t reg, struct str text, uint32_t *id)
{
	for (uint32_t i = 0; i < s->n; i++) {
		*id = s->references[i].id;
		if (is_constant(&s->references[i], reg, text) &&
		    (reg != EX_REGROLE ||
			cl_find(s->session->catalog, CL_ROLE, *id)))
			return true;
	}
	*id = 0;
	return s->skips_constants;
}

void
sql_stored_remember(
    struct sql_stored_names *s, uint32_t reg, struct str text, uint32_t id)
{
	struct cl_reference *r;

	if (!sql_stored_binds(s))
		return;
	r = sql_stored_append(s, CL_CONSTANT, STR(""), text);
	r->schema = reg;
	r->id = id;
}

/* The note is that of a regclass constant for the constraint's index. No
 * literal begins with a dot. */
const char *
sql_stored_constraint(
    const struct sql_env *env, const struct cl_table *t, const char *written)
{
	uint32_t pkey = sql_pkey_oid(cl_table_oid(t));
	struct sql_stored_names *s = env->stored;
	const struct cl_object *o;
	struct str key;

	if (!s || !written)
		return written;
	key = str_c(arena_printf(s->arena, ".%s", written));
	for (uint32_t i = 0; i < s->n; i++) {
		if (!is_constant(&s->references[i], EX_REGCLASS, key))
			continue;
		if (s->references[i].id == pkey)
			return arena_cstr(s->arena, t->pkey_name);
		o = cl_relation_by_oid(env->catalog, s->references[i].id);
		if (o && o->kind == CL_INDEX && o->u.index.table == t->id)
			return arena_cstr(s->arena, o->u.index.name);
	}
	o = cl_find_relation(env->catalog, t->schema, str_c(written));
	if (o && o->kind == CL_INDEX && o->u.index.table == t->id)
		sql_stored_remember(s, EX_REGCLASS, key, cl_object_oid(o));
	else if (str_eq(t->pkey_name, str_c(written)))
		sql_stored_remember(s, EX_REGCLASS, key, pkey);
	return written;
}
