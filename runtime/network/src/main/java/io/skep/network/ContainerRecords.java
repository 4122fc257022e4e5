package io.skep.network;

import io.skep.engine.record.ContainerRecord;
import java.io.IOException;
import java.nio.file.Path;

/** The port to what is kept of containers. */
public interface ContainerRecords {
    /** Returns the folder of one container. */
    Path of(String id);

    /** Reads the record of one container. */
    ContainerRecord read(String id) throws IOException;
}
