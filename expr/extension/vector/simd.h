/* Vector instructions for distances and codes.
 *
 * A kernel is written once over eight lanes, and compiled for SSE2 and
 * AVX2, or for arm64. Each lane does the same IEEE 754 operations in all, and
 * no multiplication is fused with an addition. So all machines get the same
 * bits, which replicas and indexes depend on. */
#ifndef EXPR_EXTENSION_VECTOR_SIMD_H
#define EXPR_EXTENSION_VECTOR_SIMD_H

#include <stdbool.h>
#include <stdint.h>

#define EX_LANES 8u
typedef float ex_floats __attribute__((vector_size(32)));
typedef int32_t ex_ints __attribute__((vector_size(32)));
typedef uint16_t ex_shorts __attribute__((vector_size(16)));

/* Lanes are passed by pointer, because their calling convention depends on the
 * instruction set. */
#ifdef __OPTIMIZE__
#define EX_KERNEL static inline __attribute__((always_inline))
#else
#define EX_KERNEL static inline /* inlining would make huge stack frames */
#endif

/* EX_FASTEST chooses between a function and its variant with intrinsics. */
#ifdef __x86_64__
#define EX_AVX2              __attribute__((target("avx2")))
#define EX_FASTEST(function) (ex_has_avx2 ? function##_avx2 : (function))
#else
#define EX_AVX2
#define EX_FASTEST(function) (function)
#endif

/* The rows and the codes of the scan cache follow each other, but the processor
 * does not prefetch across pages. The address need not be valid. */
EX_KERNEL void
ex_prefetch_next_page(const void *p)
{
	__builtin_prefetch((const void *)((uintptr_t)p + 4096));
}

/* Set before main. Tests clear it, to compare the two forms of a kernel. */
extern bool ex_has_avx2;

#endif
