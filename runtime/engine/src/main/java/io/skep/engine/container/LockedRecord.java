package io.skep.engine.container;

import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.label.SkepLabel;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A container's record, the lock that serializes its changes, and the events that announce them. Reading takes no lock.
 */
final class LockedRecord {
    private static final Logger LOG = LoggerFactory.getLogger(LockedRecord.class);

    private final ContainerContext context;
    private final Runnable onSaved;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile ContainerRecord record;

    LockedRecord(ContainerContext context, ContainerRecord record, Runnable onSaved) {
        this.context = context;
        this.record = record;
        this.onSaved = onSaved;
    }

    ContainerRecord get() {
        return record;
    }

    String id() {
        return record.getId();
    }

    Lock lock() {
        return lock;
    }

    ContainerStatus status() {
        return record.getState().getStatus();
    }

    boolean isRunning() {
        return status() == ContainerStatus.RUNNING || status() == ContainerStatus.PAUSED;
    }

    boolean isRunningOrRestarting() {
        return isRunning() || status() == ContainerStatus.RESTARTING;
    }

    void requireRunning() {
        if (!isRunning()) {
            throw notRunningFailure();
        }
    }

    EngineException notRunningFailure() {
        return EngineException.conflict("container " + id() + " is not running");
    }

    /** Changes the state, on disk first. Called under the lock. */
    void updateState(UnaryOperator<ContainerState.Builder> change) {
        save(record.toBuilder()
                .setState(change.apply(record.getState().toBuilder()))
                .build());
    }

    /** Replaces the record, on disk first. Called under the lock. */
    void save(ContainerRecord changed) {
        try {
            context.records().saveUnlessStopped(changed, context.executor()::isShutdown);
        } catch (IOException e) {
            // The state in memory stays correct; after a crash, the next engine queries containerd.
            LOG.error("container {}: failed to save record: {}", changed.getName(), e.getMessage());
        }
        record = changed;
        onSaved.run();
    }

    /** Replaces the record in memory, until the next {@link #save} writes it too. Called under the lock. */
    void setUnsaved(ContainerRecord changed) {
        record = changed;
    }

    boolean isBuildStep() {
        // Any client can set the label, but only a step has no image.
        return record.getImageId().isEmpty() && record.getConfig().containsLabels(SkepLabel.BUILD.key());
    }

    boolean isHidden() {
        return isBuildStep() || record.getForDrill();
    }

    void emitEvent(String action, Map<String, String> extraAttributes) {
        if (isHidden()) {
            return;
        }
        Map<String, String> attributes = new HashMap<>(record.getConfig().getLabelsMap());
        attributes.put("image", record.getConfig().getImage());
        attributes.put("name", record.getName());
        attributes.putAll(extraAttributes);
        context.events()
                .accept(new EngineEvent(
                        "container", action, id(), attributes, context.clock().instant()));
    }
}
