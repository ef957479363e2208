#include "gateway/session/speculate.h"

#include "cluster/pending.h"
#include "expr/property.h"
#include "gateway/kv/snapshot.h"
#include "gateway/lock/rowlocks.h"
#include "gateway/session/audit.h"
#include "gateway/session/sequence_guess.h"
#include "gateway/session/session_int.h"
#include "gateway/txn/reads.h"
#include "gateway/worker/view.h"
#include "sql/access/usage.h"
#include "sql/plan/point.h"

#define PASSES_MAX 3u
/* Unknown reads that a pass after the first may fetch one by one. */
#define FETCHES 4u
/* Steps of a batch. */
#define BATCH_FIRST 32u
#define BATCH_MAX   256u
/* A batch grows only while it stays within so many statements and keys. */
#define BATCH_WORK 1024u
/* The first pass begins no further step after this time. */
#define BATCH_US 100000u
/* A loop of unknown length first runs so many steps singly. */
#define WARM_UP         4u
#define PENALTY_MAX     255u
#define PENALTY_CHAINED 15u
/* A guess can keep a loop from ending. So a pass that has guessed is abandoned
 * if it uses no new key during so many checks. */
#define IDLE_CHECKS_MAX 32u

struct gw_speculation {
	struct gw_session *session;
	struct arena *arena;
	const struct sql_steps *steps;
	struct gw_snapshot *fixed; /* that the statements inherit, or NULL */
	struct gw_guesses *guesses;
	struct gw_sequence_guesses sequences;
	uint32_t draws;

	/* What the subtransaction does not undo. */
	uint64_t catalog; /* the gateway's version */
	uint64_t seed[2];
	uint32_t last_sequence;
	struct gw_reads_mark reads;
	struct sql_usage_mark *usage;

	/* Of the current pass. */
	uint32_t n_steps;
	uint64_t statements;
	bool more;
	bool scouts;           /* it may leave out statements */
	bool failed;           /* a statement has */
	uint64_t checked_keys; /* their number at the last check */
	uint32_t idle_checks;
};

/* ---- calls from the steps ---- */

bool
gw_speculating(const struct gw_session *s)
{
	return s->ops.guesses != NULL;
}

struct err *
gw_speculation_refuse(struct gw_session *s, struct arena *a)
{
	if (!s->ops.guesses)
		return NULL;
	/* After a guess, the routine may have taken the wrong branch. */
	if (gw_guesses_state(s->ops.guesses)->doubtful) {
		s->nesting.speculation->failed = true;
		return ERR(a, ERRCODE_INTERNAL_ERROR, "action was postponed");
	}
	return gw_guesses_reject(s->ops.guesses, a);
}

bool
gw_speculation_refused(const struct gw_session *s)
{
	return s->ops.guesses && gw_guesses_state(s->ops.guesses)->rejected;
}

struct err *
gw_speculation_admit(struct gw_session *s, struct arena *a, unsigned properties)
{
	if (!s->ops.guesses || (properties & (EX_NO_EFFECT | EX_UNDOABLE) &&
				   !s->nesting.speculation->steps->optional))
		return NULL;
	return gw_speculation_refuse(s, a);
}

struct err *
gw_speculation_enter(
    struct gw_session *s, struct arena *a, const struct gw_activation *act)
{
	const struct gw_speculation *sp = s->nesting.speculation;

	if (!s->ops.guesses || !sp->steps->optional ||
	    (act->reads_as && act->reads_as->run->snapshot == sp->fixed))
		return NULL;
	return gw_speculation_refuse(s, a);
}

struct err *
gw_speculation_check(struct gw_session *s, struct arena *a)
{
	struct gw_speculation *sp = s->nesting.speculation;
	const struct gw_guess_state *state;

	if (!s->ops.guesses)
		return NULL;
	state = gw_guesses_state(s->ops.guesses);
	if (!state->doubtful || state->keys != sp->checked_keys)
		sp->idle_checks = 0;
	sp->checked_keys = state->keys;
	return sp->idle_checks++ < IDLE_CHECKS_MAX
		   ? gw_guesses_check(s->ops.guesses, a)
		   : gw_guesses_abandon(s->ops.guesses, a);
}

bool
gw_speculation_excuses(struct gw_session *s)
{
	const struct gw_guess_state *state;

	if (!s->ops.guesses)
		return false;
	state = gw_guesses_state(s->ops.guesses);
	s->nesting.speculation->failed = true;
	return state->doubtful && !state->abandoned;
}

bool
gw_speculation_scouts(const struct gw_session *s)
{
	return s->ops.guesses && s->nesting.speculation->scouts;
}

bool
gw_speculation_scout(struct gw_session *s, struct arena *a,
    const struct sql_prepared *p, const struct val *params, uint32_t n_params)
{
	const struct sql_points *points = sql_points_of(p);
	const struct ex_ctx ctx = {.arena = a,
	    .env = &ex_env_default,
	    .params = params,
	    .n_params = n_params};
	/* A block takes its snapshot with its first query. */
	bool known = points && !p->as_of && n_params == p->n_params &&
		     (s->nesting.speculation->fixed ||
			 !gw_settings_derived(s->settings)->serializable);
	struct str key;

	for (uint32_t i = 0; known && i < n_params; i++)
		known = params[i].type == p->params[i];
	for (uint32_t i = 0; known && i < points->n; i++)
		known = sql_point_key(&ctx, &points->items[i], &key) &&
			gw_guesses_expect(
			    s->ops.guesses, points->items[i].table, key);
	if (!points)
		return false;
	/* The pass is not kept, because it has guessed reads that it did not
	 * make. */
	gw_guesses_doubt(s->ops.guesses);
	s->nesting.speculation->failed = true;
	return known && points->complete;
}

struct gw_sequence_guesses *
gw_speculation_sequences(const struct gw_session *s)
{
	return s->ops.guesses ? &s->nesting.speculation->sequences : NULL;
}

/* ---- one batch ---- */

static void
save(struct gw_speculation *sp)
{
	struct gw_session *s = sp->session;

	sp->catalog = gw_catalog_version(s->w->catalog);
	memcpy(sp->seed, s->seed, sizeof sp->seed);
	sp->last_sequence = s->last_sequence;
	sp->reads = gw_reads_mark(s->reads);
	sp->usage = sql_usage_mark(s->ops.usage, sp->arena);
	sp->steps->save(sp->steps->arg, sp->arena);
}

static void
restore(struct gw_speculation *sp)
{
	struct gw_session *s = sp->session;

	memcpy(s->seed, sp->seed, sizeof sp->seed);
	s->last_sequence = sp->last_sequence;
	gw_sequence_guesses_rewind(&sp->sequences);
	gw_reads_cut(s->reads, sp->reads);
	sql_usage_cut(s->ops.usage, sp->usage);
	sp->steps->restore(sp->steps->arg);
}

/* Runs up to *most steps. The first pass lowers that number if they are slow.
 */
static void
run_pass(struct gw_speculation *sp, uint32_t pass, uint32_t *most)
{
	struct gw_session *s = sp->session;
	uint64_t until = world_mono_us(s->world) + BATCH_US;
	uint64_t before = s->nesting.statements;
	struct err *e = NULL;

	gw_guesses_begin(sp->guesses, pass && !sp->draws ? FETCHES : 0);
	sp->scouts = !pass && sp->steps->pace->scouts;
	sp->failed = false;
	sp->idle_checks = 0;
	sp->more = true;
	s->ops.guesses = sp->guesses;
	for (sp->n_steps = 0; !e && sp->more && sp->n_steps < *most;) {
		e = sp->steps->run(sp->steps->arg, &sp->more);
		sp->n_steps++;
		if (!pass && world_mono_us(s->world) > until)
			*most = sp->n_steps;
	}
	s->ops.guesses = NULL;
	sp->failed |= e != NULL;
	sp->statements = s->nesting.statements - before;
}

static enum gw_verdict
draw(struct gw_speculation *sp)
{
	struct gw_stmt own = *sp->session->stmt;
	enum gw_verdict v = gw_sequence_guesses_draw(
	    &sp->sequences, &own, sp->arena, &sp->draws);

	if (sp->draws)
		gw_guesses_must_validate(sp->guesses);
	return v;
}

/* Applications rely on sequence values being drawn in the order in which a row
 * is locked. So a value is used only if it was drawn with the locks held, or
 * after reading rows that are then confirmed to be unchanged. */
static enum gw_verdict
judge(struct gw_speculation *sp, bool first)
{
	const struct gw_guess_state *state = gw_guesses_state(sp->guesses);
	struct gw_session *s = sp->session;
	bool has_drawn = sp->draws > 0;
	enum gw_verdict v = GW_GUESSED_RIGHT;

	if (first)
		sp->steps->pace->scouts = false;
	if (gw_guesses_check(sp->guesses, sp->arena) ||
	    (has_drawn && state->doubtful))
		return GW_GUESSES_FAILED;
	if (state->doubtful)
		v = gw_guesses_fetch(sp->guesses, false);
	if (first)
		sp->steps->pace->scouts = v == GW_GUESSED_WRONG;
	if (v)
		return v;
	if (sp->failed)
		return state->doubtful ? GW_GUESSED_WRONG : GW_GUESSES_FAILED;
	if (gw_catalog_version(s->w->catalog) != sp->catalog)
		return GW_GUESSES_FAILED;
	/* Keys that are made of wrong predictions belong to other sessions. */
	if (gw_sequence_guesses_contended(&sp->sequences)) {
		if (gw_guesses_fetch(sp->guesses, true) == GW_GUESSES_FAILED)
			return GW_GUESSES_FAILED;
		if ((v = draw(sp)))
			return v;
	}
	v = gw_guesses_confirm(sp->guesses);
	if (gw_catalog_version(s->w->catalog) != sp->catalog ||
	    (v && sp->draws))
		return GW_GUESSES_FAILED;
	return v ? v : draw(sp);
}

/* Sets *kept if a pass was confirmed. Otherwise nothing remains of the steps.
 */
static struct err *
run_passes(struct gw_speculation *sp, uint32_t most, bool *kept)
{
	struct gw_session *s = sp->session;
	enum gw_verdict v = GW_GUESSED_WRONG;

	save(sp);
	for (uint32_t pass = 0;
	     v == GW_GUESSED_WRONG && pass < PASSES_MAX + (sp->draws > 0);
	     pass++) {
		if (gw_subtxn_begin(s, sp->arena))
			return NULL;
		run_pass(sp, pass, &most);
		v = judge(sp, !pass);
		*kept = v == GW_GUESSED_RIGHT;
		if (*kept)
			gw_guesses_keep(sp->guesses);
		TRY(gw_subtxn_end(s, sp->arena, *kept));
		if (!*kept)
			restore(sp);
	}
	return NULL;
}

/* ---- choosing the batches ---- */

static void
back_off(struct sql_pace *pace, uint32_t rest, uint32_t n_steps)
{
	pace->rest = rest + n_steps * pace->penalty;
	if (pace->penalty < PENALTY_MAX)
		pace->penalty = 2 * pace->penalty + 1;
}

static void
learn(const struct gw_speculation *sp, uint32_t most, bool kept)
{
	const struct gw_guess_state *state = gw_guesses_state(sp->guesses);
	struct sql_pace *pace = sp->steps->pace;

	pace->contended = state->contended;
	/* Keys that depend on each other will do so again. */
	if (!kept && state->doubtful && pace->penalty < PENALTY_CHAINED)
		pace->penalty = PENALTY_CHAINED;
	if (!kept) {
		back_off(pace, most, most);
		pace->batch = pace->batch / 4 + GW_SPECULATION_STATEMENTS_MIN;
		return;
	}
	pace->validates = state->validates;
	pace->statements =
	    (uint32_t)((sp->statements + sp->n_steps - 1) / sp->n_steps);
	if (state->round_trips + sp->draws >= state->requests) {
		back_off(pace, 0, sp->n_steps);
		return;
	}
	pace->penalty /= 2;
	if (state->keys * 4 <= BATCH_WORK)
		pace->batch =
		    pace->batch < BATCH_MAX / 4 ? pace->batch * 4 : BATCH_MAX;
}

/* Table locks and schema changes have rules that only the ordinary requests
 * follow. The audit log must not get the statements of a wrong guess. */
static bool
is_possible(struct gw_session *s, struct arena *a)
{
	if (!s->w->conf->speculates || !s->nesting.portal || s->atomic ||
	    gw_audits_queries(s) ||
	    !gw_has_level(s->stmt, CL_FEATURE_LOCKING_READS) ||
	    !gw_snapshots_possible(s->w) ||
	    cl_pending_any(gw_catalog_now(s->w->catalog)) ||
	    gw_pending_view(s->pending)->txn || gw_nested_enter(s, a))
		return false;
	return s->locks && s->stmt->locks == s->locks &&
	       !gw_rowlocks_had_barrier(s->locks) &&
	       !(s->snapshot && s->snapshot->past);
}

static struct gw_snapshot *
fixed_snapshot(const struct gw_session *s, const struct sql_steps *steps)
{
	const struct gw_activation *act = s->nesting.routine;

	if (steps->optional)
		return s->stmt->snapshot;
	if (s->snapshot || !act || !act->reads_as)
		return s->snapshot;
	return act->reads_as->run->snapshot;
}

/* Adds the steps that were kept to *done. */
static __attribute__((noinline)) struct err *
run_batch(struct gw_session *s, struct arena *a, const struct sql_steps *steps,
    uint64_t *done, bool *more)
{
	struct gw_speculation sp = {.session = s,
	    .arena = arena_new(s->arena, "speculation"),
	    .steps = steps};
	struct sql_pace *pace = steps->pace;
	uint32_t most = BATCH_WORK / pace->statements;
	struct cl_catalog *catalog;
	struct err *e = NULL;
	bool kept = false;

	if (!pace->batch)
		pace->batch = BATCH_FIRST;
	if (most > pace->batch)
		most = pace->batch;
	if (steps->count && most > steps->count - *done)
		most = (uint32_t)(steps->count - *done);
	if (!is_possible(s, sp.arena)) {
		pace->rest = most;
		arena_free(sp.arena);
		return NULL;
	}
	catalog = cl_catalog_ref(gw_txn_catalog(s));
	sp.fixed = fixed_snapshot(s, steps);
	sp.guesses = gw_guesses_new(sp.arena, s->stmt, catalog, sp.fixed);
	if (pace->validates && !sp.fixed)
		gw_guesses_read_once(sp.guesses);
	s->nesting.speculation = &sp;
	e = run_passes(&sp, most, &kept);
	s->nesting.speculation = NULL;
	learn(&sp, most, kept);
	if (kept) {
		*done += sp.n_steps;
		*more = sp.more;
	}
	if (e)
		e = err_copy(a, e);
	arena_free(sp.arena);
	cl_catalog_unref(catalog);
	gw_stmt_progress(s->stmt);
	return e;
}

static bool
is_worthwhile(const struct sql_steps *steps, uint64_t done)
{
	const struct sql_pace *pace = steps->pace;

	if (pace->rest || !pace->statements || pace->statements > BATCH_WORK)
		return false;
	if (!steps->count)
		return done >= WARM_UP;
	return done < steps->count &&
	       (steps->count - done) * pace->statements >=
		   GW_SPECULATION_STATEMENTS_MIN;
}

/* The functions are worth it once they have run statements. */
static struct err *
run_optional(
    struct gw_session *s, struct arena *a, const struct sql_steps *steps)
{
	struct sql_pace *pace = steps->pace;
	bool active = pace->seen && s->nesting.statements + 1 > pace->seen,
	     more;
	uint64_t done = 0;

	pace->seen = s->nesting.statements + 1;
	if (!pace->statements)
		pace->statements = 1;
	if (active && !s->ops.guesses && s->stmt->snapshot &&
	    is_worthwhile(steps, 0))
		TRY(run_batch(s, a, steps, &done, &more));
	pace->rest -= !done && pace->rest;
	return NULL;
}

struct err *
gw_run_steps(void *session, struct arena *a, const struct sql_steps *steps)
{
	struct gw_session *s = gw_session_of(session);
	struct sql_pace *pace = steps->pace;
	bool more = true;

	if (steps->optional)
		return run_optional(s, a, steps);
	for (uint64_t done = 0; more;) {
		uint64_t ran = s->nesting.statements;

		if (!s->ops.guesses && is_worthwhile(steps, done)) {
			TRY(run_batch(s, a, steps, &done, &more));
			continue;
		}
		TRY(steps->run(steps->arg, &more));
		done++;
		ran = s->nesting.statements - ran;
		if (ran || more)
			pace->statements =
			    ran > BATCH_WORK ? BATCH_WORK + 1 : (uint32_t)ran;
		pace->rest -= pace->rest > 0;
	}
	return NULL;
}
