package io.skep.api.login;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.skep.api.http.JsonIn;
import io.skep.apitypes.ApiException;
import io.skep.control.access.login.DashboardSite;
import io.skep.property.Between;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import io.skep.wire.Passkey;
import java.security.GeneralSecurityException;
import java.security.KeyPairGenerator;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("parser")
final class PasskeyPropertiesTest {
    private static final DashboardSite SITE = new DashboardSite("skep.home", 443);

    private final LoginChallenges challenges = new LoginChallenges(() -> 0);
    private final JsonPasskeyVerifier verifier = new JsonPasskeyVerifier(challenges);

    /** Replaces bytes at a position, which wraps around; always changes its input. */
    record Edit(int position, int removed, String inserted) implements UnaryOperator<String> {
        @Override
        public String apply(String bytes) {
            int at = position % bytes.length();
            String edited =
                    new StringBuilder(bytes).replace(at, at + removed, inserted).toString();
            return edited.equals(bytes) ? bytes.substring(0, at) : edited;
        }
    }

    Generator<Edit> edits() {
        return random -> new Edit(
                random.nextInt(1000),
                Generators.of(0, 1, 1, 1, 2, 1000).next(random),
                Generators.characters(0, 0xff).joined(0, 2).next(random));
    }

    Generator<SoftwarePasskey> devices() throws GeneralSecurityException {
        KeyPairGenerator rsa = KeyPairGenerator.getInstance("RSA");
        // The smallest key is the quickest.
        rsa.initialize(512);
        return Generators.of(
                new SoftwarePasskey(),
                new SoftwarePasskey(KeyPairGenerator.getInstance("Ed25519").generateKeyPair(), -8, "Ed25519"),
                new SoftwarePasskey(rsa.generateKeyPair(), -257, "SHA256withRSA"));
    }

    private JsonIn respond(SoftwarePasskey device, String operation) throws GeneralSecurityException {
        return JsonIn.parse(device.respond(operation, challenges.issue()).getBytes(UTF_8));
    }

    /** Changes a binary field, which is passed as one character per byte. */
    private static JsonIn change(JsonIn response, String field, UnaryOperator<String> change) {
        String changed = change.apply(response.bytes(field).toString(ISO_8859_1));
        response.fields().put(field, Base64.getEncoder().encodeToString(changed.getBytes(ISO_8859_1)));
        return response;
    }

    private static void assertRejected(Runnable verification) {
        assertThatExceptionOfType(ApiException.class)
                .isThrownBy(verification::run)
                .satisfies(PasskeyPropertiesTest::assertClientError);
    }

    private static void assertClientError(ApiException e) {
        assertThat(e.status()).as(e.getMessage()).isIn(400, 403);
    }

    @Property(tries = 30)
    void acceptsOnlyVerifiedUsersAndReadsTheirCounter(byte flags, int counter) throws Exception {
        SoftwarePasskey device = new SoftwarePasskey();
        Passkey passkey = verifier.registration(SITE, respond(device, "create"));
        device.counter = counter;
        device.flags = flags;
        JsonIn response = respond(device, "get");

        if ((flags & 0x05) == 0x05) {
            assertThat(verifier.assertion(SITE, response, passkey)).isEqualTo(counter);
        } else {
            assertRejected(() -> verifier.assertion(SITE, response, passkey));
        }
    }

    @Property(tries = 150)
    void rejectsAnyEditOfAnAssertion(
            @From("devices") SoftwarePasskey device, @Between(max = 3) int field, @From("edits") Edit edit)
            throws Exception {
        Passkey passkey = verifier.registration(SITE, respond(device, "create"));
        String name = List.of("ClientData", "AuthenticatorData", "Signature", "CredentialID")
                .get(field);
        JsonIn response = change(respond(device, "get"), name, edit);

        assertRejected(() -> verifier.assertion(SITE, response, passkey));
    }

    /** Nothing signs a registration, so an edit may leave it valid. Logging in with its key must not crash either. */
    @Property(tries = 150)
    void anEditedRegistrationFailsOnlyWithAClientError(
            @From("devices") SoftwarePasskey device, @Between(max = 3) int field, @From("edits") Edit edit)
            throws Exception {
        String name = List.of("PublicKey", "PublicKey", "ClientData", "AuthenticatorData")
                .get(field);
        try {
            Passkey passkey = verifier.registration(SITE, change(respond(device, "create"), name, edit));
            assertThat(verifier.assertion(SITE, respond(device, "get"), passkey))
                    .isZero();
        } catch (ApiException e) {
            assertClientError(e);
        }
    }

    /** Valid DER, so that the key reaches the parser of its algorithm. */
    @Property(tries = 40)
    void rejectsAnEd25519KeyOfAnotherLength(@Between(max = 40) int length, Random random) throws Exception {
        byte[] point = new byte[length == 32 ? 0 : length];
        random.nextBytes(point);
        String key = "0" + (char) (point.length + 10) + "0\5\6\3+ep\3" + (char) (point.length + 1) + "\0"
                + new String(point, ISO_8859_1);
        SoftwarePasskey device =
                new SoftwarePasskey(KeyPairGenerator.getInstance("Ed25519").generateKeyPair(), -8, "Ed25519");
        JsonIn response = change(respond(device, "create"), "PublicKey", _ -> key);

        assertRejected(() -> verifier.registration(SITE, response));
    }

    @Test
    void rejectsOversizedFields() throws Exception {
        SoftwarePasskey device = new SoftwarePasskey();
        for (JsonIn response : List.of(
                change(respond(device, "create"), "CredentialID", _ -> "x".repeat(1024)),
                change(respond(device, "create"), "PublicKey", key -> key + "\0".repeat(1024)),
                // A sequence that claims to have 2 GiB.
                change(respond(device, "create"), "PublicKey", key -> "0\u0084\u007f\u00ff\u00ff\u00ff" + key),
                change(respond(device, "create"), "ClientData", _ -> "[".repeat(100_000)))) {
            assertRejected(() -> verifier.registration(SITE, response));
        }
    }
}
