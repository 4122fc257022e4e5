package io.skep.engine.container;

import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.common.Timings.Operation;
import io.skep.common.container.OutputStreamKind;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.ExecConfig;
import io.skep.engine.record.HealthConfig;
import io.skep.engine.record.HealthProbe;
import io.skep.engine.record.HealthRecord;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a container's health check periodically, for the duration of one run.
 *
 * <p>The next probe is scheduled when the previous one has finished, so probes never overlap. A failure counts only
 * after the start period, or once the container has been healthy; {@code retries} consecutive failures make it
 * unhealthy. The last {@value #PROBES_KEPT} results are kept, each with up to {@value #OUTPUT_BYTES_MAX} bytes of
 * output.
 */
final class HealthMonitor {
    static final String STARTING = "starting";
    static final String HEALTHY = "healthy";
    static final String UNHEALTHY = "unhealthy";

    private static final Logger LOG = LoggerFactory.getLogger(HealthMonitor.class);
    private static final int PROBES_KEPT = 5;
    private static final int OUTPUT_BYTES_MAX = 4096;
    private static final int TIMED_OUT_CODE = -1;
    private static final Duration INTERVAL = Duration.ofSeconds(30);
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Duration START_INTERVAL = Duration.ofSeconds(5);
    private static final Duration KILL_TIMEOUT = Duration.ofSeconds(5);
    private static final int RETRIES = 3;
    private static final long MILLISECOND_NANOS = 1_000_000;

    private final ContainerContext context;
    private final Container container;
    private final HealthConfig config;
    private final List<String> command;
    private @Nullable Future<?> next;
    private boolean stopped;

    private HealthMonitor(ContainerContext parts, Container container, List<String> command) {
        this.context = parts;
        this.container = container;
        this.config = container.record().getConfig().getHealthcheck();
        this.command = command;
    }

    /** Returns null if the container has no health check. */
    static @Nullable HealthMonitor of(ContainerContext parts, Container container) {
        List<String> command = command(container.record().getConfig());
        return command.isEmpty() ? null : new HealthMonitor(parts, container, command);
    }

    /** Validates the health check configuration. */
    static void check(Config config) {
        HealthConfig health = config.getHealthcheck();
        for (String test : health.getTestList().stream().limit(1).toList()) {
            if (!List.of("NONE", "CMD", "CMD-SHELL").contains(test)) {
                throw EngineException.invalid("Unknown healthcheck type '" + test + "' (expected 'CMD')");
            }
        }
        checkTime("Interval", health.getInterval());
        checkTime("Timeout", health.getTimeout());
        checkTime("StartPeriod", health.getStartPeriod());
        checkTime("StartInterval", health.getStartInterval());
        if (health.getRetries() < 0) {
            throw EngineException.invalid("Retries in Healthcheck cannot be negative");
        }
    }

    private static void checkTime(String name, long nanos) {
        if (nanos != 0 && nanos < MILLISECOND_NANOS) {
            throw EngineException.invalid(name + " in Healthcheck cannot be less than 1ms");
        }
    }

    private static List<String> command(Config config) {
        List<String> test = config.getHealthcheck().getTestList();
        if (test.size() < 2) {
            return List.of();
        }
        return switch (test.getFirst()) {
            case "CMD" -> test.subList(1, test.size());
            case "CMD-SHELL" -> {
                List<String> all =
                        new ArrayList<>(config.getShellCount() > 0 ? config.getShellList() : List.of("/bin/sh", "-c"));
                all.add(test.get(1));
                yield all;
            }
            default -> List.of();
        };
    }

    /** Returns the health state at the start of a run. */
    static HealthRecord initialHealth(HealthRecord before) {
        return before.toBuilder().setStatus(STARTING).setFailingStreak(0).build();
    }

    /** Schedules the next probe. */
    synchronized void start() {
        if (!stopped) {
            boolean starting = isStarting();
            Duration pause = starting && config.getStartPeriod() > 0
                    ? orElse(config.getStartInterval(), START_INTERVAL)
                    : orElse(config.getInterval(), INTERVAL);
            try {
                next = context.timer()
                        .schedule(
                                () -> context.executor().execute(this::probe), pause.toMillis(), TimeUnit.MILLISECONDS);
            } catch (RejectedExecutionException e) {
                LOG.debug("the engine is stopping");
            }
        }
    }

    private boolean isStarting() {
        ContainerState state = container.record().getState();
        return state.getHealth().getStatus().equals(STARTING)
                && context.clock()
                        .instant()
                        .isBefore(Times.of(state.getStartedAt()).plusNanos(config.getStartPeriod()));
    }

    private static Duration orElse(long nanos, Duration normal) {
        return nanos == 0 ? normal : Duration.ofNanos(nanos);
    }

    /** Stops probing. The result of a probe in progress is discarded. */
    synchronized void stop() {
        stopped = true;
        if (next != null) {
            next.cancel(false);
        }
    }

    private synchronized boolean isStopped() {
        return stopped;
    }

    private void probe() {
        if (container.record().getState().getStatus() == ContainerStatus.RUNNING) {
            try {
                Instant begun = context.clock().instant();
                long startNanos = System.nanoTime();
                HealthProbe.Builder probe = runProbe();
                if (!isStopped()) {
                    context.timings()
                            .finished(
                                    probe.getExitCode() == 0
                                            ? Operation.PASSED_HEALTH_CHECK
                                            : Operation.FAILED_HEALTH_CHECK,
                                    "",
                                    startNanos);
                    recordProbe(probe.setStart(Times.of(begun))
                            .setEnd(Times.of(context.clock().instant()))
                            .build());
                }
            } catch (InterruptedException e) {
                return;
            } catch (RuntimeException e) {
                LOG.warn(
                        "container {}: failed to run health check: {}",
                        container.record().getName(),
                        e.getMessage());
            }
        }
        start();
    }

    private HealthProbe.Builder runProbe() throws InterruptedException {
        Exec exec = Exec.create(
                context,
                container,
                ExecConfig.newBuilder()
                        .addAllCmd(command)
                        .setAttachStdout(true)
                        .setAttachStderr(true)
                        .build());
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        exec.listen(new ProcessOutput.Listener() {
            @Override
            public void bytes(OutputStreamKind stream, byte[] bytes, int length) {
                synchronized (output) {
                    output.write(bytes, 0, Math.min(length, OUTPUT_BYTES_MAX - output.size()));
                }
            }

            @Override
            public void end() {
                // The exit code is awaited.
            }
        });
        HealthProbe.Builder probe = HealthProbe.newBuilder();
        try {
            exec.start(0, 0);
        } catch (EngineException e) {
            int code = exec.exit().isDone() ? exec.exit().join() : TIMED_OUT_CODE;
            return probe.setExitCode(code).setOutput(e.text());
        }
        Duration timeout = orElse(config.getTimeout(), TIMEOUT);
        try {
            probe.setExitCode(exec.exit().get(timeout.toNanos(), TimeUnit.NANOSECONDS));
            synchronized (output) {
                probe.setOutput(output.toString(StandardCharsets.UTF_8));
            }
        } catch (TimeoutException e) {
            exec.kill(SignalNames.KILL);
            probe.setExitCode(TIMED_OUT_CODE).setOutput("Health check exceeded timeout (" + text(timeout) + ")");
            try {
                // Wait for the exit so that probes never overlap.
                exec.exit().get(KILL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            } catch (TimeoutException | ExecutionException late) {
                LOG.debug("container {}: health check did not exit after SIGKILL", container.id());
            }
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
        return probe;
    }

    private static String text(Duration timeout) {
        return timeout.toMillis() % 1000 == 0 ? timeout.toSeconds() + "s" : timeout.toMillis() + "ms";
    }

    private void recordProbe(HealthProbe probe) {
        boolean lenient = isStarting();
        int retries = config.getRetries() == 0 ? RETRIES : config.getRetries();
        container.updateHealth(before -> {
            HealthRecord.Builder health = before.toBuilder();
            health.clearProbes();
            List<HealthProbe> probes = before.getProbesList();
            health.addAllProbes(probes.subList(Math.max(0, probes.size() + 1 - PROBES_KEPT), probes.size()));
            health.addProbes(probe);
            if (probe.getExitCode() == 0) {
                return health.setStatus(HEALTHY).setFailingStreak(0).build();
            }
            if (lenient) {
                return health.build();
            }
            health.setFailingStreak(before.getFailingStreak() + 1);
            if (health.getFailingStreak() >= retries) {
                health.setStatus(UNHEALTHY);
            }
            return health.build();
        });
    }
}
