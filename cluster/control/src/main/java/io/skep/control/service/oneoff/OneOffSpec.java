package io.skep.control.service.oneoff;

import io.skep.common.label.StackLabels;
import io.skep.control.model.Lookups;
import io.skep.wire.ChangeOneOffTask;
import io.skep.wire.ContainerSpec;
import io.skep.wire.HealthConfig;
import io.skep.wire.RestartPolicy;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import java.util.LinkedHashMap;
import java.util.Map;

/** Derives the spec of a one-off task from its service's, without all that would bring it the service's clients. */
final class OneOffSpec {

    private OneOffSpec() {}

    static TaskSpec of(ServiceSpec service, ChangeOneOffTask.Create request) {
        TaskSpec.Builder spec = service.getTask().toBuilder()
                .clearProxyPort()
                .clearProxyExtraPorts()
                .clearProxyNeedsSkep()
                .clearNetworks()
                .setRestart(RestartPolicy.newBuilder().setCondition(RestartPolicy.RestartCondition.NONE));
        Lookups.networksOf(service)
                .forEach(network ->
                        spec.addNetworks(network.toBuilder().clearAliases().clearAddresses()));
        // It has to fit beside the service's own task.
        spec.getPlacementBuilder().clearMaxReplicas();
        spec.getResourcesBuilder().getReservationsBuilder().clearNanoCpus().clearMemoryBytes();
        withdraw(spec.getContainerBuilder());
        override(spec.getContainerBuilder(), request);
        return spec.build();
    }

    /** The host name is a DNS name too, and proxies such as Traefik find their backends by container labels. */
    private static void withdraw(ContainerSpec.Builder container) {
        String stack = container.getLabelsOrDefault(StackLabels.NAMESPACE, "");
        container
                .clearHostname()
                .clearLabels()
                .setHealthcheck(HealthConfig.newBuilder().addTest("NONE"));
        if (!stack.isEmpty()) {
            container.putLabels(StackLabels.NAMESPACE, stack);
        }
        if (container.hasHostOptions()) {
            // The signal that makes a server reload its certificate would end another command.
            container
                    .getHostOptionsBuilder()
                    .clearBoundPorts()
                    .clearFixedAddresses()
                    .clearTlsSignal();
        }
    }

    private static void override(ContainerSpec.Builder container, ChangeOneOffTask.Create request) {
        container.setTty(request.getTty()).setOpenStdin(request.getOpenStdin());
        if (request.getEntrypointCount() > 0) {
            container.clearCommand().addAllCommand(request.getEntrypointList()).clearArgs();
        }
        if (request.getCommandCount() > 0) {
            container.clearArgs().addAllArgs(request.getCommandList());
        }
        if (!request.getUser().isEmpty()) {
            container.setUser(request.getUser());
        }
        if (!request.getWorkingDir().isEmpty()) {
            container.setDir(request.getWorkingDir());
        }
        Map<String, String> variables = new LinkedHashMap<>();
        container.getEnvList().forEach(each -> variables.put(each.split("=", 2)[0], each));
        // Nodes expand templates in a task's environment.
        request.getEnvList().forEach(each -> variables.put(each.split("=", 2)[0], each.replace("{{", "{{\"{{\"}}")));
        container.clearEnv().addAllEnv(variables.values());
    }
}
