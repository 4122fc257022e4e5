package io.skep.engine.volume;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** A PID and the start time of its process, which together are unique until the next boot. */
record ProcessIdentity(long pid, String startTicks) {
    private static final int START_FIELD = 19;

    /** Returns the identity of a process, or null if it does not exist. */
    static @Nullable ProcessIdentity of(long pid) {
        try {
            String stat = Files.readString(Path.of("/proc/" + pid + "/stat"), StandardCharsets.ISO_8859_1);
            return new ProcessIdentity(
                    pid, stat.substring(stat.lastIndexOf(") ") + 2).split(" ", -1)[START_FIELD]);
        } catch (IOException e) {
            return null;
        }
    }

    /** Reads a file that contains a {@link #line}; returns null if there is none. */
    static @Nullable ProcessIdentity read(Path file) throws IOException {
        try {
            String[] fields = Files.readString(file).strip().split(" ", -1);
            return fields.length == 2 && fields[0].matches("[0-9]{1,9}")
                    ? new ProcessIdentity(Long.parseLong(fields[0]), fields[1])
                    : null;
        } catch (NoSuchFileException e) {
            return null;
        }
    }

    boolean isAlive() {
        return equals(of(pid));
    }

    String line() {
        return pid + " " + startTicks + "\n";
    }
}
