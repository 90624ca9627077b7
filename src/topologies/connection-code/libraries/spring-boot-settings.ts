import { LETTUCE } from './java-libraries';

const PROPERTIES: Readonly<Record<string, readonly string[]>> = {
  // With any ReadFrom, Spring Data's StandaloneConnectionProvider calls MasterReplica.connect.
  [LETTUCE.leave.sentinel]: ['lettuce.read-from=upstream'],
  [LETTUCE.leave.cluster]: ['lettuce.cluster.refresh.period=5s'],
  [LETTUCE.follow.sentinel]: [
    `sentinel.master=\${REDIS_SENTINEL_MASTER}`,
    `sentinel.nodes=\${REDIS_SENTINELS}`,
  ],
  [LETTUCE.follow.cluster]: [`cluster.nodes=\${REDIS_CLUSTER_NODES}`],
};

/** The properties that have the effect of a line for Lettuce. */
export function springProperties(line: string): string[] {
  const seconds = /^\.withTimeout\D+(\d+)/.exec(line)?.[1];
  const properties = seconds ? [`timeout=${seconds}s`] : (PROPERTIES[line] ?? []);
  return properties.map((property) => `spring.data.redis.${property}`);
}

/**
 * A bean that checks Lettuce's sockets every second: caches, sessions and listeners give a program no place to catch errors.
 * For a closed socket, Lettuce connects and subscribes again, whereas `resetConnection()` only returns the shared
 * connection to the pool, and borrows it again. The public way to the sockets is a bean of ClientResources, but that
 * turns off Spring Boot's customizers, and a factory that the program builds ignores it. So this reads a protected field.
 */
export const watchdog = (
  name: string,
  check: string,
): string => `import org.springframework.context.annotation.Bean;
@Bean
AutoCloseable ${name}(org.springframework.data.redis.connection.RedisConnectionFactory factory) {
    var fields = new org.springframework.beans.DirectFieldAccessor(factory);
    var sockets = (io.netty.channel.group.ChannelGroup) fields.getPropertyValue("client.channels");
    var timer = new java.util.Timer("${name}", true);
    timer.schedule(new java.util.TimerTask() {
        public void run() {
            ${check}
        }
    }, 1000, 1000);
    return timer::cancel;
}`;

/** Only the shared connection is asked: a pooled one may be in a transaction or a blocking command. */
export const masterWatchdog = (check: string): string =>
  watchdog(
    'redisWatchdog',
    `try (var redis = factory.getConnection()) {
                ${check}
            } catch (org.springframework.dao.QueryTimeoutException silent) {
                sockets.close();
            } catch (RuntimeException error) {
                System.err.println(error);
            }`,
  );

/** Leaves a master that is silent, and one that has become a replica. */
export const SPRING_WATCHDOG = masterWatchdog(
  `var role = redis.serverCommands().info("replication").getProperty("role");
                if ("slave".equals(role)) sockets.close();`,
);
