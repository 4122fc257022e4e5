package io.skep.control.cluster;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.JoinToken;
import io.skep.certs.swarm.TrustRoot;
import io.skep.certs.swarm.UnlockKey;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.IdSource;
import java.nio.ByteBuffer;
import java.util.random.RandomGenerator;

/** Generates join tokens and autolock keys from an {@link IdSource}, so that a seeded run is repeatable. */
public final class ClusterKeys {
    private ClusterKeys() {}

    public static String newJoinToken(IdSource ids, ByteString rootPem) {
        try {
            return JoinToken.generate(TrustRoot.parse(rootPem), random(ids)).text();
        } catch (CredentialException e) {
            throw new CommandException(Code.FAILED_PRECONDITION, "failed to generate a join token: " + e.getMessage());
        }
    }

    public static ByteString newUnlockKey(IdSource ids) {
        return UnlockKey.generate(random(ids)).bytes();
    }

    private static RandomGenerator random(IdSource ids) {
        return () -> ByteBuffer.wrap(ids.randomBytes(Long.BYTES)).getLong();
    }
}
