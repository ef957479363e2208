/* The build zeroes all local variables. NOT_ZEROED exempts a large one in a
 * function that runs for each row, and that writes it before reading it. */
#ifndef BASE_NOT_ZEROED_H
#define BASE_NOT_ZEROED_H

#if defined(__has_attribute)
#if __has_attribute(uninitialized)
#define NOT_ZEROED __attribute__((uninitialized))
#endif
#endif
#ifndef NOT_ZEROED
#define NOT_ZEROED
#endif

#endif
