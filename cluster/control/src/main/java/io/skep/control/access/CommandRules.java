package io.skep.control.access;

import com.google.protobuf.Message;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.Command;
import io.skep.wire.NetworkSpec;
import io.skep.wire.RegistryImage;
import io.skep.wire.SecretSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.UpdateRegistry;
import io.skep.wire.UpdateServiceRequest;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether an API caller may run a command. It is checked on the receiving manager and again on the leader,
 * against the state that the command changes.
 *
 * <p>Any command that is not listed here requires the admin role.
 */
public final class CommandRules {
    private final ClusterState state;
    private final Rights rights;
    private final ServiceLimits limits;

    /**
     * The reason why a command is denied.
     *
     * @param hidden whether the object's existence must be hidden from the caller
     * @param text the message for the caller
     */
    public record Refusal(boolean hidden, String text) {}

    private CommandRules(ClusterState state, Rights rights) {
        this.state = state;
        this.rights = rights;
        this.limits = new ServiceLimits(state, rights);
    }

    /** Returns why a command is refused, or null when its caller may give it. */
    public static @Nullable Refusal refusal(ClusterState state, Command command) {
        return command.hasCaller()
                ? refusal(state, Rights.of(Rights.access(state), command.getCaller()), command)
                : null;
    }

    /** Returns why a command would be refused for a caller with these rights, or null. */
    public static @Nullable Refusal refusal(ClusterState state, Rights rights, Command command) {
        return rights.isAdministrator() ? null : new CommandRules(state, rights).refusal(command);
    }

    /** Returns what keeps an operator from working inside the container of a task, or null. */
    public static @Nullable String refusalInside(ClusterState state, Rights rights, Task task) {
        return rights.isAdministrator() ? null : new ServiceLimits(state, rights).refusal(task);
    }

    private @Nullable Refusal refusal(Command command) {
        return switch (command.getKindCase()) {
            case CREATE_SERVICE -> create(command.getCreateService().getSpec());
            case UPDATE_SERVICE -> update(command.getUpdateService());
            case REMOVE_SERVICE ->
                existing(Kind.SERVICE, command.getRemoveService().getServiceId(), this::annotations);
            case CREATE_SECRET -> create(command.getCreateSecret().getSpec());
            case UPDATE_SECRET ->
                changed(
                        Kind.SECRET,
                        command.getUpdateSecret().getSecretId(),
                        secret -> secret.getSpec().getAnnotations(),
                        command.getUpdateSecret().getSpec().getAnnotations());
            case REMOVE_SECRET ->
                existing(
                        Kind.SECRET,
                        command.getRemoveSecret().getSecretId(),
                        secret -> secret.getSpec().getAnnotations());
            case CREATE_CONFIG ->
                made("config", command.getCreateConfig().getSpec().getAnnotations());
            case UPDATE_CONFIG ->
                changed(
                        Kind.CONFIG,
                        command.getUpdateConfig().getConfigId(),
                        config -> config.getSpec().getAnnotations(),
                        command.getUpdateConfig().getSpec().getAnnotations());
            case REMOVE_CONFIG ->
                existing(
                        Kind.CONFIG,
                        command.getRemoveConfig().getConfigId(),
                        config -> config.getSpec().getAnnotations());
            case CREATE_NETWORK -> create(command.getCreateNetwork().getSpec());
            case REMOVE_NETWORK ->
                existing(
                        Kind.NETWORK,
                        command.getRemoveNetwork().getNetworkId(),
                        network -> network.getSpec().getAnnotations());
            case UPDATE_REGISTRY -> registry(command.getUpdateRegistry());
            default -> refused("it requires the admin role");
        };
    }

    private @Nullable Refusal registry(UpdateRegistry change) {
        List<String> ids = switch (change.getChangeCase()) {
            case PUT ->
                change.getPut().getImagesList().stream()
                        .map(RegistryImage::getId)
                        .toList();
            case REMOVE -> change.getRemove().getIdsList();
            case SETTINGS, CHANGE_NOT_SET -> List.of();
        };
        if (ids.isEmpty()) {
            return refused("it requires the admin role");
        }
        return ids.stream()
                .map(RegistryNames::repository)
                .filter(repository -> rights.overRepository(repository).getNumber() < Role.OPERATOR_VALUE)
                .findFirst()
                .map(repository -> refused("repository " + repository
                        + " is outside your operator scope; name it STACK/NAME after one of your stacks"))
                .orElse(null);
    }

    private Annotations annotations(Service service) {
        return service.getSpec().getAnnotations();
    }

    private Refusal refused(String reason) {
        return new Refusal(false, "access denied: " + rights.who() + " may not perform this operation: " + reason);
    }

    private @Nullable Refusal limited(String what, Annotations annotations, @Nullable String reason) {
        return reason == null
                ? null
                : new Refusal(
                        false,
                        "access denied: " + rights.who() + " may not "
                                + (what.equals("service") ? "deploy " : "create ") + what + " " + annotations.getName()
                                + ": " + reason);
    }

    private @Nullable Refusal create(ServiceSpec spec) {
        Refusal outside = made("service", spec.getAnnotations());
        return outside != null ? outside : limited("service", spec.getAnnotations(), limits.refusal(spec, null));
    }

    private @Nullable Refusal create(NetworkSpec spec) {
        Refusal outside = made("network", spec.getAnnotations());
        return outside != null ? outside : limited("network", spec.getAnnotations(), NetworkLimits.refusal(spec));
    }

    /** A driver would fetch any secret that it has, whoever it belongs to. */
    private @Nullable Refusal create(SecretSpec spec) {
        Refusal outside = made("secret", spec.getAnnotations());
        return outside != null || !spec.hasDriver()
                ? outside
                : limited("secret", spec.getAnnotations(), "only administrators may use secret drivers");
    }

    private @Nullable Refusal update(UpdateServiceRequest request) {
        Service service = state.services().get(request.getServiceId());
        ServiceSpec spec = service != null && request.getRollback() == UpdateServiceRequest.Rollback.PREVIOUS
                ? service.getPreviousSpec()
                : request.getSpec();
        Refusal outside = changed(Kind.SERVICE, request.getServiceId(), this::annotations, spec.getAnnotations());
        return outside != null || service == null
                ? outside
                : limited("service", spec.getAnnotations(), limits.refusal(spec, service));
    }

    /** Returns why an object with these names and labels may not be made, or null. */
    private @Nullable Refusal made(String what, Annotations annotations) {
        String name = annotations.getName();
        String stack = Stacks.of(annotations);
        if (rights.over(annotations).getNumber() < Role.OPERATOR_VALUE) {
            return refused(what + " " + name + " is outside your operator scope; scopes match labels, so add one"
                    + " such as --label " + Rights.STACK_LABEL + "=STACK");
        }
        if (!stack.isEmpty() && !Stacks.isOwn(rights, stack)) {
            return refused("you are not an operator of stack " + stack
                    + "; use one of your stacks, or ask an administrator" + " for the operator role on it");
        }
        if (!stack.isEmpty() && !Stacks.isNameIn(stack, name)) {
            return refused("the name of " + what + " " + name + " must start with its stack's prefix " + stack + "_");
        }
        String owner = Stacks.ofOthers(state, rights, name);
        return owner == null
                ? null
                : refused("the name of " + what + " " + name + " has the prefix of another stack; choose another name");
    }

    private <T extends Message> @Nullable Refusal existing(
            Kind<T> kind, String id, Function<T, Annotations> annotations) {
        T object = state.table(kind).get(id);
        Role role = object == null ? Role.NONE : rights.over(annotations.apply(object));
        if (object == null || role == Role.NONE) {
            return new Refusal(true, kind + " " + id + " not found");
        }
        return role.getNumber() >= Role.OPERATOR_VALUE
                ? null
                : refused("you have read-only access to " + kind + " "
                        + annotations.apply(object).getName() + "; an administrator can grant the operator role");
    }

    /** Returns why an object may not be changed so, or null: it must be the caller's before and after. */
    private <T extends Message> @Nullable Refusal changed(
            Kind<T> kind, String id, Function<T, Annotations> annotations, Annotations next) {
        Refusal outside = existing(kind, id, annotations);
        if (outside != null) {
            return outside;
        }
        T object = state.table(kind).get(id);
        boolean movesStack =
                object != null && !Stacks.of(annotations.apply(object)).equals(Stacks.of(next));
        boolean mayMove = Stacks.of(next).isEmpty() || Stacks.isOwn(rights, Stacks.of(next));
        return rights.over(next).getNumber() >= Role.OPERATOR_VALUE && (!movesStack || mayMove)
                ? null
                : refused("these labels would move " + kind + " " + next.getName() + " outside your operator scope;"
                        + " keep its stack and scope labels");
    }
}
