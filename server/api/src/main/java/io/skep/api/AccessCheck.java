package io.skep.api;

import com.google.protobuf.Message;
import io.skep.control.access.CommandRules;
import io.skep.control.access.Rights;
import io.skep.control.access.Sight;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.RemoveConfigRequest;
import io.skep.wire.RemoveNetworkRequest;
import io.skep.wire.RemoveSecretRequest;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.UpdateServiceRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Decides whether a user may run a docker command, using the same checks as the real request. */
final class AccessCheck {
    private static final Set<String> LOOKS = Set.of("ls", "ps", "inspect", "logs", "stats", "services", "config");
    private static final Set<String> INSIDE = Set.of("exec", "attach", "cp", "top", "diff", "export");
    private static final Set<String> LIFE = Set.of("start", "stop", "restart", "kill", "pause", "unpause");
    private static final Set<String> LISTED =
            Set.of("service", "stack", "container", "secret", "config", "network", "node");
    private static final Map<String, String> ALIASES = Map.of("remove", "rm", "list", "ls");

    private final ClusterState whole;
    private final ApiCaller caller;
    private final String type;
    private final String verb;
    private final String name;

    /** @param words such as {@code service rm shop_web} */
    AccessCheck(ClusterState whole, ApiCaller caller, List<String> words) {
        List<String> parts = new ArrayList<>(words);
        if (!parts.isEmpty() && parts.getFirst().equals("docker")) {
            parts.removeFirst();
        }
        if (parts.size() == 2 && Set.of("ls", "list").contains(parts.getLast())) {
            parts.add("");
        }
        // "docker exec NAME" is short for "docker container exec NAME".
        if (parts.size() == 2 && Stream.of(LOOKS, INSIDE, LIFE).anyMatch(verbs -> verbs.contains(parts.getFirst()))) {
            parts.addFirst("container");
        }
        if (parts.size() != 3) {
            throw new ApiException(
                    400,
                    "invalid access check: expected a docker command and its object, such as: service rm shop_web");
        }
        this.whole = whole;
        this.caller = caller;
        this.type = parts.get(0);
        this.verb = ALIASES.getOrDefault(parts.get(1), parts.get(1));
        this.name = parts.get(2);
    }

    /**
     * The result of a check.
     *
     * @param refusal the reason for the denial, or null if the command is allowed
     * @param rule the rule that allows it
     */
    record Answer(@Nullable String refusal, @Nullable AccessRule rule) {}

    Answer answer() {
        Access access = Rights.access(whole).toBuilder().setEnabled(true).build();
        String refusal = refusal(access);
        if (refusal != null) {
            return new Answer(refusal, null);
        }
        for (AccessRule rule : access.getRulesList()) {
            if (refusal(Access.newBuilder().setEnabled(true).addRules(rule).build()) == null) {
                return new Answer(null, rule);
            }
        }
        return new Answer(null, null);
    }

    private @Nullable String refusal(Access access) {
        Rights rights = Rights.of(access, caller);
        if (rights.isAdministrator()) {
            return null;
        }
        if (name.isEmpty()) {
            return LISTED.contains(type)
                    ? atLeast(rights, rights.highest(), Role.VIEWER)
                    : "access denied: " + rights.who() + " may not perform this operation: it requires the admin role";
        }
        if (type.equals("stack")) {
            Annotations stack =
                    Annotations.newBuilder().putLabels(Rights.STACK_LABEL, name).build();
            return atLeast(rights, rights.over(stack), LOOKS.contains(verb) ? Role.VIEWER : Role.OPERATOR);
        }
        try {
            return refusal(rights, Sight.of(whole, rights));
        } catch (ApiException e) {
            if (e.status() == 404) {
                return type + " " + name + " does not exist or is not visible to " + rights.who();
            }
            throw e;
        }
    }

    private @Nullable String refusal(Rights rights, ClusterState seen) {
        if (type.equals("task") || type.equals("container")) {
            return ofTask(whole, rights, seen);
        }
        Kind<?> kind = switch (type) {
            case "service" -> Kind.SERVICE;
            case "secret" -> Kind.SECRET;
            case "config" -> Kind.CONFIG;
            case "network" -> Kind.NETWORK;
            case "node" -> Kind.NODE;
            default ->
                throw new ApiException(
                        400,
                        "invalid object type \"" + type
                                + "\": expected service, stack, task, container, secret, config," + " network or node");
        };
        if (verb.equals("create")) {
            return creation(rights);
        }
        String id = idOf(seen, kind);
        return LOOKS.contains(verb) ? null : of(rights, command(whole, id));
    }

    private <T extends Message> String idOf(ClusterState seen, Kind<T> kind) {
        return kind.id(Lookup.find(seen, kind, name));
    }

    private static @Nullable String atLeast(Rights rights, Role has, Role needed) {
        return has.getNumber() >= needed.getNumber()
                ? null
                : has == Role.NONE
                        ? "access denied: no rule grants " + rights.who() + " access to it"
                        : "access denied: " + rights.who() + " has read-only access to it";
    }

    private @Nullable String ofTask(ClusterState state, Rights rights, ClusterState seen) {
        TaskContainers.Found found = TaskContainers.find(seen, name);
        Task task = found == null ? null : state.tasks().get(found.task().getId());
        if (task == null) {
            throw new ApiException(404, "No such container: " + name);
        }
        if (!LOOKS.contains(verb) && !LIFE.contains(verb) && !INSIDE.contains(verb)) {
            return "access denied: " + rights.who() + " may not perform this operation: it requires the admin role";
        }
        String refusal = atLeast(rights, rights.over(state, task), LOOKS.contains(verb) ? Role.VIEWER : Role.OPERATOR);
        if (refusal != null || !INSIDE.contains(verb)) {
            return refusal;
        }
        return CommandRules.refusalInside(state, rights, task);
    }

    private @Nullable String of(Rights rights, Command.Builder command) {
        CommandRules.Refusal refusal = CommandRules.refusal(whole, rights, command.build());
        return refusal == null ? null : refusal.text();
    }

    /** A name does not say where its stack's name ends, so each possible stack is tried, the shortest last. */
    private @Nullable String creation(Rights rights) {
        Annotations.Builder annotations = Annotations.newBuilder().setName(name);
        String refusal = of(rights, create(annotations));
        for (int end = name.length(); refusal != null && end > 0; end = name.lastIndexOf('_', end - 1)) {
            refusal = of(rights, create(annotations.putLabels(Rights.STACK_LABEL, name.substring(0, end))));
        }
        return refusal;
    }

    private Command.Builder create(Annotations.Builder annotations) {
        Command.Builder command = Command.newBuilder();
        switch (type) {
            case "service" -> command.getCreateServiceBuilder().getSpecBuilder().setAnnotations(annotations);
            case "secret" -> command.getCreateSecretBuilder().getSpecBuilder().setAnnotations(annotations);
            case "config" -> command.getCreateConfigBuilder().getSpecBuilder().setAnnotations(annotations);
            case "network" -> command.getCreateNetworkBuilder().getSpecBuilder().setAnnotations(annotations);
            default -> {
                // An empty command is for administrators.
            }
        }
        return command;
    }

    private Command.Builder command(ClusterState state, String id) {
        Command.Builder command = Command.newBuilder();
        return switch (type + " " + verb) {
            case "service rm" ->
                command.setRemoveService(RemoveServiceRequest.newBuilder().setServiceId(id));
            case "service update", "service scale" -> command.setUpdateService(update(state, id));
            case "service rollback" ->
                command.setUpdateService(update(state, id).setRollback(UpdateServiceRequest.Rollback.PREVIOUS));
            case "secret rm" ->
                command.setRemoveSecret(RemoveSecretRequest.newBuilder().setSecretId(id));
            case "config rm" ->
                command.setRemoveConfig(RemoveConfigRequest.newBuilder().setConfigId(id));
            case "network rm" ->
                command.setRemoveNetwork(RemoveNetworkRequest.newBuilder().setNetworkId(id));
            // All others are no command that somebody but an administrator may give.
            default -> command;
        };
    }

    private static UpdateServiceRequest.Builder update(ClusterState state, String id) {
        UpdateServiceRequest.Builder update = UpdateServiceRequest.newBuilder().setServiceId(id);
        Service service = state.services().get(id);
        return service == null ? update : update.setSpec(service.getSpec());
    }
}
