package io.skep.network.dns;

import java.io.ByteArrayOutputStream;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * Parses the question section of a DNS query (RFC 1035) and builds responses to it. Only standard queries with exactly
 * one question are supported.
 */
final class DnsQuestion {
    static final int TYPE_A = 1;
    static final int TYPE_PTR = 12;
    static final int TYPE_MX = 15;
    static final int TYPE_TXT = 16;
    static final int TYPE_AAAA = 28;
    static final int TYPE_HTTPS = 65;
    static final int NO_ERROR = 0;
    static final int SERVER_FAILURE = 2;
    static final int NO_SUCH_NAME = 3;
    static final int REFUSED = 5;

    private static final int TYPE_AUTHORITY = 6;
    private static final int TYPE_OPTIONS = 41;
    private static final int CLASS_INTERNET = 1;
    private static final int HEADER_BYTES = 12;
    private static final int DATAGRAM_BYTES = 512;
    private static final int DATAGRAM_BYTES_MAX = 4096;
    private static final int NAME_BYTES_MAX = 255;
    private static final int LABEL_BYTES_MAX = 63;
    private static final int NAME_OF_QUESTION = 0xc000 | HEADER_BYTES;

    private final byte[] message;
    private final String name;
    private final int type;
    private final int end;
    private final int bytesMax;

    /**
     * @param end offset of the end of the question in the message
     * @param bytesMax maximum size of a UDP response
     */
    private DnsQuestion(byte[] message, String name, int type, int end, int bytesMax) {
        this.message = message;
        this.name = name;
        this.type = type;
        this.end = end;
        this.bytesMax = bytesMax;
    }

    byte[] message() {
        return message.clone();
    }

    /** Returns the queried name, in lower case and without the trailing dot. */
    String name() {
        return name;
    }

    int type() {
        return type;
    }

    /** Returns the whole query without its id. */
    String key() {
        return HexFormat.of().formatHex(message, 2, message.length);
    }

    /** Builds a query that asks for recursion. */
    static DnsQuestion of(String name, int type) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.writeBytes(new byte[] {0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0});
        out.writeBytes(encoded(name));
        put(out, type);
        put(out, CLASS_INTERNET);
        return parse(out.toByteArray()).orElseThrow();
    }

    /** Parses a message; empty unless it is a standard query with one question. */
    static Optional<DnsQuestion> parse(byte[] message) {
        if (message.length < HEADER_BYTES + 5 || (message[2] & 0xf8) != 0 || unsignedShort(message, 4) != 1) {
            return Optional.empty();
        }
        StringBuilder name = new StringBuilder();
        int at = HEADER_BYTES;
        while (message[at] != 0) {
            int length = message[at] & 0xff;
            if (length > LABEL_BYTES_MAX
                    || at + 1 + length >= message.length
                    || at + length - HEADER_BYTES > NAME_BYTES_MAX) {
                return Optional.empty();
            }
            if (!name.isEmpty()) {
                name.append('.');
            }
            name.append(new String(message, at + 1, length, StandardCharsets.ISO_8859_1));
            at += 1 + length;
        }
        at++;
        if (at + 4 > message.length || unsignedShort(message, at + 2) != CLASS_INTERNET) {
            return Optional.empty();
        }
        int bytesMax = DATAGRAM_BYTES;
        int after = at + 4;
        // EDNS: the class field of the first additional record (OPT) is the client's maximum UDP payload size.
        if (unsignedShort(message, 10) > 0
                && unsignedShort(message, 6) == 0
                && unsignedShort(message, 8) == 0
                && after + 11 <= message.length
                && message[after] == 0
                && unsignedShort(message, after + 1) == TYPE_OPTIONS) {
            bytesMax = Math.clamp(unsignedShort(message, after + 3), DATAGRAM_BYTES, DATAGRAM_BYTES_MAX);
        }
        return Optional.of(new DnsQuestion(
                message, name.toString().toLowerCase(Locale.ROOT), unsignedShort(message, at), after, bytesMax));
    }

    static int unsignedShort(byte[] bytes, int at) {
        return (bytes[at] & 0xff) << 8 | (bytes[at + 1] & 0xff);
    }

    /** Returns the address of a reverse lookup under in-addr.arpa or ip6.arpa. */
    Optional<InetAddress> reverseLookupAddress() {
        List<String> labels = Arrays.asList(name.split("\\.", -1)).reversed();
        try {
            if (name.endsWith(".in-addr.arpa") && labels.size() == 6) {
                return Optional.of(InetAddress.ofLiteral(String.join(".", labels.subList(2, 6))));
            }
            if (name.endsWith(".ip6.arpa") && labels.size() == 34) {
                return Optional.of(
                        InetAddress.getByAddress(HexFormat.of().parseHex(String.join("", labels.subList(2, 34)))));
            }
            return Optional.empty();
        } catch (IllegalArgumentException | UnknownHostException e) {
            return Optional.empty();
        }
    }

    /** Builds a response with those of the addresses that match the query type. */
    byte[] addressResponse(List<InetAddress> addresses, int ttlSeconds, boolean datagram) {
        int bytes = type == TYPE_A ? 4 : 16;
        List<byte[]> values = addresses.stream()
                .map(InetAddress::getAddress)
                .filter(each -> each.length == bytes)
                .toList();
        return answer(values, ttlSeconds, datagram);
    }

    /** Builds a PTR response. */
    byte[] pointerResponse(String target, int ttlSeconds, boolean datagram) {
        return answer(List.of(encoded(target)), ttlSeconds, datagram);
    }

    /** Builds a TXT response of one word, which must not be cached. */
    byte[] textResponse(String word) {
        byte[] label = encoded(word);
        return write(List.of(Arrays.copyOf(label, label.length - 1)), 0, false);
    }

    private static byte[] encoded(String name) {
        ByteArrayOutputStream encoded = new ByteArrayOutputStream();
        for (String label : name.split("\\.", -1)) {
            byte[] bytes = label.getBytes(StandardCharsets.UTF_8);
            int length = Math.min(bytes.length, LABEL_BYTES_MAX);
            encoded.write(length);
            encoded.write(bytes, 0, length);
        }
        encoded.write(0);
        return encoded.toByteArray();
    }

    private byte[] answer(List<byte[]> values, int ttlSeconds, boolean datagram) {
        byte[] whole = write(values, ttlSeconds, false);
        return datagram && whole.length > bytesMax ? write(List.of(), ttlSeconds, true) : whole;
    }

    private byte[] write(List<byte[]> values, int ttlSeconds, boolean truncated) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.writeBytes(header(NO_ERROR, truncated, values.size()));
        out.write(message, HEADER_BYTES, end - HEADER_BYTES);
        for (byte[] value : values) {
            put(out, NAME_OF_QUESTION);
            put(out, type);
            put(out, CLASS_INTERNET);
            put(out, ttlSeconds >> 16);
            put(out, ttlSeconds);
            put(out, value.length);
            out.writeBytes(value);
        }
        return out.toByteArray();
    }

    /** Builds a response with only a response code. */
    byte[] emptyResponse(int code) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.writeBytes(header(code, false, 0));
        out.write(message, HEADER_BYTES, end - HEADER_BYTES);
        return out.toByteArray();
    }

    /**
     * Builds a negative response with an SOA record that limits its caching (RFC 2308).
     *
     * @param code NXDOMAIN, or NOERROR if the name has no record of this type
     * @param domain the authoritative zone
     */
    byte[] negativeResponse(int code, String domain, int ttlSeconds) {
        ByteArrayOutputStream value = new ByteArrayOutputStream();
        value.writeBytes(encoded(domain));
        value.writeBytes(encoded("hostmaster." + domain));
        for (int number : new int[] {1, ttlSeconds, ttlSeconds, ttlSeconds, ttlSeconds}) {
            put(value, number >> 16);
            put(value, number);
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        byte[] header = header(code, false, 0);
        header[9] = 1;
        out.writeBytes(header);
        out.write(message, HEADER_BYTES, end - HEADER_BYTES);
        out.writeBytes(encoded(domain));
        put(out, TYPE_AUTHORITY);
        put(out, CLASS_INTERNET);
        put(out, ttlSeconds >> 16);
        put(out, ttlSeconds);
        put(out, value.size());
        out.writeBytes(value.toByteArray());
        return out.toByteArray();
    }

    /** Sets the id of an upstream response to that of this query. */
    byte[] withOriginalId(byte[] answer) {
        answer[0] = message[0];
        answer[1] = message[1];
        return answer;
    }

    private byte[] header(int code, boolean truncated, int answers) {
        byte[] header = new byte[HEADER_BYTES];
        header[0] = message[0];
        header[1] = message[1];
        // Set the response flag (QR), and echo the query's recursion desired flag (RD).
        header[2] = (byte) (0x80 | (message[2] & 1) | (truncated ? 2 : 0));
        header[3] = (byte) (0x80 | code);
        header[5] = 1;
        header[6] = (byte) (answers >> 8);
        header[7] = (byte) answers;
        return header;
    }

    private static void put(ByteArrayOutputStream out, int number) {
        out.write(number >> 8);
        out.write(number);
    }

    /** Returns whether a response has no error code. */
    static boolean isSuccess(byte[] response) {
        return response.length >= HEADER_BYTES && (response[3] & 0x0f) == NO_ERROR;
    }
}
