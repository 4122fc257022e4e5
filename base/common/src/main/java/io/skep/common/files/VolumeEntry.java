package io.skep.common.files;

import io.skep.common.EngineException;
import java.time.Instant;

/**
 * A file of any type in a volume or in its backup.
 *
 * @param mode the permission bits
 * @param target of a symbolic link; empty in a backup, where restic does not list it
 */
public record VolumeEntry(
        String name, Type type, long sizeBytes, int mode, long uid, long gid, Instant modified, String target) {
    public enum Type {
        FILE,
        DIRECTORY,
        SYMLINK,
        SPECIAL
    }

    public boolean isDirectory() {
        return type == Type.DIRECTORY;
    }

    /** Returns the error for a path that is missing in a place, such as "volume shop_data". */
    public static EngineException notFound(String path, String place) {
        return EngineException.notFound("no such file or directory in " + place + ": /" + path + "; "
                + (path.indexOf(0xfffd) >= 0
                        ? "if its name is not valid UTF-8, use the directory that contains it"
                        : "paths start at the volume's root, and follow no symbolic links"));
    }
}
