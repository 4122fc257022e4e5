package io.skep.control.network.proxy;

import io.skep.common.image.ReferenceGrammar;
import io.skep.common.label.StackLabels;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Annotations;
import io.skep.wire.Cluster;
import io.skep.wire.ContainerSpec;
import io.skep.wire.FormerService;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Remembers the names and ports that a service has lost, so that their restrictions apply to whatever takes its place.
 * Beyond {@value #ENTRIES_MAX} entries, the oldest is dropped.
 */
public final class FormerServices {
    private static final int ENTRIES_MAX = 500;

    private FormerServices() {}

    /** Returns those of the stack that a spec belongs to. */
    public static List<FormerService> of(ClusterState state, ServiceSpec spec) {
        return all(state).stream()
                .filter(former -> stackOf(former.getSpec()).equals(stackOf(spec)))
                .toList();
    }

    private static List<FormerService> all(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? List.of() : cluster.getFormerServicesList();
    }

    private static String stackOf(ServiceSpec spec) {
        return StackUpdates.stackOf(spec.getAnnotations());
    }

    /** Returns whether a spec is of the same service as an earlier one, maybe under another name. */
    public static boolean succeeds(ServiceSpec spec, ServiceSpec earlier) {
        return stackOf(spec).equals(stackOf(earlier))
                && (spec.getAnnotations()
                                .getName()
                                .equals(earlier.getAnnotations().getName())
                        || !Collections.disjoint(ProxyRules.hosts(spec), ProxyRules.hosts(earlier))
                        || (repository(spec).equals(repository(earlier))
                                && sources(spec).isEmpty()
                                && sources(earlier).isEmpty())
                        || servesSameData(spec, earlier));
    }

    /** Returns whether two services of a stack run the same program on the same data. */
    public static boolean servesSameData(ServiceSpec spec, ServiceSpec other) {
        return stackOf(spec).equals(stackOf(other))
                && repository(spec).equals(repository(other))
                && !Collections.disjoint(sources(spec), sources(other));
    }

    static String repository(ServiceSpec spec) {
        return repository(spec.getTask().getContainer().getImage());
    }

    /** Leaves out the registry, which a mirror or the cluster's own may replace. */
    static String repository(String image) {
        return ReferenceGrammar.split(image).path().replaceFirst("^library/", "");
    }

    /** Returns what a service writes to. Many mount the same file to read it, such as {@code /etc/localtime}. */
    private static List<String> sources(ServiceSpec spec) {
        return spec.getTask().getContainer().getMountsList().stream()
                .filter(mount -> !mount.getReadonly() && !mount.getSource().isEmpty())
                .map(Mount::getSource)
                .toList();
    }

    /** Records a service that is being removed. */
    public static void removed(Transaction transaction, ServiceSpec spec) {
        if (!addresses(spec).isEmpty()) {
            List<FormerService> entries = new ArrayList<>(all(transaction.state()));
            entries.add(FormerService.newBuilder()
                    .setSpec(reduced(spec))
                    .setRemoved(true)
                    .build());
            store(transaction, entries);
        }
    }

    /**
     * Records what an update drops, and forgets the entries that the new spec replaces.
     *
     * @param before the default instance for a new service
     * @param isGivenUp whether the new spec admits more clients than an earlier one, which somebody has confirmed
     */
    public static void changed(
            Transaction transaction, ServiceSpec before, ServiceSpec after, Predicate<ServiceSpec> isGivenUp) {
        List<FormerService> entries = new ArrayList<>(all(transaction.state()));
        if (!addresses(before).isEmpty()) {
            entries.add(FormerService.newBuilder().setSpec(reduced(before)).build());
        }
        entries.removeIf(former -> succeeds(after, former.getSpec())
                && (addresses(after).containsAll(addresses(former.getSpec())) || isGivenUp.test(former.getSpec())));
        store(transaction, entries);
    }

    /** Returns the ways in that can be restricted. */
    private static List<String> addresses(ServiceSpec spec) {
        return Stream.concat(
                        ProxyRules.of(spec).stream()
                                .flatMap(rule -> rule.getHostsList().stream().map(host -> host + rule.getPath())),
                        BoundPorts.of(spec.getTask()).stream().map(BoundPorts::hostSide))
                .toList();
    }

    private static void store(Transaction transaction, List<FormerService> entries) {
        List<FormerService> kept = entries.reversed().stream()
                .distinct()
                .limit(ENTRIES_MAX)
                .toList()
                .reversed();
        if (!kept.equals(all(transaction.state()))) {
            transaction.put(
                    Kind.CLUSTER,
                    Lookups.requireCluster(transaction.state()).toBuilder()
                            .clearFormerServices()
                            .addAllFormerServices(kept)
                            .build());
        }
    }

    private static ServiceSpec reduced(ServiceSpec spec) {
        ServiceSpec.Builder reduced = ServiceSpec.newBuilder().setEndpoint(spec.getEndpoint());
        if (spec.hasProxy()) {
            reduced.setProxy(spec.getProxy());
        }
        Annotations.Builder annotations =
                reduced.getAnnotationsBuilder().setName(spec.getAnnotations().getName());
        Optional.ofNullable(spec.getAnnotations().getLabelsMap().get(StackLabels.NAMESPACE))
                .ifPresent(stack -> annotations.putLabels(StackLabels.NAMESPACE, stack));
        ContainerSpec.Builder container = reduced.getTaskBuilder()
                .setProxyPort(spec.getTask().getProxyPort())
                .addAllNetworks(Lookups.networksOf(spec))
                .getContainerBuilder()
                .setImage(repository(spec));
        container.getHostOptionsBuilder().addAllBoundPorts(BoundPorts.of(spec.getTask()));
        sources(spec).forEach(source -> container.addMountsBuilder().setSource(source));
        return reduced.build();
    }
}
