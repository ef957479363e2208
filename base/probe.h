/* Code probes mark rare branches, so that a test can show that it reaches them.
 * A simulator seed that found a bug stops reproducing it when timing changes,
 * and would otherwise pass unnoticed. regress/sim/seeds names each probe. */
#ifndef BASE_PROBE_H
#define BASE_PROBE_H

/* Only the simulator sets it, before a run begins. */
extern void (*probe_observer)(const char *name);

/* `cond` is evaluated only under an observer, so it must have no effects. */
#define CODE_PROBE(name, cond)                                                 \
	do {                                                                   \
		if (probe_observer && (cond))                                  \
			probe_observer(name);                                  \
	} while (0)

#endif
