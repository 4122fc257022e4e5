package io.skep.control.deployment.update;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.model.DeploymentPolicies;
import io.skep.control.model.IdSource;
import io.skep.control.model.LiveCopies;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Annotations;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Direct;
import io.skep.wire.StackUpdate.Phase;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Adds the commands that create, update or remove a stack's services to its history, as plain deployments that have
 * already finished.
 *
 * <p>{@code docker stack deploy} sends one command for each service, so a caller's changes to different services form
 * one entry for as long as they follow each other closely.
 */
public final class DirectChanges {
    private static final Duration GAP_MAX = Duration.ofSeconds(5);

    /** Each write logs all specs of the stack, so an entry with this many services is written once per period. */
    private static final int PROMPT_SERVICES_MAX = 10;

    static final Duration WRITE_PERIOD = Duration.ofSeconds(1);

    private final IdSource ids;

    public DirectChanges(IdSource ids) {
        this.ids = ids;
    }

    /** Records a command that has just been executed. Takes constant time unless it has changed a stack. */
    public void record(
            Transaction transaction, Instant now, ClusterState before, Command command, CommandResult result) {
        String id = switch (command.getKindCase()) {
            case CREATE_SERVICE, UPDATE_SERVICE -> result.getService().getId();
            case REMOVE_SERVICE -> command.getRemoveService().getServiceId();
            default -> null;
        };
        if (id == null) {
            return;
        }
        Service earlier = before.services().get(id);
        ServiceSpec old = spec(earlier);
        ServiceSpec next = spec(transaction.state().services().get(id));
        // A new label moves a service from one stack to another.
        for (String stack : new TreeSet<>(List.of(stack(old), stack(next)))) {
            if (!stack.isEmpty() && !old.equals(next)) {
                StackUpdate.Builder change = StackUpdate.newBuilder()
                        .setStack(stack)
                        .setDirect(scalesOrRestarts(old, next) ? Direct.EDIT : kind(next))
                        .addServices((next.hasAnnotations() ? next : old)
                                .getAnnotations()
                                .getName());
                if (earlier != null && BrokenVersions.isFailing(before, now, earlier)) {
                    change.addUnhealthyBefore(change.getServices(0));
                }
                record(transaction, now, before, command.hasCaller() ? change.setCaller(command.getCaller()) : change);
            }
        }
    }

    private static boolean scalesOrRestarts(ServiceSpec old, ServiceSpec next) {
        return (old.hasTask() && next.getTask().getForceUpdate() > old.getTask().getForceUpdate())
                || old.toBuilder().setReplicated(next.getReplicated()).build().equals(next);
    }

    /** Every client that deploys Compose files sets the first label. Those that submit deployments set the second. */
    private static Direct kind(ServiceSpec spec) {
        Annotations service = spec.getAnnotations();
        return service.containsLabels(StackLabels.IMAGE) && !service.containsLabels(SkepLabel.COMPOSE.key())
                ? Direct.DEPLOYMENT
                : Direct.EDIT;
    }

    private void record(Transaction transaction, Instant now, ClusterState before, StackUpdate.Builder change) {
        StackHistory history = new StackHistory(transaction.state(), change.getStack());
        StackUpdate last = history.latest();
        if (continues(last, change, before, now)) {
            Direct kind = last.getDirect() == Direct.DEPLOYMENT ? Direct.DEPLOYMENT : change.getDirect();
            if (!mayLag(last) || kind != last.getDirect() || age(last, now).compareTo(WRITE_PERIOD) >= 0) {
                transaction.put(
                        Kind.STACK_UPDATE,
                        summarized(
                                transaction.state(),
                                last.toBuilder()
                                        .addAllUnhealthyBefore(change.getUnhealthyBeforeList())
                                        .setDirect(kind)
                                        .setFinishedAt(ProtoTimes.timestamp(now))));
            }
            return;
        }
        complete(transaction, before, last);
        change.setId(ids.nextId())
                .setNumber(last.getNumber() + 1)
                .setReplaces(history.current())
                .setPhase(Phase.SUCCEEDED)
                .setSince(ProtoTimes.timestamp(now))
                .setFinishedAt(ProtoTimes.timestamp(now))
                .addAllPrevious(UpdateRecords.snapshot(before, change.getStack()))
                .getRequestBuilder()
                .setPlain(true);
        StackSources.inherit(transaction.state(), history, change);
        DeploymentPolicies.inherit(history.entries(), change);
        StackUpdate entry = summarized(transaction.state(), change.setFirst(change.getPreviousCount() == 0));
        // A deployment has old and new specs. The entry of a larger stack has none to return to.
        int bytesMax = (UpdateRecords.mebibytesMax(before, true) << 20) / 2;
        transaction.put(
                Kind.STACK_UPDATE,
                entry.getSerializedSize() > bytesMax
                        ? entry.toBuilder().clearPrevious().build()
                        : entry);
    }

    private static boolean continues(StackUpdate last, StackUpdate.Builder change, ClusterState before, Instant now) {
        String name = change.getServices(0);
        return isExtensible(last)
                && last.getCaller().equals(change.getCaller())
                && age(last, now).compareTo(GAP_MAX) < 0
                && spec(UpdateRecords.byName(last.getPreviousList()).get(name))
                        .equals(spec(before.services().byName(name)));
    }

    private static boolean isExtensible(StackUpdate entry) {
        return StackUpdates.isDirect(entry)
                && !LiveCopies.isForRun(entry)
                && (entry.getFirst() || entry.getPreviousCount() > 0);
    }

    /** Returns whether an entry may not list its last changes yet. */
    static boolean mayLag(StackUpdate entry) {
        return isExtensible(entry) && entry.getServicesCount() >= PROMPT_SERVICES_MAX;
    }

    /** Makes the latest entry of a stack list all changes up to a state. */
    static void complete(Transaction transaction, ClusterState state, StackUpdate latest) {
        StackUpdate whole = mayLag(latest) ? summarized(state, latest.toBuilder()) : latest;
        if (whole.getServicesCount() > latest.getServicesCount()) {
            transaction.put(Kind.STACK_UPDATE, whole);
        }
    }

    private static StackUpdate summarized(ClusterState state, StackUpdate.Builder entry) {
        Map<String, Service> previous = UpdateRecords.byName(entry.getPreviousList());
        Map<String, Service> present = UpdateRecords.byName(StackUpdates.services(state, entry.getStack()));
        Set<String> names = new TreeSet<>(previous.keySet());
        names.addAll(present.keySet());
        names.removeIf(name -> spec(previous.get(name)).equals(spec(present.get(name))));
        entry.clearServices().addAllServices(names).clearApplied().addAllApplied(names);
        return UpdateChanges.record(state, previous::get, present::get, entry).build();
    }

    private static Duration age(StackUpdate entry, Instant now) {
        return Duration.between(ProtoTimes.instant(entry.getFinishedAt()), now).abs();
    }

    private static ServiceSpec spec(@Nullable Service service) {
        return service == null ? ServiceSpec.getDefaultInstance() : service.getSpec();
    }

    private static String stack(ServiceSpec spec) {
        return spec.getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, "");
    }
}
