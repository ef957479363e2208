/* CREATE and ALTER of text search dictionaries and configurations. */
#include "cluster/catalog_link.h"
#include "cluster/options.h"
#include "expr/fts/definition.h"
#include "gateway/commands/define/text_object.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/session/nested.h"
#include "sql/bind/user_type.h"

/* ---- indexes ---- */

static bool
is_outdated(struct arena *a, struct sql_env env, const struct cl_index *x)
{
	const struct cl_table *t = cl_catalog_table(env.catalog, x->table);
	struct cl_index now = *x;

	env.role = 0;
	if (!t || t->partitioning.strategy || x->state != CL_INDEX_PUBLIC ||
	    gw_index_refresh(a, &env, t, &now, false))
		return false;
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (!str_eq(x->columns[i].expr, now.columns[i].expr))
			return true;
	return !str_eq(x->where, now.where);
}

static struct err *
reindex(struct gw_portal *p, const struct cl_object *index)
{
	const char *name =
	    sql_object_name(p->arena, p->env.catalog, &p->env, index);
	struct str text =
	    str_c(arena_printf(p->arena, "REINDEX INDEX %s", name));
	struct sql_stmt *stmt;
	size_t n;

	if (!gw_target_owns(p, index)) {
		gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
		    "index %s keeps its old text search definition until its "
		    "owner runs REINDEX",
		    name);
		return NULL;
	}
	TRY(sql_parse(p->arena, text, &stmt, &n));
	return gw_portal_run_part(p, stmt, text);
}

/* An index holds the definitions that it was built with. Queries stop matching
 * it when they change, so it is rebuilt. */
static struct err *
rebuild_indexes(struct gw_portal *p)
{
	struct cl_catalog *c =
	    gw_catalog_retain(gw_txn_catalog(p->session), p->arena);
	struct arena *scratch = arena_new(p->arena, "index");
	const struct cl_object *o;

	p->env.catalog = c;

	for (size_t at = 0;
	     (o = cl_linked(c, CL_LINK_LIBRARY_INDEXES, 0, &at));) {
		arena_reset(scratch);
		TRY(gw_stmt_breathe(&p->stmt, p->arena));
		if (cl_object_shown_in(c, o, p->env.database) &&
		    is_outdated(scratch, p->env, &o->u.index))
			TRY(reindex(p, o));
	}
	return NULL;
}

/* ---- dictionaries ---- */

static bool
is_built_in(const struct sql_name *n, const char *name)
{
	return strcmp(n->name, name) == 0 &&
	       (!n->schema || strcmp(n->schema, "pg_catalog") == 0);
}

static struct err *
find_template(struct gw_portal *p, const struct sql_attribute *x,
    struct cl_ts_dictionary *d)
{
	struct sql_name n;
	uint32_t oid;

	TRY(gw_attribute_name(p->arena, x, &n));
	if (is_built_in(&n, "simple") || is_built_in(&n, "snowball")) {
		d->template =
		    is_built_in(&n, "simple") ? CL_TS_SIMPLE : CL_TS_SNOWBALL;
		return NULL;
	}
	if (is_built_in(&n, "ispell") || is_built_in(&n, "synonym") ||
	    is_built_in(&n, "thesaurus"))
		return err_detail(
		    ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"text search template \"%s\" is not supported", n.name),
		    "Its dictionaries are read from files on the server.");
	/* The extension's template has the name of its dictionary. */
	if (sql_text_object_find(
		p->arena, &p->env, CL_TS_DICTIONARY, &n, &oid) ||
	    oid != TS_UNACCENT_DICTIONARY)
		return ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
		    "text search template \"%s\" does not exist",
		    gw_written_name(p->arena, &n));
	d->template = CL_TS_UNACCENT;
	d->extension = sql_unaccent_extension(&p->env)->id;
	return NULL;
}

static struct err *
create_dictionary(struct gw_portal *p, const struct sql_define *d)
{
	struct cl_object o = {.kind = CL_TS_DICTIONARY};
	struct cl_ts_dictionary *def = &o.u.ts_dictionary;
	struct buf options;

	buf_init(&options, p->arena);
	for (uint32_t i = 0; i < d->n_attributes; i++) {
		const struct sql_attribute *x = &d->attributes[i];
		struct str value;

		if (strcmp(x->option.name, "template") == 0) {
			TRY(find_template(p, x, def));
			continue;
		}
		TRY(gw_attribute_text(p->arena, x, &value));
		buf_str(&options, cl_options_set(p->arena, STR_NONE,
				      str_c(x->option.name), value));
	}
	if (!def->template)
		return ERR(p->arena, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "text search template is required");
	def->options = buf_view(&options);
	TRY(ex_ts_rule_of(p->arena, def, &(struct ts_rule){0}));
	TRY(gw_text_object_create(p, &o));
	return rebuild_indexes(p);
}

#define OPTIONS_MAX 100u

static struct err *
edit_options(struct gw_portal *p, struct cl_object *o)
{
	const struct sql_define *d = p->st->stmt->u.define;
	struct cl_ts_dictionary *def = &o->u.ts_dictionary;

	if (d->n_attributes > OPTIONS_MAX)
		return ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "too many dictionary options");
	for (uint32_t i = 0; i < d->n_attributes; i++) {
		const struct sql_attribute *x = &d->attributes[i];
		struct str name = str_c(x->option.name), value;

		def->options =
		    gw_attribute_text(p->arena, x, &value)
			? cl_options_reset(p->arena, def->options, name)
			: cl_options_set(p->arena, def->options, name, value);
	}
	return ex_ts_rule_of(p->arena, def, &(struct ts_rule){0});
}

/* ---- configurations ---- */

static void
note_extension(const struct sql_env *env, struct cl_ts_config *c)
{
	const struct cl_object *extension = sql_unaccent_extension(env);
	bool needed = false;

	for (uint32_t i = 0; i < c->n_mappings; i++)
		needed |= c->mappings[i].dictionary == TS_UNACCENT_DICTIONARY;
	if (extension)
		c->extension = needed ? extension->id : 0;
}

static struct err *
create_config(struct gw_portal *p, const struct sql_define *d)
{
	struct cl_object o = {.kind = CL_TS_CONFIG};
	struct arena *a = p->arena;
	bool has_parser = false;
	uint32_t source = 0;

	for (uint32_t i = 0; i < d->n_attributes; i++) {
		const char *option = d->attributes[i].option.name;
		bool copies = strcmp(option, "copy") == 0;
		struct sql_name n;

		if (!copies && strcmp(option, "parser") != 0)
			return ERR(a, ERRCODE_SYNTAX_ERROR,
			    "text search configuration parameter \"%s\" not "
			    "recognized",
			    option);
		TRY(gw_attribute_name(a, &d->attributes[i], &n));
		if (copies)
			TRY(sql_text_object_find(
			    a, &p->env, CL_TS_CONFIG, &n, &source));
		else if (!is_built_in(&n, "default"))
			return ERR(a, ERRCODE_UNDEFINED_OBJECT,
			    "text search parser \"%s\" does not exist",
			    gw_written_name(a, &n));
		has_parser |= !copies;
	}
	if (source && has_parser)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "cannot specify both PARSER and COPY options");
	if (source)
		TRY(ex_ts_mappings(a, p->env.catalog, source, &o.u.ts_config));
	note_extension(&p->env, &o.u.ts_config);
	TRY(gw_text_object_create(p, &o));
	return rebuild_indexes(p);
}

/* Sets one bit for each token type that the statement changes. */
static struct err *
choose_tokens(struct gw_portal *p, const struct sql_ts_mapping *m,
    const struct cl_ts_config *c, uint32_t *chosen)
{
	*chosen = m->n_tokens ? 0 : UINT32_MAX;
	for (uint32_t i = 0; i < m->n_tokens; i++) {
		enum ts_token_type t = ex_ts_token_type(str_c(m->tokens[i]));
		bool mapped = false;

		if (t == TS_END)
			return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "token type \"%s\" does not exist", m->tokens[i]);
		if (*chosen >> t & 1)
			continue;
		*chosen |= 1u << t;
		for (uint32_t k = 0; k < c->n_mappings; k++)
			mapped |= c->mappings[k].token == t;
		if (mapped && m->action == SQL_MAPPING_ADD)
			return err_detail(
			    ERR(p->arena, ERRCODE_UNIQUE_VIOLATION,
				"duplicate key value violates unique "
				"constraint \"pg_ts_config_map_index\""),
			    "Key (mapcfg, maptokentype, mapseqno)=(%u, %u, 1) "
			    "already exists.",
			    c->id, t);
		if (mapped || m->action != SQL_MAPPING_DROP)
			continue;
		if (!m->if_exists)
			return ERR(p->arena, ERRCODE_UNDEFINED_OBJECT,
			    "mapping for token type \"%s\" does not exist",
			    m->tokens[i]);
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "mapping for token type \"%s\" does not exist, skipping",
		    m->tokens[i]);
	}
	return NULL;
}

#define DICTIONARIES_MAX 100u /* of one token type */
_Static_assert(DICTIONARIES_MAX <= CL_TS_MAPPINGS_MAX / TS_TOKEN_TYPES,
    "all token types fit");

static struct err *
edit_mappings(struct gw_portal *p, struct cl_object *o)
{
	const struct sql_ts_mapping *m = &p->st->stmt->u.define->mapping;
	bool replaces = m->action == SQL_MAPPING_REPLACE;
	uint32_t chosen, oids[DICTIONARIES_MAX] = {0}, n = 0;
	struct cl_ts_config *c = &o->u.ts_config;
	struct cl_ts_mapping *list;

	if (m->n_dictionaries > DICTIONARIES_MAX)
		return ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "a token type can have at most %u dictionaries",
		    DICTIONARIES_MAX);
	TRY(choose_tokens(p, m, c, &chosen));
	for (uint32_t i = 0; i < m->n_dictionaries; i++)
		TRY(sql_text_object_find(p->arena, &p->env, CL_TS_DICTIONARY,
		    &m->dictionaries[i], &oids[i]));
	list = NEW_N(p->arena, struct cl_ts_mapping,
	    c->n_mappings + TS_TOKEN_TYPES * m->n_dictionaries + 1);
	for (uint32_t i = 0; i < c->n_mappings; i++) {
		struct cl_ts_mapping old = c->mappings[i];
		bool changes =
		    old.token < TS_TOKEN_TYPES && chosen >> old.token & 1;

		if (changes && old.dictionary == oids[0])
			old.dictionary = oids[1];
		if (!changes || replaces)
			list[n++] = old;
	}
	for (uint32_t t = 0; !replaces && t < TS_TOKEN_TYPES; t++)
		for (uint32_t i = 0; chosen >> t & 1 && i < m->n_dictionaries;
		     i++)
			list[n++] = (struct cl_ts_mapping){t, oids[i]};
	c->mappings = list;
	c->n_mappings = n;
	note_extension(&p->env, c);
	return NULL;
}

static struct err *
alter(struct gw_portal *p, const struct sql_define *d)
{
	TRY(gw_text_object_alter(
	    p, d->kind == SQL_DEF_TS_CONFIG ? edit_mappings : edit_options));
	return rebuild_indexes(p);
}

const struct gw_definable gw_ts_dictionaries = {.kind = CL_TS_DICTIONARY,
    .find = gw_text_object_find,
    .create = create_dictionary,
    .alter = alter,
    .after_drop = rebuild_indexes};
const struct gw_definable gw_ts_configs = {.kind = CL_TS_CONFIG,
    .find = gw_text_object_find,
    .create = create_config,
    .alter = alter,
    .after_drop = rebuild_indexes};
