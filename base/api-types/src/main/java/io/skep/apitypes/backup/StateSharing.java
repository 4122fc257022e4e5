package io.skep.apitypes.backup;

import com.google.protobuf.ByteString;
import java.util.List;

/**
 * The nodes that keep an encrypted copy of the cluster state while they are workers.
 *
 * @param nodeIds their IDs
 */
public record StateSharing(List<String> nodeIds) {
    /**
     * Nodes and their key.
     *
     * @param nodes their names or IDs
     * @param recipient the age public key to encrypt the state to
     * @param lockedIdentity the identity file of that key, as an age file with a passphrase
     */
    public record Request(List<String> nodes, String recipient, ByteString lockedIdentity) {}

    /**
     * A worker's copy.
     *
     * @param lockedIdentity as in the request
     * @param content a backup of the cluster state, as an age file that this identity opens
     */
    public record Copy(ByteString lockedIdentity, ByteString content) {}
}
