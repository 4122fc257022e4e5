package io.skep.compose.spec;

import io.skep.common.HostIdentity;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.KeyTreatments;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Converts a project to the objects that {@code docker stack deploy} creates, and also supports keys that Docker
 * ignores.
 */
public final class StackConverter {
    private StackConverter() {}

    /** Converts a project for its first deployment. */
    public static StackModel convert(ComposeProject project, RelativeBinds binds, Diagnostics diagnostics)
            throws ComposeException {
        return convert(project, new BindOptions(binds, Set.of()), DeployedStack.NONE, diagnostics);
    }

    /**
     * Converts a project.
     *
     * @throws ComposeException with every key that prevents the deployment
     */
    public static StackModel convert(
            ComposeProject given, BindOptions binds, DeployedStack deployed, Diagnostics diagnostics)
            throws ComposeException {
        ComposeProject project = AbsoluteSources.relativized(given, binds, deployed);
        StackScope scope = new StackScope(project, deployed, diagnostics);
        KeyTreatments.report(project.root(), diagnostics, scope::remark);
        if (project.services().isEmpty()) {
            diagnostics.error(
                    project.root().get("services"),
                    project.inactiveServices().isEmpty()
                            ? "the stack has no services"
                            : "all services have profiles; choose one with --profile, or with COMPOSE_PROFILES in .env");
        }
        ComposeDependencies dependencies = new ComposeDependencies(scope);
        NetworkConverter networks = new NetworkConverter(scope);
        DataConverter data = new DataConverter(scope);
        InPlaceMounts inPlace = new InPlaceMounts(scope, binds);
        MountConverter mounts = new MountConverter(scope, binds, data, inPlace);
        ServiceConverter converter = new ServiceConverter(scope, dependencies, networks, data, mounts);
        List<StackModel.Service> services = new ArrayList<>();
        Set<String> names = new HashSet<>();
        for (String key : dependencies.order()) {
            StackModel.Service service = AdoptionLabels.keep(scope, inPlace.labelled(converter.convert(key)));
            if (!names.add(service.name())) {
                diagnostics.error(service.origin(), "another service also gets the name " + service.name());
            }
            services.add(service);
        }
        boolean onlyJobs = services.stream().allMatch(ProtectionLabel::isJob);
        services.replaceAll(service -> ProtectionLabel.addTo(project, service, onlyJobs));
        inPlace.report(mounts.shipments());
        mounts.shipments().forEach(shipment -> project.inputs().omit(shipment.path()));
        String host = binds.site().nodeNames().getOrDefault(binds.site().nodeId(), HostIdentity.hostname());
        StackModel model = new StackModel(
                project.name(),
                project.root().get("services"),
                networks.networks(),
                data.objects(),
                new MountLabeler(services, mounts.creatablePaths(), deployed).labelled(),
                project.inactiveServices().stream().map(scope::serviceName).collect(Collectors.toSet()),
                mounts.shipments(),
                new StackModel.Local(
                        project.namesItself(),
                        binds.mode() == RelativeBinds.SHIP ? AbsoluteSources.unshipped(project) : List.of(),
                        project.source(host)));
        diagnostics.requireNoErrors();
        return model;
    }
}
