package io.skep.api.files;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.node.SwarmNode;
import io.skep.registry.files.FileTreeStore;
import io.skep.registry.files.ManagerFileTrees;
import io.skep.store.view.StackFileTree;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Uploads and reads the file trees of a stack. A Skep extension, for the stack's operators. */
public final class FileTreeEndpoints {
    private static final int DIGESTS_MAX = 1000;

    private final SwarmNode node;
    private final Predicate<String> operatesStack;

    /** Creates the endpoints for a caller, who administers or operates the stacks that the predicate matches. */
    public FileTreeEndpoints(SwarmNode node, Predicate<String> operatesStack) {
        this.node = node;
        this.operatesStack = operatesStack;
    }

    public void addTo(Router router) {
        router.add("POST", "/skep/files/missing", guarded(this::missing));
        router.addStreamed("PUT", "/skep/files/parts/{digest}", guarded(this::putPart));
        router.addStreamed("PUT", "/skep/files/trees/{digest}", guarded(this::putTree));
        router.add("GET", "/skep/files/trees/{digest}", guarded(this::getTree));
        router.add("HEAD", "/skep/files/trees/{digest}", guarded(this::getTree));
    }

    private Router.Endpoint guarded(Router.Endpoint endpoint) {
        return call -> {
            // Fails with the reason if this node is not a manager.
            var _ = new ClusterProvider(node).cluster();
            String stack = FileTreeCalls.stack(call);
            if (!operatesStack.test(stack)) {
                throw new ApiException(
                        403, "access denied: only the operators of stack " + stack + " may use its shipped files");
            }
            try {
                return endpoint.handle(call);
            } catch (FileTreeStore.InvalidContentException e) {
                return Reply.error(400, String.valueOf(e.getMessage()));
            } catch (FileNotFoundException e) {
                return Reply.error(404, String.valueOf(e.getMessage()));
            } catch (IOException e) {
                return Reply.error(503, "failed to access the files of stack " + stack + ": " + e.getMessage());
            }
        };
    }

    private Reply missing(Call call) throws IOException {
        List<String> digests = call.json().texts("Digests");
        if (digests.size() > DIGESTS_MAX) {
            throw new ApiException(400, "too many Digests: expected at most " + DIGESTS_MAX + " in one request");
        }
        List<String> missing = new ArrayList<>();
        for (String digest : digests) {
            if (!node.fileTrees().local().usePart(FileTreeCalls.stack(call), FileTreeCalls.digest(digest))) {
                missing.add(digest);
            }
        }
        return Reply.json(JsonOut.object(out -> out.texts("Missing", missing)));
    }

    private Reply putPart(Call call) throws IOException {
        node.fileTrees().uploadPart(FileTreeCalls.stack(call), FileTreeCalls.digest(call.path("digest")), call.input());
        return Reply.empty(200);
    }

    private Reply putTree(Call call) throws IOException {
        node.fileTrees().uploadTree(FileTreeCalls.tree(call), call.input());
        return Reply.empty(200);
    }

    /** A client skips the upload of a tree that it finds, so the tree must be as safe as after an upload. */
    private Reply getTree(Call call) throws IOException {
        StackFileTree tree = FileTreeCalls.tree(call);
        ManagerFileTrees trees = node.fileTrees();
        if (!trees.isStored(tree)) {
            return Reply.error(404, "tree " + tree.digest() + " of stack " + tree.stack() + " not found");
        }
        return call.method().equals("HEAD") ? Reply.empty(200) : FileTreeCalls.stream(trees.openIndex(tree));
    }
}
