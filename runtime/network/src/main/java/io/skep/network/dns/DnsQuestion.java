package io.skep.network.dns;

import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.StringJoiner;
import org.xbill.DNS.DClass;
import org.xbill.DNS.DNSInput;
import org.xbill.DNS.DNSOutput;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Header;
import org.xbill.DNS.Name;
import org.xbill.DNS.Opcode;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.ReverseMap;
import org.xbill.DNS.Section;
import org.xbill.DNS.TextParseException;
import org.xbill.DNS.Type;

/**
 * Parses a DNS query (RFC 1035) and builds responses to it. Only standard queries with exactly one question are
 * supported.
 *
 * <p>It avoids dnsjava's {@code Message} and {@code Record}, which would load 150 more classes on every node.
 */
final class DnsQuestion {
    private static final int DATAGRAM_BYTES = 512;
    private static final int DATAGRAM_BYTES_MAX = 4096;
    private static final int OPT_BYTES_MIN = 11;
    private static final int NAME_OF_QUESTION = 0xc000 | Header.LENGTH;

    private final byte[] message;
    private final Header header;
    private final Name asked;
    private final String name;
    private final int type;

    /** The maximum size of a UDP response. */
    private final int bytesMax;

    private DnsQuestion(byte[] message) throws IOException {
        DNSInput in = new DNSInput(message);
        this.message = message;
        header = new Header(in.readByteArray(Header.LENGTH));
        asked = new Name(in);
        type = in.readU16();
        if (header.getFlag(Flags.QR)
                || header.getOpcode() != Opcode.QUERY
                || header.getCount(Section.QUESTION) != 1
                || in.readU16() != DClass.IN
                || in.current() != Header.LENGTH + asked.length() + 2 * Short.BYTES) {
            throw new IOException("not a standard query with one uncompressed question");
        }
        // EDNS: the class field of the first additional record (OPT) is the client's maximum UDP payload size.
        boolean extended = header.getCount(Section.ADDITIONAL) > 0
                && header.getCount(Section.ANSWER) + header.getCount(Section.AUTHORITY) == 0
                && in.remaining() >= OPT_BYTES_MIN
                && in.readU8() == 0
                && in.readU16() == Type.OPT;
        bytesMax = extended ? Math.clamp(in.readU16(), DATAGRAM_BYTES, DATAGRAM_BYTES_MAX) : DATAGRAM_BYTES;
        // Name.toString would escape characters that an alias may have.
        StringJoiner labels = new StringJoiner(".");
        for (int i = 0; i < asked.labels() - 1; i++) {
            labels.add(new String(asked.getLabel(i), StandardCharsets.ISO_8859_1).substring(1));
        }
        name = labels.toString().toLowerCase(Locale.ROOT);
    }

    /** Parses a message; empty unless it is a standard query with one question. */
    static Optional<DnsQuestion> parse(byte[] message) {
        try {
            return Optional.of(new DnsQuestion(message));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /** Builds a query that asks for recursion. */
    static DnsQuestion of(String name, int type) throws IOException {
        Header header = new Header(0);
        header.setFlag(Flags.RD);
        return new DnsQuestion(
                start(header, Name.fromString(name, Name.root), type, 0, 0).toByteArray());
    }

    byte[] message() {
        return message.clone();
    }

    /** Returns the queried name, in lower case and without the trailing dot. */
    String name() {
        return name;
    }

    /** Returns a constant of {@link Type}. */
    int type() {
        return type;
    }

    /** Returns the whole query without its id. */
    String key() {
        return HexFormat.of().formatHex(message, 2, message.length);
    }

    /** Returns the address of a reverse lookup under in-addr.arpa or ip6.arpa. */
    Optional<InetAddress> reverseLookupAddress() {
        try {
            InetAddress address = ReverseMap.fromName(asked);
            // The library also reads the shorter name of a network.
            return Optional.of(address)
                    .filter(_ -> ReverseMap.fromAddress(address).equals(asked));
        } catch (IllegalArgumentException | UnknownHostException _) {
            return Optional.empty();
        }
    }

    /** Builds a response with those of the addresses that match the query type. */
    byte[] addressResponse(List<InetAddress> addresses, int ttlSeconds, boolean datagram) {
        int bytes = type == Type.A ? 4 : 16;
        List<byte[]> values = addresses.stream()
                .map(InetAddress::getAddress)
                .filter(each -> each.length == bytes)
                .toList();
        return answer(values, ttlSeconds, datagram);
    }

    /** Builds a PTR response. Long labels are cut, and a container's name that is still invalid gives no record. */
    byte[] pointerResponse(String target, int ttlSeconds, boolean datagram) {
        try {
            Name valid = Name.fromString(target.replaceAll("([^.]{63})[^.]+", "$1"), Name.root);
            return answer(List.of(valid.toWire()), ttlSeconds, datagram);
        } catch (TextParseException _) {
            return emptyResponse(Rcode.NOERROR);
        }
    }

    /** Builds a TXT response of one word, which must not be cached. */
    byte[] textResponse(String word) {
        DNSOutput value = new DNSOutput();
        value.writeCountedString(word.getBytes(StandardCharsets.US_ASCII));
        return answer(List.of(value.toByteArray()), 0, false);
    }

    private byte[] answer(List<byte[]> values, int ttlSeconds, boolean datagram) {
        Header response = response(Rcode.NOERROR);
        DNSOutput out = start(response, asked, type, values.size(), 0);
        for (byte[] value : values) {
            out.writeU16(NAME_OF_QUESTION);
            writeRecord(out, type, ttlSeconds, value);
        }
        if (datagram && out.current() > bytesMax) {
            response.setFlag(Flags.TC);
            out = start(response, asked, type, 0, 0);
        }
        return out.toByteArray();
    }

    /** Builds a response with only a constant of {@link Rcode}. */
    byte[] emptyResponse(int code) {
        return start(response(code), asked, type, 0, 0).toByteArray();
    }

    /**
     * Builds a negative response with an SOA record that limits its caching (RFC 2308).
     *
     * @param code NXDOMAIN, or NOERROR if the name has no record of this type
     * @param domain the authoritative zone
     */
    byte[] negativeResponse(int code, String domain, int ttlSeconds) {
        Name zone = Name.fromConstantString(domain + ".");
        DNSOutput value = new DNSOutput();
        zone.toWire(value, null);
        Name.fromConstantString("hostmaster." + zone).toWire(value, null);
        for (int number : new int[] {1, ttlSeconds, ttlSeconds, ttlSeconds, ttlSeconds}) {
            value.writeU32(number);
        }
        DNSOutput out = start(response(code), asked, type, 0, 1);
        zone.toWire(out, null);
        writeRecord(out, Type.SOA, ttlSeconds, value.toByteArray());
        return out.toByteArray();
    }

    /** Sets the id of an upstream response to that of this query. */
    byte[] withOriginalId(byte[] answer) {
        answer[0] = message[0];
        answer[1] = message[1];
        return answer;
    }

    private Header response(int code) {
        Header response = new Header(header.getID());
        response.setFlag(Flags.QR);
        response.setFlag(Flags.RA);
        if (header.getFlag(Flags.RD)) {
            response.setFlag(Flags.RD);
        }
        response.setRcode(code);
        return response;
    }

    /** Writes a header and a question. */
    private static DNSOutput start(Header header, Name name, int type, int answers, int authorities) {
        DNSOutput out = new DNSOutput();
        // Only the id and the flags: the counts of a Header cannot be set.
        out.writeByteArray(header.toWire(), 0, 2 * Short.BYTES);
        for (int count : new int[] {1, answers, authorities, 0}) {
            out.writeU16(count);
        }
        name.toWire(out, null);
        out.writeU16(type);
        out.writeU16(DClass.IN);
        return out;
    }

    /** Writes what follows a record's name. */
    private static void writeRecord(DNSOutput out, int type, int ttlSeconds, byte[] value) {
        out.writeU16(type);
        out.writeU16(DClass.IN);
        out.writeU32(ttlSeconds);
        out.writeU16(value.length);
        out.writeByteArray(value);
    }

    /** Returns whether a response has no error code. */
    static boolean isSuccess(byte[] response) {
        return response.length >= Header.LENGTH && (response[3] & 0x0f) == Rcode.NOERROR;
    }
}
