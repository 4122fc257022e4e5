package io.skep.linux;

import static io.skep.linux.AesGcm.NONCE_BYTES;
import static io.skep.linux.AesGcm.TAG_BYTES;

import java.io.ByteArrayOutputStream;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.security.AlgorithmParameters;
import java.security.InvalidAlgorithmParameterException;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.security.spec.AlgorithmParameterSpec;
import java.util.Optional;
import java.util.function.Supplier;
import javax.crypto.AEADBadTagException;
import javax.crypto.BadPaddingException;
import javax.crypto.Cipher;
import javax.crypto.CipherSpi;
import javax.crypto.IllegalBlockSizeException;
import javax.crypto.NoSuchPaddingException;
import javax.crypto.ShortBufferException;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.IvParameterSpec;
import org.jspecify.annotations.Nullable;

/**
 * The cipher of {@link NativeTlsCiphers}. It gives libcrypto the calls with which TLS processes a large record:
 * {@code init}, {@code updateAAD}, and one {@code doFinal} with buffers. All other calls go to the JDK's cipher, which
 * also checks every key and nonce.
 */
final class RecordCipher extends CipherSpi {
    private final Cipher jdk;
    private final Supplier<Optional<NativeAead>> library;
    private final ByteArrayOutputStream associated = new ByteArrayOutputStream();

    /** Null once the JDK's cipher has received a part of the message. */
    private @Nullable Message message;

    private record Message(boolean encrypts, Key key, AlgorithmParameterSpec parameters) {}

    RecordCipher(Cipher jdk, Supplier<Optional<NativeAead>> library) {
        this.jdk = jdk;
        this.library = library;
    }

    @Override
    protected void engineInit(int mode, Key key, AlgorithmParameterSpec parameters, SecureRandom random)
            throws InvalidKeyException, InvalidAlgorithmParameterException {
        message = null;
        associated.reset();
        jdk.init(mode, key, parameters, random);
        boolean fullTag = parameters instanceof IvParameterSpec
                || (parameters instanceof GCMParameterSpec gcm && gcm.getTLen() == TAG_BYTES * Byte.SIZE);
        if (fullTag && (mode == Cipher.ENCRYPT_MODE || mode == Cipher.DECRYPT_MODE)) {
            message = new Message(mode == Cipher.ENCRYPT_MODE, key, parameters);
        }
    }

    @Override
    protected void engineInit(int mode, Key key, AlgorithmParameters parameters, SecureRandom random)
            throws InvalidKeyException, InvalidAlgorithmParameterException {
        handOver().init(mode, key, parameters, random);
    }

    @Override
    protected void engineInit(int mode, Key key, SecureRandom random) throws InvalidKeyException {
        handOver().init(mode, key, random);
    }

    /** Returns the JDK's cipher, which then processes the rest of the message. */
    private Cipher handOver() {
        message = null;
        return jdk;
    }

    @Override
    protected void engineUpdateAAD(byte[] bytes, int offset, int length) {
        jdk.updateAAD(bytes, offset, length);
        if (message != null) {
            associated.write(bytes, offset, length);
        }
    }

    @Override
    protected void engineUpdateAAD(ByteBuffer bytes) {
        handOver().updateAAD(bytes);
    }

    @Override
    protected int engineDoFinal(ByteBuffer in, ByteBuffer out)
            throws ShortBufferException, IllegalBlockSizeException, BadPaddingException {
        Message whole = message;
        message = null;
        int length = in.remaining();
        if (whole == null || length < AesGcm.NATIVE_BYTES_MIN || length > NativeAead.CHUNK_BYTES) {
            return jdk.doFinal(in, out);
        }
        int outLength = whole.encrypts() ? length + TAG_BYTES : length - TAG_BYTES;
        byte[] nonce = jdk.getIV();
        NativeAead cipher = library.get().orElse(null);
        if (cipher == null || nonce.length != NONCE_BYTES || out.remaining() < outLength) {
            return jdk.doFinal(in, out);
        }
        byte[] key = whole.key().getEncoded();
        MemorySegment from = MemorySegment.ofBuffer(in);
        MemorySegment to = MemorySegment.ofBuffer(out);
        if (whole.encrypts()) {
            cipher.encrypt(key, nonce, associated.toByteArray(), from, to);
            // Finish the JDK's cipher too, so that it refuses to reuse this nonce.
            var _ = jdk.doFinal();
        } else {
            boolean authentic = cipher.decrypt(key, nonce, associated.toByteArray(), from, to);
            discardAssociatedData(whole);
            if (!authentic) {
                throw new AEADBadTagException("Tag mismatch");
            }
        }
        in.position(in.limit());
        out.position(out.position() + outLength);
        return outLength;
    }

    private void discardAssociatedData(Message decrypted) {
        try {
            jdk.init(Cipher.DECRYPT_MODE, decrypted.key(), decrypted.parameters());
        } catch (InvalidKeyException | InvalidAlgorithmParameterException e) {
            throw new IllegalStateException("the cipher rejects the key and nonce that it accepted before", e);
        }
    }

    @Override
    protected byte[] engineDoFinal(byte @Nullable [] in, int offset, int length)
            throws IllegalBlockSizeException, BadPaddingException {
        return in == null ? handOver().doFinal() : handOver().doFinal(in, offset, length);
    }

    @Override
    protected int engineDoFinal(byte @Nullable [] in, int offset, int length, byte[] out, int outOffset)
            throws ShortBufferException, IllegalBlockSizeException, BadPaddingException {
        return in == null ? handOver().doFinal(out, outOffset) : handOver().doFinal(in, offset, length, out, outOffset);
    }

    @Override
    protected byte[] engineUpdate(byte[] in, int offset, int length) {
        return handOver().update(in, offset, length);
    }

    @Override
    protected int engineUpdate(byte[] in, int offset, int length, byte[] out, int outOffset)
            throws ShortBufferException {
        return handOver().update(in, offset, length, out, outOffset);
    }

    @Override
    protected int engineGetBlockSize() {
        return jdk.getBlockSize();
    }

    @Override
    protected int engineGetOutputSize(int inLength) {
        return jdk.getOutputSize(inLength);
    }

    @Override
    protected byte[] engineGetIV() {
        return jdk.getIV();
    }

    @Override
    protected AlgorithmParameters engineGetParameters() {
        return jdk.getParameters();
    }

    @Override
    protected void engineSetMode(String mode) throws NoSuchAlgorithmException {
        throw new NoSuchAlgorithmException("unsupported mode " + mode);
    }

    @Override
    protected void engineSetPadding(String padding) throws NoSuchPaddingException {
        throw new NoSuchPaddingException("unsupported padding " + padding);
    }
}
