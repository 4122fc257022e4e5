package io.skep.network;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.engine.record.Sandbox;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The sandboxes of running containers, with their namespace and record files. The directory is cleared at reboot, so
 * nothing is synced to disk.
 *
 * <p>Thread-safe.
 */
final class SandboxStore {
    private static final Logger LOG = LoggerFactory.getLogger(SandboxStore.class);
    private static final String SUFFIX = ".pb";

    private final Path directory;
    private final Map<String, LiveSandbox> byContainer = new ConcurrentHashMap<>();

    SandboxStore(Path directory) throws IOException {
        this.directory = directory;
        Files.createDirectories(directory);
    }

    Path directory() {
        return directory;
    }

    Path namespacePath(String containerId) {
        return directory.resolve(Networks.shortId(containerId));
    }

    private Path recordPath(String containerId) {
        return directory.resolve(Networks.shortId(containerId) + SUFFIX);
    }

    /** Registers a sandbox, without saving it. */
    void add(LiveSandbox live) {
        byContainer.put(live.containerId(), live);
    }

    @Nullable
    LiveSandbox get(String containerId) {
        return byContainer.get(containerId);
    }

    /** Returns a live view. */
    Collection<LiveSandbox> all() {
        return Collections.unmodifiableCollection(byContainer.values());
    }

    /** Finds a sandbox by its container's id, name or unambiguous id prefix. */
    Optional<LiveSandbox> find(String reference) {
        List<LiveSandbox> found = all().stream()
                .filter(each -> each.containerId().equals(reference)
                        || each.containerName().equals(reference))
                .toList();
        if (found.isEmpty()) {
            found = all().stream()
                    .filter(each -> each.containerId().startsWith(reference))
                    .toList();
        }
        return found.size() != 1 || reference.isEmpty() ? Optional.empty() : Optional.of(found.getFirst());
    }

    /** Returns the container names by id. */
    Map<String, String> containerNames() {
        Map<String, String> names = new HashMap<>();
        byContainer.forEach((id, live) -> names.put(id, live.containerName()));
        return names;
    }

    void save(LiveSandbox live) throws IOException {
        Path file = recordPath(live.containerId());
        Path temporary = directory.resolve(file.getFileName() + ".new");
        Files.write(temporary, live.sandbox().toByteArray());
        Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    }

    /** Deletes a sandbox's namespace and record, and then unregisters it. */
    void delete(LiveSandbox live) throws IOException {
        if (live.namespace() != null) {
            NetworkNamespace.delete(namespacePath(live.containerId()));
        }
        Files.deleteIfExists(recordPath(live.containerId()));
        byContainer.remove(live.containerId(), live);
    }

    /** Reads the records that a previous process saved. */
    List<Sandbox> load() throws IOException {
        List<Sandbox> sandboxes = new ArrayList<>();
        try (DirectoryStream<Path> all = Files.newDirectoryStream(directory, "*" + SUFFIX)) {
            for (Path file : all) {
                try {
                    sandboxes.add(Sandbox.parseFrom(Files.readAllBytes(file)));
                } catch (InvalidProtocolBufferException e) {
                    LOG.error("network: ignoring corrupt sandbox file {}", file);
                }
            }
        }
        return sandboxes;
    }

    /** Deletes all namespaces and files except those of these containers. */
    void deleteAllExcept(Set<String> containerIds) throws IOException {
        Set<Path> kept = new HashSet<>();
        for (String id : containerIds) {
            kept.add(namespacePath(id));
            kept.add(recordPath(id));
        }
        try (DirectoryStream<Path> all = Files.newDirectoryStream(directory)) {
            for (Path each : all) {
                if (!kept.contains(each)) {
                    NetworkNamespace.delete(each);
                }
            }
        }
    }
}
