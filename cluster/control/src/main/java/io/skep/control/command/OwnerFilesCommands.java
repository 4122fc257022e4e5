package io.skep.control.command;

import com.google.protobuf.ByteString;
import io.skep.control.model.CommandException;
import io.skep.control.model.Lookups;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.CommandResult;

/** Handles the command that stores the files for {@code skep cluster connect}. */
final class OwnerFilesCommands {
    private static final int BYTES_MAX = 512 << 10;

    private OwnerFilesCommands() {}

    static CommandResult set(Transaction transaction, ByteString files) {
        if (files.size() > BYTES_MAX) {
            throw new CommandException(
                    CommandException.Code.INVALID_ARGUMENT,
                    "the owner's files exceed the limit of 512 KiB after compression");
        }
        transaction.put(
                Kind.CLUSTER,
                Lookups.requireCluster(transaction.state()).toBuilder()
                        .setOwnerFiles(files)
                        .build());
        return CommandResult.getDefaultInstance();
    }
}
