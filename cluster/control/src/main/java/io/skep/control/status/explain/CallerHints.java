package io.skep.control.status.explain;

import io.skep.apitypes.finding.Hint;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.CommandPolicy;
import io.skep.control.access.StackUpdatePolicy;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Command;
import io.skep.wire.Service;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Replaces the hints whose command a caller may not run. A command that is not listed here needs the admin role. */
public final class CallerHints {
    private static final Pattern READS = Pattern.compile(
            "(skep (logs|service (ls|ps)|node ls|why|status|proxy status|job logs|stack following|volume (ls|inspect)))( .*)?");
    private static final Pattern CHANGES_SERVICE =
            Pattern.compile("skep (service (update|rollback)|restart|start|stop|job run) .*");
    private static final Pattern ROLLS_BACK = Pattern.compile("skep stack rollback (\\S+)( .*)?");

    private CallerHints() {}

    /** Returns the hint itself, or its advice without the command and with the role to ask. */
    public static Hint adapt(ClusterState state, CallerPermissions rights, Hint hint) {
        if (rights.isAdministrator() || hint.command().lines().allMatch(line -> mayRun(state, rights, line))) {
            return hint;
        }
        boolean forOperator = hint.command()
                .lines()
                .allMatch(line -> ROLLS_BACK.matcher(line).matches()
                        || (CHANGES_SERVICE.matcher(line).matches()
                                && roleForService(state, rights, line).getNumber() < Role.OPERATOR_VALUE));
        return new Hint("ask " + (forOperator ? "an operator" : "an administrator") + ": " + hint.text(), "");
    }

    private static boolean mayRun(ClusterState state, CallerPermissions rights, String command) {
        if (command.startsWith("skep stack sync ")) {
            return rights.roleForStack(lastWord(command)).getNumber() >= Role.OPERATOR_VALUE;
        }
        Matcher rollback = ROLLS_BACK.matcher(command);
        if (rollback.matches()) {
            return StackUpdatePolicy.denial(state, rights, rollback.group(1)) == null;
        }
        if (!CHANGES_SERVICE.matcher(command).matches()) {
            return READS.matcher(command).matches();
        }
        Service service = state.services().byName(lastWord(command));
        if (service == null) {
            return rights.highestRole().getNumber() >= Role.OPERATOR_VALUE;
        }
        // An operator may not update a service to which an administrator gave options beyond the operator's grants.
        Command.Builder update = Command.newBuilder();
        update.getUpdateServiceBuilder().setServiceId(service.getId()).setSpec(service.getSpec());
        return CommandPolicy.denial(state, rights, update.build()) == null;
    }

    private static Role roleForService(ClusterState state, CallerPermissions rights, String command) {
        Service service = state.services().byName(lastWord(command));
        return service == null
                ? rights.highestRole()
                : rights.roleFor(service.getSpec().getAnnotations());
    }

    private static String lastWord(String command) {
        return command.substring(command.lastIndexOf(' ') + 1);
    }
}
