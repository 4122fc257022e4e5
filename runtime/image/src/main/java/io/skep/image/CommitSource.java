package io.skep.image;

import io.skep.engine.record.ContainerRecord;
import java.util.Map;

/** A container that can be committed to an image. */
public interface CommitSource {
    ContainerRecord record();

    /** Lets nothing in the container run until the returned object is closed, if that is wanted and something does. */
    PauseHandle pauseForCommit(boolean wanted);

    /** Emits a container event. */
    void emitEvent(String action, Map<String, String> more);

    /** Resumes the container when closed. */
    interface PauseHandle extends AutoCloseable {
        @Override
        void close();
    }
}
