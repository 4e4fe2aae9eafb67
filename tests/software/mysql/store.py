"""Orders in an InnoDB table."""

import os

import pymysql


def query(statement: str, *values: str) -> list[str]:
    settings = {"user": "ledger", "database": "shop", "autocommit": True, "read_timeout": 5, "ssl_disabled": True}
    with pymysql.connect(host=os.environ["SERVER"], **settings) as connection, connection.cursor() as cursor:
        cursor.execute(statement, values)
        return [row[0] for row in cursor]


def book(order: str) -> None:
    query("replace into booked values (%s)", order)


def booked() -> list[str]:
    return query("select id from booked")
