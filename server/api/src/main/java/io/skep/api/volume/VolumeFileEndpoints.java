package io.skep.api.volume;

import com.google.protobuf.ByteString;
import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseOutputStream;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.api.json.SnapshotJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import io.skep.apitypes.RouteCall;
import io.skep.apitypes.backup.BackupSnapshots;
import io.skep.apitypes.volume.FormerVersion;
import io.skep.apitypes.volume.LocalFileQuery;
import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.apitypes.volume.RestoredVolumeFile;
import io.skep.apitypes.volume.VolumeFileList;
import io.skep.apitypes.volume.VolumeFileQuery;
import io.skep.apitypes.volume.VolumeFileRoutes;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticFiles;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupCluster;
import io.skep.backup.run.BackupRunner;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.common.files.DirectoryPage;
import io.skep.common.files.VolumeEntry;
import io.skep.common.json.JsonView;
import io.skep.common.volume.OldData;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.VolumeFilePolicy;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.ledger.ExpectedPaths;
import io.skep.control.data.volume.SharedVolumeRules;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.deployment.update.KeptCopies;
import io.skep.control.model.Lookups;
import io.skep.control.project.ProjectBackups;
import io.skep.engine.file.RebasedArchive;
import io.skep.manager.ClusterAccess;
import io.skep.manager.LeasedActivity;
import io.skep.node.SwarmNode;
import io.skep.operations.ActivityTurns;
import io.skep.operations.ClusterProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.Requester;
import io.skep.operations.volume.BackupFileFinder;
import io.skep.operations.volume.LeasedNodeCall;
import io.skep.operations.volume.NodeVolumes;
import io.skep.operations.volume.RequestedPaths;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.BackupRepository;
import io.skep.wire.Node;
import io.skep.wire.StackUpdate;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lists, downloads and restores single files of a volume. This manager reads backups itself, so that works without the
 * volume's node; {@link LocalFileEndpoints} on that node does the rest.
 */
public final class VolumeFileEndpoints {
    private static final Logger LOG = LoggerFactory.getLogger(VolumeFileEndpoints.class);
    private static final String LATEST = "latest";

    private final Function<ClusterAccess, BackupCluster> backupCluster;
    private final ClusterProvider clusterProvider;
    private final ResticDirectories directories;
    private final Supplier<CallerPermissions> permissions;

    /** @param self the unfiltered node, because no operator's view has the repository */
    public VolumeFileEndpoints(
            SwarmNode self,
            Function<ClusterAccess, BackupCluster> backupCluster,
            ResticDirectories directories,
            Supplier<CallerPermissions> permissions) {
        this.backupCluster = backupCluster;
        this.clusterProvider = new ClusterProvider(self);
        this.directories = directories;
        this.permissions = permissions;
    }

    private interface Handler<Q, R> {
        Reply handle(TypedCall<Q, None, R> call, ClusterState state, String name)
                throws IOException, InterruptedException;
    }

    public void addTo(Router router) {
        add(router, VolumeFileRoutes.SNAPSHOTS, (call, _, name) -> call.reply(snapshots(name)));
        add(router, VolumeFileRoutes.LIST, this::list);
        add(router, VolumeFileRoutes.DOWNLOAD, this::download);
        add(router, VolumeFileRoutes.RESTORE, (call, state, name) -> call.reply(restore(call.query(), state, name)));
    }

    private <Q, R> void add(Router router, ApiRoute<Q, None, R> route, Handler<Q, R> handler) {
        router.add(route, Router.InputMode.WHOLE, call -> {
            ClusterState state = clusterProvider.cluster().read();
            String name = ClusterVolumeEndpoints.name(call);
            // Whoever may restore a path may read what that has replaced.
            boolean inherits = route.method().equals("GET") && state.volumes().get(name) == null;
            authorize(state, inherits ? OldData.originalName(name) : name);
            try {
                return handler.handle(call, state, name);
            } catch (NodeRequests.RejectedException e) {
                return Reply.error(e.status(), String.valueOf(e.getMessage()));
            } catch (IOException e) {
                return Reply.error(500, String.valueOf(e.getMessage()));
            }
        });
    }

    private void authorize(ClusterState state, String name) {
        CallerPermissions rights = permissions.get();
        VolumeRecord volume = AuthorizedView.of(state, rights).volumes().get(name);
        if (volume == null && !rights.isAdministrator()) {
            throw NodeVolumes.notFound(name);
        }
        String denial = volume == null ? null : VolumeFilePolicy.denial(state, rights, volume);
        if (denial != null) {
            throw new ApiException(
                    403,
                    "access denied: " + rights.callerName() + " may not access the files of volume " + name + ": "
                            + denial);
        }
    }

    private BackupRunner backups() {
        return new BackupRunner(backupCluster.apply(clusterProvider.cluster()), directories);
    }

    private String tag(String name) {
        return ResticSnapshot.volumeTag(
                ProjectBackups.findData(clusterProvider.cluster().localState(), name)
                        .map(ProjectBackups.Data::series)
                        .orElse(name));
    }

    /** Returns the name by which the data's node knows it. */
    private static String onNode(ClusterState state, String name) {
        return ProjectBackups.findData(state, name)
                .filter(data -> data.hostPath().isEmpty())
                .map(data -> data.saved().getSource())
                .orElse(name);
    }

    private BackupSnapshots snapshots(String name) throws IOException, InterruptedException {
        String tag = tag(name);
        List<ResticSnapshot> snapshots =
                Lookups.requireCluster(clusterProvider.cluster().localState())
                                .getBackups()
                                .hasSettings()
                        ? backups().snapshots().stream()
                                .filter(each -> each.tag().equals(tag))
                                .toList()
                        : List.of();
        return SnapshotJson.list(clusterProvider.cluster().localState(), snapshots);
    }

    private ResticSnapshot snapshot(VolumeFileQuery file, String name) throws IOException, InterruptedException {
        if (!file.cluster().isEmpty() && !permissions.get().isAdministrator()) {
            throw new ApiException(403, "access denied: the backups of another cluster require the admin role");
        }
        String at = file.at();
        try {
            return backups()
                    .find(
                            file.cluster().isEmpty() ? tag(name) : ResticSnapshot.volumeTag(name),
                            file.cluster(),
                            at.isEmpty() || at.equals(LATEST)
                                    ? null
                                    : OffsetDateTime.parse(at).toInstant());
        } catch (DateTimeParseException _) {
            throw new ApiException(400, "invalid at \"" + at + "\": expected a time in RFC 3339 format, or latest");
        }
    }

    private ResticFiles open(ClusterState state, ResticSnapshot snapshot) throws IOException, InterruptedException {
        return new ResticFiles(BackupRunner.settings(state).getRepository(), directories, snapshot.reference());
    }

    private BackupFileFinder finder(ClusterState state) {
        return new BackupFileFinder(BackupRunner.settings(state).getRepository(), directories);
    }

    private static boolean isLive(VolumeFileQuery file) {
        return file.at().isEmpty() && file.cluster().isEmpty();
    }

    private Reply list(TypedCall<VolumeFileList.Query, None, VolumeFileList> call, ClusterState state, String name)
            throws IOException, InterruptedException {
        VolumeFileList.Query query = call.query();
        VolumeFileQuery file = query.file();
        if (isLive(file)) {
            return forward(
                    call.raw(),
                    state,
                    name,
                    LocalVolumeCalls.LIST_FILES
                            .at(onNode(state, name))
                            .withQuery(locate(file, state, name).withPage(query)));
        }
        String path = RequestedPaths.checked(file.path());
        DirectoryPage<VolumeEntry> page = VolumeFileFormat.page(query.after(), query.match(), query.limit());
        ResticSnapshot snapshot = snapshot(file, name);
        VolumeEntry listed = finder(state)
                .find(snapshot, path, entry -> page.offer(entry.name(), entry))
                .entry();
        return call.reply(VolumeFileFormat.listing(snapshot, listed, page.entries(), page));
    }

    private Reply download(TypedCall<VolumeFileQuery, ?, ?> call, ClusterState state, String name)
            throws IOException, InterruptedException {
        VolumeFileQuery file = call.query();
        if (isLive(file)) {
            return forward(
                    call.raw(),
                    state,
                    name,
                    LocalVolumeCalls.DOWNLOAD_FILE.at(onNode(state, name)).withQuery(locate(file, state, name)));
        }
        String path = RequestedPaths.checked(file.path());
        ResticSnapshot snapshot = snapshot(file, name);
        ResticFiles.Found found = finder(state).find(snapshot, path, _ -> {});
        VolumeEntry entry = found.entry();
        return VolumeFileFormat.download(name, path, entry, response -> {
            OutputStream out = ResponseOutputStream.buffered(response);
            try (ResticFiles files = open(state, snapshot)) {
                files.read(found, in -> {
                    if (entry.isDirectory()) {
                        RebasedArchive.copy(
                                in,
                                found.location().substring(1) + "/",
                                entry,
                                VolumeFileFormat.downloadName(name, path, entry),
                                out);
                    } else {
                        in.transferTo(out);
                    }
                });
            } catch (IOException | EngineException e) {
                // The client sees only that the response is cut off.
                LOG.warn("backup: a download from volume {} ended early: {}", name, e.getMessage());
                throw new IOException(e);
            }
            out.flush();
        });
    }

    private RestoredVolumeFile restore(VolumeFileQuery file, ClusterState state, String name)
            throws IOException, InterruptedException {
        if (RequestedPaths.checked(file.path()).isEmpty()) {
            throw new ApiException(
                    400,
                    "invalid path: expected a file or directory inside the volume; to restore all of it, run \"skep volume restore "
                            + name + "\"");
        }
        var _ = nodeWithData(state, name);
        if (file.at().contains(KeptCopies.BEFORE)) {
            return restoreFromCopy(file, state, name);
        }
        // Chosen before the wait, because a backup that ends meanwhile may have the damage that is to be repaired.
        ResticSnapshot snapshot = snapshot(file, name);
        try {
            Restored done = restoreInTurn(
                    file,
                    name,
                    place -> place.withSnapshot(snapshot.reference()),
                    BackupRunner.settings(state).getRepository());
            return done.report(
                    SnapshotJson.of(snapshot), backups().restoreWarnings(state, name, snapshot, done.node()));
        } catch (NodeRequests.RejectedException e) {
            if (e.status() == 404) {
                // Throws a better error if it is the path that is missing.
                var _ = finder(state).find(snapshot, RequestedPaths.checked(file.path()), _ -> {});
            }
            throw e;
        }
    }

    private RestoredVolumeFile restoreFromCopy(VolumeFileQuery file, ClusterState state, String name)
            throws IOException, InterruptedException {
        StackUpdate update = state.stackUpdates().values().stream()
                .filter(each -> KeptCopies.name(each).equals(file.at())
                        && KeptCopies.isRestorable(state, each)
                        && KeptCopies.volumes(each, StackUpdate.NodeWork.Copy.COMPLETE)
                                .contains(name))
                .findFirst()
                .orElseThrow(() -> new ApiException(
                        404, "no copy " + file.at() + " has that data; for a backup, use skep app restore"));
        return restoreInTurn(
                        file,
                        name,
                        place -> place.withCheckpoint(update.getId()),
                        BackupRepository.getDefaultInstance())
                .report(file.at(), Times.of(update.getMeta().getCreatedAt()), "", "", List.of());
    }

    private record Restored(Node node, FormerVersion former) {
        RestoredVolumeFile report(BackupSnapshots.Snapshot source, List<String> warnings) {
            return report(source.snapshot(), source.time(), source.tag(), source.generation(), warnings);
        }

        RestoredVolumeFile report(String source, Instant time, String tag, String generation, List<String> known) {
            List<String> warnings = new ArrayList<>(known);
            if (!former.inside().isEmpty()) {
                warnings.add("the app can still see and serve the old data, /" + former.inside() + ": " + former.error()
                        + "; move or delete it with \"skep exec\"");
            }
            return new RestoredVolumeFile(
                    source,
                    time,
                    tag,
                    generation,
                    DisplayFormat.name(node),
                    former.inside(),
                    former.volume(),
                    former.hostPath(),
                    warnings);
        }
    }

    private Restored restoreInTurn(
            VolumeFileQuery file, String name, UnaryOperator<LocalFileQuery> source, BackupRepository repository)
            throws IOException, InterruptedException {
        try (LeasedActivity lease =
                ActivityTurns.take(clusterProvider.cluster(), Activity.of(ActivityKind.FILE_RESTORE, name), "")) {
            ClusterState state = clusterProvider.cluster().read();
            authorize(state, name);
            VolumeRecord before = state.volumes().get(name);
            Node node = nodeWithData(state, name);
            LocalFileQuery place = locate(file, state, name);
            LocalFileQuery query =
                    source.apply(place).withDisk(ExpectedPaths.mountPoint(state, place.bind(), node.getId()));
            FormerVersion former = new LeasedNodeCall(clusterProvider.cluster(), lease, node)
                    .run(() -> replace(state, node, name, query, repository), Requester.current()::isGone);
            lease.requireActive();
            VolumeRecord after = clusterProvider.cluster().read().volumes().get(name);
            if (before != null
                    && (after == null || after.hasHold() || dataGeneration(after) != dataGeneration(before))) {
                throw new ApiException(
                        409, "volume " + name + " was moved or replaced during the restore; repeat the command");
            }
            return new Restored(node, former);
        }
    }

    private FormerVersion replace(
            ClusterState state, Node node, String name, LocalFileQuery query, BackupRepository repository)
            throws IOException, InterruptedException {
        ByteString response = NodeRequests.send(
                clusterProvider.cluster(),
                node,
                LocalVolumeCalls.REPLACE_FILE.at(onNode(state, name)).withQuery(query),
                repository.toByteString());
        return LocalVolumeCalls.REPLACE_FILE.response().read(JsonView.read(response.toByteArray()));
    }

    private static long dataGeneration(VolumeRecord volume) {
        return VolumeRecords.isShared(volume) ? volume.getDataGeneration() : volume.getGeneration();
    }

    private Reply forward(Call call, ClusterState state, String name, RouteCall<?, ?, ?> target)
            throws InterruptedException {
        return ClusterVolumeEndpoints.forward(
                clusterProvider.cluster(), call, nodeWithData(state, name), target, Router.InputMode.WHOLE);
    }

    /** The location of the data comes from the volume's record, and never from the client. */
    private static LocalFileQuery locate(VolumeFileQuery file, ClusterState state, String name) {
        String path = RequestedPaths.checked(file.path());
        VolumeRecord volume = state.volumes().get(name);
        return volume == null
                ? LocalFileQuery.of(
                        path,
                        ProjectBackups.findData(state, name)
                                .map(ProjectBackups.Data::hostPath)
                                .orElse(""),
                        false)
                : LocalFileQuery.of(path, volume.getHostPath(), VolumeRecords.isShared(volume));
    }

    private Node nodeWithData(ClusterState state, String name) throws InterruptedException {
        VolumeRecord volume = state.volumes().get(name);
        Optional<ProjectBackups.Data> ofProject = ProjectBackups.findData(state, name);
        Node node = ofProject.isPresent()
                ? state.nodes().get(ofProject.get().project().getNodeId())
                : volume == null
                        ? new VolumeTransferEndpoints(clusterProvider).onlyHolder(state, name)
                        : state.nodes().get(volume.getNodeId());
        if (volume != null
                && !volume.getFileSystemId().isEmpty()
                && (node == null || NodeVolumes.unreachable(node) != null)) {
            node = state.nodes().values().stream()
                    .filter(other -> NodeVolumes.unreachable(other) == null
                            && SharedVolumeRules.fileSystemId(other).equals(volume.getFileSystemId()))
                    .findFirst()
                    .orElse(node);
        }
        String obstacle = node == null ? "no node has its current data" : NodeVolumes.unreachable(node);
        if (node == null || obstacle != null) {
            throw new ApiException(
                    503,
                    "failed to reach volume " + name + ": " + obstacle + "; to read a backup, run \"skep volume files "
                            + name + " --at latest\"");
        }
        return node;
    }
}
