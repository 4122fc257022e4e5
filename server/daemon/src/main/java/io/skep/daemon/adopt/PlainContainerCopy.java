package io.skep.daemon.adopt;

import io.skep.api.json.RecordJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.cluster.ImportRoutes;
import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.certs.PrivateFiles;
import io.skep.common.ApiVersion;
import io.skep.common.EngineException;
import io.skep.common.json.JsonView;
import io.skep.engine.log.LogDrivers;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.runtime.HostConfigValidator;
import io.skep.engine.volume.VolumeMounts;
import io.skep.http.ApiClient;
import io.skep.http.ApiExchange;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.ContainerRequests;
import io.skep.http.DockerSnapshot;
import io.skep.http.PlainContainers;
import io.skep.linux.AtomicFiles;
import io.skep.linux.FileNames;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Copies {@link PlainContainers}, with their files, from one engine of this host to the next. All steps are repeatable.
 */
final class PlainContainerCopy {
    private final ApiClient engine;
    private final PlainContainers containers;
    private final Path directory;
    private final Continuity continuity;

    /** What a copy keeps besides its settings and files. */
    enum Continuity {
        /** Its log and the name of its image. */
        LOG,
        /** Also its ID and its last exit, which only Skep's engine can take. */
        IDENTITY
    }

    /**
     * @param engine the old engine for saving, and the new one for creating
     * @param directory keeps the files between the two
     */
    PlainContainerCopy(ApiClient engine, PlainContainers containers, Path directory, Continuity continuity) {
        this.continuity = continuity;
        this.engine = engine;
        this.containers = containers;
        this.directory = directory;
    }

    /** Reports what Skep's engine would reject, or a stop would destroy. */
    static void check(ApiClient engine, PlainContainers containers, Consumer<Finding> report) throws IOException {
        for (JsonView container : containers.all()) {
            String subject = "container " + DockerSnapshot.name(container);
            for (String problem : problems(containers, container)) {
                report.accept(
                        DockerSnapshot.isRunning(container)
                                ? AdoptionFindings.blocker(
                                        FindingCode.ADOPTION_CONTAINER_UNSUPPORTED,
                                        subject + " cannot be carried over: " + problem
                                                + "; recreate it without that, or stop it")
                                : omission(container, problem));
            }
            if (container.flag("HostConfig", "AutoRemove")
                    && engine.find(PlainContainers.path(container) + "/json?size=1")
                                    .number("SizeRw")
                            > 0) {
                report.accept(
                        AdoptionFindings.warning(
                                FindingCode.ADOPTION_CONTAINER_DIFFERS,
                                subject
                                        + " was started with --rm, so its stop deletes the files that it has written outside its mounts; copy out those that you need"));
            }
        }
    }

    private static List<String> problems(PlainContainers containers, JsonView container) {
        List<String> problems = new ArrayList<>();
        containers
                .missingDependencies(container)
                .forEach(name -> problems.add("it links to or shares a namespace with container " + name
                        + ", which is gone or belongs to a service"));
        for (JsonView mount : container.list("HostConfig", "Mounts")) {
            if (mount.text("Type").equals("bind")
                    && !mount.flag("BindOptions", "CreateMountpoint")
                    && Files.notExists(FileNames.path(mount.text("Source")))) {
                problems.add("its bind source " + mount.text("Source") + " does not exist");
            }
        }
        DockerSnapshot source = containers.source();
        try {
            var host = RecordJson.read(
                            new ContainerRequests(source, container).creation(container.text("Image")),
                            CreateContainer.getDefaultInstance(),
                            ApiVersion.NEWEST)
                    .getHostConfig();
            HostConfigValidator.check(host, source.info().text("CgroupVersion").equals("2"));
            LogDrivers.checkOptions(host.getLogConfig());
            VolumeMounts.checkBinds(host);
            if (!host.getRuntime().isEmpty() && !source.info().has("Runtimes", host.getRuntime())) {
                problems.add("its runtime " + host.getRuntime() + " is not listed in daemon.json");
            }
        } catch (EngineException | ApiException e) {
            problems.add(String.valueOf(e.getMessage()));
        }
        return problems;
    }

    private static Finding omission(JsonView container, String reason) {
        return AdoptionFindings.warning(
                FindingCode.ADOPTION_CONTAINER_UNSUPPORTED,
                "the stopped container " + DockerSnapshot.name(container)
                        + " is not carried over, but its volumes are: " + reason);
    }

    /** Saves the files of those that are stopped now. A call before the others stop shortens the next one. */
    void save() throws IOException {
        Path root = Path.of(engine.get("/info").text("DockerRootDir"));
        for (JsonView container : containers.all()) {
            JsonView current = engine.find(PlainContainers.path(container) + "/json");
            if (!current.has("Id") || DockerSnapshot.isRunning(current) || container.flag("HostConfig", "AutoRemove")) {
                continue;
            }
            try {
                new SavedLayer(engine, directory(container)).save(current);
                new CarriedLog(directory(container)).save(root, current);
            } catch (ApiStatusException e) {
                // A container that was stopped may be unusable. Then create() reports it.
                if (DockerSnapshot.isRunning(container)) {
                    throw new IOException(
                            "failed to save the files of container " + DockerSnapshot.name(container) + ": "
                                    + e.getMessage(),
                            e);
                }
            }
        }
    }

    /**
     * Creates the containers without starting them. Their images, volumes and networks must exist.
     *
     * @param imageIds the new engine's IDs of the images, by the old engine's; those that are missing here are searched
     */
    void create(Map<String, String> imageIds, Consumer<Finding> report) throws IOException, InterruptedException {
        Map<Path, String> created = new LinkedHashMap<>();
        Path root = Path.of(engine.get("/info").text("DockerRootDir"));
        for (JsonView container : containers.all()) {
            Path marker = directory(container).resolve("copy-id");
            JsonView existing = engine.find(PlainContainers.path(container) + "/json");
            if (Files.exists(marker) && Files.readString(marker).equals(existing.text("Id"))) {
                continue;
            }
            try {
                removeIncomplete(container);
                PrivateFiles.createDirectory(directory(container));
                created.put(marker, create(container, image(container, imageIds), root, report));
            } catch (IOException e) {
                removeIncomplete(container);
                if (DockerSnapshot.isRunning(container) || e instanceof ApiExchange.UnreachableException) {
                    throw new IOException(
                            "failed to create container " + DockerSnapshot.name(container) + ": " + e.getMessage(), e);
                }
                report.accept(omission(container, String.valueOf(e.getMessage())));
            }
        }
        if (!created.isEmpty()) {
            // A marker must not outlast the files in a power cut.
            HostCommand.run("sync", "--file-system", root.toString());
        }
        for (Map.Entry<Path, String> marker : created.entrySet()) {
            AtomicFiles.write(marker.getKey(), marker.getValue().getBytes(StandardCharsets.UTF_8));
        }
    }

    /** Removes a copy that has never run, and so may lack files or networks. Its volumes stay. */
    private void removeIncomplete(JsonView container) throws IOException {
        JsonView existing = engine.find(PlainContainers.path(container) + "/json");
        // The lookup also matches the start of an ID.
        if (existing.text("Name").equals(container.text("Name"))
                && (existing.text("State", "Status").equals("created")
                        || (continuity == Continuity.IDENTITY
                                && existing.text("State", "Status").equals("exited")))) {
            engine.delete(PlainContainers.path(container));
        }
    }

    private String create(JsonView container, String image, Path root, Consumer<Finding> report) throws IOException {
        for (JsonView mount : container.list("Mounts")) {
            if (mount.text("Type").equals("volume")
                    && !engine.find("/volumes/" + ApiRequest.encode(mount.text("Name")))
                            .has("Name")) {
                throw new IOException(
                        "its volume " + mount.text("Name") + " is missing, so it would start without its data");
            }
        }
        SavedLayer layer = new SavedLayer(engine, directory(container));
        if (!layer.exists() && !container.flag("HostConfig", "AutoRemove")) {
            throw new IOException("its files could not be read from the previous engine");
        }
        ContainerRequests requests = new ContainerRequests(containers.source(), container);
        CarriedLog log = new CarriedLog(directory(container));
        String id = container.text("Id");
        switch (continuity) {
            case LOG -> {
                id = createUnderItsTag(requests, container, image);
                log.restore(root, id, container);
            }
            case IDENTITY -> {
                log.restore(root, id, container);
                createWithItsId(requests, container, image);
            }
        }
        List<String> returned = layer.exists() ? layer.restore(id) : List.of();
        if (!returned.isEmpty()) {
            report.accept(AdoptionFindings.warning(
                    FindingCode.ADOPTION_CONTAINER_DIFFERS,
                    "container " + DockerSnapshot.name(container)
                            + " again has the files of its image that it had deleted, such as " + returned.getFirst()
                            + "; this storage driver cannot take over deletions"));
        }
        return id;
    }

    /**
     * A newer image may have the tag by now. Compose and updaters find that one only if the container names the tag.
     */
    private String createUnderItsTag(ContainerRequests requests, JsonView container, String image) throws IOException {
        String tag = container.text("Config", "Image");
        String newer = image.equals(tag) || tag.contains("sha256:")
                ? ""
                : engine.find("/images/" + tag + "/json").text("Id");
        if (newer.isEmpty()) {
            return requests.create(engine, image);
        }
        // The containerd store deletes an image that loses its only name.
        String aside = "skep-newer-image:" + container.text("Id");
        tag(newer, aside);
        tag(image, tag);
        try {
            return requests.create(engine, tag);
        } finally {
            tag(newer, tag);
            engine.delete("/images/" + aside);
        }
    }

    private void tag(String image, String name) throws IOException {
        engine.send(ApiRequest.of("POST", "/images/" + image + "/tag?repo=" + ApiRequest.encode(name)));
    }

    private void createWithItsId(ContainerRequests requests, JsonView container, String image) throws IOException {
        JsonView state = container.at("State");
        boolean exited = state.text("Status").equals("exited");
        Map<String, @Nullable Object> request = requests.creation(image);
        requests.relabel(request, engine, image);
        engine.send(ApiRequest.of(ImportRoutes.CONTAINER
                        .at(container.text("Id"))
                        .withQuery(new ImportRoutes.FormerContainer(
                                DockerSnapshot.name(container),
                                container.text("Config", "Image"),
                                container.text("Created"),
                                exited ? state.text("StartedAt") : "",
                                exited ? state.text("FinishedAt") : "",
                                Long.toString(state.number("ExitCode")))))
                .withJson(request));
        requests.connectOtherNetworks(engine, container.text("Id"));
    }

    /** Returns the name that a container was created with if it still means the same image, and else the image's ID. */
    private String image(JsonView container, Map<String, String> imageIds) throws IOException {
        JsonView wanted = containers.source().image(container.text("Image"));
        String id = imageIds.getOrDefault(container.text("Image"), container.text("Image"));
        List<String> references = new ArrayList<>(List.of(container.text("Config", "Image"), id));
        engine.list("/images/json?all=1").forEach(image -> references.add(image.text("Id")));
        for (String reference : references) {
            JsonView found = engine.find("/images/" + reference + "/json");
            // An image's ID depends on the kind of image store.
            if (found.text("Id").equals(id)
                    || (wanted.has("RootFS", "Layers")
                            && found.strings("RootFS", "Layers").equals(wanted.strings("RootFS", "Layers")))) {
                return reference;
            }
        }
        throw new IOException("its image " + container.text("Config", "Image") + " is missing");
    }

    private Path directory(JsonView container) {
        return directory.resolve(container.text("Id"));
    }
}
