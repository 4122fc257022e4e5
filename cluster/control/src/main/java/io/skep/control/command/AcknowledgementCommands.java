package io.skep.control.command;

import io.skep.control.model.CommandException;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.control.model.ProtoTimes;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Acknowledgement;
import io.skep.wire.ChangeAcknowledgements;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Handles the command that adds and removes acknowledgements. It rejects more than {@value #COUNT_MAX}. */
final class AcknowledgementCommands {
    private static final int COUNT_MAX = 500;

    private AcknowledgementCommands() {}

    static CommandResult execute(Transaction transaction, Instant now, Command command) {
        ChangeAcknowledgements change = command.getChangeAcknowledgements();
        Cluster cluster = Lookups.requireCluster(transaction.state());
        List<Acknowledgement> next = new ArrayList<>(cluster.getAcknowledgementsList());
        next.removeAll(Set.copyOf(change.getRemoveList()));
        Set<List<String>> replaced = change.getAddList().stream()
                .map(AcknowledgementCommands::target)
                .collect(Collectors.toSet());
        next.removeIf(each -> replaced.contains(target(each)));
        change.getAddList()
                .forEach(each -> next.add(each.toBuilder()
                        .setUser(command.getCaller().getName())
                        .setCreatedAt(ProtoTimes.timestamp(now))
                        .build()));
        if (next.size() > COUNT_MAX) {
            throw new CommandException(
                    CommandException.Code.FAILED_PRECONDITION,
                    "failed to acknowledge: the cluster keeps at most " + COUNT_MAX
                            + " acknowledgements; remove some with skep status unack");
        }
        if (!next.equals(cluster.getAcknowledgementsList())) {
            transaction.put(
                    Kind.CLUSTER,
                    cluster.toBuilder()
                            .clearAcknowledgements()
                            .addAllAcknowledgements(next)
                            .build());
        }
        return CommandResults.empty();
    }

    private static List<String> target(Acknowledgement each) {
        return List.of(each.getCode(), each.getAllSubjects() ? "*" : each.getSubjectType(), each.getSubjectId());
    }
}
