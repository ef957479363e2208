/* The character between the elements in the text of an array. */
#ifndef EXPR_ARRAY_DELIMITER_H
#define EXPR_ARRAY_DELIMITER_H

#include <stdint.h>

char ex_array_delimiter(uint32_t element_type);

#endif
