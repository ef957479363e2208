#include "gateway/builtin.h"

#include "expr/register.h"
#include "gateway/commands/command.h"
#include "gateway/system/relation.h"

#define RELATIONS(x) extern const struct gw_relations gw_relations_##x;
#define FUNCTIONS(x) extern const struct ex_funcs gw_functions_##x;
#include "gateway/builtin.def"
#undef RELATIONS
#undef FUNCTIONS

const struct gw_commands gw_builtin_commands = {
    .run = gw_utility, .columns = gw_utility_columns};

static void
add_functions(const struct ex_funcs *list)
{
	for (size_t i = 0; i < list->n; i++)
		ex_func_register(&list->p[i]);
}

__attribute__((constructor(EX_TYPES_READY))) static void
register_all(void)
{
#define RELATIONS(x) gw_system_add(&gw_relations_##x);
#define FUNCTIONS(x) add_functions(&gw_functions_##x);
#include "gateway/builtin.def"
	gw_system_index();
}
