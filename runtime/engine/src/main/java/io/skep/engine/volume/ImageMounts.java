package io.skep.engine.volume;

import io.skep.containerd.Containerd;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.containerd.types.Mount;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.image.ImageSource;
import java.util.List;
import java.util.Map;

/**
 * The snapshots behind {@code --mount type=image}. Each mount is a read-only view of the image's layers. A lease keeps
 * the views for the lifetime of the container, so they survive {@code docker rmi --force}.
 */
public final class ImageMounts {
    static final String TYPE = "image";

    private final Containerd containerd;
    private final LayerStore layers;
    private final ImageSource images;

    public ImageMounts(Containerd containerd, LayerStore layers, ImageSource images) {
        this.containerd = containerd;
        this.layers = layers;
        this.images = images;
    }

    /** Returns the ids of the images that a container mounts. */
    public static List<String> of(ContainerRecord container) {
        return container.getMountsList().stream()
                .filter(point -> point.getType().equals(TYPE))
                .map(MountPoint::getSource)
                .toList();
    }

    /**
     * Creates the view. The mount's name is the image as the user wrote it; its source becomes the image id.
     *
     * @param index of the mount among those of the container
     */
    MountPoint create(String containerId, MountPoint point, int index) {
        // A mount from --volumes-from is already resolved.
        ImageSource.Image image = images.require(point.getSource().isEmpty() ? point.getName() : point.getSource(), "");
        Lease lease = Lease.permanent(containerd, leaseId(containerId), Map.of());
        var _ = layers.view(key(containerId, index), image.chainId(), lease.interceptor());
        return point.toBuilder().setSource(image.id()).build();
    }

    List<Mount> mounts(String containerId, int index) {
        return layers.mounts(key(containerId, index));
    }

    /** Lets containerd collect the views of a container. */
    void release(ContainerRecord container) {
        if (!of(container).isEmpty()) {
            Lease.release(containerd, leaseId(container.getId()));
        }
    }

    private static String leaseId(String containerId) {
        return "skep-mounts-" + containerId;
    }

    private static String key(String containerId, int index) {
        return containerId + "-image-" + index;
    }
}
