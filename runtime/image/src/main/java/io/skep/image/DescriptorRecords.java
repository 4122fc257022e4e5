package io.skep.image;

import io.skep.engine.record.ImageDescriptor;
import io.skep.engine.record.ImagePlatform;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.OciPlatform;

/** Converts OCI descriptors and platforms to the records that the API returns. */
final class DescriptorRecords {
    private DescriptorRecords() {}

    static ImageDescriptor of(ContentDescriptor descriptor) {
        ImageDescriptor.Builder record = ImageDescriptor.newBuilder()
                .setMediaType(descriptor.mediaType())
                .setDigest(descriptor.digest())
                .setSize(descriptor.size())
                .putAllAnnotations(descriptor.annotations());
        descriptor.platform().ifPresent(platform -> record.setPlatform(of(platform)));
        return record.build();
    }

    static ImagePlatform of(OciPlatform platform) {
        return ImagePlatform.newBuilder()
                .setArchitecture(platform.architecture())
                .setOs(platform.os())
                .setOsVersion(platform.version())
                .addAllOsFeatures(platform.features())
                .setVariant(platform.variant())
                .build();
    }
}
