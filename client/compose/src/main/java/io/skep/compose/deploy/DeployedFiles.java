package io.skep.compose.deploy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.apitypes.files.FilesOfStack;
import io.skep.apitypes.files.ShippedFileRoutes;
import io.skep.common.files.FileTree;
import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTreeReader;
import io.skep.common.files.ShippedFiles;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.ship.LocalTree;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The newest deployed version of a writable volume's files. Its indexes are downloaded on demand. */
final class DeployedFiles {
    private static final Duration INDEX_TIMEOUT = Duration.ofMinutes(3);

    private final StackApi api;
    private final String stack;
    private final Map<SkepLabel, Map<String, Entry>> trees = new EnumMap<>(SkepLabel.class);
    private final Set<SkepLabel> lost = new HashSet<>();
    private Map<String, String> labels = Map.of();
    private Instant created = Instant.MAX;
    private Instant updated = Instant.MAX;

    DeployedFiles(StackApi api, String stack, String volume, Collection<DeployedService> services) {
        this.api = api;
        this.stack = stack;
        for (DeployedService service : services) {
            for (JsonView mount : service.spec().list(TASK, CONTAINER, "Mounts")) {
                Map<String, String> its = mount.texts("VolumeOptions", "Labels");
                if (mount.text("Source").equals(volume)
                        && its.containsKey(SkepLabel.FILES.key())
                        && (labels.isEmpty() || revision(its) > revision(labels))) {
                    labels = its;
                    created = Instant.parse(service.service().text("CreatedAt"));
                    updated = Instant.parse(service.service().text("UpdatedAt"));
                }
            }
        }
    }

    /** Returns the index of a tree, or null if the managers have lost it. */
    static byte @Nullable [] index(StackApi api, String stack, String tree) throws IOException {
        try {
            return api.download(
                    ApiRequest.of(ShippedFileRoutes.GET_TREE.at(tree).withQuery(new FilesOfStack(stack)))
                            .withTimeout(INDEX_TIMEOUT));
        } catch (ApiStatusException e) {
            if (e.status() != 404) {
                throw e;
            }
            return null;
        }
    }

    private static long revision(Map<String, String> labels) {
        return Long.parseLong(labels.getOrDefault(SkepLabel.FILES_REVISION.key(), "0"));
    }

    /** Returns 0 for a version that an earlier release has deployed. */
    long revision() {
        return revision(labels);
    }

    /** Returns the labels of its mounts; none if no service mounts the volume. */
    Map<String, String> labels() {
        return labels;
    }

    boolean has(SkepLabel label) {
        return labels.containsKey(label.key());
    }

    /** Returns when its service was created. */
    Instant created() {
        return created;
    }

    /** Returns when its service last changed. */
    Instant updated() {
        return updated;
    }

    /** Returns the files and symbolic links of the tree that a label names, by path. */
    Map<String, Entry> files(SkepLabel label) throws IOException {
        Map<String, Entry> files = trees.get(label);
        if (files == null) {
            String tree = labels.get(label.key());
            byte[] index = tree == null ? null : index(api, stack, tree);
            if (tree != null && index == null) {
                lost.add(label);
            }
            files = index == null ? Map.of() : files(index);
            trees.put(label, files);
        }
        return files;
    }

    private static Map<String, Entry> files(byte[] index) throws IOException {
        Map<String, Entry> files = new HashMap<>();
        FileTreeReader reader = new FileTreeReader(new ByteArrayInputStream(index));
        for (Entry entry = reader.next(); entry != null; entry = reader.next()) {
            if (entry.kind() != FileTree.Kind.DIRECTORY) {
                files.put(entry.path(), entry);
            }
        }
        return files;
    }

    /** Saves the download of the indexes that equal a local tree's. */
    void offer(LocalTree tree) throws IOException {
        for (SkepLabel label : ShippedFiles.TREE_LABELS) {
            if (tree.digest().equals(labels.get(label.key()))) {
                trees.put(label, files(tree.index()));
            }
        }
    }

    /** Returns whether a label names a tree that the managers no longer have. */
    boolean isLost(SkepLabel label) throws IOException {
        var _ = files(label);
        return lost.contains(label);
    }

    /** Returns each file as it was last shipped, unless it has been removed since. */
    Map<String, Entry> shipped() throws IOException {
        Map<String, Entry> files = new HashMap<>(files(SkepLabel.FILES_SEED));
        files(SkepLabel.FILES_REMOVED).keySet().forEach(files::remove);
        files.putAll(files(SkepLabel.FILES_UNTRACKED));
        files.putAll(files(SkepLabel.FILES));
        return files;
    }
}
