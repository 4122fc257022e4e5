package io.skep.daemon.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.DockerSnapshot;
import io.skep.http.PlainContainers;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The plain containers that have written files outside their mounts under Skep. An undo replaces Docker's originals of
 * these, which would start on old data. All steps are repeatable.
 */
final class ChangedContainers {
    private static final List<String> TRANSIENT =
            List.of("dev", "run", "tmp", "var/cache", "var/log", "var/run", "var/tmp");
    private static final Duration PING_TIMEOUT = Duration.ofSeconds(30);
    private static final String ASIDE = "-before-skep";

    private final PlainContainers plain;
    private final DockerSnapshot docker;
    private final Instant switched;
    private final Path directory;
    private final Consumer<Finding> report;

    /** Lists their names, once their files are saved. */
    private final Path record;

    /**
     * @param plain the containers that Skep has got as such
     * @param switched when Docker's had stopped
     */
    ChangedContainers(PlainContainers plain, Instant switched, Path directory, Consumer<Finding> report) {
        this.switched = switched;
        this.plain = plain;
        this.docker = plain.source();
        this.directory = directory;
        this.report = report;
        this.record = directory.resolve("names");
    }

    /** Stops Skep's plain containers, and saves the files. A daemon that does not work must not prevent the undo. */
    void save(Path socket) throws InterruptedException {

        if (plain.all().isEmpty() || Files.exists(record)) {
            return;
        }
        ApiClient api = LocalApi.client(socket);
        try {
            api.get("/containers/json", PING_TIMEOUT);
            DockerSnapshot skep = DockerSnapshot.query(api);
            new HostContainers(socket, skep).stop();
            List<String> names = new ArrayList<>();
            for (JsonView container : plain.all()) {
                JsonView copy = skep.container(DockerSnapshot.name(container));
                if (copy.has("Id")
                        && !container.flag("HostConfig", "AutoRemove")
                        && (hasWritten(copy)
                                || plain.dependencies(container).stream().anyMatch(names::contains))) {
                    names.add(DockerSnapshot.name(container));
                }
            }
            if (!names.isEmpty()) {
                new PlainContainerCopy(api, select(names), directory, PlainContainerCopy.Continuity.LOG).save();
                AtomicFiles.write(record, String.join("\n", names).getBytes(StandardCharsets.UTF_8));
            }
        } catch (IOException | UncheckedIOException e) {
            warn(
                    "the containers outside projects return without any files that they wrote outside their mounts under Skep: "
                            + e.getMessage());
        }
    }

    private boolean hasWritten(JsonView copy) throws IOException {
        String upper = copy.text("GraphDriver", "Data", "UpperDir");
        if (copy.text("State", "Status").equals("created")) {
            return false;
        } else if (upper.isEmpty()) {
            return true;
        }
        Path root = Path.of(upper);
        // A copy may show the time of creation of its original.
        Instant created = Collections.max(List.of(Instant.parse(copy.text("Created")), switched));
        // The engine creates empty files as mount points.
        try (Stream<Path> files = Files.find(
                root,
                Integer.MAX_VALUE,
                (_, file) -> file.isRegularFile()
                        && file.size() > 0
                        && file.lastModifiedTime().toInstant().isAfter(created))) {
            return files.map(root::relativize)
                    .anyMatch(file -> TRANSIENT.stream().noneMatch(file::startsWith));
        }
    }

    private PlainContainers select(List<String> names) {
        return new PlainContainers(docker, names.stream().map(docker::container).toList());
    }

    /** Returns Docker's originals, whose restart policies must not apply before {@link #replace}. */
    List<JsonView> originals() throws IOException {
        return select(Files.exists(record) ? Files.readAllLines(record) : List.of())
                .all();
    }

    /** Creates the containers under Docker, without starting them. After a failure, the saved files stay. */
    void replace(ApiClient api) throws IOException, InterruptedException {
        List<JsonView> originals = originals();
        try {
            for (JsonView original : originals) {
                if (api.find(path(original) + "/json").text("Name").equals(original.text("Name"))) {
                    api.send(ApiRequest.of(
                            "POST", path(original) + "/rename?name=" + DockerSnapshot.name(original) + ASIDE));
                }
            }
            new PlainContainerCopy(
                            api, new PlainContainers(docker, originals), directory, PlainContainerCopy.Continuity.LOG)
                    .create(Map.of(), report);
        } catch (IOException e) {
            warn(e.getMessage() + "; the stopped originals are named NAME" + ASIDE + ", and their newer files are in "
                    + directory);
            return;
        }
        for (JsonView original : originals) {
            if (api.find(PlainContainers.path(original) + "/json").has("Id")) {
                api.deleteIfExists(path(original) + "?force=1");
            }
        }
        if (Files.exists(record)) {
            AtomicFiles.delete(record);
        }
        AtomicFiles.deleteTree(directory);
    }

    private static String path(JsonView original) {
        return "/containers/" + original.text("Id");
    }

    private void warn(String text) {
        report.accept(AdoptionFindings.warning(FindingCode.ADOPTION_CONTAINER_DIFFERS, text));
    }
}
