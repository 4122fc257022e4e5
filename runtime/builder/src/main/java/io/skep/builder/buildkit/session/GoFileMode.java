package io.skep.builder.buildkit.session;

import io.skep.engine.file.TreeArchive.Status;

/** Converts between Linux file modes and Go's {@code os.FileMode}, which BuildKit clients use. */
final class GoFileMode {
    static final int DIRECTORY = 1 << 31;
    static final int LINK = 1 << 27;
    static final int DEVICE = 1 << 26;
    static final int FIFO = 1 << 25;
    static final int SOCKET = 1 << 24;
    static final int CHARACTER = 1 << 21;
    static final int IRREGULAR = 1 << 19;
    private static final int SET_USER = 1 << 23;
    private static final int SET_GROUP = 1 << 22;
    private static final int STICKY = 1 << 20;

    private static final int LINUX_FIFO = 0010000;
    private static final int LINUX_CHARACTER = 0020000;
    private static final int LINUX_DEVICE = 0060000;

    private GoFileMode() {}

    /** Excludes sockets, which are useless without their listening process. */
    static boolean isTransferable(Status status) {
        return status.isDirectory() || status.isFile() || status.isLink() || special(status) != 0;
    }

    private static int special(Status status) {
        return switch (status.kind()) {
            case LINUX_FIFO -> FIFO;
            case LINUX_CHARACTER -> DEVICE | CHARACTER;
            case LINUX_DEVICE -> DEVICE;
            default -> 0;
        };
    }

    static int of(Status status) {
        int mode = status.mode() & 0777;
        mode |= (status.mode() & 04000) == 0 ? 0 : SET_USER;
        mode |= (status.mode() & 02000) == 0 ? 0 : SET_GROUP;
        mode |= (status.mode() & 01000) == 0 ? 0 : STICKY;
        return mode | (status.isDirectory() ? DIRECTORY : status.isLink() ? LINK : special(status));
    }

    /** Converts a Go file mode to Linux permission bits. */
    static int permissions(int mode) {
        return (mode & 0777)
                | ((mode & SET_USER) == 0 ? 0 : 04000)
                | ((mode & SET_GROUP) == 0 ? 0 : 02000)
                | ((mode & STICKY) == 0 ? 0 : 01000);
    }
}
