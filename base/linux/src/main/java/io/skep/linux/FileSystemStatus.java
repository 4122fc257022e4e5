package io.skep.linux;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * The result of {@code fstatfs}. Local file systems answer it from memory, so it wakes no disk; others ask their
 * server.
 *
 * @param totalBytes 0 if the file system has no limit, or does not tell it
 * @param totalInodes likewise
 * @param id derived from the UUID in some file systems, and from the device number in others
 */
public record FileSystemStatus(
        long totalBytes, long availableBytes, long totalInodes, long freeInodes, long id, boolean readOnly) {
    private static final int BYTES = 120;
    private static final MemorySegment FSTATFS = NativeCall.function("fstatfs");

    public static FileSystemStatus of(int descriptor) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment status = call.allocate(BYTES);
            call.check(call.call(FSTATFS, descriptor, status.address()), "statfs");
            long blockBytes = number(status, 72);
            return new FileSystemStatus(
                    number(status, 16) * blockBytes,
                    number(status, 32) * blockBytes,
                    number(status, 40),
                    number(status, 48),
                    number(status, 56),
                    (number(status, 80) & LinuxFiles.MS_RDONLY) != 0);
        }
    }

    private static long number(MemorySegment status, int offset) {
        return status.get(ValueLayout.JAVA_LONG, offset);
    }
}
