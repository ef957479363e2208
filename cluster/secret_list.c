#include "cluster/secret_list.h"

#include "base/filestore_keys.h"
#include "base/tls_trust.h"
#include "base/utf8.h"

#define CLUSTER_KEY "cluster key"
/* A file of authorities can have any length, but the list must fit a letter of
 * the relay. The keys are always listed. */
#define TLS_ITEMS_MAX 1024u

static struct cl_secret *
add(struct cl_secret_list *list, const char *kind, const char *state,
    uint64_t fingerprint)
{
	struct cl_secrets *m = &list->msg;

	m->items = arena_more(
	    list->arena, m->items, m->n_items, &list->cap, sizeof *m->items);
	m->items[m->n_items] = (struct cl_secret){.kind = str_c(kind),
	    .state = str_c(state),
	    .fingerprint = fingerprint};
	return &m->items[m->n_items++];
}

static void
add_backup_keys(struct cl_secret_list *list)
{
	const struct filestore_keys *keys = filestore_loaded_keys();

	for (uint32_t i = 0; keys && i < keys->n; i++) {
		struct cur id =
		    cur_of(str_of(keys->list[i].id, sizeof keys->list[i].id));

		(void)add(list, "backup key", i ? "previous" : "current",
		    cur_be64(&id));
	}
}

static void
add_certificates(struct cl_secret_list *list)
{
	struct tls_items all = tls_process_items(list->arena);

	for (uint32_t i = 0; i < all.n && i < TLS_ITEMS_MAX; i++) {
		const struct tls_item *item = &all.v[i];
		struct cl_secret *s =
		    add(list, item->kind, item->state, item->fingerprint);

		s->subject = utf8_clip(str_c(item->subject), CL_NAME_MAX);
		s->counted = item->counted;
		s->connections = item->connections;
	}
}

void
cl_secret_list_init(struct cl_secret_list *list, struct arena *a,
    const struct cl_keyring *keyring, bool listens)
{
	const struct cl_cluster_keys *keys = cl_keyring_keys(keyring);

	*list = (struct cl_secret_list){.arena = a};
	add(list, CLUSTER_KEY, "current", keys->current->id)->counted = listens;
	if (keys->previous)
		add(list, CLUSTER_KEY, "previous", keys->previous->id)
		    ->counted = listens;
	add_backup_keys(list);
	add_certificates(list);
}

void
cl_secret_list_count(
    struct cl_secret_list *list, const struct cl_cluster_key *key)
{
	struct cl_secret *s = NULL;

	for (uint32_t i = 0; !s && i < list->msg.n_items; i++)
		if (list->msg.items[i].fingerprint == key->id)
			s = &list->msg.items[i];
	if (!s)
		s = add(list, CLUSTER_KEY, "removed", key->id);
	s->counted = true;
	s->connections++;
}
