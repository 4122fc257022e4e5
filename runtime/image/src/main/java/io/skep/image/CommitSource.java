package io.skep.image;

import io.skep.engine.record.ContainerRecord;
import java.util.Map;

/** A container that can be committed to an image. */
public interface CommitSource {
    ContainerRecord record();

    /** Pauses the container until the handle is closed, if a pause is requested and the container is running. */
    PauseHandle pauseForCommit(boolean requested);

    /** Emits a container event. */
    void emitEvent(String action, Map<String, String> attributes);

    /** Resumes the container when closed. */
    interface PauseHandle extends AutoCloseable {
        @Override
        void close();
    }
}
