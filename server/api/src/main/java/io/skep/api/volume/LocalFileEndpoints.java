package io.skep.api.volume;

import io.skep.api.backend.EngineProvider;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseOutputStream;
import io.skep.api.http.Router;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticFiles;
import io.skep.certs.PrivateFiles;
import io.skep.common.ByteSizes;
import io.skep.common.EngineException;
import io.skep.common.MountLabels;
import io.skep.common.files.DirectoryPage;
import io.skep.common.files.VolumeEntry;
import io.skep.engine.Engine;
import io.skep.engine.EngineSettings;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.LiveFiles;
import io.skep.engine.volume.ReplicaData;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSpace;
import io.skep.linux.DiskSync;
import io.skep.wire.BackupRepository;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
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
        add(router, "GET", "", this::list);
        add(router, "GET", "/content", this::download);
        add(router, "POST", "/restore", this::restore);
    }

    private static void add(Router router, String method, String suffix, Router.Endpoint endpoint) {
        router.add(method, LocalVolumeEndpoints.PATH + "/{name}/files" + suffix, call -> {
            try {
                return onPlatformThread(() -> endpoint.handle(call));
            } catch (IOException e) {
                return Reply.error(
                        500,
                        "failed to " + (method.equals("GET") ? "read /" : "restore /") + call.query("path")
                                + " of volume " + call.path("name") + ": " + e.getMessage());
            }
        });
    }

    /** A slow disk or a lost file server would block the carrier of a virtual thread. */
    private static <T> T onPlatformThread(Callable<T> work) throws IOException, InterruptedException {
        FutureTask<T> task = new FutureTask<>(work);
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

    private LiveFiles files(Call call) throws IOException {
        String name = ClusterVolumeEndpoints.name(call);
        Engine engine = engineProvider.engine();
        if (call.flag("shared")) {
            return LiveFiles.ofShared(name, engine.fences().root());
        } else if (call.query("bind").isEmpty()) {
            return LiveFiles.ofLocal(engine.volumes().require(name));
        }
        Path source = Path.of(call.query("bind"));
        if (!Files.exists(source)) {
            throw EngineException.notFound(source + " is missing on its node; check that its disk is mounted");
        }
        // A container may be able to replace the source with a link.
        Path real = source.toRealPath();
        if (real.getParent() == null || (!real.equals(source) && MountLabels.isSystemPath(real.toString()))) {
            throw EngineException.invalid(source + " leads to the system path " + real + "; use the files on the node");
        }
        return new LiveFiles(name, real);
    }

    private Reply list(Call call) throws IOException {
        LiveFiles files = files(call);
        String path = VolumeFileFormat.path(call);
        DirectoryPage<String> page = VolumeFileFormat.page(call);
        VolumeEntry listed = files.describe(path);
        List<VolumeEntry> entries = listed.isDirectory() ? files.list(path, page) : List.of();
        return Reply.json(JsonOut.object(out -> VolumeFileFormat.writeListing(out, listed, entries, page)));
    }

    private Reply download(Call call) throws IOException {
        LiveFiles files = files(call);
        String path = VolumeFileFormat.path(call);
        VolumeEntry entry = files.describe(path);
        return VolumeFileFormat.download(
                call,
                entry,
                response -> onPlatformThread(() -> {
                            OutputStream out = ResponseOutputStream.buffered(response);
                            try (var _ = use(files)) {
                                if (entry.isDirectory()) {
                                    files.archive(path, VolumeFileFormat.downloadName(call, entry), out);
                                } else {
                                    files.read(path, out);
                                }
                            }
                            return out;
                        })
                        .flush());
    }

    /**
     * Downloads the path beside the volume, where no container can redirect restic's writes, and then renames it. The
     * request's body is the repository, and the response's the new path of what was replaced.
     */
    private Reply restore(Call call) throws IOException, InterruptedException {
        LiveFiles files = files(call);
        String name = call.path("name");
        String path = VolumeFileFormat.path(call);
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
            AtomicFiles.deleteTree(staging);
            PrivateFiles.createDirectory(staging);
            LiveFiles staged = new LiveFiles(name, stage(call, path, staging));
            DiskSync.fileSystem(staging);
            return Reply.text(mountPoint ? files.installCopy(path, staged) : files.install(path, staged), Map.of());
        } finally {
            restoring.remove(staging);
        }
    }

    private Closeable use(LiveFiles files) {
        return engineProvider.engine().volumes().replicas().users().enter(files.root());
    }

    private ResticDirectories directories() {
        EngineSettings settings = engineProvider.engine().settings();
        return ResticDirectories.of(settings.dataRoot(), settings.execRoot());
    }

    private Path stage(Call call, String path, Path staging) throws IOException, InterruptedException {
        Engine engine = engineProvider.engine();
        try (ResticFiles snapshot =
                new ResticFiles(BackupRepository.parseFrom(call.body()), directories(), call.query("snapshot"))) {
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
