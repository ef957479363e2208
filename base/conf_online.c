#include "base/conf_online.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/conf_int.h"
#include "base/conf_list.h"
#include "base/log.h"
#include "base/utf8.h"

#define CHECKERS_MAX 8
#define REFUSAL_MAX  512

struct option {
	const struct conf_rule *rule;
	struct value local; /* what applies without a stored value */
	int64_t initial;
	bool pending;
	const char *refusal;
};

struct conf_online {
	struct conf_policy policy;
	struct conf_extras *extras; /* those of the conf */
	conf_checker *checkers[CHECKERS_MAX];
	size_t n_checkers;
	bool has_file; /* that can be read again, unlike a pipe */
	_Atomic uint64_t generation;
	/* For the fields below and conf.values. It is recursive, because
	 * checkers read options. Nothing is allocated in a statement's arena
	 * while it is held, because that may not return (base/guard.h). */
	pthread_mutex_t lock;
	struct option *options;
	/* Readers keep the texts of values without the lock, so nothing in this
	 * arena is freed. It grows only when a value changes. */
	struct arena *texts;
	struct arena *inputs; /* of `stored` and the refusals */
	struct str stored;
	uint64_t version;
};

void
conf_lock(const struct conf *c)
{
	if (c->online)
		pthread_mutex_lock(&c->online->lock);
}

void
conf_unlock(const struct conf *c)
{
	if (c->online)
		pthread_mutex_unlock(&c->online->lock);
}

const struct conf_rule *
conf_rule_find(const struct conf_rule *rules, const char *name)
{
	for (; rules && rules->name; rules++)
		if (strcmp(rules->name, name) == 0)
			return rules;
	return NULL;
}

const char *
conf_unit_warning(
    struct arena *a, const struct conf_item *item, const char *text)
{
	int64_t number;

	if ((item->kind != CONF_BYTES && item->kind != CONF_DURATION) ||
	    text[strspn(text, "0123456789.+ \t")] ||
	    conf_check(a, item, NULL, &(const char *){text}, &number) ||
	    !number)
		return NULL;
	return arena_printf(a, "%s = %s has no unit, and is taken as %s",
	    item->name, text, item->kind == CONF_BYTES ? "bytes" : "seconds");
}

static void
log_missing_unit(
    struct arena *a, const struct conf_item *item, const struct value *v)
{
	const char *warning = v->origin == CONF_FROM_DEFAULT
				  ? NULL
				  : conf_unit_warning(a, item, v->text);

	if (warning)
		LOG(NULL, LOG_WARN, "settings", "no_unit",
		    "source=\"%s\" message=\"%s\"", v->source, warning);
}

static void
destroy(void *arg)
{
	struct conf_online *o = arg;

	arena_free(o->texts);
	arena_free(o->inputs);
	pthread_mutex_destroy(&o->lock);
}

void
conf_manage(struct conf *c, const struct conf_policy *policy)
{
	struct conf_online *o = NEW(c->arena, struct conf_online);
	pthread_mutexattr_t recursive;
	struct stat file;

	o->policy = *policy;
	o->extras = &c->extras;
	o->has_file =
	    c->path && stat(c->path, &file) == 0 && S_ISREG(file.st_mode);
	o->options = NEW_N(c->arena, struct option, c->count);
	for (size_t i = 0; i < c->count; i++)
		o->options[i] = (struct option){
		    .rule = conf_rule_find(policy->rules, c->items[i].name),
		    .local = c->values[i],
		    .initial = c->values[i].number};
	for (size_t i = 0; i < c->count; i++)
		log_missing_unit(c->arena, &c->items[i], &c->values[i]);
	conf_extras_log(&c->extras);
	o->texts = arena_new(NULL, "option values");
	o->inputs = arena_new(NULL, "stored options");
	pthread_mutexattr_init(&recursive);
	pthread_mutexattr_settype(&recursive, PTHREAD_MUTEX_RECURSIVE);
	ASSERT(pthread_mutex_init(&o->lock, &recursive) == 0);
	pthread_mutexattr_destroy(&recursive);
	arena_cleanup(c->arena, destroy, o);
	c->online = o;
}

void
conf_add_checker(const struct conf *c, conf_checker *check)
{
	ASSERT(c->online && c->online->n_checkers < CHECKERS_MAX);
	c->online->checkers[c->online->n_checkers++] = check;
}

/* ---- choosing the values ---- */

static bool
is_pinned(const struct value *v)
{
	return v->origin > CONF_FROM_CLUSTER;
}

static bool
is_same(
    const struct conf_item *item, const struct value *x, const struct value *y)
{
	return item->kind == CONF_TEXT ? strcmp(x->text, y->text) == 0
				       : x->number == y->number;
}

/* Makes *v canonical, and says whether it can be taken only at a start. */
static struct err *
vet(const struct conf *c, struct arena *a, size_t i, struct value *v,
    bool *needs_restart)
{
	const struct conf_online *o = c->online;
	const struct option *x = &o->options[i];
	struct conf_candidate candidate;

	*needs_restart = true;
	TRY(conf_check(a, &c->items[i], x->rule, &v->text, &v->number));
	candidate = (struct conf_candidate){.name = c->items[i].name,
	    .text = v->text,
	    .number = v->number,
	    .initial = x->initial,
	    .stored = v->origin == CONF_FROM_CLUSTER,
	    .needs_restart = !x->rule || x->rule->change != CONF_ONLINE};
	for (size_t k = 0; k < o->n_checkers; k++)
		TRY(o->checkers[k](a, c, &candidate));
	*needs_restart = candidate.needs_restart;
	return NULL;
}

const char *
conf_stored_text(struct arena *a, struct str list, const char *name)
{
	struct str prefix = str_c(arena_printf(a, "%s=", name));

	while (list.len) {
		struct str entry = str_of(list.p, strnlen(list.p, list.len));

		if (str_has_prefix(entry, prefix))
			return arena_cstr(a, str_skip(entry, prefix.len));
		list = str_skip(list, entry.len + (entry.len < list.len));
	}
	return NULL;
}

/* Returns why the stored value *v is not used, or NULL. */
static const char *
refusal_of(const struct conf *c, struct arena *a, size_t i, struct value *v,
    bool *needs_restart)
{
	const struct option *x = &c->online->options[i];
	const struct err *e;

	if (c->online->policy.ignores_stored)
		return "stored_settings is off";
	if (!x->rule)
		return "the option can only be set for each process";
	if (is_pinned(&x->local))
		return arena_printf(a, "%s overrides it", x->local.source);
	e = vet(c, a, i, v, needs_restart);
	return e ? e->message : NULL;
}

static struct value
copy_value(struct arena *a, const struct value *v)
{
	return (struct value){.text = arena_strdup(a, v->text),
	    .number = v->number,
	    .source = arena_strdup(a, v->source),
	    .origin = v->origin};
}

/* A file or a flag need not be in UTF-8. */
static const char *
copy_text(struct arena *a, const char *text)
{
	return utf8_repair(arena_strdup(a, text), strlen(text)).p;
}

static const char *
shown_text(struct arena *a, const struct conf_item *item, const struct value *v)
{
	const struct conf_entry entry = {item, v->text, v->source};

	if (conf_entry_is_secret(&entry))
		return CONF_MASK;
	return item->kind == CONF_TEXT ? copy_text(a, v->text)
				       : conf_number_text(a, item, v->number);
}

/* Gives option i the value that its sources ask for, if that is possible now.
 * Returns whether the value or its source has changed. */
static bool
resolve(const struct conf *c, struct arena *a, size_t i, bool starting)
{
	struct conf_online *o = c->online;
	const struct conf_item *item = &c->items[i];
	struct option *x = &o->options[i];
	struct value want = {.text = conf_stored_text(a, o->stored, item->name),
	    .source = CONF_CLUSTER_SOURCE,
	    .origin = CONF_FROM_CLUSTER};
	bool needs_restart = true, was_pending = x->pending, same;
	const char *refusal =
	    want.text ? refusal_of(c, a, i, &want, &needs_restart) : NULL;

	if (refusal && !(x->refusal && strcmp(refusal, x->refusal) == 0))
		LOG(NULL, LOG_WARN, "settings", "not_applied",
		    "name=%s why=\"%s\"", item->name, refusal);
	x->refusal = refusal;
	if (!want.text || refusal) {
		want = x->local;
		if (!is_same(item, &want, &c->values[i]))
			(void)vet(c, a, i, &want, &needs_restart);
	}
	same = is_same(item, &want, &c->values[i]);
	x->pending = !same && needs_restart && !starting;
	if (x->pending && !was_pending)
		LOG(NULL, LOG_INFO, "settings", "restart_needed", "name=%s",
		    item->name);
	if (x->pending ||
	    (same && strcmp(want.source, c->values[i].source) == 0))
		return false;
	c->values[i] = copy_value(o->texts, &want);
	if (starting)
		x->initial = want.number;
	if (!same)
		LOG(NULL, LOG_INFO, "settings", "changed",
		    "name=%s value=\"%s\" source=\"%s\"", item->name,
		    shown_text(a, item, &want), want.source);
	return true;
}

/* `stored` may be the present list. */
static void
resolve_all(const struct conf *c, struct str stored, bool starting)
{
	struct conf_online *o = c->online;
	struct arena *old = o->inputs;
	bool changed = false;

	o->inputs = arena_new(NULL, "stored options");
	o->stored = arena_str(o->inputs, stored);
	for (size_t i = 0; i < c->count; i++)
		changed |= resolve(c, o->inputs, i, starting);
	arena_free(old);
	if (!changed)
		return;
	atomic_fetch_add(&o->generation, 1);
	if (o->policy.changed)
		o->policy.changed(c);
}

void
conf_store_at_start(const struct conf *c, struct str list)
{
	conf_lock(c);
	if (c->online)
		resolve_all(c, list, true);
	conf_unlock(c);
}

void
conf_store(const struct conf *c, uint64_t version, struct str list)
{
	conf_lock(c);
	if (c->online && version > c->online->version) {
		c->online->version = version;
		if (!str_eq(list, c->online->stored))
			resolve_all(c, list, false);
	}
	conf_unlock(c);
}

uint64_t
conf_generation(const struct conf *c)
{
	return c->online ? atomic_load(&c->online->generation) : 0;
}

bool
conf_uses_stored(const struct conf *c)
{
	return !c->online || !c->online->policy.ignores_stored;
}

/* ---- the file ---- */

static struct value
read_locked(const struct conf *c, const struct value *shared)
{
	struct value v;

	conf_lock(c);
	v = *shared;
	conf_unlock(c);
	return v;
}

static struct value
local_value(
    const struct conf *c, const char *name, const struct conf_item **item)
{
	size_t i = 0;

	while (i < c->count && strcmp(c->items[i].name, name) != 0)
		i++;
	ASSERT(i < c->count);
	*item = &c->items[i];
	return read_locked(
	    c, c->online ? &c->online->options[i].local : &c->values[i]);
}

bool
conf_takes_stored(const struct conf *c, const char *name)
{
	const struct conf_item *item;
	const struct value local = local_value(c, name, &item);

	return conf_uses_stored(c) && !is_pinned(&local);
}

int64_t
conf_int_under(
    const struct conf *c, struct str list, const char *name, int64_t *local)
{
	struct arena *a = arena_new(NULL, "stored option");
	const char *text = conf_stored_text(a, list, name);
	const struct conf_item *item;
	int64_t number;

	*local = local_value(c, name, &item).number;
	if (!text || conf_check(a, item, NULL, &text, &number))
		number = *local;
	arena_free(a);
	return number;
}

/* Checks the values that differ from those that the file had before. */
static struct err *
vet_file(const struct conf *c, struct arena *a, const struct value *file)
{
	for (size_t i = 0; i < c->count; i++) {
		struct value local =
		    read_locked(c, &c->online->options[i].local);
		struct value v = file[i];
		bool needs_restart;
		struct err *e;

		if (is_pinned(&local) || is_same(&c->items[i], &v, &local))
			continue;
		e = vet(c, a, i, &v, &needs_restart);
		if (e)
			return ERR(a, ERRCODE_CONFIG_FILE_ERROR, "%s: %s",
			    v.source, e->message);
	}
	return NULL;
}

static void
take_file(const struct conf *c, const struct value *file)
{
	for (size_t i = 0; i < c->count; i++) {
		struct value *local = &c->online->options[i].local;

		if (!is_pinned(local) &&
		    (!is_same(&c->items[i], &file[i], local) ||
			strcmp(file[i].source, local->source) != 0))
			*local = copy_value(c->online->texts, &file[i]);
	}
	resolve_all(c, c->online->stored, false);
}

struct err *
conf_reload(const struct conf *c, struct arena *a)
{
	struct conf_online *o = c->online;
	const struct value *file = c->own;
	struct conf_extras extras;
	struct value *values;

	if (!o || (!o->has_file && !c->reader))
		return NULL;
	if (o->has_file)
		TRY(conf_read_file(c, a, &file));
	values = arena_dup(a, file, c->count * sizeof *file);
	TRY(conf_extras_read(c, a, values, &extras));
	TRY(vet_file(c, a, values));
	for (size_t i = 0; o->has_file && i < c->count; i++)
		log_missing_unit(a, &c->items[i], &file[i]);
	conf_lock(c);
	take_file(c, values);
	if (conf_extras_replace(o->extras, o->texts, &extras)) {
		conf_extras_log(&extras);
		atomic_fetch_add(&o->generation, 1);
	}
	conf_unlock(c);
	return NULL;
}

static int
compare_lines(const void *x, const void *y)
{
	return ((const struct conf_line *)x)->line -
	       ((const struct conf_line *)y)->line;
}

static struct conf_line
line_of(const struct conf *c, struct arena *a, size_t i, struct value v)
{
	struct value now = read_locked(c, &c->values[i]);
	struct conf_line l = {
	    .line = (int)strtol(strrchr(v.source, ':') + 1, NULL, 10),
	    .name = c->items[i].name,
	    .text = shown_text(a, &c->items[i], &v),
	    .overridden = now.origin > CONF_FROM_FILE};

	if (!l.overridden && !is_same(&c->items[i], &v, &now) &&
	    vet(c, a, i, &v, &l.needs_restart))
		l.needs_restart = false;
	return l;
}

void
conf_preview(const struct conf *c, struct arena *a, struct conf_file *out)
{
	const struct value *file;

	*out = (struct conf_file){
	    .path = c->online && c->online->has_file ? c->path : NULL};
	if (!out->path)
		return;
	out->error = conf_read_file(c, a, &file);
	out->lines = NEW_N(a, struct conf_line, c->count);
	if (!out->error)
		out->error = vet_file(c, a, file);
	if (out->error)
		out->error->message = copy_text(a, out->error->message);
	for (size_t i = 0; i < c->count; i++)
		if (file[i].origin == CONF_FROM_FILE)
			out->lines[out->n++] = line_of(c, a, i, file[i]);
	qsort(out->lines, out->n, sizeof *out->lines, compare_lines);
}

/* ---- showing ---- */

bool
conf_state_at(
    const struct conf *c, struct arena *a, size_t n, struct conf_state *out)
{
	static const struct option fixed;
	const struct option *x;
	char refusal[REFUSAL_MAX];
	struct value v;
	bool pending;

	if (n >= c->count)
		return false;
	x = c->online ? &c->online->options[n] : &fixed;
	conf_lock(c);
	v = c->values[n];
	pending = x->pending;
	(void)snprintf(
	    refusal, sizeof refusal, "%s", x->refusal ? x->refusal : "");
	conf_unlock(c);
	*out = (struct conf_state){.item = &c->items[n],
	    .rule = x->rule,
	    .text = shown_text(a, &c->items[n], &v),
	    .number = v.number,
	    .origin = v.origin,
	    .source = v.source,
	    .pending = pending,
	    .refusal = *refusal ? copy_text(a, refusal) : NULL};
	return true;
}

bool
conf_state_of(const struct conf *c, struct arena *a, const char *name,
    struct conf_state *out)
{
	for (size_t i = 0; i < c->count; i++)
		if (strcmp(c->items[i].name, name) == 0)
			return conf_state_at(c, a, i, out);
	return false;
}
