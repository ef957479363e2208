/* Options that change while the program runs (doc/internals/settings.md).
 *
 * An option's value comes from the first of: a flag, the environment, a value
 * that ALTER SYSTEM has stored, the file, the default. The stored values and
 * the file can change at any time. A stored value that this process cannot use
 * is skipped, and is never an error.
 *
 * After conf_manage, all functions here and the readers of conf.h are
 * thread-safe. Without it, the options keep their values. */
#ifndef BASE_CONF_ONLINE_H
#define BASE_CONF_ONLINE_H

#include "base/conf.h"

/* The numbers of both enums are on the wire. */
enum conf_origin {
	CONF_FROM_DEFAULT,
	CONF_FROM_FILE,
	CONF_FROM_CLUSTER,
	CONF_FROM_ENVIRONMENT,
	CONF_FROM_FLAG
};
enum conf_change {
	CONF_LOCAL,    /* it cannot be stored, and needs a restart */
	CONF_AT_START, /* it can be stored, and needs a restart */
	CONF_ONLINE
};
#define CONF_CLUSTER_SOURCE "ALTER SYSTEM"

/* An option without a rule is CONF_LOCAL. */
struct conf_rule {
	const char *name;
	enum conf_change change;
	const char *choices; /* of a text, separated by commas; NULL: any */
};
/* `rules` ends with a NULL name. Returns NULL if there is no such rule. */
const struct conf_rule *conf_rule_find(
    const struct conf_rule *rules, const char *name);

/* Checks a value, with the errors of SET. *text becomes its canonical form. The
 * rule may be NULL. */
struct err *conf_check(struct arena *a, const struct conf_item *item,
    const struct conf_rule *rule, const char **text, int64_t *number);
/* A value of an option that is no text, in the largest unit that divides it. */
const char *conf_number_text(
    struct arena *a, const struct conf_item *item, int64_t n);

/* Returns a warning if the valid `text` is a size or a time other than 0
 * without a unit, and otherwise NULL. */
const char *conf_unit_warning(
    struct arena *a, const struct conf_item *item, const char *text);
/* Returns the value of `name` in a list as for conf_store, or NULL. */
const char *conf_stored_text(
    struct arena *a, struct str list, const char *name);

/* ---- before threads start ---- */

struct conf_policy {
	const struct conf_rule *rules;
	bool ignores_stored;
	/* Called after values have changed, on the thread that changed them. */
	void (*changed)(const struct conf *c);
};
void conf_manage(struct conf *c, const struct conf_policy *policy);

/* A valid value that is about to replace the present one. */
struct conf_candidate {
	const char *name, *text;
	int64_t number;
	int64_t initial;    /* the number that the program started with */
	bool stored;        /* it does not come from the file */
	bool needs_restart; /* out */
};
/* An error refuses the candidate. The function may read other options. */
typedef struct err *conf_checker(
    struct arena *a, const struct conf *c, struct conf_candidate *x);
void conf_add_checker(const struct conf *c, conf_checker *check);

/* As conf_store, but also changes the options that need a restart. Call it
 * before those are read. */
void conf_store_at_start(const struct conf *c, struct str list);

/* ---- at any time ---- */

/* Replaces the stored values, unless those of this version or a later one are
 * known. Each entry of the list is "name=value" and a zero byte. Names that are
 * no options of this program are ignored. */
void conf_store(const struct conf *c, uint64_t version, struct str list);
/* Reads the file again. After an error nothing has changed. */
struct err *conf_reload(const struct conf *c, struct arena *a);
/* Grows whenever a value or its origin changes. Cheap. */
uint64_t conf_generation(const struct conf *c);
bool conf_uses_stored(const struct conf *c);
/* Whether a stored value of this option would apply to this process. */
bool conf_takes_stored(const struct conf *c, const char *name);
/* Returns a numeric option's valid value in a list as for conf_store, or else
 * its value without ALTER SYSTEM. *local is always the latter. */
int64_t conf_int_under(
    const struct conf *c, struct str list, const char *name, int64_t *local);

struct conf_state {
	const struct conf_item *item;
	const struct conf_rule *rule; /* or NULL */
	const char *text;             /* canonical; a secret is masked */
	int64_t number;
	enum conf_origin origin;
	const char *source;  /* as in struct conf_entry */
	bool pending;        /* a restart would change the value */
	const char *refusal; /* why the stored value is not used, or NULL */
};
/* Both copy the state into `a`, and return false if there is no such option. */
bool conf_state_at(
    const struct conf *c, struct arena *a, size_t n, struct conf_state *out);
bool conf_state_of(const struct conf *c, struct arena *a, const char *name,
    struct conf_state *out);

struct conf_line {
	int line;
	const char *name, *text; /* a secret is masked */
	bool overridden;         /* by a source of higher precedence */
	bool needs_restart;
};
struct conf_file {
	const char *path; /* NULL: the program has no file */
	struct conf_line *lines;
	size_t n;
	struct err *error; /* of conf_reload; `lines` may then be incomplete */
};
/* Reads the file as conf_reload does, but applies nothing. */
void conf_preview(const struct conf *c, struct arena *a, struct conf_file *out);

#endif
