package io.skep.network;

import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.engine.record.NetworkIpam;
import io.skep.engine.record.NetworkRecord;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.Collection;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The networks of this host, in memory and as one record file each.
 *
 * <p>Reads are thread-safe; callers serialize changes.
 */
final class NetworkStore {
    private static final Logger LOG = LoggerFactory.getLogger(NetworkStore.class);
    private static final String SUFFIX = ".pb";
    private static final int ID_BYTES = 32;

    private final Path directory;
    private final InstantSource clock;
    private final SecureRandom random = new SecureRandom();
    private final Map<String, LocalNetwork> byId = new ConcurrentHashMap<>();

    /** Loads all records; an unreadable one is logged and skipped. */
    NetworkStore(Path directory, InstantSource clock) throws IOException {
        this.directory = directory;
        this.clock = clock;
        Files.createDirectories(directory);
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "*" + SUFFIX)) {
            for (Path file : files) {
                try {
                    NetworkRecord record = NetworkRecord.parseFrom(Files.readAllBytes(file));
                    byId.put(record.getId(), new LocalNetwork(record));
                } catch (IOException | IllegalArgumentException e) {
                    LOG.error("network: ignoring unreadable network record {}: {}", file, e.getMessage());
                }
            }
        }
    }

    /** Returns a record with a new id and the defaults of a local network. */
    NetworkRecord.Builder newRecord(String name, String driver) {
        byte[] bytes = new byte[ID_BYTES];
        random.nextBytes(bytes);
        return NetworkRecord.newBuilder()
                .setName(name)
                .setId(HexFormat.of().formatHex(bytes))
                .setCreated(Times.of(clock.instant()))
                .setScope("local")
                .setDriver(driver)
                .setEnableIpv4(true)
                .setIpam(NetworkIpam.newBuilder().setDriver("default"));
    }

    /** Persists a network and then makes it visible, replacing any with the same id. */
    void put(LocalNetwork network) throws IOException {
        AtomicFiles.write(file(network), network.record().toByteArray());
        byId.put(network.id(), network);
    }

    void remove(LocalNetwork network) throws IOException {
        byId.remove(network.id());
        AtomicFiles.delete(file(network));
    }

    private Path file(LocalNetwork network) {
        return directory.resolve(network.id() + SUFFIX);
    }

    Collection<LocalNetwork> all() {
        return Collections.unmodifiableCollection(byId.values());
    }

    @Nullable
    LocalNetwork byId(String id) {
        return byId.get(id);
    }

    boolean isOverlay(String id) {
        LocalNetwork network = byId.get(id);
        return network != null && network.isOverlay();
    }

    boolean isIngress(String id) {
        LocalNetwork network = byId.get(id);
        return network != null && network.record().getIngress();
    }

    boolean hasSwarmDns(String id) {
        LocalNetwork network = byId.get(id);
        return network != null && network.hasSwarmDns();
    }

    Optional<LocalNetwork> byName(String name) {
        return byId.values().stream().filter(each -> each.name().equals(name)).findFirst();
    }

    /**
     * Finds a network by id, name or id prefix.
     *
     * @throws EngineException NOT_FOUND if there is none, INVALID if the prefix is ambiguous
     */
    LocalNetwork require(String reference) {
        LocalNetwork full = byId.get(reference);
        if (full != null) {
            return full;
        }
        Optional<LocalNetwork> named = byName(reference);
        if (named.isPresent()) {
            return named.get();
        }
        List<LocalNetwork> found = reference.isEmpty()
                ? List.of()
                : byId.values().stream()
                        .filter(each -> each.id().startsWith(reference))
                        .toList();
        if (found.size() > 1) {
            throw EngineException.invalid(
                    "network " + reference + " is ambiguous (" + found.size() + " matches found based on ID prefix)");
        }
        if (found.isEmpty()) {
            throw EngineException.notFound("network " + reference + " not found");
        }
        return found.getFirst();
    }
}
