package io.skep.compose.edit;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.apitypes.stack.StackFiles;
import io.skep.common.files.ShippedFiles;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeFiles;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.MemoryProjectFiles;
import io.skep.compose.file.ProjectFiles;
import io.skep.compose.file.ProjectPaths;
import io.skep.compose.file.SourceFiles;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.StackModel;
import io.skep.store.Kind;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Stored files as the project that they were in their directory. No path reaches the file system.
 *
 * <p>An omitted file reads as a placeholder, which stands for the secret or config that the cluster has.
 */
final class StoredProject implements ProjectFiles {
    private static final String PLACEHOLDER = "\0omitted\0";

    private final String stack;
    private final StackFiles source;
    private final Map<String, StackFiles.File> files = new TreeMap<>();
    private final MemoryProjectFiles given;
    private final Map<String, Integer> configModes = new HashMap<>();

    StoredProject(String stack, StackFiles source, DeployedStack deployed) {
        this.stack = stack;
        this.source = source;
        source.files().forEach(file -> files.put(key(file.path()), file));
        Map<String, byte[]> contents = new HashMap<>();
        files.forEach((path, file) -> contents.put(path, file.content().toByteArray()));
        this.given = new MemoryProjectFiles(contents);
        deployed.configs()
                .forEach(config -> configModes.put(config.text("ConfigName"), (int) config.number("File", "Mode")));
    }

    ComposeProject load(List<String> ignoredKeys, Diagnostics diagnostics) throws IOException {
        if (source.composeFiles().isEmpty()) {
            throw new IOException("the project has no Compose file");
        }
        List<ComposeSource> shell = files.values().stream()
                .filter(file -> file.kind() == StackFiles.Kind.SHELL)
                .map(SourceFiles::toSource)
                .toList();
        Map<String, String> environment =
                new HashMap<>(shell.isEmpty() ? Map.of() : ComposeFiles.variables(this, shell, Map.of(), diagnostics));
        environment.putIfAbsent("PWD", absolute("."));
        return ComposeLoader.load(
                new ComposeInput(
                        stack,
                        sources(source.composeFiles()),
                        this,
                        sources(source.envFiles()),
                        environment,
                        Set.copyOf(source.profiles()),
                        Set.copyOf(ignoredKeys)),
                diagnostics);
    }

    private List<ComposeSource> sources(List<String> paths) throws IOException {
        List<ComposeSource> sources = new ArrayList<>();
        for (String path : paths) {
            sources.add(new ComposeSource(path, given.read(key(path))));
        }
        return sources;
    }

    static boolean isPlaceholder(StackModel.Data data) {
        return Base64.getEncoder()
                .encodeToString(PLACEHOLDER.getBytes(UTF_8))
                .equals(data.spec().get("Data"));
    }

    /** Returns the files at or below a path, other than Compose files and variables, by their normalized paths. */
    Map<String, StackFiles.File> filesIn(String path) {
        Map<String, StackFiles.File> found = new TreeMap<>(files);
        found.entrySet()
                .removeIf(file -> !isWithin(file.getKey(), key(path))
                        || (file.getValue().kind() != StackFiles.Kind.OTHER
                                && !file.getKey().equals(key(path))));
        return found;
    }

    /** Returns whether a path had content at its origin that is not stored. */
    boolean isIncomplete(String path) {
        return !files.containsKey(key(path))
                && source.omitted().stream()
                        .map(this::key)
                        .anyMatch(other -> !files.containsKey(other)
                                && (isWithin(other, key(path)) || isWithin(key(path), other)));
    }

    private static boolean isWithin(String path, String directory) {
        return directory.equals(".")
                ? !ProjectPaths.isAbsolute(path) && !path.startsWith("../")
                : (path + "/").startsWith(directory + "/");
    }

    String key(String path) {
        return SourceFiles.normalized(Objects.requireNonNullElse(inProject(path), path));
    }

    private boolean isOmittedFile(String path) {
        return !files.containsKey(key(path))
                && (source.omitted().contains(key(path)) || configModes.containsKey(configName(path)));
    }

    private String configName(String path) {
        return ShippedFiles.objectName(stack, path);
    }

    @Override
    public Kind kind(String path) {
        if (files.containsKey(key(path)) || isOmittedFile(path)) {
            return (mode(path) & 0100) == 0 ? Kind.FILE : Kind.EXECUTABLE;
        }
        return source.omitted().contains(key(path) + "/") ? Kind.DIRECTORY : given.kind(key(path));
    }

    /** An empty file cannot be a config, so an omitted one keeps the form that it is deployed in. */
    @Override
    public long size(String path) {
        return isOmittedFile(path) && configModes.containsKey(configName(path))
                ? PLACEHOLDER.length()
                : given.size(key(path));
    }

    @Override
    public int mode(String path) {
        StackFiles.File file = files.get(key(path));
        return file != null ? file.mode() & 0777 : configModes.getOrDefault(configName(path), 0644);
    }

    @Override
    public byte[] read(String path) throws IOException {
        return isOmittedFile(path) ? PLACEHOLDER.getBytes(UTF_8) : given.read(key(path));
    }

    @Override
    public @Nullable String inProject(String path) {
        String directory = source.origin().directory();
        return directory.length() > 1 && isWithin(path.replace('\\', '/'), directory.replace('\\', '/'))
                ? ProjectPaths.resolve(".", "." + path.substring(directory.length()))
                : null;
    }

    @Override
    public String describe(String path) {
        return key(path);
    }

    @Override
    public String absolute(String path) {
        String directory = source.origin().directory();
        return directory.startsWith("/") && !ProjectPaths.isAbsolute(path)
                ? MountLabels.normalized(directory + "/" + path)
                : given.absolute(path);
    }

    @Override
    public String directoryOf(String path) {
        return ProjectPaths.isAbsolute(key(path))
                ? path.replaceFirst("[/\\\\][^/\\\\]*$", "")
                : given.directoryOf(key(path));
    }
}
