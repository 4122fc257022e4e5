package io.skep.engine.volume;

import io.skep.engine.file.HostMounts;
import io.skep.linux.LinuxFiles;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The read-only bind mounts with which an adoption shows this engine's {@code volumes} and {@code containers} in
 * Docker's data root.
 *
 * @param own the directory that has those two
 */
public record ReadOnlyViews(Path own) {
    private static final String VOLUMES = "volumes";
    public static final List<String> DIRECTORIES = List.of(VOLUMES, "containers");

    /** Returns the writable path for one that lies in a view, and any other as it is. It need not exist. */
    String behind(String source) {
        try {
            Path path = Path.of(source);
            Path existing = path;
            while (existing != null && Files.notExists(existing)) {
                existing = existing.getParent();
            }
            if (existing == null || !path.isAbsolute()) {
                return source;
            }
            Path real = existing.toRealPath().resolve(existing.relativize(path));
            for (Path above = real; above != null; above = above.getParent()) {
                for (String directory : DIRECTORIES) {
                    if (isView(above, directory)) {
                        return own.resolve(directory, above.relativize(real).toString())
                                .toString();
                    }
                }
            }
        } catch (IOException _) {
            // The mount reports that.
        }
        return source;
    }

    private boolean isView(Path path, String directory) throws IOException {
        Path shown = own.resolve(directory);
        return path.endsWith(directory)
                && Files.exists(path)
                && Files.exists(shown)
                && Files.isSameFile(path, shown)
                && !path.equals(shown.toRealPath());
    }

    /** Returns whether the views show what is mounted on volumes. The purge of Docker's package fails on that. */
    public static boolean showMounts() {
        return SearchPath.find("dockerd").isPresent();
    }

    /** Shows the file systems that are mounted on volumes now. */
    public void showAll() throws IOException {
        Path volumes = own.resolve(VOLUMES).toRealPath();
        for (HostMounts.MountInfo mount : HostMounts.all()) {
            if (mount.target().endsWith(LocalDriver.DATA)
                    && mount.target().startsWith(volumes)
                    && mount.target().getNameCount() == volumes.getNameCount() + 2) {
                show(mount.target());
            }
        }
    }

    /** Shows the file system on a volume's data directory. Propagation would show it writable. */
    void show(Path data) throws IOException {
        for (Path place : places(data)) {
            if (showMounts() && !HostMounts.isMounted(place)) {
                HostMounts.mount(data.toString(), place, "", List.of("bind", "ro"));
            }
        }
    }

    void hide(Path data) throws IOException {
        for (Path place : places(data)) {
            LinuxFiles.unmount(place, LinuxFiles.MNT_DETACH);
        }
    }

    private List<Path> places(Path data) throws IOException {
        Path volumes = own.resolve(VOLUMES).toRealPath();
        List<HostMounts.MountInfo> mounts = HostMounts.all();
        String device = HostMounts.containing(mounts, volumes).device();
        List<Path> places = new ArrayList<>();
        for (HostMounts.MountInfo mount : mounts) {
            if (mount.readOnly() && mount.device().equals(device) && isView(mount.target(), VOLUMES)) {
                places.add(mount.target().resolve(volumes.relativize(data)));
            }
        }
        return places;
    }
}
