package io.skep.certs.x509;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.common.text.InvalidTextException;
import io.skep.common.text.TextDecoder;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.bouncycastle.util.io.pem.PemHeader;
import org.bouncycastle.util.io.pem.PemObject;
import org.bouncycastle.util.io.pem.PemReader;
import org.bouncycastle.util.io.pem.PemWriter;

/**
 * A PEM block (RFC 7468, with RFC 1421 headers): its type, headers and binary content.
 *
 * <p>Text between blocks is ignored, because openssl writes some. Invalid base64 and a missing END line are errors.
 */
public record Pem(String type, Map<String, String> headers, ByteString content) {
    static final String CERTIFICATE = "CERTIFICATE";
    public static final String PRIVATE_KEY = "PRIVATE KEY";
    public static final String ENCRYPTED_PRIVATE_KEY = "ENCRYPTED PRIVATE KEY";
    public static final String CERTIFICATE_REQUEST = "CERTIFICATE REQUEST";

    /** The input limit of {@link #parse} in bytes, enough for hundreds of certificates. */
    static final int MAXIMUM_SIZE = 1 << 20;

    private static final Pattern HEADER_NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9-]*");

    public Pem {
        headers = Map.copyOf(headers);
        for (Map.Entry<String, String> header : headers.entrySet()) {
            if (!HEADER_NAME.matcher(header.getKey()).matches()
                    || header.getValue().chars().anyMatch(c -> c < ' ' || c > '~')
                    || !header.getValue().equals(header.getValue().strip())) {
                throw new IllegalArgumentException("a block has an invalid header");
            }
        }
    }

    public Pem(String type, byte[] content) {
        this(type, Map.of(), ByteString.copyFrom(content));
    }

    /**
     * The blocks of a text in their order.
     *
     * @param source names the text in errors, for instance its file
     * @return never empty
     */
    public static List<Pem> parse(ByteString text, String source) throws CredentialException {
        if (text.size() > MAXIMUM_SIZE) {
            throw new CredentialException(
                    source + " is too large for a PEM file: the limit is " + MAXIMUM_SIZE + " bytes");
        }
        List<Pem> blocks = new ArrayList<>();
        try (PemReader reader = new PemReader(new StringReader(unindented(text)))) {
            for (PemObject block; (block = reader.readPemObject()) != null; ) {
                blocks.add(of(block));
            }
        } catch (InvalidTextException e) {
            throw new CredentialException(source + " is not a PEM file: " + e.getMessage(), e);
        } catch (IOException | IllegalArgumentException e) {
            throw new CredentialException(source + ": " + e.getMessage() + "; the file is truncated or corrupt", e);
        }
        if (blocks.isEmpty()) {
            throw new CredentialException(source + " contains no PEM block (-----BEGIN …-----)");
        }
        return blocks;
    }

    /** Pasted blocks are often indented, and concatenated files can have a byte order mark before each block. */
    private static String unindented(ByteString text) throws InvalidTextException {
        StringJoiner lines = new StringJoiner("\n");
        for (String line : TextDecoder.decode("it", text.toByteArray()).lines().toList()) {
            lines.add(line.replace("\uFEFF", "").strip());
        }
        return lines.toString();
    }

    private static Pem of(PemObject block) {
        Map<String, String> headers = new HashMap<>();
        for (Object each : block.getHeaders()) {
            if (each instanceof PemHeader header && headers.put(header.getName(), header.getValue()) != null) {
                throw new IllegalArgumentException("a block has a duplicate header");
            }
        }
        return new Pem(block.getType(), headers, ByteString.copyFrom(block.getContent()));
    }

    /** The text of this block, ending in a newline. Headers are sorted by name. */
    public String encode() {
        List<PemHeader> sorted = new ArrayList<>();
        new TreeMap<>(headers).forEach((name, value) -> sorted.add(new PemHeader(name, value)));
        StringWriter text = new StringWriter();
        try (PemWriter writer = new PemWriter(text)) {
            writer.writeObject(new PemObject(type, sorted, content.toByteArray()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return text.toString().replace(System.lineSeparator(), "\n");
    }

    /** The header lines alone, sorted by name, each with its newline. */
    public String encodeHeaders() {
        StringBuilder text = new StringBuilder();
        new TreeMap<>(headers)
                .forEach((name, value) ->
                        text.append(name).append(": ").append(value).append('\n'));
        return text.toString();
    }
}
