package io.skep.certs.x509;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.interfaces.ECKey;
import java.security.interfaces.EdECKey;
import java.security.interfaces.RSAKey;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.MGF1ParameterSpec;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.PSSParameterSpec;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import javax.crypto.BadPaddingException;
import javax.crypto.Cipher;
import javax.crypto.EncryptedPrivateKeyInfo;
import javax.crypto.SecretKey;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.IvParameterSpec;
import javax.crypto.spec.PBEKeySpec;
import javax.crypto.spec.PBEParameterSpec;
import org.bouncycastle.asn1.ASN1Primitive;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.edec.EdECObjectIdentifiers;
import org.bouncycastle.asn1.pkcs.PKCSObjectIdentifiers;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.pkcs.RSAPrivateKey;
import org.bouncycastle.asn1.sec.ECPrivateKey;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;
import org.bouncycastle.openssl.PEMException;
import org.bouncycastle.openssl.bc.BcPEMDecryptorProvider;
import org.jspecify.annotations.Nullable;

/** Generates, encodes and parses private keys in PEM format, including the variants that openssl writes. */
public final class PrivateKeys {
    /** PBKDF2-HMAC-SHA512 iterations for passphrase-protected keys (OWASP's 2023 recommendation). */
    private static final int PASSPHRASE_ROUNDS = 210_000;

    private static final String PASSPHRASE_SCHEME = "PBEWithHmacSHA512AndAES_256";

    private static final String PSS = "RSASSA-PSS";

    private PrivateKeys() {}

    public static KeyPair generateEcdsa() {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
            generator.initialize(new ECGenParameterSpec("secp256r1"));
            return generator.generateKeyPair();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("ECDSA P-256 is not available in this JDK", e);
        }
    }

    public static KeyPair generateRsa(int bits) {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
            generator.initialize(bits);
            return generator.generateKeyPair();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("RSA is not available in this JDK", e);
        }
    }

    /** PKCS#8, not encrypted. */
    public static String encode(PrivateKey key) {
        return new Pem(Pem.PRIVATE_KEY, key.getEncoded()).encode();
    }

    /**
     * PKCS#8 encrypted with PBES2: AES-256-CBC under a key from PBKDF2 with HMAC-SHA512. {@code openssl pkey} reads it.
     */
    public static String encode(PrivateKey key, char[] passphrase, SecureRandom random) {
        byte[] salt = new byte[16];
        random.nextBytes(salt);
        byte[] iv = new byte[16];
        random.nextBytes(iv);
        try {
            PBEKeySpec spec = new PBEKeySpec(passphrase);
            SecretKey secret = SecretKeyFactory.getInstance(PASSPHRASE_SCHEME).generateSecret(spec);
            Cipher cipher = Cipher.getInstance(PASSPHRASE_SCHEME);
            cipher.init(
                    Cipher.ENCRYPT_MODE,
                    secret,
                    new PBEParameterSpec(salt, PASSPHRASE_ROUNDS, new IvParameterSpec(iv)));
            byte[] encrypted = cipher.doFinal(key.getEncoded());
            spec.clearPassword();
            // The JDK's EncryptedPrivateKeyInfo does not know the OID of the JDK's own algorithm.
            byte[] info = new org.bouncycastle.asn1.pkcs.EncryptedPrivateKeyInfo(
                            new AlgorithmIdentifier(
                                    PKCSObjectIdentifiers.id_PBES2,
                                    ASN1Primitive.fromByteArray(
                                            cipher.getParameters().getEncoded())),
                            encrypted)
                    .getEncoded();
            return new Pem(Pem.ENCRYPTED_PRIVATE_KEY, info).encode();
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException("failed to encrypt private key", e);
        }
    }

    /**
     * Parses the first private key of a PEM text: PKCS#8 (plain or encrypted), or PKCS#1 or SEC 1 (plain or with
     * openssl's legacy encryption).
     *
     * @param source names the text in errors
     * @param passphrase null if unknown
     */
    public static PrivateKey parse(ByteString text, String source, char @Nullable [] passphrase)
            throws CredentialException {
        return decode(firstKey(Pem.parse(text, source), source), source, passphrase);
    }

    /** Whether the first private key of a PEM text needs a passphrase. */
    public static boolean isEncrypted(ByteString text, String source) throws CredentialException {
        Pem block = firstKey(Pem.parse(text, source), source);
        return block.type().equals(Pem.ENCRYPTED_PRIVATE_KEY) || block.headers().containsKey("DEK-Info");
    }

    private static Pem firstKey(List<Pem> blocks, String source) throws CredentialException {
        for (Pem block : blocks) {
            if (block.type().endsWith(Pem.PRIVATE_KEY)) {
                return block;
            }
        }
        throw new CredentialException(
                source + " contains no private key; found: " + blocks.getFirst().type());
    }

    private static PrivateKey decode(Pem block, String source, char @Nullable [] passphrase)
            throws CredentialException {
        byte[] content = block.content().toByteArray();
        boolean encrypted = block.type().equals(Pem.ENCRYPTED_PRIVATE_KEY)
                || block.headers().containsKey("DEK-Info");
        if (encrypted && passphrase == null) {
            throw new CredentialException(source + " is encrypted; a passphrase is required");
        }
        try {
            if (encrypted && !block.type().equals(Pem.ENCRYPTED_PRIVATE_KEY)) {
                content = decryptOpenssl(block, content, source, passphrase);
            }
            return switch (block.type()) {
                case Pem.PRIVATE_KEY -> fromInfo(PrivateKeyInfo.getInstance(content), source);
                case Pem.ENCRYPTED_PRIVATE_KEY ->
                    fromInfo(PrivateKeyInfo.getInstance(decryptInfo(content, source, passphrase)), source);
                case "RSA PRIVATE KEY" ->
                    fromInfo(
                            new PrivateKeyInfo(
                                    new AlgorithmIdentifier(PKCSObjectIdentifiers.rsaEncryption, DERNull.INSTANCE),
                                    RSAPrivateKey.getInstance(content)),
                            source);
                case "EC PRIVATE KEY" -> {
                    ECPrivateKey key = ECPrivateKey.getInstance(content);
                    yield fromInfo(
                            new PrivateKeyInfo(
                                    new AlgorithmIdentifier(
                                            X9ObjectIdentifiers.id_ecPublicKey, key.getParametersObject()),
                                    key),
                            source);
                }
                default ->
                    throw new CredentialException(source + " has the unsupported key format \"" + block.type()
                            + "\"; convert it with: openssl pkcs8 -topk8 -nodes");
            };
        } catch (IOException | GeneralSecurityException | RuntimeException e) {
            // One wrong passphrase in 256 passes the padding check and is detected only here.
            throw encrypted
                    ? wrongPassphrase(source, e)
                    : new CredentialException(source + " contains a malformed or unsupported private key", e);
        }
    }

    private static CredentialException wrongPassphrase(String source, Exception cause) {
        return new CredentialException("failed to decrypt " + source + ": wrong passphrase or corrupt file", cause);
    }

    private static byte[] decryptOpenssl(Pem block, byte[] content, String source, char @Nullable [] passphrase)
            throws CredentialException {
        String[] info = block.headers().getOrDefault("DEK-Info", "").split(",", -1);
        if (info.length != 2) {
            throw new CredentialException(source + ": malformed DEK-Info header");
        }
        try {
            return new BcPEMDecryptorProvider(passphrase)
                    .get(info[0])
                    .decrypt(content, HexFormat.of().parseHex(info[1]));
        } catch (PEMException e) {
            throw wrongPassphrase(source, e);
        }
    }

    private static byte[] decryptInfo(byte[] content, String source, char @Nullable [] passphrase)
            throws CredentialException, IOException {
        EncryptedPrivateKeyInfo info = new EncryptedPrivateKeyInfo(content);
        try {
            AlgorithmParameters parameters = info.getAlgParameters();
            // For PBES2, the cipher and hash are named by the parameters' toString(), not by the algorithm name.
            String algorithm = parameters == null || !info.getAlgName().equals("PBES2")
                    ? info.getAlgName()
                    : parameters.toString();
            SecretKey secret = SecretKeyFactory.getInstance(algorithm).generateSecret(new PBEKeySpec(passphrase));
            Cipher cipher = Cipher.getInstance(algorithm);
            cipher.init(Cipher.DECRYPT_MODE, secret, parameters);
            return cipher.doFinal(info.getEncryptedData());
        } catch (BadPaddingException | InvalidKeySpecException e) {
            throw wrongPassphrase(source, e);
        } catch (GeneralSecurityException e) {
            throw new CredentialException(source + " is encrypted with an unsupported algorithm", e);
        }
    }

    private static final Map<String, String> FACTORIES = Map.of(
            PKCSObjectIdentifiers.rsaEncryption.getId(), "RSA",
            X9ObjectIdentifiers.id_ecPublicKey.getId(), "EC",
            EdECObjectIdentifiers.id_Ed25519.getId(), "Ed25519",
            EdECObjectIdentifiers.id_Ed448.getId(), "Ed448",
            PKCSObjectIdentifiers.id_RSASSA_PSS.getId(), PSS);

    private static PrivateKey fromInfo(PrivateKeyInfo info, String source)
            throws CredentialException, GeneralSecurityException, IOException {
        String oid = info.getPrivateKeyAlgorithm().getAlgorithm().getId();
        String factory = FACTORIES.get(oid);
        if (factory == null) {
            throw new CredentialException(
                    source + " has the unsupported key algorithm " + oid + "; use ECDSA, RSA or Ed25519");
        }
        return KeyFactory.getInstance(factory).generatePrivate(new PKCS8EncodedKeySpec(info.getEncoded()));
    }

    /** The signature algorithm to use with a key: SHA-256, or more where the curve is longer. */
    public static String signatureAlgorithm(Key key) throws CredentialException {
        if (key instanceof ECKey ec) {
            int bits = ec.getParams().getOrder().bitLength();
            return bits <= 256 ? "SHA256withECDSA" : bits <= 384 ? "SHA384withECDSA" : "SHA512withECDSA";
        }
        if (key.getAlgorithm().equals("RSA")) {
            return "SHA256withRSA";
        }
        if (key instanceof EdECKey edwards) {
            return edwards.getParams().getName();
        }
        throw new CredentialException(
                "unsupported signing key algorithm " + key.getAlgorithm() + "; use ECDSA, RSA or Ed25519");
    }

    private static Signature probeSignature(Key key, PublicKey certified)
            throws GeneralSecurityException, CredentialException {
        if (!key.getAlgorithm().equals(PSS)) {
            return P256SignatureProvider.signature(signatureAlgorithm(key), key);
        }
        Signature signature = Signature.getInstance(PSS);
        // Such a key may be restricted to one hash function.
        signature.setParameter(
                certified instanceof RSAKey rsa && rsa.getParams() != null
                        ? rsa.getParams()
                        : new PSSParameterSpec(
                                "SHA-256", "MGF1", MGF1ParameterSpec.SHA256, 32, PSSParameterSpec.TRAILER_FIELD_BC));
        return signature;
    }

    public static boolean match(PublicKey publicKey, PrivateKey privateKey) {
        try {
            byte[] probe = "key pair probe".getBytes(StandardCharsets.US_ASCII);
            Signature signer = probeSignature(privateKey, publicKey);
            signer.initSign(privateKey);
            signer.update(probe);
            Signature verifier = probeSignature(publicKey, publicKey);
            verifier.initVerify(publicKey);
            verifier.update(probe);
            return verifier.verify(signer.sign());
        } catch (GeneralSecurityException | CredentialException e) {
            return false;
        }
    }
}
