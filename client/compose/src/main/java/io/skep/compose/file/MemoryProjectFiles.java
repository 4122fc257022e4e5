package io.skep.compose.file;

import java.io.IOException;
import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/** Files that were given together with a Compose file. No path reaches the file system. */
public final class MemoryProjectFiles implements ProjectFiles {
    private final NavigableMap<String, byte[]> files = new TreeMap<>();

    public MemoryProjectFiles(Map<String, byte[]> files) {
        files.forEach((path, content) -> this.files.put(absolute(path), content));
    }

    @Override
    public Kind kind(String path) {
        String prefix = absolute(path) + "/";
        String next = files.ceilingKey(prefix);
        if (next != null && next.startsWith(prefix)) {
            return Kind.DIRECTORY;
        }
        return files.containsKey(absolute(path)) ? Kind.FILE : Kind.MISSING;
    }

    @Override
    public long size(String path) {
        return files.getOrDefault(absolute(path), new byte[0]).length;
    }

    @Override
    public int mode(String path) {
        return 0644;
    }

    @Override
    public byte[] read(String path) throws IOException {
        byte[] content = files.get(absolute(path));
        if (content == null) {
            throw new IOException(describe(path)
                    + " is not among the files that were given with the Compose file; add a file with that path");
        }
        return Arrays.copyOf(content, Math.min(content.length, ComposeSource.BYTES_MAX + 1));
    }

    @Override
    public String describe(String path) {
        return path.startsWith("./") ? path.substring(2) : path;
    }

    /** In-memory files have no base directory, so a relative path stays relative. */
    @Override
    public String absolute(String path) {
        return ProjectPaths.resolve(".", path);
    }

    @Override
    public String directoryOf(String path) {
        return ProjectPaths.resolve(".", path + "/..");
    }
}
