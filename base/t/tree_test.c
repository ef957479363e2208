#include "base/tree.h"

#include "base/arena.h"
#include "base/world_real.h"
#include "regress/lib/cu.h"

#define KEYS   5000u /* enough for three levels */
#define COPIES 4u

/* A tree, and the version that each key should have; 0: absent. */
struct copy {
	struct tree *tree;
	uint64_t versions[KEYS];
};

static _Atomic size_t live_items;

static void
release(struct tree_item *item)
{
	live_items--;
	free(item);
}

static void
change(struct copy *c, uint64_t key, uint64_t version)
{
	struct tree_item *item;

	c->versions[key] = version;
	if (!version) {
		tree_remove(&c->tree, key);
		return;
	}
	item = malloc(sizeof *item);
	MUST(item);
	*item = (struct tree_item){.version = version, .release = release};
	live_items++;
	tree_put(&c->tree, key, item);
}

static void
verify(const struct copy *c, uint64_t since)
{
	uint64_t next = 0;
	size_t count = 0;

	for (uint64_t key = 0; key < KEYS; key++) {
		const struct tree_item *item = tree_get(c->tree, key);

		MUST((item ? item->version : 0) == c->versions[key]);
		MUST(tree_count_below(c->tree, key) == count);
		count += item != NULL;
		if (item && item->version >= since)
			MUST(tree_next(c->tree, &next, since) == item &&
			     next++ == key);
	}
	CHECK(!tree_next(c->tree, &next, since));
	CHECK(tree_count(c->tree) == count);
}

static void
verify_unshared(const struct tree *t, const struct tree *other)
{
	uint64_t next = 0;

	for (uint64_t key = 0; key < KEYS; key++) {
		const struct tree_item *item = tree_get(t, key);

		if (item && item != tree_get(other, key))
			MUST(tree_next_unshared(t, other, &next) == item &&
			     next++ == key);
	}
	CHECK(!tree_next_unshared(t, other, &next));
}

static void
copies_change_independently(void)
{
	static struct copy copies[COPIES];
	unsigned seed = (unsigned)cu_seed();

	for (uint64_t round = 1; round <= 60; round++) {
		struct copy *to = &copies[round % COPIES];
		struct tree *old = to->tree;
		uint64_t key = rand_r(&seed), step = round % 2 ? 1 : 977;
		bool removes = rand_r(&seed) % 3 == 0;

		*to =
		    copies[(round + 1 + rand_r(&seed) % (COPIES - 1)) % COPIES];
		to->tree = tree_copy(to->tree);
		tree_free(old);
		for (unsigned n = rand_r(&seed) % (KEYS + KEYS / 4); n; n--)
			change(to, (key += step) % KEYS, removes ? 0 : round);
		for (unsigned i = 0; i < COPIES; i++) {
			verify(&copies[i], rand_r(&seed) % (round + 1));
			verify_unshared(copies[i].tree, to->tree);
			verify_unshared(to->tree, copies[i].tree);
		}
	}
	for (unsigned i = 0; i < COPIES; i++)
		tree_free(copies[i].tree);
	CHECK(live_items == 0);
}

static void
a_change_copies_one_leaf(void)
{
	static struct copy c;
	struct tree *before;
	size_t in_two_leaves = 0;

	for (uint64_t key = 0; key < KEYS; key++)
		change(&c, key, 1);
	before = tree_copy(c.tree);
	change(&c, KEYS / 2, 2);
	for (uint64_t key = 0; key < KEYS; key++) {
		const struct tree_item *item = tree_get(before, key);

		in_two_leaves += item && item->refs > 1;
	}
	CHECK(in_two_leaves > 0 && in_two_leaves < 48);
	tree_free(before);
	tree_free(c.tree);
	CHECK(live_items == 0);
}

static void
churn(void *arg)
{
	struct copy *c = arg;

	for (uint64_t round = 2; round < 20000; round++) {
		struct tree *before = tree_copy(c->tree);

		change(c, round * 977 % KEYS, round % 3 ? round : 0);
		tree_free(before);
	}
}

static void
threads_change_their_own_copies(void)
{
	static struct copy copies[COPIES];
	void *threads[COPIES];

	for (uint64_t key = 0; key < KEYS; key++)
		change(&copies[0], key, 1);
	for (unsigned i = 1; i < COPIES; i++) {
		copies[i] = copies[0];
		copies[i].tree = tree_copy(copies[0].tree);
	}
	for (unsigned i = 0; i < COPIES; i++)
		world_real_thread("churn", churn, &copies[i], &threads[i]);
	for (unsigned i = 0; i < COPIES; i++)
		world_real_join(threads[i]);
	for (unsigned i = 0; i < COPIES; i++) {
		verify(&copies[i], 0);
		tree_free(copies[i].tree);
	}
	CHECK(live_items == 0);
}

CU_MAIN("tree", {"copies_change_independently", copies_change_independently},
    {"threads_change_their_own_copies", threads_change_their_own_copies},
    {"a_change_copies_one_leaf", a_change_copies_one_leaf})
