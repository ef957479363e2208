/* What the files that fire triggers share. */
#ifndef SQL_TRIGGER_TRIGGER_INT_H
#define SQL_TRIGGER_TRIGGER_INT_H

#include "sql/exec/spill/store.h"
#include "sql/routine/trigger_bind.h"
#include "sql/routine/trigger_fields.h"
#include "sql/trigger/fire.h"

/* What a statement has done to one relation with one kind of event. */
struct sql_event {
	uint32_t relation, event;
	bool begun;      /* BEFORE STATEMENT triggers have fired */
	bool closed;     /* a trigger has seen its transition tables */
	uint32_t queued; /* AFTER STATEMENT entries; only the last one fires */
	struct sql_store *old_rows, *new_rows; /* NULL: not needed */
	struct sql_event *next;
};

/* An enabled trigger, ready to fire. */
struct sql_armed {
	const struct cl_trigger *trigger;
	struct sql_triggers *of;
	struct expr *when;     /* or NULL */
	struct expr *document; /* of a tsvector trigger, once it has fired */
	uint64_t calls;
	uint32_t system_fields;                /* as of sql_trigger_fields */
	const struct sql_inline_step *inlined; /* or NULL */
};

/* In name order. */
struct sql_armed_list {
	struct sql_armed *items;
	uint32_t n, cap;
};

struct sql_triggers {
	struct sql_exec *x;
	const struct cl_table *table;
	struct sql_event *event;
	const struct sql_set_col *set;
	uint32_t n_set;
	struct sql_trigger_data data; /* without trigger and rows */
	uint32_t *fields, n_fields;   /* positions of the visible columns */
	struct sql_armed_list before_statement, before_row;
	struct sql_armed_list after_row, after_statement;
	bool stepwise;
	/* For a foreign key's action on a partition: the triggers of the table
	 * that declares the key, whose statement triggers fire instead. */
	struct sql_triggers *declaring;
};

/* The state of a statement's run. */
struct sql_firing {
	struct sql_event *events;
	struct map *cascades;    /* foreign key and event -> sql_triggers */
	struct sql_store *queue; /* AFTER events; NULL before the first */
	struct sql_reader *reader;
	uint64_t early;        /* entries that sql_fire_early has seen */
	struct arena *scratch; /* for queueing one row */
	bool skipped;        /* a BEFORE ROW trigger skipped an existing row */
	bool reads_versions; /* a trigger has SQL_VERSION_FIELDS */
};

/* The rows of one call: OLD, NEW, and the ctid of each. Any may be NULL. */
enum { SQL_OLD_ROW, SQL_NEW_ROW, SQL_OLD_ID, SQL_NEW_ID, SQL_CALL_VALUES };

/* ---- fire.c ---- */
/* The row as a record of the relation's row type; NULL for a NULL row. */
struct err *sql_trigger_record(const struct sql_triggers *ts, struct arena *a,
    const struct val *row, struct val *out);
/* NEW has a ctid only if it was `written`. */
struct err *sql_trigger_values(const struct sql_triggers *ts, struct arena *a,
    const struct sql_edit *e, bool written, struct val out[SQL_CALL_VALUES]);
/* The table's columns twice: those of OLD, then of NEW. Either may be NULL. */
struct val *sql_trigger_rows(const struct sql_triggers *ts, struct arena *a,
    const struct val *old, const struct val *next);
/* Tests the WHEN condition. Either row may be NULL. */
struct err *sql_trigger_wanted(const struct sql_armed *t, struct arena *a,
    const struct val *old, const struct val *next, bool *wanted);
/* Describes a call with these rows and e's transition tables. */
struct sql_trigger_data sql_trigger_call_data(const struct sql_armed *t,
    const struct sql_event *e, const struct val rows[SQL_CALL_VALUES]);

/* ---- inline.c ---- */
/* Fires a BEFORE ROW trigger without calling its function. Returns false, with
 * `next` unchanged, if the caller has to call the function. */
bool sql_fire_inlined(struct sql_armed *t, struct arena *a,
    const struct val *old, struct val *next, bool *keep);

/* ---- builtin.c ---- */
/* Runs a built-in trigger function as a BEFORE ROW trigger. */
struct err *sql_builtin_trigger(struct sql_armed *t, struct arena *a,
    const struct val *old, struct val *next, bool *keep);

#endif
