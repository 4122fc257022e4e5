package io.skep.linux;

import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * A new file without a name ({@code O_TMPFILE}). Unless it is linked, it is gone when it is closed, or after a crash.
 */
public final class UnnamedFile implements Closeable {
    private static final int O_TMPFILE = 0x400000 | LinuxFiles.O_DIRECTORY;
    private static final int AT_SYMLINK_FOLLOW = 0x400;
    private static final MemorySegment LINKAT = NativeCall.function("linkat");

    private final OpenFile file;
    private final Path alias;
    private final FileChannel channel;

    /**
     * Creates the file, with mode 0600, on the file system of a directory.
     *
     * @throws IOException also if the file system has no unnamed files
     */
    public UnnamedFile(Path directory) throws IOException {
        int descriptor = LinuxFiles.create(directory, LinuxFiles.O_WRONLY | O_TMPFILE);
        file = new OpenFile(descriptor, null);
        alias = Path.of("/proc/self/fd/" + descriptor);
        try {
            channel = FileChannel.open(alias, StandardOpenOption.READ, StandardOpenOption.WRITE);
        } catch (IOException e) {
            file.close();
            throw e;
        }
    }

    /** Returns the channel for reading and writing, which is closed with this object. */
    public FileChannel channel() {
        return channel;
    }

    /** Starts writing the dirty pages to the disk, so that a later sync has less to wait for. */
    public void startWriteback() throws LinuxException {
        file.writeBack(false);
    }

    /** Gives the file its permission bits and a name; fails with EEXIST if the name is taken. */
    public void link(Path name, int mode) throws IOException {
        Files.setAttribute(alias, "unix:mode", mode);
        try (NativeCall call = new NativeCall()) {
            int result = call.call(
                    LINKAT,
                    LinuxFiles.AT_FDCWD,
                    call.pointer(alias),
                    LinuxFiles.AT_FDCWD,
                    call.pointer(name),
                    AT_SYMLINK_FOLLOW);
            call.check(result, "link " + name);
        }
    }

    @Override
    public void close() throws IOException {
        try (file) {
            channel.close();
        }
    }
}
