"""A schema like that of a web shop: many flat tables with 4 to 16 columns. Each seed gives one schema."""

import random
import sqlite3
from collections import namedtuple

Column = namedtuple("Column", "name sql rust is_indexed")
Table = namedtuple("Table", "name columns")

# The type in SQL, the type in Rust, and how often it occurs.
TYPES = [("INTEGER", "i64", 10), ("TEXT", "String", 10), ("REAL", "f64", 1)]
AREAS = ["content", "member", "order", "product", "sales"]


def tables(count, seed=1):
    """Returns the tables without their column `id`. All other columns are nullable."""
    chance = random.Random(seed)
    made = []
    for number in range(count):
        kinds = chance.choices(TYPES, [weight for *_, weight in TYPES], k=chance.randint(3, 15))
        columns = [Column(f"value{at}", sql, rust, at == 0 and sql == "INTEGER") for at, (sql, rust, _) in enumerate(kinds)]
        made.append(Table(f"{AREAS[number % len(AREAS)]}{number}", columns))
    return made


def create(file, schema):
    """Creates the tables in an SQLite database."""
    database = sqlite3.connect(file)
    for table in schema:
        columns = "".join(f", {column.name} {column.sql}" for column in table.columns)
        database.execute(f"CREATE TABLE {table.name} (id INTEGER PRIMARY KEY AUTOINCREMENT{columns})")
        for column in table.columns:
            if column.is_indexed:
                database.execute(f"CREATE INDEX {table.name}_{column.name} ON {table.name} ({column.name})")
    database.close()
