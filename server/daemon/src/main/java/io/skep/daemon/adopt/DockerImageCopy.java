package io.skep.daemon.adopt;

import io.skep.common.EngineException;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.DockerSnapshot;
import io.skep.http.EngineConnection;
import io.skep.image.ImageProgress;
import io.skep.image.Images;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import java.util.stream.Stream;

/** Copies images from a running Docker into Skep's engine, with their tags and registry digests. */
final class DockerImageCopy {
    /** Keeps a request line short, and an archive within the engine's limit of files. */
    private static final int BATCH_MAX = 40;

    private final Images images;
    private final Map<String, String> ids;

    /** @param known the result of {@link #ids} in an earlier run */
    DockerImageCopy(Images images, Map<String, String> known) {
        this.images = images;
        this.ids = new TreeMap<>(known);
    }

    /** Returns Skep's ID of each copied image, by Docker's. */
    Map<String, String> ids() {
        return ids;
    }

    static List<String> names(JsonView image) {
        return Stream.concat(image.strings("RepoTags").stream(), image.strings("RepoDigests").stream())
                .filter(name -> !name.startsWith("<none>"))
                .toList();
    }

    /**
     * Groups the images that share their lowest layer, because one archive has each layer once. One archive of all
     * images would need too much space: Docker's classic store assembles it on disk.
     */
    static List<List<JsonView>> batches(List<JsonView> all) {
        return all.stream()
                .collect(Collectors.groupingBy(
                        image -> image.strings("RootFS", "Layers").stream().findFirst()))
                .values()
                .stream()
                .flatMap(group -> group.stream().gather(Gatherers.windowFixed(BATCH_MAX)))
                .toList();
    }

    /** Copies the images that are missing, and returns the error of each that failed, by its ID. */
    Map<String, String> copy(List<JsonView> wanted) throws InterruptedException {
        for (List<JsonView> batch :
                batches(wanted.stream().filter(image -> !has(image.text("Id"))).toList())) {
            try {
                if (batch.size() > 1) {
                    var _ = load(batch);
                }
            } catch (EngineException | IOException _) {
                // Each is tried alone below, which finds the one at fault.
            }
        }
        Map<String, String> failures = new TreeMap<>();
        for (JsonView image : wanted) {
            String id = image.text("Id");
            List<String> names = names(image);
            try {
                String loaded = has(id) ? ids.getOrDefault(id, id) : load(List.of(image));
                ids.put(id, images.queries().inspect(loaded, "", false).getId());
                names.forEach(name -> images.restoreName(loaded, name));
            } catch (EngineException | IOException e) {
                failures.put(
                        id,
                        "failed to copy image " + (names.isEmpty() ? id : names.getFirst()) + ": " + e.getMessage());
            }
        }
        return failures;
    }

    /** Makes an image of a container's files. Docker's containerd store drops an image in use when it is rebuilt. */
    void importFiles(JsonView container) throws IOException, InterruptedException {
        if (has(container.text("Image"))) {
            return;
        }
        ApiClient api = LocalApi.client();
        try (EngineConnection connection = api.connect()) {
            InputStream files = api.stream(
                            connection, ApiRequest.get("/containers/" + container.text("Id") + "/export"))
                    .bodyStream();
            ids.put(
                    container.text("Image"),
                    images.importFiles(
                            files, "", "", "", List.of(), "Files of container " + DockerSnapshot.name(container)));
        }
    }

    void addName(String name, String dockerId) {
        images.restoreName(ids.getOrDefault(dockerId, dockerId), name);
    }

    private boolean has(String dockerId) {
        return images.queries().has(ids.getOrDefault(dockerId, dockerId));
    }

    /** Returns the first image's ID or name here. */
    private String load(List<JsonView> batch) throws IOException, InterruptedException {
        String query = batch.stream().map(image -> "names=" + image.text("Id")).collect(Collectors.joining("&"));
        List<String> loaded = new ArrayList<>();
        ApiClient api = LocalApi.client();
        try (EngineConnection connection = api.connect()) {
            InputStream archive = api.stream(connection, ApiRequest.get(LocalApi.versioned("/images/get?" + query)))
                    .bodyStream();
            images.load(archive, List.of(), progress -> {
                if (progress instanceof ImageProgress.Output(String line) && line.startsWith("Loaded image")) {
                    loaded.add(line.substring(line.indexOf(": ") + 2).strip());
                }
            });
        }
        if (loaded.isEmpty()) {
            throw new IOException("Docker's archive contains no image");
        }
        return loaded.getFirst();
    }
}
