package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.common.MissingBindSourceException;
import io.skep.common.container.OciMount;
import io.skep.containerd.types.Mount;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.ConfinedRoot.Entry;
import io.skep.engine.file.HostMounts;
import io.skep.engine.file.MountedRoot;
import io.skep.engine.file.TreeArchive;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.Driver;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import io.skep.engine.record.VolumeOptions;
import io.skep.engine.volume.MountParser.MountSpec;
import io.skep.engine.volume.shipped.VersionView;
import io.skep.linux.DiskSync;
import io.skep.linux.FileNames;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Mounts volumes, images, host directories and tmpfs into containers.
 *
 * <p>A volume subpath ({@code Subpath}) is resolved within the volume, whatever symbolic links it contains, and
 * bind-mounted at a private location that is passed to the runtime. If the runtime got the original path, a link
 * created at the last moment could escape the volume.
 */
public final class VolumeMounts implements MountProvider {
    private static final Logger LOG = LoggerFactory.getLogger(VolumeMounts.class);
    private static final int PIPE_BYTES = 256 << 10;

    private final Volumes volumes;
    private final WriterFences fences;
    private final ImageMounts images;
    private final Path directory;
    private final ExecutorService executor;

    /**
     * Removes the temporary mounts that a killed engine left.
     *
     * @param directory holds mount points; does not survive a reboot
     */
    public VolumeMounts(
            Volumes volumes, WriterFences fences, ImageMounts images, Path directory, ExecutorService executor)
            throws IOException {
        this.volumes = volumes;
        this.fences = fences;
        this.images = images;
        this.directory = directory;
        this.executor = executor;
        MountedRoot.unmountStale(roots());
    }

    private Path roots() {
        return directory.resolve("roots");
    }

    @Override
    public void register(ContainerRecord container) {
        Volumes.namesUsedBy(container).forEach(name -> volumes.addReference(name, container.getId()));
    }

    @Override
    public @Nullable Volume findVolume(String name) {
        return volumes.find(name);
    }

    /** Rejects the {@code Binds} that a container could not be created with. */
    public static void checkBinds(HostConfig host) {
        host.getBindsList().forEach(bind -> MountParser.bind(bind, host.getVolumeDriver()));
    }

    @Override
    public void requireSources(HostConfig host) {
        for (var mount : host.getMountsList()) {
            if (mount.getType().equals("bind")) {
                SharedMountGuard.OF_HOST.requireMounted(mount.getSource());
            } else if (mount.getType().equals("volume")) {
                VolumeOptions options = mount.getVolumeOptions();
                volumes.requireAvailable(request(mount.getSource(), options.getDriverConfig(), options.getLabelsMap()));
            }
        }
    }

    private static CreateVolume request(String name, @Nullable Driver driver, Map<String, String> labels) {
        return CreateVolume.newBuilder()
                .setName(name)
                .setDriver(driver == null ? "" : driver.getName())
                .putAllDriverOpts(driver == null ? Map.of() : driver.getOptionsMap())
                .putAllLabels(labels)
                .build();
    }

    @Override
    public List<MountPoint> create(ContainerRecord container, Function<String, ContainerRecord> others) {
        List<MountPoint> points = new ArrayList<>();
        try {
            for (MountSpec wanted : MountParser.parse(container, others).values()) {
                MountPoint point = wanted.point();
                if (point.getType().equals(ImageMounts.TYPE)) {
                    // Added first, so that a failure releases its lease.
                    points.add(point);
                    int index = points.size() - 1;
                    points.set(index, images.create(container.getId(), point, index));
                    continue;
                }
                if (!point.getType().equals("volume")) {
                    points.add(point);
                    continue;
                }
                Volume volume = volumes.createFor(
                        container.getId(), request(point.getName(), wanted.driver(), wanted.volumeLabels()));
                points.add(point.toBuilder()
                        .setName(volume.getName())
                        .setDriver(volume.getDriver())
                        .setSource(volume.getMountpoint())
                        .build());
            }
            return points;
        } catch (RuntimeException e) {
            release(container.toBuilder().addAllMounts(points).build(), true);
            throw e;
        }
    }

    @Override
    public void populate(ContainerRecord container, List<Mount> rootfs) throws IOException {
        List<MountPoint> copied = container.getMountsList().stream()
                .filter(each -> each.getType().equals("volume") && each.getCopies())
                .filter(each -> !isShared(each) || fences.admitting(container, List.of(each.getName())) != null)
                .toList();
        if (copied.isEmpty()) {
            return;
        }
        try (MountedRoot image = MountedRoot.of(roots(), rootfs, true)) {
            for (MountPoint point : copied) {
                try (Entry place = image.root().entry(point.getDestination(), true)) {
                    Path data = volumes.mount(point.getName(), container.getId(), attributes(container, point));
                    try {
                        runIsolated(point, () -> copy(place, data));
                    } finally {
                        volumes.unmount(point.getName(), container.getId());
                    }
                } catch (NoSuchFileException | NotDirectoryException e) {
                    LOG.debug("volume: image has no directory {} to copy from", point.getDestination());
                }
            }
        }
    }

    /** Accesses a volume's files, on a thread of its own if they depend on a plugin or server that may hang. */
    private void runIsolated(MountPoint point, NetworkShares.Call access) throws IOException {
        if (point.getType().equals("volume") && !Volumes.isOnThisNode(volumes.require(point.getName()))) {
            NetworkShares.runOnPlatformThread(access);
        } else {
            access.run();
        }
    }

    private void copy(Entry from, Path to) throws IOException {
        try (DirectoryStream<Path> each = Files.newDirectoryStream(to)) {
            if (each.iterator().hasNext()) {
                return;
            }
        }
        try (PipedInputStream in = new PipedInputStream(PIPE_BYTES);
                PipedOutputStream out = new PipedOutputStream(in);
                ConfinedRoot root = ConfinedRoot.of(to)) {
            Future<?> written = executor.submit(() -> {
                try (out) {
                    TreeArchive.write(from, "", anywhere -> true, out);
                }
                return null;
            });
            TreeArchive.extract(root, "", in, true);
            in.transferTo(OutputStream.nullOutputStream());
            written.get();
            // A volume is filled only once, so files that a power cut emptied would stay empty.
            DiskSync.fileSystem(to);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("the engine is stopping", e);
        } catch (ExecutionException e) {
            throw new IOException(
                    "failed to populate volume from image: "
                            + Objects.requireNonNullElse(e.getCause(), e).getMessage(),
                    e);
        }
        TreeArchive.Status status = TreeArchive.Status.of(from.path());
        Files.setAttribute(to, "unix:uid", (int) status.uid(), LinkOption.NOFOLLOW_LINKS);
        Files.setAttribute(to, "unix:gid", (int) status.gid(), LinkOption.NOFOLLOW_LINKS);
        Files.setAttribute(to, "unix:mode", status.mode() & 07777);
    }

    private static Map<String, String> attributes(ContainerRecord container, MountPoint point) {
        Map<String, String> attributes = new HashMap<>();
        attributes.put("container", container.getId());
        attributes.put("destination", point.getDestination());
        attributes.put("propagation", point.getPropagation());
        attributes.put("read/write", Boolean.toString(point.getWritable()));
        return attributes;
    }

    private boolean isShared(MountPoint point) {
        return point.getType().equals("volume") && volumes.isShared(point.getName());
    }

    @Override
    public void beforeStart(ContainerRecord container, int pid) {
        List<String> written = container.getMountsList().stream()
                .filter(point -> point.getWritable() && isShared(point))
                .map(MountPoint::getName)
                .distinct()
                .toList();
        if (written.isEmpty()) {
            return;
        }
        try {
            fences.require(container, written).guard(pid);
        } catch (IOException e) {
            throw EngineException.internal(
                    "failed to fence the writer of shared volume " + String.join(", ", written) + ": " + e.getMessage(),
                    e);
        }
    }

    @Override
    public List<OciMount> activate(ContainerRecord container) {
        List<OciMount> all = new ArrayList<>();
        List<MountPoint> points = container.getMountsList();
        for (int i = 0; i < points.size(); i++) {
            MountPoint point = points.get(i);
            if (point.getType().equals("volume")) {
                volume(container, point, i).forEach(mount -> all.add(withSourceFlags(point, mount)));
                continue;
            }
            all.add(withSourceFlags(
                    point,
                    switch (point.getType()) {
                        case "bind" -> bind(point);
                        case "tmpfs" -> new OciMount(point.getDestination(), "tmpfs", "tmpfs", point.getOptionsList());
                        default ->
                            new OciMount(
                                    point.getDestination(),
                                    "bind",
                                    image(container, point, i).toString(),
                                    List.of("rbind", readOnly(point), point.getPropagation()));
                    }));
        }
        container
                .getHostConfig()
                .getTmpfsMap()
                .forEach((destination, options) -> all.add(new OciMount(
                        "/" + ConfinedRoot.clean(destination),
                        "tmpfs",
                        "tmpfs",
                        MountParser.tmpfsOptions(destination, options))));
        // Mount parents before the mounts nested in them.
        all.sort(Comparator.comparingInt(each -> Path.of(each.destination()).getNameCount()));
        return all;
    }

    private OciMount bind(MountPoint point) {
        SharedMountGuard.OF_HOST.requireMounted(point.getSource());
        // The container may be older than the view.
        Path source = Path.of(volumes.views().behind(point.getSource()));
        if (!Files.exists(source)) {
            if (!point.getMakesSource()) {
                throw MissingBindSourceException.rejection(point.getSource());
            }
            try {
                Files.createDirectories(source);
            } catch (IOException e) {
                throw EngineException.internal(
                        "error while creating mount source path '" + source + "': mkdir " + source + ": "
                                + e.getMessage(),
                        e);
            }
        }
        checkPropagation(source, point.getPropagation());
        List<String> options = new ArrayList<>();
        options.add(point.getOptionsList().contains("bind") ? "bind" : "rbind");
        if (!point.getWritable()) {
            options.add(readOnly(point));
        }
        options.add(point.getPropagation());
        return new OciMount(point.getDestination(), "bind", source.toString(), options);
    }

    /** Recursive unless the user has opted out. {@code RecursiveReadOnly} adapts that to the runtime and kernel. */
    private static String readOnly(MountPoint point) {
        return point.getOptionsList().contains("ro") ? "ro" : "rro";
    }

    /**
     * Adds the restrictions of the source's mount, such as noexec. A bind mount inherits them, but crun remounts each
     * one with only the flags of the spec, and runc those that have flags.
     */
    private OciMount withSourceFlags(MountPoint point, OciMount mount) {
        if (!mount.type().equals("bind")) {
            return mount;
        }
        Set<String> options = new LinkedHashSet<>(mount.options());
        try {
            runIsolated(point, () -> options.addAll(LinuxFiles.mountRestrictions(Path.of(mount.source()))));
        } catch (IOException e) {
            // Not fatal: a FUSE file system may refuse statfs, even to root.
            LOG.warn("{} may lose mount flags such as noexec: {}", mount.source(), e.getMessage());
        }
        return new OciMount(mount.destination(), mount.type(), mount.source(), List.copyOf(options));
    }

    private static void checkPropagation(Path source, String propagation) {
        boolean shared = propagation.endsWith("shared");
        boolean follows = propagation.endsWith("slave");
        if (!shared && !follows) {
            return;
        }
        try {
            HostMounts.MountInfo mount = HostMounts.containing(source.toRealPath());
            if (!mount.shared() && (shared || !mount.slave())) {
                throw EngineException.invalid("path " + source + " is mounted on " + mount.target()
                        + " but it is not a shared" + (follows ? " or slave" : "") + " mount");
            }
        } catch (IOException e) {
            throw EngineException.internal("failed to read host mounts: " + e.getMessage(), e);
        }
    }

    /** Returns the mount of a volume, followed by those of the container's {@link VersionView}, if it has one. */
    private List<OciMount> volume(ContainerRecord container, MountPoint point, int index) {
        Path data = volumes.mount(point.getName(), container.getId(), attributes(container, point));
        List<String> options = new ArrayList<>();
        options.add("rbind");
        // Omit rw: with it, runc 1.2 and later clear the volume's other mount flags, such as noexec.
        if (!point.getWritable()) {
            options.add(readOnly(point));
        }
        options.add(point.getPropagation().isEmpty() ? "rprivate" : point.getPropagation());
        VersionView view = new VersionView(data, container.getId());
        String subpath = ConfinedRoot.clean(point.getSubpath());
        List<OciMount> mounts = new ArrayList<>();
        for (VersionView.Bind bind : binds(view, point, subpath)) {
            boolean first = mounts.isEmpty();
            String destination = first
                    ? point.getDestination()
                    : "/"
                            + ConfinedRoot.clean(
                                    point.getDestination() + "/" + bind.path().substring(subpath.length()));
            if (!first && isCovered(container, point, destination)) {
                continue;
            }
            Path source = bind.fromView() ? view.files() : data;
            if (!first && bind.fromView()) {
                // No container has had access to this path yet.
                source = source.resolve(FileNames.path(bind.path()));
            } else if (!bind.path().isEmpty()) {
                MountPoint part = point.toBuilder().setSubpath(bind.path()).build();
                source =
                        subpath(container, part, source, first ? Integer.toString(index) : index + "-" + mounts.size());
            }
            mounts.add(new OciMount(destination, "bind", source.toString(), options));
        }
        return mounts;
    }

    private List<VersionView.Bind> binds(VersionView view, MountPoint point, String subpath) {
        try {
            return isPlain(point) ? view.binds(subpath) : List.of(new VersionView.Bind(subpath, false));
        } catch (IOException e) {
            throw EngineException.internal("failed to mount volume " + point.getName() + ": " + e.getMessage(), e);
        }
    }

    private boolean isPlain(MountPoint point) {
        Volume volume = volumes.find(point.getName());
        return volume != null && VolumeGeneration.appliesTo(volume);
    }

    /** Returns whether another mount, which is nested in a volume's, hides a path. */
    private static boolean isCovered(ContainerRecord container, MountPoint volume, String path) {
        String outer = "/" + ConfinedRoot.clean(volume.getDestination()) + "/";
        return Stream.concat(
                        container.getMountsList().stream().map(MountPoint::getDestination),
                        container.getHostConfig().getTmpfsMap().keySet().stream())
                .map(destination -> "/" + ConfinedRoot.clean(destination) + "/")
                .anyMatch(inner -> inner.length() > outer.length() && (path + "/").startsWith(inner));
    }

    private Path image(ContainerRecord container, MountPoint point, int index) {
        try (MountedRoot image = MountedRoot.of(roots(), images.mounts(container.getId(), index), true)) {
            return subpath(container, point, image.path(), Integer.toString(index));
        } catch (IOException e) {
            throw EngineException.internal("failed to mount image " + point.getName() + ": " + e.getMessage(), e);
        }
    }

    private Path subpath(ContainerRecord container, MountPoint point, Path data, String name) {
        Path target = subpaths(container).resolve(name);
        try {
            runIsolated(point, () -> bindSubpath(data, point.getSubpath(), target));
            return target;
        } catch (NoSuchFileException | NotDirectoryException e) {
            throw EngineException.invalid("cannot access path " + data.resolve(point.getSubpath()) + ": "
                    + point.getSubpath() + " not found in " + point.getType() + " " + point.getName());
        } catch (IOException e) {
            throw EngineException.internal(
                    "failed to mount " + point.getSubpath() + " of " + point.getType() + " " + point.getName() + ": "
                            + e.getMessage(),
                    e);
        }
    }

    private static void bindSubpath(Path data, String subpath, Path target) throws IOException {
        try (ConfinedRoot root = ConfinedRoot.of(data)) {
            int fd = root.open(ConfinedRoot.clean(subpath), LinuxFiles.O_PATH);
            try {
                Files.createDirectories(target.getParent());
                LinuxFiles.unmount(target, LinuxFiles.MNT_DETACH);
                Files.deleteIfExists(target);
                if (Files.isDirectory(ConfinedRoot.path(fd))) {
                    Files.createDirectory(target);
                } else {
                    Files.createFile(target);
                }
                HostMounts.mount(ConfinedRoot.path(fd).toString(), target, "", List.of("rbind"));
            } finally {
                LinuxFiles.close(fd);
            }
        }
    }

    private Path subpaths(ContainerRecord container) {
        return directory.resolve("subpaths").resolve(container.getId());
    }

    @Override
    public void resume(ContainerRecord container) {
        for (MountPoint point : container.getMountsList()) {
            if (point.getType().equals("volume")) {
                volumes.resume(point.getName(), container.getId(), attributes(container, point));
            }
        }
    }

    @Override
    public void deactivate(ContainerRecord container) {
        Volumes.namesUsedBy(container).forEach(name -> volumes.unmount(name, container.getId()));
        Path subpaths = subpaths(container);
        if (!Files.isDirectory(subpaths)) {
            return;
        }
        try {
            try (DirectoryStream<Path> each = Files.newDirectoryStream(subpaths)) {
                for (Path target : each) {
                    LinuxFiles.unmount(target, LinuxFiles.MNT_DETACH);
                    Files.deleteIfExists(target);
                }
            }
            Files.deleteIfExists(subpaths);
        } catch (IOException e) {
            LOG.warn("container {}: failed to unmount subpath: {}", container.getName(), e.getMessage());
        }
    }

    @Override
    public void release(ContainerRecord container, boolean anonymousToo) {
        deactivate(container);
        images.release(container);
        for (MountPoint point : container.getMountsList()) {
            if (!point.getType().equals("volume")) {
                continue;
            }
            closeView(container, point);
            volumes.removeReference(point.getName(), container.getId());
            boolean disposable = (anonymousToo && point.getAnonymous()) || volumes.isCache(point.getName());
            if (disposable && !volumes.isUsed(point.getName())) {
                try {
                    volumes.remove(point.getName(), true);
                } catch (EngineException e) {
                    LOG.warn("volume {}: failed to remove: {}", point.getName(), e.text());
                }
            }
        }
    }

    private void closeView(ContainerRecord container, MountPoint point) {
        try {
            if (isPlain(point)) {
                new VersionView(Path.of(point.getSource()), container.getId()).close();
            }
        } catch (IOException e) {
            LOG.warn(
                    "volume {}: failed to merge the files of container {}: {}",
                    point.getName(),
                    container.getId(),
                    e.getMessage());
        }
    }

    @Override
    public MountedRoot open(ContainerRecord container, List<Mount> rootfs, boolean readOnly, boolean withVolumes)
            throws IOException {
        if (!withVolumes) {
            return MountedRoot.of(roots(), rootfs, readOnly);
        }
        // Writable if there are mounts, so that missing mount points can be created, as at a start.
        MountedRoot opened = MountedRoot.of(roots(), rootfs, readOnly && container.getMountsCount() == 0);
        // Not earlier, because a plugin's unmount also ends the binds of its file system.
        opened.afterClose(() -> deactivate(container));
        try {
            for (MountPoint point : container.getMountsList().stream()
                    .sorted(Comparator.comparingInt(
                            each -> Path.of(each.getDestination()).getNameCount()))
                    .toList()) {
                @Nullable Path source = source(container, point);
                if (source != null) {
                    runIsolated(
                            point,
                            () -> opened.bind(
                                    source,
                                    point.getDestination(),
                                    readOnly || !point.getWritable() || isShared(point)));
                }
            }
            return opened;
        } catch (IOException | RuntimeException e) {
            opened.close();
            throw e;
        }
    }

    /** Returns the host path of a stopped container's mount, or null if it has none. */
    private @Nullable Path source(ContainerRecord container, MountPoint point) {
        return switch (point.getType()) {
            case "tmpfs" -> null;
            case ImageMounts.TYPE ->
                image(container, point, container.getMountsList().indexOf(point));
            case "bind" -> {
                SharedMountGuard.OF_HOST.requireMounted(point.getSource());
                Path source = Path.of(point.getSource());
                yield Files.exists(source) ? source : null;
            }
            default ->
                Path.of(volume(container, point, container.getMountsList().indexOf(point))
                        .getFirst()
                        .source());
        };
    }
}
