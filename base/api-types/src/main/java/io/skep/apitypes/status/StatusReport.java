package io.skep.apitypes.status;

import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.finding.StatusEntry;
import io.skep.apitypes.json.OmitEmpty;
import io.skep.apitypes.volume.DataOperation;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What needs attention.
 *
 * @param healthy whether there are no findings
 * @param node the name of the node that responds
 * @param catchingUp true from a manager's start until it has a leader's state. Other listings wait for a leader then
 * @param notices up to 100 findings with the severity "notice", such as mounts that are not backed up. They do not
 *     change {@code Healthy}
 * @param quorum only from managers
 * @param nodes only from managers that have caught up
 * @param services only from managers that have caught up
 * @param findings the 100 most important warnings and critical findings
 * @param more the number of others
 * @param operations the operations on data that run or wait. They do not change {@code Healthy}
 * @param apps whether each app would survive the loss of a node. That does not change {@code Healthy}
 * @param acknowledged up to 100 acknowledged findings and notices. They are in no other list, and do not change
 *     {@code Healthy}
 * @param projects absent unless the caller sees one
 * @param appStates absent unless the caller sees an app, and this manager has a quorum
 */
public record StatusReport(
        boolean healthy,
        String node,
        @OmitEmpty boolean catchingUp,
        @OmitEmpty List<StatusEntry> notices,
        @Nullable Quorum quorum,
        @Nullable NodeCounts nodes,
        @Nullable ServiceCounts services,
        List<StatusEntry> findings,
        int more,
        @OmitEmpty List<DataOperation> operations,
        @OmitEmpty List<AppVerdict> apps,
        @OmitEmpty List<StatusEntry> acknowledged,
        @Nullable ProjectCounts projects,
        @Nullable AppCounts appStates) {

    /**
     * The number of apps in each state, of those whose services the caller all sees.
     *
     * @param answering those that pass their checks
     * @param unchecked those that run, but are not checked
     * @param starting those that are starting
     * @param stopped those that are stopped
     * @param failing those that have an incident
     * @param recovering those of the failing ones that run again, but not for long enough
     */
    public record AppCounts(
            long answering, long unchecked, long starting, long stopped, long failing, long recovering) {}
    /**
     * The Raft quorum. The counts are present only if the caller sees all managers.
     *
     * @param available whether this manager has a leader and a quorum
     * @param leader the leader's name; empty without one, or if the caller may not see it
     * @param managers the number of voters
     * @param reachable the number of reachable voters
     * @param required the number that a quorum needs
     */
    public record Quorum(
            boolean available,
            String leader,
            @Nullable Integer managers,
            @Nullable Integer reachable,
            @Nullable Integer required) {}

    /**
     * The nodes that the caller sees.
     *
     * @param total their number
     * @param ready those that are ready, and have no condition that keeps tasks off them
     */
    public record NodeCounts(long total, long ready) {}

    /**
     * The services that the caller sees.
     *
     * @param total their number
     * @param healthy those that are healthy or stopped
     * @param stopped those that were stopped on request
     */
    public record ServiceCounts(
            long total, long healthy, @OmitEmpty long stopped) {}

    /**
     * The projects that the caller sees.
     *
     * @param total their number
     * @param healthy those that are not failing
     * @param stopped those that are stopped
     */
    public record ProjectCounts(
            long total, long healthy, @OmitEmpty long stopped) {}
}
