package io.skep.acme.x509;

import com.google.protobuf.ByteString;
import io.skep.certs.x509.PrivateKeys;
import io.skep.common.Digests;
import io.skep.wire.AcmeAccount;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.KeyPair;
import java.security.interfaces.ECPublicKey;
import java.security.spec.ECPoint;
import java.util.Base64;
import org.bouncycastle.util.BigIntegers;

/** Generates the key of an ACME account, without loading the ACME client. */
public final class AcmeAccounts {
    private static final Base64.Encoder BASE64 = Base64.getUrlEncoder().withoutPadding();
    private static final int COORDINATE_BYTES = 32;

    private AcmeAccounts() {}

    public static AcmeAccount generate() {
        KeyPair key = PrivateKeys.generateEcdsa();
        ECPoint point = ((ECPublicKey) key.getPublic()).getW();
        // The canonical form of RFC 7638.
        String webKey = "{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\"%s\",\"y\":\"%s\"}"
                .formatted(encode(point.getAffineX()), encode(point.getAffineY()));
        return AcmeAccount.newBuilder()
                .setKey(ByteString.copyFromUtf8(PrivateKeys.encode(key.getPrivate())))
                .setPublicKey(ByteString.copyFrom(key.getPublic().getEncoded()))
                .setThumbprint(BASE64.encodeToString(Digests.sha256().digest(webKey.getBytes(StandardCharsets.UTF_8))))
                .build();
    }

    private static String encode(BigInteger coordinate) {
        return BASE64.encodeToString(BigIntegers.asUnsignedByteArray(COORDINATE_BYTES, coordinate));
    }
}
