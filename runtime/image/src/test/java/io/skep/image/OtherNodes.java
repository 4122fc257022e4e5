package io.skep.image;

import io.skep.image.ImageParts.Part;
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
final class OtherNodes implements ImagePeers {
    final Map<String, Part> parts = new ConcurrentHashMap<>();

    /** What was asked for and is nowhere, with a plus when the asking node began to fetch it and a minus at the end. */
    final List<String> turns = new CopyOnWriteArrayList<>();

    /** Takes a part as another node would get it. */
    void take(ImageParts from, String image, String digest) throws IOException {
        Part part = from.find(image, digest).orElseThrow();
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        part.bytes().writeTo(bytes, 0);
        parts.put(digest, with(part, bytes.toByteArray()));
    }

    /** Makes all nodes send something else. */
    void damage(String digest) {
        parts.computeIfPresent(
                digest,
                (key, part) ->
                        with(part, new byte[Math.toIntExact(part.content().size())]));
    }

    private static Part with(Part part, byte[] bytes) {
        return new Part(
                part.content(),
                part.named(),
                part.fingerprint(),
                (out, offset) -> out.write(bytes, Math.toIntExact(offset), bytes.length - Math.toIntExact(offset)));
    }

    @Override
    public Asking ask(String image) {
        return (digest, offset, fingerprint) -> Optional.of(answer(digest, offset));
    }

    private static Part there(@Nullable Part part) {
        if (part == null) {
            throw new AssertionError("nobody has it");
        }
        return part;
    }

    private Answer answer(String digest, long offset) {
        Part part = parts.get(digest);
        if (part == null) {
            turns.add("+" + digest);
        }
        return new Answer() {
            @Override
            public boolean isNowhere() {
                return part == null;
            }

            @Override
            public ContentDescriptor content() {
                return there(part).content();
            }

            @Override
            public Instant named() {
                return there(part).named();
            }

            @Override
            public boolean isPrivate() {
                return !there(part).fingerprint().isEmpty();
            }

            @Override
            public boolean isFallback() {
                return false;
            }

            @Override
            public InputStream in() {
                ByteArrayOutputStream bytes = new ByteArrayOutputStream();
                try {
                    there(part).bytes().writeTo(bytes, offset);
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
