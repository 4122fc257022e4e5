#!/usr/bin/env python3
import pathlib

from backend import transaction

with transaction() as cursor:
    for script in sorted(pathlib.Path("migrations").iterdir()):
        cursor.execute("INSERT INTO migrations VALUES (%s) ON CONFLICT DO NOTHING", [script.name])
        if cursor.rowcount:
            cursor.execute(script.read_text())
