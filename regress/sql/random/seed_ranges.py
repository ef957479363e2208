"""Which seeds of schedules and costs have the features of PostgreSQL 18."""
import os

# Smaller seeds run on every version.
FIRST_OF_18 = 10 ** 10


def first_fresh_seed() -> int:
    """Fresh seeds use all features that the two servers have."""
    return FIRST_OF_18 * (os.environ.get("SKAIDB_POSTGRES_VERSION") == "18")
