package io.skep.network;

import io.skep.engine.record.ContainerRecord;
import java.io.IOException;
import java.nio.file.Path;

/** Read access to the stored records and directories of containers. */
public interface ContainerRecords {
    Path directory(String id);

    ContainerRecord read(String id) throws IOException;
}
