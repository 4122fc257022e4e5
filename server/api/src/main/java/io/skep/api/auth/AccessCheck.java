package io.skep.api.auth;

import com.google.protobuf.Message;
import io.skep.api.backend.TaskContainers;
import io.skep.apitypes.ApiException;
import io.skep.common.label.StackLabels;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.CommandPolicy;
import io.skep.operations.ObjectLookup;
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
    private static final Set<String> READ_VERBS = Set.of("ls", "ps", "inspect", "logs", "stats", "services", "config");
    private static final Set<String> EXEC_VERBS = Set.of("exec", "attach", "cp", "top", "diff", "export");
    private static final Set<String> LIFECYCLE_VERBS = Set.of("start", "stop", "restart", "kill", "pause", "unpause");
    private static final Set<String> LISTED =
            Set.of("service", "stack", "container", "secret", "config", "network", "node");
    private static final Map<String, String> ALIASES = Map.of("remove", "rm", "list", "ls");

    private final ClusterState whole;
    private final ApiCaller caller;
    private final String type;
    private final String verb;
    private final List<String> names;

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
        if (parts.size() >= 2
                && !parts.getFirst().equals("config")
                && Stream.of(READ_VERBS, EXEC_VERBS, LIFECYCLE_VERBS)
                        .anyMatch(verbs -> verbs.contains(parts.getFirst()))) {
            parts.addFirst("container");
        }
        if (parts.size() < 3) {
            throw new ApiException(
                    400,
                    "invalid access check: expected a docker command and its object, such as: service rm shop_web");
        }
        this.whole = whole;
        this.caller = caller;
        this.type = parts.get(0);
        this.verb = ALIASES.getOrDefault(parts.get(1), parts.get(1));
        this.names = names(verb, parts.subList(2, parts.size()));
    }

    /** Returns the objects among a command's arguments. */
    private static List<String> names(String verb, List<String> arguments) {
        // The command to run follows the container.
        List<String> objects = verb.equals("exec") ? arguments.subList(0, 1) : arguments;
        for (String object : objects) {
            if (object.startsWith("-")) {
                throw new ApiException(400, "invalid access check: options are not checked; leave out " + object);
            }
        }
        return switch (verb) {
            case "scale" -> objects.stream().map(AccessCheck::scaledService).toList();
            // The other arguments are a file, a command or those of ps.
            case "create", "top" -> List.of(objects.getFirst());
            case "cp" ->
                List.of(objects.stream()
                        .filter(path -> path.indexOf(':') > 0)
                        .map(path -> path.substring(0, path.indexOf(':')))
                        .findFirst()
                        .orElse(objects.getFirst()));
            default -> List.copyOf(objects);
        };
    }

    private static String scaledService(String argument) {
        String[] parts = argument.split("=", 2);
        if (parts[0].isEmpty() || (parts.length == 2 && !parts[1].matches("[0-9]+"))) {
            throw new ApiException(400, "invalid scale specifier \"" + argument + "\": expected SERVICE=REPLICAS");
        }
        return parts[0];
    }

    /**
     * The result of a check.
     *
     * @param denialReason the reason for the denial, or null if the command is allowed
     * @param rule the rule that allows it
     */
    record Decision(@Nullable String denialReason, @Nullable AccessRule rule) {}

    Decision decide() {
        Access access =
                CallerPermissions.access(whole).toBuilder().setEnabled(true).build();
        String refusal = denialReason(access);
        if (refusal != null) {
            return new Decision(refusal, null);
        }
        for (AccessRule rule : access.getRulesList()) {
            if (denialReason(Access.newBuilder().setEnabled(true).addRules(rule).build()) == null) {
                return new Decision(null, rule);
            }
        }
        return new Decision(null, null);
    }

    /** Returns why the command is denied under these rules, or null. */
    @Nullable
    String denialReason(Access access) {
        CallerPermissions permissions = CallerPermissions.of(access, caller);
        if (permissions.isAdministrator()) {
            return null;
        }
        for (String name : names) {
            String reason = denialReason(permissions, name);
            if (reason != null) {
                return reason;
            }
        }
        return null;
    }

    private @Nullable String denialReason(CallerPermissions permissions, String name) {
        if (name.isEmpty()) {
            return LISTED.contains(type)
                    ? atLeast(permissions, permissions.highestRole(), Role.VIEWER)
                    : "access denied: " + permissions.callerName()
                            + " may not perform this operation: it requires the admin role";
        }
        if (type.equals("stack")) {
            Annotations stack = Annotations.newBuilder()
                    .putLabels(StackLabels.NAMESPACE, name)
                    .build();
            return atLeast(
                    permissions, permissions.roleFor(stack), READ_VERBS.contains(verb) ? Role.VIEWER : Role.OPERATOR);
        }
        try {
            return denialReason(permissions, AuthorizedView.of(whole, permissions), name);
        } catch (ApiException e) {
            if (e.status() == 404) {
                return type + " " + name + " does not exist or is not visible to " + permissions.callerName();
            }
            throw e;
        }
    }

    private @Nullable String denialReason(CallerPermissions permissions, ClusterState visible, String name) {
        if (type.equals("task") || type.equals("container")) {
            return ofTask(whole, permissions, visible, name);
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
            return creation(permissions, name);
        }
        String id = idOf(visible, kind, name);
        return READ_VERBS.contains(verb) ? null : of(permissions, command(whole, id));
    }

    private static <T extends Message> String idOf(ClusterState visible, Kind<T> kind, String name) {
        return kind.id(ObjectLookup.find(visible, kind, name));
    }

    private static @Nullable String atLeast(CallerPermissions permissions, Role has, Role needed) {
        return has.getNumber() >= needed.getNumber()
                ? null
                : has == Role.NONE
                        ? "access denied: no rule grants " + permissions.callerName() + " access to it"
                        : "access denied: " + permissions.callerName() + " has read-only access to it";
    }

    private @Nullable String ofTask(
            ClusterState state, CallerPermissions permissions, ClusterState visible, String name) {
        TaskContainers.TaskContainer found = TaskContainers.find(visible, name);
        Task task = found == null ? null : state.tasks().get(found.task().getId());
        if (task == null) {
            throw new ApiException(404, "No such container: " + name);
        }
        if (!READ_VERBS.contains(verb) && !LIFECYCLE_VERBS.contains(verb) && !EXEC_VERBS.contains(verb)) {
            return "access denied: " + permissions.callerName()
                    + " may not perform this operation: it requires the admin role";
        }
        String refusal = atLeast(
                permissions, permissions.roleFor(state, task), READ_VERBS.contains(verb) ? Role.VIEWER : Role.OPERATOR);
        if (refusal != null || !EXEC_VERBS.contains(verb)) {
            return refusal;
        }
        return CommandPolicy.execDenial(state, permissions, task);
    }

    private @Nullable String of(CallerPermissions permissions, Command.Builder command) {
        CommandPolicy.Denial refusal = CommandPolicy.denial(whole, permissions, command.build());
        return refusal == null ? null : refusal.text();
    }

    /** The stack prefix of a name is ambiguous, so each candidate is tried, longest first. */
    private @Nullable String creation(CallerPermissions permissions, String name) {
        Annotations.Builder annotations = Annotations.newBuilder().setName(name);
        String refusal = of(permissions, create(annotations));
        for (int end = name.length(); refusal != null && end > 0; end = name.lastIndexOf('_', end - 1)) {
            refusal = of(permissions, create(annotations.putLabels(StackLabels.NAMESPACE, name.substring(0, end))));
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
                // The command stays empty, which requires the admin role.
            }
        }
        return command;
    }

    private Command.Builder command(ClusterState state, String id) {
        Command.Builder command = Command.newBuilder();
        return switch (type + " " + verb) {
            case "service rm" ->
                command.setRemoveService(RemoveServiceRequest.newBuilder().setServiceId(id));
            case "service update", "service scale", "service start", "service stop", "service restart" ->
                command.setUpdateService(update(state, id));
            case "service rollback" ->
                command.setUpdateService(update(state, id).setRollback(UpdateServiceRequest.Rollback.PREVIOUS));
            case "secret rm" ->
                command.setRemoveSecret(RemoveSecretRequest.newBuilder().setSecretId(id));
            case "config rm" ->
                command.setRemoveConfig(RemoveConfigRequest.newBuilder().setConfigId(id));
            case "network rm" ->
                command.setRemoveNetwork(RemoveNetworkRequest.newBuilder().setNetworkId(id));
            // All other commands require the admin role.
            default -> command;
        };
    }

    private static UpdateServiceRequest.Builder update(ClusterState state, String id) {
        UpdateServiceRequest.Builder update = UpdateServiceRequest.newBuilder().setServiceId(id);
        Service service = state.services().get(id);
        return service == null ? update : update.setSpec(service.getSpec());
    }
}
