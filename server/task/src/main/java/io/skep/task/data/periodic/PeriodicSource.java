package io.skep.task.data.periodic;

import com.google.protobuf.ByteString;
import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeOperator;
import io.skep.engine.copy.CopyRefresher;
import io.skep.engine.copy.TreeFingerprint;
import io.skep.engine.copy.TreeSize;
import io.skep.task.data.lease.SourceLeases;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.path.HostPathReader;
import io.skep.task.data.worker.PausedPass;
import io.skep.task.data.worker.RelayConnection;
import io.skep.task.data.worker.VolumePasses;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.wire.HostPathState;
import io.skep.wire.PassOffer;
import io.skep.wire.PeriodicOrder;
import io.skep.wire.PeriodicReport;
import io.skep.wire.SourceRecords.SentData;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeProgress;
import io.skep.wire.VolumeReport;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The source's side of one pass of a periodic copy. */
final class PeriodicSource implements VolumeWorker {
    private static final Logger LOG = LoggerFactory.getLogger(PeriodicSource.class);
    /** As for backups, unless the order has their configured limit. */
    private static final Duration PAUSE_MAX = Duration.ofMinutes(10);
    /** Each report is a Raft entry. */
    private static final Duration PROGRESS_PERIOD = Duration.ofSeconds(10);

    private final VolumeOperation ordered;
    private final ProjectSet projects;
    private final PeriodicOrder order;
    private final VolumeOperator.Context context;
    private final VolumePasses checks;
    private final ClaimedPaths paths;
    private final PausedPass writers;
    private final SourceLeases leases;
    private final TreeFingerprint trees;
    private final Function<Path, CopyRefresher> refreshers;
    private final PeriodicReport.Builder report = PeriodicReport.newBuilder();
    private final VolumeProgress.Builder progress = VolumeProgress.newBuilder();
    /** The roots that are other directories than in the last complete pass. */
    private final Set<String> replaced = new TreeSet<>();

    /** As ordered, without the data that its projects no longer have. */
    private VolumeOperation operation;

    private boolean ended;
    private long reportedNanos = System.nanoTime();
    private @Nullable RelayConnection connection;

    PeriodicSource(
            VolumeOperation operation,
            VolumeOperator.Context context,
            VolumePasses checks,
            ClaimedPaths paths,
            PausedPass writers,
            SourceLeases leases,
            TreeFingerprint trees,
            Function<Path, CopyRefresher> refreshers,
            ProjectSet projects) {
        this.projects = projects;
        this.ordered = operation;
        this.operation = operation;
        this.order = operation.getPeriodic();
        this.context = context;
        this.checks = checks;
        this.paths = paths;
        this.writers = writers;
        this.leases = leases;
        this.trees = trees;
        this.refreshers = refreshers;
    }

    @Override
    public void run() throws IOException, TaskFailure, InterruptedException {
        projects.describe(report);
        operation = projects.narrowed(true);
        SortedMap<String, Path> roots = new TreeMap<>();
        List<VolumeClaim> found = new ArrayList<>();
        for (VolumeClaim claim : operation.getVolumesList()) {
            try {
                if (projects.isRecipe(claim)) {
                    roots.put(claim.getName(), projects.directory(claim));
                    found.add(claim);
                } else if (claim.getHostPath().isEmpty()) {
                    String directory = checks.require(claim).getMountpoint();
                    roots.put(claim.getName(), Path.of(directory));
                    // "docker compose down -v" and "up" give a project a new volume of the same name.
                    found.add(
                            claim.getProject().isEmpty()
                                    ? claim
                                    : claim.toBuilder()
                                            .setExpectedPath(identify(claim, directory))
                                            .build());
                } else {
                    found.add(claim.toBuilder()
                            .setExpectedPath(requirePath(claim))
                            .build());
                }
            } catch (IOException | TaskFailure e) {
                report.addEmptied(claim.getName());
                throw e;
            }
        }
        // Until this pass is complete, the next one must find them replaced too.
        Path manifests = leases.beforePass(
                order,
                found.stream()
                        .map(claim -> replaced.contains(ClaimedPaths.source(claim))
                                ? claim.toBuilder()
                                        .setExpectedPath(
                                                leases.lastSent(claim.getName()).getExpectedPath())
                                        .build()
                                : claim)
                        .toList());
        for (Map.Entry<VolumeClaim, BoundPath> path : paths.resolve(operation).entrySet()) {
            // A path that no task has created yet is sent as the empty directory that it will be.
            Path real = path.getValue().real();
            roots.put(
                    path.getKey().getHostPath(),
                    Files.exists(real)
                            ? real
                            : emptyDirectory(manifests.resolve("../../empty").normalize()));
        }
        if (order.getLast()) {
            checks.requireNoWriters(true);
        }
        Map<String, ByteString> fingerprints = new HashMap<>();
        roots.forEach((source, root) -> trees.of(root).ifPresent(hash -> fingerprints.put(source, hash)));
        send(refreshers.apply(manifests), roots);
        for (VolumeClaim claim : found) {
            recordSent(claim, fingerprints.getOrDefault(ClaimedPaths.source(claim), ByteString.EMPTY));
        }
        if (!replaced.isEmpty()) {
            leases.recordSent(found);
        }
    }

    /** An idle pass writes nothing. */
    private void recordSent(VolumeClaim claim, ByteString fingerprint) throws IOException {
        SentData known = leases.sentData(claim.getName());
        String copyId = order.getLocation().getId();
        if (!known.getFingerprint().equals(fingerprint) || !known.getCopyId().equals(copyId) || known.getSuperseded()) {
            leases.setSentData(
                    claim.getName(),
                    SentData.newBuilder()
                            .setFingerprint(fingerprint)
                            .setCopyId(copyId)
                            .setPass(order.getPass())
                            .build());
        }
    }

    private static Path emptyDirectory(Path path) throws IOException {
        return Files.exists(path) ? path : Files.setAttribute(Files.createDirectories(path), "unix:mode", 0755);
    }

    /**
     * Returns the identity of a host path. Unlike a task, a pass also notices a new directory that the app has filled.
     */
    private HostPathState requirePath(VolumeClaim claim) throws IOException, InterruptedException {
        if (order.getMayBeEmptyList().contains(claim.getName())) {
            HostPathCheck.requireMounted(claim);
        } else {
            HostPathCheck.require(claim);
        }
        return identify(claim, claim.getHostPath());
    }

    private HostPathState identify(VolumeClaim claim, String path) throws IOException, InterruptedException {
        boolean accepted = order.getMayBeEmptyList().contains(claim.getName());
        HostPathReader.Found now = HostPathCheck.read(path);
        VolumeClaim sent = leases.lastSent(claim.getName());
        HostPathState before = sent.getExpectedPath();
        boolean remembered = !accepted
                && before.getHasFiles()
                && sent.getUid().equals(claim.getUid())
                && sent.getGeneration() == claim.getGeneration();
        // Editors replace a single file with each change.
        if (remembered && !Files.isRegularFile(now.real()) && !isSame(now, before)) {
            if (now.lacksMount(before.getMountPoint())) {
                throw new IOException(refusal(claim, "has lost the file system at " + before.getMountPoint()));
            }
            replaced.add(ClaimedPaths.source(claim));
            remembered = false;
        }
        return HostPathState.newBuilder()
                .setMountPoint(now.state().getMountPoint())
                .setDirectoryId(now.state().getDirectoryId())
                .setHasFiles(remembered || now.state().getHasFiles())
                .build();
    }

    private static boolean isSame(HostPathReader.Found now, HostPathState before) {
        return now.exists()
                && now.state().getDirectoryId().equals(before.getDirectoryId())
                && !now.lacksMount(before.getMountPoint());
    }

    private String refusal(VolumeClaim claim, String problem) {
        return ClaimedPaths.title(claim) + " " + problem + ", so " + order.getPeerName()
                + " keeps its last copy; put the files back, or copy it as it is with \"skep volume replicate "
                + claim.getName() + " --accept-empty\"";
    }

    private void send(CopyRefresher refresher, SortedMap<String, Path> roots) throws IOException {
        Set<String> mayBeEmpty = operation.getVolumesList().stream()
                .filter(claim -> order.getMayBeEmptyList().contains(claim.getName()))
                .map(ClaimedPaths::source)
                .collect(Collectors.toSet());
        RelayConnection relay = RelayConnection.open(context, order.getRelayId(), ordered);
        connection = relay;
        PassOffer.newBuilder()
                .setLeaseKey(leases.key(order.getPeerId()))
                .build()
                .writeDelimitedTo(relay.output());
        AtomicLong offered = new AtomicLong();
        projects.offer(relay.input(), relay.output(), bytes -> progress(new TreeSize(offered.addAndGet(bytes), 0)));
        Thread measuring = Thread.ofPlatform().daemon().name("pass-size").start(() -> measure(roots.values()));
        try {
            CopyRefresher.Outcome outcome = refresher.pass(
                    roots,
                    mayBeEmpty,
                    replaced,
                    ByteString.EMPTY,
                    new Writers(),
                    this::progress,
                    relay.input(),
                    relay.output());
            if (outcome.changed()) {
                LOG.info(
                        "periodic copy: sent a pass: stack={} standby={} bytes={} paused.ms={}",
                        order.getStack(),
                        order.getPeerName(),
                        outcome.sentBytes(),
                        outcome.paused().toMillis());
            }
        } finally {
            measuring.interrupt();
            // A later report would replace that of the outcome.
            synchronized (this) {
                ended = true;
            }
        }
    }

    private final class Writers implements CopyRefresher.Pauser {
        @Override
        public Closeable pause() throws IOException {
            return writers.pause(
                    operation.getVolumesList(),
                    order.getMaxPauseSeconds() == 0 ? PAUSE_MAX : Duration.ofSeconds(order.getMaxPauseSeconds()));
        }

        @Override
        public void beforeCommit() throws IOException {
            projects.requireCurrent();
        }
    }

    /** Reports the size of a long pass, from which the leader derives how long it may seem to stand still. */
    private void measure(Collection<Path> roots) {
        try {
            Thread.sleep(PROGRESS_PERIOD);
            TreeSize total = new TreeSize(0, 0);
            for (Path root : roots) {
                total = total.plus(TreeSize.of(new BoundPath(root).asTree()));
            }
            synchronized (this) {
                progress.setTotalBytes(total.bytes()).setTotalFiles(total.files());
                reportProgress();
            }
        } catch (IOException | InterruptedException _) {
            // The pass has ended, or meets the same error.
        }
    }

    private synchronized void progress(TreeSize done) {
        progress.setBytes(done.bytes()).setFiles(done.files());
        if (System.nanoTime() - reportedNanos > PROGRESS_PERIOD.toNanos()) {
            reportProgress();
        }
    }

    private synchronized void reportProgress() {
        reportedNanos = System.nanoTime();
        if (!ended) {
            var _ = context.report(
                    VolumeReport.newBuilder().setProgress(progress).build());
        }
    }

    @Override
    public VolumeReport.Builder failure() {
        return VolumeReport.newBuilder().setPeriodic(report);
    }

    @Override
    public void close() {
        if (connection != null) {
            connection.close();
        }
    }
}
