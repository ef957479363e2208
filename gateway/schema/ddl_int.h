/* What the catalog changes share. */
#ifndef GATEWAY_SCHEMA_DDL_INT_H
#define GATEWAY_SCHEMA_DDL_INT_H

#include "base/map.h"
#include "gateway/schema/change.h"

/* Proposes `d`, and waits until this worker's catalog shows it. *again: another
 * change came first. */
struct err *gw_change_propose(
    struct gw_change *ch, struct cl_ddl *d, bool *again);
/* From here on ch->catalog shows what the change has done so far. */
void gw_change_see(struct gw_change *ch);

/* By id or alias; NULL: there is none. */
const struct cl_object *gw_member_find(
    const struct cl_catalog *c, struct str ref);
struct err *gw_member_unknown(struct gw_change *ch, struct str ref);
struct err *gw_member_leaves(
    struct gw_change *ch, const struct cl_object *member); /* 55006 */
/* The placement for tables that ask for that, which is made if there is none.
 */
struct err *gw_place(
    struct gw_change *ch, const struct gw_placing *how, uint32_t *id);
/* The same with the layout from before CL_FEATURE_RANGED_PLACEMENTS. */
struct err *gw_place_plain(
    struct gw_change *ch, const struct gw_placing *how, uint32_t *id);
/* 55006 while the table is on its way to groups of its own: it may get no new
 * rows' tables then, as TRUNCATE and unique indexes make. */
struct err *gw_place_check(struct gw_change *ch, const struct cl_table *t);
/* While other groups are adopting the table, waits for that and returns an
 * error with ch->waited set, so that the change is decided again. */
struct err *gw_place_await(struct gw_change *ch, const struct cl_table *t);
/* Until it is there, which takes a moment: the session's next statement may
 * want that. */
void gw_place_wait(struct gw_stmt *s, uint32_t table);
/* For the new id of a table that is rewritten: replaces a placement
 * of the old layout by a ranged one with the same options. */
struct err *gw_place_copy(struct gw_change *ch, uint32_t *id);
/* The default placement, with its slots handed out: sequences live there. */
struct err *gw_place_default(struct gw_change *ch);
/* Whether a relation or a primary key of the schema has the name by now. */
bool gw_name_taken(struct gw_change *ch, uint32_t schema, struct str name);
struct err *gw_taken_error(struct gw_change *ch, struct str name); /* 42P07 */
/* A name for what belongs to a table or column, as PostgreSQL makes it
 * (table_column_label): parts are cut so that it fits, a number makes it unlike
 * every other of the schema. `taken`: other names that are not free, or NULL.
 */
#define GW_NAME_MAX 63
struct str gw_relation_name(struct gw_change *ch, uint32_t schema,
    struct str table, struct str column, const char *label,
    const struct map *taken);
/* The same without a number. */
struct str gw_object_name(
    struct arena *a, struct str table, struct str column, const char *label);
/* The columns' names in one, as a label for the above. */
struct str gw_columns_name(
    struct arena *a, const struct str *names, uint32_t n);
/* The same for a constraint: it is unlike the schema's foreign keys, too. */
struct str gw_constraint_name(struct gw_change *ch, const struct cl_table *t,
    struct str columns, const char *label);
/* Has the table a constraint of that name, of any kind? */
bool gw_is_constraint(
    struct gw_change *ch, const struct cl_table *t, struct str name);
struct err *gw_constraint_name_free(struct gw_change *ch,
    const struct cl_table *t, struct str name); /* 42710 */
/* That of a key is a relation's as well: 42P07, 42710. */
struct err *gw_key_name_free(
    struct gw_change *ch, const struct cl_table *t, struct str name);
/* The key of a table without a primary key. */
extern const struct cl_column gw_hidden_columns[2];
/* An index' id is followed by that of its constraint, of one that may have
 * one. */
#define GW_INDEX_IDS(x) ((x)->unique ? 2u : 1u)
/* A new index of t, which is changed so that its writers know the index; id,
 * schema, table and version are filled in. */
void gw_index_add(struct gw_change *ch, struct cl_table *t, struct cl_index *x);
/* Gives the plain columns of a new index the order of their collations. An
 * index that serves only equality is better without. */
void gw_index_follow_collations(
    struct gw_change *ch, const struct cl_table *t, struct cl_index *x);
/* Rows are stored in the byte order of their primary key. If that has a
 * language's collation, this describes the index for its order. */
bool gw_index_for_pkey_order(
    struct gw_change *ch, const struct cl_table *t, struct cl_index *out);
struct str gw_pkey_order_name(
    struct gw_change *ch, uint32_t schema, struct str table);
/* Decides whether a new index is inverted, and by which libraries. */
void gw_index_define_terms(
    struct gw_change *ch, const struct cl_table *t, struct cl_index *x);
/* Until the members have filled it in. When that failed, with what a row gave.
 */
struct err *gw_index_wait(struct gw_stmt *s, struct arena *a, uint32_t id);
/* The same for an index of a temporary table, which the session builds. */
struct err *gw_temp_index_build(
    struct gw_stmt *s, struct arena *a, uint32_t id);
/* Puts the tables' current schema versions into the log of each of their
 * groups.  Afterwards every write of an older version is applied or refused. */
struct err *gw_tell_groups(
    struct gw_stmt *s, struct arena *a, const uint32_t *ids, uint32_t n);
/* The same for tables that replace others, whose groups are told too. */
struct gw_replaced {
	const struct cl_catalog *catalog; /* from before the change */
	uint32_t *ids;
	uint32_t n;
};
struct err *gw_tell_replacement(struct gw_stmt *s, struct arena *a,
    const uint32_t *ids, uint32_t n, const struct gw_replaced *old);
/* The same for one table, before a constraint is validated. It changes no row,
 * so a lost reply is a plain failure and not an unknown outcome. */
struct err *gw_await_old_writes(
    struct gw_stmt *s, struct arena *a, uint32_t id);
/* The same for several tables, in one round trip to each group. */
struct err *gw_await_writes_of(
    struct gw_stmt *s, struct arena *a, const uint32_t *ids, uint32_t n);
/* What UNIQUE makes of a table: columns, name, state. */
struct err *gw_unique_index(struct gw_change *ch, const struct cl_table *t,
    const struct gw_unique_def *def, struct cl_index *out);

/* ---- ALTER TABLE ----
 * A statement is one change of the catalog.  What takes time, as filling in an
 * index does, is begun in a change before that and taken back when anything
 * fails. */

/* One try of a change. Who changes something else than the table says so by
 * ch->nothing = false. Each sub-command sees what those before it have done. */
struct gw_altering {
	struct gw_change *ch;
	struct cl_table *table;           /* as it is to be */
	bool changed;                     /* the table */
	const struct gw_alteration *list; /* all sub-commands */
	uint32_t n;
	/* Of the whole statement at once, to refuse what can be before anything
	 * is begun. Nothing of it stays, and indexes need not be filled in. */
	bool trial;
};
/* Each may be NULL. The argument is that of the alteration; what one phase
 * leaves there the next finds. */
struct gw_alter_op {
	struct err *(*begin)(struct gw_altering *x, void *arg);
	struct err *(*wait)(struct gw_stmt *s, struct arena *a, void *arg);
	/* With begin: a change that takes it back, and what it is called. */
	struct err *(*undo)(struct gw_change *ch, void *arg);
	struct str (*begun)(const void *arg);
	struct err *(*change)(struct gw_altering *x, void *arg);
	bool first; /* makes room for others: what is dropped */
	bool late;  /* begins when what the others have begun is ready */
};

/* SET and RESET of replication and nodes. 55006 while it moves. */
extern const struct gw_alter_op gw_alter_place; /* struct gw_placing */
/* CANCEL MOVE: what they set is undone. 55000 when it does not move for that.
 */
extern const struct gw_alter_op gw_alter_cancel_move;
/* SET (placement_finalized = true): the move goes on without new owners that
 * are down. 55000 unless the others are a majority in each slot. */
extern const struct gw_alter_op gw_alter_finalize;

/* A constraint that is added: the name to begin it under (empty: one is to be
 * made up), that it has got this one, and the one that it is to end with. */
struct gw_added_name;
struct str gw_name_for_now(const struct gw_altering *x, struct str given);
void gw_name_note(
    const struct gw_altering *x, struct gw_added_name *n, struct str name);
struct str gw_name_at_last(const struct gw_altering *x,
    const struct gw_added_name *n, struct str given, struct str now);

/* Drops those of the objects that exist, and all that depends on them: 2BP01
 * for dependents that need CASCADE without it. */
struct err *gw_drop_objects(struct gw_change *ch, const struct gw_drop *d);
/* 42P07 if a composite type has the name, 42710 if another type does. */
struct err *gw_row_type_name_free(
    struct gw_change *ch, uint32_t schema, struct str name);

/* What a foreign key is to be, in `t` as it is to be: looks for the key that it
 * refers to, and chooses a name. With an index of its own if none finds
 * children. */
struct gw_foreign_make {
	const struct gw_foreign_def *def;
	enum cl_index_state state; /* of an index that it makes */
	/* Of its ALTER TABLE: it rests on nothing that these drop. */
	const struct gw_alteration *list;
	uint32_t n;
};
struct err *gw_foreign_add(struct gw_change *ch, struct cl_table *t,
    const struct gw_foreign_make *m, struct cl_foreign *out);
/* Whether the index, or the primary key, can look up the referencing rows. */
bool gw_index_finds_children(
    const struct cl_foreign *f, const struct cl_index *i);
bool gw_pkey_finds_children(
    const struct cl_foreign *f, const struct cl_table *t);
/* With its index, unless another one has use for that. */
void gw_foreign_drop(struct gw_change *ch, uint32_t id);

#endif
