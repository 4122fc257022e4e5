package io.skep.api.login;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.skep.api.http.JsonIn;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.dashboard.PasskeyAssertion;
import io.skep.apitypes.dashboard.PasskeyRegistration;
import io.skep.common.Digests;
import io.skep.control.access.login.DashboardSite;
import io.skep.wire.Passkey;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.Signature;
import java.security.spec.X509EncodedKeySpec;
import java.util.Map;

/**
 * Verifies a browser's WebAuthn responses, as in sections 7.1 and 7.2 of the specification. The invitation authorizes a
 * passkey, so no attestation is requested. Browsers supply the key in DER, which spares a CBOR parser.
 */
final class PasskeyVerifier {
    private static final int FLAGS_OFFSET = 32;
    private static final int COUNTER_OFFSET = 33;
    private static final int USER_PRESENT_AND_VERIFIED = 0x05;
    private static final int FIELD_BYTES_MAX = 1023;

    /** The JDK's names for a COSE algorithm. */
    private record Algorithm(String key, String signature) {}

    private static final Map<Integer, Algorithm> ALGORITHMS = Map.of(
            -7, new Algorithm("EC", "SHA256withECDSA"),
            -8, new Algorithm("Ed25519", "Ed25519"),
            -257, new Algorithm("RSA", "SHA256withRSA"));

    private final LoginChallenges challenges;

    PasskeyVerifier(LoginChallenges challenges) {
        this.challenges = challenges;
    }

    /** Verifies the result of {@code navigator.credentials.create}, and returns the new passkey. */
    Passkey registration(DashboardSite site, PasskeyRegistration response) {
        checkClientData(site, response.clientData(), "webauthn.create");
        Passkey passkey = Passkey.newBuilder()
                .setSignCount(checkAuthenticatorData(site, response.authenticatorData()))
                .setCredentialId(response.credentialId())
                .setPublicKey(response.publicKey())
                .setAlgorithm(response.algorithm())
                .build();
        require(
                passkey.getCredentialId().size() <= FIELD_BYTES_MAX
                        && passkey.getPublicKey().size() <= FIELD_BYTES_MAX,
                "its ID or key is too long; use another authenticator");
        var _ = verifierOf(passkey);
        return passkey;
    }

    /** Verifies the result of {@code navigator.credentials.get}, and returns its signature counter. */
    int assertion(DashboardSite site, PasskeyAssertion response, Passkey passkey) {
        checkClientData(site, response.clientData(), "webauthn.get");
        int signCount = checkAuthenticatorData(site, response.authenticatorData());
        require(
                response.credentialId().equals(passkey.getCredentialId()) && isSigned(response, passkey),
                "invalid signature; choose another passkey");
        return signCount;
    }

    private void checkClientData(DashboardSite site, ByteString clientData, String type) {
        JsonIn data = JsonIn.parse(clientData.toByteArray());
        require(challenges.redeem(data.text("challenge")), "the challenge has expired; try again");
        require(data.text("type").equals(type), "expected a response of type " + type);
        require(
                data.text("origin").equals(site.origin()) && !data.flag("crossOrigin"),
                "another site requested it; open " + site.origin());
    }

    /** Returns the signature counter. */
    private static int checkAuthenticatorData(DashboardSite site, ByteString data) {
        require(data.size() >= COUNTER_OFFSET + Integer.BYTES, "the authenticator's data is truncated");
        require(
                data.startsWith(
                        ByteString.copyFrom(Digests.sha256().digest(site.host().getBytes(UTF_8)))),
                "it does not belong to " + site.host());
        require(
                (data.byteAt(FLAGS_OFFSET) & USER_PRESENT_AND_VERIFIED) == USER_PRESENT_AND_VERIFIED,
                "the device did not verify its user; set up a screen lock or PIN");
        return ByteBuffer.wrap(data.toByteArray()).getInt(COUNTER_OFFSET);
    }

    private static boolean isSigned(PasskeyAssertion response, Passkey passkey) {
        try {
            Signature verifier = verifierOf(passkey);
            verifier.update(response.authenticatorData().toByteArray());
            verifier.update(Digests.sha256().digest(response.clientData().toByteArray()));
            return verifier.verify(response.signature().toByteArray());
        } catch (GeneralSecurityException _) {
            return false;
        }
    }

    private static Signature verifierOf(Passkey passkey) {
        Algorithm algorithm = ALGORITHMS.get(passkey.getAlgorithm());
        if (algorithm == null) {
            throw rejected("unsupported algorithm " + passkey.getAlgorithm() + "; use another authenticator");
        }
        try {
            Signature verifier = Signature.getInstance(algorithm.signature());
            verifier.initVerify(KeyFactory.getInstance(algorithm.key())
                    .generatePublic(
                            new X509EncodedKeySpec(passkey.getPublicKey().toByteArray())));
            return verifier;
        } catch (GeneralSecurityException | RuntimeException _) {
            // The JDK throws unchecked exceptions for some malformed keys, such as an empty Ed25519 key.
            throw rejected("invalid public key; use another authenticator");
        }
    }

    private static void require(boolean condition, String problem) {
        if (!condition) {
            throw rejected(problem);
        }
    }

    private static ApiException rejected(String problem) {
        return new ApiException(403, "failed to verify the passkey: " + problem);
    }
}
