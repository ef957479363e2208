/* The journal of a command lists the objects that it has changed, for event
 * triggers. It holds no definitions: readers compare the catalog before the
 * command with the one after it. Objects are identified by OID, which a table
 * rewrite preserves. */
#ifndef GATEWAY_SCHEMA_JOURNAL_H
#define GATEWAY_SCHEMA_JOURNAL_H

#include "gateway/schema/ddl_object.h"
#include "gateway/schema/depend.h"

struct gw_journal_entry {
	enum cl_kind kind;
	uint32_t oid;
};

struct gw_journal {
	struct arena *arena;
	const struct cl_catalog *before; /* NULL: nothing has changed */
	struct gw_journal_entry *entries;
	uint32_t n, cap;
	/* The object that the command names, if its OID is not 0, and the
	 * column or constraint of it, if part_name is not empty. */
	struct gw_journal_entry subject;
	struct str part_name;
	enum gw_target_part part;
	enum cl_derived_type derived;
	struct map *listed, *causes;
};

/* Why an object was dropped. */
#define GW_DROPPED_BY_NAME    (1u << 0)
#define GW_DROPPED_BY_CASCADE (1u << 1)
#define GW_DROPPED_WITH_OWNER (1u << 2)

struct gw_journal *gw_journal_new(struct arena *a);
/* Sorts the entries by OID, which is the order of creation. */
void gw_journal_sort(struct gw_journal *j);
/* Returns 0 unless DROP has reached this part through the dependencies. */
unsigned gw_journal_causes(const struct gw_journal *j,
    const struct cl_object *o, enum cl_subobject part, uint32_t index);

/* The following functions do nothing unless the session keeps a journal. */

/* Notes an applied change, which was decided on the catalog `base`. */
void gw_journal_change(const struct gw_change *ch, struct cl_catalog *base);
void gw_journal_drop(const struct gw_stmt *s, const struct gw_dependency *d);
void gw_journal_subject(const struct gw_stmt *s, const struct gw_target *t);

#endif
