package io.skep.backup.file.age;

import com.google.protobuf.ByteString;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A file in the binary age format, held in memory: a text header with the file key for each recipient, then the payload
 * in authenticated chunks.
 *
 * <p>The {@code age} command cannot be used instead, because it reads passphrases only from a terminal. This package
 * implements the framing; the cryptography is the JDK's and Bouncy Castle's.
 */
public final class AgeFile {
    private static final String FORMAT = "age-encryption.org/";
    private static final String VERSION = FORMAT + "v1";
    private static final String ARMOR = "-----BEGIN AGE ENCRYPTED FILE-----";
    private static final String STANZA = "-> ";
    private static final String END = "---";
    private static final int COLUMNS = 64;
    private static final int HEADER_BYTES_MAX = 64 << 10;
    private static final int FILE_KEY_BYTES = 16;
    private static final int SALT_BYTES = 16;
    private static final int CHUNK_BYTES = 64 << 10;

    private final byte[] file;
    private final List<AgeStanza> stanzas = new ArrayList<>();
    private final int authenticatedBytes;
    private final byte[] mac;
    private final int payloadStart;
    private int position;

    /** Parses the header of a file. */
    public AgeFile(byte[] file) throws IOException {
        this.file = file;
        requireVersion(new String(file, 0, Math.min(file.length, ARMOR.length()), StandardCharsets.ISO_8859_1));
        var _ = line();
        int lineStart = position;
        String line = line();
        while (line.startsWith(STANZA)) {
            stanzas.add(new AgeStanza(List.of(line.substring(STANZA.length()).split(" ", -1)), body()));
            lineStart = position;
            line = line();
        }
        if (!line.startsWith(END + " ") || stanzas.isEmpty() || (needsPassphrase() && stanzas.size() > 1)) {
            throw AgeStanza.damaged();
        }
        this.authenticatedBytes = lineStart + END.length();
        this.mac = AgeStanza.decode(line.substring(END.length() + 1));
        this.payloadStart = position;
    }

    private static void requireVersion(String start) throws IOException {
        if (start.startsWith(VERSION + "\n")) {
            return;
        }
        String problem;
        if (start.isEmpty()) {
            problem = "the file is empty";
        } else if (VERSION.startsWith(start)) {
            throw truncated();
        } else if (start.equals(ARMOR)) {
            problem = "the file is ASCII-armored; encrypt it again without age's --armor";
        } else if (start.startsWith(VERSION + "\r") || start.contains("a\0g\0e\0-")) {
            problem = "the file is damaged: it was converted as text; copy the original again in binary mode";
        } else if (start.startsWith(FORMAT)) {
            problem = "the file has a newer age format than v1; upgrade Skep";
        } else {
            problem = "the file is not a Skep backup: it has no age header";
        }
        throw new IOException(problem);
    }

    private String line() throws IOException {
        int start = position;
        while (position < file.length && file[position] != '\n') {
            if (++position > HEADER_BYTES_MAX) {
                throw AgeStanza.damaged();
            }
        }
        if (position == file.length) {
            throw truncated();
        }
        return new String(file, start, position++ - start, StandardCharsets.ISO_8859_1);
    }

    private ByteString body() throws IOException {
        StringBuilder text = new StringBuilder();
        String line;
        do {
            line = line();
            text.append(line);
        } while (line.length() == COLUMNS);
        return ByteString.copyFrom(AgeStanza.decode(text.toString()));
    }

    private static IOException truncated() {
        return new IOException("the file is truncated or damaged; use another copy or an earlier backup");
    }

    /** Whether the file is encrypted to a passphrase, and not to public keys. */
    public boolean needsPassphrase() {
        return stanzas.stream().anyMatch(stanza -> stanza.hasType(AgePassphrase.TYPE));
    }

    /**
     * Decrypts the whole file.
     *
     * @return null if none of the identities is a recipient
     * @throws IOException if the file is truncated or was changed
     */
    public byte @Nullable [] decrypt(List<? extends AgeIdentity> identities) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream(file.length);
        return decrypt(identities, InputStream.nullInputStream(), out) ? out.toByteArray() : null;
    }

    /** Decrypts a stream of any length. After a failure, what was written must be discarded. */
    public static void decrypt(InputStream in, AgeIdentity identity, OutputStream out) throws IOException {
        if (!new AgeFile(in.readNBytes(HEADER_BYTES_MAX)).decrypt(List.of(identity), in, out)) {
            throw new IOException("the file was encrypted with another key");
        }
    }

    private boolean decrypt(List<? extends AgeIdentity> identities, InputStream rest, OutputStream out)
            throws IOException {
        for (AgeIdentity identity : identities) {
            for (AgeStanza stanza : stanzas) {
                byte[] fileKey = identity.unwrap(stanza);
                if (fileKey != null) {
                    decryptPayload(
                            fileKey,
                            new SequenceInputStream(
                                    new ByteArrayInputStream(file, payloadStart, file.length - payloadStart), rest),
                            out);
                    return true;
                }
            }
        }
        return false;
    }

    private void decryptPayload(byte[] fileKey, InputStream in, OutputStream out) throws IOException {
        if (fileKey.length != FILE_KEY_BYTES
                || !MessageDigest.isEqual(mac, headerMac(fileKey, Arrays.copyOf(file, authenticatedBytes)))) {
            throw AgeStanza.damaged();
        }
        byte[] key = AgePrimitives.derive(fileKey, in.readNBytes(SALT_BYTES), "payload");
        byte[] next = in.readNBytes(CHUNK_BYTES + AgePrimitives.TAG_BYTES);
        long chunk = 0;
        do {
            byte[] sealed = next;
            next = in.readNBytes(CHUNK_BYTES + AgePrimitives.TAG_BYTES);
            byte[] plaintext = sealed.length < AgePrimitives.TAG_BYTES
                    ? null
                    : AgePrimitives.open(key, nonce(chunk, next.length == 0), sealed);
            if (plaintext == null || (plaintext.length == 0 && chunk > 0)) {
                throw truncated();
            }
            out.write(plaintext);
            chunk++;
        } while (next.length > 0);
    }

    /** Returns a file that each of the recipients can decrypt. */
    public static byte[] encrypt(byte[] plaintext, List<? extends AgeRecipient> recipients) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        encrypt(new ByteArrayInputStream(plaintext), recipients, out);
        return out.toByteArray();
    }

    /** The same for a stream of any length. */
    public static void encrypt(InputStream in, List<? extends AgeRecipient> recipients, OutputStream out)
            throws IOException {
        byte[] fileKey = AgePrimitives.random(FILE_KEY_BYTES);
        StringBuilder header = new StringBuilder(VERSION).append('\n');
        for (AgeRecipient recipient : recipients) {
            AgeStanza stanza = recipient.wrap(fileKey);
            // The bodies of both recipient types are shorter than one line.
            header.append(STANZA + String.join(" ", stanza.arguments()) + "\n")
                    .append(AgeStanza.encode(stanza.body().toByteArray()))
                    .append('\n');
        }
        byte[] authenticated = header.append(END).toString().getBytes(StandardCharsets.US_ASCII);
        if (authenticated.length > HEADER_BYTES_MAX - COLUMNS) {
            throw new IOException("too many recipients: the age header exceeds 64 KiB");
        }
        out.write(authenticated);
        out.write(
                (" " + AgeStanza.encode(headerMac(fileKey, authenticated)) + "\n").getBytes(StandardCharsets.US_ASCII));
        byte[] salt = AgePrimitives.random(SALT_BYTES);
        out.write(salt);
        byte[] key = AgePrimitives.derive(fileKey, salt, "payload");
        byte[] next = in.readNBytes(CHUNK_BYTES);
        long chunk = 0;
        do {
            byte[] part = next;
            next = in.readNBytes(CHUNK_BYTES);
            out.write(AgePrimitives.seal(key, nonce(chunk++, next.length == 0), part));
        } while (next.length > 0);
    }

    private static byte[] headerMac(byte[] fileKey, byte[] header) {
        return AgePrimitives.authenticate(AgePrimitives.derive(fileKey, new byte[0], "header"), header);
    }

    /** The last chunk is marked, so that a file that is cut between two chunks does not decrypt. */
    private static byte[] nonce(long chunk, boolean last) {
        return ByteBuffer.allocate(AgePrimitives.NONCE_BYTES)
                .putLong(3, chunk)
                .put(AgePrimitives.NONCE_BYTES - 1, (byte) (last ? 1 : 0))
                .array();
    }
}
