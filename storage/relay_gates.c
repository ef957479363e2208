#include "storage/relay_gates.h"

#include "base/list.h"
#include "base/mutate.h"
#include "cluster/leases.h"

#define GATES_MAX  256u
#define OPENED_MAX 64u

struct closed_gate {
	struct list link;
	struct arena *arena;
	uint64_t id, expires_us;
	struct cl_relay_letter letter;
};

struct st_relay_gates {
	struct world *world;
	struct arena *arena;
	struct list gates;
	uint32_t n;
	size_t bytes;
	uint64_t opened[OPENED_MAX]; /* the ids of the last ones, as a ring */
	uint32_t n_opened;
};

struct st_relay_gates *
st_relay_gates_new(struct world *w, struct arena *a)
{
	struct st_relay_gates *all = NEW(a, struct st_relay_gates);

	*all = (struct st_relay_gates){.world = w, .arena = a};
	list_init(&all->gates);
	return all;
}

/* Removes the expired gates, and the one with this id. */
static void
remove_gates(struct st_relay_gates *all, uint64_t id)
{
	LIST_FOREACH_SAFE(at, &all->gates)
	{
		struct closed_gate *g =
		    LIST_ENTRY(at, struct closed_gate, link);

		if (g->id != id && world_mono_us(all->world) < g->expires_us)
			continue;
		all->n--;
		all->bytes -= g->letter.body.len;
		list_del(&g->link);
		arena_free(g->arena);
	}
}

static void
add_gate(struct st_relay_gates *all, uint64_t id,
    const struct cl_relay_letter *letter)
{
	struct arena *a = arena_new(all->arena, "gate");
	struct closed_gate *g = NEW(a, struct closed_gate);

	*g = (struct closed_gate){.arena = a,
	    .id = id,
	    .expires_us = world_mono_us(all->world) + CL_GATE_LEASE_US,
	    .letter = *letter};
	g->letter.body = arena_str(a, letter->body);
	list_push(&all->gates, &g->link);
	all->n++;
	all->bytes += letter->body.len;
}

static bool
was_opened(const struct st_relay_gates *all, uint64_t id)
{
	for (uint32_t i = 0; i < OPENED_MAX; i++)
		if (all->opened[i] == id)
			return true;
	return false;
}

/* The letter that opens a gate has no relations. */
static bool
note_gate(struct st_relay_gates *all, const struct cl_users_get *m,
    const struct cl_relay_letter *letter)
{
	if (m->step == CL_GATE_OPEN)
		all->opened[all->n_opened++ % OPENED_MAX] = m->gate;
	else if (m->gate && was_opened(all, m->gate) &&
		 !mutate("opened_gate_closes"))
		return false;
	remove_gates(all, m->gate);
	if (m->gate && m->n_relations && all->n < GATES_MAX &&
	    all->bytes + letter->body.len <= CL_RELAY_BODY_MAX)
		add_gate(all, m->gate, letter);
	return true;
}

bool
st_relay_gates_note(
    struct st_relay_gates *all, const struct cl_relay_letter *letter)
{
	struct arena *a;
	void *msg;
	bool current;

	if (letter->kind != CL_MSG_USERS_GET)
		return true;
	a = arena_new(all->arena, "letter");
	current = cl_msg_decode(a, letter->kind, letter->body, &msg) ||
		  note_gate(all, msg, letter);
	arena_free(a);
	return current;
}

struct cl_relay_letter *
st_relay_gates_list(
    struct st_relay_gates *all, struct arena *a, uint64_t serial, uint32_t *n)
{
	struct cl_relay_letter *out =
	    NEW_N(a, struct cl_relay_letter, all->n + 1);

	remove_gates(all, 0);
	*n = 0;
	LIST_FOREACH(at, &all->gates)
	{
		struct cl_relay_letter *copy = &out[*n];

		*copy = LIST_ENTRY(at, struct closed_gate, link)->letter;
		if (copy->serial > serial)
			break;
		copy->body = arena_str(a, copy->body);
		++*n;
	}
	return out;
}
