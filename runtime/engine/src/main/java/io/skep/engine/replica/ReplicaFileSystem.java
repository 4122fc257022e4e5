package io.skep.engine.replica;

import io.skep.engine.file.HostMounts;
import io.skep.engine.replica.FileSystemJobs.Job;
import io.skep.engine.replica.FileSystemJobs.Result;
import io.skep.linux.FileStatus;
import io.skep.linux.KernelFile;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The ext4 file system on a primary's device. Not thread-safe. */
public final class ReplicaFileSystem {
    /** Of a sparse replica. At a known place, both nodes can reserve it. */
    static final DataRange JOURNAL = new DataRange(4L << 30, (4L << 30) + (64 << 20));

    /** The defaults differ between hosts, and older tools refuse newer features. */
    private static final String FEATURES = "none,has_journal,ext_attr,resize_inode,dir_index,filetype,extent,64bit,"
            + "flex_bg,sparse_super,large_file,huge_file,dir_nlink,extra_isize,metadata_csum";

    /** Under noinit_itable, the kernel would fill the new inode tables with zeros. */
    private static final String GROW_SPARSE = """
            mount -o remount,init_itable=1000 "$2" && resize2fs "$1"; status=$?
            mount -o remount,noinit_itable "$2" && exit $status""";

    /** A short use, as by a monitor, must not fail a move. */
    private static final String UNMOUNT = "for _ in 1 2 3; do umount \"$1\" && exit; sleep 1; done";

    private static final int STATE_OFFSET = 1024 + 58;
    private static final int STATE_ERRORS = 2;
    private static final Duration MOUNT_WAIT = Duration.ofSeconds(3);
    private static final Duration UNMOUNT_WAIT = Duration.ofSeconds(60);
    private static final Duration GROW_RETRY = Duration.ofSeconds(30);

    /**
     * The outcome of e2fsck.
     *
     * @param sound whether the file system has no errors, or none any longer
     * @param changed whether it has corrected any
     * @param log its output, until the replica goes down
     */
    public record CheckResult(boolean sound, boolean changed, Path log) {}

    private final DrbdResource resource;
    private final LoopFile data;
    private final FileSystemJobs jobs;
    private boolean preened;
    private long grownBytes;
    private long growingBytes;
    private String growError = "";
    private long growFailedNanos;

    ReplicaFileSystem(DrbdResource resource, LoopFile data, FileSystemJobs jobs) {
        this.resource = resource;
        this.data = data;
        this.jobs = jobs;
    }

    /** The file is zeroed, so nothing needs initializing. With an inode for each block, the two run out together. */
    public void format(String label) throws IOException {
        List<String> arguments = new ArrayList<>(List.of("-q", "-m0", "-b4096", "-i4096", "-I256", "-O" + FEATURES));
        arguments.add("-Enodiscard,lazy_itable_init=1,lazy_journal_init=1");
        arguments.add("-L" + label.substring(0, Math.min(label.length(), 16)));
        if (resource.isSparse()) {
            // Large flexible groups keep the metadata in few places.
            arguments.add("-G256");
            arguments.add("-Jsize=" + (JOURNAL.bytes() >> 20) + ",location=" + (JOURNAL.start() >> 30) + "G");
        }
        arguments.add(resource.device());
        var _ = Programs.run("mkfs.ext4", arguments.toArray(String[]::new));
    }

    /** It reads no mount table, because each replica asks twice a second. */
    public boolean isMounted() throws IOException {
        try {
            return FileStatus.of(resource.mountPoint().toString(), true).fileSystem()
                    != FileStatus.of(resource.directory().toString(), true).fileSystem();
        } catch (IOException _) {
            // The mount point is missing, or its file system has failed.
            return HostMounts.isMounted(resource.mountPoint());
        }
    }

    /** Returns whether the file system is mounted; if not, that continues in the background. */
    public boolean mount() throws IOException {
        if (!jobs.isOpen(Job.MOUNT) && isMounted()) {
            return true;
        } else if (!preen()) {
            return false;
        }
        Files.createDirectories(resource.mountPoint());
        Result result = run(Job.MOUNT, MOUNT_WAIT, "exec mount -t ext4 -o noinit_itable \"$1\" \"$2\"");
        if (result == null) {
            return false;
        }
        // They are from a check that was given up.
        jobs.forgetResults();
        if (!isMounted()) {
            throw new IOException("failed to mount its replica: " + result.summary());
        }
        return true;
    }

    /**
     * Makes the safe corrections if ext4 has recorded an error, and returns whether that has ended. Other errors stay
     * recorded, and need not keep the app down.
     */
    private boolean preen() throws IOException {
        if (!preened) {
            DrbdStatus status = resource.status();
            // The corrections would reach the other replica too, which may be intact.
            boolean due = status != null && status.differingBytes() == 0 && isMarkedWithErrors();
            preened = !(due || jobs.isOpen(Job.PREEN)) || run(Job.PREEN, MOUNT_WAIT, "exec e2fsck -p \"$1\"") != null;
        }
        return preened;
    }

    private boolean isMarkedWithErrors() throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(data.file().toFile(), "r")) {
            file.seek(STATE_OFFSET);
            return (file.readByte() & STATE_ERRORS) != 0;
        }
    }

    /** Returns whether the mounted file system has recorded an error since its last check. */
    public boolean hasErrors() {
        return KernelFile.read(setting("errors_count").toString()).number() > 0;
    }

    Path setting(String name) {
        return Path.of(resource.device().replace("/dev/", "/sys/fs/ext4/"), name);
    }

    /** Unmounts and checks the file system; returns null while that continues in the background. */
    public @Nullable CheckResult check(boolean repair) throws IOException {
        Job job = repair ? Job.REPAIR : Job.CHECK;
        if (!jobs.isOpen(job)) {
            unmount();
        }
        Result result = run(job, Duration.ZERO, "exec e2fsck " + (repair ? "-fy" : "-fn") + " \"$1\"");
        // The lowest two bits of its status stand for corrections.
        return result == null ? null : new CheckResult(result.status() < 4, result.status() != 0, jobs.log(job));
    }

    /** Makes the mounted file system fill its device, in the background. Throws while the last attempt has failed. */
    void grow() throws IOException {
        boolean sparse = resource.isSparse();
        boolean due = jobs.isOpen(Job.GROW);
        if (!due) {
            growingBytes = resource.deviceBytes();
            // A sixteenth goes to the inode tables. Each attempt on a sparse replica may fill one.
            if (sparse && resource.mountPoint().toFile().getTotalSpace() > growingBytes / 16 * 15 - (2L << 30)) {
                grownBytes = growingBytes;
                growError = "";
            }
            due = growingBytes != grownBytes
                    && (growError.isEmpty() || System.nanoTime() - growFailedNanos > GROW_RETRY.toNanos());
        }
        Result result = due ? run(Job.GROW, Duration.ZERO, sparse ? GROW_SPARSE : "exec resize2fs \"$1\"") : null;
        if (result != null && result.status() == 0) {
            grownBytes = growingBytes;
            growError = "";
        } else if (result != null) {
            growError = "resize2fs failed: " + result.summary();
            growFailedNanos = System.nanoTime();
        }
        if (!growError.isEmpty()) {
            throw new IOException(growError);
        }
    }

    private @Nullable Result run(Job job, Duration wait, String script) throws IOException {
        return jobs.poll(
                job, wait, script, resource.device(), resource.mountPoint().toString());
    }

    /** No container may use the file system. */
    void unmount() throws IOException {
        Path mountPoint = resource.mountPoint();
        jobs.interruptScan();
        finishJob();
        if (isMounted()) {
            var _ = jobs.poll(Job.UNMOUNT, Duration.ZERO, UNMOUNT, mountPoint.toString());
            finishJob();
        }
        if (isMounted()) {
            String users = MountUsers.describe(mountPoint);
            throw new IOException("failed to unmount " + mountPoint
                    + (users.isEmpty()
                            ? "; stop the programs that use it"
                            : ": it is in use by " + users + "; stop that, or make it leave the volume"));
        }
        // This also detaches the copies of the mount in other mount namespaces.
        Files.deleteIfExists(mountPoint);
        preened = false;
    }

    /** The caller checks the effect, because aborted writes make the program fail. */
    private void finishJob() throws IOException {
        for (long waited = 0; !jobs.awaitIdle(Duration.ofSeconds(1)); waited++) {
            DrbdStatus status = resource.status();
            if (status != null && status.suspended()) {
                resource.abortWrites();
            } else if (waited > UNMOUNT_WAIT.toSeconds()) {
                throw new IOException("the file system in " + resource.mountPoint() + " does not respond");
            }
        }
        jobs.forgetResults();
    }
}
