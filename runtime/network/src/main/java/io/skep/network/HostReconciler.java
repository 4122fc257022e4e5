package io.skep.network;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.network.kernel.LegacyIptables;
import io.skep.network.kernel.NetlinkMonitor;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkDiff.Repair;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Sysctl;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Restores the kernel's network state that the engine owns when something else changes it. A pass is the comparison of
 * {@code skep net check} with repairs.
 *
 * <p>Netlink notifications start a pass, at most two a second. It reads netlink only, unless another program has
 * changed the firewall. What sends no notification, sysctls and iptables-legacy, is polled without starting a process.
 * A failed repair is a node condition, and is retried with exponential backoff.
 *
 * <p>Thread-safe; passes run on one thread of its own.
 */
final class HostReconciler implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(HostReconciler.class);

    /** The delay before a pass, because changes come in bursts, as when a firewall reloads. */
    private static final Duration SETTLE = Duration.ofMillis(50);

    private static final Duration PAUSE = Duration.ofMillis(450);
    private static final Duration REST_MAX = Duration.ofSeconds(5);
    private static final int REST_PER_PASS = 4;
    private static final Duration POLL = Duration.ofMillis(1400);
    private static final Duration BACKOFF_MIN = Duration.ofSeconds(1);
    private static final Duration BACKOFF_MAX = Duration.ofSeconds(30);

    /** Bounds the log while another program keeps undoing repairs. */
    private static final int LOGGED_PER_MINUTE_MAX = 20;

    private static final int SUBJECTS_LOGGED_MAX = 8;
    private static final String WHOLE_PASS = "network state";

    /** Runs the comparison. */
    interface Pass {
        /** See {@link NetworkDiff#repairing} for the parameters. */
        NetworkDiff run(boolean ruleset, Predicate<String> due) throws IOException;
    }

    private record Failure(NodeCondition condition, Duration backoff, long retryNanos) {
        boolean isDue(long now) {
            return now - retryNanos >= 0;
        }
    }

    private final NetworkNamespace host;
    private final NodeConditions conditions;
    private final Pass pass;
    private final UnaryOperator<Duration> restAfter;
    private final NetlinkMonitor monitor;
    private final Thread thread = Thread.ofVirtual().name("host-reconciler").unstarted(this::run);
    private final Semaphore wakeUp = new Semaphore(0);
    private final AtomicBoolean changed = new AtomicBoolean();
    private final AtomicBoolean rulesetChanged = new AtomicBoolean();
    private final CountDownLatch closed = new CountDownLatch(1);

    private final Map<String, Failure> failures = new HashMap<>();
    private List<Sysctl> sysctls = List.of();
    private List<Integer> legacyRules = List.of();
    private long minuteNanos = System.nanoTime();
    private int logged;

    /** Collects notifications from now on; nothing is repaired before {@link #start}. */
    HostReconciler(NetworkNamespace host, NodeConditions conditions, Pass pass) throws IOException {
        this(host, conditions, pass, HostReconciler::restAfter);
    }

    /**
     * @param restAfter maps the duration of a pass that found no difference to a cooldown, during which only a firewall
     *     change starts another pass
     */
    HostReconciler(NetworkNamespace host, NodeConditions conditions, Pass pass, UnaryOperator<Duration> restAfter)
            throws IOException {
        this.restAfter = restAfter;
        this.host = host;
        this.conditions = conditions;
        this.pass = pass;
        monitor = NetlinkMonitor.ofHost(host, () -> request(false), () -> request(true));
    }

    /** @param ruleset whether the first pass includes nftables */
    void start(boolean ruleset) {
        request(ruleset);
        thread.start();
    }

    private void request(boolean ruleset) {
        boolean first = ruleset ? !rulesetChanged.getAndSet(true) : !changed.getAndSet(true);
        if (first) {
            wakeUp.release();
        }
    }

    private void run() {
        try {
            long polledNanos = System.nanoTime();
            long restedNanos = polledNanos;
            while (closed.getCount() > 0) {
                long waitNanos = Math.min(polledNanos + POLL.toNanos() - System.nanoTime(), nanosToPass(restedNanos));
                var _ = wakeUp.tryAcquire(waitNanos, TimeUnit.NANOSECONDS);
                if (System.nanoTime() - polledNanos >= POLL.toNanos()) {
                    polledNanos = System.nanoTime();
                    poll();
                }
                if (nanosToPass(restedNanos) <= 0 && pause(SETTLE)) {
                    changed.set(false);
                    long startNanos = System.nanoTime();
                    boolean ruleset = rulesetChanged.getAndSet(false);
                    // A firewall reload has several steps, and the next one must not wait.
                    boolean urgent = reconcile(ruleset) || ruleset;
                    restedNanos = System.nanoTime();
                    if (!urgent) {
                        restedNanos += restAfter
                                .apply(Duration.ofNanos(restedNanos - startNanos))
                                .toNanos();
                    }
                    var _ = pause(PAUSE);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private long nanosToPass(long restedNanos) {
        if (rulesetChanged.get()) {
            return 0;
        }
        return changed.get() ? restedNanos - System.nanoTime() : Long.MAX_VALUE;
    }

    /** Each start and stop of a container causes a pass over all of them, so passes get a fixed share of the time. */
    private static Duration restAfter(Duration pass) {
        return Duration.ofMillis(Math.min(REST_PER_PASS * pass.toMillis(), REST_MAX.toMillis()));
    }

    /** Sleeps; returns false if the reconciler is closed in the meantime. */
    private boolean pause(Duration duration) throws InterruptedException {
        return !closed.await(duration.toNanos(), TimeUnit.NANOSECONDS);
    }

    private void poll() {
        long now = System.nanoTime();
        if (failures.values().stream().anyMatch(each -> each.isDue(now))) {
            request(true);
        }
        try {
            host.run(() -> {
                for (Sysctl sysctl : sysctls) {
                    if (!sysctl.isSet()) {
                        // Firewalls reset sysctls when they reload, so this is as urgent as a change of their rules.
                        request(true);
                    }
                }
                List<Integer> fingerprint = LegacyIptables.fingerprint();
                if (!fingerprint.equals(legacyRules)) {
                    legacyRules = fingerprint;
                    request(true);
                }
                return true;
            });
        } catch (IOException e) {
            LOG.debug("host network: failed to poll: {}", e.getMessage());
        }
    }

    /** Runs a pass, and returns whether it found a difference. */
    private boolean reconcile(boolean rulesetRequested) {
        long now = System.nanoTime();
        Set<String> waiting = failures.entrySet().stream()
                .filter(each -> !each.getValue().isDue(now))
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
        // Only a full pass, including the ruleset, can show that a failure is resolved.
        boolean ruleset = rulesetRequested || waiting.size() < failures.size();
        List<Repair> repairs;
        try {
            NetworkDiff differences = pass.run(ruleset, subject -> !waiting.contains(subject));
            repairs = differences.repairs();
            sysctls = differences.sysctls();
            if (differences.isIncomplete()) {
                request(false);
            }
        } catch (IOException | RuntimeException e) {
            LOG.debug("host network: reconciliation failed", e);
            repairs = List.of(
                    new Repair(WHOLE_PASS, List.of(), Objects.requireNonNullElse(e.getMessage(), "internal error")));
        }
        log(repairs.stream().filter(each -> each.failure() == null).toList());
        recordFailures(repairs, waiting);
        return !repairs.isEmpty();
    }

    private void recordFailures(List<Repair> repairs, Set<String> waiting) {
        Map<String, Failure> before = Map.copyOf(failures);
        failures.keySet().retainAll(waiting);
        for (Repair repair : repairs) {
            if (repair.failure() == null) {
                continue;
            }
            Failure last = before.get(repair.subject());
            Duration backoff = last == null ? BACKOFF_MIN : last.backoff().multipliedBy(2);
            backoff = backoff.compareTo(BACKOFF_MAX) > 0 ? BACKOFF_MAX : backoff;
            // The first message stays: later ones may differ in a link index, and each change is a Raft write.
            NodeCondition condition = last == null ? condition(repair) : last.condition();
            failures.put(repair.subject(), new Failure(condition, backoff, System.nanoTime() + backoff.toNanos()));
        }
        if (!before.isEmpty() || !failures.isEmpty()) {
            conditions.replace(
                    NodeCondition.Type.REPAIR_FAILED,
                    failures.values().stream()
                            .map(Failure::condition)
                            .sorted(Comparator.comparing(NodeCondition::subject))
                            .toList());
        }
    }

    private static NodeCondition condition(Repair repair) {
        return new NodeCondition(
                NodeCondition.Type.REPAIR_FAILED,
                repair.subject(),
                "failed to restore the " + repair.subject() + ": "
                        + String.valueOf(repair.failure()).lines().findFirst().orElse(""),
                "remove the cause, and skepd restores it within " + BACKOFF_MAX.toSeconds()
                        + " s; to list all differences, run on the node:\nskep net check");
    }

    private void log(List<Repair> repairs) {
        if (repairs.isEmpty()) {
            return;
        }
        if (System.nanoTime() - minuteNanos > TimeUnit.MINUTES.toNanos(1)) {
            minuteNanos = System.nanoTime();
            logged = 0;
        }
        if (++logged > LOGGED_PER_MINUTE_MAX) {
            return;
        }
        String text = repairs.stream()
                .limit(SUBJECTS_LOGGED_MAX)
                .map(each -> each.found().getFirst())
                .map(each -> each.subject() + ": " + each.problem())
                .collect(Collectors.joining("; "));
        LOG.warn(
                "host network: repaired: {}{}{}",
                text,
                repairs.size() > SUBJECTS_LOGGED_MAX ? "; and " + (repairs.size() - SUBJECTS_LOGGED_MAX) + " more" : "",
                logged == LOGGED_PER_MINUTE_MAX ? "; further repairs in this minute are not logged" : "");
    }

    /** Waits for a running pass, so that nothing is restored after the engine has removed it. */
    @Override
    public void close() {
        closed.countDown();
        wakeUp.release();
        monitor.close();
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
