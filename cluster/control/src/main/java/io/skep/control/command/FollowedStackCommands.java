package io.skep.control.command;

import io.skep.control.deployment.follow.FollowTransitions;
import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.model.Lookups;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.UpdateFollowedStacks;
import java.time.Instant;

/** Handles the commands of deployment from git. */
public final class FollowedStackCommands {
    private FollowedStackCommands() {}

    public static CommandResult execute(Transaction transaction, Instant now, Command command) {
        UpdateFollowedStacks change = command.getUpdateFollowedStacks();
        String name = change.getStack();
        CommandResult.Builder result = CommandResult.newBuilder();
        switch (change.getChangeCase()) {
            case FOLLOW ->
                result.setId(FollowTransitions.follow(
                        transaction, now, name, change.getFollow(), command.hasCaller() ? command.getCaller() : null));
            case UNFOLLOW ->
                transaction.remove(
                        Kind.FOLLOWED_STACK,
                        FollowedStacks.require(transaction.state(), name).getId());
            case SYNC -> {
                FollowTransitions.sync(transaction, name, change.getSync().getForce());
                if (change.getSync().getResume()) {
                    FollowTransitions.resume(transaction, name);
                }
            }
            case REPORT ->
                result.setId(Long.toString(FollowTransitions.report(transaction, now, name, change.getReport())));
            case CREATE_AGE_IDENTITY -> {
                Cluster cluster = Lookups.requireCluster(transaction.state());
                if (cluster.getAgeIdentity().isEmpty()) {
                    transaction.put(
                            Kind.CLUSTER,
                            cluster.toBuilder()
                                    .setAgeIdentity(change.getCreateAgeIdentity())
                                    .build());
                }
            }
            case CHANGE_NOT_SET -> throw Lookups.invalidArgument();
        }
        return result.build();
    }
}
