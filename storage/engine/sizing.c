#include "storage/engine/sizing.h"

#include <string.h>

#include "base/conf_online.h"
#include "base/cpus.h"
#include "base/memory.h"
#include "cluster/catalog.h"

#define MB             (UINT64_C(1) << 20)
#define CACHE_MIN      (16 * MB)
#define CACHE_UNKNOWN  (64 * MB) /* on a machine that hides its memory */
#define CHECKPOINT_MIN (32 * MB)
#define CHECKPOINT_MAX (256 * MB) /* recovery replays it in some seconds */

#define MANY_THREADS 4

/* Stored values may give the two caches this much of a node's memory. */
#define CACHES_PERCENT 75u
/* An open engine keeps the page sizes that it chose for its first cache. The
 * largest pages still fit into a cache of this size. */
#define SHRUNK_CACHE_MIN (512 * MB)

#define YIELD_MACHINE_DIVISOR 5u

#define SCAN_CACHE_PERCENT 30u
#define SCAN_CACHE_SMALL   (32 * MB)
#define SPARE_SHARE        5u

/* The rest is for the operating system's cache, which holds the compressed
 * pages, for the node's other needs, and for a gateway. */
uint64_t
st_default_cache(uint64_t memory, uint32_t nodes)
{
	uint64_t share = memory / 3 / nodes / MB * MB;

	if (!memory)
		return CACHE_UNKNOWN;
	return share > CACHE_MIN ? share : CACHE_MIN;
}

/* The engine cannot survive a failed allocation, so its cache has to fit into a
 * limited address space too. */
static uint64_t
usable_memory(void)
{
	uint64_t memory = memory_limit(""), mappable = memory_mapping_limit();

	return mappable && mappable < memory ? mappable : memory;
}

static uint64_t
cache_of(const struct conf *c, int64_t set)
{
	return set ? (uint64_t)set
		   : st_default_cache(usable_memory(),
			 (uint32_t)conf_int(c, "storage.nodes_per_machine"));
}

uint64_t
st_conf_cache(const struct conf *c)
{
	return cache_of(c, conf_int(c, "storage.cache"));
}

/* A cache that the operator has set may take most of the memory already. */
uint64_t
st_default_scan_cache(uint64_t cache, uint64_t memory)
{
	uint64_t bytes = cache / 100 * SCAN_CACHE_PERCENT;
	uint64_t room = memory > cache ? (memory - cache) / SPARE_SHARE : 0;

	if (room < SCAN_CACHE_SMALL)
		room = SCAN_CACHE_SMALL;
	return bytes < room ? bytes : room;
}

uint64_t
st_conf_scan_cache(const struct conf *c)
{
	int64_t percent = conf_int(c, "storage.scan_cache_percent");
	uint64_t nodes = (uint64_t)conf_int(c, "storage.nodes_per_machine");

	return percent < 0 ? st_default_scan_cache(
				 st_conf_cache(c), usable_memory() / nodes)
			   : st_conf_cache(c) / 100 * (uint64_t)percent;
}

/* With one thread, a long scan would hold up the applies. */
int
st_default_threads(uint32_t cpus, uint32_t nodes)
{
	uint32_t share = cpus / nodes;

	if (share < 2)
		return 2;
	return share < ST_THREADS_MAX ? (int)share : ST_THREADS_MAX;
}

/* Together the nodes take at most a fifth of the machine. */
uint32_t
st_default_yield_divisor(uint32_t cpus, uint32_t nodes)
{
	uint32_t shared = (YIELD_MACHINE_DIVISOR * nodes + cpus - 1) / cpus;

	return shared > ST_YIELD_DIVISOR ? shared : ST_YIELD_DIVISOR;
}

int
st_conf_threads(const struct conf *c)
{
	int set = (int)conf_int(c, "storage.threads");

	return set >= 0
		   ? set
		   : st_default_threads(cpus_available(),
			 (uint32_t)conf_int(c, "storage.nodes_per_machine"));
}

/* With few processors, switching between threads costs more than it gains. */
unsigned
st_conf_network_threads(const struct conf *c)
{
	unsigned set = (unsigned)conf_int(c, "storage.network_threads");
	int threads = st_conf_threads(c);

	if (set)
		return set;
	return threads >= MANY_THREADS ? (unsigned)threads : 1;
}

/* A checkpoint writes every changed page, so a larger cache needs rarer ones.
 * The log takes no more than a quarter of the default disk reserve. */
uint64_t
st_default_checkpoint_log(uint64_t cache, uint64_t disk)
{
	uint64_t bytes = cache / 4 < disk / 80 ? cache / 4 : disk / 80;

	if (bytes < CHECKPOINT_MIN)
		return CHECKPOINT_MIN;
	return bytes < CHECKPOINT_MAX ? bytes / MB * MB : CHECKPOINT_MAX;
}

const char *
st_compression_mode(const struct conf *c, uint32_t level)
{
	const char *mode = conf_text(c, "storage.compression");

	if (level < CL_FEATURE_COMPRESSION && strcmp(mode, "auto") == 0)
		return "off";
	return mode;
}

/* ---- values that change later ---- */

static struct err *
check_memory(
    struct arena *a, const struct conf *c, uint64_t cache, int64_t percent)
{
	uint64_t nodes = (uint64_t)conf_int(c, "storage.nodes_per_machine");
	uint64_t most = usable_memory() / nodes / 100 * CACHES_PERCENT;
	uint64_t need =
	    cache + (percent > 0 ? cache / 100 * (uint64_t)percent : 0);

	if (!most || need <= most)
		return NULL;
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "the caches would take %llu MB, and this node has room for %llu MB",
	    (unsigned long long)(need / MB), (unsigned long long)(most / MB));
}

static struct err *
check_cache(struct arena *a, const struct conf *c, struct conf_candidate *x)
{
	uint64_t cache = cache_of(c, x->number);

	x->needs_restart |=
	    cache < SHRUNK_CACHE_MIN && cache < cache_of(c, x->initial);
	if (!x->stored || !x->number)
		return NULL;
	return check_memory(
	    a, c, cache, conf_int(c, "storage.scan_cache_percent"));
}

struct err *
st_sizing_check(struct arena *a, const struct conf *c, struct conf_candidate *x)
{
	int64_t most = 2 * (int64_t)cpus_available();

	if (strcmp(x->name, "storage.cache") == 0)
		return check_cache(a, c, x);
	if (!x->stored)
		return NULL;
	if (strcmp(x->name, "storage.scan_cache_percent") == 0 && x->number > 0)
		return check_memory(a, c, st_conf_cache(c), x->number);
	if (most < MANY_THREADS)
		most = MANY_THREADS;
	if ((strcmp(x->name, "storage.threads") == 0 ||
		strcmp(x->name, "storage.network_threads") == 0) &&
	    x->number > most)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "this node has processors for at most %lld threads",
		    (long long)most);
	return NULL;
}
