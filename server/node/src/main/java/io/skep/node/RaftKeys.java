package io.skep.node;

import com.google.protobuf.ByteString;
import io.skep.agent.ca.LiveCredentials;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.raft.KeyRing;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The data encryption keys of a manager's Raft log. They are stored as secrets in the node's key file, so autolock
 * encrypts them too. Two keys exist only while the log is being re-encrypted.
 */
final class RaftKeys implements KeyRing {
    static final String CURRENT = "raft-dek";
    static final String PREVIOUS = "raft-dek-previous";

    private static final int ID_BYTES = 8;

    private final LiveCredentials credentials;

    /** Creates a key ring from credentials, which must contain the current key. */
    RaftKeys(LiveCredentials credentials) {
        this.credentials = credentials;
    }

    /** Returns the credentials with a new current key. The previous key is kept to decrypt the existing log. */
    static NodeCredentials withNewKey(NodeCredentials credentials, RandomGenerator random) {
        byte[] secret = new byte[KEY_BYTES];
        random.nextBytes(secret);
        ByteString before = credentials.secrets().get(CURRENT);
        NodeCredentials next = before == null ? credentials : credentials.withSecret(PREVIOUS, before);
        return next.withSecret(CURRENT, ByteString.copyFrom(secret));
    }

    static NodeCredentials withoutPreviousKey(NodeCredentials credentials) {
        return credentials.withoutSecrets(Set.of(PREVIOUS));
    }

    static NodeCredentials withoutKeys(NodeCredentials credentials) {
        return credentials.withoutSecrets(Set.of(CURRENT, PREVIOUS));
    }

    @Override
    public DataKey current() {
        ByteString secret = credentials.current().secrets().get(CURRENT);
        if (secret == null) {
            throw new IllegalStateException("the manager's credentials have no Raft encryption key");
        }
        return key(secret);
    }

    @Override
    public @Nullable DataKey find(String id) {
        for (String name : List.of(CURRENT, PREVIOUS)) {
            ByteString secret = credentials.current().secrets().get(name);
            if (secret != null) {
                DataKey key = key(secret);
                if (key.id().equals(id)) {
                    return key;
                }
            }
        }
        return null;
    }

    /** Derives the ID from the key, so that different keys never share an ID. */
    private static DataKey key(ByteString secret) {
        try {
            byte[] digest = MessageDigest.getInstance("SHA-256").digest(secret.toByteArray());
            return new DataKey(HexFormat.of().formatHex(digest, 0, ID_BYTES), secret);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("SHA-256 is not available in this JDK", e);
        }
    }
}
