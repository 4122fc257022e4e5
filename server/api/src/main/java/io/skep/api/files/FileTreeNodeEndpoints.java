package io.skep.api.files;

import com.google.protobuf.ByteString;
import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.node.SwarmNode;
import io.skep.registry.files.FileTreePeers;
import io.skep.registry.files.RemoteFileTrees;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.Map;

/** Serves file trees to other nodes. Not exposed on the public API; errors are plain text. */
public final class FileTreeNodeEndpoints {
    private final SwarmNode node;

    public FileTreeNodeEndpoints(SwarmNode node) {
        this.node = node;
    }

    /** Returns the endpoints by which managers replicate. */
    public Router forManagers() {
        Router router = new Router();
        String part = FileTreePeers.PATH + FileTreePeers.PART + "/{digest}";
        String tree = FileTreePeers.PATH + FileTreePeers.TREE + "/{digest}";
        add(
                router,
                "GET",
                part,
                call -> FileTreeCalls.stream(
                        node.fileTrees().local().openPart(FileTreeCalls.stack(call), digest(call, "digest"))));
        add(
                router,
                "GET",
                tree,
                call -> FileTreeCalls.stream(node.fileTrees().local().openIndex(FileTreeCalls.tree(call))));
        add(router, "POST", part, call -> {
            node.fileTrees().fetchPart(FileTreeCalls.stack(call), digest(call, "digest"));
            return Reply.empty(200);
        });
        add(router, "POST", tree, call -> {
            node.fileTrees().fetchTree(FileTreeCalls.tree(call));
            return Reply.empty(200);
        });
        return router;
    }

    /** Adds the endpoints by which a node reads the trees of its tasks. */
    public void addForNode(Router router, String nodeId) {
        add(
                router,
                "GET",
                RemoteFileTrees.PATH + "{digest}",
                call -> FileTreeCalls.stream(node.fileTrees().openIndexFor(nodeId, FileTreeCalls.tree(call))));
        add(
                router,
                "GET",
                RemoteFileTrees.PATH + "{digest}/parts/{part}",
                call -> FileTreeCalls.stream(
                        node.fileTrees().openPartFor(nodeId, FileTreeCalls.tree(call), digest(call, "part"))));
    }

    private static String digest(Call call, String parameter) {
        return FileTreeCalls.digest(call.path(parameter));
    }

    private static void add(Router router, String method, String path, Router.Endpoint endpoint) {
        router.add(method, path, call -> {
            try {
                return endpoint.handle(call);
            } catch (IOException e) {
                int status = switch (e) {
                    case NoSuchFileException _ -> 404;
                    case FileNotFoundException _ -> RemoteFileTrees.LOST;
                    case AccessDeniedException _ -> 403;
                    default -> 503;
                };
                return new Reply.Buffered(
                        status, "text/plain", ByteString.copyFromUtf8(String.valueOf(e.getMessage())), Map.of());
            }
        });
    }
}
