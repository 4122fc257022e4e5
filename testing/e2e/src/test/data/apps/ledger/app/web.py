import contextlib

import flask
import psycopg2

app = flask.Flask(__name__)


def execute(statement, *values):
    connection = psycopg2.connect("postgresql://ledger:example@database/ledger", connect_timeout=2, tcp_user_timeout=3000)
    with contextlib.closing(connection), connection, connection.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.fetchall() if cursor.description else []


@app.put("/")
def create():
    execute("CREATE TABLE IF NOT EXISTS rows (id bigint PRIMARY KEY)")
    return ""


@app.put("/<int:row>")
def add(row):
    execute("INSERT INTO rows VALUES (%s)", row)
    return ""


@app.get("/")
def show():
    return "\n".join(str(row) for (row,) in execute("SELECT id FROM rows"))
