"""Claims of a test program: functions whose names read as what they show.

    @claim
    def a_wrong_password_is_refused(): ...

    main()    # runs those whose name contains one of the arguments (default: all)

Each prints "ok NAME" or "FAIL NAME" and why; the last line sums up.
"""
import os
import random
import sys
import time
import traceback

sys.dont_write_bytecode = True
_claims = []


def claim(fn):
    _claims.append(fn)
    return fn


class Failed(Exception):
    pass


class CannotRun(Exception):
    """This machine lacks something that the claim needs."""


def check(cond, *what):
    """Like assert, but says what was seen, and cannot be switched off."""
    if not cond:
        raise Failed(" ".join(str(w) for w in what) or "does not hold")


def equal(got, want, what=""):
    if got != want:
        raise Failed("%s: got %r, want %r" % (what or "differs", got, want))


def wait_for(cond, seconds, what, pause=0.02):
    """Polls until cond() is true, and returns what it said."""
    end = time.monotonic() + seconds
    while True:
        got = cond()
        if got:
            return got
        if time.monotonic() > end:
            raise Failed("not within %s s: %s" % (seconds, what))
        time.sleep(pause)


def _run(step, name):
    """Runs one function of a claim; whether it went through, or None."""
    try:
        if step:
            step()
        return True
    except CannotRun as e:
        print("not run: %s: %s" % (name, e))
        return None
    except Exception as e:
        print("FAIL %s: %s" % (name, e))
        if not isinstance(e, Failed):
            traceback.print_exc(file=sys.stdout)
        return False


def main(before=None, after=None):
    """before() and after() run around each claim; after() also when the claim
    does not hold."""
    wanted = sys.argv[1:] or [""]
    names = [fn.__name__ for fn in _claims]
    passed = failed = skipped = 0
    for word in wanted:
        if not any(word in fn.__name__ for fn in _claims):
            print("FAIL no claim has %r in its name" % word)
            failed += 1
    for fn in _claims:
        name = fn.__name__
        if not any(word == name if word in names else word in name for word in wanted):
            continue
        # A failure can leave a shared cluster broken, so contrib/check gives
        # the remaining claims a new process.
        if failed and os.environ.get("SKAIDB_POSTPONE"):
            print("postponed: " + name)
            continue
        # Only contrib/check --long draws new inputs.
        if os.environ.get("SKAIDB_LONG") != "1":
            random.seed(name + os.environ.get("SKAIDB_SEED", ""))
        begin = time.monotonic()
        holds = _run(before, name)
        if holds:
            holds = _run(fn, name)
            holds = _run(after, name + ", after it") and holds
        if holds:
            passed += 1
            print("ok %s (%.1f s)" % (name, time.monotonic() - begin))
        elif holds is None:
            skipped += 1
        else:
            failed += 1
        sys.stdout.flush()
    print("%d passed, %d failed" % (passed, failed))
    sys.exit(1 if failed or not passed + skipped else 0)
