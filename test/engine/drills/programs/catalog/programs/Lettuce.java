import io.lettuce.core.*;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.cluster.*;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import java.time.Duration;
import java.util.*;
import java.util.function.Supplier;

class Main {
    static final String[] keys = {"visits"}, args = {};
    static final String lua = "return redis.call('INCR', KEYS[1])";
    static final ScriptOutputType outputType = ScriptOutputType.INTEGER;
    static String failure, sha;

    static RedisURI build(RedisURI.Builder builder) {
        return builder
            // <advice /^\.withTimeout/>
            // </advice>
            .build();
    }

    // As the advice says: with a short timeout, the first attempt can fail while the JVM loads its classes.
    static <T> T retried(Supplier<T> connect) {
        for (var attempt = 1; ; attempt++) {
            try {
                return connect.get();
            } catch (RedisConnectionException error) {
                if (attempt == 3) throw error;
            }
        }
    }

    static void work(RedisClusterCommands<String, String> commands) {
        if (failure.equals("blocking")) commands.blpop(3, "jobs");
        else if (failure.equals("script")) {
            if (sha == null) sha = commands.scriptLoad(lua);
            // <advice /commands\.eval/ %;>
            commands.evalsha(sha, outputType, keys, args);
            // </advice>
        }
        // In a cluster, its slot belongs to the first master.
        else commands.incr("{b}:visits");
        System.out.println("done work");
    }

    static void transact(RedisCommands<String, String> commands) {
        commands.multi();
        commands.incr("visits");
        commands.exec();
        System.out.println("done work");
    }

    static void useCluster(RedisClusterClient client) throws Exception {
        client.setOptions(ClusterClientOptions.builder()
            // <advice /RefreshOptions/ .topologyRefreshOptions(%)>
            // </advice>
            .build());
        var connection = retried(() -> client.connect());
        for (; ; Thread.sleep(100)) {
            try {
                work(connection.sync());
            } catch (RedisException error) {
                System.out.println("error " + error);
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        failure = arguments[0];
        var builder = RedisURI.builder(RedisURI.create(System.getenv("REDIS_URL")));
        if (failure.endsWith("Cluster")) {
            var uris = Arrays.stream(System.getenv("REDIS_CLUSTER_NODES").split(","))
                .map(node -> build(RedisURI.builder(RedisURI.create("redis://" + node))))
                .toList();
            if (failure.equals("silentCluster")) useCluster(RedisClusterClient.create(uris));
            // <advice /^RedisClusterClient/ useCluster(%);>
            // </advice>
        }
        if (failure.endsWith("Sentinel")) {
            var first = System.getenv("REDIS_SENTINELS").split("[:,]");
            var host = first[0];
            var port = Integer.parseInt(first[1]);
            var masterName = System.getenv("REDIS_SENTINEL_MASTER");
            if (failure.equals("silentSentinel")) builder = RedisURI.Builder.sentinel(host, port, masterName);
            // <advice /Builder\.sentinel/ builder = %;>
            // </advice>
        }
        var uri = build(builder);
        var client = RedisClient.create(uri);
        // <advice /MasterReplica/ StatefulRedisConnection<String, String> connection = retried(() -> %);>
        StatefulRedisConnection<String, String> connection = retried(() -> client.connect());
        // </advice>
        if (failure.equals("blocking")) connection.sync().rpush("jobs", "first");
        for (; ; Thread.sleep(100)) {
            try {
                if (arguments[1].equals("transaction")) transact(connection.sync());
                else work(connection.sync());
            } catch (RedisException error) {
                System.out.println("error " + error);
                // <advice /closeAsync/>
                // </advice>
            }
        }
    }
}
