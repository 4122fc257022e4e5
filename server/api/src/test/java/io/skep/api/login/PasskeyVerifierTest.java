package io.skep.api.login;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.api.http.JsonIn;
import io.skep.certs.x509.PrivateKeys;
import io.skep.control.access.login.DashboardSite;
import io.skep.wire.Passkey;
import java.security.GeneralSecurityException;
import java.security.KeyPairGenerator;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PasskeyVerifierTest {
    private static final DashboardSite SITE = new DashboardSite("skep.home", 443);

    private final AtomicLong nanos = new AtomicLong();
    private final LoginChallenges challenges = new LoginChallenges(nanos::get);
    private final JsonPasskeyVerifier verifier = new JsonPasskeyVerifier(challenges);

    private JsonIn response(SoftwarePasskey device, String operation) throws GeneralSecurityException {
        return JsonIn.parse(device.respond(operation, challenges.issue()).getBytes(UTF_8));
    }

    @ParameterizedTest
    @CsvSource({"EC, 256, -7, SHA256withECDSA", "Ed25519, 255, -8, Ed25519", "RSA, 2048, -257, SHA256withRSA"})
    void acceptsEachAlgorithmAndEachResponseOnce(String key, int bits, int algorithm, String signature)
            throws Exception {
        KeyPairGenerator generator = KeyPairGenerator.getInstance(key);
        generator.initialize(bits);
        SoftwarePasskey device = new SoftwarePasskey(generator.generateKeyPair(), algorithm, signature);
        Passkey passkey = verifier.registration(SITE, response(device, "create"));
        device.counter = 7;
        JsonIn response = response(device, "get");

        assertThat(verifier.assertion(SITE, response, passkey)).isEqualTo(7);
        assertThatThrownBy(() -> verifier.assertion(SITE, response, passkey))
                .hasMessageContaining("challenge has expired");
    }

    @Test
    void rejectsInvalidAssertions() throws Exception {
        assertRejected(device -> device.origin = "https://app.skep.home", "another site");
        assertRejected(device -> device.origin = "https://skep.home:8443", "another site");
        assertRejected(device -> device.crossOrigin = true, "another site");
        assertRejected(device -> device.host = "home", "does not belong to skep.home");
        assertRejected(device -> device.flags = 0x01, "did not verify its user");
        assertRejected(device -> device.flags = 0x04, "did not verify its user");
        assertRejected(device -> device.keys = PrivateKeys.generateEcdsa(), "invalid signature");
    }

    private void assertRejected(Consumer<SoftwarePasskey> change, String message) throws Exception {
        SoftwarePasskey device = new SoftwarePasskey();
        Passkey passkey = verifier.registration(SITE, response(device, "create"));
        change.accept(device);
        assertThatThrownBy(() -> verifier.assertion(SITE, response(device, "get"), passkey))
                .hasMessageContaining(message);
    }

    @ParameterizedTest
    @CsvSource({
        "get, -7, 0, of type webauthn.create",
        "create, -35, 0, unsupported algorithm",
        "create, -257, 0, invalid public key",
        "create, -7, 5, challenge has expired"
    })
    void rejectsInvalidRegistrations(String operation, int algorithm, int delayMinutes, String message)
            throws Exception {
        JsonIn response =
                response(new SoftwarePasskey(PrivateKeys.generateEcdsa(), algorithm, "SHA256withECDSA"), operation);
        nanos.set(TimeUnit.MINUTES.toNanos(delayMinutes));
        assertThatThrownBy(() -> verifier.registration(SITE, response)).hasMessageContaining(message);
    }
}
