package io.skep.engine.file;

import io.skep.containerd.LayerStore;
import io.skep.containerd.types.Mount;
import io.skep.linux.FileNames;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Reads small files of an unmounted root file system by searching its layers from the top.
 *
 * <p>Symbolic links are resolved within the layers, as overlayfs would.
 */
public final class LayeredFileReader {
    private static final int FILE_BYTES_MAX = 1 << 20;

    /** Caches, for each path, the matching files in the layers, topmost first. */
    private final Map<String, List<Path>> stacks = new HashMap<>();

    /** Creates a reader for the current contents of a writable snapshot. */
    public LayeredFileReader(List<Mount> mounts) {
        List<Path> layers = new ArrayList<>();
        for (Mount mount : mounts) {
            layers.add(LayerStore.upperDirectory(mount));
            layers.addAll(LayerStore.lowerDirectories(mount));
        }
        stacks.put("", layers);
    }

    /** Returns the text of a file, or nothing when there is none. */
    Optional<String> text(String path) throws IOException {
        Optional<Path> file = find(SymlinkResolver.resolve(this::target, path))
                .filter(each -> Files.isRegularFile(each, LinkOption.NOFOLLOW_LINKS));
        if (file.isEmpty()) {
            return Optional.empty();
        }
        if (Files.size(file.get()) > FILE_BYTES_MAX) {
            throw new IOException(path + " in the image is larger than " + FILE_BYTES_MAX + " bytes");
        }
        return Optional.of(new String(Files.readAllBytes(file.get()), StandardCharsets.UTF_8));
    }

    /** Returns those of a path and its ancestors that do not exist, deepest first. */
    public List<String> missing(String path) throws IOException {
        List<String> missing = new ArrayList<>();
        String real = SymlinkResolver.resolve(this::target, path);
        while (!real.isEmpty() && find(real).isEmpty()) {
            missing.add(real);
            real = ConfinedRoot.clean(real + "/..");
        }
        return missing;
    }

    private Optional<String> target(String path) throws IOException {
        Optional<Path> file = find(path);
        return file.isPresent() ? SymlinkResolver.target(file.get()) : Optional.empty();
    }

    /** Returns the topmost file at a path, unless it is a whiteout. */
    private Optional<Path> find(String path) throws IOException {
        List<Path> stack = stack(path);
        return stack.isEmpty()
                        || TreeArchive.Status.of(stack.getFirst(), LinkOption.NOFOLLOW_LINKS)
                                .isWhiteout()
                ? Optional.empty()
                : Optional.of(stack.getFirst());
    }

    private List<Path> stack(String path) throws IOException {
        List<Path> known = stacks.get(path);
        if (known != null) {
            return known;
        }
        int slash = path.lastIndexOf('/');
        List<Path> stack = new ArrayList<>();
        for (Path directory : stack(path.substring(0, Math.max(0, slash)))) {
            if (!Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
                break;
            }
            Path file = directory.resolve(FileNames.path(path.substring(slash + 1)));
            if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
                stack.add(file);
            }
            if (TreeArchive.isOpaque(directory)) {
                break;
            }
        }
        stacks.put(path, stack);
        return stack;
    }
}
