#include "storage/txn/journal.h"

#include "base/mutate.h"

/* A journal ends when it has not been wanted for so long. */
#define UNUSED_US 10000000u
/* The bytes of a generation: its share of the node's, within these bounds. */
#define NODE_BYTES     (8u << 20)
#define GENERATION_MIN (16u << 10)
#define GENERATION_MAX (512u << 10)
/* Longer rows and larger entries would push out too many others. */
#define VALUE_MAX  1024u
#define WRITES_MAX 1024u

struct record {
	const struct record *older;
	/* Prepared rows are applied out of the order of their timestamps, so
	 * this is the highest one of this record and all older ones. */
	cl_stamp upto;
	cl_stamp stamp;
	struct cl_write write;
};

struct generation {
	struct arena *arena;
	const struct record *newest;
};

struct st_journal {
	struct arena *arena;
	struct generation young, old;
	cl_stamp floor; /* it has all applied writes above this */
	cl_stamp upto;
	uint64_t until_us;
};

cl_stamp
st_journal_want(struct st_group *g)
{
	ASSERT(st_group_is_leader(g));
	if (!g->journal) {
		struct arena *a = arena_new(g->node->arena, "journal");

		g->journal = NEW(a, struct st_journal);
		g->journal->arena = a;
		g->journal->young.arena = arena_new(a, "writes");
		if (!mutate("journal_from_start"))
			g->journal->floor = g->applied_stamp;
	}
	g->journal->until_us = world_mono_us(g->node->world) + UNUSED_US;
	return g->journal->floor;
}

void
st_journal_drop(struct st_group *g)
{
	if (g->journal)
		arena_free(g->journal->arena);
	g->journal = NULL;
}

/* Notes applied writes, up to that timestamp, whose keys are not known. */
static void
miss(struct st_group *g, cl_stamp upto)
{
	if (g->journal && upto > g->journal->floor)
		g->journal->floor = upto;
}

static bool
is_full(const struct st_group *g)
{
	size_t bytes = arena_bytes(g->journal->young.arena);

	return bytes >= GENERATION_MAX ||
	       (bytes >= GENERATION_MIN &&
		   bytes * g->node->n_leading >= NODE_BYTES);
}

static void
begin_generation(struct st_group *g)
{
	struct st_journal *j = g->journal;

	if (j->old.newest)
		miss(g, j->old.newest->upto);
	arena_free(j->old.arena);
	j->old = j->young;
	j->young = (struct generation){arena_new(j->arena, "writes"), NULL};
}

void
st_journal_add(struct st_group *g, const struct st_entry *e, bool has_writes)
{
	struct st_journal *j = g->journal;

	if (st_entry_is_fence(e->kind) || e->kind == ST_ENTRY_ADOPT)
		st_journal_drop(g);
	else if (!has_writes)
		miss(g, e->stamp);
	else if (j && world_mono_us(g->node->world) > j->until_us)
		st_journal_drop(g);
	if (!g->journal || !has_writes || !e->n_writes)
		return;
	if (e->n_writes > WRITES_MAX) {
		miss(g, e->stamp);
		return;
	}
	if (e->stamp > j->upto)
		j->upto = e->stamp;
	for (uint32_t i = 0; i < e->n_writes; i++) {
		const struct cl_write *w = &e->writes[i];
		struct record *r;

		if (is_full(g))
			begin_generation(g);
		r = NEW(j->young.arena, struct record);
		*r = (struct record){j->young.newest, j->upto, e->stamp,
		    {w->kind, arena_str(j->young.arena, w->key), STR_NONE}};
		if (w->value.len <= VALUE_MAX)
			r->write.value = arena_str(j->young.arena, w->value);
		j->young.newest = r;
	}
}

static bool
visit_from(const struct record *r, cl_stamp since,
    bool (*visit)(void *arg, const struct cl_write *w), void *arg)
{
	for (; r && r->upto > since; r = r->older)
		if (r->stamp > since && !visit(arg, &r->write))
			return false;
	return true;
}

bool
st_journal_each(const struct st_group *g, cl_stamp since,
    bool (*visit)(void *arg, const struct cl_write *w), void *arg)
{
	return visit_from(g->journal->young.newest, since, visit, arg) &&
	       visit_from(g->journal->old.newest, since, visit, arg);
}
