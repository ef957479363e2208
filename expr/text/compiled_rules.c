#include "expr/text/compiled_rules.h"

#include <pthread.h>

#include "base/fiber.h"
#include "base/guard_offload.h"
#include "base/sandbox.h"
#include "cluster/catalog.h"
#include "expr/text/collation.h"

#define ENTRIES  1024u
#define SLEEP_US 2000u

/* While an entry is COMPILING, no other thread changes its locale. */
enum state { QUEUED, COMPILING, COMPILED };

struct entry {
	size_t len; /* 0: the entry is free */
	enum state state;
	bool in_catalog; /* at some time; other entries are replaced first */
	UCollator *icu;  /* NULL after a failure */
	UErrorCode status;
	char locale[EX_LOCALE_MAX + 1 + EX_RULES_MAX];
};

static _Thread_local struct world *sleeps_in;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* for all below */
static pthread_cond_t compiled = PTHREAD_COND_INITIALIZER;
static struct entry entries[ENTRIES];
static unsigned n_used, next_victim;
static bool queue_has_thread;

static bool
fits(struct str tailored)
{
	return tailored.len && tailored.len <= sizeof entries->locale;
}

static struct entry *
find(struct str tailored)
{
	for (struct entry *e = entries; e < entries + n_used; e++)
		if (str_eq(tailored, str_of(e->locale, e->len)))
			return e;
	return NULL;
}

static struct entry *
victim(void)
{
	if (n_used < ENTRIES)
		return &entries[n_used++];
	for (unsigned i = 0; i < 2 * ENTRIES; i++) {
		struct entry *e = &entries[next_victim++ % ENTRIES];

		if (e->state != COMPILING && (!e->in_catalog || i >= ENTRIES))
			return e;
	}
	return NULL;
}

/* A new entry is QUEUED. Returns NULL if all entries are being compiled. */
static struct entry *
find_or_add(struct str tailored)
{
	struct entry *e = find(tailored);

	if (e || !(e = victim()))
		return e;
	if (e->icu)
		ucol_close(e->icu);
	*e = (struct entry){.len = tailored.len, .state = QUEUED};
	memcpy(e->locale, tailored.p, tailored.len);
	return e;
}

static void *
compile(void *arg)
{
	struct entry *e = arg;
	UErrorCode status = U_ZERO_ERROR;
	UCollator *icu = ex_tailor(str_of(e->locale, e->len), &status);

	pthread_mutex_lock(&lock);
	e->icu = U_SUCCESS(status) ? icu : NULL;
	e->status = status;
	e->state = COMPILED;
	pthread_cond_broadcast(&compiled);
	pthread_mutex_unlock(&lock);
	return NULL;
}

/* The caller has the lock, which this releases meanwhile. */
static void
compile_in_place(struct entry *e)
{
	e->state = COMPILING;
	pthread_mutex_unlock(&lock);
	(void)compile(e);
	pthread_mutex_lock(&lock);
}

UCollator *
ex_rules_open(struct str tailored, UErrorCode *status)
{
	UCollator *icu;
	struct entry *e;

	if (!fits(tailored)) {
		*status = U_ILLEGAL_ARGUMENT_ERROR;
		return NULL;
	}
	pthread_mutex_lock(&lock);
	while (!(e = find_or_add(tailored)) || e->state != COMPILED) {
		if (e && e->state == QUEUED)
			compile_in_place(e);
		else
			pthread_cond_wait(&compiled, &lock);
	}
	*status = e->status;
	icu = e->icu ? ucol_clone(e->icu, status) : NULL;
	if (e->status == U_MEMORY_ALLOCATION_ERROR)
		e->len = 0;
	pthread_mutex_unlock(&lock);
	return icu;
}

struct err *
ex_rules_error(struct arena *a, struct str tailored, UErrorCode status)
{
	struct str name = ex_tailored_locale(tailored);
	struct str rules = ex_tailored_rules(tailored);

	if (status == U_UNSUPPORTED_ERROR)
		return ex_rules_unsupported(a);
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "could not open collator for locale \"%.*s\" with rules "
	    "\"%.*s\": %s",
	    STR_FMT(name), STR_FMT(rules), u_errorName(status));
}

bool
ex_rules_are_pending(struct str locale)
{
	const struct entry *e;
	bool pending;

	if (!ex_tailored_rules(locale).len || !fits(locale))
		return false;
	pthread_mutex_lock(&lock);
	e = find(locale);
	pending = !e || e->state != COMPILED;
	pthread_mutex_unlock(&lock);
	return pending;
}

bool
ex_rules_request(struct str locale)
{
	struct entry *e;
	bool starts;

	if (!ex_rules_are_pending(locale))
		return false;
	pthread_mutex_lock(&lock);
	e = find_or_add(locale);
	starts = e && e->state == QUEUED;
	if (starts)
		e->state = COMPILING;
	pthread_mutex_unlock(&lock);
	if (starts)
		guard_detach(compile, e);
	return ex_rules_are_pending(locale);
}

static struct err *
await(void *arg)
{
	const struct str *locale = arg;

	while (guard_may_pause() && ex_rules_request(*locale))
		guard_pause();
	return NULL;
}

void
ex_rules_let_fibers_sleep(struct world *w)
{
	sleeps_in = w;
}

struct err *
ex_rules_await(struct arena *a, struct str locale)
{
	struct world *w = sleeps_in;

	if (!ex_rules_are_pending(locale))
		return NULL;
	TRY(guard_run_ambient(a, await, &locale));
	while (w && fiber_self() && ex_rules_request(locale))
		if (fiber_sleep(w, world_mono_us(w) + SLEEP_US) == WAKE_CANCEL)
			fiber_yield(w);
	return NULL;
}

/* ---- the rules of a catalog ---- */

/* One thread suffices, since rules that are awaited get one of their own. */
static void *
compile_queue(void *arg)
{
	(void)arg;
	pthread_mutex_lock(&lock);
	for (struct entry *e = entries; e < entries + n_used;) {
		if (e->state != QUEUED) {
			e++;
			continue;
		}
		compile_in_place(e);
		e = entries;
	}
	queue_has_thread = false;
	pthread_mutex_unlock(&lock);
	return NULL;
}

static void
enqueue(struct str locale)
{
	struct entry *e;
	bool starts;

	if (!ex_tailored_rules(locale).len || !fits(locale))
		return;
	pthread_mutex_lock(&lock);
	e = find_or_add(locale);
	if (e)
		e->in_catalog = true;
	starts = e && e->state == QUEUED && !queue_has_thread;
	queue_has_thread |= starts;
	pthread_mutex_unlock(&lock);
	if (starts)
		guard_detach(compile_queue, NULL);
}

/* Indexes and expressions take their rules from these two kinds of object. */
void
ex_rules_follow(const struct cl_catalog *c, uint64_t since)
{
	const struct cl_object *o;

	for (size_t at = 0;
	     (o = cl_catalog_next_change(c, CL_DATABASE, since, &at));)
		if (!o->deleted)
			enqueue(o->u.database.locale.name);
	for (size_t at = 0;
	     (o = cl_catalog_next_change(c, CL_COLLATION, since, &at));)
		if (!o->deleted)
			enqueue(o->u.collation.locale);
}

/* ---- definitions ---- */

struct trial {
	struct arena *arena;
	struct str locale, reply;
};

static void
try_compiling(struct arena *a, struct str tailored, struct buf *reply)
{
	UErrorCode status = U_ZERO_ERROR;
	UCollator *icu = ex_tailor(tailored, &status);

	if (icu)
		ucol_close(icu);
	sandbox_put_error(reply,
	    U_FAILURE(status) ? ex_rules_error(a, tailored, status) : NULL);
}

/* The sandbox is the only place where a cancel stops ICU. */
static struct err *
run_trial(void *arg)
{
	struct trial *t = arg;

	return sandbox_call_cancellable(
	    t->arena, try_compiling, t->locale, &t->reply);
}

static struct err *
check_in_process(struct arena *a, struct str tailored)
{
	UErrorCode status = U_ZERO_ERROR;
	UCollator *icu;

	TRY(ex_rules_await(a, tailored));
	icu = ex_rules_open(tailored, &status);
	if (icu)
		ucol_close(icu);
	return U_FAILURE(status) ? ex_rules_error(a, tailored, status) : NULL;
}

struct err *
ex_rules_check(struct arena *a, struct str locale)
{
	struct trial t = {.arena = a, .locale = locale};
	struct cur reply;
	struct err *e;

	if (!ex_tailored_rules(locale).len)
		return NULL;
	if (!ex_rules_are_pending(locale))
		return check_in_process(a, locale);
	e = guard_run_ambient(a, run_trial, &t);
	/* A server that cannot start a sandbox still accepts rules. */
	if (e && err_is(e, ERRCODE_OUT_OF_MEMORY))
		return check_in_process(a, locale);
	reply = cur_of(t.reply);
	return e ? e : sandbox_get_error(a, &reply);
}
