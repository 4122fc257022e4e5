package io.skep.api.json;

import io.skep.api.http.JsonOut;
import io.skep.common.ApiVersion;
import io.skep.engine.record.ImageInspect;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The response of {@code GET /images/{name}/json} in the shape of each API version. */
public final class ImageInspectJson {
    /** Fields of a container's configuration that no image has; API 1.50 removed them. */
    private static final List<String> CONTAINER_FIELDS = List.of(
            "Hostname",
            "Domainname",
            "AttachStdin",
            "AttachStdout",
            "AttachStderr",
            "Tty",
            "OpenStdin",
            "StdinOnce",
            "Image",
            "NetworkDisabled",
            "MacAddress",
            "StopTimeout");

    private ImageInspectJson() {}

    public static byte[] write(ImageInspect image, ApiVersion version) {
        Map<String, @Nullable Object> fields = RecordJson.fields(image);
        Map<String, @Nullable Object> config = RecordJson.fields(image.getConfig());
        if (version.explicit() && !version.before(1, 50)) {
            CONTAINER_FIELDS.forEach(config::remove);
        }
        if (!version.hasLegacyFields()) {
            config.values().removeIf(ImageInspectJson::isEmpty);
            List.of("Parent", "Comment", "DockerVersion", "Author").forEach(name -> fields.remove(name, ""));
            fields.remove("GraphDriver");
        }
        fields.put("Config", config);
        return JsonOut.object(out -> out.fields(fields));
    }

    private static boolean isEmpty(@Nullable Object value) {
        return value == null || value.equals("") || value.equals(List.of()) || value.equals(Map.of());
    }
}
