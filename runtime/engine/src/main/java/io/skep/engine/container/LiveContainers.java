package io.skep.engine.container;

import io.skep.network.ContainerRecords;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/** Finds running containers through procfs, for when containerd is unavailable. */
public final class LiveContainers {
    private static final Pattern CONTAINER_ID = Pattern.compile("[0-9a-f]{64}");

    private final Set<String> ids = new HashSet<>();
    private final Set<Map.Entry<String, String>> labels = new HashSet<>();

    /**
     * Reads the cgroups of all processes, whose names contain the IDs of their containers.
     *
     * @param processes where procfs is mounted
     */
    public LiveContainers(Path processes, ContainerRecords records) throws IOException {
        try (DirectoryStream<Path> all = Files.newDirectoryStream(processes, "[0-9]*")) {
            for (Path process : all) {
                CONTAINER_ID.matcher(cgroups(process)).results().forEach(id -> ids.add(id.group()));
            }
        }
        for (String id : ids) {
            try {
                labels.addAll(records.read(id).getConfig().getLabelsMap().entrySet());
            } catch (IOException _) {
                // Another engine's container, or one that is known only by its ID.
            }
        }
    }

    /** Returns nothing for a process that has exited. */
    private static String cgroups(Path process) throws IOException {
        try {
            return Files.readString(process.resolve("cgroup"), StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            if (Files.exists(process)) {
                throw e;
            }
            return "";
        }
    }

    public boolean hasId(String id) {
        return ids.contains(id);
    }

    public boolean hasLabel(String name, String value) {
        return labels.contains(Map.entry(name, value));
    }
}
