package io.skep.api.login;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.skep.api.http.JsonOut;
import io.skep.certs.x509.PrivateKeys;
import io.skep.common.Digests;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.Signature;
import java.util.Map;

/** Produces the responses of a browser and its authenticator. Tests change its fields to make them invalid. */
final class SoftwarePasskey {
    String origin = "https://skep.home";
    String host = "skep.home";
    boolean crossOrigin;
    int flags = 0x05;
    int counter;
    String loginId = "";
    String invitation = "";
    KeyPair keys;

    private final int algorithm;
    private final String signatureAlgorithm;

    SoftwarePasskey() {
        this(PrivateKeys.generateEcdsa(), -7, "SHA256withECDSA");
    }

    SoftwarePasskey(KeyPair keys, int algorithm, String signatureAlgorithm) {
        this.keys = keys;
        this.algorithm = algorithm;
        this.signatureAlgorithm = signatureAlgorithm;
    }

    /** Returns the JSON of a response to the operation {@code create} or {@code get}. */
    String respond(String operation, String challenge) throws GeneralSecurityException {
        byte[] client = JsonOut.object(out -> {
            out.text("type", "webauthn." + operation);
            out.text("challenge", challenge);
            out.text("origin", origin);
            out.flag("crossOrigin", crossOrigin);
        });
        byte[] data = ByteBuffer.allocate(37)
                .put(Digests.sha256().digest(host.getBytes(UTF_8)))
                .put((byte) flags)
                .putInt(counter)
                .array();
        Signature signer = Signature.getInstance(signatureAlgorithm);
        signer.initSign(keys.getPrivate());
        signer.update(data);
        signer.update(Digests.sha256().digest(client));
        Map<String, byte[]> fields = Map.of(
                "ClientData",
                client,
                "AuthenticatorData",
                data,
                "Signature",
                signer.sign(),
                "PublicKey",
                keys.getPublic().getEncoded(),
                "CredentialID",
                new byte[16],
                "UserHandle",
                loginId.getBytes(UTF_8));
        byte[] json = JsonOut.object(out -> {
            out.text("Invitation", invitation);
            out.number("Algorithm", algorithm);
            fields.forEach((name, value) -> out.bytesOrOmit(name, ByteString.copyFrom(value)));
        });
        return new String(json, UTF_8);
    }
}
