package io.skep.backup.adopt;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.TrustRoot;
import io.skep.certs.swarm.UnlockKey;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.Pem;
import io.skep.certs.x509.PrivateKeys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import javax.crypto.Cipher;
import javax.crypto.spec.IvParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.pkcs.EncryptedPrivateKeyInfo;
import org.bouncycastle.asn1.pkcs.PBES2Parameters;
import org.bouncycastle.asn1.pkcs.PBKDF2Params;
import org.bouncycastle.crypto.generators.PKCS5S2ParametersGenerator;
import org.bouncycastle.crypto.params.KeyParameter;
import org.jspecify.annotations.Nullable;

/** The certificates and keys of a Docker Engine, read from its {@code swarm} directory. */
public final class DockerCredentials {
    private static final List<String> RAFT_KEY_HEADERS = List.of("raft-dek", "raft-dek-pending");
    private static final int AES_KEY_BITS = 256;

    private final NodeCredentials node;
    private final List<ByteString> raftKeys;

    private DockerCredentials(NodeCredentials node, List<ByteString> raftKeys) {
        this.node = node;
        this.raftKeys = raftKeys;
    }

    /** Reads the files. The unlock key is needed for a manager of an autolocked swarm, and ignored otherwise. */
    public static DockerCredentials read(Path swarm, @Nullable UnlockKey unlockKey)
            throws IOException, CredentialException {
        Path keyFile = swarm.resolve("certificates/swarm-node.key");
        String source = keyFile.toString();
        ByteString text = read(keyFile);
        Pem block = Pem.parse(text, source).getFirst();
        PrivateKey key;
        if (!PrivateKeys.isEncrypted(text, source)) {
            key = PrivateKeys.parse(text, source, null);
        } else if (unlockKey == null) {
            throw new CredentialException("the swarm is autolocked; put the key from \"docker swarm unlock-key -q\""
                    + " into SKEP_UNLOCK_KEY, or into a file for --unlock-key-file");
        } else {
            key = decrypt(block, unlockKey, source);
        }
        List<X509Certificate> chain = chain(swarm);
        if (!PrivateKeys.match(chain.getFirst().getPublicKey(), key)) {
            throw new CredentialException(source + " does not match the node certificate");
        }
        DockerDecrypter decrypter = new DockerDecrypter(unlockKey == null ? List.of() : List.of(unlockKey.bytes()));
        List<ByteString> raftKeys = new ArrayList<>();
        try {
            for (String header : RAFT_KEY_HEADERS) {
                String encoded = block.headers().get(header);
                if (encoded != null) {
                    raftKeys.add(decrypter.open(
                            ByteString.copyFrom(Base64.getDecoder().decode(encoded)), header + " in " + source));
                }
            }
        } catch (IllegalArgumentException e) {
            throw new CredentialException(source + " has a corrupt Raft key", e);
        }
        NodeIdentity identity = NodeIdentity.of(chain.getFirst());
        return new DockerCredentials(new NodeCredentials(root(swarm), identity, chain, key, 0, Map.of()), raftKeys);
    }

    /** Reads the node's certificate and its intermediates, which need no key. */
    public static List<X509Certificate> chain(Path swarm) throws IOException, CredentialException {
        Path file = swarm.resolve("certificates/swarm-node.crt");
        return Certificates.parse(read(file), file.toString());
    }

    /** Reads the root CA certificate. */
    public static TrustRoot root(Path swarm) throws IOException, CredentialException {
        return TrustRoot.parse(read(swarm.resolve("certificates/swarm-root-ca.crt")));
    }

    /** Returns the node's identity, without the keys of Docker's Raft log. */
    public NodeCredentials node() {
        return node;
    }

    DockerDecrypter raftDecrypter() {
        return new DockerDecrypter(raftKeys);
    }

    /** The password is the unlock key's raw bytes, which the JDK's PBKDF2 cannot take. */
    private static PrivateKey decrypt(Pem block, UnlockKey unlockKey, String source) throws CredentialException {
        if (!block.type().equals(Pem.ENCRYPTED_PRIVATE_KEY)) {
            throw new CredentialException(
                    source + " has the key format of Docker 17; run \"docker swarm ca --rotate\"");
        }
        try {
            EncryptedPrivateKeyInfo info =
                    EncryptedPrivateKeyInfo.getInstance(block.content().toByteArray());
            PBES2Parameters scheme =
                    PBES2Parameters.getInstance(info.getEncryptionAlgorithm().getParameters());
            PBKDF2Params derivation =
                    PBKDF2Params.getInstance(scheme.getKeyDerivationFunc().getParameters());
            PKCS5S2ParametersGenerator generator = new PKCS5S2ParametersGenerator();
            generator.init(
                    unlockKey.bytes().toByteArray(),
                    derivation.getSalt(),
                    derivation.getIterationCount().intValueExact());
            byte[] key = ((KeyParameter) generator.generateDerivedParameters(AES_KEY_BITS)).getKey();
            byte[] iv = ASN1OctetString.getInstance(scheme.getEncryptionScheme().getParameters())
                    .getOctets();
            @SuppressWarnings("InsecureCryptoUsage") // Docker's file format.
            Cipher cipher = Cipher.getInstance("AES/CBC/PKCS5Padding");
            cipher.init(Cipher.DECRYPT_MODE, new SecretKeySpec(key, "AES"), new IvParameterSpec(iv));
            String plain = new Pem(Pem.PRIVATE_KEY, cipher.doFinal(info.getEncryptedData())).encode();
            return PrivateKeys.parse(ByteString.copyFromUtf8(plain), source, null);
        } catch (GeneralSecurityException | CredentialException | RuntimeException e) {
            throw new CredentialException(
                    "invalid unlock key: it does not decrypt " + source
                            + "; use the key that the swarm had under Docker",
                    e);
        }
    }

    private static ByteString read(Path file) throws IOException {
        return ByteString.copyFrom(Files.readAllBytes(file));
    }
}
