/* For a file in which several types share their input functions. */
#ifndef EXPR_SCALAR_READERS_H
#define EXPR_SCALAR_READERS_H

#include "expr/type_impl.h"

/* Defines <name>_in and <name>_recv, which pass the type to the file's
 * read_text() and read_wire() and then apply the type modifier, if any. */
#define EX_READERS(name, type)                                                 \
	static struct err *name##_in(struct arena *a,                          \
	    const struct ex_env *env, struct str text, int32_t typmod,         \
	    struct val *out)                                                   \
	{                                                                      \
		(void)env;                                                     \
		TRY(read_text(a, type, text, out));                            \
		return ex_read_typmod(a, typmod, true, out);                   \
	}                                                                      \
	static struct err *name##_recv(struct arena *a, struct str bytes,      \
	    int32_t typmod, struct val *out)                                   \
	{                                                                      \
		TRY(read_wire(a, type, bytes, out));                           \
		return ex_read_typmod(a, typmod, false, out);                  \
	}

static inline struct err *
ex_read_typmod(struct arena *a, int32_t typmod, bool is_explicit, struct val *v)
{
	const struct ex_type *t = ex_type(v->type);

	if (typmod < 0 || !t->apply_typmod)
		return NULL;
	return t->apply_typmod(a, *v, typmod, is_explicit, v);
}

#endif
