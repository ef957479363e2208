#include "regress/sim/damaged_disk.h"

#define SWAP_US 2000000u

static struct damaged_disk *
disk_of(struct engine_damage *e)
{
	return CONTAINER(e, struct damaged_disk, engine);
}

static struct err *
op_record(struct engine_damage *e, struct arena *a, struct str membership)
{
	struct damaged_disk *d = disk_of(e);
	struct arena *lasting = sim_arena(d->node->fleet->sim);

	(void)a;
	if (!d->runs_predecessor)
		ASSERT(
		    st_membership_get(arena_str(lasting, membership), &d->own));
	return NULL;
}

static struct err *
op_discard(struct engine_damage *e, struct arena *a)
{
	struct damaged_disk *d = disk_of(e);

	(void)a;
	d->other = NULL;
	d->predecessor.member = 0;
	d->discards++;
	return NULL;
}

static struct err *
op_save_row(
    struct engine_damage *e, struct arena *a, struct str key, struct str value)
{
	const struct fleet_node *n = disk_of(e)->node;

	(void)a;
	sim_trace(n->fleet->sim, sim_host_name(n->host),
	    "saved a misplaced row of %zu bytes", key.len + value.len);
	return NULL;
}

static struct err *
op_check(struct engine_damage *e, struct arena *a, struct st_page_position *at)
{
	if (at->offset && disk_of(e)->bad_page)
		return ERR(a, ERRCODE_DATA_CORRUPTED, "a page is damaged");
	at->offset = !at->offset;
	return NULL;
}

static const char *
op_obstacle(struct engine_damage *e, struct arena *a)
{
	const struct damaged_disk *d = disk_of(e);

	(void)a;
	return st_membership_obstacle(&d->own, d->other != NULL,
	    sim_wall_us(d->node->fleet->sim) / 1000000);
}

static void
op_abandon(struct engine_damage *e, const char *what)
{
	struct damaged_disk *d = disk_of(e);
	const char *obstacle = op_obstacle(e, NULL);

	sim_trace(d->node->fleet->sim, sim_host_name(d->node->host), "%s: %s",
	    what, obstacle ? obstacle : "the files are set aside");
	d->condemned = !obstacle;
	fleet_crash_node(d->node, false, 0);
}

void
damaged_disk_hit(struct fleet_node *n)
{
	op_abandon(&n->damage->engine, "read a damaged page");
}

static void
swap_disks(struct damaged_disk *d)
{
	struct engine_mem_disk *used = d->node->disk.disk;

	d->node->disk.disk = d->other;
	d->other = used;
}

void
damaged_disk_boot(struct fleet_node *n)
{
	struct arena *a = sim_arena(n->fleet->sim);
	struct damaged_disk *d;

	if (!n->damage)
		n->damage = NEW(a, struct damaged_disk);
	d = n->damage;
	d->node = n;
	if (d->condemned) {
		d->discards += d->other != NULL;
		d->other = engine_mem_disk_new(a);
		swap_disks(d);
		d->predecessor = d->own;
		d->own.member = 0;
		d->condemned = d->bad_page = false;
	}
	if (d->other && d->boot_predecessor != d->runs_predecessor) {
		swap_disks(d);
		d->runs_predecessor = d->boot_predecessor;
		/* Leaders must notice the end of one member before the other
		 * appears. A quorum might otherwise come to need both, and a
		 * simulated host has no second process. */
		n->disk.stall_until = sim_now(n->fleet->sim) + SWAP_US;
	}
	d->engine = (struct engine_damage){.record = op_record,
	    .is_set_aside = d->runs_predecessor,
	    .discard = op_discard,
	    .save_row = op_save_row,
	    .check = op_check,
	    .obstacle = op_obstacle,
	    .abandon = op_abandon};
	if (d->runs_predecessor)
		return;
	d->engine.own = d->own;
	d->engine.predecessor = d->predecessor;
}
