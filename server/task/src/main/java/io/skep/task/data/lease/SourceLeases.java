package io.skep.task.data.lease;

import com.google.common.net.InetAddresses;
import com.google.protobuf.ByteString;
import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeOperator;
import io.skep.agent.transport.ManagerConnector;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.volume.ReplicaPorts;
import io.skep.engine.container.Container;
import io.skep.engine.volume.WriterFence;
import io.skep.linux.AtomicFiles;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.PathSwap;
import io.skep.task.data.path.RecordFile;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.PeriodicReport;
import io.skep.wire.RenewLeasesRequest;
import io.skep.wire.SourceRecords;
import io.skep.wire.SourceRecords.SentData;
import io.skep.wire.SourceRecords.Source;
import io.skep.wire.SourceStanding;
import io.skep.wire.Task;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps this node from writing to data whose standby may have taken over. A task starts on copied data only after a
 * quorum has confirmed that the node still owns it. While the set has a guard, its writers also need a lease, from a
 * manager with a quorum or else from the {@link LeaseGuard}.
 *
 * <p>The records are on disk, so a restarted daemon renews without the engine or a session. Thread-safe. The monitor is
 * held from a request until its response is applied, so that an old response never follows a newer one.
 */
public final class SourceLeases implements AutoCloseable {
    /** Nodes of all versions must agree on these two. The second adds the time that the watchdog may take. */
    public static final Duration LEASE = Duration.ofSeconds(12);

    public static final Duration TAKEOVER_DELAY = LEASE.plusSeconds(4);

    private static final Logger LOG = LoggerFactory.getLogger(SourceLeases.class);
    private static final Duration PERIOD = Duration.ofSeconds(2);
    /** Without leases, a request only finds the records that are no longer needed. */
    private static final Duration IDLE_PERIOD = Duration.ofMinutes(10);

    private static final int GUARD_ATTEMPTS_QUIET = 10;
    private static final Duration RELEASE_TIMEOUT = Duration.ofSeconds(3);

    private final RecordFile<SourceRecords> records;
    private final Path manifests;
    private final LeasedWriters writers;
    private final LeaseClient managers = new LeaseClient();
    private final Set<Hold> holds = ConcurrentHashMap.newKeySet();
    /** By set. A new standby may have become the guard without this node's knowledge. */
    private final Map<String, String> lastTargets = new ConcurrentHashMap<>();

    /** By the name of the data: the set of its last pass. */
    private final Map<String, String> lastSets = new HashMap<>();

    /** One thread renews, and one calls the engine, which may hang. */
    private final ScheduledExecutorService threads = Executors.newScheduledThreadPool(
            2, Thread.ofPlatform().daemon().name("source-leases").factory());

    private final AtomicBoolean started = new AtomicBoolean();
    private volatile Map<String, SourceStanding> standings = Map.of();
    private volatile long dueNanos = System.nanoTime();
    private volatile boolean stopping;

    public SourceLeases(Path directory, LeasedWriters writers) {
        this.records = RecordFile.openOrReset(
                directory.resolve("sources.pb"), SourceRecords.parser(), SourceRecords.getDefaultInstance());
        this.manifests = directory.resolve("sets");
        this.writers = writers;
        if (records.get().getSourcesCount() > 0) {
            start();
        }
    }

    public void setManagers(ManagerConnector connector) {
        managers.setManagers(connector);
    }

    private interface Step {
        void run() throws IOException, InterruptedException;
    }

    private void start() {
        if (!started.getAndSet(true)) {
            repeat("renew", this::renewIfDue);
            repeat("enforce", this::enforce);
        }
    }

    private void repeat(String verb, Step step) {
        AtomicBoolean failing = new AtomicBoolean();
        Runnable logged = () -> {
            try {
                step.run();
                failing.set(false);
            } catch (IOException | RuntimeException e) {
                if (!failing.getAndSet(true)) {
                    LOG.warn("periodic copy: failed to {} the leases, retrying: {}", verb, e.getMessage());
                }
            } catch (InterruptedException _) {
                // The daemon is stopping.
            }
        };
        var _ = threads.scheduleWithFixedDelay(logged, 0, 1, TimeUnit.SECONDS);
    }

    /** Returns the claim of the last pass, with what that found at its host path. */
    public VolumeClaim lastSent(String name) {
        return source(records.get(), name).getClaim();
    }

    /** Replaces the claims that {@link #beforePass} has recorded. */
    public synchronized void recordSent(List<VolumeClaim> claims) throws IOException {
        records.update(known -> {
            SourceRecords.Builder next = known.toBuilder();
            claims.stream()
                    .filter(claim -> known.containsSources(claim.getName()))
                    .forEach(claim -> next.putSources(
                            claim.getName(),
                            source(known, claim.getName()).toBuilder()
                                    .setClaim(claim)
                                    .build()));
            return next.build();
        });
    }

    /** Returns how data was just before its last complete pass, if that is known. */
    public SentData sentData(String name) {
        return source(records.get(), name).getSent();
    }

    public synchronized void setSentData(String name, SentData sent) throws IOException {
        if (records.get().containsSources(name) && !sentData(name).equals(sent)) {
            records.update(known -> known.toBuilder()
                    .putSources(
                            name, source(known, name).toBuilder().setSent(sent).build())
                    .build());
        }
    }

    /** Lets the next pass accept other directories at some host paths, and below them. */
    public synchronized void forgetDirectories(List<VolumeClaim> paths) throws IOException {
        records.update(known -> {
            SourceRecords.Builder next = known.toBuilder();
            known.getSourcesMap().forEach((name, source) -> {
                if (paths.stream().anyMatch(path -> ClaimedPaths.contains(path, source.getClaim()))) {
                    next.putSources(
                            name,
                            source.toBuilder()
                                    .setClaim(source.getClaim().toBuilder().clearExpectedPath())
                                    .build());
                }
            });
            return next.build();
        });
    }

    private static Source source(SourceRecords known, String name) {
        return known.getSourcesOrDefault(name, Source.getDefaultInstance());
    }

    /** Records data before it is sent. Returns the directory for the set's manifests, which goes with the records. */
    public synchronized Path beforePass(PeriodicOrder order, List<VolumeClaim> claims) throws IOException {
        claims.forEach(claim -> lastSets.put(claim.getName(), order.getSetId()));
        lastTargets.put(order.getSetId(), order.getPeerId());
        records.update(known -> {
            SourceRecords.Builder next = known.toBuilder();
            if (known.getSecret().isEmpty()) {
                next.setSecret(DirectLease.randomBytes());
            }
            for (VolumeClaim claim : claims) {
                Source.Builder source =
                        source(known, claim.getName()).toBuilder().setClaim(claim);
                if (source.getGuardId().isEmpty()) {
                    // Otherwise the next renewal does it, when the new set has a lease.
                    source.setSetId(order.getSetId());
                }
                next.putSources(claim.getName(), source.build());
            }
            return next.build();
        });
        start();
        return Files.createDirectories(manifests).resolve(HostPathStaging.fileName(order.getSetId()));
    }

    public ByteString key(String guardId) {
        return DirectLease.mac(records.get().getSecret(), ByteString.copyFromUtf8(guardId));
    }

    private List<Source> leased() {
        return records.get().getSourcesMap().values().stream()
                .filter(source -> !source.getGuardId().isEmpty())
                .toList();
    }

    private void renewIfDue() throws IOException {
        // One at a time, because each may take a second.
        holds.stream()
                .filter(hold -> !hold.isReady())
                .min(Comparator.comparingLong(hold -> hold.attempts))
                .ifPresent(Hold::tryGuard);
        boolean idle = holds.isEmpty() && leased().isEmpty();
        long wait = idle ? IDLE_PERIOD.toNanos() : 0;
        if (managers.knowsManagers()
                && System.nanoTime() - dueNanos >= wait
                && (!idle || records.get().getSourcesCount() > 0)) {
            var _ = renew();
        }
    }

    /** Finds out at once if the owner has turned pausing off, because the node could be cut off in the next seconds. */
    private void renewEarly() {
        try {
            if (managers.knowsManagers() && !leased().isEmpty()) {
                var _ = renew();
            }
        } catch (IOException e) {
            LOG.debug("periodic copy: failed to renew the leases: {}", e.getMessage());
        }
    }

    private synchronized Map<String, SourceStanding> renew() throws IOException {
        Map<String, Source> ordered = new HashMap<>();
        holds.stream()
                .filter(Hold::isReady)
                .forEach(hold -> hold.sources()
                        .forEach(source -> ordered.put(source.getClaim().getName(), source)));
        Set<String> names = new TreeSet<>(records.get().getSourcesMap().keySet());
        names.addAll(ordered.keySet());
        long end = leaseEnd();
        Map<String, SourceStanding> found;
        try {
            found = managers.renew(RenewLeasesRequest.newBuilder()
                            .addAllCopiedVolumes(names)
                            .build())
                    .getCopiedVolumesMap();
        } catch (IOException e) {
            askGuards();
            throw e;
        }
        standings = found;
        dueNanos = System.nanoTime() + PERIOD.toNanos();
        // The leases come first: a writer needs one before it depends on it, and the disk may be full.
        Map<String, Boolean> granted = new HashMap<>();
        Stream.concat(leased().stream(), ordered.values().stream())
                .forEach(source -> granted.merge(
                        source.getSetId(), mayWrite(found.get(source.getClaim().getName())), Boolean::logicalAnd));
        for (Map.Entry<String, Boolean> set : granted.entrySet()) {
            if (set.getValue()) {
                writers.setEnd(set.getKey(), end);
            }
        }
        apply(found, ordered);
        if (granted.isEmpty()) {
            managers.disconnect();
        }
        return found;
    }

    /** Computed before a request, so that network delay cannot lengthen the lease. */
    private static long leaseEnd() throws IOException {
        return WriterFence.uptimeSeconds() + LEASE.toSeconds();
    }

    private static boolean mayWrite(@Nullable SourceStanding standing) {
        return standing == SourceStanding.SOURCE_LEASED
                || standing == SourceStanding.SOURCE_UNGUARDED
                || standing == SourceStanding.SOURCE_UNCOPIED;
    }

    private void apply(Map<String, SourceStanding> found, Map<String, Source> ordered) throws IOException {
        SourceRecords before = records.get();
        SourceRecords.Builder next = before.toBuilder();
        found.forEach((name, standing) -> {
            Source known = source(before, name);
            Source wanted = ordered.get(name);
            if (standing == SourceStanding.SOURCE_LEASED && wanted != null && !stopping) {
                next.putSources(
                        name,
                        known.hasClaim()
                                ? wanted.toBuilder()
                                        .setClaim(known.getClaim())
                                        .setSent(known.getSent())
                                        .build()
                                : wanted);
            } else if (standing == SourceStanding.SOURCE_UNGUARDED && known.hasClaim()) {
                next.putSources(name, known.toBuilder().clearGuardId().build());
            } else if (standing == SourceStanding.SOURCE_UNCOPIED) {
                next.removeSources(name);
            } else if (standing == SourceStanding.SOURCE_DEPOSED
                    && known.hasClaim()
                    && known.getGuardId().isEmpty()) {
                next.putSources(name, known.toBuilder().clearSetId().build());
            }
        });
        records.update(_ -> next.build());
        Set<String> needed = new HashSet<>();
        next.getSourcesMap().forEach((name, source) -> {
            if (!source.getSetId().isEmpty()) {
                needed.add(HostPathStaging.fileName(lastSets.getOrDefault(name, source.getSetId())));
            }
        });
        for (Path ended : PathSwap.entries(manifests, name -> !needed.contains(name))) {
            AtomicFiles.deleteTree(ended);
        }
    }

    private void askGuards() throws IOException {
        Set<String> asked = new HashSet<>();
        Set<String> silent = new HashSet<>();
        for (Source source : leased()) {
            String guardId = source.getGuardId();
            if (!asked.add(source.getSetId())
                    || silent.contains(guardId)
                    || !lastTargets.getOrDefault(source.getSetId(), guardId).equals(guardId)) {
                continue;
            }
            long end = leaseEnd();
            if (askGuard(source)) {
                writers.setEnd(source.getSetId(), end);
            } else {
                silent.add(guardId);
            }
        }
    }

    private boolean askGuard(Source source) {
        return InetAddresses.isInetAddress(source.getGuardAddress())
                && !records.get().getSecret().isEmpty()
                && DirectLease.request(
                        new InetSocketAddress(source.getGuardAddress(), ReplicaPorts.LEASE),
                        key(source.getGuardId()),
                        source.getSetId());
    }

    private void enforce() throws IOException, InterruptedException {
        for (Source source : leased()) {
            if (standings.get(source.getClaim().getName()) == SourceStanding.SOURCE_DEPOSED) {
                killWriters(source.getClaim());
            }
        }
        List<Source> before = leased();
        Collection<Container> registered = writers.register(this::leased);
        holds.forEach(hold -> hold.confirm(before));
        writers.enforce(registered);
    }

    /** Ends the tasks that still write to data which another node has taken over, and the need for its lease. */
    public void killWriters(VolumeClaim claim) throws IOException, InterruptedException {
        for (Container container : writers.of(claim)) {
            writers.kill(container);
        }
        release(List.of(claim));
    }

    private synchronized void release(List<VolumeClaim> claims) throws IOException {
        records.update(known -> {
            SourceRecords.Builder next = known.toBuilder();
            for (VolumeClaim claim : claims) {
                if (known.containsSources(claim.getName())) {
                    next.putSources(
                            claim.getName(),
                            source(known, claim.getName()).toBuilder()
                                    .clearGuardId()
                                    .build());
                }
            }
            return next.build();
        });
    }

    /** Lets a task wait unless this node still owns its copied data. Its assignment may be from before a failover. */
    public void admit(Task task) throws TaskFailure {
        List<String> names = task.getVolumeClaimsList().stream()
                .map(VolumeClaim::getName)
                .filter(records.get()::containsSources)
                .toList();
        if (names.isEmpty()) {
            return;
        }
        String reason = "another node is taking over its data";
        try {
            Map<String, SourceStanding> found = renew();
            if (names.stream().filter(records.get()::containsSources).allMatch(name -> mayWrite(found.get(name)))) {
                return;
            }
        } catch (IOException e) {
            reason = "its standby may have taken over: " + e.getMessage();
        }
        throw TaskFailure.waiting(WaitingReason.VOLUME_FAILOVER, "waits: " + reason);
    }

    /** Puts a container that has just started under the watchdog. */
    public void afterStart() {
        try {
            if (started.get()) {
                var _ = writers.register(this::leased);
            }
        } catch (IOException e) {
            LOG.debug("periodic copy: failed to register a writer, retrying: {}", e.getMessage());
        }
    }

    /** Kills a container that has no lease, because an orderly stop would let it run again. */
    public void beforeStop(Container container) throws InterruptedException {
        if (started.get() && writers.hasExpired(container)) {
            try {
                if (!stopping) {
                    var _ = renew();
                }
            } catch (IOException e) {
                LOG.debug("periodic copy: failed to renew the leases: {}", e.getMessage());
            }
            if (writers.hasExpired(container)) {
                writers.kill(container);
            }
        }
    }

    /** Keeps the promise of the leases, so that the standbys can take over from a host that shuts down. */
    public void beforeHostShutdown() throws InterruptedException {
        stopping = true;
        for (Source source : leased()) {
            for (Container container : writers.of(source.getClaim())) {
                beforeStop(container);
            }
        }
    }

    /** Asks the leader to let the writers run without leases, which nothing renews until the next daemon starts. */
    public void beforeDaemonStop() throws InterruptedException {
        if (stopping) {
            return;
        }
        stopping = true;
        long deadline = System.nanoTime() + RELEASE_TIMEOUT.toNanos();
        Map<Hold, CompletableFuture<Boolean>> responses = new HashMap<>();
        holds.forEach(hold -> responses.put(hold, hold.report(PeriodicReport.Event.UNLEASED, hold.operation)));
        for (Map.Entry<Hold, CompletableFuture<Boolean>> each : responses.entrySet()) {
            try {
                if (each.getValue().get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS)) {
                    List<VolumeClaim> claims = each.getKey().operation.getVolumesList();
                    // First, because it needs neither the disk nor the engine.
                    synchronized (this) {
                        holds.remove(each.getKey());
                        writers.setEnd(each.getKey().operation.getPeriodic().getSetId(), Integer.MAX_VALUE);
                        release(claims);
                    }
                }
            } catch (ExecutionException | TimeoutException | IOException e) {
                LOG.warn(
                        "periodic copy: failed to give up a lease, so its writers pause until skepd is back: {}",
                        e.toString());
            }
        }
    }

    public VolumeOperator.Execution hold(VolumeOperation operation, VolumeOperator.Context context) {
        Hold hold = new Hold(operation, context);
        holds.add(hold);
        dueNanos = System.nanoTime();
        start();
        return hold;
    }

    /** The order to hold one set's lease. Its end frees no writer, because a failover ends it too. */
    private final class Hold implements VolumeOperator.Execution {
        private final VolumeOperator.Context context;
        private volatile VolumeOperation operation;
        private long confirmedEpoch = -1;
        private volatile boolean reachedGuard;
        private long attempts;

        Hold(VolumeOperation operation, VolumeOperator.Context context) {
            this.operation = operation;
            this.context = context;
        }

        /** Without a way to the guard, a lease would make the writers depend on the managers. */
        boolean isReady() {
            return reachedGuard || operation.getPeriodic().getLeased();
        }

        void tryGuard() {
            PeriodicOrder order = operation.getPeriodic();
            reachedGuard = askGuard(sources().getFirst());
            if (reachedGuard) {
                dueNanos = System.nanoTime();
            } else if (++attempts == GUARD_ATTEMPTS_QUIET) {
                LOG.warn(
                        "periodic copy: standby {} does not respond on {}/udp, so a failover needs a command; open that port between the nodes",
                        order.getPeerName(),
                        ReplicaPorts.LEASE);
            }
        }

        List<Source> sources() {
            VolumeOperation current = operation;
            PeriodicOrder order = current.getPeriodic();
            return current.getVolumesList().stream()
                    .map(claim -> Source.newBuilder()
                            .setClaim(claim.toBuilder().clearExpectedPath())
                            .setSetId(order.getSetId())
                            .setGuardId(order.getPeerId())
                            .setGuardAddress(order.getPeerAddress())
                            .build())
                    .toList();
        }

        /** Tells the leader if all writers of the set depend on its lease. */
        synchronized void confirm(List<Source> enforced) {
            VolumeOperation current = operation;
            PeriodicOrder order = current.getPeriodic();
            Set<String> names = enforced.stream()
                    .filter(source -> source.getGuardId().equals(order.getPeerId())
                            && source.getSetId().equals(order.getSetId()))
                    .map(source -> source.getClaim().getName())
                    .collect(Collectors.toSet());
            if (!stopping
                    && !order.getLeased()
                    && confirmedEpoch != order.getEpoch()
                    && current.getVolumesList().stream().allMatch(claim -> names.contains(claim.getName()))) {
                confirmedEpoch = order.getEpoch();
                var _ = report(PeriodicReport.Event.LEASED, current);
            }
        }

        synchronized CompletableFuture<Boolean> report(PeriodicReport.Event event, VolumeOperation seen) {
            return context.report(VolumeReport.newBuilder()
                    .setState(VolumeReport.State.READY)
                    .setPeriodic(PeriodicReport.newBuilder()
                            .setEvent(event)
                            .setEpoch(seen.getPeriodic().getEpoch()))
                    .build());
        }

        @Override
        public void update(VolumeOperation next) {
            if (next.getPeriodic().getEpoch() >= operation.getPeriodic().getEpoch()) {
                operation = next;
            }
        }

        @Override
        public void cancel() {
            holds.remove(this);
            if (!stopping) {
                Thread.ofVirtual().name("source-leases").start(SourceLeases.this::renewEarly);
            }
        }
    }

    /** Forgets everything, because the node has left its cluster and removed its tasks. */
    public synchronized void clear() throws IOException {
        records.update(_ -> SourceRecords.getDefaultInstance());
        AtomicFiles.deleteTree(manifests);
        managers.disconnect();
    }

    @Override
    public void close() {
        threads.shutdownNow();
        managers.disconnect();
    }
}
