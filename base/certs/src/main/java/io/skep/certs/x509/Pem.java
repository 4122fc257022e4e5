package io.skep.certs.x509;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.TextDecoder;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * A PEM block (RFC 7468, with RFC 1421 headers): its type, headers and binary content.
 *
 * <p>Text between blocks is ignored, because openssl writes some. Blocks are parsed strictly: invalid base64 and a
 * missing or mismatched END line are errors.
 */
public record Pem(String type, Map<String, String> headers, ByteString content) {
    static final String CERTIFICATE = "CERTIFICATE";
    public static final String PRIVATE_KEY = "PRIVATE KEY";
    public static final String ENCRYPTED_PRIVATE_KEY = "ENCRYPTED PRIVATE KEY";
    public static final String CERTIFICATE_REQUEST = "CERTIFICATE REQUEST";

    /** The input limit of {@link #parse} in bytes, enough for hundreds of certificates. */
    static final int MAXIMUM_SIZE = 1 << 20;

    private static final String BEGIN = "-----BEGIN ";
    private static final String END = "-----END ";
    private static final String DASHES = "-----";
    /** A byte order mark, decoded or as raw UTF-8 bytes. Concatenated files can have one before each block. */
    private static final Pattern MARK = Pattern.compile("^(\uFEFF|\u00ef\u00bb\u00bf)");

    private static final Pattern HEADER_NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9-]*");
    private static final Base64.Encoder LINES = Base64.getMimeEncoder(64, new byte[] {'\n'});

    public Pem {
        headers = Map.copyOf(headers);
        for (Map.Entry<String, String> header : headers.entrySet()) {
            if (!HEADER_NAME.matcher(header.getKey()).matches()
                    || header.getValue().chars().anyMatch(c -> c < ' ' || c > '~')
                    || !header.getValue().equals(header.getValue().strip())) {
                throw new IllegalArgumentException("invalid PEM header: " + header.getKey());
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
        Block open = null;
        int number = 0;
        for (String raw : characters(text, source).split("\r?\n|\r", -1)) {
            number++;
            String line = MARK.matcher(raw).replaceFirst("").strip();
            if (open == null) {
                if (line.startsWith(BEGIN) && line.endsWith(DASHES) && line.length() > BEGIN.length() + 5) {
                    open = new Block(line.substring(BEGIN.length(), line.length() - DASHES.length()), number);
                }
            } else if (line.startsWith(END)) {
                if (!line.equals(END + open.type + DASHES)) {
                    throw new CredentialException(source + ", line " + number + ": END line does not match block \""
                            + open.type + "\" at line " + open.line);
                }
                blocks.add(open.close(source));
                open = null;
            } else {
                open.add(line, source, number);
            }
        }
        if (open != null) {
            throw new CredentialException(source + ": block \"" + open.type + "\" at line " + open.line
                    + " has no END line; the file is truncated");
        }
        if (blocks.isEmpty()) {
            throw new CredentialException(source + " contains no PEM block (-----BEGIN …-----)");
        }
        return blocks;
    }

    /** Decodes UTF-16, or else one character per byte, because the text between blocks may be in any encoding. */
    private static String characters(ByteString text, String source) throws CredentialException {
        byte[] bytes = text.toByteArray();
        try {
            return TextDecoder.isUtf16(bytes)
                    ? TextDecoder.decode(bytes)
                    : new String(bytes, StandardCharsets.ISO_8859_1);
        } catch (CharacterCodingException e) {
            throw new CredentialException(
                    source + " has a UTF-16 byte order mark but is not valid UTF-16; the file is corrupt", e);
        }
    }

    /** The text of this block, ending in a newline. Headers are sorted by name. */
    public String encode() {
        StringBuilder text = new StringBuilder();
        text.append(BEGIN).append(type).append(DASHES).append('\n');
        if (!headers.isEmpty()) {
            text.append(encodeHeaders()).append('\n');
        }
        if (!content.isEmpty()) {
            text.append(LINES.encodeToString(content.toByteArray())).append('\n');
        }
        return text.append(END).append(type).append(DASHES).append('\n').toString();
    }

    /** The header lines alone, sorted by name, each with its newline. */
    public String encodeHeaders() {
        StringBuilder text = new StringBuilder();
        new TreeMap<>(headers)
                .forEach((name, value) ->
                        text.append(name).append(": ").append(value).append('\n'));
        return text.toString();
    }

    /** A block whose END line has not been read yet. */
    private static final class Block {
        private final String type;
        private final int line;
        private final Map<String, String> headers = new TreeMap<>();
        private final StringBuilder base64 = new StringBuilder();
        private boolean inContent;

        private Block(String type, int line) {
            this.type = type;
            this.line = line;
        }

        private void add(String text, String source, int number) throws CredentialException {
            int colon = text.indexOf(':');
            if (!inContent && colon > 0) {
                String name = text.substring(0, colon);
                String value = text.substring(colon + 1).strip();
                if (!HEADER_NAME.matcher(name).matches() || value.chars().anyMatch(c -> c < ' ' || c > '~')) {
                    throw new CredentialException(source + ", line " + number + ": invalid PEM header");
                }
                if (headers.put(name, value) != null) {
                    throw new CredentialException(source + ", line " + number + ": duplicate header " + name);
                }
            } else if (text.isEmpty()) {
                inContent = inContent || !headers.isEmpty();
            } else {
                inContent = true;
                base64.append(text);
            }
        }

        private Pem close(String source) throws CredentialException {
            try {
                return new Pem(
                        type, headers, ByteString.copyFrom(Base64.getDecoder().decode(base64.toString())));
            } catch (IllegalArgumentException e) {
                throw new CredentialException(
                        source + ": block \"" + type + "\" at line " + line
                                + " is not valid base64; the file is corrupt",
                        e);
            }
        }
    }
}
