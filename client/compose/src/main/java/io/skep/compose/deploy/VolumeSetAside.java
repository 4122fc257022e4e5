package io.skep.compose.deploy;

import io.skep.apitypes.volume.RenameDetails;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.SetAsideCopy;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeReplicationRoutes;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.http.ApiStatusException;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Turns the copies of an unused volume into old data, which the cluster deletes after a week.
 *
 * @param timeout how long to wait for the end of a volume's replication
 */
public record VolumeSetAside(StackApi api, InstantSource clock, Duration timeout, Consumer<String> progress) {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    /** Returns whether the volume has no files left, so that it can be deleted. Otherwise adds an error. */
    boolean run(String name, String stack, List<String> errors) throws IOException, InterruptedException {
        try {
            VolumeDetails volume = inspect(name);
            if (volume != null && volume.replication() != null) {
                endReplication(name);
                volume = inspect(name);
            }
            for (VolumeDetails.Copy copy : volume == null ? List.<VolumeDetails.Copy>of() : volume.copies()) {
                setAside(name, stack, copy);
            }
            return true;
        } catch (ApiStatusException e) {
            errors.add(String.valueOf(e.getMessage()));
            return false;
        }
    }

    private @Nullable VolumeDetails inspect(String name) throws IOException {
        return api.find(VolumeRoutes.INSPECT.at(name).withQuery(new VolumeDetails.Query(false)));
    }

    /** If it does not end, the rename fails and says why. */
    private void endReplication(String name) throws IOException, InterruptedException {
        var _ = api.call(VolumeReplicationRoutes.DISABLE.at(name));
        Instant deadline = clock.instant().plus(timeout);
        var _ = PollLoop.every(POLL_INTERVAL)
                .until(_ -> Optional.of(api.call(VolumeReplicationRoutes.INSPECT.at(name)))
                        .filter(replication -> replication.state() == ReplicationDetails.State.OFF
                                || clock.instant().isAfter(deadline)));
    }

    private void setAside(String name, String stack, VolumeDetails.Copy copy) throws IOException, InterruptedException {
        SetAsideCopy old =
                api.call(VolumeRoutes.SET_ASIDE.at(name).withBody(new SetAsideCopy.Request(copy.nodeId(), stack)));
        if (old.id().isEmpty()) {
            return;
        }
        var status = VolumeRoutes.RENAME_STATUS.at(name).withQuery(new RenameDetails.Query(old.id(), old.name()));
        RenameDetails rename = PollLoop.every(POLL_INTERVAL)
                .until(_ -> Optional.of(api.call(status))
                        .filter(each -> each.phase() == RenameDetails.Phase.COMPLETED
                                || each.phase() == RenameDetails.Phase.FAILED
                                || each.nodeDown()));
        if (rename.phase() != RenameDetails.Phase.COMPLETED) {
            throw new ApiStatusException(
                    409,
                    "failed to keep volume " + name + " as old data: "
                            + (rename.error().isEmpty() ? "node " + rename.node() + " went down" : rename.error()));
        }
        progress.accept("The data of " + name + " is kept for 7 days on node " + rename.node()
                + ". To get it back, run: skep volume rename " + old.name() + " " + name);
    }
}
