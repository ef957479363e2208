#include "expr/text/compiled_rules.h"

#include <pthread.h>

#include "base/guard_offload.h"
#include "base/sandbox.h"
#include "expr/text/collation.h"

#define ENTRIES      128u
#define DETACHED_MAX 8u

struct entry {
	size_t len; /* 0: the entry is free */
	char locale[EX_LOCALE_MAX + 1 + EX_RULES_MAX];
	bool compiling; /* meanwhile no other thread changes the entry */
	bool detached;
	UCollator *icu; /* NULL after a failure */
	UErrorCode status;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* for all below */
static pthread_cond_t compiled = PTHREAD_COND_INITIALIZER;
static struct entry entries[ENTRIES];
static unsigned next_victim, n_detached;

static bool
fits(struct str tailored)
{
	return tailored.len && tailored.len <= sizeof entries->locale;
}

static struct entry *
find(struct str tailored)
{
	for (struct entry *e = entries; e < entries + ENTRIES; e++)
		if (str_eq(tailored, str_of(e->locale, e->len)))
			return e;
	return NULL;
}

/* Returns an entry that the caller must compile, or NULL if all are busy. */
static struct entry *
claim(struct str tailored)
{
	for (unsigned i = 0; i < ENTRIES; i++) {
		struct entry *e = &entries[next_victim++ % ENTRIES];

		if (e->compiling)
			continue;
		if (e->icu)
			ucol_close(e->icu);
		*e = (struct entry){.len = tailored.len, .compiling = true};
		memcpy(e->locale, tailored.p, tailored.len);
		return e;
	}
	return NULL;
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
	e->compiling = false;
	n_detached -= e->detached;
	pthread_cond_broadcast(&compiled);
	pthread_mutex_unlock(&lock);
	return NULL;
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
	while (!(e = find(tailored)) || e->compiling) {
		if (e || !(e = claim(tailored))) {
			pthread_cond_wait(&compiled, &lock);
			continue;
		}
		pthread_mutex_unlock(&lock);
		(void)compile(e);
		pthread_mutex_lock(&lock);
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
	pending = !e || e->compiling;
	pthread_mutex_unlock(&lock);
	return pending;
}

/* Does nothing if the rules have an entry, or if too many threads compile. */
static void
start_compiling(struct str tailored)
{
	struct entry *e = NULL;

	pthread_mutex_lock(&lock);
	if (!find(tailored) && n_detached < DETACHED_MAX &&
	    (e = claim(tailored))) {
		e->detached = true;
		n_detached++;
	}
	pthread_mutex_unlock(&lock);
	if (e)
		guard_detach(compile, e);
}

static struct err *
await(void *arg)
{
	const struct str *locale = arg;

	while (guard_may_pause() && ex_rules_are_pending(*locale)) {
		start_compiling(*locale);
		guard_pause();
	}
	return NULL;
}

struct err *
ex_rules_await(struct arena *a, struct str locale)
{
	return ex_rules_are_pending(locale)
		   ? guard_run_ambient(a, await, &locale)
		   : NULL;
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
