package io.skep.image;

import io.skep.containerd.Lease;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.Json;
import io.skep.image.oci.Repository.Download;
import java.io.IOException;
import java.util.List;

/** An image in a registry or on other nodes whose layers are fetched on demand. */
public final class RemoteImage implements AutoCloseable {
    private final ImageStore store;
    private final ImageTransfers transfers;
    private final SharedImage image;
    private final ImageDocument.Manifest manifest;

    RemoteImage(ImageStore store, ImageTransfers transfers, SharedImage image, ImageDocument.Manifest manifest) {
        this.store = store;
        this.transfers = transfers;
        this.image = image;
        this.manifest = manifest;
    }

    /** Reads the configuration, which is not kept. */
    public Json document() throws IOException, InterruptedException {
        String digest = manifest.config().digest();
        if (store.contents().has(digest)) {
            return Json.parse(store.contents().read(digest, ImageConfig.BYTES_MAX));
        }
        try (Download download = image.download(digest, 0)) {
            return Json.parse(download.in().readNBytes(ImageConfig.BYTES_MAX));
        }
    }

    /** Returns the layers, the lowest first. */
    public List<ContentDescriptor> layers() {
        return manifest.layers();
    }

    /**
     * Fetches a layer that is not here.
     *
     * @param lease keeps it
     */
    public void fetch(ContentDescriptor layer, Lease lease) throws IOException, InterruptedException {
        var _ = transfers.fetch(image, layer, image.labels(), lease, at -> {}, text -> {});
    }

    @Override
    public void close() {
        image.close();
    }
}
