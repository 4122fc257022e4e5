package io.skep.provision.recover;

import io.skep.wire.Node;
import java.io.IOException;

/** A new machine that a recovery configures as {@code skep cluster apply} would. */
public interface RecoveryMachine {
    /** Returns the address that the machine would advertise in a new cluster. */
    String address() throws IOException;

    /**
     * Gives the machine the settings and certificates of a lost one, and this computer the cluster's keys.
     *
     * @param ownerFiles from the cluster's state; empty if {@code skep cluster} has never managed it
     * @return the address to advertise
     */
    String configure(byte[] ownerFiles, Node lost, String advertise) throws IOException;

    /** Installs the programs and opens the ports that the restored cluster's settings need. */
    void complete() throws IOException;
}
