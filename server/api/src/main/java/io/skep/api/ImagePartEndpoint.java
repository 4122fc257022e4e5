package io.skep.api;

import io.skep.image.ImageParts;
import io.skep.image.ImageParts.Part;
import io.skep.image.oci.ContentDescriptor;
import java.util.Map;
import java.util.Optional;

/** Serves local image blobs to managers, which relay them to other nodes. Not exposed on the public API. */
final class ImagePartEndpoint {
    private final EngineGate engine;

    ImagePartEndpoint(EngineGate engine) {
        this.engine = engine;
    }

    void addTo(Router router) {
        router.add("GET", "/parts", this::part);
    }

    private Reply part(Call call) {
        ImageParts parts = engine.engine().images().shared();
        String image = call.query("image");
        if (call.flag("any")) {
            return Reply.empty(parts.hasAny(image) ? 200 : 404);
        }
        Optional<Part> found = parts.find(image, call.query("digest"));
        if (found.isEmpty()) {
            return Reply.empty(404);
        }
        Part part = found.get();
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
                        Long.toString(part.named().toEpochMilli())),
                out -> part.bytes().writeTo(new BodyOutput(out), offset));
    }

    private static long offset(Call call) {
        try {
            return Long.parseLong(call.query("offset"));
        } catch (NumberFormatException e) {
            throw new ApiException(400, "invalid offset \"" + call.query("offset") + "\": expected an integer");
        }
    }
}
