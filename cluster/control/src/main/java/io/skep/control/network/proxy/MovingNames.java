package io.skep.control.network.proxy;

import io.skep.control.model.StackUpdates;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ProxySpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.Set;

/** Lets a deployment, and its dry run, give a service a name that a later service of its stack still has. */
public final class MovingNames {
    private MovingNames() {}

    /**
     * Removes the routes of those pending services that are in a spec's way.
     *
     * @param scratch a transaction that is never proposed
     * @return these services as they were
     */
    public static List<Service> release(Transaction scratch, ServiceSpec spec, Set<String> pending) {
        ProxySpec wanted = ProxyLabels.parseIfValid(spec);
        if (wanted.getHostsCount() == 0) {
            return List.of();
        }
        List<Service> holders =
                StackUpdates.services(scratch.state(), StackUpdates.stackOf(spec.getAnnotations())).stream()
                        .filter(service -> pending.contains(DisplayFormat.serviceName(service))
                                && ProxyRules.collide(service.getSpec().getProxy(), wanted))
                        .toList();
        holders.forEach(holder -> scratch.put(
                Kind.SERVICE,
                holder.toBuilder()
                        .setSpec(holder.getSpec().toBuilder().clearProxy())
                        .build()));
        return holders;
    }
}
