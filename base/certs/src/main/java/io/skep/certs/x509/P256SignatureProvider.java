package io.skep.certs.x509;

import java.io.IOException;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.Security;
import java.security.Signature;
import java.security.SignatureException;
import java.security.SignatureSpi;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECKey;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.bouncycastle.crypto.params.ECPrivateKeyParameters;
import org.bouncycastle.crypto.params.ECPublicKeyParameters;
import org.bouncycastle.crypto.params.ParametersWithRandom;
import org.bouncycastle.crypto.signers.ECDSASigner;
import org.bouncycastle.crypto.signers.StandardDSAEncoding;
import org.bouncycastle.crypto.util.PrivateKeyFactory;
import org.bouncycastle.crypto.util.PublicKeyFactory;
import org.jspecify.annotations.Nullable;

/**
 * The security provider {@value #NAME}, which creates and verifies ECDSA P-256 signatures with Bouncy Castle.
 *
 * <p>The JDK's implementation relies on the optimizing compiler (C2). With C1, which Skep uses on small hosts, it is
 * four times slower, and a manager creates one signature and verifies two for each joining node. In the interpreter, as
 * when a starting daemon verifies its own certificates, it is slower still. Verification handles no secrets, so it need
 * not run in constant time. For signing, Bouncy Castle multiplies the base point with a step count and memory access
 * pattern that are independent of the secret scalar, and inverts the scalar in constant time.
 *
 * <p>Precomputed values are cached for the {@value #KEYS_MAX} most recently used public keys, which include the root
 * CA's key that verifies every node.
 *
 * <p>The provider has the lowest priority and is used only when requested by name, unless a process calls
 * {@link #prefer}.
 */
public final class P256SignatureProvider extends Provider {
    static final String NAME = "SkepEllipticSignatures";
    public static final String ALGORITHM = "SHA256withECDSA";

    private static final int CURVE_BITS = 256;
    private static final int KEYS_MAX = 16;
    private static final SecureRandom RANDOM = new SecureRandom();

    /** Keyed by encoded public key. Guarded by the map's monitor. */
    private static final Map<ByteBuffer, ECPublicKeyParameters> KEYS = new LinkedHashMap<>(2 * KEYS_MAX, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<ByteBuffer, ECPublicKeyParameters> eldest) {
            return size() > KEYS_MAX;
        }
    };

    static {
        Security.addProvider(new P256SignatureProvider());
    }

    private P256SignatureProvider() {
        super(NAME, "1", "ECDSA signatures");
        putService(new Service(this, "Signature", ALGORITHM, Operation.class.getName(), null, null) {
            @Override
            public Object newInstance(@Nullable Object parameter) {
                return new Operation();
            }

            @Override
            public boolean supportsParameter(Object parameter) {
                return parameter instanceof Key key && providerFor(ALGORITHM, key) != null;
            }
        });
    }

    /** Makes this the default provider for P-256 signatures, including those of the JDK's TLS. */
    public static synchronized void prefer() {
        Security.removeProvider(NAME);
        Security.insertProviderAt(new P256SignatureProvider(), 1);
    }

    /** Returns this provider's name if it supports the algorithm and key, or null for the default provider. */
    public static @Nullable String providerFor(String algorithm, Key key) {
        boolean fits = algorithm.equals(ALGORITHM)
                && key instanceof ECKey elliptic
                && elliptic.getParams().getOrder().bitLength() == CURVE_BITS;
        return fits ? NAME : null;
    }

    static Signature signature(String algorithm, Key key) throws GeneralSecurityException {
        String provider = providerFor(algorithm, key);
        return provider == null ? Signature.getInstance(algorithm) : Signature.getInstance(algorithm, provider);
    }

    /** Verifies a certificate's signature with the issuer's public key. */
    public static void verify(X509Certificate certificate, PublicKey key) throws GeneralSecurityException {
        String provider = providerFor(certificate.getSigAlgName(), key);
        if (provider == null) {
            certificate.verify(key);
        } else {
            certificate.verify(key, provider);
        }
    }

    /** Returns this provider's name if it supports every signature of a path from leaf to root, otherwise null. */
    static @Nullable String providerFor(List<X509Certificate> path) {
        for (int i = 0; i + 1 < path.size(); i++) {
            if (providerFor(path.get(i).getSigAlgName(), path.get(i + 1).getPublicKey()) == null) {
                return null;
            }
        }
        return NAME;
    }

    private static ECPublicKeyParameters publicKey(byte[] encoded) throws InvalidKeyException {
        ByteBuffer name = ByteBuffer.wrap(encoded);
        synchronized (KEYS) {
            ECPublicKeyParameters known = KEYS.get(name);
            if (known != null) {
                return known;
            }
        }
        try {
            if (PublicKeyFactory.createKey(encoded) instanceof ECPublicKeyParameters elliptic) {
                synchronized (KEYS) {
                    KEYS.put(name, elliptic);
                }
                return elliptic;
            }
        } catch (IOException | RuntimeException e) {
            throw new InvalidKeyException("malformed public key", e);
        }
        throw new InvalidKeyException("not an elliptic curve key");
    }

    private static final class Operation extends SignatureSpi {
        private final MessageDigest digest;
        private @Nullable ECPublicKeyParameters key;
        private @Nullable ECPrivateKeyParameters secret;

        Operation() {
            try {
                digest = MessageDigest.getInstance("SHA-256");
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException("SHA-256 is not available in this JDK", e);
            }
        }

        @Override
        protected void engineInitVerify(PublicKey publicKey) throws InvalidKeyException {
            key = publicKey(publicKey.getEncoded());
            secret = null;
            digest.reset();
        }

        @Override
        protected void engineUpdate(byte b) {
            digest.update(b);
        }

        @Override
        protected void engineUpdate(byte[] bytes, int offset, int length) {
            digest.update(bytes, offset, length);
        }

        @Override
        protected boolean engineVerify(byte[] signature) throws SignatureException {
            if (key == null) {
                throw new SignatureException("signature not initialized for verification");
            }
            byte[] hash = digest.digest();
            try {
                BigInteger[] numbers =
                        StandardDSAEncoding.INSTANCE.decode(key.getParameters().getN(), signature);
                ECDSASigner check = new ECDSASigner();
                check.init(false, key);
                return check.verifySignature(hash, numbers[0], numbers[1]);
            } catch (IOException | RuntimeException e) {
                throw new SignatureException("malformed signature", e);
            }
        }

        @Override
        protected void engineInitSign(PrivateKey privateKey) throws InvalidKeyException {
            try {
                if (PrivateKeyFactory.createKey(privateKey.getEncoded()) instanceof ECPrivateKeyParameters elliptic) {
                    secret = elliptic;
                    key = null;
                    digest.reset();
                    return;
                }
            } catch (IOException | RuntimeException e) {
                throw new InvalidKeyException("malformed private key", e);
            }
            throw new InvalidKeyException("not an elliptic curve key");
        }

        @Override
        protected byte[] engineSign() throws SignatureException {
            if (secret == null) {
                throw new SignatureException("signature not initialized for signing");
            }
            ECDSASigner signer = new ECDSASigner();
            signer.init(true, new ParametersWithRandom(secret, RANDOM));
            BigInteger[] numbers = signer.generateSignature(digest.digest());
            try {
                return StandardDSAEncoding.INSTANCE.encode(
                        secret.getParameters().getN(), numbers[0], numbers[1]);
            } catch (IOException e) {
                throw new SignatureException("failed to encode signature", e);
            }
        }

        @Override
        @Deprecated
        protected void engineSetParameter(String name, Object value) {
            throw new UnsupportedOperationException("ECDSA has no parameters");
        }

        @Override
        @Deprecated
        protected Object engineGetParameter(String name) {
            throw new UnsupportedOperationException("ECDSA has no parameters");
        }
    }
}
