package io.skep.api.remote;

import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseOutputStream;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.image.PeerBlobProvider;
import io.skep.image.PeerBlobProvider.Blob;
import io.skep.image.oci.ContentDescriptor;
import io.skep.operations.EngineProvider;
import java.util.Map;
import java.util.Optional;

/** Serves local image blobs to managers, which relay them to other nodes. Not exposed on the public API. */
public final class PeerBlobEndpoint {
    private final EngineProvider engine;

    public PeerBlobEndpoint(EngineProvider engine) {
        this.engine = engine;
    }

    public void addTo(Router router) {
        router.add("GET", "/parts", this::blob);
    }

    private Reply blob(Call call) {
        PeerBlobProvider parts = engine.engine().images().peerBlobs();
        String image = call.query("image");
        if (call.flag("any")) {
            return Reply.empty(parts.hasRepository(image) ? 200 : 404);
        }
        Optional<Blob> found = parts.find(image, call.query("digest"));
        if (found.isEmpty()) {
            return Reply.empty(404);
        }
        Blob part = found.get();
        ContentDescriptor content = part.content();
        long offset = offset(call);
        if (offset < 0 || offset > content.size()) {
            throw new ApiException(400, "invalid offset " + offset + ": outside the blob");
        }
        return new Reply.Streamed(
                200,
                "application/octet-stream",
                Map.of(
                        "Docker-Content-Digest",
                        content.digest(),
                        "Skep-Media-Type",
                        content.mediaType(),
                        "Skep-Size",
                        Long.toString(content.size()),
                        "Skep-Credentials",
                        part.fingerprint(),
                        "Skep-Named-At",
                        Long.toString(part.taggedAt().toEpochMilli())),
                out -> part.writer().writeTo(new ResponseOutputStream(out), offset));
    }

    private static long offset(Call call) {
        try {
            return Long.parseLong(call.query("offset"));
        } catch (NumberFormatException e) {
            throw new ApiException(400, "invalid offset \"" + call.query("offset") + "\": expected an integer");
        }
    }
}
