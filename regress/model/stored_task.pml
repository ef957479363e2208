/* Three gateways run one stored task, in terms 1 to 3; see README.md. Each may
 * pause anywhere, and a successor may start at any time. */

#ifndef BACKUP
#define BACKUP 0
#endif
#define ME (_pid + 1)

byte record = 1;	/* its term; 0: removed */
bool failed, succeeded;	/* what a statement has reported */

inline claim() {
	atomic { ME == 1 || record == ME - 1 -> record = (ME == 1 -> record : ME) }
}

inline remove(ok) {
	atomic {
#ifdef ANY_TERM
		ok = record != 0;
#else
		ok = record == ME;
#endif
		record = (ok -> 0 : record)
	}
}

#if BACKUP
/* A set of files has one bit for each term. */
byte files, manifest;
byte term = 1, listed;	/* PROGRESS; with a file it is the last checkpoint */

active [3] proctype gateway() {
	byte own;
	bool in_doubt, ok;

end:	claim();
	atomic {
		if
		:: ME > 1 && term && term < ME -> term = ME; own = listed
		:: ME == 1
		:: else -> goto out
		fi
	}
#ifndef NO_DOUBT
	in_doubt = own != 0;
#endif
	if
	:: !own ->
		own = 1 << _pid;
		files = files | own;
		atomic {
			if
#ifdef UNCONDITIONAL
			:: term = ME; listed = own
#else
			:: term == ME -> listed = own
#endif
			:: goto failure
			fi
		}
	:: else
	fi;
	if
	:: files = files & own;
		atomic { manifest = (manifest -> manifest : own); succeeded = true }
		remove(ok);
		term = 0;
		goto out
	:: skip
	fi;
failure:
#if BACKUP == 1
	remove(ok);
#elif defined(UNWITHDRAWN)
	ok = true;
#else
	/* A service has no record, and withdraws the checkpoint instead. */
	atomic { ok = term == ME; term = (ok -> 0 : term) }
#endif
	if
	:: ok && !in_doubt -> failed = true; files = 0; term = 0
	:: else
	fi;
out:	assert(!succeeded || (!failed && (files & manifest)))
}
#else
byte holder = 1;	/* of the transaction; 0: it has ended */
byte version;		/* of the copy's schema */
bool row, committed, deleted;

active [3] proctype gateway() {
	byte seen;
	bool ok;

end:	claim();
	atomic {
		if
		:: ME > 1 && holder && record == ME -> holder = ME; seen = version
		:: ME == 1
		:: else -> goto out
		fi
	}
	atomic { row = row || seen == version }
#ifndef UNFENCED
	atomic { version = version + (ME > 1 && holder == ME) }
#endif
	if
	:: atomic { holder == ME -> assert(row); holder = 0; committed = true }
		atomic { row = false; deleted = true }	/* by a client */
	:: remove(ok);
		failed = failed || (ok && !committed);
		atomic { holder = (holder == ME && !record -> 0 : holder) }
	fi;
out:	assert(!(failed && committed) && !(deleted && row))
}
#endif
