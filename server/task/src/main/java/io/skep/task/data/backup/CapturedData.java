package io.skep.task.data.backup;

import io.skep.backup.restic.Restic;
import io.skep.certs.PrivateFiles;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.copy.TreeCapture;
import io.skep.linux.AtomicFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The trees of one backup between its two passes. restic has read them while they were in use. Those that have changed
 * since are captured, and the first pass already has the others as they are.
 */
public final class CapturedData implements Closeable {
    private final List<TreeCapture.Source> idle;
    private final List<TreeCapture.Source> busy = new ArrayList<>();
    private final Map<Path, String> layers;
    private final Path directory;
    private @Nullable TreeCapture capture;

    /** @param layers the IDs of the containers whose own files are among the sources, by the directories of those */
    CapturedData(List<TreeCapture.Source> sources, Map<Path, String> layers, Path parent) throws IOException {
        this.layers = layers;
        this.idle = new ArrayList<>(sources);
        PrivateFiles.createDirectory(parent);
        this.directory = parent.resolve(UUID.randomUUID().toString());
    }

    /** Starts to copy the trees that have changed, and returns whether there are new ones. */
    boolean addChanged() throws IOException {
        List<TreeCapture.Source> changed = new ArrayList<>();
        for (TreeCapture.Source source : idle) {
            if (!source.observed().isUnchanged()) {
                changed.add(source);
            }
        }
        // A restore keeps hard links only within one snapshot.
        if (changed.stream()
                .anyMatch(source -> source.uploaded() && source.observed().hasHardLinks())) {
            idle.stream()
                    .filter(source ->
                            source.uploaded() && source.observed().hasHardLinks() && !changed.contains(source))
                    .forEach(changed::add);
        }
        add(changed);
        return !changed.isEmpty();
    }

    /** Starts to copy all trees. */
    void addAll() throws IOException {
        add(List.copyOf(idle));
    }

    private void add(List<TreeCapture.Source> sources) throws IOException {
        if (!sources.isEmpty()) {
            idle.removeAll(sources);
            busy.addAll(sources);
            close();
            capture = new TreeCapture(List.copyOf(busy), directory);
            capture.catchUp();
        }
    }

    /** Returns the roots of the trees that it copies. */
    List<Path> busyRoots() {
        return busy.stream().map(source -> source.observed().tree().root()).toList();
    }

    boolean copiesLayerOf(String containerId) {
        return layers.entrySet().stream()
                .anyMatch(layer -> layer.getValue().equals(containerId)
                        && busyRoots().stream().anyMatch(root -> root.startsWith(layer.getKey())));
    }

    void catchUp() throws IOException {
        if (capture != null) {
            capture.catchUp();
        }
    }

    void freeze() throws IOException {
        if (capture != null) {
            capture.freeze();
        }
    }

    /** Completes the copy after the moment. There is none if all trees were idle. */
    public Optional<Copy> finish() throws IOException {
        return capture == null ? Optional.empty() : Optional.of(new Copy(capture, capture.finish()));
    }

    /** The busy trees, as they were at the moment. */
    public record Copy(TreeCapture capture, long hollowFiles) {
        /**
         * Makes the second pass, and returns its snapshot.
         *
         * @param base the directory of the host that is the root of both snapshots
         * @param roots the paths of the host whose copies it saves
         */
        public String upload(Restic restic, Path base, List<Path> roots, SecondPass pass)
                throws IOException, InterruptedException {
            Restic.Saved saved = restic.whole(
                    restic.backUp(
                            capture.copyOf(base),
                            roots.stream()
                                    .map(root -> PartialTree.of(capture.copyOf(root), List.of()))
                                    .toList(),
                            pass.clusterId(),
                            pass.tags(),
                            pass.timeout(),
                            "--parent",
                            pass.firstSnapshot(),
                            "--ignore-inode"),
                    pass.clusterId());
            // restic would have saved zeros for a hollow file that it has read.
            if (saved.reusedFiles() != hollowFiles) {
                restic.discard(saved.snapshot(), pass.clusterId());
                throw new IOException("restic has reused " + saved.reusedFiles()
                        + " files of its first pass instead of " + hollowFiles
                        + ", as when a directory is renamed back and forth; run the backup again");
            }
            return saved.snapshot();
        }
    }

    /** What restic needs for the second pass. */
    public record SecondPass(String firstSnapshot, String clusterId, String tags, Duration timeout) {}

    @Override
    public void close() throws IOException {
        try (TreeCapture _ = capture) {
            capture = null;
        } finally {
            AtomicFiles.deleteTree(directory);
        }
    }
}
