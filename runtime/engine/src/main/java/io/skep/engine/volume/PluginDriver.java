package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.engine.record.ExternalVolume;
import io.skep.engine.record.Volume;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The driver of all plugin volumes. A plugin owns its volumes, and may have some that this node has never used. The
 * engine stores what plugins do not: labels, options and {@linkplain PluginMounts mounts}.
 */
final class PluginDriver implements VolumeDriver {
    private static final Logger LOG = LoggerFactory.getLogger(PluginDriver.class);

    private final VolumePlugins plugins;
    private final ExternalVolumeStore store;
    private final Executor executor;
    private final Map<String, PluginMounts> mounts = new ConcurrentHashMap<>();

    PluginDriver(VolumePlugins plugins, ExternalVolumeStore store, Executor executor) {
        this.plugins = plugins;
        this.store = store;
        this.executor = executor;
    }

    @Override
    public List<Volume> load() throws IOException {
        List<Volume> volumes = new ArrayList<>();
        for (ExternalVolume record : store.load()) {
            mounts.put(record.getVolume().getName(), new PluginMounts(record, plugins, store, executor));
            volumes.add(record.getVolume());
        }
        return volumes;
    }

    /** Releases the mounts of all containers but these. */
    void retainMounts(Predicate<String> containerIds) {
        mounts.forEach((name, each) -> {
            try {
                each.retain(containerIds);
            } catch (IOException e) {
                LOG.warn("volume {}: failed to release stale mounts: {}", name, e.getMessage());
            }
        });
    }

    /** Returns the volumes of the plugins that respond, by plugin name. */
    Map<String, List<Volume>> list(Consumer<String> warnings) {
        return plugins.queryAll(plugin -> plugin.list(VolumePlugin.QUERY_TIMEOUT), warnings);
    }

    /** Looks for a volume in all plugins that respond. */
    Optional<Volume> find(String name) {
        return plugins
                .queryAll(
                        plugin -> plugin.get(name, VolumePlugin.QUERY_TIMEOUT),
                        warning -> LOG.warn("volume {}: lookup incomplete: {}", name, warning))
                .values()
                .stream()
                .flatMap(Optional::stream)
                .findFirst();
    }

    /** Adds the plugin's current mount point and status to a record, if the plugin responds. */
    Volume inspect(Volume volume) {
        try {
            return plugins.require(volume.getDriver())
                    .get(volume.getName(), VolumePlugin.QUERY_TIMEOUT)
                    .map(current -> volume.toBuilder()
                            .setMountpoint(current.getMountpoint())
                            .setStatus(current.getStatus())
                            .build())
                    .orElse(volume);
        } catch (EngineException e) {
            LOG.debug("volume {}: no status: {}", volume.getName(), e.text());
            return volume;
        }
    }

    /** Returns whether the plugin still has a volume; another node may have removed it. */
    boolean exists(Volume volume) {
        return plugins.require(volume.getDriver())
                .get(volume.getName(), VolumePlugin.TIMEOUT)
                .isPresent();
    }

    /** Creates a volume unless the plugin has it, so options never change an existing volume. */
    @Override
    public Volume create(Volume requested) throws IOException {
        String name = requested.getName();
        VolumePlugin plugin = plugins.require(requested.getDriver());
        Volume.Builder volume = requested.toBuilder();
        Optional<Volume> found = plugin.get(name, VolumePlugin.TIMEOUT);
        if (found.isEmpty()) {
            volume.setScope(plugin.create(name, requested.getOptionsMap()));
            found = plugin.get(name, VolumePlugin.TIMEOUT);
        }
        found.ifPresent(known -> volume.setScope(known.getScope()).setMountpoint(known.getMountpoint()));
        mounts.computeIfAbsent(
                        name, _ -> new PluginMounts(ExternalVolume.getDefaultInstance(), plugins, store, executor))
                .setVolume(volume.build());
        return volume.build();
    }

    @Override
    public void requireAvailable(Volume volume) {
        plugins.require(volume.getDriver()).ping();
    }

    @Override
    public Path mount(Volume volume, String containerId) throws IOException {
        return mountsOf(volume).mount(containerId);
    }

    @Override
    public void resume(Volume volume, String containerId) {
        mountsOf(volume).resume(containerId);
    }

    @Override
    public void unmount(Volume volume, String containerId) throws IOException {
        mountsOf(volume).unmount(containerId);
    }

    private PluginMounts mountsOf(Volume volume) {
        PluginMounts found = mounts.get(volume.getName());
        if (found == null) {
            throw EngineException.notFound("get " + volume.getName() + ": no such volume");
        }
        return found;
    }

    @Override
    public void remove(Volume volume, boolean force) throws IOException {
        PluginMounts own = mounts.get(volume.getName());
        try {
            VolumePlugin plugin = plugins.require(volume.getDriver());
            if (own != null) {
                own.sendUnmounts();
            }
            removeFrom(plugin, volume.getName());
        } catch (EngineException e) {
            if (e.kind() != EngineException.Kind.UNAVAILABLE && e.kind() != EngineException.Kind.NOT_FOUND) {
                throw e;
            }
            if (!force) {
                throw new EngineException(
                        EngineException.Kind.UNAVAILABLE,
                        e.text() + "; docker volume rm --force removes only this node's record of the volume",
                        e);
            }
            LOG.warn("volume {}: removing only its record: {}", volume.getName(), e.text());
        }
        if (own != null) {
            own.delete();
            mounts.remove(volume.getName());
        }
    }

    private static void removeFrom(VolumePlugin plugin, String name) {
        try {
            plugin.remove(name);
        } catch (EngineException e) {
            VolumePlugin.rethrowIfUnavailable(e);
            if (plugin.list(VolumePlugin.TIMEOUT).stream()
                    .anyMatch(each -> each.getName().equals(name))) {
                throw e;
            }
        }
    }
}
