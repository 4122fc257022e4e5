package io.skep.engine.volume;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A mount that is declared in the host's fstab or in a systemd mount unit.
 *
 * @param options comma-separated
 * @param sourceFile the file that declares it
 */
record DeclaredMount(Path target, String type, String options, Path sourceFile) {
    private static final Set<String> CLUSTER_TYPES =
            Set.of("glusterfs", "ceph", "gfs2", "ocfs2", "lustre", "beegfs", "moosefs", "lizardfs", "davfs", "fuse");

    /** Returns whether it depends on the network or a FUSE process, and so may be mounted after the engine starts. */
    boolean isAwaited() {
        return isSharedType(type) || isShared();
    }

    /** Returns whether other hosts may have the same files. Only a mounted pool says where its disks are. */
    boolean isShared() {
        return (isSharedType(type) && !type.equals(MergedDisks.TYPE))
                || List.of(options.split(",", -1)).contains("_netdev");
    }

    /** Returns whether a file system type is a network, cluster or FUSE one. */
    static boolean isSharedType(String type) {
        return NetworkShares.isNetworkType(type) || CLUSTER_TYPES.contains(type) || type.startsWith("fuse.");
    }

    /**
     * Reads all declarations, ignoring those without an absolute mount point.
     *
     * @param settings the host's {@code /etc}
     */
    static List<DeclaredMount> all(Path settings) throws IOException {
        List<DeclaredMount> all = new ArrayList<>();
        Path table = settings.resolve("fstab");
        for (String line : lines(table)) {
            String[] fields = line.split("\\s+", -1);
            if (fields.length >= 3) {
                String target =
                        fields[1].replace("\\040", " ").replace("\\011", "\t").replace("\\134", "\\");
                add(all, target, fields[2], fields.length > 3 ? fields[3] : "", table);
            }
        }
        Path directory = settings.resolve("systemd/system");
        if (Files.isDirectory(directory)) {
            try (DirectoryStream<Path> units = Files.newDirectoryStream(directory, "*.mount")) {
                for (Path unit : units) {
                    Map<String, String> keys = keys(unit);
                    add(
                            all,
                            keys.getOrDefault("Where", ""),
                            keys.getOrDefault("Type", ""),
                            keys.getOrDefault("Options", ""),
                            unit);
                }
            }
        }
        return all;
    }

    private static void add(List<DeclaredMount> all, String target, String type, String options, Path origin) {
        if (target.startsWith("/") && target.indexOf(0) < 0) {
            all.add(new DeclaredMount(Path.of(target).normalize(), type, options, origin));
        }
    }

    private static Map<String, String> keys(Path unit) throws IOException {
        Map<String, String> keys = new HashMap<>();
        for (String line : lines(unit)) {
            String[] pair = line.split("=", 2);
            if (pair.length == 2) {
                keys.put(pair[0].strip(), pair[1].strip());
            }
        }
        return keys;
    }

    /** Returns the lines without comments, which may be in any encoding. A masked unit has no lines. */
    private static List<String> lines(Path file) throws IOException {
        if (!Files.isRegularFile(file)) {
            return List.of();
        }
        return new String(Files.readAllBytes(file), StandardCharsets.UTF_8)
                .lines()
                .map(String::strip)
                .filter(line -> !line.startsWith("#"))
                .toList();
    }
}
