package io.skep.api.distribution;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.EngineProvider;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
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
        router.add("GET", "/skep/registry", this::list);
        router.add("POST", "/skep/registry", this::change);
    }

    /** Returns the registry's settings and its tagged images. */
    private Reply list(Call call) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        Registry registry = RegistryTable.settings(state);
        List<Set<String>> held = new ArrayList<>(peers.manifestsOfOthers());
        // Not through a node call, which fails while this manager's own agent reconnects.
        if (engine.engineOrNull() != null) {
            held.add(engine.registry().manifests().keySet());
        }
        List<RegistryImage> images = state.registryImages().values().stream()
                .filter(image -> !RegistryNames.isDigest(image.getId()))
                .sorted(Comparator.comparing(RegistryImage::getId))
                .toList();
        return Reply.json(JsonOut.object(out -> {
            out.flag("Enabled", registry.getEnabled());
            out.number("Port", registry.getPort());
            out.number("KeepDays", registry.getKeepDays());
            out.texts("PullThrough", registry.getPullThroughList());
            out.number("Managers", held.size());
            out.array("Images", images, (item, image) -> {
                String manifest = RegistryNames.of(RegistryNames.repository(image.getId()), image.getDigest());
                item.text("Name", image.getId());
                item.text("Digest", image.getDigest());
                item.number("Size", image.getTotalSize());
                item.time("Pushed", image.getMeta().getUpdatedAt());
                item.number(
                        "Copies",
                        held.stream().filter(each -> each.contains(manifest)).count());
            });
        }));
    }

    private Reply change(Call call) {
        JsonIn in = call.json();
        ClusterState state = clusterProvider.cluster().read();
        if (in.has("Remove")) {
            String name = in.text("Remove");
            RegistryImage image = state.registryImages().get(name.indexOf(':') < 0 ? name + ":latest" : name);
            if (image == null) {
                throw new ApiException(
                        404,
                        "image " + name + " not found in the cluster registry; list images with \"skep registry ls\"");
            }
            RegistryTable.remove(clusterProvider.cluster(), state, image);
            return Reply.json(JsonOut.object(_ -> {}));
        }
        Registry.Builder settings = RegistryTable.settings(state).toBuilder();
        if (in.has("Enabled")) {
            settings.setEnabled(in.flag("Enabled"));
        }
        if (in.has("Port")) {
            settings.setPort(in.unsigned32("Port"));
        }
        if (in.has("KeepDays")) {
            settings.setKeepDays(in.unsigned32("KeepDays"));
        }
        if (in.has("PullThrough")) {
            settings.clearPullThrough();
            in.texts("PullThrough").forEach(host -> settings.addPullThrough(host.toLowerCase(Locale.ROOT)));
        }
        if (settings.getPort() == 0) {
            throw new ApiException(404, "the cluster registry is not enabled");
        }
        clusterProvider.execute(
                command -> command.setUpdateRegistry(UpdateRegistry.newBuilder().setSettings(settings)));
        if (in.flag("RemoveImages")) {
            RegistryImageIds.Builder all = RegistryImageIds.newBuilder();
            state.registryImages().values().forEach(image -> all.addIds(image.getId()));
            clusterProvider.execute(command ->
                    command.setUpdateRegistry(UpdateRegistry.newBuilder().setRemove(all)));
        }
        return Reply.json(JsonOut.object(_ -> {}));
    }
}
