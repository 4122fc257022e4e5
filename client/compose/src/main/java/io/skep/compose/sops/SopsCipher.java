package io.skep.compose.sops;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.common.Digests;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;

/** Decrypts the values of one SOPS file, in their order, and verifies the MAC over them. Errors never quote a value. */
final class SopsCipher {
    private static final Pattern ENCRYPTED =
            Pattern.compile("ENC\\[AES256_GCM,data:([^,]*+),iv:([^,]++),tag:([^,]++),type:(\\w++)]");
    private static final int TAG_BITS = 128;

    /** Nothing authenticates a value's type, so a damaged one would turn a number into a string. */
    private static final Set<String> TYPES = Set.of("str", "int", "float", "bool", "bytes", "time", "comment");

    /** @param ageFiles the data key, as an armored age file for each recipient */
    record Metadata(List<String> ageFiles, String lastModified, String mac, boolean macOnlyEncrypted) {}

    private final Metadata metadata;
    private final byte[] dataKey;
    private final MessageDigest hash;
    private final Consumer<String> decrypted;

    SopsCipher(Metadata metadata, List<AgePrivateKey> keys, Consumer<String> decrypted) throws IOException {
        this.metadata = metadata;
        this.dataKey = dataKey(metadata, keys);
        this.decrypted = decrypted;
        try {
            hash = MessageDigest.getInstance("SHA-512");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
        if (metadata.macOnlyEncrypted()) {
            hash.update(Digests.sha256().digest("sops".getBytes(UTF_8)));
        }
    }

    private static byte[] dataKey(Metadata metadata, List<AgePrivateKey> keys) throws IOException {
        for (String armored : metadata.ageFiles()) {
            try {
                byte[] key = new AgeFile(Base64.getDecoder().decode(armored.replaceAll("-----[A-Z ]++-----|\\s", "")))
                        .decrypt(keys);
                if (key != null) {
                    return key;
                }
            } catch (IOException | IllegalArgumentException e) {
                throw changed();
            }
        }
        throw new IOException(
                "it is not encrypted to this cluster's age key; add the key that \"skep stack recipient\" prints to .sops.yaml, in a single key group, and run: sops updatekeys FILE");
    }

    /** Returns the type of an encrypted value, such as {@code str}; empty for any other text. */
    static String type(String text) {
        Matcher parts = ENCRYPTED.matcher(text);
        return parts.matches() ? parts.group(4) : "";
    }

    /**
     * Returns the next value of the file, decrypted if it is encrypted.
     *
     * @param path the keys that lead to it, each followed by a colon
     */
    byte[] next(String text, String path) throws IOException {
        boolean encrypted = !type(text).isEmpty();
        byte[] value = encrypted ? decrypt(text, path) : text.getBytes(UTF_8);
        if (encrypted || !metadata.macOnlyEncrypted()) {
            hash.update(value);
        }
        if (encrypted) {
            decrypted.accept(new String(value, UTF_8));
        }
        return value;
    }

    void verify() throws IOException {
        byte[] actual = HexFormat.of().withUpperCase().formatHex(hash.digest()).getBytes(UTF_8);
        if (!MessageDigest.isEqual(actual, decrypt(metadata.mac(), metadata.lastModified()))) {
            throw changed();
        }
    }

    private byte[] decrypt(String text, String associatedData) throws IOException {
        Matcher parts = ENCRYPTED.matcher(text);
        if (!parts.matches() || !TYPES.contains(parts.group(4))) {
            throw changed();
        }
        try {
            Base64.Decoder base64 = Base64.getDecoder();
            ByteArrayOutputStream ciphertext = new ByteArrayOutputStream();
            ciphertext.writeBytes(base64.decode(parts.group(1)));
            ciphertext.writeBytes(base64.decode(parts.group(3)));
            Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
            cipher.init(
                    Cipher.DECRYPT_MODE,
                    new SecretKeySpec(dataKey, "AES"),
                    new GCMParameterSpec(TAG_BITS, base64.decode(parts.group(2))));
            cipher.updateAAD(associatedData.getBytes(UTF_8));
            return cipher.doFinal(ciphertext.toByteArray());
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw changed();
        }
    }

    static IOException changed() {
        return new IOException(
                "it was changed without sops, for example by a merge, and fails its integrity check; restore it, and change it with: sops edit FILE");
    }
}
