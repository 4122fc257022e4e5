package io.skep.proxy;

import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Doubt;
import io.skep.wire.BackendFailure.Kind;
import io.skep.wire.BackendFailure.Source;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Probes one route or declared port: regularly through one node, and a route also through this node's own proxy after
 * its clients' errors. Only one thread at a time may call it.
 *
 * <p>Each request is a line in the application's log. So a start page that has given no cause for concern for
 * {@value #CALM_SECONDS} seconds is requested less often, and still less if its owner has asked for rare probes. In the
 * routing mesh, probes that the application does not notice fill those gaps. A client's error ends the calm.
 */
final class AppProber {
    static final int CALM_SECONDS = 600;

    /** The longest with which a hang, which takes two timeouts to confirm, is reported within 90 seconds. */
    private static final int CALM_PERIOD = 30;

    private static final int RARE_PERIOD_IN_MESH = 300;
    private static final int RARE_PERIOD = 60;

    /** An automatic probe that has not passed by then becomes rare, because its page may not exist. */
    private static final int TRIAL_SECONDS = 120;

    /** Good responses to clients replace probes only for so long, because the proxy judges them by their status. */
    private static final int SKIPPED_SECONDS_MAX = 60;

    /**
     * A node to probe through.
     *
     * @param regular false if only clients' errors start a probe
     * @param own whether it is this node's proxy
     */
    record Via(String nodeId, ProbeTransport transport, boolean regular, boolean own) {}

    private final Map<String, ProbeRunner> runners = new TreeMap<>();
    private final ProbeTarget target;
    private final ProbeBackoff backoff;
    private boolean wasFailing;
    private boolean clientsHaveFailed;
    private boolean clientsConfirm;
    private boolean clientsKeepFailing;
    private String task = "";
    private long calmSince = -1;
    private long taskSince;

    // Probes write these.
    private volatile boolean triggered;
    private volatile boolean hasStarted;
    private volatile String passedTask = "";
    private volatile long requestedAt;
    private volatile long answeredAt;

    AppProber(ProbeTarget target, ProbeHistory history) {
        this.target = target;
        this.backoff = new ProbeBackoff(history, target.key());
    }

    boolean findsHangs() {
        return !target.onlyConnects() && backoff.findsHangs();
    }

    /** Forgets the failures, because the probes now lead elsewhere. */
    void reset() {
        runners.clear();
        calmSince = -1;
    }

    /** Returns the service's oldest task if a probe has passed since it became that; otherwise an empty string. */
    String passedTask() {
        return task.equals(passedTask) ? task : "";
    }

    /** Takes this node's view of the clients of a route. */
    void observe(ClientTraffic traffic, String key) {
        boolean failing = false;
        for (ProbeRunner runner : runners.values()) {
            failing |= runner.isFailing();
        }
        if (wasFailing && !failing) {
            traffic.forget(key);
        }
        wasFailing = failing;
        if (traffic.isTroubled(key)) {
            triggered = true;
            clientsHaveFailed = true;
        }
        boolean errors = traffic.keepsFailing(key);
        if (errors || traffic.isRejected(key)) {
            backoff.suspect();
            calmSince = -1;
        }
        clientsConfirm = failing
                && !traffic.isServed(key)
                && (clientsConfirm || errors || (backoff.isRejected() && traffic.wasRejected(key)));
        clientsKeepFailing = !failing && errors;
    }

    /**
     * Starts the probes that are due.
     *
     * @param oldestTasks the IDs of the services' oldest tasks, by those of the services
     */
    void step(long now, Semaphore permits, List<Via> vias, Map<String, String> oldestTasks)
            throws InterruptedException {
        String oldest = oldestTasks.getOrDefault(target.subject().getServiceId(), "");
        backoff.setOldestTask(oldest);
        if (!oldest.equals(task)) {
            task = oldest;
            taskSince = now;
            calmSince = now;
            runners.values().forEach(ProbeRunner::hurry);
        }
        if (calmSince < 0 || triggered || runners.values().stream().anyMatch(ProbeRunner::isSuspect)) {
            calmSince = now;
        }
        boolean calm = target.isStartPage() && now - calmSince >= CALM_SECONDS;
        boolean rests = calm && !target.probe().getRare() && now - requestedAt < CALM_PERIOD;
        boolean rare = calm && target.probe().getRare();
        if (target.probe().getAutomatic()
                && !backoff.hasPassed()
                && now - taskSince >= TRIAL_SECONDS
                && now - requestedAt < RARE_PERIOD_IN_MESH) {
            return;
        }
        runners.keySet()
                .removeIf(id -> vias.stream().noneMatch(via -> via.nodeId().equals(id)));
        for (Via via : vias) {
            ProbeRunner runner = runners.computeIfAbsent(
                    via.nodeId(),
                    id -> new ProbeRunner(target.subject().toBuilder().setViaNodeId(id)));
            boolean suspect = runner.isSuspect() || (via.own() && triggered);
            if (suspect || (via.regular() && !rests)) {
                runner.startIfDue(
                        now, permits, () -> rare && isSpared(now, via) ? null : probe(now, via, suspect, oldest));
            }
        }
    }

    /** Returns whether the application can do without this request. */
    private boolean isSpared(long now, Via via) {
        if (!target.inMesh()) {
            return now - requestedAt < RARE_PERIOD;
        }
        if (now - requestedAt >= RARE_PERIOD_IN_MESH) {
            return false;
        }
        ProbeResult knocked = via.transport().send(ProbeMethod.CONNECT, true);
        return knocked != null && knocked.failure() == null;
    }

    private @Nullable ProbeResult probe(long now, Via via, boolean suspect, String oldest) {
        requestedAt = now;
        if (via.own()) {
            triggered = false;
        }
        if (target.onlyConnects()) {
            return via.transport().send(ProbeMethod.CONNECT, true);
        }
        ProbeResult result = backoff.probe(
                now,
                via.transport(),
                hasStarted && !suspect && oldest.equals(passedTask) && now - answeredAt < SKIPPED_SECONDS_MAX);
        if (result != null) {
            answeredAt = now;
        }
        if (result != null && result.failure() == null) {
            hasStarted = true;
            passedTask = oldest;
        }
        return result;
    }

    void addFailures(List<BackendFailure> failures) {
        for (ProbeRunner runner : runners.values()) {
            runner.failure(this::doubt)
                    .ifPresent(failure -> failures.add(failure.toBuilder()
                            .setMaybeStarting(failure.getKind() == Kind.REFUSED
                                    && target.inMesh()
                                    && !hasStarted
                                    && !clientsHaveFailed)
                            .build()));
        }
        if (clientsKeepFailing) {
            failures.add(target.subject().toBuilder().setSource(Source.CLIENTS).build());
        }
    }

    private Doubt doubt(ProbeResult result) {
        if (target.probe().getAutomatic() && !backoff.hasPassed()) {
            return Doubt.NEVER_PASSED;
        }
        if (clientsConfirm) {
            return Doubt.NONE;
        }
        if (result.isRejection()) {
            return Doubt.ONLY_PROBES;
        }
        return !backoff.hasPassed() && target.mayBeNormal(result) ? Doubt.NEVER_PASSED : Doubt.NONE;
    }
}
