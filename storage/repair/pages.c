#include "storage/repair/pages.h"

#include "base/log.h"
#include "base/log_text.h"
#include "storage/engine/damage.h"
#include "storage/member/successor.h"
#include "storage/raft/link.h"

#define SCRUBS_PER_CHECK 24u
#define FIRST_CHECK_US   60000000u /* after the start, on average */
#define STEP_US          1000000u

struct step {
	struct engine_damage *engine;
	struct arena *arena; /* a root */
	struct st_page_position at;
	struct err *error;
	const char *obstacle;
};

static bool
found_damage(const struct step *s)
{
	return s->error && err_is(s->error, ERRCODE_DATA_CORRUPTED);
}

static bool
has_more(const struct step *s)
{
	return !s->error && (s->at.file || s->at.offset);
}

static void
check_job(void *arg)
{
	struct step *s = arg;

	s->error = s->engine->check(s->engine, s->arena, &s->at);
	if (found_damage(s))
		s->obstacle = s->engine->obstacle(s->engine, s->arena);
}

static bool
has_quorum_without_this(struct st_node *n, const struct cl_slot_map *map)
{
	uint32_t voters[CL_COPIES_MAX], count = cl_slot_from(map, voters);
	uint32_t alive = 0;

	for (uint32_t i = 0; i < count; i++)
		alive +=
		    voters[i] != n->id.member && st_link_alive(n, voters[i]);
	return alive * 2 > count;
}

static const char *
why_needed(struct st_node *n)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(n->catalog.snap, CL_PLACEMENT, &at))) {
		const struct cl_placement *p = &o->u.placement;

		if (st_placement_needs(p, n->id.member))
			return "it stores tables with fewer than three "
			       "replicas";
		for (uint32_t i = 0; i < p->n_slots; i++)
			if (cl_slot_has(&p->slots[i], n->id.member) &&
			    !has_quorum_without_this(n, &p->slots[i]))
				return "another node is down, so a shard "
				       "would lose its quorum";
	}
	return NULL;
}

static void
log_damage(struct st_node *n, struct arena *a, const struct step *s)
{
	struct buf b;

	buf_init(&b, a);
	log_put_text(&b, "why", str_c(s->error->message), CL_TEXT_MAX);
	if (s->obstacle)
		buf_printf(&b,
		    " hint=\"This node does not rebuild itself: %s.\"",
		    s->obstacle);
	LOG(n->world, LOG_ERROR, "scrub", "damaged", "dir=%s%s", n->conf.dir,
	    buf_cstr(&b));
}

/* Checks the pages at s->at. s->error is allocated in `a`. */
static void
run_step(struct st_node *n, struct arena *a, struct step *s, bool may_rebuild)
{
	struct st_scratch *scratch = st_scratch_new(n, "page check");

	s->engine = n->engine->damage;
	s->arena = scratch->arena;
	fiber_compute(n->world, check_job, s);
	if (s->error)
		s->error = err_copy(a, s->error);
	st_scratch_free(scratch);
	if (!s->error && !has_more(s))
		st_successor_note_damage(n, false);
	if (!found_damage(s))
		return;
	st_successor_note_damage(n, true);
	if (!s->obstacle)
		s->obstacle = why_needed(n);
	log_damage(n, a, s);
	if (may_rebuild && !s->obstacle && n->state == ST_NODE_SERVING)
		s->engine->abandon(s->engine, s->error->message);
}

static struct err *
repair_page(struct st_task_page *p)
{
	const struct cl_pages_check *m = p->arg;
	struct st_request *r = p->request;
	struct cl_pages_checked out = {.position = STR_NONE};
	struct cur c = cur_of(m->position);
	struct step s = {.error = NULL};
	struct buf next;

	if (m->position.len) {
		s.at.file = cur_le32(&c);
		s.at.offset = cur_le64(&c);
	}
	if (!cur_done(&c))
		return ERR(r->arena, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed position of a page check");
	if (r->node->successor)
		run_step(r->node, r->arena, &s, m->rebuild);
	if (found_damage(&s)) {
		out.damage = str_c(s.error->message);
		out.obstacle = str_c(s.obstacle ? s.obstacle : "");
	} else if (s.error) {
		return s.error;
	} else if (has_more(&s)) {
		buf_init(&next, r->arena);
		buf_le32(&next, s.at.file);
		buf_le64(&next, s.at.offset);
		out.position = buf_view(&next);
	}
	st_reply(r, CL_MSG_PAGES_CHECKED, &out);
	return NULL;
}

struct err *
st_pages_serve(struct st_request *r, void *msg)
{
	return st_page_serve(r, msg, repair_page);
}

/* ---- in the background ---- */

struct background {
	struct st_page_position at;
	bool checking, checked_once;
	uint64_t start_us; /* of the next check; 0: not chosen yet */
	uint64_t scrub_us; /* the option by which that time was chosen */
};

static void
survey(struct st_node *n)
{
	if (n->successor)
		(void)st_resident_add(n, ST_FILE_CHECK, 0, false);
}

/* Random pauses keep the nodes from giving up their files at the same time. */
static void
choose_start(struct st_node *n, struct background *b)
{
	uint64_t mean = n->conf.scrub_interval_us * SCRUBS_PER_CHECK;

	if (!b->checked_once && mean > FIRST_CHECK_US)
		mean = FIRST_CHECK_US;
	b->scrub_us = n->conf.scrub_interval_us;
	b->start_us = mean ? world_mono_us(n->world) + mean / 2 +
				 world_random_below(n->world, mean)
			   : WORLD_FOREVER;
}

static enum st_unit_plan
plan(struct st_task_page *p)
{
	struct st_resident *u = p->unit;
	struct background *b = u->state;
	struct st_node *n = p->node;

	if (!b)
		b = u->state = NEW(u->arena, struct background);
	if (!b->checking &&
	    (!b->start_us || b->scrub_us != n->conf.scrub_interval_us))
		choose_start(n, b);
	if (world_mono_us(n->world) < b->start_us) {
		u->wake_us = b->start_us;
		return ST_UNIT_IDLE;
	}
	b->checking = true;
	/* One page a second needs no pause, and must not cause any for jobs. */
	p->urgent = true;
	return ST_UNIT_PAGE;
}

const struct st_resident_def st_pages_units = {"page check", survey, plan};

struct err *
st_pages_page(struct st_task_page *p)
{
	struct background *b = p->unit->state;
	struct step s = {.at = b->at};
	struct st_node *n = p->node;

	run_step(n, p->arena, &s, true);
	if (has_more(&s)) {
		b->at = s.at;
		p->unit->not_before_us = world_mono_us(n->world) + STEP_US;
		return NULL;
	}
	if (s.error && !found_damage(&s))
		LOG(n->world, LOG_WARN, "scrub", "page_check_failed",
		    "why=\"%s\"", s.error->message);
	*b = (struct background){.checked_once = true};
	return NULL;
}
