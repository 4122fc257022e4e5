package io.skep.api.volume;

import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.json.QueryParameters;
import io.skep.apitypes.volume.ImportedVolume;
import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.apitypes.volume.VolumeExportQuery;
import io.skep.apitypes.volume.VolumeImportQuery;
import io.skep.common.EngineException;
import io.skep.common.volume.MountLabels;
import io.skep.common.volume.OldData;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.copy.LocalTreeCopy;
import io.skep.engine.copy.TreeReceiver;
import io.skep.engine.copy.TreeSender;
import io.skep.engine.copy.TreeSize;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.HostPath;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.VolumeStaging;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.FileNames;
import io.skep.operations.EngineProvider;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A node's side of {@link VolumeTransferEndpoints}. Only node calls reach it. */
final class LocalTransferEndpoints {
    /** The name of the tree in the copy protocol. */
    private static final String TREE = "data";

    /** Holds the token of an import that is complete and verified. */
    private static final String TOKEN = "token";

    /** The staging directory inside an export's target, which exists until the export is complete. */
    private static final String PARTIAL = ".skep-export";

    private final EngineProvider engineProvider;

    /** The running transfers, by the directory that they write to. */
    private final Map<Object, Thread> transfers = new ConcurrentHashMap<>();

    LocalTransferEndpoints(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    void addTo(Router router) {
        router.add(
                LocalVolumeCalls.STAGE_IMPORT, call -> stage(ClusterVolumeEndpoints.name(call), call.bodyFromNode()));
        router.add(
                LocalVolumeCalls.IMPORT,
                Router.InputMode.CONNECTION,
                call -> receive(ClusterVolumeEndpoints.name(call), call.query()));
        router.add(
                LocalVolumeCalls.COMMIT_IMPORT,
                Router.InputMode.WHOLE,
                call -> commit(ClusterVolumeEndpoints.name(call), call.query()));
        router.add(
                LocalVolumeCalls.EXPORT,
                Router.InputMode.CONNECTION,
                call -> send(ClusterVolumeEndpoints.name(call), call.query()));
        router.add(LocalVolumeCalls.EXPORT_HOST_PATH, Router.InputMode.CONNECTION, call -> sendHostPath(call.query()));
    }

    private Reply receive(String name, VolumeImportQuery query) throws IOException {
        Engine engine = engineProvider.engine();
        requireReplaceable(engine, name);
        Path source = query.path().isEmpty() ? null : source(query.path(), engine);
        Path directory = engine.volumes().staging().openImport(name);
        return transfer(directory, session -> {
            AtomicFiles.delete(directory.resolve(TOKEN));
            if (source == null) {
                try (TreeReceiver receiver =
                        new TreeReceiver(directory, Set.of(TREE), session.input(), session.output())) {
                    receiver.receive();
                }
            } else if (!LocalTreeCopy.copy(source, directory, TREE, session::progress)) {
                throw new IOException(source + " changed during the import; stop the application that writes to it,"
                        + " and repeat the command");
            }
            String token = complete(directory);
            // The client gets the commit's query string, without the question mark.
            return QueryParameters.format(new ImportedVolume.Receipt(query.node(), token))
                    .substring(1);
        });
    }

    private static String complete(Path directory) throws IOException {
        String token = UUID.randomUUID().toString();
        AtomicFiles.write(directory.resolve(TOKEN), token.getBytes(StandardCharsets.UTF_8));
        return token;
    }

    private ImportedVolume.Receipt stage(String name, LocalVolumeCalls.ImportPass pass)
            throws IOException, InterruptedException {
        Engine engine = engineProvider.engine();
        requireReplaceable(engine, name);
        Path source = source(pass.path(), engine);
        List<ContainerRecord> writers = users(engine, pass.path(), MountPoint::getWritable);
        if (HostPath.firstFile(source) == null) {
            throw EngineException.conflict(pass.path() + " has no files; check that its disk is mounted");
        }
        for (ContainerRecord writer : writers) {
            if (pass.last() || !VolumeUsers.isTask(writer)) {
                throw EngineException.conflict(
                        "container " + VolumeUsers.name(writer) + " writes to " + pass.path() + "; stop it first");
            }
        }
        Path directory = engine.volumes().staging().openImport(name);
        FutureTask<String> work = new FutureTask<>(() -> {
            acquire(directory);
            try {
                AtomicFiles.delete(directory.resolve(TOKEN));
                if (!LocalTreeCopy.copy(source, directory, TREE, (_, _) -> {}) && pass.last()) {
                    throw new IOException(source + " changed during the copy; stop the process that writes to it");
                }
                return pass.last() ? complete(directory) : "";
            } finally {
                transfers.remove(directory);
            }
        });
        Thread.ofPlatform().daemon().name("volume-transfer").start(work);
        try {
            return new ImportedVolume.Receipt("", work.get());
        } catch (ExecutionException e) {
            throw EngineException.conflict(
                    String.valueOf(Objects.requireNonNullElse(e.getCause(), e).getMessage()));
        } finally {
            work.cancel(true);
        }
    }

    private static Path source(String path, Engine engine) throws IOException {
        Path source = absolute(path);
        if (!Files.isDirectory(source)) {
            throw EngineException.notFound(path + " is not a directory on this node");
        }
        Path real = source.toRealPath();
        if (engine.volumes().staging().scratch().toRealPath().startsWith(real)) {
            throw EngineException.invalid(path + " contains Skep's own volumes; name the application's directory");
        }
        return real;
    }

    private static Path absolute(String path) {
        if (!path.startsWith("/") || path.indexOf(0) >= 0) {
            throw EngineException.invalid("invalid path \"" + path + "\": expected an absolute path on the node");
        }
        return FileNames.path(path).normalize();
    }

    private static void requireReplaceable(Engine engine, String name) {
        Volume volume = engine.volumes().find(name);
        if (volume != null) {
            requireLocal(volume);
        }
        List<ContainerRecord> running = new VolumeUsers(engine.containers(), engine.volumes()).running(name, _ -> true);
        if (!running.isEmpty()) {
            throw EngineException.conflict("volume " + name + " is in use by container "
                    + VolumeUsers.name(running.getFirst()) + "; stop it first");
        }
    }

    private static void requireLocal(Volume volume) {
        if (!VolumeGeneration.appliesTo(volume)) {
            throw EngineException.invalid("volume " + volume.getName()
                    + " is shared or has a driver or a device; copy its files on the storage that holds them");
        }
    }

    /** Responds with the name of the volume that keeps the former data, if there was any. */
    private synchronized Reply commit(String name, ImportedVolume.Receipt receipt) throws IOException {
        Engine engine = engineProvider.engine();
        requireReplaceable(engine, name);
        VolumeStaging staging = engine.volumes().staging();
        Path directory = staging.openImport(name);
        // Keeps another import out of the directory.
        Thread other = transfers.putIfAbsent(directory, Thread.currentThread());
        try {
            Path token = directory.resolve(TOKEN);
            if (other != null
                    || !Files.exists(token)
                    || !Files.readString(token).equals(receipt.token())) {
                throw EngineException.conflict(
                        "another import of volume " + name + " has replaced this one; repeat the command");
            }
            AtomicFiles.delete(token);
            String kept = staging.replace(directory.resolve(TREE), name);
            AtomicFiles.deleteTree(directory);
            return Reply.text(kept, Map.of());
        } finally {
            transfers.remove(directory, Thread.currentThread());
        }
    }

    private Reply send(String name, VolumeExportQuery query) throws IOException {
        Engine engine = engineProvider.engine();
        Volume volume = engine.volumes().require(name);
        requireLocal(volume);
        if (VolumeGeneration.hasLostData(volume)) {
            throw EngineException.notFound("the data directory of volume " + name + " is missing on its node");
        }
        return sendTree(
                Path.of(volume.getMountpoint()),
                query.path(),
                query.replace(),
                new VolumeUsers(engine.containers(), engine.volumes()).running(name, MountPoint::getWritable));
    }

    private Reply sendHostPath(LocalVolumeCalls.HostPathExportQuery query) throws IOException {
        Engine engine = engineProvider.engine();
        Path data = source(query.source(), engine);
        if (HostPath.firstFile(data) == null) {
            throw EngineException.conflict(query.source() + " has no files; check that its disk is mounted");
        }
        if (query.replace() && Files.exists(absolute(query.path()))) {
            Path target = absolute(query.path()).toRealPath();
            if (data.startsWith(target) || target.startsWith(data)) {
                throw EngineException.invalid(
                        query.path() + " overlaps with " + query.source() + "; choose another directory");
            }
        }
        return sendTree(data, query.path(), query.replace(), users(engine, query.source(), MountPoint::getWritable));
    }

    /** Returns the running containers with a matching bind of a path, or of one below it. */
    private static List<ContainerRecord> users(Engine engine, String path, Predicate<MountPoint> wanted) {
        return engine.containers().all().stream()
                .map(Container::record)
                .filter(record -> VolumeUsers.isRunning(record)
                        && record.getMountsList().stream()
                                .anyMatch(mount -> mount.getType().equals("bind")
                                        && wanted.test(mount)
                                        && FileNames.path(mount.getSource()).startsWith(absolute(path))))
                .toList();
    }

    private Reply sendTree(Path data, String path, boolean replace, List<ContainerRecord> writers) throws IOException {
        Engine engine = engineProvider.engine();
        Path kept = replace ? setAside(path, engine) : null;
        Path target = path.isEmpty() ? null : target(path, data);
        return transfer(target == null ? new Object() : target, session -> {
            if (kept != null) {
                session.warn("the old data of the directory is kept in " + kept);
            }
            if (!writers.isEmpty()) {
                session.warn("container " + VolumeUsers.name(writers.getFirst())
                        + " can write to the volume, so the copy may be inconsistent; stop it for an exact one");
            }
            if (target != null) {
                try (var _ = engine.volumes().replicas().users().enter(data)) {
                    export(data, target, session);
                }
                return "";
            }
            try (var _ = engine.volumes().replicas().users().enter(data);
                    TreeSender sender = new TreeSender(
                            new TreeMap<>(Map.of(TREE, data.resolve("."))),
                            engine.volumes().staging().scratch(engine.settings().execRoot()),
                            InstantSource.system(),
                            session.input(),
                            session.output())) {
                TreeSize total = sender.begin();
                sender.pass(true, done -> session.progress(done, total));
            }
            return "";
        });
    }

    /** Renames a directory that has files, and returns its new path. An interrupted export resumes instead. */
    private static @Nullable Path setAside(String path, Engine engine) throws IOException {
        if (!Files.isDirectory(absolute(path))) {
            return null;
        }
        Path real = source(path, engine);
        if (MountLabels.isSystemPath(real.toString())
                || real.startsWith(engine.volumes()
                        .staging()
                        .scratch()
                        .toRealPath()
                        .resolveSibling("")
                        .normalize())) {
            throw EngineException.invalid(path + " belongs to the system or to Skep; choose another directory");
        }
        try (Stream<Path> entries = Files.list(real)) {
            if (entries.allMatch(entry -> entry.endsWith(PARTIAL))) {
                return null;
            }
        }
        List<ContainerRecord> users = users(engine, path, _ -> true);
        if (!users.isEmpty()) {
            throw EngineException.conflict(
                    path + " is in use by container " + VolumeUsers.name(users.getFirst()) + "; stop it first");
        }
        Path kept = real.resolveSibling(real.getFileName() + OldData.replacedSuffix());
        try {
            Files.move(real, kept, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            throw EngineException.conflict("failed to set " + path + " aside: " + e.getMessage()
                    + "; move its files elsewhere, and export without --replace");
        }
        DiskSync.directory(kept.resolveSibling("."));
        return kept;
    }

    private static Path target(String path, Path data) throws IOException {
        Path target = absolute(path);
        Path existing = target;
        while (!Files.exists(existing)) {
            existing = existing.resolve("..").normalize();
        }
        if (existing.toRealPath().startsWith(data)) {
            throw EngineException.invalid(path + " is inside the volume; choose another directory");
        }
        if (!Files.isDirectory(existing)) {
            throw EngineException.invalid(existing + " is not a directory on this node");
        }
        Path real = Files.createDirectories(target).toRealPath();
        try (Stream<Path> entries = Files.list(real)) {
            if (!entries.allMatch(entry -> entry.endsWith(PARTIAL) && isPrivate(entry))) {
                throw EngineException.conflict(path + " is not empty; choose a new or empty directory");
            }
        }
        return real;
    }

    /** Another user's directory or link must not direct where the daemon writes. */
    private static boolean isPrivate(Path directory) {
        try {
            return Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)
                    && Files.getOwner(directory, LinkOption.NOFOLLOW_LINKS)
                            .equals(Files.getOwner(Path.of("/proc/self/")));
        } catch (IOException e) {
            return false;
        }
    }

    /** The copy is assembled inside the target, which may be the root of a file system. */
    private static void export(Path data, Path target, TransferSession session) throws IOException {
        Path partial = Files.createDirectories(target.resolve(PARTIAL));
        var _ = LocalTreeCopy.copy(data, partial, TREE, session::progress);
        Path copy = partial.resolve(TREE);
        Map<String, Object> root = Files.readAttributes(copy, "unix:uid,gid,mode,lastModifiedTime");
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(copy)) {
            for (Path entry : entries) {
                Files.move(entry, target.resolve(entry.getFileName()), StandardCopyOption.ATOMIC_MOVE);
            }
        }
        AtomicFiles.deleteTree(partial);
        for (String attribute : List.of("uid", "gid", "mode", "lastModifiedTime")) {
            Files.setAttribute(target, "unix:" + attribute, root.get(attribute));
        }
        DiskSync.directory(target);
    }

    /**
     * Runs a transfer on a platform thread, which its system calls need. It cancels an earlier one to the same
     * directory, whose client may have vanished without closing its connection.
     */
    private Reply transfer(Object directory, TransferSession.Work work) {
        return new Reply.Hijacked(stream -> {
            stream.begin("application/octet-stream");
            Thread thread = Thread.ofPlatform()
                    .daemon()
                    .name("volume-transfer")
                    .start(() -> new TransferSession(stream).run(session -> {
                        acquire(directory);
                        try {
                            return work.run(session);
                        } finally {
                            transfers.remove(directory);
                        }
                    }));
            stream.onEnd(thread::interrupt);
            thread.join();
        });
    }

    private void acquire(Object directory) throws InterruptedException {
        for (Thread earlier = transfers.putIfAbsent(directory, Thread.currentThread());
                earlier != null;
                earlier = transfers.putIfAbsent(directory, Thread.currentThread())) {
            // A commit is not cancelled, and its request's thread may live on.
            if (!earlier.isVirtual()) {
                earlier.interrupt();
            }
            earlier.join(100);
        }
    }
}
