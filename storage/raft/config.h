/* Who belongs to a group.
 *
 * A group begins with the members that the catalog's slot map gives it.  They
 * change one at a time by entries of its own log (Raft's single-server change;
 * Ongaro 4.1), each of which counts from its append: ST_ENTRY_MEMBERS, which
 * move.c proposes.  The slot map lists whoever has a copy, or is to get one.
 *
 * The catalog group's voters are in the catalog itself, as placement 0, and the
 * entry that writes it is the change. */
#ifndef STORAGE_RAFT_CONFIG_H
#define STORAGE_RAFT_CONFIG_H

#include "storage/raft/group.h"

#define ST_CATALOG_VOTERS_MAX 5u

extern const struct st_gid st_catalog_gid;

/* The group was loaded, or entries were cut off: its members, by the catalog
 * and its own log. */
void st_config_load(struct st_group *g);
/* An entry became the newest, or was applied. */
void st_config_appended(struct st_group *g, const struct st_entry *e);
void st_config_applied(struct st_group *g, const struct st_entry *e);
/* Does this member vote: by the newest entry? And may it lead? Also one that
 * the newest entry takes out, until that is committed: nobody else may have a
 * log long enough (Ongaro 4.2.2). */
bool st_config_votes(const struct st_group *g);
/* Does the slot move to that member, by the catalog? */
bool st_config_comes(const struct st_group *g, uint32_t member);
bool st_config_may_lead(const struct st_group *g);
/* It is the only one: it needs nobody's vote. */
bool st_config_alone(const struct st_group *g);
/* Slots have other members by the catalog: who is not listed any more gets no
 * entries from here. */
void st_config_follow(struct st_node *n);

/* At the catalog's leader, which comes first: who is to vote there, those who
 * are to stay and others that are there. False: not now. */
bool st_config_voters(const struct st_group *g, struct st_members *out);

#endif
