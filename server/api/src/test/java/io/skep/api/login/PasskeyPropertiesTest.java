package io.skep.api.login;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.skep.api.http.ApiException;
import io.skep.api.http.JsonIn;
import io.skep.control.login.DashboardSite;
import io.skep.wire.Passkey;
import java.security.GeneralSecurityException;
import java.security.KeyPairGenerator;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.function.UnaryOperator;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import net.jqwik.api.constraints.IntRange;

@Tag("parser")
final class PasskeyPropertiesTest {
    private static final DashboardSite SITE = new DashboardSite("skep.home", 443);

    private final LoginChallenges challenges = new LoginChallenges(() -> 0);
    private final PasskeyVerifier verifier = new PasskeyVerifier(challenges);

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

    @Provide
    Arbitrary<Edit> edits() {
        return Combinators.combine(
                        Arbitraries.randomValue(random -> random.nextInt(1000)),
                        Arbitraries.of(0, 1, 1, 1, 2, 1000),
                        Arbitraries.strings().withCharRange('\0', '\u00ff').ofMaxLength(2))
                .as(Edit::new);
    }

    @Provide
    Arbitrary<SoftwarePasskey> devices() throws GeneralSecurityException {
        KeyPairGenerator rsa = KeyPairGenerator.getInstance("RSA");
        // The smallest key is the quickest.
        rsa.initialize(512);
        return Arbitraries.of(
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

    @Property(seed = "1", tries = 30)
    void acceptsOnlyVerifiedUsersAndReadsTheirCounter(@ForAll byte flags, @ForAll int counter) throws Exception {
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

    @Property(seed = "1", tries = 150)
    void rejectsAnyEditOfAnAssertion(
            @ForAll("devices") SoftwarePasskey device, @ForAll @IntRange(max = 3) int field, @ForAll("edits") Edit edit)
            throws Exception {
        Passkey passkey = verifier.registration(SITE, respond(device, "create"));
        String name = List.of("ClientData", "AuthenticatorData", "Signature", "CredentialID")
                .get(field);
        JsonIn response = change(respond(device, "get"), name, edit);

        assertRejected(() -> verifier.assertion(SITE, response, passkey));
    }

    /** Nothing signs a registration, so an edit may leave it valid. Logging in with its key must not crash either. */
    @Property(seed = "1", tries = 150)
    void anEditedRegistrationFailsOnlyWithAClientError(
            @ForAll("devices") SoftwarePasskey device, @ForAll @IntRange(max = 3) int field, @ForAll("edits") Edit edit)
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
    @Property(seed = "1", tries = 40)
    void rejectsAnEd25519KeyOfAnotherLength(@ForAll @IntRange(max = 40) int length, @ForAll Random random)
            throws Exception {
        byte[] point = new byte[length == 32 ? 0 : length];
        random.nextBytes(point);
        String key = "0" + (char) (point.length + 10) + "0\5\6\3+ep\3" + (char) (point.length + 1) + "\0"
                + new String(point, ISO_8859_1);
        SoftwarePasskey device =
                new SoftwarePasskey(KeyPairGenerator.getInstance("Ed25519").generateKeyPair(), -8, "Ed25519");
        JsonIn response = change(respond(device, "create"), "PublicKey", _ -> key);

        assertRejected(() -> verifier.registration(SITE, response));
    }

    @Example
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
