"""A photo album. POST /N stores photo N as a file, in PostgreSQL and in Redis, in that order. GET / lists what each has.

Like most apps, it sets no timeouts on its pooled connections. The version "bad" deletes the files and fails.
"""
import time

STARTED = time.time()

import http.server
import json
import os
import pathlib
import random
import sys

import psycopg2.pool
import redis

UPLOADS = pathlib.Path("/uploads")
pool = psycopg2.pool.ThreadedConnectionPool(0, 3, "host=db user=album dbname=postgres sslmode=disable gssencmode=disable")
# Keeps its connections, but starts without the database.
pool.minconn = pool.maxconn
queue = redis.Redis("queue")
pending = set()


def query(statement, *values):
    connection = pool.getconn()
    try:
        connection.autocommit = True
        with connection.cursor() as cursor:
            cursor.execute(statement, values)
            return [row[0] for row in cursor]
    finally:
        pool.putconn(connection)


def content(photo):
    """Odd numbers are videos."""
    return random.Random(photo).randbytes(24 << 20 if photo % 2 else 8192)


def sync(path):
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def store(photo):
    pending.add(photo)
    try:
        file = UPLOADS / f"{photo}.jpg"
        file.write_bytes(content(photo))
        sync(file)
        sync(UPLOADS)
        # A power cut should find a query under way, of which TCP has nothing to retransmit.
        query("INSERT INTO photos SELECT %s FROM pg_sleep(0.5) RETURNING id", photo)
        queue.sadd("photos", photo)
    finally:
        pending.remove(photo)


def describe():
    """Reads the stores against the order of the writes, which continue meanwhile."""
    return {
        "queue": [int(photo) for photo in queue.smembers("photos")],
        "db": query("SELECT id FROM photos"),
        "uploads": [int(file.stem) for file in UPLOADS.glob("*.jpg") if file.read_bytes() == content(int(file.stem))],
        "damage": query("SELECT msg FROM verify_heapam('photos') UNION SELECT bt_index_check('photos_pkey', true)::text EXCEPT SELECT ''"),
        "pending": list(pending),
        "startedMillis": int(1000 * max(STARTED, *query("SELECT date_part('epoch', pg_postmaster_start_time())"))),
    }


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_GET(self):
        self.answer(describe)

    def do_POST(self):
        self.answer(lambda: store(int(self.path[1:])))

    def answer(self, action):
        try:
            status, reason, body = 200, "OK", json.dumps(action()).encode()
        except (OSError, psycopg2.Error, redis.RedisError) as error:
            status, reason, body = 500, ascii(error), b""
        self.send_response_only(status, reason)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)


if os.environ["VERSION"] == "bad":
    for upload in UPLOADS.iterdir():
        upload.unlink()
    sync(UPLOADS)
    sys.exit(1)
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
