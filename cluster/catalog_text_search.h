/* The catalog's text search dictionaries and configurations (catalog.h). */
#ifndef CLUSTER_CATALOG_TEXT_SEARCH_H
#define CLUSTER_CATALOG_TEXT_SEARCH_H

#include "base/str.h"

enum cl_ts_template { /* numbers are on disk */
	CL_TS_SIMPLE = 1,
	CL_TS_SNOWBALL = 2,
	CL_TS_UNACCENT = 3
};

struct cl_ts_dictionary {
	uint32_t id; /* also its OID */
	uint32_t schema;
	uint32_t owner;
	struct str name;
	enum cl_ts_template template;
	uint32_t extension; /* that has the template, or 0 */
	struct str options;
};

#define CL_TS_MAPPINGS_MAX 4096u

struct cl_ts_mapping {
	uint32_t token;      /* enum ts_token_type */
	uint32_t dictionary; /* an OID; below CL_ID_FIRST it is built in */
};

struct cl_ts_config {
	uint32_t id; /* also its OID */
	uint32_t schema;
	uint32_t owner;
	struct str name;
	uint32_t extension;  /* whose dictionary it uses, or 0 */
	uint32_t n_mappings; /* those of one token type are tried in order */
	const struct cl_ts_mapping *mappings;
};

#endif
