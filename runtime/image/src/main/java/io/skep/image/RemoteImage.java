package io.skep.image;

import io.skep.containerd.Lease;
import io.skep.image.distribution.Repository.Download;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciJson;
import java.io.IOException;
import java.util.List;

/** An image in a registry or on other nodes whose layers are fetched on demand. */
public final class RemoteImage implements AutoCloseable {
    private final ImageStore store;
    private final BlobDownloader transfers;
    private final ImageFetcher image;
    private final ImageDocument.Manifest manifest;

    RemoteImage(ImageStore store, BlobDownloader transfers, ImageFetcher image, ImageDocument.Manifest manifest) {
        this.store = store;
        this.transfers = transfers;
        this.image = image;
        this.manifest = manifest;
    }

    /** Reads the configuration without storing it. */
    public OciJson config() throws IOException, InterruptedException {
        String digest = manifest.config().digest();
        if (store.contents().has(digest)) {
            return OciJson.parse(store.contents().read(digest, ImageConfig.BYTES_MAX));
        }
        try (Download download = image.download(digest, 0)) {
            return OciJson.parse(download.in().readNBytes(ImageConfig.BYTES_MAX));
        }
    }

    /** Returns the layers, the lowest first. */
    public List<ContentDescriptor> layers() {
        return manifest.layers();
    }

    /**
     * Downloads a layer unless it is already stored.
     *
     * @param lease protects it from garbage collection
     */
    public void fetch(ContentDescriptor layer, Lease lease) throws IOException, InterruptedException {
        var _ = transfers.fetch(image, layer, image.labels(), lease, at -> {}, text -> {});
    }

    @Override
    public void close() {
        image.close();
    }
}
