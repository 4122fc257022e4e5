package io.skep.backup.file.age;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.bouncycastle.crypto.generators.SCrypt;
import org.jspecify.annotations.Nullable;

/** A passphrase, stretched with scrypt. It must be the only recipient of a file. */
public final class AgePassphrase implements AgeRecipient, AgeIdentity {
    /** The work factor of the age command. It takes 256 MiB. */
    public static final int WORK_FACTOR_DEFAULT = 18;

    static final String TYPE = "scrypt";

    private static final byte[] LABEL = "age-encryption.org/v1/scrypt".getBytes(StandardCharsets.US_ASCII);
    private static final int SALT_BYTES = 16;
    private static final int WORK_FACTOR_MAX = 22;
    private static final int BLOCK_SIZE = 8;

    private final byte[] passphrase;
    private final int workFactor;

    /**
     * Wraps a passphrase.
     *
     * @param workFactor for encryption, the base 2 logarithm of the KiB of memory that each guess takes
     */
    public AgePassphrase(String passphrase, int workFactor) {
        this.passphrase = passphrase.getBytes(StandardCharsets.UTF_8);
        this.workFactor = workFactor;
    }

    @Override
    public AgeStanza wrap(byte[] fileKey) throws IOException {
        byte[] salt = AgePrimitives.random(SALT_BYTES);
        return new AgeStanza(
                List.of(TYPE, AgeStanza.encode(salt), Integer.toString(workFactor)),
                ByteString.copyFrom(
                        AgePrimitives.seal(stretch(salt, workFactor), new byte[AgePrimitives.NONCE_BYTES], fileKey)));
    }

    @Override
    public byte @Nullable [] unwrap(AgeStanza stanza) throws IOException {
        if (!stanza.hasType(TYPE)) {
            return null;
        }
        List<String> arguments = stanza.arguments();
        if (arguments.size() != 3 || !arguments.get(2).matches("[1-9][0-9]?")) {
            throw AgeStanza.damaged();
        }
        byte[] salt = AgeStanza.decode(arguments.get(1));
        if (salt.length != SALT_BYTES) {
            throw AgeStanza.damaged();
        }
        return AgePrimitives.open(
                stretch(salt, Integer.parseInt(arguments.get(2))),
                new byte[AgePrimitives.NONCE_BYTES],
                stanza.body().toByteArray());
    }

    private byte[] stretch(byte[] salt, int factor) throws IOException {
        if (factor > WORK_FACTOR_MAX) {
            throw new IOException("the scrypt work factor " + factor + " exceeds the limit of " + WORK_FACTOR_MAX);
        }
        // Heap exhaustion terminates the process, and only two thirds of the heap can hold long-lived objects.
        long heapMegabytes = (1L << factor) * 7 / 4 / 1024;
        if (heapMegabytes > Runtime.getRuntime().maxMemory() >> 20) {
            throw new IOException("the passphrase's scrypt work factor " + factor + " needs more memory; set"
                    + " SKEP_HEAP_MEGABYTES=" + (1L << factor) / 512);
        }
        return SCrypt.generate(
                passphrase, AgePrimitives.concat(LABEL, salt), 1 << factor, BLOCK_SIZE, 1, AgePrimitives.KEY_BYTES);
    }
}
