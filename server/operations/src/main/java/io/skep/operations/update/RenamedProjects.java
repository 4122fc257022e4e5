package io.skep.operations.update;

import io.skep.common.container.ProjectMember;
import io.skep.engine.Engine;
import io.skep.engine.volume.Volumes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Recognizes a project whose directory was renamed. Compose names a project's volumes after its directory, so the app
 * then starts without its data.
 */
record RenamedProjects(Engine engine, VersionStore store) {
    /** Returns what identifies a directory under any name, or an empty string. */
    static String key(String directory) {
        try {
            return directory.isEmpty()
                    ? ""
                    : Files.readAttributes(Path.of(directory), "unix:ino,creationTime").entrySet().stream()
                            .map(Object::toString)
                            .sorted()
                            .collect(Collectors.joining(" "));
        } catch (IOException _) {
            return "";
        }
    }

    /** Returns the project that ran from a directory under its former name, or an empty string. */
    String formerName(String key) {
        return store.all().entrySet().stream()
                .filter(other -> !key.isEmpty()
                        && other.getValue().getDirectoryKey().equals(key)
                        && Files.notExists(Path.of(other.getValue().getDirectory()))
                        && isLeftBehind(other.getKey()))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse("");
    }

    /** Returns whether a project has volumes, and no container that uses them. */
    boolean isLeftBehind(String project) {
        return !project.isEmpty() && leftBehind().contains(project);
    }

    Set<String> leftBehind() {
        return engine.volumes().all().stream()
                .filter(volume -> volume.containsLabels(ProjectMember.PROJECT)
                        && !Volumes.isOldData(volume)
                        && !engine.volumes().isUsed(volume.getName()))
                .map(volume -> volume.getLabelsOrThrow(ProjectMember.PROJECT))
                .collect(Collectors.toSet());
    }
}
