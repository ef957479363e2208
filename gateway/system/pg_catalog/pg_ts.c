/* The catalogs of text search. */
#include "cluster/catalog_kind.h"
#include "cluster/options.h"
#include "expr/fts/definition.h"
#include "gateway/system/pg_catalog/class.h"
#include "sql/bind/text_object.h"
#include "sql/print/print.h"

static const uint32_t template_oids[] = {[CL_TS_SIMPLE] = TS_SIMPLE_TEMPLATE,
    [CL_TS_SNOWBALL] = TS_SNOWBALL_TEMPLATE,
    [CL_TS_UNACCENT] = TS_UNACCENT_TEMPLATE};

static struct err *
each_config(struct gw_fill *f,
    struct err *(*emit)(struct gw_fill *, struct cl_ts_config))
{
	const struct cl_object *o;
	struct ts_config c;

	for (size_t i = 0; ex_ts_config_at(i, &c); i++)
		TRY(emit(f, (struct cl_ts_config){c.oid, SQL_SCHEMA_CATALOG,
				CL_ROLE_POSTGRES, .name = str_c(c.name)}));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_TS_CONFIG, &at));)
		if (cl_object_shown_in(f->catalog, o, f->env->database))
			TRY(emit(f, o->u.ts_config));
	return NULL;
}

static struct err *
emit_config(struct gw_fill *f, struct cl_ts_config c)
{
	gw_set_int(f, "oid", c.id);
	gw_set_str(f, "cfgname", c.name);
	gw_set_int(f, "cfgnamespace", c.schema);
	gw_set_int(f, "cfgowner", c.owner);
	gw_set_int(f, "cfgparser", TS_PARSER_OID);
	return gw_emit(f);
}

static struct err *
emit_mappings(struct gw_fill *f, struct cl_ts_config c)
{
	TRY(ex_ts_mappings(f->arena, f->catalog, c.id, &c));
	for (uint32_t t = TS_END; t < TS_TOKEN_TYPES; t++)
		for (uint32_t i = 0, n = 0; i < c.n_mappings; i++) {
			if (c.mappings[i].token != t)
				continue;
			gw_set_int(f, "mapcfg", c.id);
			gw_set_int(f, "maptokentype", t);
			gw_set_int(f, "mapseqno", ++n);
			gw_set_int(f, "mapdict", c.mappings[i].dictionary);
			TRY(gw_emit(f));
		}
	return NULL;
}

static struct err *
fill_config(struct gw_fill *f)
{
	return each_config(f, emit_config);
}

static struct err *
fill_map(struct gw_fill *f)
{
	return each_config(f, emit_mappings);
}

static struct err *
emit_dictionary(struct gw_fill *f, struct cl_ts_dictionary d)
{
	struct str name, value;
	struct buf options;

	buf_init(&options, f->scratch);
	while (cl_options_next(&d.options, &name, &value))
		buf_printf(&options, "%s%.*s = %s", options.len ? ", " : "",
		    STR_FMT(name),
		    str_u64(value, &(uint64_t){0})
			? arena_cstr(f->scratch, value)
			: sql_print_literal(f->scratch, value));
	gw_set_int(f, "oid", d.id);
	gw_set_str(f, "dictname", d.name);
	gw_set_int(f, "dictnamespace", d.schema);
	gw_set_int(f, "dictowner", d.owner);
	gw_set_int(f, "dicttemplate", template_oids[d.template]);
	gw_set_text(
	    f, "dictinitoption", options.len ? buf_cstr(&options) : NULL);
	return gw_emit(f);
}

static struct cl_ts_dictionary
builtin_dictionary(struct arena *a, struct ts_dictionary d)
{
	const struct ex_language *l = d.language;
	struct cl_ts_dictionary out = {d.oid, SQL_SCHEMA_CATALOG,
	    CL_ROLE_POSTGRES, str_c(ex_ts_name(a, EX_REGDICTIONARY, d.oid)),
	    .template = l ? CL_TS_SNOWBALL : CL_TS_SIMPLE};

	if (l)
		out.options = cl_options_set(
		    a, STR_NONE, STR("language"), str_c(l->name));
	if (l && l->stop_words.len)
		out.options = cl_options_set(
		    a, out.options, STR("stopwords"), str_c(l->name));
	return out;
}

static struct err *
fill_dictionary(struct gw_fill *f)
{
	const struct cl_object *o = sql_unaccent_extension(f->env);
	struct ts_config c;

	for (size_t i = 0; ex_ts_config_at(i, &c); i++)
		TRY(emit_dictionary(
		    f, builtin_dictionary(f->scratch, c.words)));
	if (o)
		TRY(emit_dictionary(
		    f, (struct cl_ts_dictionary){TS_UNACCENT_DICTIONARY,
			   o->u.extension.schema, CL_ROLE_POSTGRES,
			   STR("unaccent"), CL_TS_UNACCENT, o->id,
			   STR("rules=unaccent\0")}));
	for (size_t at = 0; (o = cl_each(f->catalog, CL_TS_DICTIONARY, &at));)
		if (cl_object_shown_in(f->catalog, o, f->env->database))
			TRY(emit_dictionary(f, o->u.ts_dictionary));
	return NULL;
}

/* The parser and the templates are not made of SQL functions, so their regproc
 * columns are zero. */
static struct err *
fill_parser(struct gw_fill *f)
{
	gw_set_int(f, "oid", TS_PARSER_OID);
	gw_set_text(f, "prsname", "default");
	gw_set_int(f, "prsnamespace", SQL_SCHEMA_CATALOG);
	return gw_emit(f);
}

static struct err *
emit_template(
    struct gw_fill *f, uint32_t oid, uint32_t schema, const char *name)
{
	gw_set_int(f, "oid", oid);
	gw_set_text(f, "tmplname", name);
	gw_set_int(f, "tmplnamespace", schema);
	return gw_emit(f);
}

static struct err *
fill_template(struct gw_fill *f)
{
	const struct cl_object *o = sql_unaccent_extension(f->env);

	TRY(emit_template(f, TS_SIMPLE_TEMPLATE, SQL_SCHEMA_CATALOG, "simple"));
	TRY(emit_template(
	    f, TS_SNOWBALL_TEMPLATE, SQL_SCHEMA_CATALOG, "snowball"));
	return o ? emit_template(f, TS_UNACCENT_TEMPLATE, o->u.extension.schema,
		       "unaccent")
		 : NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(3602, "pg_ts_config", 10064, 10063), .fill = fill_config,
	.rows = 29,
	.columns = "oid oid!, cfgname name!, cfgnamespace oid!, "
		   "cfgowner oid!, cfgparser oid!"},
    {GW_TABLE(3603, "pg_ts_config_map", 10066, 10065), .fill = fill_map,
	.rows = 551,
	.columns = "mapcfg oid!, maptokentype int4!, mapseqno int4!, "
		   "mapdict oid!"},
    {GW_TABLE(3600, "pg_ts_dict", 10068, 10067), .fill = fill_dictionary,
	.rows = 29,
	.columns = "oid oid!, dictname name!, dictnamespace oid!, "
		   "dictowner oid!, dicttemplate oid!, dictinitoption text"},
    {GW_TABLE(3601, "pg_ts_parser", 10070, 10069), .fill = fill_parser,
	.rows = 1,
	.columns = "oid oid!, prsname name!, prsnamespace oid!, "
		   "prsstart regproc!, prstoken regproc!, prsend regproc!, "
		   "prsheadline regproc!, prslextype regproc!"},
    {GW_TABLE(3764, "pg_ts_template", 10072, 10071), .fill = fill_template,
	.rows = 2,
	.columns = "oid oid!, tmplname name!, tmplnamespace oid!, "
		   "tmplinit regproc!, tmpllexize regproc!"},
};
GW_RELATIONS(text_search);
