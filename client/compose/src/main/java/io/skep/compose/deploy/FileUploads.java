package io.skep.compose.deploy;

import io.skep.apitypes.files.FilesOfStack;
import io.skep.apitypes.files.PartDigests;
import io.skep.apitypes.files.ShippedFileRoutes;
import io.skep.common.files.FileTree.Part;
import io.skep.common.text.ByteSizes;
import io.skep.compose.ship.LocalTree;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/** The trees that the managers must have before a stack's services are updated. Only missing parts are sent. */
public final class FileUploads {
    private static final int DIGESTS_PER_REQUEST = 1000;

    /** @param path the source in the Compose file */
    record Upload(String path, LocalTree tree) {}

    private final FilesOfStack query;
    private final List<Upload> uploads;
    private final InstantSource clock;

    FileUploads(String stack, List<Upload> uploads, InstantSource clock) {
        this.query = new FilesOfStack(stack);
        this.uploads = uploads;
        this.clock = clock;
    }

    void send(StackApi api, Consumer<String> progress) throws IOException {
        for (Upload upload : uploads) {
            try {
                send(api, upload, progress);
            } catch (IOException e) {
                throw new IOException(
                        "failed to upload " + upload.path() + ": " + e.getMessage()
                                + "; the stack was not changed, and the next deploy continues the upload",
                        e);
            }
        }
    }

    private void send(StackApi api, Upload upload, Consumer<String> progress) throws IOException {
        LocalTree tree = upload.tree();
        if (api.exists(
                ShippedFileRoutes.CHECK_TREE.at(tree.digest()).withQuery(query).uri())) {
            return;
        }
        List<Part> parts = tree.parts();
        Set<String> missing = missing(api, parts);
        long bytes = parts.stream()
                .distinct()
                .filter(part -> missing.contains(part.digest()))
                .mapToLong(Part::size)
                .sum();
        String total = ByteSizes.format(bytes);
        if (bytes > 0) {
            progress.accept("Uploading " + upload.path() + " (" + total + ")");
        }
        ByteProgress sent = new ByteProgress(
                clock, done -> progress.accept("Uploading " + upload.path() + ": " + done + " of " + total));
        byte[] buffer = LocalTree.newPartBuffer();
        for (int i = 0; i < parts.size(); i++) {
            if (missing.remove(parts.get(i).digest())) {
                sendPart(api, tree, i, buffer);
                sent.accept(parts.get(i).size());
            }
        }
        api.send(ApiRequest.of(ShippedFileRoutes.PUT_TREE.at(tree.digest()).withQuery(query))
                .withBytes(ByteBuffer.wrap(tree.index())));
    }

    private void sendPart(StackApi api, LocalTree tree, int part, byte[] buffer) throws IOException {
        ApiRequest request = ApiRequest.of(
                ShippedFileRoutes.PUT_PART.at(tree.parts().get(part).digest()).withQuery(query));
        try {
            api.send(request.withBytes(tree.content(part, buffer)));
        } catch (ApiStatusException e) {
            // The manager verifies each part, but cannot name the cause of a mismatch.
            tree.requireUnchanged(part, buffer);
            throw e;
        }
    }

    private Set<String> missing(StackApi api, List<Part> parts) throws IOException {
        Set<String> missing = new HashSet<>();
        for (int first = 0; first < parts.size(); first += DIGESTS_PER_REQUEST) {
            List<String> digests = parts.stream()
                    .skip(first)
                    .limit(DIGESTS_PER_REQUEST)
                    .map(Part::digest)
                    .toList();
            missing.addAll(
                    api.call(ShippedFileRoutes.MISSING.at().withQuery(query).withBody(new PartDigests(digests)))
                            .missing());
        }
        return missing;
    }
}
