// The same as program.mjs, with go-redis.
package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
)

const pause = 250 * time.Millisecond

var (
	ctx         = context.Background()
	name, habit = os.Args[1], os.Args[2]
	units       = name + ":{b}"
	jobs        = units + ":jobs"
	nodes       = strings.Split(os.Getenv("REDIS_CLUSTER_NODES"), ",")
	sentinels   = strings.Split(os.Getenv("REDIS_SENTINELS"), ",")
	masterName  = os.Getenv("REDIS_SENTINEL_MASTER")
	count       atomic.Int64
)

type work func(client redis.UniversalClient, unit int64) error

func log(result string, detail any, ago time.Duration) {
	fmt.Println(time.Now().Add(-ago).UnixMilli(), result, detail)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func connect() redis.UniversalClient {
	if habit == "fixed-address" {
		client := redis.NewClient(&redis.Options{Addr: os.Getenv("REDIS_HOST") + ":" + os.Getenv("REDIS_PORT")})
		client.Options().ClientName = name
		return client
	}
	options := &redis.UniversalOptions{Addrs: nodes}
	if habit != "named-once" {
		options.ClientName = name
	}
	if habit != "consumer-hangs" {
		options.ReadTimeout, options.MaxRetries, options.MaxRedirects = 2*time.Second, -1, 1
	}
	if masterName != "" {
		options.Addrs, options.MasterName = sentinels, masterName
		return redis.NewFailoverClient(options.Failover())
	}
	client := redis.NewClusterClient(options.Cluster())
	return client
}

// By itself, a cluster client keeps the address of a dead master for many seconds.
func lookAgain(client redis.UniversalClient) {
	if cluster, ok := client.(*redis.ClusterClient); ok {
		cluster.ReloadState(ctx)
	}
}

func attempt(client redis.UniversalClient, do work) bool {
	unit := count.Add(1)
	if err := do(client, unit); err != nil {
		log("error", err, 0)
		lookAgain(client)
		return false
	}
	log("ok", unit, 0)
	return true
}

func repeat(client redis.UniversalClient, do work, rest time.Duration) {
	for ; ; time.Sleep(rest) {
		attempt(client, do)
	}
}

func repeatWhilePrompt(client redis.UniversalClient, do work) {
	for begun := time.Now(); attempt(client, do) && time.Since(begun) < time.Second; begun = time.Now() {
		time.Sleep(pause)
	}
}

func add(client redis.UniversalClient, unit int64) error {
	return client.SAdd(ctx, units, unit).Err()
}

func produce(client redis.UniversalClient, unit int64) error {
	return client.RPush(ctx, jobs, unit).Err()
}

func reading(group string) work {
	return func(client redis.UniversalClient, _ int64) error {
		args := &redis.XReadGroupArgs{Group: group, Consumer: "me", Streams: []string{units + ":events", ">"}, Block: -1}
		if err := client.XReadGroup(ctx, args).Err(); err != redis.Nil {
			return err
		}
		return nil
	}
}

func request() bool {
	client := connect()
	defer client.Close()
	return attempt(client, add)
}

func consume(client redis.UniversalClient, wait time.Duration, keys ...string) {
	for {
		switch job, err := client.BLPop(ctx, wait, keys...).Result(); {
		case err == nil:
			log("ok", job[1], 0)
		case err == redis.Nil:
			log("ok", "-", time.Second)
		case habit == "consumer-ends":
			return
		default:
			log("error", err, 0)
			lookAgain(client)
			time.Sleep(pause)
		}
	}
}

func beat(client redis.UniversalClient) {
	for ; ; time.Sleep(170 * time.Millisecond) {
		if client.Set(ctx, units+":beat", time.Now().UnixMilli(), 0).Err() != nil {
			lookAgain(client)
		} else {
			log("beat", "-", 0)
		}
	}
}

func main() {
	logging.Disable()
	// It connects with its first command.
	client := connect()
	switch habit {
	case "per-request":
		for ; ; time.Sleep(pause) {
			request()
		}
	case "web":
		must(http.ListenAndServe("127.0.0.1:"+os.Args[3], http.HandlerFunc(func(response http.ResponseWriter, _ *http.Request) {
			if !request() {
				response.WriteHeader(http.StatusInternalServerError)
			}
		})))
	case "quiet":
		repeat(client, add, 10*pause)
	case "fixed-address":
		repeat(client, add, pause)
	case "named-once":
		must(client.Do(ctx, "client", "setname", name).Err())
		repeat(client, add, pause)
	case "slow-start":
		client.Get(ctx, "settings")
		time.Sleep(10 * time.Second)
		repeat(client, add, pause)
	case "producer":
		repeat(client, produce, pause)
	case "consumer-returns", "consumer-ends":
		consume(client, time.Second, jobs)
	case "consumer-hangs":
		consume(client, 0, jobs)
	case "task-returns":
		go repeat(client, add, pause)
		beat(connect())
	case "task-dies":
		must(client.Ping(ctx).Err())
		go repeatWhilePrompt(client, add)
		beat(connect())
	case "task-dies-shared":
		must(client.Ping(ctx).Err())
		go repeatWhilePrompt(client, add)
		beat(client)
	case "new-errors":
		must(client.XGroupCreateMkStream(ctx, units+":events", "first", "$").Err())
		go beat(client)
		repeatWhilePrompt(client, reading("first"))
		repeat(client, reading("second"), pause)
	}
}
