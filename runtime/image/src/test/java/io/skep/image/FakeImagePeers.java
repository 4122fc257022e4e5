package io.skep.image;

import io.skep.image.PeerBlobProvider.Blob;
import io.skep.image.oci.ContentDescriptor;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/** Fake peers that serve blobs copied from an engine. The empty digest maps to the target of the image name. */
final class FakeImagePeers implements ImagePeers {
    final Map<String, Blob> parts = new ConcurrentHashMap<>();

    /**
     * Requests for blobs that no peer has: a plus when the requesting node starts to fetch one, a minus when it
     * finishes.
     */
    final List<String> turns = new CopyOnWriteArrayList<>();

    /** Copies a blob as a peer would receive it. */
    void copyFrom(PeerBlobProvider from, String image, String digest) throws IOException {
        Blob part = from.find(image, digest).orElseThrow();
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        part.writer().writeTo(bytes, 0);
        parts.put(digest, with(part, bytes.toByteArray()));
    }

    /** Makes all peers serve wrong bytes for a blob. */
    void corrupt(String digest) {
        parts.computeIfPresent(
                digest,
                (key, part) ->
                        with(part, new byte[Math.toIntExact(part.content().size())]));
    }

    private static Blob with(Blob part, byte[] bytes) {
        return new Blob(
                part.content(),
                part.taggedAt(),
                part.fingerprint(),
                (out, offset) -> out.write(bytes, Math.toIntExact(offset), bytes.length - Math.toIntExact(offset)));
    }

    @Override
    public Lookup lookup(String image) {
        return (digest, offset, fingerprint) -> Optional.of(answer(digest, offset));
    }

    private static Blob requirePresent(@Nullable Blob part) {
        if (part == null) {
            throw new AssertionError("nobody has it");
        }
        return part;
    }

    private Response answer(String digest, long offset) {
        Blob part = parts.get(digest);
        if (part == null) {
            turns.add("+" + digest);
        }
        return new Response() {
            @Override
            public boolean isMissing() {
                return part == null;
            }

            @Override
            public ContentDescriptor content() {
                return requirePresent(part).content();
            }

            @Override
            public Instant taggedAt() {
                return requirePresent(part).taggedAt();
            }

            @Override
            public boolean isPrivate() {
                return !requirePresent(part).fingerprint().isEmpty();
            }

            @Override
            public boolean isFallback() {
                return false;
            }

            @Override
            public boolean isKept() {
                return false;
            }

            @Override
            public InputStream in() {
                ByteArrayOutputStream bytes = new ByteArrayOutputStream();
                try {
                    requirePresent(part).writer().writeTo(bytes, offset);
                } catch (IOException e) {
                    throw new AssertionError(e);
                }
                return new ByteArrayInputStream(bytes.toByteArray());
            }

            @Override
            public void close() {
                if (part == null) {
                    turns.add("-" + digest);
                }
            }
        };
    }
}
