package io.skep.compose.deploy;

import io.skep.apitypes.stack.ImagePullQuery;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.common.image.DownloadProgress;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Pulls a tag to the connected node. The next {@code skep compose up} uses it, and other nodes fetch it from there. */
public final class ImagePuller {
    private final ApiClient api;
    private final RegistryLogins logins;
    private final InstantSource clock;
    private final Consumer<String> progress;

    public ImagePuller(ApiClient api, RegistryLogins logins, InstantSource clock, Consumer<String> progress) {
        this.api = api;
        this.logins = logins;
        this.clock = clock;
        this.progress = progress;
    }

    /**
     * Pulls an image.
     *
     * @param platform empty for the node's own, or any if the image lacks that
     * @throws ApiStatusException if the registry or the node fails
     */
    public void pull(String image, String platform) throws IOException {
        progress.accept("Pulling " + image);
        String auth = logins.headerFor(image);
        // A pull alone would fall back to another node's copy, and so hide that the registry has failed.
        List<Map<String, String>> platforms =
                ServiceImage.resolve(api, image, auth).platforms();
        try {
            download(image, platform, auth);
        } catch (ApiStatusException e) {
            if (e.status() != 404 || !platform.isEmpty() || platforms.isEmpty()) {
                throw e;
            }
            download(
                    image,
                    platforms.getFirst().get("OS") + "/" + platforms.getFirst().getOrDefault("Architecture", "arm"),
                    auth);
        }
        progress.accept("Pulled " + image);
    }

    private void download(String image, String platform, String auth) throws IOException {
        DownloadProgress layers =
                new DownloadProgress(clock, amount -> progress.accept("Pulling " + image + ": " + amount.describe()));
        ApiRequest request = ApiRequest.of(StackRoutes.PULL_IMAGE.at(image).withQuery(new ImagePullQuery(platform)))
                .withRegistryAuth(auth);
        try (EngineConnection connection = api.connect();
                BufferedReader lines = new BufferedReader(
                        new InputStreamReader(api.stream(connection, request).bodyStream(), StandardCharsets.UTF_8))) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                JsonView message = JsonView.read(line.getBytes(StandardCharsets.UTF_8));
                if (message.has("error")) {
                    throw new ApiStatusException(500, message.text("error"));
                } else if (message.has("progressDetail", "total")) {
                    layers.update(
                            message.text("id"),
                            message.number("progressDetail", "current"),
                            message.number("progressDetail", "total"));
                }
            }
        }
    }
}
