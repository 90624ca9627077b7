// Repeats the work that its first argument names. Advice replaces the code between a pair of marks.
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
	name       = os.Getenv("CLIENT_NAME")
	address    = os.Getenv("REDIS_HOST") + ":" + os.Getenv("REDIS_PORT")
	masterName = os.Getenv("REDIS_SENTINEL_MASTER")
	sentinels  = strings.Split(os.Getenv("REDIS_SENTINELS"), ",")
	nodes      = strings.Split(os.Getenv("REDIS_CLUSTER_NODES"), ",")
	// In a cluster, its slot belongs to the first master.
	key      = "{b}:" + name
	keys     = []string{key}
	channels = keys
	lua      = "return redis.call('INCR', KEYS[1]) -- " + name
	args     []any
)

func repeat(work func() error) {
	for ; ; time.Sleep(100 * time.Millisecond) {
		if err := work(); err != nil && err != redis.Nil {
			fmt.Fprintln(os.Stderr, err)
		} else {
			fmt.Println("done")
		}
	}
}

func produce(send func()) {
	for range time.Tick(200 * time.Millisecond) {
		send()
	}
}

func handle(message *redis.Message) { fmt.Println(message.Payload) }

func main() {
	delay, _ := time.ParseDuration(os.Args[2])
	time.Sleep(delay)
	client := /*client*/ redis.NewClient(&redis.Options{Addr: address}) /*client*/
	/*reload*/ /*reload*/
	switch os.Args[1] {
	case "write":
		repeat(func() error { return client.Incr(ctx, key).Err() })
	case "script":
		sha := client.ScriptLoad(ctx, lua).Val()
		fmt.Fprintln(os.Stderr, "loaded", sha)
		repeat(func() error {
			reply := /*script*/ client.EvalSha(ctx, sha, keys, args...) /*script*/
			return reply.Err()
		})
	case "BLPOP":
		go produce(func() { client.RPush(ctx, key, "job") })
		repeat(func() error {
			reply := /*BLPop*/ client.BLPop(ctx, 0, keys...) /*BLPop*/
			return reply.Err()
		})
	case "BRPOP":
		go produce(func() { client.LPush(ctx, key, "job") })
		repeat(func() error {
			reply := /*BRPop*/ client.BRPop(ctx, time.Minute, keys...) /*BRPop*/
			return reply.Err()
		})
	case "XREADGROUP":
		client.XGroupCreateMkStream(ctx, key, "workers", "$")
		go produce(func() { client.XAdd(ctx, &redis.XAddArgs{Stream: key, Values: []string{"job", "1"}}) })
		repeat(func() error {
			return client.XReadGroup(ctx, &redis.XReadGroupArgs{
				Group: "workers", Consumer: "one", Streams: []string{key, ">"},
				/*block*/ Block: 0 /*block*/,
			}).Err()
		})
	case "subscribe":
		go produce(func() { client.Publish(ctx, key, "news") })
		/*subscribe*/
		for message := range client.Subscribe(ctx, channels...).Channel() {
			handle(message)
		}
		/*subscribe*/
	}
}
