package io.skep.network.service;

import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.Consumer;

/**
 * A netfilter netlink socket in the network namespace in which it was opened. It replaces the {@code nft} and
 * {@code conntrack} commands, so that a change in every container does not cost one process for each.
 *
 * <p>Not thread-safe.
 */
final class NetfilterSocket implements AutoCloseable {
    private static final int NETFILTER = 12;
    private static final int RECEIVE_BYTES = 1 << 16;
    private static final int SEND_BYTES_USUAL = 100_000;
    private static final int HEADER_BYTES = 16;
    private static final int ERROR = 2;
    private static final int DONE = 3;

    private final int descriptor;

    private NetfilterSocket(int descriptor) {
        this.descriptor = descriptor;
    }

    static NetfilterSocket open() throws IOException {
        return new NetfilterSocket(LinuxSockets.socket(LinuxSockets.AF_NETLINK, LinuxSockets.SOCK_RAW, NETFILTER));
    }

    /**
     * Sends a request and passes on each response, starting at its family field.
     *
     * @param last sequence number of the last message that gets a response
     * @throws LinuxException if the kernel rejects a message
     */
    void exchange(NetfilterRequest request, int last, Consumer<ByteBuffer> answers) throws IOException {
        byte[] bytes = request.toBytes();
        if (bytes.length > SEND_BYTES_USUAL) {
            LinuxSockets.setSendBufferSize(descriptor, bytes.length);
        }
        LinuxSockets.send(descriptor, bytes);
        while (true) {
            ByteBuffer received = ByteBuffer.wrap(LinuxSockets.receive(descriptor, RECEIVE_BYTES))
                    .order(ByteOrder.nativeOrder());
            while (received.remaining() >= HEADER_BYTES) {
                int start = received.position();
                int length = received.getInt();
                int type = received.getShort() & 0xffff;
                received.getShort();
                int number = received.getInt();
                ByteBuffer body = received.duplicate()
                        .order(ByteOrder.nativeOrder())
                        .position(start + HEADER_BYTES)
                        .limit(Math.min(received.limit(), start + length));
                received.position(Math.min(received.limit(), (start + length + 3) & ~3));
                if (type == ERROR) {
                    int error = -body.getInt();
                    if (error != 0) {
                        throw new LinuxException("netfilter rejected message " + number, error);
                    }
                }
                if (type == DONE || (type == ERROR && number == last)) {
                    return;
                }
                if (type != ERROR) {
                    answers.accept(body);
                }
            }
        }
    }

    @Override
    public void close() throws IOException {
        LinuxFiles.close(descriptor);
    }
}
