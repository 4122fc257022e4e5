package io.skep.api.backup;

import com.google.protobuf.UnsafeByteOperations;
import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.HintJson;
import io.skep.api.json.SnapshotJson;
import io.skep.api.volume.VolumeSurveyor;
import io.skep.backup.mount.MountCoverage;
import io.skep.backup.mount.MountStatus;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupCluster;
import io.skep.backup.run.BackupRun;
import io.skep.backup.run.BackupRunner;
import io.skep.backup.run.BackupStatus;
import io.skep.backup.run.RepositoryCheck;
import io.skep.backup.run.RepositorySetup;
import io.skep.common.Times;
import io.skep.control.model.Lookups;
import io.skep.control.model.Rehearsal;
import io.skep.control.volume.RestoreTarget;
import io.skep.engine.Engine;
import io.skep.node.SwarmNode;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.store.view.StackFileTree;
import io.skep.wire.BackupRepository;
import io.skep.wire.BackupSettings;
import io.skep.wire.ClusterBackups;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Backs up to the restic repository and restores from it. A Skep extension, for administrators. */
public final class RepositoryEndpoints {
    private static final int NAMES_SHOWN_MAX = 10;

    private final SwarmNode node;
    private final ClusterProvider provider;
    private final @Nullable Engine engine;
    private final ResticDirectories directories;

    public RepositoryEndpoints(SwarmNode node, @Nullable Engine engine, ResticDirectories directories) {
        this.node = node;
        this.provider = new ClusterProvider(node);
        this.engine = engine;
        this.directories = directories;
    }

    public void addTo(Router router) {
        add(router, "GET", "/skep/backup", _ -> status(cluster().read()));
        add(router, "POST", "/skep/backup", this::configure);
        add(router, "POST", "/skep/backup/run", this::run);
        add(router, "POST", "/skep/backup/cancel", this::cancel);
        add(router, "POST", "/skep/backup/check", _ -> check());
        add(router, "GET", "/skep/backup/snapshots", _ -> listSnapshots());
        add(router, "POST", "/skep/backup/fetch", this::fetchState);
        add(router, "POST", "/skep/registry/restore", this::restoreRegistry);
        add(router, "POST", "/skep/files/restore", this::restoreFiles);
        add(router, "GET", "/skep/volumes/{name}/restore", this::previewRestore);
        add(router, "POST", "/skep/volumes/{name}/restore", this::restoreVolume);
    }

    /** Adds a route that reports restic failures as errors for the user to fix, not as internal errors. */
    private static void add(Router router, String method, String path, Router.Endpoint endpoint) {
        router.add(method, path, call -> {
            try {
                return endpoint.handle(call);
            } catch (IOException e) {
                return Reply.error(500, String.valueOf(e.getMessage()));
            }
        });
    }

    private Instant now() {
        return provider.cluster().now();
    }

    private BackupCluster cluster() {
        return new ManagerBackupCluster(node, provider.cluster(), engine);
    }

    private Reply configure(Call call) throws IOException, InterruptedException {
        JsonIn in = call.json();
        BackupCluster cluster = cluster();
        if (in.flag("Disable")) {
            var _ = cluster.execute(UpdateBackups.newBuilder().setDisable(true));
            return status(cluster.localState());
        }
        ClusterBackups current = Lookups.requireCluster(cluster.read()).getBackups();
        BackupSettings.Builder settings =
                (current.hasSettings() ? current.getSettings() : BackupSettingsJson.DEFAULTS).toBuilder();
        BackupSettingsJson.readPolicy(in, settings);
        boolean created = false;
        List<String> warnings = new ArrayList<>();
        if (in.has("Repository")) {
            BackupRepository repository = BackupSettingsJson.repository(in.object("Repository"));
            RepositorySetup setup = new RepositorySetup(directories);
            RepositorySetup.Prepared prepared = setup.prepare(repository, settings.getRepository());
            settings.setPassword(repository.getPassword()).setRepository(prepared.forNodes());
            created = prepared.created();
            if (setup.isOnDataDisk(repository)) {
                warnings.add(repository.getLocation() + " is on the same disk as this node's data, and would be lost"
                        + " with it; mount another disk there, or use SFTP or S3");
            }
        } else if (!current.hasSettings()) {
            throw new ApiException(400, "no backup repository is configured yet; name one with --repository");
        }
        var _ = cluster.execute(UpdateBackups.newBuilder().setSettings(settings));
        return status(cluster.localState(), created, warnings);
    }

    private Reply status(ClusterState state) {
        return status(state, false, List.of());
    }

    private Reply status(ClusterState state, boolean created, List<String> setupWarnings) {
        ClusterBackups backups = Lookups.requireCluster(state).getBackups();
        BackupStatus status = new BackupStatus(state, now());
        List<MountStatus> mounts = MountCoverage.of(state);
        return Reply.json(JsonOut.object(out -> {
            if (backups.hasSettings()) {
                BackupSettingsJson.write(out, backups.getSettings());
            }
            if (created) {
                out.flag("Created", true);
            }
            if (Rehearsal.isActive(state)) {
                out.flag("Rehearsal", true);
            }
            time(out, "NextRun", status.nextRun());
            out.array("Steps", status.steps(), (item, step) -> {
                item.text("Name", step.name());
                time(item, "LastSuccess", step.lastSuccess());
                item.textOrOmit("Error", step.error());
                item.flag("Overdue", step.overdue());
                item.flag("Running", step.running());
            });
            out.array("Mounts", mounts, RepositoryEndpoints::write);
            out.texts(
                    "Warnings",
                    backups.hasSettings()
                            ? Stream.concat(setupWarnings.stream(), warnings(mounts).stream())
                                    .toList()
                            : List.of());
        }));
    }

    private static void time(JsonOut out, String name, @Nullable Instant time) {
        if (time != null) {
            out.time(name, Times.of(time.truncatedTo(ChronoUnit.SECONDS)));
        }
    }

    private static List<String> warnings(List<MountStatus> mounts) {
        List<String> unprotected = mounts.stream()
                .filter(MountStatus::isUnprotected)
                .map(mount -> mount.serviceName() + ":" + mount.target())
                .distinct()
                .toList();
        return unprotected.isEmpty()
                ? List.of()
                : List.of("these mounts are not backed up: " + names(unprotected) + "; see \"skep backup status\"");
    }

    private static void write(JsonOut out, MountStatus mount) {
        out.text("Service", mount.serviceName());
        out.text("Target", mount.target());
        out.text("Source", mount.source());
        out.text("Status", mount.protection().text());
        out.textOrOmit("Reason", mount.reason());
        HintJson.write(out, mount.hints());
    }

    private static String names(List<String> names) {
        return String.join(", ", names.subList(0, Math.min(names.size(), NAMES_SHOWN_MAX)))
                + (names.size() > NAMES_SHOWN_MAX ? " and " + (names.size() - NAMES_SHOWN_MAX) + " more" : "");
    }

    private Reply run(Call call) throws InterruptedException {
        List<String> volumes = call.json().texts("Volumes");
        BackupCluster cluster = cluster();
        ClusterState state = cluster.read();
        var _ = BackupRunner.settings(state);
        List<BackupStatus.Step> steps = new BackupStatus(state, now())
                .steps().stream()
                        .filter(step -> !step.kind().equals(BackupStatus.CHECK))
                        .toList();
        BackupRun run = new BackupRun(cluster, directories);
        List<BackupRunner.Result> results = volumes.isEmpty()
                ? run.run(BackupStatus.volumes(steps), BackupStatus.kinds(steps))
                : run.run(volumes.stream().distinct().toList(), List.of());
        return Reply.json(JsonOut.object(out -> {
            out.array("Steps", results, (item, result) -> {
                item.text("Name", result.step());
                item.textOrOmit("Snapshot", result.snapshot());
                item.textOrOmit("Error", result.error());
            });
            out.texts("Warnings", volumes.isEmpty() ? warnings(MountCoverage.of(cluster.localState())) : List.of());
        }));
    }

    private Reply cancel(Call call) {
        var _ = cluster()
                .execute(UpdateBackups.newBuilder().setCancel(call.json().text("Volume")));
        return Reply.json(JsonOut.object(_ -> {}));
    }

    private Reply check() throws InterruptedException {
        BackupCluster cluster = cluster();
        int part = RepositoryCheck.nextPart(cluster.read());
        BackupRunner.Result result = new BackupRun(cluster, directories)
                .run(List.of(), List.of(BackupStatus.CHECK))
                .getFirst();
        if (!result.error().isEmpty()) {
            throw new ApiException(500, "the check of the backup repository failed: " + result.error());
        }
        return Reply.json(JsonOut.object(out -> {
            out.number("Part", part);
            out.number("Parts", RepositoryCheck.PARTS);
            out.text("Snapshot", result.snapshot());
        }));
    }

    private Reply listSnapshots() throws IOException, InterruptedException {
        BackupCluster cluster = cluster();
        List<ResticSnapshot> snapshots =
                Lookups.requireCluster(cluster.read()).getBackups().hasSettings()
                        ? new BackupRunner(cluster, directories).snapshots()
                        : List.of();
        return Reply.json(JsonOut.object(out -> out.array("Snapshots", snapshots, SnapshotJson::write)));
    }

    /** Works on any node, because it precedes the restore of a cluster. */
    private Reply fetchState(Call call) throws IOException, InterruptedException {
        JsonIn in = call.json();
        byte[] file = new RepositorySetup(directories)
                .readState(BackupSettingsJson.repository(in.object("Repository")), in.text("Cluster"), at(in));
        return new Reply.Buffered(200, "application/octet-stream", UnsafeByteOperations.unsafeWrap(file), Map.of());
    }

    private static @Nullable Instant at(JsonIn in) {
        try {
            return in.text("At").isEmpty()
                    ? null
                    : OffsetDateTime.parse(in.text("At")).toInstant();
        } catch (DateTimeParseException _) {
            throw new ApiException(400, "invalid At: expected a time in RFC 3339 format");
        }
    }

    private Reply restoreRegistry(Call call) throws IOException, InterruptedException {
        Instant at = at(call.json());
        BackupRunner runner = new BackupRunner(cluster(), directories);
        ResticSnapshot snapshot = runner.find(ResticSnapshot.REGISTRY, "", at);
        List<String> missing = runner.restoreRegistry(snapshot);
        return Reply.json(JsonOut.object(out -> {
            SnapshotJson.write(out, snapshot);
            out.texts(
                    "Warnings",
                    missing.isEmpty()
                            ? List.of()
                            : List.of("these images are not in that backup; push them again, or try another --at: "
                                    + names(missing)));
        }));
    }

    private Reply restoreFiles(Call call) throws IOException, InterruptedException {
        Instant at = at(call.json());
        BackupRunner runner = new BackupRunner(cluster(), directories);
        ResticSnapshot snapshot = runner.find(ResticSnapshot.FILES, "", at);
        List<StackFileTree> missing = runner.restoreFiles(snapshot);
        return Reply.json(JsonOut.object(out -> {
            SnapshotJson.write(out, snapshot);
            out.texts(
                    "Warnings",
                    missing.isEmpty()
                            ? List.of()
                            : List.of("some shipped files of " + StackFileTree.stacks(missing)
                                    + " are not in that backup; run \"skep stack deploy\" again to upload them"));
        }));
    }

    private Reply restoreVolume(Call call) throws IOException, InterruptedException {
        JsonIn in = call.json();
        String name = call.path("name");
        Instant at = at(in);
        BackupCluster cluster = cluster();
        ClusterState state = cluster.read();
        BackupRunner runner = new BackupRunner(cluster, directories);
        Node chosen = in.text("Node").isEmpty() ? null : ObjectLookup.findReadyNode(state, in.text("Node"));
        ResticSnapshot snapshot = runner.find(ResticSnapshot.volumeTag(name), in.text("Cluster"), at);
        Node target = chosen != null ? chosen : defaultTarget(state, name);
        VolumeJob job = runner.restoreVolume(name, target.getId(), snapshot);
        if (job.getPhase() != VolumeJob.Phase.SUCCEEDED) {
            throw new ApiException(500, "failed to restore volume " + name + ": " + job.getError());
        }
        return Reply.json(JsonOut.object(out -> {
            SnapshotJson.write(out, snapshot);
            out.text("Node", DisplayFormat.name(target));
            out.texts("Warnings", RestoreTarget.warnings(state, name, target));
        }));
    }

    private Reply previewRestore(Call call) throws InterruptedException {
        ClusterState state = cluster().read();
        String name = call.path("name");
        Node target = call.query("node").isEmpty()
                ? defaultTarget(state, name)
                : ObjectLookup.findReadyNode(state, call.query("node"));
        VolumeRecord volume = state.volumes().get(name);
        boolean hasCopy = volume != null && new VolumeSurveyor(provider).hasCopy(target, volume);
        return Reply.json(JsonOut.object(out -> {
            out.flag("HasCopy", hasCopy);
            out.texts("Warnings", RestoreTarget.warnings(state, name, target));
        }));
    }

    private static Node defaultTarget(ClusterState state, String name) {
        VolumeRecord volume = state.volumes().get(name);
        Node owner = volume == null ? null : state.nodes().get(volume.getNodeId());
        if (owner == null || owner.getStatus().getState() != NodeStatus.State.READY) {
            throw new ApiException(400, "volume " + name + " has no owner that is ready; choose a node with --to");
        }
        return owner;
    }
}
