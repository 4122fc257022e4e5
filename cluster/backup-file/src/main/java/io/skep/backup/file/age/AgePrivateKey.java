package io.skep.backup.file.age;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.bouncycastle.math.ec.rfc7748.X25519;
import org.jspecify.annotations.Nullable;

/** An X25519 identity, written {@code AGE-SECRET-KEY-1…}. */
public final class AgePrivateKey implements AgeIdentity {
    private static final String PREFIX = "age-secret-key-";

    private final byte[] scalar;

    private AgePrivateKey(byte[] scalar) {
        this.scalar = scalar;
    }

    public static AgePrivateKey generate() {
        return new AgePrivateKey(AgePrimitives.random(AgePrimitives.KEY_BYTES));
    }

    /** Parses an identity file: at least one key, each on its own line, and comments. */
    public static List<AgePrivateKey> parseFile(String text) throws IOException {
        List<AgePrivateKey> keys = new ArrayList<>();
        for (String line : text.lines().map(String::strip).toList()) {
            if (!line.isEmpty() && !line.startsWith("#")) {
                byte[] scalar = Bech32.decode(PREFIX, line);
                if (scalar == null || scalar.length != AgePrimitives.KEY_BYTES) {
                    throw invalidFile();
                }
                keys.add(new AgePrivateKey(scalar));
            }
        }
        if (keys.isEmpty()) {
            throw invalidFile();
        }
        return keys;
    }

    private static IOException invalidFile() {
        return new IOException("expected an age identity (AGE-SECRET-KEY-1...), as written by age-keygen");
    }

    public AgePublicKey publicKey() {
        byte[] point = new byte[X25519.POINT_SIZE];
        X25519.generatePublicKey(scalar, 0, point, 0);
        return new AgePublicKey(point);
    }

    byte[] agree(byte[] point) throws IOException {
        byte[] secret = new byte[X25519.POINT_SIZE];
        if (point.length != X25519.POINT_SIZE || !X25519.calculateAgreement(scalar, 0, point, 0, secret, 0)) {
            throw new IOException("invalid X25519 public key");
        }
        return secret;
    }

    @Override
    public byte @Nullable [] unwrap(AgeStanza stanza) throws IOException {
        if (!stanza.hasType(AgePublicKey.TYPE)) {
            return null;
        }
        if (stanza.arguments().size() != 2) {
            throw AgeStanza.damaged();
        }
        byte[] share = AgeStanza.decode(stanza.arguments().get(1));
        return AgePrimitives.open(
                publicKey().wrappingKey(agree(share), share),
                new byte[AgePrimitives.NONCE_BYTES],
                stanza.body().toByteArray());
    }

    /** Returns the content of an identity file with this key. Secret. */
    public String fileText() {
        return "# public key: " + publicKey().text() + "\n"
                + Bech32.encode(PREFIX, scalar).toUpperCase(Locale.ROOT) + "\n";
    }
}
