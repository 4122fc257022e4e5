package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.engine.record.ExternalVolume;
import io.skep.engine.record.Volume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The driver of shared volumes, which are the directories {@code NAME/_data} in the {@link SharedRoot}. To clients
 * their driver is {@code local} and their scope {@code global}. {@link WriterFences} restricts writing.
 *
 * <p>As with an NFS volume, removing one removes only this node's record: other nodes may be using the data.
 */
final class SharedDriver implements VolumeDriver {
    static final String SCOPE = "global";

    private final SharedRoot root;
    private final ExternalVolumeStore store;

    SharedDriver(SharedRoot root, ExternalVolumeStore store) {
        this.root = root;
        this.store = store;
    }

    @Override
    public List<Volume> load() throws IOException {
        return store.load().stream().map(ExternalVolume::getVolume).toList();
    }

    @Override
    public Volume create(Volume requested) throws IOException {
        if (requested.getOptionsCount() > 0) {
            throw EngineException.invalid(
                    "create " + requested.getName() + ": a shared volume takes no driver options");
        }
        Path home = root.require().resolve(requested.getName());
        NetworkShares.runOnPlatformThread(() -> {
            // Existing data keeps its mode.
            if (!Files.isDirectory(home.resolve(LocalDriver.DATA))) {
                LocalDriver.createDirectories(home);
            }
        });
        Volume volume = requested.toBuilder()
                .setMountpoint(home.resolve(LocalDriver.DATA).toString())
                .build();
        store.save(ExternalVolume.newBuilder().setVolume(volume).build());
        return volume;
    }

    @Override
    public void requireAvailable(Volume volume) {
        var _ = root.require();
    }

    @Override
    public Path mount(Volume volume, String containerId) {
        return root.require().resolve(volume.getName()).resolve(LocalDriver.DATA);
    }

    @Override
    public void resume(Volume volume, String containerId) {
        // The host has mounted the file system.
    }

    @Override
    public void unmount(Volume volume, String containerId) {
        // The file system stays mounted.
    }

    @Override
    public void remove(Volume volume, boolean force) throws IOException {
        store.delete(volume.getName());
    }
}
