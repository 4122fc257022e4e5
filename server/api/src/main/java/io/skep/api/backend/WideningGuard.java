package io.skep.api.backend;

import io.skep.api.http.Call;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.WideningHeader;
import io.skep.control.model.StackUpdates;
import io.skep.control.network.exposure.ExposureDiff;
import io.skep.manager.ClusterAccess;
import io.skep.manager.DryRun;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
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

    private static List<String> widenings(ClusterAccess cluster, Command command) {
        if (!mayWiden(cluster.localState(), command)) {
            return List.of();
        }
        DryRun run = cluster.dryRun(cluster.now());
        ClusterState before = run.state();
        Command.Builder whole = command.toBuilder();
        if (command.hasChangeServices()) {
            whole.getChangeServicesBuilder().setAtOnce(true);
        }
        String id = run.execute(whole.build()).getId();
        if (!command.hasChangeStackUpdate()) {
            return run.exposure().warnings();
        }
        // A deployment applies its specs later.
        StackUpdate update = run.state().stackUpdates().get(id);
        return update == null || before.stackUpdates().get(id) != null ? List.of() : update.getWideningsList();
    }

    /** Spares most services the dry run. Their endpoints have just read the state, so it is current. */
    private static boolean mayWiden(ClusterState state, Command command) {
        ChangeStackUpdate change = command.getChangeStackUpdate();
        return switch (command.getKindCase()) {
            case CREATE_SERVICE ->
                ExposureDiff.concerns(command.getCreateService().getSpec());
            case UPDATE_SERVICE ->
                ExposureDiff.concerns(command.getUpdateService().getSpec())
                        || concerns(state, command.getUpdateService().getServiceId());
            case REMOVE_SERVICE -> concerns(state, command.getRemoveService().getServiceId());
            case CHANGE_SERVICE_STATE ->
                concerns(state, command.getChangeServiceState().getServiceId());
            case CHANGE_SERVICES ->
                command.getChangeServices().getServiceIdsList().stream().anyMatch(id -> concerns(state, id));
            case CHANGE_STACK_UPDATE ->
                !change.hasStart()
                        || Stream.concat(
                                        change.getStart().getServicesList().stream(),
                                        StackUpdates.services(state, change.getStack()).stream()
                                                .map(Service::getSpec))
                                .anyMatch(ExposureDiff::concerns);
            default -> true;
        };
    }

    private static boolean concerns(ClusterState state, String serviceId) {
        Service service = state.services().get(serviceId);
        return service != null
                && (ExposureDiff.concerns(service.getSpec()) || ExposureDiff.concerns(service.getPreviousSpec()));
    }
}
