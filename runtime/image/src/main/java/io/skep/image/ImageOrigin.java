package io.skep.image;

import io.skep.engine.record.ContainerRecord;
import java.util.Map;

/** A container that can be committed to an image. */
public interface ImageOrigin {
    ContainerRecord record();

    /** Lets nothing in the container run until the returned object is closed, if that is wanted and something does. */
    Stillness still(boolean wanted);

    /** Emits a container event. */
    void tell(String action, Map<String, String> more);

    /** Resumes the container when closed. */
    interface Stillness extends AutoCloseable {
        @Override
        void close();
    }
}
