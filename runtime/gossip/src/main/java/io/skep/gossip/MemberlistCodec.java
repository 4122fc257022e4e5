package io.skep.gossip;

import com.google.protobuf.ByteString;
import io.skep.gossip.MemberlistMessage.Ack;
import io.skep.gossip.MemberlistMessage.Alive;
import io.skep.gossip.MemberlistMessage.Dead;
import io.skep.gossip.MemberlistMessage.Failure;
import io.skep.gossip.MemberlistMessage.IndirectPing;
import io.skep.gossip.MemberlistMessage.Nack;
import io.skep.gossip.MemberlistMessage.NodeState;
import io.skep.gossip.MemberlistMessage.Ping;
import io.skep.gossip.MemberlistMessage.PushPull;
import io.skep.gossip.MemberlistMessage.State;
import io.skep.gossip.MemberlistMessage.Suspect;
import io.skep.gossip.MemberlistMessage.User;
import java.io.ByteArrayOutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes memberlist messages inside the encryption layer. Docker Engines send compound, compressed and
 * checksummed messages; all three are decoded, but only compound messages are produced.
 *
 * <p>Bounds: after decompression a datagram has at most {@link #DATAGRAM_BYTES_MAX} bytes, and a stream at most
 * {@link #STREAM_BYTES_MAX} bytes and {@link #NODES_MAX} nodes.
 */
final class MemberlistCodec {
    static final int DATAGRAM_BYTES_MAX = 1 << 16;
    static final int STREAM_BYTES_MAX = 20 << 20;

    /** The most messages in one compound message. */
    static final int COMPOUND_MAX = 255;

    private static final int NODES_MAX = 100_000;

    /** Indexed by wire value. */
    private static final List<State> STATES = List.of(State.ALIVE, State.SUSPECT, State.DEAD, State.LEFT);

    private static final int PING = 0;
    private static final int INDIRECT_PING = 1;
    private static final int ACK = 2;
    private static final int SUSPECT = 3;
    private static final int ALIVE = 4;
    private static final int DEAD = 5;
    private static final int PUSH_PULL = 6;
    private static final int COMPOUND = 7;
    private static final int USER = 8;
    private static final int COMPRESSED = 9;
    private static final int NACK = 11;
    private static final int HAS_CRC = 12;
    private static final int FAILURE = 13;

    private MemberlistCodec() {}

    static byte[] encodeDatagram(MemberlistMessage message) {
        return encode(message, false);
    }

    static byte[] encodeStream(MemberlistMessage message) {
        return encode(message, true);
    }

    /** Puts messages, at most {@link #COMPOUND_MAX}, into one datagram. */
    static byte[] compound(List<ByteString> messages) {
        if (messages.size() == 1) {
            return messages.getFirst().toByteArray();
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(COMPOUND);
        out.write(messages.size());
        for (ByteString message : messages) {
            out.write(message.size() >> 8);
            out.write(message.size());
        }
        messages.forEach(message -> out.writeBytes(message.toByteArray()));
        return out.toByteArray();
    }

    /** Decodes a datagram, and skips messages of unknown types. */
    static List<MemberlistMessage> readDatagram(ByteBuffer in) {
        ByteBuffer plain = in;
        if (plain.remaining() >= 5 && plain.get(plain.position()) == HAS_CRC) {
            plain.get();
            int expected = plain.getInt();
            CRC32 checksum = new CRC32();
            checksum.update(plain.duplicate());
            if ((int) checksum.getValue() != expected) {
                throw new MalformedMessageException("datagram checksum mismatch");
            }
        }
        plain = decompressed(plain, DATAGRAM_BYTES_MAX);
        if (!plain.hasRemaining()) {
            throw new MalformedMessageException("datagram is empty");
        }
        List<MemberlistMessage> messages = new ArrayList<>(1);
        if (plain.get(plain.position()) != COMPOUND) {
            readInto(messages, plain);
            return messages;
        }
        plain.get();
        int count = plain.hasRemaining() ? plain.get() & 0xff : 0;
        if (plain.remaining() < 2 * count) {
            throw new MalformedMessageException("compound message is truncated");
        }
        ByteBuffer lengths = plain.slice(plain.position(), 2 * count);
        int at = plain.position() + 2 * count;
        while (lengths.hasRemaining()) {
            int length = lengths.getShort() & 0xffff;
            if (length > plain.limit() - at) {
                break;
            }
            if (length > 0) {
                readInto(messages, plain.slice(at, length));
            }
            at += length;
        }
        return messages;
    }

    /** Reads the one message of a stream. */
    static MemberlistMessage readStream(ByteBuffer in) {
        ByteBuffer plain = decompressed(in, STREAM_BYTES_MAX);
        MemberlistMessage message = plain.hasRemaining() ? read(plain, true) : null;
        if (message == null) {
            throw new MalformedMessageException("stream contains no known message type");
        }
        return message;
    }

    private static void readInto(List<MemberlistMessage> messages, ByteBuffer in) {
        MemberlistMessage message = read(in, false);
        if (message != null) {
            messages.add(message);
        }
    }

    private static ByteBuffer decompressed(ByteBuffer in, int bytesMax) {
        if (!in.hasRemaining() || in.get(in.position()) != COMPRESSED) {
            return in;
        }
        in.get();
        MsgpackMap fields = MsgpackMap.read(in);
        if (fields.number("Algo") != 0) {
            throw new MalformedMessageException("unknown compression algorithm " + fields.number("Algo"));
        }
        return ByteBuffer.wrap(Lzw.decompress(fields.bytes("Buf").asReadOnlyByteBuffer(), bytesMax));
    }

    private static byte[] encode(MemberlistMessage message, boolean stream) {
        ByteArrayOutputStream out = new ByteArrayOutputStream(128);
        switch (message) {
            case Ping ping -> {
                out.write(PING);
                InetSocketAddress source = ping.source();
                MsgpackMap.Writer fields = new MsgpackMap.Writer(out, source == null ? 2 : 5)
                        .text("Node", ping.node())
                        .number("SeqNo", ping.sequence());
                source(fields, source, ping.sourceNode());
            }
            case IndirectPing ping -> {
                out.write(INDIRECT_PING);
                InetSocketAddress source = ping.source();
                MsgpackMap.Writer fields = new MsgpackMap.Writer(out, source == null ? 5 : 8)
                        .flag("Nack", ping.nack())
                        .text("Node", ping.node())
                        .number("Port", ping.target().getPort())
                        .number("SeqNo", ping.sequence());
                source(fields, source, ping.sourceNode())
                        .bytes("Target", ping.target().getAddress().getAddress());
            }
            case Ack ack -> {
                out.write(ACK);
                new MsgpackMap.Writer(out, 2).nil("Payload").number("SeqNo", ack.sequence());
            }
            case Nack nack -> {
                out.write(NACK);
                new MsgpackMap.Writer(out, 1).number("SeqNo", nack.sequence());
            }
            case Failure failure -> {
                out.write(FAILURE);
                new MsgpackMap.Writer(out, 1).text("Error", failure.reason());
            }
            case Suspect suspect -> {
                out.write(SUSPECT);
                accusation(out, suspect.incarnation(), suspect.node(), suspect.from());
            }
            case Dead dead -> {
                out.write(DEAD);
                accusation(out, dead.incarnation(), dead.node(), dead.from());
            }
            case Alive alive -> {
                out.write(ALIVE);
                new MsgpackMap.Writer(out, 6)
                        .bytes("Addr", alive.address().getAddress().getAddress())
                        .number("Incarnation", alive.incarnation())
                        .bytes("Meta", alive.meta().toByteArray())
                        .text("Node", alive.node())
                        .number("Port", alive.address().getPort())
                        .bytes("Vsn", alive.versions().toByteArray());
            }
            case PushPull exchange -> {
                out.write(PUSH_PULL);
                new MsgpackMap.Writer(out, 3)
                        .flag("Join", exchange.join())
                        .number("Nodes", exchange.nodes().size())
                        .number("UserStateLen", exchange.user().size());
                exchange.nodes().forEach(node -> write(out, node));
                out.writeBytes(exchange.user().toByteArray());
            }
            case User user -> {
                out.write(USER);
                if (stream) {
                    new MsgpackMap.Writer(out, 1)
                            .number("UserMsgLen", user.body().size());
                }
                out.writeBytes(user.body().toByteArray());
            }
        }
        return out.toByteArray();
    }

    private static MsgpackMap.Writer source(MsgpackMap.Writer fields, @Nullable InetSocketAddress source, String name) {
        return source == null
                ? fields
                : fields.bytes("SourceAddr", source.getAddress().getAddress())
                        .text("SourceNode", name)
                        .number("SourcePort", source.getPort());
    }

    private static void accusation(ByteArrayOutputStream out, long incarnation, String node, String from) {
        new MsgpackMap.Writer(out, 3)
                .text("From", from)
                .number("Incarnation", incarnation)
                .text("Node", node);
    }

    private static void write(ByteArrayOutputStream out, NodeState node) {
        new MsgpackMap.Writer(out, 7)
                .bytes("Addr", node.address().getAddress().getAddress())
                .number("Incarnation", node.incarnation())
                .bytes("Meta", node.meta().toByteArray())
                .text("Name", node.name())
                .number("Port", node.address().getPort())
                .number("State", STATES.indexOf(node.state()))
                .bytes("Vsn", node.versions().toByteArray());
    }

    private static @Nullable MemberlistMessage read(ByteBuffer in, boolean stream) {
        int type = in.get() & 0xff;
        if (type == USER && !stream) {
            return new User(ByteString.copyFrom(in));
        }
        if (type > FAILURE
                || type == COMPOUND
                || type == COMPRESSED
                || type == HAS_CRC
                || (type == PUSH_PULL && !stream)) {
            return null;
        }
        MsgpackMap fields = MsgpackMap.read(in);
        return switch (type) {
            case PING ->
                new Ping(fields.number("SeqNo"), fields.text("Node"), source(fields), fields.text("SourceNode"));
            case INDIRECT_PING ->
                new IndirectPing(
                        fields.number("SeqNo"),
                        address(fields, "Target", "Port"),
                        fields.text("Node"),
                        fields.flag("Nack"),
                        source(fields),
                        fields.text("SourceNode"));
            case ACK -> new Ack(fields.number("SeqNo"));
            case NACK -> new Nack(fields.number("SeqNo"));
            case FAILURE -> new Failure(fields.text("Error"));
            case SUSPECT -> new Suspect(fields.number("Incarnation"), fields.text("Node"), fields.text("From"));
            case DEAD -> new Dead(fields.number("Incarnation"), fields.text("Node"), fields.text("From"));
            case ALIVE ->
                new Alive(
                        fields.number("Incarnation"),
                        fields.text("Node"),
                        address(fields, "Addr", "Port"),
                        fields.bytes("Meta"),
                        fields.bytes("Vsn"));
            case PUSH_PULL -> pushPull(fields, in);
            case USER -> new User(rest(in, fields.number("UserMsgLen")));
            default -> null;
        };
    }

    private static PushPull pushPull(MsgpackMap header, ByteBuffer in) {
        long count = header.number("Nodes");
        if (count < 0 || count > NODES_MAX) {
            throw new MalformedMessageException("invalid node count " + count + " in push/pull message");
        }
        List<NodeState> nodes = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            MsgpackMap fields = MsgpackMap.read(in);
            long state = fields.number("State");
            if (state < 0 || state >= STATES.size()) {
                throw new MalformedMessageException("unknown node state " + state);
            }
            nodes.add(new NodeState(
                    fields.text("Name"),
                    address(fields, "Addr", "Port"),
                    fields.bytes("Meta"),
                    fields.number("Incarnation"),
                    STATES.get((int) state),
                    fields.bytes("Vsn")));
        }
        return new PushPull(header.flag("Join"), nodes, rest(in, header.number("UserStateLen")));
    }

    private static ByteString rest(ByteBuffer in, long length) {
        if (length < 0 || length > in.remaining()) {
            throw new MalformedMessageException("stream is truncated: expected " + length + " bytes");
        }
        return ByteString.copyFrom(in, (int) length);
    }

    private static @Nullable InetSocketAddress source(MsgpackMap fields) {
        return fields.bytes("SourceAddr").isEmpty() || fields.number("SourcePort") == 0
                ? null
                : address(fields, "SourceAddr", "SourcePort");
    }

    private static InetSocketAddress address(MsgpackMap fields, String host, String port) {
        long number = fields.number(port);
        if (number < 0 || number > 0xffff) {
            throw new MalformedMessageException("invalid port " + number);
        }
        try {
            return new InetSocketAddress(
                    InetAddress.getByAddress(fields.bytes(host).toByteArray()), (int) number);
        } catch (UnknownHostException e) {
            throw new MalformedMessageException("invalid IP address length", e);
        }
    }
}
