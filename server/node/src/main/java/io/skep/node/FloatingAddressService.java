package io.skep.node;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.network.Subnet;
import io.skep.control.status.explain.QuorumStatus;
import io.skep.manager.Manager;
import io.skep.network.floating.AddressCandidate;
import io.skep.network.floating.FloatingLink;
import io.skep.wire.FloatingAddressReport;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps this node in the election for the floating address while it is a healthy manager. Without an address, it has no
 * socket and no timer. Thread-safe.
 */
final class FloatingAddressService implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(FloatingAddressService.class);
    private static final Duration CHECK_PERIOD = Duration.ofSeconds(1);

    /** The shortest time between two attempts of a failing candidate, whose probes hold back the others. */
    private static final Duration RETRY = Duration.ofSeconds(30);

    /** The request that changed the setting may have come through the address, which its response still needs. */
    private static final Duration RESPONSE_TIME = Duration.ofMillis(300);

    /** Not those about reaching other nodes, which the last survivor has too. */
    private static final Set<NodeCondition.Type> UNHEALTHY = Set.of(
            NodeCondition.Type.DISK_UNWRITABLE,
            NodeCondition.Type.MANAGER_FAILED,
            NodeCondition.Type.REPAIR_FAILED,
            NodeCondition.Type.RUNTIME_UNAVAILABLE);

    private final NodeSettings settings;
    private final String nodeId;
    private final Path file;
    private final RoleReconciler role;
    private final LocationTracker location;
    private final Runnable reportChanged;
    private final BlockingQueue<Boolean> wakes = new ArrayBlockingQueue<>(1);
    private final BlockingQueue<FloatingAddressSetting> unsaved = new ArrayBlockingQueue<>(1);

    private volatile FloatingAddressSetting setting = FloatingAddressSetting.OFF;
    private volatile FloatingAddressReport report = FloatingAddressReport.getDefaultInstance();
    private volatile boolean hasQuorum;
    private @Nullable AddressCandidate candidate;
    private long retryNanos;
    private boolean closed;

    FloatingAddressService(
            NodeSettings settings,
            String nodeId,
            Path file,
            RoleReconciler role,
            LocationTracker location,
            Runnable reportChanged) {
        this.settings = settings;
        this.nodeId = nodeId;
        this.file = file;
        this.role = role;
        this.location = location;
        this.reportChanged = reportChanged;
    }

    void start(NodeThreads threads) {
        try {
            setting = FloatingAddressSetting.read(file);
        } catch (IOException e) {
            LOG.warn("floating address: failed to read the stored setting, waiting for a quorum: {}", e.getMessage());
        }
        threads.start("node-floating-address", () -> follow(threads));
        // A slow disk must not delay a handover.
        threads.start("node-floating-address-file", () -> save(threads));
    }

    /** Follows the state of a manager that has become ready, until that manager stops. */
    void watch(Manager manager) {
        manager.watch(commit -> {
            if (!FloatingAddressSetting.of(commit.after(), nodeId).equals(setting)) {
                wake();
            }
        });
        wake();
    }

    FloatingAddressReport report() {
        return report;
    }

    /** Returns the interface for an address, or fails with the reason why this host cannot hold it. */
    FloatingLink linkFor(String address) throws IOException {
        return FloatingLink.find(
                Subnet.address(address),
                settings.lanInterface(),
                location.current().advertise().host());
    }

    private void wake() {
        wakes.offer(true);
    }

    private void follow(NodeThreads threads) throws InterruptedException {
        while (!threads.isStopping()) {
            FloatingAddressSetting next = currentSetting();
            if (!next.equals(setting)) {
                setting = next;
                unsaved.clear();
                unsaved.add(next);
                // A commit that has just restored the previous setting did not wake this thread.
                wake();
                if (report.getHolding() && threads.awaitStop(RESPONSE_TIME)) {
                    return;
                }
            }
            try {
                reconcile();
            } catch (RuntimeException e) {
                LOG.error("floating address: failed to apply the setting, retrying", e);
            }
            var _ = next.isOff() ? wakes.take() : wakes.poll(CHECK_PERIOD.toMillis(), TimeUnit.MILLISECONDS);
        }
    }

    private FloatingAddressSetting currentSetting() {
        if (!role.isManager() || role.isRemoved()) {
            return FloatingAddressSetting.OFF;
        }
        Manager manager = role.readyManager();
        return manager == null ? setting : FloatingAddressSetting.of(manager.localState(), nodeId);
    }

    private void save(NodeThreads threads) throws InterruptedException {
        while (!threads.isStopping()) {
            FloatingAddressSetting next = unsaved.take();
            try {
                next.write(file);
            } catch (IOException e) {
                LOG.warn(
                        "floating address: failed to store the setting for a restart without a quorum: {}",
                        e.getMessage());
            }
        }
    }

    private synchronized void reconcile() {
        if (closed) {
            return;
        }
        FloatingAddressReport.Builder next = FloatingAddressReport.newBuilder().setAddress(setting.address());
        String problem = setting.isOff() ? "" : problem();
        if (setting.isOff() || !problem.isEmpty()) {
            withdraw();
            publish(next.setProblem(problem).build());
            return;
        }
        Manager manager = role.readyManager();
        hasQuorum = manager != null && QuorumStatus.of(manager.members()).isAvailable();
        try {
            FloatingLink link = linkFor(setting.address());
            AddressCandidate.State state = candidateOn(link).state();
            next.setInterfaceName(link.name())
                    .setHolding(state.holding())
                    .setConflict(state.conflict())
                    .setProblem(state.failure());
        } catch (IOException e) {
            withdraw();
            next.setProblem(String.valueOf(e.getMessage()));
        }
        publish(next.build());
    }

    /** Returns why this node must not hold the address, or an empty string. */
    private String problem() {
        if (setting.drained()) {
            return "the node is drained";
        }
        if (settings.executor() == null) {
            return "the node runs no containers, so it publishes no ports";
        }
        if (role.manager() == null) {
            return "the manager is not running";
        }
        return settings.conditions().all().stream()
                .map(NodeConditions.Active::condition)
                .filter(condition -> UNHEALTHY.contains(condition.type()))
                .map(NodeCondition::message)
                .findFirst()
                .orElse("");
    }

    private AddressCandidate candidateOn(FloatingLink link) throws IOException {
        AddressCandidate current = candidate;
        if (current != null
                && current.link().equals(link)
                && (current.state().failure().isEmpty() || System.nanoTime() - retryNanos < 0)) {
            return current;
        }
        withdraw();
        current = AddressCandidate.start(link, () -> hasQuorum, this::hasProxy, this::wake);
        candidate = current;
        retryNanos = System.nanoTime() + RETRY.toNanos();
        return current;
    }

    private boolean hasProxy() {
        return settings.proxy() != null && settings.proxy().isServing();
    }

    private void withdraw() {
        if (candidate != null) {
            candidate.close();
            candidate = null;
        }
    }

    private void publish(FloatingAddressReport next) {
        FloatingAddressReport before = report;
        if (next.equals(before)) {
            return;
        }
        if (settings.lanNames() != null) {
            settings.lanNames().setFloatingAddress(next.getHolding() ? Subnet.address(next.getAddress()) : null);
        }
        report = next;
        log(before, next);
        reportChanged.run();
    }

    private static void log(FloatingAddressReport before, FloatingAddressReport next) {
        if (next.getHolding() && !before.getHolding()) {
            LOG.info("floating address: holding {} on {}", next.getAddress(), next.getInterfaceName());
        } else if (before.getHolding() && !next.getHolding()) {
            LOG.info("floating address: released {}", before.getAddress());
        }
        if (!next.getProblem().isEmpty()) {
            LOG.info("floating address: this node cannot hold {}: {}", next.getAddress(), next.getProblem());
        }
        if (!next.getConflict().isEmpty()) {
            LOG.warn("floating address: {} is in use by the device {}", next.getAddress(), next.getConflict());
        }
    }

    /** Hands over the address, and leaves the election permanently. */
    @Override
    public synchronized void close() {
        closed = true;
        withdraw();
        if (!report.getAddress().isEmpty()) {
            publish(FloatingAddressReport.newBuilder()
                    .setAddress(report.getAddress())
                    .setProblem("the node is stopping")
                    .build());
        }
    }
}
