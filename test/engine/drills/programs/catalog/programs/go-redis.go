package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

var (
	ctx        = context.Background()
	address    = os.Getenv("REDIS_HOST") + ":" + os.Getenv("REDIS_PORT")
	masterName = os.Getenv("REDIS_SENTINEL_MASTER")
	sentinels  = strings.Split(os.Getenv("REDIS_SENTINELS"), ",")
	nodes      = strings.Split(os.Getenv("REDIS_CLUSTER_NODES"), ",")
	// In a cluster, its slot belongs to the first master.
	key      = "{b}:visits"
	keys     = []string{key}
	channels = keys
	lua      = "return redis.call('INCR', KEYS[1])"
	args     []any
)

func repeat(work func() error) {
	for ; ; time.Sleep(100 * time.Millisecond) {
		if err := work(); err != nil && err != redis.Nil {
			fmt.Println("error", err)
		} else {
			fmt.Println("done work")
		}
	}
}

func produce(send func()) {
	for range time.Tick(200 * time.Millisecond) {
		send()
	}
}

func handle(message *redis.Message) { fmt.Println("done message") }

func create(failure string) redis.UniversalClient {
	if failure == "silentSentinel" {
		return redis.NewFailoverClient(&redis.FailoverOptions{MasterName: masterName, SentinelAddrs: sentinels})
	}
	if failure == "silentCluster" {
		return redis.NewClusterClient(&redis.ClusterOptions{Addrs: nodes})
	}
	// <advice /^redis\.New\w*Client/ return %>
	return redis.NewClient(&redis.Options{Addr: address})
	// </advice>
}

func main() {
	client := create(os.Args[1])
	if client, isCluster := client.(*redis.ClusterClient); isCluster {
		fmt.Println("connected to", client.Options().Addrs)
		// <advice /ReloadState/>
		// </advice>
	}
	switch os.Args[1] + os.Args[2] {
	case "script":
		sha := client.ScriptLoad(ctx, lua).Val()
		fmt.Println("loaded", sha)
		repeat(func() error {
			// <advice /NewScript/ return %.Err()>
			return client.EvalSha(ctx, sha, keys, args...).Err()
			// </advice>
		})
	case "blocking":
		go produce(func() { client.RPush(ctx, key, "job") })
		repeat(func() error {
			// <advice /BLPop/ return %.Err()>
			return client.BLPop(ctx, 0, keys...).Err()
			// </advice>
		})
	case "blockingBRPOP":
		go produce(func() { client.LPush(ctx, key, "job") })
		repeat(func() error {
			// <advice /BRPop/ return %.Err()>
			return client.BRPop(ctx, time.Minute, keys...).Err()
			// </advice>
		})
	case "blockingXREADGROUP":
		client.XGroupCreateMkStream(ctx, key, "workers", "$")
		go produce(func() { client.XAdd(ctx, &redis.XAddArgs{Stream: key, Values: []string{"job", "1"}}) })
		repeat(func() error {
			return client.XReadGroup(ctx, &redis.XReadGroupArgs{
				Group: "workers", Consumer: "one", Streams: []string{key, ">"},
				// <advice /^Block:/ %,>
				Block: 0,
				// </advice>
			}).Err()
		})
	case "subscription":
		go produce(func() { client.Publish(ctx, key, "news") })
		// <advice /Subscribe/>
		for message := range client.Subscribe(ctx, channels...).Channel() {
			handle(message)
		}
		// </advice>
	default:
		repeat(func() error { return client.Incr(ctx, key).Err() })
	}
}
