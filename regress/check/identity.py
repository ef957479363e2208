"""What a result is valid for: the files of the tree, and the settings of the run."""
import hashlib
import os
import re
import subprocess
from pathlib import Path

from tests import TOP

# The servers read every SKAIDB_ variable, and libpq every PG variable.
SETTING = re.compile(r"SKAIDB_\w+|PG[A-Z]+|\w+SAN_OPTIONS|LD_PRELOAD|(CPP|LD)FLAGS|"
                     r"SEED|(STREAM|MIGRATION)_\w+|ENTRY_TABLES|CLIENTS_ORACLE|SHAPES")
# These name places, or are set by the runner itself.
NEUTRAL = re.compile(r"SKAIDB_(BUILD|BUILT|CACHE|CC_WRAPPER|FIRST_PORT|FULL|LINT_LINES|"
                     r"LONG|POSTPONE|PROGRESS|RESULTS)")


def git(*arguments: str) -> str:
    return os.fsdecode(subprocess.check_output(["git", *arguments], cwd=TOP))


def settings(depth: str) -> dict[str, str]:
    """The variables that make the tests differ from those of a plain run."""
    usual = {"SKAIDB_VARIANT": "ci", "SKAIDB_QUICK": str(int(depth == "quick"))}
    return {name: value for name, value in sorted(os.environ.items())
            if SETTING.fullmatch(name) and not NEUTRAL.fullmatch(name) and
            usual.get(name) != value}


def files() -> list[str]:
    """Tests also read the documents, so only what git ignores is left out."""
    listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    return sorted(set(listed.split("\0")) - {""})


def digest(name: str) -> str:
    path = Path(TOP, name)
    if path.is_symlink():
        return "link " + os.readlink(path)
    if not path.is_file():
        return ""
    executable = bool(path.stat().st_mode & 0o100)
    return f"{executable} {hashlib.sha256(path.read_bytes()).hexdigest()}"


def change_time(name: str) -> int:
    try:
        return os.lstat(f"{TOP}/{name}").st_ctime_ns
    except OSError:
        return 0


class Identity:
    """Clones of one commit have equal hashes. A tree without git has no hash."""

    def __init__(self, check: str, depth: str) -> None:
        self.check, self.settings = check, settings(depth)
        self.commit, self.hash = "unknown", ""
        self.edits: list[str] = []
        self.times: dict[str, int] = {}
        # A tarball that is unpacked inside a checkout has no history of its own.
        if not (TOP / ".git").exists():
            return
        try:
            self.commit = git("rev-parse", "HEAD").strip()
        except (FileNotFoundError, subprocess.CalledProcessError):
            return  # git is not installed, or does not accept this repository
        self.edits = [line[3:] for line in git(
            "status", "--porcelain", "--untracked-files=normal").splitlines()]
        self.times = {name: change_time(name) for name in files()}
        self.digests = {name: found for name in self.times if (found := digest(name))}
        everything = ascii((check, self.settings, self.digests))
        self.hash = hashlib.sha256(everything.encode()).hexdigest()[:16]

    def edited_since(self) -> list[str]:
        """The files that no longer have the contents that the hash stands for."""
        return [name for name, time in self.times.items() if change_time(name) != time
                and digest(name) != self.digests.get(name, "")]
