/* How the binder notes the privileges that a statement requires. */
#ifndef SQL_BIND_PRIVILEGE_H
#define SQL_BIND_PRIVILEGE_H

#include "sql/access/need.h"
#include "sql/bind/bind_int.h"

/* Adds a need for one mention of a relation to those of the statement. */
static inline struct sql_need *
sql_bind_need(
    struct sql_bind *b, enum cl_kind kind, uint32_t id, uint32_t privileges)
{
	struct sql_need *need =
	    sql_need_new(b->arena, b->env->catalog, kind, id);

	need->role = b->definer;
	need->privileges = privileges;
	*(b->last_need ? &b->last_need->next : &b->needs) = need;
	b->last_need = need;
	return need;
}

/* The need of the table that a change with this scope writes to. */
static inline struct sql_need *
sql_target_need(const struct sql_scope *s)
{
	ASSERT(s->query->rels[0]->need);
	return s->query->rels[0]->need;
}

#endif
