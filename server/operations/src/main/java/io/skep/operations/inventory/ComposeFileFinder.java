package io.skep.operations.inventory;

import com.google.common.collect.Maps;
import io.skep.common.container.ProjectMember;
import io.skep.common.text.TextDecoder;
import io.skep.common.volume.MountLabels;
import io.skep.common.volume.OldData;
import io.skep.task.data.path.PathSwap;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds the files that Docker Compose reads for a project. Instead of interpreting its files, it takes each word in
 * them that names a file. That covers {@code env_file}, {@code include} and {@code extends} in any syntax.
 */
public final class ComposeFileFinder {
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

    private final Set<String> buildContexts = new LinkedHashSet<>();

    /** Takes the labels of a container. */
    public ComposeFileFinder(Map<String, String> labels) {
        String label = labels.getOrDefault(ProjectMember.DIRECTORY, "");
        directory = label.startsWith("/") ? MountLabels.normalized(label) : "";
        Stream.of(ProjectMember.FILES, ENVIRONMENT_FILES)
                .map(key -> directory.isEmpty() ? "" : labels.getOrDefault(key, ""))
                // A directory's name may have a comma.
                .flatMap(files -> Stream.of(files.split(files.startsWith("/") ? ",(?=/)" : ",", -1)))
                .filter(file -> !file.isEmpty())
                .forEach(file ->
                        named.add(MountLabels.normalized(file.startsWith("/") ? file : directory + "/" + file)));
    }

    /** Reduces the labels of a project's containers to the different ways in which Compose was called. */
    static List<Map<String, String>> distinct(Stream<Map<String, String>> labels) {
        return labels.<Map<String, String>>map(all -> Maps.filterKeys(
                        all, Set.of(ProjectMember.DIRECTORY, ProjectMember.FILES, ENVIRONMENT_FILES)::contains))
                .distinct()
                .toList();
    }

    /** Returns an empty string for a container that Compose did not create. */
    public String directory() {
        return directory;
    }

    /** Returns the files that the containers' labels name. */
    public Set<String> named() {
        return named;
    }

    /** Returns those, and the files that they refer to. */
    public List<String> all() throws IOException {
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
                // An included project has variables of its own.
                add(found, file.resolveSibling(".env"));
                addReferences(found, file);
            }
        }
        return found;
    }

    /** Returns the directories with a Dockerfile that {@link #all} has met. */
    Set<String> buildContexts() {
        return buildContexts;
    }

    private void addReferences(List<String> found, Path file) throws IOException {
        Matcher words = WORD.matcher(TextDecoder.searchable(Files.readAllBytes(file)));
        while (words.find()) {
            String word =
                    words.group(1) != null ? words.group(1) : words.group(2) != null ? words.group(2) : words.group();
            for (Path path : word.startsWith("~/")
                    ? inHomes(word.substring(2))
                    : List.of(file.resolveSibling(word), Path.of(directory).resolve(word))) {
                add(found, path);
                if (word.matches("[~./].*")
                        && buildContexts.size() < FILES_MAX
                        && Files.isRegularFile(path.resolve("Dockerfile"))) {
                    buildContexts.add(path.normalize().toString());
                }
            }
        }
    }

    /** No label says who has run Compose, but a project is often inside that user's home directory. */
    private List<Path> inHomes(String path) throws IOException {
        List<Path> homes = new ArrayList<>(PathSwap.entries(Path.of("/home"), _ -> true));
        homes.add(Path.of("/root"));
        for (Path above = Path.of(directory); above != null; above = above.getParent()) {
            homes.add(above);
        }
        return homes.stream().map(home -> home.resolve(path)).toList();
    }

    private static void add(List<String> found, Path file) {
        String path = file.normalize().toString();
        if (found.size() < FILES_MAX
                && !AppPlace.isOfSystem(path)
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
