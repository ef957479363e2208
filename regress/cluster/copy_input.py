"""A file for the COPY of psycopg2."""


class Input:
    """The data of a COPY, from a generator."""

    def __init__(self, pieces):
        self.pieces, self.failure = pieces, None

    def read(self, size):
        try:
            return next(self.pieces, "")
        except Exception as e:
            self.failure = e  # the driver turns it into a cancel
            raise
