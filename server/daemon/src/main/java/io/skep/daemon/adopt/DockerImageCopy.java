package io.skep.daemon.adopt;

import io.skep.common.EngineException;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.DockerSnapshot;
import io.skep.http.EngineConnection;
import io.skep.http.JsonText;
import io.skep.image.ImageProgress;
import io.skep.image.Images;
import io.skep.image.oci.Reference;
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

    /**
     * Gets an image that Docker cannot export: its containerd store omits a layer that it has in another compression.
     *
     * @param logins the header {@code X-Registry-Auth} by registry
     * @return where it came from, as a clause
     */
    String replace(DockerSnapshot docker, String id, Map<String, String> logins, String failure)
            throws IOException, InterruptedException {
        JsonView image = docker.image(id);
        for (String digest : image.strings("RepoDigests")) {
            try {
                images.distribution()
                        .pull(
                                digest,
                                "",
                                logins.getOrDefault(Reference.parse(digest).domain(), ""),
                                _ -> {});
                ids.put(id, images.queries().inspect(digest, "", false).getId());
                names(image).forEach(name -> addName(name, id));
                return "it was pulled again by its digest";
            } catch (EngineException _) {
                // A built image has a digest that no registry knows.
            }
        }
        JsonView container = docker.containers().stream()
                .filter(each -> each.text("Image").equals(id))
                .findFirst()
                .orElseThrow();
        try {
            importFiles(container, instructions(image.at("Config")));
        } catch (IOException | EngineException e) {
            throw new IOException(failure, e);
        }
        image.strings("RepoTags").forEach(name -> addName(name, id));
        return "one was made of the files of container " + DockerSnapshot.name(container)
                + ", so pull or build it again afterwards";
    }

    /** Returns the Dockerfile instructions that give an image these settings. */
    static List<String> instructions(JsonView config) {
        List<String> lines = new ArrayList<>();
        for (String variable : config.strings("Env")) {
            String[] parts = variable.split("=", 2);
            lines.add("ENV " + parts[0] + "=\"" + (parts.length > 1 ? parts[1] : "").replaceAll("[\"$\\\\]", "\\\\$0")
                    + "\"");
        }
        new TreeMap<>(Map.of(
                        "ENTRYPOINT",
                        config.strings("Entrypoint"),
                        "CMD",
                        config.strings("Cmd"),
                        "VOLUME",
                        List.copyOf(config.fields("Volumes").keySet())))
                .reversed()
                .forEach((instruction, words) -> {
                    if (!words.isEmpty()) {
                        lines.add(instruction + " " + JsonText.compact(words));
                    }
                });
        Map.of(
                        "USER",
                        config.text("User"),
                        "WORKDIR",
                        config.text("WorkingDir"),
                        "STOPSIGNAL",
                        config.text("StopSignal"),
                        "EXPOSE",
                        String.join(" ", config.fields("ExposedPorts").keySet()))
                .forEach((instruction, value) -> {
                    if (!value.isEmpty()) {
                        lines.add(instruction + " " + value);
                    }
                });
        return lines;
    }

    /** Makes an image of a container's files. Docker's containerd store drops an image in use when it is rebuilt. */
    void importFiles(JsonView container) throws IOException, InterruptedException {
        importFiles(container, List.of());
    }

    private void importFiles(JsonView container, List<String> changes) throws IOException, InterruptedException {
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
                            files, "", "", "", changes, "Files of container " + DockerSnapshot.name(container)));
        }
    }

    private void addName(String name, String dockerId) {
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
