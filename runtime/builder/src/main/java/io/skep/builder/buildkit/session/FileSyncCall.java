package io.skep.builder.buildkit.session;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.skep.buildkit.filesync.FileSyncGrpc;
import io.skep.buildkit.filesync.Packet;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/**
 * A blocking view of a file sync call. It prefetches up to {@value #AHEAD} packets, because requesting each one
 * separately costs two thread switches, which is more than transferring a small file.
 */
final class FileSyncCall implements FileReceiver.Sender, AutoCloseable {
    private static final int AHEAD = 128;

    /** Clients send 32 KiB at a time. */
    private static final int PACKET_BYTES_MAX = 128 << 10;

    private final ClientCall<Packet, Packet> call;

    /** Received packets. An empty element marks the end of the call. */
    private final BlockingQueue<Optional<Packet>> come = new LinkedBlockingQueue<>();

    private volatile Status end = Status.OK;
    private int taken;

    FileSyncCall(Channel channel, Metadata headers) {
        call = channel.newCall(
                FileSyncGrpc.getDiffCopyMethod(),
                CallOptions.DEFAULT.withExecutor(Runnable::run).withMaxInboundMessageSize(PACKET_BYTES_MAX));
        call.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onMessage(Packet packet) {
                        come.add(Optional.of(packet));
                    }

                    @Override
                    public void onClose(Status status, Metadata trailers) {
                        end = status;
                        come.add(Optional.empty());
                    }
                },
                headers);
        call.request(AHEAD);
    }

    @Override
    public @Nullable Packet read() throws StatusException, InterruptedException {
        Optional<Packet> next = come.take();
        if (next.isEmpty() && !end.isOk()) {
            throw end.asException();
        }
        if (++taken % (AHEAD / 2) == 0) {
            call.request(AHEAD / 2);
        }
        return next.orElse(null);
    }

    @Override
    public void write(Packet packet) {
        call.sendMessage(packet);
    }

    @Override
    public void close() {
        call.cancel("transfer finished", null);
    }
}
