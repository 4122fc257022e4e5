package io.skep.control.data.rename;

import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.RenamedVolumes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.VolumeRecord;

/** Removes the record of a renamed volume's old name, without breaking the rollbacks that lead through it. */
final class OldVolumeNames {
    private OldVolumeNames() {}

    /**
     * Writes the new name into the specs that deployments keep, and into still older names. The record stays for a spec
     * that cannot follow, such as one with an anonymous volume, which would otherwise start empty.
     */
    static void forget(Transaction transaction, VolumeRecord old) {
        ClusterState state = transaction.state();
        boolean needed = false;
        for (StackUpdate update : state.stackUpdates().values()) {
            StackUpdate.Builder next = update.toBuilder();
            for (Service.Builder service : next.getPreviousBuilderList()) {
                service.setSpec(RenamedVolumes.follow(state, service.getSpec(), old.getName()::equals));
                needed |= NamedMount.of(service.build(), 1).stream()
                                .anyMatch(mount -> mount.name().equals(old.getName()))
                        && !StackUpdates.services(state, update.getStack()).isEmpty();
            }
            if (!next.build().equals(update)) {
                transaction.put(Kind.STACK_UPDATE, next.build());
            }
        }
        if (!needed) {
            state.volumes().values().stream()
                    .filter(older -> older.getRenamedTo().equals(old.getName()))
                    .forEach(older -> transaction.put(
                            Kind.VOLUME,
                            older.toBuilder().setRenamedTo(old.getRenamedTo()).build()));
            transaction.remove(Kind.VOLUME, old.getName());
        }
    }
}
