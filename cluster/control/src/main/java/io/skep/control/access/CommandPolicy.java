package io.skep.control.access;

import com.google.protobuf.Message;
import io.skep.common.label.StackLabels;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.model.ObjectLabels;
import io.skep.control.service.rotation.DataVersion;
import io.skep.control.service.rotation.RotationCommands;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.RegistryNames;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ActivityLease;
import io.skep.wire.Annotations;
import io.skep.wire.ChangeActivity;
import io.skep.wire.ChangeOneOffTask;
import io.skep.wire.ChangeServices;
import io.skep.wire.Command;
import io.skep.wire.NetworkSpec;
import io.skep.wire.RegistryImage;
import io.skep.wire.RotateData;
import io.skep.wire.SecretSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.UpdateImageWatches;
import io.skep.wire.UpdateRegistry;
import io.skep.wire.UpdateServiceRequest;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether an API caller may run a command. It is checked on the receiving manager and again on the leader,
 * against the state that the command changes.
 *
 * <p>Any command that is not listed here requires the admin role.
 */
public final class CommandPolicy {
    private final ClusterState state;
    private final CallerPermissions rights;
    private final ServicePolicy limits;

    /**
     * The reason why a command is denied.
     *
     * @param hidden whether the object's existence must be hidden from the caller
     * @param text the message for the caller
     */
    public record Denial(boolean hidden, String text) {}

    private CommandPolicy(ClusterState state, CallerPermissions rights) {
        this.state = state;
        this.rights = rights;
        this.limits = new ServicePolicy(state, rights);
    }

    /** Returns why a command is denied, or null if its caller may run it. */
    public static @Nullable Denial denial(ClusterState state, Command command) {
        return command.hasCaller()
                ? denial(state, CallerPermissions.of(CallerPermissions.access(state), command.getCaller()), command)
                : null;
    }

    /** Returns why a command would be denied with these permissions, or null. */
    public static @Nullable Denial denial(ClusterState state, CallerPermissions rights, Command command) {
        return rights.isAdministrator() ? null : new CommandPolicy(state, rights).denial(command);
    }

    /** Returns why an operator may not exec into a task's container, or null. */
    public static @Nullable String execDenial(ClusterState state, CallerPermissions rights, Task task) {
        return rights.isAdministrator() ? null : new ServicePolicy(state, rights).denial(task);
    }

    private @Nullable Denial denial(Command command) {
        Denial foreignLease = lease(state.activityLeases().get(command.getActivityId()));
        Denial denial = foreignLease == null ? denialByKind(command) : foreignLease;
        if (denial != null) {
            return denial;
        }
        String reason = LabelPolicy.denial(ObjectLabels.setBy(state, command));
        return reason == null ? null : denied(reason);
    }

    private @Nullable Denial denialByKind(Command command) {
        return switch (command.getKindCase()) {
            case CREATE_SERVICE -> create(command.getCreateService().getSpec());
            case UPDATE_SERVICE -> update(command.getUpdateService());
            case REMOVE_SERVICE ->
                checkExisting(Kind.SERVICE, command.getRemoveService().getServiceId(), this::annotations);
            case CHANGE_SERVICE_STATE -> run(command.getChangeServiceState().getServiceId());
            case CHANGE_SERVICES -> change(command.getChangeServices());
            case RUN_JOB -> run(command.getRunJob().getServiceId());
            case CREATE_SECRET -> create(command.getCreateSecret().getSpec());
            case UPDATE_SECRET ->
                checkUpdate(
                        Kind.SECRET,
                        command.getUpdateSecret().getSecretId(),
                        secret -> secret.getSpec().getAnnotations(),
                        command.getUpdateSecret().getSpec().getAnnotations());
            case REMOVE_SECRET ->
                checkExisting(
                        Kind.SECRET,
                        command.getRemoveSecret().getSecretId(),
                        secret -> secret.getSpec().getAnnotations());
            case CREATE_CONFIG ->
                checkNew("config", command.getCreateConfig().getSpec().getAnnotations());
            case UPDATE_CONFIG ->
                checkUpdate(
                        Kind.CONFIG,
                        command.getUpdateConfig().getConfigId(),
                        config -> config.getSpec().getAnnotations(),
                        command.getUpdateConfig().getSpec().getAnnotations());
            case REMOVE_CONFIG ->
                checkExisting(
                        Kind.CONFIG,
                        command.getRemoveConfig().getConfigId(),
                        config -> config.getSpec().getAnnotations());
            case CHANGE_STACK_UPDATE -> StackUpdatePolicy.denial(state, rights, command.getChangeStackUpdate());
            case UPDATE_IMAGE_WATCHES -> imageUpdates(command.getUpdateImageWatches());
            case CHANGE_ONE_OFF_TASK -> oneOff(command.getChangeOneOffTask());
            case CHANGE_ACTIVITY -> activity(command.getChangeActivity());
            case CHANGE_ACKNOWLEDGEMENTS ->
                AcknowledgementPolicy.allows(state, rights, command.getChangeAcknowledgements())
                        ? null
                        : denied(
                                "the finding is not about a stack, service or volume in your operator scope; ask an administrator");
            case ROTATE_DATA -> rotate(command.getRotateData());
            case UPDATE_FOLLOWED_STACKS -> {
                String reason = FollowPolicy.denial(rights, command.getUpdateFollowedStacks());
                yield reason == null ? null : denied(reason);
            }
            case CREATE_NETWORK -> create(command.getCreateNetwork().getSpec());
            case REMOVE_NETWORK ->
                checkExisting(
                        Kind.NETWORK,
                        command.getRemoveNetwork().getNetworkId(),
                        network -> network.getSpec().getAnnotations());
            case UPDATE_REGISTRY -> registry(command.getUpdateRegistry());
            default -> denied("it requires the admin role");
        };
    }

    /**
     * New content reaches every service that uses the object, now or at its next deployment, so the caller must be
     * allowed to deploy them all. That includes a dry run, which confirms a guess of the content.
     */
    private @Nullable Denial rotate(RotateData request) {
        String id = RotationCommands.id(request);
        Denial outside = request.hasConfigId()
                ? checkExisting(Kind.CONFIG, id, config -> config.getSpec().getAnnotations())
                : checkExisting(Kind.SECRET, id, secret -> secret.getSpec().getAnnotations());
        DataVersion current = RotationCommands.current(state, request);
        if (outside != null || current == null) {
            return outside;
        }
        for (Service service : current.services(state)) {
            if (rights.roleFor(annotations(service)).getNumber() < Role.OPERATOR_VALUE) {
                return denied("a service outside your operator scope uses " + current + "; ask an administrator");
            }
            Denial restricted = deniedSpec("service", annotations(service), limits.denial(service.getSpec(), service));
            if (restricted != null) {
                return restricted;
            }
        }
        return null;
    }

    private @Nullable Denial activity(ChangeActivity change) {
        return switch (change.getChangeCase()) {
            case BEGIN -> lease(change.getBegin());
            case RENEW -> lease(state.activityLeases().get(change.getRenew()));
            case END -> lease(state.activityLeases().get(change.getEnd()));
            case HOLD, CHANGE_NOT_SET -> denied("it requires the admin role");
        };
    }

    /** A lease makes others wait, so an operator gets one only for volumes whose files it may restore. */
    private @Nullable Denial lease(@Nullable ActivityLease lease) {
        if (lease == null) {
            return null;
        }
        boolean allowed = lease.getKind().equals(ActivityKind.FILE_RESTORE.name())
                && !lease.getStopsTasks()
                && lease.getDataCount() > 0
                && lease.getDataList().stream()
                        .map(state.volumes()::get)
                        .allMatch(volume -> volume != null
                                && (lease.getStack().isEmpty()
                                        || lease.getStack().equals(volume.getStack()))
                                && VolumeFilePolicy.denial(state, rights, volume) == null);
        return allowed ? null : denied("it requires the admin role");
    }

    /** The handler checks each service as for an update. */
    private @Nullable Denial imageUpdates(UpdateImageWatches change) {
        return change.hasRequestCheck()
                        || (change.hasInstall() && !change.getInstall().getAutomatic())
                ? null
                : denied("it requires the admin role");
    }

    private @Nullable Denial registry(UpdateRegistry change) {
        List<String> ids = switch (change.getChangeCase()) {
            case PUT ->
                change.getPut().getImagesList().stream()
                        .map(RegistryImage::getId)
                        .toList();
            case REMOVE -> change.getRemove().getIdsList();
            case SETTINGS, CHANGE_NOT_SET -> List.of();
        };
        if (ids.isEmpty()) {
            return denied("it requires the admin role");
        }
        return ids.stream()
                .map(RegistryNames::repository)
                .filter(repository -> rights.roleForRepository(repository).getNumber() < Role.OPERATOR_VALUE)
                .findFirst()
                .map(repository -> denied("repository " + repository
                        + " is outside your operator scope; name it STACK/NAME after one of your stacks"))
                .orElse(null);
    }

    private Annotations annotations(Service service) {
        return service.getSpec().getAnnotations();
    }

    private Denial denied(String reason) {
        return new Denial(
                false, "access denied: " + rights.callerName() + " may not perform this operation: " + reason);
    }

    private @Nullable Denial deniedSpec(String what, Annotations annotations, @Nullable String reason) {
        return reason == null
                ? null
                : new Denial(
                        false,
                        "access denied: " + rights.callerName() + " may not "
                                + (what.equals("service") ? "deploy " : "create ") + what + " " + annotations.getName()
                                + ": " + reason);
    }

    private @Nullable Denial create(ServiceSpec spec) {
        Denial outside = checkNew("service", spec.getAnnotations());
        return outside != null ? outside : deniedSpec("service", spec.getAnnotations(), limits.denial(spec, null));
    }

    private @Nullable Denial create(NetworkSpec spec) {
        Denial outside = checkNew("network", spec.getAnnotations());
        return outside != null ? outside : deniedSpec("network", spec.getAnnotations(), NetworkPolicy.denial(spec));
    }

    /** Operators may not use secret drivers, which fetch any secret regardless of its owner. */
    private @Nullable Denial create(SecretSpec spec) {
        Denial outside = checkNew("secret", spec.getAnnotations());
        return outside != null || !spec.hasDriver()
                ? outside
                : deniedSpec("secret", spec.getAnnotations(), "only administrators may use secret drivers");
    }

    private @Nullable Denial update(UpdateServiceRequest request) {
        Service service = state.services().get(request.getServiceId());
        ServiceSpec spec = service != null && request.getRollback() == UpdateServiceRequest.Rollback.PREVIOUS
                ? service.getPreviousSpec()
                : request.getSpec();
        Denial outside = checkUpdate(Kind.SERVICE, request.getServiceId(), this::annotations, spec.getAnnotations());
        return outside != null || service == null
                ? outside
                : deniedSpec("service", spec.getAnnotations(), limits.denial(spec, service));
    }

    /** A command with its own spec also needs the right to deploy that. */
    private @Nullable Denial oneOff(ChangeOneOffTask change) {
        Denial denial = run(change.getServiceId());
        return denial != null || !change.getCreate().hasVariant()
                ? denial
                : update(UpdateServiceRequest.newBuilder()
                        .setServiceId(change.getServiceId())
                        .setSpec(change.getCreate().getVariant().getSpec())
                        .build());
    }

    /** An operator may run, stop and start the services that it could deploy. */
    private @Nullable Denial run(String serviceId) {
        Denial outside = checkExisting(Kind.SERVICE, serviceId, this::annotations);
        Service job = state.services().get(serviceId);
        return outside != null || job == null
                ? outside
                : deniedSpec("service", annotations(job), limits.denial(job.getSpec(), job));
    }

    private @Nullable Denial change(ChangeServices change) {
        return change.getServiceIdsList().stream()
                .flatMap(id -> Stream.ofNullable(
                        change.getAction() == ChangeServices.Action.REMOVE
                                ? checkExisting(Kind.SERVICE, id, this::annotations)
                                : run(id)))
                .findFirst()
                .orElse(null);
    }

    /** Returns why an object with this name and these labels may not be created, or null. */
    private @Nullable Denial checkNew(String what, Annotations annotations) {
        String name = annotations.getName();
        String stack = StackNames.of(annotations);
        if (rights.roleFor(annotations).getNumber() < Role.OPERATOR_VALUE) {
            return denied(what + " " + name + " is outside your operator scope; scopes match labels, so add one"
                    + " such as --label " + StackLabels.NAMESPACE + "=STACK");
        }
        if (!stack.isEmpty() && !StackNames.isOperatorOf(rights, stack)) {
            return denied("you are not an operator of stack " + stack
                    + "; use one of your stacks, or ask an administrator" + " for the operator role on it");
        }
        if (!stack.isEmpty() && !StackNames.hasStackPrefix(stack, name)) {
            return denied("the name of " + what + " " + name + " must start with its stack's prefix " + stack + "_");
        }
        String owner = StackNames.foreignOwner(state, rights, name);
        return owner == null
                ? null
                : denied("the name of " + what + " " + name + " has the prefix of another stack; choose another name");
    }

    private <T extends Message> @Nullable Denial checkExisting(
            Kind<T> kind, String id, Function<T, Annotations> annotations) {
        T object = state.table(kind).get(id);
        Role role = object == null ? Role.NONE : rights.roleFor(annotations.apply(object));
        if (object == null || role == Role.NONE) {
            return new Denial(true, kind + " " + id + " not found");
        }
        return role.getNumber() >= Role.OPERATOR_VALUE
                ? null
                : denied("you have read-only access to " + kind + " "
                        + annotations.apply(object).getName() + "; an administrator can grant the operator role");
    }

    /** Returns why an update is denied, or null. The object must be in the caller's scope both before and after. */
    private <T extends Message> @Nullable Denial checkUpdate(
            Kind<T> kind, String id, Function<T, Annotations> annotations, Annotations next) {
        Denial outside = checkExisting(kind, id, annotations);
        if (outside != null) {
            return outside;
        }
        T object = state.table(kind).get(id);
        boolean movesStack =
                object != null && !StackNames.of(annotations.apply(object)).equals(StackNames.of(next));
        boolean mayMove = StackNames.of(next).isEmpty() || StackNames.isOperatorOf(rights, StackNames.of(next));
        return rights.roleFor(next).getNumber() >= Role.OPERATOR_VALUE && (!movesStack || mayMove)
                ? null
                : denied("these labels would move " + kind + " " + next.getName() + " outside your operator scope;"
                        + " keep its stack and scope labels");
    }
}
