#!/usr/bin/env bash
# What a person would write to get a snapshot into a master with a replica: start the master on the file, and let the
# replica synchronize, without the default delay of 5 s. It writes no append-only file, and checks only the number of keys.
#   by-hand.sh NAME IMAGE FILE KEYS
set -euo pipefail
name=$1 image=$2 file=$3 keys=$4
options=(--label "redis-topology-lab.bench=$name" --network "$name")

docker network create --label "redis-topology-lab.bench=$name" "$name" >/dev/null
docker create --name "$name-master" "${options[@]}" "$image" redis-server --repl-diskless-sync-delay 0 >/dev/null
docker cp "$file" "$name-master:/data/dump.rdb" >/dev/null
docker start "$name-master" >/dev/null
docker run -d --name "$name-replica" "${options[@]}" "$image" redis-server --replicaof "$name-master" 6379 >/dev/null
until [ "$(docker exec "$name-replica" redis-cli DBSIZE 2>/dev/null)" = "$keys" ]; do sleep 0.2; done
