package io.skep.task.observer;

import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** Tells whether a container keeps data in its writable layer, outside the directories for scratch files. */
final class LayerGrowth {
    private static final Pattern SCRATCH = Pattern.compile(
            "dev|etc|run|s?bin|lib|usr/(local/)?(s?bin|lib|include)|usr/share/(doc|man|locale|fonts|zoneinfo)"
                    + "|var/(run|lock|lib/(apt|dpkg|rpm))"
                    + "|(.*/)?(te?mp|logs?|\\.?cache|\\.npm|__pycache__|node_modules|site-packages)");
    private static final int ENTRIES_MAX = 2000;
    private static final int GROWTHS_MIN = 3;
    private static final long SIZEABLE_BYTES = 1 << 20;
    private static final long LARGE_BYTES = 64 << 20;

    private final Path layer;
    private long peakBytes;
    private int growths;
    private String directory = "";

    LayerGrowth(Path layer) {
        this.layer = layer;
    }

    /** Measures the first {@value #ENTRIES_MAX} entries of the layer. */
    void measure() throws IOException {
        Map<String, Long> bytes = new TreeMap<>();
        Files.walkFileTree(layer, new SimpleFileVisitor<>() {
            private int entries;

            @Override
            public FileVisitResult preVisitDirectory(Path path, BasicFileAttributes attributes) {
                return SCRATCH.matcher(layer.relativize(path).toString()).matches()
                        ? FileVisitResult.SKIP_SUBTREE
                        : count();
            }

            @Override
            public FileVisitResult visitFile(Path path, BasicFileAttributes attributes) {
                bytes.merge(
                        "/" + layer.relativize(Objects.requireNonNull(path.getParent())), attributes.size(), Long::sum);
                return count();
            }

            @Override
            public FileVisitResult visitFileFailed(Path path, IOException deleted) {
                return count();
            }

            private FileVisitResult count() {
                return ++entries < ENTRIES_MAX ? FileVisitResult.CONTINUE : FileVisitResult.TERMINATE;
            }
        });
        long total = bytes.values().stream().mapToLong(Long::longValue).sum();
        if (total > peakBytes) {
            peakBytes = total;
            growths++;
            directory = Collections.max(bytes.entrySet(), Map.Entry.comparingByValue())
                    .getKey();
        }
    }

    /**
     * Returns the directory with most of the data, or the empty string if there is too little to tell.
     *
     * @param usesOtherMount whether the task has files in some mount, so that an empty one may just not be needed yet
     */
    String dataDirectory(boolean usesOtherMount) {
        boolean grows = growths >= GROWTHS_MIN;
        boolean isData = usesOtherMount ? grows && peakBytes >= LARGE_BYTES : grows || peakBytes >= SIZEABLE_BYTES;
        return isData ? directory : "";
    }
}
