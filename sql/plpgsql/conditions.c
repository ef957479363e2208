/* Error conditions by name and by class. */
#include "sql/plpgsql/program.h"

/* A few names stand for two codes; RAISE uses the first. */
static const struct {
	const char *name;
	char sqlstate[6];
} conditions[] = {
#define CONDITION(name, sqlstate) {name, sqlstate},
#include "sql/plpgsql/conditions.def"
#undef CONDITION
};
#define N_CONDITIONS (sizeof conditions / sizeof *conditions)

bool
sql_pl_is_sqlstate(const char *text)
{
	return strlen(text) == 5 &&
	       strspn(text, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == 5;
}

struct err *
sql_pl_condition(struct arena *a, const char *condition, const char **sqlstate)
{
	*sqlstate = condition;
	if (sql_pl_is_sqlstate(condition))
		return NULL;
	for (size_t i = 0; i < N_CONDITIONS; i++) {
		if (strcmp(conditions[i].name, condition) == 0) {
			*sqlstate = conditions[i].sqlstate;
			return NULL;
		}
	}
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "unrecognized exception condition \"%s\"", condition);
}

/* A code that ends in 000 stands for its whole class. */
static bool
covers(const char *code, const char *sqlstate)
{
	return strncmp(code, sqlstate, strcmp(code + 2, "000") ? 5 : 2) == 0;
}

bool
sql_pl_catches(const char *condition, const char *sqlstate)
{
	if (strcmp(condition, "others") == 0)
		return !sql_pl_catches("query_canceled", sqlstate) &&
		       !sql_pl_catches("assert_failure", sqlstate);
	if (sql_pl_is_sqlstate(condition))
		return covers(condition, sqlstate);
	for (size_t i = 0; i < N_CONDITIONS; i++)
		if (strcmp(conditions[i].name, condition) == 0 &&
		    covers(conditions[i].sqlstate, sqlstate))
			return true;
	return false;
}
