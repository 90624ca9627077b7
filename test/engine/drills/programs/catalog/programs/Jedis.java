import java.util.*;
import java.util.stream.Collectors;
import redis.clients.jedis.*;
import redis.clients.jedis.exceptions.*;

class Main {
    static Set<HostAndPort> addresses(String variable) {
        return Arrays.stream(System.getenv(variable).split(",")).map(HostAndPort::from).collect(Collectors.toSet());
    }

    static UnifiedJedis create(String failure) {
        var masterName = System.getenv("REDIS_SENTINEL_MASTER");
        var sentinels = failure.endsWith("Sentinel") ? addresses("REDIS_SENTINELS") : null;
        var nodes = failure.endsWith("Cluster") ? addresses("REDIS_CLUSTER_NODES") : null;
        if (failure.equals("silentSentinel"))
            return RedisSentinelClient.builder().masterName(masterName).sentinels(sentinels).build();
        if (failure.equals("silentCluster")) return RedisClusterClient.builder().nodes(nodes).build();
        var config = DefaultJedisClientConfig.builder()
            // <advice /TimeoutMillis/>
            // </advice>
            .build();
        var address = new HostAndPort(System.getenv("REDIS_HOST"), Integer.parseInt(System.getenv("REDIS_PORT")));
        // <advice /^Redis\w+Client/ return %;>
        return RedisClient.builder().hostAndPort(address).clientConfig(config).build();
        // </advice>
    }

    public static void main(String[] arguments) throws Exception {
        var failure = arguments[0];
        var client = create(failure);
        var lua = "return redis.call('INCR', KEYS[1])";
        var keys = List.of("visits");
        var args = List.<String>of();
        var sha = failure.equals("script") ? client.scriptLoad(lua) : null;
        if (failure.equals("blocking")) client.rpush("jobs", "first");
        for (; ; Thread.sleep(100)) {
            try {
                if (arguments[1].equals("transaction")) {
                    try (var transaction = client.multi()) {
                        transaction.incr("visits");
                        transaction.exec();
                    }
                } else if (failure.equals("blocking")) client.blpop(3, "jobs");
                else if (failure.equals("script"))
                    // <advice /client\.eval/ %;>
                    client.evalsha(sha, keys, args);
                    // </advice>
                // In a cluster, its slot belongs to the first master.
                else client.incr("{b}:visits");
                System.out.println("done work");
            } catch (JedisException error) {
                System.out.println("error " + error);
                if (client instanceof RedisClient redis) {
                    // <advice /getPool/>
                    // </advice>
                }
            }
        }
    }
}
