package io.skep.linux;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The files that are mapped into this process: the JVM, its libraries and the AOT cache. */
public final class MappedFiles {
    private static final int MADV_DONTNEED = 4;
    private static final int HEXADECIMAL = 16;

    /** Lines of /proc/self/maps. They are found once, because reading smaps takes about 10 ms. */
    private static @Nullable Set<String> unmodified;

    private MappedFiles() {}

    /**
     * Unmaps the pages of read-only files, most of which were needed only for the start. They stay in the page cache,
     * and are mapped again on use; under memory pressure the kernel reclaims them before pages that are in use.
     */
    public static synchronized void releaseReadOnlyPages() throws IOException {
        if (unmodified == null) {
            unmodified = findUnmodified();
        }
        // A Java agent can make a mapping writable later.
        for (String mapping : Files.readAllLines(Path.of("/proc/self/maps"), StandardCharsets.ISO_8859_1)) {
            if (unmodified.contains(mapping)) {
                release(mapping);
            }
        }
    }

    private static Set<String> findUnmodified() throws IOException {
        Set<String> found = new HashSet<>();
        try (BufferedReader lines = Files.newBufferedReader(Path.of("/proc/self/smaps"), StandardCharsets.ISO_8859_1)) {
            String mapping = "";
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                if (!Character.isUpperCase(line.charAt(0))) {
                    mapping = line;
                } else if (line.startsWith("Anonymous:") && line.endsWith(" 0 kB") && isReadOnlyProgram(mapping)) {
                    // Relocated pages count as anonymous. They differ from the file, and must not be dropped.
                    found.add(mapping);
                }
            }
        }
        return found;
    }

    /**
     * Matches only files that are never unmapped: another mapping's addresses could be reused before the madvise call.
     */
    private static boolean isReadOnlyProgram(String mapping) {
        return mapping.startsWith(" r-", mapping.indexOf(' '))
                && (mapping.endsWith(".aot") || mapping.endsWith("/libjvm.so") || mapping.endsWith("/lib/modules"));
    }

    private static void release(String mapping) throws LinuxException {
        int dash = mapping.indexOf('-');
        long start = Long.parseUnsignedLong(mapping, 0, dash, HEXADECIMAL);
        long end = Long.parseUnsignedLong(mapping, dash + 1, mapping.indexOf(' '), HEXADECIMAL);
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(NativeCall.function("madvise"), start, end - start, MADV_DONTNEED), "madvise");
        }
    }
}
