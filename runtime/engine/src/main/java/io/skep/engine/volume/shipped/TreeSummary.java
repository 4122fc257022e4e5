package io.skep.engine.volume.shipped;

import io.skep.common.Digests;
import io.skep.linux.FileNames;
import io.skep.linux.FileStatus;
import io.skep.linux.OpenDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * Tells with bounded effort whether a tree has data, which is any file but an unchanged shipped one. A tree that
 * exceeds the limits counts as data, and has no fingerprint. It follows no symbolic link.
 *
 * @param file whether the tree is a single file
 * @param fingerprint of the files' paths, sizes and modification times; empty if unknown
 */
public record TreeSummary(boolean hasData, boolean file, String fingerprint) {
    public static final TreeSummary MISSING = new TreeSummary(false, false, "");

    private static final int ENTRIES_MAX = 20_000;
    private static final int DEPTH_MAX = 64;
    private static final long HASHED_BYTES_MAX = 256 << 20;

    /** Summarizes a path below a directory, given as one or more names. */
    public static TreeSummary of(Path directory, List<String> names) throws IOException {
        try (OpenDirectory root = OpenDirectory.of(directory)) {
            return of(root, names);
        }
    }

    private static TreeSummary of(OpenDirectory parent, List<String> names) throws IOException {
        FileStatus status = parent.find(names.getFirst());
        if (status == null) {
            return MISSING;
        } else if (names.size() > 1 && status.isDirectory()) {
            try (OpenDirectory below = parent.openDirectory(names.getFirst())) {
                return of(below, names.subList(1, names.size()));
            }
        }
        Walk walk = new Walk();
        return walk.visit(parent, names.getFirst(), "", 0)
                ? new TreeSummary(walk.hasData, !status.isDirectory(), Digests.format(walk.digest.digest()))
                : new TreeSummary(true, false, "");
    }

    private static final class Walk {
        final MessageDigest digest = Digests.sha256();
        boolean hasData;
        private int entries;
        private long hashedBytes;

        /** Returns whether the limits sufficed. */
        boolean visit(OpenDirectory parent, String name, String path, int depth) throws IOException {
            FileStatus status = parent.find(name);
            if (status == null) {
                return true;
            } else if (status.isDirectory()) {
                try (OpenDirectory directory = parent.openDirectory(name)) {
                    return depth < DEPTH_MAX && visitAll(directory, path, depth + 1);
                }
            } else if (status.isRegularFile() || status.isSymlink()) {
                long seconds = status.isSymlink() ? 0 : status.modified().getEpochSecond();
                digest.update(FileNames.encode(path + "\n" + status.sizeBytes() + " " + seconds + "\n"));
                hashedBytes += status.sizeBytes();
                hasData = hasData || hashedBytes > HASHED_BYTES_MAX || !FileMark.isPristine(parent, name, status);
            }
            return true;
        }

        private boolean visitAll(OpenDirectory directory, String path, int depth) throws IOException {
            List<String> names = new ArrayList<>();
            directory.list(name -> {
                if (++entries <= ENTRIES_MAX) {
                    names.add(name);
                }
            });
            Collections.sort(names);
            for (String name : names) {
                if (entries > ENTRIES_MAX || !visit(directory, name, path + "/" + name, depth)) {
                    return false;
                }
            }
            return entries <= ENTRIES_MAX;
        }
    }
}
