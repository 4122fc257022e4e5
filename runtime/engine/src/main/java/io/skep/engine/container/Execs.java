package io.skep.engine.container;

import io.skep.common.EngineException;
import io.skep.engine.record.ExecConfig;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The exec processes of all containers, by id.
 *
 * <p>An exited process can be inspected for {@value #RETENTION_MINUTES} more minutes. One that was never started
 * expires when its container stops. Expired entries are evicted on the next create, which bounds the table by the
 * number created in that time.
 */
public final class Execs {
    private static final int RETENTION_MINUTES = 5;
    private static final Duration RETENTION = Duration.ofMinutes(RETENTION_MINUTES);

    private final ContainerContext context;
    private final Map<String, Exec> byId = new ConcurrentHashMap<>();

    public Execs(ContainerContext parts) {
        this.context = parts;
    }

    /** Creates an exec process for a running container. */
    public Exec create(Container container, ExecConfig config) {
        if (config.getCmdCount() == 0 || config.getCmd(0).isEmpty()) {
            throw EngineException.invalid("No exec command specified");
        }
        container.freezer().awaitExecAllowed();
        evictExpired();
        Exec exec = Exec.create(context, container, config);
        byId.put(exec.id(), exec);
        return exec;
    }

    private void evictExpired() {
        Instant now = context.clock().instant();
        byId.values().removeIf(each -> {
            Instant over = each.exitedAt();
            return over != null
                    ? over.plus(RETENTION).isBefore(now)
                    : !each.isRunning() && !each.container().isRunning();
        });
    }

    /** Returns an exec process, or fails with NOT_FOUND. */
    public Exec require(String id) {
        Exec exec = byId.get(id);
        if (exec == null) {
            throw EngineException.notFound("No such exec instance: " + id);
        }
        return exec;
    }

    /** Returns the ids of a container's exec processes that have not exited, for inspect. */
    public List<String> activeIds(Container container) {
        return byId.values().stream()
                .filter(each -> each.container() == container && each.exitedAt() == null && container.isRunning())
                .map(Exec::id)
                .sorted()
                .toList();
    }
}
