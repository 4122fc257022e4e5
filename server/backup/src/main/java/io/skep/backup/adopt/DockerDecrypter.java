package io.skep.backup.adopt;

import com.google.protobuf.ByteString;
import io.skep.wire.DockerEnvelope;
import java.io.IOException;
import java.security.MessageDigest;
import java.util.List;
import org.bouncycastle.crypto.engines.XSalsa20Engine;
import org.bouncycastle.crypto.macs.Poly1305;
import org.bouncycastle.crypto.params.KeyParameter;
import org.bouncycastle.crypto.params.ParametersWithIV;
import org.jspecify.annotations.Nullable;

/** Opens the NaCl secretbox envelopes in which Docker stores Raft entries, snapshots and their keys. */
final class DockerDecrypter {
    private static final int KEY_BYTES = 32;
    private static final int NONCE_BYTES = 24;
    private static final int TAG_BYTES = 16;

    private final List<ByteString> keys;

    /** Creates a decrypter that tries each key; there are two during a key rotation. */
    DockerDecrypter(List<ByteString> keys) {
        this.keys = List.copyOf(keys);
    }

    /**
     * Returns the content of an envelope.
     *
     * @param source names the envelope in errors
     */
    ByteString open(ByteString encoded, String source) throws IOException {
        DockerEnvelope envelope = DockerEnvelope.parseFrom(encoded);
        if (envelope.getAlgorithm() == DockerEnvelope.Algorithm.NOT_ENCRYPTED) {
            return envelope.getData();
        }
        if (envelope.getAlgorithm() != DockerEnvelope.Algorithm.NACL_SECRETBOX) {
            throw new IOException("failed to decrypt " + source + ": Skep does not support swarms in FIPS mode");
        }
        for (ByteString key : keys) {
            ByteString plain = open(envelope, key);
            if (plain != null) {
                return plain;
            }
        }
        throw new IOException("failed to decrypt " + source + ": wrong key or corrupt data");
    }

    private static @Nullable ByteString open(DockerEnvelope envelope, ByteString key) {
        byte[] box = envelope.getData().toByteArray();
        if (key.size() != KEY_BYTES || envelope.getNonce().size() != NONCE_BYTES || box.length < TAG_BYTES) {
            return null;
        }
        XSalsa20Engine cipher = new XSalsa20Engine();
        cipher.init(
                false,
                new ParametersWithIV(
                        new KeyParameter(key.toByteArray()), envelope.getNonce().toByteArray()));
        // The start of the key stream is the key of the MAC.
        byte[] macKey = new byte[KEY_BYTES];
        cipher.processBytes(macKey, 0, KEY_BYTES, macKey, 0);
        Poly1305 mac = new Poly1305();
        mac.init(new KeyParameter(macKey));
        mac.update(box, TAG_BYTES, box.length - TAG_BYTES);
        byte[] tag = new byte[TAG_BYTES];
        mac.doFinal(tag, 0);
        if (!MessageDigest.isEqual(
                tag, envelope.getData().substring(0, TAG_BYTES).toByteArray())) {
            return null;
        }
        byte[] plain = new byte[box.length - TAG_BYTES];
        cipher.processBytes(box, TAG_BYTES, plain.length, plain, 0);
        return ByteString.copyFrom(plain);
    }
}
