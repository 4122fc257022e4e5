package io.skep.daemon.adopt;

import io.skep.http.ApiClient;
import io.skep.http.ApiExchange;
import io.skep.http.ApiRequest;
import io.skep.http.EngineConnection;
import io.skep.image.Images;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Loads images of Skep's engine into a running Docker, unless that has them. */
final class ReturnedImages {
    private static final int RESPONSE_BYTES_MAX = 1 << 20;
    private static final Pattern LOADED = Pattern.compile("Loaded image ID: (sha256:[0-9a-f]{64})");

    private final ApiClient docker;
    private final Images images;
    private final Map<String, String> dockerIds = new HashMap<>();

    /** @param adopted Skep's IDs of the images that came from Docker, by Docker's */
    ReturnedImages(ApiClient docker, Images images, Map<String, String> adopted) {
        this.docker = docker;
        this.images = images;
        adopted.forEach((dockerId, skepId) -> dockerIds.put(skepId, dockerId));
    }

    void tag(String name, String skepId) throws IOException {
        docker.send(ApiRequest.of("POST", "/images/" + provide(skepId) + "/tag?repo=" + ApiRequest.encode(name)));
    }

    /** Returns an image's ID in Docker. */
    String provide(String skepId) throws IOException {
        String id = dockerIds.getOrDefault(skepId, skepId);
        if (!has(id)) {
            String loaded = load(skepId);
            // The classic store loads each platform as an image of its own.
            id = has(skepId) ? skepId : loaded;
            dockerIds.put(skepId, id);
        }
        return id;
    }

    private boolean has(String id) throws IOException {
        return docker.find("/images/" + id + "/json").has("Id");
    }

    private String load(String skepId) throws IOException {
        try (EngineConnection connection = docker.connect()) {
            String response = new String(
                    ApiExchange.upload(
                                    connection,
                                    "POST",
                                    "/images/load?quiet=1",
                                    "application/x-tar",
                                    out -> images.save(List.of(skepId), List.of(), out))
                            .readBody(RESPONSE_BYTES_MAX),
                    StandardCharsets.UTF_8);
            Matcher loaded = LOADED.matcher(response);
            if (!loaded.find() || response.contains("\"errorDetail\"")) {
                throw new IOException("Docker failed to load image " + skepId + ": " + response.strip());
            }
            return loaded.group(1);
        }
    }
}
