package io.skep.control.service.oneoff;

import io.skep.common.label.SkepLabel;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChangeOneOffTask.Variant;
import io.skep.wire.ContainerSpec;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Gives a one-off task what its request asks for beyond a command: a name, aliases, labels, ports and a log. */
final class OneOffVariant {
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,252}");

    private OneOffVariant() {}

    /** @param spec the variant's, with its references resolved */
    static void apply(ClusterState state, Service deployed, ServiceSpec spec, Variant variant, Task.Builder task) {
        if (!spec.getAnnotations().getName().equals(DisplayFormat.serviceName(deployed))
                || !StackUpdates.stackOf(spec.getAnnotations()).equals(StackUpdates.stackOf(deployed))) {
            throw OneOffCommands.refusal(deployed, "the spec has another name or stack");
        }
        task.getOneOffBuilder()
                .setOwnSpec(true)
                .setDetached(variant.getDetached())
                .setKept(variant.getKept());
        if (variant.getDetached()) {
            task.clearLogDriver();
            if (spec.getTask().hasLogDriver()) {
                task.setLogDriver(spec.getTask().getLogDriver());
            }
        }
        ContainerSpec before = deployed.getSpec().getTask().getContainer();
        if (before.hasPullOptions()
                && !spec.getTask().getContainer().hasPullOptions()
                && repository(before).equals(repository(spec.getTask().getContainer()))) {
            task.getSpecBuilder().getContainerBuilder().setPullOptions(before.getPullOptions());
        }
        Map<String, String> labels = new TreeMap<>(spec.getTask().getContainer().getLabelsMap());
        labels.keySet().retainAll(variant.getLabelKeysList());
        task.getSpecBuilder().getContainerBuilder().putAllLabels(labels);
        if (!variant.getName().isEmpty()) {
            setName(state, deployed, variant.getName(), task);
        }
        addAliases(spec, variant, task);
        publish(deployed, spec, task);
    }

    private static String repository(ContainerSpec container) {
        return container.getImage().replaceFirst("[:@][^/]*$", "");
    }

    private static void setName(ClusterState state, Service deployed, String name, Task.Builder task) {
        if (!NAME.matcher(name).matches()) {
            throw OneOffCommands.refusal(
                    deployed, "invalid name \"" + name + "\": expected letters, digits, underscores, dots and hyphens");
        }
        task.getAnnotationsBuilder().putLabels(SkepLabel.CONTAINER_NAME.key(), name);
        if (!namesakes(state, task.build()).stream().allMatch(TaskStates::isTerminal)) {
            throw OneOffCommands.refusal(
                    deployed, "the name " + name + " is in use; choose another, or run: skep stop " + name);
        }
    }

    /** Returns the one-off tasks that have a new task's name in its stack. */
    static List<Task> namesakes(ClusterState state, Task task) {
        String stack = StackUpdates.stackOf(task.getServiceAnnotations());
        return state.oneOffTasks().stream()
                .filter(other -> !name(task).isEmpty() && name(other).equals(name(task)) && TaskStates.isDesired(other))
                .filter(other -> stack.isEmpty()
                        ? other.getOneOff()
                                .getServiceId()
                                .equals(task.getOneOff().getServiceId())
                        : StackUpdates.stackOf(other.getServiceAnnotations()).equals(stack))
                .toList();
    }

    private static String name(Task task) {
        return task.getAnnotations().getLabelsOrDefault(SkepLabel.CONTAINER_NAME.key(), "");
    }

    private static void addAliases(ServiceSpec spec, Variant variant, Task.Builder task) {
        List<NetworkAttachmentConfig> networks = Lookups.networksOf(spec);
        for (int i = 0; i < networks.size(); i++) {
            List<String> aliases = networks.get(i).getAliasesList();
            NetworkAttachmentConfig.Builder own = task.getSpecBuilder().getNetworksBuilder(i);
            if (variant.getUseAliases()) {
                own.addAllAliases(aliases);
            }
            // A stack's service has aliases on each network with DNS.
            if (!aliases.isEmpty() && !variant.getName().isEmpty()) {
                own.addAliases(variant.getName());
            }
        }
    }

    /** The routing mesh leads only to replicas, so the ports are those of the task's node. */
    private static void publish(Service deployed, ServiceSpec spec, Task.Builder task) {
        for (PortConfig port : ports(spec)) {
            if (port.getPublishedPort() != 0
                    && !deployed.getStopped()
                    && ports(deployed.getSpec()).stream()
                            .anyMatch(taken -> taken.getPublishedPort() == port.getPublishedPort()
                                    && taken.getProtocol() == port.getProtocol())) {
                throw OneOffCommands.refusal(
                        deployed,
                        "port " + port.getPublishedPort()
                                + " is already allocated to the service; publish another, or run: skep stop "
                                + DisplayFormat.serviceName(deployed));
            }
        }
        spec.getEndpoint()
                .getPortsList()
                .forEach(port -> task.getEndpointBuilder()
                        .addPorts(port.toBuilder().setPublishMode(PortConfig.PublishMode.HOST)));
        task.getOneOffBuilder().addAllBoundPorts(BoundPorts.of(spec.getTask()));
    }

    private static List<PortConfig> ports(ServiceSpec spec) {
        return Stream.concat(
                        spec.getEndpoint().getPortsList().stream(),
                        BoundPorts.of(spec.getTask()).stream().map(BoundPorts::portConfig))
                .toList();
    }
}
