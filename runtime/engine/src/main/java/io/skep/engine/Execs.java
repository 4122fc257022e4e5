package io.skep.engine;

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
 * <p>An exited process can be inspected for {@value #KEPT_MINUTES} more minutes. One that was never started expires
 * when its container stops. Expired entries are evicted on the next create, which bounds the table by the number
 * created in that time.
 */
public final class Execs {
    private static final int KEPT_MINUTES = 5;
    private static final Duration KEPT = Duration.ofMinutes(KEPT_MINUTES);

    private final ContainerParts parts;
    private final Map<String, Exec> byId = new ConcurrentHashMap<>();

    Execs(ContainerParts parts) {
        this.parts = parts;
    }

    /** Makes a process for a container that runs. */
    public Exec create(Container container, ExecConfig config) {
        if (config.getCmdCount() == 0 || config.getCmd(0).isEmpty()) {
            throw EngineException.invalid("No exec command specified");
        }
        container.requireProcesses();
        forgetOld();
        Exec exec = Exec.make(parts, container, config);
        byId.put(exec.id(), exec);
        return exec;
    }

    private void forgetOld() {
        Instant now = parts.clock().instant();
        byId.values().removeIf(each -> {
            Instant over = each.over();
            return over != null
                    ? over.plus(KEPT).isBefore(now)
                    : !each.isRunning() && !each.container().isRunning();
        });
    }

    /** Returns a process, whose container must run unless the process is over. */
    public Exec require(String id) {
        Exec exec = byId.get(id);
        if (exec == null) {
            throw EngineException.notFound("No such exec instance: " + id);
        }
        return exec;
    }

    /** Returns the ids of the processes of a container that are not over, as its inspection shows them. */
    public List<String> of(Container container) {
        return byId.values().stream()
                .filter(each -> each.container() == container && each.over() == null && container.isRunning())
                .map(Exec::id)
                .sorted()
                .toList();
    }
}
