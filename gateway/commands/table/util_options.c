/* Options: WITH (...) of CREATE TABLE, SET (...) of ALTER TABLE and ALTER
 * CLUSTER. */
#include "cluster/zones.h"
#include "gateway/commands/cluster/placing.h"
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

static struct err *
check_zone_name(struct arena *a, const struct sql_option *o, const char *name)
{
	if (*name && strlen(name) <= CL_ZONE_NAME_MAX)
		return NULL;
	return gw_option_error(a, o,
	    arena_printf(a, "a zone name must have between 1 and %u bytes",
		CL_ZONE_NAME_MAX));
}

static struct err *
read_zones(struct arena *a, const struct sql_option *o, struct str *out)
{
	const char **names;
	uint32_t n;

	TRY(gw_option_names(a, o, &names, &n));
	if (n > CL_ZONES_MAX)
		return gw_option_error(
		    a, o, "option \"zones\" lists too many zones");
	for (uint32_t i = 0; i < n; i++) {
		TRY(check_zone_name(a, o, names[i]));
		if (cl_zones_have(*out, str_c(names[i])))
			return gw_option_error(a, o,
			    "option \"zones\" lists a zone more than once");
		*out = cl_zones_add(a, *out, str_c(names[i]));
	}
	return NULL;
}

/* A dump gives a name with a blank or comma as a list of one. */
static struct err *
read_leader_zone(struct arena *a, const struct sql_option *o, struct str *out)
{
	const char *name = NULL;

	if (o->kind != SQL_OPT_LIST)
		TRY(sql_option_text(a, o, &name));
	else if (o->list.n == 1)
		name = sql_option_word(o->list.items[0]);
	if (!name)
		return gw_option_error(
		    a, o, "option \"leader_zone\" takes the name of one zone");
	*out = str_c(name);
	return check_zone_name(a, o, name);
}

static struct err *
read_zone_option(
    struct arena *a, const struct sql_option *o, struct gw_placing *place)
{
	unsigned option = gw_placing_option(o->name);

	if (gw_placing_given(place) & option)
		return gw_option_error(a, o,
		    arena_printf(a, "parameter \"%s\" specified more than once",
			o->name));
	/* Only the options of a dump's annotation have no position. The dump
	 * may be of a cluster with other zones. */
	if (!o->position)
		place->inherited |= option;
	return option == GW_PLACE_ZONES
		   ? read_zones(a, o, &place->zones)
		   : read_leader_zone(a, o, &place->leader_zone);
}

struct err *
gw_table_option(
    struct arena *a, const struct sql_option *o, struct gw_placing *place)
{
	unsigned option = gw_placing_option(o->name);
	unsigned all = option | gw_placing_given(place);
	bool nodes = option == GW_PLACE_NODES, witness;

	if (gw_is_storage_parameter(o))
		return NULL;
	if (!o->space && strcmp(o->name, "witness") == 0) {
		TRY(sql_option_bool(a, o, &witness));
		place->unmirrored = !witness;
		return NULL;
	}
	if (o->space || !option)
		return gw_option_unknown(a, o);
	if ((all & GW_PLACE_NODES) && (all & GW_PLACE_ZONES))
		return gw_option_error(
		    a, o, "options \"zones\" and \"nodes\" cannot be combined");
	if (option & (GW_PLACE_ZONES | GW_PLACE_LEADER_ZONE))
		return read_zone_option(a, o, place);
	if (place->replication || place->n_nodes)
		return err_hint(gw_option_error(a, o,
				    "options \"replication\" and \"nodes\" "
				    "cannot be combined"),
		    "Specify only one of them, once. With \"nodes\", each "
		    "listed node stores a replica.");
	return nodes ? read_nodes(a, o, place)
		     : gw_option_replication(a, o, &place->replication);
}
