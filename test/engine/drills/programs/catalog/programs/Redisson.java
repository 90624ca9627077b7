import io.netty.buffer.ByteBuf;
import io.netty.channel.*;
import io.netty.util.CharsetUtil;
import java.util.Arrays;
import org.redisson.Redisson;
import org.redisson.client.DefaultNettyHook;
import org.redisson.client.handler.CommandDecoder;
import org.redisson.config.Config;

class Main {
    static String[] urls(String variable) {
        var list = System.getenv().getOrDefault(variable, "").split(",");
        return Arrays.stream(list).map(address -> "redis://" + address).toArray(String[]::new);
    }

    static void configure(Config config, String failure) {
        var masterName = System.getenv("REDIS_SENTINEL_MASTER");
        var sentinelUrls = urls("REDIS_SENTINELS");
        var nodeUrls = urls("REDIS_CLUSTER_NODES");
        if (failure.equals("silentSentinel"))
            config.useSentinelServers().setMasterName(masterName).addSentinelAddress(sentinelUrls);
        else if (failure.equals("silentCluster")) config.useClusterServers().addNodeAddress(nodeUrls);
        else
            // <advice /^config\.use/ %;>
            config.useSingleServer().setAddress(System.getenv("REDIS_URL"));
            // </advice>
        // <advice /^\.set/ config.useSingleServer()%;>
        // </advice>
        // <advice /NettyHook/>
        // </advice>
    }

    public static void main(String[] arguments) throws Exception {
        var config = new Config();
        configure(config, arguments[0]);
        // In a cluster, its slot belongs to the first master.
        var visits = Redisson.create(config).getAtomicLong("{b}:visits");
        for (; ; Thread.sleep(100)) {
            try {
                visits.incrementAndGet();
                System.out.println("done work");
            } catch (RuntimeException error) {
                System.out.println("error " + error);
            }
        }
    }
}
