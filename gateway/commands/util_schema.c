/* CREATE SCHEMA, and the statements inside it. */
#include "gateway/commands/target.h"
#include "gateway/session/identity.h"
#include "gateway/session/nested.h"
#include "gateway/settings/settings_info.h"
#include "gateway/worker/access.h"
#include "sql/ast/ast_trigger.h"
#include "sql/parse/lex.h"

#define INVALID_SCHEMA_DEFINITION "42P15"

/* ---- elements ---- */

/* The kinds of element, in the order in which they are created. */
static const enum sql_stmt_kind element_order[] = {SQL_STMT_CREATE_SEQUENCE,
    SQL_STMT_CREATE_TABLE, SQL_STMT_CREATE_VIEW, SQL_STMT_CREATE_INDEX,
    SQL_STMT_CREATE_TRIGGER};

static const struct sql_name *
relation_of(const struct sql_stmt *e, bool *temporary)
{
	switch (e->kind) {
	case SQL_STMT_CREATE_SEQUENCE:
		*temporary = e->u.sequence.temporary;
		return &e->u.sequence.name;
	case SQL_STMT_CREATE_TABLE:
		*temporary = e->u.create_table->temporary;
		return &e->u.create_table->table;
	case SQL_STMT_CREATE_VIEW:
		*temporary = e->u.create_view->temporary;
		return &e->u.create_view->name;
	case SQL_STMT_CREATE_TRIGGER:
		*temporary = false;
		return &e->u.create_trigger->table;
	default:
		ASSERT(e->kind == SQL_STMT_CREATE_INDEX);
		*temporary = false;
		return &e->u.create_index->table;
	}
}

static struct err *
check_element(struct arena *a, const struct sql_stmt *e, const char *schema)
{
	const struct sql_name *n;
	bool temporary;

	if (e->kind == SQL_STMT_GRANT)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "GRANT is not supported as part of CREATE SCHEMA");
	if (e->kind == SQL_STMT_UNSUPPORTED)
		return err_copy(a, e->u.unsupported.error);
	n = relation_of(e, &temporary);
	if (n->schema && strcmp(n->schema, schema) != 0)
		return ERR(a, INVALID_SCHEMA_DEFINITION,
		    "CREATE specifies a schema (%s) different from the one "
		    "being created (%s)",
		    n->schema, schema);
	if (temporary)
		return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "cannot create temporary relation in non-temporary schema");
	return NULL;
}

/* The text of each element, which a view stores.  CREATE is a reserved word, so
 * it begins an element unless it follows AS or a dot. */
static struct str *
element_texts(struct arena *a, struct str text, uint32_t n)
{
	struct str *texts = NEW_N(a, struct str, n);
	struct sql_lexer lexer = {.text = text};
	struct sql_token before = sql_lex_next(&lexer), t;
	uint32_t found = 0;
	size_t start = 0;

	for (; (t = sql_lex_next(&lexer)).kind != SQL_TOK_END; before = t) {
		if (found < n && sql_token_is_word(text, t, "create") &&
		    !sql_token_is_word(text, before, "as") &&
		    !sql_token_is_char(text, before, '.')) {
			start = t.start;
			found++;
		}
		if (found)
			texts[found - 1] =
			    str_of(text.p + start, t.end - start);
	}
	return texts;
}

static struct err *
run_elements(struct gw_portal *p, const struct sql_create_schema *cs)
{
	struct str *texts =
	    element_texts(p->arena, p->st->stmt->text, cs->n_elements);

	for (size_t k = 0; k < sizeof element_order / sizeof *element_order;
	     k++)
		for (uint32_t i = 0; i < cs->n_elements; i++)
			if (cs->elements[i]->kind == element_order[k])
				TRY(gw_portal_run_part(
				    p, cs->elements[i], texts[i]));
	return NULL;
}

static const char *
path_with(struct arena *a, const char *schema, const char *path)
{
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, '"');
	for (const char *c = schema; *c; c++) {
		if (*c == '"')
			buf_u8(&b, '"');
		buf_u8(&b, (uint8_t)*c);
	}
	buf_printf(&b, "\"%s%s", *path ? ", " : "", path);
	return buf_cstr(&b);
}

/* The elements belong to the schema's owner, and see the schema first on their
 * search path.  The statement runs in a transaction (txn_implicit.c). */
static struct err *
create_elements(struct gw_portal *p, const char *schema, uint32_t owner)
{
	struct gw_session *s = p->session;
	const char *path = arena_strdup(
	    p->arena, gw_settings_derived(gw_session_settings(s))->search_path);
	const char *saved =
	    gw_setting_save(gw_session_settings(s), p->arena, "search_path");
	struct err *e, *restoring;

	p->spent = true;
	TRY(gw_setting_set(gw_session_settings(s), p->arena, "search_path",
	    path_with(p->arena, schema, path), GW_SET_LOCAL));
	gw_identity_act_as(s, owner);
	e = run_elements(p, &p->st->stmt->u.create_schema);
	gw_identity_act_as(s, 0);
	restoring = gw_setting_set(gw_session_settings(s), p->arena,
	    "search_path", saved, GW_SET_LOCAL);
	return e ? e : restoring;
}

/* ---- the statement ---- */

/* The name of the role that current_user or its like stands for. */
static const char *
special_name(struct gw_portal *p, const char *word)
{
	return arena_cstr(p->arena, strcmp(word, "session_user") == 0
					? gw_identity_session_user(p->session)
					: gw_session_info(p->session).user);
}

struct err *
gw_util_create_schema(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_create_schema *cs = &p->st->stmt->u.create_schema;
	const struct cl_object *db =
	    cl_find(p->env.catalog, CL_DATABASE, gw_session_info(s).database);
	const char *name = cs->name      ? cs->name
			   : cs->special ? special_name(p, cs->owner)
					 : cs->owner;
	struct gw_schema_def def = {.database = gw_session_info(s).database,
	    .name = str_c(name),
	    .if_not_exists = cs->if_not_exists};
	bool created = false;
	uint32_t owner;
	struct err *e;

	TRY(gw_new_owner(p, cs->owner, cs->special || !cs->owner, &owner));
	TRY(gw_may(&p->stmt, p->arena, CL_DATABASE, gw_session_info(s).database,
	    CL_CREATE));
	for (uint32_t i = 0; i < cs->n_elements; i++)
		TRY(check_element(p->arena, cs->elements[i], name));
	/* At feature level 2 every schema is its database's owner's. */
	if (db && owner != db->u.database.owner &&
	    (cs->owner ||
		cl_has_level(p->env.catalog, CL_FEATURE_OPTIONAL_FIELDS)))
		def.owner = owner;
	if (cl_has_level(p->env.catalog, CL_FEATURE_PRIVILEGES))
		def.owner = owner;
	e = gw_check_schema_name(p->arena, name);
	if (e && !(cs->if_not_exists && err_is(e, ERRCODE_DUPLICATE_SCHEMA)))
		return e;
	if (!e)
		TRY(gw_ddl_create_schema(&p->stmt, p->arena, &def, &created));
	if (!created)
		gw_util_notice(p, ERRCODE_DUPLICATE_SCHEMA,
		    "schema \"%s\" already exists, skipping", name);
	return cs->n_elements ? create_elements(p, name, owner) : NULL;
}
