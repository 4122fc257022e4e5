package io.skep.engine.copy;

import io.skep.engine.file.HostMounts;
import io.skep.linux.FileNames;
import io.skep.linux.FileStatus;
import io.skep.linux.PathSelection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A selection that can be walked. Its methods need a platform thread. */
public record PartialTree(Path root, Set<String> holes) implements PathSelection {
    private static final String NAME = "t";

    /** Receives the entries of a tree, each directory before its content. */
    public interface Visitor {
        /**
         * Returns whether to visit the content of a directory.
         *
         * @param path relative to the root, and empty for the root itself
         */
        boolean visit(String path, FileStatus status) throws IOException;
    }

    /** Returns a tree without those of some absolute paths that are inside it. */
    public static PartialTree of(Path root, Collection<Path> others) {
        return new PartialTree(
                root,
                others.stream()
                        .filter(other -> other.startsWith(root) && !other.equals(root))
                        .map(other -> FileNames.decode(root.relativize(other)))
                        .collect(Collectors.toUnmodifiableSet()));
    }

    public PartialTree without(Collection<String> more) {
        Set<String> all = new HashSet<>(holes);
        all.addAll(more);
        return new PartialTree(root, Set.copyOf(all));
    }

    /**
     * Returns itself and each file system that is mounted inside as trees of their own, because no walk crosses a
     * mount.
     */
    public List<PartialTree> splitAtMounts() throws IOException {
        List<Path> mounts = HostMounts.all().stream()
                .map(HostMounts.MountInfo::target)
                .filter(this::contains)
                .toList();
        List<Path> cuts = Stream.concat(mounts.stream(), holes.stream().map(root::resolve))
                .toList();
        return Stream.concat(Stream.of(root), mounts.stream())
                .distinct()
                .map(each -> of(each, cuts))
                .toList();
    }

    /** Follows no symbolic link, whatever a container does to the tree meanwhile. */
    public void walk(Visitor visitor) throws IOException {
        TreeWalker.visitRoots(new TreeMap<>(Map.of(NAME, entrance())), this::omits, new TreeWalker.Visitor() {
            @Override
            public void visit(TreeWalker.Location location, FileStatus status) throws IOException {
                if (visitor.visit(relative(location.path()), status) && status.isDirectory()) {
                    TreeWalker.visitChildren(location, this);
                }
            }
        });
    }

    /** Returns its disk space, or any larger number once that exceeds a limit. */
    public long bytesUpTo(long limit) throws IOException {
        long[] bytes = {0};
        walk((_, status) -> (bytes[0] += TreeSize.share(status)) <= limit);
        return bytes[0];
    }

    /** With the dot, the root may be a mount point. */
    Path entrance() {
        return Files.isDirectory(root, LinkOption.NOFOLLOW_LINKS) ? root.resolve(".") : root;
    }

    /** Takes a path of a walk, which starts with the name of its tree. */
    boolean omits(String walked) {
        return !holes.isEmpty() && holes.contains(relative(walked));
    }

    static String relative(String walked) {
        int slash = walked.indexOf('/');
        return slash < 0 ? "" : walked.substring(slash + 1);
    }
}
