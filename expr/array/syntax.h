/* Ids of the functions behind array syntax. The binder calls them directly. */
#ifndef EXPR_ARRAY_SYNTAX_H
#define EXPR_ARRAY_SYNTAX_H

#include <stdint.h>

#define EX_FN_ARRAY       1400010u /* (element or sub-array...) */
#define EX_FN_ELEMENT     1400011u /* (array, subscript...) */
#define EX_FN_SLICE       1400012u /* (array, lower, upper, ...) */
#define EX_FN_SET_ELEMENT 1400013u /* (array, value, subscript...) */
#define EX_FN_SET_SLICE   1400014u /* (array, values, lower, upper, ...) */
/* The same for jsonb, where a subscript is text or int4. */
#define EX_FN_JSONB_ELEMENT     1400015u
#define EX_FN_JSONB_SET_ELEMENT 1400016u

/* Subscripts of arrays are passed as int8, so that this can stand for a bound
 * that is left out. */
#define EX_NO_BOUND INT64_MIN

/* The functions of `array || element` and of &&. */
#define EX_FN_ARRAY_APPEND  378u
#define EX_FN_ARRAY_OVERLAP 2747u

#endif
