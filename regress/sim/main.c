/* One simulated run, or a list of what there is:
 *
 *   sim --scenario S --seed N[.T] [--seconds V] [--nodes N] [--gateways G]
 *       [--rf N] [--lease MS] [--no-faults] [--trace]
 *       [--shape | --first-failure]
 *   sim --list
 *
 * The seed N.T is a variation of N: it has the same cluster and kinds of
 * faults, but another timing. N.0 is N.
 *
 * --shape only prints the cluster that the seed chooses. --first-failure ends
 * the process when a check fails. Each code probe that the run reaches is
 * printed once.
 *
 * The exit status is 0 when all claims held, 1 when one did not, 2 for wrong
 * arguments; a failed assertion aborts. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/map.h"
#include "base/mutate.h"
#include "base/probe.h"
#include "regress/sim/drive.h"

static bool only_shape;
static uint64_t variation;
static struct map *probes_reached;

static void
probe_ev(const char *name)
{
	if (map_get(probes_reached, str_c(name)))
		return;
	map_put(probes_reached, str_c(name), probes_reached);
	printf("probe %s\n", name);
}

static int
list(void)
{
	for (int i = 0; scenarios[i]; i++)
		printf("%-14s %s\n", scenarios[i]->name, scenarios[i]->claim);
	return 0;
}

static int
usage(void)
{
	fprintf(stderr,
	    "usage: sim --scenario S --seed N[.T] [--seconds V] [--nodes N]\n"
	    "           [--gateways G] [--rf N] [--lease MS] [--no-faults]\n"
	    "           [--sharding hash|range] [--entry-tables 1]\n"
	    "           [--trace] [--shape | --first-failure] | --list\n");
	return 2;
}

static bool
parse_seed(const char *text, uint64_t *seed)
{
	size_t n = strcspn(text, ".");

	return str_u64(str_of(text, n), seed) &&
	       (!text[n] || str_u64(str_c(text + n + 1), &variation));
}

/* False when they make no sense. */
static bool
parse(int argc, char **argv, struct run_opts *o)
{
	for (int i = 1; i < argc; i++) {
		const char *name = argv[i], *value = argv[i + 1];
		uint64_t n = 0;

		if (strcmp(name, "--trace") == 0) {
			o->trace = stdout;
			continue;
		}
		if (strcmp(name, "--no-faults") == 0) {
			o->no_faults = true;
			continue;
		}
		if (strcmp(name, "--shape") == 0) {
			only_shape = true;
			continue;
		}
		if (strcmp(name, "--first-failure") == 0) {
			run_exits_at_failure = true;
			continue;
		}
		if (!value)
			return false;
		i++;
		if (strcmp(name, "--scenario") == 0) {
			o->scenario = scenario_named(value);
			if (!o->scenario)
				return false;
			continue;
		}
		if (strcmp(name, "--sharding") == 0) {
			o->sharding = value;
			continue;
		}
		if (strcmp(name, "--seed") == 0) {
			if (!parse_seed(value, &o->seed))
				return false;
			continue;
		}
		if (!str_u64(str_c(value), &n))
			return false;
		if (strcmp(name, "--entry-tables") == 0)
			o->entry_tables = n;
		else if (strcmp(name, "--seconds") == 0)
			o->seconds = (uint32_t)n;
		else if (strcmp(name, "--nodes") == 0)
			o->nodes = (uint32_t)n;
		else if (strcmp(name, "--gateways") == 0)
			o->gateways = (uint32_t)n;
		else if (strcmp(name, "--rf") == 0)
			o->replication = (uint32_t)n;
		else if (strcmp(name, "--lease") == 0)
			o->lease_ms = (uint32_t)n;
		else
			return false;
	}
	return o->scenario != NULL;
}

int
main(int argc, char **argv)
{
	struct run_opts o = {.seconds = 60, .lease_ms = UINT32_MAX};
	const char *mutants = getenv("SKAIDB_MUTATE");
	struct run_result out;
	struct run *r;
	bool failed;

	if (argc == 2 && strcmp(argv[1], "--list") == 0)
		return list();
	if (!parse(argc, argv, &o))
		return usage();
	/* Otherwise every call of mutate() searches the environment. */
	mutate_set(mutants ? mutants : "");
	r = run_new(&o);
	if (variation)
		sim_vary_timing(r->sim, variation);
	/* First, for whoever reads the output of an abort. */
	printf("scenario=%s seed=%" PRIu64 " seconds=%u nodes=%u gateways=%u "
	       "rf=%u slots=%u lease_ms=%u tables=%s%s level=%s\n",
	    o.scenario->name, o.seed, o.seconds, r->fleet->conf.nodes,
	    r->fleet->conf.gateways, r->fleet->conf.replication,
	    r->fleet->conf.slots,
	    (unsigned)(r->fleet->conf.leader_lease_us / 1000),
	    r->fleet->conf.ordered ? "ordered" : "hashed",
	    r->fleet->conf.entry_tables ? "_with_entries" : "",
	    r->fleet->conf.level
		? arena_printf(sim_arena(r->sim), "%u", r->fleet->conf.level)
		: "newest");
	fflush(stdout);
	if (only_shape) {
		run_free(r);
		return 0;
	}
	probes_reached = map_new(sim_arena(r->sim));
	probe_observer = probe_ev;
	run_go(r, &out);
	probe_observer = NULL;
	run_print_faults(r, stdout);
	printf("virtual_s=%.1f events=%" PRIu64 " acked=%" PRIu64
	       " unknown=%" PRIu64 " refused=%" PRIu64 " hash=%016" PRIx64 "\n",
	    (double)out.virtual_us / 1e6, out.events, out.acked, out.unknown,
	    out.refused, out.hash);
	failed = out.n_failures > 0;
	if (failed)
		printf("FAILED %u:\n%s", out.n_failures, out.failures);
	else
		printf("ok\n");
	/* A leak checker ends the process without that. */
	fflush(stdout);
	run_free(r);
	return failed;
}
