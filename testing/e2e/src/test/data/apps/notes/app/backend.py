import contextlib
import os

import psycopg2
import redis

queue = redis.Redis.from_url(os.environ["REDIS_URL"], decode_responses=True, socket_timeout=5)


@contextlib.contextmanager
def transaction():
    with contextlib.closing(psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=5)) as connection:
        with connection, connection.cursor() as cursor:
            yield cursor
