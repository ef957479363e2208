/* The catalogs of text search. All their objects are built in. */
#include "expr/fts/config.h"
#include "gateway/system/pg_catalog/class.h"

#define SIMPLE_TEMPLATE   3727u
#define SNOWBALL_TEMPLATE 13150u

static struct err *
fill_config(struct gw_fill *f)
{
	struct ts_config c;

	for (size_t i = 0; ex_ts_config_at(i, &c); i++) {
		gw_set_int(f, "oid", c.oid);
		gw_set_text(f, "cfgname", c.name);
		gw_set_int(f, "cfgnamespace", SQL_SCHEMA_CATALOG);
		gw_set_int(f, "cfgowner", CL_ROLE_POSTGRES);
		gw_set_int(f, "cfgparser", TS_PARSER_OID);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_map(struct gw_fill *f)
{
	struct ts_config c;

	for (size_t i = 0; ex_ts_config_at(i, &c); i++)
		for (enum ts_token_type t = TS_END; t < TS_TOKEN_TYPES; t++) {
			uint32_t dictionary = ex_ts_dictionary_for(&c, t).oid;

			if (!dictionary)
				continue;
			gw_set_int(f, "mapcfg", c.oid);
			gw_set_int(f, "maptokentype", t);
			gw_set_int(f, "mapseqno", 1);
			gw_set_int(f, "mapdict", dictionary);
			TRY(gw_emit(f));
		}
	return NULL;
}

static const char *
options_of(struct arena *a, const struct ex_language *l)
{
	if (!l)
		return NULL;
	if (!l->stop_words.len)
		return arena_printf(a, "language = '%s'", l->name);
	return arena_printf(
	    a, "language = '%s', stopwords = '%s'", l->name, l->name);
}

static struct err *
fill_dictionary(struct gw_fill *f)
{
	struct ts_config c;

	for (size_t i = 0; ex_ts_config_at(i, &c); i++) {
		gw_set_int(f, "oid", c.words.oid);
		gw_set_text(f, "dictname",
		    ex_ts_name(f->scratch, EX_REGDICTIONARY, c.words.oid));
		gw_set_int(f, "dictnamespace", SQL_SCHEMA_CATALOG);
		gw_set_int(f, "dictowner", CL_ROLE_POSTGRES);
		gw_set_int(f, "dicttemplate",
		    c.words.language ? SNOWBALL_TEMPLATE : SIMPLE_TEMPLATE);
		gw_set_text(f, "dictinitoption",
		    options_of(f->scratch, c.words.language));
		TRY(gw_emit(f));
	}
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
emit_template(struct gw_fill *f, uint32_t oid, const char *name)
{
	gw_set_int(f, "oid", oid);
	gw_set_text(f, "tmplname", name);
	gw_set_int(f, "tmplnamespace", SQL_SCHEMA_CATALOG);
	return gw_emit(f);
}

static struct err *
fill_template(struct gw_fill *f)
{
	TRY(emit_template(f, SIMPLE_TEMPLATE, "simple"));
	return emit_template(f, SNOWBALL_TEMPLATE, "snowball");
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
