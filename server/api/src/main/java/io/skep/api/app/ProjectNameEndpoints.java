package io.skep.api.app;

import io.skep.api.backend.WideningGuard;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.apitypes.None;
import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.proxy.NamePreview;
import io.skep.common.text.ShellWords;
import io.skep.control.network.exposure.Entrance;
import io.skep.control.network.exposure.ExposureDiff;
import io.skep.control.network.proxy.NameEditor;
import io.skep.control.network.proxy.ProjectResolver;
import io.skep.control.network.proxy.ProjectService;
import io.skep.control.network.proxy.ProxyLabels;
import io.skep.control.network.proxy.ProxyResolver;
import io.skep.manager.ClusterAccess;
import io.skep.manager.DryRun;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.ServiceSpec;
import io.skep.wire.SetProjectLabels;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Changes the HTTPS names and the probes of a project's service, without a change to its containers. */
public final class ProjectNameEndpoints {
    private final ClusterProvider clusterProvider;

    public ProjectNameEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add(AppRoutes.PREVIEW_NAME, call -> preview(service(call), call.strictQuery()));
        router.add(AppRoutes.CHANGE_NAME, call -> {
            ProjectService service = service(call);
            NamePreview preview = preview(service, call.strictQuery());
            WideningGuard.execute(
                    clusterProvider, call.raw(), command -> command.setSetProjectLabels(change(service, call.query())));
            return preview;
        });
        router.add(AppRoutes.SET_PROBE, call -> {
            SetProjectLabels.Builder change = target(node(call), call.path("name"), call.path("service"))
                    .setProbe(call.strictQuery().value());
            WideningGuard.execute(clusterProvider, call.raw(), command -> command.setSetProjectLabels(change));
            return None.NONE;
        });
        router.add(AppRoutes.RESET_NAMES, call -> {
            // The project may be down, or gone for good.
            SetProjectLabels.Builder reset =
                    target(node(call), call.path("name"), call.path("service")).setReset(true);
            WideningGuard.execute(clusterProvider, call.raw(), command -> command.setSetProjectLabels(reset));
            return None.NONE;
        });
    }

    private Node node(TypedCall<?, ?, ?> call) {
        return ObjectLookup.findReadyNode(clusterProvider.cluster().read(), call.path("id"));
    }

    private ProjectService service(TypedCall<?, ?, ?> call) {
        return ProjectResolver.require(node(call), call.path("name"), call.path("service"));
    }

    private static SetProjectLabels.Builder target(Node node, String project, String service) {
        return SetProjectLabels.newBuilder()
                .setNodeId(node.getId())
                .setProject(project)
                .setService(service);
    }

    private static SetProjectLabels change(ProjectService service, NamePreview.Query query) {
        return target(service.project().node(), service.project().name(), service.name())
                .putAllLabels(ProxyLabels.of(NameEditor.apply(service.spec(), query)))
                .build();
    }

    private NamePreview preview(ProjectService service, NamePreview.Query query) {
        ClusterAccess cluster = clusterProvider.cluster();
        DryRun run = cluster.dryRun(cluster.now());
        SetProjectLabels change = change(service, query);
        var _ = run.execute(Command.newBuilder().setSetProjectLabels(change).build());
        Map<String, String> before = ProxyLabels.of(service.spec());
        Map<String, String> changed = new TreeMap<>(change.getLabelsMap());
        before.forEach(changed::remove);
        ServiceSpec routed = ProjectResolver.require(
                        ObjectLookup.find(run.state(), Kind.NODE, change.getNodeId()),
                        change.getProject(),
                        change.getService())
                .routed();
        List<String> warnings = new ArrayList<>(ProxyResolver.warnings(run.state(), run.state(), routed));
        if (service.stored().isEmpty() && !service.ownLabels().isEmpty()) {
            warnings.add("the proxy labels in its Compose file no longer apply; \"skep app name "
                    + ShellWords.quote(service.project().qualifiedName()) + " " + service.name()
                    + " --reset\" returns to them");
        }
        ExposureDiff exposure = run.exposure();
        return new NamePreview(
                changed,
                before.keySet().stream()
                        .filter(key -> !change.containsLabels(key))
                        .toList(),
                List.of(),
                false,
                exposure.changesOf(Entrance.Owner.of(service)),
                exposure.warnings(),
                warnings);
    }
}
