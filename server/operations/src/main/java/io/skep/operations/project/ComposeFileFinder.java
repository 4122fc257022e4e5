package io.skep.operations.project;

import io.skep.common.Times;
import io.skep.common.container.ProjectMember;
import io.skep.common.text.TextDecoder;
import io.skep.common.volume.MountLabels;
import io.skep.common.volume.OldData;
import io.skep.engine.project.LocalProject;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds the files that Docker Compose reads for a project. Instead of interpreting its files, it takes each word in
 * them that names a file. That covers {@code env_file}, {@code include} and {@code extends} in any syntax.
 */
final class ComposeFileFinder {
    private static final String ENVIRONMENT_FILES = "com.docker.compose.project.environment_file";
    /** Compose reads these without being told to, so a restore also has to know that they were absent. */
    private static final List<String> IMPLICIT = List.of(
            ".env",
            "compose.override.yaml",
            "compose.override.yml",
            "docker-compose.override.yaml",
            "docker-compose.override.yml");

    private static final Pattern WORD = Pattern.compile("\"([^\"\\n]+)\"|'([^'\\n]+)'|[^\\s\"',:=\\[\\]{}]+");
    private static final int FILE_BYTES_MAX = 1 << 20;
    private static final int FILES_MAX = 500;

    private final String directory;
    private final Set<String> named = new LinkedHashSet<>();

    ComposeFileFinder(LocalProject project) {
        LocalProject.Member newest = Collections.max(
                project.members(),
                Comparator.comparing(member -> Times.of(member.record().getCreated())));
        String label = project.standalone() ? "" : newest.label(ProjectMember.DIRECTORY);
        directory = label.startsWith("/") ? MountLabels.normalized(label) : "";
        for (LocalProject.Member member : directory.isEmpty() ? List.<LocalProject.Member>of() : List.of(newest)) {
            Stream.of(ProjectMember.FILES, ENVIRONMENT_FILES)
                    .flatMap(key ->
                            MountLabels.entries(member.record().getConfig().getLabelsMap(), key).stream())
                    .forEach(file ->
                            named.add(MountLabels.normalized(file.startsWith("/") ? file : directory + "/" + file)));
        }
    }

    /** Returns an empty string for a container that Compose did not create. */
    String directory() {
        return directory;
    }

    /** Returns the files that the containers' labels name. */
    Set<String> named() {
        return named;
    }

    /** Returns those, and the files that they refer to. */
    List<String> all() throws IOException {
        if (directory.isEmpty()) {
            return List.of();
        }
        List<String> found = new ArrayList<>(named);
        IMPLICIT.stream()
                .map(name -> directory + "/" + name)
                .filter(path -> !named.contains(path))
                .forEach(found::add);
        if (Files.isDirectory(Path.of(directory))) {
            // Their names may come from variables.
            try (DirectoryStream<Path> files = Files.newDirectoryStream(Path.of(directory), "{*.env,.env.*}")) {
                files.forEach(file -> add(found, file));
            }
        }
        for (int next = 0; next < found.size(); next++) {
            Path file = Path.of(found.get(next));
            if ((named.contains(found.get(next)) || found.get(next).matches(".*\\.ya?ml")) && isSmallFile(file)) {
                addReferences(found, file);
            }
        }
        return found;
    }

    private void addReferences(List<String> found, Path file) throws IOException {
        Matcher words = WORD.matcher(TextDecoder.searchable(Files.readAllBytes(file)));
        while (words.find()) {
            String word =
                    words.group(1) != null ? words.group(1) : words.group(2) != null ? words.group(2) : words.group();
            add(found, file.resolveSibling(word));
            add(found, Path.of(directory).resolve(word));
        }
    }

    private static void add(List<String> found, Path file) {
        String path = file.normalize().toString();
        if (found.size() < FILES_MAX
                && !MountLabels.isSystemPath(path)
                && !OldData.isName(path)
                && isSmallFile(file)
                && !found.contains(path)) {
            found.add(path);
        }
    }

    private static boolean isSmallFile(Path file) {
        return Files.isRegularFile(file) && file.toFile().length() <= FILE_BYTES_MAX;
    }
}
