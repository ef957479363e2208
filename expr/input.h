/* Input for a column, field or domain that has a type modifier. */
#ifndef EXPR_INPUT_H
#define EXPR_INPUT_H

#include "expr/type.h"

/* The modifier for ex_in. That of an interval decides what its text means. Any
 * other is applied afterwards, because input would truncate a long value. */
int32_t ex_input_typmod(uint32_t type, int32_t typmod);
/* Applies a modifier, which may be -1, as an assignment does. */
struct err *ex_assign_typmod(struct arena *a, int32_t typmod, struct val *v);
/* ex_in with both steps. */
struct err *ex_in_assigned(struct arena *a, const struct ex_env *env,
    uint32_t type, int32_t typmod, struct str text, struct val *out);

/* Whether the running routine, or else the session, keeps the rules from before
 * CL_FEATURE_EXACT_TYPES. Indexes may hold that routine's results. Nodes cannot
 * tell, so no immutable built-in may depend on this. `env` may be NULL. */
bool ex_has_former_rules(const struct ex_env *env);

/* Which intervals a caller reads without their modifier under those rules. */
enum ex_former_input { EX_FORMER_ARRAYS, EX_FORMER_ALL };
/* ex_in_assigned for a field of a row. */
struct ex_field;
struct err *ex_in_field(struct arena *a, const struct ex_env *env,
    const struct ex_field *f, enum ex_former_input former, struct str text,
    struct val *out);

/* The warning for a precision above 6 of a time, timestamp or interval, which
 * becomes 6. NULL for any other precision or type. */
struct err *ex_precision_warning(
    struct arena *a, uint32_t type, int32_t precision);

#endif
