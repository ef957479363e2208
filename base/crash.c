#include "base/crash.h"

#include <dlfcn.h>
#include <signal.h>
#include <ucontext.h>
#include <unistd.h>

#include "base/guard_int.h"
#include "base/log.h"
#include "base/metrics.h"

#define MESSAGE     "internal error: the evaluation of an expression crashed"
#define STACK_BYTES (128u << 10)
#define NULL_REACH  (64u << 10)
#define STACK_REACH 4096u
/* The crash may have left a lock of the allocator taken. */
#define RECOVERY_SECONDS 10

static const int signals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT};
#define N_SIGNALS (sizeof signals / sizeof *signals)

static struct sigaction previous[N_SIGNALS];
static bool catching;
/* The C library sets it before it aborts over a corrupt heap or stack. */
static void *const *abort_message;

struct err *
crash_error(struct arena *a, int signal_number)
{
	struct err *e = signal_number
			    ? ERR(a, ERRCODE_INTERNAL_ERROR,
				  MESSAGE " with signal %d", signal_number)
			    : ERR(a, ERRCODE_INTERNAL_ERROR, MESSAGE);

	return err_hint(err_because(e, ERR_REASON_CRASH),
	    "This is a bug in skaidb. Please report it, together with the "
	    "statement.");
}

bool
crash_is_error(const struct err *e)
{
	return err_has_reason(e, ERR_REASON_CRASH);
}

#ifdef __x86_64__
#define CODE_POINTER(context) ((uintptr_t)(context)->uc_mcontext.gregs[REG_RIP])
#define STACK_POINTER(context)                                                 \
	((uintptr_t)(context)->uc_mcontext.gregs[REG_RSP])

static bool
is_read(const ucontext_t *context)
{
	enum { WRITE = 2, FETCH = 16 };

	return !(context->uc_mcontext.gregs[REG_ERR] & (WRITE | FETCH));
}
#else
#define CODE_POINTER(context)  ((uintptr_t)(context)->uc_mcontext.pc)
#define STACK_POINTER(context) ((uintptr_t)(context)->uc_mcontext.sp)

/* Not every arm64 system reports the kind of a fault, so this decodes the
 * instruction. One that is not listed counts as a write. */
static bool
is_read(const ucontext_t *context)
{
	static const struct {
		uint32_t mask, bits;
		bool read;
	} kinds[] = {
	    {0x3b200c00, 0x38200000, false}, /* atomic update */
	    {0x2a400000, 0x28400000, true},  /* load of a register or a pair */
	    {0x3ec00000, 0x38800000, true},  /* load that extends the sign */
	    {0xbe400000, 0x0c400000, true},  /* load of vectors */
	    {0xde000000, 0x84000000, true},  /* SVE load */
	};
	uint32_t instruction = *(const uint32_t *)CODE_POINTER(context);

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if ((instruction & kinds[i].mask) == kinds[i].bits)
			return kinds[i].read;
	return false;
}
#endif

/* A read, a null pointer and a stack overflow are harmless. Any other write may
 * have run over other data before it met an unmapped page, and a jump to such a
 * page or a fault in the allocator shows that one has. */
static bool
is_harmless_access(uintptr_t address, const ucontext_t *context)
{
	Dl_info code;

	if (address == CODE_POINTER(context) ||
	    !dladdr((void *)CODE_POINTER(context), &code) ||
	    strstr(code.dli_fname, "libjemalloc"))
		return false;
	return is_read(context) || address < NULL_REACH ||
	       address + STACK_REACH - STACK_POINTER(context) < 2 * STACK_REACH;
}

static bool
is_harmless(const siginfo_t *info, const ucontext_t *context)
{
	if (info->si_code <= 0) /* sent, not caused by an instruction */
		return info->si_code == SI_TKILL && info->si_pid == getpid() &&
		       !(abort_message && *abort_message);
	return info->si_signo == SIGFPE || info->si_signo == SIGILL ||
	       is_harmless_access((uintptr_t)info->si_addr, context);
}

static _Noreturn void
recover(int number)
{
	struct arena *a = guard_error_arena();
	struct guard_frame *region = guard_suspend();
	struct arena *probe;
	struct err *e;

	alarm(RECOVERY_SECONDS);
	probe = arena_new(NULL, "probe");
	(void)NEW_N(probe, char, STACK_BYTES);
	arena_free(probe);
	metric_inc(M_CRASHES_CAUGHT);
	LOG(NULL, LOG_ERROR, "statement", "crash_caught", "signal=%d", number);
	e = crash_error(a, number);
	alarm(0);
	guard_abandon(region, e);
}

static void
on_signal(int number, siginfo_t *info, void *context)
{
	if (guard_state.top && is_harmless(info, context))
		recover(number);
	for (size_t i = 0; i < N_SIGNALS; i++)
		(void)sigaction(signals[i], &previous[i], NULL);
	/* A faulting instruction runs again after the return. */
	if (info->si_code <= 0)
		(void)raise(number);
}

/* Returns false if a sanitizer has given the thread a signal stack already. */
static bool
prepare_thread(void *stack)
{
	sigset_t caught;
	stack_t old;

	sigemptyset(&caught);
	for (size_t i = 0; i < N_SIGNALS; i++)
		sigaddset(&caught, signals[i]);
	pthread_sigmask(SIG_UNBLOCK, &caught, NULL);
	return sigaltstack(NULL, &old) == 0 && old.ss_flags & SS_DISABLE &&
	       sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = STACK_BYTES},
		   NULL) == 0;
}

void
crash_run_thread(void (*fn)(void *arg), void *arg)
{
	struct arena *a = arena_new(NULL, "signal stack");
	bool in_use = catching && prepare_thread(NEW_N(a, char, STACK_BYTES));

	fn(arg);
	if (in_use)
		(void)sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
	arena_free(a);
}

void
crash_catch(void)
{
	static char stack[STACK_BYTES];
	/* The jump out of the handler does not restore the signal mask. */
	struct sigaction action = {.sa_sigaction = on_signal,
	    .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};

	catching = true;
	abort_message = dlsym(RTLD_DEFAULT, "__abort_msg");
	(void)prepare_thread(stack);
	for (size_t i = 0; i < N_SIGNALS; i++)
		(void)sigaction(signals[i], &action, &previous[i]);
}
