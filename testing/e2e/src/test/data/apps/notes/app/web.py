import flask

from backend import queue, transaction

app = flask.Flask(__name__)


@app.post("/")
def add():
    queue.rpush("notes", flask.request.form["body"])
    return f"queued {queue.incr('received')}"


@app.get("/")
def show():
    with transaction() as cursor:
        cursor.execute("SELECT body FROM notes ORDER BY id")
        return f"{queue.get('received')}: " + ", ".join(row[0] for row in cursor)
