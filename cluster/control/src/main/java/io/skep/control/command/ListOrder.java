package io.skep.control.command;

import io.skep.wire.ContainerSpec;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Undoes a mere reordering of the lists whose order has no effect. The docker CLI sorts some of them at every update
 * and appends to others, while a Compose file has an order of its own, so each would replace the tasks of the other.
 */
final class ListOrder {
    private ListOrder() {}

    /** Returns a spec in which each such list has its current order, if it has the same items. */
    static ServiceSpec keep(ServiceSpec given, ServiceSpec current) {
        ServiceSpec.Builder spec = given.toBuilder();
        if (given.getTask().hasContainer()) {
            keep(spec.getTaskBuilder().getContainerBuilder(), current.getTask().getContainer());
        }
        keep(
                given.getTask().getPlacement().getConstraintsList(),
                current.getTask().getPlacement().getConstraintsList(),
                list -> spec.getTaskBuilder()
                        .getPlacementBuilder()
                        .clearConstraints()
                        .addAllConstraints(list));
        keep(
                given.getEndpoint().getPortsList(),
                current.getEndpoint().getPortsList(),
                list -> spec.getEndpointBuilder().clearPorts().addAllPorts(list));
        return spec.build();
    }

    private static void keep(ContainerSpec.Builder spec, ContainerSpec now) {
        keep(
                spec.getMountsList(),
                now.getMountsList(),
                list -> spec.clearMounts().addAllMounts(list));
        keep(
                spec.getUlimitsList(),
                now.getUlimitsList(),
                list -> spec.clearUlimits().addAllUlimits(list));
        keep(
                spec.getSecretsList(),
                now.getSecretsList(),
                list -> spec.clearSecrets().addAllSecrets(list));
        keep(
                spec.getConfigsList(),
                now.getConfigsList(),
                list -> spec.clearConfigs().addAllConfigs(list));
        keep(
                spec.getGroupsList(),
                now.getGroupsList(),
                list -> spec.clearGroups().addAllGroups(list));
        keep(
                spec.getCapabilityAddList(),
                now.getCapabilityAddList(),
                list -> spec.clearCapabilityAdd().addAllCapabilityAdd(list));
        keep(
                spec.getCapabilityDropList(),
                now.getCapabilityDropList(),
                list -> spec.clearCapabilityDrop().addAllCapabilityDrop(list));
        // Of two values for one variable, the last counts.
        if (now.getEnvList().stream()
                        .map(entry -> entry.split("=", 2)[0])
                        .distinct()
                        .count()
                == now.getEnvCount()) {
            keep(spec.getEnvList(), now.getEnvList(), list -> spec.clearEnv().addAllEnv(list));
        }
    }

    private static <T> void keep(List<T> given, List<T> current, Consumer<List<T>> setter) {
        if (given.size() == current.size()
                && !given.equals(current)
                && Set.copyOf(given).equals(Set.copyOf(current))) {
            setter.accept(current);
        }
    }
}
