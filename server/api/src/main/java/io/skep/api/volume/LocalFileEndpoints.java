package io.skep.api.volume;

import io.skep.api.http.Reply;
import io.skep.api.http.ResponseOutputStream;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import io.skep.apitypes.volume.FormerVersion;
import io.skep.apitypes.volume.LocalFileQuery;
import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.apitypes.volume.VolumeFileList;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticFiles;
import io.skep.certs.PrivateFiles;
import io.skep.common.EngineException;
import io.skep.common.files.DirectoryPage;
import io.skep.common.files.VolumeEntry;
import io.skep.common.text.ByteSizes;
import io.skep.common.volume.MountLabels;
import io.skep.engine.Engine;
import io.skep.engine.EngineSettings;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.HostPath;
import io.skep.engine.volume.LiveFiles;
import io.skep.engine.volume.ReplicaData;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSpace;
import io.skep.linux.DiskSync;
import io.skep.operations.EngineProvider;
import io.skep.operations.Requester;
import io.skep.operations.volume.FormerVersions;
import io.skep.operations.volume.RequestedPaths;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.wire.BackupRepository;
import io.skep.wire.VolumeClaim;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.LongAdder;

/** A node's side of {@link VolumeFileEndpoints}. Only node calls reach it. */
final class LocalFileEndpoints {
    private static final int BLOCK_BYTES = 4096;

    private final EngineProvider engineProvider;
    /** The staging directories in use. */
    private final Set<Path> restoring = ConcurrentHashMap.newKeySet();

    LocalFileEndpoints(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    void addTo(Router router) {
        add(
                router,
                LocalVolumeCalls.LIST_FILES,
                call -> call.reply(list(ClusterVolumeEndpoints.name(call), call.query())));
        add(router, LocalVolumeCalls.DOWNLOAD_FILE, call -> download(ClusterVolumeEndpoints.name(call), call.query()));
        add(router, LocalVolumeCalls.REPLACE_FILE, call -> call.reply(replace(call)));
    }

    private static <R> void add(
            Router router,
            ApiRoute<LocalFileQuery, None, R> route,
            Router.TypedEndpoint<LocalFileQuery, None, R, Reply> endpoint) {
        router.add(route, Router.InputMode.WHOLE, call -> {
            try {
                return onPlatformThread(() -> endpoint.handle(call));
            } catch (IOException e) {
                return Reply.error(
                        500,
                        "failed to " + (route.method().equals("GET") ? "read /" : "restore /")
                                + call.query().path() + " of volume " + call.path("name") + ": " + e.getMessage());
            }
        });
    }

    /** A slow disk or a lost file server would block the carrier of a virtual thread. */
    private static <T> T onPlatformThread(Callable<T> work) throws IOException, InterruptedException {
        ScopedValue.Carrier request = ScopedValue.where(Requester.CURRENT, Requester.current());
        FutureTask<T> task = new FutureTask<>(() -> request.call(work::call));
        Thread.ofPlatform().daemon().name("volume-files").start(task);
        try {
            return task.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RuntimeException refusal) {
                throw refusal;
            } else if (e.getCause() instanceof InterruptedException) {
                throw new IOException("the volume is leaving this node; try again", e);
            }
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        } finally {
            task.cancel(true);
        }
    }

    private LiveFiles files(String name, LocalFileQuery query) throws IOException {
        Engine engine = engineProvider.engine();
        if (query.shared()) {
            return LiveFiles.ofShared(name, engine.fences().root());
        } else if (query.bind().isEmpty()) {
            return LiveFiles.ofLocal(engine.volumes().require(name));
        }
        Path source = Path.of(query.bind());
        if (!Files.exists(source)) {
            throw EngineException.notFound(source + " is missing on its node; check that its disk is mounted");
        }
        // A file in a bare mount point would be hidden later, and could pass for the app's data until then.
        if (!query.disk().isEmpty()
                && HostPath.firstFile(source) == null
                && !HostMounts.isMounted(Path.of(query.disk()))) {
            throw EngineException.conflict("host path " + source + " needs the file system at " + query.disk()
                    + ", which is not mounted; mount it");
        }
        // A container may be able to replace the source with a link.
        Path real = source.toRealPath();
        if (real.getParent() == null || (!real.equals(source) && MountLabels.isSystemPath(real.toString()))) {
            throw EngineException.invalid(source + " leads to the system path " + real + "; use the files on the node");
        }
        return new LiveFiles(name, real);
    }

    private VolumeFileList list(String name, LocalFileQuery query) throws IOException {
        LiveFiles files = files(name, query);
        String path = RequestedPaths.checked(query.path());
        DirectoryPage<String> page = VolumeFileFormat.page(query.after(), query.match(), query.limit());
        VolumeEntry listed = files.describe(path);
        List<VolumeEntry> entries = listed.isDirectory() ? files.list(path, page) : List.of();
        return VolumeFileFormat.listing(null, listed, entries, page);
    }

    private Reply download(String name, LocalFileQuery query) throws IOException {
        LiveFiles files = files(name, query);
        String path = RequestedPaths.checked(query.path());
        VolumeEntry entry = files.describe(path);
        return VolumeFileFormat.download(
                name,
                path,
                entry,
                response -> onPlatformThread(() -> {
                            OutputStream out = ResponseOutputStream.buffered(response);
                            try (var _ = use(files)) {
                                if (entry.isDirectory()) {
                                    files.archive(path, VolumeFileFormat.downloadName(name, path, entry), out);
                                } else {
                                    files.read(path, out);
                                }
                            }
                            return out;
                        })
                        .flush());
    }

    private FormerVersion replace(TypedCall<LocalFileQuery, ?, ?> call) throws IOException, InterruptedException {
        String name = ClusterVolumeEndpoints.name(call);
        LiveFiles files = files(name, call.query());
        String inside = restore(call);
        try (var _ = use(files)) {
            return inside.isEmpty()
                    ? FormerVersion.NONE
                    : new FormerVersions(engineProvider.engine().volumes()).keep(name, files, call.query(), inside);
        }
    }

    /**
     * Downloads the path beside the volume, where no container can redirect restic's writes, and then renames it. The
     * request's body is the repository.
     *
     * @return the new path of what was replaced, or the empty string
     */
    private String restore(TypedCall<LocalFileQuery, ?, ?> call) throws IOException, InterruptedException {
        String name = ClusterVolumeEndpoints.name(call);
        LocalFileQuery query = call.query();
        LiveFiles files = files(name, query);
        String path = RequestedPaths.checked(query.path());
        boolean mountPoint = HostMounts.isMounted(files.root());
        Path staging = mountPoint
                ? directories().pathStaging().resolve(name)
                : files.root().resolveSibling(LiveFiles.STAGING);
        if (!files.describe("").isDirectory()) {
            throw EngineException.invalid("volume " + name + " is a single file; restore it without --path");
        }
        var _ = files.firstMissing(path);
        if (!restoring.add(staging)) {
            throw EngineException.conflict(
                    "another path is being restored in volume " + name + "; try again afterwards");
        }
        try (var _ = use(files);
                Closeable _ = () -> AtomicFiles.deleteTree(staging)) {
            if (!query.checkpoint().isEmpty()) {
                return files.installCopy(path, new LiveFiles(name, checkpoint(name, query)));
            }
            AtomicFiles.deleteTree(staging);
            PrivateFiles.createDirectory(staging);
            LiveFiles staged = new LiveFiles(name, stage(call, path, staging));
            DiskSync.fileSystem(staging);
            if (Requester.current().isGone()) {
                // Its manager no longer keeps other operations away from the volume.
                throw new IOException("the request was withdrawn");
            }
            return mountPoint ? files.installCopy(path, staged) : files.install(path, staged);
        } finally {
            restoring.remove(staging);
        }
    }

    private Path checkpoint(String name, LocalFileQuery query) throws IOException {
        Engine engine = engineProvider.engine();
        return query.bind().isEmpty()
                ? engine.volumes().checkpoints().data(engine.volumes().require(name), query.checkpoint())
                : new ClaimedPaths(engine.settings().dataRoot().resolve("engine"), List::of)
                        .checkpoints()
                        .data(
                                VolumeClaim.newBuilder()
                                        .setName(name)
                                        .setHostPath(query.bind())
                                        .build(),
                                query.checkpoint());
    }

    private Closeable use(LiveFiles files) {
        return engineProvider.engine().volumes().replicas().users().enter(files.root());
    }

    private ResticDirectories directories() {
        EngineSettings settings = engineProvider.engine().settings();
        return ResticDirectories.of(settings.dataRoot(), settings.execRoot());
    }

    private Path stage(TypedCall<LocalFileQuery, ?, ?> call, String path, Path staging)
            throws IOException, InterruptedException {
        Engine engine = engineProvider.engine();
        try (ResticFiles snapshot = new ResticFiles(
                BackupRepository.parseFrom(call.raw().body()),
                directories(),
                call.query().snapshot())) {
            LongAdder below = new LongAdder();
            ResticFiles.Found found = snapshot.find(path, true, entry -> below.add(entry.sizeBytes() + BLOCK_BYTES));
            long needed = below.sum() + found.entry().sizeBytes();
            Volume volume = engine.volumes().find(call.path("name"));
            if (volume != null && ReplicaData.includes(volume)) {
                engine.volumes().replicas().reserve(volume, needed);
            }
            long free = DiskSpace.of(staging).availableBytes();
            if (needed > free) {
                throw new IOException("it needs " + ByteSizes.format(needed) + ", and only " + ByteSizes.format(free)
                        + " are free; free some space on the volume's node");
            }
            return snapshot.restore(found, staging);
        }
    }
}
