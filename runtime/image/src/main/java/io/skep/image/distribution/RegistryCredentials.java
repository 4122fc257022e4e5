package io.skep.image.distribution;

import io.skep.image.oci.OciJson;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.Base64;
import java.util.HexFormat;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;

/**
 * Registry credentials, as the Docker CLI sends them in {@code X-Registry-Auth}.
 *
 * @param identityToken a refresh token, sent to the token server instead of a password
 * @param registryToken a bearer token, sent to the registry unchanged
 */
public record RegistryCredentials(String username, String password, String identityToken, String registryToken) {
    public static final RegistryCredentials NONE = new RegistryCredentials("", "", "", "");
    private static final int HEADER_LENGTH_MAX = 64 << 10;
    private static final int FINGERPRINT_ROUNDS = 4096;

    /**
     * Parses the header.
     *
     * @param header a base64url-encoded JSON object; empty for no credentials
     * @throws IOException if it is malformed
     */
    public static RegistryCredentials parse(String header) throws IOException {
        if (header.isEmpty()) {
            return NONE;
        }
        if (header.length() > HEADER_LENGTH_MAX) {
            throw new IOException("invalid X-Registry-Auth header: value is too long");
        }
        byte[] text;
        try {
            text = Base64.getUrlDecoder().decode(header.replace('+', '-').replace('/', '_'));
        } catch (IllegalArgumentException e) {
            throw new IOException("invalid X-Registry-Auth header: " + e.getMessage(), e);
        }
        if (text.length == 0) {
            return NONE;
        }
        OciJson json = OciJson.parse(text);
        String username = json.string("username");
        String password = json.string("password");
        String both = json.string("auth");
        if (username.isEmpty() && !both.isEmpty()) {
            String decoded;
            try {
                decoded = new String(Base64.getDecoder().decode(both), StandardCharsets.UTF_8);
            } catch (IllegalArgumentException e) {
                throw new IOException("invalid X-Registry-Auth header: " + e.getMessage(), e);
            }
            int colon = decoded.indexOf(':');
            if (colon > 0) {
                username = decoded.substring(0, colon);
                password = decoded.substring(colon + 1);
            }
        }
        return new RegistryCredentials(username, password, json.string("identitytoken"), json.string("registrytoken"));
    }

    /**
     * Returns a value that is equal for equal credentials, or the empty string for none. It is stored and sent to
     * managers, so it is a slow, salted hash.
     */
    public String fingerprint(String repository) {
        if (equals(NONE)) {
            return "";
        }
        char[] secret = String.join("\n", username, password, identityToken, registryToken)
                .toCharArray();
        try {
            return HexFormat.of()
                    .formatHex(SecretKeyFactory.getInstance("PBKDF2WithHmacSHA256")
                            .generateSecret(new PBEKeySpec(
                                    secret, repository.getBytes(StandardCharsets.UTF_8), FINGERPRINT_ROUNDS, 256))
                            .getEncoded());
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    boolean hasPassword() {
        return !username.isEmpty();
    }

    String basicAuthorization() {
        return "Basic "
                + Base64.getEncoder().encodeToString((username + ":" + password).getBytes(StandardCharsets.UTF_8));
    }

    /** Omits all values, because the result may be logged. */
    @Override
    public String toString() {
        return "Credentials[…]";
    }
}
