package io.skep.gossip;

import io.skep.linux.AesGcm;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.random.RandomGenerator;
import javax.crypto.spec.SecretKeySpec;

/**
 * Encrypts and decrypts gossip messages with AES-GCM. All keys decrypt, and the middle one encrypts. Nodes that are one
 * rotation apart can therefore communicate: each one's primary key is in the other's keyring.
 *
 * <p>Not thread-safe.
 */
final class GossipKeyring {
    /** The bytes that encryption adds: version, nonce and tag. */
    static final int OVERHEAD_BYTES = 1 + 12 + 16;

    /** The header size of an encrypted stream message: its type and payload length. */
    static final int HEAD_BYTES = 5;

    private static final byte ENCRYPTED = 10;
    private static final int NONCE_BYTES = AesGcm.NONCE_BYTES;
    private static final byte VERSION_PADDED = 0;
    private static final byte VERSION = 1;
    private static final byte[] NO_HEAD = {};

    /** The primary key comes first. It encrypts, and also decrypts most messages. */
    private final List<SecretKeySpec> keys = new ArrayList<>();

    private final RandomGenerator random;
    private final AesGcm cipher = new AesGcm();

    /** @param random generates nonces, so it must be cryptographically secure */
    GossipKeyring(List<Gossip.Key> keys, RandomGenerator random) {
        if (keys.isEmpty()) {
            throw new IllegalArgumentException("at least one gossip key is required");
        }
        keys.stream()
                .sorted(Comparator.comparingLong(Gossip.Key::lamportTime))
                .forEach(key -> this.keys.add(new SecretKeySpec(key.secret().toByteArray(), "AES")));
        this.keys.addFirst(this.keys.remove(keys.size() / 2));
        this.random = random;
    }

    byte[] encryptDatagram(byte[] plain) {
        return encrypt(plain, NO_HEAD);
    }

    /** Encrypts a stream message and prepends its header. */
    byte[] encryptStream(byte[] plain) {
        return encrypt(
                plain,
                ByteBuffer.allocate(HEAD_BYTES)
                        .put(ENCRYPTED)
                        .putInt(OVERHEAD_BYTES + plain.length)
                        .array());
    }

    /** Returns the payload length from a stream message's header. */
    static int length(ByteBuffer head) {
        int length = head.getInt(1);
        if (head.get(0) != ENCRYPTED || length < OVERHEAD_BYTES || length > MemberlistCodec.STREAM_BYTES_MAX) {
            throw new MalformedMessageException(
                    "stream message is not encrypted or is larger than " + MemberlistCodec.STREAM_BYTES_MAX + " bytes");
        }
        return length;
    }

    ByteBuffer decryptDatagram(ByteBuffer encrypted) {
        return decrypt(encrypted, NO_HEAD);
    }

    /** Decrypts a stream message that starts with its header. */
    ByteBuffer decryptStream(ByteBuffer encrypted) {
        byte[] head = new byte[HEAD_BYTES];
        encrypted.get(head);
        return decrypt(encrypted, head);
    }

    private byte[] encrypt(byte[] plain, byte[] head) {
        byte[] nonce = new byte[NONCE_BYTES];
        random.nextBytes(nonce);
        byte[] encrypted = new byte[head.length + OVERHEAD_BYTES + plain.length];
        System.arraycopy(head, 0, encrypted, 0, head.length);
        encrypted[head.length] = VERSION;
        System.arraycopy(nonce, 0, encrypted, head.length + 1, NONCE_BYTES);
        cipher.encrypt(keys.getFirst(), nonce, head, plain, encrypted, head.length + 1 + NONCE_BYTES);
        return encrypted;
    }

    private ByteBuffer decrypt(ByteBuffer encrypted, byte[] head) {
        if (encrypted.remaining() < OVERHEAD_BYTES) {
            throw new MalformedMessageException("message is too short to be encrypted");
        }
        byte version = encrypted.get();
        if (version != VERSION && version != VERSION_PADDED) {
            throw new MalformedMessageException("message is not encrypted or has an unknown encryption version");
        }
        byte[] nonce = new byte[NONCE_BYTES];
        encrypted.get(nonce);
        byte[] ciphertext = new byte[encrypted.remaining()];
        encrypted.get(ciphertext);
        byte[] plain = null;
        for (int i = 0; plain == null && i < keys.size(); i++) {
            plain = cipher.decrypt(keys.get(i), nonce, head, ciphertext, 0, ciphertext.length);
        }
        if (plain == null) {
            throw new MalformedMessageException("no gossip key of this cluster can decrypt the message");
        }
        return ByteBuffer.wrap(plain, 0, plain.length - (version == VERSION_PADDED ? padding(plain) : 0));
    }

    private static int padding(byte[] plain) {
        int padding = plain.length == 0 ? 0 : plain[plain.length - 1];
        if (padding < 1 || padding > 16 || padding > plain.length) {
            throw new MalformedMessageException("message has invalid padding");
        }
        return padding;
    }
}
