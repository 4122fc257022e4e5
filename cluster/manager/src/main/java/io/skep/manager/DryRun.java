package io.skep.manager;

import io.skep.control.network.exposure.ExposureDiff;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.util.List;

/** Runs commands on a private copy of the state, each seeing the effects of the earlier ones. Not thread-safe. */
public interface DryRun {

    ClusterState state();

    /** Returns how the commands so far change the exposure, also by way of routes that are hidden from the caller. */
    ExposureDiff exposure();

    /** Names the services that the next commands deploy together, so that HTTPS names can move among them. */
    void expectServices(List<String> names);

    /**
     * Authorizes, validates and applies a command. No control loop runs, so tasks stay as they are.
     *
     * @throws io.skep.control.model.CommandException as the leader would
     */
    CommandResult execute(Command command);
}
