package io.skep.registry.files;

import io.skep.common.files.FileTree;
import io.skep.common.files.FileTreeSource;
import io.skep.control.model.CommandException;
import io.skep.manager.ClusterAccess;
import io.skep.registry.files.FileTreeStore.InvalidContentException;
import io.skep.store.ClusterState;
import io.skep.store.view.StackFileTree;
import io.skep.wire.Node;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The cluster's file trees, as one manager serves them. Uploads are copied to a second manager; what this one lacks is
 * fetched when it is read. Methods throw {@link FileNotFoundException} if no manager has a tree. Thread-safe.
 */
public final class ManagerFileTrees {
    private static final Logger LOG = LoggerFactory.getLogger(ManagerFileTrees.class);

    private final FileTreeStore store;
    private final FileTreePeers peers;

    public ManagerFileTrees(FileTreeStore store, FileTreePeers peers) {
        this.store = store;
        this.peers = peers;
    }

    /** Returns this node's own replica. */
    public FileTreeStore local() {
        return store;
    }

    public void uploadPart(String stack, String digest, InputStream content) throws IOException {
        store.putPart(stack, digest, content);
        try {
            peers.copy(FileTreePeers.PART, stack, digest);
        } catch (IOException e) {
            LOG.debug("files: a part is copied with its tree instead: {}", e.getMessage());
        }
    }

    /** Stores an index. Throws {@link InvalidContentException} if it is invalid or a part is missing. */
    public void uploadTree(StackFileTree tree, InputStream index) throws IOException {
        store.putIndex(tree, index);
        List<FileTree.Part> missing = store.missingParts(tree);
        if (!missing.isEmpty()) {
            throw new InvalidContentException("incomplete tree " + tree.digest() + ": part "
                    + missing.getFirst().digest() + " of " + missing.getFirst().size() + " bytes"
                    + (missing.size() > 1 ? " and " + (missing.size() - 1) + " more are" : " is")
                    + " not stored; upload the parts first");
        }
        peers.copy(FileTreePeers.TREE, tree.stack(), tree.digest());
    }

    /** Returns whether a whole tree is on this manager and on a second one, which it is copied to if necessary. */
    public boolean isStored(StackFileTree tree) throws IOException {
        if (!store.useTree(tree)) {
            return false;
        }
        peers.copy(FileTreePeers.TREE, tree.stack(), tree.digest());
        return true;
    }

    /** Completes a tree in this manager's replica. */
    public void fetchTree(StackFileTree tree) throws IOException {
        fetchIndex(tree);
        for (FileTree.Part part : store.missingParts(tree)) {
            fetchPartOf(tree, part.digest());
        }
    }

    /** Completes a tree on a worker that may have to take over. */
    public void fetchTree(StackFileTree tree, FileTreeSource manager) throws IOException {
        if (!store.useIndex(tree)) {
            try (InputStream index = manager.index(tree.stack(), tree.digest())) {
                store.putIndex(tree, index);
            }
        }
        for (FileTree.Part part : store.missingParts(tree)) {
            try (InputStream content = manager.part(tree.stack(), tree.digest(), part)) {
                store.putPart(tree.stack(), part.digest(), content);
            }
        }
    }

    public void fetchPart(String stack, String digest) throws IOException {
        if (!store.usePart(stack, digest)) {
            peers.fetch(FileTreePeers.PART, stack, digest, content -> store.putPart(stack, digest, content));
        }
    }

    private void fetchPartOf(StackFileTree tree, String digest) throws IOException {
        try {
            fetchPart(tree.stack(), digest);
        } catch (FileNotFoundException _) {
            throw lost(tree);
        }
    }

    private void fetchIndex(StackFileTree tree) throws IOException {
        try {
            if (!store.useIndex(tree)) {
                peers.fetch(FileTreePeers.TREE, tree.stack(), tree.digest(), index -> store.putIndex(tree, index));
            }
        } catch (FileNotFoundException _) {
            throw lost(tree);
        }
    }

    private static FileNotFoundException lost(StackFileTree tree) {
        return new FileNotFoundException("no manager has the shipped files " + tree.digest() + " of stack "
                + tree.stack() + "; run \"skep stack deploy\" again to upload them");
    }

    public InputStream openIndex(StackFileTree tree) throws IOException {
        fetchIndex(tree);
        return store.openIndex(tree);
    }

    /**
     * Opens an index for a node. Throws {@link AccessDeniedException} unless one of its tasks or standby duties uses
     * the tree. A standby gets the index only if two managers have the whole tree.
     */
    public InputStream openIndexFor(String nodeId, StackFileTree tree) throws IOException {
        ClusterState state = peers.cluster().localState();
        if (isCheckedOn(state, nodeId, tree) && !isUsedOn(state, nodeId, tree)) {
            fetchTree(tree);
            peers.copy(FileTreePeers.TREE, tree.stack(), tree.digest());
        } else {
            authorize(nodeId, tree);
        }
        return openIndex(tree);
    }

    /**
     * Opens a part for a node. Throws {@link AccessDeniedException} unless one of its tasks uses the tree, or it is a
     * standby that keeps the cluster state.
     */
    public InputStream openPartFor(String nodeId, StackFileTree tree, String part) throws IOException {
        ClusterState state = peers.cluster().localState();
        Node node = state.nodes().get(nodeId);
        if (node == null || !node.hasSharedStateKey() || !isCheckedOn(state, nodeId, tree)) {
            authorize(nodeId, tree);
        }
        fetchIndex(tree);
        if (store.parts(tree).stream().noneMatch(each -> each.digest().equals(part))) {
            throw new AccessDeniedException(part, null, "not a part of tree " + tree.digest());
        }
        fetchPartOf(tree, part);
        return store.openPart(tree.stack(), part);
    }

    private void authorize(String nodeId, StackFileTree tree) throws IOException {
        ClusterAccess cluster = peers.cluster();
        try {
            // The node may have received its task from a manager that is ahead of this one.
            if (!isUsedOn(cluster.localState(), nodeId, tree) && !isUsedOn(cluster.read(), nodeId, tree)) {
                throw new AccessDeniedException(
                        tree.digest(), null, "a node may read only the shipped files of its tasks");
            }
        } catch (CommandException e) {
            throw new IOException(e.text(), e);
        }
    }

    private static boolean isCheckedOn(ClusterState state, String nodeId, StackFileTree tree) {
        return StackFileTree.ofStandby(state, nodeId).contains(tree);
    }

    private static boolean isUsedOn(ClusterState state, String nodeId, StackFileTree tree) {
        return StackFileTree.ofTasks(state.tasksOfNode(nodeId)).contains(tree);
    }

    /** Writes trees to a directory, for a backup. Returns those that no manager has. */
    public List<StackFileTree> export(Collection<StackFileTree> trees, Path directory) throws IOException {
        FileTreeStore backup = new FileTreeStore(Files.createDirectories(directory), InstantSource.system());
        List<StackFileTree> lost = new ArrayList<>();
        for (StackFileTree tree : trees) {
            try {
                fetchTree(tree);
                store.linkTo(backup, tree);
            } catch (FileNotFoundException _) {
                lost.add(tree);
            }
        }
        return lost;
    }

    /** Loads the trees that this manager lacks from such a directory. Returns those that it still lacks. */
    public List<StackFileTree> restore(Collection<StackFileTree> trees, Path directory) throws IOException {
        FileTreeStore backup = new FileTreeStore(directory, InstantSource.system());
        List<StackFileTree> missing = new ArrayList<>();
        for (StackFileTree tree : trees) {
            try {
                restore(tree, backup);
            } catch (NoSuchFileException | InvalidContentException _) {
                missing.add(tree);
            }
        }
        return missing;
    }

    private void restore(StackFileTree tree, FileTreeStore backup) throws IOException {
        if (!store.useIndex(tree)) {
            try (InputStream index = backup.openIndex(tree)) {
                store.putIndex(tree, index);
            }
        }
        for (FileTree.Part part : store.missingParts(tree)) {
            try (InputStream content = backup.openPart(tree.stack(), part.digest())) {
                store.putPart(tree.stack(), part.digest(), content);
            }
        }
    }
}
