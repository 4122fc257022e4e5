package io.skep.linux;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Receives and sends datagrams with their local address ({@code IP_PKTINFO}), for sockets bound to the wildcard
 * address. A reply must come from the address that the request was sent to, but the kernel may pick any local address.
 */
public final class LinuxDatagrams {
    private static final int IPPROTO_IP = 0;
    private static final int IP_PKTINFO = 8;
    private static final int IPV6_RECVPKTINFO = 49;
    private static final int IPV6_PKTINFO = 50;
    private static final int MSG_DONTWAIT = 0x40;
    private static final int MSG_NOSIGNAL = 0x4000;

    private static final int ADDRESS_BYTES = 128;

    /** The size of in_pktinfo: interface index, local address and the header's destination address. */
    private static final int IPV4_BYTES = 12;

    /** The size of in6_pktinfo: destination address and interface index. */
    private static final int IPV6_BYTES = 20;

    private static final int IPV6_LINK = 16;

    // Sizes and field offsets of msghdr, iovec and cmsghdr.
    private static final int HEADER_BYTES = 56;
    private static final int NAME_LENGTH = 8;
    private static final int VECTOR = 16;
    private static final int VECTOR_LENGTH = 24;
    private static final int CONTROL = 32;
    private static final int CONTROL_LENGTH = 40;
    private static final int CONTROL_HEADER_BYTES = 16;
    private static final int CONTROL_LEVEL = 8;
    private static final int CONTROL_TYPE = 12;
    private static final int CONTROL_BYTES = 40;
    private static final int SOCKET_IPV6_ADDRESS = 8;
    private static final int IPV6_ADDRESS_BYTES = 16;

    private static final MemorySegment RECVMSG = NativeCall.function("recvmsg");
    private static final MemorySegment SENDMSG = NativeCall.function("sendmsg");

    /** The source and destination of a received datagram, in the kernel's binary format. */
    public record AddressPair(ByteBuffer remote, ByteBuffer local) {
        /** Only for an IPv6 socket, like {@link #localIpv6}. */
        public InetAddress remoteIpv6() {
            return ipv6(remote, SOCKET_IPV6_ADDRESS);
        }

        public InetAddress localIpv6() {
            return ipv6(local, 0);
        }

        private static InetAddress ipv6(ByteBuffer structure, int offset) {
            byte[] address = new byte[IPV6_ADDRESS_BYTES];
            if (structure.limit() >= offset + address.length) {
                structure.get(offset, address);
            }
            try {
                return InetAddress.getByAddress(address);
            } catch (UnknownHostException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    public record Datagram(AddressPair addresses, ByteBuffer content) {}

    private LinuxDatagrams() {}

    /** Enables {@code IP_PKTINFO}, so that each received datagram reports its destination address. */
    public static void enablePacketInfo(int descriptor) throws IOException {
        boolean four = LinuxSockets.address(descriptor).orElseThrow() instanceof Inet4Address;
        LinuxSockets.setOption(
                descriptor,
                four ? IPPROTO_IP : LinuxSockets.IPPROTO_IPV6,
                four ? IP_PKTINFO : IPV6_RECVPKTINFO,
                1,
                "enable IP_PKTINFO");
    }

    /** Receives a datagram without blocking; empty if none is queued. */
    public static Optional<Datagram> receiveNow(int descriptor, int bytesMax) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment name = call.allocate(ADDRESS_BYTES);
            MemorySegment control = call.allocate(CONTROL_BYTES);
            MemorySegment content = call.allocate(bytesMax);
            MemorySegment header = header(call, name, control, content);
            int length = call.call(RECVMSG, descriptor, header.address(), MSG_DONTWAIT);
            if (length < 0) {
                if (call.error() == LinuxException.EAGAIN) {
                    return Optional.empty();
                }
                throw call.failure("receive");
            }
            byte[] remote = name.asSlice(0, header.get(ValueLayout.JAVA_INT, NAME_LENGTH))
                    .toArray(ValueLayout.JAVA_BYTE);
            AddressPair ends = new AddressPair(
                    ByteBuffer.wrap(remote), local(control, header.get(ValueLayout.JAVA_LONG, CONTROL_LENGTH)));
            return Optional.of(new Datagram(
                    ends, ByteBuffer.wrap(content.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE))));
        }
    }

    private static ByteBuffer local(MemorySegment control, long length) {
        if (length < CONTROL_HEADER_BYTES) {
            return ByteBuffer.allocate(0);
        }
        long end = control.get(ValueLayout.JAVA_LONG, 0);
        MemorySegment local = control.asSlice(CONTROL_HEADER_BYTES, end - CONTROL_HEADER_BYTES);
        // Clear the interface index, so that the kernel routes the reply: it may need another interface than the
        // request.
        local.set(ValueLayout.JAVA_INT, local.byteSize() == IPV4_BYTES ? 0 : IPV6_LINK, 0);
        return ByteBuffer.wrap(local.toArray(ValueLayout.JAVA_BYTE));
    }

    /** Sends a reply from the destination address of the request to its source, without blocking. */
    public static void reply(int descriptor, AddressPair addresses, byte[] content) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment name = call.allocate(addresses.remote().remaining());
            name.copyFrom(MemorySegment.ofBuffer(addresses.remote()));
            int length = addresses.local().remaining();
            MemorySegment control = call.allocate(length == 0 ? 0 : (CONTROL_HEADER_BYTES + length + 7) & ~7);
            if (length > 0) {
                boolean six = length == IPV6_BYTES;
                control.set(ValueLayout.JAVA_LONG, 0, CONTROL_HEADER_BYTES + length);
                control.set(ValueLayout.JAVA_INT, CONTROL_LEVEL, six ? LinuxSockets.IPPROTO_IPV6 : IPPROTO_IP);
                control.set(ValueLayout.JAVA_INT, CONTROL_TYPE, six ? IPV6_PKTINFO : IP_PKTINFO);
                control.asSlice(CONTROL_HEADER_BYTES).copyFrom(MemorySegment.ofBuffer(addresses.local()));
            }
            MemorySegment bytes = call.allocate(content.length);
            bytes.copyFrom(MemorySegment.ofArray(content));
            MemorySegment header = header(call, name, control, bytes);
            call.check(call.call(SENDMSG, descriptor, header.address(), MSG_NOSIGNAL | MSG_DONTWAIT), "send");
        }
    }

    private static MemorySegment header(
            NativeCall call, MemorySegment name, MemorySegment control, MemorySegment content) {
        MemorySegment vector = call.allocate(2 * Long.BYTES);
        vector.set(ValueLayout.JAVA_LONG, 0, content.address());
        vector.set(ValueLayout.JAVA_LONG, Long.BYTES, content.byteSize());
        MemorySegment header = call.allocate(HEADER_BYTES);
        header.set(ValueLayout.JAVA_LONG, 0, name.address());
        header.set(ValueLayout.JAVA_INT, NAME_LENGTH, (int) name.byteSize());
        header.set(ValueLayout.JAVA_LONG, VECTOR, vector.address());
        header.set(ValueLayout.JAVA_LONG, VECTOR_LENGTH, 1);
        header.set(ValueLayout.JAVA_LONG, CONTROL, control.address());
        header.set(ValueLayout.JAVA_LONG, CONTROL_LENGTH, control.byteSize());
        return header;
    }
}
