package io.skep.task.data.storage;

import io.skep.common.volume.OldData;
import io.skep.control.data.mount.BackupMounts;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.ContainerRecord;
import io.skep.task.container.TaskContainer;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.VolumeClaim;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The source of a bind mount, which is a directory or a file. {@link PathSwap} says where its old data goes. */
record HostPathStorage(VolumeClaim claim, ClaimedPaths paths) implements DataStorage {
    @Override
    public Path tree() throws IOException, InterruptedException {
        HostPathCheck.require(claim);
        Path source = BoundPath.of(claim.getHostPath()).real();
        if (!Files.isDirectory(source) && !Files.isRegularFile(source)) {
            throw new IOException(
                    source + " is missing, or neither a directory nor a file; check that its disk is mounted");
        }
        return source;
    }

    @Override
    public Path stage(String operationId) throws IOException, InterruptedException {
        HostPathCheck.requireMounted(claim);
        return paths.staging().open(operationId, claim.getName(), path().workDirectory());
    }

    @Override
    public void requireUnused(boolean includingTasks) throws IOException {
        for (ContainerRecord container : paths.users(claim, _ -> true)) {
            if (includingTasks || !isStoppedByHold(container)) {
                throw new IOException("container " + VolumeUsers.name(container) + " uses " + claim.getHostPath()
                        + "; stop it or its service, and try again");
            }
        }
    }

    private boolean isStoppedByHold(ContainerRecord container) {
        String service = container.getConfig().getLabelsOrDefault(TaskContainer.LABEL + "service.name", "");
        return BackupMounts.bindName(service, claim.getHostPath()).equals(claim.getName());
    }

    @Override
    public void replace(Path staged, LastCheck lastCheck) throws IOException, InterruptedException {
        lastCheck.run();
        paths.swaps().replace(path(), staged, OldData.replacedSuffix());
    }

    @Override
    public List<String> kept() throws IOException {
        return PathSwap.setAside(path()).stream().map(Path::toString).toList();
    }

    /**
     * A link to a missing path may stand for a missing disk, unless an interrupted replacement has set that path aside.
     */
    private BoundPath path() throws IOException {
        BoundPath missing = BoundPath.ofMissing(claim.getHostPath());
        return Files.exists(missing.real()) || !PathSwap.setAside(missing).isEmpty()
                ? missing
                : BoundPath.of(claim.getHostPath());
    }
}
