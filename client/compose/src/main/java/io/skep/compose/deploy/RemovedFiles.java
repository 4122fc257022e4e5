package io.skep.compose.deploy;

import io.skep.common.files.FileTree;
import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.ShippedFiles;
import io.skep.common.label.SkepLabel;
import io.skep.compose.ship.LocalTree;
import io.skep.compose.ship.UntrackedFiles;
import java.io.IOException;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Finds the shipped files that the project has removed. Mere absence proves nothing: a fresh clone lacks what git does
 * not track, and users delete their local copy of data that has moved to the cluster.
 */
final class RemovedFiles {
    /** Beyond this, the removals of earlier versions are forgotten, unless the seed would bring those files back. */
    private static final int REMEMBERED_MAX = 10_000;

    private RemovedFiles() {}

    /**
     * Returns the paths that this or an earlier version removes.
     *
     * @param present the project's files, as far as they were read
     * @param added those that the volume gains with this version
     */
    static Set<String> find(
            DeployedFiles deployed,
            UntrackedFiles local,
            boolean checkout,
            Set<String> present,
            Collection<Entry> added)
            throws IOException {
        Set<String> removed =
                new HashSet<>(deployed.files(SkepLabel.FILES_REMOVED).keySet());
        removed.removeIf(path -> present.contains(path) || !local.isGone(path));
        Map<String, Entry> shipped = deployed.shipped();
        Set<String> databases = UntrackedFiles.databaseFiles(shipped.keySet());
        Set<String> addedContent = added.stream()
                .filter(entry -> entry.size() > 0)
                .map(Entry::digest)
                .collect(Collectors.toSet());
        Set<String> usedDirectories = present.stream()
                .map(path -> UntrackedFiles.parents(path).getLast())
                .collect(Collectors.toSet());
        Set<String> tracked = deployed.files(SkepLabel.FILES).keySet();
        Set<String> fresh = new HashSet<>();
        shipped.forEach((path, entry) -> {
            if (present.contains(path) || databases.contains(path)) {
                return;
            }
            boolean renamed = addedContent.contains(entry.digest());
            boolean deleted = checkout
                    ? tracked.contains(path)
                    : UntrackedFiles.hasSettingsName(path)
                            && usedDirectories.contains(
                                    UntrackedFiles.parents(path).getLast());
            if ((renamed || deleted) && local.isGone(path) && (renamed || !local.isBelowEmptyDirectory(path))) {
                fresh.add(path);
            }
        });
        if (!fresh.isEmpty() && removed.size() > REMEMBERED_MAX) {
            removed.retainAll(deployed.files(SkepLabel.FILES_SEED).keySet());
        }
        removed.addAll(fresh);
        return removed;
    }

    /** Returns the tree that removes files, and those of their directories that the project no longer has. */
    static LocalTree tree(Set<String> paths, UntrackedFiles local) throws IOException {
        Map<String, Entry> entries = new TreeMap<>(FileTree::compare);
        paths.forEach(path -> entries.put(path, Entry.file(path, ShippedFiles.REMOVED_MODE, 0, "")));
        paths.stream()
                .flatMap(path -> UntrackedFiles.parents(path).stream())
                .distinct()
                .forEach(path -> entries.put(
                        path,
                        Entry.directory(
                                path, !path.isEmpty() && local.isGone(path) ? ShippedFiles.REMOVED_MODE : 0755)));
        return LocalTree.withoutContent(List.copyOf(entries.values()));
    }
}
