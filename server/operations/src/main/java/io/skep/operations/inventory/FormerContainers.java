package io.skep.operations.inventory;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.certs.PrivateFiles;
import io.skep.common.EngineException;
import io.skep.common.container.ProjectMember;
import io.skep.common.label.SkepLabel;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.record.ContainerRecord;
import io.skep.linux.AtomicFiles;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.PathSwap;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Remembers the last container of each Compose service, so that a project's directories stay its data after
 * {@code docker compose down} or {@code run --rm}. Thread-safe.
 */
public final class FormerContainers {
    private static final Logger LOG = LoggerFactory.getLogger(FormerContainers.class);

    private final Engine engine;
    private final Path directory;

    public FormerContainers(Engine engine) {
        this.engine = engine;
        this.directory = engine.settings().dataRoot().resolve("engine/former-containers");
    }

    /** Notes each container that starts from now on. */
    public void follow() {
        var _ = engine.events().listen(event -> {
            String name = event.attributes().get("name");
            if (event.action().equals("start") && event.attributes().containsKey(ProjectMember.DIRECTORY)) {
                Container started =
                        engine.containers().find(record -> record.getName().equals(name));
                if (started != null) {
                    Thread.ofVirtual().start(() -> remember(started.record()));
                }
            }
        });
    }

    /** Keeps no variables, and writes only what has changed. */
    synchronized void remember(ContainerRecord container) {
        Map<String, String> labels = new TreeMap<>(container.getConfig().getLabelsMap());
        if (ProjectMember.projectOf(labels).filter(ProjectMember::isName).isEmpty() || container.getForDrill()) {
            return;
        }
        try {
            labels = new TreeMap<>(NodeData.ownLabels(engine, container));
            labels.keySet()
                    .removeIf(key -> !key.startsWith("com.docker.compose.") && !key.startsWith(SkepLabel.BACKUP.key()));
            ContainerRecord.Builder kept = ContainerRecord.newBuilder().addAllMounts(container.getMountsList());
            kept.getConfigBuilder().putAllLabels(labels);
            Path file = file(kept.build());
            byte[] content = kept.build().toByteArray();
            if (!Files.exists(file) || !Arrays.equals(Files.readAllBytes(file), content)) {
                PrivateFiles.createDirectory(directory);
                AtomicFiles.write(file, content);
            }
        } catch (IOException | EngineException e) {
            LOG.warn("backup: failed to note the mounts of container {}: {}", container.getName(), e.getMessage());
        }
    }

    /** A command of {@code docker compose run} may have more mounts than its service. */
    static String role(ContainerRecord container) {
        return Stream.of(ProjectMember.PROJECT, ProjectMember.SERVICE, ProjectMember.ONE_OFF)
                .map(key -> container.getConfig().getLabelsOrDefault(key, ""))
                .collect(Collectors.joining("/"));
    }

    private Path file(ContainerRecord container) {
        return directory.resolve(HostPathStaging.fileName(role(container)) + ".pb");
    }

    /** Returns records with only labels and mounts. */
    synchronized List<ContainerRecord> all() throws IOException {
        List<ContainerRecord> all = new ArrayList<>();
        for (Path file : PathSwap.entries(directory, name -> name.endsWith(".pb"))) {
            try {
                all.add(ContainerRecord.parseFrom(Files.readAllBytes(file)));
            } catch (InvalidProtocolBufferException e) {
                LOG.warn("backup: ignoring the damaged file {}: {}", file, e.getMessage());
            }
        }
        return all;
    }

    synchronized void forget(ContainerRecord container) throws IOException {
        Files.deleteIfExists(file(container));
    }

    /** Forgets all containers of a project. */
    public synchronized void forget(String project) throws IOException {
        for (ContainerRecord record : all()) {
            if (record.getConfig().getLabelsOrDefault(ProjectMember.PROJECT, "").equals(project)) {
                forget(record);
            }
        }
    }
}
