package io.skep.control.command;

import io.skep.common.label.SkepLabel;
import io.skep.control.deployment.update.StackLock;
import io.skep.control.model.Lookups;
import io.skep.control.service.dependency.ServiceStages;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.ChangeServices;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.PendingStop;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.Service;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Handles the command that changes several services. {@link OrderedStops} finishes a stop. */
final class ServiceGroupCommands {
    private ServiceGroupCommands() {}

    /** @param commands executes the command for one service */
    static CommandResult change(Transaction transaction, Instant now, Command command, Consumer<Command> commands) {
        ChangeServices request = command.getChangeServices();
        ClusterState state = transaction.state();
        List<Service> services = request.getServiceIdsList().stream()
                .distinct()
                .map(id -> Lookups.require(state, Kind.SERVICE, id))
                .toList();
        boolean ordered = !request.getAtOnce()
                && (request.getAction() == ChangeServices.Action.STOP
                        || request.getAction() == ChangeServices.Action.DOWN);
        Map<String, PendingStop> turns = ordered ? turns(state, services, request) : Map.of();
        for (Service service : services) {
            Command single = single(command, service);
            PendingStop turn = turns.get(service.getId());
            if (turn == null) {
                commands.accept(single);
            } else {
                StackLock.admit(transaction, now, single);
                transaction.put(
                        Kind.SERVICE, service.toBuilder().setPendingStop(turn).build());
            }
        }
        return CommandResult.getDefaultInstance();
    }

    private static Command single(Command command, Service service) {
        ChangeServices request = command.getChangeServices();
        Command.Builder single = command.toBuilder();
        if (request.getAction() == ChangeServices.Action.REMOVE) {
            return single.setRemoveService(RemoveServiceRequest.newBuilder().setServiceId(service.getId()))
                    .build();
        }
        ChangeServiceState.Builder change = ChangeServiceState.newBuilder()
                .setServiceId(service.getId())
                .setAction(
                        switch (request.getAction()) {
                            case START -> ChangeServiceState.Action.START;
                            case STOP -> ChangeServiceState.Action.STOP;
                            case DOWN -> ChangeServiceState.Action.DOWN;
                            case REMOVE, UNRECOGNIZED -> throw Lookups.invalidArgument();
                        });
        if (request.hasGracePeriod()) {
            change.setGracePeriod(request.getGracePeriod());
        }
        return single.setChangeServiceState(change).build();
    }

    /** Returns what each service waits for, by its ID; nothing for those that can change at once. */
    private static Map<String, PendingStop> turns(ClusterState state, List<Service> services, ChangeServices request) {
        boolean down = request.getAction() == ChangeServices.Action.DOWN;
        List<String> routed = services.stream()
                .filter(service ->
                        down && service.getSpec().getAnnotations().containsLabels(SkepLabel.PROXY_HOST.key()))
                .map(Service::getId)
                .toList();
        Map<String, PendingStop> turns = new HashMap<>();
        Map<String, List<String>> dependents = new HashMap<>();
        for (List<Service> stage : ServiceStages.of(state, services).reversed()) {
            for (Service service : stage) {
                PendingStop.Builder turn = PendingStop.newBuilder()
                        .setDown(down)
                        .addAllAfterIds(dependents.getOrDefault(service.getId(), List.of()))
                        .addAllRoutedIds(routed.size() > 1 && routed.contains(service.getId()) ? routed : List.of());
                if (request.hasGracePeriod()) {
                    turn.setGracePeriod(request.getGracePeriod());
                }
                if (turn.getAfterIdsCount() + turn.getRoutedIdsCount() > 0) {
                    turns.put(service.getId(), turn.build());
                }
            }
            // After the whole stage, so that the services of a cycle do not wait for each other.
            for (Service service : stage) {
                ServiceStages.neededBy(state, service)
                        .forEach(needed -> dependents
                                .computeIfAbsent(needed.getId(), _ -> new ArrayList<>())
                                .add(service.getId()));
            }
        }
        return turns;
    }
}
