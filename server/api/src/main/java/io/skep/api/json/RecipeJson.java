package io.skep.api.json;

import com.google.protobuf.Message;
import io.skep.api.http.JsonOut;
import io.skep.common.ApiVersion;
import io.skep.common.json.JsonView;
import io.skep.engine.record.ContainerRecord;
import io.skep.operations.project.DockerJson;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/** Gives the recipes of projects the newest version of Docker's JSON. */
public final class RecipeJson implements DockerJson {
    @Override
    public JsonView inspect(ContainerRecord container) throws IOException {
        return JsonView.read(JsonOut.object(out -> ContainerJson.inspect(
                out,
                container,
                new ContainerJson.InspectDetails(null, null, "", List.of(), Map.of(), null),
                ApiVersion.NEWEST)));
    }

    @Override
    public JsonView write(Message record) throws IOException {
        return JsonView.read(RecordJson.object(record));
    }

    @Override
    public <T extends Message> T read(byte[] json, T prototype) throws IOException {
        return RecordJson.read(JsonView.read(json).fields(), prototype, ApiVersion.NEWEST);
    }
}
