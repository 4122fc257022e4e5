package io.skep.control.deployment.update;

import io.skep.common.StackRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.StackUpdates;
import io.skep.control.service.rotation.DataKind;
import io.skep.control.service.rotation.DataVersion;
import io.skep.control.service.rotation.SpecVersions;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Command;
import io.skep.wire.Config;
import io.skep.wire.RotateData;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StartStackUpdate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Settles the networks, secrets and configs of a deployment that has finished, with its caller's permissions. */
final class StackObjects {
    private final UnlockedCommands commands;

    StackObjects(UnlockedCommands commands) {
        this.commands = commands;
    }

    /** @param last the record before it finished, which still has its specs */
    void settle(Transaction transaction, Instant now, StackUpdate last, StackUpdate finished) {
        StartStackUpdate.Objects objects = finished.getRequest().getObjects();
        boolean undone = finished.getPhase() == StackUpdate.Phase.ROLLED_BACK
                || finished.getPhase() == StackUpdate.Phase.ABORTED;
        for (String id : undone ? objects.getCreatedIdsList() : recordIds(transaction.state(), finished.getStack())) {
            remove(transaction, now, finished, id);
        }
        if (finished.getPhase() == StackUpdate.Phase.SUCCEEDED) {
            List<String> notes = share(transaction, now, last);
            if (!notes.isEmpty()) {
                transaction.put(
                        Kind.STACK_UPDATE,
                        finished.toBuilder().addAllNotes(notes).build());
            }
        }
    }

    /** A stored rollback record describes a deployment that is no longer the last. */
    private static List<String> recordIds(ClusterState state, String stack) {
        return state.configs().values().stream()
                .filter(config ->
                        StackRecords.isRecord(config.getSpec().getAnnotations().getName())
                                && StackUpdates.stackOf(config.getSpec().getAnnotations())
                                        .equals(stack))
                .map(Config::getId)
                .toList();
    }

    private void remove(Transaction transaction, Instant now, StackUpdate update, String id) {
        Command.Builder command = StackSpecs.asCaller(update);
        if (transaction.state().networks().get(id) != null) {
            command.getRemoveNetworkBuilder().setNetworkId(id);
        } else if (transaction.state().secrets().get(id) != null) {
            command.getRemoveSecretBuilder().setSecretId(id);
        } else {
            command.getRemoveConfigBuilder().setConfigId(id);
        }
        try {
            execute(transaction, now, command.build());
        } catch (CommandException _) {
            // It is gone already, or something still uses it.
        }
    }

    /** Gives other stacks the new versions of this stack's secrets and configs, which are now known to work. */
    private List<String> share(Transaction transaction, Instant now, StackUpdate update) {
        ClusterState state = transaction.state();
        List<String> notes = new ArrayList<>();
        List<DataVersion> versions = StackUpdates.services(state, update.getStack()).stream()
                .flatMap(service -> SpecVersions.of(state, service.getSpec()))
                .filter(version -> version.isCurrent()
                        && StackUpdates.stackOf(version.annotations()).equals(update.getStack())
                        && update.getPreviousList().stream()
                                .noneMatch(previous ->
                                        version.isUsedBy(previous.getSpec().getTask())))
                .distinct()
                .toList();
        for (DataVersion version : versions) {
            List<Service> outdated = version.services(transaction.state()).stream()
                    .filter(service -> !version.isUsedBy(service.getSpec().getTask()))
                    .toList();
            if (outdated.isEmpty()) {
                continue;
            }
            RotateData.Builder rotation = version.kind() == DataKind.SECRET
                    ? RotateData.newBuilder().setSecretId(version.id())
                    : RotateData.newBuilder().setConfigId(version.id());
            try {
                execute(
                        transaction,
                        now,
                        StackSpecs.asCaller(update)
                                .setRotateData(rotation.setRestore(true).setUpdateServices(true))
                                .build());
                outdated.forEach(service -> notes.add("Service " + DisplayFormat.serviceName(service) + " also uses "
                        + version.name() + ", and gets that version too"));
            } catch (CommandException e) {
                notes.add("WARNING: other services keep an earlier version of " + version + ": " + e.text());
            }
        }
        return notes;
    }

    private void execute(Transaction transaction, Instant now, Command command) {
        Transaction.Savepoint start = transaction.savepoint();
        try {
            StackLock.admit(transaction, now, command);
            commands.execute(transaction, now, command);
        } catch (CommandException e) {
            transaction.rollBack(start);
            throw e;
        }
    }
}
