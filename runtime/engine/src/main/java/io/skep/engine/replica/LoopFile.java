package io.skep.engine.replica;

import io.skep.common.text.ByteSizes;
import io.skep.linux.FileStatus;
import io.skep.linux.KernelFile;
import io.skep.linux.OpenDirectory;
import io.skep.linux.OpenFile;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** A file as a block device. */
record LoopFile(Path file) {
    long sizeBytes() throws IOException {
        return Files.exists(file) ? Files.size(file) : 0;
    }

    long allocatedBytes() throws IOException {
        return Files.exists(file) ? FileStatus.of(file.toString(), true).allocatedBytes() : 0;
    }

    OpenFile open(boolean writable) throws IOException {
        try (OpenDirectory directory = OpenDirectory.of(file.resolveSibling("."))) {
            OpenFile opened = directory.openFile(String.valueOf(file.getFileName()), writable);
            if (opened == null) {
                throw new IOException(file + " is missing");
            }
            return opened;
        }
    }

    /** Creates or extends the file, and its device if it has one. */
    void extend(long bytes, boolean sparse) throws IOException {
        long missing = bytes - sizeBytes();
        if (missing <= 0) {
            return;
        }
        if (!sparse && missing > ReplicaSpace.spareBytes(file.resolveSibling("."))) {
            // It names no free space, which would change the message at each attempt.
            throw new IOException("the disk lacks space for " + ByteSizes.format(missing) + "; free some");
        }
        if (!Files.exists(file)) {
            Files.createFile(file);
        }
        try (OpenFile opened = open(true)) {
            if (sparse || !opened.allocate(0, bytes)) {
                opened.truncate(bytes);
            }
            opened.sync();
        }
        String device = device();
        if (device != null) {
            var _ = Programs.run("losetup", "--set-capacity", device);
        }
    }

    /**
     * Returns its device, and sets one up if necessary.
     *
     * @param sectorBytes 0 leaves the choice to the kernel; otherwise nothing may be using the device
     */
    String attach(int sectorBytes) throws IOException {
        String device = device();
        if (device != null
                && (sectorBytes == 0 || read(device, "queue/logical_block_size").number() == sectorBytes)) {
            return device;
        }
        detach();
        // Without direct I/O, the data would be cached twice.
        if (sectorBytes == 0) {
            return Programs.run("losetup", "--find", "--show", "--direct-io=on", file.toString());
        }
        device = Programs.run("losetup", "--find", "--show", "--sector-size=" + sectorBytes, file.toString());
        try {
            // In one step, losetup would open the file with O_DIRECT even if the kernel refuses, and small writes fail.
            var _ = Programs.run("losetup", "--direct-io=on", device);
        } catch (IOException _) {
            // The host's disk has larger sectors, or its file system has no direct I/O.
        }
        return device;
    }

    static boolean usesDirectIo(String device) {
        return read(device, "loop/dio").number() == 1;
    }

    /** The loop driver takes a partial write, as on a full disk, for a complete one. One page is never partial. */
    static void writeSinglePages(String device) throws IOException {
        Files.writeString(setting(device, "queue/max_sectors_kb"), "4");
    }

    /** Returns whether a write has been submitted, and has not reached the file yet. */
    boolean isBeingWritten() throws IOException {
        String device = device();
        return device != null && !read(device, "inflight").text().strip().endsWith(" 0");
    }

    void detach() throws IOException {
        String device = device();
        if (device != null) {
            if (read(device, "queue/max_sectors_kb").number() == 4) {
                // The limit would stay for the device's next user.
                Files.writeString(
                        setting(device, "queue/max_sectors_kb"),
                        read(device, "queue/max_hw_sectors_kb").text());
            }
            var _ = Programs.run("losetup", "--detach", device);
        }
    }

    private static KernelFile read(String device, String name) {
        return KernelFile.read(setting(device, name).toString());
    }

    private static Path setting(String device, String name) {
        return Path.of(device.replace("/dev/", "/sys/block/"), name);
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
