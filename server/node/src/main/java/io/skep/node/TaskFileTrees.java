package io.skep.node;

import io.skep.common.files.FileTree;
import io.skep.common.files.FileTreeSource;
import io.skep.registry.files.ManagerFileTrees;
import io.skep.store.view.StackFileTree;
import java.io.IOException;
import java.io.InputStream;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The file trees of this node's tasks: a manager reads its own replica, and a worker that of a manager. */
final class TaskFileTrees implements FileTreeSource {
    private final Supplier<@Nullable RunningNode> running;
    private final ManagerFileTrees replica;

    TaskFileTrees(Supplier<@Nullable RunningNode> running, ManagerFileTrees replica) {
        this.running = running;
        this.replica = replica;
    }

    @Override
    public InputStream index(String stack, String tree) throws IOException {
        RunningNode node = node();
        return node.role().managerReady()
                ? replica.openIndexFor(node.nodeId(), new StackFileTree(stack, tree))
                : node.remoteFileTrees().index(stack, tree);
    }

    @Override
    public InputStream part(String stack, String tree, FileTree.Part part) throws IOException {
        RunningNode node = node();
        return node.role().managerReady()
                ? replica.openPartFor(node.nodeId(), new StackFileTree(stack, tree), part.digest())
                : node.remoteFileTrees().part(stack, tree, part);
    }

    private RunningNode node() throws IOException {
        RunningNode node = running.get();
        if (node == null) {
            throw new IOException("failed to read shipped files: this node has not joined a swarm yet");
        }
        return node;
    }
}
