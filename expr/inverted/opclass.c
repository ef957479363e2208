#include "expr/inverted/opclass.h"

#include "cluster/catalog.h"
#include "expr/extension/extension.h"
#include "expr/inverted/classes.h"

/* Returns 0 for a method whose classes have no terms. */
static enum ex_index_method
method_of(const struct cl_index *x)
{
	return str_eq(x->method, STR("gist"))     ? EX_GIST
	       : str_eq(x->method, STR("gin"))    ? EX_GIN
	       : str_eq(x->method, STR("spgist")) ? EX_SPGIST
	       : str_eq(x->method, STR("brin"))   ? EX_BRIN
						  : 0;
}

const struct ex_opclass *
ex_opclass_of(const struct cl_index *x, uint32_t column)
{
	const struct cl_index_column *c = &x->columns[column];
	enum ex_index_method method = method_of(x);
	uint32_t type = c->type == EX_EARTH ? EX_CUBE : c->type;
	const struct ex_opclass *built_in = ex_built_in_class(x, column);
	const struct ex_extension *e;

	if (built_in)
		return built_in;
	if ((!c->opclass.len && !ex_is_extension_type(type) &&
		!(type == EX_INT4_ARRAY && method == EX_GIST)) ||
	    !method)
		return NULL;
	for (size_t i = 0; (e = ex_extension_at(i)); i++)
		for (size_t k = 0; k < e->n_opclasses; k++) {
			const struct ex_opclass *o = &e->opclasses[k];

			if (o->terms && o->method == method &&
			    (c->opclass.len ? str_eq(c->opclass, str_c(o->name))
					    : o->is_default && o->type == type))
				return o;
		}
	return NULL;
}

bool
ex_index_has_opclass(const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (ex_opclass_of(x, i))
			return true;
	return false;
}
