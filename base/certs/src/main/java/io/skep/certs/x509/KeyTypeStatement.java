package io.skep.certs.x509;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.security.cert.X509Certificate;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.DERIA5String;
import org.bouncycastle.asn1.misc.MiscObjectIdentifiers;
import org.bouncycastle.asn1.x509.Extension;

/**
 * A comment in a CA's certificate, which states that its clients have only keys that BoringSSL supports. A server must
 * select its TLS library before it sees a client's key. The statement has no influence on who is trusted.
 */
public final class KeyTypeStatement {
    /** Stored in certificates. */
    private static final String TEXT = "Skep: this CA certifies only RSA, P-256 and P-384 keys";

    private KeyTypeStatement() {}

    public static Extension extension() {
        try {
            return Extension.create(MiscObjectIdentifiers.netscapeCertComment, false, new DERIA5String(TEXT));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static boolean isIn(X509Certificate ca) {
        byte[] comment = ca.getExtensionValue(MiscObjectIdentifiers.netscapeCertComment.getId());
        return comment != null
                && ASN1OctetString.getInstance(comment).equals(extension().getExtnValue());
    }
}
