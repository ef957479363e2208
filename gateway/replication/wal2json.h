/* What the files of the wal2json plugin share. */
#ifndef GATEWAY_REPLICATION_WAL2JSON_H
#define GATEWAY_REPLICATION_WAL2JSON_H

#include "gateway/replication/output.h"

/* ---- wal2json_options.c ---- */

/* An item of a list. A part whose `p` is NULL matches every name. */
struct gw_json_pattern {
	struct str schema; /* only of a table */
	struct str name;
};
struct gw_json_list {
	struct gw_json_pattern *items;
	uint32_t n, cap;
	bool given;
};

struct gw_json_options {
	uint64_t version;
	bool xids, timestamp, origin, lsn, transaction;
	bool schemas, types, typmod, type_oids, base_types, positions, not_null;
	bool defaults, primary_key, numbers_as_strings, pretty, in_chunks;
	struct gw_json_list actions, added_tables, filtered_tables;
	struct gw_json_list added_prefixes, filtered_prefixes, filtered_origins;
};

/* The lists are made in `keep`. */
struct err *gw_json_options_read(struct arena *a, struct arena *keep,
    const struct wire_param_pair *options, uint32_t n,
    struct gw_json_options *out);
bool gw_json_list_has(
    const struct gw_json_list *list, struct str schema, struct str name);

/* ---- wal2json_table.c ---- */

/* Strings are JSON text. */
struct gw_json_column {
	uint32_t at; /* in the table's columns, and in a row's values */
	struct str name, type, default_value;
	uint32_t type_oid, position;
	uint32_t value_type; /* which decides how its values are written */
	bool optional, in_primary_key;
};
struct gw_json_table {
	struct arena *arena;
	const struct gw_shown_table *shown;
	bool wanted;
	struct str schema, name;
	struct gw_json_column *columns;
	uint32_t n_columns;
	bool has_primary_key;
};

/* Fills *t, whose arena and `shown` are set. */
struct err *gw_json_describe(const struct gw_output *o, struct arena *a,
    const struct gw_json_options *options, struct gw_json_table *t);

/* ---- wal2json_row.c ---- */

/* Writes JSON on one line, or indented as `pretty-print` asks. */
struct gw_json_writer {
	struct buf text;
	const struct gw_json_options *options;
	const struct ex_env *ex;
	uint32_t depth;
	bool has_member; /* the innermost object has */
};

/* Opens an object with '{', or an array with '['. */
void gw_json_open(struct gw_json_writer *w, char bracket);
void gw_json_close(struct gw_json_writer *w, char bracket);
void gw_json_new_line(struct gw_json_writer *w);
/* Writes a key, and the start of its value in JSON text. */
void gw_json_member(struct gw_json_writer *w, const char *key, struct str json);
/* Writes the members that have the columns of a change. */
void gw_json_put_row(struct gw_json_writer *w, const struct gw_json_table *t,
    const struct gw_row_event *e);

#endif
