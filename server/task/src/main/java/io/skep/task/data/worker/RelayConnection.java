package io.skep.task.data.worker;

import com.google.protobuf.ByteString;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.skep.agent.exec.VolumeOperator;
import io.skep.agent.transport.ManagerTransport;
import io.skep.wire.VolumeFrame;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeWorkGrpc;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.util.Objects;

/** A byte stream to the other node of a move, through a manager. For use by one thread. */
public final class RelayConnection implements AutoCloseable {
    /** The size of the send queue, which lets the next block be read and hashed while this one is encrypted. */
    private static final int QUEUED_BYTES_MAX = 1 << 20;

    /** A failure of the connection, as opposed to one of the copy. */
    public static final class LostException extends IOException {
        LostException(String reason) {
            super("lost the connection to the other node: " + reason);
        }
    }

    private final ManagerTransport.Connection connection;
    private final BlockingClientCall<VolumeFrame, VolumeFrame> call;
    private final InputStream input = new Input();
    private final OutputStream output = new Output();

    private RelayConnection(ManagerTransport.Connection connection) {
        this.connection = connection;
        this.call = VolumeWorkGrpc.newBlockingV2Stub(connection.channel())
                .withOnReadyThreshold(QUEUED_BYTES_MAX)
                .transfer();
    }

    public static RelayConnection open(VolumeOperator.Context context, String relayId, VolumeOperation operation)
            throws IOException {
        RelayConnection opened;
        try {
            opened = new RelayConnection(context.connect(relayId));
        } catch (IOException e) {
            throw new LostException(String.valueOf(e.getMessage()));
        }
        try {
            opened.send(VolumeFrame.newBuilder()
                    .setOperationId(operation.getId())
                    .setVolume(operation.getVolumes(0).getName()));
            return opened;
        } catch (IOException e) {
            opened.close();
            throw e;
        }
    }

    public InputStream input() {
        return input;
    }

    public OutputStream output() {
        return output;
    }

    private void send(VolumeFrame.Builder frame) throws IOException {
        try {
            if (!call.write(frame.build())) {
                throw new LostException("closed by the manager");
            }
        } catch (StatusException e) {
            throw lost(e);
        } catch (InterruptedException e) {
            throw interrupted();
        }
    }

    private ByteString receive() throws IOException {
        try {
            VolumeFrame frame = call.read();
            if (frame == null) {
                throw new LostException("closed by the manager");
            }
            return frame.getData();
        } catch (StatusException e) {
            throw lost(e);
        } catch (InterruptedException e) {
            throw interrupted();
        }
    }

    private static LostException lost(StatusException e) {
        return new LostException(Objects.requireNonNullElse(
                e.getStatus().getDescription(), e.getStatus().getCode().name()));
    }

    private static InterruptedIOException interrupted() {
        Thread.currentThread().interrupt();
        return new InterruptedIOException("the copy was cancelled");
    }

    @Override
    public void close() {
        call.cancel("the copy has ended", null);
        connection.close();
    }

    private final class Input extends InputStream {
        private ByteString left = ByteString.EMPTY;

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) == 1 ? one[0] & 0xff : -1;
        }

        @Override
        public int read(byte[] into, int offset, int length) throws IOException {
            while (left.isEmpty() && length > 0) {
                left = receive();
            }
            int count = Math.min(length, left.size());
            left.substring(0, count).copyTo(into, offset);
            left = left.substring(count);
            return count;
        }
    }

    /** Sends one frame for each write. */
    private final class Output extends OutputStream {
        @Override
        public void write(int value) throws IOException {
            write(new byte[] {(byte) value}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            send(VolumeFrame.newBuilder().setData(ByteString.copyFrom(bytes, offset, length)));
        }
    }
}
