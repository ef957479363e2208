/* User-defined text search configurations and dictionaries.
 *
 * Nodes evaluate expressions without the catalog, and an index must keep making
 * the same lexemes after a configuration has changed. So ex_fold replaces the
 * OID in a call by a self-contained definition, of type bytea. Indexes store
 * definitions (golden vectors in t/text_test.c):
 *
 *   dictionary     one struct ts_rule
 *   configuration  format (1), then the rules of each token type with their
 *                  length in bytes (varint) */
#ifndef EXPR_FTS_DEFINITION_H
#define EXPR_FTS_DEFINITION_H

#include "cluster/catalog.h"
#include "expr/fts/config.h"
#include "expr/func.h"

/* The id of a function's variant that takes a definition. */
#define EX_FN_DEFINED(id) ((id) < 2080000u ? (id) + 2080000u : (id) + 1)
/* (OID, OIDs, their definitions) gives the definition for an OID that varies by
 * row. */
#define EX_FN_TS_DEFINITION 2080030u

/* What a dictionary does. Languages count from 1, and 0 means none. */
struct ts_rule {
	uint8_t template; /* enum cl_ts_template */
	uint8_t language;
	uint8_t stop_words;
	uint8_t passes_on; /* it recognizes only stop words */
};

/* Validates the options of a dictionary. */
struct err *ex_ts_rule_of(
    struct arena *a, const struct cl_ts_dictionary *d, struct ts_rule *out);
/* Gets the mappings of any configuration, in `a`. The catalog may be NULL. */
struct err *ex_ts_mappings(struct arena *a, const struct cl_catalog *c,
    uint32_t oid, struct cl_ts_config *out);
/* The session's catalog, until the fiber yields; NULL on a node. */
const struct cl_catalog *ex_ts_catalog(const struct ex_env *env);

/* The definition for a regconfig or regdictionary, or the bytea itself. */
struct err *ex_ts_definition(
    const struct ex_ctx *ctx, struct val v, struct str *out);
/* Reads the definition of a configuration from any bytes. */
struct err *ex_ts_config_read(
    struct arena *a, struct str definition, struct ts_config *out);
/* The body of EX_FN_TS_DEFINITION. */
struct err *ex_ts_choose(const struct ex_ctx *ctx, const struct val *args,
    uint32_t n, struct val *out);
/* For ex_fold: returns a call that needs no catalog. Its first argument is a
 * regconfig or regdictionary. */
struct expr *ex_ts_define_call(const struct ex_ctx *ctx, struct expr *call);

enum ts_verdict {
	TS_UNRECOGNIZED,
	TS_FILTERED, /* changed, but no dictionary has recognized it */
	TS_RECOGNIZED
};
/* Passes *word through valid rules. A stop word becomes empty. The result may
 * point into `room`. */
enum ts_verdict ex_ts_apply(struct str rules, struct str *word,
    const struct ex_ctx *ctx, struct buf room[2]);
/* The same for one dictionary, given as for ex_ts_definition. */
struct err *ex_ts_look_up(const struct ex_ctx *ctx, struct val dictionary,
    struct str *word, enum ts_verdict *out);

#endif
