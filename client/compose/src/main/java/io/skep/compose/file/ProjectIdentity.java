package io.skep.compose.file;

import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The name and the default files of a project.
 *
 * <p>A new stack gets those that Docker Compose would choose. Up to release 0.5.0, Skep kept the capitals of
 * {@code name}, and preferred other files. A stack from then keeps both, or it would start beside its data.
 *
 * @param name empty if the loader's default applies
 * @param files the names of the default files
 */
public record ProjectIdentity(String name, List<String> files) {
    /** The stacks of a cluster, including removed ones whose data remains. */
    @FunctionalInterface
    public interface Stacks {
        Stacks NONE = _ -> null;

        /** Returns the Compose files that a stack has used; none if they are unknown, and null without that stack. */
        @Nullable
        List<String> filesOf(String stack) throws IOException;
    }

    /** Reads a project's name. */
    @FunctionalInterface
    public interface Names {
        /** Returns the names that these files may stand for, as in {@link ComposeLoader#names}. */
        List<String> of(List<String> files) throws IOException;
    }

    /**
     * Decides. It asks the cluster only if the rules disagree.
     *
     * @param directory null if the user has named the files
     */
    public static ProjectIdentity choose(@Nullable ProjectFiles directory, Names names, Stacks stacks)
            throws IOException {
        List<String> files = directory == null ? List.of() : ComposeFiles.defaults(directory);
        List<String> former = directory == null ? List.of() : ComposeFiles.formerDefaults(directory);
        Set<String> candidates = new LinkedHashSet<>(names.of(former));
        if (!former.equals(files)) {
            candidates.addAll(names.of(files));
        } else if (candidates.size() < 2) {
            return new ProjectIdentity("", files);
        }
        for (String name : candidates) {
            List<String> used = stacks.filesOf(name);
            if (used != null) {
                List<String> own = IntStream.range(0, files.size())
                        .mapToObj(i -> used.isEmpty() || used.contains(former.get(i)) ? former.get(i) : files.get(i))
                        .toList();
                // Of two main files with different names, the other one may have deployed this stack by an option.
                if (names.of(own).contains(name)) {
                    return new ProjectIdentity(name, own);
                }
            }
        }
        return new ProjectIdentity("", files);
    }

    /** Returns the name of a project as Docker Compose derives it from {@code name} or a directory's name. */
    public static String normalized(String name) {
        return name.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9_-]", "").replaceFirst("^[_-]+", "");
    }
}
