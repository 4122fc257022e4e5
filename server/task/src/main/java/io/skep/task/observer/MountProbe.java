package io.skep.task.observer;

import io.skep.engine.record.MountPoint;
import io.skep.engine.volume.HostPath;
import io.skep.linux.FileStatus;
import io.skep.linux.FileSystemStatus;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.task.data.path.HostPathReader;
import io.skep.wire.HostPathState;
import io.skep.wire.MountFault;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Examines one mount of a running container. While nothing changes, it reads only what the kernel has in memory, and an
 * empty directory. Used by one thread at a time, which may block on the file system.
 */
final class MountProbe {
    private static final long RESERVE_BYTES_MAX = 16 << 20;
    private static final long RESERVE_INODES_MAX = 16;
    private static final int RESERVE_PERCENT = 2;

    private final MountPoint mount;
    private final String hostPath;
    private final boolean remembered;

    private @Nullable HostPathState state;
    private MountFault.Kind lastFault;
    private boolean wasWritable;
    private boolean hadFiles;

    /**
     * What a probe has found.
     *
     * @param state null unless the cluster remembers the host path
     * @param isEmpty whether the mount is for data, and has never been seen with a file
     */
    public record Result(
            @Nullable HostPathState state, @Nullable MountFault fault, boolean isEmpty) {}

    /**
     * @param hostPath empty for a mount without one
     * @param known what was last reported, perhaps by an earlier daemon
     */
    MountProbe(MountPoint mount, String hostPath, boolean remembered, Result known) {
        this.mount = mount;
        this.hostPath = hostPath;
        this.remembered = remembered;
        this.state = known.state();
        this.lastFault =
                known.fault() == null ? MountFault.Kind.UNKNOWN : known.fault().getKind();
        this.wasWritable = lastFault == MountFault.Kind.READ_ONLY || (state != null && state.getWritable());
        this.hadFiles = state != null && state.getHasFiles();
    }

    /** Returns whether the task is meant to keep files here. */
    boolean isForData() {
        return mount.getWritable() && (remembered || mount.getType().equals("volume"));
    }

    MountFault fault(MountFault.Kind kind, String detail) {
        return MountFault.newBuilder()
                .setKind(kind)
                .setTarget(mount.getDestination())
                .setSource(hostPath.isEmpty() ? mount.getName() : hostPath)
                .setDetail(detail)
                .build();
    }

    Result run(int pid) throws IOException {
        int descriptor;
        try {
            descriptor = open(pid);
        } catch (LinuxException e) {
            return withoutAccess(e);
        }
        try {
            FileSystemStatus space = FileSystemStatus.of(descriptor);
            boolean detached = isDetached(FileStatus.of(descriptor));
            if (!hadFiles && (remembered || isForData())) {
                hadFiles = HostPath.firstFile(Path.of("/proc/self/fd/" + descriptor)) != null;
            }
            // What has taken the place of a lost disk must not be remembered.
            if (remembered && !detached && (state == null || hadFiles != state.getHasFiles())) {
                state = HostPathReader.read(hostPath).state();
                hadFiles = state.getHasFiles();
            }
            wasWritable |= !space.readOnly();
            lastFault = detached ? MountFault.Kind.DETACHED : writeFault(space);
            return new Result(
                    state,
                    lastFault == MountFault.Kind.UNKNOWN ? null : fault(lastFault, ""),
                    isForData() && !hadFiles);
        } catch (LinuxException e) {
            return withoutAccess(e);
        } finally {
            LinuxFiles.close(descriptor);
        }
    }

    /** Opens the container's own mount, which outlives the host's. */
    private int open(int pid) throws LinuxException {
        int root = LinuxFiles.open(Path.of("/proc/" + pid + "/root"), LinuxFiles.O_PATH);
        try {
            return LinuxFiles.openUnder(root, mount.getDestination(), LinuxFiles.O_PATH);
        } finally {
            LinuxFiles.close(root);
        }
    }

    /** It is no fault if the process has exited or changed its root, or if a FUSE file system refuses root. */
    private Result withoutAccess(LinuxException failure) throws IOException {
        if (failure.isFileSystemFailure()) {
            return new Result(state, fault(MountFault.Kind.UNAVAILABLE, failure.description()), false);
        } else if (state != null && !state.getHasFiles()) {
            state = HostPathReader.refresh(state);
        }
        return new Result(state, null, false);
    }

    /** Editors replace files, and releases replace directories that are only read. */
    private boolean isDetached(FileStatus inContainer) throws LinuxException {
        if (hostPath.isEmpty() || !inContainer.isDirectory()) {
            return false;
        } else if (!Files.exists(Path.of(hostPath))) {
            return true;
        }
        FileStatus onHost = FileStatus.of(hostPath, true);
        return onHost.fileSystem() != inContainer.fileSystem()
                || (mount.getWritable() && mount.getSubpath().isEmpty() && onHost.inode() != inContainer.inode());
    }

    private MountFault.Kind writeFault(FileSystemStatus space) {
        if (!mount.getWritable() || !wasWritable) {
            // Libraries on read-only media are often mounted without the option ro.
            return MountFault.Kind.UNKNOWN;
        } else if (space.readOnly()) {
            return MountFault.Kind.READ_ONLY;
        } else if (isExhausted(
                MountFault.Kind.NO_SPACE, space.availableBytes(), space.totalBytes(), RESERVE_BYTES_MAX)) {
            return MountFault.Kind.NO_SPACE;
        }
        return isExhausted(MountFault.Kind.NO_INODES, space.freeInodes(), space.totalInodes(), RESERVE_INODES_MAX)
                ? MountFault.Kind.NO_INODES
                : MountFault.Kind.UNKNOWN;
    }

    /** With hysteresis, so that usage near the limit does not cause a Raft write at each check. */
    private boolean isExhausted(MountFault.Kind kind, long free, long total, long reserveMax) {
        long reserve = Math.min(reserveMax, total / 100 * RESERVE_PERCENT);
        return total > 0 && free >= 0 && free <= (lastFault == kind ? 2 * reserve : reserve);
    }
}
