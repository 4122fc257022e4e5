package io.skep.simulation.invariants;

import com.google.protobuf.Message;
import io.skep.common.label.StackLabels;
import io.skep.control.access.CallerPermissions;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.LogEntry;
import io.skep.wire.LogTransaction;
import io.skep.wire.RequestOutcome;
import io.skep.wire.UpdateAccess;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Checks that no command is executed unless its caller was authorized when the leader accepted it.
 *
 * <p>It independently checks the minimum that a command needs: a role that covers the object. Further restrictions on
 * operators are not checked.
 */
public final class CallerRules {
    private static final String RULE = "authorization";

    private final ViolationRecorder verdict;
    private final Map<String, Command> asked = new HashMap<>();

    CallerRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    /** Records a command that a client sends. */
    public void onRequest(Command command) {
        if (command.hasCaller() || command.hasUpdateAccess()) {
            asked.put(command.getRequestId(), command);
        }
    }

    /** Checks the authorization of the commands in a committed entry. */
    void committed(LogEntry entry, Commit commit) {
        Access access = CallerPermissions.access(commit.before());
        for (LogTransaction transaction : entry.getTransactionsList()) {
            // In execution order, because a rule may have applied only between two commands of the entry.
            for (RequestOutcome outcome : transaction.getOutcomesList()) {
                Command command = asked.get(outcome.getRequestId());
                if (command == null) {
                    continue;
                }
                if (command.hasCaller() && !isAllowed(access, command, commit)) {
                    throw verdict.violation(
                            RULE,
                            "request " + command.getRequestId() + " (" + command.getKindCase()
                                    + ") was executed although "
                                    + command.getCaller().getName() + " was not authorized");
                }
                if (command.hasUpdateAccess()) {
                    access = changed(access, command.getUpdateAccess());
                }
            }
        }
    }

    private static Access changed(Access access, UpdateAccess change) {
        return switch (change.getChangeCase()) {
            case ENABLED -> access.toBuilder().setEnabled(change.getEnabled()).build();
            case GRANT -> access.toBuilder().addRules(change.getGrant()).build();
            case REVOKE ->
                access.toBuilder()
                        .clearRules()
                        .addAllRules(access.getRulesList().stream()
                                .filter(rule -> !rule.getSubject().equals(change.getRevoke()))
                                .toList())
                        .build();
            default -> access;
        };
    }

    private static boolean isAllowed(Access access, Command command, Commit commit) {
        if (!access.getEnabled()) {
            return true;
        }
        String stack = stack(command, commit);
        return access.getRulesList().stream()
                .filter(rule -> isFor(command.getCaller(), rule.getSubject()))
                .anyMatch(rule -> rule.getRole() == Role.ADMIN || (stack != null && operates(rule, stack)));
    }

    private static boolean isFor(ApiCaller caller, String subject) {
        return subject.equals(caller.getName())
                || caller.getGroupsList().stream().anyMatch(group -> subject.equals("group:" + group));
    }

    private static boolean operates(AccessRule rule, String stack) {
        return rule.getRole() == Role.OPERATOR
                && (rule.getStacksCount() == 0 || rule.getStacksList().contains(stack));
    }

    /** Returns the stack that a command is about, empty for none, or null when it is for administrators only. */
    private static @Nullable String stack(Command command, Commit commit) {
        return switch (command.getKindCase()) {
            case CREATE_SERVICE -> stack(command.getCreateService().getSpec().getAnnotations());
            case CREATE_SECRET -> stack(command.getCreateSecret().getSpec().getAnnotations());
            case CREATE_CONFIG -> stack(command.getCreateConfig().getSpec().getAnnotations());
            case CREATE_NETWORK -> stack(command.getCreateNetwork().getSpec().getAnnotations());
            case UPDATE_SERVICE ->
                stack(
                        commit,
                        Kind.SERVICE,
                        command.getUpdateService().getServiceId(),
                        each -> each.getSpec().getAnnotations());
            case REMOVE_SERVICE ->
                stack(
                        commit,
                        Kind.SERVICE,
                        command.getRemoveService().getServiceId(),
                        each -> each.getSpec().getAnnotations());
            case REMOVE_SECRET ->
                stack(
                        commit,
                        Kind.SECRET,
                        command.getRemoveSecret().getSecretId(),
                        each -> each.getSpec().getAnnotations());
            case REMOVE_CONFIG ->
                stack(
                        commit,
                        Kind.CONFIG,
                        command.getRemoveConfig().getConfigId(),
                        each -> each.getSpec().getAnnotations());
            case REMOVE_NETWORK ->
                stack(
                        commit,
                        Kind.NETWORK,
                        command.getRemoveNetwork().getNetworkId(),
                        each -> each.getSpec().getAnnotations());
            default -> null;
        };
    }

    private static String stack(Annotations annotations) {
        return annotations.getLabelsOrDefault(StackLabels.NAMESPACE, "");
    }

    /** Searches both states, because an object created by this entry exists only in the later one. */
    private static <T extends Message> String stack(
            Commit commit, Kind<T> kind, String id, Function<T, Annotations> annotations) {
        for (ClusterState state : new ClusterState[] {commit.before(), commit.after()}) {
            T object = state.table(kind).get(id);
            if (object != null) {
                return stack(annotations.apply(object));
            }
        }
        return "";
    }
}
