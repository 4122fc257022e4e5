package io.skep.api.backend;

import io.skep.api.http.Call;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.WideningHeader;
import io.skep.control.command.CommandWidenings;
import io.skep.manager.ClusterAccess;
import io.skep.manager.DryRun;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.util.List;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finds out by a dry run whether a request's command widens access, and implements {@link WideningHeader}. */
public final class WideningGuard {
    private static final Logger LOG = LoggerFactory.getLogger(WideningGuard.class);

    private WideningGuard() {}

    /** The result of a command, and a warning for each restriction that it has weakened. */
    public record Executed(CommandResult result, List<String> warnings) {}

    /**
     * Executes a command.
     *
     * @throws ApiException 409 if it would widen access, and the client wants to ask first
     */
    public static Executed execute(ClusterProvider provider, Call call, Consumer<Command.Builder> fill) {
        Command.Builder command = Command.newBuilder();
        fill.accept(command);
        List<String> warnings = widenings(provider.cluster(), command.build());
        if (!warnings.isEmpty() && call.header(WideningHeader.NAME) != null) {
            throw new ApiException(409, ErrorCode.WIDENS_ACCESS, String.join("\n", warnings));
        }
        CommandResult result = provider.execute(fill);
        warnings.forEach(warning -> LOG.warn("access: {}", warning));
        return new Executed(result, warnings);
    }

    /** The endpoints have just read the state, so it is current. */
    private static List<String> widenings(ClusterAccess cluster, Command command) {
        ClusterState visible = cluster.localState();
        // The leader refuses any other caller's widening, so there is nothing to ask.
        if (!visible.dashboardLogins().isUnfiltered() || !CommandWidenings.arePossible(visible, command)) {
            return List.of();
        }
        DryRun run = cluster.dryRun(cluster.now());
        ClusterState before = run.state();
        CommandResult result = run.execute(CommandWidenings.atOnce(command));
        return CommandWidenings.of(before, run.state(), command, result);
    }
}
