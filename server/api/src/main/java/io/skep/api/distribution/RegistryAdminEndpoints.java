package io.skep.api.distribution;

import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.registry.RegistryChange;
import io.skep.apitypes.registry.RegistryOverview;
import io.skep.apitypes.registry.RegistryRoutes;
import io.skep.common.Times;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.registry.RegistryPeers;
import io.skep.registry.RegistryTable;
import io.skep.store.ClusterState;
import io.skep.store.view.RegistryNames;
import io.skep.wire.Registry;
import io.skep.wire.RegistryImage;
import io.skep.wire.RegistryImageIds;
import io.skep.wire.UpdateRegistry;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/** {@code /skep/registry}: configures the cluster registry and lists or removes its images. A Skep extension. */
public final class RegistryAdminEndpoints {
    private final ClusterProvider clusterProvider;
    private final EngineProvider engine;
    private final RegistryPeers peers;

    public RegistryAdminEndpoints(ClusterProvider clusterProvider, EngineProvider engine, RegistryPeers peers) {
        this.clusterProvider = clusterProvider;
        this.engine = engine;
        this.peers = peers;
    }

    public void addTo(Router router) {
        router.add(RegistryRoutes.STATUS, _ -> list());
        router.add(RegistryRoutes.CHANGE, call -> change(call.body()));
    }

    /** Returns the registry's settings and its tagged images. */
    private RegistryOverview list() throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        Registry registry = RegistryTable.settings(state);
        List<Set<String>> held = new ArrayList<>(peers.manifestsOfOthers());
        // Not through a node call, which fails while this manager's own agent reconnects.
        if (engine.engineOrNull() != null) {
            held.add(engine.registry().manifests().keySet());
        }
        List<RegistryOverview.Image> images = state.registryImages().values().stream()
                .filter(image -> !RegistryNames.isDigest(image.getId()))
                .sorted(Comparator.comparing(RegistryImage::getId))
                .map(image -> describe(image, held))
                .toList();
        return new RegistryOverview(
                registry.getEnabled(),
                registry.getPort(),
                registry.getKeepDays(),
                registry.getPullThroughList(),
                held.size(),
                images);
    }

    private static RegistryOverview.Image describe(RegistryImage image, List<Set<String>> held) {
        String manifest = RegistryNames.of(RegistryNames.repository(image.getId()), image.getDigest());
        return new RegistryOverview.Image(
                image.getId(),
                image.getDigest(),
                image.getTotalSize(),
                Times.of(image.getMeta().getUpdatedAt()),
                held.stream().filter(each -> each.contains(manifest)).count());
    }

    private None change(RegistryChange in) {
        ClusterState state = clusterProvider.cluster().read();
        if (in.remove() != null) {
            String name = in.remove();
            RegistryImage image = state.registryImages().get(name.indexOf(':') < 0 ? name + ":latest" : name);
            if (image == null) {
                throw new ApiException(
                        404,
                        "image " + name + " not found in the cluster registry; list images with \"skep registry ls\"");
            }
            RegistryTable.remove(clusterProvider.cluster(), state, image);
            return None.NONE;
        }
        Registry.Builder settings = RegistryTable.settings(state).toBuilder();
        if (in.enabled() != null) {
            settings.setEnabled(in.enabled());
        }
        if (in.port() != null) {
            settings.setPort(in.port());
        }
        if (in.keepDays() != null) {
            settings.setKeepDays(in.keepDays());
        }
        if (in.pullThrough() != null) {
            settings.clearPullThrough();
            in.pullThrough().forEach(host -> settings.addPullThrough(host.toLowerCase(Locale.ROOT)));
        }
        if (settings.getPort() == 0) {
            throw new ApiException(404, "the cluster registry is not enabled");
        }
        clusterProvider.execute(
                command -> command.setUpdateRegistry(UpdateRegistry.newBuilder().setSettings(settings)));
        if (in.removeImages()) {
            RegistryImageIds.Builder all = RegistryImageIds.newBuilder();
            state.registryImages().values().forEach(image -> all.addIds(image.getId()));
            clusterProvider.execute(command ->
                    command.setUpdateRegistry(UpdateRegistry.newBuilder().setRemove(all)));
        }
        return None.NONE;
    }
}
