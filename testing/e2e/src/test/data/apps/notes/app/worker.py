from backend import queue, transaction

while True:
    if job := queue.blpop("notes", timeout=1):
        with transaction() as cursor:
            cursor.execute("INSERT INTO notes (body) VALUES (%s)", [job[1].upper()])
