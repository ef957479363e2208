/* The order of notifications at one inbox; see README.md. */
#define N 4

byte stamp[N], clock;
byte open, concurrent[N];	/* sets of transactions */
byte held[N], n_held, last, newest;
bool dropped;

active [N] proctype transaction() {
	byte i, at;
	bool unseen;

	if
	:: open = open | 1 << _pid	/* the announcement */
	:: _pid < 2 -> unseen = true	/* the survey missed its worker */
	fi;
	atomic { clock++; stamp[_pid] = clock };
	d_step {
		/* Its notifications arrive. */
#ifndef OVERTAKEN
		dropped = dropped || unseen && stamp[_pid] < newest;
#endif
		newest = (stamp[_pid] > newest -> stamp[_pid] : newest);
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
	:: d_step { !dropped && n_held && FINAL(held[0]) ->
		assert(stamp[held[0]] > last);
		last = stamp[held[0]]; n_held--;
		do :: i < n_held -> held[i] = held[i + 1]; i++ :: else -> break od;
		i = 0 }
	od
}
