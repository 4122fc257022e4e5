package io.skep.api.login;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.skep.certs.Identifiers;
import io.skep.common.Digests;
import io.skep.control.access.login.DashboardSite;
import java.security.SecureRandom;
import java.util.Base64;

/** Creates and hashes the random tokens of invitations, challenges and sessions. */
final class LoginTokens {
    private static final int BYTES = 24;
    private static final SecureRandom RANDOM = new SecureRandom();

    private LoginTokens() {}

    static String next() {
        byte[] bytes = new byte[BYTES];
        RANDOM.nextBytes(bytes);
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }

    static String nextLoginId() {
        return Identifiers.next(RANDOM);
    }

    /** The hash covers the dashboard's name, because a service that gets a former name receives its cookies. */
    static ByteString hash(DashboardSite site, String token) {
        return hash(site.host() + " " + token);
    }

    /** Returns the hash by which a proxy finds an app's token. */
    static ByteString appHash(String host, String token) {
        return hash(token + ":" + host);
    }

    private static ByteString hash(String text) {
        return ByteString.copyFrom(Digests.sha256().digest(text.getBytes(UTF_8)));
    }
}
