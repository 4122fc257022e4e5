package io.skep.raft;

import com.google.protobuf.ByteString;
import io.skep.linux.AesGcm;
import io.skep.raft.KeyRing.DataKey;
import io.skep.raft.RaftDisk.DiskFile;
import io.skep.raft.RaftStorageException.Reason;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.zip.CRC32C;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/**
 * A file of encrypted frames.
 *
 * <p>The unencrypted header contains: magic, version, purpose, data key ID, 16 bytes of salt, an 8-byte key check value
 * and a CRC. Frames are encrypted with AES-256-GCM under a key derived from the data key and the salt, so random nonces
 * cannot collide across files. Each frame is authenticated together with its header and offset, which binds it to its
 * position.
 *
 * <p>Checksums distinguish corruption from a wrong key. Each frame also records how much of the file was synced when it
 * was written. This distinguishes a torn tail from corruption: data after the last recorded sync point may be missing,
 * data before it may not.
 *
 * <p>Frame layout, big endian: magic u16, type u8, zero u8, length u32 of the encrypted part, synced u64, CRC32C u32 of
 * these and the offset; the encrypted part (nonce 12, ciphertext, tag 16); CRC32C u32 of the encrypted part.
 */
final class EncryptedFrameFile implements Closeable {
    static final int FRAME_HEADER_BYTES = 20;
    static final int FRAME_OVERHEAD_BYTES = FRAME_HEADER_BYTES + 12 + 16 + 4;

    /** The maximum frame size, which guards against a corrupt length field. */
    static final int FRAME_BYTES_MAX = 64 << 20;

    private static final long MAGIC = 0x534b_4550_5241_4654L;
    private static final byte VERSION = 1;
    private static final short FRAME_MAGIC = (short) 0xa5e9;
    private static final int SALT_BYTES = 16;
    private static final int CHECK_BYTES = 8;
    private static final int NONCE_BYTES = AesGcm.NONCE_BYTES;
    private static final int TAG_BYTES = AesGcm.TAG_BYTES;
    private static final SecureRandom RANDOM = new SecureRandom();

    /** The file type. Its number is part of the format. */
    enum Purpose {
        LOG(1),
        SNAPSHOT(2);

        private final int number;

        Purpose(int number) {
            this.number = number;
        }
    }

    /**
     * A decrypted frame.
     *
     * @param offset the offset of this frame
     * @param end the offset of the next frame
     */
    record Frame(long offset, long end, int type, ByteString payload) {}

    /** Thrown when bytes are not a valid frame. */
    static final class BadFrameException extends Exception {
        BadFrameException(String message) {
            super(message);
        }
    }

    private final DiskFile file;
    private final String where;
    private final String keyId;
    private final SecretKeySpec key;
    private final int headerBytes;
    private final AesGcm cipher = new AesGcm();
    private long size;
    private long synced;

    private EncryptedFrameFile(
            DiskFile file, String where, String keyId, SecretKeySpec key, int headerBytes, long size) {
        this.file = file;
        this.where = where;
        this.keyId = keyId;
        this.key = key;
        this.headerBytes = headerBytes;
        this.size = size;
    }

    /** Creates a file that contains only the header, without syncing it. */
    static EncryptedFrameFile create(RaftDisk disk, String name, Purpose purpose, DataKey dataKey) throws IOException {
        byte[] id = dataKey.id().getBytes(StandardCharsets.UTF_8);
        if (id.length < 1 || id.length > 64) {
            throw new IllegalArgumentException("invalid data key ID \"" + dataKey.id() + "\": expected 1 to 64 bytes");
        }
        byte[] salt = new byte[SALT_BYTES];
        RANDOM.nextBytes(salt);
        SecretKeySpec key = derive(dataKey, salt);
        ByteBuffer header = ByteBuffer.allocate(headerBytes(id.length));
        header.putLong(MAGIC).put(VERSION).put((byte) purpose.number).put((byte) id.length);
        header.put(id).put(salt).put(check(key));
        header.putInt(checksum(header.array(), 0, header.position(), 0)).flip();
        int length = header.remaining();
        DiskFile file = disk.create(name);
        try {
            file.append(header);
        } catch (IOException e) {
            file.close();
            throw e;
        }
        return new EncryptedFrameFile(file, disk.describe(name), dataKey.id(), key, length, length);
    }

    /**
     * Opens a file and reads its header.
     *
     * @throws RaftStorageException DAMAGED or WRONG_KEY
     */
    static EncryptedFrameFile open(RaftDisk disk, String name, Purpose purpose, KeyRing keys) throws IOException {
        DiskFile file = disk.open(name);
        try {
            return open(file, disk.describe(name), purpose, keys);
        } catch (IOException | RuntimeException e) {
            file.close();
            throw e;
        }
    }

    private static EncryptedFrameFile open(DiskFile file, String where, Purpose purpose, KeyRing keys)
            throws IOException {
        ByteBuffer header = ByteBuffer.allocate(headerBytes(64));
        file.read(0, header);
        header.flip();
        if (header.remaining() < headerBytes(1) || header.getLong() != MAGIC) {
            throw corrupt(where, 0, "not a Raft log or snapshot file");
        }
        byte version = header.get();
        byte number = header.get();
        int idLength = header.get();
        if (idLength < 1 || idLength > 64 || header.limit() < headerBytes(idLength)) {
            throw corrupt(where, 10, "truncated or overwritten file header");
        }
        int length = headerBytes(idLength);
        if (header.getInt(length - 4) != checksum(header.array(), 0, length - 4, 0)) {
            throw corrupt(where, 0, "file header checksum mismatch");
        }
        if (version != VERSION) {
            throw new RaftStorageException(
                    Reason.UNEXPECTED,
                    where + " has format version " + version + ", expected " + VERSION
                            + ": start the Skep version that wrote it");
        }
        if (number != purpose.number) {
            throw corrupt(where, 9, "the file type does not match the file name");
        }
        byte[] id = new byte[idLength];
        byte[] salt = new byte[SALT_BYTES];
        byte[] check = new byte[CHECK_BYTES];
        header.get(id).get(salt).get(check);
        String keyId = new String(id, StandardCharsets.UTF_8);
        DataKey dataKey = keys.find(keyId);
        if (dataKey == null) {
            throw new RaftStorageException(
                    Reason.WRONG_KEY,
                    where + " was encrypted with key \"" + keyId + "\", which this manager does not have;"
                            + " the log is intact, restore the matching key file");
        }
        SecretKeySpec key = derive(dataKey, salt);
        if (!MessageDigest.isEqual(check, check(key))) {
            throw new RaftStorageException(
                    Reason.WRONG_KEY,
                    where + " was encrypted with a different key than this manager's key \"" + keyId + "\";"
                            + " the log is intact, restore the matching key file");
        }
        return new EncryptedFrameFile(file, where, keyId, key, length, file.size());
    }

    /** Returns the exception for a corrupt file. */
    static RaftStorageException corrupt(String where, long offset, String reason) {
        return new RaftStorageException(
                Reason.DAMAGED,
                where + " is corrupt at offset " + offset + ": " + reason
                        + ". This manager cannot start, because it may have lost votes or acknowledged entries."
                        + " If other managers are running: remove this one (skep node demote or skep node rm on"
                        + " another manager, then skep swarm leave --force here, which deletes the directory) and"
                        + " join it again as a manager. If it is the only manager: skep swarm init"
                        + " --force-new-cluster recovers the readable entries");
    }

    String location() {
        return where;
    }

    String keyId() {
        return keyId;
    }

    int headerBytes() {
        return headerBytes;
    }

    /** Returns the file size, including unsynced bytes. */
    long size() {
        return size;
    }

    /** Appends a frame; it is on stable storage after the next {@link #sync()}. */
    void append(int type, byte[] payload) throws IOException {
        byte[] nonce = new byte[NONCE_BYTES];
        RANDOM.nextBytes(nonce);
        int sealedBytes = NONCE_BYTES + payload.length + TAG_BYTES;
        ByteBuffer frame = ByteBuffer.allocate(FRAME_HEADER_BYTES + sealedBytes + 4);
        frame.putShort(FRAME_MAGIC)
                .put((byte) type)
                .put((byte) 0)
                .putInt(sealedBytes)
                .putLong(synced);
        frame.putInt(checksum(frame.array(), 0, FRAME_HEADER_BYTES - 4, size));
        frame.put(nonce);
        cipher.encrypt(key, nonce, associatedData(frame.array(), 0, size), payload, frame.array(), frame.position());
        frame.position(frame.position() + payload.length + TAG_BYTES);
        frame.putInt(checksum(frame.array(), FRAME_HEADER_BYTES, sealedBytes, 0));
        frame.flip();
        int length = frame.remaining();
        file.append(frame);
        size += length;
    }

    void sync() throws IOException {
        file.sync();
        synced = size;
    }

    /** Truncates the file durably. */
    void truncate(long newSize) throws IOException {
        file.truncate(newSize);
        file.sync();
        size = newSize;
        synced = newSize;
    }

    byte[] readAll() throws IOException {
        if (size > Integer.MAX_VALUE - 16) {
            throw corrupt(where, 0, "file is too large (" + size + " bytes)");
        }
        ByteBuffer all = ByteBuffer.allocate((int) size);
        int count = file.read(0, all);
        return count == all.capacity() ? all.array() : Arrays.copyOf(all.array(), count);
    }

    /** Reads the frame at an offset. It must fit in {@code frameBytesMax}. */
    Frame read(long offset, int frameBytesMax) throws IOException, BadFrameException {
        ByteBuffer bytes = ByteBuffer.allocate((int) Math.min(frameBytesMax, Math.max(0, size - offset)));
        int count = file.read(offset, bytes);
        return decode(bytes.array(), 0, count, offset);
    }

    /**
     * Decodes the frame at a position in a buffer.
     *
     * @param offset the frame's offset in the file
     */
    Frame decode(byte[] bytes, int position, int limit, long offset) throws BadFrameException {
        String problem = validateFrame(bytes, position, limit, offset);
        if (problem != null) {
            throw new BadFrameException(problem);
        }
        ByteBuffer frame = ByteBuffer.wrap(bytes, position, limit - position);
        int type = frame.get(position + 2);
        int sealedBytes = frame.getInt(position + 4);
        int from = position + FRAME_HEADER_BYTES;
        byte[] nonce = Arrays.copyOfRange(bytes, from, from + NONCE_BYTES);
        byte[] payload = cipher.decrypt(
                key,
                nonce,
                associatedData(bytes, position, offset),
                bytes,
                from + NONCE_BYTES,
                sealedBytes - NONCE_BYTES);
        if (payload == null) {
            throw new BadFrameException("record authentication failed: it was modified without the key");
        }
        return new Frame(offset, offset + FRAME_HEADER_BYTES + sealedBytes + 4, type, ByteString.copyFrom(payload));
    }

    /** Returns whether a valid frame starts at {@code position} and records a sync point beyond {@code offset}. */
    static boolean provesSynced(byte[] bytes, int position, long offset) {
        return validateFrame(bytes, position, bytes.length, position) == null
                && ByteBuffer.wrap(bytes).getLong(position + 8) > offset;
    }

    private static @Nullable String validateFrame(byte[] bytes, int position, int limit, long offset) {
        int remaining = limit - position;
        if (remaining < FRAME_HEADER_BYTES) {
            return "truncated record header";
        }
        ByteBuffer frame = ByteBuffer.wrap(bytes);
        if (frame.getShort(position) != FRAME_MAGIC
                || frame.getInt(position + FRAME_HEADER_BYTES - 4)
                        != checksum(bytes, position, FRAME_HEADER_BYTES - 4, offset)) {
            return "invalid record header";
        }
        int sealedBytes = frame.getInt(position + 4);
        if (sealedBytes < NONCE_BYTES + TAG_BYTES || sealedBytes > FRAME_BYTES_MAX) {
            return "invalid record length";
        }
        if (remaining < FRAME_HEADER_BYTES + sealedBytes + 4) {
            return "truncated record";
        }
        int from = position + FRAME_HEADER_BYTES;
        return frame.getInt(from + sealedBytes) == checksum(bytes, from, sealedBytes, 0)
                ? null
                : "record checksum mismatch";
    }

    @Override
    public void close() throws IOException {
        file.close();
    }

    private static byte[] associatedData(byte[] header, int position, long offset) {
        return ByteBuffer.allocate(FRAME_HEADER_BYTES - 4 + Long.BYTES)
                .put(header, position, FRAME_HEADER_BYTES - 4)
                .putLong(offset)
                .array();
    }

    private static int headerBytes(int idLength) {
        return 8 + 1 + 1 + 1 + idLength + SALT_BYTES + CHECK_BYTES + 4;
    }

    private static int checksum(byte[] bytes, int from, int length, long offset) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, from, length);
        crc.update(ByteBuffer.allocate(8).putLong(0, offset));
        return (int) crc.getValue();
    }

    private static SecretKeySpec derive(DataKey dataKey, byte[] salt) {
        byte[] label = "skep raft file".getBytes(StandardCharsets.UTF_8);
        return new SecretKeySpec(mac(dataKey.secret().toByteArray(), label, salt), "AES");
    }

    private static byte[] check(SecretKeySpec key) {
        return Arrays.copyOf(mac(key.getEncoded(), "check".getBytes(StandardCharsets.UTF_8), new byte[0]), CHECK_BYTES);
    }

    private static byte[] mac(byte[] secret, byte[] label, byte[] salt) {
        try {
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(secret, "HmacSHA256"));
            mac.update(label);
            return mac.doFinal(salt);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java runtime does not support HmacSHA256", e);
        }
    }
}
