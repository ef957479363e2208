#include "gateway/session/audit.h"

#include <ctype.h>

#include "cluster/catalog_kind.h"
#include "cluster/publication.h"
#include "cluster/roles.h"
#include "expr/func.h"
#include "gateway/routine/event.h"
#include "gateway/session/audit_line.h"
#include "gateway/session/login.h"
#include "gateway/session/txn/txn_schema.h"
#include "gateway/settings/program_options.h"
#include "gateway/settings/settings_base.h"
#include "gateway/system/objects.h"
#include "gateway/worker/options.h"
#include "sql/access/need.h"
#include "sql/ast/event_tag.h"
#include "sql/bind/system.h"
#include "sql/constraint/action.h"

#define OF_QUERIES (GW_AUDIT_READ | GW_AUDIT_WRITE | GW_AUDIT_FUNCTION)
#define OF_ROWS    (CL_SELECT | CL_INSERT | CL_UPDATE | CL_DELETE)

/* Columns of the rows of event.h. */
enum { COMMAND_TAG = 3, COMMAND_TYPE = 4, COMMAND_IDENTITY = 6 };
enum { DROPPED_BY_NAME = 3, DROPPED_TYPE = 6, DROPPED_IDENTITY = 9 };

/* The pgaudit.role of a database that the session has visited. */
struct gw_audit_role {
	struct gw_audit_role *next;
	struct str name;
};

/* ---- what is chosen ---- */

/* The product's own sessions only repeat or maintain what has been audited. The
 * routines that they run belong to users. */
static bool
is_exempt(const struct gw_session *s)
{
	return !s->login || (s->login->applies && !s->nesting.routine) ||
	       s->login->launches;
}

static unsigned
classes_of(const struct gw_session *s)
{
	return is_exempt(s) ? 0
			    : gw_settings_audit(s->settings)->classes |
				  s->login->visited_audit_classes;
}

static bool
has_roles(const struct gw_session *s)
{
	return !is_exempt(s) && (gw_settings_audit(s->settings)->role ||
				    s->login->visited_audit_roles);
}

static bool
is_on(const struct gw_session *s, const char *name)
{
	return strcmp(gw_setting_get(s->settings, name), "on") == 0;
}

bool
gw_audits_queries(const struct gw_session *s)
{
	return classes_of(s) & OF_QUERIES || has_roles(s);
}

/* The value that a session of this login would start with in the database. */
static struct str
value_in(
    struct gw_session *s, struct arena *a, uint32_t database, const char *name)
{
	struct str value = gw_login_default(s, a, database, name);
	const struct gw_base_value *base;
	uint32_t n = 0;

	if (value.p)
		return value;
	base = gw_base_values(s->w, a, database, &n);
	while (n && !str_ieq(str_c(base[n - 1].name), str_c(name)))
		n--;
	return n ? str_c(base[n - 1].value) : STR("");
}

/* Reads the database's settings again only after they may have changed. */
static void
add_database(struct gw_session *s, struct arena *a, uint32_t database)
{
	const uint64_t version =
	    gw_catalog_version(s->w->catalog) + gw_options_refresh(s->w) + 1;
	struct gw_login *l = s->login;
	struct gw_audit_role *r = l->visited_audit_roles;
	unsigned classes;
	struct str role;
	uint64_t *seen;

	if (!l->audit_visits)
		l->audit_visits = map_new(s->arena);
	if (!(seen = map_get(l->audit_visits, MAP_KEY(&database))))
		map_put(l->audit_visits, MAP_KEY(&database),
		    seen = NEW(s->arena, uint64_t));
	if (*seen == version)
		return;
	*seen = version;
	if (gw_audit_classes(
		arena_cstr(a, value_in(s, a, database, "pgaudit.log")),
		&classes))
		l->visited_audit_classes |= classes;
	role = value_in(s, a, database, "pgaudit.role");
	while (r && !str_eq(r->name, role))
		r = r->next;
	if (r || !role.len)
		return;
	r = NEW(s->arena, struct gw_audit_role);
	*r = (struct gw_audit_role){
	    l->visited_audit_roles, arena_str(s->arena, role)};
	l->visited_audit_roles = r;
}

/* A view or a routine reaches another database without its name. */
static void
add_databases(struct gw_portal *p, const struct sql_need *needs)
{
	const struct cl_catalog *c = p->env.catalog;
	struct gw_session *s = p->session;

	for (const struct sql_need *n = needs; n && s->login; n = n->next) {
		const struct cl_object *o =
		    n->system ? NULL : cl_find(c, n->kind, n->id);
		const uint32_t database = o ? cl_object_database(c, o) : 0;

		if (database && database != s->database &&
		    !cl_id_is_temp(n->id))
			add_database(s, p->arena, database);
	}
}

/* ---- classes ---- */

static bool
is_about_roles(const struct sql_stmt *stmt)
{
	switch (stmt->kind) {
	case SQL_STMT_CREATE_ROLE:
	case SQL_STMT_ALTER_ROLE:
	case SQL_STMT_ALTER_ROLE_SET:
	case SQL_STMT_GRANT:
	case SQL_STMT_GRANT_ROLE:
		return true;
	case SQL_STMT_DROP:
		return stmt->u.drop.object == SQL_OBJ_ROLE;
	case SQL_STMT_RENAME:
		return stmt->u.rename.object == SQL_OBJ_ROLE;
	default:
		return false;
	}
}

static enum gw_audit_class
class_of(const struct sql_stmt *stmt)
{
	if (is_about_roles(stmt))
		return GW_AUDIT_ROLE;
	switch (stmt->kind) {
	case SQL_STMT_PREPARE:
		return class_of(stmt->u.prepare.stmt);
	case SQL_STMT_SELECT:
	case SQL_STMT_BACKUP:
		return GW_AUDIT_READ;
	case SQL_STMT_INSERT:
	case SQL_STMT_UPDATE:
	case SQL_STMT_DELETE:
	case SQL_STMT_MERGE:
	case SQL_STMT_TRUNCATE:
	case SQL_STMT_RESTORE:
		return GW_AUDIT_WRITE;
	case SQL_STMT_DO:
		return GW_AUDIT_FUNCTION;
	case SQL_STMT_SET:
		return GW_AUDIT_MISC_SET;
	case SQL_STMT_VACUUM:
		return stmt->u.vacuum.cluster ? GW_AUDIT_DDL : GW_AUDIT_MISC;
	default:
		return gw_utility_writes(stmt) ? GW_AUDIT_DDL : GW_AUDIT_MISC;
	}
}

/* The tag of INSERT ends with an OID. */
static const char *
command_of(const struct sql_stmt *stmt)
{
	return stmt->kind == SQL_STMT_INSERT ? "INSERT" : sql_tag(stmt);
}

/* The portal that a command has opened for itself, as COPY TO does, has that
 * command's text. */
static struct gw_audited
audited(struct gw_portal *p, struct arena *a)
{
	const struct gw_portal *outer = p->session->nesting.portal, *shown = p;

	if (outer && (!p->st->stmt->text.len ||
			 (outer->inner == p &&
			     outer->st->stmt->kind != SQL_STMT_EXECUTE)))
		shown = outer;
	return (struct gw_audited){.session = p->session,
	    .arena = a,
	    .portal = shown,
	    .text = shown->st->stmt->text,
	    .bound = p};
}

static struct err *
finish(struct gw_audited *x, struct arena *a, struct err *e)
{
	if (e)
		e = err_copy(a, e);
	arena_free(x->arena);
	return e;
}

/* ---- relations ---- */

/* SELECT ... FOR UPDATE needs UPDATE, but assigns no column. */
static uint32_t
privilege_used(const struct sql_need *n)
{
	if (n->privileges & CL_INSERT)
		return CL_INSERT;
	for (uint32_t i = 0; i < n->n_columns; i++)
		if (n->columns[i] & CL_UPDATE)
			return CL_UPDATE;
	return n->privileges & CL_DELETE ? CL_DELETE : CL_SELECT;
}

/* Only grants count: neither those to PUBLIC, nor what a superuser may do. */
static uint32_t
granted(const struct cl_securable *s, struct str acl, uint32_t role)
{
	uint32_t rights = 0;
	struct cl_grant g;

	for (uint32_t i = 0; cl_acl_entry(acl, i, &g); i++)
		if (g.grantee != CL_PUBLIC &&
		    cl_role_reaches(s->context.catalog, role, g.grantee))
			rights |= g.rights;
	return rights & OF_ROWS;
}

/* A privilege for which the statement names no column, as count(*) does, is
 * used on every column. */
static bool
role_watches(
    const struct cl_securable *s, const struct sql_need *n, struct str name)
{
	const struct cl_object *role =
	    cl_find_name(s->context.catalog, CL_ROLE, 0, name);
	const uint32_t used =
	    privilege_used(n) == CL_SELECT ? CL_SELECT : n->privileges;
	uint32_t unnamed = used;

	if (!role)
		return false;
	if (granted(s, s->stored, role->id) & used)
		return true;
	for (uint32_t i = 0; i < n->n_columns; i++)
		unnamed &= ~(uint32_t)n->columns[i];
	for (uint32_t i = 0; i < s->n_columns; i++) {
		const struct cl_column *col = &s->columns[i];

		if (col->id < n->n_columns &&
		    granted(s, col->acl, role->id) & used &
			(n->columns[col->id] | unnamed))
			return true;
	}
	return false;
}

static bool
is_watched(const struct gw_session *s, const struct cl_securable *object,
    const struct sql_need *n)
{
	const char *own = gw_settings_audit(s->settings)->role;

	for (const struct gw_audit_role *r = s->login->visited_audit_roles; r;
	     r = r->next)
		if (role_watches(object, n, r->name))
			return true;
	return own && role_watches(object, n, str_c(own));
}

static const char *
upper(struct arena *a, struct str text)
{
	char *s = arena_cstr(a, text);

	for (char *c = s; *c; c++)
		*c = (char)toupper((unsigned char)*c);
	return s;
}

/* An object of another database has that database's name first. */
static const char *
name_of(const struct gw_audited *x, const struct cl_catalog *c, uint32_t schema,
    struct str name)
{
	const struct cl_object *in = cl_find(c, CL_SCHEMA, schema);
	const struct cl_object *db =
	    in && !cl_id_is_temp(schema) &&
		    in->u.schema.database != x->session->database
		? cl_find(c, CL_DATABASE, in->u.schema.database)
		: NULL;
	struct buf b;

	buf_init(&b, x->arena);
	if (db) {
		ex_quote_ident(&b, db->u.database.name, false);
		buf_u8(&b, '.');
	}
	ex_quote_ident(&b, sql_schema_name(c, schema), false);
	buf_u8(&b, '.');
	ex_quote_ident(&b, name, false);
	return buf_cstr(&b);
}

static struct gw_audit_line
line_of(const struct sql_need *n)
{
	const uint32_t used = privilege_used(n);

	return (struct gw_audit_line){
	    .class = used == CL_SELECT ? GW_AUDIT_READ : GW_AUDIT_WRITE,
	    .command = cl_privilege_name(used)};
}

static bool
is_relation(const struct sql_need *n)
{
	return !n->system && n->privileges & OF_ROWS &&
	       (n->kind == CL_TABLE || n->kind == CL_VIEW ||
		   n->kind == CL_SEQUENCE);
}

/* A relation gets one line of each type for each command, however often the
 * statement names it. */
static struct err *
put_relation(struct gw_audited *x, const struct cl_catalog *c,
    const struct sql_need *n, bool of_session, struct map *seen)
{
	const struct cl_object *o = cl_find(c, n->kind, n->id);
	struct gw_audit_line line = line_of(n);
	struct cl_securable object;

	if (!o || !cl_securable_of(c, o, &object))
		return NULL;
	for (uint32_t of_object = 2; of_object-- > 0;) {
		const uint32_t key[] = {n->id, privilege_used(n), of_object};

		if (map_get(seen, str_of(key, sizeof key)) ||
		    !(of_object ? is_watched(x->session, &object, n)
				: of_session &&
				      classes_of(x->session) & line.class))
			continue;
		map_put(seen, str_of(key, sizeof key), x);
		line.of_object = of_object;
		line.type = upper(x->arena, str_c(object.what));
		line.name = name_of(x, c, cl_object_parent_id(o), object.name);
		TRY(gw_audit_write(x, line));
	}
	return NULL;
}

/* `own` is the statement's line without a relation. If its class is not chosen,
 * the statement gets that line for the first relation whose class is. */
static struct err *
put_relations(struct gw_audited *x, const struct cl_catalog *c,
    const struct sql_need *needs, struct gw_audit_line own, bool reads_catalog)
{
	const unsigned classes = classes_of(x->session);
	const bool each = is_on(x->session, "pgaudit.log_relation");
	struct map *seen = map_new(x->arena);
	bool any = false, covered = false;

	for (const struct sql_need *n = needs; n; n = n->next) {
		if (!is_relation(n))
			continue;
		any = true;
		if (!(classes & own.class) && classes & line_of(n).class)
			own = line_of(n);
		covered |= each && line_of(n).class == own.class;
		if (each || has_roles(x->session))
			TRY(put_relation(x, c, n, each, seen));
	}
	if (covered || !(classes & own.class) ||
	    (!any && reads_catalog &&
		!is_on(x->session, "pgaudit.log_catalog")))
		return NULL;
	return gw_audit_write(x, own);
}

/* ---- statements ---- */

/* Such a command needs its line first. In a block, ALTER TABLE would keep
 * writers out during a rewrite, and it changes a placement at once. */
static bool
commits_by_itself(const struct sql_stmt *stmt)
{
	return stmt->kind == SQL_STMT_ALTER_TABLE || !gw_txn_suits_block(stmt);
}

bool
gw_audit_wants_objects(const struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;

	return classes_of(p->session) & (GW_AUDIT_DDL | GW_AUDIT_ROLE) &
		   class_of(stmt) &&
	       gw_utility_writes(stmt) && sql_fires_events(stmt) &&
	       !commits_by_itself(stmt) && !p->session->atomic &&
	       gw_pending_possible(&p->stmt);
}

static bool
is_chosen_command(const struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;

	return p->plan->prepared->utility && p->session->nesting.portal == p &&
	       stmt->text.len && stmt->kind != SQL_STMT_COPY &&
	       classes_of(p->session) & class_of(stmt);
}

static struct err *
put_command(struct gw_portal *p, struct arena *a, bool names_table)
{
	const struct sql_stmt *stmt = p->st->stmt;
	struct gw_audit_line line = {
	    .class = class_of(stmt), .command = command_of(stmt)};
	struct gw_audited x = audited(p, arena_new(p->arena, "audit"));
	const struct cl_object *o = NULL;
	struct cl_securable table;

	if (names_table && stmt->kind == SQL_STMT_ALTER_TABLE &&
	    !sql_find_relation(
		x.arena, &p->env, &stmt->u.alter_table.table, &o) &&
	    cl_securable_of(p->env.catalog, o, &table)) {
		line.type = upper(x.arena, str_c(table.what));
		line.name = name_of(
		    &x, p->env.catalog, cl_object_parent_id(o), table.name);
	}
	return finish(&x, a, gw_audit_write(&x, line));
}

struct err *
gw_audit_visit(struct gw_session *s, struct arena *a, uint32_t database)
{
	struct gw_portal *p = s->nesting.portal;
	const bool lacks_line =
	    p && p->run->opened && s->stmt && !is_chosen_command(p);

	add_database(s, a, database);
	return lacks_line && is_chosen_command(p) ? put_command(p, a, false)
						  : NULL;
}

static struct err *
put_query(struct gw_portal *p, const struct sql_prepared *query,
    struct gw_audit_line own)
{
	const struct gw_portal *running = p->session->nesting.portal;
	struct gw_audited x = audited(p, arena_new(p->arena, "audit"));

	/* A cursor's rows are fetched by later statements. */
	x.counts_rows = running && (running == p || running->inner == p);
	return finish(&x, p->arena,
	    put_relations(
		&x, p->env.catalog, query->needs, own, p->plan->reads_catalog));
}

struct err *
gw_audit_open(struct gw_portal *p)
{
	const struct sql_prepared *pr = p->plan->prepared;
	const struct sql_stmt *stmt = p->st->stmt;
	const struct gw_session *s = p->session;

	add_databases(p, pr->needs);
	if (!classes_of(s) && !has_roles(s))
		return NULL;
	if (pr->utility)
		return is_chosen_command(p) && !gw_audit_wants_objects(p)
			   ? put_command(p, p->arena, true)
			   : NULL;
	if (!gw_audits_queries(s) && stmt->kind != SQL_STMT_EXPLAIN)
		return NULL;
	return put_query(p, pr,
	    (struct gw_audit_line){
		.class = class_of(stmt), .command = command_of(stmt)});
}

struct err *
gw_audit_query(struct gw_portal *p, const struct sql_prepared *query)
{
	add_databases(p, query->needs);
	if (!gw_audits_queries(p->session))
		return NULL;
	return put_query(p, query,
	    (struct gw_audit_line){
		.class = GW_AUDIT_READ, .command = "SELECT"});
}

struct err *
gw_audit_copy(struct gw_portal *p, const struct cl_table *t,
    const uint32_t *columns, uint32_t n)
{
	struct sql_need *need;
	struct gw_audited x;

	if (!gw_audits_queries(p->session))
		return NULL;
	x = audited(p, arena_new(p->arena, "audit"));
	x.counts_rows = true;
	need = sql_need_new(x.arena, p->env.catalog, CL_TABLE, t->id);
	need->privileges = CL_INSERT;
	for (uint32_t i = 0; i < n; i++)
		sql_need_column(need, columns[i], CL_INSERT);
	return finish(&x, p->arena,
	    put_relations(&x, p->env.catalog, need, line_of(need), false));
}

/* ---- actions of foreign keys ---- */

static bool
is_assigned(const struct sql_foreign_action *action, uint32_t column)
{
	const struct cl_foreign *f = action->key;

	return action->on_update || !f->n_set ||
	       cl_ids_have(f->set, f->n_set, column);
}

/* Makes the statement by which PostgreSQL runs the action, and its need. */
static struct sql_need *
describe_action(struct gw_audited *x, const struct cl_catalog *c,
    const struct sql_foreign_action *action)
{
	const struct cl_foreign *f = action->key;
	const struct cl_table *t = cl_catalog_table(c, f->table);
	const enum cl_action what =
	    action->on_update ? f->on_update : f->on_delete;
	const bool deletes = what == CL_CASCADE && !action->on_update;
	const uint32_t n_values =
	    what == CL_CASCADE && !deletes ? f->n_columns : 0;
	struct sql_need *need = sql_need_new(x->arena, c, CL_TABLE, t->id);
	struct buf text, where;

	buf_init(&text, x->arena);
	buf_init(&where, x->arena);
	need->privileges = deletes ? CL_DELETE : CL_UPDATE;
	buf_printf(&text, "%s %s", deletes ? "DELETE FROM" : "UPDATE",
	    t->partitioning.strategy ? "" : "ONLY ");
	ex_quote_ident(&text, sql_schema_name(c, t->schema), true);
	buf_u8(&text, '.');
	ex_quote_ident(&text, t->name, true);
	for (uint32_t i = 0, n_set = 0; i < f->n_columns; i++) {
		const struct str name =
		    cl_table_column_id(t, f->columns[i])->name;
		const bool sets =
		    !deletes && is_assigned(action, f->columns[i]);

		sql_need_column(
		    need, f->columns[i], CL_SELECT | (sets ? CL_UPDATE : 0));
		buf_printf(&where, " %s $%u OPERATOR(pg_catalog.=) ",
		    i ? "AND" : "WHERE", n_values + i + 1);
		ex_quote_ident(&where, name, true);
		if (!sets)
			continue;
		buf_str(&text, n_set++ ? STR(", ") : STR(" SET "));
		ex_quote_ident(&text, name, true);
		if (n_values)
			buf_printf(&text, " = $%u", i + 1);
		else
			buf_printf(&text, " = %s",
			    what == CL_SET_NULL ? "NULL" : "DEFAULT");
	}
	buf_str(&text, buf_view(&where));
	x->text = buf_view(&text);
	return need;
}

/* PostgreSQL runs that statement for each parent. Here one line stands for all
 * parents of the running statement. */
struct err *
gw_audit_action(struct gw_session *s, const struct cl_catalog *c,
    const struct sql_foreign_action *action)
{
	struct gw_portal *p = s->nesting.portal;
	struct gw_audited x = {.session = s};
	struct sql_need *need;

	if (!p || !gw_audits_queries(s) ||
	    !gw_audit_first_use(p, action->key->id, action->on_update))
		return NULL;
	x.arena = arena_new(p->arena, "audit");
	need = describe_action(&x, c, action);
	return finish(
	    &x, p->arena, put_relations(&x, c, need, line_of(need), false));
}

/* ---- objects of commands ---- */

static const char *
text_at(struct arena *a, const struct val *row, int column)
{
	return row[column].null ? NULL : arena_cstr(a, row[column].u.s);
}

static struct err *
put_objects(
    struct gw_audited *x, struct gw_portal *p, const struct gw_journal *journal)
{
	struct gw_audit_line line = {
	    .class = class_of(p->st->stmt), .command = sql_tag(p->st->stmt)};
	const struct gw_row_list *commands, *dropped;
	struct arena *a = x->arena;

	TRY(gw_event_commands(p, journal, &commands));
	TRY(gw_event_drops(p, journal, &dropped));
	for (uint32_t i = 0; i < dropped->n; i += dropped->width) {
		const struct val *row = dropped->values + i;

		/* Each table has two types, which say nothing further. */
		if (str_eq(row[DROPPED_TYPE].u.s, STR("type")) &&
		    !row[DROPPED_BY_NAME].u.b)
			continue;
		line.type = upper(a, row[DROPPED_TYPE].u.s);
		line.name = text_at(a, row, DROPPED_IDENTITY);
		TRY(gw_audit_write(x, line));
	}
	for (uint32_t i = 0; i < commands->n; i += commands->width) {
		const struct val *row = commands->values + i;

		line.command = text_at(a, row, COMMAND_TAG);
		line.type = upper(a, str_c(text_at(a, row, COMMAND_TYPE)));
		line.name = text_at(a, row, COMMAND_IDENTITY);
		TRY(gw_audit_write(x, line));
	}
	return x->number ? NULL : gw_audit_write(x, line);
}

struct err *
gw_audit_objects(struct gw_portal *p, const struct gw_journal *j)
{
	struct gw_audited x = audited(p, arena_new(p->arena, "audit"));

	return finish(&x, p->arena, put_objects(&x, p, j));
}

/* ---- calls and replication ---- */

/* Without a portal, a routine can run no statement. */
struct err *
gw_audit_call(struct gw_session *s, struct arena *a, const struct cl_routine *r)
{
	struct gw_portal *p = s->nesting.portal;
	struct gw_audited x;

	if (!(classes_of(s) & GW_AUDIT_FUNCTION) || !p ||
	    !gw_audit_first_use(p, r->id, false))
		return NULL;
	x = audited(p, arena_new(a, "audit"));
	return finish(&x, a,
	    gw_audit_write(&x,
		(struct gw_audit_line){.class = GW_AUDIT_FUNCTION,
		    .command = "EXECUTE",
		    .type = r->form == CL_PROCEDURE ? "PROCEDURE" : "FUNCTION",
		    .name = name_of(
			&x, gw_session_catalog(s), r->schema, r->name)}));
}

struct err *
gw_audit_replication(
    struct gw_session *s, struct arena *a, struct str text, bool streams)
{
	const struct gw_audit_line line = {
	    .class = streams ? GW_AUDIT_READ : GW_AUDIT_MISC,
	    .command = streams ? "START_REPLICATION" : "REPLICATION"};
	struct gw_audited x = {.session = s, .arena = a, .text = text};
	struct err *e = NULL;

	if (classes_of(s) & line.class)
		e = gw_audit_write(&x, line);
	gw_audit_end(s);
	return e;
}
