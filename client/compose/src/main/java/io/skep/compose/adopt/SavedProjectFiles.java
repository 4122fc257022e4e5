package io.skep.compose.adopt;

import java.util.Base64;
import java.util.Map;

/** The secrets, configs and seccomp profiles of a plan. Any other path stays in place, and is never read. */
final class SavedProjectFiles extends RemoteProjectFiles {
    private final Map<String, String> contents;

    /** @param contents in Base64, by absolute path */
    SavedProjectFiles(String directory, Map<String, String> contents) {
        super(directory);
        this.contents = contents;
    }

    @Override
    public Kind kind(String path) {
        return contents.containsKey(absolute(path)) ? Kind.FILE : Kind.DIRECTORY;
    }

    @Override
    public long size(String path) {
        return read(path).length;
    }

    @Override
    public int mode(String path) {
        return 0644;
    }

    @Override
    public byte[] read(String path) {
        return Base64.getDecoder().decode(contents.getOrDefault(absolute(path), ""));
    }

    @Override
    public boolean isEasyToShip(String path) {
        return false;
    }
}
