package io.skep.control.network.exposure;

import io.skep.control.model.CommandException;
import io.skep.control.network.exposure.Entrance.Owner;
import io.skep.control.network.exposure.Entrance.OwnerType;
import io.skep.control.network.proxy.PassedIdentity;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The target of an automatic rollback, which has nobody to ask and therefore never widens access.
 *
 * <p>Each earlier spec is tightened as little as needed. Where labels cannot express that, or another stack would get
 * the requests, a service keeps all its present entrances. One that the rollback would remove then stays, stopped.
 *
 * @param services by name
 * @param notes a line for each restriction that stays
 */
public record KeptRestrictions(Map<String, Service> services, List<String> notes) {
    /** Each round restricts one route of each service. */
    private static final int ROUNDS_MAX = 40;

    /** Takes the services, by name, as they are and as the rollback would leave them. */
    public static KeptRestrictions of(ClusterState state, Map<String, Service> present, Map<String, Service> earlier) {
        Map<String, Service> target = new TreeMap<>(earlier);
        Set<String> names = new TreeSet<>(present.keySet());
        names.addAll(earlier.keySet());
        Set<String> notes = new LinkedHashSet<>();
        for (int round = 0; round < ROUNDS_MAX; round++) {
            ExposureDiff diff = ExposureDiff.ofServices(state, names, present::get, target::get);
            Map<Owner, List<Widening>> byOwner = new LinkedHashMap<>();
            for (Widening widening : diff.widenings()) {
                byOwner.computeIfAbsent(widening.entrance().owner(), _ -> new ArrayList<>())
                        .add(widening);
                notes.add(note(widening));
            }
            if (byOwner.isEmpty()) {
                return new KeptRestrictions(target, ExposureDiff.bounded(notes.stream()));
            }
            Set<String> unsolved = new TreeSet<>();
            byOwner.forEach((owner, widenings) -> {
                if (owner.type() != OwnerType.SERVICE || !tighten(state, diff.after(), present, target, widenings)) {
                    unsolved.add(owner.name());
                    widenings.forEach(
                            widening -> unsolved.add(widening.former().owner().name()));
                }
            });
            unsolved.forEach(name -> keepEntrances(state, present, target, name));
        }
        names.forEach(name -> keepEntrances(state, present, target, name));
        return new KeptRestrictions(target, ExposureDiff.bounded(notes.stream()));
    }

    private static boolean tighten(
            ClusterState state,
            Exposure exposure,
            Map<String, Service> present,
            Map<String, Service> target,
            List<Widening> widenings) {
        String name = widenings.getFirst().entrance().owner().name();
        Service service = target.get(name);
        if (service == null) {
            return false;
        }
        try {
            ServiceSpec spec = RestrictedSpecs.tightened(
                    state,
                    exposure,
                    service.getSpec(),
                    present.getOrDefault(name, Service.getDefaultInstance()).getSpec(),
                    widenings);
            target.put(name, service.toBuilder().setSpec(spec).build());
            return !spec.equals(service.getSpec());
        } catch (CommandException _) {
            return false;
        }
    }

    private static void keepEntrances(
            ClusterState state, Map<String, Service> present, Map<String, Service> target, String name) {
        Service failed = present.getOrDefault(name, Service.getDefaultInstance());
        Service service = target.get(name);
        if (service != null) {
            target.put(
                    name,
                    service.toBuilder()
                            .setSpec(RestrictedSpecs.withEntrancesOf(state, service.getSpec(), failed.getSpec()))
                            .build());
        } else if (failed.getSpec().hasProxy()) {
            target.put(name, failed.toBuilder().setStopped(true).build());
        }
    }

    private static String note(Widening widening) {
        Entrance entrance = widening.entrance();
        if (!widening.admitsMore()) {
            return "the rollback keeps " + entrance.address() + " without the option " + PassedIdentity.OPTION;
        }
        return entrance.isRoute()
                ? "the rollback keeps " + entrance.address() + " restricted to "
                        + widening.allowed().text()
                : "the rollback keeps " + entrance.address() + " of service "
                        + entrance.owner().name() + " closed, because "
                        + widening.former().address() + " is restricted";
    }
}
