#include "expr/text/compiled_rules.h"

#include <pthread.h>

#include "base/guard_offload.h"
#include "base/sandbox.h"
#include "expr/text/collation.h"

#define ENTRIES      128u
#define DETACHED_MAX 8u
#define COMPILE_MS   2000u /* of processor time, for new rules */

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

bool
ex_rules_are_compiled(struct str tailored)
{
	const struct entry *e;
	bool done;

	pthread_mutex_lock(&lock);
	e = find(tailored);
	done = e && !e->compiling;
	pthread_mutex_unlock(&lock);
	return done;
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

void
ex_rules_await(struct str tailored)
{
	if (!fits(tailored) || !guard_may_pause())
		return;
	while (!ex_rules_are_compiled(tailored)) {
		start_compiling(tailored);
		guard_pause();
	}
}

/* ---- definitions ---- */

struct admission {
	struct arena *arena;
	struct str locale;
	bool limited;
};

/* The sandbox is the only place where ICU can be stopped. */
static void
try_compiling(struct arena *a, struct str tailored, struct buf *reply)
{
	UCollator *icu;

	(void)a;
	(void)reply;
	sandbox_short_step(COMPILE_MS * 1000);
	icu = ex_tailor(tailored, &(UErrorCode){U_ZERO_ERROR});
	sandbox_short_step(0);
	if (icu)
		ucol_close(icu);
}

static struct err *
admit(void *arg)
{
	const struct admission *x = arg;
	struct err *e = x->limited
			    ? sandbox_call_cancellable(x->arena, try_compiling,
				  x->locale, &(struct str){0})
			    : NULL;

	if (e && err_is(e, ERRCODE_PROGRAM_LIMIT_EXCEEDED))
		return err_hint(
		    err_detail(ERR(x->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				   "these collation rules are too complex"),
			"Compiling them takes more than %u ms.", COMPILE_MS),
		    "Use fewer strings of several characters.");
	if (e && err_has_reason(e, ERR_REASON_CRASH))
		return e;
	/* A server that cannot start a sandbox accepts the rules untimed. */
	ex_rules_await(x->locale);
	return NULL;
}

struct err *
ex_rules_admit(struct arena *a, struct str locale, bool limited)
{
	return ex_tailored_rules(locale).len
		   ? guard_run_ambient(
			 a, admit, &(struct admission){a, locale, limited})
		   : NULL;
}
