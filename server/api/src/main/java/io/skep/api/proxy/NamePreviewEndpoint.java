package io.skep.api.proxy;

import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Router;
import io.skep.api.json.ServiceJson;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.apitypes.proxy.NamePreview;
import io.skep.common.ApiVersion;
import io.skep.common.json.JsonView;
import io.skep.control.network.exposure.ExposureDiff;
import io.skep.control.network.exposure.ExposureWarnings;
import io.skep.control.network.exposure.NameChange;
import io.skep.control.network.proxy.ProxyResolver;
import io.skep.manager.ClusterAccess;
import io.skep.manager.DryRun;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateServiceRequest;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * {@code GET /skep/services/{id}/name-change}: derives a service update, and tries it with the caller's permissions.
 */
public final class NamePreviewEndpoint {
    private final ClusterProvider asCaller;
    private final ClusterProvider unfiltered;

    /** @param unfiltered provides the proxy's port and LAN domain */
    public NamePreviewEndpoint(ClusterProvider asCaller, ClusterProvider unfiltered) {
        this.asCaller = asCaller;
        this.unfiltered = unfiltered;
    }

    public void addTo(Router router) {
        router.add(HttpsProxyRoutes.PREVIEW_NAME, call -> preview(call.path("id"), call.strictQuery()));
    }

    private NamePreview preview(String reference, NamePreview.Query query) {
        ClusterAccess cluster = asCaller.cluster();
        DryRun run = cluster.dryRun(cluster.now());
        Service current = ObjectLookup.find(run.state(), Kind.SERVICE, reference);
        NameChange change = NameChange.of(current.getSpec(), query);
        var _ = run.execute(Command.newBuilder()
                .setUpdateService(UpdateServiceRequest.newBuilder()
                        .setServiceId(current.getId())
                        .setServiceVersion(current.getMeta().getVersion())
                        .setSpec(asSent(change.spec())))
                .build());
        Service updated = ObjectLookup.find(run.state(), Kind.SERVICE, current.getId());
        Map<String, String> before = current.getSpec().getAnnotations().getLabelsMap();
        Map<String, String> after = change.spec().getAnnotations().getLabelsMap();
        Map<String, String> changed = new TreeMap<>(after);
        before.forEach(changed::remove);
        ClusterState whole = unfiltered.cluster().localState();
        ExposureDiff exposure = run.exposure();
        return new NamePreview(
                changed,
                before.keySet().stream()
                        .filter(key -> !after.containsKey(key))
                        .sorted()
                        .toList(),
                change.closedPorts(),
                !change.closedPorts().isEmpty()
                        || !updated.getSpec().getTask().equals(current.getSpec().getTask()),
                exposure.changes(),
                exposure.warnings(),
                Stream.concat(
                                ProxyResolver.warnings(run.state(), whole, updated.getSpec()).stream(),
                                ExposureWarnings.of(whole, updated, List.of()).stream())
                        .toList());
    }

    /** Returns a spec as a client's update brings it, without the fields that the leader derives. */
    private static ServiceSpec asSent(ServiceSpec spec) {
        JsonView json = JsonOut.document(
                out -> ServiceJson.write(out, Service.newBuilder().setSpec(spec).build(), null));
        ServiceSpec.Builder sent =
                ServiceJson.readSpec(JsonIn.of("Spec", json.at("Spec")), ApiVersion.NEWEST).toBuilder();
        if (spec.getTask().getContainer().hasPullOptions()) {
            sent.getTaskBuilder()
                    .getContainerBuilder()
                    .setPullOptions(spec.getTask().getContainer().getPullOptions());
        }
        return sent.build();
    }
}
