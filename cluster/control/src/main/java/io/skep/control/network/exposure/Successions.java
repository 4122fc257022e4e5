package io.skep.control.network.exposure;

import io.skep.control.network.proxy.FormerServices;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.FormerService;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Compares a service with those whose place it takes, so that a restriction outlasts a removal and a rename. */
public final class Successions {
    private Successions() {}

    /**
     * Updates {@link FormerServices} after a command has stored a service.
     *
     * @param before null for a new service
     */
    public static void record(Transaction transaction, @Nullable Service before, Service after) {
        ClusterState state = transaction.state();
        FormerServices.changed(
                transaction,
                before == null ? ServiceSpec.getDefaultInstance() : before.getSpec(),
                after.getSpec(),
                earlier -> !between(state, earlier, after.getSpec()).isEmpty());
    }

    /** Returns false if a spec takes the place of none that was restricted. */
    static boolean concern(ClusterState state, ServiceSpec spec) {
        return predecessors(state, spec).findAny().isPresent();
    }

    private static Stream<ServiceSpec> predecessors(ClusterState state, ServiceSpec spec) {
        Stream<ServiceSpec> former = FormerServices.of(state, spec).stream()
                .map(FormerService::getSpec)
                .filter(earlier -> FormerServices.succeeds(spec, earlier));
        if (spec.getTask().getContainer().getMountsCount() == 0
                || state.services().byName(spec.getAnnotations().getName()) != null) {
            return former;
        }
        // Without pruning, a renamed service runs beside its former self.
        return Stream.concat(
                former,
                state.services().values().stream()
                        .map(Service::getSpec)
                        .filter(other ->
                                ExposureDiff.isRestrictable(other) && FormerServices.servesSameData(spec, other)));
    }

    /**
     * Returns what a changed service opens of its predecessors, beyond what it did before.
     *
     * @param removed the services that the same change removes
     */
    static List<Widening> of(ClusterState state, List<ServiceSpec> removed, @Nullable Service was, Service now) {
        ServiceSpec spec = now.getSpec();
        List<Widening> found = new ArrayList<>();
        for (ServiceSpec earlier : Stream.concat(
                        predecessors(state, spec),
                        removed.stream().filter(each -> was == null && FormerServices.succeeds(spec, each)))
                .toList()) {
            List<String> known = was == null
                    ? List.of()
                    : between(state, earlier, was.getSpec()).stream()
                            .map(Widening::text)
                            .toList();
            between(state, earlier, spec).stream()
                    .filter(widening -> !known.contains(widening.text()))
                    .forEach(found::add);
        }
        return found;
    }

    private static List<Widening> between(ClusterState state, ServiceSpec earlier, ServiceSpec spec) {
        ServiceSpec.Builder renamed = earlier.toBuilder();
        renamed.getAnnotationsBuilder().setName(spec.getAnnotations().getName());
        return Widening.between(alone(state, renamed.build()), alone(state, spec));
    }

    private static Exposure alone(ClusterState state, ServiceSpec spec) {
        return new Exposure(
                state,
                ExposureDiff.asIfOn(RouteTable.settings(state)).toBuilder()
                        .clearExternalRoutes()
                        .clearDashboardHost()
                        .build(),
                List.of(Service.newBuilder().setSpec(spec).build()),
                List.of());
    }
}
