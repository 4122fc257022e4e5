package io.skep.api.backup;

import com.google.protobuf.UnsafeByteOperations;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.SnapshotJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.apitypes.backup.BackupAcceptance;
import io.skep.apitypes.backup.BackupCheckReport;
import io.skep.apitypes.backup.BackupConfiguration;
import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.BackupSnapshots;
import io.skep.apitypes.backup.RestoredSnapshot;
import io.skep.apitypes.backup.StateFetchRequest;
import io.skep.apitypes.backup.VolumeRestorePreview;
import io.skep.apitypes.backup.VolumeRestoreReport;
import io.skep.backup.app.RecipeSnapshots;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticLocation;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupCluster;
import io.skep.backup.run.BackupRun;
import io.skep.backup.run.BackupRunner;
import io.skep.backup.run.BackupStatus;
import io.skep.backup.run.DrillRunner;
import io.skep.backup.run.RecoveryReads;
import io.skep.backup.run.RepositoryCheck;
import io.skep.backup.run.RepositorySetup;
import io.skep.backup.run.RepositoryView;
import io.skep.control.data.backup.RestoreTarget;
import io.skep.control.model.CommandException;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.model.OlderNodes;
import io.skep.control.model.Rehearsal;
import io.skep.control.project.ProjectBackups;
import io.skep.engine.Engine;
import io.skep.engine.file.HostMounts;
import io.skep.engine.volume.HostPath;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.operations.ObjectLookup;
import io.skep.operations.backup.AppRestorer;
import io.skep.operations.backup.BackupSelection;
import io.skep.operations.backup.DirectoryRestorer;
import io.skep.operations.backup.ImageRestorer;
import io.skep.operations.backup.ManagerBackupCluster;
import io.skep.operations.backup.OwnerRun;
import io.skep.operations.backup.RepositoryAccesses;
import io.skep.operations.volume.VolumeSurveyor;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.store.view.StackFileTree;
import io.skep.wire.BackupRepository;
import io.skep.wire.BackupSettings;
import io.skep.wire.ClusterBackups;
import io.skep.wire.Node;
import io.skep.wire.UpdateBackups;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Backs up to the restic repository and restores from it. A Skep extension, for administrators. */
public final class RepositoryEndpoints {

    private final SwarmNode node;
    private final ClusterProvider provider;
    private final @Nullable Engine engine;
    private final ResticDirectories directories;
    private final RecoveryReads recovery = new RecoveryReads();

    public RepositoryEndpoints(SwarmNode node, @Nullable Engine engine, ResticDirectories directories) {
        this.node = node;
        this.provider = new ClusterProvider(node);
        this.engine = engine;
        this.directories = directories;
    }

    public void addTo(Router router) {
        add(
                router,
                BackupRoutes.STATUS,
                call -> overviews().of(cluster().read(), call.query().repository()));
        add(router, BackupRoutes.CONFIGURE, call -> configure(call.query().repository(), call.body()));
        add(
                router,
                BackupRoutes.RUN,
                call -> new OwnerRun(directories, now())
                        .run(
                                RepositoryView.selected(cluster(), call.query().repository()),
                                call.body().volumes()));
        add(
                router,
                BackupRoutes.EXPIRED,
                call -> new BackupSnapshots.Expired(new BackupRunner(cluster(call.query()), directories).expired()));
        add(router, BackupRoutes.CANCEL, call -> cancel(call.body().volume()));
        add(router, BackupRoutes.ACCEPT, call -> accept(call.body().volume()));
        add(router, BackupRoutes.INVENTORY, _ -> new BackupSelection(cluster()).inventory());
        add(router, BackupRoutes.SET_RULE, call -> {
            new BackupSelection(cluster()).setRule(call.body());
            return None.NONE;
        });
        add(router, BackupRoutes.CHECK, call -> check(cluster(call.query())));
        add(router, BackupRoutes.SNAPSHOTS, call -> listSnapshots(cluster(call.query())));
        router.add(
                BackupRoutes.FETCH_STATE, Router.InputMode.WHOLE, reportingFailures(call -> fetchState(call.body())));
        add(
                router,
                BackupRoutes.RESTORE_REGISTRY,
                call -> restoreRegistry(at(call.body().at())));
        add(
                router,
                BackupRoutes.RESTORE_SHIPPED_FILES,
                call -> restoreFiles(at(call.body().at())));
        add(
                router,
                BackupRoutes.RESTORE_IMAGES,
                call -> new ImageRestorer(new EngineProvider(engine).engine().images(), directories)
                        .restore(call.body()));
        add(
                router,
                BackupRoutes.RESTORE_DIRECTORY,
                call -> new DirectoryRestorer(provider.cluster(), new BackupRunner(cluster(), directories), directories)
                        .restore(
                                call.path("name"),
                                call.body().node(),
                                at(call.body().at())));
        add(
                router,
                BackupRoutes.RESTORE_APP,
                call -> apps(cluster(call.query()))
                        .restore(call.body(), at(call.body().at())));
        add(
                router,
                BackupRoutes.DRILL,
                call -> new DrillRunner(cluster(), directories).run(call.body().app()));
        add(router, BackupRoutes.PREVIEW_VOLUME_RESTORE, call -> previewRestore(call.path("name"), call.query()));
        add(router, BackupRoutes.RESTORE_VOLUME, call -> restoreVolume(call.path("name"), call.body()));
    }

    private static <Q, B, R> void add(
            Router router, ApiRoute<Q, B, R> route, Router.TypedEndpoint<Q, B, R, R> endpoint) {
        router.add(route, reportingFailures(endpoint));
    }

    /** Reports restic failures as errors for the user to fix, not as internal errors. */
    private static <Q, B, R, T> Router.TypedEndpoint<Q, B, R, T> reportingFailures(
            Router.TypedEndpoint<Q, B, R, T> endpoint) {
        return call -> {
            try {
                return endpoint.handle(call);
            } catch (IOException e) {
                throw new ApiException(500, String.valueOf(e.getMessage()));
            }
        };
    }

    private Instant now() {
        return provider.cluster().now();
    }

    private BackupCluster cluster() {
        return new ManagerBackupCluster(node, provider.cluster(), engine);
    }

    private BackupCluster cluster(BackupOverview.Query query) {
        return query.repository().isEmpty()
                ? cluster()
                : RepositoryView.selected(cluster(), query.repository()).getFirst();
    }

    private BackupOverviews overviews() {
        return new BackupOverviews(now());
    }

    private BackupAcceptance accept(String volume) {
        String snapshot = cluster().execute(UpdateBackups.newBuilder().setAccept(volume));
        for (RepositoryView other :
                RepositoryView.selected(cluster(), "").stream().skip(1).toList()) {
            ClusterState state = other.localState();
            VolumeRecord record = state.volumes().get(volume);
            if (ProjectBackups.findData(state, volume).isPresent() || (record != null && record.hasLastBackup())) {
                var _ = other.execute(UpdateBackups.newBuilder().setAccept(volume));
            }
        }
        return new BackupAcceptance(snapshot);
    }

    private AppRestorer apps(BackupCluster cluster) {
        return new AppRestorer(provider, cluster, directories, new EngineProvider(engine), recovery);
    }

    private BackupOverview configure(String name, BackupConfiguration in) throws IOException, InterruptedException {
        if (in.disable()) {
            var _ = cluster(new BackupOverview.Query(name))
                    .execute(UpdateBackups.newBuilder().setDisable(true));
            return overviews().of(cluster().localState(), "");
        } else if (!name.matches("([a-z0-9][a-z0-9_-]{0,31})?")) {
            throw new ApiException(
                    400, "invalid name of a repository: expected up to 32 lowercase letters, digits, - and _");
        } else if (!name.isEmpty()) {
            ClusterState state = cluster().read();
            var _ = OlderNodes.withCurrentLevel(state, Lookups.requireCluster(state), "a further backup repository");
        }
        BackupCluster cluster = name.isEmpty() ? cluster() : new RepositoryView(cluster(), name);
        ClusterBackups current = Lookups.requireCluster(cluster.read()).getBackups();
        BackupSettings.Builder settings =
                (current.hasSettings() ? current.getSettings() : BackupSettingsJson.DEFAULTS).toBuilder();
        BackupSettingsJson.readPolicy(in, settings);
        boolean created = false;
        List<String> warnings = new ArrayList<>();
        UpdateBackups.Builder change = UpdateBackups.newBuilder();
        if (in.repository() != null) {
            BackupRepository repository = RepositoryAccesses.repository(in.repository()).toBuilder()
                    .setReadOnly(Rehearsal.isActive(cluster.localState()))
                    .build();
            RepositorySetup setup = new RepositorySetup(directories);
            requireMounted(repository.getLocation());
            RepositorySetup.Prepared prepared = setup.prepare(repository, settings.getRepository());
            boolean another = !prepared.forNodes()
                    .getKeyId()
                    .equals(settings.getRepository().getKeyId());
            settings.setPassword(repository.getPassword())
                    .setRepository(setup.withAppendOnly(
                            prepared.forNodes(),
                            Lookups.requireCluster(cluster.localState()).getId()));
            created = prepared.created();
            if (another && !created) {
                change.addAllKnownProjects(setup.knownProjects(
                        settings.build(),
                        Lookups.requireCluster(cluster.localState()).getId()));
            }
            if (setup.isOnDataDisk(repository)) {
                warnings.add(repository.getLocation() + " is on the same disk as this node's data, and would be lost"
                        + " with it; mount another disk there, or use SFTP or S3");
            }
            if (repository.getLocation().contains(".backblazeb2.com")) {
                warnings.add(
                        "Backblaze B2 keeps deleted files, so the repository would only grow; set the bucket's lifecycle to \"Keep only the last version of the file\"");
            }
        } else if (!current.hasSettings()) {
            throw new ApiException(
                    400,
                    "no backup repository " + (name.isEmpty() ? "is configured" : "is named " + name)
                            + " yet; name one with --repository");
        }
        var _ = cluster.execute(change.setSettings(settings));
        return overviews().of(cluster().localState(), name, created, warnings);
    }

    private None cancel(String volume) {
        var _ = cluster().execute(UpdateBackups.newBuilder().setCancel(volume));
        return None.NONE;
    }

    private BackupCheckReport check(BackupCluster cluster) throws InterruptedException {
        int part = RepositoryCheck.nextPart(cluster.read());
        BackupRunner.Result result = new BackupRun(cluster, directories)
                .run(List.of(), List.of(BackupStatus.CHECK))
                .getFirst();
        if (!result.error().isEmpty()) {
            throw new ApiException(500, "the check of the backup repository failed: " + result.error());
        }
        return new BackupCheckReport(part, RepositoryCheck.PARTS, result.snapshot());
    }

    private BackupSnapshots listSnapshots(BackupCluster cluster) throws IOException, InterruptedException {
        List<ResticSnapshot> snapshots =
                Lookups.requireCluster(cluster.read()).getBackups().hasSettings()
                        ? new BackupRunner(cluster, directories).snapshots()
                        : List.of();
        return SnapshotJson.list(cluster.localState(), snapshots);
    }

    /** Works on any node, because it precedes the restore of a cluster. */
    private Reply fetchState(StateFetchRequest in) throws IOException, InterruptedException {
        byte[] file = new RepositorySetup(directories)
                .readState(RepositoryAccesses.repository(in.repository()), in.cluster(), at(in.at()));
        return new Reply.Buffered(200, "application/octet-stream", UnsafeByteOperations.unsafeWrap(file), Map.of());
    }

    private static @Nullable Instant at(String text) {
        try {
            return text.isEmpty() ? null : OffsetDateTime.parse(text).toInstant();
        } catch (DateTimeParseException _) {
            throw new ApiException(400, "invalid At: expected a time in RFC 3339 format");
        }
    }

    private RestoredSnapshot restoreRegistry(@Nullable Instant at) throws IOException, InterruptedException {
        BackupRunner runner = new BackupRunner(cluster(), directories);
        ResticSnapshot snapshot = runner.find(ResticSnapshot.REGISTRY, "", at);
        List<String> missing = runner.restoreRegistry(snapshot);
        return restored(
                snapshot,
                missing.isEmpty()
                        ? List.of()
                        : List.of("these images are not in that backup; push them again, or try another --at: "
                                + BackupOverviews.names(missing)));
    }

    private RestoredSnapshot restoreFiles(@Nullable Instant at) throws IOException, InterruptedException {
        BackupRunner runner = new BackupRunner(cluster(), directories);
        ResticSnapshot snapshot = runner.find(ResticSnapshot.FILES, "", at);
        List<StackFileTree> missing = runner.restoreFiles(snapshot, cluster().read());
        return restored(
                snapshot,
                missing.isEmpty()
                        ? List.of()
                        : List.of("some shipped files of " + StackFileTree.stacks(missing)
                                + " are not in that backup; run \"skep stack deploy\" again to upload them"));
    }

    private static RestoredSnapshot restored(ResticSnapshot snapshot, List<String> warnings) {
        BackupSnapshots.Snapshot source = SnapshotJson.of(snapshot);
        return new RestoredSnapshot(source.snapshot(), source.time(), source.tag(), source.generation(), warnings);
    }

    private VolumeRestoreReport restoreVolume(String name, VolumeRestoreReport.Request in)
            throws IOException, InterruptedException {
        Instant at = at(in.at());
        BackupCluster cluster = cluster();
        Optional<ProjectBackups.Data> ofProject = ProjectBackups.findData(cluster.read(), name);
        if (ofProject.isPresent() && in.cluster().isEmpty()) {
            AppRestoreReport done = apps(cluster()).restoreData(ofProject.get(), in.node(), at, false);
            return new VolumeRestoreReport(
                    done.snapshot(),
                    done.time(),
                    RecipeSnapshots.tag(ofProject.get().project().getKey()),
                    "",
                    done.node(),
                    done.outcome().warnings());
        }
        BackupRunner runner = new BackupRunner(cluster, directories);
        String chosen = in.node().isEmpty()
                ? ""
                : ObjectLookup.findReadyNode(cluster.read(), in.node()).getId();
        // Chosen before the wait, because a backup that ends meanwhile may have the damage that is to be repaired.
        ResticSnapshot snapshot = runner.findSound(ResticSnapshot.volumeTag(name), in.cluster(), at);
        BackupRunner.Restored restored = runner.restoreVolume(
                name, current -> target(current, name, chosen).getId(), snapshot);
        ClusterState state = restored.before();
        Node target = target(state, name, chosen);
        VolumeJob job = restored.job();
        if (job.getPhase() != VolumeJob.Phase.SUCCEEDED) {
            throw new ApiException(500, "failed to restore volume " + name + ": " + job.getError());
        }
        BackupSnapshots.Snapshot source = SnapshotJson.of(snapshot);
        return new VolumeRestoreReport(
                source.snapshot(),
                source.time(),
                source.tag(),
                source.generation(),
                DisplayFormat.name(target),
                Stream.concat(
                                runner.restoreWarnings(state, name, snapshot, target).stream(),
                                RestoreTarget.warnings(state, name, target).stream())
                        .toList());
    }

    private VolumeRestorePreview previewRestore(String name, VolumeRestorePreview.Query query)
            throws IOException, InterruptedException {
        ClusterState state = cluster().read();
        Optional<ProjectBackups.Data> ofProject = ProjectBackups.findData(state, name);
        if (ofProject.isPresent() && query.cluster().isEmpty()) {
            return apps(cluster())
                    .previewData(ofProject.get(), query.node(), query.at().equals("latest") ? null : at(query.at()));
        }
        Node target = target(state, name, query.node());
        VolumeRecord volume = state.volumes().get(name);
        boolean hasCopy = volume != null && new VolumeSurveyor(provider).hasCopy(target, volume);
        List<String> warnings = new ArrayList<>(RestoreTarget.warnings(state, name, target));
        BackupSnapshots.Snapshot backup = null;
        String error = "";
        if (!query.at().isEmpty()) {
            BackupRunner runner = new BackupRunner(cluster(), directories);
            try {
                ResticSnapshot snapshot = runner.findSound(
                        ResticSnapshot.volumeTag(name),
                        query.cluster(),
                        query.at().equals("latest") ? null : at(query.at()));
                warnings.addAll(runner.restoreWarnings(state, name, snapshot, target));
                backup = SnapshotJson.of(snapshot);
            } catch (CommandException e) {
                // The warnings about the node still apply.
                error = e.text();
            }
        }
        return new VolumeRestorePreview(hasCopy, warnings, DisplayFormat.name(target), backup, error);
    }

    private static Node target(ClusterState state, String name, String chosen) {
        if (!chosen.isEmpty()) {
            return ObjectLookup.findReadyNode(state, chosen);
        }
        VolumeRecord volume = state.volumes().get(name);
        Node owner = volume == null ? null : state.nodes().get(volume.getNodeId());
        if (owner == null || !Nodes.isReady(owner)) {
            throw new ApiException(400, "volume " + name + " has no owner that is ready; choose a node with --to");
        }
        return owner;
    }

    /**
     * Refuses a directory on a disk that the host declares and has not mounted, which would end up on the root disk.
     */
    private static void requireMounted(String location) throws IOException {
        if (ResticLocation.isDirectory(location)) {
            Path real = HostPath.resolve(Path.of(location));
            // This also triggers an automount.
            var _ = Files.exists(real.resolve("."));
            for (Path declared : HostPath.declaredMountPoints()) {
                if (real.startsWith(declared) && !HostMounts.isMounted(declared)) {
                    throw new IOException("the file system at " + declared
                            + " is not mounted, so the repository would be on another disk; mount it");
                }
            }
        }
    }
}
