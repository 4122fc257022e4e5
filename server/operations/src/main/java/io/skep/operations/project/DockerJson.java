package io.skep.operations.project;

import com.google.protobuf.Message;
import io.skep.common.json.JsonView;
import io.skep.engine.record.ContainerRecord;
import java.io.IOException;

/** Converts the engine's records to and from the JSON of Docker's API, in which recipes store them. */
public interface DockerJson {
    /** Returns a container as {@code docker inspect} shows it. */
    JsonView inspect(ContainerRecord container) throws IOException;

    JsonView write(Message record) throws IOException;

    <T extends Message> T read(byte[] json, T prototype) throws IOException;
}
