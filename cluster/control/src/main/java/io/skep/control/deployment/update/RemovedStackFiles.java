package io.skep.control.deployment.update;

import io.skep.control.access.CallerPermissions;
import io.skep.control.access.login.DashboardLogins;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AccessRule;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackSource;
import io.skep.wire.StackUpdate;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The last files of removed stacks. They stay as long as the stack's data, which is of little use without its
 * passwords. Whoever gets the stack's name later does not get them.
 */
public final class RemovedStackFiles {
    private RemovedStackFiles() {}

    /** Returns the files of the stacks that have not been deployed again, by name. */
    public static List<StackSource> all(ClusterState state) {
        Set<String> deployed =
                state.services().values().stream().map(StackUpdates::stackOf).collect(Collectors.toSet());
        return state.table(Kind.STACK_SOURCE).values().stream()
                .filter(source -> source.hasRemoval() && !deployed.contains(source.getStack()))
                .sorted(Comparator.comparing(StackSource::getStack))
                .toList();
    }

    /**
     * Chooses the files that a stack without services keeps, and returns their ID; empty for none.
     *
     * @param current those of its last deployment
     */
    static String keep(
            Transaction transaction, StackHistory history, List<StackSource> sources, @Nullable StackSource current) {
        ClusterState state = transaction.state();
        StackSource kept = current != null
                ? current
                : sources.stream().filter(StackSource::hasRemoval).findFirst().orElse(null);
        if (kept == null || !hasData(state, kept.getStack())) {
            return "";
        }
        if (!kept.hasRemoval()) {
            transaction.put(
                    Kind.STACK_SOURCE,
                    kept.toBuilder()
                            .setRemoval(StackSource.Removal.newBuilder()
                                    .addAllReaders(operators(state, kept.getStack()))
                                    .addAllSpecs(lastSpecs(history)))
                            .build());
        }
        return kept.getId();
    }

    /** The entry that has removed a service holds its last spec. */
    private static Collection<ServiceSpec> lastSpecs(StackHistory history) {
        Map<String, ServiceSpec> specs = new TreeMap<>();
        for (StackUpdate entry : history.entries()) {
            // That of a very large stack has no specs, and an older one must not stand in.
            entry.getServicesList().forEach(specs::remove);
            entry.getPreviousList()
                    .forEach(service -> specs.put(DisplayFormat.serviceName(service), service.getSpec()));
        }
        return specs.values();
    }

    private static boolean hasData(ClusterState state, String stack) {
        return state.volumes().values().stream()
                        .anyMatch(volume -> volume.getStack().equals(stack)
                                && !volume.getReplication().getRemoving())
                || state.dataRecords().values().stream()
                        .flatMap(data -> data.getUsesList().stream())
                        .anyMatch(use -> use.getStack().equals(stack));
    }

    private static List<String> operators(ClusterState state, String stack) {
        return Stream.concat(
                        CallerPermissions.access(state).getRulesList().stream(),
                        state.table(Kind.DASHBOARD_LOGIN).values().stream()
                                .map(login -> DashboardLogins.caller(login).getLoginRule()))
                .filter(rule -> CallerPermissions.operates(rule, stack))
                .map(AccessRule::getSubject)
                .distinct()
                .sorted()
                .toList();
    }
}
