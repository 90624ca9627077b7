import java.io.StringReader;
import java.util.Map;
import java.util.Properties;
import org.springframework.boot.*;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.data.redis.connection.stream.*;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.listener.*;
import org.springframework.data.redis.stream.StreamMessageListenerContainer;
import org.springframework.data.redis.stream.StreamMessageListenerContainer.StreamReadRequest;

@EnableAutoConfiguration
class Main {
    static final String ADVISED = """
        # <advice /^spring[.]/>
        # </advice>
        """;

    // <advice /@Bean/>
    // </advice>

    static void listen(StringRedisTemplate redis) {
        redis.opsForStream().createGroup("orders", "workers");
        var container = StreamMessageListenerContainer.create(redis.getRequiredConnectionFactory());
        var request = StreamReadRequest.builder(StreamOffset.create("orders", ReadOffset.lastConsumed()))
            .errorHandler(error -> System.out.println("error " + error))
            // <advice /^\.cancelOnError/>
            // </advice>
            .consumer(Consumer.from("workers", "one"))
            .build();
        container.register(request, order -> System.out.println("done order"));
        container.start();
    }

    static void subscribe(StringRedisTemplate redis) {
        var container = new RedisMessageListenerContainer();
        container.setConnectionFactory(redis.getRequiredConnectionFactory());
        container.addMessageListener((message, pattern) -> System.out.println("done message"), new ChannelTopic("news"));
        container.setMaxSubscriptionRegistrationWaitingTime(20_000);
        container.afterPropertiesSet();
        container.start();
    }

    public static void main(String[] arguments) throws Exception {
        var failure = arguments[0];
        var properties = new Properties();
        properties.load(new StringReader(switch (failure) {
            case "silentSentinel", "subscription" -> """
                spring.data.redis.sentinel.master=${REDIS_SENTINEL_MASTER}
                spring.data.redis.sentinel.nodes=${REDIS_SENTINELS}""";
            case "silentCluster" -> "spring.data.redis.cluster.nodes=${REDIS_CLUSTER_NODES}";
            default -> "spring.data.redis.host=${REDIS_HOST}\nspring.data.redis.port=${REDIS_PORT}";
        } + "\nlogging.level.root=warn\n" + ADVISED));
        // With sessions on other masters, it would get MOVED at once, and be refused before any drill.
        if (failure.equals("fixedCluster")) properties.put("sessions.tag", ":{b}");
        var application = new SpringApplication(Main.class);
        application.setDefaultProperties(properties);
        application.setWebApplicationType(WebApplicationType.NONE);
        var hasSessions = arguments[1].equals("sessions");
        if (hasSessions) application.addPrimarySources(java.util.List.of(Class.forName("Sessions")));
        var context = application.run();
        var redis = context.getBean(StringRedisTemplate.class);
        var hasListener = hasSessions || failure.equals("subscription");
        if (hasListener) subscribe(redis);
        var hasStream = failure.equals("stopped") || arguments[1].equals("stream");
        if (hasStream) listen(redis);
        for (; ; Thread.sleep(100)) {
            try {
                if (hasStream) redis.opsForStream().add("orders", Map.of("item", "book"));
                // In a cluster, its slot belongs to the first master.
                else redis.opsForValue().increment("{b}:visits");
                if (hasListener) redis.convertAndSend("news", "hello");
                if (hasSessions) context.getBean("visit", Runnable.class).run();
                System.out.println("done work");
            } catch (RuntimeException error) {
                System.out.println("error " + error);
            }
        }
    }
}
