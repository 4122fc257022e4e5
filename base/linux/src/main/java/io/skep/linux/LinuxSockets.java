package io.skep.linux;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Optional;

/** System calls for socket types that the JDK lacks, and for inherited sockets. */
public final class LinuxSockets {
    public static final int AF_INET = 2;
    public static final int AF_INET6 = 10;
    public static final int AF_NETLINK = 16;
    public static final int SOCK_STREAM = 1;
    public static final int SOCK_DGRAM = 2;
    public static final int SOCK_RAW = 3;
    public static final int IPPROTO_ICMP = 1;
    public static final int IPPROTO_ICMPV6 = 58;
    public static final int IPPROTO_SCTP = 132;
    public static final int IPPROTO_RAW = 255;

    private static final int AF_UNIX = 1;
    private static final int AF_PACKET = 17;
    private static final int SOCK_NONBLOCK = 0x800;
    private static final int SOCK_CLOEXEC = 0x80000;
    private static final int SOL_SOCKET = 1;
    private static final int SO_REUSEADDR = 2;
    private static final int SO_SNDBUFFORCE = 32;
    private static final int SO_RCVBUFFORCE = 33;
    private static final int SOL_NETLINK = 270;
    private static final int NETLINK_LISTEN_ALL_NSID = 8;
    static final int IPPROTO_IPV6 = 41;
    private static final int IPV6_TRANSPARENT = 75;
    private static final int IPV6_V6ONLY = 26;
    private static final int MSG_DONTWAIT = 0x40;
    private static final int MSG_NOSIGNAL = 0x4000;
    private static final int SOL_RAW = 255;
    private static final int ICMP_FILTER = 1;
    private static final int BACKLOG = 128;
    private static final short POLLIN = 1;
    private static final int POLLFD_BYTES = 8;

    /** The size of sockaddr_storage, which holds any address. */
    private static final int ADDRESS_BYTES = 128;

    /** How many bytes of a path, or of a name in the abstract namespace, fit into sockaddr_un. */
    private static final int PATH_BYTES_MAX = 108;

    private static final MemorySegment SOCKET = NativeCall.function("socket");
    private static final MemorySegment BIND = NativeCall.function("bind");
    private static final MemorySegment LISTEN = NativeCall.function("listen");
    private static final MemorySegment SETSOCKOPT = NativeCall.function("setsockopt");
    private static final MemorySegment GETSOCKOPT = NativeCall.function("getsockopt");
    private static final MemorySegment GETSOCKNAME = NativeCall.function("getsockname");
    private static final MemorySegment SEND = NativeCall.function("send");
    private static final MemorySegment SENDTO = NativeCall.function("sendto");
    private static final MemorySegment RECV = NativeCall.function("recv");
    private static final MemorySegment POLL = NativeCall.function("poll");

    private LinuxSockets() {}

    /** Returns the descriptor of a new socket. */
    public static int socket(int family, int type, int protocol) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            return call.check(call.call(SOCKET, family, type | SOCK_CLOEXEC, protocol), "socket");
        }
    }

    /**
     * Returns a socket that is bound exclusively to an address. A stream socket refuses connections until it listens.
     * The socket stays in the network namespace of the calling thread.
     *
     * @param protocol 0 for the default protocol of the type
     */
    public static int boundSocket(InetSocketAddress address, int type, int protocol) throws LinuxException {
        boolean four = address.getAddress() instanceof Inet4Address;
        int descriptor = socket(four ? AF_INET : AF_INET6, type | SOCK_NONBLOCK, protocol);
        boolean done = false;
        try (NativeCall call = new NativeCall()) {
            if (!four) {
                setOption(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, 1, "set IPV6_V6ONLY");
            }
            if (type == SOCK_STREAM) {
                // Allows binding while the connections of the port's previous owner are still closing.
                setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 1, "set SO_REUSEADDR");
            }
            byte[] name = socketName(address);
            call.check(call.call(BIND, descriptor, call.pointer(name), name.length), "bind " + address);
            if (type == SOCK_STREAM) {
                // Otherwise another socket with SO_REUSEADDR could bind the address until this one listens.
                setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 0, "clear SO_REUSEADDR");
            }
            done = true;
            return descriptor;
        } finally {
            if (!done) {
                LinuxFiles.close(descriptor);
            }
        }
    }

    /** Returns a non-blocking socket for the Ethernet frames of one type on one interface. */
    public static int packetSocket(int interfaceIndex, short etherType) throws LinuxException {
        // A sockaddr_ll. With protocol 0, the socket receives nothing before it is bound.
        byte[] name = ByteBuffer.allocate(20)
                .putShort(2, etherType)
                .order(ByteOrder.nativeOrder())
                .putShort(0, (short) AF_PACKET)
                .putInt(4, interfaceIndex)
                .array();
        int descriptor = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK, 0);
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(BIND, descriptor, call.pointer(name), name.length), "bind a packet socket");
            return descriptor;
        } catch (LinuxException e) {
            LinuxFiles.close(descriptor);
            throw e;
        }
    }

    /** Starts listening on a stream socket. */
    public static void listen(int descriptor) throws LinuxException {
        setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 1, "set SO_REUSEADDR");
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(LISTEN, descriptor, BACKLOG), "listen");
        }
    }

    /** Sets the send buffer size, even beyond the system limit, so that a message of this length fits. */
    public static void setSendBufferSize(int descriptor, int bytes) throws LinuxException {
        setOption(descriptor, SOL_SOCKET, SO_SNDBUFFORCE, bytes, "set send buffer size to " + bytes + " bytes");
    }

    /**
     * Subscribes a netlink socket to multicast groups.
     *
     * @param groups one bit for each, the lowest for group 1
     * @param queueBytes of unread notifications; beyond it they are dropped and the next receive fails with ENOBUFS
     */
    public static void subscribe(int descriptor, int groups, int queueBytes) throws LinuxException {
        try {
            setOption(descriptor, SOL_SOCKET, SO_RCVBUFFORCE, queueBytes, "set receive buffer size");
        } catch (LinuxException e) {
            // Without privileges the default size has to do.
            if (e.errno() != LinuxException.EPERM) {
                throw e;
            }
        }
        byte[] name = ByteBuffer.allocate(12)
                .order(ByteOrder.nativeOrder())
                .putShort(0, (short) AF_NETLINK)
                .putInt(8, groups)
                .array();
        try (NativeCall call = new NativeCall()) {
            call.check(call.call(BIND, descriptor, call.pointer(name), name.length), "bind a netlink socket");
        }
    }

    /** Lets a netlink socket also receive the notifications of each namespace that has an id in its own. */
    public static void listenToAllNamespaces(int descriptor) throws LinuxException {
        setOption(descriptor, SOL_NETLINK, NETLINK_LISTEN_ALL_NSID, 1, "set NETLINK_LISTEN_ALL_NSID");
    }

    /** Reads a socket option that takes its arguments from the buffer it fills. */
    public static byte[] option(int descriptor, int level, int option, byte[] request) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment value = call.allocate(request.length).copyFrom(MemorySegment.ofArray(request));
            MemorySegment length = call.allocate(Integer.BYTES);
            length.set(ValueLayout.JAVA_INT, 0, request.length);
            call.check(
                    call.call(GETSOCKOPT, descriptor, level, option, value.address(), length.address()), "getsockopt");
            return value.toArray(ValueLayout.JAVA_BYTE);
        }
    }

    /** Sets IPV6_TRANSPARENT, which firewall rules can match. Accepted connections inherit it. */
    public static void setTransparent(int descriptor) throws LinuxException {
        setOption(descriptor, IPPROTO_IPV6, IPV6_TRANSPARENT, 1, "set IPV6_TRANSPARENT");
    }

    static void setOption(int descriptor, int level, int option, int value, String what) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment memory = call.allocate(Integer.BYTES);
            memory.set(ValueLayout.JAVA_INT, 0, value);
            call.check(call.call(SETSOCKOPT, descriptor, level, option, memory.address(), Integer.BYTES), what);
        }
    }

    private static byte[] socketName(InetSocketAddress address) {
        byte[] ip = address.getAddress().getAddress();
        byte[] name = new byte[ip.length == 4 ? 16 : 28];
        int family = ip.length == 4 ? AF_INET : AF_INET6;
        boolean little = ByteOrder.nativeOrder() == ByteOrder.LITTLE_ENDIAN;
        name[little ? 0 : 1] = (byte) family;
        name[2] = (byte) (address.getPort() >> 8);
        name[3] = (byte) address.getPort();
        System.arraycopy(ip, 0, name, ip.length == 4 ? 4 : 8, ip.length);
        return name;
    }

    /**
     * Returns the address that a socket is bound to; empty for a unix socket.
     *
     * @throws IOException if the descriptor is neither an IP nor a unix socket
     */
    public static Optional<InetAddress> address(int descriptor) throws IOException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment name = call.allocate(ADDRESS_BYTES);
            MemorySegment length = call.allocate(Integer.BYTES);
            length.set(ValueLayout.JAVA_INT, 0, ADDRESS_BYTES);
            call.check(
                    call.call(GETSOCKNAME, descriptor, name.address(), length.address()), "descriptor " + descriptor);
            byte[] bytes = name.toArray(ValueLayout.JAVA_BYTE);
            return switch (name.get(ValueLayout.JAVA_SHORT, 0)) {
                case AF_UNIX -> Optional.empty();
                case AF_INET -> Optional.of(ip(bytes, 4, 4));
                case AF_INET6 -> Optional.of(ip(bytes, 8, 16));
                default -> throw new IOException("descriptor " + descriptor + " is neither a unix nor a TCP socket");
            };
        }
    }

    private static InetAddress ip(byte[] name, int offset, int length) throws IOException {
        return InetAddress.getByAddress(Arrays.copyOfRange(name, offset, offset + length));
    }

    /** Makes an ICMP socket receive only messages of this type. */
    public static void setIcmpFilter(int descriptor, int icmpType) throws LinuxException {
        setOption(descriptor, SOL_RAW, ICMP_FILTER, ~(1 << icmpType), "set ICMP_FILTER");
    }

    /** Sends a datagram; fails instead of blocking. */
    public static void sendTo(int descriptor, InetAddress to, byte[] message) throws LinuxException {
        byte[] name = socketName(new InetSocketAddress(to, 0));
        try (NativeCall call = new NativeCall()) {
            MemorySegment address = call.allocate(ADDRESS_BYTES);
            MemorySegment.copy(name, 0, address, ValueLayout.JAVA_BYTE, 0, name.length);
            int sent = call.call(
                    SENDTO,
                    descriptor,
                    call.pointer(message),
                    message.length,
                    MSG_NOSIGNAL | MSG_DONTWAIT,
                    address.address(),
                    name.length);
            call.check(sent, "send");
        }
    }

    /** Receives a message without blocking; empty if none is queued. */
    public static Optional<byte[]> receiveNow(int descriptor, int bytesMax) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment message = call.allocate(bytesMax);
            int length = call.call(RECV, descriptor, message.address(), bytesMax, MSG_DONTWAIT);
            if (length >= 0) {
                return Optional.of(message.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE));
            }
            if (call.error() == LinuxException.EAGAIN) {
                return Optional.empty();
            }
            throw call.failure("receive");
        }
    }

    /**
     * Waits until one of the sockets is readable, the time has passed or a signal arrives. The wait cannot be
     * interrupted, and a virtual thread keeps its carrier during it.
     */
    public static void awaitReadable(int[] descriptors, int timeoutMillis) throws LinuxException {
        ByteBuffer requests =
                ByteBuffer.allocate(POLLFD_BYTES * descriptors.length).order(ByteOrder.nativeOrder());
        for (int descriptor : descriptors) {
            requests.putInt(descriptor).putShort(POLLIN).putShort((short) 0);
        }
        try (NativeCall call = new NativeCall()) {
            if (call.call(POLL, call.pointer(requests.array()), descriptors.length, timeoutMillis) < 0
                    && call.error() != LinuxException.EINTR) {
                throw call.failure("poll");
            }
        }
    }

    public static void send(int descriptor, byte[] message) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            long pointer = call.pointer(message);
            while (call.call(SEND, descriptor, pointer, message.length, 0) < 0) {
                if (call.error() != LinuxException.EINTR) {
                    throw call.failure("send");
                }
            }
        }
    }

    /** Blocks until a message arrives, and returns at most {@code bytesMax} bytes of it. */
    public static byte[] receive(int descriptor, int bytesMax) throws LinuxException {
        try (NativeCall call = new NativeCall()) {
            MemorySegment message = call.allocate(bytesMax);
            while (true) {
                int length = call.call(RECV, descriptor, message.address(), bytesMax, 0);
                if (length >= 0) {
                    return message.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE);
                }
                if (call.error() != LinuxException.EINTR) {
                    throw call.failure("receive");
                }
            }
        }
    }

    /**
     * Sends one datagram to a unix socket.
     *
     * @param name a path, or "@" followed by a name in the abstract namespace
     */
    public static void sendDatagram(String name, String text) throws IOException {
        byte[] path = name.getBytes(StandardCharsets.UTF_8);
        if (path.length == 0 || path.length > PATH_BYTES_MAX) {
            throw new IOException(
                    "invalid unix socket name \"" + name + "\": expected 1 to " + PATH_BYTES_MAX + " bytes");
        }
        if (path[0] == '@') {
            path[0] = 0;
        }
        byte[] payload = text.getBytes(StandardCharsets.UTF_8);
        int descriptor = socket(AF_UNIX, SOCK_DGRAM, 0);
        try (NativeCall call = new NativeCall()) {
            MemorySegment address = call.allocate(ADDRESS_BYTES);
            address.set(ValueLayout.JAVA_SHORT, 0, (short) AF_UNIX);
            MemorySegment.copy(path, 0, address, ValueLayout.JAVA_BYTE, 2, path.length);
            int sent = call.call(
                    SENDTO,
                    descriptor,
                    call.pointer(payload),
                    payload.length,
                    MSG_NOSIGNAL,
                    address.address(),
                    path.length + 2);
            call.check(sent, name);
        } finally {
            LinuxFiles.close(descriptor);
        }
    }
}
