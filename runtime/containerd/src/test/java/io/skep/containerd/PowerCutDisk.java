package io.skep.containerd;

import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** An ext4 file system on a loop device whose power can be cut: it loses all that was not synced. */
public final class PowerCutDisk implements AutoCloseable {
    private static final long SIZE_BYTES = 128 << 20;

    private final Path directory;
    private final Path mount;
    private int cuts;

    public PowerCutDisk() throws IOException {
        directory = ContainerdFixture.createTempDirectory();
        mount = Files.createDirectory(directory.resolve("mount"));
        try (RandomAccessFile disk = new RandomAccessFile(disk(0).toFile(), "rw")) {
            disk.setLength(SIZE_BYTES);
        }
        run("mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0", disk(0).toString());
        mount();
    }

    public Path path() {
        return mount;
    }

    private Path disk(int number) {
        return directory.resolve("disk" + number);
    }

    private void mount() throws IOException {
        // Without periodic journal commits, only what is synced reaches the disk.
        run("mount", "-o", "loop,commit=600", disk(cuts).toString(), mount.toString());
    }

    /** Saves the current disk contents; later writes, such as those of exiting processes, are lost. */
    public void cut() throws IOException {
        run("cp", "--sparse=always", disk(cuts).toString(), disk(cuts + 1).toString());
    }

    /** Mounts the disk as it was at the cut. */
    public void boot() throws IOException {
        run("umount", "-l", mount.toString());
        Files.delete(disk(cuts++));
        mount();
    }

    private static void run(String... command) throws IOException {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.onExit().join().exitValue() != 0) {
            throw new IOException(String.join(" ", command) + ": " + output);
        }
    }

    @Override
    public void close() throws IOException {
        run("umount", "-l", mount.toString());
        AtomicFiles.deleteTree(directory);
    }
}
