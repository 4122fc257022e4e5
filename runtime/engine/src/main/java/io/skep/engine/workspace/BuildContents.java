package io.skep.engine.workspace;

import io.skep.common.ChunkedInput;
import io.skep.containerd.ContentStore;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.image.oci.ContentDescriptor;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** The content store as seen by one build. A blob lives until the build ends, unless an image references it by then. */
public final class BuildContents {
    private static final String REFERS_TO_CONTENT = "containerd.io/gc.ref.content.";
    private static final String REFERS_TO_SNAPSHOT = "containerd.io/gc.ref.snapshot.";
    private static final int READ_BYTES = 1 << 20;

    private final ContentStore contents;
    private final String snapshotter;
    private final Lease lease;

    BuildContents(ContentStore contents, String snapshotter, Lease lease) {
        this.contents = contents;
        this.snapshotter = snapshotter;
        this.lease = lease;
    }

    /**
     * Stores a small blob, such as a manifest.
     *
     * @param children the blobs that it keeps from garbage collection
     */
    public ContentDescriptor write(String mediaType, byte[] bytes, List<ContentDescriptor> children)
            throws IOException, InterruptedException {
        ContentDescriptor blob = ContentDescriptor.of(mediaType, bytes);
        lease.addContent(blob.digest());
        contents.write(
                reference(),
                blob.digest(),
                0,
                bytes.length,
                new ByteArrayInputStream(bytes),
                Map.of(),
                lease.interceptor());
        Map<String, String> labels = new HashMap<>();
        for (int i = 0; i < children.size(); i++) {
            labels.put(REFERS_TO_CONTENT + i, children.get(i).digest());
        }
        if (!labels.isEmpty()) {
            contents.label(blob.digest(), labels);
        }
        return blob;
    }

    /** Stores a blob while it is produced. */
    public ContentDescriptor write(String mediaType, ContentStore.Source source)
            throws IOException, InterruptedException {
        ContentStore.StoredBlob stored = contents.write(reference(), lease, source);
        return new ContentDescriptor(mediaType, stored.digest(), stored.size());
    }

    private static String reference() {
        return "skep-build-" + UUID.randomUUID();
    }

    /** Keeps the unpacked layers of an image for as long as its configuration exists. */
    public void retainSnapshots(String configDigest, List<String> diffIds) {
        if (!diffIds.isEmpty()) {
            contents.label(configDigest, Map.of(REFERS_TO_SNAPSHOT + snapshotter, LayerStore.chainId(diffIds)));
        }
    }

    public InputStream open(ContentDescriptor blob) {
        return new ChunkedInput(
                offset -> offset < blob.size() ? contents.read(blob.digest(), offset, READ_BYTES) : new byte[0]);
    }
}
