package io.skep.engine.replica;

import io.skep.common.ByteSizes;
import io.skep.linux.KernelFile;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** A preallocated file as a block device. Without holes, a full host disk cannot make its writes fail. */
record LoopFile(Path file) {
    private static final long RESERVE_BYTES_MAX = 1L << 30;

    long sizeBytes() throws IOException {
        return Files.exists(file) ? Files.size(file) : 0;
    }

    /** Creates or extends the file, and its device if it has one. */
    void allocate(long bytes) throws IOException {
        long missing = bytes - sizeBytes();
        if (missing <= 0) {
            return;
        }
        FileStore disk = Files.getFileStore(file.resolveSibling("."));
        if (missing > disk.getUsableSpace() - Math.min(RESERVE_BYTES_MAX, disk.getTotalSpace() / 20)) {
            // It names no free space, which would change the message at each attempt.
            throw new IOException("the disk lacks space for " + ByteSizes.format(missing) + "; free some");
        }
        var _ = Programs.run("fallocate", "--length", Long.toString(bytes), file.toString());
        var _ = Programs.run("sync", file.toString());
        String device = device();
        if (device != null) {
            var _ = Programs.run("losetup", "--set-capacity", device);
        }
    }

    /** Returns its device, and sets one up if necessary. */
    String attach() throws IOException {
        String device = device();
        if (device != null) {
            return device;
        }
        // Without direct I/O, the data would be cached twice. The kernel ignores the option where it cannot follow it.
        return Programs.run("losetup", "--find", "--show", "--direct-io=on", file.toString());
    }

    void detach() throws IOException {
        String device = device();
        if (device != null) {
            var _ = Programs.run("losetup", "--detach", device);
        }
    }

    private @Nullable String device() throws IOException {
        try (DirectoryStream<Path> devices = Files.newDirectoryStream(Path.of("/sys/block"), "loop*")) {
            for (Path device : devices) {
                if (KernelFile.read(device + "/loop/backing_file")
                        .text()
                        .strip()
                        .equals(file.toString())) {
                    return "/dev/" + device.getFileName();
                }
            }
        }
        return null;
    }
}
