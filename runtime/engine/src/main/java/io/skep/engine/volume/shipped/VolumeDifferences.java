package io.skep.engine.volume.shipped;

import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTree.Kind;
import io.skep.common.files.FileTreeReader;
import io.skep.engine.volume.shipped.TreeComparison.State;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The files of a tree that a volume lacks or has with other content.
 *
 * @param listed up to {@value #LISTED_MAX} that a deploy does not update, and then as many that it does
 */
public record VolumeDifferences(long count, List<File> listed) {
    private static final int LISTED_MAX = 10_000;

    /** The version with which the volume's file was last shipped. */
    public enum Shipped {
        THIS,
        OTHER,
        UNKNOWN
    }

    /** A file that differs. It is updatable if the application has neither changed nor deleted it. */
    public record File(String path, boolean missing, boolean updatable, Shipped shipped) {}

    /** Compares an index with the data of a volume. */
    public static VolumeDifferences of(Path data, InputStream index) throws IOException {
        List<File> updatable = new ArrayList<>();
        List<File> others = new ArrayList<>();
        long count = 0;
        try (VolumeFiles files = new VolumeFiles(data);
                TreeComparison comparison = new TreeComparison(files, AppliedVersion.read(files.root()), true)) {
            FileTreeReader reader = new FileTreeReader(index);
            var _ = reader.next();
            for (Entry entry = reader.next(); entry != null; entry = reader.next()) {
                TreeComparison.Difference difference = comparison.compare(entry);
                State state = difference.state();
                boolean updated = state == State.NEW || state == State.OUTDATED;
                if (entry.kind() == Kind.DIRECTORY && updated) {
                    comparison.assumeEmpty(entry.path());
                } else if (state != State.SAME && (entry.kind() != Kind.DIRECTORY || state == State.CHANGED)) {
                    count++;
                    List<File> list = updated ? updatable : others;
                    if (list.size() < LISTED_MAX) {
                        list.add(new File(entry.path(), difference.status() == null, updated, shipped(difference)));
                    }
                }
            }
        }
        return new VolumeDifferences(
                count, Stream.concat(others.stream(), updatable.stream()).toList());
    }

    private static Shipped shipped(TreeComparison.Difference difference) {
        FileMark mark = difference.mark();
        if (mark == null) {
            return Shipped.UNKNOWN;
        }
        return mark.hasContentOf(FileMark.of(difference.entry())) ? Shipped.THIS : Shipped.OTHER;
    }
}
