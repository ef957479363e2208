/* Options: WITH (...) of CREATE TABLE, SET (...) of ALTER TABLE and ALTER
 * CLUSTER. */
#include "gateway/commands/table/alter.h"

struct err *
gw_option_error(struct arena *a, const struct sql_option *o, const char *text)
{
	return err_at(
	    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, "%s", text), o->position);
}

struct err *
gw_option_unknown(struct arena *a, const struct sql_option *o)
{
	return gw_option_error(a, o,
	    o->space
		? arena_printf(
		      a, "unrecognized parameter namespace \"%s\"", o->space)
		: arena_printf(a, "unrecognized parameter \"%s\"", o->name));
}

struct err *
gw_option_names(
    struct arena *a, const struct sql_option *o, const char ***out, uint32_t *n)
{
	const char *whole;
	char *text, *save = NULL;

	*n = 0;
	if (o->kind == SQL_OPT_LIST) {
		*out = NEW_N(a, const char *, o->list.n + 1);
		for (; *n < o->list.n; ++*n) {
			(*out)[*n] = sql_option_word(o->list.items[*n]);
			if (!(*out)[*n])
				return gw_option_error(a, o,
				    arena_printf(a,
					"option \"%s\" takes a list of names",
					o->name));
		}
	} else {
		TRY(sql_option_text(a, o, &whole));
		text = arena_strdup(a, whole);
		*out = NEW_N(a, const char *, strlen(text) + 1);
		for (char *w = strtok_r(text, ", ", &save); w;
		     w = strtok_r(NULL, ", ", &save))
			(*out)[(*n)++] = w;
	}
	return *n ? NULL
		  : gw_option_error(a, o,
			arena_printf(
			    a, "option \"%s\" must not be empty", o->name));
}

struct err *
gw_option_replication(
    struct arena *a, const struct sql_option *o, uint32_t *out)
{
	int64_t n;

	TRY(sql_option_int(a, o, &n));
	if (n < 1)
		return gw_option_error(a, o, "replication must be at least 1");
	if (n > UINT32_MAX)
		return gw_option_error(a, o, "replication is out of range");
	*out = (uint32_t)n;
	return NULL;
}

static struct err *
read_nodes(
    struct arena *a, const struct sql_option *o, struct gw_placing *place)
{
	const char **names;
	struct str *nodes;
	uint32_t n;

	TRY(gw_option_names(a, o, &names, &n));
	if (n > CL_COPIES_MAX)
		return gw_option_error(
		    a, o, "option \"nodes\" lists too many nodes");
	nodes = NEW_N(a, struct str, n);
	for (uint32_t i = 0; i < n; i++) {
		nodes[i] = str_c(names[i]);
		for (uint32_t k = 0; k < i; k++)
			if (str_eq(nodes[k], nodes[i]))
				return gw_option_error(a, o,
				    "option \"nodes\" lists a node more than "
				    "once");
	}
	place->nodes = nodes;
	place->n_nodes = n;
	return NULL;
}

struct err *
gw_table_option(
    struct arena *a, const struct sql_option *o, struct gw_placing *place)
{
	bool nodes = strcmp(o->name, "nodes") == 0, witness;

	if (gw_is_storage_parameter(o))
		return NULL;
	if (!o->space && strcmp(o->name, "witness") == 0) {
		TRY(sql_option_bool(a, o, &witness));
		place->unmirrored = !witness;
		return NULL;
	}
	if (o->space || (!nodes && strcmp(o->name, "replication") != 0))
		return gw_option_unknown(a, o);
	if (place->replication || place->n_nodes)
		return err_hint(gw_option_error(a, o,
				    "options \"replication\" and \"nodes\" "
				    "cannot be combined"),
		    "Specify only one of them, once. With \"nodes\", each "
		    "listed node stores a replica.");
	return nodes ? read_nodes(a, o, place)
		     : gw_option_replication(a, o, &place->replication);
}
