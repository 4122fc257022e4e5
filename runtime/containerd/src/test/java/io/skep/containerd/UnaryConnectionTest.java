package io.skep.containerd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Status;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Response parsing, with each response written before its request is sent. */
@Tag("parser")
class UnaryConnectionTest {
    private static final int ANSWER_BYTES_MAX = 1 << 16;
    private static final byte[] BODY = {0, 0, 0, 0, 2, 8, 1};

    @TempDir
    private Path directory;

    private UnaryConnection.Response answer(byte[] sent) throws IOException {
        UnixDomainSocketAddress address = UnixDomainSocketAddress.of(directory.resolve("socket"));
        try (ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            server.bind(address);
            try (UnaryConnection connection = new UnaryConnection(address, ANSWER_BYTES_MAX);
                    SocketChannel other = server.accept()) {
                ByteBuffer bytes = ByteBuffer.wrap(sent);
                while (bytes.hasRemaining()) {
                    other.write(bytes);
                }
                other.shutdownOutput();
                return connection.call("/a/b", Map.of(), new byte[] {1});
            }
        } finally {
            Files.deleteIfExists(address.getPath());
        }
    }

    private static byte[] frame(int type, int flags, int stream, byte[] payload) {
        return ByteBuffer.allocate(9 + payload.length)
                .put((byte) (payload.length >> 16))
                .putShort((short) payload.length)
                .put((byte) type)
                .put((byte) flags)
                .putInt(stream)
                .put(payload)
                .array();
    }

    /** Encodes headers as uncompressed HPACK literals. */
    private static byte[] headers(String... namesAndValues) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        for (int i = 0; i < namesAndValues.length; i++) {
            if (i % 2 == 0) {
                out.write(0);
            }
            out.write(namesAndValues[i].length());
            out.writeBytes(namesAndValues[i].getBytes(StandardCharsets.US_ASCII));
        }
        return out.toByteArray();
    }

    private static byte[] joined(List<byte[]> parts) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        parts.forEach(out::writeBytes);
        return out.toByteArray();
    }

    @Test
    void readsResponse() throws IOException {
        UnaryConnection.Response answer = answer(joined(List.of(
                frame(4, 0, 0, new byte[0]),
                frame(1, 4, 1, headers(":status", "200")),
                frame(0, 0, 1, BODY),
                frame(1, 5, 1, headers("grpc-status", "0")))));
        assertThat(answer.status()).isEqualTo(Status.OK);
        assertThat(answer.message().readAllBytes()).containsExactly(8, 1);
    }

    @Test
    void rejectsTruncatedFrames() {
        for (int type : new int[] {3, 7, 8}) {
            assertRefused(frame(type, 0, 0, new byte[2]), "containerd sent a truncated frame");
        }
    }

    @Test
    void rejectsInvalidStatus() {
        assertRefused(frame(1, 5, 1, headers("grpc-status", "x")), "a malformed gRPC status: x");
    }

    @Test
    void rejectsMalformedStatusMessage() {
        assertRefused(
                frame(1, 5, 1, headers("grpc-status", "5", "grpc-message", "100%zz")), "a malformed gRPC status: 5");
    }

    @Test
    void rejectsUnboundedHeaders() {
        byte[] part = frame(9, 0, 1, new byte[1 << 14]);
        assertRefused(joined(List.of(part, part, part, part, part)), "header block of more than 65536 bytes");
    }

    private void assertRefused(byte[] sent, String reason) {
        assertThatThrownBy(() -> answer(sent)).isInstanceOf(IOException.class).hasMessageContaining(reason);
    }

    /** Frames that mostly make sense, in any order, with any flags. */
    Generator<byte[]> answers() {
        Generator<byte[]> payloads = Generators.oneOf(
                Generators.of(
                        BODY,
                        new byte[0],
                        headers(":status", "200"),
                        headers("grpc-status", "0"),
                        headers("grpc-status", "7", "grpc-message", "a%20b%"),
                        HexFormat.of().parseHex("00047fffffff"),
                        HexFormat.of().parseHex("3fffffffff7f")),
                Generators.byteArrays(0, 12));
        Generator<byte[]> frames = random -> frame(
                Generators.of(0, 1, 1, 3, 4, 6, 7, 8, 9, 77).next(random),
                Generators.of(0, 1, 4, 5, 5, 8, 32).next(random),
                Generators.of(0, 1, 1, 1, 3).next(random),
                payloads.next(random));
        return Generators.oneOf(frames, frames, frames, Generators.byteArrays(0, 20))
                .lists(0, 8)
                .map(UnaryConnectionTest::joined);
    }

    @Property(tries = 500)
    void parsesOrRejectsAnyResponse(@From("answers") byte[] sent) {
        try {
            assertThat(answer(sent).message().readAllBytes()).hasSizeLessThanOrEqualTo(ANSWER_BYTES_MAX);
        } catch (IOException e) {
            // The expected result of a malformed response.
            assertThat(e.getMessage()).isNotEmpty();
        }
    }
}
