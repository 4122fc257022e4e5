package io.skep.backup.file.age;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.List;

/** An X25519 recipient, written {@code age1…}. */
public final class AgePublicKey implements AgeRecipient {
    static final String TYPE = "X25519";

    private static final String PREFIX = "age";

    private final byte[] point;

    AgePublicKey(byte[] point) {
        this.point = point;
    }

    /** Parses the text form. The error omits the text, which may be a private key given by mistake. */
    public static AgePublicKey parse(String text) throws IOException {
        byte[] point = Bech32.decode(PREFIX, text.strip());
        if (point == null || point.length != AgePrimitives.KEY_BYTES) {
            throw new IOException("invalid recipient: expected an age public key (age1..., 62 characters), as printed"
                    + " by age-keygen; SSH and plugin recipients are not supported");
        }
        return new AgePublicKey(point);
    }

    @Override
    public AgeStanza wrap(byte[] fileKey) throws IOException {
        AgePrivateKey ephemeral = AgePrivateKey.generate();
        byte[] share = ephemeral.publicKey().point;
        byte[] key = wrappingKey(ephemeral.agree(point), share);
        return new AgeStanza(
                List.of(TYPE, AgeStanza.encode(share)),
                ByteString.copyFrom(AgePrimitives.seal(key, new byte[AgePrimitives.NONCE_BYTES], fileKey)));
    }

    byte[] wrappingKey(byte[] sharedSecret, byte[] share) {
        return AgePrimitives.derive(sharedSecret, AgePrimitives.concat(share, point), "age-encryption.org/v1/X25519");
    }

    public String text() {
        return Bech32.encode(PREFIX, point);
    }
}
