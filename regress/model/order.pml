/* The order of notifications at one inbox; see README.md. */
#define N 4

byte stamp[N], clock;
byte open, concurrent[N];	/* sets of transactions */
byte held[N], n_held, last;

active [N] proctype transaction() {
	byte i, at;

	open = open | 1 << _pid;	/* the announcement */
	atomic { clock++; stamp[_pid] = clock };
	d_step {
		/* Its notifications arrive. */
		open = open & ~(1 << _pid);
		concurrent[_pid] = open;
		at = n_held;
#ifndef UNSORTED
		i = n_held;
		do
		:: i && concurrent[held[i - 1]] & 1 << _pid ->
			i--;
			at = (stamp[held[i]] > stamp[_pid] -> i : at)
		:: else -> break
		od;
#endif
		i = n_held;
		do :: i > at -> held[i] = held[i - 1]; i-- :: else -> break od;
		held[at] = _pid; n_held++
	}
}

#ifndef NOT_HELD
#define FINAL(t) !(concurrent[t] & open)
#else
#define FINAL(t) true
#endif

active proctype listener() {
	byte i;

end:	do
	:: d_step { n_held && FINAL(held[0]) ->
		assert(stamp[held[0]] == last + 1);
		last++; n_held--;
		do :: i < n_held -> held[i] = held[i + 1]; i++ :: else -> break od;
		i = 0 }
	od
}
