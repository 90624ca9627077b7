"""Like scenarios.cjs, for redis-py and Celery."""

import json
import os
import sys

import redis

URL = os.environ["REDIS_URL"]
FINDINGS = json.loads(os.environ.get("FIX", "[]"))
MANY = [f"item:{i}" for i in range(30)]

client = (redis.RedisCluster if "REDIS_CLUSTER_NODES" in os.environ else redis.Redis).from_url(URL)
for name in MANY:
    client.set(name, "v")


def tagged(*names):
    return FINDINGS[0]["hashTag"]["keys"] if FINDINGS else names


def delete():
    assert client.delete(*MANY) == 30


def mget():
    client.mget(*tagged("user:42:name", "user:42:cart"))


def pipeline():
    batch = client.pipeline()
    for key in MANY:
        batch.get(key)
    assert batch.execute() == [b"v"] * 30


def scan_iter():
    assert len(set(client.scan_iter())) == 30


def keys():
    assert len(client.keys(target_nodes="primaries") if FINDINGS else client.keys()) == 30


def lock():
    for key in MANY:
        with client.lock(f"lock:{key}"):
            pass


def rpoplpush():
    client.rpoplpush(*tagged("jobs:todo", "jobs:doing"))


def celery():
    from celery import Celery

    app = Celery(broker=URL)
    app.send_task("mail", retry=False)
    with app.connection() as connection:
        connection.SimpleQueue("celery").get(timeout=10).ack()


globals()[sys.argv[1]]()
