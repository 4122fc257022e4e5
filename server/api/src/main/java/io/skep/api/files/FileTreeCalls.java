package io.skep.api.files;

import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseOutputStream;
import io.skep.apitypes.ApiException;
import io.skep.common.files.ShippedFiles;
import io.skep.store.view.StackFileTree;
import java.io.InputStream;
import java.io.OutputStream;

/** Parses the parameters of requests for file trees, and streams their content. */
final class FileTreeCalls {
    static final String CONTENT_TYPE = "application/octet-stream";

    private FileTreeCalls() {}

    static String stack(Call call) {
        return requireStack(call.query("stack"));
    }

    static String requireStack(String stack) {
        if (stack.isEmpty()) {
            throw new ApiException(400, "missing parameter stack: expected the name of the stack that owns the files");
        }
        return stack;
    }

    static String digest(String text) {
        if (!ShippedFiles.isDigest(text)) {
            throw new ApiException(400, "invalid digest: expected \"sha256:\" and 64 lower-case hexadecimal digits");
        }
        return text;
    }

    static StackFileTree tree(Call call) {
        return new StackFileTree(stack(call), digest(call.path("digest")));
    }

    static Reply stream(InputStream content) {
        return new Reply.Streamed(200, CONTENT_TYPE, response -> {
            try (content) {
                OutputStream out = ResponseOutputStream.buffered(response);
                content.transferTo(out);
                out.flush();
            }
        });
    }
}
