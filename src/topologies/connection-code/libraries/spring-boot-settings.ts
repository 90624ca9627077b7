import { LETTUCE_LIBRARY } from './java-libraries';

const SPRING_PROPERTIES_BY_CODE: Readonly<Record<string, readonly string[]>> = {
  // With any ReadFrom, Spring Data's StandaloneConnectionProvider calls MasterReplica.connect.
  [LETTUCE_LIBRARY.leaveOldMasterCode.sentinel]: ['lettuce.read-from=upstream'],
  [LETTUCE_LIBRARY.leaveOldMasterCode.cluster]: ['lettuce.cluster.refresh.period=5s'],
  [LETTUCE_LIBRARY.followMasterCode.sentinel]: [
    `sentinel.master=\${REDIS_SENTINEL_MASTER}`,
    `sentinel.nodes=\${REDIS_SENTINELS}`,
  ],
  [LETTUCE_LIBRARY.followMasterCode.cluster]: [`cluster.nodes=\${REDIS_CLUSTER_NODES}`],
};

/** The properties that have the effect of a line for Lettuce. */
export function springPropertiesForLettuceCode(line: string): string[] {
  const seconds = /^\.withTimeout\D+(\d+)/.exec(line)?.[1];
  const properties = seconds ? [`timeout=${seconds}s`] : (SPRING_PROPERTIES_BY_CODE[line] ?? []);
  return properties.map((property) => `spring.data.redis.${property}`);
}

/**
 * A bean that checks Lettuce's sockets every second: caches, sessions and listeners give a program no place to catch errors.
 * For a closed socket, Lettuce connects and subscribes again, whereas `resetConnection()` only returns the shared
 * connection to the pool, and borrows it again. The public way to the sockets is a bean of ClientResources, but that
 * turns off Spring Boot's customizers, and a factory that the program builds ignores it. So this reads a protected field.
 */
export const springWatchdogBean = (
  name: string,
  checkCode: string,
): string => `import org.springframework.context.annotation.Bean;
@Bean
AutoCloseable ${name}(org.springframework.data.redis.connection.RedisConnectionFactory factory) {
    var fields = new org.springframework.beans.DirectFieldAccessor(factory);
    var sockets = (io.netty.channel.group.ChannelGroup) fields.getPropertyValue("client.channels");
    var timer = new java.util.Timer("${name}", true);
    timer.schedule(new java.util.TimerTask() {
        public void run() {
            ${checkCode}
        }
    }, 1000, 1000);
    return timer::cancel;
}`;

/** The bean checks only the shared connection: a pooled one may be in a transaction or a blocking command. */
export const springMasterWatchdogBean = (checkCode: string): string =>
  springWatchdogBean(
    'redisWatchdog',
    `try (var redis = factory.getConnection()) {
                ${checkCode}
            } catch (org.springframework.dao.QueryTimeoutException silent) {
                sockets.close();
            } catch (RuntimeException error) {
                System.err.println(error);
            }`,
  );

/** Leaves a master that is silent, and one that has become a replica. */
export const SPRING_WATCHDOG_BEAN_CODE = springMasterWatchdogBean(
  `var role = redis.serverCommands().info("replication").getProperty("role");
                if ("slave".equals(role)) sockets.close();`,
);
