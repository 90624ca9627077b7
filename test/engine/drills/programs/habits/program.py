"""The same as program.mjs, with redis-py."""

import contextlib
import itertools
import os
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis
from redis.backoff import NoBackoff
from redis.cluster import ClusterNode, RedisCluster
from redis.retry import Retry
from redis.sentinel import Sentinel

# add-advice.ts fills this in.
ADVISED = dict()

name, habit = sys.argv[1:3]
units, jobs = name + ":{b}", name + ":{b}:jobs"
counter = itertools.count(1)
stream, group = units + ":events", "first"
kept = None


def addresses(variable):
    return [("127.0.0.1", int(one.split(":")[1])) for one in os.environ[variable].split(",")]


def log(result, detail="-", ago=0):
    os.write(1, f"{int((time.time() - ago) * 1000)} {result} {detail}\n".encode())


def connect():
    timeout = None if habit == "consumer-hangs" else 2
    options = {"socket_timeout": timeout, "retry": Retry(NoBackoff(), 0), **ADVISED}
    if habit != "named-once":
        options["client_name"] = name
    if "REDIS_CLUSTER_NODES" in os.environ:
        return RedisCluster(startup_nodes=[ClusterNode(*one) for one in addresses("REDIS_CLUSTER_NODES")], **options)
    sentinels, master_name = addresses("REDIS_SENTINELS"), os.environ["REDIS_SENTINEL_MASTER"]
    if habit == "fixed-address":
        client = redis.Redis.from_url(os.environ["REDIS_URL"], **options)
        client.get_connection_kwargs()["client_name"] = name
        return client
    return Sentinel(sentinels).master_for(master_name, **options)


def attempt():
    global kept
    unit, client = next(counter), kept
    try:
        client = client or connect()
        if habit.startswith("consumer"):
            job = client.blpop(jobs, 0 if habit == "consumer-hangs" else 1)
            log("ok", job[1].decode()) if job else log("ok", ago=1)
        elif habit == "new-errors":
            client.xreadgroup(group, "me", {stream: ">"})
            log("ok", unit)
        else:
            client.rpush(jobs, unit) if habit == "producer" else client.sadd(units, unit)
            log("ok", unit)
        return True
    except Exception as error:
        log("error", error)
        if habit == "consumer-ends":
            sys.exit()
        return False
    finally:
        if client and habit in ("per-request", "web"):
            client.close()
        else:
            kept = client


def repeat_while_prompt():
    while True:
        begun = time.time()
        if not attempt() or time.time() - begun > 1:
            return
        time.sleep(0.25)


def beat(client):
    while True:
        with contextlib.suppress(redis.RedisError, redis.exceptions.RedisClusterException):
            client.set(units + ":beat", int(time.time() * 1000))
            log("beat")
        time.sleep(0.17)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response_only(200 if attempt() else 500)
        self.end_headers()


if habit == "web":
    ThreadingHTTPServer(("127.0.0.1", int(sys.argv[3])), Handler).serve_forever()
if habit == "named-once":
    kept = connect()
    kept.client_setname(name)
if habit == "slow-start":
    kept = connect()
    kept.get("settings")
    time.sleep(10)
if habit.startswith("task") or habit == "new-errors":
    kept = connect()
    kept.ping()
    heart = threading.Thread(target=beat, args=[kept if habit in ("task-dies-shared", "new-errors") else connect()])
    heart.start()
if habit.startswith("task-dies"):
    repeat_while_prompt()
    heart.join()
if habit == "new-errors":
    kept.xgroup_create(stream, group, mkstream=True)
    repeat_while_prompt()
    group = "second"
while True:
    if not (attempt() and habit.startswith("consumer")):
        time.sleep(2.5 if habit == "quiet" else 0.25)
