package io.skep.backup.restic;

import io.skep.linux.PathSelection;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Selects trees with restic's {@code --exclude}, because that cannot be combined with {@code --include}. The last
 * pattern that matches a path or a directory above it decides, and one with {@code !} includes.
 */
final class ResticPatterns {
    /** The flags by the paths that they are about, so that those about a directory precede those about its content. */
    private final SortedMap<Path, List<String>> flags = new TreeMap<>();

    private ResticPatterns(List<? extends PathSelection> trees) {
        for (PathSelection tree : trees) {
            tree.holes().stream()
                    .filter(StandardCharsets.UTF_8.newEncoder()::canEncode)
                    .map(tree.root()::resolve)
                    .forEach(hole -> flags.put(hole, List.of(exclude(hole))));
        }
    }

    /** Returns the flags that leave the holes out of a backup of some trees. */
    static List<String> forBackup(List<? extends PathSelection> trees) {
        ResticPatterns patterns = new ResticPatterns(trees);
        for (PathSelection tree : trees) {
            if (patterns.flags.keySet().stream().anyMatch(tree.root()::startsWith)) {
                patterns.flags.put(tree.root(), List.of(include(tree.root())));
            }
        }
        return patterns.all();
    }

    /** Returns the flags that restore only some trees of a snapshot, and the directories above them. */
    static List<String> forRestore(List<? extends PathSelection> trees) {
        ResticPatterns patterns = new ResticPatterns(trees);
        for (PathSelection tree : trees) {
            for (Path above = tree.root().getParent(); above != null; above = above.getParent()) {
                if (!isSelected(trees, above)) {
                    patterns.flags.put(
                            above,
                            above.getParent() == null
                                    ? List.of("--exclude=/*")
                                    : List.of(include(above), exclude(above) + "/*"));
                }
            }
        }
        trees.forEach(tree -> patterns.flags.put(tree.root(), List.of(include(tree.root()))));
        return patterns.all();
    }

    private static boolean isSelected(List<? extends PathSelection> trees, Path path) {
        return trees.stream().anyMatch(tree -> tree.contains(path));
    }

    private List<String> all() {
        return flags.values().stream().flatMap(List::stream).toList();
    }

    private static String exclude(Path path) {
        return "--exclude=" + literal(path.toString());
    }

    private static String include(Path path) {
        return "--exclude=!" + literal(path.toString());
    }

    static String literal(String path) {
        return path.replaceAll("[\\\\*?\\[]", "\\\\$0");
    }
}
