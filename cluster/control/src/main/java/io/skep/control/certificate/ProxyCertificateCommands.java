package io.skep.control.certificate;

import io.skep.control.model.Lookups;
import io.skep.store.Transaction;
import io.skep.wire.CommandResult;
import io.skep.wire.UpdateProxyCertificates;
import java.time.Instant;

/** Handles the command {@link UpdateProxyCertificates}. */
public final class ProxyCertificateCommands {
    private ProxyCertificateCommands() {}

    public static CommandResult update(Transaction transaction, Instant now, UpdateProxyCertificates change) {
        throw Lookups.invalidArgument();
    }
}
