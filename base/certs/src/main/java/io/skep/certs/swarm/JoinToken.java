package io.skep.certs.swarm;

import io.skep.certs.CredentialException;
import java.math.BigInteger;
import java.util.random.RandomGenerator;

/**
 * A swarm join token: the digest of the root CA certificate to trust, and a secret that determines the joining node's
 * role.
 *
 * @param digest SHA-256 of the root's PEM bytes, as 50 base-36 digits
 * @param secret 16 random bytes, as 25 base-36 digits
 * @param version 1, or 2 for the format with a FIPS field
 * @param fips whether the swarm requires FIPS mode; only in version 2
 */
public record JoinToken(String digest, String secret, int version, boolean fips) {
    private static final String PREFIX = "SWMTKN";
    private static final int DIGEST_LENGTH = 50;
    private static final int SECRET_LENGTH = 25;
    private static final int SECRET_BYTES = 16;
    private static final int RADIX = 36;
    private static final int TEXT_LENGTH_MAX = 1024;

    /** A new token for a swarm with this root. */
    public static JoinToken generate(TrustRoot root, RandomGenerator random) {
        byte[] secret = new byte[SECRET_BYTES];
        random.nextBytes(secret);
        return new JoinToken(encode(root.sha256(), DIGEST_LENGTH), encode(secret, SECRET_LENGTH), 1, false);
    }

    /** Parses a token. Error messages never include the token. */
    public static JoinToken parse(String text) throws CredentialException {
        if (text.length() > TEXT_LENGTH_MAX) {
            throw new CredentialException("invalid join token: longer than " + TEXT_LENGTH_MAX + " characters");
        }
        String[] parts = text.split("-", -1);
        if (parts.length < 2 || !parts[0].equals(PREFIX)) {
            throw new CredentialException("invalid join token: expected the prefix SWMTKN-");
        }
        return switch (parts[1]) {
            case "1" -> {
                requireParts(parts, 4);
                yield checked(parts[2], parts[3], 1, false);
            }
            case "2" -> {
                requireParts(parts, 5);
                boolean fips = switch (parts[2]) {
                    case "0" -> false;
                    case "1" -> true;
                    default -> throw new CredentialException("invalid join token: the third part must be 0 or 1");
                };
                yield checked(parts[3], parts[4], 2, fips);
            }
            default -> throw new CredentialException("invalid join token: unsupported version");
        };
    }

    private static void requireParts(String[] parts, int count) throws CredentialException {
        if (parts.length != count) {
            throw new CredentialException("invalid join token: expected " + count + " parts, found " + parts.length
                    + "; copy the whole line that `skep swarm join-token` prints");
        }
    }

    private static JoinToken checked(String digest, String secret, int version, boolean fips)
            throws CredentialException {
        if (digest.length() != DIGEST_LENGTH || secret.length() != SECRET_LENGTH) {
            throw new CredentialException("invalid join token: truncated or too long;"
                    + " copy the whole line that `skep swarm join-token` prints");
        }
        if (!isNumber(digest, 256) || !isNumber(secret, SECRET_BYTES * 8)) {
            throw new CredentialException("invalid join token: unexpected characters");
        }
        return new JoinToken(digest, secret, version, fips);
    }

    private static boolean isNumber(String text, int maximumBits) {
        return text.chars().allMatch(c -> (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z'))
                && new BigInteger(text, RADIX).bitLength() <= maximumBits;
    }

    static String encode(byte[] bytes, int length) {
        String digits = new BigInteger(1, bytes).toString(RADIX);
        return "0".repeat(length - digits.length()) + digits;
    }

    /** Returns whether a root matches this token's digest. */
    public boolean matches(TrustRoot root) {
        return digest.equals(encode(root.sha256(), DIGEST_LENGTH));
    }

    /** Returns the token, including its secret. Never log it. */
    public String text() {
        String form = version == 1 ? "1" : fips ? "2-1" : "2-0";
        return PREFIX + "-" + form + "-" + digest + "-" + secret;
    }

    @Override
    public String toString() {
        return PREFIX + "-" + version + "-" + digest + "-(hidden)";
    }
}
