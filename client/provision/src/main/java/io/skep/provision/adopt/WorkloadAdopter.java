package io.skep.provision.adopt;

import io.skep.apitypes.finding.Finding;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.DockerSnapshot;
import io.skep.provision.apply.ProvisionProgress;
import io.skep.provision.ssh.RootShell;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Carries one kind of workload of a Compose host over to Skep. All adopters {@link #prepare} in order, then
 * {@link #start} in parallel, and then {@link #finish} in order.
 *
 * <p>Every step must be repeatable after an interruption, also from another computer. So an adopter keeps no state: it
 * gets the {@link Plan#saved} value of its plan.
 */
public interface WorkloadAdopter {
    /**
     * A host on which Docker still runs.
     *
     * @param name the host in messages
     * @param engine Docker's API
     * @param manager a manager of the cluster that the host will join; null if there is no cluster yet
     */
    record Source(
            String name,
            RootShell shell,
            DockerSnapshot docker,
            ApiClient engine,
            @Nullable ApiClient manager) {}

    /**
     * A host that is a ready node, and has Docker's images and volumes.
     *
     * @param docker what Docker had before it stopped
     * @param engine the API of the host's skepd
     * @param timeout how long an app may take to start
     * @param logins the header {@code X-Registry-Auth} for each registry that the host was logged in to
     */
    record Target(
            String name,
            RootShell shell,
            DockerSnapshot docker,
            ApiClient engine,
            ApiClient manager,
            String nodeId,
            Duration timeout,
            ProvisionProgress progress,
            Map<String, String> logins) {}

    /**
     * What an adopter will do.
     *
     * @param findings without secret values; those with {@link Finding.Subject#stack} are listed under that project
     * @param saved JSON for the later steps, which only root can read on the host. The host's own steps get its fields
     *     {@code Request} and {@code StackCheck}.
     */
    record Plan(List<Finding> findings, Map<String, ?> saved) {}

    /** Returns the key under which the plan is saved. */
    String name();

    /** Finds all that could be rejected later. Changes nothing. */
    Plan plan(Source source) throws IOException;

    /** Creates what the workloads of other adopters need, such as networks. */
    default void prepare(Target target, JsonView saved) throws IOException {}

    /** Starts what ran under Docker. The apps are down until then. */
    void start(Target target, JsonView saved) throws IOException;

    /** Does what needs the workloads of other adopters. */
    default void finish(Target target, JsonView saved) throws IOException {}

    /**
     * Returns the running container that replaces one of Docker's, or an empty view.
     *
     * @param running the node's response to {@code GET /containers/json}
     */
    JsonView successor(JsonView container, List<JsonView> running, JsonView saved);

    /**
     * Removes what the steps may have created in a cluster that outlasts an undo, in reverse order of the adopters. It
     * is tried while the node runs, and repeated after its removal. Deletes no data, and nothing that the cluster had
     * before.
     */
    void remove(ApiClient manager, DockerSnapshot docker, JsonView saved) throws IOException;
}
