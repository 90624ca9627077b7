// Is appended to SpringBoot.java, where the class path has Spring Session and commons-pool2.
import org.springframework.data.redis.core.RedisCallback;
import org.springframework.session.*;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;
import org.springframework.session.data.redis.config.annotation.web.http.EnableRedisIndexedHttpSession;

@EnableRedisIndexedHttpSession(redisNamespace = "spring:session${sessions.tag:}")
class Sessions {
    static <S extends Session> Runnable toucher(SessionRepository<S> sessions) {
        var session = sessions.createSession();
        return () -> {
            session.setLastAccessedTime(java.time.Instant.now());
            sessions.save(session);
        };
    }

    @org.springframework.context.annotation.Bean
    Runnable visit(RedisIndexedSessionRepository sessions, StringRedisTemplate redis) {
        var touch = toucher(sessions);
        return () -> {
            touch.run();
            // A pipeline borrows a connection of its own from the pool.
            redis.executePipelined((RedisCallback<Long>) pooled -> pooled.stringCommands().incr("{b}:pages".getBytes()));
        };
    }
}
