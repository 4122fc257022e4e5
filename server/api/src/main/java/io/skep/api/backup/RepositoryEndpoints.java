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
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupCluster;
import io.skep.backup.run.BackupRunner;
import io.skep.backup.run.BackupStatus;
import io.skep.backup.run.RepositorySetup;
import io.skep.common.Times;
import io.skep.control.model.DisplayFormat;
import io.skep.control.model.Lookups;
import io.skep.control.volume.BackupLabels;
import io.skep.engine.Engine;
import io.skep.node.SwarmNode;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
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
import org.jspecify.annotations.Nullable;

/** Backs up to the restic repository and restores from it. A Skep extension, for administrators. */
public final class RepositoryEndpoints {
    private static final int NAMES_SHOWN_MAX = 10;

    private final SwarmNode node;
    private final @Nullable Engine engine;
    private final ResticDirectories directories;

    public RepositoryEndpoints(SwarmNode node, @Nullable Engine engine, ResticDirectories directories) {
        this.node = node;
        this.engine = engine;
        this.directories = directories;
    }

    public void addTo(Router router) {
        add(router, "GET", "/skep/backup", _ -> status(cluster().read()));
        add(router, "POST", "/skep/backup", this::configure);
        add(router, "POST", "/skep/backup/run", this::run);
        add(router, "GET", "/skep/backup/snapshots", _ -> listSnapshots());
        add(router, "POST", "/skep/backup/fetch", this::fetchState);
        add(router, "POST", "/skep/registry/restore", this::restoreRegistry);
        add(router, "POST", "/skep/volumes/{name}/restore", this::restoreVolume);
    }

    /** The failures of restic are the user's to fix, and no internal errors. */
    private static void add(Router router, String method, String path, Router.Endpoint endpoint) {
        router.add(method, path, call -> {
            try {
                return endpoint.handle(call);
            } catch (IOException e) {
                return Reply.error(500, String.valueOf(e.getMessage()));
            }
        });
    }

    private BackupCluster cluster() {
        return new ManagerBackupCluster(node, new ClusterProvider(node).cluster(), engine);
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
        if (in.has("Repository")) {
            BackupRepository repository = BackupSettingsJson.repository(in.object("Repository"));
            settings.setPassword(repository.getPassword())
                    .setRepository(new RepositorySetup(directories)
                            .prepare(repository, settings.getRepository().getPassword()));
        } else if (!current.hasSettings()) {
            throw new ApiException(400, "no backup repository is configured yet; name one with --repository");
        }
        var _ = cluster.execute(UpdateBackups.newBuilder().setSettings(settings));
        return status(cluster.localState());
    }

    private static Reply status(ClusterState state) {
        ClusterBackups backups = Lookups.requireCluster(state).getBackups();
        BackupStatus status = new BackupStatus(state, Instant.now());
        return Reply.json(JsonOut.object(out -> {
            if (backups.hasSettings()) {
                BackupSettingsJson.write(out, backups.getSettings());
            }
            time(out, "NextRun", status.nextRun());
            out.array("Steps", status.steps(), (item, step) -> {
                item.text("Name", step.name());
                time(item, "LastSuccess", step.lastSuccess());
                item.textOrOmit("Error", step.error());
                item.flag("Overdue", step.overdue());
                item.flag("Running", step.running());
            });
            out.texts("Warnings", backups.hasSettings() ? warnings(state) : List.of());
        }));
    }

    private static void time(JsonOut out, String name, @Nullable Instant time) {
        if (time != null) {
            out.time(name, Times.of(time.truncatedTo(ChronoUnit.SECONDS)));
        }
    }

    private static List<String> warnings(ClusterState state) {
        List<String> unpinned = new BackupLabels(state).unpinned(state);
        if (unpinned.isEmpty()) {
            return List.of();
        }
        return List.of("these volumes are not backed up, because they are not pinned: " + names(unpinned)
                + "; see \"skep volume policy pinned\"");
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
        BackupRunner runner = new BackupRunner(cluster, directories);
        List<BackupRunner.Result> results = new ArrayList<>();
        for (String name : volumes) {
            results.add(runner.backUpVolume(name));
        }
        if (volumes.isEmpty()) {
            results.addAll(runner.run(new BackupStatus(state, Instant.now()).steps()));
        }
        return Reply.json(JsonOut.object(out -> {
            out.array("Steps", results, (item, result) -> {
                item.text("Name", result.step());
                item.textOrOmit("Snapshot", result.snapshot());
                item.textOrOmit("Error", result.error());
            });
            out.texts("Warnings", volumes.isEmpty() ? warnings(state) : List.of());
        }));
    }

    private Reply listSnapshots() throws IOException, InterruptedException {
        BackupCluster cluster = cluster();
        List<ResticSnapshot> snapshots =
                Lookups.requireCluster(cluster.read()).getBackups().hasSettings()
                        ? new BackupRunner(cluster, directories).snapshots()
                        : List.of();
        return Reply.json(JsonOut.object(out -> out.array("Snapshots", snapshots, RepositoryEndpoints::write)));
    }

    private static void write(JsonOut out, ResticSnapshot snapshot) {
        out.text("Snapshot", snapshot.shortId());
        time(out, "Time", snapshot.time());
        out.text("Tag", snapshot.tag());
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
        ResticSnapshot snapshot = runner.find(ResticSnapshot.REGISTRY, at);
        List<String> missing = runner.restoreRegistry(snapshot);
        return Reply.json(JsonOut.object(out -> {
            write(out, snapshot);
            out.texts(
                    "Warnings",
                    missing.isEmpty()
                            ? List.of()
                            : List.of("these images are not in that backup; push them again, or try another --at: "
                                    + names(missing)));
        }));
    }

    private Reply restoreVolume(Call call) throws IOException, InterruptedException {
        JsonIn in = call.json();
        String name = call.path("name");
        Instant at = at(in);
        BackupCluster cluster = cluster();
        ClusterState state = cluster.read();
        BackupRunner runner = new BackupRunner(cluster, directories);
        Node chosen = in.text("Node").isEmpty() ? null : findNode(state, in.text("Node"));
        ResticSnapshot snapshot = runner.find(ResticSnapshot.volumeTag(name), at);
        Node target = chosen != null ? chosen : defaultTarget(state, name);
        VolumeJob job = runner.restoreVolume(name, target.getId(), snapshot);
        if (job.getPhase() != VolumeJob.Phase.SUCCEEDED) {
            throw new ApiException(500, "failed to restore volume " + name + ": " + job.getError());
        }
        return Reply.json(JsonOut.object(out -> {
            write(out, snapshot);
            out.text("Node", DisplayFormat.name(target));
        }));
    }

    /** A replacement often has the host name of the lost node, which is still listed. */
    private static Node findNode(ClusterState state, String reference) {
        List<Node> ready = state.nodes().values().stream()
                .filter(node -> ObjectLookup.nodeName(node).equals(reference)
                        && node.getStatus().getState() == NodeStatus.State.READY)
                .toList();
        return ready.size() == 1 ? ready.getFirst() : ObjectLookup.find(state, Kind.NODE, reference);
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
