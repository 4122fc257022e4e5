package io.skep.operations.inventory;

import com.google.common.collect.ImmutableMap;
import com.google.common.collect.Maps;
import com.google.protobuf.ByteString;
import io.skep.common.image.RegistrySettings;
import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The settings of the host that an owner has to set up again on a new one. */
public final class HostSettings {
    private static final List<String> PATHS = List.of(
            "/etc/docker",
            "/etc/fstab",
            "/etc/crypttab",
            "/etc/exports",
            "/etc/crontab",
            "/etc/cron.d",
            "/etc/cron.hourly",
            "/etc/cron.daily",
            "/etc/cron.weekly",
            "/etc/cron.monthly",
            "/var/spool/cron",
            "/etc/systemd/system",
            "/etc/sysctl.d",
            "/etc/udev/rules.d");

    private static final String MIRRORS = "registry-mirrors";
    private static final String INSECURE = "insecure-registries";

    private final Path configFile;
    private final RegistrySettings registries;

    /** @param configFile the daemon's, which need not exist */
    public HostSettings(Path configFile, RegistrySettings registries) {
        this.configFile = configFile;
        this.registries = registries;
    }

    List<Path> paths() throws IOException {
        List<Path> found = new ArrayList<>();
        for (Path path : Stream.concat(PATHS.stream().map(Path::of), Stream.of(configFile, registries.certificates()))
                .toList()) {
            if (Files.exists(path) && found.stream().noneMatch(path.toRealPath()::startsWith)) {
                found.add(path.toRealPath());
            }
        }
        return found;
    }

    /** Returns the settings that hold on any host, from the file or from flags, in the JSON of daemon.json. */
    ByteString portable() {
        return ByteString.copyFromUtf8(JsonText.compact(Maps.filterValues(effective(), values -> !values.isEmpty())));
    }

    private Map<String, List<String>> effective() {
        return ImmutableMap.of(MIRRORS, registries.mirrors(), INSECURE, registries.insecure());
    }

    /**
     * Adds those portable settings of another host to the daemon's file that this one lacks, and returns a note if it
     * has.
     */
    public Optional<String> adopt(ByteString portable) throws IOException {
        JsonView saved = portable.isEmpty() ? JsonView.EMPTY : JsonView.read(portable.toByteArray());
        Map<String, @Nullable Object> file = new LinkedHashMap<>(
                Files.exists(configFile) && Files.size(configFile) > 0
                        ? JsonView.read(Files.readAllBytes(configFile)).fields()
                        : Map.of());
        List<String> added = effective().entrySet().stream()
                .filter(each ->
                        each.getValue().isEmpty() && !file.containsKey(each.getKey()) && saved.has(each.getKey()))
                .map(Map.Entry::getKey)
                .toList();
        if (added.isEmpty()) {
            return Optional.empty();
        }
        added.forEach(key -> file.put(key, saved.strings(key)));
        Files.createDirectories(Objects.requireNonNull(configFile.getParent()));
        AtomicFiles.write(configFile, (JsonText.indented(file) + "\n").getBytes(StandardCharsets.UTF_8));
        return Optional.of("added " + String.join(" and ", added) + " to " + configFile
                + "; they apply after \"systemctl restart skepd\", which restarts no container");
    }
}
