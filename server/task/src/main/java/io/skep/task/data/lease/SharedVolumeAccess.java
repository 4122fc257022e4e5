package io.skep.task.data.lease;

import io.skep.agent.exec.TaskFailure;
import io.skep.agent.transport.ManagerConnector;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.EngineException;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.Mount;
import io.skep.engine.volume.WriterFence;
import io.skep.engine.volume.WriterFences;
import io.skep.wire.Task;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Decides when a task of this node may start to write to its shared volumes. See {@link WriterFences}. */
public final class SharedVolumeAccess implements AutoCloseable {
    private final WriterFences fences;
    private final LeaseRenewer renewer;

    /** When each task first got a lease. No previous writer's lease is renewed after that. */
    private final Map<String, Long> firstGrantNanos = new ConcurrentHashMap<>();

    public SharedVolumeAccess(WriterFences fences) {
        this.fences = fences;
        this.renewer = new LeaseRenewer(fences);
        renewer.wake();
    }

    public void setManagers(ManagerConnector managers) {
        renewer.setManagers(managers);
    }

    /** Returns the ID of this node's cluster file system, or the empty string while it has none. */
    public String fileSystemId() {
        return fences.root().id();
    }

    private static List<VolumeClaim> claims(Task task) {
        return task.getVolumeClaimsList().stream()
                .filter(claim -> claim.getKind() == VolumeRecord.Kind.SHARED)
                .toList();
    }

    /** Labels the mounts of the task's shared volumes, because a service may mount one by its name alone. */
    public static CreateContainer withLabels(CreateContainer request, Task task) {
        List<String> names = claims(task).stream().map(VolumeClaim::getName).toList();
        if (names.isEmpty()) {
            return request;
        }
        CreateContainer.Builder labelled = request.toBuilder();
        for (Mount.Builder mount : labelled.getHostConfigBuilder().getMountsBuilderList()) {
            if (mount.getType().equals("volume") && names.contains(mount.getSource())) {
                mount.getVolumeOptionsBuilder().putLabels(SkepLabel.VOLUME.key(), SharedVolumeTerms.SHARED);
            }
        }
        return labelled.build();
    }

    /**
     * Makes a task the writer of its shared volumes. The caller retries until it succeeds.
     *
     * @throws TaskFailure of the waiting kind, while another task may still be writing
     */
    public void acquire(Task task) throws TaskFailure {
        List<VolumeClaim> written =
                claims(task).stream().filter(VolumeClaim::getWriter).toList();
        if (written.isEmpty()) {
            return;
        }
        String id = task.getId();
        try {
            WriterFence fence = fences.open(id);
            if (!firstGrantNanos.containsKey(id)) {
                requireLease(id, fence);
                firstGrantNanos.put(id, System.nanoTime());
            }
            for (VolumeClaim claim : written) {
                fence.lock(claim.getName(), claim.getData() == VolumeRecord.Data.ESTABLISHED);
            }
            // Renewing after locking proves that all writers found while locking belong to earlier generations.
            requireLease(id, fence);
            String previous = fence.unconfirmedWriter();
            long now = System.nanoTime();
            if (previous != null
                    && now - firstGrantNanos.getOrDefault(id, now) < SharedVolumeTerms.TAKEOVER_DELAY.toNanos()) {
                throw TaskFailure.waiting(
                        WaitingReason.SHARED_VOLUME_LEASE,
                        "waits: " + previous + " has not confirmed that it stopped; its lease" + " expires within "
                                + SharedVolumeTerms.TAKEOVER_DELAY.toSeconds() + " s");
            }
            fence.admit();
        } catch (IOException e) {
            throw TaskFailure.waiting(
                    WaitingReason.SHARED_VOLUME_LEASE,
                    "waits: failed to acquire shared volume "
                            + written.getFirst().getName() + ": " + e.getMessage());
        } catch (EngineException e) {
            if (e.kind() != EngineException.Kind.UNAVAILABLE) {
                throw e;
            }
            throw TaskFailure.waiting(WaitingReason.MOUNT_UNAVAILABLE, "waits: " + e.text());
        } finally {
            renewer.wake();
        }
    }

    private void requireLease(String taskId, WriterFence fence) throws IOException {
        if (renewer.renew(Map.of(taskId, fence)).isEmpty()) {
            throw new IOException("the managers have given it to another task");
        }
    }

    /** Returns why a task's container was killed if the watchdog did it, or else the given reason. */
    public String exitReason(String taskId, String otherwise) {
        WriterFence fence = fences.find(taskId);
        return fence != null && fence.hasExpired()
                ? "killed because this node could not renew its lease on a shared volume"
                : otherwise;
    }

    /** Releases the locks of a task that will not start. */
    public void release(String taskId) {
        WriterFence fence = fences.find(taskId);
        if (fence != null) {
            fence.release();
        }
    }

    /** Forgets a task whose container was removed. */
    public void remove(String taskId) throws IOException {
        firstGrantNanos.remove(taskId);
        fences.remove(taskId);
    }

    public void removeAll() throws IOException {
        for (String taskId : fences.all().keySet()) {
            remove(taskId);
        }
    }

    @Override
    public void close() {
        renewer.close();
    }
}
