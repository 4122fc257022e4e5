package io.skep.image;

import io.skep.engine.record.ContainerRecord;
import java.util.Map;

/** What an image can be made of: a container, with all that it changed. */
public interface ImageOrigin {
    ContainerRecord record();

    /** Lets nothing in the container run until the returned object is closed, if that is wanted and something does. */
    Stillness still(boolean wanted);

    /** Tells of something that happened to the container. */
    void tell(String action, Map<String, String> more);

    /** Ends a pause. */
    interface Stillness extends AutoCloseable {
        @Override
        void close();
    }
}
