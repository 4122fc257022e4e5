package io.skep.api.files;

import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.Router.InputMode;
import io.skep.api.http.Router.TypedEndpoint;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.files.FilesOfStack;
import io.skep.apitypes.files.MissingParts;
import io.skep.apitypes.files.PartDigests;
import io.skep.apitypes.files.ShippedFileRoutes;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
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
        router.add(ShippedFileRoutes.MISSING, InputMode.WHOLE, guarded(this::missing));
        router.add(ShippedFileRoutes.PUT_PART, InputMode.STREAMED, guarded(this::putPart));
        router.add(ShippedFileRoutes.PUT_TREE, InputMode.STREAMED, guarded(this::putTree));
        router.add(ShippedFileRoutes.GET_TREE, InputMode.WHOLE, guarded(this::getTree));
        router.add(ShippedFileRoutes.CHECK_TREE, InputMode.WHOLE, guarded(this::getTree));
    }

    private <B, R> TypedEndpoint<FilesOfStack, B, R, Reply> guarded(TypedEndpoint<FilesOfStack, B, R, Reply> endpoint) {
        return call -> {
            // Fails with the reason if this node is not a manager.
            var _ = new ClusterProvider(node).cluster();
            String stack = FileTreeCalls.requireStack(call.query().stack());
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

    private Reply missing(TypedCall<FilesOfStack, PartDigests, MissingParts> call) throws IOException {
        List<String> digests = call.body().digests();
        if (digests.size() > DIGESTS_MAX) {
            throw new ApiException(400, "too many Digests: expected at most " + DIGESTS_MAX + " in one request");
        }
        List<String> missing = new ArrayList<>();
        for (String digest : digests) {
            if (!node.fileTrees().local().usePart(call.query().stack(), FileTreeCalls.digest(digest))) {
                missing.add(digest);
            }
        }
        return call.reply(new MissingParts(missing));
    }

    private Reply putPart(TypedCall<FilesOfStack, None, None> call) throws IOException {
        node.fileTrees()
                .uploadPart(
                        call.query().stack(),
                        FileTreeCalls.digest(call.path("digest")),
                        call.raw().input());
        return call.reply(None.NONE);
    }

    private Reply putTree(TypedCall<FilesOfStack, None, None> call) throws IOException {
        node.fileTrees().uploadTree(tree(call), call.raw().input());
        return call.reply(None.NONE);
    }

    private static StackFileTree tree(TypedCall<FilesOfStack, None, None> call) {
        return new StackFileTree(call.query().stack(), FileTreeCalls.digest(call.path("digest")));
    }

    /** A client skips the upload of a tree that it finds, so the tree must be as safe as after an upload. */
    private Reply getTree(TypedCall<FilesOfStack, None, None> call) throws IOException {
        StackFileTree tree = tree(call);
        ManagerFileTrees trees = node.fileTrees();
        if (!trees.isStored(tree)) {
            return Reply.error(404, "tree " + tree.digest() + " of stack " + tree.stack() + " not found");
        }
        return call.route().method().equals("HEAD")
                ? call.reply(None.NONE)
                : FileTreeCalls.stream(trees.openIndex(tree));
    }
}
