package io.skep.engine.container;

import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import io.skep.common.EngineException;
import io.skep.containerd.Containerd;
import io.skep.containerd.LayerStore;
import io.skep.containerd.containers.CreateContainerRequest;
import io.skep.containerd.containers.DeleteContainerRequest;
import io.skep.containerd.types.Mount;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.runtime.Runtimes;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A container's persistent objects in containerd: the container object and the writable layer. Thread-safe. */
final class ContainerStorage {
    private static final Logger LOG = LoggerFactory.getLogger(ContainerStorage.class);
    private static final Map<String, String> LAYER_DIRECTORIES =
            Map.of("lowerdir", "LowerDir", "upperdir", "UpperDir", "workdir", "WorkDir");

    private final String id;
    private final Containerd containerd;
    private final LayerStore layers;

    ContainerStorage(String id, Containerd containerd, LayerStore layers) {
        this.id = id;
        this.containerd = containerd;
        this.layers = layers;
    }

    /** Creates the container object, with an empty OCI spec that each start replaces. */
    void createContainer(ContainerRecord record, Runtimes runtimes) {
        containerd
                .containers()
                .create(CreateContainerRequest.newBuilder()
                        .setContainer(io.skep.containerd.containers.Container.newBuilder()
                                .setId(id)
                                .setImage(record.getConfig().getImage())
                                .setRuntime(runtimes.of(record.getHostConfig().getRuntime()))
                                .setSnapshotter(record.getSnapshotter())
                                // Set before the snapshot exists, so that garbage collection never sees it unused.
                                .setSnapshotKey(id)
                                .setSpec(Any.newBuilder()
                                        .setTypeUrl("types.containerd.io/opencontainers/runtime-spec/1/Spec")
                                        .setValue(ByteString.copyFromUtf8("{}"))))
                        .build());
    }

    /** Creates the writable layer on top of an image, and returns its mounts. */
    List<Mount> createLayer(String chainId, boolean buildStep) throws IOException {
        // A build step's layer becomes an image layer unchanged, so it gets no init layer.
        return buildStep ? layers.prepare(id, chainId) : new InitLayer(containerd, layers).prepare(id, chainId);
    }

    /** Deletes the layer and the container object, if they exist. */
    void delete() {
        layers.discard(id);
        DeleteContainerRequest request =
                DeleteContainerRequest.newBuilder().setId(id).build();
        var _ = Containerd.ignoreNotFound(() -> containerd.containers().delete(request));
    }

    /** Returns the overlay directories under Docker's names; empty if the snapshotter is not overlayfs. */
    Map<String, String> layerDirectories(int pid) {
        Map<String, String> directories = new TreeMap<>();
        try {
            for (Mount mount : layers.mounts(id)) {
                for (String option : mount.getOptionsList()) {
                    int equals = option.indexOf('=');
                    String name = LAYER_DIRECTORIES.get(equals < 0 ? option : option.substring(0, equals));
                    if (name != null) {
                        directories.put(name, option.substring(equals + 1));
                    }
                }
            }
        } catch (EngineException e) {
            LOG.debug("container {}: failed to read layer directories: {}", id, e.text());
        }
        if (!directories.isEmpty() && pid != 0) {
            directories.put("MergedDir", "/proc/" + pid + "/root");
        }
        return directories;
    }

    long writableBytes() {
        return layers.usageBytes(id);
    }

    /** Returns the size of all layers below the writable one. */
    long imageBytes() {
        long bytes = 0;
        for (String layer = layers.parent(id); !layer.isEmpty(); layer = layers.parent(layer)) {
            bytes += layers.usageBytes(layer);
        }
        return bytes;
    }
}
