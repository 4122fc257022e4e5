package io.skep.linux;

import java.lang.foreign.MemorySegment;
import java.nio.file.Path;

/** Swaps two paths of one file system in a single step, so that no crash leaves either of them missing. */
public final class PathExchange {
    private static final int AT_FDCWD = -100;
    private static final int RENAME_EXCHANGE = 2;
    private static final MemorySegment RENAMEAT2 = NativeCall.function("renameat2");

    private PathExchange() {}

    public static void exchange(Path first, Path second) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            if (call.call(RENAMEAT2, AT_FDCWD, call.pointer(first), AT_FDCWD, call.pointer(second), RENAME_EXCHANGE)
                    < 0) {
                throw call.failure("exchange " + first + " and " + second);
            }
        }
    }
}
