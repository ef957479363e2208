/* Routines, triggers, policies and rules as bytes; README.md has the layout. */
#include "cluster/catalog_codec.h"

#define ARG_MIN 4 /* bytes */

/* ---- routines ---- */

void
cl_routine_sign(struct arena *a, struct cl_routine *r)
{
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, r->name);
	buf_u8(&b, 0);
	for (uint32_t i = 0; i < r->n_args; i++)
		if (cl_arg_is_input(&r->args[i]))
			buf_varint(&b, r->args[i].type);
	r->signature = buf_view(&b);
}

void
cl_routine_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_routine *f = &o->u.routine;

	ASSERT(f->n_args <= CL_ROUTINE_ARGS_MAX);
	buf_varint(b, f->schema);
	buf_varint(b, f->owner);
	buf_lenstr(b, f->name);
	buf_varint(b, f->form);
	buf_varint(b, f->language);
	buf_varint(b, f->volatility);
	buf_varint(b, f->n_args);
	for (uint32_t i = 0; i < f->n_args; i++) {
		const struct cl_routine_arg *arg = &f->args[i];

		buf_lenstr(b, arg->name);
		buf_varint(b, arg->type);
		buf_varint(b, arg->mode);
		buf_varint(b, arg->default_value != NULL);
		if (arg->default_value)
			cl_stored_put(b, arg->default_value);
	}
	buf_varint(b, f->returns);
	cl_stored_put(b, &f->body);
}

static void
read_arg(struct reader *r, struct cl_routine_arg *arg)
{
	arg->name = cur_lenstr(&r->c);
	arg->type = read_u32(r);
	arg->mode = (enum cl_arg_mode)read_letter(r, "iobvt");
	if (read_flags(r, 1)) {
		struct cl_stored_sql *s = NEW(r->arena, struct cl_stored_sql);

		cl_stored_read(r, s);
		arg->default_value = s;
	}
}

void
cl_routine_read(struct reader *r, struct cl_object *o)
{
	struct cl_routine *f = &o->u.routine;
	struct cl_routine_arg *args;

	f->id = o->id;
	f->schema = read_u32(r);
	f->owner = read_u32(r);
	f->name = cur_lenstr(&r->c);
	f->form = (enum cl_routine_form)read_letter(r, "fpa");
	f->language = (enum cl_language)read_letter(r, "sp");
	f->volatility = (enum cl_volatility)read_letter(r, "isv");
	f->n_args = read_count(r, CL_ROUTINE_ARGS_MAX, ARG_MIN);
	f->args = args = NEW_N(r->arena, struct cl_routine_arg, f->n_args);
	for (uint32_t i = 0; i < f->n_args; i++)
		read_arg(r, &args[i]);
	f->returns = read_u32(r);
	cl_stored_read(r, &f->body);
	if (cur_ok(&r->c))
		cl_routine_sign(r->arena, f);
}

/* ---- triggers ---- */

void
cl_trigger_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_trigger *t = &o->u.trigger;

	ASSERT(!(t->type & ~CL_TRIGGER_TYPES));
	ASSERT(t->n_args <= CL_TRIGGER_ARGS_MAX);
	buf_varint(b, t->relation);
	buf_lenstr(b, t->name);
	buf_varint(b, t->routine);
	buf_varint(b, t->type);
	buf_varint(b, t->n_args);
	for (uint32_t i = 0; i < t->n_args; i++)
		buf_lenstr(b, t->args[i]);
}

void
cl_trigger_read(struct reader *r, struct cl_object *o)
{
	struct cl_trigger *t = &o->u.trigger;
	struct str *args;

	t->id = o->id;
	t->relation = read_u32(r);
	t->name = cur_lenstr(&r->c);
	t->routine = read_u32(r);
	t->type = read_flags(r, CL_TRIGGER_TYPES);
	t->n_args = read_count(r, CL_TRIGGER_ARGS_MAX, 1);
	t->args = args = NEW_N(r->arena, struct str, t->n_args);
	for (uint32_t i = 0; i < t->n_args; i++)
		args[i] = cur_lenstr(&r->c);
}

/* ---- policies ---- */

void
cl_policy_put(struct buf *b, const struct cl_object *o)
{
	buf_varint(b, o->u.policy.table);
	buf_lenstr(b, o->u.policy.name);
	buf_varint(b, o->u.policy.command);
}

void
cl_policy_read(struct reader *r, struct cl_object *o)
{
	o->u.policy.id = o->id;
	o->u.policy.table = read_u32(r);
	o->u.policy.name = cur_lenstr(&r->c);
	o->u.policy.command = read_letter(r, "*rawd");
}

/* ---- rules ---- */

#define RULE_INSTEAD     1u
#define RULE_CONDITIONAL 2u
#define RULE_FLAGS       3u

void
cl_rule_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_rule *x = &o->u.rule;

	buf_varint(b, x->relation);
	buf_lenstr(b, x->name);
	buf_varint(b, x->event);
	buf_varint(b, x->enabled ? x->enabled : 'O');
	buf_varint(b, (x->instead ? RULE_INSTEAD : 0) |
			  (x->conditional ? RULE_CONDITIONAL : 0));
	cl_stored_put(b, &x->definition);
}

void
cl_rule_read(struct reader *r, struct cl_object *o)
{
	struct cl_rule *x = &o->u.rule;
	uint32_t flags, enabled;

	x->id = o->id;
	x->relation = read_u32(r);
	x->name = cur_lenstr(&r->c);
	x->event = read_u32(r);
	enabled = read_letter(r, "ODRA");
	x->enabled = enabled == 'O' ? 0 : enabled;
	flags = read_flags(r, RULE_FLAGS);
	x->instead = flags & RULE_INSTEAD;
	x->conditional = flags & RULE_CONDITIONAL;
	cl_stored_read(r, &x->definition);
	r->c.bad |= x->event != CL_TRIGGER_INSERT &&
		    x->event != CL_TRIGGER_UPDATE &&
		    x->event != CL_TRIGGER_DELETE;
}
