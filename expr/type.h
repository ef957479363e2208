/* The type registry: one const entry per type, with everything a type can do.
 * A new type is a new entry (and its file), nothing else. */
#ifndef EXPR_TYPE_H
#define EXPR_TYPE_H

#include "cluster/key.h"
#include "expr/user_type.h"

/* What text forms and now() depend on. The gateway fills it from the session;
 * nodes never need it (only immutable functions travel). */
enum ex_datestyle { EX_ISO, EX_SQL, EX_GERMAN, EX_POSTGRES };
enum ex_dateorder { EX_MDY, EX_DMY, EX_YMD };
enum ex_intervalstyle { EX_IV_POSTGRES, EX_IV_VERBOSE, EX_IV_SQL, EX_IV_ISO };

/* What the functions of sequences ask for. */
enum ex_sequence_op {
	EX_NEXTVAL,
	EX_CURRVAL,
	EX_LASTVAL, /* of no sequence in particular */
	EX_SETVAL,
	EX_RESERVE, /* so many NEXTVALs of this statement follow: a hint */
	/* Predicts the reserved value with the number `value`, from 0, and sets
	 * is_called if it can. Clears `id` if NEXTVAL needs no request. */
	EX_PREDICT,
	/* Draws for the NEXTVALs that follow at once, unless that would wait
	 * for a transaction. Returns the first value, and is_called if it has
	 * them all. */
	EX_PREFETCH
};
struct ex_sequence {
	enum ex_sequence_op op;
	uint32_t id;    /* the sequence's */
	int64_t value;  /* SETVAL, RESERVE: in; the others: out */
	bool is_called; /* SETVAL; into PREDICT, PREFETCH: for an identity */
};
/* skaidb.placement_of(): where the row with this key lies. */
struct ex_placement {
	struct str table; /* its name, as regclass reads it */
	const struct val *key;
	uint32_t n;
	struct str json; /* out */
};
/* current_setting(), or set_config() if `set`. */
struct ex_setting {
	const char *name;
	/* In: the new value, NULL for the default. Out: the value as SHOW gives
	 * it, NULL if there is no such parameter. */
	const char *value;
	bool set, local;
};
/* What an unquoted NULL in the text of an array means (array_nulls). */
enum ex_null_word { EX_NULL_IS_NULL, EX_NULL_IS_TEXT, EX_NULL_IS_REFUSED };
struct ex_currency;
struct ex_routines;
struct ex_env {
	enum ex_datestyle datestyle;
	enum ex_dateorder dateorder;
	enum ex_intervalstyle intervalstyle;
	const char *timezone;   /* "UTC", "Europe/Paris", "+02" */
	int extra_float_digits; /* default 1 */
	bool bytea_escape;      /* bytea_output = escape */
	bool quote_all;         /* quote_all_identifiers */
	bool no_compat; /* numbers ignore the compatibility level (level.h) */
	enum ex_null_word null_word;
	/* Overrides the session in ex_has_former_rules. May be NULL. */
	bool (*former_rules)(const void *rules_arg);
	const void *rules_arg;
	/* lc_monetary (numeric/currency.h); NULL for the C locale. */
	const struct ex_currency *currency;
	int64_t now_us; /* transaction start, since 2000-01-01 UTC */
	int64_t statement_us;
	int64_t (*clock_us)(void *arg); /* clock_timestamp() */
	void (*random)(void *arg, void *p, size_t n);
	/* pg_sleep(); NULL where nothing may wait. */
	struct err *(*sleep)(void *arg, double seconds);
	void *arg;
	/* Facts for current_user, current_database() ... */
	struct str user, session_user, database, schema;
	uint32_t backend_pid;
	struct str version; /* version() */
	/* Monotonic time, by which one call that takes very long is ended;
	 * NULL: it runs on. */
	int64_t (*mono_us)(void *arg);
	/* Lets other fibers run during a long call, and fails if the statement
	 * is cancelled. Where it is set, mono_us ends no call. */
	struct err *(*breathe)(void *arg, struct arena *a);
	/* Session parameters; NULL where there are none. */
	struct err *(*setting)(
	    void *arg, struct arena *a, struct ex_setting *s);
	/* Sequences. May wait; NULL where there are none. */
	struct err *(*sequence)(
	    void *arg, struct arena *a, struct ex_sequence *s);
	/* Tables and sequences by the name that regclass reads (42P01), and the
	 * name that it shows, empty for none. NULL: regclass is a number. */
	struct err *(*relation_id)(
	    void *arg, struct arena *a, struct str name, uint32_t *id);
	void *relation_arg; /* if set, relation_id gets it instead of `arg` */
	struct str (*relation_name)(void *arg, struct arena *a, uint32_t id);
	/* Sees each enum label that is read, with its current rank (empty if it
	 * has none), and returns the rank to use. May be NULL. */
	struct str (*label_rank)(
	    void *arg, uint32_t type, struct str label, struct str rank);
	void *label_arg;
	/* pg_get_serial_sequence(): *name is empty when there is none. */
	struct err *(*serial)(void *arg, struct arena *a, struct str table,
	    struct str column, struct str *name);
	/* For the reg* types (scalar/reg.h); NULL: they read only numbers. */
	const struct ex_names *names;
	/* The two words of state that setseed() sets; may be NULL. */
	uint64_t *seed;
	/* NULL: there are no tables. */
	struct err *(*placement)(
	    void *arg, struct arena *a, struct ex_placement *p);
	/* Nothing can be written, and what there is comes from elsewhere: up to
	 * that time, from 1970 on; 0: not known. */
	bool standby;
	struct err *(*mirrored)(void *arg, struct arena *a, int64_t *upto_us);
	/* skaidb.txn_id(), skaidb.txn_status(). NULL: there are no
	 * transactions. */
	struct err *(*txn_id)(void *arg, struct arena *a, uint8_t id[16]);
	struct err *(*txn_status)(void *arg, struct arena *a,
	    const uint8_t id[16], const char **status);
	/* Runs stored routines (sql/routine/call.h); NULL where none may run.
	 */
	const struct ex_routines *routines;
};
/* UTC, ISO MDY, postgres intervals: what is used where there is no session. */
extern const struct ex_env ex_env_default;

/* Type categories decide implicit casts and preferred types, as in pg_type. */
struct ex_type {
	uint32_t oid;
	const char *name;     /* "int4": pg_type.typname */
	const char *sql_name; /* "integer": format_type */
	int16_t len;          /* typlen; -1 variable */
	char category;        /* 'N', 'S', 'B', 'D', 'T', 'U', 'X' */
	bool preferred;
	uint32_t array; /* OID of its array type, for pg_type */
	/* An array: the type of its elements. A range: its subtype. A
	 * multirange: its range type. For user types ask the functions below.
	 */
	uint32_t elem;
	enum cl_tag tag; /* in rows and open tables' keys */

	/* Text form to value and back. typmod -1 = none; in() applies it as an
	 * explicit cast of a literal does. in(), recv() and the decoders find
	 * the type in the value that they fill in. */
	struct err *(*in)(struct arena *a, const struct ex_env *env,
	    struct str text, int32_t typmod, struct val *out);
	void (*out)(struct buf *b, const struct ex_env *env, struct val v);
	/* Binary wire form. */
	struct err *(*recv)(
	    struct arena *a, struct str bytes, int32_t typmod, struct val *out);
	void (*send)(struct buf *b, struct val v);
	/* SQL order, for non-null values of this type; NULL when the type has
	 * none (json). */
	int (*cmp)(struct val x, struct val y);
	/* Coerces to typmod (varchar(n), numeric(p,s), timestamp(p)); NULL
	 * when the type takes none. is_explicit: a cast truncates where an
	 * assignment refuses. */
	struct err *(*apply_typmod)(struct arena *a, struct val v,
	    int32_t typmod, bool is_explicit, struct val *out);
	/* Key column: body via cluster/key.h; key_dec gives back what the key
	 * can reproduce, and key_exact says whether that is the whole value
	 * (numeric loses its scale: it is stored in the row value too). */
	void (*key_enc)(struct buf *b, enum cl_tag tag, struct cl_key_order o,
	    struct val v);
	bool (*key_dec)(struct cur *c, struct cl_key_order o, struct arena *a,
	    struct val *v);
	bool key_exact;
	/* Row column bytes; row_dec false on malformed bytes. */
	void (*row_enc)(struct buf *b, struct val v);
	bool (*row_dec)(struct arena *a, struct str bytes, struct val *v);
	/* The value is in u.i, u.d or u.iv and points to no bytes. */
	bool by_value;
	/* The text form depends on settings or on the catalog. */
	bool needs_session;
	/* For a type with modifiers that typmod.c does not know: (args...) as a
	 * typmod, and the type's name with a typmod that is not negative. */
	struct err *(*typmod_in)(
	    struct arena *a, const int32_t *args, size_t n, int32_t *out);
	char *(*typmod_out)(struct arena *a, int32_t typmod);
};

/* NULL for an unknown OID. All user types of one kind share an entry, whose
 * `oid` has id 0; an area adds it like any other type. */
const struct ex_type *ex_type(uint32_t oid);
/* The type of an array's elements; 0 if oid is no array type. */
uint32_t ex_type_elem(uint32_t oid);
/* The type of arrays of oid; 0 if there is none. */
uint32_t ex_type_array(uint32_t oid);
/* `record`, a composite type or the row type of a table. */
bool ex_type_is_record(uint32_t oid);
bool ex_type_is_polymorphic(uint32_t oid);
/* Whether a value is accepted unchanged where `declared` is asked for: any
 * composite type as `record`, an array of one as `record[]`. */
bool ex_type_passes_as(uint32_t oid, uint32_t declared);
/* Each returns 0 if oid is not of the kind that it asks about. The subtype of a
 * user's range needs the hook and an arena. */
uint32_t ex_range_subtype(struct arena *a, uint32_t oid);
uint32_t ex_range_multirange(uint32_t oid);
uint32_t ex_multirange_range(uint32_t oid);
/* By typname or SQL spelling in lower case ("int4", "integer", "character
 * varying", "timestamp with time zone"); NULL if none. */
const struct ex_type *ex_type_by_name(struct str name);
/* The n-th type, for pg_type; NULL past the end. */
const struct ex_type *ex_type_at(size_t n);
/* Type OID that a row tag or an open key's tag stands for (INT is int8...). */
uint32_t ex_type_of_tag(enum cl_tag tag);
/* "numeric(10,2)", "character varying(3)": format_type. */
char *ex_type_format(struct arena *a, uint32_t oid, int32_t typmod);
/* The typmod of (args...) as written in a type name; 22023 on bad ones. */
struct err *ex_typmod_in(struct arena *a, const struct ex_type *t,
    const int32_t *args, size_t n, int32_t *out);

/* NULL-aware wrappers. A NULL writes nothing here: the caller frames it. */
struct err *ex_in(struct arena *a, const struct ex_env *env, uint32_t type,
    int32_t typmod, struct str text, struct val *out);
void ex_out(struct buf *b, const struct ex_env *env, struct val v);
struct err *ex_recv(struct arena *a, uint32_t type, int32_t typmod,
    struct str bytes, struct val *out);
void ex_send(struct buf *b, struct val v);

/* Key columns with markers, NULL included. `tag` CL_TAG_NONE for declared
 * tables. */
void ex_key_put(
    struct buf *b, enum cl_tag tag, struct cl_key_order o, struct val v);
/* Reads one column of the given type (declared) or of the tag found (open:
 * type 0); false on malformed bytes. */
bool ex_key_get(struct cur *c, struct cl_key_order o, struct arena *a,
    uint32_t type, struct val *v);

#endif
